//! `rcsim test`, and the entries that wait for a request of a program. The programs need `python3`.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::binary::{CommandOutput, bash, empty_folder, object};

const SHOP: &str = "./python -S shop.py";

fn workplace(name: &str) -> PathBuf {
    let folder = empty_folder(name);
    std::fs::write(folder.join("shop.py"), include_str!("../../../../tests/data/shop.py")).unwrap();
    std::fs::write(folder.join("lost.json"), include_str!("../../../../tests/data/lost-reply.json")).unwrap();
    bash(&folder, r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python"#, 0);
    folder
}

#[track_caller]
fn assert_says(ended: &CommandOutput, parts: &[&str]) {
    let text = Vec::from_iter(format!("{} {}", ended.stdout, ended.stderr).split_whitespace()).join(" ");
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in\n{ended:?}"));
}

fn search(folder: &Path, options: &str, application: &str, code: i32) -> Value {
    object(&bash(folder, &format!("rcsim test --format json {options} -- {SHOP} {application}"), code))
}

/// The ID of each finding, after the fault that stands for it.
fn findings(report: &Value) -> Vec<String> {
    let describe = |it: &Value| {
        assert_eq!(it["repeats"], true, "{it}");
        let fault = &report["runs"][it["run"].as_u64().unwrap() as usize]["faults"][0]["fault"];
        format!("{fault} {}", it["id"]).replace('"', "").replace("AssertionError: ", "")
    };
    report["findings"].as_array().unwrap().iter().map(describe).collect()
}

/// The outcome of the first run with this fault.
fn outcome<'a>(report: &'a Value, fault: &str) -> &'a Value {
    &report["runs"].as_array().unwrap().iter().find(|run| run["faults"][0]["fault"] == fault).unwrap()["outcome"]
}

fn outcome_of_reset<'a>(report: &'a Value, command: &str) -> &'a Value {
    let is_wanted = |it: &Value| it["fault"] == "reset" && it["kind"].as_str().unwrap().starts_with(command);
    &report["runs"].as_array().unwrap().iter().find(|run| is_wanted(&run["faults"][0])).unwrap()["outcome"]
}

