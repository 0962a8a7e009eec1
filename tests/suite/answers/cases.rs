//! Small scenarios whose closing lines are known.

use rcsim_report::{Interest, Plain, RunInfo, VerdictText, human};
use rcsim_runner::{Options, Servers};
use serde_json::{Value, json};

use super::{Report, application, binary, generator, parse};

/// A run of 10 s.
fn plan(has_client: bool, settings: &[(&str, &str)], timeline: Value) -> Value {
    let mut plan = generator::without_faults();
    settings.iter().for_each(|(name, value)| plan["cluster"]["settings"][name] = json!(value));
    plan["clients"] = json!(Vec::from_iter(
        has_client.then(|| json!({ "name": "app", "rate": "20/s", "concurrency": 100 }))
    ));
    (plan["timeline"], plan["until"]) = (timeline, json!("10s"));
    plan
}

fn on_model(has_client: bool, settings: &[(&str, &str)], timeline: Value) -> Report {
    Report::of(plan(has_client, settings, timeline), 1, &Servers::default())
}

fn command(node: &str, line: &str) -> Value {
    json!({ "at": "2s", "command": { "node": node, "argv": line.split(' ').collect::<Vec<_>>() } })
}

#[track_caller]
fn assert_row(report: &Report, label: &str, part: &str) {
    assert!(report.row(label).contains(part), "{label} lacks {part:?}: {:#}", report.answer["rows"]);
}

