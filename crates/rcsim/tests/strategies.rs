//! Tests of the strategies: the cases are valid scenarios, and failing cases shrink.

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, TestCaseError, TestError, TestRunner};
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, Family};
use rcsim_scenario::{Count, Expectation};

fn runner(cases: u32) -> TestRunner {
    let config = Config { cases, failure_persistence: None, max_shrink_iters: 20_000, ..Config::default() };
    TestRunner::new(config)
}

fn is_replaced(case: &Case) -> bool {
    let mut cluster = Simulation::from_scenario(&case.scenario, case.seed);
    cluster.run_for(case.scenario.until);
    cluster.records().iter().any(|record| matches!(record.event, Event::Promoted { .. }))
}

#[test]
fn what_is_drawn_can_be_written_and_read() {
    let outcome = runner(200).run(&strategies::nemesis(), |case| {
        let text = case.scenario.to_json();
        prop_assert_eq!(&rcsim::parse(&text)?, &case.scenario, "{}", text);
        Ok(())
    });
    outcome.unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
#[ignore = "slow"]
fn small_cases_hold() {
    let outcome = runner(20).run(&strategies::small(), |case| {
        strategies::hold(&case)?;
        Ok(())
    });
    outcome.unwrap_or_else(|failure| panic!("{failure}"));
}

/// Usually one action of up to ten remains. More can remain if no single one is enough, or if the run without one of
/// them happens to take another course.
#[test]
#[ignore = "slow"]
fn a_promotion_shrinks_to_few_actions() {
    let outcome = runner(500).run(&strategies::nemesis(), |case| {
        prop_assert!(!is_replaced(&case), "a replica was promoted");
        Ok(())
    });
    let Err(TestError::Fail(_, case)) = outcome else {
        panic!("no fault brought a promotion about: {outcome:?}")
    };
    let actions =
        case.scenario.timeline.iter().filter(|entry| !matches!(entry.action, Action::Restart { .. }));
    assert!((1..=3).contains(&actions.count()), "{case:?}");
    assert_eq!(case.scenario.clients, [], "{case:?}");
}

#[test]
fn a_swarm_leaves_families_out() {
    let mut runner = runner(1);
    let timeline = strategies::swarms(&[Family::Crash, Family::Pause], 30..=30);
    let cases =
        strategies::cases(strategies::topologies(3..=3, 1..=1), Just(Vec::new()), Just(Vec::new()), timeline);
    let kinds: Vec<(bool, bool)> = (0..40)
        .map(|_| {
            let case = cases.new_tree(&mut runner).expect("nothing is rejected").current();
            let has =
                |word: &str| case.scenario.timeline.iter().any(|entry| entry.action.kind().word() == word);
            (has("crash"), has("pause"))
        })
        .collect();
    for expected in [(true, false), (false, true), (true, true)] {
        assert!(kinds.contains(&expected), "{expected:?} is not among {kinds:?}");
    }
}

#[test]
fn a_case_that_does_not_hold_leaves_a_report_and_a_file_that_repeats_it() {
    let mut case = Case { scenario: Scenario::named("nobody may be promoted"), seed: 5 };
    case.scenario.expect =
        vec![Expectation::Event { name: "promoted".to_owned(), node: None, count: Count::SOME }];
    let failure = strategies::hold(&case).expect_err("nothing happens, so nobody is promoted");
    let path = failure.file.as_ref().expect("target/ can be written");
    assert!(
        path.ends_with("rcsim/a-case-that-does-not-hold-leaves-a-report-and-a-file-that-repeats-it.json")
    );
    let text = std::fs::read_to_string(path).expect("it was written");
    let with_seed = Scenario { seed: Some(case.seed), ..case.scenario.clone() };
    assert_eq!(rcsim::parse(&text).expect("it is a scenario"), with_seed);
    let TestCaseError::Fail(why) = failure.into() else { panic!("the case is not rejected") };
    let message = TestError::Fail(why, case).to_string();
    assert!(message.contains("verdict: inconclusive"), "{message}");
    let command = message.lines().find(|line| line.starts_with("rcsim run ")).expect("the command");
    assert!(command.ends_with(".json --seed 5"), "the line is the command and nothing else: {message}");
}

/// A thread of the user's stands for a test in a stripped binary: neither shows the harness on its stack.
#[test]
fn tests_that_are_not_recognised_do_not_share_a_saved_case() {
    let save_in = |name: &str| {
        let save = || rcsim::internal::save_case(&Scenario::named("x"), "finding").expect("it is saved");
        std::thread::Builder::new().name(name.to_owned()).spawn(save).unwrap().join().unwrap()
    };
    assert_ne!(save_in("orders"), save_in("locks"));
}

#[test]
fn tests_of_one_name_each_get_a_command_for_their_own_run() {
    let fail_in = |module: &'static str| {
        let test = std::thread::Builder::new().name(format!("{module}::survives")).spawn(move || {
            let mut case = Case { scenario: Scenario::named(module), seed: 5 };
            case.scenario.expect =
                vec![Expectation::Event { name: "promoted".to_owned(), node: None, count: Count::SOME }];
            strategies::hold(&case).expect_err("nobody is promoted").command().to_owned()
        });
        test.expect("it starts").join().expect("it ends")
    };
    assert_ne!(fail_in("orders"), fail_in("locks"));
}