/// Each milder outcome has a neighbour with the same fault that stays a wrong result.
#[test]
#[ignore = "slow"]
fn the_outcomes_are_kept_apart() {
    let folder = workplace("test-outcomes");
    // Only the pause before INCR makes it run twice, which no expiry excuses.
    let watchful = findings(&search(&folder, "", "limits watchful", 1));
    assert!(watchful[0].starts_with("app-paused-before wrong result"), "{watchful:?}");
    assert!(watchful[2].starts_with("app-paused depends on a key"), "{watchful:?}");
    let lost = "write-lost depends on a write that Redis may lose";
    let expired = "depends on a key that may expire";
    for (application, code, expected) in [
        ("counts", 1, "reply-lost wrong result: counted twice".to_owned()),
        ("counts lenient", 0, String::new()),
        (
            "gives_up",
            5,
            "node-replaced gave up while a node was down; reset gave up on a lost connection".to_owned(),
        ),
        ("swallows", 1, "reply-lost wrong result: nothing was saved".to_owned()),
        ("leaves_a_thread", 5, "node-frozen depends on timing: not yet".to_owned()),
        ("never_recovers", 1, "node-gone never recovers: node dies".to_owned()),
        ("is_impatient", 5, "node-dies depends on timing: too slow".to_owned()),
        (
            "is_impatient loudly",
            5,
            "node-dies gave up while a node was down; node-frozen gave up on a late reply".to_owned(),
        ),
        ("sends_script again", 5, "node-dies depends on timing: too many retries".to_owned()),
        ("sends_script", 1, "node-dies wrong result: too many retries".to_owned()),
        ("guesses", 1, "node-dies wrong result: a wrong guess after reconnect".to_owned()),
        ("caches", 5, format!("{lost}: not cached; app-paused {expired}: not cached")),
        (
            "limits",
            1,
            format!("app-paused wrong result: X; {lost}: X; node-dies {expired}: X")
                .replace('X', "the limit lasts for ever"),
        ),
        ("moves", 1, format!("app-killed wrong result: X; {lost}: X").replace('X', "the job is half done")),
    ] {
        let report = search(&folder, "", application, code);
        assert_eq!(findings(&report).join("; "), expected, "{application}");
        if application == "swallows" {
            assert_eq!(outcome(&report, "node-dies"), "wrong-result");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_missed_message_is_excused_only_if_the_subscriber_comes_back() {
    let folder = workplace("test-messages");
    for (application, code, expected) in [("listens", 5, "depends"), ("listens forgetful", 1, "wrong-result")]
    {
        assert_eq!(outcome(&search(&folder, "", application, code), "subscriber-reset"), expected);
    }
}

#[test]
#[ignore = "slow"]
fn a_loss_excuses_a_failure_only_if_the_program_minds_it() {
    let folder = workplace("test-clean-up");
    for (application, fault, expected) in [
        ("cleans_up", "write-lost", "wrong-result"),
        ("cleans_up counting", "write-lost", "depends"),
        ("cleans_up expiring counting", "app-paused", "depends"),
    ] {
        let report = search(&folder, "", application, 1);
        assert_eq!(outcome(&report, fault), expected, "{application}");
        // A frozen master loses the SET too.
        let blames_lost_write = findings(&report).iter().any(|it| it.contains("may lose"));
        assert_eq!(blames_lost_write, application.ends_with("counting"), "{application}");
    }
    // With a longer TTL it fails too, because the key has to end.
    let found = findings(&search(&folder, "", "stays_logged_in", 5));
    assert!(found.iter().any(|it| it.contains("a key that may expire")), "{found:?}");
    // Only the listing misses the second key.
    let report = search(&folder, "", "logs_out", 1);
    let paused =
        report["runs"].as_array().unwrap().iter().filter(|it| it["faults"][0]["fault"] == "app-paused");
    assert_eq!(Vec::from_iter(paused.map(|it| &it["outcome"]).take(2)), ["passed", "depends"]);
}

#[test]
#[ignore = "slow"]
fn an_expiry_is_checked_with_any_bytes_in_its_key_and_with_a_password() {
    let folder = workplace("test-keys");
    let password =
        r#"--set "cluster.settings.requirepass=it's me" --set "cluster.settings.masterauth=it's me""#;
    for (options, application, expected, is_checked) in [
        ("", "binary", "depends", true),
        ("", "binary ignoring", "wrong-result", true),
        (password, "login", "depends", true),
        (password, "login ignoring", "wrong-result", true),
        ("", "long", "depends", false),
    ] {
        let code = if expected == "depends" { 5 } else { 1 };
        let report = search(&folder, options, &format!("sends_a_code {application}"), code);
        assert_eq!(outcome_of_reset(&report, "GET"), expected, "{application}");
        assert_eq!(report.to_string().contains("had ended; no further run"), !is_checked, "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_failure_that_stays_with_a_longer_ttl_is_wrong_unless_that_ttl_causes_it() {
    let folder = workplace("test-longer-ttl");
    assert_eq!(outcome_of_reset(&search(&folder, "", "fills_a_cart", 1), "HSETNX"), "wrong-result");
    for (application, code, expected, is_checked) in [
        ("checks_its_ttl", 5, "depends", true),
        ("checks_its_ttl only_then", 5, "depends", false),
        ("checks_its_ttl buggy", 1, "wrong-result", true),
    ] {
        let report = search(&folder, "", application, code);
        assert_eq!(outcome_of_reset(&report, "GET"), expected, "{application}");
        assert_eq!(report.to_string().contains("had ended; no further run"), !is_checked, "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_pause_outlasts_the_shorter_ttl_of_a_script() {
    let report = search(&workplace("test-two-ttls"), "", "locks", 5);
    let found = findings(&report);
    assert!(
        found.contains(&"app-paused depends on a key that may expire: two holders".to_owned()),
        "{found:?}"
    );
    assert!(report["not_tried"].to_string().contains("pauses past a TTL"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_window_that_ends_during_a_delay_is_no_wrong_result() {
    let folder = workplace("test-windows");
    let other =
        r#"{ "at": "0s", "exec": ["./python", "-S", "shop.py", "counts", "lenient"], "as": "other" }"#;
    for options in [String::new(), format!("lost.json --allow-exec --set 'timeline=[{other}]'")] {
        let report = search(&folder, &options, "limits_by_clock", 5);
        assert!(findings(&report).iter().any(|it| it.ends_with("on timing: wrong count")), "{report}");
    }
    let found = findings(&search(&folder, "", "limits_by_clock counting", 1));
    assert_eq!(found[0], "reply-lost wrong result: wrong count");
}

#[test]
#[ignore = "slow"]
fn a_worker_that_still_retries_is_told_from_one_that_has_ended() {
    let folder = workplace("test-workers");
    assert_eq!(outcome(&search(&folder, "", "waits_for_a_worker", 5), "node-dies"), "depends");
    for application in ["waits_for_a_worker fragile", "waits_for_a_worker fragile loudly"] {
        let report = search(&folder, "", application, 1);
        assert_eq!(outcome(&report, "node-dies"), "wrong-result", "{application}");
        assert_eq!(outcome_of_reset(&report, "GET"), "wrong-result", "{application}");
    }
}

#[test]
#[ignore = "slow"]
fn a_hang_is_found_after_a_restart_and_is_one_finding_with_a_second_fault() {
    let found = findings(&search(&workplace("test-hangs"), "", "locks_in_two_steps", 1));
    assert_eq!(found, ["reply-lost never recovers: reply lost", "app-killed never recovers: app killed"]);
}

#[test]
#[ignore = "slow"]
fn a_long_program_is_killed_too_and_gets_the_time_to_start_again() {
    let folder = workplace("test-long");
    let report = search(&folder, "", "migrates_slowly 350", 1);
    let bugs = Vec::from_iter(findings(&report).into_iter().filter(|it| !it.contains("depends")));
    assert_eq!(bugs, ["app-killed wrong result: the job is half done"]);
    assert!(report["not_tried"].to_string().contains("faults at DBSIZE"), "{report}");
    let longer = bash(&folder, &format!("rcsim test -- {SHOP} migrates_slowly 400"), 2);
    assert_says(&longer, &["still runs after 360s", "--set until=3600s"]);
}

#[test]
#[ignore = "slow"]
fn a_pause_before_a_write_outlasts_the_ttl_of_its_key() {
    let found = findings(&search(&workplace("test-own-ttl"), "", "updates_a_session", 1));
    assert_eq!(found[0], "app-paused-before wrong result: the session lasts for ever");
}

#[test]
#[ignore = "needs server binaries"]
fn the_ttls_that_count_on_a_binary_are_those_that_it_has_set() {
    let (folder, server) = (workplace("test-binary-ttls"), r#"--server "${RCSIM_BINARIES%%:*}""#);
    for (application, code, expected) in
        [("script", 5, "depends"), ("script ignoring", 1, "wrong-result"), ("refused", 5, "depends")]
    {
        let report = search(&folder, server, &format!("hides_its_ttl {application}"), code);
        assert_eq!(outcome_of_reset(&report, "GET"), expected, "{application}");
        assert_eq!(
            outcome(&report, "app-paused"),
            if code == 1 { "passed" } else { "depends" },
            "{application}"
        );
        let runs = report["runs"].as_array().unwrap().iter();
        assert_eq!(runs.filter(|it| it["faults"][0]["fault"] == "write-lost").count(), 1, "{application}");
    }
}

#[test]
#[ignore = "slow"]
fn the_fields_of_a_hash_expire_like_keys() {
    let folder = workplace("test-field-ttls");
    for (application, code, expected) in [("fields", 5, "depends"), ("fields ignoring", 1, "wrong-result")] {
        let application = format!("hides_its_ttl {application}");
        let report = search(&folder, "--set cluster.version=valkey-9.1", &application, code);
        assert_eq!(outcome_of_reset(&report, "HGET"), expected, "{application}");
        assert!(!report.to_string().contains("had ended; no further run"), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_finding_counts_its_unchecked_runs() {
    let folder = workplace("test-unchecked");
    let long = bash(&folder, &format!("rcsim test -- {SHOP} sends_a_code long"), 5);
    assert_says(&long, &["with an unchecked cause)"]);
}

#[test]
#[ignore = "slow"]
fn a_connection_that_is_closed_after_the_failure_is_no_swallowed_timeout() {
    let folder = workplace("test-teardown");
    assert_eq!(outcome(&search(&folder, "", "tears_down", 5), "node-frozen"), "depends");
    assert_eq!(outcome(&search(&folder, "", "tears_down first", 1), "node-frozen"), "wrong-result");
}

#[test]
#[ignore = "slow"]
fn a_run_goes_on_after_its_program_while_the_scenario_has_a_check() {
    let folder = workplace("test-later-check");
    let check =
        r#"{ "at": "4s", "command": { "node": "master-of:{b}", "argv": ["GET", "b"] }, "reply": "1" }"#;
    let options = format!("lost.json --shard 1/99 --set 'timeline=[{check}]'");
    assert_eq!(outcome(&search(&folder, &options, "counts lenient", 1), "reply-lost"), "wrong-result");
}

#[test]
#[ignore = "slow"]
fn a_lagging_replica_is_met_by_a_wait_for_it() {
    let folder = workplace("test-wait");
    let lag = r#"--set 'timeline=[{ "when": { "command": "SET" }, "lag-replicas": "it", "by": "1s", "for": "2s" }]'"#;
    bash(&folder, &format!("rcsim run lost.json {lag} -- {SHOP} waits 1"), 0);
    // With one replica, this WAIT takes its whole timeout anyway.
    bash(&folder, &format!("rcsim run lost.json {lag} -- {SHOP} waits 2"), 5);
}

#[test]
#[ignore = "slow"]
fn a_failed_check_does_not_hide_behind_a_test_that_gave_up() {
    let report = search(&workplace("test-later"), "", "two_tests", 5);
    assert!(
        findings(&report).iter().any(|it| it.contains("another failed") && it.contains("test_b")),
        "{report}"
    );
}

#[test]
#[ignore = "slow"]
fn a_saved_finding_survives_edits_passes_when_mended_and_needs_its_request() {
    let (folder, moved) = (workplace("test-saved"), workplace("test-saved-elsewhere"));
    let report = bash(&folder, &format!("rcsim test --shard 1/99 --html x.html -- {SHOP} counts"), 1);
    assert_says(
        &report,
        &[
            "INCR b WRONG",
            "counted twice (shop.py:",
            "when the reply is lost after INCR b",
            "cannot run twice",
        ],
    );
    bash(&folder, "grep -q 'counted twice' x.html && grep -q '^repeat: ' x.html", 0);
    let repeat = report.stdout.lines().find_map(|line| line.trim().strip_prefix("repeat: ")).unwrap();
    bash(
        &moved,
        &format!("cp -r {}/rcsim-failures .; sed -i 's/^NODES/print(1); &/' shop.py", folder.display()),
        0,
    );
    for command in [repeat, &format!("rcsim run lost.json -- {SHOP} counts")] {
        assert_says(&bash(&folder, command, 1), &["counted twice"]);
        assert_says(&bash(&moved, &format!("{command} more"), 1), &["counted twice"]);
        bash(&moved, &format!("{command} lenient"), 0);
        bash(&moved, &command.replace("counts", "sets"), 5);
    }
}

#[test]
#[ignore = "slow"]
fn faults_at_requests_are_drawn_by_a_sweep_and_shrink() {
    let folder = workplace("test-drawn");
    let noise = r#"--set 'timeline.+={ "when": { "command": "SET" }, "failover": "it" }'"#;
    bash(&folder, &format!("rcsim shrink lost.json {noise} -o small.json -- {SHOP} counts more"), 0);
    bash(&folder, "grep -q lose-reply small.json && ! grep -q failover small.json", 0);
    bash(&folder, &format!("rcsim explore --out found -- {SHOP} sets"), 1);
    bash(&folder, "grep -rq lose-write found/failures", 0);
}

#[test]
#[ignore = "slow"]
fn a_search_is_split_resumed_and_merged_and_notices_another_program() {
    let folder = workplace("test-parts");
    let whole = search(&folder, "--jobs 2 --write-expected known.txt", "counts", 1);
    search(&folder, "--shard 1/2 --out a --budget 0s", "counts", 6);
    search(&folder, "--shard 1/2 --resume a --jobs 1", "counts", 1);
    bash(&folder, &format!("rcsim test --shard 2/2 --out b -- {SHOP} counts; true"), 0);
    bash(&folder, "rcsim merge a --out half --expect known.txt", 6);
    assert_eq!(object(&bash(&folder, "rcsim merge a b --out all --format json", 1))["runs"], whole["runs"]);
    assert_says(
        &bash(&folder, "rcsim merge all --out all --format junit", 1),
        &["<failure", "counted twice"],
    );
    for (text, code) in
        [("\u{feff}# ours\r\n wrong  result* \r\n", 0), ("wrong result: AssertionError", 1), ("wrong", 2)]
    {
        std::fs::write(folder.join("other.txt"), text).unwrap();
        bash(&folder, "rcsim merge all --out all --expect other.txt", code);
    }
    search(&folder, "--resume all --expect known.txt", "counts", 0);
    for (options, cause) in
        [("--resume all --seed 2", "seed"), ("--out all", "--resume"), ("--html shop.py", "shop.py")]
    {
        assert_says(&bash(&folder, &format!("rcsim test {options} -- {SHOP} counts"), 2), &[cause]);
    }
    assert_says(
        &bash(&folder, &format!("echo >>shop.py; rcsim test --resume all -- {SHOP} counts"), 2),
        &["shop.py differs"],
    );
}

#[test]
#[ignore = "slow"]
fn a_command_that_fails_or_sends_nothing_gets_no_search() {
    let folder = workplace("test-refused");
    for (arguments, cause) in [
        (format!("-- {SHOP} nothing"), "KeyError"),
        ("-- true".to_owned(), "no request"),
        ("--real-time -- false".to_owned(), "fails even without faults"),
        (format!("lost.json -- {SHOP} counts"), "has faults"),
    ] {
        assert_says(&bash(&folder, &format!("rcsim test {arguments}"), 2), &[cause]);
    }
}

/// Only the first fault, because outages take their real time.
#[test]
#[ignore = "slow"]
fn real_time_finds_the_same_and_repeats_it() {
    let folder = workplace("test-real-time");
    bash(&folder, "sed -i '/settimeout/d' shop.py", 0);
    let report = search(&folder, "--real-time --shard 1/99", "counts", 1);
    assert_eq!(findings(&report), ["reply-lost wrong result: counted twice"]);
    let repeat = report["findings"][0]["command"].as_str().unwrap();
    assert_says(&bash(&folder, repeat, 1), &["counted twice"]);
    bash(&folder, &format!("{repeat} lenient"), 0);
    bash(&folder, &repeat.replace("counts", "sets"), 5);
}

#[test]
#[ignore = "slow"]
fn a_program_gets_sigterm_and_a_wrong_clock_at_a_request() {
    let folder = workplace("test-signals");
    let run = |action: &str, application: &str, code| {
        let entry = format!(r#"{{ "when": {{ "command": "GET" }}, {action} }}"#);
        bash(
            &folder,
            &format!("rcsim run lost.json --set 'timeline=[{entry}]' -- {SHOP} {application}"),
            code,
        )
    };
    assert_says(
        &run(r#""clock": { "node": "host-of:it", "jump": "+5s" }"#, "is_impatient", 1),
        &["too slow"],
    );
    run(r#""clock": { "node": "host-of:it", "jump": "-5s" }"#, "is_impatient", 0);
    let stop = r#""stop": "host-of:it", "for": "1s""#;
    assert_says(&run(stop, "moves", 0), &["143"]);
    bash(
        &folder,
        "sed -i 's/^NODES/import signal; signal.signal(15, lambda *_: sys.exit(\"unclean\")); &/' shop.py",
        0,
    );
    assert_says(&run(stop, "moves", 1), &["unclean"]);
}

#[test]
#[ignore = "slow"]
fn branches_and_jobs_change_no_finding() {
    let folder = workplace("test-branches");
    assert_eq!(
        search(&folder, "--jobs 2", "moves", 1),
        search(&folder, "--jobs 1 --no-branches", "moves", 1)
    );
}

/// A branch spins, so the search still has its snapshots when the signal comes.
#[test]
#[ignore = "slow"]
fn a_killed_search_leaves_no_process() {
    let script = format!(
        r#"rcsim test -- sh -c '{SHOP} counts || while :; do :; done' & search=$!
        until set -- $(grep -ls "^PPid:.$search$" /proc/[0-9]*/status); [ $# -ge 3 ]; do kill -0 $search; sleep 0.05; done
        kill -KILL $search
        for child; do timeout 60 sh -c "while grep -qs '^State:.[RS]' $child; do sleep 0.05; done"; done"#
    );
    bash(&workplace("test-killed"), &script, 0);
}
