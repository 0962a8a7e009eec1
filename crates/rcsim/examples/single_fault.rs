//! After any single fault that leaves a majority of the masters and a replica of each shard, all slots are served
//! again within a time limit.
//!
//! The fault, the settings and the load are random. `cargo test` tries a few cases; run it directly to try as many as
//! you like:
//!
//! ```text
//! PROPTEST_CASES=1000 cargo run --release --features proptest --example single_fault
//! ```

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, Family};

/// Faults of one node; the others always keep a majority of the masters.
const FAULTS: &[Family] = &[Family::Crash, Family::Pause, Family::Isolate, Family::PowerOff];

/// The time within which all slots must be served again. The failure is detected after one node timeout (FD-1) and
/// confirmed within another one. A replica asks for votes at most two seconds later (EL-6), and again after the retry
/// time if it does not get them (EL-1).
fn bound(node_timeout_ms: u64) -> Span {
    Span::from_millis(2 * node_timeout_ms + 2 * (2 * node_timeout_ms).max(2_000) + 2_000)
}

fn single_faults() -> impl Strategy<Value = Case> {
    let clients = strategies::workloads(0..=1);
    let fault = strategies::timelines(FAULTS, 1..=1);
    strategies::cases(strategies::topologies(3..=5, 1..=2), strategies::settings(), clients, fault)
}

/// The same fault without an end, with the affected node and the time.
fn for_good(scenario: &Scenario) -> (Action, String, Span) {
    let first = &scenario.timeline[0];
    let When::At(at) = first.when else { panic!("faults are drawn with their time") };
    let mut fault = first.action.clone();
    let struck = match &mut fault {
        Action::Crash(who) | Action::PowerOff(who) => who,
        Action::Pause { who, length } => {
            *length = None;
            who
        }
        Action::Partition { groups, length } => {
            *length = None;
            &mut groups[0][0]
        }
        other => panic!("{other:?} is not among the faults"),
    };
    let Target::Node(node) = struck.clone() else { panic!("{struck:?} is not one node") };
    (fault, node, at)
}

/// Whether all other nodes report the cluster as ok, and each slot is owned by one of them in their view.
fn is_served(world: &dyn WorldView, victim: Place) -> bool {
    let others: Vec<&dyn NodeView> = (0..world.place_count())
        .map(Place)
        .filter(|place| *place != victim)
        .filter_map(|place| world.node(place))
        .collect();
    let is_other = |owner| others.iter().any(|node| node.me() == owner);
    others
        .iter()
        .all(|node| node.state_ok() && Slot::all().all(|slot| node.owner(slot).is_some_and(is_other)))
}

fn recovers(case: &Case) -> Result<(), TestCaseError> {
    let (fault, node, at) = for_good(&case.scenario);
    let timeout = case.scenario.cluster.settings.iter().find(|(name, _)| name == "cluster-node-timeout");
    let timeout_ms = timeout.and_then(|(_, value)| value.parse().ok()).expect("it is always drawn");
    let calm = Scenario { timeline: Vec::new(), ..case.scenario.clone() };
    let mut cluster = Simulation::from_scenario(&calm, case.seed);
    let victim = cluster.place(&node)?;
    cluster.run_for(at);
    cluster.act(fault);
    cluster.run_for(bound(timeout_ms));
    prop_assert!(is_served(&cluster.look(), victim), "{node} was struck at {at} and is missed");
    prop_assert!(cluster.findings().iter().all(|finding| finding.known_as.is_some()));
    Ok(())
}

fn hold(cases_usually: u32) -> Result<(), String> {
    let config = ProptestConfig {
        cases: std::env::var("PROPTEST_CASES")
            .ok()
            .and_then(|text| text.parse().ok())
            .unwrap_or(cases_usually),
        failure_persistence: None,
        max_shrink_iters: 10_000,
        ..ProptestConfig::default()
    };
    let cases = config.cases;
    TestRunner::new(config)
        .run(&single_faults(), |case| recovers(&case))
        .map_err(|error| error.to_string())?;
    println!("{cases} single faults, and all slots were served again in time");
    Ok(())
}

fn main() -> Result<(), String> {
    hold(100)
}

#[test]
#[ignore = "slow"]
fn all_slots_are_served_again_after_a_single_fault() {
    hold(20).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
#[ignore = "slow"]
fn the_property_fails_if_replicas_never_take_over() {
    let config = ProptestConfig {
        cases: 20,
        failure_persistence: None,
        max_shrink_iters: 0,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    };
    let outcome = TestRunner::new(config).run(&single_faults(), |mut case| {
        case.scenario.cluster.settings.push(("cluster-replica-no-failover".to_owned(), "yes".to_owned()));
        recovers(&case)
    });
    assert!(outcome.is_err_and(|failure| failure.to_string().contains("is missed")));
}
