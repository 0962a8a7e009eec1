//! Whatever is done to a small cluster: no panic, no finding that a faithful 7.0.15 would not show, and the same again.
//!
//! Plans are generated, not seeds, so that a failing one shrinks to a short list of deeds and is printed as a scenario.
//! PROPTEST_CASES sets how many are tried.

use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use rcsim::strategies::{self, Case, Family};
use rcsim_runner::Options;
use rcsim_scenario::{ClientSpec, Rate, Span};

/// How many plans are tried unless PROPTEST_CASES says otherwise.
const CASES: u32 = 24;

/// Without clocks and disks that go wrong, which [`everything_holds`] has as well.
const FAULTS: &[Family] =
    &[Family::Crash, Family::Pause, Family::Isolate, Family::Cut, Family::Partition, Family::Failover];

/// Three masters with this number of replicas each, a client, and up to six actions.
fn plans(replicas: u16) -> impl Strategy<Value = Case> {
    let settings = Just(vec![("cluster-node-timeout".to_owned(), "1000".to_owned())]);
    let rate = Rate { count: 20, per: Span::from_secs(1) };
    let client = Just(vec![ClientSpec { rate, ..ClientSpec::named("c1") }]);
    let timeline = strategies::timelines(FAULTS, 1..=6);
    let cases =
        strategies::cases(strategies::topologies(3..=3, replicas..=replicas), settings, client, timeline);
    // This is a search for bugs in the model, so it accepts every harm.
    cases.prop_map(|mut case| {
        case.scenario.generated = true;
        case
    })
}

fn hold_all(cases: u32, of: impl Strategy<Value = Case>) {
    let config = Config { cases, failure_persistence: None, max_shrink_iters: 10_000, ..Config::default() };
    let outcome = TestRunner::new(config).run(&of, |case| {
        let run = strategies::hold(&case)?;
        let again = rcsim_runner::run(&case.scenario, &Options::seeded(case.seed));
        prop_assert_eq!(run.fingerprint, again.fingerprint, "{:?}", case);
        Ok(())
    });
    outcome.unwrap_or_else(|error| panic!("{error}"));
}

/// Tries this number of plans on a cluster of three masters with as many replicas each as said.
pub(crate) fn hold(replicas: u16, cases: u32) {
    hold_all(cases, plans(replicas));
}

/// Tries this number of cases of everything that is known here against a cluster.
pub(crate) fn everything_holds(cases: u32) {
    hold_all(cases, strategies::nemesis());
}

/// PROPTEST_CASES, if it is set.
pub(crate) fn cases(usually: u32) -> u32 {
    let set = std::env::var("PROPTEST_CASES").ok().and_then(|text| text.parse().ok());
    set.unwrap_or(usually)
}

#[test]
#[ignore = "slow"]
fn a_plan_against_three_masters_with_one_replica_each_leaves_no_finding() {
    hold(1, cases(CASES));
}

#[test]
#[ignore = "slow"]
fn a_plan_against_three_masters_with_two_replicas_each_leaves_no_finding() {
    hold(2, cases(CASES / 2));
}

#[test]
#[ignore = "slow"]
fn a_nemesis_leaves_no_finding() {
    everything_holds(cases(CASES / 2));
}

#[test]
#[ignore = "slow"]
fn scenarios_of_the_nemesis_everything_leave_no_finding() {
    hold_all(12, rcsim::strategies::everything(rcsim_protocol::Version::Redis70));
}
