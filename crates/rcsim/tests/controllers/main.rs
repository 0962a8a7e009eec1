//! Properties with a controller, the faults of a container platform, and claims about clients.

mod guide;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use rcsim::prelude::*;
use rcsim::strategies::{
    Case, Family, cases_of, container_faults, deaths, everything, lasting_at_most, timelines,
};

const SECOND: Duration = Duration::from_secs(1);

fn cluster() -> Builder {
    Simulation::builder().setting("cluster-node-timeout", "2s").setting("appendonly", "yes").without_data()
}

fn samples(cases: impl Strategy<Value = Case>, count: usize) -> Vec<Scenario> {
    let mut runner = TestRunner::deterministic();
    Vec::from_iter((0..count).map(|_| cases.new_tree(&mut runner).unwrap().current().scenario))
}

/// Only asks the nodes.
async fn watch(platform: Platform) {
    loop {
        for pod in platform.nodes().await {
            _ = platform.ask(&pod, "CLUSTER INFO").await;
        }
        platform.sleep(SECOND).await;
    }
}

/// Starts each node that it finds dead, after this delay.
async fn revive(platform: Platform, delay: Duration, disk: &str) {
    loop {
        for pod in platform.nodes().await.iter().filter(|pod| !pod.is_alive) {
            platform.sleep(delay).await;
            platform.order(&format!(r#"{{ "restart": "{}", "disk": "{disk}" }}"#, pod.name)).await;
        }
        platform.sleep(SECOND).await;
    }
}

#[test]
fn polling_a_dead_node_is_no_fault_and_no_doubt() -> Result<(), PropertyError> {
    Property::new(cases_of(cluster().controller(watch), deaths(1..=1)))
        .cases(4)
        .needs(Covered::Failover)
        .run()
}

#[test]
fn a_controller_restarts_a_dead_node() {
    let mut simulation = cluster().controller(|it| revive(it, 5 * SECOND, "kept")).build().unwrap();
    simulation.crash("n1").unwrap();
    simulation.run_for(30 * SECOND);

    assert_eq!(simulation.holds(State::Converged), Ok(()));
    assert!(simulation.command("n1", ["PING"]).unwrap().is_some());
    assert_eq!(simulation.finish().verdict, Verdict::Passed);
}

#[test]
fn an_order_that_does_harm_is_named_as_the_cause() {
    let cluster = cluster().client(ClientSpec::named("app")).controller(|platform| async move {
        platform.sleep(3 * SECOND).await;
        platform.order("crash n2 n5 for 8s").await;
        watch(platform).await;
    });
    let report = report_of_long_outage(cluster);
    assert!(report.contains("cause controller orders `crash n2 n5 for 8s` at T+03.000s"), "{report}");
    assert!(!report.contains("CLUSTER INFO"), "{report}");
}

/// The report, in one line, of a property whose only fault is harmless, so that the controller is to blame.
fn report_of_long_outage(cluster: rcsim::Builder) -> String {
    let faults = lasting_at_most(timelines(&[Family::Pause], 1..=1), Duration::from_millis(200));
    let property = Property::new(cases_of(cluster.until(20 * SECOND), faults)).cases(1);

    let report = property.recovers_within(5 * SECOND).must_fail().unwrap().to_string();
    Vec::from_iter(report.split_whitespace()).join(" ")
}

#[test]
fn of_a_series_of_orders_only_the_harmful_last_one_is_named() {
    let cluster = cluster().client(ClientSpec::named("app")).controller(|platform| async move {
        for order in ["crash n4 for 1s", "crash n2 n5 for 8s"] {
            platform.sleep(3 * SECOND).await;
            platform.order(order).await;
        }
        watch(platform).await;
    });
    let report = report_of_long_outage(cluster);
    assert!(report.contains("cause controller orders `crash n2 n5 for 8s` at T+06.0"), "{report}");
}

#[test]
fn a_step_that_only_lets_a_rollout_continue_is_not_named() {
    let cluster = cluster().client(ClientSpec::named("app")).controller(|platform| async move {
        for order in ["crash n5", "restart n5"] {
            platform.sleep(SECOND).await;
            platform.order(order).await;
        }
        platform.sleep(SECOND).await;
        if platform.nodes().await.iter().all(|pod| pod.is_alive) {
            platform.order("crash n2 n5 for 8s").await;
        }
        watch(platform).await;
    });
    let report = report_of_long_outage(cluster);
    assert!(report.contains("cause controller orders `crash n2 n5 for 8s` at T+03.0"), "{report}");
}

#[test]
fn an_order_that_no_platform_has_fails_the_case() {
    let cluster = cluster().controller(|platform| async move { platform.order("partition n1").await });
    let report = Property::new(cases_of(cluster, deaths(1..=1))).cases(1).run().unwrap_err().to_string();
    assert!(report.contains("a controller cannot order \"partition n1\""), "{report}");
}

#[test]
fn a_killed_controller_starts_afresh() {
    let starts = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&starts);
    let cluster = cluster().controller(move |platform| {
        counted.fetch_add(1, Ordering::Relaxed);
        watch(platform)
    });
    let mut simulation = cluster.build().unwrap();
    let who = Target::Terminal("controller".to_owned());

    simulation.run_for(SECOND);
    simulation.act(Action::Crash(who.clone()));
    simulation.act(Action::Restart { who, disk: DiskContents::Kept, address: Address::Same });
    simulation.run_for(SECOND);
    assert_eq!(starts.load(Ordering::Relaxed), 2);
    assert_eq!(simulation.finish().verdict, Verdict::Passed);
}

#[test]
fn container_faults_move_and_empty_nodes_and_hit_the_controller() {
    let is_controller = |target: &&Target| matches!(target, Target::Terminal(name) if name == "controller");
    let containers = samples(cases_of(cluster().controller(watch), container_faults(1..=2)), 40);
    for scenarios in [containers, samples(everything(cluster().controller(watch)), 20)] {
        let actions = Vec::from_iter(scenarios.iter().flat_map(|it| &it.timeline).map(|it| &it.action));
        for wanted in [DiskContents::Kept, DiskContents::Empty] {
            let moves = |it: &&Action| matches!(it, Action::Restart { disk, address: Address::New, .. } if *disk == wanted);
            assert!(actions.iter().any(moves), "{wanted:?}");
        }
        for kind in ["crash", "pause", "partition"] {
            let hits = |it: &&Action| it.kind().word() == kind && it.targets().iter().any(is_controller);
            assert!(actions.iter().any(hits), "{kind}");
        }
        assert!(scenarios.iter().all(|it| it.controller.is_some() && it.timeline[0].id == "controller"));
    }
}

#[test]
fn without_a_controller_a_replaced_node_stays_outside() {
    let cases = cases_of(cluster(), timelines(&[Family::Replace], 1..=1));
    assert!(Property::new(cases).cases(1).ends(State::Converged).must_fail().is_ok());
    let cases = cases_of(cluster(), timelines(&[Family::Reschedule], 1..=1));
    Property::new(cases).cases(4).ends(State::Converged).run().unwrap();
}

#[test]
fn the_lengths_of_faults_can_be_bounded() {
    let longest = |scenarios: Vec<Scenario>| {
        scenarios.iter().flat_map(|it| &it.timeline).filter_map(|it| it.action.length()).max().unwrap()
    };
    let pauses = || timelines(&[Family::Pause], 1..=3);
    assert!(longest(samples(cases_of(cluster(), pauses()), 20)) > SECOND.into());
    assert_eq!(longest(samples(cases_of(cluster(), lasting_at_most(pauses(), SECOND)), 20)), SECOND.into());
}

#[test]
fn the_builder_takes_zones_disks_and_an_end() {
    let fsync = Distribution::Constant(Span::from_millis(7));
    let builder =
        cluster().named_zones(&["x", "y", "z", "y", "z", "x"]).fsync(fsync.clone()).until(90 * SECOND);
    let scenario = samples(cases_of(builder, deaths(1..=1)), 1).remove(0);

    assert_eq!(scenario.cluster.nodes_by_zone()["x"], ["n1", "n6"]);
    assert_eq!((scenario.disk.fsync, scenario.until), (fsync, Span::from_secs(90)));
}

/// go-redis 9.23 keeps calling a dead master until its periodic refresh, which comes once a minute.
#[test]
fn a_bound_on_the_errors_of_a_client_waits_for_their_end() {
    let property = |profile| {
        let client = ClientSpec { profile, rate: "10/s".parse().unwrap(), ..ClientSpec::named("app") };
        let cases = cases_of(cluster().client(client).accept("lost-data"), deaths(1..=1));
        Property::new(cases).cases(4).serves_again_within(20 * SECOND)
    };

    let report = property(Profile::GoRedis923).must_fail().unwrap().to_string();
    assert!(report.contains("requests of app failed or hung for"), "{report}");
    property(Profile::Plain).run().unwrap();
}

#[test]
fn a_missed_bound_is_reported_with_its_events_and_its_cause() {
    let property = || Property::new(cases_of(cluster(), deaths(1..=1))).cases(1).recovers_within(SECOND);
    for property in [property(), property().refusing_known_weaknesses()] {
        let report = property.must_fail().unwrap().to_string();
        assert!(["(FAIL)", "\n  cause ", "\n  how "].iter().all(|it| report.contains(it)), "{report}");
    }
}
