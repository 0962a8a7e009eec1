//! A run is a value of scenario, seed and version: `docs/concepts/determinism.md`, question by question.

use std::collections::BTreeMap;

use rcsim_engine::{Engine, Nanos};
use rcsim_observe::{Event, Record, Summary};
use rcsim_report::{Interest, sentence};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{ClientSpec, Scenario, Wire};
use rcsim_world::{Wakeup, World, WorldEvent};

use crate::committed::{RUNS, SCENARIOS, on_threads, parse};

/// A cluster that suffers a random fault plan, small enough to be run many times.
const UNDER_NEMESIS: &str = r#"{
  "name": "under a nemesis",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "clients": [{ "name": "c1", "rate": "50/s" }],
  "nemesis": { "from": "5s", "to": "25s", "faults": { "crash": 1, "pause": 2, "partition": 1, "cut": 1, "network": 1, "stop": 2 },
    "versions": ["redis-7.0", "valkey-9.1"] },
  "until": "30s"
}"#;

fn run(scenario: &Scenario, seed: u64) -> Summary {
    rcsim_runner::run(scenario, &Options::seeded(seed))
}

/// Each twentieth scenario is tried. The long form of `.ci/run` runs all of them twice, and with the codec.
const SOME: usize = 20;

#[test]
#[ignore = "slow"]
fn a_second_run_in_the_same_process_is_the_same_and_so_is_one_that_keeps_every_record() {
    let chosen: Vec<usize> = (0..SCENARIOS.len()).step_by(SOME).collect();
    let again = on_threads(2, &chosen, |index| SCENARIOS[*index].run(Keep::All));
    for (index, second) in chosen.into_iter().zip(&again) {
        let name = &SCENARIOS[index].name;
        let first = &RUNS[index];
        assert_eq!(first.fingerprint, second.fingerprint, "{name}");
        assert_eq!(first.verdict, second.verdict, "{name}");
        assert_eq!((first.events, first.messages), (second.events, second.messages), "{name}");
        assert_eq!(first.coverage, second.coverage, "{name}");
        assert_is_part(first.records.iter(), &second.records, "what is kept", name);
        let is_told = |record: &&Record| {
            sentence(&record.event, &second.names, &second.faults).interest == Interest::Story
        };
        let told = second.records.iter().filter(is_told);
        assert_is_part(told, &first.records, "what a report tells", name);
    }
}

fn assert_is_part<'a>(part: impl Iterator<Item = &'a Record>, all: &[Record], what: &str, run: &str) {
    let mut all = all.iter();
    for record in part {
        assert!(all.any(|other| other == record), "{run}: {what} is not a part of the other run: {record:?}");
    }
}

#[test]
#[ignore = "slow"]
fn eight_threads_give_what_one_gives() {
    // Each scenario runs on two threads at a time that differ.
    let chosen = (0..SCENARIOS.len()).step_by(SOME);
    let doubled: Vec<usize> = chosen.clone().chain(chosen.rev()).collect();
    let fingerprints = on_threads(8, &doubled, |index| SCENARIOS[*index].run(Keep::Story).fingerprint);
    for (index, fingerprint) in doubled.iter().zip(fingerprints) {
        assert_eq!(RUNS[*index].fingerprint, fingerprint, "{}", SCENARIOS[*index].name);
    }
}

#[test]
#[ignore = "slow"]
fn the_codec_loses_nothing() {
    assert_the_codec_loses_nothing(SOME);
}

#[test]
#[ignore = "long"]
fn the_codec_loses_nothing_in_any_scenario() {
    assert_the_codec_loses_nothing(1);
}

fn assert_the_codec_loses_nothing(step: usize) {
    let chosen: Vec<usize> = (0..SCENARIOS.len()).step_by(step).collect();
    let checked = on_threads(2, &chosen, |index| {
        let committed = &SCENARIOS[*index];
        let scenario = Scenario { wire: Wire::Checked, ..committed.scenario.clone() };
        run(&scenario, committed.seed).fingerprint
    });
    for (index, checked) in chosen.into_iter().zip(checked) {
        let name = &SCENARIOS[index].name;
        assert_eq!(RUNS[index].fingerprint, checked, "{name} with \"wire\": \"checked\"");
    }
}

#[test]
#[ignore = "slow"]
fn another_seed_is_another_run() {
    let committed = &SCENARIOS[0];
    assert_ne!(run(&committed.scenario, committed.seed + 1).fingerprint, RUNS[0].fingerprint);
}

#[test]
#[ignore = "slow"]
fn a_plan_that_is_written_out_runs_as_the_nemesis_that_drew_it() {
    let scenario = parse(UNDER_NEMESIS, "nemesis.json");
    for seed in [1, 7, u64::MAX] {
        let plan = rcsim_runner::plan(&scenario, seed);
        assert!(
            plan.nemesis.is_none() && !plan.timeline.is_empty(),
            "the faults are drawn into the timeline"
        );
        let read_back = parse(&plan.to_json(), "plan.json");
        assert_eq!(run(&read_back, seed).fingerprint, run(&scenario, seed).fingerprint, "seed {seed}");
    }
}

