//! Timeline entries that follow others or wait for a state, and targets that are drawn.

use std::collections::BTreeSet;

use rcsim_observe::Summary;
use rcsim_runner::Options;

use crate::committed::parse;

/// Runs a cluster with a node timeout of one second and this timeline.
fn run(cluster: &str, timeline: &str, seed: u64) -> Summary {
    let text = format!(
        r#"{{ "name": "x", "until": "20s", "timeline": [{timeline}],
             "cluster": {{ {cluster} "settings": {{ "cluster-node-timeout": "1s" }} }} }}"#
    );
    rcsim_runner::run(&parse(&text, "x.json"), &Options::seeded(seed))
}

/// When an entry acted, in ms, and on which nodes.
fn acted(summary: &Summary, id: &str) -> (Vec<u64>, Vec<String>) {
    let fault = summary.faults.iter().find(|fault| fault.id == id).expect("the entry is there");
    (fault.starts_ns().map(|ns| ns / 1_000_000).collect(), fault.overall().labels())
}

#[test]
fn an_entry_acts_after_others_and_after_the_state_that_it_waits_for() {
    let timeline = r#"
        { "at": "2s", "crash": "n1" },
        { "at": "3s", "pause": "n6", "for": "100ms" },
        { "when": { "since": ["crash-1", "pause-1"] }, "after": "500ms", "backup": "n2" },
        { "when": { "states": ["slots-covered"], "since": ["crash-1"] }, "restart": "n1" },
        { "when": { "states": ["cluster-ok", "cluster-fail"], "since": ["crash-1"], "within": "7s" }, "after": "1s", "stop": "n5" }"#;
    let summary = run("", timeline, 1);
    assert_eq!(acted(&summary, "backup-1").0, [3_500]);
    let winner = summary.failovers.first().and_then(|failover| failover.promoted_ms.zip(failover.down_at_ms));
    let promoted = winner.map(|(after, down_at)| (after.0 + down_at.0) / 1_000).expect("n4 takes over");
    let restarted = acted(&summary, "restart-1").0[0];
    assert!(
        (promoted..promoted + 200).contains(&restarted),
        "promoted at {promoted}, restarted at {restarted}"
    );
    assert_eq!(acted(&summary, "stop-1").0, [10_000], "after 7 s it acts all the same");
}

#[test]
fn events_before_the_entries_that_are_followed_do_not_count() {
    let failover = |at: &str, node: &str| {
        format!(r#"{{ "at": "{at}", "command": {{ "node": "{node}", "argv": ["CLUSTER", "FAILOVER"] }} }}"#)
    };
    let waits = r#"{ "when": { "event": "promoted", "since": ["command-2"] }, "crash": "it" },
                   { "when": { "event": "promoted", "since": ["crash-1"], "within": "2s" }, "backup": "it", "must-fire": false }"#;
    let timeline = [failover("2s", "n4"), failover("6s", "n5"), waits.to_owned()].join(", ");
    let summary = run("", &timeline, 1);
    let (times, nodes) = acted(&summary, "crash-1");
    assert_eq!((times[0] / 1_000, nodes), (6, vec!["n5".to_owned()]));
}

#[test]
#[ignore = "slow"]
fn each_seed_draws_another_replica_and_never_a_node_that_the_cluster_needs() {
    let cluster = r#""replicas": 2,"#;
    let drawn = |target: &str| -> BTreeSet<String> {
        let timeline = format!(r#"{{ "at": "1s", "backup": "{target}", "must-fire": false }}"#);
        (1..=12).flat_map(|seed| acted(&run(cluster, &timeline, seed), "backup-1").1).collect()
    };
    assert_eq!(drawn("one-of:replicas-of:master-of:0").into_iter().collect::<Vec<_>>(), ["n4", "n7"]);
    assert_eq!(drawn("one-of:n2,n9").into_iter().collect::<Vec<_>>(), ["n2", "n9"]);

    // Of n1, n4 and n7 only the last is left, and n2 is needed for the majority.
    let timeline = r#"{ "at": "1s", "crash": ["n1", "n4"] },
                      { "at": "1500ms", "crash": "expendable:all" }"#;
    let (_, nodes) = acted(&run(cluster, timeline, 1), "crash-2");
    assert_eq!(nodes, ["n5", "n6", "n8", "n9"]);
}
