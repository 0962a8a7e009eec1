//! Sessions and later actions, and the keys that belong to an entry beside its action.

use rcsim::internal::Internals;
use rcsim_observe::{Summary, Verdict};
use rcsim_runner::Options;
use rcsim_scenario::{ActionKind, Origin, Plan, Scenario, Session, Span};
use serde_json::{Value, json};

use crate::committed::parse;

/// One second of a cluster with these timeline entries. The scenario must survive being saved.
fn scenario(timeline: &str) -> Scenario {
    let text = format!(
        r#"{{ "name": "x", "cluster": {{ "version": "valkey-9.1" }}, "until": "1s", "timeline": [{timeline}] }}"#
    );
    let scenario = parse(&text, "x.json");
    assert_eq!(parse(&scenario.to_json(), "saved.json"), scenario);
    scenario
}

fn run(timeline: &str) -> Summary {
    rcsim_runner::run(&scenario(timeline), &Options::seeded(1))
}

#[test]
fn a_session_keeps_its_transaction_open_for_a_later_entry() {
    let run = run(r#"
        { "at": "100ms", "session": { "node": "n1", "name": "a", "commands": ["MULTI", "SET b 'x y'"] } },
        { "at": "200ms", "command": { "node": "n1", "argv": ["GET", "b"] }, "reply": "(nil)" },
        { "at": "300ms", "session": { "node": "n1", "name": "a", "commands": ["EXEC"] } },
        { "at": "400ms", "command": { "node": "n1", "argv": ["GET", "b"] }, "reply": "x y" }"#);
    assert_eq!(run.verdict, Verdict::Passed, "{:?}", run.findings);
    assert_eq!((&*run.faults[0].id, run.faults[0].effect["commands"]), ("session-1", 2));
}

#[test]
fn both_spellings_of_a_session_give_one_action_and_only_the_older_reads_the_name() {
    let scenario = scenario(
        r#"
        { "at": "0s", "command": { "node": "n1", "argv": ["session:random-a", "PING"] } },
        { "at": "0s", "session": { "node": "n1", "name": "random-a", "commands": ["PING"], "tracked": false } },
        { "at": "0s", "session": { "node": "n1", "name": "random-a", "commands": ["PING"] } }"#,
    );
    let sessions = Vec::from_iter(scenario.timeline.iter().filter_map(|entry| entry.action.session()));
    assert_eq!(Session { is_spelled_as_command: false, ..sessions[0].clone() }, *sessions[1]);
    assert_ne!(sessions[1], sessions[2]);
    assert_eq!(scenario.timeline[0].kind(), ActionKind::Command);
}

#[test]
fn the_library_executes_each_later_action() {
    for kind in ActionKind::ALL.into_iter().filter(|kind| *kind > ActionKind::Check && !kind.needs_request())
    {
        let example = serde_json::from_str(kind.help().example).expect("it is JSON");
        let entry = Scenario::named("x").entry_at(Span::ZERO, example, &rcsim_runner::vocabulary());
        if kind == ActionKind::Exec {
            assert!(entry.is_err_and(|why| why.contains("--allow-exec")));
            continue;
        }
        let mut cluster = rcsim::Simulation::builder().build().expect("the defaults are valid");
        cluster.act(entry.expect("the example is valid").action);
        let ledger = cluster.last_fault().expect("it has acted");
        assert_eq!((ledger.kind, ledger.executions.len()), (Some(kind), 1));
    }
}

#[test]
fn the_word_of_a_later_action_stays_usable_as_an_id() {
    let text = r#"{ "name": "x", "until": "1s", "timeline": [{ "at": "100ms", "id": "session", "crash": "n4" }],
        "expect": [{ "eventually": "cluster-ok", "within": "100ms", "of": "session" }] }"#;
    assert_eq!(rcsim_runner::run(&parse(text, "x.json"), &Options::seeded(1)).verdict, Verdict::Passed);
}

