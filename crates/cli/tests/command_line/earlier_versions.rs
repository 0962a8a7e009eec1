//! Sweeps and comparisons that rcsim 0.2.0 stored open unchanged, and their runs are never mixed with today's.

use std::fs;
use std::path::{Path, PathBuf};

use crate::binary::{empty_folder, object, path, rcsim};

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/compatibility/0.2").join(name)
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn copy_sweep(name: &str, folder: &Path) {
    for file in ["sweep.json", "scenario.json", "results.jsonl"] {
        fs::copy(stored(name).join(file), folder.join(file)).expect("a copy");
    }
}

#[test]
fn a_resumed_sweep_runs_again_and_the_old_results_remain_a_sweep() {
    let folder = empty_folder("resumed-0.2");
    copy_sweep("sweep", &folder);
    let resumed = rcsim(&["explore", "--resume", path(&folder)]);
    assert_eq!(resumed.code, 0, "{}", resumed.stderr);
    assert!(resumed.stderr.contains("rcsim 0.2.0 began this sweep"), "{}", resumed.stderr);
    assert!(read(&folder.join("sweep.json")).contains(env!("CARGO_PKG_VERSION")));

    let merged = folder.join("merged");
    let ended = rcsim(&["merge", path(&folder.join("rcsim-0.2.0")), "--out", path(&merged)]);
    assert!(ended.stderr.contains("rcsim 0.2.0 made these runs"), "{}", ended.stderr);
    let old = read(&stored("sweep/results.jsonl"));
    assert_eq!(read(&folder.join("rcsim-0.2.0/results.jsonl")), old);
    assert_eq!(read(&merged.join("results.jsonl")).matches('\n').count(), old.matches('\n').count());
}

#[test]
fn a_merged_sweep_keeps_the_failing_scenarios_that_its_version_drew() {
    let folder = empty_folder("merged-0.2");
    // As a plain sweep, whose plans this version would draw differently.
    copy_sweep("guided-sweep", &folder);
    let definition = read(&folder.join("sweep.json"));
    let plain = definition.replace(r#""method": "guided""#, r#""method": "plain""#);
    assert_ne!(plain, definition);
    fs::write(folder.join("sweep.json"), plain).expect("a scratch file");
    let plan = read(&stored("guided-sweep/failures/seed-65.json"));
    fs::create_dir(folder.join("failures")).expect("a scratch folder");
    for name in ["failures/seed-31.json", "failures/seed-65.json"] {
        fs::copy(stored("guided-sweep").join(name), folder.join(name)).expect("a copy");
    }

    let ended = rcsim(&["merge", path(&folder), "--out", path(&folder.join("merged"))]);
    assert_eq!(ended.code, 1, "{}", ended.stderr);
    assert_eq!(read(&folder.join("merged/failures/seed-65.json")), plan);
    assert!(ended.last_line().ends_with("merged/failures/seed-31.json"), "{}", ended.stdout);
}

#[test]
fn the_parts_of_a_comparison_are_merged_under_their_own_version() {
    let merged = empty_folder("merged-comparison-0.2").join("merged.jsonl");
    let [first, second] = ["comparison-1.jsonl", "comparison-2.jsonl"].map(stored);
    let ended = rcsim(&["merge", "--format=json", "--out", path(&merged), path(&first), path(&second)]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert_eq!(object(&ended)["variants"][1]["runs"], 2);
    assert!(read(&merged).contains(r#""version":"0.2.0""#));
}

#[test]
fn a_resumed_comparison_runs_again_and_the_old_runs_are_kept() {
    let folder = empty_folder("resumed-comparison-0.2");
    let file = folder.join("runs.jsonl");
    let old = read(&stored("comparison-1.jsonl"));
    fs::write(&file, &old).expect("a scratch file");
    let scenario = stored("scenario.json");
    let vary = "--vary=cluster.replicas=1,2";
    let resumed = rcsim(&["compare", path(&scenario), vary, "--seeds=1", "--out", path(&file)]);
    assert_eq!(resumed.code, 0, "{}", resumed.stderr);
    assert!(resumed.stderr.contains("rcsim 0.2.0 began this comparison"), "{}", resumed.stderr);
    assert_eq!(read(&folder.join("runs.jsonl.rcsim-0.2.0")), old);
    assert!(!read(&file).contains(r#""version":"0.2.0""#));

    let mixed =
        rcsim(&["merge", path(&file), path(&stored("comparison-2.jsonl")), "--out", path(&folder.join("m"))]);
    assert_eq!(mixed.code, 2, "two versions never share a table");
}

#[test]
fn a_merge_leaves_the_comparison_of_another_version_in_its_file() {
    let file = empty_folder("merged-over-0.2").join("runs.jsonl");
    let other = read(&stored("comparison-2.jsonl")).replace("0.2.0", "0.3.0");
    fs::write(&file, &other).expect("a scratch file");
    assert_eq!(rcsim(&["merge", path(&stored("comparison-1.jsonl")), "--out", path(&file)]).code, 2);
    assert_eq!(read(&file), other);
}

/// The client of this scenario has had another default pacing since then.
#[test]
#[ignore = "slow"]
fn the_command_that_began_a_sweep_runs_it_again_with_todays_defaults() {
    let folder = empty_folder("repeated-0.2");
    copy_sweep("sweep", &folder);
    let scenario = stored("scenario.json");
    let explore = |folder: &Path| {
        rcsim(&["explore", path(&scenario), "--seeds=6", "--resume-if-same", "--out", path(folder)])
    };
    let resumed = explore(&folder);
    assert!(resumed.stderr.contains("rcsim 0.2.0 began this sweep"), "{}", resumed.stderr);

    let fresh = empty_folder("repeated-0.2-fresh");
    assert_eq!(explore(&fresh).code, resumed.code);
    for file in ["sweep.json", "scenario.json", "results.jsonl"] {
        assert_eq!(read(&folder.join("rcsim-0.2.0").join(file)), read(&stored("sweep").join(file)));
        if file != "sweep.json" {
            assert_eq!(read(&folder.join(file)), read(&fresh.join(file)), "{file}");
        }
    }
    assert_eq!(explore(&folder).code, resumed.code, "the folder now has the sweep of this command");
}
