//! `rcsim test`, and the entries that wait for a request of a program. The programs need `python3`.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::binary::{CommandOutput, bash, empty_folder, object};

pub(crate) const SHOP: &str = "./python -S shop.py";

pub(crate) fn workplace(name: &str) -> PathBuf {
    let folder = empty_folder(name);
    std::fs::write(folder.join("shop.py"), include_str!("../../../../tests/data/shop.py")).unwrap();
    std::fs::write(folder.join("lost.json"), include_str!("../../../../tests/data/lost-reply.json")).unwrap();
    bash(&folder, r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python"#, 0);
    folder
}

#[track_caller]
pub(crate) fn assert_says(ended: &CommandOutput, parts: &[&str]) {
    let text = Vec::from_iter(format!("{} {}", ended.stdout, ended.stderr).split_whitespace()).join(" ");
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in\n{ended:?}"));
}

pub(crate) fn search(folder: &Path, options: &str, application: &str, code: i32) -> Value {
    object(&bash(folder, &format!("rcsim test --format json {options} -- {SHOP} {application}"), code))
}

/// The rule and the ID of each finding, after the fault that stands for it.
pub(crate) fn findings(report: &Value) -> Vec<String> {
    let describe = |it: &Value| {
        assert_eq!(it["repeats"], true, "{it}");
        let fault = &report["runs"][it["run"].as_u64().unwrap() as usize]["faults"][0]["fault"];
        format!("{fault} [{}] {}", it["rule"], it["id"]).replace('"', "").replace("AssertionError: ", "")
    };
    report["findings"].as_array().unwrap().iter().map(describe).collect()
}

/// Each row has an application, its exit code, and the beginning of its first finding.
fn assert_first_findings(folder: &Path, options: &str, rows: &[(&str, i32, &str)]) {
    for (application, code, expected) in rows {
        let found = findings(&search(folder, options, application, *code));
        assert!(found[0].starts_with(expected), "{application}: {found:?}");
    }
}

/// The outcome of the first run with this fault.
fn outcome<'a>(report: &'a Value, fault: &str) -> &'a Value {
    &report["runs"].as_array().unwrap().iter().find(|run| run["faults"][0]["fault"] == fault).unwrap()["outcome"]
}

fn outcome_of_reset<'a>(report: &'a Value, command: &str) -> &'a Value {
    let is_wanted = |it: &Value| it["fault"] == "reset" && it["kind"].as_str().unwrap().starts_with(command);
    &report["runs"].as_array().unwrap().iter().find(|run| is_wanted(&run["faults"][0])).unwrap()["outcome"]
}

/// Each bug is followed by a twin that has been corrected, or that has a lesser flaw.
#[test]
#[ignore = "slow"]
fn harm_in_the_record_is_a_finding_even_if_the_program_passes() {
    let rows = [
        ("counts", 1, "reply-lost [ran-twice-failed] wrong result: counted twice (INCR b)"),
        ("counts lenient", 5, "reply-lost [ran-twice] review: INCR b ran twice"),
        ("expires_in_two_steps", 1, "reply-lost [ttl-lost] wrong result: b is left without its TTL"),
        ("expires_in_two_steps always", 5, "reply-lost [ran-twice] review: INCR b ran twice"),
        ("updates_a_session", 1, "app-paused-before [ttl-lost] wrong result: b is left without its TTL"),
        ("caches", 5, "write-lost [lost-write] depends on a write that Redis may lose: not cached"),
        ("beats fragile", 1, "reply-lost [not-resumed] never recovers: SET b does not resume"),
        (
            "stays_on_one_node",
            1,
            "slot-half-moved [not-followed] wrong result: ASK is not followed up for SET",
        ),
        ("never_recovers", 1, "node-gone [never-ends] never recovers: node dies (GET b)"),
        ("gives_up", 0, "node-replaced [gave-up] gave up while a node was down"),
    ];
    let folder = workplace("test-harm");
    assert_first_findings(&folder, "", &rows);
    // This twin ends too soon after a failover with the default node timeout.
    let twin = ("beats", 0, "host-silent [silent-host] advice: the client keeps waiting for a silent host");
    assert_first_findings(&folder, "--set cluster-node-timeout=2s", &[twin]);
}

