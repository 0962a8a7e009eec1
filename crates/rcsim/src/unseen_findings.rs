//! Keeps a test from passing silently although its simulation has violated one of rcsim's invariants.

use std::cell::Cell;
use std::io::{Write, stderr};

use rcsim_observe::Finding;
use rcsim_runner::{Options, excuse};

use crate::Simulation;

/// How many simulations of one test name their violations. Forks may leave thousands.
const NOTES_PER_TEST: usize = 3;

thread_local! {
    static NOTES: Cell<usize> = const { Cell::new(0) };
}

/// How much a test has read of what rcsim's checkers have found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Seen {
    Nothing,
    /// The test has read the findings, so it decides itself which of them count.
    Findings,
    /// The test has got the verdict.
    Verdict,
}

/// Handles a simulation that is dropped without a panic.
///
/// # Panics
/// If a violation counts, and the test has never asked for the findings or the verdict.
pub(crate) fn answer_for_findings(simulation: &Simulation, seen: Seen) {
    let findings = simulation.valid_findings();
    if seen == Seen::Verdict || findings.is_empty() {
        return;
    }

    let scenario = simulation.run.world().scenario();
    let options = Options::seeded(simulation.run.seed());
    let counting = findings.iter().find(|finding| excuse(scenario, &options, finding).is_none());
    if let (Seen::Nothing, Some(finding)) = (seen, counting) {
        let assertion = format!(
            "the simulation has violated {}; a test that expects this must read `findings` or call `finish`",
            describe(finding)
        );
        panic!("{}", simulation.failure(assertion));
    }

    if NOTES.replace(NOTES.get() + 1) < NOTES_PER_TEST {
        let mut names = Vec::from_iter(findings.iter().map(describe));
        names.dedup();
        let thread = std::thread::current();
        // The test harness would hide the text of `eprintln!` if the test passes.
        _ = writeln!(
            stderr(),
            "rcsim: {}: a simulation has violated {}",
            thread.name().unwrap_or("main"),
            names.join(", ")
        );
    }
}

/// The invariant's name and id, and the weakness that explains the violation.
fn describe(finding: &Finding) -> String {
    let name = rcsim_runner::describe(&finding.id).map_or("an invariant", |invariant| invariant.name);
    match finding.known_as {
        Some(weakness) => format!("\"{name}\" ({}, excused by W-{weakness})", finding.id),
        None => format!("\"{name}\" ({})", finding.id),
    }
}
