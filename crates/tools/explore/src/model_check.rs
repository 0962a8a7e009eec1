//! Checks a small election in every reachable state, and replays each counterexample as a scenario.
//!
//! | Module | Contents |
//! |---|---|
//! | `replay` | turns the steps of a counterexample into timeline entries, and runs them |
//! | `step_text` | the steps of a counterexample as sentences |
//! | `report` | the result as text and as JSON |
//!
//! The search itself is the crate `rcsim-election`.

mod replay;
mod report;
mod step_text;

use std::sync::atomic::Ordering;

use rcsim_election::{Counterexample, SearchEnd, SearchResult};
use rcsim_observe::Verdict;
use rcsim_runner::KnownWeaknesses;

use crate::sweep::Control;
use crate::sweep_timer::SweepTimer;
pub use rcsim_election::Setup;
pub use replay::{Replay, ReplayOutcome};

/// A search through all states of an election.
#[derive(Clone, Copy, Debug)]
pub struct ModelCheck {
    /// The election and its bounds.
    pub setup: Setup,
    /// The search stops soon after it has found this many states.
    pub max_states: u64,
    /// Whether known weaknesses make the verdict "violated".
    pub known_weaknesses: KnownWeaknesses,
}

/// The result of a model check.
#[derive(Clone, Debug)]
pub struct ModelChecked {
    /// The check that was made.
    pub check: ModelCheck,
    /// The result of the search.
    pub result: SearchResult,
    /// The replay of each counterexample, in the same order.
    pub replays: Vec<Replay>,
    /// Whether Ctrl-C stopped the search.
    pub is_interrupted: bool,
}

impl ModelCheck {
    /// Searches on one thread, and then replays the counterexamples. `progress` gets the number of states so far.
    pub fn run(&self, control: &Control<'_>, progress: &mut dyn FnMut(u64)) -> ModelChecked {
        let timer = SweepTimer::start();
        let is_interrupted = || control.interrupted.load(Ordering::Relaxed);
        let result = rcsim_election::search(&self.setup, &mut |states| {
            progress(states);
            states < self.max_states
                && !is_interrupted()
                && control.budget.is_none_or(|budget| timer.elapsed() < budget)
        });
        let is_interrupted = result.end == SearchEnd::Stopped && is_interrupted();
        let replays = result.counterexamples.iter().map(|found| replay::replay(&self.setup, found)).collect();
        ModelChecked { check: *self, result, replays, is_interrupted }
    }
}

impl ModelChecked {
    /// The verdict. It depends on the search alone, and not on the replays.
    pub fn verdict(&self) -> Verdict {
        if self.result.counterexamples.iter().any(|found| self.counts(found)) {
            Verdict::Violated
        } else if self.result.end != SearchEnd::Complete {
            Verdict::Unknown
        } else if self.result.wins == 0 {
            Verdict::Vacuous
        } else {
            Verdict::Passed
        }
    }

    /// Each counterexample's replay, with a distinct name for its file, such as `S2-as-X-20`.
    pub fn named_replays(&self) -> impl Iterator<Item = (String, &Replay)> {
        self.result.counterexamples.iter().map(name_of).zip(&self.replays)
    }

    fn counts(&self, found: &Counterexample) -> bool {
        found.violation.weakness.is_none() || self.check.known_weaknesses == KnownWeaknesses::Fail
    }
}

fn name_of(found: &Counterexample) -> String {
    let id = found.violation.property.id();
    found.violation.weakness.map_or_else(|| id.to_owned(), |weakness| format!("{id}-as-{weakness}"))
}
