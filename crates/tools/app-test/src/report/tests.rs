//! Findings, accepted lines and verdicts, for results that are judged from written records.

use rcsim_report::{Interest, Plain};

use super::*;
use crate::fault::Fault;
use crate::judge::tests::failure_in;
use crate::judge::tests::records::{PASSES, observed, search_of};

/// A test fails after its command has run twice.
fn ran_twice(command: &str, test: &str) -> InjectionResult {
    let output = format!("FAILED {test} - assert 2 == 1");
    let run =
        observed(&[Fault::ReplyLost], &format!("{command} = unseen hit; {command} = :2 direct"), &output);
    let control = observed(&[Fault::Reset], &format!("{command} = :1 hit"), PASSES);
    search_of(&format!("{command} = :1")).judge(&run, &mut |_| Some(control.clone()))
}

/// Gives `look` the report of a search that has these results, and 200 runs unless it is `finished`.
fn with_report<T>(
    results: &[InjectionResult],
    accepted: &str,
    is_finished: bool,
    look: impl FnOnce(Report<'_>) -> T,
) -> T {
    let count = if is_finished { results.len() } else { 200 };
    let kinds = Vec::from_iter((0..count).map(|kind| format!("SET {kind}")));
    let injections = Vec::from_iter((0..count).map(|kind| vec![(Fault::ReplyLost, kind)]));
    let outline = Outline { kinds, injections, ..Outline::default() };
    let results = Results::from_iter(results.iter().cloned().enumerate());
    look(Report::new(&outline, &results, count, &Accepted::parse(accepted).unwrap()))
}

fn text(report: Report<'_>) -> String {
    report.text(Some(Interest::Story), &Plain)
}

#[test]
fn one_resent_command_is_one_finding_with_its_tests_and_another_command_is_another() {
    let results = [
        ran_twice("DEL a", "t.py::test_a"),
        ran_twice("INCR a", "t.py::test_count"),
        ran_twice("DEL b", "t.py::test_b"),
    ];
    let report = with_report(&results, "", true, |report| report.to_json());
    let findings = report["findings"].as_array().unwrap();
    assert_eq!(Vec::from_iter(findings.iter().map(|it| &it["test"])), ["test_a", "test_count"]);
    assert_eq!(findings[0]["also"][0]["id"], "wrong result: t.py > test_b: assert # == #");
    assert!(with_report(&results, "", true, text).contains("\n  also: t.py > test_b\n"));
}

#[test]
fn a_written_line_accepts_only_its_own_test_and_an_old_one_all_with_a_warning() {
    let results = [ran_twice("INCR a", "a.py::test_once"), ran_twice("INCR b", "b.py::test_once")];
    let written =
        with_report(&results[..1], "", true, |report| Accepted::text_for(&report.findings, &[], "", None));
    let old = "wrong result: test_once: assert # == #";
    for (accepted, count, exit, warnings) in
        [(&*written, 1, 0, 0), (&written, 2, 1, 0), (old, 1, 0, 0), (old, 2, 0, 1)]
    {
        let found = with_report(&results[..count], accepted, true, |it| {
            (it.verdict().0.exit_code(), it.warnings().len())
        });
        assert_eq!(found, (exit, warnings), "{accepted} with {count}");
    }
    let report = with_report(&results, &written, true, text);
    assert!(report.contains("in b.py > test_once") && !report.contains("a.py"), "{report}");
}

#[test]
fn the_lines_of_earlier_versions_accept_tests_of_node_and_mocha() {
    let tap = "not ok 1 - [a] b\n  ---\n  location: 't.js:1:1'\n  error: 'no'\n  name: 'AssertionError'";
    let mocha = "  1 failing\n\n  1) a\n       b:\n     AssertionError: no\n      at t.js:1:1";
    for (output, id, old) in [
        (tap, "review: t.js > [a] b: AssertionError: no", "review: : AssertionError: no"),
        (mocha, "review: t.js > a > b: AssertionError: no", "review: AssertionError: no"),
    ] {
        let result = failure_in("failed-check", output);
        let failure = result.failure().unwrap();
        assert_eq!(failure.id, id);
        assert!(Accepted::parse(old).unwrap().covers(failure), "{failure:?}");
    }
}

#[test]
fn a_failure_of_jest_is_quoted_with_its_values() {
    let output = "  ● a\n\n    expect(received).toBe(expected) // Object.is equality\n\n    Expected: 1\n    \
                  Received: 2\n\n      7 | code\n\n      at Object.toBe (a.js:3:1)";
    let result = failure_in("nothing-to-cope", output);
    assert_eq!(result.failure().unwrap().line, "expect(received).toBe(expected): Expected: 1, Received: 2");
}

#[test]
fn fail_on_decides_which_findings_count_whether_or_not_the_search_has_finished() {
    let check = |rule| failure_in(rule, "AssertionError: no");
    let mut flaky = check("nothing-to-cope");
    if let InjectionResult::Failed(failure) = &mut flaky {
        failure.outcome = Outcome::Flaky;
    }
    for (results, exits) in [
        (vec![InjectionResult::Passed], [0, 0, 0]),
        (vec![check("lost-write")], [0, 0, 5]),
        (vec![InjectionResult::Passed, failure_in("gave-up", "ConnectionError: closed")], [0, 0, 5]),
        (vec![InjectionResult::Passed, check("failed-check")], [0, 5, 5]),
        (vec![check("failed-check"), check("nothing-to-cope")], [1, 1, 1]),
        (vec![failure_in("never-ends", "")], [1, 1, 1]),
        (vec![InjectionResult::Passed, flaky.clone()], [0, 0, 5]),
        (vec![flaky], [5, 5, 5]),
        (vec![InjectionResult::NotMet], [5, 5, 5]),
        (vec![InjectionResult::Passed, InjectionResult::Error("why".to_owned())], [6, 6, 6]),
    ] {
        for (fail_on, exit) in FailOn::ALL.into_iter().zip(exits) {
            for is_finished in [false, true] {
                with_report(&results, "", is_finished, |report| {
                    let report = Report { fail_on: Some(fail_on), ..report };
                    assert_eq!(report.verdict().0.exit_code(), exit, "{fail_on:?}: {results:?}");
                    assert_eq!(report.checks().iter().any(|it| it.failure.is_some()), exit != 0);
                });
            }
        }
    }
}

#[test]
fn giving_up_and_advice_pass_by_default_but_a_test_that_was_cut_short_does_not() {
    for (rule, output, exit, words) in [
        ("gave-up", "ConnectionError: closed", 0, "it gave up in 1 of 2 runs"),
        ("silent-host", "", 0, "there is advice"),
        (
            "cut-short",
            "Error: Test timed out in 5000ms.",
            5,
            "a test ended before the fault did in 1 of 2 runs",
        ),
    ] {
        with_report(&[InjectionResult::Passed, failure_in(rule, output)], "", true, |report| {
            let (verdict, reason) = report.verdict();
            assert!(verdict.exit_code() == exit && reason.contains(words), "{rule}: {reason}");
            assert_eq!(Report { fail_on: Some(FailOn::Any), ..report }.verdict().0.exit_code(), 5, "{rule}");
        });
    }
}

#[test]
fn a_search_passes_only_if_a_run_that_a_fault_affected_has_reached_its_end() {
    let gave_up = failure_in("gave-up", "ConnectionError: closed");
    let harm_in_a_pass = failure_in("ran-twice", PASSES);
    let everything = "gave up*\nreview*\nadvice*\ndepends*";
    for (other, exit) in [
        (gave_up.clone(), 5),
        (InjectionResult::NotMet, 5),
        (failure_in("failed-check", "AssertionError: no"), 5),
        (failure_in("old-addresses", "ConnectionError: closed"), 5),
        (failure_in("lost-write", "AssertionError: no"), 0),
        (harm_in_a_pass, 0),
        (InjectionResult::Passed, 0),
    ] {
        let stored = InjectionResult::from_json(&other.to_json()).unwrap();
        for (fail_on, accepted) in [(None, everything), (Some(FailOn::Wrong), "")] {
            with_report(&[gave_up.clone(), stored.clone()], accepted, true, |report| {
                let report = Report { fail_on, ..report };
                assert_eq!(report.verdict().0.exit_code(), exit, "{fail_on:?}: {other:?}");
                assert_eq!(report.checks().iter().any(|it| it.failure.is_some()), exit != 0);
            });
        }
    }
}

#[test]
fn a_used_server_without_faults_keeps_a_search_from_passing_until_it_is_accepted() {
    let untested_servers = vec!["cache".to_owned()];
    let written = Accepted::text_for(&[], &untested_servers, "", None);
    let kinds = vec!["SET a".to_owned()];
    let injections = vec![vec![(Fault::ReplyLost, 0)]];
    let planned = Outline { kinds, injections, untested_servers, ..Outline::default() };
    let outline = Outline::from_json(&planned.to_json()).unwrap();
    let results = Results::from([(0, InjectionResult::Passed)]);
    for (accepted, exit) in [("", 5), ("not tested: other", 5), (&written, 0)] {
        let accepted = Accepted::parse(accepted).unwrap();
        for fail_on in [None, Some(FailOn::Wrong)] {
            let report = Report { fail_on, ..Report::new(&outline, &results, 1, &accepted) };
            assert_eq!(report.verdict().0.exit_code(), exit, "{fail_on:?}: {accepted:?}");
        }
    }
}

#[test]
fn an_unfinished_search_names_the_kinds_that_it_has_not_tried() {
    let report = with_report(&[InjectionResult::Passed], "", false, text);
    assert!(report.contains("no fault so far at: SET 1; SET 2; SET 3; and 196 more"), "{report}");
}

#[test]
fn an_unfinished_search_passes_only_with_fail_on_and_a_run_and_says_how_far_it_came() {
    let verdict = |results: &[InjectionResult], fail_on| {
        let (verdict, reason) =
            with_report(results, "", false, |report| Report { fail_on, ..report }.verdict());
        format!("{}: {reason}", verdict.exit_code())
    };
    assert_eq!(
        verdict(&[InjectionResult::Passed], Some(FailOn::Any)),
        "0: no finding for --fail-on any; it made only 1 of 200 runs, with 1 of 1 fault at 1 of 200 kinds of request"
    );
    assert!(verdict(&[], Some(FailOn::Any)).starts_with("6: no fault was tried"));
    assert!(verdict(&[InjectionResult::Passed], None).starts_with("6: "));
}

#[test]
fn many_findings_fit_into_a_short_report_that_counts_the_others() {
    let mut results = Vec::new();
    for rule in ["nothing-to-cope", "failed-check", "lost-write"] {
        results.extend(
            (0..20).map(|line| failure_in(rule, &format!("AssertionError: no\n    at a.js:{line}:1"))),
        );
    }
    let short = with_report(&results, "", true, text);
    assert!(short.lines().count() <= 60 && short.contains("review: 19 more; depends: 19 more"), "{short}");
    let full = with_report(&results, "", true, |report| report.text(Some(Interest::Detail), &Plain));
    assert_eq!(full.matches("AssertionError: no (a.js:").count(), 60);
}
