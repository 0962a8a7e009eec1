//! `rcsim explain` without options begins with the worst thing that happened, and its fault or setting.

use std::io::Write;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::binary::{self, run_text};

const RESHARD: &str = "--cluster reshard n1:6379 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 300 --cluster-yes";

/// Ten seconds of a cluster with a node timeout of 1 s.
fn scenario(mut settings: Value, timeline: Value) -> Value {
    settings["cluster-node-timeout"] = json!("1s");
    let mut scenario =
        json!({ "name": "x", "cluster": { "settings": settings }, "until": "10s", "end": "until" });
    scenario["timeline"] = timeline;
    scenario
}

fn with_client(mut scenario: Value, profile: &str) -> Value {
    scenario["clients"] = json!([{ "name": "app", "profile": profile, "rate": "40/s", "reads": "0%", "keys": 2000, "concurrency": 50 }]);
    scenario
}

fn command(node: &str, line: &str) -> Value {
    json!({ "at": "2s", "command": { "node": node, "argv": line.split(' ').collect::<Vec<_>>() } })
}

/// Requires these texts, in this order, in the first paragraph on the screen.
#[track_caller]
fn assert_begins_with(scenario: &Value, options: &[&str], texts: &[&str]) {
    let mut explain = binary::command(&[&["explain", "-"], options].concat());
    explain.env("COLUMNS", "100").stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = explain.spawn().expect("rcsim starts");
    write!(child.stdin.take().expect("a pipe"), "{scenario}").expect("rcsim reads the scenario");
    let answer = String::from_utf8(child.wait_with_output().expect("rcsim ends").stdout).expect("text");
    let head =
        answer.lines().take_while(|line| !line.is_empty()).map(str::trim).collect::<Vec<_>>().join(" ");
    let mut rest = head.as_str();
    for text in texts {
        (_, rest) = rest.split_once(text).unwrap_or_else(|| panic!("no {text:?} in\n{answer}"));
    }
}

/// Requires some texts anywhere in the answer, and forbids others.
#[track_caller]
fn assert_says(scenario: &Value, options: &[&str], texts: &[&str], never: &[&str]) {
    let ended = binary::rcsim_reading(&scenario.to_string(), &[&["explain", "-"], options].concat());
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let answer = ended.stdout;
    let words = answer.split_whitespace().collect::<Vec<_>>().join(" ");
    texts.iter().for_each(|text| assert!(words.contains(text), "no {text:?} in\n{answer}"));
    never.iter().for_each(|text| assert!(!words.contains(text), "{text:?} in\n{answer}"));
}

/// The first partition ends at 22 s, and the second one, which blocks the election, goes on.
#[test]
fn a_partition_whose_repetitions_overlap_is_the_cause_until_the_last_one_ends() {
    let timeline = json!([
        { "id": "split", "from": "2s", "every": "18s", "times": 2, "partition": [["n4"], ["n2"]], "for": "20s" },
        { "at": "25s", "crash": "n1" },
    ]);
    let mut overlap = scenario(json!({}), timeline);
    overlap["expect"] = json!([{ "eventually": "cluster-ok", "within": "5s", "of": "crash" }]);
    overlap["until"] = json!("35s");
    let cause = run_text(&overlap.to_string(), &[]).row("cause");
    assert!(cause.contains("between [n4] and [n2] at T+20.000s [split: for 20s]"), "{cause}");
}

/// Each shard has 1 GB in a thousand keys.
fn with_data(mut scenario: Value, until: &str) -> Value {
    (scenario["data"], scenario["until"]) = (json!({ "bytes": "1GB", "keys": 1000 }), json!(until));
    scenario
}

#[track_caller]
fn assert_closes_with(scenario: &Value, label: &str, text: &str) {
    let row = run_text(&scenario.to_string(), &["-q"]).row(label);
    assert!(row.contains(text), "{row}");
}

#[test]
fn an_outage_has_its_fault_and_what_the_failover_lacked() {
    for (nodes, texts) in [
        (json!("n1"), ["[crash-1]", "(cluster-node-timeout 1s); n4 took over"]),
        (json!(["n1", "n2"]), ["to the end", "could reach 1 of the 3 masters"]),
        (json!(["n1", "n4"]), ["n1 n4 are killed", "n1 was down"]),
    ] {
        assert_begins_with(&scenario(json!({}), json!([{ "at": "1s", "crash": nodes }])), &[], &texts);
    }
}

