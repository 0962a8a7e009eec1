//! Runs a scenario with many seeds on several threads, and collects the results.
//!
//! The results depend only on the scenario, the seeds, the version and the servers. Threads, the time budget and
//! Ctrl-C only determine how many runs are completed and when. An aborted run has no result, and can be repeated later.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rcsim_observe::{Summary, Verdict};
use rcsim_runner::{Keep, KnownWeaknesses, Options, RunInputs, ServerError, Servers, Strictness};
use rcsim_scenario::Scenario;
use thiserror::Error;

use crate::coverage::Coverage;
use crate::difference::Recording;
use crate::failed_run::{FailedRun, FirstFailure};
use crate::folder::{Folder, FolderError};
use crate::outcome::{RunConclusion, SeedResult, Weight};
use crate::seeds::Seeds;
use crate::swarm::{NoNemesis, swarmed};
use crate::sweep_timer::SweepTimer;
use crate::tally::Tally;
use crate::threads;

/// Minimum interval between progress updates.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// A sweep: a scenario with many seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sweep {
    /// The scenario.
    pub scenario: Scenario,
    /// The seeds.
    pub seeds: Seeds,
    /// The first seed of the whole sweep, if this is a part of it. Only the first seeds have their assumptions tested.
    pub first_seed: u64,
    /// How the faults of each run are generated.
    pub method: Method,
    /// How to treat findings that are known weaknesses.
    pub known_weaknesses: KnownWeaknesses,
    /// Whether a run that did not judge every invariant is inconclusive.
    pub requires_judged: bool,
    /// Whether any difference fails a [gate](crate::gate).
    pub requires_same: bool,
    /// The time of `--until` in ns, at which every run ends.
    pub until_ns: Option<u64>,
}

/// How the faults of each run are generated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Method {
    /// By the scenario, as in `rcsim run`.
    #[default]
    Plain,
    /// With a random subset of the nemesis's kinds of faults ([`swarmed`]).
    Swarm,
    /// By the guided search of earlier releases. Its runs have numbers instead of seeds, and only their files in
    /// `failures/` can repeat them. Such a sweep can be read, but no run can be added.
    Guided,
}

/// How to execute a sweep. This does not affect the results of the seeds.
#[derive(Clone, Copy, Debug)]
pub struct Control<'a> {
    /// Number of parallel runs.
    pub jobs: usize,
    /// No run starts later than this.
    pub budget: Option<Duration>,
    /// Set by Ctrl-C: the runs in progress are aborted.
    pub interrupted: &'a AtomicBool,
}

/// The progress of a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Completed seeds, including those of earlier executions.
    pub done: u64,
    /// The total number of seeds.
    pub all: u64,
    /// Seeds completed in this execution.
    pub fresh: u64,
    /// Runs that did not pass.
    pub failed: u64,
    /// Different findings that count.
    pub findings: usize,
    /// Situations seen.
    pub situations: usize,
    /// Time since the start.
    pub wall: Duration,
}

/// Why a sweep ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SweepStop {
    /// All seeds are completed.
    Complete,
    /// The time budget is used up, or a gate has stopped at its first regression.
    Budget,
    /// Ctrl-C.
    Interrupted,
    /// The merged parts are not complete.
    PartsMissing,
}

/// The results of a sweep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Swept {
    /// The collected results.
    pub tally: Tally,
    /// Why it ended.
    pub stop: SweepStop,
    /// Seeds completed in this execution.
    pub fresh: u64,
    /// The duration of this execution.
    pub wall: Duration,
    /// The threads that this execution was allowed.
    pub jobs: usize,
}

impl Swept {
    /// The overall verdict: the worst one of all runs, and at least "unknown" if seeds are missing. A sweep whose
    /// programs never met a fault is inconclusive.
    pub fn ended(&self) -> RunConclusion {
        let least = match self.stop {
            SweepStop::Complete
                if self.tally.damage.untested.is_some_and(|runs| runs.count == self.tally.runs) =>
            {
                Verdict::Vacuous
            }
            SweepStop::Complete => Verdict::Passed,
            SweepStop::Budget | SweepStop::Interrupted | SweepStop::PartsMissing => Verdict::Unknown,
        };
        self.tally
            .gravest()
            .map_or(RunConclusion::Judged(least), |ended| ended.max(RunConclusion::Judged(least)))
    }
}

impl Sweep {
    /// The options for each run.
    pub(crate) fn options(&self, seed: u64) -> Options {
        Options {
            keep: Keep::Nothing,
            known_weaknesses: self.known_weaknesses,
            until_ns: self.until_ns,
            ..Options::seeded(seed)
        }
    }

