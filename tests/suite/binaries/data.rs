//! The keys of binaries: lost writes, append-only files, evictions, slot migrations, and replicas that diverge.

use std::collections::BTreeSet;
use std::path::Path;

use rcsim::binaries::{self, Run, Servers};
use rcsim::prelude::*;
use rcsim_observe::{LossCause, OperationKind};

use super::binaries;

/// Runs a scenario, given as its keys after `name`, and asserts that every invariant was judged.
fn run(path: &Path, keys: &str) -> Summary {
    let scenario = rcsim::parse(&format!(r#"{{ "name": "x", {keys} }}"#)).unwrap();
    let options = Options { operations: true, ..Options::seeded(1) };
    let run: Run = binaries::run(&scenario, &options, &Servers::all(path).unwrap()).unwrap();
    assert_eq!(run.binaries.unjudged_invariants, [], "{}", path.display());
    run.summary
}

fn assert_passed(summary: &Summary) {
    assert_eq!(summary.verdict, Verdict::Passed, "{:?}", summary.findings);
}

/// Compares the ledger with what redis-cli reads at 8 s from three lists in a slot of n1, and returns the causes.
fn compare_ledger_with_reads(path: &Path, settings: &str, faults: &str) -> BTreeSet<LossCause> {
    let read = |key| format!(r#"{{ "at": "8s", "cli": "-c -h n2 LRANGE {{basket:0}}:{key} 0 -1" }}"#);
    let reads = [0, 1, 2].map(read).join(", ");
    let keys = format!(
        r#""cluster": {{ "settings": {{ "cluster-node-timeout": "1s", {settings} }} }}, "until": "8100ms", "end": "until",
        "clients": [ {{ "name": "c1", "workload": "lists", "prefix": "basket", "group": 3, "keys": 3, "reads": "0/1",
            "rate": "50/s", "near": "n1" }} ],
        "timeline": [ {faults}, {reads} ]"#
    );
    let summary = run(path, &keys);
    assert_passed(&summary);
    let output: String = summary.programs.iter().map(|program| program.standard_output()).collect();
    let present: BTreeSet<u64> = output.lines().filter_map(|line| line.parse().ok()).collect();
    let acknowledged =
        summary.operations.iter().filter(|it| it.outcome.is_ok() && it.told_ns < 8_000_000_000);
    let missing = acknowledged.filter_map(|operation| match operation.kind {
        OperationKind::Append(element) if !present.contains(&element) => Some(element),
        _ => None,
    });
    assert_eq!(summary.losses.iter().map(|loss| loss.value).collect::<BTreeSet<_>>(), missing.collect());
    summary.losses.iter().map(|loss| loss.cause).collect()
}

#[test]
#[ignore = "needs server binaries"]
fn binary_ledger_names_the_writes_that_a_client_misses_after_a_partition_lw_2() {
    let partition = r#"{ "at": "1s", "partition": [["n1"], ["*"]], "for": "4s" }"#;
    for path in binaries() {
        let causes = compare_ledger_with_reads(&path, r#""appendonly": "no""#, partition);
        assert!(causes.contains(&LossCause::IsolatedMaster), "{causes:?}");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_ledger_names_the_writes_that_a_power_loss_takes_from_the_aof_lw_3() {
    let power_loss = r#"{ "at": "2900ms", "power-off": "n1" }, { "at": "3s", "restart": "n1" }"#;
    let settings = r#""appendonly": "yes", "appendfsync": "no", "cluster-replica-no-failover": "yes""#;
    for path in binaries() {
        assert_eq!(compare_ledger_with_reads(&path, settings, power_loss), [LossCause::AofPolicy].into());
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_snapshots_and_files_with_every_type_can_be_read() {
    let client = |name| format!(r#"{{ "name": "{name}", "workload": "{name}", "keys": 6, "rate": "20/s" }}"#);
    let clients = ["counters", "sessions", "sets", "hashes", "leaderboards", "streams", "queues"]
        .map(client)
        .join(", ");
    let keys = format!(
        r#""cluster": {{ "replicas": 0, "settings": {{ "appendonly": "yes", "appendfsync": "always" }} }}, "until": "2500ms", "end": "until",
        "clients": [ {clients} ], "expect": [ {{ "longest-outage": {{ "at-least": "100ms" }} }}, {{ "event": "aof-rewritten" }}, {{ "lost-acknowledged-writes": 0 }} ],
        "timeline": [ {{ "at": "1s", "command": {{ "node": "n1", "argv": ["BGREWRITEAOF"] }} }}, {{ "at": "2s", "crash": "n1" }} ]"#
    );
    for path in binaries() {
        let summary = run(&path, &keys);
        assert_passed(&summary);
        assert!(summary.clients.unreachable_acknowledged > 0, "the files of n1 have writes");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_evictions_are_named_and_are_no_lost_writes_ev_2() {
    // Every server needs more than this limit for itself, so it evicts all keys.
    let keys = r#""cluster": { "replicas": 0, "settings": { "maxmemory-policy": "allkeys-lru" } }, "until": "2s", "end": "until",
        "clients": [ { "name": "c1", "workload": "counters", "keys": 20, "reads": "0/1" } ],
        "timeline": [ { "at": "1s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "maxmemory", "1"] } } ],
        "expect": [ { "longest-outage": { "at-least": "100ms" }, "writes": true }, { "event": "key-evicted", "node": "n1" }, { "lost-acknowledged-writes": 0 } ]"#;
    binaries().iter().for_each(|path| assert_passed(&run(path, keys)));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_replica_with_a_key_that_its_master_lacks_is_a_finding_s14() {
    let keys = r#""cluster": { "settings": { "enable-debug-command": "yes" } }, "until": "2s", "end": "until",
        "timeline": [ { "at": "1s", "command": { "node": "n4", "argv": ["DEBUG", "POPULATE", "1"] } } ]"#;
    for path in binaries() {
        let findings = run(&path, keys).findings;
        assert_eq!(findings.iter().map(|finding| finding.id.as_str()).collect::<Vec<_>>(), ["S14"]);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_data_is_not_compared_in_the_middle_of_a_slow_script_but_after_it_s14() {
    // The second DEBUG DIGEST makes a comparison due just when the script has deleted the key, and yields.
    let keys = r#""cluster": { "masters": 1, "settings": { "enable-debug-command": "yes", "busy-reply-threshold": "1" } },
        "until": "3s", "end": "until", "timeline": [
        { "at": "400ms", "command": { "node": "n1", "argv": ["SET", "a", "1"] } },
        { "at": "500ms", "slow": { "node": "n1", "loop": "10ms" }, "for": "1500ms" },
        { "at": "500ms", "command": { "node": "n2", "argv": ["DEBUG", "DIGEST"] } },
        { "at": "550ms", "command": { "node": "n1", "argv": ["session:a", "DEBUG DIGEST"] } },
        { "at": "550ms", "command": { "node": "n1",
          "argv": ["session:b", "EVAL \"redis.call('DEL', 'a') for round = 1, 8000000 do end\" 1 a"] } },
        { "at": "2500ms", "command": { "node": "n2", "argv": ["DEBUG", "POPULATE", "0"] } } ]"#;
    for path in binaries() {
        assert_passed(&run(&path, keys));
        let with_stray_key = keys.replace(r#""POPULATE", "0""#, r#""POPULATE", "1""#);
        assert_eq!(run(&path, &with_stray_key).findings[0].id, "S14");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_whose_child_is_killed_reports_a_failed_save_like_the_model_rb_3() {
    let keys = r#""cluster": { "masters": 1 }, "process": { "save-per-key": "300ms" }, "until": "1s", "end": "until", "timeline": [
        { "at": "400ms", "command": { "node": "n1", "argv": ["SET", "a", "1"] } },
        { "at": "500ms", "command": { "node": "n1", "argv": ["BGSAVE"] } },
        { "at": "600ms", "crash": "n1", "child": true } ], "expect": [{ "event": "rdb-save-failed", "count": 1 },
        { "longest-outage": { "at-least": "100ms" }, "writes": true }]"#;
    binaries().iter().for_each(|path| assert_passed(&run(path, keys)));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_atomic_slot_migration_is_seen_if_the_server_has_it_dv_58() {
    // A server knows at most one of the two commands.
    let keys = r#""clients": [ { "name": "c1" } ], "until": "3s", "end": "until", "expect": [ { "lost-acknowledged-writes": 0 } ],
        "timeline": [
            { "at": "1s", "command": { "node": "n1", "argv": ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "2000", "NODE", "id-of:n2"] }, "must-fire": false },
            { "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "MIGRATION", "IMPORT", "0", "2000"] }, "must-fire": false } ]"#;
    for path in binaries() {
        let summary = run(&path, keys);
        assert_passed(&summary);
        let seen =
            ["slots-moved", "slot-migration", "keys-dropped"].map(|name| summary.coverage.contains_key(name));
        assert_eq!(seen, [seen[0]; 3], "{}", path.display());
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_waits_for_a_stalled_disk_to_truncate_its_append_only_file() {
    let keys = r#""cluster": { "masters": 1, "replicas": 0, "settings": { "appendonly": "yes" } }, "until": "15s", "end": "until",
        "clients": [ { "name": "c1", "keys": 1 } ],
        "timeline": [ { "at": "1s", "disk": { "node": "n1", "write": "stall" }, "for": "10s" },
            { "at": "4s", "power-off": "n1", "for": "1ms" } ],
        "expect": [ { "state": "cluster-ok" }, { "never": "exited" } ]"#;
    for path in binaries() {
        assert_passed(&run(&path, keys));
    }
}

/// An unchanged server times its fsyncs by the wall clock, so it misses one after that clock has been set back.
#[test]
#[ignore = "needs server binaries"]
fn binary_misses_an_fsync_only_after_its_clock_is_set_back() {
    let text = r#"{ "name": "x", "cluster": { "masters": 1, "replicas": 0, "settings": { "appendonly": "yes" } },
        "until": "5s", "end": "until", "timeline": [
            { "at": "100ms", "command": { "node": "n1", "argv": ["INCR", "k"] } },
            { "at": "200ms", "command": { "node": "n1", "argv": ["INCR", "k"] } },
            { "at": "300ms", "command": { "node": "n1", "argv": ["BGREWRITEAOF"] } },
            { "at": "1s", "clock": { "node": "n1", "jump": "JUMP" } },
            { "at": "2s", "command": { "node": "n1", "argv": ["INCR", "k"] } } ] }"#;
    for path in binaries() {
        let missed = ["+30s", "-30s"].map(|jump| {
            let scenario = rcsim::parse(&text.replace("JUMP", jump)).unwrap();
            let run = binaries::run(&scenario, &Options::seeded(1), &Servers::all(&path).unwrap());
            run.unwrap().binaries.missed_fsyncs
        });
        assert_eq!(missed, [0, 1], "{}", path.display());
    }
}
