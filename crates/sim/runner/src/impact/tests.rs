//! The figures of small scenarios whose outages and losses are known.

use rcsim_observe::Place;
use rcsim_observe::impact::{DownCause, FaultOutcome, Impact};

use crate::Options;

const CLIENT: &str = r#"{ "name": "app", "rate": "20/s", "concurrency": 100 }"#;

/// A run of 12 s with a node timeout of 2 s.
fn impact(clients: &str, timeline: &str) -> Impact {
    let text = format!(
        r#"{{ "name": "x", "until": "12s", "end": "until",
              "cluster": {{ "settings": {{ "cluster-node-timeout": "2s", "enable-debug-command": "yes" }} }},
              "clients": [{clients}], "timeline": [{timeline}] }}"#
    );
    let scenario = rcsim_scenario::parse(&text, "x", &crate::vocabulary());
    let run = crate::run(&scenario.unwrap_or_else(|errors| panic!("{errors}")), &Options::seeded(1));
    run.impact.clone()
}

fn tenths(ns: u64) -> u64 {
    (ns + 50_000_000) / 100_000_000
}

/// The cause of each downtime, with its start and end in tenths of a second.
fn downtimes(impact: &Impact) -> Vec<(DownCause, u64, u64)> {
    impact.downtimes.iter().map(|it| (it.shards[0].cause, tenths(it.from_ns), tenths(it.until_ns))).collect()
}

