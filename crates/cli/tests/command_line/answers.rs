//! The last lines of a report answer an operator's questions, and agree with the history of the clients.

use rcsim_protocol::key_slot;
use rcsim_protocol::phrases::with_commas;
use serde_json::Value;

use crate::binary::{object, path, rcsim, rcsim_reading, run_text, scratch};

const ROLLOUT: &str = r#"{ "name": "x", "clients": [{ "name": "api", "rate": "20/s" }],
    "timeline": [{ "at": "1s", "rollout": ["n4", "n2", "n3"], "away": "1s" }], "until": "12s" }"#;

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list"))
}

fn sum(values: &[Value], of: impl Fn(&Value) -> &Value) -> f64 {
    values.iter().filter_map(|value| of(value).as_f64()).sum()
}

/// Whether an operation of the history is for a key in these slot ranges.
fn is_in(operation: &Value, slots: &Value) -> bool {
    let slot = key_slot(operation["key"].as_str().expect("a key").as_bytes()).number();
    let number = |text: &str| text.parse::<u16>().expect("a slot");
    let mut ranges = slots.as_str().expect("slots").split([' ', ',']).filter(|range| !range.is_empty());
    ranges.any(|range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        (number(first)..=number(last)).contains(&slot)
    })
}

/// No request is served by slots that are down, and none fails while all are up.
fn check_outages(outages: &[Value], history: &[Value], name: &str) {
    let ms = |value: &Value| value.as_f64().unwrap_or(f64::MAX);
    for operation in history {
        let invoked = ms(&operation["invoked_ms"]);
        let told = ms(&operation["told_ms"]);
        if operation["outcome"] == "ok" {
            let is_down = |shard: &&Value| {
                ms(&shard["from_ms"]) < invoked
                    && told < ms(&shard["until_ms"])
                    && is_in(operation, &shard["slots"])
            };
            let shard = outages.iter().flat_map(|outage| list(&outage["shards"])).find(is_down);
            assert_eq!(shard, None, "{name} served {operation}");
        } else if operation["outcome"] == "failed" {
            assert!(outages.iter().any(|outage| invoked <= ms(&outage["until_ms"])), "{name}: {operation}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_figures_agree_with_the_history() {
    let file = scratch("answer-history.jsonl");
    for name in [
        "all-pods-get-new-addresses",
        "forced-failover-then-crash",
        "loading-takes-too-long",
        "master-without-slots",
        "stalled-fsync",
        "upgrade-a-master-and-lose-it",
        "which-node-timeout",
        "zone-loss",
    ] {
        let run = object(&rcsim(&[
            "run",
            &format!("library/{name}"),
            "--format",
            "json",
            "--history",
            path(&file),
        ]));
        let lines = std::fs::read_to_string(&file).expect("the history");
        let history: Vec<Value> =
            lines.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        let count = |outcome: &str| history.iter().filter(|it| it["outcome"] == outcome).count() as u64;
        let answer = &run["answer"];
        let requests = &run["answer"]["requests"];
        check_outages(list(&answer["outages"]), &history, name);
        // The history also has the requests after a final heal. The suite's `answers` confirms the totals of such runs.
        if !answer["healed"].is_null() {
            continue;
        }
        assert_eq!([&requests["served"], &requests["failed"]], [count("ok"), count("failed")], "{name}");
        let missed: u64 =
            ["failed", "unknown", "unanswered"].iter().filter_map(|it| run["clients"][it].as_u64()).sum();
        assert_eq!(requests["not_served"], missed, "{name}");
        assert_eq!(sum(list(&answer["over_time"]["not_served"]), |it| it) as u64, missed, "{name}");
        let row = list(&answer["rows"]).iter().find(|row| row["label"] == "requests").expect("a row");
        let line = row["lines"][0].as_str().expect("a line");
        assert!(line.ends_with(&format!(
            "{} of {} not served",
            with_commas(missed),
            with_commas(missed + count("ok"))
        )));
        let faults = list(&answer["faults"]);
        if faults.iter().all(|fault| fault["overlaps"] == false) {
            assert_eq!(sum(faults, |it| &it["not_served"]) as u64, missed, "{name}");
            assert_eq!(sum(faults, |it| &it["lost_writes"]) as usize, list(&run["losses"]).len(), "{name}");
            let down_ms = answer["down_ms"].as_f64().expect("a time");
            assert!((sum(faults, |it| &it["down_ms"]) - down_ms).abs() < 0.1, "{name}");
        }
    }
}

#[test]
fn a_quiet_report_names_the_outage_whatever_the_concurrency() {
    let scenario = r#"{ "name": "x", "clients": [{ "name": "app", "rate": "20/s" }], "until": "8s",
        "timeline": [{ "at": "1s", "partition": [["n1", "n4"], ["*"]], "for": "5s" }] }"#;
    for concurrency in ["clients.0.concurrency=1", "clients.0.concurrency=200"] {
        let ended = run_text(scenario, &["-q", "--set", concurrency]);
        assert_eq!(
            ended.row("down"),
            "5s, from T+01.000s to T+06.000s\nn1 (slots 0-5460) was cut off from the client"
        );
        assert!(ended.row("requests").contains(" not served\n"), "{}", ended.stdout);
    }
}

#[test]
fn each_step_of_a_rollout_has_its_own_cost() {
    let run = object(&run_text(ROLLOUT, &["--format", "json"]));
    let outcome = |it: &Value| format!("{} {} {}", it["id"], it["outcome"], it["overlaps"]).replace('"', "");
    assert_eq!(
        list(&run["answer"]["faults"]).iter().map(outcome).collect::<Vec<_>>(),
        [
            "rollout-1-n4-stop stayed-up false",
            "rollout-1-n3-stop ridden-out false",
            "rollout-1-n2-stop ridden-out false"
        ]
    );
    let explained = rcsim_reading(ROLLOUT, &["explain", "-"]);
    assert!(explained.stdout.contains("is asked to shut down"), "{}", explained.stdout);
    assert!(explained.stdout.contains("does not suspect it"), "{}", explained.stdout);
}

#[test]
fn without_clients_only_the_time_down_is_measured() {
    let ended = run_text(
        r#"{ "name": "x", "timeline": [{ "at": "1s", "crash": "n2" }], "end": "until", "until": "4s" }"#,
        &["-q"],
    );
    let down = "3s so far, since T+01.000s; still down at the end\nn2 (slots 5461-10922) was down";
    assert_eq!(ended.row("down"), down);
    for label in ["requests", "lost"] {
        assert_eq!(ended.row(label), "not measured, because the scenario has no clients");
    }
}

#[test]
fn the_story_has_the_return_of_a_forgotten_node_but_not_every_suspicion() {
    let scenario = r#"{ "name": "x", "cluster": { "version": "redis-7.0" }, "until": "95s",
        "timeline": [{ "at": "1s", "power-off": "n6" },
        { "at": "25s", "command": { "node": "n1", "argv": ["CLUSTER", "FORGET", "id-of:n6"] } }] }"#;
    let [short, long] = [&[][..], &["-v"]].map(|arguments| run_text(scenario, arguments));
    assert!(short.stdout.contains("adds the forgotten node n6 again"), "{}", short.stdout);
    assert!(short.row("at the end").ends_with("n6 was forgotten, but is back in the node table of n1"));
    let suspicions = [&short, &long].map(|ended| ended.stdout.matches("is down (PFAIL)").count());
    assert!(suspicions[0] == 1 && suspicions[1] > 1, "{suspicions:?}");
}
