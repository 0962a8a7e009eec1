//! Tests of `rcsim explain` and `rcsim diff`.

use std::fs;

use crate::binary::{rcsim, scratch};

#[test]
#[ignore = "slow"]
fn a_promotion_goes_back_to_the_crash() {
    let ended = rcsim(&["explain", "lessons/kill-a-master", "--event", "promoted", "--node", "n4"]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let lines: Vec<&str> = ended.stdout.lines().collect();
    assert!(lines[0].starts_with("why n4 becomes master"), "{}", ended.stdout);
    assert!(lines[3].contains("1 T+") && lines[3].contains("is killed (kill -9)"), "{}", ended.stdout);
    assert!(ended.stdout.contains("because of step 1"), "{}", ended.stdout);
    assert_eq!(ended.last_line(), "rcsim run lessons/kill-a-master --seed 1");
}

#[test]
#[ignore = "slow"]
fn what_did_not_happen_has_an_answer_too() {
    let ended = rcsim(&["explain", "lessons/kill-a-master", "--event", "promoted", "--node", "n5"]);
    assert!(ended.stdout.contains("why n5 was not promoted"), "{}", ended.stdout);
    assert!(ended.stdout.contains("n5 is a replica of n2"), "{}", ended.stdout);
}

#[test]
#[ignore = "slow"]
fn a_finding_is_explained_with_the_refusals() {
    let name = "regressions/EL-05-a-replica-that-missed-the-last-epoch";
    let ended = rcsim(&["explain", name, "--finding", "L4"]);
    assert!(ended.stdout.starts_with("why no replica took over in time (L4)"), "{}", ended.stdout);
    assert!(ended.stdout.contains("refuse to vote for n4"), "{}", ended.stdout);
    let other = rcsim(&["explain", name, "--finding", "S1"]);
    assert_eq!(other.code, 2);
    assert!(other.stderr.contains("the run has no finding S1; it has L4"), "{}", other.stderr);
}

#[test]
fn an_event_that_was_expected_in_vain_is_explained_as_one_that_did_not_happen() {
    let file = scratch("expected-in-vain.json");
    let text = r#"{
        "name": "the wrong master dies",
        "cluster": { "masters": 3, "replicas": 1 },
        "timeline": [{ "at": "5s", "crash": "n2" }],
        "expect": [{ "event": "promoted", "node": "n4" }],
        "until": "10s"
    }"#;
    fs::write(&file, text).expect("a scratch file");
    let ended = rcsim(&["explain", file.to_str().expect("a path of text")]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert!(
        ended.stderr.contains("never happened, but the scenario expects it (expect-1-unseen)"),
        "{}",
        ended.stderr
    );
    assert!(ended.stdout.starts_with("why n4 was not promoted"), "{}", ended.stdout);
    assert!(ended.stdout.contains("has to mark its master as failed"), "{}", ended.stdout);
    assert!(ended.stdout.contains("n4 is a replica of n1"), "{}", ended.stdout);
}

#[test]
fn wrong_names_are_answered_with_what_was_meant() {
    let ended = rcsim(&["explain", "lessons/hello", "--event", "promotd"]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("did you mean promoted?"), "{}", ended.stderr);
    let ended = rcsim(&["explain", "lessons/hello", "--event", "promoted", "--node", "n99"]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("there is no node n99; the nodes are n1, n2"), "{}", ended.stderr);
}

#[test]
#[ignore = "slow"]
fn two_runs_are_the_same_or_part_at_their_first_difference() {
    let same = rcsim(&["diff", "lessons/hello"]);
    assert!(same.stdout.contains("both runs are the same"), "{}", same.stdout);
    let parted = rcsim(&[
        "diff",
        "lessons/kill-a-master",
        "--seed",
        "2",
        "--other-without",
        "majority-fails",
        "--format",
        "json",
    ]);
    assert_eq!(parted.code, 0, "{}", parted.stderr);
    let parted: serde_json::Value = serde_json::from_str(&parted.stdout).expect("one object");
    assert_eq!(parted["same"], false);
    assert_eq!(parted["first_b"]["event"], "fail");
    assert!(parted["state"].as_array().is_some_and(|facts| !facts.is_empty()), "{parted}");
}
