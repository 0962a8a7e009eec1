//! Each kind of fault on the hosts of binaries, and clusters in which binaries and models are mixed.

use std::path::Path;
use std::sync::LazyLock;

use rcsim::binaries::{self, Servers};
use rcsim::prelude::*;

use super::binaries;

/// The cluster settings of all tests; they keep a run short.
const SETTINGS: &str = r#""cluster-node-timeout": "1s", "repl-diskless-sync-delay": "0""#;
const CLIENT: &str = r#""clients": [{ "name": "c1", "rate": "50/s", "keys": 300 }]"#;

/// For each binary: n1 and its replica n4 run the binary. The other nodes run the model, which is faster.
static FIRST_SHARDS: LazyLock<Vec<Servers>> =
    LazyLock::new(|| binaries().iter().map(|path| on_nodes(&["n1", "n4"], path)).collect());

fn on_nodes(nodes: &[&str], path: &Path) -> Servers {
    nodes.iter().try_fold(Servers::default(), |servers, node| servers.node(node, path)).unwrap()
}

/// Runs three masters with a replica each, and fails unless the run passes with all its expectations. The models have
/// the given version. Returns the version of the binary.
#[track_caller]
fn assert_passes(servers: &Servers, version: Version, settings: &str, keys: &str) -> Version {
    let cluster = format!(r#"{{ "version": "{version}", "settings": {{ {SETTINGS} {settings} }} }}"#);
    let scenario = rcsim::parse(&format!(r#"{{ "name": "test", "cluster": {cluster}, {keys} }}"#)).unwrap();
    let run = binaries::run(&scenario, &Options::seeded(1), servers).unwrap();
    let summary = &run.summary;
    let failed: Vec<_> = summary.expectations.iter().filter(|it| it.held() != Some(true)).collect();
    let passed = summary.verdict == Verdict::Passed && failed.is_empty();
    assert!(passed, "{:?}\n{}\n{failed:#?}", run.binaries.binaries, rcsim::verdict_line(summary));
    run.binaries.binaries[0].judged_as
}

#[track_caller]
fn assert_passes_with_each_binary(settings: &str, keys: &str) {
    for servers in FIRST_SHARDS.iter() {
        assert_passes(servers, Version::Redis70, settings, keys);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn a_binary_finds_its_nodes_conf_however_the_path_is_spelled() {
    let keys = r#""timeline": [{ "at": "1s", "crash": "n1", "for": "4s" }],
        "expect": [{ "event": "promoted", "node": "n4" }, { "role": { "node": "n1", "is": "replica" } }], "until": "10s""#;
    for path in ["/data/nodes.conf", "./nodes.conf", "/var/lib/redis/nodes.conf"] {
        assert_passes_with_each_binary(&format!(r#", "cluster-config-file": "{path}""#), keys);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_masters_are_replaced_after_each_fault_that_silences_them() {
    for fault in [
        r#""pause": "n1", "for": "4s""#,
        r#""partition": [["n1"], ["*"]], "for": "4s""#,
        r#""power-off": "n1" }, { "at": "5s", "restart": "n1""#,
        r#""stop": "n1" }, { "at": "5s", "restart": "n1""#,
        r#""slow": { "node": "n1", "loop": "3s" }, "for": "3s""#,
        r#""network": { "between": ["n1", "*"], "drop": ["ping", "pong"] }, "for": "4s""#,
    ] {
        let expect =
            r#"{ "event": "promoted", "node": "n4" }, { "role": { "node": "n1", "is": "replica" } }"#;
        let keys = format!(
            r#""timeline": [{{ "at": "1s", {fault} }}], "expect": [{expect}], "until": "10s", "end": "until""#
        );
        assert_passes_with_each_binary("", &keys);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_power_loss_keeps_acknowledged_writes_only_if_fsync_is_honest() {
    let lie = r#"{ "at": "1s", "disk": { "node": ["n1", "n4"], "fsync": "lie" }, "for": "2500ms" },"#;
    for (fault, lost) in [("", "0"), (lie, r#"{ "at-least": 1 }"#)] {
        let timeline = format!(
            r#"{fault} {{ "at": "3s", "power-off": ["n1", "n4"] }}, {{ "at": "4s", "restart": ["n1", "n4"] }}"#
        );
        let expect = format!(r#"{{ "lost-acknowledged-writes": {lost} }}"#);
        let keys = format!(
            r#"{CLIENT}, "timeline": [{timeline}], "expect": [{expect}], "until": "9s", "end": "until""#
        );
        assert_passes_with_each_binary(r#", "appendonly": "yes", "appendfsync": "always""#, &keys);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_reports_a_full_disk_and_sees_a_clock_jump() {
    let keys = r#""timeline": [
        { "at": "1s", "disk": { "node": "n1", "full": true }, "for": "1s" },
        { "at": "1100ms", "command": { "node": "n1", "argv": ["SAVE"] }, "reply": { "error": "ERR" } },
        { "at": "2100ms", "command": { "node": "n1", "argv": ["SAVE"] }, "reply": "OK" },
        { "at": "2200ms", "command": { "node": "n1", "argv": ["SET", "b", "1", "EX", "20"] }, "reply": "OK" },
        { "at": "3s", "clock": { "node": "n1", "jump": "+30s" } },
        { "at": "3100ms", "command": { "node": "n1", "argv": ["TTL", "b"] }, "reply": { "contains": "-2" } }
    ], "until": "8s", "end": "until""#;
    assert_passes_with_each_binary("", keys);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_keeps_the_write_error_of_a_failed_first_rewrite() {
    assert_passes_with_each_binary("", LASTING_MISCONF);
}

#[test]
fn ao_14_the_model_keeps_the_write_error_of_a_failed_first_rewrite() {
    let scenario = crate::committed::parse(&format!(r#"{{ "name": "a", {LASTING_MISCONF} }}"#), "scenario");
    let summary = rcsim_runner::run(&scenario, &rcsim_runner::Options::seeded(1));
    assert!(summary.findings.is_empty(), "{:?}", summary.findings);
}

/// The disk is full during the first rewrite of the append-only file, and writes are refused long afterwards.
const LASTING_MISCONF: &str = r#""process": { "save-per-key": "100ms" }, "timeline": [
    { "at": "1s", "command": { "node": "n1", "argv": ["MSET", "{b}1", "1", "{b}2", "1", "{b}3", "1"] } },
    { "at": "2s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "appendonly", "yes"] } },
    { "at": "2050ms", "disk": { "node": "n1", "full": true }, "for": "400ms" },
    { "at": "2100ms", "command": { "node": "n1", "argv": ["SET", "b", "1"] }, "reply": "OK" },
    { "at": "8s", "command": { "node": "n1", "argv": ["SET", "b", "2"] }, "reply": { "error": "MISCONF" } }
], "expect": [{ "event": "aof-rewritten" }, { "longest-outage": { "at-least": "1s" }, "writes": true }], "until": "9s", "end": "until""#;

#[test]
#[ignore = "needs server binaries"]
fn binary_master_drops_a_paused_replica_when_the_buffers_are_full() {
    let write = r#"["EVAL", "redis.call('SET', KEYS[1], string.rep('x', 500000))", "1", "b"]"#;
    let keys = |writes_end: &str, drops: u32| {
        format!(
            r#""timeline": [
                {{ "at": "1s", "pause": "n4", "for": "3s" }},
                {{ "every": "100ms", "from": "1100ms", "to": "{writes_end}", "command": {{ "node": "n1", "argv": {write} }} }}
            ], "expect": [{{ "event": "full-resync", "node": "n1", "count": {drops} }}], "until": "8s", "end": "until""#
        )
    };
    let limit = r#", "client-output-buffer-limit": "replica 1mb 0 0", "repl-backlog-size": "1mb""#;
    // The kernel's buffers take 3 MB, but not 10 MB.
    assert_passes_with_each_binary(limit, &keys("1650ms", 0));
    assert_passes_with_each_binary(limit, &keys("3050ms", 1));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_answers_loading_while_it_loads_slowly() {
    let fill = r#"["EVAL", "for i = 1, 500 do redis.call('SET', '{b}' .. i, i) end", "1", "b"]"#;
    let keys = format!(
        r#""process": {{ "load-per-key": "4ms" }}, "timeline": [
            {{ "at": "1s", "command": {{ "node": "n1", "argv": {fill} }} }},
            {{ "at": "2s", "command": {{ "node": "n4", "argv": ["SAVE"] }}, "reply": "OK" }},
            {{ "at": "3s", "crash": "n4" }},
            {{ "at": "4s", "restart": "n4" }},
            {{ "at": "4500ms", "command": {{ "node": "n4", "argv": ["DBSIZE"] }}, "reply": {{ "error": "LOADING" }} }},
            {{ "at": "7s", "command": {{ "node": "n4", "argv": ["DBSIZE"] }}, "reply": {{ "contains": "500" }} }}
        ], "until": "8s", "end": "until""#
    );
    assert_passes_with_each_binary("", &keys);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_and_model_replicate_fail_over_and_migrate_keys_in_both_directions() {
    let keys = format!(
        r#"{CLIENT}, "timeline": [
            {{ "at": "1s", "network": {{ "between": ["n1", "n4"], "reset": true }}, "for": "5ms" }},
            {{ "at": "3s", "crash": "n1" }},
            {{ "at": "7s", "restart": "n1" }},
            {{ "at": "9s", "cli": "--cluster reshard n2:6379 --cluster-from {{id-of:n4}} --cluster-to {{id-of:n2}} --cluster-slots 100 --cluster-yes", "exit": 0 }}
        ], "expect": [
            {{ "event": "partial-resync", "node": "n1" }},
            {{ "event": "promoted", "node": "n4" }},
            {{ "event": "full-resync", "node": "n4" }},
            {{ "lost-acknowledged-writes": {{ "at-most": 1 }} }},
            {{ "state": "converged" }}
        ], "until": "15s", "end": "until""#
    );
    for path in binaries() {
        let version = assert_passes(&on_nodes(&["n1", "n2"], &path), Version::Redis70, "", &keys);
        // Now the model loads the snapshot of the binary, which an older version could not read.
        assert_passes(&on_nodes(&["n4"], &path), version, "", &keys);
    }
}
