//! Exit code 0 is earned: what the scenario asks for was tested, it held, and nothing unexpected is left broken. Each scenario
//! that must not pass has a twin that does.

use serde_json::{Value, json};

use crate::binary::{CommandOutput, object, rcsim_reading, run_text};

/// A scenario with a node timeout of 2 s, whose clients stop after 30 s.
fn scenario(timeline: Value, expect: Value) -> Value {
    let cluster = json!({ "settings": { "cluster-node-timeout": "2s" } });
    json!({ "name": "x", "cluster": cluster, "timeline": timeline, "expect": expect, "until": "30s" })
}

/// Runs a scenario with these options, and checks the exit code.
#[track_caller]
fn ends_with(code: i32, scenario: &Value, options: &[&str]) -> CommandOutput {
    let ended = run_text(&scenario.to_string(), &[&["-q"], options].concat());
    assert_eq!(ended.code, code, "{}{}", ended.stdout, ended.stderr);
    ended
}

#[track_caller]
fn sweep_ends_with(code: i32, scenario: &Value, options: &[&str]) -> CommandOutput {
    let ended = rcsim_reading(&scenario.to_string(), &[&["explore", "-"], options].concat());
    assert_eq!(ended.code, code, "{}{}", ended.stdout, ended.stderr);
    ended
}

const WRITER: &str = r#"clients=[{ "name": "app", "rate": "20/s", "concurrency": 200 }]"#;

#[test]
fn a_limit_on_lost_writes_needs_a_write() {
    let pause = json!([{ "at": "2s", "pause": "n4", "for": "1s" }]);
    let limited = scenario(pause, json!([{ "lost-acknowledged-writes": 0 }]));
    let result = |code, options: &[&str]| {
        object(&ends_with(code, &limited, &[&["--format", "json"], options].concat()))["expectations"][0]
            .clone()
    };
    assert_eq!(result(5, &[])["outcome"], "nothing-to-check");
    assert_eq!(
        result(5, &["--set", WRITER, "--set", "clients.app.reads=100%"])["outcome"],
        "nothing-to-check"
    );
    assert_eq!(result(0, &["--set", WRITER])["outcome"], "met");
}

#[test]
fn an_operation_with_a_wrong_command_line_has_tested_nothing() {
    let reshard = |from: &str, to: &str| {
        let line = format!(
            "--cluster reshard n1:6379 --cluster-from {from} --cluster-to {to} --cluster-slots 2 --cluster-yes"
        );
        scenario(json!([{ "at": "1s", "cli": line }]), json!([{ "state": "slots-covered" }]))
    };
    assert!(ends_with(5, &reshard("n1", "n2"), &[]).stdout.contains("(cli-1) exited"));
    ends_with(0, &reshard("{id-of:n1}", "{id-of:n2}"), &[]);
    let mut intended = reshard("n1", "n2");
    intended["timeline"][0]["exit"] = json!(1);
    ends_with(0, &intended, &[]);
}

#[test]
#[ignore = "slow"]
fn a_replica_that_its_master_keeps_refusing_does_not_pass() {
    let restart = json!([{ "at": "1s", "stop": "n4", "for": "1s" }]);
    let password = ["--set", "requirepass=pw", "--set", "until=5s"];
    let plain = scenario(restart, json!([]));
    assert!(ends_with(3, &plain, &password).stdout.contains("still refuses it with `NOAUTH"));
    ends_with(0, &plain, &[&password[..], &["--set", "masterauth=pw"]].concat());
}

#[test]
#[ignore = "slow"]
fn a_drill_does_not_expect_all_views_to_agree_while_the_ends_of_a_move_are_cut_apart() {
    let search = ["explore", "--seed", "81", "--seeds", "1", "--set", "cluster.version=valkey-8.1"];
    let ended = crate::binary::rcsim(&search);
    assert_eq!(ended.code, 0, "{}", ended.stdout);

    // The drill still notices a source that never learns of the new owner.
    let without_update = ["--without", "stale-claims-are-corrected", "--format", "json"];
    let ended = crate::binary::rcsim(&[&search[..], &without_update].concat());
    assert_eq!(ended.code, 1, "{}", ended.stdout);
    assert!(ended.stdout.contains("-move-slot on") && ended.stdout.contains("ASK 8192 "), "{}", ended.stdout);
}