#[test]
#[ignore = "slow"]
fn a_failure_is_a_wrong_result_only_if_there_was_nothing_to_cope_with() {
    let rows = [
        ("moves", 1, "app-killed [nothing-to-cope] wrong result: the job is half done"),
        ("swallows", 5, "reply-lost [failed-check] review: nothing was saved"),
        ("waits_for_a_worker fragile", 5, "write-lost [went-on] review: not yet"),
        ("sends_a_code binary ignoring", 5, "reply-lost [after-retry] review: no code"),
        ("is_impatient", 5, "node-dies [timing] depends on timing: too slow"),
        ("is_impatient loudly", 5, "node-dies [timing] depends on timing: timed out"),
        ("limits_by_clock counting", 1, "reply-lost [ran-twice-failed] wrong result: wrong count"),
    ];
    assert_first_findings(&workplace("test-outcomes"), "", &rows);
}

#[test]
#[ignore = "slow"]
fn the_faults_that_people_report_are_tried_or_listed() {
    let folder = workplace("test-reported-faults");
    for (application, code, expected) in [
        ("stays_on_one_node", 1, "memory-full [gave-up] gave up on OOM"),
        (
            "stays_on_one_node",
            1,
            "host-silent [silent-host] advice: the client keeps waiting for a silent host",
        ),
        ("remembers_addresses numbers", 0, "new-addresses [old-addresses] advice: the client does not find"),
        ("reads_a_replica", 1, "replica-loading [gave-up] gave up on LOADING"),
        ("reads_a_replica", 1, "[replica-behind] depends on a replica that may be behind: stale"),
    ] {
        let found = findings(&search(&folder, "", application, code));
        assert!(found.iter().any(|it| it.contains(expected)), "{application}: {found:?}");
    }
    let report = search(&folder, "--set cluster-node-timeout=2s", "remembers_addresses", 0);
    assert_eq!([outcome(&report, "new-addresses"), outcome(&report, "host-silent")], ["passed", "passed"]);
    assert_eq!(outcome(&search(&folder, "", "listens", 5), "message-missed"), "depends");
    let options = r#"--port 7000 --set "cluster.settings.requirepass=it's me" --budget 0s"#;
    bash(&folder, r#"sed -i 's/^NODES = .*/NODES = ["127.0.0.1:7000"] * 3/' shop.py"#, 0);
    let not_tried = search(&folder, options, "sets login", 6)["not_tried"].to_string();
    for part in ["full memory with a password", "new addresses for nodes at fixed ones"] {
        assert!(not_tried.contains(part), "{not_tried}");
    }
}

#[test]
#[ignore = "slow"]
fn an_expiry_is_seen_with_any_key_and_through_a_listing() {
    let folder = workplace("test-keys");
    for application in ["sends_a_code binary", "sends_a_code long"] {
        assert_eq!(outcome_of_reset(&search(&folder, "", application, 5), "GET"), "depends", "{application}");
    }
    let found = findings(&search(&folder, "", "logs_out", 1));
    assert!(found.iter().any(|it| it.contains("[expired-key]")), "{found:?}");
}

#[test]
#[ignore = "slow"]
fn a_pause_outlasts_the_shorter_ttl_of_a_script() {
    let report = search(&workplace("test-two-ttls"), "", "locks", 5);
    let found = findings(&report);
    assert!(
        found.iter().any(
            |it| it.starts_with("app-paused [expired-key] depends on a key that may expire: two holders")
        ),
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
        assert!(findings(&report).iter().any(|it| it.contains("on timing: wrong count")), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_hang_is_found_after_a_restart_and_is_one_finding_with_a_second_fault() {
    let found = findings(&search(&workplace("test-hangs"), "", "locks_in_two_steps", 1));
    assert_eq!(
        found,
        [
            "reply-lost [never-ends] never recovers: reply lost (SETNX b)",
            "app-killed [never-ends] never recovers: app killed (SETNX b)"
        ]
    );
}

#[test]
#[ignore = "slow"]
fn a_long_program_is_killed_too_and_gets_the_time_to_start_again() {
    let folder = workplace("test-long");
    let report = search(&folder, "", "migrates_slowly 350", 1);
    let bugs = Vec::from_iter(findings(&report).into_iter().filter(|it| !it.contains("depends")));
    assert_eq!(bugs, ["app-killed [nothing-to-cope] wrong result: the job is half done (SET {b}:taken)"]);
    assert!(report["not_tried"].to_string().contains("faults at DBSIZE"), "{report}");
    let longer = bash(&folder, &format!("rcsim test -- {SHOP} migrates_slowly 400"), 2);
    assert_says(&longer, &["still runs after 360s", "--set until=3600s"]);
}

#[test]
#[ignore = "needs server binaries"]
fn a_binary_is_judged_by_the_same_rules_as_far_as_it_shows_their_facts() {
    let folder = workplace("test-binary-ttls");
    let server = r#"--server "${RCSIM_BINARIES%%:*}""#;
    for application in ["hides_its_ttl script", "hides_its_ttl refused"] {
        let report = search(&folder, server, application, 5);
        assert_eq!(outcome_of_reset(&report, "GET"), "depends", "{application}");
        assert_eq!(outcome(&report, "app-paused"), "depends", "{application}");
        assert_eq!(outcome(&report, "memory-full"), "passed", "{application}");
        let runs = report["runs"].as_array().unwrap().iter();
        assert_eq!(runs.filter(|it| it["faults"][0]["fault"] == "write-lost").count(), 1, "{application}");
    }
    let first_fault = format!("{server} --shard 1/99");
    assert_first_findings(
        &folder,
        &first_fault,
        &[("counts", 1, "reply-lost [ran-twice-failed] wrong result: counted twice")],
    );
    let report = search(&folder, &first_fault, "expires_in_two_steps", 0);
    assert!(report["not_judged"].to_string().contains("keys that lose their TTL"), "{report}");
}

#[test]
#[ignore = "slow"]
fn the_fields_of_a_hash_expire_like_keys() {
    let folder = workplace("test-field-ttls");
    let report = search(&folder, "--set cluster.version=valkey-9.1", "hides_its_ttl fields", 5);
    assert_eq!(outcome_of_reset(&report, "HGET"), "depends");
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
    let folder = workplace("test-later");
    std::fs::write(folder.join("known.txt"), "gave up*").unwrap();
    let report = search(&folder, "--expect known.txt", "two_tests", 5);
    assert!(findings(&report).iter().any(|it| it.contains("review: test_b")), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_saved_finding_survives_edits_and_needs_its_request() {
    let folder = workplace("test-saved");
    let moved = workplace("test-saved-elsewhere");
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
        bash(&moved, &command.replace("counts", "sets"), 5);
    }
    bash(&moved, &format!("rcsim run lost.json -- {SHOP} counts lenient"), 0);
    assert_says(&bash(&moved, &format!("{repeat} lenient"), 5), &["review: INCR b ran twice"]);
}

#[test]
#[ignore = "slow"]
fn the_repeat_of_each_finding_has_its_outcome_and_passes_once_the_bug_is_fixed() {
    let folder = workplace("test-repeats");
    for (application, code) in
        [("stays_on_one_node", 1), ("reads_a_replica", 1), ("remembers_addresses numbers", 0)]
    {
        for finding in search(&folder, "", application, code)["findings"].as_array().unwrap() {
            let command =
                finding["command"].as_str().unwrap().replace("rcsim test", "rcsim test --format json");
            let code = match finding["outcome"].as_str().unwrap() {
                "wrong-result" => 1,
                "gave-up" | "advice" => 0,
                _ => 5,
            };
            let again = object(&bash(&folder, &command, code));
            assert_eq!(again["findings"][0]["id"], finding["id"]);
        }
    }
    let report = search(&folder, "--shard 1/99", "beats fragile", 1);
    let repeat = report["findings"][0]["command"].as_str().unwrap();
    assert_says(&bash(&folder, repeat, 1), &["never recovers: SET b does not resume", "there is a bug"]);
    assert_says(&bash(&folder, &repeat.replace(" fragile", ""), 0), &["passed without harm"]);
}

#[test]
#[ignore = "slow"]
fn resuming_a_search_of_an_earlier_version_moves_its_results_aside() {
    let folder = workplace("test-earlier");
    let stored = include_str!("../../../../tests/compatibility/0.5/search/test-runs.jsonl");
    // Each release adds options of its own to the user's command.
    let stored = stored.replacen(r#""--","python3","#, r#""--","python3","-u","#, 1);
    std::fs::create_dir_all(folder.join("old/failures")).unwrap();
    std::fs::write(folder.join("old/test-runs.jsonl"), &stored).unwrap();
    let resume = "PATH=$PWD:$PATH rcsim test --resume old -- python3 -S shop.py";
    bash(&folder, "ln -s python python3", 0);
    assert_says(&bash(&folder, &format!("{resume} sets"), 2), &["the command differs"]);
    assert_says(
        &bash(&folder, &format!("{resume} counts"), 1),
        &["rcsim 0.5.0 began this search", "evidence:"],
    );
    assert_eq!(std::fs::read_to_string(folder.join("old/rcsim-0.5.0/test-runs.jsonl")).unwrap(), stored);
    assert_says(&bash(&folder, "rcsim merge old/rcsim-0.5.0 --out merged", 1), &["counted twice"]);
    assert!(!bash(&folder, &format!("{resume} counts"), 1).stderr.contains("began this search"));
}

#[test]
#[ignore = "slow"]
fn the_cluster_is_a_current_one_unless_an_earlier_release_wrote_the_accepted_findings() {
    let folder = workplace("test-default-cluster");
    let stored = include_str!("../../../../tests/compatibility/0.5/search/accepted.txt");
    std::fs::write(folder.join("old.txt"), stored).unwrap();
    for (options, code, version, timeout) in [
        ("--write-expected new.txt", 1, "redis-8 (assumed)", "15s"),
        ("--expect new.txt", 0, "redis-8 (assumed)", "15s"),
        ("--expect old.txt", 0, "redis-7.0", "2s"),
        ("--set cluster.version=valkey-9.1 --set cluster-node-timeout=5s", 1, "valkey-9.1", "5s"),
    ] {
        let report = search(&folder, &format!("--shard 1/99 {options}"), "counts", code);
        let expected = format!("cluster: {version}, 3 masters and 3 replicas, node timeout {timeout}");
        assert!(report["conditions"][0].as_str().unwrap().starts_with(&expected), "{options}: {report}");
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
    bash(&folder, &format!("rcsim test --shard 2/2 --out b -- {SHOP} counts"), 1);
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
        (
            format!(r#"lost.json --set 'timeline.+={{ "at": "1s", "crash": "n1" }}' -- {SHOP} counts"#),
            "has faults",
        ),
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
    assert_eq!(findings(&report), ["reply-lost [ran-twice-failed] wrong result: counted twice (INCR b)"]);
    let repeat = report["findings"][0]["command"].as_str().unwrap();
    assert_says(&bash(&folder, repeat, 1), &["counted twice"]);
    assert_says(&bash(&folder, &format!("{repeat} lenient"), 5), &["review: INCR b ran twice"]);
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
