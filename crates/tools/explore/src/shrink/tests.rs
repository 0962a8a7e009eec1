//! Tests of shrinking, with simple conditions and with a real finding.

use rcsim_scenario::{Action, Awaited, ClientSpec, Entry, Predecessor, Session, Target, When};

use super::*;
use crate::signature::Cause;

fn crash(number: usize, node: &str, ms: u64) -> Entry {
    let action = Action::Crash(Target::Node(node.to_owned()));
    Entry::new(format!("boom-{number}"), When::At(Span::from_millis(ms)), action).optional()
}

fn large() -> Scenario {
    let mut scenario = Scenario::named("large");
    scenario.cluster.masters = 5;
    scenario.cluster.replicas = 2;
    scenario.cluster.settings = vec![
        ("cluster-node-timeout".to_owned(), "1000".to_owned()),
        ("appendonly".to_owned(), "yes".to_owned()),
    ];
    scenario.clients = vec![ClientSpec::named("c1"), ClientSpec::named("c2")];
    scenario.timeline = (0..20)
        .map(|number| crash(number, &format!("n{}", number % 15 + 1), 1_234 + 777 * number as u64))
        .collect();
    scenario.seed = Some(987_654_321);
    scenario
}

/// Shrinks a scenario while a condition holds.
fn shrink(scenario: Scenario, runs: u64, holds: &dyn Fn(&Scenario) -> bool) -> (Scenario, u64, ShrinkStop) {
    let mut show = |candidate: &Scenario| Some(holds(candidate));
    let mut silent = |_: ScenarioSize, _: u64| ();
    let mut bench = ShrinkState::new(scenario, runs, &mut show, &mut silent);
    reduce(&mut bench, false);
    bench.finish()
}

fn has_crash_of(scenario: &Scenario, name: &str) -> bool {
    let is_it = |entry: &Entry| entry.action == Action::Crash(Target::Node(name.to_owned()));
    scenario.timeline.iter().any(is_it)
}

#[test]
fn what_is_not_needed_goes() {
    let (left, _, stop) = shrink(large(), 10_000, &|scenario| scenario.timeline.len() >= 2);
    assert_eq!(stop, ShrinkStop::Minimal);
    let size = ScenarioSize { entries: 2, clients: 0, nodes: 2, settings: 0, until: left.until };
    assert_eq!(ScenarioSize::of(&left), size);
    assert_eq!(left.seed, Some(1));
    let ids: Vec<&str> = left.timeline.iter().map(|entry| entry.id.as_str()).collect();
    assert_eq!(ids, ["crash-1", "crash-2"]);
}

#[test]
fn entries_that_follow_others_stay_when_those_go() {
    let mut scenario = large();
    for (previous, entry) in scenario.timeline[1..20].iter_mut().enumerate() {
        entry.when = When::Following {
            since: vec![Predecessor::start_of(format!("boom-{previous}"))],
            awaits: Awaited::Nothing,
            within: None,
            after: Span::from_secs(1),
        };
    }
    let (left, _, _) = shrink(scenario, 10_000, &|scenario| has_crash_of(scenario, "n5"));
    let when = &left.timeline[0].when;
    let id = left.timeline[0].id.as_str();
    assert_eq!((left.timeline.len(), id), (1, "crash-1"));
    assert!(matches!(when, When::At(_)), "{when:?}");
}

#[test]
fn times_become_round_as_far_as_they_may() {
    let at = |scenario: &Scenario| match scenario.timeline.first().map(|entry| &entry.when) {
        Some(When::At(at)) => at.as_nanos(),
        _ => 0,
    };
    let (left, _, _) =
        shrink(large(), 10_000, &|scenario| (1_100_000_000..1_900_000_000).contains(&at(scenario)));
    assert_eq!(at(&left), 1_500_000_000);
    assert!(left.until.as_nanos() <= 10_000_000_000, "{}", left.until);
}

#[test]
fn a_needed_master_keeps_its_slot_when_others_go() {
    let (left, _, _) = shrink(large(), 10_000, &|scenario| {
        let masters = scenario.cluster.masters;
        masters >= 3 && (1..=masters).any(|number| has_crash_of(scenario, &format!("n{number}")))
    });
    assert_eq!((left.cluster.masters, left.cluster.replicas, left.timeline.len()), (3, 0, 1));
}

#[test]
fn it_ends_when_its_runs_are_used_up_with_the_best_so_far() {
    let (left, runs, stop) = shrink(large(), 3, &|scenario| scenario.timeline.len() >= 2);
    assert_eq!((runs, stop), (3, ShrinkStop::Budget));
    assert!(left.timeline.len() < 20);
}

#[test]
fn the_same_input_gives_the_same_scenario() {
    let once = || shrink(large(), 500, &|scenario| has_crash_of(scenario, "n3"));
    assert_eq!(once(), once());
}

