//! Runs with so many operations that their history is packed, and workloads that must not slow down with time.

use rcsim_observe::summary::{Summary, Verdict};
use rcsim_observe::{LossCause, OperationOutcome};
use rcsim_protocol::key_slot;
use rcsim_runner::Options;

const SECOND_NS: u64 = 1_000_000_000;

/// A run that keeps its `operations` does not pack them, but its ledger still packs the writes.
fn run(clients: &str, timeline: &str, until: &str, operations: bool) -> Summary {
    let text = format!(
        r#"{{ "name": "long", "cluster": {{ "settings": {{ "cluster-node-timeout": 2000, "save": "" }} }},
              "clients": [{clients}], "timeline": [{timeline}], "until": "{until}" }}"#
    );
    let scenario = crate::committed::parse(&text, "long");
    rcsim_runner::run(&scenario, &Options { operations, history: true, ..Options::seeded(1) })
}

#[test]
#[ignore = "slow"]
fn a_packed_history_gives_the_same_summary() {
    let clients = r#"{ "name": "a", "rate": "3000/s", "concurrency": 32, "pacing": "open", "reads-from": "any" },
        { "name": "b", "workload": "counters", "near": "n1" }, { "name": "c", "workload": "lists" },
        { "name": "d", "workload": "transactions", "group": 3 }, { "name": "e", "workload": "hashes" }"#;
    let timeline = r#"{ "at": "5s", "crash": "n1", "for": "100ms" }"#;
    let [packed, mut plain] = [false, true].map(|operations| run(clients, timeline, "30s", operations));
    assert!(std::mem::take(&mut plain.operations).len() > 70_000);
    assert!(plain.clients.stale_reads > 0 && plain.clients.lost_acknowledged > 0, "{:?}", plain.clients);
    assert_eq!(format!("{packed:?}"), format!("{plain:?}"));
}

#[test]
#[ignore = "slow"]
fn packed_writes_that_survived_a_failover_are_still_found_lost_with_their_cause() {
    let clients = ["registers", "counters", "lists"].map(|workload| {
        format!(
            r#"{{ "name": "{workload}", "workload": "{workload}", "rate": "1200/s",
                     "concurrency": 16, "reads": "0%" }}"#
        )
    });
    let timeline = r#"{ "at": "22s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } },
        { "at": "24s", "crash": "n4", "for": "100ms" }"#;
    let run = run(&clients.join(","), timeline, "25s", true);
    // The clients write again once the empty master is back.
    let written = run.operations.iter().filter(|it| it.outcome.is_ok() && it.told_ns < 25 * SECOND_NS);
    assert!(written.clone().filter(|it| it.told_ns < 22 * SECOND_NS).count() > 70_000);
    assert_eq!(run.losses.len(), written.filter(|it| key_slot(it.key.as_bytes()).number() <= 5460).count());
    let first = &run.losses[0];
    assert!(first.acknowledged_ns < SECOND_NS && first.noticed_ns > 24 * SECOND_NS, "{first:?}");
    assert!(run.losses.iter().all(|loss| loss.cause == LossCause::EmptySuccessor));
}

#[test]
#[ignore = "slow"]
fn reads_of_lists_and_sets_stop_growing() {
    let clients = r#"{ "name": "writer", "workload": "lists", "prefix": "l", "keys": 1, "rate": "2/s", "reads": "0%" },
        { "name": "reader", "workload": "lists", "prefix": "l", "keys": 1, "rate": "1/s", "reads": "100%" },
        { "name": "sets", "workload": "sets", "keys": 1, "rate": "20/s", "reads": "5%" }"#;
    let run = run(clients, "", "8m", true);
    let longest_late_read = |client| {
        let late = run.operations.iter().filter(|it| it.client == client && it.invoked_ns > 330 * SECOND_NS);
        late.filter_map(
            |it| if let OperationOutcome::Listed(all) = &it.outcome { Some(all.len()) } else { None },
        )
        .max()
    };
    assert_eq!([1, 2].map(longest_late_read), [Some(64), Some(32)]);
    assert_eq!(
        (run.verdict, run.clients.lost_acknowledged, run.clients.stale_reads),
        (Verdict::Passed, 0, 0)
    );
}
