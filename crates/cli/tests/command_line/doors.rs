//! Every command gives a run the verdict that `rcsim::run` gives it. `tests/suite/doors.rs` does the same for properties.

use std::collections::BTreeSet;

use rcsim::Options;
use serde_json::{Value, json};

use crate::binary::{object, rcsim_reading};
use crate::small_scenarios::small_scenario;

/// A master without a replica restarts. That takes a few seconds without data, and much longer with them.
fn restart(data: Option<Value>) -> Value {
    let mut scenario = json!({
        "name": "x",
        "cluster": { "replicas": 0, "settings": { "appendonly": "yes" } },
        "clients": [{ "name": "app", "rate": "5/s" }],
        "timeline": [{ "at": "2s", "stop": "n1", "for": "2s" }],
        "expect": [{ "longest-outage": "8s" }],
        "until": "10s",
    });
    data.into_iter().for_each(|data| scenario["data"] = data);
    scenario
}

fn report(scenario: &Value, options: &[&str]) -> Value {
    object(&rcsim_reading(
        &scenario.to_string(),
        &[&["run", "-", "-q", "--format", "json"], options].concat(),
    ))
}

#[test]
#[ignore = "slow"]
fn all_commands_agree_about_one_seed() {
    let mut wiped = restart(Some(json!("none")));
    wiped["cluster"]["settings"] = json!({ "save": "" });
    let cases = [
        (restart(Some(json!("none"))), 0, "has no finding; choose another seed"),
        (restart(None), 5, "depends on `data`"),
        (wiped, 5, "not just because replication is asynchronous"),
        (restart(Some(json!({ "bytes": "2GB", "keys": 2_000_000 }))), 1, "still has the finding"),
    ];
    for (seed, (scenario, code, words_of_shrink)) in (7..).zip(cases) {
        let (agreed, shrunk) = agreed_exit_code(&scenario, seed);
        assert_eq!(agreed, code, "{scenario}");
        assert!(shrunk.contains(words_of_shrink), "{shrunk}");
    }
}

#[test]
#[ignore = "slow"]
fn all_commands_agree_about_random_scenarios() {
    let codes = BTreeSet::from_iter((1..=20).map(|seed| agreed_exit_code(&small_scenario(seed), seed).0));
    assert!([0, 1, 5].iter().all(|code| codes.contains(code)), "{codes:?}");
}

/// Checks that each command has the verdict of `rcsim::run`. Returns its exit code, and the messages of `shrink`.
fn agreed_exit_code(scenario: &Value, seed: u64) -> (i32, String) {
    let text = scenario.to_string();
    let call = |line: &str| {
        let line = format!("{line} --seed {seed}");
        rcsim_reading(&text, &Vec::from_iter(line.split(' ')))
    };
    let verdict = rcsim::run(&rcsim::parse(&text).expect("it is valid"), &Options::seeded(seed)).verdict;
    let code = i32::from(verdict.exit_code());

    assert_eq!(call("run - -q").code, code, "{text}");
    assert_eq!(call("explore - --seeds 1").code, code, "{text}");
    assert_eq!(object(&call("explain - --format json"))["verdict"], verdict.name(), "{text}");
    let compared = object(&call("compare - --seeds 1 --vary hz=10,20 --format json"));
    assert_eq!(compared["variants"][0]["passed"], i32::from(code == 0), "{text}");
    let shrunk = call("shrink - --runs 5");
    let messages = shrunk.stderr.split_whitespace().collect::<Vec<_>>().join(" ");
    let is_right = match code {
        0 => !messages.contains("inconclusive"),
        // A harm can be shrunk, but no other reason for being inconclusive.
        5 if shrunk.code == 0 => rcsim_reading(&shrunk.stdout, &["run", "-", "-q"]).code == 5,
        5 => shrunk.code == 2 && messages.contains("is inconclusive"),
        _ => shrunk.code == 0,
    };
    assert!(is_right, "{text}: {messages}");
    (code, messages)
}

#[test]
fn a_trace_ends_with_the_verdict_that_the_reruns_have_given() {
    let printed = rcsim_reading(&restart(None).to_string(), &["run", "-", "--format", "ndjson"]);
    let summary: Value = serde_json::from_str(printed.last_line()).expect("each line is JSON");
    assert_eq!((printed.code, &summary["exit"]), (5, &json!(5)));
}

#[test]
fn a_rerun_is_asked_only_about_cost() {
    // With data, the node is still loading when the command arrives.
    let mut scenario = restart(None);
    let probe = json!({ "at": "7s", "command": { "node": "n1", "argv": ["PING"] }, "reply": "PONG" });
    scenario["timeline"].as_array_mut().expect("a list").push(probe);
    assert_eq!(report(&scenario, &[])["exit"], 5);

    scenario["expect"] = json!([]);
    let passed = report(&scenario, &[]);
    assert_eq!((&passed["exit"], &passed["answer"]["assumptions"][0]["key"]), (&json!(0), &json!("data")));
    assert_eq!(report(&scenario, &["--set", "data.bytes=2GB", "--set", "data.keys=2000000"])["exit"], 1);
}

#[test]
fn a_run_that_would_lose_its_data_does_not_pass_for_having_none() {
    let mut scenario = restart(None);
    scenario["cluster"]["settings"] = json!({ "save": "" });
    scenario["clients"] = json!([]);
    assert_eq!(report(&scenario, &[])["exit"], 5);
    assert_eq!(report(&scenario, &["--set", r#"accept=["lost-data"]"#])["exit"], 0);
}

#[test]
fn set_gives_data_to_a_scenario_that_says_it_has_none() {
    let with_data = ["--set", "data.bytes=2GB", "--set", "data.keys=2000000"];
    assert_eq!(report(&restart(Some(json!("none"))), &with_data)["exit"], 1);
}
