//! Harms other than a loss get a cause too: a result that did not come, and what an inconclusive run has left broken.

use serde_json::{Value, json};

use crate::binary::{free_path, path, run_in, run_text};
use crate::causes::{assert_cause, harms, ids, with_timeline, words};

fn without_client(timeline: Value) -> Value {
    let mut scenario = with_timeline(timeline);
    (scenario["clients"], scenario["expect"]) = (json!([]), json!([]));
    scenario
}

fn row(scenario: &Value, label: &str) -> String {
    words(&run_text(&scenario.to_string(), &[]).row(label))
}

#[test]
#[ignore = "slow"]
fn a_missing_failover_is_caused_by_what_stood_in_its_way() {
    let scenario = without_client(json!([
        { "id": "dies", "at": "2s", "crash": "n1", "for": "15s" },
        { "id": "stalls", "at": "2s", "pause": "n2", "for": "15s" },
        { "at": "10s", "check": [{ "role": { "node": "n4", "is": "master" } }] },
    ]));

    assert_eq!(ids(&assert_cause(&scenario, &["stalls"])["given"]), ["dies"]);
    assert!(row(&scenario, "how").contains("no majority of the masters was left"));
}

#[test]
#[ignore = "slow"]
fn a_result_that_nothing_brings_about_is_not_said_to_need_no_fault() {
    let scenario = without_client(json!([
        { "at": "2s", "pause": "n2", "for": "100ms" },
        { "at": "10s", "check": [{ "role": { "node": "n4", "is": "master" } }] },
    ]));

    assert_eq!(harms(&scenario.to_string(), &[])[0]["result"], "never-met");
}

#[test]
#[ignore = "slow"]
fn a_run_that_ends_without_writes_has_a_cause_and_names_the_refusal() {
    let mut scenario = without_client(json!([
        { "id": "idle", "at": "1s", "pause": "n6", "for": "200ms" },
        { "id": "dies", "at": "3s", "power-off": "n2" },
    ]));
    scenario["cluster"]["settings"]["min-replicas-to-write"] = json!("1");

    assert_cause(&scenario, &["dies"]);
    assert!(row(&scenario, "how").contains("min-replicas-to-write 1"), "not the failover, which went well");
}

#[test]
#[ignore = "slow"]
fn a_total_is_explained_by_all_its_outages() {
    let mut scenario = without_client(json!([
        { "at": "2s", "pause": "n1", "for": "900ms" },
        { "at": "6s", "pause": "n2", "for": "800ms" },
    ]));
    scenario["expect"] = json!([{ "time-down": "1s" }]);

    assert_eq!(
        row(&scenario, "how"),
        "several outages add up: 900ms of n1 from T+02.000s and 800ms of n2 from T+06.000s"
    );
}

#[test]
#[ignore = "slow"]
fn a_failover_that_times_out_is_not_said_to_have_had_no_effect() {
    let mut scenario = without_client(json!([
        { "at": "1s", "pause": "n1", "for": "10s" },
        { "at": "2s", "failover": "n4" },
    ]));
    scenario["cluster"]["settings"]["cluster-node-timeout"] = json!("30s");

    let report = words(&run_text(&scenario.to_string(), &[]).stdout);
    assert!(report.contains("failover-1 did not succeed, because n4 was not promoted"), "{report}");
    assert!(!report.contains("had no effect") && !report.contains("is tried, and given up"), "{report}");
}

#[test]
#[ignore = "slow"]
fn the_page_of_a_run_has_the_cause_and_opens_in_the_outage() {
    let mut scenario = with_timeline(json!([{ "id": "stalls", "at": "4s", "pause": "n1", "for": "4s" }]));
    scenario["expect"] = json!([{ "availability": "99%" }]);
    let page = free_path("cause-of-availability.html");

    run_text(&scenario.to_string(), &["--html", path(&page)]);
    let run = run_in(&std::fs::read_to_string(page).unwrap());
    assert!(run["answer"]["rows"].to_string().contains("[stalls: for 4s]"), "{}", run["answer"]["rows"]);
    let opens_ms = run["failure"]["ms"].as_f64().unwrap();
    assert!((4_000.0..9_000.0).contains(&opens_ms), "{opens_ms}");
}