    /// The scenario for one seed with explicit faults, to reproduce it with `rcsim run`.
    ///
    /// # Errors
    /// As [`rcsim_runner::plan_for`].
    pub fn resolved(&self, seed: u64, servers: &Servers) -> Result<Scenario, ServerError> {
        Ok(Scenario { seed: Some(seed), ..rcsim_runner::plan_for(&self.varied(seed), seed, servers)? })
    }

    /// Runs one seed; `None` if it was aborted.
    fn outcome(&self, seed: u64, servers: &Servers, go_on: &dyn Fn() -> bool) -> RunResult {
        let tested_seeds = rcsim_runner::seeds_with_tested_assumptions(&self.scenario);
        let strictness = Strictness {
            requires_judged: self.requires_judged,
            skips_assumptions: seed.wrapping_sub(self.first_seed) >= tested_seeds,
            ..Strictness::default()
        };
        let inputs = RunInputs { scenario: &self.varied(seed), options: &self.options(seed), servers };
        judged_outcome(inputs, strictness, go_on)
    }

    fn varied(&self, seed: u64) -> Cow<'_, Scenario> {
        match self.method {
            Method::Swarm => swarmed(&self.scenario, seed).map_or(Cow::Borrowed(&self.scenario), Cow::Owned),
            Method::Plain | Method::Guided => Cow::Borrowed(&self.scenario),
        }
    }

    /// Runs all seeds that the folder does not have yet. Afterwards the folder contains the results of all completed
    /// runs.
    ///
    /// # Errors
    /// The folder cannot be read or written, the method needs a nemesis and the scenario has none, or a run ends in an
    /// error.
    pub fn run(
        &self,
        servers: &Servers,
        control: &Control<'_>,
        folder: Option<&mut Folder>,
        progress: &mut dyn FnMut(&Progress),
    ) -> Result<Swept, SweepError> {
        if self.method == Method::Swarm && self.scenario.nemesis.is_none() {
            return Err(SweepError::NoNemesis(NoNemesis));
        }
        let mut book = SweepRecorder::new(self, control, folder)?;
        if self.method != Method::Guided {
            book.run_missing_seeds(servers, progress)?;
        }
        let tally = book.tally;
        let fresh = book.fresh;
        let wall = book.watch.elapsed();
        let stop = match (tally.runs == self.seeds.count(), control.interrupted.load(Ordering::Relaxed)) {
            (true, _) => SweepStop::Complete,
            (false, _) if self.method == Method::Guided => SweepStop::PartsMissing,
            (false, false) => SweepStop::Budget,
            (false, true) => SweepStop::Interrupted,
        };
        Ok(Swept { tally, stop, fresh, wall, jobs: control.jobs })
    }
}

/// Why a sweep is not possible.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SweepError {
    /// An error of the folder.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// The method needs a nemesis.
    #[error(transparent)]
    NoNemesis(#[from] NoNemesis),
    /// A run ended in an error. The folder keeps the results of the other runs.
    #[error(transparent)]
    Run(#[from] FailedRun),
}

/// The result of one run; `None` if it was aborted.
pub(crate) type RunResult = Result<Option<SeedResult>, ServerError>;

/// A sweep in progress: the results so far, and the folder.
struct SweepRecorder<'a> {
    sweep: &'a Sweep,
    control: &'a Control<'a>,
    folder: Option<&'a mut Folder>,
    watch: SweepTimer,
    tally: Tally,
    /// The seeds that were completed earlier.
    done: BTreeSet<u64>,
    fresh: u64,
    shown: Duration,
}

impl<'a> SweepRecorder<'a> {
    fn new(
        sweep: &'a Sweep,
        control: &'a Control<'a>,
        mut folder: Option<&'a mut Folder>,
    ) -> Result<SweepRecorder<'a>, FolderError> {
        let mut tally = Tally::default();
        let mut done = BTreeSet::new();
        if let Some(folder) = &mut folder {
            folder.read(&mut |outcome| {
                tally.add(&outcome);
                done.insert(outcome.seed);
            })?;
        }
        let watch = SweepTimer::start();
        let shown = Duration::ZERO;
        Ok(SweepRecorder { sweep, control, folder, watch, tally, done, fresh: 0, shown })
    }

    /// Runs the seeds without a result on all threads, and stores the results.
    fn run_missing_seeds(
        &mut self,
        servers: &Servers,
        progress: &mut dyn FnMut(&Progress),
    ) -> Result<(), SweepError> {
        let sweep = self.sweep;
        let control = self.control;
        let watch = self.watch;
        let done = std::mem::take(&mut self.done);
        let mut seeds = sweep.seeds.iter().filter(|seed| !done.contains(seed));
        let go_on = || !control.interrupted.load(Ordering::Relaxed);
        let in_budget = || control.budget.is_none_or(|budget| watch.elapsed() < budget);
        let cannot_write = AtomicBool::new(false);
        let mut failure = None;
        let failed_run = FirstFailure::default();
        let book = RefCell::new(self);
        threads::for_each_lazily(
            control.jobs,
            &mut seeds,
            &|| go_on() && in_budget() && !cannot_write.load(Ordering::Relaxed) && failed_run.is_empty(),
            &|seed| failed_run.catch(seed, 0, sweep.outcome(seed, servers, &go_on)),
            &mut |_, outcome| {
                let written = book.borrow_mut().write_down(&outcome);
                cannot_write.fetch_or(written.is_err(), Ordering::Relaxed);
                failure = failure.take().or(written.err());
            },
            &mut || book.borrow_mut().show(progress),
        );
        failure.map_or(Ok(()), Err)?;
        Ok(failed_run.into_result()?)
    }

    fn write_down(&mut self, outcome: &SeedResult) -> Result<(), FolderError> {
        self.tally.add(outcome);
        self.fresh += 1;
        self.folder.as_mut().map_or(Ok(()), |folder| folder.append(outcome))
    }

    fn show(&mut self, progress: &mut dyn FnMut(&Progress)) {
        let wall = self.watch.elapsed();
        if wall >= self.shown + PROGRESS_INTERVAL {
            self.shown = wall;
            progress(&self.sweep.progress(&self.tally, self.fresh, wall));
        }
    }
}

