//! Tests of the exhaustive search with one shard whose two replicas compete.

use std::sync::atomic::AtomicBool;

use rcsim_engine::Streams;
use rcsim_report::Plain;
use rcsim_scenario::{Action, Distribution, Entry, Span, Target, Traffic, When};

use super::*;

/// n4 and n5 want to replace n1; n2 and n3 vote, and both votes are needed.
const SCENARIO: &str = r#"{
  "name": "two candidates, two voters",
  "cluster": {
    "masters": 3, "replicas": 1, "settings": { "cluster-node-timeout": "1s" },
    "nodes": [{ "name": "n5", "replica-of": "n1" }]
  },
  "timeline": [{ "at": "1s", "crash": "n1" }], "until": "7s"
}"#;

fn search(set: &[(&str, &str)], runs: u64) -> Exhaustive {
    let (scenario, _) = rcsim_scenario::check(SCENARIO, "two", &rcsim_runner::vocabulary(), set);
    Exhaustive {
        requires_judged: false,
        scenario: scenario.expect("it is valid"),
        known_weaknesses: KnownWeaknesses::Allow,
        runs,
        depth: None,
    }
}

fn searched(search: &Exhaustive, jobs: usize) -> Searched {
    let interrupted = AtomicBool::new(false);
    let control = Control { jobs, budget: None, interrupted: &interrupted };
    search.run(&control, &mut |_, _| {}).expect("it has an election")
}

fn ids(searched: &Searched) -> Vec<&str> {
    searched.findings.iter().map(|shortest| &*shortest.found.signature.id).collect()
}

#[test]
#[ignore = "slow"]
fn all_orders_of_an_election_keep_its_promises_with_any_number_of_threads() {
    let small = search(&[], 60);
    let found = searched(&small, 2);
    assert_eq!((found.runs, found.stop), (60, SweepStop::Budget));
    assert!(found.elections > 5 && found.left > 0, "{found:?}");
    assert_eq!(searched(&small, 1), found);
    let report = found.human("two", &|_| None, &Plain);
    assert!(report.contains("– S3  unique elected epoch: holds in the runs so far\n"), "{report}");
    assert_eq!(found.to_json("two")["complete"], false);
}

#[test]
fn a_search_with_a_depth_ends_and_names_its_bound() {
    let bounded = Exhaustive { depth: Some(1), ..search(&[], 200) };
    let first = bounded.run_once(&[], &|| true).expect("it ends");
    let found = searched(&bounded, 2);
    assert_eq!((found.runs, found.stop), (1 + first.next.len() as u64, SweepStop::Complete));
    assert!(found.human("two", &|_| None, &Plain).contains("the search is complete up to --depth 1"));
    assert_eq!(found.to_json("two")["depth"], 1);
}

#[test]
fn a_late_disk_leads_to_another_election() {
    let search = search(&[], 1);
    let run = |changes: &[RunChange]| search.run_once(changes, &|| true).expect("it ends");
    let first = run(&[]);
    let mut late = first.next.iter().filter(|(_, change)| matches!(change, RunChange::LateDisk { .. }));
    assert!(late.any(|(_, change)| run(&[*change]).decisions != first.decisions));
}

#[test]
#[ignore = "long"]
fn a_voter_without_memory_is_found_with_its_shortest_run() {
    let found =
        searched(&search(&[("cluster.without", "[\"one-vote-per-epoch\", \"one-vote-per-shard\"]")], 900), 2);
    let shortest = found.findings.iter().find(|shortest| shortest.found.signature.id == "S1");
    let shortest = shortest.unwrap_or_else(|| panic!("two votes in an epoch: {:?}", ids(&found)));
    let summary = rcsim_runner::run(&shortest.scenario, &Options::seeded(1));
    assert!(summary.findings.iter().any(|finding| finding.id == "S1"), "the scenario repeats it");
    assert!(!shortest.changes.is_empty() && shortest.changes.len() < 4, "{:?}", shortest.changes);
    assert!(found.human("two", &|_| None, &Plain).contains("✗ S1  one vote: violated\n"));
}

/// Draws the latency of each kind of message on each link many times. Each resulting election has to be among
/// those of the search.
#[test]
#[ignore = "long"]
fn elections_with_random_delays_are_among_those_of_the_search() {
    let search = search(&[], u64::MAX);
    let mut known = OrderSearch { waiting: VecDeque::from([Vec::new()]), ..OrderSearch::default() };
    while !known.waiting.is_empty() {
        for changes in known.next_round(search.runs) {
            if changes.iter().all(|it| matches!(it, RunChange::Delay { .. } | RunChange::Pause { .. })) {
                known.add(&search, &changes, search.run_once(&changes, &|| true).expect("it ends"));
            }
        }
    }
    for seed in 0..200 {
        let mut run = search.clone();
        run.scenario.timeline.extend(random_delays(seed));
        let run = run.run_once(&[], &|| true).expect("it ends");
        assert!(known.elections.contains(&run.decisions), "seed {seed}: {:?}", run.decisions);
    }
}

fn random_delays(seed: u64) -> Vec<Entry> {
    let mut random = Streams::new(seed).stream("delays", &[]);
    let mut entries = Vec::new();
    for (from, to) in
        (2..=5).flat_map(|from| (2..=5).map(move |to| (from, to))).filter(|(from, to)| from != to)
    {
        for kind in ["auth-req", "auth-ack"] {
            let most = [2, 20, 400, 1000][random.below(4) as usize];
            let latency = Span::from_millis(u64::from(1 + random.below(most)));
            entries.push(
                Entry::new(
                    format!("{kind}-{from}-{to}"),
                    When::At(Span::from_secs(2)),
                    Action::Messages {
                        between: (Target::Node(format!("n{from}")), Target::Node(format!("n{to}"))),
                        only: vec![Traffic::from_word(kind).expect("a kind")],
                        count: None,
                        latency: Some(Distribution::Constant(latency)),
                        loss: None,
                        drop: Vec::new(),
                        one_way: true,
                        length: None,
                    },
                )
                .optional(),
            );
        }
    }
    entries
}
