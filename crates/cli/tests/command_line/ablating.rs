//! Tests of `rcsim ablate`.

use std::fs;

use crate::binary::{rcsim, scratch};

#[test]
#[ignore = "slow"]
fn a_rule_is_told_by_a_small_scenario_without_it_and_with_it() {
    let out = scratch("ablate-small.json");
    let path = out.to_str().expect("a readable path");
    let ended = rcsim(&["ablate", "handshakes-end", "--out", path]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    for part in [
        "L10 ",
        "run without the safeguard,",
        "run with the safeguard,",
        "same run is: passed.",
        "1 timeline entry",
    ] {
        assert!(ended.stdout.contains(part), "{part}: {}", ended.stdout);
    }
    let small = fs::read_to_string(&out).expect("it was written");
    let without_checksum = small.splitn(3, '\n').last().expect("it has lines");
    assert!(
        ended.stdout.ends_with(without_checksum) && small.contains("\"without\": [\"handshakes-end\"]"),
        "{small}"
    );
    assert_ne!(rcsim(&["run", path]).code, 0, "it shows what breaks");
}

#[test]
#[ignore = "slow"]
fn several_rules_are_taken_away_together() {
    let words = ["ablate", "offset-is-reached,writers-are-paused", "--seeds", "2", "--format", "table"];
    let ended = rcsim(&words);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let row = "| `offset-is-reached`, `writers-are-paused` | S10 (2), S20 (2) |";
    assert!(ended.stdout.starts_with(row), "{}", ended.stdout);
    assert!(ended.stderr.contains("detected in 1 of 1 cases"), "{}", ended.stderr);
    assert_eq!(rcsim(&["ablate", "--mutations", "data-age"]).code, 2, "either these or those");
}

#[test]
fn a_rule_that_nothing_misses_says_why() {
    let words = ["ablate", "import-is-told", "--scenario", "lessons/hello", "--seeds", "1"];
    let ended = rcsim(&words);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert!(ended.stdout.contains("nothing broke in 1 run\n"), "{}", ended.stdout);
    assert!(ended.stdout.contains("It only saves time"), "{}", ended.stdout);
}

#[test]
fn a_blind_search_names_a_seed_that_fails_in_a_sweep_without_a_scenario() {
    let ended = rcsim(&["ablate", "--blind", "majority-elects", "--budget", "10min", "--format", "json"]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let result: serde_json::Value = serde_json::from_str(&ended.stdout).expect("one object");
    assert_eq!(result["finding"], "S4");
    let seed = result["seed"].to_string();
    let swept = rcsim(&["explore", "--without", "majority-elects", "--seed", &seed, "--seeds", "1"]);
    assert_eq!(swept.code, 1, "{}", swept.stderr);
    assert!(
        swept.stdout.contains("rcsim run library/nemesis --without majority-elects --seed"),
        "{}",
        swept.stdout
    );
}
