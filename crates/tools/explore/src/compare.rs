//! The same seeds with other settings, versions or server binaries, side by side.
//!
//! | Module | Contents |
//! |---|---|
//! | `figures`, `cost` | what one run says: findings, time down, requests and losses, in all and for each fault |
//! | `results` | finished runs as lines of a file, to go on later and on other machines |
//! | `merge` | the files of several machines as one |
//! | `column` | what all runs of one combination say together |
//! | `measure` | the figures by which combinations are ranked, and whether a difference is noise |
//! | `choice` | the ranking, and the conclusion in words |
//! | `table` | the cells of the tables, for the terminal and the page |
//! | `human`, `json`, `page`, `plot` | the comparison as text, as JSON, and as a page with plots |
//!
//! All variants run with the same seeds and for the same period, so that a difference comes from what was varied.

mod choice;
mod column;
mod cost;
mod figures;
mod human;
mod json;
mod measure;
mod merge;
mod page;
mod plot;
mod results;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use rcsim_runner::{Keep, KnownWeaknesses, Options, RunInputs, ServerError, Servers, Strictness};
use rcsim_scenario::{RunEnd, Scenario, Span};

use crate::binary_record::BinaryRecord;
use crate::failed_run::{FailedRun, FirstFailure};
use crate::seeds::Seeds;
use crate::threads;
use cost::RunCost;
pub use figures::{FailoverTimes, RunFigures};
pub use merge::merge;
pub use page::PageCommands;
pub use results::{ResultsError, ResultsFile};

/// The path that varies the server instead of a value of the scenario: `server` for all nodes, `server.n1` for some.
pub const SERVER_PATH: &str = "server";

/// A scenario with the values that were varied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variant {
    /// Each path with its value here.
    pub values: Vec<(String, String)>,
    /// The scenario.
    pub scenario: Scenario,
    /// The server binaries that run it; empty for the model.
    pub binaries: Vec<BinaryRecord>,
}

/// What is compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The variants, in the order of the table.
    pub variants: Vec<Variant>,
    /// The seeds of each of them.
    pub seeds: Seeds,
    /// The end of all runs, in place of that of their scenarios.
    pub until: Option<Span>,
    /// How to treat findings that are known weaknesses.
    pub known_weaknesses: KnownWeaknesses,
}

/// The finished runs, by variant and seed.
pub type Compared = BTreeMap<(usize, u64), RunFigures>;

impl Comparison {
    /// The `until` and `end` that a variant's plan needs to last as long as the others; `None` if it has them. A drawn
    /// scenario takes its length from the settings, and a timeline ends when the cluster lets it. `planner` are the
    /// servers for which plans are drawn.
    ///
    /// # Errors
    /// No plan can be drawn for these servers.
    pub fn extension(
        &self,
        variant: &Variant,
        seed: u64,
        planner: &Servers,
    ) -> Result<Option<(Span, RunEnd)>, ServerError> {
        if self.until.is_some() {
            return Ok(None);
        }
        let own = rcsim_runner::plan_for(&variant.scenario, seed, planner)?;
        let mut until = own.until;
        for other in self.variants.iter().filter(|other| other.scenario.draws_everything()) {
            until = until.max(rcsim_runner::plan_for(&other.scenario, seed, planner)?.until);
        }
        let end = if own.end() == RunEnd::Timeline { RunEnd::Judged } else { own.end() };
        Ok(Some((until, end)).filter(|common| *common != (own.until, own.end())))
    }

    /// Runs what `done` does not have yet on `jobs` threads, until `interrupted` is set, and hands each result to
    /// `take`. `servers` has an entry for each variant. `first_seed` is that of the whole comparison, if this is a part of it.
    ///
    /// # Errors
    /// A run ends in an error; no further run is started then.
    pub fn run(
        &self,
        servers: &[Servers],
        first_seed: u64,
        jobs: usize,
        interrupted: &AtomicBool,
        done: &Compared,
        take: &mut dyn FnMut((usize, u64), RunFigures),
    ) -> Result<(), FailedRun> {
        // Seed by seed, so that an early end leaves all variants with the same ones.
        let all = self.seeds.iter().flat_map(|seed| (0..self.variants.len()).map(move |index| (index, seed)));
        let mut left = all.filter(|run| !done.contains_key(run));
        let go_on = || !interrupted.load(Ordering::Relaxed);
        let failed_run = FirstFailure::default();
        let work = |(index, seed): (usize, u64)| {
            // Known weaknesses are stored apart, so that a file of results serves either way to count them. The story
            // has the reason why a run is inconclusive.
            let options = Options {
                keep: Keep::Story,
                until_ns: self.until.map(Span::as_nanos),
                ..Options::seeded(seed)
            };
            let variant = &self.variants[index];
            let run = threads::guarded(|| {
                // All variants get the plan that is drawn for the servers of the first.
                let mut plan = rcsim_runner::plan_for(&variant.scenario, seed, &servers[0])?;
                if let Some((until, end)) = self.extension(variant, seed, &servers[0])? {
                    plan.until = until;
                    plan.set_end(end);
                }
                let run = rcsim_runner::run_with_servers(&plan, &options, &servers[index], &go_on, &mut ());
                let (mut summary, report) = run?;
                let tested_seeds = rcsim_runner::seeds_with_tested_assumptions(&variant.scenario);
                let skips_assumptions = seed.wrapping_sub(first_seed) >= tested_seeds;
                let inputs = RunInputs { scenario: &plan, options: &options, servers: &servers[index] };
                let strictness = Strictness { skips_assumptions, ..Strictness::default() };
                rcsim_runner::judge(&mut summary, inputs, strictness, &go_on)?;
                let cost = Some(RunCost::of(&summary, &plan, &options));
                Ok::<_, ServerError>(RunFigures { cost, ..RunFigures::of(&summary, &report) })
            });
            let figures = go_on().then(|| run.unwrap_or_else(|_| Ok(RunFigures::of_bug())));
            failed_run.catch(seed, index, figures.transpose())
        };
        threads::for_each_lazily(
            jobs,
            &mut left,
            &|| go_on() && failed_run.is_empty(),
            &work,
            take,
            &mut || {},
        );
        failed_run.into_result()
    }
}
