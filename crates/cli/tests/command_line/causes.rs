//! Reports name the cause that experiments find, and `rcsim shrink` keeps it.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};

use crate::binary::{object, rcsim_reading, run_text};
use crate::one_screen::RANDOM_FAULTS;

/// Twenty seconds of a cluster with a node timeout of 1 s and a client, in which no write may be lost.
pub(crate) fn with_timeline(timeline: Value) -> Value {
    json!({
        "name": "x",
        "cluster": { "version": "redis-7.0", "settings": { "cluster-node-timeout": "1s", "save": "" } },
        "clients": [{ "name": "app", "rate": "20/s", "workload": "counters" }],
        "timeline": timeline,
        "expect": [{ "lost-acknowledged-writes": 0 }],
        "until": "20s",
    })
}

/// The same with an AOF and without a client. The slots must be served within 5 s of the entry `dies`.
fn with_deadline(timeline: Value) -> Value {
    let mut scenario = with_timeline(timeline);
    scenario["cluster"]["settings"]["appendonly"] = json!("yes");
    scenario["clients"] = json!([]);
    scenario["expect"] = json!([{ "eventually": "slots-covered", "within": "5s", "of": "dies" }]);
    scenario
}

pub(crate) fn harms(scenario: &str, options: &[&str]) -> Vec<Value> {
    let report = object(&run_text(scenario, &[&["--format", "json"], options].concat()));
    report["answer"]["causes"].as_array().expect("a list").clone()
}

/// The ids in a list of executions, without the restarts.
pub(crate) fn ids(executions: &Value) -> Vec<&str> {
    let all = executions.as_array().expect("a list").iter().filter_map(|it| it["id"].as_str());
    all.filter(|id| !id.ends_with("-restart")).collect()
}

/// Requires this cause for the first harm, and returns that harm.
#[track_caller]
pub(crate) fn assert_cause(scenario: &Value, entries: &[&str]) -> Value {
    let harm = harms(&scenario.to_string(), &[]).remove(0);
    assert_eq!((&harm["result"], ids(&harm["entries"])), (&json!("cause"), entries.to_vec()), "{harm:#}");
    harm
}

pub(crate) fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_report_says_which_fault_how_and_how_that_was_tested() {
    let timeline = json!([
        { "id": "idle", "at": "2s", "pause": "n6", "for": "300ms" },
        { "id": "quick", "at": "5s", "crash": "n1", "for": "100ms" },
    ]);
    let ended = run_text(&with_timeline(timeline).to_string(), &[]);
    let row = |label| words(&ended.row(label));
    assert_eq!(row("cause"), "n1 is killed (kill -9) at T+05.000s [quick], and restarted 100ms later");
    assert_eq!(
        row("how"),
        "the master n1 came back empty (appendonly no); its replica n4 then dropped its own data to copy it"
    );
    assert_eq!(row("tested"), "with only this, it happens in 4 of 4 other seeds; without it, in none");
    assert!(!ended.stdout.contains("idle"), "{}", ended.stdout);
}

#[test]
fn a_run_that_passes_or_is_quiet_makes_no_experiments() {
    let mut scenario = with_timeline(json!([{ "at": "5s", "crash": "n1", "for": "100ms" }]));
    assert_eq!(harms(&scenario.to_string(), &["-q"]).len(), 0);
    (scenario["expect"], scenario["accept"]) = (json!([]), json!(["lost-data"]));
    assert_eq!(harms(&scenario.to_string(), &[]).len(), 0);
}

