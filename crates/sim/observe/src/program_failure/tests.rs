//! The failures in the output of each test runner.

use super::{FailureKind, ProgramFailure};

/// Each failure is `test|line|place|is_assertion`.
#[track_caller]
fn check(output: &str, expected: &[&str]) {
    let found = ProgramFailure::all_in(output).into_iter().map(|it| {
        format!(
            "{}|{}|{}|{}",
            it.test.unwrap_or_default(),
            it.line,
            it.place.unwrap_or_default(),
            it.is_assertion
        )
    });
    assert_eq!(Vec::from_iter(found), expected);
}

#[test]
fn a_traceback_has_its_place_in_the_users_code() {
    let output = r#"ValueError: survived
Traceback (most recent call last):
  File "/a/job.py", line 7, in <module>
    lock.release()
  File "/v/site-packages/lock.py", line 9, in release
    raise NotOwned("gone")
lock.NotOwned: gone
"#;
    check(output, &["|lock.NotOwned: gone|/a/job.py:7|false"]);
    let failure = &ProgramFailure::all_in(output)[0];
    assert_eq!((failure.details.concat(), failure.span.clone()), ("lock.release()".to_owned(), 1..7));
}

#[test]
fn pytest_is_understood_with_one_line_for_each_failure_and_with_sugar() {
    let summary = "=== short test summary info ===\nFAILED t.py::test_a - Co...\n";
    let one_line = "=== FAILURES ===\nE   ConnectionError: reset\n/p/t.py:2: ConnectionError: reset\n";
    let sugar =
        "――― test_a ―――\nE       ConnectionError: reset\n\n/p/t.py:2: ConnectionError\n t.py ⨯  50% █\n";
    for details in [one_line, sugar] {
        check(&format!("{details}{summary}"), &["test_a|ConnectionError: reset|/p/t.py:2|false"]);
    }
    check(&format!("{one_line}/p/t.py:3: logged\n{summary}"), &["test_a|Co...||false"]);
}

#[test]
fn places_on_windows_are_found_too() {
    let python = r#"Traceback (most recent call last):
  File "C:\a\job.py", line 7, in <module>
  File "C:\Python311\Lib\socket.py", line 9, in send
OSError: gone"#;
    check(python, &["|OSError: gone|C:/a/job.py:7|false"]);
    let node = r"Error: gone
    at send (C:\a\node_modules\b\c.js:1:2)
    at file:///C:/a/job.mjs:3:4";
    check(node, &["|Error: gone|/C:/a/job.mjs:3|false"]);
    check("thread 'a' panicked at src\\a.rs:3:1:\r\ngone\r\n", &["|gone|src/a.rs:3|false"]);
}

