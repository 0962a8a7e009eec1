//! What release 0.6 has stored, used with this build: an unfinished search of a standalone server, a comparison, and
//! doctor's input.

use std::fs;

use serde_json::Value;

use crate::binary::{empty_folder, free_path, object, path, rcsim};

fn stored(name: &str) -> String {
    format!("{}/../../tests/compatibility/0.6/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn stored_json(name: &str) -> Value {
    serde_json::from_str(&fs::read_to_string(stored(name)).expect("it is committed")).expect("it is JSON")
}

#[test]
fn an_unfinished_search_keeps_its_runs_and_its_accepted_findings() {
    let part = empty_folder("search-0.6");
    let whole = free_path("merged-search-0.6");
    fs::copy(stored("test-runs.jsonl"), part.join("test-runs.jsonl")).expect("a scratch file");
    let merge = ["merge", "--format=json", path(&part), "--out", path(&whole)];
    let new = object(&rcsim(&merge));
    let old = stored_json("report.json");
    for pointer in ["/exit", "/runs", "/runs_due", "/not_tried"] {
        assert_eq!(new.pointer(pointer), Some(old.pointer(pointer).expect(pointer)));
    }
    let accepted = object(&rcsim(&[&merge[..], &["--expect", &stored("accepted.txt")]].concat()));
    for finding in 0..2 {
        for key in ["id", "outcome", "rule", "message", "place", "requests"] {
            assert_eq!(new["findings"][finding][key], old["findings"][finding][key], "{key}");
        }
        assert_eq!(accepted["findings"][finding]["accepted"], true);
    }
}

#[test]
fn a_saved_finding_keeps_its_standalone_server() {
    let text = fs::read_to_string(stored("finding.json")).expect("it is committed");
    let scenario =
        rcsim_scenario::parse(&text, "finding.json", &rcsim_runner::vocabulary()).expect("it is valid");
    let new: Value = serde_json::from_str(&scenario.to_json()).expect("it is JSON");
    let mut old = stored_json("finding.json");
    old["cluster"]["version"] = "redis-7.0".into();
    assert_eq!(new, old);
    assert_eq!(new["cluster"]["settings"]["cluster-enabled"], "no");
}

/// Today the same file means another client, and is saved with more keys.
#[test]
fn the_command_that_began_a_comparison_moves_its_runs_aside_where_they_can_be_merged() {
    let folder = empty_folder("comparison-0.6");
    let file = folder.join("runs.jsonl");
    fs::copy(stored("comparison.jsonl"), &file).expect("a scratch file");
    let vary = "--vary=cluster-node-timeout=1s,3s";
    let resumed = rcsim(&["compare", &stored("compared.json"), vary, "--seeds=1", "--out", path(&file)]);
    assert!(resumed.stderr.contains("rcsim 0.6.0 began this comparison"), "{}", resumed.stderr);
    assert_eq!(resumed.code, 0);

    let aside = folder.join("runs.jsonl.rcsim-0.6.0");
    assert_eq!(
        fs::read(&aside).expect("it was moved"),
        fs::read(stored("comparison.jsonl")).expect("it exists")
    );
    let whole = folder.join("whole.jsonl");
    let table = object(&rcsim(&["merge", "--format=json", path(&aside), "--out", path(&whole)]));
    assert_eq!([&table["variants"][0]["runs"], &table["variants"][1]["runs"]], [2, 2]);
}

/// A real master has restarted without its data, and has emptied its replica.
#[test]
fn the_output_of_the_collect_script_still_shows_a_loss() {
    let report = object(&rcsim(&["doctor", "--format=json", &stored("collected.txt")]));
    let cluster = &report["clusters"][0];
    assert_eq!(cluster["nodes"].as_array().map(Vec::len), Some(6));
    assert_eq!(cluster["loss"]["answer"], "yes");
}
