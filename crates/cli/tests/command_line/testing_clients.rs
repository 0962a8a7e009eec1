//! `rcsim test-client`, with the reference client and its defects, and with adapters that misbehave.

use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;

use crate::binary::{CommandOutput, empty_folder, path, rcsim};

const REFERENCE: [&str; 3] = ["python3", "-B", "crates/client-suite/tests/reference/adapter.py"];
const DEFECTS: &str = include_str!("../../../client-suite/tests/reference/defects.txt");
/// Whether a defect gets advice. Only the usual cause of a check does.
const ADVICE: [(&str, bool); 3] = [
    ("reuses-after-timeout", true),
    ("redirects-without-watch", false),
    ("reconnect-undoes-unsubscribe", false),
];
/// Each mostly waits, but many more would starve each other into timeouts.
const SUITES_AT_ONCE: usize = 6;
/// Its name would be markup in a page, and would clear a terminal.
const GREETING: &str =
    r#"printf '%s\n' '{"client": "<b>\u001b[2J", "version": "1", "workloads": ["commands"]}'"#;

/// Runs the suite with options, which are separated by blanks.
fn suite(options: &str, adapter: &[&str]) -> CommandOutput {
    let options = options.split_whitespace();
    rcsim(
        &["test-client"]
            .into_iter()
            .chain(options)
            .chain(["--"])
            .chain(adapter.iter().copied())
            .collect::<Vec<_>>(),
    )
}

fn with_defect(options: &str, defect: &str) -> CommandOutput {
    suite(options, &[&REFERENCE[..], &["--defect", defect]].concat())
}

/// Runs the first test with a shell script as the adapter.
fn with_script(options: &str, script: &str) -> CommandOutput {
    suite(
        &format!("--situation healthy --workload cmd --recover-within 60s {options}"),
        &["sh", "-c", script],
    )
}

/// The same with an adapter that greets and then never answers, so that the suite waits out its time limit.
fn with_hanging_script(options: &str) -> CommandOutput {
    let script = format!("{GREETING}; sleep 600");
    suite(
        &format!("--situation healthy --workload cmd --recover-within 1s {options}"),
        &["sh", "-c", &script],
    )
}

/// Keeps the tests of the reference client apart: it lives in real time, and the load of one could fail another.
fn run_alone() -> MutexGuard<'static, ()> {
    static RUNNING: Mutex<()> = Mutex::new(());
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

