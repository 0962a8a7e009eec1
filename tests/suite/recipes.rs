//! Each test that the README or a Rust guide teaches fails on a broken cluster.
//!
//! The other examples of the library have such a twin in their own files, and the templates of `rcsim new` in the tests
//! of the command line.

#[path = "../../crates/rcsim/examples/real_upgrade.rs"]
#[expect(dead_code, reason = "its main function needs two server binaries")]
mod real_upgrade;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngSeed, TestRunner};
use rcsim::binaries::Servers;
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, hold};
use rcsim_gateway::{Gateway, Pace, default_cluster};

/// The report of the first of `count` cases that fails after `damage`.
fn first_failure(cases: impl Strategy<Value = Case>, count: usize, damage: fn(&mut Scenario)) -> String {
    let mut runner =
        TestRunner::new(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() });
    let failure = (0..count).find_map(|_| {
        let mut case = cases.new_tree(&mut runner).expect("nothing is rejected").current();
        damage(&mut case.scenario);
        hold(&case).err()
    });
    failure.expect("a broken cluster fails").to_string()
}

fn keep_fail_flags(scenario: &mut Scenario) {
    scenario.cluster.without.insert(Rule::FailEnds);
}

#[test]
#[ignore = "slow"]
fn each_strategy_finds_a_cluster_that_never_recovers() {
    let everything = strategies::everything(Version::Redis70);
    for cases in [strategies::small().boxed(), strategies::nemesis().boxed(), everything.boxed()] {
        let report = first_failure(cases, 10, keep_fail_flags);
        assert!(report.contains("L5"), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn the_property_of_the_guide_fails_without_an_aof_and_without_recovery() {
    let without_aof = |it: &mut Scenario| it.cluster.settings.retain(|(name, _)| name != "appendonly");
    assert!(
        first_failure(crate::empty_master::crashes(), 200, without_aof).contains("`empty-successor`; found")
    );
    assert!(first_failure(crate::empty_master::crashes(), 10, keep_fail_flags).contains("L5"));
}

#[test]
#[ignore = "slow"]
fn the_property_of_the_readme_fails_without_its_safeguard() {
    let broken = crate::readme::recovery().without(Rule::DownSinceIsNoted).cases(10);
    let report = broken.must_fail().expect("no replica takes over").to_string();
    assert!(report.contains("outage"), "{report}");
}

/// A replica is away for long enough to be marked FAIL, and `until` comes right after its return.
fn short_case() -> Case {
    let text = r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [{ "at": "1s", "crash": "n4", "for": "3s" }], "until": "5s" }"#;
    Case { scenario: rcsim::parse(text).expect("a scenario"), seed: 1 }
}

#[test]
fn a_case_built_by_hand_is_judged_beyond_its_until_and_so_is_its_saved_scenario() {
    let mut case = short_case();
    assert_eq!(hold(&case).expect("it recovers").judgement().unjudged, []);
    keep_fail_flags(&mut case.scenario);
    let failure = hold(&case).expect_err("n4 keeps its flag");
    let text = std::fs::read_to_string(failure.file.as_ref().expect("it is saved")).expect("it is there");
    let saved = rcsim::parse(&text).expect("a scenario");
    assert_eq!(rcsim::run(&saved, &Options::seeded(1)).verdict, Verdict::Liveness);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_cases_are_judged_beyond_their_until_and_can_fail() {
    for path in crate::binaries::binaries() {
        let servers = Servers::all(path).expect("the binary can be simulated");
        let mut case = short_case();
        let run = strategies::hold_with(&case, &servers).expect("it recovers");
        assert_eq!(run.summary.judgement().why_unjudged("L5"), None);
        case.scenario = dead_master("yes");
        assert!(strategies::hold_with(&case, &servers).is_err_and(|it| it.to_string().contains("expect-1")));
    }
}

/// The first example of the library's rustdoc, with this value of `cluster-replica-no-failover`.
fn dead_master(no_failover: &str) -> Scenario {
    let source = crate::repository::read("crates/rcsim/src/lib.rs").replace("//!", "");
    let text = source.split_once("r#\"").and_then(|(_, rest)| rest.split_once("\"#")).expect("an example").0;
    let mut scenario = rcsim::parse(text).expect("a scenario");
    scenario.cluster.settings.push(("cluster-replica-no-failover".to_owned(), no_failover.to_owned()));
    scenario
}

#[test]
fn the_waits_for_a_failover_fail_if_no_replica_takes_over() {
    for (no_failover, recovers) in [("no", true), ("yes", false)] {
        let scenario = dead_master(no_failover);
        assert_eq!(rcsim::run(&scenario, &Options::seeded(7)).verdict == Verdict::Passed, recovers);
        let calm = Scenario { timeline: Vec::new(), expect: Vec::new(), ..scenario };
        let mut cluster = Simulation::from_scenario(&calm, 7);
        cluster.crash("n1").expect("it is a node");
        assert_eq!(cluster.recovers_within(Duration::from_secs(5)).is_ok(), recovers);
    }
}

#[test]
#[ignore = "slow"]
fn the_order_to_wait_for_a_promotion_fails_without_voters() -> Result<(), Box<dyn std::error::Error>> {
    let cluster = Gateway::open(&default_cluster(), 1, 0, Pace::times(1))?.into_background()?;
    for order in ["crash n2", "crash n3", "redis-cli -h n4 CLUSTER FAILOVER"] {
        cluster.order(order)?;
    }
    assert!(cluster.order("until promoted").is_err());
    Ok(())
}

#[test]
#[ignore = "slow"]
fn the_upgrade_example_fails_if_data_is_lost() -> Result<(), Box<dyn std::error::Error>> {
    let mut cluster = real_upgrade::builder().build()?;
    cluster.run_for(Duration::from_secs(2));
    real_upgrade::keeps_its_data(cluster.clone())?;
    cluster.command("n1", ["FLUSHALL"])?;
    assert!(real_upgrade::keeps_its_data(cluster).is_err_and(|it| it.to_string().contains("lost")));
    Ok(())
}