/// With a single master, a dead replica remains PFAIL forever: FD-02.
#[test]
#[ignore = "slow"]
fn a_real_finding_is_kept_with_its_signature() {
    let mut scenario = large();
    scenario.cluster.set_version(rcsim_protocol::Version::Redis70);
    (scenario.cluster.masters, scenario.cluster.replicas) = (1, 1);
    scenario.timeline = (0..6).map(|number| crash(number, "n2", 1_234 + 777 * number as u64)).collect();
    let shrink = Shrink {
        signature: Signature { id: "L3".to_owned(), cause: Cause::Weakness("FD-02".to_owned()) },
        known_weaknesses: KnownWeaknesses::Allow,
        runs: 500,
        due_to: RuleSet::NONE,
        servers: Servers::default(),
        keeps_mechanism: true,
    };
    let mut told = 0;
    let shrunk = shrink.run(&scenario, &|| true, &mut |_, _| told += 1).expect("it shows FD-02");
    assert_eq!(shrunk.found.signature, shrink.signature);
    assert_eq!((shrunk.after.entries, shrunk.after.clients, shrunk.after.nodes), (1, 2, 2));
    assert!(told > 2 && shrunk.runs >= told);
    let nothing = Shrink { signature: Signature::of_bug("no such thing"), ..shrink };
    assert!(nothing.run(&scenario, &|| true, &mut |_, _| ()).is_none());
}

/// Without the first INCR, the second would get a wrong reply from a correct server too.
#[test]
fn a_drawn_expectation_keeps_its_drill_and_the_earlier_ones() {
    let step = |number: u32, drill: &str, reply: &str| {
        format!(
            r#"{{ "origin": {{ "drill": "{drill}" }}, "at": "{number}s", "command": {{ "node": "n1", "argv": ["INCR", "b"] }},
                "reply": "{reply}" }}"#
        )
    };
    let steps = [step(1, "a", "1"), step(2, "b", "7"), step(3, "b", "3"), step(4, "c", "4")].join(", ");
    let text = format!(r#"{{ "name": "a", "until": "5s", "seed": 1, "timeline": [{steps}] }}"#);
    let scenario = rcsim_scenario::parse(&text, "a", &rcsim_runner::vocabulary()).expect("it is valid");
    let known_weaknesses = KnownWeaknesses::Allow;
    let servers = Servers::default();
    let outcome = run_once(&scenario, known_weaknesses, &servers, &|| true).unwrap().unwrap();
    let signature = outcome.findings[0].signature.clone();
    let shrink = Shrink {
        signature,
        known_weaknesses,
        runs: 500,
        due_to: RuleSet::NONE,
        servers,
        keeps_mechanism: true,
    };
    let shrunk = shrink.run(&scenario, &|| true, &mut |_, _| ()).expect("it has the finding");
    assert_eq!(shrunk.scenario.timeline, scenario.timeline[..3]);
}

#[test]
fn two_commands_of_long_sessions_are_found_in_few_runs() {
    let mut scenario = Scenario::named("sessions");
    for number in 0..64 {
        let node = Target::Node("n1".to_owned());
        let name = "a".to_owned();
        let lines = (0..6).map(|line| format!("ECHO {number}-{line}")).collect();
        let action = match number % 2 {
            0 => Session::untracked_command(node, &name, lines),
            _ => Action::Session(Session::new(node, &name, lines)),
        };
        let entry = Entry { action, ..crash(number, "n1", 1000) };
        let origin = rcsim_scenario::Origin::Nemesis;
        scenario.timeline.push(rcsim_scenario::Entry { origin, ..entry });
    }
    let holds =
        |scenario: &Scenario| ["ECHO 7-2", "ECHO 50-4"].iter().all(|it| scenario.to_json().contains(it));
    let (shrunk, _, stop) = shrink(scenario, 100, &holds);
    assert_eq!((shrunk.to_json().matches("ECHO").count(), stop), (2, ShrinkStop::Minimal));
    assert!(shrunk.has_only_drawn_entries());
}

/// Without the first INCR, the second would get another reply from any server.
#[test]
fn a_reply_that_the_finding_does_not_need_is_not_left_to_go_stale() {
    let text = r#"{ "name": "a", "timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["INCR", "b"] }, "reply": "1" },
        { "at": "2s", "command": { "node": "n1", "argv": ["INCRBY", "b", "1"] }, "reply": "2" }
    ] }"#;
    let scenario = rcsim_scenario::parse(text, "a", &rcsim_runner::vocabulary()).expect("it is valid");
    for (needed, keeps_reply) in [("INCRBY", false), (r#""reply": "2""#, true)] {
        let left = shrink(scenario.clone(), 500, &|scenario| scenario.to_json().contains(needed)).0;
        assert_eq!((left.timeline.len(), left.to_json().contains("reply")), (1, keeps_reply));
    }
}
