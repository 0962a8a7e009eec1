//! A run passes only if it ran as written, ends healthy, and lost only what never got across.

use std::fs;

use serde_json::{Value, json};

use crate::binary::{bash, empty_folder, object, rcsim_reading};

/// Six nodes with quick failovers and one client. `keys` are added, or replace those.
fn scenario(keys: Value) -> Value {
    let mut scenario = json!({
        "name": "x",
        "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "clients": [{ "name": "app", "rate": "20/s" }],
        "data": "none",
        "until": "20s",
    });
    for (key, value) in keys.as_object().expect("an object") {
        scenario[key] = value.clone();
    }
    scenario
}

fn report(scenario: &Value) -> Value {
    object(&rcsim_reading(&scenario.to_string(), &["run", "-", "-q", "--format", "json"]))
}

fn harms(report: &Value, is_accepted: bool) -> Vec<&str> {
    let all = report["harms"].as_array().expect("a list").iter();
    all.filter(|it| it["accepted"] == is_accepted).map(|it| it["name"].as_str().expect("a name")).collect()
}

fn command(node: &str, words: &str) -> Value {
    json!({ "at": "2s", "command": { "node": node, "argv": Vec::from_iter(words.split(' ')) } })
}

fn with_password(masterauth: &str) -> Value {
    json!({ "settings": { "cluster-node-timeout": "1s", "requirepass": "pw", "masterauth": masterauth } })
}

/// Each harm, a scenario that has only this one, and a twin without it.
fn cases() -> Vec<(&'static str, Value, Value)> {
    let timeline = |entries: Value| json!({ "timeline": entries });
    let client = |password| json!({ "cluster": with_password("pw"), "clients": [{ "name": "a", "rate": "5/s", "password": password }] });
    let emptied = |disk| {
        timeline(json!([{ "at": "1s", "crash": "n4" }, { "at": "2s", "restart": "n4", "disk": disk }]))
    };
    let migrating = command("n1", "CLUSTER SETSLOT 0 MIGRATING id-of:n2");
    let stable = json!({ "at": "3s", "cli": "-h n1 CLUSTER SETSLOT 0 STABLE" });
    let restarted = |port| {
        timeline(
            json!([{ "at": "1s", "crash": "n4" }, { "at": "2s", "restart": "n4", "settings": { "port": port } }]),
        )
    };
    // In a quiet cluster, a replica that never syncs would be a finding too.
    let under_faults = |masterauth| {
        let settings = json!({ "cluster-node-timeout": "5s", "appendonly": "yes", "requirepass": "pw", "masterauth": masterauth });
        json!({ "cluster": { "settings": settings }, "clients": [], "nemesis": { "faults": { "crash": 1 } }, "until": "100s" })
    };
    let crashed = |length| timeline(json!([{ "at": "5s", "crash": "n1", "for": length }]));
    vec![
        (
            "failed-operation",
            timeline(json!([command("n1", "CLUSTER FAILOVER")])),
            timeline(json!([command("n4", "CLUSTER FAILOVER")])),
        ),
        (
            "failed-operation",
            timeline(json!([{ "at": "2s", "sh": "exit 3" }])),
            timeline(json!([{ "at": "2s", "sh": "exit 3", "exit": 3 }])),
        ),
        (
            "outage",
            json!({ "timeline": [{ "at": "2s", "crash": ["n1", "n4"] }], "clients": [] }),
            timeline(json!([{ "at": "2s", "crash": "n1" }])),
        ),
        ("open-slot", timeline(json!([migrating])), timeline(json!([migrating, stable]))),
        ("failing-client", client("wrong"), client("pw")),
        ("stopped-node", restarted("60000"), restarted("6379")),
        ("lone-node", emptied("empty"), emptied("kept")),
        ("unlinked-replica", under_faults(""), under_faults("pw")),
        ("lost-data", crashed("200ms"), crashed("10s")),
    ]
}

