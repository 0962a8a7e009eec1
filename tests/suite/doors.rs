//! Properties give a case the verdict that `rcsim::run` gives it, and a run that was not repeated says so.

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};
use rcsim::Options;
use rcsim::prelude::*;
use rcsim::strategies::{Case, Family, cases, cases_of, hold, timelines, topologies};
use rcsim_observe::Verdict;

use crate::small_scenarios::small_scenario;

/// A master without a replica restarts. That takes a few seconds without data, and much longer with them.
fn restart(keys: &str, seed: u64) -> Case {
    let text = format!(
        r#"{{ "name": "x", "cluster": {{ "replicas": 0, "settings": {{ "appendonly": "yes" }} }}, {keys}
              "timeline": [{{ "at": "2s", "stop": "n1", "for": "2s" }}], "expect": [{{ "longest-outage": "8s" }}] }}"#
    );
    Case { scenario: rcsim::parse(&text).expect("it is valid"), seed }
}

#[test]
#[ignore = "slow"]
fn properties_agree_with_a_single_run() {
    let data = r#""data": { "bytes": "2GB", "keys": 2000000 },"#;
    let expected =
        [(r#""data": "none","#, Verdict::Passed), ("", Verdict::Vacuous), (data, Verdict::Violated)];
    for (seed, (keys, verdict)) in (7..).zip(expected) {
        assert_eq!(agreed_verdict(restart(keys, seed)), verdict);
    }
}

#[test]
#[ignore = "slow"]
fn properties_agree_with_a_single_run_about_random_scenarios() {
    let verdicts = Vec::from_iter((1..=20).map(|seed| {
        let scenario = rcsim::parse(&small_scenario(seed).to_string()).expect("it is valid");
        agreed_verdict(Case { scenario, seed })
    }));
    assert!([Verdict::Passed, Verdict::Violated, Verdict::Vacuous].iter().all(|it| verdicts.contains(it)));
}

/// The verdict of `rcsim::run`, which `hold` and a `Property` must have too.
fn agreed_verdict(case: Case) -> Verdict {
    let verdict = rcsim::run(&case.scenario, &Options::seeded(case.seed)).verdict;
    assert_eq!(hold(&case).map_or_else(|it| it.summary.verdict, |it| it.verdict), verdict, "{case:?}");

    let outcome = Property::new(Just(case)).cases(1).must_fail().unwrap_or_else(|error| error);
    assert_eq!(outcome.failure().map_or(Verdict::Passed, |it| it.summary.verdict), verdict, "{outcome}");
    verdict
}

#[test]
#[should_panic(expected = "no case has tested")]
fn a_test_with_hold_fails_if_no_case_had_anything_to_check() {
    hold_cases_without_clients(2);
}

#[test]
#[should_panic(expected = "no case has tested")]
fn a_test_with_hold_fails_if_its_only_case_had_nothing_to_check() {
    hold_cases_without_clients(1);
}

fn hold_cases_without_clients(count: u32) {
    let without_clients = r#"{ "name": "x", "until": "5s", "expect": [{ "lost-acknowledged-writes": 0 }],
        "cluster": { "settings": { "cluster-node-timeout": "1s" } } }"#;
    let cases =
        cases_of(rcsim::parse(without_clients).expect("it is valid"), timelines(&[Family::Pause], 1..=1));
    let config = ProptestConfig {
        cases: count,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let outcome = TestRunner::new(config).run(&cases, |case| Ok(hold(&case).map(drop)?));
    assert!(outcome.is_ok(), "each case alone is excused");
}

#[test]
fn a_run_that_was_not_repeated_says_so() {
    let run = rcsim_runner::run(&restart("", 1).scenario, &Options::seeded(1));
    let lines = rcsim_report::answer::assumptions::lines(&run);
    assert_eq!(
        lines,
        ["`data` is not given; not tested with 2GB in each shard, because this run was not repeated"]
    );
}

#[test]
#[ignore = "slow"]
fn a_builder_states_the_size_of_its_data() {
    let outcome = |cluster: Builder| {
        let restarts = timelines(&[Family::Crash], 1..=1);
        let cases = cases_of(
            cluster.replicas(0).setting("appendonly", "yes").setting("cluster-node-timeout", "1s"),
            restarts,
        );
        Property::new(cases)
            .cases(2)
            .recovers_within(Duration::from_secs(10))
            .must_fail()
            .unwrap_or_else(|it| it)
            .to_string()
    };
    assert!(outcome(Simulation::builder()).contains("depends on `data`"));
    assert!(outcome(Simulation::builder().without_data()).contains("had to fail, but has passed"));
    assert!(outcome(Simulation::builder().data(2_000_000_000, 2_000_000)).contains("verdict: violated"));
}

#[test]
#[ignore = "slow"]
fn combined_strategies_accept_no_harm_unless_they_are_told_to() {
    let property = || {
        let settings = [("cluster-node-timeout", "1s"), ("save", "")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let client = ClientSpec { rate: "20/s".parse().expect("a rate"), ..ClientSpec::named("app") };
        let faults = timelines(&[Family::Crash], 1..=1);
        Property::new(cases(topologies(3..=3, 0..=0), Just(settings.to_vec()), Just(vec![client]), faults))
            .cases(2)
    };
    let outcome = |property: Property| property.must_fail().unwrap_or_else(|it| it).to_string();
    assert!(outcome(property()).contains(r#""accept": ["lost-data"]"#));
    assert!(outcome(property().accept("lost-data").without_data()).contains("had to fail, but has passed"));
}

#[test]
#[ignore = "slow"]
fn a_later_until_never_makes_an_outage_longer() {
    let streams = rcsim_engine::Streams::new(1);
    let mut stream = streams.stream("until", &[]);
    for seed in 1..=24 {
        let fault = [
            r#""crash": "n1""#,
            r#""pause": ["n1", "n4"]"#,
            r#""power-off": ["n1", "n2"]"#,
            r#""partition": [["n1", "n4"], ["*"]]"#,
        ][seed as usize % 4];
        let at_ms = 1_000 + stream.below(8_000);
        let length_ms = 500 + stream.below(30_000);
        let down_ns = |until: &str| {
            let text = format!(
                r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "2s" }} }}, "until": "{until}",
                      "timeline": [{{ "at": "{at_ms}ms", {fault}, "for": "{length_ms}ms" }}] }}"#
            );
            let scenario = rcsim::parse(&text).expect("it is valid");
            rcsim_runner::run(&scenario, &Options::seeded(seed)).impact.down_ns().expect("the model shows it")
        };
        assert!(down_ns("90s") <= down_ns("10s"), "{fault} at {at_ms} ms for {length_ms} ms");
    }
}
