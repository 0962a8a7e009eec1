//! Tests of `rcsim model-check`.

use crate::binary::{free_path, rcsim};

const SMALL: [&str; 5] = ["model-check", "--voters", "2", "--elections", "1"];

#[test]
#[ignore = "slow"]
fn a_counterexample_is_written_as_a_scenario_that_shows_the_finding() {
    let out = free_path("model-check");
    let folder = out.to_str().expect("a readable path");
    let ended = rcsim(
        &[&SMALL[..], &["--without", "majority-elects", "--no-queued-output", "--out", folder]].concat(),
    );
    assert_eq!(ended.code, 1, "{}", ended.stderr);
    let file = out.join("S4.json");
    let replayed = rcsim(&["run", file.to_str().expect("a readable path")]);
    assert_eq!(replayed.code, 1, "{}", replayed.stdout);
    assert!(replayed.stdout.contains("S4"), "{}", replayed.stdout);
}

#[test]
#[ignore = "slow"]
fn known_weaknesses_fail_the_check_only_on_request() {
    let words = [&SMALL[..], &["--version", "valkey-9.1", "--crashes", "0", "--format", "json"]].concat();
    let ended = rcsim(&words);
    let result: serde_json::Value = serde_json::from_str(&ended.stdout).expect("it is JSON");
    assert_eq!((ended.code, result["complete"].as_bool()), (0, Some(true)), "{result}");
    assert_eq!(
        (&result["version"], &result["findings"][0]["weakness"]),
        (&"valkey-9.1".into(), &"X-20".into())
    );
    assert_eq!(rcsim(&[&words[..], &["--known-weaknesses", "fail"]].concat()).code, 1);
}

#[test]
fn bounds_that_the_search_does_not_support_are_usage_errors() {
    for wrong in [["--voters", "5"], ["--elections", "0"], ["--version", "redis-6"]] {
        assert_eq!(rcsim(&[&["model-check"], &wrong[..]].concat()).code, 2, "{wrong:?}");
    }
}
