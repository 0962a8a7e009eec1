//! Failures of plain proptest properties, and the summaries and scenarios that users take apart.

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestCaseResult, TestError, TestRunner};
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, Family, hold};

use crate::{failure_and_its_repetition, ms, pasted, role, run, run_self};

fn smallest(cases: impl Strategy<Value = Case>, property: impl Fn(Case) -> TestCaseResult) -> (String, Case) {
    let config = ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    match TestRunner::new(config).run(&cases, property) {
        Err(TestError::Fail(why, case)) => (why.to_string(), case),
        other => panic!("no case has failed: {other:?}"),
    }
}

fn cases(clients: Vec<ClientSpec>, families: &[Family]) -> impl Strategy<Value = Case> + use<> {
    let settings = vec![("cluster-node-timeout".to_owned(), "1s".to_owned())];
    let faults = strategies::timelines(families, 1..=5);
    let cases =
        strategies::cases(strategies::topologies(3..=4, 1..=1), Just(settings), Just(clients), faults);
    // The tests' own assertions are to notice a loss.
    cases.prop_map(|mut case| {
        case.scenario.accept.push("lost-data".to_owned());
        case
    })
}

#[test]
#[ignore = "slow"]
fn every_kind_of_assertion_gets_a_report_and_a_command_that_fails() {
    let Some(role) = role() else {
        for role in ["after hold", "prop_assert", "after finish", "panic", "failure"] {
            assert!(failure_and_its_repetition(role).contains("is killed"));
        }
        return;
    };
    let (why, _) = smallest(cases(Vec::new(), &[Family::Crash]), |case| {
        let mut cluster =
            Simulation::from_scenario(&case.scenario, case.seed).reporting_panics(role != "after hold");
        cluster.run_for(case.scenario.until);
        match role.as_str() {
            "after hold" => prop_assert!(hold(&case)?.faults.is_empty()),
            "prop_assert" => prop_assert!(cluster.faults().is_empty()),
            "after finish" => prop_assert!(cluster.finish().faults.is_empty()),
            "panic" => assert!(cluster.faults().is_empty()),
            _ => return Err(cluster.failure("on purpose").into()),
        }
        Ok(())
    });
    panic!("{why}");
}

/// Checks that the calling test fails, and that its last printed command does too.
fn assert_command_fails(role: &str) {
    let (passed, output) = run_self(role);
    let command = output.lines().rfind(|line| line.contains("--exact")).expect(&output);
    let (passed_again, again) = run(pasted(command).env_remove("PROPTEST_RNG_SEED"), role);
    assert!(!passed && !passed_again && again.contains("on purpose"), "{command}\n{again}");
}

#[test]
#[ignore = "slow"]
fn the_command_fails_for_a_thread_that_the_user_has_named() {
    if role().is_none() {
        return assert_command_fails("user");
    }
    let fail = || Simulation::builder().build().unwrap().failure("on purpose").to_string();
    panic!("{}", std::thread::Builder::new().name("worker".to_owned()).spawn(fail).unwrap().join().unwrap());
}

#[test]
#[ignore = "slow"]
fn the_command_fails_for_a_test_with_further_inputs_or_is_left_out() {
    let Some(role) = role() else {
        let (_, unseeded) = run_self("random");
        assert!(unseeded.contains("no command repeats") && !unseeded.contains("--exact"), "{unseeded}");
        return assert_command_fails("seeded");
    };
    let rng_seed = if role == "seeded" { RngSeed::Fixed(1) } else { RngSeed::Random };
    let config = ProptestConfig { rng_seed, failure_persistence: None, ..ProptestConfig::default() };
    // The smallest case has no fault, and so fails only with the smallest number.
    let inputs = (any::<u64>(), cases(Vec::new(), &[Family::Crash]));
    let result = TestRunner::new(config).run(&inputs, |(number, case)| {
        prop_assert!(number > 0 && case.scenario.timeline.is_empty(), "on purpose");
        Ok(())
    });
    result.unwrap();
}

#[test]
#[ignore = "slow"]
fn the_command_fails_for_an_input_that_does_not_shrink_or_is_left_out() {
    let Some(role) = role() else {
        let (_, unseeded) = run_self("random");
        assert!(unseeded.contains("set RCSIM_CASE to") && !unseeded.contains("--exact"), "{unseeded}");
        return assert_command_fails("seeded");
    };
    let rng_seed = if role == "seeded" { RngSeed::Fixed(1) } else { RngSeed::Random };
    let config = ProptestConfig { rng_seed, failure_persistence: None, ..ProptestConfig::default() };
    let inputs = (any::<u64>().no_shrink(), cases(Vec::new(), &[Family::Crash]));
    let result = TestRunner::new(config).run(&inputs, |(number, _)| {
        prop_assert!(number % 4 > 0, "on purpose");
        Ok(())
    });
    result.unwrap();
}

