//! What an action does to a lesson.

use rcsim_scenario::typed_entry;

use super::*;

/// A quiet cluster with three steps.
fn quiet() -> Position {
    let text = r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "20s",
        "lesson": [{ "at": "5s", "says": "a" }, { "at": "6s", "says": "b" }, { "at": "19s", "says": "c" }] }"#;
    let scenario = rcsim_scenario::parse(text, "x.json", &rcsim_runner::vocabulary());
    Position::new(scenario.unwrap_or_else(|wrong| panic!("{wrong}")), 1)
}

fn act(position: &Position, line: &str) -> Result<Position, String> {
    let stop = position.lesson.stops[position.step].as_ref().expect("it is reached");
    let entry = typed_entry(line).expect("no JSON").expect("an action");
    let at = Span::from_nanos(stop.state.at_ns + 1_000);
    let entry = position.scenario.entry_at(at, entry, &rcsim_runner::vocabulary())?;
    position.after(entry, 1)
}

/// Whether each of these events is in a stop of its own, from the present one on.
fn stops_at(position: &Position, events: &[&str]) -> bool {
    let stops: Vec<_> = position.lesson.stops[position.step..].iter().flatten().collect();
    let has = |(index, event): (usize, &&str)| {
        let records = &position.lesson.run.records[stops[index].since.clone()];
        records.iter().any(|record| record.event.name() == *event)
    };
    events.iter().enumerate().all(has)
}

#[test]
fn a_killed_master_is_followed_to_its_successor() {
    let after = act(&quiet(), "kill n1").expect("n1 runs");
    assert!(after.is_own && after.step == 1);
    assert!(stops_at(&after, &["pfail", "fail", "election-started", "promoted"]));
    let last = after.lesson.stops.last().expect("stops").as_ref().expect("it is reached");
    assert!(last.state.at_ns < 12_000_000_000, "nobody waits for nothing: {}", last.state.at_ns);
    let says: Vec<&str> = after.scenario.lesson[1..].iter().map(|step| step.says.as_str()).collect();
    assert!(says[0].contains("as PFAIL") && says[4].starts_with("After that nothing more"), "{says:?}");
}

#[test]
fn the_first_stop_after_an_action_shows_it() {
    let text = r#"{ "name": "x", "cluster": { "replicas": 2, "settings": { "cluster-node-timeout": "1s" } }, "until": "20s",
        "timeline": [{ "at": "2s", "crash": "n1" }], "lesson": [{ "event": "fail", "says": "a" }] }"#;
    let scenario = rcsim_scenario::parse(text, "x.json", &rcsim_runner::vocabulary()).expect("a scenario");
    let after = act(&Position::new(scenario, 1), "kill n2").expect("n2 runs");
    let stop = after.lesson.stops[after.step].as_ref().expect("it is reached");
    assert_eq!(stop.state.processes[1].0, Process::Down);
}

#[test]
fn a_command_that_changes_nothing_leaves_the_lesson_as_it_is() {
    let after = act(&quiet(), "redis-cli -c -h n1 SET a 1").expect("n1 runs");
    let again = act(&after, "redis-cli -c -h n1 GET a").expect("n1 runs");
    assert!(!after.is_own && !again.is_own);
    assert_eq!(again.numbers, [Some(1), None, None, Some(2), Some(3)]);
    let printed: Vec<String> = again.lesson.run.programs.iter().map(|program| program.shown()).collect();
    assert_eq!(printed, ["OK\n", "\"1\"\n"]);
    let crashed = act(&again, "kill n1").expect("n1 runs");
    assert!(crashed.is_own);
}

#[test]
fn an_action_without_effect_says_so() {
    let after = act(&quiet(), "kill n1").expect("n1 runs");
    assert_eq!(act(&after, "kill n1").expect_err("it is dead"), "Nothing changes: n1 is down already.");
    assert_eq!(act(&quiet(), "resume n1").expect_err("it runs"), "Nothing changes: n1 runs already.");
}

#[test]
fn a_command_with_consequences_is_followed_even_at_the_end_of_a_lesson() {
    let mut last = quiet();
    last.step = 2;
    let after = act(&last, "redis-cli -h n4 CLUSTER FAILOVER").expect("n4 runs");
    let records = &after.lesson.run.records;
    assert!(after.is_own && records.iter().any(|record| record.event.name() == "promoted"));
}