#[test]
#[ignore = "slow"]
fn each_harm_keeps_a_run_from_passing_until_it_is_accepted() {
    for (name, harmed, twin) in cases() {
        let mut harmed = scenario(harmed);
        let refused = report(&harmed);
        assert_eq!((&refused["exit"], harms(&refused, false)), (&json!(5), vec![name]), "{harmed}");

        harmed["accept"] = json!([name]);
        let accepted = report(&harmed);
        assert_eq!((&accepted["exit"], harms(&accepted, true)), (&json!(0), vec![name]), "{harmed}");
        assert!(accepted["verdict_text"].to_string().contains(&format!("accepts 1 harm ({name})")));

        // Accepting one harm accepts no other.
        harmed["accept"] = json!([if name == "lost-data" { "outage" } else { "lost-data" }]);
        assert_eq!(report(&harmed)["exit"], 5, "{harmed}");

        let sound = report(&scenario(twin));
        assert_eq!((&sound["exit"], &sound["harms"]), (&json!(0), &json!([])), "the twin of {name}");
    }
}

#[test]
fn a_command_that_ends_its_server_needs_no_reply_but_must_reach_it_and_be_allowed() {
    let exit_code =
        |timeline: Value| report(&scenario(json!({ "timeline": timeline, "clients": [] })))["exit"].take();
    let shutdown = command("n4", "SHUTDOWN NOSAVE");
    assert_eq!(exit_code(json!([shutdown])), 0);
    assert_eq!(exit_code(json!([{ "at": "1s", "crash": "n4" }, shutdown])), 5);
    // The default settings forbid DEBUG.
    assert_eq!(exit_code(json!([command("n4", "DEBUG SEGFAULT")])), 5);
}

#[test]
fn an_operation_that_a_fault_has_hit_may_fail() {
    let script = json!({ "at": "2s", "sh": "sleep 1; redis-cli -h n4 SAVE" });
    let with_crash_at =
        |at| report(&scenario(json!({ "timeline": [script, { "at": at, "crash": "n4" }], "clients": [] })));
    assert_eq!(with_crash_at("2500ms")["exit"], 0);
    assert_eq!(harms(&with_crash_at("1s"), false), ["failed-operation"]);
}

#[test]
fn a_fault_does_not_excuse_a_failure_that_it_cannot_have_caused() {
    let harms_with = |fault: Value, entry: Value| {
        let timeline = json!([{ "at": "500ms", "crash": "n4" }, fault, entry]);
        harms(&report(&scenario(json!({ "timeline": timeline, "clients": [] }))), false).join(" ")
    };
    let pause = |node| json!({ "at": "1s", "pause": node, "for": "2s" });
    assert_eq!(harms_with(pause("n5"), command("n1", "CONFIG SET no-such-setting 1")), "failed-operation");
    assert_eq!(harms_with(pause("n5"), command("n4", "SAVE")), "failed-operation");
    let while_down = json!({ "at": "4s", "command": { "node": "n1", "argv": ["SET", "b", "1"] } });
    let isolate = json!({ "at": "1s", "partition": [["n1"], ["n2", "n3", "n5", "n6"]], "for": "5s" });
    assert_eq!(harms_with(isolate, while_down), "");
    let fill_disk = |node| json!({ "at": "1s", "disk": { "node": node, "full": true }, "for": "4s" });
    // The node also exits, because it cannot save the failure of n4 in its nodes.conf.
    assert_eq!(harms_with(fill_disk("n2"), command("n2", "SAVE")), "stopped-node");
    assert_eq!(
        harms_with(fill_disk("n2"), command("n1", "CONFIG SET no-such-setting 1"))
            .matches("failed-operation")
            .count(),
        1
    );
}

#[test]
fn a_script_that_ends_with_an_error_reply_has_failed() {
    let exit_code = |script: &str| {
        let keys = json!({ "cluster": with_password("pw"), "timeline": [{ "at": "2s", "sh": script }], "clients": [] });
        report(&scenario(keys))["exit"].take()
    };
    assert_eq!(exit_code("redis-cli -h n4 CLUSTER FAILOVER"), 5);
    assert_eq!(exit_code("printf 'ALL DONE\\n\\n'"), 0);
    assert_eq!(exit_code("REDISCLI_AUTH=pw redis-cli -h n4 CLUSTER FAILOVER"), 0);
}

#[test]
#[ignore = "slow"]
fn a_client_that_fails_now_and_then_never_passes_by_luck() {
    let client = json!({ "name": "app", "rate": "100/s", "concurrency": 200, "wait": { "replicas": 1 } });
    let keys = json!({ "clients": [client], "timeline": [{ "at": "2s", "crash": "n1" }], "until": "30s" });
    for seed in 1..=6 {
        let mut harmed = scenario(keys.clone());
        harmed["seed"] = seed.into();
        assert_eq!(harms(&report(&harmed), false), ["failing-client"], "seed {seed}");
    }
}

