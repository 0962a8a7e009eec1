//! What release 0.7 has stored, used with this build. No test here depends on a seed giving the run that it gave then.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::binary::{empty_folder, free_path, object, path, rcsim};
use crate::compatibility::assert_same_shape;

/// The first files are from an early build of 0.7, and those in `released` from the release itself.
const BUILDS: [&str; 2] = ["", "released/"];

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/compatibility/0.7").join(name)
}

pub(crate) fn json_in(file: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(file).expect("it exists")).expect("it is JSON")
}

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("it is committed");
    entries.map(|entry| entry.expect("it can be read").path()).filter(|path| path.is_file()).collect()
}

fn copy_of(name: &str) -> PathBuf {
    copy_of_folder(&stored(name), &format!("{}-0.7", name.replace('/', "-")))
}

/// Copies a stored folder, because rcsim locks the folders that it reads.
pub(crate) fn copy_of_folder(folder: &Path, name_of_copy: &str) -> PathBuf {
    let copy = empty_folder(name_of_copy);
    let failures = copy.join("failures");
    fs::create_dir(&failures).expect("a scratch folder");
    for (from, to) in [(folder.to_owned(), &copy), (folder.join("failures"), &failures)] {
        for file in files_in(&from) {
            fs::copy(&file, to.join(file.file_name().expect("a file"))).expect("a scratch file");
        }
    }
    copy
}

/// The command that repeats a finding names the folder of its report, so a merge changes it.
fn is_shell_command(key: &str, value: &Value) -> bool {
    key == "command" && value.as_str().is_some_and(|text| text.starts_with("rcsim "))
}

/// Requires every value of `old` in `new`, which may have further keys.
fn assert_keeps(old: &Value, new: &Value, place: &str) {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            for (key, value) in old.iter().filter(|(key, value)| !is_shell_command(key, value)) {
                let place = format!("{place}.{key}");
                assert_keeps(value, new.get(key).unwrap_or_else(|| panic!("{place} is missing")), &place);
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                assert_keeps(old, new, &format!("{place}[{index}]"));
            }
        }
        _ => assert_eq!(new, old, "{place}"),
    }
}

pub(crate) fn assert_keeps_parts(old: &Value, new: &Value, pointers: &[&str]) {
    for pointer in pointers {
        let [old, new] = [old, new].map(|report| report.pointer(pointer).expect(pointer));
        assert_keeps(old, new, pointer);
    }
}

#[test]
fn saved_scenarios_and_findings_keep_all_their_keys() {
    let mut files = vec![stored("keys.json")];
    for build in BUILDS.map(stored) {
        files.extend([build.join("shrunk.json"), build.join("sweep/scenario.json")]);
        files.extend(files_in(&build.join("sweep/failures")));
        files.extend(files_in(&build.join("search/failures")));
    }
    assert_eq!(files.len(), 18);
    files.iter().for_each(|file| assert_keeps_all_keys(file));
}

/// Reads a stored scenario, and requires all its values in what this build writes.
pub(crate) fn assert_keeps_all_keys(file: &Path) {
    let text = fs::read_to_string(file).expect("it is committed");
    let scenario =
        rcsim_scenario::parse(&text, path(file), &rcsim_runner::vocabulary()).expect("it is valid");
    let new: Value = serde_json::from_str(&scenario.to_json()).expect("it is JSON");
    let mut old = json_in(file);
    // The checksum is about the file, and no part of the scenario.
    old.as_object_mut().expect("an object").remove("x-rcsim-checksum");
    assert_keeps(&old, &new, path(file));
}

#[test]
fn a_scenario_with_a_checksum_is_replaced_only_while_it_is_unedited() {
    for build in BUILDS {
        let text = fs::read_to_string(stored(&format!("{build}shrunk.json"))).expect("it is committed");
        let file = free_path("shrunk-0.7.json");
        for (content, code) in [(text.clone(), 0), (text.replace("crash-1", "my-crash"), 2)] {
            fs::write(&file, content).expect("a scratch file");
            let ended = rcsim(&["plan", path(&stored("scenario.json")), "--out", path(&file)]);
            assert_eq!(ended.code, code, "{}", ended.stderr);
        }
    }
}