#[test]
fn a_stale_replica_has_the_reason_for_its_missing_link() {
    let password = json!({ "at": "500ms", "cli": "-h n1 CONFIG SET requirepass secret" });
    let timeline =
        json!([password, { "at": "1s", "crash": "n4", "for": "1s" }, { "at": "3s", "crash": "n1" }]);
    let texts = ["[crash-1]", "[crash-2]", "n4 cannot start an election", "the master refused to sync"];
    assert_begins_with(&scenario(json!({}), timeline), &[], &texts);
}

#[test]
#[ignore = "slow"]
fn split_votes_explain_a_long_outage() {
    let mut split = scenario(json!({}), json!([{ "at": "1s", "crash": "minority" }]));
    (split["cluster"]["masters"], split["network"]) = (json!(11), json!({ "latency": "40ms" }));
    assert_begins_with(
        &split,
        &["--set", "version=redis-7.0"],
        &["are killed", "has already voted in epoch", "took over"],
    );
}

#[test]
fn refused_writes_have_their_setting_or_fault() {
    let alone = scenario(json!({ "min-replicas-to-write": 1 }), json!([{ "at": "2s", "crash": "n1" }]));
    assert_begins_with(&alone, &[], &["without writes", "n1 is killed", "n4", "NOREPLICAS"]);
    let full = scenario(
        json!({ "appendonly": "yes" }),
        json!([{ "at": "2s", "disk": { "node": "n1", "full": true } }]),
    );
    assert_begins_with(&with_client(full, "plain"), &[], &["without writes", "full true", "MISCONF"]);
}

