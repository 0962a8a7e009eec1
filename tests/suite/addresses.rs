//! What nodes announce and where they meet: addresses without a node, host names, and a node that meets itself.

use rcsim_observe::Summary;
use rcsim_runner::Options;

fn run(text: &str) -> Summary {
    rcsim_runner::run(&crate::committed::parse(text, "addresses"), &Options::seeded(1))
}

/// How often an event happened.
fn count(summary: &Summary, event: &str) -> u64 {
    summary.coverage.get(event).copied().unwrap_or_default()
}

/// Three masters that stand since long and announce this.
fn announcing(ip: impl Fn(usize) -> String) -> Summary {
    let node = |number| {
        format!(r#"{{ "name": "n{number}", "settings": {{ "cluster-announce-ip": "{}" }} }}"#, ip(number))
    };
    let nodes = (1..=3).map(node).collect::<Vec<_>>().join(", ");
    run(&format!(
        r#"{{
            "name": "announced addresses",
            "cluster": {{ "masters": 3, "replicas": 0, "settings": {{ "cluster-node-timeout": "2s" }}, "nodes": [{nodes}] }},
            "until": "20s"
        }}"#
    ))
}

#[test]
fn cf_13_nodes_that_announce_a_closed_port_lose_each_other() {
    let summary = announcing(|_| "203.0.113.9".to_owned());
    assert_eq!(count(&summary, "state-fail"), 3, "{:?}", summary.coverage);
}

#[test]
fn cf_13_nodes_may_announce_host_names() {
    let summary = announcing(|number| format!("n{number}"));
    assert_eq!((count(&summary, "pfail"), count(&summary, "state-fail")), (0, 0));
    let strangers = announcing(|number| format!("somewhere-{number}"));
    assert_eq!(count(&strangers, "state-fail"), 3, "names that no host has");
}

/// Only n1 and n3 do not hear each other: no majority, but for a word that counts twice (GS-8, FD-6).
#[test]
fn gs_8_a_node_that_met_itself_can_have_a_healthy_master_replaced() {
    let cut_off = |also: &str| {
        run(&format!(
            r#"{{
                "name": "a node meets itself",
                "cluster": {{ "masters": 3, "replicas": 1, "settings": {{ "cluster-node-timeout": "1s" }} }},
                "timeline": [{{ "at": "5s", "partition": [["n1"], ["n3"]], "for": "20s" }}{also}],
                "until": "35s"
            }}"#
        ))
    };
    let alone = cut_off("");
    assert_eq!((count(&alone, "fail"), alone.failovers.len()), (0, 0));
    let meets = r#", { "at": "12s", "cli": "-h n1 CLUSTER MEET {ip-of:n1} {port-of:n1}" }"#;
    let met = cut_off(meets);
    assert!(count(&met, "fail") > 0, "{:?}", met.coverage);
    assert_eq!(met.failovers[0].winner.as_deref(), Some("n6"));
}
