//! Runs whose test runner has written a report.

use rcsim_observe::summary::Said;
use serde_json::{Value, json};

use super::*;
use crate::{Extent, Failure};

const SECOND_NS: u64 = 1_000_000_000;

/// The runner starts at time 0, and has these events at `at_ns`.
fn reporting(mut run: Observed, runner: &str, events: &[Value], at_ns: u64) -> Observed {
    let application = &mut run.summary.applications[0];
    let started = (0, json!({ "event": "started", "runner": runner }).to_string().into_bytes());
    let later = events.iter().map(|event| (at_ns, event.to_string().into_bytes()));
    application.test_report = [started].into_iter().chain(later).collect();
    run
}

fn failed(test: &str, class: &str) -> Value {
    json!({
        "event": "failed", "file": "t/cart.js", "names": ["cart", test], "class": class, "message": "no",
        "frames": "    at send (/p/node_modules/client.js:7:1)",
    })
}

fn failure_of(rule: &str, output: &str, runner: &str, events: &[Value]) -> Failure {
    let case = case_of(rule);
    let run = reporting(observed(&[case.fault], case.record, output), runner, events, 0);
    case.judge(&run, &case.control_run(), Backend::Model).failure().unwrap().clone()
}

#[test]
fn the_report_gives_the_file_the_name_and_the_values() {
    let mut event = failed("sums", "AssertionError");
    event["expected"] = "1".into();
    event["actual"] = "2".into();
    let failure = failure_of("nothing-to-cope", "1 failing", "mocha", &[event]);
    assert_eq!(failure.id, "wrong result: t/cart.js > cart > sums: AssertionError: no");
    assert_eq!(failure.line, "AssertionError: no: Expected: 1, Received: 2");
}

#[test]
fn a_line_for_the_printed_failure_accepts_the_reported_one() {
    let printed = "FAIL t/cart.js\n  ● cart › sums\n\n    assert.equal(received, expected)\n";
    let failure = failure_of("nothing-to-cope", printed, "jest", &[failed("sums", "AssertionError")]);
    assert_eq!(failure.id, "wrong result: t/cart.js > cart › sums: AssertionError: no");
    for (test, is_accepted) in
        [("t/cart.js > cart › sums", true), ("cart › sums", true), ("cart › adds", false)]
    {
        let line = format!("wrong result: {test}: assert.equal(received, expected)");
        assert_eq!(Accepted::parse(&line).unwrap().covers(&failure), is_accepted, "{line}");
    }
}

#[test]
fn a_run_is_named_after_the_first_test_that_has_not_just_given_up() {
    for (classes, test) in [
        (["TypeError", "AssertionError"], "first"),
        (["Error", "AssertionError"], "second"),
        (["Error", "Error"], "first"),
    ] {
        let events = [failed("first", classes[0]), failed("second", classes[1])];
        let failure = failure_of("nothing-to-cope", "2 failing", "mocha", &events);
        assert_eq!(failure.test, Some(format!("cart > {test}")), "{classes:?}");
    }
}

#[test]
fn a_logged_assertion_belongs_to_the_only_failed_test() {
    let output = format!("Unhandled rejection {CHECK}\n    at a.js:1:1\n");
    let failure = failure_of("gave-up", &output, "mocha", &[failed("sums", "Error")]);
    assert_eq!(failure.id, format!("review: t/cart.js > cart > sums: {CHECK}"));
}

#[test]
fn the_report_shows_whether_the_test_went_on_after_an_error() {
    let case = case_of("went-on");
    for (failed_ns, rule) in [(0, "gave-up"), (100 * SECOND_NS, "went-on")] {
        let run = observed(&[case.fault], case.record, "1 failed");
        let run = reporting(run, "jest", &[failed("sums", "Error")], failed_ns);
        assert_eq!(rule_of(&case.judge(&run, &case.control_run(), Backend::Model)), rule);
    }
}