#[test]
fn a_restart_ends_a_crash_for_a_deadline_only_if_the_cluster_has_needed_it() {
    let exit_code = |nodes: Value, within: &str| {
        let timeline = json!([{ "at": "2s", "crash": nodes }, { "at": "12s", "restart": nodes }]);
        let expect = json!([{ "eventually": "slots-covered", "within": within }]);
        report(&scenario(json!({ "timeline": timeline, "expect": expect, "clients": [] })))["exit"].take()
    };
    assert_eq!(exit_code(json!(["n1", "n2"]), "5s"), 0);
    assert_eq!(exit_code(json!(["n1", "n2"]), "500ms"), 3);
    // The failover has come too late, long before the restart.
    assert_eq!(exit_code(json!(["n1"]), "500ms"), 3);
}

#[test]
fn the_restart_of_another_node_does_not_excuse_a_late_failover() {
    let timeline = json!([{ "at": "1s", "crash": "n6" }, { "at": "2s", "crash": "n1" }, { "at": "12s", "restart": "n6" }]);
    let ended = report(&scenario(json!({
        "cluster": { "settings": { "cluster-node-timeout": "8s" } },
        "timeline": timeline,
        "expect": [{ "eventually": "slots-covered", "within": "8s" }],
        "until": "30s",
        "clients": [],
    })));
    assert_eq!(ended["exit"], 3, "{}", ended["verdict_text"]);
}

#[test]
fn a_fault_lasts_for_its_whole_length_whatever_until_says() {
    let limit = json!([{ "longest-outage": "15s" }]);
    for fault in ["pause", "crash"] {
        let timeline = json!([{ "at": "15s", fault: ["n1", "n4"], "for": "30s" }]);
        let ended = report(&scenario(json!({ "timeline": timeline, "expect": limit, "clients": [] })));
        assert_eq!(ended["exit"], 1, "{fault}: {}", ended["verdict_text"]);
    }
}

#[test]
fn a_fault_lasts_for_its_whole_length_if_the_run_ends_with_its_timeline() {
    let timeline = json!([{ "at": "15s", "pause": ["n1", "n4"], "for": "30s" }]);
    let keys = json!({ "timeline": timeline, "expect": [{ "longest-outage": "15s" }], "clients": [], "end": "timeline" });
    assert_eq!(report(&scenario(keys))["exit"], 1);
}

#[test]
fn the_last_of_repeated_crashes_gets_its_restart() {
    let timeline = json!([{ "every": "8s", "crash": "n4", "for": "6s" }]);
    let expect = json!([{ "event": "started", "count": 2 }]);
    let ended = report(&scenario(json!({ "timeline": timeline, "expect": expect, "clients": [] })));
    assert_eq!(ended["exit"], 0, "{}", ended["verdict_text"]);
}

#[test]
fn a_fault_excuses_only_the_repetitions_that_it_has_hit() {
    // The master refuses writes once it is cut off, and is a replica after the partition.
    let partition =
        json!({ "at": "1500ms", "partition": [["n1"], ["n2", "n3", "n4", "n5", "n6"]], "for": "10s" });
    for (to, is_harm) in [("10s", false), ("19s", true)] {
        let writes =
            json!({ "every": "1s", "to": to, "command": { "node": "n1", "argv": ["SET", "b", "1"] } });
        let ended = report(&scenario(json!({ "timeline": [partition, writes], "clients": [] })));
        assert_eq!(harms(&ended, false).contains(&"failed-operation"), is_harm, "{}", ended["verdict_text"]);
    }
}

#[test]
fn the_clients_see_the_end_of_the_last_outage() {
    let keys =
        json!({ "timeline": [{ "at": "19900ms", "crash": "n1" }], "expect": [{ "availability": "99%" }] });
    assert_eq!(report(&scenario(keys))["exit"], 1);
}

#[test]
fn a_deadline_may_lie_after_until_and_counts_from_the_restart() {
    let timeline = json!([{ "at": "2s", "crash": ["n1", "n2"], "for": "15s" }]);
    let expect = json!([{ "eventually": "slots-covered", "within": "10s" }]);
    let ended = report(&scenario(json!({ "timeline": timeline, "expect": expect, "clients": [] })));
    assert_eq!(ended["exit"], 0, "{}", ended["verdict_text"]);
}

