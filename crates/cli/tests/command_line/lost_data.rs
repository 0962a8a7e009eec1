//! The closing lines of runs, sweeps and comparisons with a data set: lost keys, evicted keys and long operations.

use serde_json::{Value, json};

use crate::binary::{CommandOutput, free_path, object, path, rcsim, rcsim_reading};
use crate::bulk::SCENARIO;

const WIPE: &str = r#"timeline=[{ "at": "1s", "crash": "n1", "for": "1s" }]"#;
const READER: &str = r#"clients=[{ "name": "app", "rate": "5/s", "reads": "100%" }]"#;
const SHARD: &str = "1,000,000 keys (1GB) of the data set";

fn call(command: &str, changes: &[&str], options: &str) -> CommandOutput {
    let mut words = vec![command, "-"];
    words.extend(changes.iter().flat_map(|change| ["--set", change]).chain(options.split_whitespace()));
    rcsim_reading(SCENARIO, &words)
}

fn answer(changes: &[&str]) -> Value {
    object(&call("run", changes, "-q --format json"))["answer"].take()
}

fn command(line: &str) -> String {
    format!(
        "timeline={}",
        json!([{ "at": "1s", "command": { "node": "n1", "argv": Vec::from_iter(line.split(' ')) } }])
    )
}

#[track_caller]
fn assert_says(output: &CommandOutput, part: &str) {
    assert!(
        Vec::from_iter(output.stdout.split_whitespace()).join(" ").contains(part),
        "no {part:?} in\n{}{}",
        output.stdout,
        output.stderr
    );
}

#[test]
#[ignore = "slow"]
fn keys_are_lost_if_their_master_lacks_them_or_no_copy_is_left() {
    let both = r#"timeline=[{ "at": "1s", "crash": ["n1", "n4"] }]"#;
    let failover = r#"timeline=[{ "at": "1s", "crash": "n1" }]"#;
    for (changes, keys) in [
        (&[WIPE][..], 1_000_000),
        (&[WIPE, "appendonly=yes"], 0),
        (&[both], 1_000_000),
        (&[both, "appendonly=yes"], 0),
        (&[failover], 0),
        (&[&command("FLUSHALL")], 1_000_000),
    ] {
        let answer = answer(changes);
        assert_eq!([&answer["lost_keys"], &answer["lost_bytes"]], [keys, keys * 1_000], "{changes:?}");
    }
    let wiped = call("run", &[WIPE, READER], "-q");
    assert_says(&wiped, &format!("lost {SHARD} 1,000,000 in slots 0-99: missing on the master n1 at T+02.0"));
    assert!(!wiped.stdout.contains("no acknowledged write"), "{}", wiped.stdout);
}

#[test]
fn the_keys_of_a_script_are_lost_too_unless_it_removes_them() {
    for (later, keys) in [("PING", 2), ("DEL {b}1", 1), ("EXPIRE {b}1 3", 1), ("FLUSHALL", 0)] {
        let script = format!("redis-cli -h n1 MSET {{b}}1 x {{b}}2 y; redis-cli -h n1 {later}");
        let timeline = json!([{ "at": "1s", "sh": script }, { "at": "2s", "crash": "n1", "for": "1s" }]);
        let scenario = json!({ "name": "x", "timeline": timeline, "until": "9s" }).to_string();
        let report = object(&rcsim_reading(&scenario, &["run", "-", "-q", "--format", "json"]));
        assert_eq!(report["answer"]["lost_keys"], keys, "{later}");
    }
}

#[test]
fn a_flush_does_not_hide_the_keys_that_were_lost_before_it() {
    let timeline = json!([
        { "at": "1s", "cli": "-h n1 MSET {b}1 x {b}2 y" },
        { "at": "2s", "crash": "n1", "for": "1s" },
        { "at": "7s", "sh": "redis-cli -h n1 SET b 1; redis-cli -h n1 FLUSHALL" },
    ]);
    let scenario = json!({ "name": "x", "timeline": timeline, "until": "9s" }).to_string();
    assert_eq!(
        object(&rcsim_reading(&scenario, &["run", "-", "-q", "--format", "json"]))["answer"]["lost_keys"],
        2
    );
}

