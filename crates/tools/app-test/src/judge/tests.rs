//! Each rule on runs that are written down by hand, beside twins that differ in one fact and get another rule.

mod cases;
pub(crate) mod records;
mod reports;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use rcsim_scenario::Scenario;

use crate::fault::Fault::{self, *};
use crate::{
    Abilities, Accepted, Backend, Ending, InjectionResult, Observed, Outcome, Outline, Report, Results,
    Search,
};
use cases::{CHECK, ERROR, TIMEOUT};
use records::{HANGS, PASSES, observed};

/// A run with a fault, and the rule that has to decide it.
#[derive(Clone, Copy, Debug)]
struct Case {
    fault: Fault,
    calm: &'static str,
    record: &'static str,
    output: &'static str,
    /// The record and the output of any control run.
    control: (&'static str, &'static str),
    rule: &'static str,
}

impl Case {
    fn judge(&self, run: &Observed, control: &Observed, backend: Backend) -> InjectionResult {
        let calm = observed(&[], self.calm, PASSES).summary;
        let abilities = Abilities { backend, ..Abilities::default() };
        let search = Search::plan(&Scenario::named("x"), &calm, &abilities).unwrap();
        search.judge(run, &mut |_| Some(control.clone()))
    }

    fn run(&self) -> Observed {
        observed(&[self.fault], self.record, self.output)
    }

    fn control_run(&self) -> Observed {
        observed(&[Reset], self.control.0, self.control.1)
    }

    fn result(&self) -> InjectionResult {
        self.judge(&self.run(), &self.control_run(), Backend::Model)
    }
}

fn rule_of(result: &InjectionResult) -> &str {
    result.failure().map_or(result.word(), |it| it.rule.as_deref().unwrap())
}

fn case_of(rule: &str) -> Case {
    cases::all().into_iter().find(|it| it.rule == rule).unwrap()
}

/// The result of the first case with this rule, if its program prints this.
pub(crate) fn failure_in(rule: &str, output: &str) -> InjectionResult {
    let case = case_of(rule);
    case.judge(&observed(&[case.fault], case.record, output), &case.control_run(), Backend::Model)
}

#[test]
fn each_case_gets_its_rule() {
    let wrong = cases::all().into_iter().filter_map(|case| {
        let found = rule_of(&case.result()).to_owned();
        (found != case.rule).then(|| format!("{found} for {case:?}"))
    });
    assert_eq!(Vec::from_iter(wrong), [""; 0]);
}

#[test]
fn a_result_is_stored_whole() {
    for result in cases::all().iter().map(Case::result) {
        assert_eq!(InjectionResult::from_json(&result.to_json()), Some(result));
    }
}

#[test]
fn a_hang_in_a_cluster_that_stays_down_is_no_bug() {
    let case = case_of("never-ends");
    let mut run = case.run();
    let downtime = rcsim_observe::impact::Downtime {
        from_ns: 0,
        until_ns: run.summary.sim_ns,
        has_ended: false,
        all_slots_ns: 0,
        shards: Vec::new(),
    };
    let impact = rcsim_observe::impact::Impact { downtimes: vec![downtime], ..Default::default() };
    run.summary.impact = impact;
    assert_eq!(rule_of(&case.judge(&run, &case.control_run(), Backend::Model)), "cluster-down");
}