#[test]
#[ignore = "slow"]
fn a_limit_on_lost_writes_counts_the_keys_of_the_data_set() {
    let with_crash_for = |length| {
        report(&scenario(json!({
            "cluster": { "settings": { "cluster-node-timeout": "1s", "save": "" } },
            "data": { "bytes": "1MB", "keys": 1000 },
            "clients": [],
            "timeline": [{ "at": "2s", "crash": "n1", "for": length }],
            "expect": [{ "lost-acknowledged-writes": 0 }],
        })))
    };
    let wiped = with_crash_for("200ms");
    assert!(wiped["exit"] == 1 && wiped["verdict_text"].to_string().contains("1,000 keys"), "{wiped}");
    assert_eq!(wiped["answer"]["data_losses"][0]["slots"], "0-5460");
    assert_eq!(with_crash_for("10s")["exit"], 0);
}

#[test]
fn a_limit_on_lost_writes_counts_a_write_of_the_timeline_that_was_undone() {
    let with_save_at = |at| {
        report(&scenario(json!({
            "cluster": { "replicas": 0 },
            "timeline": [
                { "at": "1s", "cli": "-c -h n1 SET b old" },
                { "at": "3s", "cli": "-c -h n1 SET b new" },
                { "at": at, "cli": "-h n1 SAVE" },
                { "at": "5s", "crash": "n1", "for": "1s" },
            ],
            "clients": [],
            "expect": [{ "lost-acknowledged-writes": 0 }],
        })))
    };
    assert_eq!(with_save_at("2s")["exit"], 1);
    assert_eq!(with_save_at("4s")["exit"], 0);
}

#[test]
fn an_undone_write_of_the_timeline_is_a_harm_unless_it_never_reached_the_successor() {
    let with_fault = |fault: Value| {
        let set = |at, value| json!({ "at": at, "command": { "node": "n1", "argv": ["SET", "b", value] } });
        let timeline = json!([set("1s", "old"), command("n1", "SAVE"), set("3100ms", "new"), fault]);
        report(&scenario(json!({ "timeline": timeline, "clients": [] })))
    };
    let cut_off =
        with_fault(json!({ "at": "3s", "partition": [["n1"], ["n2", "n3", "n4", "n5", "n6"]], "for": "8s" }));
    assert_eq!((&cut_off["exit"], &cut_off["answer"]["lost_keys"]), (&json!(0), &json!(1)));
    assert_eq!(
        harms(&with_fault(json!({ "at": "4s", "crash": "n1", "for": "100ms" })), false),
        ["lost-data"]
    );
}

