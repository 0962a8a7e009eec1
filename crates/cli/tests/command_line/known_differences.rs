//! Flushes of real size take their time, and a report names the known differences that its run has touched.

use serde_json::{Value, json};

use crate::binary::{object, run_text};

fn command(node: &str, line: &str) -> Value {
    json!({ "at": "1s", "command": { "node": node, "argv": Vec::from_iter(line.split(' ')) } })
}

/// Each shard has so many keys that freeing them takes 2.15 s.
fn with_data(version: &str, timeline: Value) -> Value {
    json!({
        "name": "x",
        "cluster": { "version": version, "settings": { "save": "" } },
        "data": { "bytes": "500MB", "keys": 5_000_000 },
        "timeline": timeline,
        "until": "7s",
    })
}

fn answer(scenario: &Value, changes: &[&str]) -> Value {
    let mut options = vec!["-q", "--format", "json"];
    options.extend(changes.iter().flat_map(|change| ["--set", change]));
    object(&run_text(&scenario.to_string(), &options))["answer"].clone()
}

/// The nodes that a flush has blocked for 2.15 s, in that order.
fn flushing_nodes(answer: &Value) -> Vec<&str> {
    let millis = |operation: &Value, key: &str| operation[key].as_f64().expect("a time");
    let mut nodes = Vec::new();
    for operation in answer["long_operations"].as_array().expect("operations") {
        assert_eq!(operation["name"], "flush");
        assert!(
            (millis(operation, "until_ms") - millis(operation, "from_ms") - 2150.0).abs() < 10.0,
            "{operation}"
        );
        nodes.push(operation["node"].as_str().expect("a node"));
    }
    nodes
}

fn differences(answer: &Value) -> Vec<&str> {
    let all = answer["known_differences"].as_array().expect("differences");
    all.iter().map(|difference| difference["kind"].as_str().expect("a kind")).collect()
}

#[test]
#[ignore = "slow"]
fn a_flush_blocks_the_master_and_then_its_replica_unless_it_is_lazy_dv_135() {
    let both = ["n1", "n4"];
    for (version, line, lazy, blocked) in [
        ("redis-7.0", "FLUSHALL", "no", &both[..]),
        ("redis-7.0", "FLUSHDB SYNC", "yes", &both),
        ("redis-7.0", "FLUSHALL ASYNC", "no", &[]),
        ("redis-7.0", "FLUSHALL", "yes", &[]),
        ("valkey-9.1", "FLUSHALL SYNC", "yes", &both),
    ] {
        let scenario = with_data(version, json!([command("n1", line)]));
        let answer = answer(&scenario, &[&format!("lazyfree-lazy-user-flush={lazy}")]);
        assert_eq!(flushing_nodes(&answer), blocked, "{version} {line} {lazy}");
        assert_eq!(answer["known_differences"], json!([]));
    }
}

#[test]
#[ignore = "slow"]
fn a_reset_blocks_a_replica_unless_valkey_frees_it_lazily_dv_135() {
    for (version, lazy, blocked) in [
        ("redis-7.0", "yes", &["n4"][..]),
        ("redis-8", "no", &["n4"]),
        ("valkey-9.1", "no", &["n4"]),
        ("valkey-9.1", "yes", &[]),
    ] {
        let scenario = with_data(version, json!([command("n4", "CLUSTER RESET")]));
        let answer = answer(&scenario, &[&format!("lazyfree-lazy-user-flush={lazy}")]);
        assert_eq!(flushing_nodes(&answer), blocked, "{version} {lazy}");
    }
}

#[test]
#[ignore = "slow"]
fn deletions_that_the_model_does_not_time_are_named() {
    let flush = with_data("redis-7.4", json!([command("n1", "FLUSHALL")]));
    let row = run_text(&flush.to_string(), &["-q"]).row("simplified");
    assert_eq!(row, "n1 finished a flush at once; a real server needs about 2.15s before it replies");
    let steps = ["CLUSTER DELSLOTSRANGE 0 999", "CLUSTER ADDSLOTSRANGE 0 999", "CLUSTER BUMPEPOCH"];
    let theft = with_data("redis-7.0", steps.map(|line| command("n2", line)).into());
    assert_eq!(differences(&answer(&theft, &[])), ["instant-deletion"]);
}

#[test]
#[ignore = "slow"]
fn only_a_run_that_touches_a_difference_names_it() {
    let expecting = |line: &str, reply: Value| {
        let mut entry = command("n1", line);
        entry["reply"] = reply;
        entry
    };
    let fill = command("n1", "SETRANGE b 4000000 x");
    let set = json!({ "at": "2s", "command": { "node": "n1", "argv": ["SET", "b", "1"] } });
    let import = command("n2", "CLUSTER MIGRATION IMPORT 0 0");
    for (timeline, change, expected) in [
        (json!([fill, set]), "maxmemory=2mb", &["tiny-maxmemory"][..]),
        (json!([fill, set]), "maxmemory=5mb", &[]),
        (json!([set]), "maxmemory=2mb", &[]),
        (json!([import]), "network.latency=100ms", &["fetch-over-slow-link"]),
        (json!([import]), "network.latency=1ms", &[]),
        (json!([expecting("scan 0", json!({ "starts-with": "0" }))]), "hz=10", &["expected-reply"]),
        (json!([expecting("GET b", json!("(nil)")), command("n1", "SCAN 0")]), "hz=10", &[]),
    ] {
        let scenario =
            json!({ "name": "x", "cluster": { "version": "redis-8" }, "timeline": timeline, "until": "4s" });
        assert_eq!(differences(&answer(&scenario, &[change])), expected, "{timeline} {change}");
    }
}
