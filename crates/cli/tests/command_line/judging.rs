//! Tests of the exit codes in `docs/reference/exit-codes.md`, except 4 and 70, which require a bug in rcsim.

use crate::binary::{CommandOutput, rcsim, run_text, scratch};

fn ends_with(scenario: &str, code: i32, verdict: &str) -> CommandOutput {
    let ended = run_text(scenario, &[]);
    assert_eq!(ended.code, code, "{}\n{}", ended.stdout, ended.stderr);
    let line = ended.stdout.lines().find(|line| line.starts_with("verdict: ")).expect("a verdict is told");
    assert!(line.starts_with(&format!("verdict: {verdict} (exit code {code})")), "{line}");
    assert_eq!(ended.last_line(), "rcsim run - --seed 1", "the last line repeats the run");
    ended
}

#[test]
fn a_run_in_which_everything_held_is_0() {
    ends_with(r#"{ "name": "quiet", "until": "5s" }"#, 0, "passed");
}

#[test]
fn a_expectation_of_finding_is_1_and_its_finding_is_told() {
    let ended = ends_with(
        r#"{ "name": "never", "cluster": { "settings": { "cluster-node-timeout": "1s" } },
             "timeline": [{ "at": "2s", "pause": "n1", "for": "3s" }],
             "expect": [{ "never": "pfail" }], "until": "10s" }"#,
        1,
        "violated",
    );
    assert!(ended.stdout.contains("times, but the scenario allows none"), "{}", ended.stdout);
}

#[test]
fn a_late_recovery_is_3() {
    ends_with(
        r#"{ "name": "late", "timeline": [{ "at": "2s", "crash": "n1" }],
             "expect": [{ "eventually": "cluster-ok", "within": "1s", "of": "crash" }], "until": "40s" }"#,
        3,
        "liveness",
    );
}

#[test]
fn a_fault_that_never_bites_is_5_unless_it_need_not() {
    let scenario = |must_fire: bool| {
        format!(
            r#"{{ "name": "vacuous", "until": "5s",
                  "timeline": [{{ "when": {{ "event": "promoted" }}, "crash": "n1", "must-fire": {must_fire} }}] }}"#
        )
    };
    ends_with(&scenario(true), 5, "inconclusive");
    ends_with(&scenario(false), 0, "passed");
}

#[test]
fn an_expected_event_that_never_comes_is_5() {
    ends_with(
        r#"{ "name": "unseen", "expect": [{ "event": "promoted" }], "until": "5s" }"#,
        5,
        "inconclusive",
    );
}

