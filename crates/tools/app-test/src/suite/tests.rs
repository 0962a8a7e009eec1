//! Where a run ends, for the output of each runner.

use super::*;

/// A `|` separates writes, which are this many ms apart. There is a request between each two of them.
fn suite(output: &str, gap_ms: u64) -> Option<Arc<Suite>> {
    let requests = Vec::from_iter((0..9).map(|at| at * gap_ms * 1_000_000).map(|ns| ns + 1..ns + 2));
    let said = |(text, at): (&str, u64)| Said {
        at_ns: at * gap_ms * 1_000_000,
        is_error: false,
        text: text.to_owned(),
    };
    let printed = Vec::from_iter(output.split('|').zip(0..).map(said));
    Suite::read("tests", CommandKind::Runner, &printed, &requests).map(Arc::new)
}

/// The number of writes after which a run ends that has its fault in the second of these seconds, and its status.
fn end(calm: &str, output: &str) -> Option<(usize, i32)> {
    let suite = suite(calm, 1_000).expect(calm);
    let mut watch = suite.watch(suite.results_covering(1_500_000_000));
    let mut position = 0;
    output.split('|').zip(1..).find_map(|(text, count)| {
        let status = watch.read(position, text.as_bytes());
        assert_eq!(watch.read(position, text.as_bytes()), status);
        position += text.len();
        Some((count, status?))
    })
}

fn four(test: &str) -> String {
    ["a", "b", "c", "d"].map(|name| test.replace('@', name)).concat()
}

const TAP: &str = "|ok 1 - @\n  ---\n  duration_ms: 999.5\n  ...\n";

#[test]
fn a_run_passes_with_the_test_of_its_request_but_not_if_that_fails() {
    let cargo = four("test @ ... |ok\n") + "test result: ok. 4 passed; 0 failed\n";
    for (calm, pass, failure, failed_end) in [
        (four(TAP), "ok 1 - b", "not ok 1 - b", Some((3, 1))),
        (four("| ✓ x.js > @ 999ms\n"), "✓ x.js > b", "× x.js > b", None),
        (four("=== RUN   @\n|--- PASS: @ (1.00s)\n"), "PASS: b", "FAIL: b", None),
        (cargo, "b ... |ok", "b ... |FAILED", None),
    ] {
        assert_eq!(end(&calm, &calm), Some((3, 0)), "{calm}");
        assert_eq!(end(&calm, &calm.replace(pass, failure)), failed_end, "{calm}");
        assert_eq!(end(&calm, &calm.replace(pass, "|unreadable")), None, "{calm}");
    }
}

#[test]
fn a_run_of_jest_ends_with_its_file_and_one_of_mocha_or_unittest_after_the_teardown() {
    let jest =
        format!("> jest --runInBand\n{}Test Suites: 1 skipped, 4 passed, 5 total\n", four("|PASS @.js\n"));
    let mocha = format!("  shop\n{}\n  4 passing (4s)\n", four("|    ✔ @\n"));
    let unittest = four("@ (m.T.@) ... |ok\n") + "e (m.T.e) ... skipped 'no'\nRan 5 tests in 4.0s\n";
    for (calm, pass, slow, failure, writes) in [
        (&jest, "PASS b.js", "PASS b.js (8.1 s)", "FAIL b.js", 3),
        (&mocha, "✔ b", "✔ b (900ms)", "✔ b\n    1) \"after each\" hook", 4),
        (&unittest, "b) ... |ok", "b) ... |ok", "b) ... |ok\ntearDownClass (m.T) ... ERROR", 4),
    ] {
        assert_eq!(end(calm, &calm.replace(pass, slow)), Some((writes, 0)), "{calm}");
        assert_eq!(end(calm, &calm.replace(pass, failure)), None, "{calm}");
        assert_eq!(end(calm, &calm.replace(pass, "|unreadable")), None, "{calm}");
    }
}

