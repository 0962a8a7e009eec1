//! A slot without an owner is only explained by what happened to that slot.

use super::{findings, run};

const REVERTED_MOVE: &str =
    include_str!("../../../scenarios/regressions/SL-02-an-update-reverts-a-move.json");
const TWO_OPERATORS: &str = include_str!("../../../scenarios/library/two-operators-at-once.json");

fn about_owners(text: &str, set: &[(&str, &str)]) -> Vec<String> {
    findings(&run(text, set)).into_iter().filter(|finding| finding.starts_with("L1")).collect()
}

#[test]
#[ignore = "slow"]
fn a_valkey_replica_that_repeats_an_import_is_no_second_operator() {
    assert_eq!(about_owners(REVERTED_MOVE, &[("cluster.version", "valkey-8.1")]), ["L1", "L11", "L12"]);
}

#[test]
fn only_the_master_opens_a_slot_by_command() {
    let scenario = r#"{ "name": "one import", "cluster": { "version": "valkey-9.1" }, "until": "2s",
        "timeline": [{ "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "0", "IMPORTING", "id-of:n1"] } }],
        "expect": [
            { "event": "slot-opened", "reason": "command", "count": 1 },
            { "event": "slot-opened", "reason": "replicated", "node": "n5", "count": 1 }
        ] }"#;
    assert_eq!(findings(&run(scenario, &[])), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn two_operators_explain_every_slot_that_they_both_moved() {
    assert_eq!(about_owners(TWO_OPERATORS, &[]), ["L1 X-16", "L11 X-16", "L12 X-16"]);
}

/// The only key of the client is missing from a slot that n2 migrates to n1.
const OPEN_SLOT: &str = r#"{ "name": "x", "until": "2s", "clients": [{ "name": "shop", "rate": "100/s", "keys": 1 }],
    "timeline": [
        { "at": "0s", "command": { "node": "n1", "argv": ["CLUSTER", "SETSLOT", "6580", "IMPORTING", "id-of:n2"] } },
        { "at": "0s", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "6580", "MIGRATING", "id-of:n1"] } } ] }"#;

#[test]
fn a_node_that_ignores_asking_redirects_without_a_reason_rd_9() {
    let without_asking = ("cluster.settings.rename-command", "ASKING '' READWRITE ASKING");
    assert_eq!(findings(&run(OPEN_SLOT, &[without_asking])), ["S36"]);
    assert_eq!(findings(&run(OPEN_SLOT, &[])), [""; 0]);
}