#[test]
fn a_master_is_down_while_it_cannot_answer() {
    for (fault, cause) in [
        (r#""pause": "n1", "for": "1200ms""#, DownCause::Paused),
        (r#""partition": [["n1"], ["*"]], "for": "1200ms""#, DownCause::CutOff),
        (r#""network": { "between": ["n1", "*"], "loss": "100%" }, "for": "1200ms""#, DownCause::CutOff),
        (r#""command": { "node": "n1", "argv": ["DEBUG", "SLEEP", "1.2"] }"#, DownCause::Blocked),
    ] {
        let impact = impact("", &format!(r#"{{ "at": "2s", {fault} }}"#));
        assert_eq!(downtimes(&impact), [(cause, 20, 32)], "{fault}");
        let shard = &impact.downtimes[0].shards[0];
        assert_eq!((shard.slots.to_string().as_str(), shard.master), ("0-5460", Some(Place(0))));
        assert_eq!(impact.faults[0].outcome, FaultOutcome::RiddenOut, "{fault}");
    }
}

#[test]
fn a_block_counts_until_the_process_is_killed_and_so_does_a_script() {
    let command =
        |argv: &str| format!(r#"{{ "at": "2s", "command": {{ "node": "n1", "argv": [{argv}] }} }}"#);
    let polling = "local t = redis.call('TIME')[1] while redis.call('TIME')[1] - t < 9 do end";
    for argv in [r#""DEBUG", "SLEEP", "9""#, &format!(r#""EVAL", "{polling}", "0""#)] {
        let impact = impact("", &format!(r#"{}, {{ "at": "3500ms", "crash": "n1" }}"#, command(argv)));
        let found = downtimes(&impact);
        assert!(matches!(found[..], [(DownCause::Blocked, 20, 36..)]), "{argv}: {found:?}");
    }
}

#[test]
fn a_partition_counts_as_the_clients_see_it() {
    let down = |clients: &str, sides: &str| {
        let impact = impact(clients, &format!(r#"{{ "at": "2s", "partition": {sides}, "for": "500ms" }}"#));
        let shards = impact.downtimes.iter().flat_map(|downtime| &downtime.shards);
        shards.filter_map(|shard| Some(shard.master?.0 + 1)).collect::<Vec<_>>()
    };
    assert_eq!(down(CLIENT, r#"[["n1"], ["n2", "n3"]]"#), [0; 0], "the client reaches both sides");
    assert_eq!(down(CLIENT, r#"[["n1", "app"], ["*"]]"#), [2, 3]);
    assert_eq!(down(&format!(r#"{CLIENT}, {{ "name": "b" }}"#), r#"[["n1", "app"], ["*"]]"#), [1]);
}

#[test]
fn each_fault_has_its_own_figures() {
    let timeline = r#"{ "at": "1s", "pause": "n1", "for": "500ms" }, { "at": "3s", "crash": "n6" },
                      { "at": "4s", "crash": "n2" }, { "at": "5s", "cli": "-h n1 PING" }"#;
    let impact = impact(CLIENT, timeline);
    let [pause, replica, master] = impact.faults.as_slice() else { panic!("{:#?}", impact.faults) };
    assert_eq!((pause.outcome, pause.down_ns), (FaultOutcome::RiddenOut, Some(500_000_000)));
    assert_eq!((replica.outcome, replica.has_cost()), (FaultOutcome::StayedUp, false));
    assert_eq!((master.outcome, master.not_served), (FaultOutcome::Failover, impact.requests.not_served()));
    assert!(master.not_served > 0 && impact.faults.iter().all(|fault| !fault.overlaps));
    assert_eq!(impact.down_ns(), master.down_ns.map(|ns| ns + 500_000_000));
}

#[test]
fn a_fault_during_an_outage_overlaps_and_an_outage_may_not_end() {
    let impact = impact("", r#"{ "at": "2s", "crash": "n1" }, { "at": "3s", "crash": "n4" }"#);
    assert!(impact.is_still_down());
    assert_eq!(downtimes(&impact), [(DownCause::ProcessDown, 20, 120)]);
    let faults = impact.faults.iter().map(|it| (it.overlaps, it.outcome, it.down_ns.map(tenths)));
    let still_down = |tenths| (true, FaultOutcome::StillDown, Some(tenths));
    assert_eq!(faults.collect::<Vec<_>>(), [still_down(100), still_down(90)]);
}

#[test]
fn requests_that_a_stuck_client_never_sent_belong_to_the_time_in_which_they_were_due() {
    let client = r#"{ "name": "app", "pacing": "paced", "rate": "20/s", "timeout": "5s" }"#;
    let pause = |at| format!(r#"{{ "at": "{at}s", "pause": "all", "for": "1500ms" }}"#);
    let impact = impact(client, &format!("{}, {}", pause(2), pause(7)));
    assert!(impact.faults.iter().all(|fault| (27..=30).contains(&fault.not_served)), "{:?}", impact.faults);
    let missed = (0..).zip(&impact.intervals).filter(|(_, interval)| interval.requests.unsent > 0);
    assert!(missed.map(|(index, _)| index).all(|at| (20..36).contains(&at) || (70..86).contains(&at)));
    assert_eq!((impact.interval_ns, impact.slow_requests), (100_000_000, 2));
}

#[test]
fn a_request_that_waits_in_the_queue_of_its_client_is_slow() {
    let client = r#"{ "name": "app", "rate": "20/s", "timeout": "5s", "pacing": "open" }"#;
    let impact = impact(client, r#"{ "at": "2s", "pause": "all", "for": "1800ms" }"#);
    assert_eq!(impact.requests.not_served(), 0);
    assert!((15..=18).contains(&impact.slow_requests), "{}", impact.slow_requests);
}

#[test]
fn a_cost_belongs_to_the_entry_that_caused_it() {
    let timeline = r#"{ "at": "1s", "stop": "n6" },
                      { "at": "2s", "command": { "node": "n2", "argv": ["FLUSHALL"] } },
                      { "at": "3s", "crash": "n1" }, { "when": { "event": "promoted" }, "crash": "n5" }"#;
    let impact = impact(CLIENT, timeline);
    let [stop, flush, master, replica] = impact.faults.as_slice() else { panic!("{:#?}", impact.faults) };
    assert!(!stop.has_cost() && !stop.overlaps, "{stop:?}");
    assert!(flush.lost_writes > 0 && !flush.overlaps, "{flush:?}");
    assert_eq!((master.failovers, replica.failovers), (1, 0));
}

#[test]
fn deleted_writes_are_not_charged_to_an_earlier_fault() {
    let impact = impact(
        r#"{ "name": "a", "keys": 1, "rate": "20/s" }"#,
        r#"{ "at": "1s", "pause": "n4", "for": "100ms" },
           { "at": "5s", "command": { "node": "n3", "argv": ["DEL", "a:0"] } }"#,
    );
    assert_eq!(Vec::from_iter(impact.faults.iter().map(|it| it.lost_writes > 0)), [false, true]);
}
