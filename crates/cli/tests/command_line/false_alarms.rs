//! A run is not failed for something that the servers have done right, and a report blames only what has caused the harm.

use serde_json::{Value, json};

use crate::binary::{object, rcsim, run_text};

fn report(scenario: &Value, seed: u64) -> Value {
    object(&run_text(&scenario.to_string(), &["--format=json", "--seed", &seed.to_string()]))
}

/// The save at the shutdown takes much longer than the fault.
#[test]
fn a_node_comes_back_after_a_random_stop_however_long_it_takes_to_exit() {
    let scenario = json!({
        "name": "x",
        "cluster": { "settings": { "cluster-node-timeout": "2s" } },
        "data": { "bytes": "1GB", "keys": 1_000_000 },
        "nemesis": { "from": "1s", "to": "2s", "faults": { "stop": 1 }, "length": ["10ms", "20ms"], "nodes": "n4" },
        "until": "20s",
    });
    let restart = &report(&scenario, 1)["faults"][1];
    assert_eq!((&restart["kind"], &restart["fired"]), (&json!("restart"), &json!(true)), "{restart}");
}

#[test]
#[ignore = "slow"]
fn a_cause_does_not_name_a_restart_that_had_no_effect() {
    let scenario = json!({
        "name": "x",
        "cluster": { "replicas": 0, "settings": { "cluster-node-timeout": "1s" } },
        "data": { "bytes": "1GB", "keys": 1_000_000 },
        "timeline": [
            { "at": "1s", "stop": "n1" },
            { "at": "1010ms", "restart": "n1", "must-fire": false },
        ],
        "expect": [{ "longest-outage": "1s" }],
        "until": "15s",
    });
    let text = run_text(&scenario.to_string(), &[]).stdout;
    assert!(text.contains("(SIGTERM) at T+01.000s [stop-1]") && !text.contains("and restarted"), "{text}");
}

/// The old master accepts a write after the promotion, and its other replica confirms it.
#[test]
fn wait_for_one_of_two_replicas_does_not_rule_out_a_loss_in_a_forced_failover() {
    let scenario = json!({
        "name": "x",
        "cluster": { "replicas": 2, "version": "valkey-9.1" },
        "clients": [{ "name": "a", "wait": { "replicas": 1, "timeout": "100ms" } }],
        "timeline": [{ "at": "2s", "failover": "n4", "mode": "force" }],
        "until": "4s",
    });
    let report = report(&scenario, 5);
    assert_eq!(report["losses"][0]["cause"], "forced-failover");
    assert_eq!(report["findings"], json!([]));
}

#[test]
fn a_part_of_an_invariant_can_be_looked_up() {
    assert!(rcsim(&["lookup", "S10a"]).stdout.starts_with("S10: an invariant"));
    assert_eq!(rcsim(&["lookup", "S10z"]).code, 2);
}

#[test]
fn a_weakness_that_has_only_delayed_the_detection_is_not_blamed_for_a_dead_shard() {
    let scenario = json!({
        "name": "x",
        "cluster": { "version": "redis-8", "masters": 4, "replicas": 0, "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [
            { "at": "2s", "clock": { "node": "n4", "drift": "100000ppm" }, "for": "6s" },
            { "at": "10700ms", "crash": "n3" },
        ],
        "until": "13s",
    });
    let report = report(&scenario, 1398);
    assert_eq!(report["findings"][0]["weakness"], "FD-05");
    assert_eq!(report["exit"], 5);
    let verdict = report["verdict_text"].as_str().expect("a sentence");
    assert!(verdict.starts_with("the run is inconclusive: slots are still down"), "{verdict}");
}