#[test]
fn a_spent_budget_is_6() {
    ends_with(r#"{ "name": "budget", "budget": { "events": 100 }, "until": "60s" }"#, 6, "unknown");
}

#[test]
fn a_misspelt_key_is_2_and_shows_place_and_suggestion() {
    let ended = run_text("{\n  \"name\": \"x\",\n  \"clutser\": {}\n}\n", &[]);
    assert_eq!(ended.code, 2, "{}", ended.stderr);
    assert!(ended.stderr.contains("<stdin>:3:3"), "{}", ended.stderr);
    assert!(ended.stderr.contains("cluster"), "it proposes the word: {}", ended.stderr);
    assert!(ended.stderr.contains('^'), "a caret points at it: {}", ended.stderr);
    assert_eq!(ended.stdout, "", "nothing was run");
}

#[test]
fn several_errors_are_told_at_once() {
    let ended = run_text(
        r#"{ "name": "x", "clutser": {}, "until": "soon", "timeline": [{ "at": "5s", "crash": "n9" }] }"#,
        &[],
    );
    assert_eq!(ended.code, 2);
    assert_eq!(ended.stderr.matches("error[RC").count(), 3, "{}", ended.stderr);
}

#[test]
fn what_does_not_exist_is_2() {
    for arguments in [
        ["run", "no-such-file.json"].as_slice(),
        &["run", "kill-a-master.json"],
        &["run", "scenarios"],
        &["run", "--no-such-option"],
        &["run", "--seed", "seven"],
        &["run", "--until", "1.5"],
        &["run", "--set", "cluster"],
        &["run", "--set", "cluster.mastres=4"],
        &["no-such-command"],
        &["plan"],
        &["check"],
        &["list", "no-such-catalogue"],
        &["list", "events", "no-such-event"],
    ] {
        let ended = rcsim(arguments);
        assert_eq!(ended.code, 2, "{arguments:?}: {}{}", ended.stdout, ended.stderr);
        assert!(!ended.stderr.is_empty(), "{arguments:?} says why");
    }
    assert!(rcsim(&["run", "kill-a-master.json"]).stderr.contains("did you mean lessons/kill-a-master?"));
}

#[test]
fn continuous_integration_can_show_a_run_a_sweep_and_a_wrong_file() {
    let late = r#"{ "name": "a <late> one", "timeline": [{ "at": "2s", "crash": "n1" }],
        "expect": [{ "eventually": "cluster-ok", "within": "1s", "of": "crash" }], "end": "until", "until": "40s" }"#;
    let run = run_text(late, &["--format", "junit"]);
    assert_eq!(run.code, 3);
    for part in [
        r#"<testsuite name="a &lt;late&gt; one" tests="2" failures="1" errors="0" skipped="1""#,
        r#"name="seed 1">"#,
        r#"<failure type="liveness" message="verdict: liveness (exit code 3): "#,
        "rcsim run - --seed 1</failure>",
    ] {
        assert!(run.stdout.contains(part), "{part}: {}", run.stdout);
    }
    let run = run_text(late, &["--format", "github"]);
    assert!(run.stdout.starts_with("::error title=liveness%3A seed 1::verdict: liveness"), "{}", run.stdout);
    assert_eq!(run.stdout.lines().count(), 1);
    let sweep =
        rcsim(&["explore", "library/two-candidates-three-voters", "--seeds", "2", "--format", "junit"]);
    assert_eq!(sweep.code, 0, "{}", sweep.stderr);
    assert!(sweep.stdout.contains(r#"name="2 seeds from 1 on">"#), "{}", sweep.stdout);
    assert!(sweep.stdout.contains("a master was left without a replica in 2 runs (first seed: 1)\n"));
    let file = scratch("wrong.json");
    std::fs::write(&file, "{ \"name\": \"x\",\n  \"untill\": \"5s\" }").expect("a scratch file");
    let file = file.to_str().expect("a plain path");
    let checked = rcsim(&["check", file, "--format", "github"]);
    let begin = format!("::error file={file},line=2,col=3,title=RC0101%3A ");
    assert!(checked.code == 2 && checked.stdout.starts_with(&begin), "{}", checked.stdout);
    let checked = rcsim(&["check", file, "--format", "junit"]);
    assert!(checked.stdout.contains(r#"<failure type="RC0101" message="#), "{}", checked.stdout);
}

#[test]
fn a_command_that_ends_with_an_error_writes_it_to_its_junit_file() {
    let invalid = r#"{ "name": "x", "untill": "5s" }"#;
    for (line, error) in [
        ("run - --format junit", "error[RC0101]"),
        ("explore - --format=junit", "error[RC0101]"),
        ("run no-such.json --format junit", "no-such.json"),
        ("run --seed seven --format junit", "seven"),
        ("check no-such.json --format junit", "no-such.json"),
        ("merge docs --out docs/none --format junit", "there is no sweep"),
    ] {
        let ended = crate::binary::rcsim_reading(invalid, &line.split(' ').collect::<Vec<_>>());
        assert_eq!((ended.code, ended.stdout.matches("<testsuites ").count()), (2, 1), "{line}");
        let failure = ended.stdout.lines().find(|it| it.contains(r#"<failure type="error" message="error"#));
        assert!(failure.is_some_and(|it| it.contains(error)) && ended.stderr.contains(error), "{ended:?}");
    }
    assert_eq!(run_text(invalid, &["--format", "json"]).stdout, "");
}
