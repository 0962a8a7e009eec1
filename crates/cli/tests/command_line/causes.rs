//! `rcsim explain` and `rcsim shrink` tell a cause from a fault that only changes the luck of a run.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};

use crate::binary::{object, rcsim_reading, run_text};
use crate::one_screen::RANDOM_FAULTS;

fn explain(scenario: &str, options: &[&str]) -> String {
    let ended = rcsim_reading(scenario, &[&["explain", "-"], options].concat());
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    ended.stdout
}

/// The first remark of an explanation.
fn cause(explanation: &str) -> &str {
    explanation.lines().nth(1).unwrap_or_default()
}

fn with_timeline(timeline: Value) -> Value {
    json!({
        "name": "x",
        "cluster": { "settings": { "cluster-node-timeout": "1s", "save": "" } },
        "clients": [{ "name": "app", "rate": "20/s" }],
        "timeline": timeline,
        "until": "10s",
    })
}

#[test]
#[ignore = "slow"]
fn a_fault_that_only_shifts_a_race_is_no_cause() {
    let answer = explain(RANDOM_FAULTS, &["--seed", "7"]);
    assert!(answer.contains("does not happen without nemesis-5-crash; it still happens without"), "{answer}");
    assert!(
        answer.contains("a race between the restart and the failover: with the same timeline"),
        "{answer}"
    );
    assert!(!answer.contains("fault nemesis-1-pause") && !cause(&answer).contains("nemesis-2"), "{answer}");
    assert!(answer.contains("for 6.63s"), "{answer}");
    // This budget is enough for the original's seed, with which the pause seems to matter, but for no other.
    let hasty = explain(RANDOM_FAULTS, &["--seed", "7", "--reruns", "6"]);
    assert!(hasty.contains("not confirmed: with this seed") && !hasty.contains("does not happen"), "{hasty}");
    assert!(!hasty.contains("fault nemesis-1-pause"), "{hasty}");
}

/// A short fault of n5 or n6, the replicas of the other shards, before n1 fails.
fn harmless_fault(id: &str, dice: &mut ChaCha8Rng) -> Value {
    let node = ["n5", "n6"][dice.next_u32() as usize % 2];
    let at = format!("{}ms", 200 + dice.next_u32() % 3_300);
    let mut entry =
        json!({ "id": id, "at": at, "for": format!("{}ms", 50 + dice.next_u32() % 850), "must-fire": false });
    match dice.next_u32() % 3 {
        0 => entry["pause"] = json!(node),
        1 => entry["crash"] = json!(node),
        _ => entry["partition"] = json!([[node], ["*"]]),
    }
    entry
}

#[test]
#[ignore = "slow"]
fn harmless_faults_on_other_shards_are_never_named_as_causes() {
    let no_loss = json!([{ "lost-acknowledged-writes": 0 }]);
    let in_time = json!([{ "eventually": "slots-covered", "within": "2400ms", "of": "main" }]);
    let failures = [
        // The restart races with the failover, so most seeds lose nothing.
        (json!({ "id": "main", "at": "4s", "crash": "n1", "for": "1500ms" }), &no_loss),
        (json!({ "id": "main", "at": "4s", "partition": [["n1", "app"], ["*"]], "for": "4s" }), &no_loss),
        (json!({ "id": "main", "at": "4s", "crash": "n1" }), &in_time),
    ];
    let mut dice = ChaCha8Rng::seed_from_u64(1);
    let mut lucky_faults = 0;
    for (main, expect) in failures {
        let mut explained = 0;
        for seed in 1..=200 {
            let mut timeline =
                Vec::from_iter(["idle-a", "idle-b", "idle-c"].map(|id| harmless_fault(id, &mut dice)));
            timeline.push(main.clone());
            let mut scenario = with_timeline(timeline.into());
            scenario["expect"] = expect.clone();
            scenario["seed"] = json!(seed);
            let scenario = scenario.to_string();
            if !matches!(run_text(&scenario, &["-q"]).code, 1 | 3) {
                continue;
            }
            let answer = object(&rcsim_reading(&scenario, &["explain", "-", "-q", "--format", "json"]));
            assert_only_main_is_blamed(&answer, &scenario);
            let hasty = explain(&scenario, &["-q", "--reruns", "5"]);
            lucky_faults +=
                hasty.lines().filter(|line| line.contains("not confirmed") && line.contains("idle")).count();
            explained += 1;
            if explained == 6 {
                break;
            }
        }
        assert_eq!(explained, 6, "{main}");
    }
    assert!(lucky_faults > 0, "with one seed alone, some harmless fault must seem to matter");
}