/// n1 crashes because of a known bug (X-30), which may excuse only drawn expectations.
#[test]
#[ignore = "slow"]
fn no_id_excuses_the_expectation_of_a_user() {
    let ids = "mine nemesis nemesis-mine nemesis-2-command nemesis-2-audit nemesis-2-move-slot nemesis-2-random-commands \
        random-a session session:a end-of:a targets-of:a zone:a real-8000 expect r-done r-n1-restart X";
    for wrong in [
        r#""command": { "node": "n1", "argv": ["PING"] }, "reply": "wrong""#,
        r#""check": [{ "role": { "node": "n1", "is": "replica" } }]"#,
        r#""cli": "-h n1 PING", "prints": ["wrong"]"#,
    ] {
        let mut scenario = scenario(&format!(
            r#"{{ "at": "200ms", "command": {{ "node": "n1", "argv": ["session:a", "MULTI", "CLUSTER SETSLOT 0 STABLE", "EXEC"] }} }},
               {{ "at": "300ms", {wrong}, "must-fire": false }}"#
        ));
        for id in ids.split(' ') {
            id.clone_into(&mut scenario.timeline[1].id);
            // Only the library allows a colon.
            let renamed =
                if id.contains(':') { scenario.clone() } else { parse(&scenario.to_json(), "x.json") };
            assert_eq!(
                rcsim_runner::run(&renamed, &Options::seeded(1)).verdict,
                Verdict::Violated,
                "{id}: {wrong}"
            );
        }
    }
}

