//! Every sentence of an explanation and of a verdict is true: its claim is checked against the simulated nodes.
//!
//! The runs have random faults that may take the majority away, on every version. A sentence that fits no known pattern
//! fails the test. `RCSIM_CLAIM_SEEDS=300` checks more runs.

mod patterns;
mod truth;

use std::collections::BTreeSet;

use rcsim_explain::{Explanation, ExplanationRequest, NodeStates, RecordedRun};
use rcsim_observe::{Event, Observer, Place, Process, Record, Summary, WorldView};
use rcsim_protocol::Version;
use rcsim_report::verdict::Membership;
use rcsim_runner::{Keep, Options};

use crate::committed::{on_threads, parse};
use patterns::{PATTERNS, Question};
use truth::Truth;

const SEEDS: u64 = 10;
const SECOND_NS: u64 = 1_000_000_000;

fn scenario(version: &str, seed: u64) -> String {
    let (settings, clients) = match seed % 10 {
        3 => (r#", "requirepass": "secret""#, ""),
        7 => (r#", "requirepass": "secret", "masterauth": "other""#, ""),
        _ => ("", r#"{ "name": "c1", "rate": "20/s", "near": "n1" }, { "name": "c2", "rate": "20/s" }"#),
    };
    let timeline = match seed % 5 {
        0 => r#"{ "at": "9s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } }"#,
        1 => r#"{ "at": "24s", "crash": "n1" }, { "at": "26s", "restart": "n1", "disk": "empty" }"#,
        2 => r#"{ "at": "25s", "power-off": "n2" }, { "at": "25s", "crash": "n3" }"#,
        3 => {
            r#"{ "at": "1s", "crash": "n5" }, { "at": "2s", "restart": "n5" }, { "at": "24s", "crash": "n2" }"#
        }
        _ => "",
    };
    format!(
        r#"{{ "name": "claims", "until": "36s", "clients": [{clients}], "timeline": [{timeline}],
              "cluster": {{ "replicas": {}, "version": "{version}", "settings": {{ "cluster-node-timeout": "1s"{settings} }} }},
              "nemesis": {{ "from": "2s", "to": "24s", "gap": ["500ms", "4s"], "length": ["300ms", "7s"], "at-most-at-once": 3,
                  "keep-majority": false,
                  "faults": {{ "crash": 3, "power-off": 1, "stop": 1, "pause": 2, "partition": 3, "cut": 2, "network": 1, "slow": 1 }} }} }}"#,
        1 + seed % 2
    )
}

/// The false sentences of one run, and the patterns that it used.
#[derive(Default)]
struct Checked {
    wrong: Vec<String>,
    patterns: BTreeSet<&'static str>,
    sentences: usize,
}

/// Records the states that explanations use, and the truth that their claims are compared with.
#[derive(Default)]
struct StatesAndTruth {
    states: NodeStates,
    truth: Truth,
}

impl Observer for StatesAndTruth {
    fn sample_every_ns(&self) -> u64 {
        SECOND_NS / 10
    }

    fn sample(&mut self, world: &dyn WorldView) {
        self.truth.read(world);
        self.states.sample(world);
    }

    fn record(&mut self, record: &Record, world: &dyn WorldView) {
        self.truth.read(world);
        self.states.record(record, world);
    }
}

fn check_run(version: &str, seed: u64) -> Checked {
    let text = scenario(version, seed);
    let mut observer = StatesAndTruth::default();
    let options = Options { keep: Keep::All, ..Options::seeded(seed) };
    let summary = rcsim_runner::run_observed(&parse(&text, "claims"), &options, &|| true, &mut observer);
    let StatesAndTruth { states, truth } = observer;
    let mut checked = Checked::default();
    for (request, place, until_ns) in requests(&summary) {
        let answer = Explanation::of(RecordedRun { summary: &summary, states: &states }, request);
        let question = Question { run: &summary, truth: &truth, place, until_ns };
        for remark in answer.remarks() {
            checked.sentences += 1;
            match question.check(remark) {
                Ok(pattern) => _ = checked.patterns.insert(pattern),
                Err(why) => {
                    checked.wrong.push(format!("{why}: {remark} ({}, until {until_ns} ns)", answer.title()))
                }
            }
        }
        let steps = answer.step_lines();
        let is_ordered = |(line, causes): &(rcsim_report::StoryLine, Vec<usize>)| {
            causes.iter().all(|it| steps[*it].0.at_ns <= line.at_ns)
        };
        assert!(steps.iter().all(is_ordered), "an effect stands before its cause in {}", answer.title());
    }
    checked.wrong.extend(wrong_membership(&summary, &truth));
    checked.wrong.extend(wrong_client_errors(&summary, &truth));
    checked.wrong.dedup();
    checked.wrong.iter_mut().for_each(|line| line.insert_str(0, &format!("{version} seed {seed}: ")));
    checked
}

/// The questions about a run, each with its node and its time.
fn requests(run: &Summary) -> Vec<(ExplanationRequest<'static>, Option<Place>, u64)> {
    let mut requests = vec![(ExplanationRequest::LostWrites, None, run.sim_ns)];
    for until_ns in (1..=12).map(|step| step * 3 * SECOND_NS) {
        let places = (0..run.nodes.len() as u32).map(|place| Some(Place(place)));
        let not_promoted = places.chain([None]).filter(|place| {
            let mut earlier = run.records.iter().take_while(|record| record.at_ns <= until_ns);
            !earlier.any(|record| {
                matches!(record.event, Event::Promoted { .. }) && (place.is_none() || record.place == *place)
            })
        });
        requests.extend(
            not_promoted.map(|place| {
                (ExplanationRequest::Event { name: "promoted", place, until_ns }, place, until_ns)
            }),
        );
    }
    let promotions =
        run.records.iter().enumerate().filter(|(_, record)| matches!(record.event, Event::Promoted { .. }));
    requests.extend(
        promotions.map(|(index, record)| (ExplanationRequest::Record(index), record.place, record.at_ns)),
    );
    requests
}

/// The verdict names exactly the nodes that are alone, and no master that has a replica or replica that has a link.
fn wrong_membership(run: &Summary, truth: &Truth) -> Vec<String> {
    let said = Membership::of(run);
    let end = truth.at(run.sim_ns);
    let running =
        || (0..).map(Place).zip(&end.nodes).filter_map(|(place, node)| Some((place, node.as_ref()?)));
    let alone: Vec<Place> = running().filter(|(_, node)| node.known == 1).map(|(place, _)| place).collect();
    let has_replica =
        |master: &&Place| running().any(|(_, node)| node.master.is_some() && node.master == end.id(**master));
    let has_link = |replica: &&Place| end.node(**replica).is_none_or(|node| node.has_link);
    let mut wrong: Vec<String> =
        said.without_replica.iter().filter(has_replica).map(|it| format!("{it} has a replica")).collect();
    wrong.extend(said.unlinked.iter().filter(has_link).map(|it| format!("{it} has a link")));
    wrong.extend((alone != said.alone).then(|| format!("{alone:?} are alone, not {:?}", said.alone)));
    wrong
}

/// An error does not stand in the story before its node could send it.
fn wrong_client_errors(run: &Summary, truth: &Truth) -> Vec<String> {
    let is_early = |failure: &&rcsim_observe::ClientFailure| {
        let Some(node) = failure.node else { return false };
        let mut before = truth.until(failure.first_ns);
        match &*failure.why {
            "CLUSTERDOWN The cluster is down" => {
                !before.any(|moment| moment.node(node).is_some_and(|node| !node.is_ok))
            }
            "connection refused" => !before.any(|moment| moment.processes[node.index()] == Process::Down),
            _ => false,
        }
    };
    run.client_failures
        .iter()
        .filter(is_early)
        .map(|failure| format!("before its cause: {failure:?}"))
        .collect()
}

#[test]
#[ignore = "long"]
fn every_sentence_is_true_on_every_version() {
    let seeds =
        std::env::var("RCSIM_CLAIM_SEEDS").map_or(SEEDS, |text| text.parse().expect("a number of seeds"));
    let versions = (0..).zip(Version::ALL);
    let runs: Vec<(&str, u64)> = versions
        .flat_map(|(number, (_, name, _))| (0..seeds).map(move |seed| (*name, number * 1000 + seed)))
        .collect();
    let checked = on_threads(2, &runs, |(version, seed)| check_run(version, *seed));
    let wrong: Vec<&str> = checked.iter().flat_map(|run| &run.wrong).map(String::as_str).collect();
    let sentences: usize = checked.iter().map(|run| run.sentences).sum();
    println!("{} runs, {sentences} sentences, {} wrong", runs.len(), wrong.len());
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let used: BTreeSet<&str> = checked.iter().flat_map(|run| &run.patterns).copied().collect();
    let unused: Vec<&str> =
        PATTERNS.iter().map(|(pattern, _)| *pattern).filter(|it| !used.contains(it)).collect();
    assert!(unused.len() * 4 <= PATTERNS.len(), "too many sentences never occur: {unused:#?}");
}
