//! A finding names what differs, and its explanation claims no cause that it does not know.

use rcsim_explain::{Explanation, ExplanationRequest};
use rcsim_observe::Summary;
use rcsim_report::Plain;
use rcsim_runner::{Keep, Options};

use crate::committed::parse;

fn run(keys: &str) -> Summary {
    let scenario = parse(&format!(r#"{{ "name": "x", "until": "12s", {keys} }}"#), "test");
    rcsim_runner::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) })
}

fn explain_first_finding(run: &Summary) -> String {
    Explanation::of(run, ExplanationRequest::Finding(&run.findings[0])).human(true, &Plain)
}

#[test]
fn a_replica_with_other_data_is_reported_with_the_key_and_no_write_is_blamed() {
    let run = run(r#""cluster": { "without": ["new-data-replace-old"] }, "timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["SET", "{b}old", "1"] } },
        { "at": "2s", "command": { "node": "n4", "argv": ["CLUSTER", "REPLICATE", "id-of:n2"] } },
        { "at": "3s", "command": { "node": "n2", "argv": ["SET", "{c}fine", "1"] } }]"#);
    assert!(run.findings[0].text.ends_with(r#"slot 3300: n2 lacks the key "{b}old"."#), "{:?}", run.findings);
    let explained = explain_first_finding(&run);
    assert!(explained.contains("cause unknown") && !explained.contains("{c}fine"), "{explained}");
}

#[test]
fn other_data_are_explained_with_the_last_write_to_their_own_slot() {
    let run = run(r#""cluster": { "without": ["new-data-replace-old"] }, "timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["SET", "{b}old", "1"] } },
        { "at": "1100ms", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } },
        { "at": "2s", "command": { "node": "n1", "argv": ["CLUSTER", "REPLICATE", "id-of:n2"] } },
        { "at": "2500ms", "command": { "node": "n2", "argv": ["SET", "{c}gone", "1"] } },
        { "at": "2600ms", "command": { "node": "n2", "argv": ["FLUSHALL"] } },
        { "at": "3s", "command": { "node": "n2", "argv": ["SET", "{c}fine", "1"] } }]"#);
    let explained = explain_first_finding(&run);
    assert!(!explained.contains("FLUSHALL"), "{explained}");
    assert!(explained.contains("cause unknown: the steps below"), "{explained}");
    assert!(
        explained.contains("changes a key in slot 3300") && !explained.contains("{c}fine"),
        "{explained}"
    );
}

#[test]
fn a_wrong_reply_is_not_blamed_on_the_last_command() {
    let run = run(r#""timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["INCR", "{b}other"] } },
        { "at": "2s", "command": { "node": "n1", "argv": ["GET", "b"] }, "reply": "1" }]"#);
    let explained = explain_first_finding(&run);
    assert!(explained.contains("cause unknown") && !explained.contains("INCR"), "{explained}");
}

#[test]
fn views_that_have_not_converged_are_reported_with_the_node_and_both_beliefs() {
    let run = run(r#""timeline": [
        { "at": "1s", "command": { "node": "n3", "argv": ["CLUSTER", "DELSLOTS", "0"] } },
        { "at": "1001ms", "check": [{ "state": "converged" }] }]"#);
    let expected = "about n1: n1 has it as the master of 0-5460, while n3 has it as the master of 1-5460";
    assert!(run.findings[0].text.ends_with(expected), "{:?}", run.findings);
}