#[test]
fn a_redis_conf_with_which_no_replica_can_sync_is_refused() {
    let folder = empty_folder("harms-conf");
    fs::write(folder.join("my.json"), r#"{ "name": "x", "cluster": { "redis-conf": "redis.conf" } }"#)
        .unwrap();
    for (passwords, code) in [("requirepass one", 2), ("requirepass one\nmasterauth one", 0)] {
        fs::write(folder.join("redis.conf"), passwords).unwrap();
        bash(&folder, "rcsim check my.json", code);
    }
}

#[test]
#[ignore = "slow"]
fn a_sweep_passes_with_the_line_that_it_prints_and_a_comparison_agrees_with_it() {
    let folder = empty_folder("harms-sweep");
    let nemesis = json!({ "from": "2s", "to": "10s", "faults": { "crash": 1 }, "gap": ["2s", "3s"], "length": ["100ms", "300ms"] });
    let mut mine = scenario(json!({ "nemesis": nemesis }));
    fs::write(folder.join("my.json"), mine.to_string()).unwrap();
    let printed = bash(&folder, "rcsim explore my.json --seeds 4", 5).stdout;
    let names = printed.split_once("\"accept\": ").and_then(|(_, rest)| rest.split_inclusive(']').next());

    let compared = bash(&folder, "rcsim compare my.json --seeds 4 --vary hz=10,20 || true", 0).stdout;
    assert!(!compared.contains("4/4"), "{compared}");

    mine["accept"] = serde_json::from_str(names.expect(&printed)).expect("the line is JSON");
    fs::write(folder.join("my.json"), mine.to_string()).unwrap();
    bash(&folder, "rcsim explore my.json --seeds 4", 0);
}

#[test]
fn an_upgrade_from_an_assumed_version_is_inconclusive() {
    let timeline =
        json!([{ "at": "1s", "stop": "n4" }, { "at": "3s", "restart": "n4", "version": "redis-8" }]);
    let text = scenario(json!({ "timeline": timeline })).to_string();
    let assumed = rcsim_reading(&text, &["run", "-"]);
    assert_eq!(assumed.code, 5, "{}", assumed.stdout);
    assert!(assumed.stdout.lines().next().is_some_and(|line| line.contains("redis-8 (assumed)")));
    assert!(assumed.stdout.contains("only assumed"), "{}", assumed.stdout);
    assert_eq!(rcsim_reading(&text, &["run", "-", "--set", "version=redis-7.4"]).code, 0);
}

#[test]
fn without_a_cluster_at_the_start_no_node_is_a_stranger() {
    let keys = json!({
        "cluster": { "masters": 2, "replicas": 0, "formed": false },
        "timeline": (["n2", "n1"].map(|node| command(node, "CLUSTER ADDSLOTSRANGE 0 16383"))),
    });
    let ended = rcsim_reading(&scenario(keys).to_string(), &["run", "-"]);
    assert!(ended.stdout.contains("verdict") && !ended.stdout.contains("(S10"), "{}", ended.stdout);
}

#[test]
fn the_slots_of_a_stranger_count_only_after_it_has_met_the_cluster() {
    let lost_writes = |further: &[Value]| {
        let claim =
            [command("e1", "CLUSTER SET-CONFIG-EPOCH 9"), command("e1", "CLUSTER ADDSLOTSRANGE 0 16383")];
        let keys = json!({
            "cluster": { "extra": 1, "settings": { "cluster-node-timeout": "1s" } },
            "timeline": ([&claim[..], further].concat()),
            "expect": [{ "lost-acknowledged-writes": 0 }],
        });
        rcsim_reading(&scenario(keys).to_string(), &["run", "-"])
    };
    let apart = lost_writes(&[]);
    assert_eq!(apart.code, 0, "{}", apart.stdout);
    // A real loss still shows while the stranger is apart.
    let emptied = lost_writes(&[json!({ "at": "8s", "crash": "n1", "for": "200ms" })]);
    assert!(
        emptied.code == 1 && emptied.stdout.contains("acknowledged writes were lost"),
        "{}",
        emptied.stdout
    );
    let met = lost_writes(&[json!({ "at": "8s", "cli": "-h n1 CLUSTER MEET 10.0.0.7 6379" })]);
    assert!(met.code == 1 && met.stdout.contains("acknowledged writes were lost"), "{}", met.stdout);
}

#[test]
fn a_limit_on_outages_counts_refused_writes_unless_it_says_otherwise() {
    let code = |expectation: Value| {
        let keys = json!({
            "cluster": { "settings": { "cluster-node-timeout": "1s", "min-replicas-to-write": 1 } },
            "timeline": [{ "at": "2s", "crash": "n4", "for": "8s" }],
            "expect": [expectation],
        });
        rcsim_reading(&scenario(keys).to_string(), &["run", "-", "-q"]).code
    };
    for key in ["longest-outage", "time-down"] {
        assert_eq!(code(json!({ key: "3s" })), 1, "{key}");
        assert_eq!(code(json!({ key: "30s" })), 0, "{key}");
        assert_eq!(code(json!({ key: "3s", "writes": false })), 0, "{key}");
        assert_eq!(code(json!({ key: { "at-least": "3s" } })), 1, "{key}");
    }
}

#[test]
fn a_sweep_that_passes_says_what_its_nemesis_never_tried() {
    let nemesis = json!({ "faults": { "pause": 1 }, "from": "2s", "length": ["4s", "5s"] });
    let text = scenario(json!({ "nemesis": nemesis })).to_string();
    let swept = rcsim_reading(&text, &["explore", "-", "--seeds", "3"]);
    assert_eq!(swept.code, 0, "{}", swept.stdout);
    assert!(swept.stdout.contains("never tried crashes, partitions, slot moves,"), "{}", swept.stdout);
}