fn check_refusals_without_clients(servers: &Servers) {
    let script = "local t = redis.call('TIME')[1] while redis.call('TIME')[1] - t < 5 do end";
    let full_disk = json!({ "at": "1s", "disk": { "node": "n1", "full": true }, "for": "4s" });
    for (timeline, seconds_down, seconds_without_writes, label, reason) in [
        (json!([command("masters", "CLIENT PAUSE 3000 ALL")]), 3, 3, "down", "were in a client pause"),
        (json!([command("n1", "CLIENT PAUSE 3000 WRITE")]), 0, 3, "no writes", "was in a client pause"),
        (
            json!([command("n1", "CONFIG SET min-replicas-to-write 2")]),
            0,
            8,
            "at the end",
            "n1 answers NOREPLICAS",
        ),
        (
            json!([command("masters", "CONFIG SET maxmemory 1")]),
            0,
            8,
            "no writes",
            "(all slots) answered OOM",
        ),
        (
            json!([full_disk, command("n1", "BGSAVE")]),
            0,
            8,
            "no writes",
            "n1 (slots 0-5460) answered MISCONF",
        ),
        (
            json!([{ "at": "2s", "command": { "node": "n1", "argv": ["EVAL", script, "0"] } }]),
            5,
            5,
            "down",
            "answered BUSY",
        ),
    ] {
        let report = Report::of(plan(false, &[("save", "3600 1")], timeline), 1, servers);
        assert_row(&report, label, reason);
        for (key, seconds) in [("down_ms", seconds_down), ("no_writes_ms", seconds_without_writes)] {
            let found_ms = report.answer[key].as_f64().expect("it is measured");
            assert!((found_ms / 1e3 - f64::from(seconds)).abs() <= 1.0, "{reason}: {key} is {found_ms}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_master_that_would_refuse_a_request_does_not_count_as_serving() {
    check_refusals_without_clients(&Servers::default());
}

#[test]
#[ignore = "needs server binaries"]
fn binary_that_would_refuse_a_request_does_not_count_as_serving() {
    crate::binaries::binaries().iter().for_each(|path| check_refusals_without_clients(&binary(path)));
}

#[test]
fn writes_that_are_refused_from_the_start_count_from_the_start() {
    assert_row(&on_model(false, &[("min-replicas-to-write", "2")], json!([])), "no writes", "10s so far");
}

#[test]
fn a_master_that_allows_reads_in_a_failed_cluster_is_down_only_for_writes() {
    let report = on_model(
        false,
        &[("cluster-allow-reads-when-down", "yes")],
        json!([{ "at": "2s", "crash": ["n1", "n4"] }]),
    );
    assert_row(&report, "at the end", "the cluster is partly down");
    assert_row(&report, "no writes", "n2 and n3 (slots 5461-16383) answered CLUSTERDOWN");
}

#[test]
#[ignore = "slow"]
fn the_repair_that_keeps_the_data_comes_first_and_an_untried_one_is_not_given() {
    let crash = json!({ "at": "3s", "crash": ["n1", "n2"] });
    let whole_shard = json!([command("n4", "SAVE"), { "at": "3s", "crash": ["n1", "n4"] }]);
    for (min_replicas, timeline, best) in [
        ("0", json!([crash]), "send `CLUSTER FAILOVER TAKEOVER` to n4 and n5:"),
        ("1", json!([crash]), "send `CLUSTER FAILOVER TAKEOVER` to n4 and n5, then restart n1 and n2:"),
        ("0", whole_shard, "restart n4, then send `CLUSTER FAILOVER TAKEOVER` to n4:"),
    ] {
        let report = on_model(true, &[("min-replicas-to-write", min_replicas)], timeline);
        let steps = rcsim_report::repairs::next_steps(&report.run);
        assert!(steps[0].starts_with(best) && steps[0].contains("and lost no"), "{steps:?}");
        assert!(steps[1].starts_with("or restart n1 and") && steps[1].contains("but lost"), "{steps:?}");
        let untried =
            VerdictText::of(&rcsim_runner::run(&parse(&report.plan), &Options::seeded(1))).details().concat();
        assert!(!untried.contains("restart n") && !untried.contains("TAKEOVER"), "{untried}");
    }
}

#[test]
fn no_repair_is_advised_if_its_loss_cannot_be_measured() {
    let mut plan = plan(true, &[], json!([command("n1", "SET b 1"), { "at": "3s", "crash": ["n1", "n2"] }]));
    plan["clients"][0]["reads"] = json!("100%");
    assert_eq!(Report::of(plan, 1, &Servers::default()).answer["repairs"], json!([]));
}

#[test]
fn an_error_reply_to_redis_cli_is_a_failure_although_it_exits_with_0() {
    let call = |line: &str| json!({ "at": "2s", "cli": format!("-h n1 {line}") });
    let report =
        on_model(false, &[], json!([call("ECHO 'ERR not really'"), call("ACL SETUSER bob <s3cret")]));
    let row = report.row("failed");
    assert!(
        row.starts_with("redis-cli (cli-2) was refused") && row.ends_with("ERR Error in ACL SETUSER"),
        "{row}"
    );
}

#[test]
fn wait_is_not_advised_for_writes_that_the_replica_lost_in_its_own_crash() {
    let takeover =
        json!({ "at": "6s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER", "TAKEOVER"] } });
    let timeline = json!([command("n4", "SAVE"), { "at": "4s", "crash": ["n1", "n4"] }, { "at": "5s", "restart": "n4" }, takeover]);
    let losses = on_model(true, &[], timeline).run.losses;
    assert!(!losses.is_empty() && losses.iter().all(|loss| !loss.remedies.contains(&"WAIT")), "{losses:?}");
}

#[test]
fn evicted_keys_are_counted() {
    let report = on_model(
        true,
        &[("maxmemory-policy", "allkeys-lru")],
        json!([command("n1", "CONFIG SET maxmemory 1")]),
    );
    assert_row(&report, "evicted", "keys on n1, at T+02.000s (maxmemory 1, allkeys-lru)");
    assert_row(&report, "lost", "apart from those to evicted keys");
}

#[test]
fn a_killed_reshard_is_named_with_its_open_slot_and_the_repair() {
    let reshard = "--cluster reshard n1:6379 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 5 --cluster-yes";
    let kill = json!({ "when": { "event": "slot-opened", "node": "n1" }, "crash": "cli" });
    let report = on_model(true, &[], json!([{ "at": "2s", "cli": reshard }, kill]));
    assert_row(&report, "failed", "redis-cli --cluster reshard (cli-1) was killed");
    assert_row(&report, "at the end", "slot 0 is open: migrating on n1; importing on n2");
    assert_eq!(report.answer["repairs"][0]["steps"][0]["action"], "fix");
}

#[test]
fn a_client_that_is_locked_out_is_named_and_a_password_is_not() {
    let report =
        on_model(true, &[], json!([command("n1", "ACL SETUSER default -set"), command("n2", "AUHT s3cret")]));
    assert_row(&report, "at the end", "requests of app still fail: NOPERM");
    assert_row(&report, "failed", "AUHT on n2 (command-2) was refused");
    assert!(!report.answer.to_string().contains("s3cret"));
}

#[test]
#[ignore = "slow"]
fn requests_after_the_final_heal_do_not_count() {
    let [short, long] = ["2s", "20s"].map(|timeout| {
        let settings = [("appendonly", "yes"), ("cluster-node-timeout", timeout)];
        on_model(true, &settings, json!([{ "at": "2s", "disk": { "node": "n1", "full": true } }]))
    });
    assert!(short.run.sim_ns < long.run.sim_ns);
    assert_eq!(short.answer["requests"], long.answer["requests"]);
    assert_row(&short, "healed", "rcsim itself ended disk-1 at T+10.000s");
}

#[test]
fn a_stop_whose_process_has_exited_is_not_reported_as_healed() {
    let report = on_model(true, &[], json!([{ "at": "4s", "rollout": ["n5"], "away": "1s" }]));
    assert_eq!(report.row("healed"), "");
}

#[test]
fn a_repair_uses_the_password_and_does_not_show_it() {
    let settings = [("requirepass", "s3cret"), ("masterauth", "s3cret")];
    let mut plan = plan(true, &settings, json!([{ "at": "2s", "crash": ["n1", "n2"] }]));
    plan["clients"][0]["password"] = json!("s3cret");
    let report = Report::of(plan, 1, &Servers::default());
    assert_eq!(report.answer["repairs"][0]["steps"][0]["action"], "takeover");
    assert!(!report.answer.to_string().contains("s3cret"));
}

#[test]
#[ignore = "slow"]
fn a_report_does_not_grow_with_the_cluster() {
    let mut plan = plan(true, &[], json!([{ "at": "2s", "crash": "minority" }]));
    (plan["cluster"]["masters"], plan["until"]) = (json!(41), json!("7s"));
    let run = rcsim_runner::run(&parse(&plan), &Options::seeded(1));
    let report = human(&run, &RunInfo::default(), Some(Interest::Story), &Plain);
    assert!(report.lines().count() < 150 && report.lines().all(|line| line.len() < 300), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_moved_key_is_compared_only_when_the_target_has_loaded_its_snapshot() {
    let key = generator::moved_key();
    let mut plan = generator::without_faults();
    let slot = rcsim_protocol::key_slot(key.as_bytes());
    plan["until"] = json!("8s");
    plan["timeline"] = json!([
        command("n2", &format!("CLUSTER SETSLOT {slot} IMPORTING id-of:n1")),
        command("n1", &format!("CLUSTER SETSLOT {slot} MIGRATING id-of:n2")),
        { "at": "2200ms", "command": { "node": "n1", "argv": ["MIGRATE", "ip-of:n2", "6379", key, "0", "500"] } },
        { "at": "3s", "command": { "node": "masters", "argv": ["SAVE"] } },
        { "at": "5s", "crash": ["n1", "n2"], "for": "100ms" },
    ]);
    let losses = rcsim_runner::run(&parse(&plan), &Options::seeded(1)).losses;
    assert!(losses.iter().any(|loss| *loss.key == *key), "{losses:?}");
    assert!(losses.iter().all(|loss| loss.cause.word() == "old-snapshot"), "{losses:?}");
}

#[test]
fn a_firewall_is_an_outage_only_if_it_leaves_no_connection() {
    for (resets, down_ms) in [(true, 3_000.0), (false, 0.0)] {
        let firewall = json!({ "between": ["app", "all"], "refuse": true, "reset": resets });
        let report = on_model(true, &[], json!([{ "at": "2s", "network": firewall, "for": "3s" }]));
        assert_eq!(report.answer["down_ms"], down_ms);
    }
}

#[test]
fn a_client_does_not_still_fail_for_an_outage_that_has_ended() {
    let mut plan = plan(
        true,
        &[],
        json!([{ "at": "4s", "network": { "between": ["app", "all"], "refuse": true, "reset": true }, "for": "5s" }]),
    );
    (plan["cluster"]["masters"], plan["clients"][0]["retries"]) = (json!(10), json!(0));
    let report = Report::of(plan, 1, &Servers::default());
    assert_row(&report, "at the end", "all slots are served, and every node is up");
}

#[test]
#[ignore = "slow"]
fn competing_elections_are_named_with_what_to_vary() {
    for (crashed, competes) in [(json!("minority"), true), (json!("n1"), false)] {
        let mut plan = plan(false, &[], json!([{ "at": "1s", "crash": crashed }]));
        plan["cluster"]["masters"] = json!(11);
        let row = Report::of(plan, 1, &Servers::default()).row("elections");
        assert_eq!(row.contains("shards competed for votes"), competes, "{row}");
    }
}

#[test]
fn a_restart_that_turns_the_aof_on_is_empty_and_not_short_of_an_fsync() {
    let restart = json!({ "at": "3500ms", "restart": "n1", "settings": { "appendonly": "yes" } });
    let report = on_model(true, &[], json!([{ "at": "3s", "crash": "n1" }, restart]));
    assert_row(&report, "lost", "restarted without its data");
}

#[test]
#[ignore = "slow"]
fn a_write_that_an_application_has_given_up_on_is_no_part_of_the_data_set() {
    if application::IS_SUPPORTED {
        let program = json!({ "id": application::HOST, "at": "1s", "exec": [application::PATH], "as": application::HOST });
        let timeline =
            json!([program, command("n1", "DEBUG SLEEP 1.5"), { "at": "5s", "crash": "n1", "for": "500ms" }]);
        let report = on_model(true, &[], timeline);
        assert!(report.answer["lost_keys"].as_u64() > Some(10), "{}", report.row("lost"));
        assert_eq!(super::keys::check(&report), Ok(()));
    }
}