#[test]
#[ignore = "slow"]
fn a_lost_confirmed_write_shrinks_to_one_fault_and_keeps_its_wait() {
    let client = ClientSpec {
        wait: Some(Wait { replicas: 1, timeout: ms(100).into() }),
        rate: Rate { count: 10, per: Span::from_secs(1) },
        workload: Workload::Lists,
        ..ClientSpec::named("app")
    };
    let cases = cases(vec![client.clone()], &[Family::Pause, Family::Crash]);
    let (why, case) = smallest(cases, |case| Ok(rcsim::keeps_confirmed_writes(&hold(&case)?, 1)?));
    assert!(why.contains("WAIT returned 1"), "{why}");
    let Scenario { timeline, clients, cluster, .. } = &case.scenario;
    assert_eq!((timeline.len(), cluster.masters, clients), (2, 3, &vec![client]), "{case:?}");
}

#[test]
#[ignore = "slow"]
fn the_saved_case_of_a_lost_confirmed_write_fails_without_the_test() {
    if role().is_some() {
        let wait = Some(Wait { replicas: 1, timeout: ms(100).into() });
        let client = ClientSpec {
            wait,
            rate: Rate { count: 10, per: Span::from_secs(1) },
            ..ClientSpec::named("app")
        };
        let cases = cases(vec![client], &[Family::Crash]);
        let (why, _) = smallest(cases, |case| Ok(rcsim::keeps_confirmed_writes(&hold(&case)?, 1)?));
        panic!("{why}");
    }
    let (_, output) = run_self("lost write");
    let path = output.split_whitespace().rfind(|word| word.contains(".json")).expect(&output);
    let text = std::fs::read_to_string(path.trim_matches(['\'', '"'])).expect("the file exists");
    assert!(text.contains("confirmed-by"), "{text}");
    let saved = rcsim::parse(&text).expect("a scenario");
    let summary = rcsim::run(&saved, &Options::seeded(saved.seed.expect("it has its seed")));
    assert_eq!(summary.verdict, Verdict::Violated);
}

/// A test with a strategy of its own, which fails in the manner of its role if it runs for at least 70 ms.
fn fail_with_own_strategy(role: &str) {
    let config = ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    proptest!(config, |(length_ms in 1..1000_u64)| {
        let mut cluster = Simulation::builder().build().expect("the default cluster");
        cluster.run_for(ms(length_ms));
        let is_short = length_ms < 70;
        match role {
            "unwrap" if !is_short => panic!("{}", cluster.failure(format!("too long: {length_ms} ms"))),
            "smallest returns an error" if length_ms == 70 => prop_assert!(is_short, "an error instead of a panic"),
            _ => assert!(is_short, "too long: {length_ms} ms"),
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_test_with_its_own_strategy_prints_only_the_report_of_its_smallest_case() {
    if let Some(role) = role() {
        return fail_with_own_strategy(&role);
    }
    let count_reports = |output: &str| output.lines().filter(|line| line.starts_with("fingerprint ")).count();
    let (passed, output) = run_self("assert");
    assert!(!passed && count_reports(&output) == 1, "{output}");
    let (_, after_message) = output.split_once("Test failed: too long: 70 ms").expect(&output);
    assert!(after_message.contains("the cluster at the time of the panic, 70ms"), "{output}");

    let (_, output) = run_self("unwrap");
    let (_, after_message) = output.split_once("Test failed: too long: 70 ms").expect(&output);
    assert_eq!([count_reports(&output), count_reports(after_message)], [1, 1], "{output}");

    let (_, output) = run_self("smallest returns an error");
    assert!(output.contains("an error instead of a panic") && count_reports(&output) == 0, "{output}");
}

#[test]
fn a_summary_has_only_events_as_records_and_keeps_its_judgement_without_them() -> Result<(), rcsim::Error> {
    let mut cluster = Simulation::builder().build()?;
    cluster.crash("n1")?;
    cluster.run_for(ms(100));
    let mut summary = cluster.summary();
    assert_eq!(summary.records, cluster.records());
    for Record { event, .. } in summary.records.drain(..) {
        assert!(summary.coverage.contains_key(Event::CATALOGUE[event.kind() as usize].0));
    }
    rcsim::require_judged(&mut summary);
    assert_eq!(summary.verdict, Verdict::Vacuous);
    Ok(())
}

#[test]
fn a_copied_timeline_kills_only_the_child_and_a_setting_may_have_a_unit() -> Result<(), rcsim::Error> {
    let original =
        rcsim::parse(r#"{ "name": "x", "timeline": [{ "at": "1s", "crash": "n1", "child": true }] }"#)?;
    let mut copy = Scenario { timeline: original.timeline.clone(), ..Scenario::named("x") };
    assert_eq!(rcsim::parse(&copy.to_json())?, original);
    copy.cluster.settings.push(("cluster-node-timeout".to_owned(), "1s".to_owned()));
    let mut cluster = Simulation::from_scenario(&copy, 1);
    cluster.run_for(ms(2_000));
    assert_eq!(cluster.look().process(Place(0)), Process::Running);
    Ok(())
}