#[test]
fn each_failed_test_of_pytest_is_found_despite_colours() {
    let output = "=== FAILURES ===
\u{1b}[31m\u{1b}[1m___ test_sum ___\u{1b}[0m
>       assert count == 1
E       assert 2 == 1

test_a.py:4: AssertionError
--- Captured stdout call ---
E   printed
___ test_load ___
test_a.py:6: in test_load
    load()
/usr/lib/python3/a.py:3: in load
E   OSError: no
=== short test summary info ===
FAILED test_a.py::test_sum - assert 2 == 1";
    check(output, &["test_sum|assert 2 == 1|test_a.py:4|true", "test_load|OSError: no|test_a.py:6|false"]);
    check("FAILED test_a.py::test_sum - assert 2 == 1", &["test_sum|assert 2 == 1||true"]);
}

#[test]
fn the_failures_of_node_and_its_runners_are_found() {
    let error = "AssertionError [ERR_ASSERTION]: twice";
    let plain =
        format!("{error}\n    at file:///a/b.mjs:2:1 {{\n  lastNodeError: Error: x\n}}\n\nNode.js v20.1.0");
    check(&plain, &[&format!("|{error}|/a/b.mjs:2|true")]);
    let spec = format!("✖ sells (1.5ms)\n  {error}\n      at T.<anonymous> (/a/b.js:2:5)\n");
    check(&format!("{spec}✖ failing tests:\n{spec}"), &[&format!("sells|{error}|/a/b.js:2|true")]);
    let tap = "    not ok 1 - sells
      ---
      error: 'twice'
      name: 'AssertionError'
      stack: |-
        T.<anonymous> (file:///a/b.mjs:2:53)
      ...
not ok 1 - seats
  ---
  failureType: 'subtestsFailed'
  error: '1 subtest failed'";
    check(tap, &["sells|AssertionError: twice|/a/b.mjs:2|true"]);
    let vitest = " FAIL  b.ts > sells\nAssertionError: twice\n ❯ b.ts:2:34\n⎯⎯[1/1]⎯";
    check(vitest, &["b.ts > sells|AssertionError: twice|b.ts:2|true"]);
    let jest = "  ● sells\n\n    expect(a).toBe(b)\n\n      at Object.toBe (b.js:3:1)";
    check(jest, &["sells|expect(a).toBe(b)|b.js:3|true"]);
}

#[test]
fn the_failures_of_go_are_found_in_both_orders() {
    let results = "--- FAIL: TestA (0.00s)\n    --- FAIL: TestA/b (0.00s)\n";
    let message = "    a_test.go:9: got 2\n";
    for output in
        [format!("{results}    {message}FAIL"), format!("=== RUN   TestA/b\n{message}{results}FAIL")]
    {
        check(&output, &["TestA/b|got 2|a_test.go:9|true"]);
    }
    let panic =
        "panic: no\n\ngoroutine 1:\npanic()\n\t/go/src/runtime/panic.go:8 +0x1\nmain.f()\n\t/a/b.go:5 +0x2";
    check(&format!("--- FAIL: TestA (0.00s)\n{panic}"), &["TestA|panic: no|/a/b.go:5|false"]);
}

#[test]
fn the_failures_of_java_and_rust_are_found() {
    let java =
        "java.lang.AssertionError: twice\n\tat org.junit.Assert.fail(Assert.java:8)\n\tat A.b(A.java:5)";
    let found = "|java.lang.AssertionError: twice|A.java:5|true";
    check(&format!("Exception in thread \"main\" {java}\nCaused by: a.IOException: x"), &[found]);
    check(&format!("1) b(A)\n{java}"), &[&format!("b(A){found}")]);
    let rust =
        "---- a stdout ----\nthread 'a' (7) panicked at src/a.rs:3:5:\nassertion failed: x\n\nfailures:";
    check(rust, &["a|assertion failed: x|src/a.rs:3|true"]);
}

#[test]
fn any_other_output_is_quoted_by_its_last_line() {
    check("one\r\ngave up\r\n\r\n", &["|gave up||false"]);
    check(" \n", &[]);
}

#[test]
fn pytest_shows_the_member_of_an_exception_group() {
    let output = "=========== FAILURES ===========\n___________ test_a ___________\n  \
        | ExceptionGroup: in a TaskGroup (1 sub-exception)\n    | ConnectionError: lost\n\
        ====== short test summary info ======\nFAILED a.py::test_a - ConnectionErro...";
    assert_eq!(ProgramFailure::all_in(output)[0].line, "ConnectionError: lost");
}

#[test]
fn the_kind_of_a_failure_is_unknown_unless_its_text_shows_it() {
    let panic = |text: &str| {
        format!("    thread 'a' (7) panicked at src/lib.rs:3:5:\n    {text}\n\nerror: test run failed")
    };
    for (output, kind) in [
        ("AssertionError: no".to_owned(), FailureKind::Assertion),
        ("TypeError: x is undefined".to_owned(), FailureKind::Crash),
        ("redis.exceptions.ConnectionError: closed".to_owned(), FailureKind::Error),
        ("the rates were not published".to_owned(), FailureKind::Unknown),
        (panic("assertion `left == right` failed"), FailureKind::Assertion),
        (panic("called `Result::unwrap()` on an `Err` value: reset"), FailureKind::Error),
        (panic("counted twice"), FailureKind::Unknown),
    ] {
        assert_eq!(ProgramFailure::all_in(&output)[0].kind(), kind, "{output}");
    }
}

#[test]
fn a_log_line_after_the_error_of_a_go_test_does_not_hide_it() {
    let output = "--- FAIL: TestA (0.00s)\n    a_test.go:16: credited twice\n    a_test.go:17: cleaning up\n";
    assert_eq!(ProgramFailure::all_in(output)[0].quote(), "credited twice / cleaning up");
}

const MOCHA: &str = "  shop
    1) saves

  0 passing (9ms)
  2 failing

  1) saves:
     Error: lost
      at send (/a/node_modules/b.js:3:6)

  2) shop
       cart
         [x] adds once:

      AssertionError [ERR_ASSERTION]: twice
      at exports.check (t/help.js:1:43)
      at Context.<anonymous> (t/a.js:2:14)
      at process.processImmediate (node:internal/timers:483:21)
";

#[test]
fn each_failed_test_of_mocha_is_found() {
    let second = "shop > cart > [x] adds once|AssertionError [ERR_ASSERTION]: twice|t/help.js:1|true";
    check(MOCHA, &["saves|Error: lost|/a/node_modules/b.js:3|false", second]);
}

#[test]
fn only_a_directive_of_tap_excuses_a_failed_test() {
    let output = "not ok 1 - a \\# TODO\n  ---\n  error: 'no'\nnot ok 2 - b # TODO\n  ---\n  error: 'no'";
    check(output, &["a \\# TODO|no||false"]);
}

#[test]
fn a_test_has_its_own_file_and_suites_although_it_fails_in_a_helper() {
    let pytest = "___ ERROR at teardown of T.test_a[x - y] ___\nhelp.py:5: in f\nE   assert 0\n\
        ___ T.test_a[1] ___\nhelp.py:5: in f\nE   assert 0\n___ T.test_a ___\nhelp.py:5: in f\nE   assert 0\n\
        === short test summary info ===\nFAILED t/a.py::T::test_a[1] - assert 0\nFAILED t/b.py::T::test_a\n\
        ERROR t/c.py::T::test_a[x - y] - assert 0";
    let tap = "# Subtest: other\nok 1 - other\n# Subtest: shop\n    # Subtest: first\n    ok 1 - first\n    \
        # Subtest: [x] a\n    not ok 2 - [x] a\n      ---\n      location: '/p/a.js:3:7'\n      error: 'no'\n      \
        stack: |-\n        f (/p/help.js:1:4)";
    let spec = "✖ failing tests:\n\ntest at t/a.js:3:7\n✖ a (1ms)\n  Error: no\n      at f (/p/help.js:1:4)";
    let jest = "FAIL ./a.js\nFAIL t/b.js (5.1 s)\n  ● shop › a\n\n    no\n\n      at f (help.js:3:1)";
    for (output, expected) in [
        (pytest, &["t/c.py|T.test_a", "t/a.py|T.test_a", "t/b.py|T.test_a"][..]),
        ("FAILED t/a.py::T::test_a[1] - assert 0", &["t/a.py|T.test_a"]),
        (tap, &["/p/a.js|shop > [x] a"]),
        (spec, &["t/a.js|a"]),
        (jest, &["t/b.js|shop › a"]),
        (MOCHA, &["|saves", "t/a.js|shop > cart > [x] adds once"]),
        ("--- FAIL: TestA (0.00s)\n    a_test.go:16: no", &["a_test.go|TestA"]),
        ("---- a stdout ----\nthread 'a' panicked at tests/b.rs:3:5:\nno", &["tests/b.rs|a"]),
        (" FAIL  b.ts > a\nError: no\n ❯ help.ts:2:34", &["|b.ts > a"]),
    ] {
        let addresses = ProgramFailure::all_in(output).into_iter().map(|it| it.address);
        let found =
            Vec::from_iter(addresses.map(|it| format!("{}|{}", it.file.unwrap_or_default(), it.name)));
        assert_eq!(found, expected, "{output}");
    }
}

#[test]
fn a_panic_that_is_printed_at_once_has_its_test_and_an_abort_does_not_hide_it() {
    let aborted = "test a ... \nthread 'a' (7) panicked at a.rs:7:5:\nfirst\n\nthread 'a' (7) panicked at a.rs:9:5:\n\
        assertion failed: x\n\nthread 'a' (7) panicked at library/core/src/panicking.rs:233:5:\n\
        panic in a destructor during cleanup";
    check(aborted, &["a|first|a.rs:7|false", "a|assertion failed: x|a.rs:9|true"]);
    let nextest =
        "    test m::b ... FAILED\n\n    thread 'm::b' panicked at src/lib.rs:3:5:\n    no\n\nerror: failed";
    check(nextest, &["m::b|no|src/lib.rs:3|false"]);
}
