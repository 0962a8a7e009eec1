//! What differs between neighbouring releases, and releases that are newer than every model.

use rcsim_observe::{Summary, Verdict};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{Scenario, Vocabulary};
use serde_json::{Value, json};

use crate::committed::parse;

const MIB: f64 = 1_048_576.0;

fn run(scenario: &Value) -> Summary {
    rcsim_runner::run(
        &parse(&scenario.to_string(), "x.json"),
        &Options { keep: Keep::All, ..Options::seeded(1) },
    )
}

#[test]
fn dv_68_valkey_reads_the_snapshots_of_redis_7_2_but_not_those_of_7_4() {
    let is_synced = |version| {
        let timeline =
            json!([{ "at": "1s", "crash": "n4" }, { "at": "2s", "restart": "n4", "version": "valkey-9.1" }]);
        let expect = json!([{ "event": "replication-up", "node": "n4" }]);
        let cluster = json!({ "version": version });
        run(&json!({ "name": "x", "cluster": cluster, "timeline": timeline, "expect": expect, "end": "until", "until": "15s" })).verdict
            == Verdict::Passed
    };
    assert_eq!(["redis-7.2", "redis-7.4"].map(is_synced), [true, false]);
}

/// How many MiB are written during a full sync before the master drops its replica, with a hard limit of 32 MiB.
fn written_until_dropped(version: &str, master: &Value, replica: &Value) -> f64 {
    let run = run(&json!({
        "name": "x", "data": { "bytes": "8GB", "keys": 8_000_000, "writes": "4MB/s" },
        "cluster": {
            "version": version,
            "settings": { "client-output-buffer-limit": "replica 32mb 0 0", "repl-backlog-size": "1mb" },
            "nodes": [{ "name": "n1", "settings": master }, { "name": "n4", "settings": replica }],
        },
        "timeline": [{ "at": "1s", "crash": "n4" }, { "at": "2s", "restart": "n4", "disk": "kept" }], "end": "until", "until": "200s",
    }));
    let mut events = run.records.iter().skip_while(|it| it.event.name() != "full-resync");
    let forked_ns = events.next().expect("a full sync begins").at_ns;
    let dropped_ns =
        events.find(|it| it.event.name() == "replica-dropped").expect("the replica is dropped").at_ns;
    (dropped_ns - forked_ns) as f64 / 1e9 * 4e6 / MIB
}

/// The figures are those of Redis 8.8.0 and Valkey 9.1.0 on loopback. With a second connection, its socket buffers held
/// up to 10 MiB more, which the model leaves out. Its writes come in steps, so it may be up to 2 MiB off in either direction.
#[test]
#[ignore = "slow"]
fn dv_29_a_replica_that_buffers_writes_is_dropped_as_late_as_by_the_real_servers() {
    let usual = json!({});
    let single = json!({ "repl-rdb-channel": "no" });
    let on_disk = json!({ "repl-diskless-sync": "no" });
    let dual = json!({ "dual-channel-replication-enabled": "yes" });
    let dual_on_disk = json!({ "dual-channel-replication-enabled": "yes", "repl-diskless-sync": "no" });
    let dual_with_more = json!({ "dual-channel-replication-enabled": "yes", "client-output-buffer-limit": "replica 64mb 0 0" });
    for (version, master, replica, real) in [
        ("redis-8", &usual, &usual, 72.5),
        ("redis-8", &usual, &single, 32.2),
        ("redis-8", &single, &usual, 32.2),
        ("redis-8", &usual, &json!({ "replica-full-sync-buffer-limit": "64mb" }), 102.3),
        ("redis-8", &on_disk, &usual, 32.2),
        ("redis-8", &usual, &on_disk, 73.9),
        ("valkey-9.1", &usual, &usual, 32.2),
        ("valkey-9.1", &dual, &dual, 68.2),
        ("valkey-9.1", &usual, &dual, 32.2),
        ("valkey-9.1", &dual_on_disk, &dual, 32.2),
        ("valkey-9.1", &dual, &dual_with_more, 102.5),
    ] {
        let written = written_until_dropped(version, master, replica);
        assert!((real - 12.0..real + 2.0).contains(&written), "{version} {master} {replica}: {written}");
    }
}

fn with_setting(version: &str, name: &str, value: &str, has_binaries: bool) -> Result<Scenario, String> {
    let text = json!({ "name": "x", "cluster": { "version": version, "settings": { name: value } }, "end": "until", "until": "1s" });
    let vocabulary = Vocabulary { has_binaries, ..rcsim_runner::vocabulary() };
    rcsim_scenario::parse(&text.to_string(), "x.json", &vocabulary).map_err(|errors| errors.to_string())
}

#[test]
fn a_later_release_or_a_binary_may_have_a_setting_that_the_model_lacks() {
    for (version, has_binaries, words) in
        [("valkey-9.3", false, "valkey-9.3 (on the model valkey-9.2)"), ("valkey-9.1", true, "valkey-9.1")]
    {
        let scenario =
            with_setting(version, "cluster-candidate-weight", "5", has_binaries).expect("it is valid");
        assert_eq!(
            scenario.cluster.settings,
            [("binary:cluster-candidate-weight".to_owned(), "5".to_owned())]
        );
        assert_eq!(parse(&scenario.to_json(), "saved.json"), scenario);
        let run = rcsim_runner::run(&scenario, &Options::seeded(1));
        assert_eq!((run.verdict, run.circumstances.versions.as_str()), (Verdict::Passed, words));
    }
    assert!(with_setting("valkey-9.1", "cluster-candidate-weight", "5", false).is_err());
}

#[test]
fn slips_and_lines_that_are_no_settings_stay_errors() {
    for (name, value) in [
        ("cluster-node-timout", "5s"),
        ("appendonly", "yse"),
        ("loadmodule", "/tmp/module.so"),
        ("binary:include", "other.conf"),
        ("binary:Loadmodule", "/tmp/module.so"),
        ("binary:save", "--loadmodule"),
    ] {
        assert!(with_setting("valkey-9.2", name, value, true).is_err(), "{name}");
    }
}
