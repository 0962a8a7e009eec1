//! The one loop of `Property` and `rcsim-tokio`. It replays the saved cases, draws new ones, shrinks the first that fails, saves
//! it, and returns it.

use std::path::PathBuf;
use std::time::Duration;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngSeed, TestRunner, contextualize_config};

use super::batches::Batches;
use super::case_tree::{OWN_LOOP, has_saved_case};
use super::regressions::{PACKAGE_VARIABLE, Regressions};
use super::{Case, repeatable};
use crate::rerun;

/// Runs cases, and says how they fail.
pub trait CaseJudge {
    /// The result of a case that has not passed.
    type Failed;

    /// The most cases that [`first_failure`](Self::first_failure) wants at once.
    fn batch_size(&self) -> usize;

    /// Judges new cases, after `earlier` others. Returns the first that fails, with its index.
    fn first_failure(&mut self, cases: &[Case], earlier: usize) -> Option<(usize, Self::Failed)>;

    /// Whether it wants a further case, after it has had this many more than the test has asked for.
    fn wants_spare_case(&self, _spare_cases: usize) -> bool {
        false
    }

    /// Judges a case that an earlier run of the test has saved.
    fn replay(&mut self, case: &Case) -> Option<Self::Failed>;

    /// Whether the failure is one of the case, so that it is worth shrinking and saving.
    fn is_reproducible(&mut self, failed: &mut Self::Failed) -> bool;

    /// Judges a smaller case. One that fails in another way would hide the failure that was found.
    fn fails_alike(&mut self, case: &Case, found: &Self::Failed) -> Option<Self::Failed>;
}

/// The smallest failing case of a test.
pub struct Counterexample<F> {
    /// The case.
    pub case: Case,
    /// How it fails.
    pub failed: F,
    /// The number of the case from which it was shrunk, from 1; `None` if an earlier run of the test has saved it.
    pub number: Option<usize>,
    /// The number of smaller cases that were tried.
    pub shrinking_runs: u32,
    /// A line that says where it is kept for later runs.
    pub keeping: Option<String>,
}

/// The cases of a test, with the settings that proptest's variables may override.
pub struct CaseLoop {
    strategy: BoxedStrategy<Case>,
    config: Config,
    regressions: Option<Regressions>,
}

impl CaseLoop {
    /// Proptest's own limit on shrinking follows the number of cases, and is too low for a few.
    pub fn new(strategy: BoxedStrategy<Case>, cases: u32, seed: u64, max_shrink_iters: u32) -> CaseLoop {
        let rng_seed = RngSeed::Fixed(seed);
        let config =
            Config { cases, rng_seed, max_shrink_iters, test_name: Some(OWN_LOOP), ..Config::default() };
        CaseLoop { strategy, config: contextualize_config(config), regressions: None }
    }

    /// Keeps failing cases for later runs. The `labels` tell this loop from the others of its test.
    #[must_use]
    pub fn with_regressions(self, labels: &[String]) -> CaseLoop {
        let is_persisted = self.config.failure_persistence.is_some() && !has_saved_case();
        CaseLoop {
            regressions: if is_persisted { Regressions::of_next_property(labels) } else { None },
            ..self
        }
    }

    /// Runs the cases until one fails.
    ///
    /// # Errors
    /// A case cannot be generated, or a saved one cannot be read.
    pub fn run<J: CaseJudge>(&self, judge: &mut J) -> Result<Option<Counterexample<J::Failed>>, String> {
        for (path, case) in self.saved_cases()? {
            if let Some(failed) = judge.replay(&case) {
                let line =
                    format!("this is the saved case {}; delete it if it no longer applies", path.display());
                return Ok(Some(Counterexample {
                    case,
                    failed,
                    number: None,
                    shrinking_runs: 0,
                    keeping: Some(line),
                }));
            }
        }

        let strategy = repeatable(self.strategy.clone()).boxed();
        let mut batches = self.batches_of(&strategy, judge.batch_size());
        let mut earlier = 0;
        while let Some(batch) = batches.next() {
            let mut batch = batch?;
            if let Some((index, failed)) = judge.first_failure(&batch.cases, earlier) {
                let mut tree = strategy.new_tree(&mut batch.runners[index]).map_err(|why| why.to_string())?;
                let number = Some(earlier + index + 1);
                let found =
                    Counterexample { case: tree.current(), failed, number, shrinking_runs: 0, keeping: None };
                return Ok(Some(self.shrink_and_save(found, &mut tree, judge)));
            }
            earlier += batch.cases.len();
            let spare_cases = earlier.checked_sub(self.config.cases as usize);
            if !has_saved_case() && spare_cases.is_some_and(|count| judge.wants_spare_case(count)) {
                batches.remaining = 1;
            }
        }
        Ok(None)
    }

    /// The new cases, for a caller that lets none of them fail.
    pub(super) fn batches(&self, size: usize) -> Batches<'_> {
        self.batches_of(&self.strategy, size)
    }

    fn batches_of<'a>(&self, strategy: &'a BoxedStrategy<Case>, size: usize) -> Batches<'a> {
        let remaining = if has_saved_case() { 1 } else { self.config.cases as usize };
        Batches { strategy, runner: TestRunner::new(self.config.clone()), remaining, size }
    }

    fn saved_cases(&self) -> Result<Vec<(PathBuf, Case)>, String> {
        let runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(1), ..self.config.clone() });
        self.regressions.as_ref().map_or(Ok(Vec::new()), |it| it.read(&self.strategy, runner))
    }

    #[allow(
        clippy::disallowed_methods,
        clippy::disallowed_types,
        reason = "the user's limit is one of real time"
    )]
    fn shrink_and_save<J: CaseJudge>(
        &self,
        mut smallest: Counterexample<J::Failed>,
        tree: &mut dyn ValueTree<Value = Case>,
        judge: &mut J,
    ) -> Counterexample<J::Failed> {
        if !judge.is_reproducible(&mut smallest.failed) {
            return smallest;
        }
        let start = std::time::Instant::now();
        let limit = Duration::from_millis(self.config.max_shrink_time.into());
        let mut has_failed = true;
        while smallest.shrinking_runs < self.config.max_shrink_iters()
            && (limit.is_zero() || start.elapsed() < limit)
            && if has_failed { tree.simplify() } else { tree.complicate() }
        {
            let candidate = tree.current();
            has_failed = candidate == smallest.case;
            if !has_failed {
                smallest.shrinking_runs += 1;
                if let Some(failed) = judge.fails_alike(&candidate, &smallest.failed) {
                    smallest = Counterexample { case: candidate, failed, ..smallest };
                    has_failed = true;
                }
            }
        }

        smallest.keeping =
            self.regressions.as_ref().map(|regressions| match regressions.save(&smallest.case) {
                Ok(path) => format!("saved as {}, which runs first from now on; commit it", path.display()),
                Err(why) => format!("the case could not be saved for later runs: {why}"),
            });
        smallest
    }
}

impl<F> Counterexample<F> {
    /// The command that runs the test again. If it `names_case`, only this case runs; otherwise the seed leads to it again.
    pub fn test_command(&self, names_case: bool) -> String {
        let scenario = self.case.with_seed();
        let command = match self.number {
            None => rerun::command_of_loop(None, Some(PACKAGE_VARIABLE)),
            Some(_) => rerun::command_of_loop((names_case || has_saved_case()).then_some(&scenario), None),
        };
        command.unwrap_or_else(|why| why)
    }
}
