//! Tests of `--set path=value`, and of defaults.

use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{
    Action, ClientSpec, Diagnostics, ReplyPattern, Scenario, Span, Target, Traffic, When, parse, parse_with,
    whole_path,
};

use crate::vocabulary;

const TEXT: &str = r#"{
  "name": "x",
  "timeline": [ { "at": "20s", "crash": "n1", "id": "boom" } ], // a comment, and a trailing comma:
}"#;

fn set(options: &[(&str, &str)]) -> Result<Scenario, Diagnostics> {
    parse_with(TEXT, "x.json", &vocabulary(), options)
}

/// The diagnostics for an invalid option.
pub(crate) fn broken_option() -> Diagnostics {
    set(&[("timeline.bang.at", "5s")]).expect_err("no entry is called bang")
}

#[test]
fn options_replace_make_and_find_by_id() {
    let options = [
        ("until", "90s"),
        ("cluster.settings.cluster-node-timeout", "2s"),
        ("timeline.boom.at", "30s"),
        ("seed", "0x10"),
        ("cluster.masters", "5"),
        ("wire", "checked"),
        ("clients", r#"[{ "name": "c1" }]"#),
    ];
    let scenario = set(&options).expect("every option is fine");
    assert_eq!(scenario.until, Span::from_secs(90));
    assert_eq!(scenario.cluster.settings, [("cluster-node-timeout".to_owned(), "2000".to_owned())]);
    assert_eq!(scenario.timeline[0].when, When::At(Span::from_secs(30)));
    assert_eq!((scenario.seed, scenario.cluster.masters), (Some(16), 5));
    assert_eq!(scenario.client_names(), ["c1"]);
}

#[test]
fn an_entry_is_found_by_its_name_in_reports_or_by_its_action_if_that_is_unique() {
    let more = ("timeline.+", r#"{ "at": "30s", "crash": "n2" }"#);
    let at = |path: &str| {
        set(&[more, (path, "25 s")]).map(|it| it.timeline[1].when.clone()).map_err(|it| it.to_string())
    };
    assert_eq!(at("timeline.crash-1.at"), Ok(When::At(Span::from_secs(25))));
    assert!(at("timeline.crash.at").is_err_and(|said| said.contains(r#"choose "boom" or "crash-1""#)));
    let scenario = set(&[("timeline.crash.at", "1.5s")]).expect("there is one crash");
    assert_eq!(scenario.timeline[0].when, When::At(Span::from_millis(1_500)));
}

#[test]
fn a_path_may_leave_out_the_cluster_and_its_settings() {
    for (typed, whole) in [
        ("cluster-node-timeout", "cluster.settings.cluster-node-timeout"),
        ("cluster.appendonly", "cluster.settings.appendonly"),
        ("settings.save", "cluster.settings.save"),
        ("version", "cluster.version"),
        (".timeline[0].at", "timeline.0.at"),
        ("until", "until"),
        ("server.n1", "server.n1"),
    ] {
        assert_eq!(whole_path(typed), whole);
    }
}

#[test]
fn a_version_has_many_spellings_but_an_unknown_release_is_refused() {
    let version = |text: &str| set(&[("cluster.version", text)]).ok().map(|it| it.cluster.version.name());
    assert_eq!(["Redis 7.4", "redis:7.4.7", "7.4", "redis7.4"].map(version), [Some("redis-7.4"); 4]);
    assert_eq!(["redis-7.3", "redis-7", "valkey-7.4", "8", "redis", ""].map(version), [None; 6]);
}

#[test]
fn a_plus_is_a_new_element_whether_there_is_a_list_or_not() {
    let options = [("timeline.+", r#"{ "at": "30s", "restart": "n1" }"#), ("expect.+.state", "converged")];
    let scenario = set(&options).expect("both are fine");
    assert_eq!((scenario.timeline.len(), scenario.expect.len()), (2, 1));
    assert_eq!(scenario.timeline[1].when, When::At(Span::from_secs(30)));
}

#[test]
fn an_option_can_say_what_a_file_can() {
    let options = [
        ("cluster.nodes", r#"[{ "name": "n2", "slots": "0-5" }]"#),
        ("cluster.nodes.n2.slots", "none"),
        ("timeline.+", r#"{ "when": { "event": "fail" }, "crash": "n3", "id": "again" }"#),
        ("timeline.again.when.about", "n1"),
        ("timeline.+", r#"{ "at": "1s", "command": { "node": "n1", "argv": ["DBSIZE"] }, "id": "size" }"#),
        ("timeline.size.reply.at-least", "-1"),
        (
            "timeline.+",
            r#"{ "at": "1s", "network": { "between": ["n1", "n2"], "latency": "3s" }, "id": "late" }"#,
        ),
        ("timeline.late.network.messages", "fail"),
        ("timeline.late.network.count", "1"),
    ];
    let scenario = set(&options).unwrap_or_else(|wrong| panic!("{wrong}"));
    assert_eq!(scenario.cluster.nodes[0].slots, Some(Vec::new()));
    let (event, nth) = scenario.timeline[1].when.event().expect("it waits for an event");
    assert_eq!((event.about, nth), (Some(Target::Node("n1".to_owned())), 1));
    let reply = Some(ReplyPattern::Number { at_least: Some(-1), at_most: None });
    assert!(matches!(&scenario.timeline[2].action, Action::Command { reply: found, .. } if *found == reply));
    let fail = [Traffic::Bus(MessageKind::Fail)];
    assert!(
        matches!(&scenario.timeline[3].action, Action::Messages { only, count: Some(1), .. } if *only == fail)
    );
}

#[test]
fn an_error_in_an_option_points_at_the_option() {
    let said = set(&[("until", "90")]).expect_err("90 has no unit").to_string();
    assert!(said.contains("--> --set:1:7") && said.contains("until=90"), "{said}");
    let said = broken_option().to_string();
    assert!(said.contains("this list has no element \"bang\"") && said.contains("--> --set:1:10"), "{said}");
}

#[test]
fn a_misspelt_path_is_an_unknown_key() {
    let said = set(&[("cluster.setings.x", "1")]).expect_err("there is no such key").to_string();
    assert!(said.contains("RC0101") && said.contains("did you mean \"settings\"?"), "{said}");
}

#[test]
fn what_the_file_does_not_say_has_the_defaults_of_the_model() {
    let text = r#"{ "name": "x", "clients": [ { "name": "c1" } ] }"#;
    let scenario = parse(text, "x.json", &vocabulary()).expect("a name is enough");
    assert_eq!(scenario, Scenario { clients: vec![ClientSpec::named("c1")], ..Scenario::named("x") });
}
