//! The scenarios of `rcsim import nodes`.

use rcsim::prelude::{Event, Options, Summary, Verdict};

use crate::tables::{beside_two_masters, clusters, table};

/// Imports a text, reads the scenario back as `rcsim check` does, and runs it.
pub(crate) fn imported_run(text: &str) -> Summary {
    let json = clusters(text)[0].to_scenario().to_json();
    let scenario = rcsim::parse(&json).unwrap_or_else(|error| panic!("{error}\n{json}"));
    rcsim::run(&scenario, &Options::seeded(1))
}

#[test]
fn a_cluster_that_stays_down_is_told_as_down_with_its_dead_owner() {
    for rows in [&["1 master,fail - 0-5460", "4 slave 1"][..], &["1 master,noaddr - 0-5460", "4 slave 1"]] {
        let run = imported_run(&beside_two_masters(60, rows));
        assert!(run.ending.has_served && run.verdict != Verdict::Violated, "{:?}", run.findings);
        assert!(
            run.ending.outages.iter().any(|outage| outage.why.word() == "owner-down"),
            "{:?}",
            run.ending
        );
    }
}

#[test]
fn a_replica_that_may_still_take_over_does_so_without_a_finding() {
    let run = imported_run(&beside_two_masters(17, &["1 master,fail - 0-5460", "4 slave 1"]));
    assert!(run.records.iter().any(|record| matches!(record.event, Event::Promoted { .. })));
    assert!(run.ending.is_up() && run.findings.is_empty(), "{:?}", run.findings);
}

#[test]
fn any_addresses_give_a_healthy_scenario() {
    let healthy =
        table(1, 0, &["1 master - 0-5460", "2 master - 5461-10922", "3 master - 10923-16383", "4 slave 1"]);
    let with = |address: fn(u8) -> String| {
        (1..=4)
            .fold(healthy.clone(), |text, it| text.replace(&format!("10.0.0.{it}:6379@16379"), &address(it)))
    };
    for text in [
        with(|number| format!("127.0.0.1:700{number}@1700{number}")),
        with(|number| format!("redis-{number}.example.org:6379")),
        with(|number| format!("fd00::{number}:60000@70000")),
        with(|_| "x.x.x.x:6379@16379".to_owned()),
        with(|_| "10.0.0.1:6379@16379".to_owned()),
        healthy.replace("myself,", ""),
    ] {
        let run = imported_run(&text);
        assert!(run.ending.is_up() && run.findings.is_empty(), "{text}{:?}{:?}", run.ending, run.findings);
    }
}

#[test]
fn two_sides_that_do_not_reach_each_other_give_a_scenario_with_a_partition() {
    let minority =
        table(1, 30, &["1 master - 0-5460", "2 master,fail? - 5461-10922", "3 master,fail? - 10923-16383"]);
    let majority =
        table(2, 30, &["1 master,fail - 0-5460", "2 master - 5461-10922", "3 master - 10923-16383"]);
    let run = imported_run(&format!("{minority}\n{majority}"));
    assert!(run.faults.iter().any(|fault| fault.word() == "partition"), "{:?}", run.faults);
}
