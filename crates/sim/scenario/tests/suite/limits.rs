//! Texts at and past the limits of the reader.

use rcsim_scenario::{Colour, Diagnostics, Span, check, parse, typed_entry};
use serde_json::{Value, json};

use crate::vocabulary;

fn diagnostics(text: &str, options: &[(&str, &str)]) -> Diagnostics {
    check(text, "x.json", &vocabulary(), options).1
}

fn messages(text: &str, options: &[(&str, &str)]) -> Vec<String> {
    diagnostics(text, options).iter().map(|diagnostic| diagnostic.message.clone()).collect()
}

fn with_timeline(entries: impl Iterator<Item = Value>) -> String {
    json!({ "name": "x", "timeline": entries.collect::<Value>() }).to_string()
}

#[test]
fn values_and_paths_have_at_most_64_levels() {
    let nested =
        |levels| format!(r#"{{ "name": "x", "x-a": {}{} }}"#, "[".repeat(levels), "]".repeat(levels));
    assert_eq!(messages(&nested(63), &[]), [""; 0]);
    assert_eq!(
        messages(&nested(64), &[]),
        ["lists and objects are nested deeper than the limit of 64 levels"]
    );
    let path = |parts| vec!["x-a"; parts].join(".");
    assert_eq!(messages(r#"{ "name": "x" }"#, &[(&path(64), "1")]), [""; 0]);
    assert_eq!(
        messages(r#"{ "name": "x" }"#, &[(&path(50_000), "1")]),
        ["this path has more than the limit of 64 parts"]
    );
}

#[test]
fn a_text_has_at_most_two_million_values() {
    let text = format!("[{}", ",".repeat(2_000_000));
    assert_eq!(messages(&text, &[]), ["this text has more than the limit of 2000000 values"]);
}

#[test]
fn a_target_has_at_most_16_prefixes() {
    let crash = |prefixes| {
        with_timeline([json!({ "at": "1s", "crash": "master-of:".repeat(prefixes) + "n1" })].into_iter())
    };
    assert_eq!(messages(&crash(16), &[]), [""; 0]);
    assert_eq!(messages(&crash(100_000), &[]), ["this target has more than the limit of 16 prefixes"]);
}

#[test]
fn the_first_hundred_errors_are_shown_and_very_long_lines_are_not_quoted() {
    let keys: String = (0..20_000).map(|number| format!(r#","key-{number}":1"#)).collect();
    let found = diagnostics(&format!(r#"{{"name":"x"{keys}}}"#), &[]);
    let text = found.render(Colour::Plain);
    assert_eq!(found.iter().count(), 100);
    assert!(text.contains("x.json:1:13\n") && !text.contains("key-100"), "{text}");
    assert!(text.ends_with("note: rcsim stops after 100 errors; there may be more\n\n"), "{text}");
}

#[test]
fn many_warnings_hide_no_error() {
    let warned = (0..150).map(|_| json!({ "at": "1s", "crash": "replicas" }));
    let text = with_timeline(warned.chain([json!({ "at": "1s", "crash": "n9" })]));
    let found = messages(&text, &[("cluster.replicas", "0")]);
    assert_eq!((found.len(), found[100].as_str()), (101, "there is no node or client \"n9\""));
}

#[test]
fn killing_a_forked_child_needs_no_quorum() {
    for (child, warnings) in [(false, 1), (true, 0)] {
        let entries =
            [json!({ "at": "1s", "crash": "n1", "child": child }), json!({ "at": "1s", "restart": "n9" })];
        let found = messages(&with_timeline(entries.into_iter()), &[("cluster.masters", "1")]);
        assert_eq!(found.iter().filter(|it| it.contains("never replaced")).count(), warnings, "{found:?}");
    }
}

#[test]
fn a_long_chain_of_entries_is_read_and_a_circle_in_it_is_found() {
    let chain = |last: Value| {
        let link = |n: u32| json!({ "id": format!("e{n}"), "when": { "since": [format!("e{}", n + 1)] }, "heal": true });
        with_timeline((0..2_000).map(link).chain([last]))
    };
    assert_eq!(messages(&chain(json!({ "id": "e2000", "at": "1s", "heal": true })), &[]), [""; 0]);
    let circle = chain(json!({ "id": "e2000", "when": { "since": ["e1999"] }, "heal": true }));
    assert_eq!(messages(&circle, &[])[0], "\"e0\" and \"e1\" never act: they wait for each other");
}

#[test]
fn a_periodic_entry_does_not_stop_typed_actions_late_in_an_interactive_run() {
    let text = with_timeline([json!({ "every": "1ms", "heal": true })].into_iter());
    let scenario = parse(&text, "x.json", &vocabulary()).expect("60,000 rounds are allowed");
    let crash = typed_entry("crash n1").expect("it is no JSON").expect("it is an action");
    scenario.entry_at(Span::from_secs(86_400), crash, &vocabulary()).expect("the action is valid");
}