#[test]
fn the_control_run_has_the_sum_of_many_small_delays() {
    let calm = "GET a = 1; GET a = 1 +0; GET a = 1 +0; GET a = 1 +0";
    let run = observed(
        &[SlotHalfMoved],
        "GET a = 1 hit ~11; GET a = 1 +0 ~11; GET a = 1 +0 ~11; GET a = 1 +0 ~11",
        CHECK,
    );
    let search =
        Search::plan(&Scenario::named("x"), &observed(&[], calm, PASSES).summary, &Abilities::default());
    let mut controls = Vec::new();
    search.unwrap().judge(&run, &mut |scenario| {
        controls.push(scenario.to_json());
        None
    });
    assert!(controls.concat().contains(r#""latency": "40ms""#), "{controls:?}");
}

#[test]
fn two_findings_with_one_id_get_two_files() {
    let case = case_of("nothing-to-cope");
    let results = Results::from_iter((0..2).map(|line| {
        let run = observed(&[case.fault], case.record, &format!("{CHECK}\n    at a.js:{line}:1\n"));
        (line, case.judge(&run, &case.control_run(), Backend::Model))
    }));
    let injections = vec![vec![(case.fault, 0)]; 2];
    let outline = Outline { kinds: vec!["SET a".to_owned()], injections, ..Outline::default() };
    let accepted = Accepted::default();
    let findings = Report::new(&outline, &results, 2, &accepted).findings;
    assert_eq!(findings[0].failure.id, findings[1].failure.id);
    assert_ne!(findings[0].file_name, findings[1].file_name);
}

#[test]
fn a_record_without_the_fault_accuses_nobody() {
    let case = Case { record: "GET a = 2", ..case_of("nothing-to-cope") };
    let mut run = case.run();
    assert_eq!(rule_of(&case.judge(&run, &case.control_run(), Backend::Model)), "not-judged");
    run.summary.faults[0].executions =
        vec![rcsim_observe::FaultExecution { start_ns: 1, ..Default::default() }];
    assert_eq!(rule_of(&case.judge(&run, &case.control_run(), Backend::Model)), "record-incomplete");
}

#[test]
fn in_real_time_a_worker_is_not_accused_after_a_node_has_died() {
    for (fault, rule) in [(CrashForGood, "passed"), (Reset, "not-resumed")] {
        let case = Case { fault, ..case_of("not-resumed") };
        assert_eq!(rule_of(&case.judge(&case.run(), &case.control_run(), Backend::RealTime)), rule);
    }
}

#[test]
fn a_line_of_the_earlier_version_accepts_its_finding_unless_that_is_graver_now() {
    let accepts =
        |line: &str, case: Case| Accepted::parse(line).unwrap().covers(case.result().failure().unwrap());
    let wrong_result = format!("wrong result: {CHECK}");
    let on_timing = format!("depends on timing: {CHECK}");
    let late = Case { fault: Freeze, output: ERROR, control: ("GET a = 1", ERROR), ..case_of("timing") };
    for (line, case, is_accepted) in [
        (&*wrong_result, case_of("failed-check"), true),
        (&wrong_result, case_of("lost-write"), true),
        (&wrong_result, Case { output: CHECK, ..case_of("not-resumed") }, true),
        ("wrong result*", case_of("failed-check"), true),
        ("wrong result*", case_of("never-ends"), false),
        ("wrong result: AssertionError: other", case_of("failed-check"), false),
        ("never recovers: conn. reset", case_of("never-ends"), true),
        ("gave up*", case_of("gave-up"), true),
        ("gave up on a lost connection", case_of("gave-up"), true),
        ("gave up on a late reply", late, true),
        ("gave up on a lost connection", Case { output: ERROR, ..case_of("missed-message") }, true),
        ("never recovers: app killed", case_of("waits-for-ttl"), true),
        ("gave up*", case_of("timing"), false),
        ("gave up*", case_of("failed-check"), false),
        ("gave up*", case_of("went-on"), false),
        (&on_timing, case_of("lost-write"), true),
        (&on_timing, case_of("failed-check"), false),
        ("depends on timing*", case_of("lost-write"), false),
        ("depends on a write*", Case { output: HANGS, ..case_of("lost-write") }, false),
        ("review*", case_of("went-on"), true),
        ("review: the client keeps waiting for a silent host", case_of("silent-host"), true),
        ("review: the client*", case_of("old-addresses"), true),
        ("depends on timing: Error: Test timed out in #.", case_of("cut-short"), true),
        ("depends*", case_of("cut-short"), true),
        ("depends on timing: ConnectionError: no", case_of("stopped-waiting"), true),
        ("gave up*", case_of("hidden-error"), false),
    ] {
        assert_eq!(accepts(line, case), is_accepted, "{line}: {case:?}");
    }
}

#[test]
fn an_id_names_the_request_if_no_test_is_known_and_never_a_line() {
    let failure = |line: u32| {
        let output =
            format!("Traceback (most recent call last):\n  File \"a.py\", line {line}, in f\nAssertionError");
        failure_in("nothing-to-cope", &output).failure().unwrap().clone()
    };
    assert_eq!([failure(9).id, failure(10).id], ["wrong result: AssertionError (SET a)"; 2]);
    let accepts = |line: &str, number| Accepted::parse(line).unwrap().covers(&failure(number));
    assert!(accepts("wrong result: AssertionError: a.py:9", 9));
    assert!(!accepts("wrong result: AssertionError (SET b)", 9));
}

#[test]
fn a_program_that_gives_up_is_told_how_long_it_waited_and_how_long_the_outage_was() {
    let case = Case { fault: Freeze, record: "GET a = given-up hit ~499", ..case_of("gave-up") };
    let evidence = case.result().failure().unwrap().evidence.clone().unwrap();
    assert!(evidence.ends_with("the program waited 500ms, and the outage lasted 1s"), "{evidence}");
}

#[test]
fn a_failed_assertion_is_quoted_wherever_it_is_printed() {
    let outputs = [
        format!("{CHECK}\n    at a.js:1:1\nError: connect ECONNREFUSED 127.0.0.1:6390\n"),
        format!(
            "Unhandled rejection {CHECK}\n    at a.js:1:1\n  1) a:\n     Error: Timeout of 2000ms exceeded.\n"
        ),
    ];
    let case = case_of("gave-up");
    for output in outputs {
        let run = observed(&[case.fault], case.record, &output);
        let result = case.judge(&run, &case.control_run(), Backend::Model);
        let failure = result.failure().unwrap();
        assert_eq!((failure.outcome, &*failure.line), (Outcome::Review, CHECK));
    }
}

/// Lines that runners and libraries print, and any other text.
fn output() -> impl Strategy<Value = String> {
    let known = prop::sample::select(vec![
        CHECK,
        ERROR,
        TIMEOUT,
        "TypeError: x is undefined",
        "TimeoutError: timed out",
        "Error: connect ECONNREFUSED 127.0.0.1:6390",
        "LockExpiredError: expired",
        "Traceback (most recent call last):\n  File \"a.py\", line 1, in f\n    g()",
        "not ok 1 - a\n  ---\n  error: 'Connection is closed.'\n  ...",
        "--- FAIL: TestA (0.00s)\n    a_test.go:1: EOF",
        "FAILED a.py::test_a - assert 1 == 2",
        "t.py .F",
        "thread 'a' panicked at a.rs:1:1:\nno",
        "1 passed in 0.1s",
    ]);
    let line = prop_oneof![3 => known.prop_map(str::to_owned), 1 => "\\PC{0,40}"];
    prop::collection::vec(line, 0..6).prop_map(|lines| lines.join("\n"))
}

fn printing(mut run: Observed, text: &str) -> Observed {
    run.summary.programs[0].output[0].text = text.to_owned();
    run.ending = match run.ending {
        Ending::Passed => Ending::Passed,
        Ending::Hangs(_) => Ending::Hangs(text.to_owned()),
        _ => Ending::of_status(1, text.to_owned()),
    };
    run
}

proptest! {
    #![proptest_config(Config { cases: 12, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn no_text_makes_a_bug_and_only_a_failed_test_before_a_hang_excuses_one(text in output(), control_text in output()) {
        let exit = |result: InjectionResult| result.failure().map(|it| it.outcome.is_bug());
        for case in cases::all() {
            let run = printing(case.run(), &text);
            if run.ending.is_hang() && super::endings::end_of_tests_ns(&run, &super::output::Output::of(&run)).is_some() {
                continue;
            }
            let control = printing(case.control_run(), &control_text);
            prop_assert_eq!(exit(case.judge(&run, &control, Backend::Model)), exit(case.result()), "{:?}", case);
        }
    }
}
