//! Data of real size (the key `data`), and settings from a redis.conf.

use std::fs;

use serde_json::{Value, json};

use crate::binary::{CommandOutput, empty_folder, rcsim, rcsim_reading};

/// With these round rates, a shard takes 10 s to save and 20 s to load. Only n1 has 1 GB, in 100 slots.
pub(crate) const SCENARIO: &str = r#"{
  "name": "bulk",
  "cluster": {
    "version": "redis-7.0",
    "settings": { "cluster-node-timeout": "5s", "save": "", "repl-diskless-sync-delay": "0" },
    "nodes": [{ "name": "n1", "slots": "0-99" }, { "name": "n2", "slots": "100-10922" }]
  },
  "data": {
    "bytes": "1kB", "keys": 1,
    "shards": [{ "master": "n1", "bytes": "1GB", "keys": 1000000, "snapshot": "500MB" }],
    "rates": { "save": "50MB/s", "load": "25MB/s", "migrate-per-key": "0s" }
  },
  "process": { "fork-per-gib": "29ms", "save-per-key": "0s", "load-per-key": "0s" },
  "network": { "latency": "1ms" },
  "until": "40s",
  "end": "judged"
}"#;
const WRITES: &str = "data.shards.0.writes=2MB/s";

struct Run(CommandOutput);

impl Run {
    fn of(timeline: &[Value], changes: &[&str]) -> Run {
        let timeline = format!("timeline={}", json!(timeline));
        let mut words = vec!["run", "-", "--require-judged", "--format", "ndjson", "--set", &timeline];
        words.extend(changes.iter().flat_map(|change| ["--set", change]));
        Run(rcsim_reading(SCENARIO, &words))
    }

    #[track_caller]
    fn exits(self, code: i32) -> Run {
        assert_eq!(
            self.0.code,
            code,
            "{} {}",
            self.0.stderr,
            self.0.stdout.lines().last().unwrap_or_default()
        );
        self
    }

    /// When this event happened, in seconds.
    fn times(&self, event: &str) -> Vec<f64> {
        let lines = self.0.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        lines
            .filter(|it| it["event"] == event)
            .filter_map(|it| Some(it["at_ms"].as_f64()? / 1000.0))
            .collect()
    }

    #[track_caller]
    fn takes(&self, from: &str, to: &str, seconds: f64) {
        let took = self.times(to)[0] - self.times(from)[0];
        assert!((took / seconds - 1.0).abs() < 0.06, "{took} s from {from} to {to}, not {seconds} s");
    }
}

fn command(at: &str, node: &str, line: &str) -> Value {
    json!({ "at": at, "command": { "node": node, "argv": Vec::from_iter(line.split(' ')) } })
}

fn restart(at: &str, node: &str) -> Value {
    json!({ "at": at, "crash": node, "for": "100ms" })
}

fn reshard(options: &str) -> Value {
    let line = "--cluster reshard n1:6379 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-yes";
    json!({ "at": "1s", "cli": format!("{line} {options}"), "exit": 0 })
}

#[test]
#[ignore = "slow"]
fn saves_and_loads_go_at_the_speed_of_the_process_or_of_the_disk() {
    for (line, disk, save, load) in
        [("BGSAVE", 999, 10.0, 20.0), ("SAVE", 999, 10.0, 20.0), ("BGSAVE", 20, 25.0, 25.0)]
    {
        let disk = format!("data.rates.disk={disk}MB/s");
        let run = Run::of(&[command("1s", "n4", line), restart("30s", "n4")], &[&disk]).exits(0);
        run.takes("fault-started", "rdb-saved", save);
        run.takes("loading-started", "data-loaded", load);
    }
}

#[test]
#[ignore = "slow"]
fn a_slow_fork_causes_a_failover() {
    for (fork, failovers) in [("process.fork-per-gib=1s", 0), ("process.fork-per-gib=15s", 1)] {
        let run = Run::of(&[command("1s", "n1", "BGSAVE")], &[fork]).exits(0);
        assert_eq!(run.times("promoted").len(), failovers);
    }
}