#[test]
#[ignore = "slow"]
fn a_generated_scenario_may_end_in_an_outage_but_not_miss_an_expectation() {
    let dead_shard = json!([{ "at": "1s", "crash": ["n1", "n4"] }]);
    let generated = ["--set", "generated=true"];
    let silent = scenario(dead_shard.clone(), json!([]));
    ends_with(5, &silent, &[]);
    ends_with(0, &silent, &generated);
    ends_with(1, &scenario(dead_shard, json!([{ "longest-outage": "5s" }])), &generated);
}

#[test]
fn a_generated_scenario_does_not_excuse_an_empty_expectation_of_its_user() {
    let limited = scenario(json!([]), json!([{ "lost-acknowledged-writes": 0 }]));
    let generated = ["--set", "generated=true", "--set", WRITER];
    ends_with(0, &limited, &generated);
    ends_with(5, &limited, &[&generated[..], &["--set", "clients.app.reads=100%"]].concat());
}

#[test]
fn an_invariant_holds_only_for_what_it_has_examined() {
    let outcomes = |timeline: Value, options: &[&str]| {
        let ended = ends_with(0, &scenario(timeline, json!([])), &[&["--format", "json"], options].concat());
        let report = object(&ended);
        let all = report["invariants"].as_array().expect("a list");
        assert!(
            all.iter().all(|it| (it["outcome"] == "held") == it["examined"]["count"].is_u64()),
            "{all:?}"
        );
        ["S1", "S10", "S29", "L1", "L4"].map(|id| {
            let invariant = all.iter().find(|it| it["id"] == id).expect("it is listed");
            invariant["examined"]["count"].as_u64().map(|count| count.min(10))
        })
    };
    assert_eq!(outcomes(json!([]), &[]), [None, None, None, Some(6), None]);
    let crash = json!([{ "at": "2s", "crash": "n1" }]);
    // The promoted replica has none of its own, so the client's WAIT keeps timing out.
    let accept = r#"accept=["failing-client"]"#;
    let waiting = ["--set", WRITER, "--set", "clients.app.wait.replicas=1", "--set", accept];
    assert_eq!(outcomes(crash, &waiting), [Some(2), Some(10), Some(10), Some(6), Some(1)]);
}

#[test]
fn the_report_of_an_imported_cluster_repeats_what_its_import_has_assumed() {
    let table = format!("{} 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-16383\n", "a1".repeat(20));
    let imported = rcsim_reading(&table, &["import", "nodes", "-"]).stdout;
    let conditions = |options: &[&str]| {
        let ended = run_text(&imported, options);
        let text = ended.stdout + &ended.stderr;
        ["the cluster runs redis-7.0", "its node timeout is 15s"].map(|words| text.contains(words))
    };
    assert_eq!(conditions(&[]), [true, true]);
    assert_eq!(conditions(&["--set", "cluster-node-timeout=5s"]), [true, false]);
}

#[test]
fn compared_node_timeouts_get_the_same_random_faults() {
    let random = json!({ "name": "x", "nemesis": { "faults": { "crash": 1 } }, "until": "100s" }).to_string();
    let crashes = |values: &str| {
        let ended =
            rcsim_reading(&random, &["compare", "-", "--seeds", "2", "--format", "json", "--vary", values]);
        let result: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
        [0, 1]
            .map(|variant| result["variants"][variant]["faults"][0]["executions"].as_u64().expect("a count"))
    };
    let [short, long] = crashes("cluster-node-timeout=1s,5s");
    assert_eq!(short, long);
    // Alone, the short timeout gets shorter faults, and so more of them.
    assert!(crashes("cluster-node-timeout=1s,1001ms")[0] > short);
}

