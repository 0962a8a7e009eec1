//! Tests of `rcsim shrink` and `rcsim pin`.

use std::fs;

use crate::binary::{empty_folder, rcsim, rcsim_reading};

/// With a single master, a dead replica remains PFAIL forever (FD-02). The rest of the scenario is not needed for
/// that.
const WEAKNESS: &str = r#"{
  "name": "a weakness",
  "cluster": { "version": "redis-7.0", "masters": 1, "replicas": 1, "settings": { "cluster-node-timeout": "1s", "appendonly": "yes" } },
  "clients": [{ "name": "c1", "rate": "20/s" }],
  "timeline": [
    { "at": "2345ms", "pause": "n1", "for": "10ms" },
    { "at": "3456ms", "crash": "n2" },
    { "at": "4567ms", "pause": "n1", "for": "10ms" }
  ],
  "until": "40s"
}"#;

#[test]
#[ignore = "slow"]
fn a_finding_is_held_on_to_while_everything_else_goes() {
    let ended = rcsim_reading(WEAKNESS, &["shrink", "-", "--any-mechanism"]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert!(ended.stderr.contains("keeping the finding L3 as FD-02"), "{}", ended.stderr);
    assert!(
        ended.stderr.contains("before: 3 timeline entries, 1 client, 2 nodes, 2 settings, 40s"),
        "{}",
        ended.stderr
    );
    assert!(ended.stderr.contains("after:  1 timeline entry, 0 clients, 2 nodes,"), "{}", ended.stderr);
    let sizes: Vec<&str> =
        ended.stderr.lines().filter_map(|line| line.split(" scenario has ").nth(1)).collect();
    assert!(sizes.len() > 1 && sizes.windows(2).all(|pair| pair[0] != pair[1]), "{}", ended.stderr);
    let small = rcsim_reading(&ended.stdout, &["shrink", "-", "--any-mechanism"]);
    assert_eq!(small.stdout, ended.stdout, "it is as small as it gets");
}

#[test]
fn a_run_without_a_finding_has_nothing_to_hold_on_to() {
    let ended = rcsim_reading(r#"{ "name": "calm", "until": "1s" }"#, &["shrink", "-"]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("has no finding; choose another seed"), "{}", ended.stderr);
    let ended = rcsim_reading(WEAKNESS, &["shrink", "-", "--finding", "S1"]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("has no finding S1; it has L3 as FD-02"), "{}", ended.stderr);
}

#[test]
fn the_runs_that_may_be_made_are_counted() {
    let ended = rcsim_reading(WEAKNESS, &["shrink", "-", "--runs", "1"]);
    assert_eq!(ended.code, 0);
    assert!(ended.stderr.contains("stopped at the limit of 1 run;"), "{}", ended.stderr);
}

#[test]
#[ignore = "slow"]
fn what_is_pinned_passes_as_long_as_it_shows_its_finding_and_is_never_overwritten() {
    let folder = empty_folder("pinned");
    let folder_text = folder.to_str().expect("a plain path");
    let pin =
        || rcsim_reading(WEAKNESS, &["pin", "-", "--name", "FD-02-one-master", "--folder", folder_text]);
    let ended = pin();
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let path = folder.join("FD-02-one-master.json");
    let path_text = path.to_str().expect("a plain path");
    assert_eq!(rcsim(&["run", "-q", path_text]).code, 0);
    let cured =
        fs::read_to_string(&path).expect("it was written").replace("\"masters\": 1", "\"masters\": 3");
    assert_eq!(rcsim_reading(&cured, &["run", "-q", "-"]).code, 1, "without its finding it fails");
    let again = pin();
    assert_eq!(again.code, 2);
    assert!(again.stderr.contains("cannot write"), "{}", again.stderr);
}
