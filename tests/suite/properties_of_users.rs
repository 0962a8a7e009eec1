//! What a user's property test relies on: faults that fit the cluster, coverage, and invariants of its own.

use std::panic::{AssertUnwindSafe, catch_unwind};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngSeed, TestRunner};
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, Coverage, Family, Timeline, hold};
use rcsim_observe::NodeStatus;

use crate::failover;

fn draw(cases: impl Strategy<Value = Case>, count: usize) -> Vec<Case> {
    let config = ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() };
    let mut runner = TestRunner::new(config);
    (0..count).map(|_| cases.new_tree(&mut runner).expect("nothing is rejected").current()).collect()
}

fn coverage_of(cases: &[Case]) -> Coverage {
    let mut coverage = Coverage::default();
    for case in cases {
        coverage.add(&hold(case).unwrap_or_else(|failure| panic!("{failure}")));
    }
    coverage
}

/// Three masters with a replica each, and no client.
fn idle<S: Strategy<Value = Timeline>>(timeout: &str, faults: S) -> impl Strategy<Value = Case> + use<S> {
    let settings = vec![("cluster-node-timeout".to_owned(), timeout.to_owned())];
    strategies::cases(strategies::topologies(3..=3, 1..=1), Just(settings), Just(Vec::new()), faults)
}

fn quick_cluster() -> Simulation {
    let builder = Simulation::builder().setting("cluster-node-timeout", "1s");
    builder.build().expect("legal settings").reporting_panics(false)
}

fn assert_a_third_fail_over(count: usize) {
    for timeout in ["1s", "5s", "15s", "60s"] {
        let faults = strategies::timelines(&[Family::Crash, Family::Pause], 1..=3);
        let coverage = coverage_of(&draw(idle(timeout, faults), count));
        println!("node timeout {timeout}: {coverage}");
        assert!(3 * coverage.count(Covered::Failover) >= count, "{timeout}: {coverage}");
    }
}

#[test]
#[ignore = "slow"]
fn a_third_of_the_cases_fail_over_at_any_node_timeout() {
    assert_a_third_fail_over(12);
}

#[test]
#[ignore = "long"]
fn a_third_of_256_cases_fail_over() {
    assert_a_third_fail_over(256);
    let coverage = coverage_of(&draw(strategies::small(), 256));
    println!("small(): {coverage}");
    assert!(3 * coverage.count(Covered::Failover) >= 256, "{coverage}");
}

