//! A report advises only the changes that have helped in a rerun, and its figures are those that the user then gets.

use serde_json::{Value, json};

use crate::binary::{object, rcsim_reading, run_text};

fn scenario(fault: Value, client: Value) -> String {
    let cluster = json!({ "settings": { "cluster-node-timeout": "2s" } });
    json!({ "name": "x", "cluster": cluster, "clients": [client], "timeline": [fault], "until": "25s" })
        .to_string()
}

/// Requires that a run has the figures which a piece of advice gives for it.
#[track_caller]
pub(crate) fn assert_figures(claim: &Value, run: &Value) {
    let answer = &run["answer"];
    assert!(answer["advice"].is_null(), "-q tries no advice");
    let keys: u64 =
        answer["data_losses"].as_array().unwrap().iter().filter_map(|it| it["keys"].as_u64()).sum();
    let count = |figure: &Value| json!(figure.as_u64().unwrap_or(0));
    let figures = [
        ("lost_data_keys", json!(keys)),
        ("lost_writes", count(&answer["lost_writes"])),
        ("not_served", count(&answer["requests"]["not_served"])),
        ("no_writes_ms", answer["no_writes_ms"].clone()),
    ];
    for (name, figure) in figures {
        assert_eq!(claim[name], figure, "{name} in {claim}");
    }
}

/// The changes that are said to help, and the others. Repeats each as a user would.
fn confirmed_advice(scenario: &str, options: &[&str]) -> [Vec<String>; 2] {
    let report =
        |more: &[&str]| object(&run_text(scenario, &[&["--format", "json"], options, more].concat()));
    let mut changes = [Vec::new(), Vec::new()];
    for advice in report(&[])["answer"]["advice"].as_array().expect("advice") {
        let set = Vec::from_iter(advice["set"].as_array().unwrap().iter().map(|it| it.as_str().unwrap()));
        changes[usize::from(advice["helps"] == false)].push(set.join(" "));
        let words = Vec::from_iter(set.iter().flat_map(|it| ["--set", it]));
        for (key, words) in [("with", &words[..]), ("without", &[])] {
            if !advice[key].is_null() {
                assert_figures(&advice[key], &report(&[&["-q"], words].concat()));
            }
        }
    }
    changes
}

#[test]
#[ignore = "slow"]
fn min_replicas_is_advised_against_a_partition_but_not_against_a_pause() {
    let min_replicas = "min-replicas-to-write=1 min-replicas-max-lag=1".to_owned();
    let client = json!({ "name": "app", "profile": "node-redis", "workload": "lists", "reads": "0%", "rate": "20/s", "concurrency": 200, "near": "n1" });
    let paused = scenario(json!({ "at": "3s", "pause": "n1", "for": "8s" }), client.clone());
    assert_eq!(confirmed_advice(&paused, &[]), [["clients.app.wait.replicas=1"], [&min_replicas]]);
    let text = run_text(&paused, &["-v"]).stdout;
    assert!(text.contains("little or no help: --set min-replicas-to-write=1"), "{text}");
    let explained = rcsim_reading(&paused, &["explain", "-"]).stdout;
    assert!(explained.contains("\nwhat helps: --set clients.app.wait.replicas=1, and treat"), "{explained}");
    let cut = scenario(json!({ "at": "3s", "partition": [["n1"], ["*"]], "for": "15s" }), client);
    assert!(confirmed_advice(&cut, &["--set", "cluster-node-timeout=6s"])[0].contains(&min_replicas));
}

#[test]
#[ignore = "slow"]
fn advice_saves_the_data_set_and_a_rollout_that_does_not_finish_is_no_help() {
    let rollout = r#"timeline=[{ "at": "1s", "rollout": ["n1", "n4"], "away": "15s" }]"#;
    let advice = |end: &[&str]| confirmed_advice(crate::bulk::SCENARIO, &[&["--set", rollout], end].concat());
    assert!(advice(&[])[0].contains(&"timeline.rollout-1.ready=synced".to_owned()));
    assert!(advice(&["--until", "40s"])[1].contains(&"timeline.rollout-1.ready=synced".to_owned()));
}

#[test]
#[ignore = "slow"]
fn a_change_that_leaves_a_further_shard_down_is_not_advised() {
    let cut = json!({ "at": "1s", "partition": [["n1"], ["n4"]], "for": "15s" });
    let scenario = scenario(cut, json!({ "name": "c", "rate": "5/s" }));
    let changes = [
        "appendonly=yes",
        r#"timeline.+={ "at": "15900ms", "crash": "n1" }"#,
        r#"timeline.+={ "at": "24s", "crash": "n2" }"#,
    ];
    let [_, unadvised] = confirmed_advice(&scenario, &changes.map(|it| ["--set", it]).concat());
    assert!(unadvised.contains(&"cluster-replica-validity-factor=1".to_owned()), "{unadvised:?}");
}

#[test]
#[ignore = "slow"]
fn competing_elections_are_repeated_with_a_faster_and_a_slower_disk() {
    let answer = |crashed: &str, options: &[&str]| {
        let cluster = json!({ "masters": 21, "settings": { "cluster-node-timeout": "1s" } });
        let timeline = json!([{ "at": "1s", "crash": crashed }]);
        let scenario = json!({ "name": "x", "cluster": cluster, "timeline": timeline, "until": "6s" });
        object(&run_text(&scenario.to_string(), &[&["--format", "json"], options].concat()))["answer"].clone()
    };
    let tested = answer("minority", &[]);
    let ends = tested["assumptions"][0]["ends"].as_array().expect("the ends of the range");
    assert_eq!(ends.len(), 2);
    for end in ends {
        let by_hand = answer("minority", &["--set", end["set"][0].as_str().expect("an override")]);
        assert_eq!(end["down_ms"], by_hand["down_ms"]);
        assert_eq!(by_hand["assumptions"], json!([]), "the value is given");
    }
    assert_eq!(tested["slower_disk"]["down_ms"], ends[1]["down_ms"]);
    assert_eq!(answer("n1", &[])["assumptions"], json!([]), "one election has no competitor");
}
