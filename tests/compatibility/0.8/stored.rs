//! What release 0.8 has stored, used with this build. No test here depends on a seed giving the run that it gave then.

use std::fs;
use std::path::{Path, PathBuf};

use crate::binary::{empty_folder, free_path, object, path, rcsim};
use crate::compatibility::assert_same_shape;
use crate::compatibility_0_7::{assert_keeps_all_keys, assert_keeps_parts, copy_of_folder, json_in};

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/compatibility/0.8").join(name)
}

#[test]
fn imports_plans_and_saved_situations_keep_all_their_keys() {
    for name in
        ["imported.json", "plan.json", "situation.json", "sweep/scenario.json", "sweep/failures/seed-1.json"]
    {
        assert_keeps_all_keys(&stored(name));
    }
}

#[test]
fn a_sweep_keeps_its_harms_and_its_figures() {
    let part = copy_of_folder(&stored("sweep"), "sweep-0.8");
    let whole = free_path("merged-sweep-0.8");
    let merged = rcsim(&["merge", "--format=json", path(&part), "--out", path(&whole)]);
    let parts = ["/version", "/done", "/exit", "/verdicts", "/findings", "/events", "/damage", "/judgement"];
    assert_keeps_parts(&json_in(&stored("sweep/summary.json")), &object(&merged), &parts);

    let text = rcsim(&["merge", path(&part), "--out", path(&free_path("merged-sweep-0.8-text"))]).stdout;
    assert!(text.contains("lost-data: 2 runs"), "{text}");
}

#[test]
fn a_comparison_keeps_its_figures() {
    let folder = empty_folder("comparison-0.8");
    let part = folder.join("part.jsonl");
    fs::copy(stored("comparison.jsonl"), &part).expect("a scratch file");
    let merged = rcsim(&["merge", "--format=json", path(&part), "--out", path(&folder.join("whole.jsonl"))]);
    let parts = ["/seeds", "/variants", "/best"];
    assert_keeps_parts(&json_in(&stored("comparison-table.json")), &object(&merged), &parts);
}

#[test]
#[ignore = "slow"]
fn a_reader_of_a_review_finds_all_that_it_knows() {
    let cluster = stored("imported.json");
    let review = rcsim(&["review", path(&cluster), "--data=5MB", "--writes=10kB/s", "--format=json"]);
    assert_same_shape(&json_in(&stored("review.json")), &review.stdout, "review");
}