#[test]
fn a_loss_that_shows_after_the_clients_have_stopped_counts() {
    let timeline = json!([
        { "at": "25s", "partition": [["n1"], ["n4"]], "for": "4s" },
        { "at": "28900ms", "power-off": "n1" },
    ]);
    let late = scenario(timeline, json!([{ "lost-acknowledged-writes": 0 }]));
    ends_with(1, &late, &["--set", WRITER]);
    ends_with(
        0,
        &late,
        &["--set", WRITER, "--set", r#"expect=[{ "lost-acknowledged-writes": { "at-most": 80 } }]"#],
    );
}

#[test]
fn a_deadline_begins_when_a_stopped_server_has_exited() {
    let stop = |within| {
        let expect = json!([{ "eventually": "slots-covered", "within": within, "of": "end-of:stop-1" }]);
        scenario(json!([{ "at": "10s", "stop": "n1" }]), expect)
    };
    ends_with(3, &stop("1s"), &[]);
    ends_with(0, &stop("6s"), &[]);
}

#[test]
fn a_later_fault_does_not_undo_a_recovery_that_was_in_time() {
    let timeline = json!([
        { "id": "first", "at": "5s", "power-off": "n1" },
        { "at": "14s", "crash": "n3", "for": "500ms" },
    ]);
    let expect = |within| json!([{ "eventually": "slots-covered", "within": within, "of": "first" }]);
    ends_with(0, &scenario(timeline.clone(), expect("10s")), &[]);
    ends_with(3, &scenario(timeline, expect("1s")), &[]);
}

#[test]
fn a_deadline_without_a_start_follows_only_the_last_fault() {
    let timeline =
        json!([{ "at": "5s", "crash": "n1", "for": "8s" }, { "at": "25s", "pause": "n5", "for": "100ms" }]);
    ends_with(0, &scenario(timeline, json!([{ "eventually": "slots-covered", "within": "2s" }])), &[]);
}

#[test]
fn outages_can_be_limited() {
    let pauses =
        json!([{ "at": "2s", "pause": "n1", "for": "1s" }, { "at": "9s", "pause": "n2", "for": "1s" }]);
    for (code, expectation) in [
        (0, json!({ "longest-outage": "1500ms" })),
        (1, json!({ "longest-outage": "500ms" })),
        (0, json!({ "time-down": "2500ms" })),
        (1, json!({ "time-down": "1500ms" })),
    ] {
        ends_with(code, &scenario(pauses.clone(), json!([expectation])), &[]);
    }
}

#[test]
fn a_script_that_is_cut_off_has_not_failed() {
    let script = json!([{ "at": "1s", "sh": "sleep 5; echo done", "prints": ["done"] }]);
    ends_with(0, &scenario(script.clone(), json!([])), &[]);
    let code = run_text(&scenario(script, json!([])).to_string(), &["--until", "3s"]).code;
    assert!([5, 6].contains(&code), "{code}");
}

#[test]
fn an_outage_that_lasts_has_to_be_expected() {
    let shard_dies = json!([{ "at": "2s", "crash": ["n1", "n4"] }]);
    let report = ends_with(5, &scenario(shard_dies.clone(), json!([])), &[]).stdout;
    assert!(report.contains("longest-outage"), "{report}");
    ends_with(0, &scenario(shard_dies, json!([{ "longest-outage": { "at-least": "20s" } }])), &[]);
}

#[test]
fn a_known_weakness_does_not_excuse_an_outage_that_lasts() {
    let timeline =
        json!([{ "at": "2s", "stop": "all" }, { "at": "15s", "restart": "all", "address": "new" }]);
    let moved = scenario(timeline, json!([]));
    let report = object(&ends_with(3, &moved, &["--format", "json"]));
    let findings = report["findings"].as_array().expect("a list");
    let mut weaknesses =
        Vec::from_iter(findings.iter().map(|it| it["weakness"].as_str().expect("a weakness")));
    weaknesses.dedup();
    ends_with(0, &moved, &["--set", &format!("known-weaknesses={}", json!(weaknesses))]);
}

#[test]
#[ignore = "slow"]
fn until_does_not_hide_a_sync_loop() {
    let looping = json!({
        "name": "x",
        "cluster": { "version": "redis-7.4" },
        "data": { "bytes": "8GB", "keys": 8_000_000, "writes": "5MB/s" },
        "timeline": [{ "at": "5s", "crash": "n4", "for": "1s" }],
        "until": "60s",
    });
    assert!(ends_with(3, &looping, &[]).stdout.contains("L13"));
    assert!(ends_with(0, &looping, &["--set", "end=until"]).stdout.contains("not all was judged"));
}

#[test]
fn a_checker_that_leaves_a_process_out_has_not_judged() {
    let disk_fails = json!([{ "at": "10s", "disk": { "node": "n1", "fsync": "fail" }, "for": "2s" }]);
    let options = ["--set", WRITER, "--set", "appendonly=yes", "--require-judged", "--format", "json"];
    let report = object(&ends_with(5, &scenario(disk_fails, json!([])), &options));
    let invariant = report["invariants"].as_array().expect("a list").iter().find(|it| it["id"] == "S39");
    assert_eq!(invariant.expect("it is listed")["outcome"], "not-judged");
}

#[test]
#[ignore = "slow"]
fn default_random_faults_notice_a_cluster_that_cannot_fail_over() {
    let cluster = json!({ "version": "redis-7.4", "settings": { "appendonly": "yes" } });
    let random =
        json!({ "name": "x", "cluster": cluster, "nemesis": { "faults": { "crash": 1, "pause": 1 } } });
    sweep_ends_with(0, &random, &["--seeds", "20"]);
    sweep_ends_with(5, &random, &["--seeds", "20", "--set", "cluster-replica-no-failover=yes"]);
}

#[test]
fn random_faults_that_never_act_have_tested_nothing() {
    let mut random = scenario(json!([]), json!([]));
    random["nemesis"] = json!({ "from": "5s", "faults": { "pause": 1 } });
    sweep_ends_with(0, &random, &["--seeds", "2"]);
    sweep_ends_with(5, &random, &["--seeds", "2", "--until", "3s"]);
    random["nemesis"] = json!({ "faults": { "disk": 1 }, "nodes": "n4" });
    ends_with(5, &random, &[]);
}

#[test]
#[ignore = "slow"]
fn random_partitions_find_the_writes_that_an_isolated_master_loses() {
    let mut random = scenario(json!([]), json!([{ "lost-acknowledged-writes": 0 }]));
    random["nemesis"] = json!({ "faults": { "partition": 1 } });
    sweep_ends_with(1, &random, &["--seeds", "20", "--set", WRITER]);
}

#[test]
#[ignore = "slow"]
fn a_rollout_is_repeated_with_data() {
    let rollout = |ready: Option<&str>| {
        let mut entry = json!({ "at": "5s", "rollout": "all", "order": "failover-first" });
        if let Some(ready) = ready {
            entry["ready"] = ready.into();
        }
        let cluster = json!({ "version": "redis-7.4", "settings": { "save": "" } });
        let expect = json!([{ "lost-acknowledged-writes": 0 }]);
        json!({ "name": "x", "cluster": cluster, "timeline": [entry], "expect": expect, "until": "150s" })
    };
    let report = ends_with(5, &rollout(None), &["--set", WRITER]).stdout;
    assert!(report.contains("the result depends on `data`"), "{report}");
    sweep_ends_with(5, &rollout(None), &["--set", WRITER, "--seeds", "1"]);
    ends_with(0, &rollout(None), &["--set", WRITER, "--set", r#"data={ "bytes": "1MB", "keys": 1000 }"#]);
    let row = ends_with(0, &rollout(Some("synced")), &["--set", WRITER]).row("assumed");
    assert!(row.contains("with 2GB in each shard"), "{row}");
}

#[test]
#[ignore = "slow"]
fn a_full_sync_near_its_limit_is_repeated_with_other_rates() {
    let settings = json!({ "client-output-buffer-limit": "replica 32mb 0 0", "save": "" });
    let sync = json!({
        "name": "x",
        "cluster": { "version": "redis-7.0", "settings": settings },
        "data": { "bytes": "400MB", "keys": 400_000, "writes": "4500kB/s" },
        "timeline": [{ "at": "5s", "crash": "n4", "for": "1s" }],
        "expect": [{ "never": "replica-dropped", "reason": "output-limit" }],
    });
    let report = ends_with(5, &sync, &[]).stdout;
    assert!(report.contains("the result depends on `data.rates`"), "{report}");
    assert!(!ends_with(0, &sync, &["--set", "data.writes=500kB/s"]).stdout.contains("  assumed"));
}

#[test]
#[ignore = "slow"]
fn the_duration_of_a_reshard_is_a_range() {
    let line = "--cluster reshard n1:6379 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 20 --cluster-yes";
    let reshard = scenario(json!([{ "at": "1s", "cli": line }]), json!([]));
    let data = r#"data={ "bytes": "1GB", "keys": 5000000 }"#;
    let row = ends_with(0, &reshard, &["--set", data]).row("assumed");
    assert!(row.contains("with a latency of 100us, the programs take"), "{row}");
    assert!(
        !ends_with(0, &reshard, &["--set", data, "--set", "network.latency=1ms"])
            .stdout
            .contains("  assumed")
    );
}

#[test]
fn requests_do_not_still_fail_once_the_cluster_has_recovered() {
    let late = scenario(json!([{ "at": "29s", "crash": "n1" }]), json!([]));
    let row = ends_with(0, &late, &["--set", WRITER]).row("at the end");
    assert!(!row.contains("still fail"), "{row}");
}