#[test]
#[ignore = "slow"]
fn a_repair_that_loses_the_data_set_says_so_and_comes_last() {
    let changes = [r#"timeline=[{ "at": "1s", "crash": ["n1", "n2"] }]"#, "cluster-replica-no-failover=yes"];
    let answer = answer(&changes);
    let repairs = answer["repairs"].as_array().unwrap();
    assert_eq!(
        Vec::from_iter(repairs.iter().map(|it| &it["lost_data_keys"])),
        [0, 1_000_001],
        "{repairs:#?}"
    );
    assert!(repairs[1]["text"].as_str().unwrap().contains("but lost 1,000,001 keys (1GB)"));
}

#[test]
#[ignore = "slow"]
fn sweeps_and_comparisons_count_lost_keys_also_from_stored_results() {
    let sweep = free_path("lost-keys-sweep");
    let comparison = free_path("lost-keys-comparison");
    let first = call("explore", &[WIPE, READER], &format!("--seeds 2 --out {}", path(&sweep)));
    for swept in [first, rcsim(&["explore", "--resume", path(&sweep)])] {
        assert_says(&swept, "lost 2,000,000 keys (2GB) of the data set, in 2 of 2 runs");
        let options = format!("--seeds 8 --vary appendonly=no,yes --out {}", path(&comparison));
        let compared = call("compare", &[WIPE, READER, r#"accept=["lost-data"]"#], &options);
        for part in ["best appendonly=yes", "no loses more of the data set", "1,000,000 keys (1GB)"] {
            assert_says(&compared, part);
        }
    }
}

#[test]
#[ignore = "slow"]
fn evictions_count_real_keys_and_decide_a_comparison() {
    let changes = [
        &command("SET {06S}a 1"),
        "maxmemory-policy=allkeys-lru",
        "maxmemory=500000000",
        "data.writes=1kB/s",
    ];
    let answer = answer(&changes);
    let keys = answer["evicted_keys"].as_u64().unwrap();
    assert!((500_000..520_000).contains(&keys) && answer["lost_keys"] == 0, "{answer}");
    assert_eq!(answer["evicted_bytes"].as_u64().unwrap() / 1_000_000, keys / 1_000);
    assert_says(
        &call("compare", &[changes[0], changes[1]], "--seeds 2 --vary maxmemory=500mb,2gb"),
        "best maxmemory=2gb",
    );
}

#[test]
#[ignore = "slow"]
fn background_writes_without_a_writing_client_are_not_called_safe() {
    let changes = [READER, "data.writes=1kB/s"];
    assert_says(
        &call("run", &changes, "-q"),
        "lost background writes are not counted, so add a client that writes",
    );
    assert_says(&call("explore", &changes, "--seeds 1"), "lost not measured");
}

#[test]
#[ignore = "slow"]
fn a_long_operation_has_its_name_and_its_whole_duration() {
    let resync = r#"timeline=[{ "at": "1s", "network": { "between": ["n1", "n4"], "reset": true, "refuse": true }, "for": "3s" }]"#;
    let resync =
        [resync, "data.shards.0.writes=1MB/s", "data.shards.0.keys=5000000", "process.fork-per-gib=2s"];
    let stop = [r#"timeline=[{ "at": "1s", "stop": "n1", "grace": "4s" }]"#, "save=900 1"];
    let reshard = r#"timeline=[{ "at": "1s", "cli": "--cluster reshard n1:6379 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 1 --cluster-yes" }]"#;
    let big_key = [reshard, r#"data.big-keys=[{ "slot": 0, "bytes": "20MB" }]"#];
    for (changes, expected, line) in [
        (&resync[..], "fork n1 1.9, flush n4 3.3, load n4 20.0", "n1 was blocked for 1.8"),
        (&stop, "last-save n1 3.9", "in the final save of a shutdown"),
        (
            &[&command("SAVE"), "cluster-node-timeout=30s"],
            "save n1 10.0",
            "n1 was blocked for 10s in a foreground save",
        ),
        (&big_key, "big-key n1 1.3", "in moving the 20MB key of slot 0"),
    ] {
        let answer = answer(changes);
        let describe = |it: &Value| {
            let seconds = (it["until_ms"].as_f64().unwrap() - it["from_ms"].as_f64().unwrap()) / 1e3;
            format!("{} {} {seconds:.1}", it["name"], it["node"]).replace('"', "")
        };
        assert_eq!(
            Vec::from_iter(answer["long_operations"].as_array().unwrap().iter().map(describe)).join(", "),
            expected
        );
        let row = answer["rows"].as_array().unwrap().iter().find(|row| row["label"] == "blocked").unwrap();
        assert!(row["lines"][0].as_str().unwrap().contains(line), "{row}");
    }
}

#[test]
#[ignore = "slow"]
fn a_run_that_ends_in_a_full_sync_says_so() {
    let changes = [r#"timeline=[{ "at": "1s", "crash": "n4", "for": "1s" }]"#, "data.rates.save=5MB/s"];
    let early = call("run", &changes, "-q --until 80s");
    assert_says(&early, "the run ended during a full sync of n4");
    assert_says(&call("run", &changes, "-q --set until=80s --set end=judged"), "not judged nothing");
}

#[test]
fn a_refused_write_of_a_client_does_not_hide_the_loss_of_its_key() {
    let scenario = json!({
        "name": "x",
        "clients": [{ "name": "c", "rate": "20/s", "reads": "0%", "keys": 3, "retries": 0 }],
        "timeline": [
            { "at": "0s", "pause": "c", "for": "3600ms" },
            { "at": "1s", "sh": "for i in 0 1 2; do redis-cli -c -h n1 set c:$i 1; done" },
            { "at": "3s", "crash": "masters", "for": "500ms" },
        ],
        // Later the client would write its keys again.
        "until": "5s",
        "end": "until",
    });
    assert_says(&rcsim_reading(&scenario.to_string(), &["run", "-", "-q"]), "lost 3 keys of the data set");
}

#[test]
#[ignore = "slow"]
fn a_master_that_is_replaced_while_it_loads_has_not_restarted_empty() {
    let timeline = r#"timeline=[{ "at": "1s", "partition": [["n1"], ["n4"]], "for": "30s" }, { "at": "4s", "crash": "n1", "for": "1s" }]"#;
    let client = r#"clients=[{ "name": "app", "rate": "20/s", "reads": "0%", "keys": 1000 }]"#;
    let output = call("run", &[timeline, client, "save=900 1", "cluster.nodes=[]"], "-q");
    assert_says(&output, "without a working replication link");
    assert!(!output.stdout.contains("restarted without"), "{}", output.stdout);
}
