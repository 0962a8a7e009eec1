//! The age of a successor's data (S11), errors in the replication stream (S28), and replicas that never catch up (L13).

use rcsim_observe::{Explanation, Summary};

use super::{findings, run, run_without};

const SILENT_LINK: &str =
    include_str!("../../../scenarios/regressions/X-40-a-timeout-makes-old-data-fresh.json");

fn exemptions(summary: &Summary) -> Vec<&'static str> {
    let name = |it: &rcsim_observe::Attribution| match it.explanation {
        Explanation::Exemption(name) => Some(name),
        _ => None,
    };
    summary.judgement().attributions.iter().filter_map(name).collect()
}

#[test]
fn a_timeout_explains_old_data_but_not_a_replica_that_ignores_their_age() {
    assert_eq!(findings(&run(SILENT_LINK, &[])), ["S11 X-40"]);
    assert!(findings(&run_without(SILENT_LINK, "data-age")).contains(&"S11".to_owned()));
}

#[test]
fn a_replica_with_the_wrong_password_is_exempt_from_catching_up() {
    let scenario = r#"{
        "name": "wrong password",
        "cluster": {"settings": {"cluster-node-timeout": "2s", "repl-timeout": 11}},
        "timeline": [
            {"at": "1s", "command": {"node": "n4", "argv": ["CONFIG", "SET", "masterauth", "unasked"]}},
            {"at": "2s", "command": {"node": "n4", "argv": ["CLIENT", "KILL", "TYPE", "master"]}}
        ],
        "until": "30s"
    }"#;
    let summary = run(scenario, &[]);
    assert_eq!((findings(&summary).len(), exemptions(&summary)), (0, vec!["replication-denied"]));
}

#[test]
fn a_command_that_only_the_master_knows_breaks_the_stream() {
    let scenario = r#"{
        "name": "renamed command",
        "cluster": {"nodes": [{"name": "n4", "settings": {"rename-command": "incr plus"}}]},
        "timeline": [{"at": "1s", "command": {"node": "n1", "argv": ["INCR", "b"]}}],
        "until": "2s"
    }"#;
    assert_eq!(findings(&run(scenario, &[])), ["S14", "S28"]);
}

#[test]
fn a_master_without_room_for_clients_may_refuse_its_replica() {
    let scenario = r#"{ "name": "maxclients", "until": "10s", "end": "judged", "timeline": [
        { "at": "5s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "maxclients", "1"] } },
        { "at": "6s", "command": { "node": "n4", "argv": ["CLIENT", "KILL", "TYPE", "master"] } }
    ] }"#;
    let summary = run(scenario, &[]);
    let explanations: Vec<_> = summary.judgement().attributions.iter().map(|it| it.explanation).collect();
    assert_eq!(explanations, [Explanation::Exemption("replication-denied")]);
    assert_eq!(findings(&summary), [""; 0]);
}