impl Sweep {
    fn progress(&self, tally: &Tally, fresh: u64, wall: Duration) -> Progress {
        let passed = tally.ended.get(&RunConclusion::Judged(Verdict::Passed)).map_or(0, |runs| runs.count);
        Progress {
            done: tally.runs,
            all: self.seeds.count(),
            fresh,
            failed: tally.runs - passed,
            findings: tally.of_weight(Weight::Counts).count(),
            situations: tally.coverage.situations().count(),
            wall,
        }
    }
}

/// Executes one run of the model and returns its result with the coverage; `None` if it was aborted.
pub(crate) fn outcome_of(
    scenario: &Scenario,
    options: &Options,
    go_on: &dyn Fn() -> bool,
) -> Option<SeedResult> {
    outcome_with_servers(scenario, options, &Servers::default(), go_on)
        .expect("the model runs every scenario")
}

/// Executes one run and returns its result with the coverage.
pub(crate) fn outcome_with_servers(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) -> RunResult {
    outcome_and_summary(scenario, options, servers, go_on, &mut drop)
}

/// Executes one run and [judges](rcsim_runner::judge()) it; `None` if it was aborted.
///
/// # Errors
/// The servers cannot run the scenario.
pub(crate) fn judged_outcome(
    inputs: RunInputs<'_>,
    strictness: Strictness,
    go_on: &dyn Fn() -> bool,
) -> Result<Option<SeedResult>, ServerError> {
    let judge = |run: &mut Summary| rcsim_runner::judge(run, inputs, strictness, go_on);
    completed_outcome(inputs.scenario, inputs.options, inputs.servers, go_on, &judge, &mut drop)
}

/// Like [`outcome_with_servers`]; `look` gets a run that came to its end.
pub(crate) fn outcome_and_summary(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    look: &mut dyn FnMut(Recording),
) -> RunResult {
    completed_outcome(scenario, options, servers, go_on, &|_| Ok(()), look)
}

/// The same; `complete` may add the results of further runs to the summary.
fn completed_outcome(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    complete: &dyn Fn(&mut Summary) -> Result<(), ServerError>,
    look: &mut dyn FnMut(Recording),
) -> RunResult {
    let run = threads::guarded(|| {
        let mut coverage = Coverage::default();
        let ((mut summary, report), transcript) =
            rcsim_runner::run_with_transcript(scenario, options, servers, go_on, &mut coverage)?;
        complete(&mut summary)?;
        let result = SeedResult::of(scenario, options, &summary, coverage).with_limits(report.clone());
        look(Recording { summary, report, transcript });
        Ok(result)
    });
    let outcome = run.unwrap_or_else(|message| Ok(SeedResult::of_bug(options.seed, &message)));
    go_on().then_some(outcome).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_missing_makes_the_verdict_at_least_unknown() {
        let mut swept = Swept {
            tally: Tally::default(),
            stop: SweepStop::Budget,
            fresh: 0,
            wall: Duration::ZERO,
            jobs: 1,
        };
        assert_eq!(swept.ended(), RunConclusion::Judged(Verdict::Unknown));
        swept.stop = SweepStop::Complete;
        assert_eq!(swept.ended(), RunConclusion::Judged(Verdict::Passed));
        swept.tally.add(&crate::testing::failing_outcome(1));
        swept.stop = SweepStop::Interrupted;
        assert_eq!(swept.ended(), RunConclusion::Judged(Verdict::Violated));
    }
}