#[test]
fn an_entry_keeps_its_origin_and_its_options_under_any_name() {
    for origin in [r#""user""#, r#""nemesis""#, r#""audit""#, r#"{ "drill": "flush" }"#] {
        let common = format!(r#""must-fire": false, "origin": {origin}"#);
        let mut scenario = scenario(&format!(
            r#"{{ "at": "0s", "crash": "n1", "child": true, {common} }},
               {{ "at": "0s", "stop": "n2", "for": "1ms", {common} }},
               {{ "at": "0s", "restart": "n3", "settings": {{ "appendonly": "yes" }}, {common} }}"#
        ));
        let facts = |scenario: &Scenario| {
            let entries = scenario.timeline.iter().cloned().zip(Plan::of(scenario).predecessors_from(0));
            Vec::from_iter(
                entries.map(|(it, predecessors)| (it.origin, it.aim, it.restart_change, predecessors)),
            )
        };
        let before = facts(&scenario);
        assert!(before.iter().all(|it| (it.0 == Origin::User) == origin.contains("user")));
        scenario.rename_entries(|id| format!("nemesis-1-{id}"));
        assert_eq!(facts(&parse(&scenario.to_json(), "x.json")), before);
    }
}

#[test]
fn a_timeline_keeps_all_its_keys_in_another_scenario() {
    let original = scenario(
        r#"{ "at": "100ms", "crash": "n1", "child": true },
        { "at": "200ms", "stop": "n2", "for": "100ms", "origin": "nemesis" },
        { "at": "300ms", "rollout": ["n3", "n4"], "address": "reused", "away": "0s", "settings": { "appendonly": "yes" } },
        { "at": "400ms", "session": { "node": "n1", "name": "a", "commands": ["MULTI"] } },
        { "at": "500ms", "command": { "node": "n1", "argv": ["session:b", "PING"] } },
        { "when": { "command": "GET", "key": "k" }, "lose-reply": true, "must-fire": false }"#,
    );
    let mut copy = scenario("");
    copy.timeline.clone_from(&original.timeline);
    assert_eq!(copy.to_json(), original.to_json());
}

#[test]
#[ignore = "slow"]
fn a_plan_from_before_the_key_origin_gets_the_same_origins() {
    let template = parse(r#"{ "name": "x", "nemesis": { "faults": "everything" } }"#, "x.json");
    let mut origins = Vec::new();
    for seed in 1..=100 {
        let plan = rcsim_runner::plan(&template, seed);
        // Those are younger than the key.
        if plan.name.ends_with("crossed procedures") {
            continue;
        }
        let mut old: Value = serde_json::from_str(&plan.to_json()).expect("it is JSON");
        for entry in old.get_mut("timeline").and_then(Value::as_array_mut).into_iter().flatten() {
            origins
                .push(entry.as_object_mut().and_then(|it| it.shift_remove("origin")).expect("it is drawn"));
        }
        let origins_of = |plan: Scenario| Vec::from_iter(plan.timeline.into_iter().map(|entry| entry.origin));
        assert_eq!(origins_of(parse(&old.to_string(), "old.json")), origins_of(plan), "seed {seed}");
    }
    assert!(origins.contains(&json!("nemesis")) && origins.iter().any(Value::is_object));
}

#[test]
#[ignore = "slow"]
fn many_dead_nodes_are_dialled_in_bursts_and_found_again() {
    let text = r#"{
        "name": "x", "cluster": { "masters": 18, "replicas": 1, "settings": { "cluster-node-timeout": "2s" } },
        "timeline": [{ "at": "1s", "crash": "replicas" }, { "at": "11s", "restart": "targets-of:crash-1" }],
        "expect": [{ "event": "fail" }, { "eventually": "converged", "within": "1s", "of": "restart" }],
        "end": "until", "until": "13s"
    }"#;
    let run = rcsim_runner::run(&parse(text, "x.json"), &Options::seeded(1));
    assert_eq!(run.verdict, Verdict::Passed, "{:?}", run.findings);
    let dials = 18 * 18 * 99;
    assert!(run.events - run.messages < dials, "{} events for {} messages", run.events, run.messages);
}

/// The start and the end of each execution of the first entry, in ms.
fn periods_ms(run: &Summary) -> Vec<(u64, Option<u64>)> {
    let ms = |ns: u64| ns / 1_000_000;
    run.faults[0].executions.iter().map(|it| (ms(it.start_ns), it.end_ns.map(ms))).collect()
}

#[test]
fn overlapping_executions_have_their_own_ends_and_sides() {
    let run = run(r#"{ "from": "100ms", "every": "200ms", "times": 2, "for": "300ms",
        "cut": { "from": "n1", "to": ["n2", "n3"] } }"#);
    assert_eq!(periods_ms(&run), [(100, Some(400)), (300, Some(600))]);
    let second = &run.faults[0].executions[1];
    assert_eq!(second.sides[..], [vec!["n1"], vec!["n2", "n3"]]);
    assert_eq!(second.targets[..], ["n1", "n2", "n3"]);
}

#[test]
fn a_later_execution_can_end_before_an_earlier_one() {
    // The second execution finds its target paused, and so has nothing to undo.
    let run = run(r#"{ "from": "100ms", "every": "200ms", "times": 2, "pause": "n4", "for": "500ms" }"#);
    assert_eq!(periods_ms(&run), [(100, Some(600)), (300, Some(300))]);
}

#[test]
fn only_the_execution_that_gives_up_has_an_obstacle() {
    let run = run(r#"{ "from": "100ms", "every": "700ms", "times": 2, "failover": "n1" },
        { "at": "0s", "crash": "n4", "for": "200ms" }"#);
    let obstacles = Vec::from_iter(run.faults[0].executions.iter().map(|it| it.obstacle.as_deref()));
    assert_eq!(obstacles, [Some("n1 has no running replica"), None]);
}

#[test]
fn steps_keep_their_parents_under_any_name_and_get_them_in_a_plan_from_before_the_key() {
    let parts = |scenario: &Scenario| Vec::from_iter(scenario.timeline.iter().map(|it| it.part_of.clone()));
    let mut plan = scenario(
        r#"{ "at": "100ms", "crash": "n1", "for": "100ms" }, { "at": "200ms", "check": [], "id": "mark" },
           { "at": "300ms", "rollout": ["n3", "n4"], "away": "0s", "order": "failover-first", "pre-stop": "true", "ready": "healthy" }"#,
    );
    let is_plain = |entry: &rcsim_scenario::Entry| ["crash-1", "mark"].contains(&&*entry.id);
    assert!(plan.timeline.iter().all(|entry| entry.part_of.is_none() == is_plain(entry)), "{plan:?}");

    let mut old: Value = serde_json::from_str(&plan.to_json()).expect("it is JSON");
    for entry in old["timeline"].as_array_mut().expect("a list") {
        entry.as_object_mut().expect("an object").shift_remove("part-of");
    }
    assert_eq!(parse(&old.to_string(), "old.json"), plan);

    // The same ids on entries that are part of nothing.
    let mut lookalike = plan.clone();
    lookalike.timeline.iter_mut().for_each(|entry| entry.part_of = None);
    assert_eq!(parts(&parse(&lookalike.to_json(), "x.json")), parts(&lookalike));

    plan.rename_entries(|id| format!("{id}-x"));
    assert_eq!(parse(&plan.to_json(), "x.json"), plan);
}