#[test]
#[ignore = "long"]
fn reference_client_passes_everything() {
    let _alone = run_alone();
    let output = suite("", &REFERENCE);
    assert_eq!(output.code, 0, "{}{}", output.stdout, output.stderr);
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_with_one_defect_fails_the_check_for_it() {
    let _alone = run_alone();
    let rows: Vec<&str> = DEFECTS.lines().filter(|line| !line.starts_with('#')).collect();
    assert!(ADVICE.iter().all(|(defect, _)| rows.iter().any(|row| row.starts_with(defect))));
    let rows = Mutex::new(rows);
    let next_row = || rows.lock().unwrap_or_else(PoisonError::into_inner).pop();
    std::thread::scope(|scope| {
        for _ in 0..SUITES_AT_ONCE {
            scope.spawn(|| std::iter::from_fn(next_row).for_each(assert_defect_fails));
        }
    });
}

/// Runs the suite for a row of `DEFECTS`.
fn assert_defect_fails(row: &str) {
    let columns: Vec<&str> = row.split_whitespace().collect();
    let [defect, check, situation, workload] = columns[..] else { panic!("four columns: {row}") };
    let output =
        with_defect(&format!("--situation {situation} --workload {workload} --recover-within 5s"), defect);
    let is_failure = |line: &str| line.starts_with("failed ") && line.contains(&format!(" {check},"));
    assert!(output.code == 1 && output.stdout.lines().any(is_failure), "{defect}: {output:?}");
    if let Some((_, has_advice)) = ADVICE.iter().find(|(name, _)| *name == defect) {
        assert_eq!(output.stdout.contains("usually helps"), *has_advice, "{defect}: {output:?}");
    }
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_with_a_closed_connection_in_its_pool_gets_only_a_remark() {
    let _alone = run_alone();
    let output = with_defect("--situation connections-killed --workload tx", "uses-closed-connection");
    assert!(output.code == 0 && output.stdout.contains("remark on reconnects, in 1 test"), "{output:?}");
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_with_wrong_key_positions_gets_only_a_remark() {
    let _alone = run_alone();
    let options = "--situation healthy --workload raw-commands";
    let output = with_defect(options, "first-argument-is-key");
    assert!(output.code == 0 && output.stdout.contains("`BITOP OR key key` is first sent to"), "{output:?}");
    assert!(!suite(options, &REFERENCE).stdout.contains("BITOP"));
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_with_a_defect_has_its_combination_shrunk_to_the_cause() {
    let _alone = run_alone();
    let options = "--seeds 3 --situation lost-reply,takeover --workload scripts --format json";
    let report: Value = serde_json::from_str(&with_defect(options, "resends-writes").stdout).expect("JSON");
    let tests = report["tests"].as_array().expect("tests");
    let failed: Vec<&Value> = tests.iter().filter(|test| test["outcome"] == "failed").collect();
    assert!(!failed.is_empty() && failed.iter().all(|test| test["situation"] == "lost-reply"), "{report:#}");
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_with_a_leak_in_healthy_gets_remarks_for_it_but_fails_for_a_second_leak() {
    let _alone = run_alone();
    // An expected failure is not repeated, which saves time.
    let known = empty_folder("two-leaks").join("known.txt");
    std::fs::write(&known, "healthy commands no-leak\nslot-moves commands no-leak\n").expect("a file");
    let adapter = [&REFERENCE[..], &["--defect", "close-leaves-connections", "leaks-on-redirect"]].concat();
    let outcomes = |situations: &str| -> Vec<String> {
        let options =
            format!("--situation {situations} --workload cmd --format json --expect {}", path(&known));
        let report: Value = serde_json::from_str(&suite(&options, &adapter).stdout).expect("JSON");
        let tests = report["tests"].as_array().expect("tests");
        tests.iter().map(|test| test["outcome"].as_str().expect("an outcome").to_owned()).collect()
    };
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(outcomes("connections-killed"), ["remark"], "healthy runs unreported"));
        let all = outcomes("healthy,connections-killed,slot-moves");
        assert_eq!(all, ["expected-failure", "remark", "expected-failure"]);
    });
}

/// The reference client, in a shell that passes on no more output after the answer to `close`, and runs `end`.
fn with_end_after_close(situations: &str, end: &str) -> CommandOutput {
    // Only connect and close are answered with null.
    let filter = r#"while read -r line; do printf '%s\n' "$line"
        case $line in *null*) [ "$seen" ] && break; seen=1; esac; done"#;
    let script = format!("exec < <({}); {filter}; {end}", REFERENCE.join(" "));
    suite(&format!("--situation {situations} --workload cmd --jobs 1"), &["bash", "-c", &script])
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_fails_for_a_crash_after_close_but_not_for_a_clean_exit() {
    let _alone = run_alone();
    for (end, code, words) in [
        ("kill -KILL $$", 1, "failed stays-alive, in 2 tests"),
        ("exit 3", 1, "takeover commands: after close, the adapter has exited"),
        ("exit 0", 0, "2 passed"),
        ("sleep 2; exit 3", 0, "between the test `takeover commands` and this one"),
    ] {
        let output = with_end_after_close("takeover,forced-failover", end);
        assert!(output.code == code && output.stdout.contains(words), "{end}: {output:?}");
    }
}

/// Asserts that a defect gets a remark with these words, and that the sound client does not.
fn assert_only_remark(options: &str, defect: &str, words: &str) {
    let _alone = run_alone();
    let output = with_defect(options, defect);
    assert!(output.code == 0 && output.stdout.contains(words), "{output:?}");
    let output = suite(options, &REFERENCE);
    assert!(output.code == 0 && !output.stdout.contains(words), "{output:?}");
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_that_meets_no_conflict_gets_a_remark() {
    assert_only_remark(
        "--situation healthy --workload watches",
        "pauses-before-watch",
        "conflicts were not judged",
    );
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_whose_quiet_subscription_times_out_gets_only_a_remark() {
    assert_only_remark(
        "--situation idle --workload ssub",
        "reconnects-after-timeout",
        "remark on subscriptions",
    );
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_that_scans_all_replicas_gets_only_a_remark() {
    assert_only_remark(
        "--situation replica-seed --workload scans",
        "scans-replicas",
        "remark on right-replies",
    );
}

#[test]
#[ignore = "needs Python, and real time"]
fn reference_client_begins_again_when_a_slot_moves_before_multi() {
    let _alone = run_alone();
    let output = suite("--situation slot-moves --workload watches", &REFERENCE);
    assert_eq!(output.code, 0, "{output:?}");
}

/// Runs the command with options, which are separated by blanks.
fn without_adapter(options: &str) -> CommandOutput {
    rcsim(&["test-client"].into_iter().chain(options.split_whitespace()).collect::<Vec<_>>())
}

#[test]
fn a_named_situation_that_meets_no_workload_gets_a_note() {
    let output = with_hanging_script("--situation pubsubshard-when-down");
    assert_eq!(output.stderr.matches("was not run").count(), 1, "{output:?}");
    assert!(output.stderr.contains("pubsubshard-when-down was not run"), "{output:?}");
}

#[test]
fn the_list_has_the_chosen_situations_that_a_chosen_workload_meets() {
    let output = without_adapter("--list --situation takeover+healthy,lost-reply --workload pub-sub");
    let names: Vec<&str> = output.stdout.lines().filter_map(|line| line.split(' ').next()).collect();
    assert!(output.code == 0 && names == ["healthy", "takeover"], "{output:?}");
    let none = without_adapter("--list --situation lost-reply --workload pub-sub");
    assert!(none.code == 2 && none.stderr.contains("no chosen situation"), "{none:?}");
}

#[test]
fn the_library_of_an_adapter_may_be_in_any_case() {
    let output = without_adapter("--print-adapter Redis-Py");
    assert!(output.code == 0 && output.stdout.contains("RedisCluster"), "{output:?}");
}

#[test]
fn an_adapter_that_cannot_start_or_talks_nonsense_is_an_error() {
    let missing = suite("", &["./no-such-adapter"]);
    let broken = with_script("", "echo no module named redis >&2; exit 1");
    let chatty = with_script("", &format!("{GREETING}; read line; echo connecting; sleep 600"));
    for (output, words) in
        [(missing, "cannot be started"), (broken, "no module named"), (chatty, "wrote `connecting`")]
    {
        assert!(output.code == 2 && output.stderr.contains(words), "{output:?}");
    }
}

#[test]
fn an_adapter_that_dies_in_the_middle_of_a_line_fails_with_its_signal() {
    let output =
        with_script("", &format!(r#"{GREETING}; read line; printf '{{"id": 1, "resu'; kill -TERM $$"#));
    assert!(output.code == 1 && output.stdout.contains("failed stays-alive"), "{output:?}");
    assert!(output.stdout.contains("SIGTERM"), "{output:?}");
}

#[test]
fn an_error_that_fails_two_checks_is_one_cause_with_its_traceback() {
    let answer = r#"{"id": 1, "error": "TypeError: no", "traceback": "pool.py:7 in get\nnode.py:9 in dial"}"#;
    let output =
        with_script("--quiet", &format!("{GREETING}; read line; printf '%s\\n' '{answer}'; sleep 600"));
    assert!(output.stdout.contains("failed recovers, clean-errors, in 1 test"), "{output:?}");
    assert!(output.stdout.contains("\n      pool.py:7 in get\n      node.py:9 in dial\n"), "{output:?}");
    assert_eq!(output.stdout.matches("rcsim test-client").count(), 1, "{output:?}");
}

#[test]
fn an_answer_without_a_result_is_an_error_of_the_adapter_but_null_is_the_librarys() {
    let with_answer = |answer: &str| {
        let connect = r#"read line; echo '{"id": 1}'"#;
        with_script("", &format!("{GREETING}; {connect}; read line; echo '{answer}'; sleep 1"))
    };
    let output = with_answer(r#"{"id": 2, "error": null}"#);
    assert!(output.code == 2 && output.stderr.contains("this request needs"), "{output:?}");
    let output = with_answer(r#"{"id": 2, "result": null}"#);
    assert!(output.code == 1 && output.stdout.contains("failed right-replies"), "{output:?}");
}

#[test]
#[ignore = "slow"]
fn an_adapter_that_hangs_fails_and_leaves_the_other_situations_unjudged() {
    let output = with_hanging_script("--situation takeover");
    assert!(output.code == 1 && output.stdout.contains("connect has had no answer for 1.0 s"), "{output:?}");
    assert!(output.last_line().ends_with("1 failed, 1 not judged"), "{output:?}");
    assert!(output.stdout.contains("helps: check the adapter"), "{output:?}");
}

#[test]
#[ignore = "slow"]
fn a_client_that_refuses_the_long_channel_name_fails_but_one_that_cannot_connect_is_not_judged() {
    let with_answers = |answers: &str| {
        let script = format!("{}; {answers}; sleep 600", GREETING.replace("commands", "pub-sub"));
        suite("--situation connections-reset --recover-within 60s", &["sh", "-c", &script])
    };
    let output = with_answers(r#"read line; echo '{"id": 1}'; read line; echo '{"id": 2, "error": "no"}'"#);
    assert!(output.code == 1 && output.stdout.contains("failed subscriptions"), "{output:?}");
    assert!(output.stdout.contains("20 kB") && !output.stdout.contains("check the adapter"), "{output:?}");
    let output = with_answers(r#"read line; echo '{"id": 1, "error": "no"}'"#);
    assert!(output.code == 5 && !output.stdout.contains("20 kB"), "{output:?}");
}

#[test]
#[ignore = "slow"]
fn a_recorded_failure_is_expected_and_the_adapters_words_stay_text() {
    let folder = empty_folder("expected-failures");
    let known = folder.join("known.txt");
    let page = folder.join("client.html");
    let script = format!("{GREETING}; read line; echo '<script>' >&2; exit 3");
    let first = with_script(&format!("--write-expected {} --html {}", path(&known), path(&page)), &script);
    assert!(first.code == 1 && first.stdout.contains("failed stays-alive"), "{first:?}");
    assert!(!first.stdout.contains('\u{1b}'), "{first:?}");
    let page = std::fs::read_to_string(page).expect("a page");
    assert!(page.contains("stderr: &lt;script&gt;") && !page.contains("<script") && !page.contains("<b>\\"));

    let second = with_script(&format!("--expect {} --format junit", path(&known)), &script);
    assert!(second.code == 0 && second.stdout.contains("<skipped message=\"expected failure"), "{second:?}");
    let third = with_hanging_script(&format!("--expect {}", path(&known)));
    assert_eq!(third.code, 1, "another failure of the same test: {third:?}");
}
