//! Finds the cause of each harm of a run by experiment. `docs/reference/explain.md` describes the method.
//!
//! | Module | Contents |
//! |---|---|
//! | `harm` | describes a harm, and recognises it in another run |
//! | `failure` | splits the failure of a run into harms |
//! | `doubts` | the harms that no finding is about |
//! | `moment` | when a replay shows a missed expectation |
//! | `suspects` | the entries and safeguards that can be left out |
//! | `roles` | which nodes were masters at a time |
//! | `experiment` | repeats the run with some suspects |
//! | `experiments` | prepares such runs, and keeps them within the budget |
//! | `checkpoints` | copies of earlier experiments, from which later ones start |
//! | `search` | decides which experiments to make |
//! | `reduced` | a cause as a scenario of its own |
//! | `aims` | aims the faults of such a scenario by role |
//! | `story` | the records of the run that the reduced run has too |

mod aims;
mod checkpoints;
mod doubts;
mod experiment;
mod experiments;
mod failure;
mod harm;
mod moment;
mod reduced;
mod roles;
mod search;
mod story;
mod suspects;

use rcsim_observe::Summary;
use rcsim_observe::impact::TestedHarm;
use rcsim_scenario::Scenario;
use rcsim_world::Servers;

use crate::options::Options;
pub use aims::aimed_by_role;
pub use doubts::harms_of_run_harm;
use experiments::Experiments;
pub use failure::{harms_of_failure, harms_of_finding, main_finding};
pub use harm::Harm;
pub use reduced::reduced_scenario;

/// An event of a server binary or of a user's program costs as much as so many of the model.
const PROCESS_COST: u64 = 100;
/// A run in which a user's program has changed the cluster gets so many further experiments.
const RUNS_OF_CONTROLLERS: u64 = 16;
/// The cost of an event rises by one for every so many nodes, because each message tells of more of them.
const NODES_PER_COST: u64 = 16;

/// The most work for all harms of one run. It does not depend on the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchBudget {
    harms: usize,
    runs: u64,
    /// In events of a small cluster of model nodes.
    events: u64,
    /// A run with real processes gets so many experiments, whatever they cost.
    runs_of_processes: u64,
}

impl SearchBudget {
    /// For a report that nobody has asked for a cause. It reruns a user's program only if that is a controller.
    pub const DEFAULT: SearchBudget =
        SearchBudget { harms: 2, runs: 300, events: 2_500_000, runs_of_processes: 0 };
    /// For a user who has asked.
    pub const THOROUGH: SearchBudget =
        SearchBudget { harms: 5, runs: 2_000, events: 20_000_000, runs_of_processes: 24 };

    /// Exactly so many experiments at most, whatever they cost.
    pub const fn of_runs(runs: u64) -> SearchBudget {
        SearchBudget { runs, events: u64::MAX, runs_of_processes: runs, ..SearchBudget::THOROUGH }
    }

    /// The runs and the events that the experiments on this run may take.
    fn limits(self, run: &FinishedRun<'_>) -> (u64, u64) {
        let has_programs = run.scenario.runs_programs();
        let has_processes = has_programs || !run.servers.is_empty();
        // Without experiments, the server would be blamed for what a controller has done to it.
        if has_programs && self.events < u64::MAX && run.summary.has_interventions() {
            return (self.runs_of_processes + RUNS_OF_CONTROLLERS, u64::MAX);
        }
        if has_programs || has_processes && self.runs_of_processes > 0 {
            return (self.runs_of_processes, u64::MAX);
        }
        let size = 1 + run.summary.nodes.len() as u64 / NODES_PER_COST;
        (self.runs, self.events / if has_processes { size * PROCESS_COST } else { size })
    }
}

/// A finished run, and all that is needed to repeat it.
#[derive(Clone, Copy)]
pub struct FinishedRun<'a> {
    /// Its scenario, or its plan.
    pub scenario: &'a Scenario,
    /// Its options.
    pub options: &'a Options,
    /// The servers that its nodes ran.
    pub servers: &'a Servers,
    /// Its results, with at least the records of the story.
    pub summary: &'a Summary,
}

impl FinishedRun<'_> {
    /// Searches for the cause of each harm, in this order. A larger budget makes the same experiments, and then more.
    pub fn find_causes(
        self,
        harms: &[Harm],
        budget: SearchBudget,
        go_on: &dyn Fn() -> bool,
    ) -> Vec<TestedHarm> {
        let (runs, events) = budget.limits(&self);
        let is_wanted = runs > 0 && !harms.is_empty() && !self.summary.is_aborted;
        let mut experiments = if is_wanted { Experiments::new(self, runs, events, go_on) } else { None };
        let test = |(index, harm): (usize, &Harm)| match &mut experiments {
            Some(experiments) if index < budget.harms && harm.is_testable => {
                search::cause_of(harm, experiments)
            }
            _ => harm.untested(self.summary.seed),
        };
        harms.iter().enumerate().map(test).collect()
    }
}

#[cfg(test)]
mod tests;