/// The lines of a report with these events, of which a single letter stands for a passed test.
fn report(events: &str) -> Vec<(u64, Vec<u8>)> {
    let line = |event: &str| match event.len() {
        1 => format!(r#"{{"event":"passed","file":"t.js","names":["{event}"]}}"#),
        _ => format!(r#"{{"event":"{event}"}}"#),
    };
    events.split(' ').zip(0..).map(|(event, at)| (at * 1_000_000_000, line(event).into_bytes())).collect()
}

#[test]
fn a_reported_run_ends_with_its_test_whatever_is_printed() {
    let suite = Arc::new(Suite::reported(&TestReport::read(&report("started a b c d"))).unwrap());
    for (events, end) in [("started a b c", Some(2)), ("started a failed b c", None), ("started b a c", None)]
    {
        let mut watch = suite.watch(suite.results_covering(1_500_000_000));
        let mut position = 0;
        let found = report(events).iter().position(|(_, line)| {
            let text = b"  1) a\nPASS t.js\n";
            assert_eq!(watch.read(position, text), None);
            position += text.len();
            let status = watch.read_report(position, line);
            assert_eq!(watch.read_report(position, line), status);
            position += line.len();
            status == Some(0)
        });
        assert_eq!(found, end, "{events}");
    }
}

#[test]
fn a_report_that_leaves_a_doubt_is_no_suite() {
    for events in ["started a concurrent b", "started a started b", "started a failed", "a b"] {
        assert!(Suite::reported(&TestReport::read(&report(events))).is_none(), "{events}");
    }
}

#[test]
fn vitest_5_may_print_a_result_later_than_its_predecessors() {
    let output = |version| format!(" RUN  v{version} /p\n{}", "| ✓ a 0ms\n|| ✓ b 0ms\n| ✓ c 290ms\n");
    assert_eq!(["4.1.0", "5.1.2"].map(|version| suite(&output(version), 100).is_some()), [false, true]);
}

#[test]
fn a_script_goes_on_after_a_failed_test() {
    for (calm, failed) in [
        ("t.py |.|.|.|.\n4 passed in 4.00s\n".to_owned(), "t.py .F\n1 failed, 1 passed in 2.00s\n"),
        (four(TAP), "not ok 1 - a\n  ---\n  ...\n"),
    ] {
        let direct = suite(&calm, 1_000).unwrap();
        let script = Arc::new(Suite { is_failure_final: false, ..(*direct).clone() });
        assert_eq!([direct, script].map(|it| it.watch(Some(3)).read(0, failed.as_bytes())), [Some(1), None]);
    }
}

#[test]
fn pytest_passes_only_after_the_teardown() {
    let calm = "t.py |.|.|s.|.   [100%]\n== 4 passed, 1 skipped in 4.00s ==\n";
    assert_eq!(end(calm, calm), Some((4, 0)));
    assert_eq!(end(calm, "t.py |.|.|E|s.|.\n|4 passed, 1 error in 4.00s\n"), Some((7, 1)));
    assert_eq!(end(calm, "t.py |.|\n9 sent, 1 failed in 0.5s\n0 errors in 1s\n|..."), None);
    let verbose = four("t.py::@ |PASSED  [ 25%]\n") + "4 passed in 4.00s\n";
    assert_eq!(end(&verbose, &verbose), Some((4, 0)));
}

#[test]
fn a_run_waits_for_a_test_that_surrounds_others() {
    let go = format!("=== RUN   p\n{}|--- PASS: p (5s)\n", four("=== RUN   @\n|--- PASS: @ (1.00s)\n"));
    let nested = four("|    ok 1 - @\n      ---\n      duration_ms: 999\n      ...\n")
        + "ok 1 - p\n  ---\n  duration_ms: 4000\n";
    assert_eq!((end(&go, &go), end(&nested, &nested)), (None, None));
    let described = nested + "  type: 'suite'\n";
    assert_eq!(end(&described, &described), Some((3, 0)));
}

#[test]
fn output_that_leaves_a_doubt_is_no_suite() {
    for output in [
        four(TAP),
        four("| ✓ x.js > @ 999ms\n"),
        four("|test @ ... ok\n") + "test result: ok. 4 passed; 0 failed\n",
        "2 workers [2 items]\n|.|.\n2 passed in 1.00s\n".to_owned(),
        "t.py |printed\n...\n.|.\n2 passed in 1.00s\n".to_owned(),
        "PASS\n".to_owned(),
        four("|PASS @.js\n") + "Test Suites: 4 passed, 4 total\n",
        four("|  @\n    ✔ one\n    ✔ two\n") + "  8 passing (2s)\n",
        four("|    ✔ @\n") + "  5 passing (2s)\n",
        four("|@ (m.T.@) ... ok\n") + "Ran 4 tests in 2.0s\n",
    ] {
        assert!(suite(&output, 500).is_none(), "{output}");
    }
}

#[test]
fn a_runner_gets_only_the_options_that_it_lacks() {
    for (command, expected) in [
        ("python3 -m pytest t.py", "python3 -m pytest -x --tb=native t.py"),
        ("bin/pytest --maxfail=3 --tb short", "bin/pytest --maxfail=3 --tb short"),
        ("npx vitest run", "npx vitest run --reporter=verbose --bail=1"),
        ("node --test", "node --test-reporter=tap --test"),
        ("./queue.test -test.v=true", "./queue.test -test.failfast -test.v=true"),
        ("npx jest t", "npx jest t --runInBand"),
        ("jest --maxWorkers=2", "jest --maxWorkers=2"),
        ("node_modules/.bin/mocha a.js", "node_modules/.bin/mocha a.js"),
        ("python -m unittest discover -v", "python -m unittest discover -v -f"),
        ("./check.sh pytest", "./check.sh pytest"),
        ("npm run pytest", "npm run pytest"),
    ] {
        assert_eq!(
            with_runner_options(&Vec::from_iter(command.split(' ').map(str::to_owned)), &[], false)
                .0
                .join(" "),
            expected
        );
    }
}
