//! What users of release 0.4 wrote or stored, used with this build.

use std::fs;

use serde_json::Value;

use crate::binary::{empty_folder, free_path, object, path, rcsim};

#[test]
fn a_stored_gate_keeps_its_differences_and_still_requires_the_same_runs() {
    let part = empty_folder("gate-0.4");
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/compatibility/0.4/gate");
    for file in fs::read_dir(stored).expect("it is committed").map(|it| it.expect("it can be read")) {
        fs::copy(file.path(), part.join(file.file_name())).expect("a scratch file");
    }
    let whole = free_path("merged-gate-0.4");
    let merged = object(&rcsim(&["merge", "--format=json", path(&part), "--out", path(&whole)]));
    let old: Value = serde_json::from_str(include_str!("gate/summary.json")).expect("it is JSON");
    for key in ["kind", "seeds", "first"] {
        let [new, old] = [&merged, &old].map(|summary| &summary["gate"]["differences"][0][key]);
        assert!(new == old && !old.is_null(), "{key} is {new}, and was {old}");
    }
    assert_eq!(merged["exit"], 1);
}

#[test]
fn a_scenario_keeps_its_data_and_its_redis_conf() {
    let old: Value = serde_json::from_str(include_str!("data.json")).expect("it is JSON");
    let plan = rcsim(&["plan", "tests/compatibility/0.4/data.json"]);
    let plan: Value = serde_json::from_str(&plan.stdout).expect(&plan.stderr);
    assert_eq!(plan["data"], old["data"]);
    assert_eq!(plan["cluster"]["settings"]["cluster-node-timeout"], "5s");
}
