//! Every workload and every operator command, on every version, in a cluster that nothing disturbs.

use serde_json::{Value, json};

use super::alarms::findings;
use super::commands::{self, Cast};
use super::layout::{versions, words};
use crate::committed::{on_threads, parse};

/// Commands that change the view of one node only. Sent alone, they leave views that differ on real servers too.
const HALF_PROCEDURES: &[(&str, &str)] = &[
    ("<other> CLUSTER FORGET", "HS-04"),
    ("<master> CLUSTER DELSLOTS", "SL-08"),
    ("<master> CLUSTER FLUSHSLOTS", "SL-08"),
    ("<master> CLUSTER SETSLOT <slot> NODE", "SL-04"),
];

/// Runs each part (`clients` or `timeline`) on each version. Any finding fails, also a known weakness other than `allowed`.
fn assert_no_finding(parts: &[Value], until: &str, allowed: Option<&str>) {
    let mut scenarios = Vec::new();
    for (version, part) in versions().into_iter().flat_map(|it| parts.iter().map(move |part| (it, part))) {
        let mut scenario = part.clone();
        scenario["name"] = json!("without faults");
        scenario["until"] = json!(until);
        scenario["cluster"] = json!({
            "version": version,
            "extra": 1,
            "config-file": "writable",
            "settings": { "cluster-node-timeout": "3s", "enable-debug-command": "yes" },
        });
        scenarios.push(scenario.to_string());
    }
    let failures = on_threads(2, &scenarios, |text| {
        let mut found = findings(&parse(text, "without faults"));
        found.retain(|it| allowed.is_none() || it.signature.weakness() != allowed);
        found.iter().map(|it| format!("{}: {}\n  in {text}\n", it.signature, it.example)).collect::<String>()
    });
    assert!(failures.iter().all(String::is_empty), "{}", failures.concat());
}

#[test]
#[ignore = "slow"]
fn every_workload_gives_no_finding_on_any_version() {
    let profiles = words("client", "profile");
    let part = |(index, workload): (usize, &str)| {
        let profile = profiles[index % profiles.len()];
        json!({ "clients": [
            { "name": "c1", "workload": workload, "rate": "40/s", "keys": 12, "group": 3, "life": "2s" },
            { "name": "c2", "workload": workload, "rate": "10/s", "keys": 2, "concurrency": 4, "profile": profile },
        ] })
    };
    let parts: Vec<Value> = words("client", "workload").into_iter().enumerate().map(part).collect();
    assert_no_finding(&parts, "25s", None);
}

#[test]
#[ignore = "slow"]
fn every_operator_command_gives_no_finding_on_any_version() {
    let is_whole = |template: &&&str| !HALF_PROCEDURES.iter().any(|(start, _)| template.starts_with(start));
    let raw = commands::RAW.iter().filter(is_whole).map(|it| raw_command(it));
    let cli = commands::CLI.iter().map(|it| under_load(json!({ "cli": fill(it), "types": ["yes"] })));
    let scripts = commands::SCRIPTS.iter().map(|it| under_load(json!({ "sh": fill(it) })));
    assert_no_finding(&raw.chain(cli).chain(scripts).collect::<Vec<_>>(), "50s", None);
}

#[test]
#[ignore = "slow"]
fn half_of_a_procedure_gives_only_its_known_weakness_on_any_version() {
    for (start, weakness) in HALF_PROCEDURES {
        let templates = commands::RAW.iter().filter(|template| template.starts_with(start));
        let parts: Vec<Value> = templates.map(|it| raw_command(it)).collect();
        assert!(!parts.is_empty(), "no command begins with {start}");
        assert_no_finding(&parts, "50s", Some(weakness));
    }
}

fn raw_command(template: &str) -> Value {
    under_load(json!({ "command": commands::command(&fill(template)) }))
}

fn under_load(mut entry: Value) -> Value {
    entry["at"] = json!("1s");
    json!({ "timeline": [entry], "clients": [{ "name": "c1", "rate": "5/s" }] })
}

fn fill(template: &str) -> String {
    let [master, other, replica, extra] = ["n1", "n2", "n4", "e1"].map(str::to_owned);
    Cast { master, other, replica, extra, slot: 2, setting: "cluster-node-timeout '5000'".to_owned() }
        .fill(template)
}