#[test]
fn a_plan_does_not_depend_on_clients_and_a_longer_one_begins_like_a_shorter_one() {
    let scenario = parse(UNDER_NEMESIS, "nemesis.json");
    let mut without_client = scenario.clone();
    without_client.clients.clear();
    let mut longer = scenario.clone();
    longer.nemesis.as_mut().expect("it has a nemesis").to = rcsim_scenario::Span::from_secs(28);
    longer.until = rcsim_scenario::Span::from_secs(40);
    let (plan, longer) = (rcsim_runner::plan(&scenario, 3).timeline, rcsim_runner::plan(&longer, 3).timeline);
    assert_eq!(rcsim_runner::plan(&without_client, 3).timeline, plan);
    let begins = |entries: &[rcsim_scenario::Entry]| {
        entries.iter().map(|entry| entry.when.clone()).collect::<Vec<_>>()
    };
    let short = begins(&plan);
    let long = begins(&longer);
    assert_eq!(
        short[..short.len() - 1],
        long[..short.len() - 1],
        "all but the last, which the end may have cut short"
    );
}

// ---- keyed streams: what is added or taken away changes no other draw -------------------------------------------

/// When each process has its first timer, and the ids of all nodes: what is drawn before anything happens.
fn first_draws(engine: &Engine<World>) -> (BTreeMap<u32, Nanos>, Vec<String>) {
    let phase = |(at, _, event): (Nanos, u64, &WorldEvent)| match event {
        WorldEvent::Process { place, wakeup: Wakeup::Cron, .. } => Some((place.0, at)),
        _ => None,
    };
    let names = engine.world().names();
    (
        engine.upcoming().filter_map(phase).collect(),
        names.nodes.iter().map(|(id, _)| id.to_string()).collect(),
    )
}

#[test]
fn a_client_changes_no_id_and_no_phase() {
    let quiet = Scenario::named("quiet");
    let mut busy = quiet.clone();
    busy.clients = vec![ClientSpec::named("c1"), ClientSpec::named("c2")];
    let (phases, ids) = first_draws(&rcsim_world::start(&quiet, 5));
    assert_eq!((phases.len(), ids.len()), (6, 6), "six timers and six ids are drawn");
    assert_eq!(first_draws(&rcsim_world::start(&busy, 5)), (phases, ids));
}

#[test]
fn another_node_changes_no_id_and_no_phase_of_the_others() {
    let mut scenario = Scenario::named("six nodes");
    let (phases, ids) = first_draws(&rcsim_world::start(&scenario, 5));
    scenario.cluster.extra = 1;
    let (more_phases, more_ids) = first_draws(&rcsim_world::start(&scenario, 5));
    assert_eq!(more_ids[..ids.len()], ids);
    assert!(phases.iter().all(|phase| more_phases.get(phase.0) == Some(phase.1)));
}

/// All that happened, faults of the timeline left out, until a time.
fn story_until(scenario: &Scenario, until_ns: u64) -> Vec<Record> {
    let options = Options { keep: Keep::All, ..Options::seeded(9) };
    let records = rcsim_runner::run(scenario, &options).records;
    let own =
        |record: &Record| record.at_ns < until_ns && !matches!(record.event, Event::FaultStarted { .. });
    records.into_iter().filter(own).collect()
}

#[test]
fn without_a_later_fault_everything_before_it_is_as_it_was() {
    let text = |second: &str| {
        format!(
            r#"{{ "name": "two faults", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }},
                 "timeline": [{{ "at": "5s", "crash": "n1" }}{second}], "until": "25s" }}"#
        )
    };
    let one = parse(&text(""), "one.json");
    let two = parse(&text(r#", { "at": "15s", "pause": "n2", "for": "3s" }"#), "two.json");
    let one = story_until(&one, 15_000_000_000);
    let two = story_until(&two, 15_000_000_000);
    assert!(one.len() > 20, "a failover is told");
    assert_eq!(one, two);
}

#[test]
fn a_client_that_is_taken_away_changes_no_election() {
    let text = |clients: &str| {
        format!(
            r#"{{ "name": "a crash", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }},
                 "clients": [{clients}], "timeline": [{{ "at": "5s", "crash": "n1" }}], "until": "15s" }}"#
        )
    };
    let election = |clients: &str| -> Vec<(u64, String)> {
        let records = story_until(&parse(&text(clients), "crash.json"), u64::MAX);
        let told = |record: &Record| {
            let name = record.event.name();
            let part = ["pfail", "fail", "election-started", "vote-granted", "election-won", "promoted"]
                .contains(&name);
            part.then(|| (record.at_ns, format!("{:?} {name}", record.place)))
        };
        records.iter().filter_map(told).collect()
    };
    let quiet = election("");
    assert!(quiet.iter().any(|(_, what)| what.ends_with("promoted")), "a replica takes over: {quiet:?}");
    assert_eq!(election(r#"{ "name": "c1", "near": "n5", "rate": "20/s" }"#), quiet);
}