fn assert_only_main_is_blamed(answer: &Value, scenario: &str) {
    let remarks = answer["remarks"].as_array().expect("remarks").iter().filter_map(Value::as_str);
    let causes = Vec::from_iter(remarks.filter(|remark| remark.starts_with("cause:"))).join("\n");
    assert!(causes.contains("[main") && !causes.contains("idle"), "{causes}\n{scenario}");
    assert!(!answer["steps"].to_string().contains("idle"), "{answer:#}\n{scenario}");
    for experiment in answer["experiments"].as_array().expect("experiments") {
        let is_blamed = experiment["harm"] == "gone" || experiment["harm"] == "smaller";
        assert!(
            !is_blamed || !experiment["without"].to_string().contains("idle"),
            "{experiment}\n{scenario}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn refused_votes_and_a_missing_replica_lead_back_to_their_entries() {
    let forget = json!({ "node": ["n2", "n3"], "argv": ["CLUSTER", "FORGET", "id-of:n1"] });
    let forgotten = with_timeline(json!([
        { "at": "2s", "crash": "n1" },
        { "when": { "event": "fail", "about": "n1" }, "command": forget },
    ]));
    let answer = explain(&forgotten.to_string(), &["--reruns", "0"]);
    assert!(
        cause(&answer).contains("got CLUSTER FORGET id-of:n1 [command-1]; n4 was refused votes"),
        "{answer}"
    );
    let reset = json!({ "at": "1s", "command": { "node": "n4", "argv": ["CLUSTER", "RESET"] } });
    let wiped = json!({ "at": "1s", "rollout": ["n4"], "disk": "empty", "ready": "started", "away": "1s" });
    for (entry, how) in [(reset, "had been reset"), (wiped, "had come back empty")] {
        let mut scenario = with_timeline(json!([entry, { "at": "4s", "crash": "n1" }]));
        scenario["cluster"]["settings"]["appendonly"] = json!("yes");
        let answer = explain(&scenario.to_string(), &["--reruns", "0"]);
        assert!(cause(&answer).contains(&format!("n1 had no replica; its replica n4 {how}")), "{answer}");
    }
}

#[test]
#[ignore = "slow"]
fn the_first_sentence_has_an_entry_that_only_reruns_find() {
    let ban = json!({ "node": "n4", "argv": ["CONFIG", "SET", "cluster-replica-no-failover", "yes"] });
    let mut scenario = with_timeline(json!([{ "at": "1s", "command": ban }, { "at": "2s", "crash": "n1" }]));
    scenario["clients"] = json!([]);
    scenario["until"] = json!("20s");
    let scenario = scenario.to_string();
    assert!(!cause(&explain(&scenario, &["--reruns", "0"])).contains("command-1"));
    let answer = explain(&scenario, &[]);
    assert!(cause(&answer).contains("no-failover yes [command-1]; n1 was killed [crash-1]"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn a_cause_says_how_many_of_the_lost_writes_it_explains() {
    let flush = json!({ "at": "4s", "sh": "for n in n1 n2 n3; do redis-cli -h $n flushall; done" });
    let answer = explain(&with_timeline(json!([flush])).to_string(), &["-q"]);
    assert!(
        cause(&answer).contains("deleted the keys of n1, n2 and n3") && !answer.contains("explains"),
        "{answer}"
    );
    let two =
        json!([{ "at": "2s", "crash": "n1", "for": "100ms" }, { "at": "7s", "crash": "n2", "for": "100ms" }]);
    let answer = explain(&with_timeline(two).to_string(), &["-q"]);
    assert!(cause(&answer).contains("; this explains "), "{answer}");
}

#[test]
#[ignore = "slow"]
fn slots_of_a_node_that_lost_its_id_are_still_listed() {
    let scenario = with_timeline(
        json!([{ "at": "1s", "crash": ["n1", "n4"] }, { "at": "2s", "restart": "n1", "disk": "empty" }]),
    );
    let row = run_text(&scenario.to_string(), &["-q"]).row("at the end");
    assert!(row.contains("others still list the ID of the old n1 as their owner"), "{row}");
}

#[test]
#[ignore = "slow"]
fn a_long_fork_is_compared_with_the_node_timeout() {
    let mut scenario =
        with_timeline(json!([{ "at": "2s", "command": { "node": "n1", "argv": ["BGSAVE"] } }]));
    scenario["data"] = json!({ "bytes": "90GB", "keys": 1000 });
    let answer = explain(&scenario.to_string(), &["-q"]);
    assert!(answer.contains("in a fork, longer than the node timeout (cluster-node-timeout 1s)"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn slow_requests_mention_the_master_that_forking_peers_took_down() {
    let mut scenario =
        with_timeline(json!([{ "at": "2s", "command": { "node": ["n1", "n2"], "argv": ["BGSAVE"] } }]));
    scenario["cluster"] =
        json!({ "replicas": 0, "settings": { "cluster-node-timeout": "300ms", "save": "" } });
    scenario["data"] = json!({ "bytes": "18GB", "keys": 1000 });
    let answer = explain(&scenario.to_string(), &["--reruns", "0"]);
    assert!(answer.contains("n3 answered CLUSTERDOWN, because it reached 1 of the 2 masters"), "{answer}");
    assert!(answer.contains("longer than the node timeout (cluster-node-timeout 300ms)"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn shrinking_keeps_the_replica_that_copies_its_empty_master_or_says_that_it_is_gone() {
    let kept = rcsim_reading(RANDOM_FAULTS, &["shrink", "-", "--seed", "7"]);
    assert!(kept.stderr.contains("after:  2 timeline entries, 1 client, 2 nodes"), "{}", kept.stderr);
    assert!(!kept.stderr.contains('#') && !kept.stderr.contains("warning"), "{}", kept.stderr);
    assert!(cause(&explain(&kept.stdout, &[])).contains("its replica n2 then dropped its own data"));
    let any = rcsim_reading(RANDOM_FAULTS, &["shrink", "-", "--seed", "7", "--any-mechanism", "-q"]);
    assert!(any.stderr.contains("the mechanism has changed"), "{}", any.stderr);
    let alone = explain(&any.stdout, &[]);
    assert!(cause(&alone).contains("came back empty") && !cause(&alone).contains("failover"), "{alone}");
}

#[test]
#[ignore = "slow"]
fn shrinking_keeps_a_slow_failover_instead_of_a_master_without_replica() {
    let mut scenario = with_timeline(json!([{ "at": "2s", "crash": "n1" }]));
    scenario["expect"] = json!([{ "eventually": "slots-covered", "within": "1s", "of": "crash" }]);
    let small = rcsim_reading(&scenario.to_string(), &["shrink", "-"]);
    assert!(cause(&explain(&small.stdout, &[])).contains("took over"), "{}", small.stdout);
}

#[test]
#[ignore = "slow"]
fn a_failed_disk_is_part_of_the_cause_of_a_loss_and_a_second_loss_has_its_own() {
    let mut scenario = with_timeline(json!([
        { "at": "1s", "disk": { "node": "n1", "fsync": "lie" } },
        { "at": "8s", "disk": { "node": "n2", "fsync": "lie" } },
        { "at": "5s", "power-off": "n1", "for": "100ms" },
        { "at": "11s", "power-off": "n2", "for": "100ms" },
    ]));
    scenario["cluster"] = json!({ "replicas": 0, "settings": { "appendonly": "yes" } });
    scenario["clients"][0]["rate"] = json!("100/s");
    scenario["until"] = json!("16s");
    let row = run_text(&scenario.to_string(), &[]).row("cause");
    assert!(row.contains("n1 had a faulty disk [disk-1: fsync lie]; n1 lost power"), "{row}");
    assert!(row.contains("n2 lost power") && row.matches("this explains").count() == 2, "{row}");
}

#[test]
#[ignore = "slow"]
fn missed_availability_leads_to_the_fault_that_cost_the_most_requests() {
    let mut scenario = with_timeline(json!([
        { "at": "1s", "crash": "n4" },
        { "at": "3s", "pause": "n2", "for": "700ms" },
        { "at": "5s", "crash": "n3" },
    ]));
    scenario["clients"][0]["timeout"] = json!("100ms");
    scenario["expect"] = json!([{ "availability": "99%" }]);
    let row = run_text(&scenario.to_string(), &[]).row("cause");
    assert!(
        row.starts_with("n3 was killed") && row.contains("unserved requests were due from T+05"),
        "{row}"
    );
}

#[test]
#[ignore = "slow"]
fn stale_reads_lead_to_the_fault_that_held_up_replication() {
    let mut scenario = with_timeline(json!([
        { "at": "1s", "cut": { "from": "n5", "to": "n2" }, "for": "5s" },
        { "at": "2s", "cut": { "from": "n1", "to": "n4" }, "for": "3s" },
    ]));
    scenario["clients"] = json!([{ "name": "app", "rate": "40/s", "keys": 10, "reads-from": "replica" }]);
    scenario["expect"] = json!([{ "stale-reads": 0 }]);
    let row = run_text(&scenario.to_string(), &[]).row("cause");
    assert!(row.contains("[cut-2: for 3s]; n4 answered"), "{row}");
}

#[test]
#[ignore = "slow"]
fn a_longer_fault_of_a_replica_that_nobody_reads_from_is_not_the_cause_of_stale_reads() {
    let mut scenario = with_timeline(json!([
        { "at": "1s", "partition": [["n5"], ["n1", "n2", "n3", "n4", "n6", "app"]], "for": "5s" },
        { "at": "9s", "cut": { "from": "n1", "to": "n4" }, "for": "2s" },
    ]));
    scenario["clients"] = json!([{ "name": "app", "rate": "40/s", "keys": 10, "reads-from": "replica" }]);
    scenario["expect"] = json!([{ "stale-reads": 0 }]);
    scenario["until"] = json!("12s");
    let row = run_text(&scenario.to_string(), &[]).row("cause");
    assert!(row.contains("[cut-1: for 2s]; n4 answered") && !row.contains("partition-1"), "{row}");
}

#[test]
#[ignore = "slow"]
fn several_short_refusals_outweigh_one_longer_refusal_for_another_reason() {
    let mut scenario = with_timeline(json!([
        { "at": "1s", "crash": "n5", "for": "3s" },
        { "at": "2s", "disk": { "node": "n1", "full": true }, "for": "5s" },
        { "at": "4s", "crash": "n6", "for": "3s" },
        { "at": "8s", "crash": "n4", "for": "3s" },
    ]));
    scenario["cluster"]["settings"] = json!({ "appendonly": "yes", "min-replicas-to-write": 1 });
    scenario["expect"] = json!([{ "availability": "99%" }]);
    scenario["until"] = json!("14s");
    let row = run_text(&scenario.to_string(), &[]).row("cause");
    let (first, second) = row.split_once("the longest of 3 such refusals").expect(&row);
    assert!(first.contains("NOREPLICAS") && second.contains("MISCONF"), "{row}");
}

#[test]
#[ignore = "slow"]
fn a_manual_failover_that_its_master_never_heard_of_is_not_said_to_have_lagged() {
    let scenario = with_timeline(json!([
        { "at": "1s", "cut": { "from": "n4", "to": "n1" }, "for": "7s" },
        { "at": "1100ms", "failover": "n4" },
    ]));
    let answer = explain(&scenario.to_string(), &[]);
    assert!(answer.contains("n1 did not pause its clients") && !answer.contains("catch up"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn an_expired_failure_report_is_not_among_the_steps_to_a_failover() {
    let scenario = json!({
        "name": "x",
        "cluster": { "replicas": 1, "settings": { "cluster-node-timeout": "1s", "save": "" } },
        "timeline": [
            { "at": "1s", "partition": [["n2"], ["n3", "n6"]], "for": "3s" },
            { "at": "3s", "crash": "n2" },
            { "at": "15s", "crash": "n3" },
        ],
        "until": "20s",
    });
    let answer = explain(&scenario.to_string(), &["--event", "promoted"]);
    assert!(answer.contains("crash-2") && !answer.contains("n2 suspects"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn a_cluster_in_a_loop_of_restarts_is_not_said_to_have_converged() {
    let mut scenario = with_timeline(json!([{ "at": "2s", "pause": ["n1", "n2"], "for": "6s" }]));
    scenario["cluster"]["liveness-probe"] = json!({ "check": "cluster-ok", "every": "500ms", "failures": 2 });
    scenario["expect"] = json!([{ "eventually": "converged", "within": "1s", "of": "pause" }]);
    scenario["until"] = json!("60s");
    let ended = run_text(&scenario.to_string(), &[]);
    assert!(!ended.stdout.contains("until the views agreed"), "{}", ended.stdout);
    let row = ended.row("cause");
    assert!(
        row.starts_with("not known for the failure itself; of the outage: ")
            && row.contains("liveness probe"),
        "{row}"
    );
}
