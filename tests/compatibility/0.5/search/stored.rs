//! What `rcsim test` of release 0.5 has stored, used with this build.

use std::fs;

use serde_json::Value;

use crate::binary::{empty_folder, free_path, object, path, rcsim};

fn stored(name: &str) -> String {
    format!("{}/../../tests/compatibility/0.5/search/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn stored_json(name: &str) -> Value {
    serde_json::from_str(&fs::read_to_string(stored(name)).expect("it is committed")).expect("it is JSON")
}

#[test]
fn a_stored_search_keeps_its_runs_and_its_accepted_finding() {
    let (part, whole) = (empty_folder("search-0.5"), free_path("merged-search-0.5"));
    fs::copy(stored("test-runs.jsonl"), part.join("test-runs.jsonl")).expect("a scratch file");
    let merge = ["merge", "--format=json", path(&part), "--out", path(&whole)];
    let (new, old) = (object(&rcsim(&merge)), stored_json("report.json"));
    for pointer in
        ["/exit", "/runs", "/not_tried", "/findings/0/id", "/findings/0/outcome", "/findings/0/message"]
    {
        assert_eq!(new.pointer(pointer), Some(old.pointer(pointer).expect(pointer)));
    }
    assert_eq!(rcsim(&[&merge[..], &["--expect", &stored("accepted.txt")]].concat()).code, 0);
}

#[test]
fn a_saved_finding_keeps_its_request() {
    let text = fs::read_to_string(stored("finding.json")).expect("it is committed");
    let scenario =
        rcsim_scenario::parse(&text, "finding.json", &rcsim_runner::vocabulary()).expect("it is valid");
    let new: Value = serde_json::from_str(&scenario.to_json()).expect("it is JSON");
    assert_eq!(new["timeline"], stored_json("finding.json")["timeline"]);
    assert_eq!(new["timeline"][1]["when"]["command"], "INCR");
}