#[test]
#[ignore = "slow"]
fn each_loss_has_its_own_cause() {
    let scenario = with_timeline(json!([
        { "id": "first", "at": "8s", "crash": "n2", "for": "100ms" },
        { "id": "second", "at": "16s", "crash": "n2", "for": "100ms" },
    ]));
    let harms = harms(&scenario.to_string(), &[]);
    let mut causes = Vec::from_iter(harms.iter().map(|it| ids(&it["entries"])));
    causes.sort();
    assert_eq!(causes, [["first"], ["second"]]);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_needs_an_earlier_one_is_named_with_it() {
    let mut scenario = with_timeline(json!([
        { "id": "bad-disk", "at": "5s", "disk": { "node": "n1", "fsync": "fail" }, "for": "1300ms" },
        { "id": "power-loss", "at": "9300ms", "power-off": "n1", "for": "2s" },
    ]));
    scenario["cluster"] =
        json!({ "version": "valkey-9.1", "settings": { "cluster-node-timeout": "5s", "appendonly": "yes" } });
    scenario["clients"] =
        json!([{ "name": "app", "rate": "25/s", "workload": "counters", "concurrency": 8 }]);
    assert_cause(&scenario, &["bad-disk", "power-loss"]);
}

/// Without `early-pause`, n2 is still a master, and `harmless` would miss the deadline too.
#[test]
#[ignore = "slow"]
fn a_fault_of_a_replica_does_not_turn_into_one_of_a_master() {
    let scenario = with_deadline(json!([
        { "id": "early-pause", "at": "2s", "pause": "n2", "for": "4s" },
        { "id": "dies", "at": "12s", "power-off": "n1" },
        { "id": "replica-crash", "at": "12500ms", "crash": "n4", "for": "500ms" },
        { "id": "harmless", "at": "15s", "crash": "n2", "for": "4s" },
    ]));
    let harm = assert_cause(&scenario, &["dies", "replica-crash"]);
    assert_eq!(harm["masters"], json!(["n5"]));
    assert!(harm["how"].to_string().contains("n4 cannot start an election"), "{harm:#}");
}

#[test]
#[ignore = "slow"]
fn a_handover_that_a_fault_has_defeated_stays() {
    let scenario = with_timeline(json!([
        { "id": "cut-off", "at": "2s", "partition": [["n4"], ["*"]], "for": "7s" },
        { "id": "handover", "at": "3s", "failover": "n4" },
        { "id": "patch", "at": "17s", "stop": "n1", "for": "100ms" },
    ]));
    let harm = assert_cause(&scenario, &["cut-off", "patch"]);
    assert_eq!(ids(&harm["in_spite_of"]), ["handover"]);
}

#[test]
#[ignore = "slow"]
fn a_missing_safeguard_is_part_of_the_cause() {
    let mut scenario = with_timeline(json!([{ "id": "dies", "at": "5s", "crash": "n2", "for": "8s" }]));
    scenario["cluster"]["without"] = json!(["majority-elects", "rank-delays"]);
    scenario["expect"] = json!([]);
    assert_eq!(assert_cause(&scenario, &["dies"])["safeguards"], json!(["majority-elects"]));
}

#[test]
#[ignore = "slow"]
fn one_repetition_with_its_random_target_can_be_the_cause() {
    let mut scenario =
        with_timeline(json!([{ "id": "chaos", "every": "4s", "times": 4, "pause": "one", "for": "3s" }]));
    scenario["expect"] = json!([{ "never": "promoted" }]);
    let harm = assert_cause(&scenario, &["chaos"]);
    assert_eq!((&harm["hits"], &harm["hits_without"]), (&json!(4), &json!(0)), "{harm:#}");
}

#[test]
#[ignore = "slow"]
fn one_node_of_a_rollout_can_be_the_cause() {
    let rollout = json!({ "id": "roll", "at": "2s", "rollout": ["n5", "n6", "n1"], "away": "200ms", "ready": "started" });
    assert_cause(&with_timeline(json!([rollout])), &["roll-n1-stop"]);
}

#[test]
#[ignore = "slow"]
fn only_the_lasting_fault_is_the_cause_of_a_missed_check() {
    let mut scenario = with_timeline(json!([
        { "id": "lasting", "at": "3s", "network": { "between": ["n1", "n4"], "refuse": true, "reset": true }, "for": "15s" },
        { "id": "harmless", "at": "8s", "network": { "between": ["n2", "n5"], "reset": true }, "for": "10ms" },
        { "at": "15s", "check": [{ "state": "replicas-attached" }] },
    ]));
    scenario["expect"] = json!([]);
    assert_cause(&scenario, &["lasting"]);
}

#[test]
#[ignore = "slow"]
fn of_two_sufficient_faults_one_is_the_cause_and_the_other_a_second_way() {
    let mut scenario = with_timeline(json!([
        { "at": "5s", "pause": "n1", "for": "4s" },
        { "at": "5s", "partition": [["n1"], ["*"]], "for": "4s" },
    ]));
    scenario["expect"] = json!([{ "never": "promoted" }]);
    assert_eq!(ids(&assert_cause(&scenario, &["partition-1"])["second_way_entries"]), ["pause-1"]);
    assert!(run_text(&scenario.to_string(), &[]).row("second way").contains("n1 is paused"));
}

/// Three masters are paused in turn. They have no replicas, so each pause is an outage of its own length.
fn with_three_outages(expectation: Value) -> Value {
    let mut scenario = with_timeline(json!([
        { "id": "short", "at": "2s", "pause": "n1", "for": "1500ms" },
        { "id": "middle", "at": "7s", "pause": "n2", "for": "2500ms" },
        { "id": "long", "at": "13s", "pause": "n3", "for": "3s" },
    ]));
    scenario["cluster"] = json!({ "replicas": 0 });
    scenario["clients"] = json!([]);
    scenario["expect"] = json!([expectation]);
    scenario
}

#[test]
#[ignore = "slow"]
fn each_outage_that_is_too_long_gets_its_cause() {
    let harms = harms(&with_three_outages(json!({ "longest-outage": "2s" })).to_string(), &[]);
    assert_eq!(Vec::from_iter(harms.iter().map(|harm| ids(&harm["entries"]))), [["long"], ["middle"]]);
}

#[test]
#[ignore = "slow"]
fn a_limit_on_the_whole_run_is_missed_where_it_is_first_exceeded() {
    for (expectation, at_ms) in [
        (json!({ "longest-outage": "2s" }), 9_000.0),
        (json!({ "longest-outage": "2700ms" }), 15_700.0),
        (json!({ "time-down": "2s" }), 7_500.0),
        (json!({ "time-down": "5s" }), 14_000.0),
        (json!({ "never": "fault-started" }), 2_000.0),
        (json!({ "event": "fault-started", "count": 2 }), 13_000.0),
    ] {
        let scenario = with_three_outages(expectation.clone()).to_string();
        let report = object(&run_text(&scenario, &["--format", "json"]));
        assert_eq!(report["findings"][0]["at_ms"].as_f64(), Some(at_ms), "{expectation}");
    }
}

#[test]
#[ignore = "slow"]
fn forbidden_events_after_the_first_are_harms_too() {
    let harms = harms(&with_three_outages(json!({ "never": "fault-started" })).to_string(), &[]);
    let times_ms = Vec::from_iter(harms.iter().filter_map(|harm| harm["at_ms"].as_f64()));
    assert_eq!(times_ms, [2_000.0, 7_000.0, 13_000.0]);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_can_replace_one_part_of_a_cause_is_announced() {
    for (limit, cause, has_second_way) in
        [("3500ms", ["short", "middle"], true), ("5s", ["middle", "long"], false)]
    {
        let scenario = with_three_outages(json!({ "time-down": limit }));
        assert_eq!(assert_cause(&scenario, &cause)["second_way"], has_second_way, "{limit}");
    }
}

#[test]
#[ignore = "slow"]
fn explain_agrees_with_the_report_and_names_no_cause_when_its_budget_ends() {
    let explain = |options: &[&str]| {
        rcsim_reading(RANDOM_FAULTS, &[&["explain", "-", "--seed", "7"], options].concat())
    };
    assert_eq!(
        object(&explain(&["--format", "json"]))["causes"][0],
        harms(RANDOM_FAULTS, &["--seed", "7"])[0]
    );
    let hasty = explain(&["--reruns", "3"]).stdout;
    assert!(hasty.contains("the budget for experiments ended") && !hasty.contains("  cause:"), "{hasty}");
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

/// Of each of some kinds of failure, `count` scenarios that fail. Three harmless faults come before the entry `main`.
pub(crate) fn generated_failures(count: usize) -> Vec<Value> {
    let no_loss = json!([{ "lost-acknowledged-writes": 0 }]);
    let kinds = [
        // The restart races with the failover, so many seeds lose nothing.
        (json!({ "crash": "n1", "for": "1500ms" }), no_loss.clone()),
        (json!({ "partition": [["n1", "app"], ["*"]], "for": "4s" }), no_loss),
        (
            json!({ "crash": "n1" }),
            json!([{ "eventually": "slots-covered", "within": "2400ms", "of": "main" }]),
        ),
        (json!({ "pause": "n1", "for": "4s" }), json!([{ "availability": "97%" }])),
        (json!({ "crash": "n1" }), json!([{ "answered": { "at-least": 190 } }])),
        (json!({ "pause": "n1", "for": "4s" }), json!([{ "never": "promoted" }])),
    ];
    let mut dice = ChaCha8Rng::seed_from_u64(1);
    let mut failures = Vec::new();
    for (mut main, expect) in kinds {
        main["id"] = json!("main");
        main["at"] = json!("4s");
        let scenarios = (1..=200).map(|seed| {
            let mut timeline =
                Vec::from_iter(["idle-a", "idle-b", "idle-c"].map(|id| harmless_fault(id, &mut dice)));
            timeline.push(main.clone());
            let mut scenario = with_timeline(timeline.into());
            scenario["expect"] = expect.clone();
            scenario["seed"] = json!(seed);
            scenario["until"] = json!("10s");
            scenario
        });
        let failing = Vec::from_iter(scenarios.filter(fails).take(count));
        assert_eq!(failing.len(), count, "{main} {expect}");
        failures.extend(failing);
    }
    failures
}

pub(crate) fn fails(scenario: &Value) -> bool {
    let ended = run_text(&scenario.to_string(), &["-q"]);
    assert_ne!(ended.code, 2, "{}", ended.stderr);
    matches!(ended.code, 1 | 3)
}

#[test]
#[ignore = "slow"]
fn harmless_faults_on_other_shards_are_never_named_as_causes() {
    for scenario in generated_failures(3) {
        assert_cause(&scenario, &["main"]);
    }
}

/// The scenario in which some entries never act. They stay in the timeline, because a deadline may refer to them.
fn without_faults(scenario: &Value, is_meant: &dyn Fn(&Value) -> bool) -> Value {
    let mut healthy = scenario.clone();
    healthy.as_object_mut().expect("an object").remove("x-rcsim-checksum");
    for entry in healthy["timeline"].as_array_mut().expect("a timeline") {
        entry["must-fire"] = json!(false);
        if is_meant(entry) {
            entry.as_object_mut().expect("an object").remove("at");
            entry["when"] = json!({ "event": "promoted", "nth": 1_000 });
        }
    }
    healthy
}

#[test]
#[ignore = "slow"]
fn a_shrunk_scenario_fails_with_its_faults_and_passes_without_them() {
    for scenario in generated_failures(2) {
        let small = object(&rcsim_reading(&scenario.to_string(), &["shrink", "-", "-q"]));
        assert!(fails(&small), "{small:#}");
        let healthy = run_text(&without_faults(&small, &|_| true).to_string(), &["-q"]);
        // A deadline that counts from the fault never begins.
        let code = if small["expect"][0]["of"].is_null() { 0 } else { 5 };
        assert_eq!(healthy.code, code, "{small:#}\n{}{}", healthy.stdout, healthy.stderr);
    }
}

#[test]
#[ignore = "slow"]
fn a_shrunk_scenario_needs_each_fault_of_the_cause() {
    let scenario = with_deadline(json!([
        { "id": "dies", "at": "5s", "power-off": "n1" },
        { "at": "5500ms", "crash": "n4", "for": "500ms" },
    ]));
    let shrink = rcsim_reading(&scenario.to_string(), &["shrink", "-", "--finding", "expect-1-late"]);
    assert!(shrink.stderr.contains("it needs each of its faults"), "{}", shrink.stderr);
    let small = object(&shrink);
    assert!(
        fails(&small) && !fails(&without_faults(&small, &|entry| !entry["crash"].is_null())),
        "{small:#}"
    );
}

#[test]
#[ignore = "slow"]
fn shrinking_keeps_the_replica_that_copies_its_empty_master_unless_any_cause_will_do() {
    let kept = rcsim_reading(RANDOM_FAULTS, &["shrink", "-", "--seed", "7"]);
    assert!(kept.stderr.contains("after:  2 timeline entries, 1 client, 6 nodes"), "{}", kept.stderr);
    let any = rcsim_reading(RANDOM_FAULTS, &["shrink", "-", "--seed", "7", "--any-mechanism"]);
    assert!(any.stderr.contains("1 client, 1 node,"), "{}", any.stderr);
}

#[test]
#[ignore = "slow"]
fn shrinking_keeps_a_slow_failover_instead_of_a_master_without_replica() {
    let mut scenario = with_timeline(json!([{ "at": "2s", "crash": "n1" }]));
    scenario["expect"] = json!([{ "eventually": "slots-covered", "within": "1s", "of": "crash" }]);
    let small = rcsim_reading(&scenario.to_string(), &["shrink", "-"]);
    assert!(words(&run_text(&small.stdout, &[]).row("how")).contains("took over"), "{}", small.stdout);
}

#[test]
fn a_plan_has_its_seed() {
    let plan = rcsim_reading(RANDOM_FAULTS, &["plan", "-", "--seed", "3"]).stdout;
    let fingerprint = |scenario: &str, seed: &[&str]| {
        object(&run_text(scenario, &[&["-q", "--format", "json"], seed].concat()))["fingerprint"].clone()
    };
    assert_eq!(fingerprint(&plan, &[]), fingerprint(RANDOM_FAULTS, &["--seed", "3"]));
}

#[test]
#[ignore = "slow"]
fn a_sweep_says_what_sets_its_groups_apart_and_has_the_cause_of_its_seed() {
    let ended = rcsim_reading(RANDOM_FAULTS, &["explore", "-", "--seeds", "10"]);
    let text = words(&ended.stdout);
    assert!(text.contains("; the first because the master that held the write restarted"), "{text}");
    assert!(
        ended.row("cause").starts_with("in seed ") && ended.row("tested").starts_with("with only"),
        "{text}"
    );
}

#[test]
#[ignore = "slow"]
fn advice_has_all_that_must_change_and_nothing_that_is_in_force() {
    let cut = json!({ "at": "3s", "partition": [["n1", "app"], ["*"]], "for": "5s" });
    let scenario = with_timeline(json!([cut])).to_string();
    let advice = |options: &[&str]| {
        let report = object(&run_text(&scenario, &[&["--format", "json"], options].concat()));
        report["answer"]["advice"][0]["set"].clone()
    };
    assert_eq!(advice(&[]), json!(["clients.app.wait.replicas=1", "expect.0.confirmed-by=1"]));
    let wait = ["--set", "clients.app.wait.replicas=1"];
    assert_eq!(advice(&wait), json!(["expect.0.confirmed-by=1"]));
    assert_eq!(run_text(&scenario, &[&wait[..], &["--set", "expect.0.confirmed-by=1"]].concat()).code, 0);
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
fn an_outage_that_outlasts_its_failover_is_not_said_to_end_with_it() {
    let reshard = "--cluster reshard n1:6379 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 1 --cluster-yes";
    let scenario = json!({
        "name": "x",
        "cluster": { "version": "redis-7.0", "masters": 6, "replicas": 2, "settings": { "cluster-node-timeout": "5s", "appendonly": "yes" } },
        "timeline": [
            { "at": "1s", "command": { "node": "n1", "argv": ["SET", "{06S}a", "1"] } },
            { "at": "5s", "cli": reshard },
            { "when": { "event": "keys-migrated" }, "crash": "n1", "for": "12s" },
            { "at": "32s", "cli": "--cluster fix n3:6379 --cluster-replace --cluster-yes", "as": "fixer" },
        ],
        "until": "40s",
    });
    let row = words(&run_text(&scenario.to_string(), &["-v"]).row("down"));
    assert!(row.contains("until n13 took over; slot") && row.contains("to T+32."), "{row}");
}

#[test]
fn a_combined_line_does_not_come_before_the_restart_of_one_of_its_nodes() {
    let timeline = json!([{ "at": "2s", "crash": "n1", "for": "100ms" }, { "at": "2100ms", "crash": "n2", "for": "100ms" }]);
    let story = words(&run_text(&with_timeline(timeline).to_string(), &["-v"]).stdout);
    assert!(story.contains("n2 is up") && !story.contains("n1 n2 are up"), "{story}");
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
    let answer = rcsim_reading(&scenario.to_string(), &["explain", "-", "--event", "promoted"]).stdout;
    assert!(answer.contains("crash-2") && !answer.contains("n2 suspects"), "{answer}");
}
