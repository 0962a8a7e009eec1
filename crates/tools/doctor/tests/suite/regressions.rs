//! The states in which the scenarios of `scenarios/regressions` end, as a person would paste them.

use std::path::{Path, PathBuf};

use rcsim::Simulation;
use rcsim::prelude::{Finding, Span};

use crate::imported::imported_run;
use crate::tables::{answer, assert_says};

/// Larger clusters take minutes.
const MOST_NODES: usize = 20;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../scenarios/regressions")
}

/// CLUSTER NODES of each running node at some time of a scenario, or at its end.
fn tables(file: &Path, at: Option<Span>) -> Vec<String> {
    let scenario =
        rcsim::parse(&std::fs::read_to_string(file).expect("it can be read")).expect("it is valid");
    let mut cluster = Simulation::from_scenario(&scenario, scenario.seed.unwrap_or(1));
    cluster.run_for(at.unwrap_or(scenario.until));
    let names: Vec<String> = cluster.nodes().into_iter().map(|node| node.name).collect();
    let replies =
        names.iter().filter_map(|name| cluster.command(name, ["CLUSTER", "NODES"]).expect("it is a node"));
    let tables = replies.map(|reply| reply.to_string()).filter(|table| table.contains("myself")).collect();
    // These scenarios exist to violate an invariant, and have their own tests for that.
    _ = cluster.findings();
    tables
}

/// Returns the scenarios whose state gets no repair, or whose imported run contradicts doctor.
fn failures(step: usize) -> Vec<String> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(folder()).expect("it is there").flatten().map(|it| it.path()).collect();
    files.sort();
    assert!(files.len() > 50);
    let mut failures = Vec::new();
    for file in files.iter().step_by(step) {
        let tables = tables(file, None);
        if tables.len() > MOST_NODES {
            continue;
        }
        for text in tables.first().cloned().into_iter().chain((tables.len() > 1).then(|| tables.concat())) {
            let answer = answer(&text);
            let run = imported_run(&text);
            let is_unrepaired = answer.contains("found no repair") && !answer.contains("handshake");
            // Findings about liveness and the tables (S7) are the run's way to say that a broken cluster stays broken.
            let is_broken = answer.contains("what is wrong");
            let is_told =
                |finding: &Finding| is_broken && (finding.id.starts_with('L') || finding.id == "S7");
            if is_unrepaired
                || run.findings.iter().any(|finding| finding.known_as.is_none() && !is_told(finding))
            {
                failures.push(format!(
                    "#### {}\n{text}{answer}\n{:?}\n",
                    file.display(),
                    run.findings.first()
                ));
            }
        }
    }
    failures
}

#[test]
#[ignore = "slow"]
fn the_states_of_some_regressions_get_a_repair_and_a_scenario_that_agrees() {
    assert_eq!(failures(16).concat(), "");
}

#[test]
#[ignore = "long"]
fn the_states_of_all_regressions_get_a_repair_and_a_scenario_that_agrees() {
    let failures = failures(1);
    assert!(failures.is_empty(), "{}", failures.concat());
}

#[test]
#[ignore = "slow"]
fn a_replica_with_slots_is_put_right_at_the_node_that_believes_it_sl_9() {
    let text = tables(&folder().join("SL-09-a-replica-with-slots.json"), Some(Span::from_secs(24))).concat();
    assert_says(
        &answer(&text),
        &["disagree about the owner of slots 0-5460", "CLUSTER SETSLOT %s NODE", "-h 10.0.0.3"],
        &[],
    );
}

#[test]
#[ignore = "slow"]
fn a_replica_that_should_have_taken_over_long_ago_is_not_expected_to_nc_4() {
    let file = folder().join("NC-04-a-promotion-is-told-before-it-is-durable.json");
    let text = tables(&file, Some(Span::from_secs(75))).concat();
    assert_says(
        &answer(&text),
        &["no replica will take over from n1", "-h 10.0.0.4 -p 6379 CLUSTER FAILOVER"],
        &[],
    );
}