#[test]
fn a_run_with_skipped_tests_is_blamed_only_for_harm_that_the_whole_run_has_too() {
    let hang = case_of("never-ends");
    let ends = |output: &str| observed(&[hang.fault], hang.record, output);
    let stopped = [failed("sums", "Error"), json!({ "event": "stopped" })];
    let stuck = [&stopped[..], &[json!({ "event": "stuck" })]].concat();
    for (first, events, whole, is_hang) in [
        (HANGS, &stopped[..], ERROR, false),
        (HANGS, &stopped[..], HANGS, true),
        (ERROR, &stuck[..], HANGS, true),
        (ERROR, &stuck[..], ERROR, false),
        (ERROR, &stopped[..], HANGS, false),
    ] {
        let result = records::search_of(hang.calm).inject(0, &mut |_, extent| match extent {
            Extent::Unstopped => Ok(ends(whole)),
            _ => Ok(reporting(ends(first), "jest", events, 0)),
        });
        assert_eq!(rule_of(&result) == "never-ends", is_hang, "{first:?} {events:?} {whole:?}");
    }
}

#[test]
fn a_hang_after_a_failed_test_is_no_bug_if_the_tests_have_ended_and_a_connection_is_open() {
    let ended = [failed("sums", "Error"), json!({ "event": "ended" })];
    let printed = "not ok 1 - a\n  ---\n  error: 'Connection is closed.'\n  name: 'Error'\n  ...";
    let idle = "SET a 1 = reset hit; end = ok +300000";
    let case = case_of("never-ends");
    let rule = |run: &Observed| rule_of(&case.judge(run, &case.control_run(), Backend::Model)).to_owned();
    for (record, events, expected) in [
        (idle, &ended[..], "left-open"),
        (idle, &ended[..1], "never-ends"),
        ("SET a 1 = reset hit; close = ok; end = ok +300000", &ended[..], "never-ends"),
    ] {
        let run = reporting(observed(&[Reset], record, HANGS), "mocha", events, SECOND_NS);
        assert_eq!(rule(&run), expected, "{record}: {events:?}");
    }
    let busy = "SET a 1 = reset hit; GET b = 1 +300000";
    for (record, text, is_bug) in [(idle, printed, false), (idle, ERROR, true), (busy, printed, true)] {
        let run = printing(observed(&[Reset], record, HANGS), text);
        assert_eq!(rule(&run) == "never-ends", is_bug, "{record}: {text}");
    }
    // The open connection hides no bug of the failed test.
    let moved = observed(&[SlotMoved], "SET a 1 = OK hit; end = ok +300000", HANGS);
    assert_eq!(rule(&reporting(moved, "mocha", &ended, 2 * SECOND_NS)), "nothing-to-cope");
}

#[test]
fn a_second_write_in_a_run_with_skipped_tests_needs_no_whole_run() {
    let case = case_of("ran-twice");
    let events = [failed("sums", "Error"), json!({ "event": "stopped" })];
    let result = records::search_of(case.calm).inject(0, &mut |scenario, extent| {
        assert!(!matches!(extent, Extent::Unstopped));
        let is_control = scenario.to_json().contains("control");
        let record = if is_control { case.control.0 } else { case.record };
        Ok(reporting(observed(&[case.fault], record, ERROR), "jest", &events, 0))
    });
    assert_eq!(rule_of(&result), "ran-twice");
}

#[test]
fn one_run_of_each_fault_goes_on_after_a_failed_test_and_shows_harm_but_no_connection_left_open() {
    let search = records::search_with_tests("GET a = 1; LLEN q = :1; LLEN q = :1; GET b = 1");
    let count = search.outline().injection_count();
    let with_all_tests = (0..count).find(|index| search.gets_all_tests(*index)).unwrap();
    let other = (0..count).find(|index| !search.gets_all_tests(*index)).unwrap();
    let first = "GET a = reset hit";
    let broken = format!("{first}{}", "; LLEN q = reset +5000".repeat(4));
    let events = [failed("sums", "Error"), json!({ "event": "stopped" })];
    for (index, record, output, rule) in [
        (with_all_tests, &*broken, ERROR, "errors-go-on"),
        (with_all_tests, first, HANGS, "gave-up"),
        (with_all_tests, first, CHECK, "gave-up"),
        (other, &broken, ERROR, "gave-up"),
    ] {
        let result = search.inject(index, &mut |_, extent| match extent {
            Extent::Unstopped => Ok(observed(&[Reset], record, output)),
            _ => Ok(reporting(observed(&[Reset], first, ERROR), "mocha", &events, 0)),
        });
        assert_eq!(rule_of(&result), rule, "{index}: {record}: {output:?}");
        assert_eq!(result.failure().unwrap().needs_whole_run, rule == "errors-go-on");
    }
}