/// Without persistence, a master that restarts before its failover loses its writes with any seed.
#[test]
#[ignore = "slow"]
fn a_reader_of_causes_finds_all_that_it_knows() {
    for build in BUILDS {
        let ended = rcsim(&["run", path(&stored(&format!("{build}shrunk.json"))), "--format=json"]);
        let new = &object(&ended)["answer"]["causes"];
        assert!(new[0]["entries"][0].is_object(), "{new}");
        assert_same_shape(
            &json_in(&stored(&format!("{build}report.json")))["answer"]["causes"],
            &new.to_string(),
            "causes",
        );
    }
}

#[test]
fn a_sweep_keeps_its_findings_and_its_figures() {
    for build in BUILDS {
        let whole = free_path(&format!("merged-sweep-0.7-{}", build.trim_end_matches('/')));
        let new = object(&rcsim(&[
            "merge",
            "--format=json",
            path(&copy_of(&format!("{build}sweep"))),
            "--out",
            path(&whole),
        ]));
        let old = json_in(&stored(&format!("{build}sweep/summary.json")));
        let parts =
            ["/version", "/profiles", "/done", "/exit", "/verdicts", "/findings", "/events", "/damage"];
        assert_keeps_parts(&old, &new, &parts);
        assert_keeps_parts(&old, &new, &["/judgement", "/coverage/situations"]);
    }
}

#[test]
fn a_comparison_keeps_its_figures() {
    for build in BUILDS {
        let folder = empty_folder(&format!("comparison-0.7-{}", build.trim_end_matches('/')));
        let part = folder.join("part.jsonl");
        fs::copy(stored(&format!("{build}comparison.jsonl")), &part).expect("a scratch file");
        let whole = folder.join("whole.jsonl");
        let new = object(&rcsim(&["merge", "--format=json", path(&part), "--out", path(&whole)]));
        assert_keeps_parts(
            &json_in(&stored(&format!("{build}comparison-table.json"))),
            &new,
            &["/seeds", "/variants", "/best"],
        );
    }
}

#[test]
fn a_search_keeps_its_runs_and_its_accepted_findings() {
    for build in BUILDS {
        let part = copy_of(&format!("{build}search"));
        let whole = free_path(&format!("merged-search-0.7-{}", build.trim_end_matches('/')));
        let merge = ["merge", "--format=json", path(&part), "--out", path(&whole)];
        let old = json_in(&stored(&format!("{build}search-report.json")));
        let parts = ["/exit", "/runs", "/runs_due", "/kinds", "/conditions", "/not_tried", "/findings"];
        assert_keeps_parts(&old, &object(&rcsim(&merge)), &parts);

        let file = stored(&format!("{build}accepted.txt"));
        let accepted = object(&rcsim(&[&merge[..], &["--expect", path(&file), "--fail-on", "any"]].concat()));
        assert_eq!(accepted["exit"], 0);
        let findings = accepted["findings"].as_array().expect("a list");
        assert!(findings.len() >= 4 && findings.iter().all(|finding| finding["accepted"] == true));
    }
}

/// In a real cluster of Valkey 9.1, a stopped replica has keys that its master lacks.
#[test]
fn the_output_of_the_collect_script_still_shows_a_loss_and_its_copy() {
    let report = object(&rcsim(&["doctor", "--format=json", path(&stored("collected.txt"))]));
    let cluster = &report["clusters"][0];
    assert_eq!(cluster["nodes"].as_array().map(Vec::len), Some(6));
    assert_eq!(cluster["loss"]["answer"], "yes");
    assert_eq!(cluster["loss"]["copies"], serde_json::json!(["n-8226"]));
}
