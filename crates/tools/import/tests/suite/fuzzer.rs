//! Tests of scenario files of valkey-fuzzer: what they become, and the answers to invalid ones (`tests/fuzzer/*.yaml`).

use std::fs;
use std::path::Path;

use rcsim_scenario::{Action, Colour, Scenario, Span, When};

use crate::fuzzer::{import_fuzzer, is_fuzzer_file};

/// The scenario of a file with these inputs and this deployment.
fn scenario(experiment: &str, inputs: &str, deployment: &str) -> Scenario {
    let text = format!(
        "scenario_id: x\nexperiment: {{id: {experiment}, inputs: {{{inputs}}}}}\ndeployment: {{mode: cluster, {deployment}}}\n"
    );
    let (imported, diagnostics) = import_fuzzer(&text, "x.yaml");
    imported.unwrap_or_else(|| panic!("{diagnostics}")).scenario
}

fn chaos(inputs: &str, deployment: &str) -> Scenario {
    scenario("valkey.cluster-chaos", inputs, deployment)
}

#[test]
fn primaries_are_followed_by_their_replicas_and_the_last_takes_the_rest_of_the_slots() {
    let scenario = chaos("", "primaries: 3, replicas_per_primary: 2");
    let mut members: Vec<(String, String)> = scenario
        .cluster
        .members()
        .into_iter()
        .map(|member| match member.role {
            rcsim_scenario::MemberRole::Master(slots) => (member.name, slots[0].to_string()),
            rcsim_scenario::MemberRole::Replica(of) => (member.name, of),
            rcsim_scenario::MemberRole::Bare => (member.name, "nobody".to_owned()),
        })
        .collect();
    members.sort();
    let expected = [
        ("valkey-0", "0-5460"),
        ("valkey-1", "valkey-0"),
        ("valkey-2", "valkey-0"),
        ("valkey-3", "5461-10921"),
        ("valkey-4", "valkey-3"),
        ("valkey-5", "valkey-3"),
        ("valkey-6", "10922-16383"),
        ("valkey-7", "valkey-6"),
        ("valkey-8", "valkey-6"),
    ];
    let members: Vec<(&str, &str)> = members.iter().map(|(name, role)| (&**name, &**role)).collect();
    assert_eq!(members, expected);
}

#[test]
fn settings_have_the_defaults_of_the_tool_and_an_instance_wins_over_its_role() {
    let configs = "server_config: {cluster_node_timeout: 3000, save: [900 1, 60 5]}, \
                   instance_configs: {valkey-1: {hz: 20}, replica: {hz: 30, repl-backlog-size: 2mb}}";
    let cluster = chaos("", configs).cluster;
    let value =
        |name: &str| cluster.settings.iter().find(|(known, _)| known == name).map(|(_, value)| &**value);
    assert_eq!(
        ["cluster-node-timeout", "save", "appendonly", "cluster-require-full-coverage"].map(value),
        [Some("3000"), Some("900 1 60 5"), Some("yes"), Some("no")]
    );
    let of = |name: &str| cluster.node(name).map(|node| node.settings.clone()).unwrap_or_default();
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(of("valkey-1"), [pair("repl-backlog-size", "2097152"), pair("hz", "20")]);
    assert_eq!(of("valkey-3"), [pair("hz", "30"), pair("repl-backlog-size", "2097152")]);
    assert!(of("valkey-0").is_empty());
}

#[test]
fn without_waves_one_random_replica_of_the_first_shard_takes_over() {
    let scenario = chaos("", "");
    let Action::Command { node, .. } = &scenario.timeline[0].action else { panic!("{scenario:?}") };
    assert_eq!(node.to_string(), "one-of:replicas-of:master-of:0");
    assert_eq!(scenario.timeline[0].when, When::At(Span::from_secs(5)));
}

#[test]
fn victims_are_drawn_by_their_role_and_left_alone_if_the_cluster_needs_them() {
    let kill = |operation: &str| {
        let scenario = chaos(&format!("waves: [[{{op: kill, {operation}}}]]"), "");
        match &scenario.timeline[0].action {
            Action::Crash(who) => format!("crash {who}"),
            Action::Stop { who, .. } => format!("stop {who}"),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(kill("target: any"), "crash expendable:one");
    assert_eq!(kill("target: primary, signal: SIGTERM"), "stop expendable:one-of:masters");
    assert_eq!(kill("target: replica"), "crash expendable:one-of:replicas");
    assert_eq!(kill("target: valkey-3"), "crash expendable:valkey-3");
}

#[test]
fn files_are_recognised_by_the_keys_at_their_top() {
    for text in [
        "scenario_id: x\nexperiment: {id: y}\n",
        "# comment\r\nseed: 5\r\n\"scenario_id\" : x\r\n",
        "{scenario_id: x, experiment: {id: y}}",
        "batch_id: x\n",
        "id: valkey.x\ncomponents: []\n",
        "scenario_id: [unclosed\n",
    ] {
        assert!(is_fuzzer_file(text), "{text}");
    }
    for text in [
        "services:\n  x:\n    image: redis\nscenario_id: x\n",
        "x-of:\n  scenario_id: x\n",
        r#"{ "name": "scenario_id", "description": "scenario_id: x" }"#,
        "id: x\n",
    ] {
        assert!(!is_fuzzer_file(text), "{text}");
    }
}

// ---- broken files -----------------------------------------------------------------------------------------

pub(crate) fn answer(path: &Path) -> String {
    let text = fs::read_to_string(path).expect("a broken file can be read");
    let name = path.file_name().and_then(|name| name.to_str()).expect("a file has a name");
    let (imported, diagnostics) = import_fuzzer(&text, name);
    assert!(imported.is_none() && diagnostics.has_errors(), "{name} is accepted");
    diagnostics.render(Colour::Plain)
}

#[test]
fn every_broken_file_is_answered_with_its_diagnostics() {
    for path in super::broken("fuzzer", "yaml") {
        super::golden_file::assert_golden(path.with_extension("txt"), &answer(&path));
    }
}