#[test]
fn a_pause_and_evictions_have_their_command() {
    let paused = scenario(json!({}), json!([command("masters", "CLIENT PAUSE 5000 ALL")]));
    assert_begins_with(&paused, &[], &["all slots were down for 5", "CLIENT PAUSE 5000 ALL"]);
    let small = scenario(
        json!({ "maxmemory-policy": "allkeys-lru" }),
        json!([
            command("n1", "CONFIG SET maxmemory 1"),
            { "at": "3s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "maxmemory", "0"] } }
        ]),
    );
    assert_begins_with(
        &with_client(small, "plain"),
        &[],
        &["n1 evicted", "CONFIG SET maxmemory 1", "allkeys-lru"],
    );
}

#[test]
fn a_loop_of_restarts_has_its_probe() {
    let timeline = json!([command("n4", "SAVE"), { "at": "3s", "crash": "n4", "for": "1s" }]);
    let mut looping = with_client(scenario(json!({}), timeline), "plain");
    looping["cluster"]["liveness-probe"] = json!({ "every": "1s", "failures": 2, "grace": "100ms" });
    looping["process"] = json!({ "load-per-key": "1s" });
    let cause = "the liveness probe restarted n4 before it had loaded";
    assert_begins_with(&looping, &[], &["n4 was stopped 2 times", "[crash-1]", cause]);
    assert_closes_with(&looping, "loop", cause);
}

#[test]
fn a_loop_of_syncs_has_its_limit_and_repeated_faults_are_no_loop() {
    let looping = scenario(json!({ "repl-timeout": 2 }), json!([]));
    assert_begins_with(
        &looping,
        &[],
        &["had to sync again", "it needs no fault", "longer than repl-timeout"],
    );
    assert_closes_with(&looping, "loop", "repl-timeout");
    let cut = |at: &str| json!({ "at": at, "partition": [["n1"], ["n4"]], "for": "4s" });
    let mut twice =
        scenario(json!({ "repl-timeout": 2, "repl-ping-replica-period": 1 }), json!([cut("1s"), cut("8s")]));
    twice["until"] = json!("15s");
    assert_begins_with(&twice, &[], &["n4 lost its replication link", "[partition-1"]);
}

#[test]
#[ignore = "slow"]
fn a_master_that_waits_in_migrate_has_its_target() {
    let timeline = json!([{ "at": "3s", "cli": RESHARD }, { "when": { "event": "key-arrived" }, "pause": "n2", "for": "5s" }]);
    let mut stalled = with_client(scenario(json!({}), timeline), "plain");
    stalled["cluster"]["masters"] = json!(5);
    let texts = ["n2 is paused", "in MIGRATE, waiting for n2"];
    assert_begins_with(&stalled, &[], &texts);
    assert_closes_with(&stalled, "blocked", texts[1]);
}

#[test]
fn many_short_blocks_explain_timeouts() {
    let timeline = json!([{ "at": "1s", "cli": RESHARD.replace("300", "8") }]);
    let mut slow = with_client(scenario(json!({}), timeline), "valkey-glide");
    (slow["disk"], slow["cluster"]) = (json!({ "fsync": "300ms" }), json!({}));
    assert_begins_with(&slow, &[], &["of app", "--cluster reshard", "fsync of nodes.conf"]);
    assert_closes_with(&slow, "blocked", "fsync of nodes.conf");
}

#[test]
fn a_client_that_outlasts_the_outage_has_its_profile() {
    let crash = scenario(json!({}), json!([{ "at": "1s", "crash": "n1" }]));
    assert_begins_with(
        &with_client(crash.clone(), "lettuce@6"),
        &[],
        &["after the cluster had recovered", "lettuce@6", "slot map"],
    );
    assert_begins_with(&with_client(crash, "plain"), &[], &["slots 0-5460 were down"]);
}

#[test]
fn stale_reads_have_the_fault_of_the_replication_link() {
    let mut cut = scenario(json!({}), json!([{ "at": "1s", "partition": [["n1"], ["n4"]], "for": "5s" }]));
    cut["clients"] = json!([{ "name": "app", "rate": "40/s", "keys": 10, "reads-from": "replica" }]);
    assert_begins_with(&cut, &[], &["stale data", "between [n1] and [n4]", "reads from replicas"]);
}

#[test]
fn a_loss_has_its_fault_and_the_persistence_settings() {
    let quick = scenario(json!({ "save": "" }), json!([{ "at": "2s", "crash": "n1", "for": "100ms" }]));
    let texts = ["were lost", "n1 is killed", "came back empty (appendonly no)", "its replica n4"];
    assert_begins_with(&with_client(quick, "plain"), &[], &texts);
}

#[test]
fn a_failed_operation_has_its_obstacle() {
    let timeline =
        json!([{ "at": "1s", "cli": RESHARD }, { "when": { "event": "slot-opened" }, "crash": "cli" }]);
    assert_begins_with(
        &scenario(json!({}), timeline),
        &[],
        &["reshard", "cli is killed", "[crash-1]", "slot 0 is still open"],
    );
    let timeline = json!([{ "at": "1s", "crash": "n4", "for": "100ms" }, command("n4", "CLUSTER FAILOVER")]);
    let unsynced = scenario(json!({ "repl-diskless-sync-delay": 20 }), timeline);
    assert_begins_with(
        &unsynced,
        &[],
        &["failover of n4 timed out", "[crash-1]", "without any one of them, in none"],
    );
}

#[test]
fn a_node_that_never_rejoins_is_worse_than_its_failover() {
    let timeline = json!([{ "at": "1s", "crash": "n2" }, { "at": "6s", "restart": "n2", "disk": "empty" }]);
    assert_begins_with(
        &scenario(json!({}), timeline),
        &[],
        &["n2 is in no cluster", "disk empty", "no nodes.conf"],
    );
}

#[test]
fn a_script_that_flushes_is_the_cause_of_the_loss() {
    let script = "for node in n1 n2 n3; do redis-cli -h $node cluster info >/dev/null; redis-cli -h $node flushall; done";
    let flush = with_client(scenario(json!({}), json!([{ "at": "2s", "sh": script }])), "plain");
    assert_begins_with(&flush, &[], &["writes were lost", "[sh-1]", "(deleted)"]);
}

#[test]
fn a_reshard_to_a_node_that_has_just_joined_needs_no_fault() {
    let script = format!(
        "redis-cli --cluster add-node e1:6379 n1:6379; sleep 2; redis-cli {}",
        RESHARD
            .replace("{id-of:n1}", "$(redis-cli -h n1 cluster myid)")
            .replace("{id-of:n2}", "$(redis-cli -h e1 cluster myid)")
    );
    let mut early = scenario(json!({}), json!([command("n1", "SET {06S} 1"), { "at": "3s", "sh": script }]));
    early["cluster"] = json!({ "extra": 1 });
    assert_begins_with(&early, &[], &["exited with 1", "it needs no fault", "CLUSTERDOWN"]);
}

#[test]
#[ignore = "slow"]
fn a_client_that_misses_a_moved_node_has_that_restart() {
    let timeline = json!([{ "at": "10s", "stop": "n1" }, { "at": "12s", "restart": "n1", "address": "new" }]);
    let moved = json!({
        "name": "x", "cluster": { "settings": { "cluster-node-timeout": "5s", "appendonly": "yes" } },
        "clients": [{ "name": "app", "rate": "20/s", "profile": "go-redis@9.23" }], "timeline": timeline, "until": "30s",
    });
    assert_begins_with(&moved, &[], &["address new", "profile go-redis@9.23", "connection refused"]);
}

#[test]
#[ignore = "slow"]
fn a_weakness_has_the_partition_that_reordered_the_news() {
    let others = ["n2", "n3", "n4", "n5", "n6", "n8", "n9"];
    let late = json!({
        "name": "x", "cluster": { "replicas": 2, "version": "redis-7.4", "settings": { "cluster-node-timeout": "5s" } },
        "clients": [{ "name": "app", "rate": "20/s" }],
        "timeline": [
            { "at": "9900ms", "partition": [["n7"], others], "for": "2500ms" },
            { "at": "10s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } },
        ],
    });
    assert_says(
        &late,
        &[],
        &[
            "cause: the network is partitioned between [n7]",
            "CLUSTER FAILOVER",
            "W-X-5",
            "without any one of them, in none",
        ],
        &[],
    );
}

#[test]
fn a_cause_leaves_out_the_password_of_its_command() {
    let timeline = json!([command("n1", "CONFIG SET masterauth s3cret min-replicas-to-write 3")]);
    assert_begins_with(&scenario(json!({}), timeline), &[], &["masterauth password-1 min-replicas-to-write"]);
}

#[test]
fn the_repair_of_a_killed_reshard_does_not_promise_to_finish_it() {
    let timeline =
        json!([{ "at": "1s", "cli": RESHARD }, { "when": { "event": "slot-opened" }, "crash": "cli" }]);
    let report = run_text(&with_client(scenario(json!({}), timeline), "plain").to_string(), &["-q"]).stdout;
    assert!(report.contains("--cluster fix") && report.contains("does not continue a reshard"), "{report}");
}

#[test]
#[ignore = "slow"]
fn reruns_tell_causes_from_entries_that_only_coincide() {
    let timeline = json!([
        command("n4", "CONFIG SET cluster-replica-no-failover yes"),
        command("n3", "PING"),
        { "at": "3s", "crash": "n1" },
    ]);
    let banned = scenario(json!({}), timeline);
    assert_says(
        &banned,
        &[],
        &["[command-1]; n1 is killed", "without any one of them, in none"],
        &["command-2"],
    );
    assert_says(&banned, &["--reruns", "1"], &["not tested: the cause is not known"], &["cause:"]);
    assert_says(&banned, &["--reruns", "0"], &["how: "], &["cause:", "tested"]);
    assert_says(&banned, &["--format", "json"], &[r#"{"without":["command-1"],"harm":"gone"}"#], &[]);
}

#[test]
#[ignore = "slow"]
fn a_harm_may_need_no_single_entry_or_none_at_all() {
    let pause = command("n1", "CLIENT PAUSE 5000 ALL");
    let twice = scenario(json!({}), json!([pause, pause, command("n2", "PING")]));
    assert_says(&twice, &[], &["second way:", "[command-1]", "[command-2]"], &["PING"]);
    let slow = json!([{ "at": "1s", "network": { "between": ["n1", "n4"], "latency": "1ms" }, "for": "8s" }]);
    let looping = scenario(json!({ "repl-timeout": 2 }), slow);
    assert_says(&looping, &[], &["it needs no fault", "repl-timeout"], &["degraded"]);
}

#[test]
#[ignore = "slow"]
fn a_fault_of_the_nemesis_is_left_out_with_its_restart() {
    let mut random = scenario(json!({}), json!([]));
    random["nemesis"] = json!({ "from": "1s", "to": "5s", "nodes": "n1", "faults": { "crash": 1 } });
    assert_says(
        &random,
        &["--format", "json"],
        &[r#"["nemesis-1-crash","nemesis-1-restart"],"harm":"gone""#],
        &[],
    );
}

#[test]
#[ignore = "slow"]
fn lost_keys_come_first_with_the_master_that_lacked_them() {
    let wiped = scenario(json!({ "save": "" }), json!([{ "at": "2s", "crash": "n1", "for": "100ms" }]));
    assert_begins_with(&with_data(wiped, "10s"), &[], &["1,000 keys (1GB)", "n1 came back empty"]);
    let add = "--cluster add-node e1:6379 n1:6379 --cluster-slave --cluster-master-id {id-of:n1}";
    let timeline = json!([{ "at": "1s", "cli": add }, { "at": "10s", "crash": "n1" }]);
    let mut new = with_data(scenario(json!({ "cluster-replica-validity-factor": 0 }), timeline), "15s");
    (new["cluster"]["replicas"], new["cluster"]["extra"]) = (json!(0), json!(1));
    assert_says(
        &new,
        &[],
        &["why 1,000 keys", "[cli-1]; n1 is killed", "e1 took over from n1"],
        &["another"],
    );
}

#[test]
#[ignore = "slow"]
fn a_rollout_has_its_last_save_and_the_sync_that_it_did_not_wait_for() {
    let rollout = |nodes| json!([{ "at": "1s", "rollout": nodes, "grace": "4s", "away": "9s", "min-ready": "18s", "ready": "started" }]);
    let saving = with_data(scenario(json!({}), rollout(json!(["n1"]))), "35s");
    assert_says(&saving, &[], &["[rollout-1-n1-stop]", "final save of a shutdown"], &["living master"]);
    let mut hasty =
        with_client(with_data(scenario(json!({ "save": "" }), rollout(json!(["n4", "n1"]))), "70s"), "plain");
    hasty["data"]["rates"] = json!({ "load": "100MB/s" });
    let texts = ["[rollout-1-n4-stop]", "[rollout-1-n1-stop]", "n4 took over from n1"];
    assert_says(&hasty, &[], &texts, &["copied its data"]);
}

#[test]
#[ignore = "slow"]
fn a_reshard_has_its_big_key_and_its_evictions() {
    let timeline = json!([{ "at": "1s", "cli": format!("{RESHARD} --cluster-timeout 500") }]);
    let mut big = with_data(scenario(json!({}), timeline), "10s");
    big["cluster"] = json!({});
    let mut full = big.clone();
    big["data"]["big-keys"] = json!([{ "slot": 3, "bytes": "200MB", "elements": 2_000_000 }]);
    assert_begins_with(&big, &[], &["IOERR", "200MB key of slot 3"]);
    full["cluster"] = json!({ "settings": { "maxmemory": "970mb", "maxmemory-policy": "allkeys-lru" } });
    assert_begins_with(&full, &[], &["n2 evicted", "--cluster reshard", "allkeys-lru"]);
}

#[test]
#[ignore = "slow"]
fn a_full_sync_is_told_as_unfinished_or_as_a_loop() {
    let crash = |node| json!([{ "at": "1s", "crash": node, "for": "4s" }]);
    let mut long = with_data(scenario(json!({ "save": "" }), crash("n1")), "45s");
    long["data"]["rates"] = json!({ "load": "10MB/s" });
    long["end"] = json!("until");
    assert_says(&long, &[], &["why slots 0-5460 were down", "n1 has not finished its full sync"], &[]);
    let limit = json!({ "save": "", "client-output-buffer-limit": "replica 1mb 0 0" });
    let mut looping = with_data(scenario(limit, crash("n4")), "40s");
    looping["data"]["writes"] = json!("500kB/s");
    assert_says(
        &looping,
        &[],
        &["(L13)", "cause: n4 is killed", "client-output-buffer-limit"],
        &["cause unknown"],
    );
}

#[test]
#[ignore = "slow"]
fn a_fault_that_only_prolongs_the_run_is_no_cause() {
    let timeline = json!([
        { "at": "1s", "pause": "n6" },
        { "at": "3s", "partition": [["n1"], ["n4"]], "for": "2s" },
        { "at": "4900ms", "crash": "n1" },
    ]);
    let mut scenario = scenario(json!({ "appendonly": "yes" }), timeline);
    scenario["cluster"]["settings"]["cluster-node-timeout"] = json!("2s");
    (scenario["clients"], scenario["until"]) = (json!([{ "name": "c", "rate": "20/s" }]), json!("6s"));
    assert_says(&scenario, &["-q"], &["[partition-1: for 2s]; n1 is killed"], &["pause-1"]);
}

#[test]
#[ignore = "slow"]
fn a_script_that_creates_the_cluster_again_is_a_suspect_and_the_restart_before_it_is_no_cause() {
    let script = "for n in 1 2 3 4 5 6; do redis-cli -h n$n flushall; redis-cli -h n$n cluster reset; done; \
                  redis-cli --cluster create n1:6379 n2:6379 n3:6379 --cluster-yes";
    let timeline = json!([
        { "at": "2s", "stop": "all" },
        { "at": "4s", "restart": "all", "address": "new" },
        { "at": "7s", "sh": script },
    ]);
    let scenario = with_client(scenario(json!({ "appendonly": "yes" }), timeline), "plain");
    assert_says(&scenario, &["-q", "--lost-writes"], &["[sh-1]", "without it, in none"], &["[stop-1]"]);
}

#[test]
#[ignore = "slow"]
fn writes_after_a_failover_are_told_after_it() {
    let scenario =
        with_client(scenario(json!({}), json!([{ "at": "2s", "pause": "n1", "for": "5s" }])), "ioredis");
    assert_says(
        &scenario,
        &["-q", "--lost-writes"],
        &["n4 replaced n1 at", "(last-words); they were acknowledged"],
        &["cluster-node-timeout 1s, min"],
    );
}