#[test]
fn what_happens_only_after_a_test_has_failed_is_not_its_cause() {
    for (rule, otherwise) in [
        ("lost-write", "after-retry"),
        ("missed-message", "after-retry"),
        // The fault of this case is a pause.
        ("expired-key", "timing"),
        ("replica-behind", "after-retry"),
    ] {
        let case = case_of(rule);
        for (failed_ns, expected) in [(1000 * SECOND_NS, rule), (0, otherwise)] {
            let run = reporting(case.run(), "jest", &[failed("sums", "AssertionError")], failed_ns);
            let control = observed(&[Reset], case.calm, PASSES);
            assert_eq!(rule_of(&case.judge(&run, &control, Backend::Model)), expected, "{rule}");
        }
    }
}

#[test]
fn without_a_report_the_mark_of_the_only_failed_test_shows_what_came_after_it() {
    let above = "=".repeat(70);
    let below = "-".repeat(70);
    let traceback = format!("Traceback (most recent call last):\n{CHECK}\n\n");
    let failure = |name: &str| format!("{above}\nFAIL: {name} (t.Cart.{name})\n{below}\n{traceback}");
    let one = failure("test_sums");
    let two = one.clone() + &failure("test_adds");
    let case = case_of("lost-write");
    for (failures, marked_ns, expected) in
        [(&one, 1000 * SECOND_NS, "lost-write"), (&one, 0, "after-retry"), (&two, 0, "lost-write")]
    {
        let mut run = observed(&[case.fault], case.record, &format!("..F\n{failures}"));
        let said = |at_ns, text: String| Said { at_ns, is_error: true, text };
        run.summary.programs[0].output =
            vec![said(marked_ns, "..F".to_owned()), said(1000 * SECOND_NS, format!("\n{failures}"))];
        let control = observed(&[Reset], case.calm, PASSES);
        assert_eq!(rule_of(&case.judge(&run, &control, Backend::Model)), expected, "{failures}");
    }
}

#[test]
fn a_failure_of_pytest_has_the_name_of_its_printed_form_and_its_values() {
    let event = json!({
        "event": "failed", "file": "t/test_cart.py", "names": ["TestCart", "test_sum[a.b]"], "phase": "teardown",
        "class": "AssertionError", "message": "counted twice\nassert 2 == 1",
        "frames": "at (/p/site-packages/client.py:7)\nat (t/test_cart.py:3)",
    });
    let failure = failure_of("nothing-to-cope", "1 error", "pytest", &[event]);
    assert_eq!(
        failure.id,
        "wrong result: t/test_cart.py > TestCart.test_sum[a.b]: AssertionError: counted twice"
    );
    for (case, is_accepted) in [("", true), ("[a.b]", true), ("[a.c]", false)] {
        let line = failure.id.replace("[a.b]", case);
        assert_eq!(Accepted::parse(&line).unwrap().covers(&failure), is_accepted, "{line}");
    }
    assert_eq!(failure.test.as_deref(), Some("ERROR at teardown of TestCart.test_sum[a.b]"));
    assert_eq!(failure.line, "AssertionError: counted twice: assert 2 == 1");
    assert_eq!(failure.place.as_deref(), Some("t/test_cart.py:3"));
}

#[test]
fn a_message_of_go_is_for_review_but_is_not_called_an_assertion() {
    let result = failure_in("gave-up", "--- FAIL: TestA (0.00s)\n    a_test.go:23: EOF");
    assert_eq!(rule_of(&result), "failed-check");
    assert!(result.failure().unwrap().evidence.as_ref().unwrap().contains("Go prints a returned error"));
}

#[test]
fn the_json_of_go_is_read_like_its_text() {
    let lines = ["=== RUN   TestA\n", "    a_test.go:23: ", "EOF\n", "--- FAIL: TestA (0.00s)\n"];
    let events = lines.map(|line| format!("{}\n", json!({ "Action": "output", "Output": line })));
    let output = events.concat() + r#"{"Action":"fail","Package":"shop"}"#;
    let result = failure_in("nothing-to-cope", &output);
    assert_eq!(result.failure().unwrap().id, "wrong result: a_test.go > TestA: EOF");
}