#[test]
#[ignore = "slow"]
fn background_writes_lengthen_the_aof_until_it_is_rewritten() {
    for preamble in ["aof-use-rdb-preamble=yes", "aof-use-rdb-preamble=no"] {
        let changes = [WRITES, "appendonly=yes", preamble, "auto-aof-rewrite-percentage=20", "until=70s"];
        let run = Run::of(&[restart("37.5s", "n4")], &changes).exits(0);
        run.takes("loading-started", "data-loaded", 23.0);
        run.takes("crashed", "aof-rewritten", 22.5);
    }
}

#[test]
#[ignore = "slow"]
fn a_full_sync_is_awaited_and_judged_however_long_it_takes() {
    for (change, seconds) in [
        ("repl-diskless-sync=no", 30.0),
        ("repl-diskless-load=on-empty-db", 20.0),
        ("network.bandwidth=5MB/s", 120.0),
        ("data.rates.disk=20MB/s", 50.0),
        // Longer than `repl-timeout`.
        ("data.rates.load=5MB/s", 110.0),
    ] {
        let run = Run::of(&[restart("1s", "n4")], &[change]).exits(0);
        run.takes("full-resync", "replication-up", seconds);
        assert!(run.times("replica-dropped").is_empty(), "{change}");
    }
}

#[test]
#[ignore = "slow"]
fn a_loop_of_full_syncs_fails_the_run() {
    for way in ["repl-diskless-sync=yes", "repl-diskless-sync=no"] {
        let run = |limit| {
            let limit = format!("client-output-buffer-limit=replica {limit} 0 0");
            Run::of(&[restart("1s", "n4")], &[WRITES, way, &limit])
        };
        run("64mb").exits(0);
        // The buffer overflows while the replica loads, or already during the transfer.
        for limit in ["48mb", "8mb"] {
            assert!(run(limit).exits(3).0.stdout.contains("n1 is in a loop of full syncs"), "{way} {limit}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_loop_names_the_limit_in_force_and_asks_for_no_more_time() {
    let timeline = format!("timeline=[{}]", restart("1s", "n4"));
    let changes = [&timeline, WRITES, "repl-backlog-size=8m", "client-output-buffer-limit=replica 1m 0 0"];
    let words =
        Vec::from_iter(["run", "-"].into_iter().chain(changes.into_iter().flat_map(|it| ["--set", it])));
    let text = Vec::from_iter(rcsim_reading(SCENARIO, &words).stdout.split_whitespace()).join(" ");
    assert!(text.contains("repl-backlog-size raises to 8000000"), "{text}");
    assert!(text.contains("rcsim gave up") && !text.contains("to judge the rest"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_replica_that_falls_ever_further_behind_does_not_pass() {
    Run::of(&[], &[WRITES, "network.bandwidth=3MB/s"]).exits(0);
    Run::of(&[], &[WRITES, "network.bandwidth=1.5MB/s", "client-output-buffer-limit=replica 0 0 0"]).exits(5);
}

#[test]
#[ignore = "slow"]
fn a_loading_replica_raises_no_alarm_and_hides_no_bug() {
    let timeline = [restart("1s", "n4"), json!({ "at": "15s", "crash": "n2", "for": "20s" })];
    Run::of(&timeline, &["data.rates.load=5MB/s"]).exits(0);
    Run::of(&timeline, &["data.rates.load=5MB/s", r#"without=["fail-ends"]"#]).exits(3);
}

#[test]
#[ignore = "slow"]
fn the_backlog_must_hold_the_writes_which_follow_the_slots_to_a_new_master() {
    let pause = json!({ "at": "10s", "pause": "n1", "for": "10s" });
    let timeline =
        [command("1s", "n4", "CLUSTER FAILOVER"), pause, command("10s", "n4", "CLIENT KILL TYPE replica")];
    for (backlog, syncs) in [("repl-backlog-size=21m", 0), ("repl-backlog-size=19m", 1)] {
        assert_eq!(Run::of(&timeline, &[WRITES, backlog]).exits(0).times("full-resync").len(), syncs);
    }
}

#[test]
#[ignore = "slow"]
fn a_reshard_takes_three_round_trips_for_each_batch() {
    // Five slots have 50,000 keys, and take 1.5 s to save and load.
    for (pipeline, seconds) in [(10, 31.5), (100, 4.6)] {
        let run = Run::of(&[reshard(&format!("--cluster-slots 5 --cluster-pipeline {pipeline}"))], &[]);
        run.exits(0).takes("fault-started", "program-ended", seconds);
    }
}

#[test]
#[ignore = "slow"]
fn a_big_key_blocks_migrate_but_no_atomic_migration() {
    let key = |size| format!(r#"data.big-keys=[{{ "slot": 0, "bytes": "{size}" }}]"#);
    let moved = |size, other| Run::of(&[reshard("--cluster-slots 1")], &[&key(size), other]);
    assert!(moved("20MB", WRITES).exits(0).times("promoted").is_empty());
    assert!(!moved("500MB", WRITES).times("promoted").is_empty());
    assert!(moved("20MB", "proto-max-bulk-len=10mb").exits(1).0.stdout.contains("invalid bulk length"));
    for (version, entry) in [
        ("version=valkey-9.1", command("1s", "n1", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 9 NODE id-of:n2")),
        ("version=redis-8", command("1s", "n2", "CLUSTER MIGRATION IMPORT 0 9")),
    ] {
        let run = Run::of(&[entry], &[version, &key("500MB")]).exits(0);
        run.takes("fault-started", "slots-moved", 22.0);
        assert!(run.times("promoted").is_empty());
    }
}

#[test]
#[ignore = "slow"]
fn bulk_and_backlog_count_for_maxmemory() {
    let moved =
        |policy| Run::of(&[reshard("--cluster-slots 3")], &["nodes.n2.settings.maxmemory=15mb", policy]);
    assert!(moved("maxmemory-policy=noeviction").exits(1).0.stdout.contains("OOM command not allowed"));
    assert!(!moved("maxmemory-policy=allkeys-lru").exits(0).times("key-evicted").is_empty());
    for (backlog, count) in [("repl-backlog-size=10mb", 0), ("repl-backlog-size=100mb", 1)] {
        let run = Run::of(&[], &[WRITES, "maxmemory=1050m", "maxmemory-policy=allkeys-lru", backlog]);
        assert_eq!(run.exits(0).times("maxmemory-reached").len(), count);
    }
}

#[test]
fn impossible_data_are_refused() {
    for (change, expected) in [
        ("data.bytes=20", "size"),
        ("data.bytes=2TB", "at most 1TB"),
        ("data.keys=5000", "do not fit"),
        ("data.shards.0.master=n4", "is not a master"),
        ("data.writes=3GB/s", "must be from"),
        (r#"data.big-keys=[{ "slot": 1, "bytes": "5GB" }]"#, "at most 4GB"),
        (r#"cluster={ "formed": false }"#, "slots have owners"),
    ] {
        let refused = Run::of(&[], &[change]).exits(2).0;
        assert!(refused.stderr.contains(expected), "{change}: {refused:?}");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn a_binary_is_refused() {
    let binaries = std::env::var("RCSIM_BINARIES").expect("RCSIM_BINARIES names a server");
    let refused =
        rcsim_reading(SCENARIO, &["run", "-", "--server", binaries.split(':').next().expect("one")]);
    assert!(refused.code == 2 && refused.stderr.contains("with `data`"), "{refused:?}");
}

/// n2 needs twice `repl-timeout` to load 100 stored keys. Of 2.4 MB, the first 2 MiB take too long.
fn assert_only_a_large_snapshot_keeps_the_link(options: &[&str]) {
    for (value_bytes, drops) in [(100, 1), (24_000, 1), (100_000, 0)] {
        let fill = format!("for i = 1, 100 do redis.call('SETRANGE', '{{a}}' .. i, {value_bytes}, 'x') end");
        let fill = json!({ "at": "1s", "command": { "node": "n1", "argv": ["EVAL", fill, "1", "a"] } });
        let settings = json!({
            "repl-timeout": 5, "repl-ping-replica-period": 1, "repl-diskless-sync-delay": 0,
            "rdbcompression": "no", "key-load-delay": 100_000, "save": ""
        });
        let scenario = json!({
            "name": "a slow load", "cluster": { "masters": 1, "settings": settings },
            "timeline": [fill, restart("2s", "n2")], "until": "15s"
        });
        let words = [&["run", "-", "--format", "ndjson"], options].concat();
        let run = Run(rcsim_reading(&scenario.to_string(), &words)).exits(0);
        assert_eq!(run.times("replica-dropped").len(), drops, "{value_bytes} bytes with {options:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_replica_that_loads_megabytes_keeps_its_link() {
    assert_only_a_large_snapshot_keeps_the_link(&[]);
}

#[test]
#[ignore = "needs server binaries"]
fn a_replica_that_loads_megabytes_keeps_its_link_if_either_side_is_a_binary() {
    let binaries = std::env::var("RCSIM_BINARIES").expect("RCSIM_BINARIES names a server");
    for nodes in ["", "n1=", "n2="] {
        let server = format!("{nodes}{}", binaries.split(':').next().expect("one"));
        assert_only_a_large_snapshot_keeps_the_link(&["--server", &server]);
    }
}

#[test]
fn a_plan_keeps_the_data_and_the_settings_of_a_redis_conf_but_no_secret() {
    let folder = empty_folder("redis-conf");
    let write = |name, text: &str| fs::write(folder.join(name), text).expect("the folder is writable");
    write("my.json", SCENARIO);
    write("redis.conf", "port 7001\ncluster-node-timeout 77777\nrequirepass hunter2\ninclude more.conf\n");
    let plan = |more| {
        write("more.conf", more);
        let plan =
            rcsim(&["plan", &folder.join("my.json").to_string_lossy(), "--set", "redis-conf=redis.conf"]);
        assert!(!format!("{plan:?}").contains("hunter2"), "{plan:?}");
        plan
    };
    let good =
        plan("repl-backlog-size 3m\nmasterauth hunter2\nuser a on >hunter2\nrename-command KEYS hunter2");
    let saved: Value = serde_json::from_str(&good.stdout).expect("a plan is JSON");
    let settings = &saved["cluster"]["settings"];
    assert_eq!([&settings["repl-backlog-size"], &settings["cluster-node-timeout"]], ["3000000", "5s"]);
    assert!(settings["port"].is_null() && saved["cluster"]["redis-conf"].is_null(), "{saved}");
    let given: Value = serde_json::from_str(SCENARIO).expect("JSON");
    assert_eq!([&saved["data"], &saved["process"]], [&given["data"], &given["process"]]);
    assert!(good.stderr.contains("requirepass"), "{good:?}");
    for (text, expected) in [
        ("\nrequirepass \"hunter2", "line 2 of more.conf"),
        ("hunter2", "unknown setting"),
        ("include more.conf", "includes itself"),
        ("include gone.conf", "cannot read gone.conf"),
    ] {
        let refused = plan(text);
        assert!(refused.code == 2 && refused.stderr.contains(expected), "{refused:?}");
    }
}

#[test]
#[ignore = "slow"]
fn the_size_of_a_snapshots_pieces_changes_neither_the_length_of_a_sync_nor_its_timeouts() {
    let throttle = |at: &str, bandwidth: &str| {
        let link = json!({ "between": ["n1", "n4"], "bandwidth": bandwidth });
        json!({ "at": at, "network": link, "for": "25s" })
    };
    let synced = |timeline: &[Value], setting: &str| {
        let changes = ["data.rates.save=100MB/s", "data.rates.load=100MB/s", "repl-timeout=15", setting];
        let run = Run::of(timeline, &changes);
        assert_eq!(run.times("full-resync").len(), 1, "the sync was repeated");
        run.times("replication-up")[0]
    };

    // A fault of the network brings small pieces, even if it slows nothing down.
    let large = synced(&[restart("1s", "n4")], "repl-diskless-sync=yes");
    let small = synced(&[restart("1s", "n4"), throttle("1s", "100GB/s")], "repl-diskless-sync=yes");
    assert!((large - small).abs() < 0.1, "{large} s in large pieces, and {small} s in small ones");

    // A large piece would need 20 s on this link.
    synced(&[restart("1s", "n4"), throttle("3s", "100kB/s")], "repl-diskless-sync=no");
}