#[test]
fn every_scene_is_a_valid_scenario_in_any_cluster() {
    let scenes = prop_oneof![
        strategies::deaths(1..=3),
        strategies::faults_at_elections(&Family::ALL, 1..=2),
        strategies::election_races(1..=3),
    ];
    let sizes = strategies::topologies(1..=4, 0..=2);
    for case in draw(strategies::cases(sizes, strategies::settings(), Just(Vec::new()), scenes), 150) {
        let text = case.scenario.to_json();
        let read = rcsim::parse(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(read, case.scenario);
    }
}

#[test]
#[ignore = "slow"]
fn masters_stay_dead_and_each_is_replaced() {
    for case in draw(idle("1s", strategies::deaths(2..=2)), 4) {
        let summary = hold(&case).expect("it recovers");
        let dead =
            summary.nodes.iter().filter(|node| [NodeStatus::Down, NodeStatus::Off].contains(&node.role));
        assert_eq!((dead.count(), summary.coverage["promoted"]), (2, 2), "{case:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_at_an_election_begins_at_its_event_and_ends() {
    for case in draw(idle("1s", strategies::faults_at_elections(&[Family::Crash], 1..=1)), 8) {
        let summary = hold(&case).expect("it recovers");
        let (event, _) = case.scenario.timeline[0].when.event().expect("the first entry has a trigger");
        let cause = summary.records.iter().find(|record| record.event.name() == event.name);
        let cause = cause.expect("there is an election");
        let fault = &summary.faults[0];
        assert!(fault.executions[0].start_ns.abs_diff(cause.at_ns) < 1_000_000, "{case:?}");
        assert_eq!(fault.targets(), [summary.names.place(cause.place.expect("it has a node"))]);
        assert!(summary.nodes.iter().all(|node| node.role != NodeStatus::Down), "{case:?}");
    }
}

#[test]
#[ignore = "slow"]
fn the_strategy_of_the_guide_finds_missing_safeguards_of_elections() {
    for (rule, invariant) in [
        (Rule::OneVotePerEpoch, "S1"),
        (Rule::VotesAreOfThisElection, "S4"),
        (Rule::NoVoteForOldClaims, "S6"),
        (Rule::RankDelays, "S24"),
    ] {
        let cases = draw(failover::clusters(2, strategies::failover_faults()), 256);
        let found = cases.into_iter().enumerate().find_map(|(index, mut case)| {
            case.scenario.cluster.without.insert(rule);
            Some((index + 1, hold(&case).err()?))
        });
        let (number, failure) = found.unwrap_or_else(|| panic!("{rule:?} is not missed"));
        println!("{rule:?} is missed in case {number}");
        assert!(failure.summary.findings.iter().any(|finding| finding.id == invariant), "{failure}");
        if rule == Rule::OneVotePerEpoch {
            assert!(
                failure.to_string().contains("the safeguard one-vote-per-epoch is switched off"),
                "{failure}"
            );
        }
    }
}

#[test]
#[ignore = "long"]
fn the_properties_of_the_guide_hold_in_256_cases() -> Result<(), PropertyError> {
    failover::one_master_per_epoch().needs(Covered::ContestedElection).run()?;
    failover::recovery().run()?;
    failover::wait().run()
}

#[test]
#[ignore = "slow"]
fn a_master_that_reuses_an_epoch_fails_the_first_property_of_the_guide() {
    let error = failover::one_master_per_epoch().without(Rule::ElectionTakesNewEpoch).run();
    let report = error.expect_err("the twin fails").to_string();
    assert!(report.starts_with("\"one master for a slot in an epoch\" is violated"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_wrong_data_age_fails_the_second_property_of_the_guide_with_its_message_and_one_story() {
    let error = failover::recovery().without(Rule::DownSinceIsNoted).run().expect_err("the twin fails");
    let report = error.to_string();
    println!("{report}");
    assert!(report.starts_with("\"recovery within 4 s\" is violated at 6"), "{report}");
    assert_eq!(report.matches("verdict:").count(), 1, "{report}");
    let scenario = &error.case().expect("a case has failed").scenario;
    assert_eq!((scenario.cluster.masters, scenario.timeline.len()), (3, 1));
}

#[test]
#[ignore = "slow"]
fn an_unsynced_aof_fails_the_third_property_of_the_guide_and_so_does_its_saved_scenario() {
    let error = failover::wait().without(Rule::AlwaysIsSynced).run().expect_err("the twin fails");
    println!("{error}");
    let path = error.failure().expect("a case has failed").file.as_ref().expect("it is saved");
    let saved = rcsim::parse(&std::fs::read_to_string(path).expect("it is there")).expect("a scenario");
    let summary = rcsim::run(&saved, &Options::seeded(saved.seed.expect("it has a seed")));
    assert_eq!(summary.expectations[0].held(), Some(false), "{error}");
}

#[test]
fn a_property_fails_if_its_cases_lack_what_it_needs() {
    let calm = || Property::new(idle("1s", strategies::timelines(&[Family::Crash], 0..=0))).cases(2);
    calm().run().expect("nothing is needed");
    let error = calm().needs(Covered::Failover).run().expect_err("nothing has failed over");
    assert!(error.to_string().starts_with("not judged: the test needs a failover"), "{error}");
    assert!(calm().cases(0).run().is_err());
}

#[test]
#[ignore = "slow"]
fn coverage_counts_only_what_has_happened() {
    let force = |node| {
        format!(
            r#"{{ "at": "1s", "command": {{ "node": "{node}", "argv": ["CLUSTER", "FAILOVER", "FORCE"] }} }}"#
        )
    };
    let late =
        r#"{ "at": "900ms", "network": { "between": ["all", "all"], "latency": "200ms" }, "for": "1s" }"#;
    let reshard = r#"{ "at": "1s", "cli": "--cluster reshard n1 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 1 --cluster-yes" }"#;
    for (timeline, expected) in [
        (r#"{ "at": "1s", "crash": "n1" }"#.to_owned(), [1, 0, 0, 0]),
        (format!("{late}, {}, {}", force("n4"), force("n5")), [1, 1, 1, 0]),
        (r#"{ "at": "2s", "crash": "n1", "for": "10ms" }"#.to_owned(), [0, 0, 1, 0]),
        (reshard.to_owned(), [0, 0, 0, 1]),
    ] {
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "2s" }} }}, "accept": ["lost-data"],
                 "clients": [{{ "name": "app", "rate": "50/s" }}], "timeline": [{timeline}], "until": "8s" }}"#
        );
        let coverage = coverage_of(&[Case { scenario: rcsim::parse(&text).expect("a scenario"), seed: 1 }]);
        let all = [Covered::Failover, Covered::ContestedElection, Covered::LostWrite, Covered::SlotMove];
        assert_eq!(all.map(|what| coverage.count(what)), expected, "{timeline}");
    }
}

#[test]
fn an_invariant_stops_a_simulation_and_its_fork_at_the_step_that_violates_it() {
    let mut sim = quick_cluster();
    sim.invariant("n4 stays a replica", |cluster| {
        let n4 = cluster.node("n4").ok_or("n4 is down")?;
        rcsim::ensure!(n4.master_name().as_deref() == Some("n1"), "{n4} is the master of {}", n4.slots());
        Ok(())
    });
    sim.run_for(Duration::from_secs(1));
    sim.crash("n1").expect("a node");
    for mut sim in [sim.clone(), sim] {
        let panic = catch_unwind(AssertUnwindSafe(|| sim.run_for(Duration::from_secs(10))));
        let message = *panic.expect_err("n4 takes over").downcast::<String>().expect("a text");
        assert!(message.starts_with("\"n4 stays a replica\" is violated at "), "{message}");
        assert!(message.ends_with("n4 is the master of 0-5460"), "{message}");
        assert!(sim.now() < Span::from_secs(5));
    }
}

#[test]
fn methods_take_targets_and_refuse_those_that_select_nothing() {
    let mut sim = quick_cluster();
    assert_eq!(sim.select("replica-of:master-of:{b}").expect("a target"), ["n4"]);
    assert!(sim.command("masters", ["PING"]).is_err());
    assert_eq!(sim.command("master-of:{b}", ["PING"]).expect("one node"), Some(Reply::simple("PONG")));
    sim.crash("master-of:{b}").expect("a target");
    assert!(ClusterView::of(&sim.look()).node("n1").is_none());
    sim.recovers_within(Duration::from_secs(5)).expect("n4 takes over");
    assert_eq!(sim.select("master-of:{b}").expect("a target"), ["n4"]);
    let error = sim.crash("replica-of:n4").expect_err("n1 is down");
    assert!(error.to_string().contains("selects no node now"), "{error}");
    assert!(sim.crash("n9").is_err_and(|error| error.to_string().starts_with("there is no node")));
}

#[test]
fn a_shard_that_is_cut_off_has_not_recovered_before_anyone_notices() {
    let mut sim = quick_cluster();
    sim.partition(&["n1", "n4"]).expect("nodes");
    let failure = sim.recovers_within(Duration::from_millis(100)).expect_err("it is cut off for good");
    assert!(failure.to_string().contains("n1 is cut off from the majority"), "{failure}");
    sim.heal();
    assert!(sim.recovers_within(Duration::from_secs(1)).is_ok());
}

/// A run in which n1 comes back empty, or stays dead while n4 lags. `client` has further keys of the client.
fn run_with_losses(client: &str, fault: &str) -> Summary {
    let text = format!(
        r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }},
             "clients": [{{ "name": "app", "rate": "30/s" {client} }}], "timeline": [{fault}],
             "expect": [{{ "lost-acknowledged-writes": 0, "confirmed-by": 1 }}], "until": "6s" }}"#
    );
    let scenario = rcsim::parse(&text).expect("a scenario");
    assert_eq!(rcsim::parse(&scenario.to_json()).expect("it is written"), scenario);
    let summary = rcsim::run(&scenario, &Options::seeded(1));
    assert!(!summary.losses.is_empty());
    summary
}

#[test]
#[ignore = "slow"]
fn only_confirmed_writes_count_and_a_run_without_any_is_no_pass() {
    let wait = r#", "wait": { "replicas": 1, "timeout": "20ms" }"#;
    let comes_back_empty = r#"{ "at": "2s", "crash": "n1", "for": "10ms" }"#;
    let replica_lags = r#"{ "at": "1s", "cut": { "from": "n1", "to": "n4" }, "for": "1s" }, { "at": "1900ms", "power-off": "n1" }"#;
    for (client, fault, verdict) in [
        (wait, replica_lags, Verdict::Passed),
        (wait, comes_back_empty, Verdict::Violated),
        ("", comes_back_empty, Verdict::Vacuous),
    ] {
        let summary = run_with_losses(client, fault);
        assert_eq!(summary.verdict, verdict, "{}", rcsim::verdict_line(&summary));
        assert_eq!(rcsim::keeps_confirmed_writes(&summary, 1).is_ok(), verdict == Verdict::Passed);
    }
}
