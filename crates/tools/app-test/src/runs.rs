//! Asks the caller for the runs that one injection needs: the first, its control runs, and the one that confirms it.

use rcsim_report::secrets::outgoing;
use rcsim_scenario::Scenario;

use crate::judge::{LEFT_OPEN, NEVER_ENDS};
use crate::suite::TestReport;
use crate::{Failure, InjectionResult, Observed, Search, Watch};

/// Runs a scenario. The error says why the run cannot be judged.
pub type Runner<'a> = &'a mut dyn FnMut(&Scenario, Extent) -> Result<Observed, String>;

/// How much of a command is executed.
#[derive(Clone, Debug)]
pub enum Extent {
    /// All of it runs, in a new process.
    Whole,
    /// The same, and Jest or Mocha is not stopped after a failed test.
    Unstopped,
    /// It may be forked from the run without faults, and the watch may end it.
    Needed(Option<Watch>),
}

impl Search {
    /// Makes an injection, and judges it.
    pub(crate) fn inject(&self, index: usize, runner: Runner<'_>) -> InjectionResult {
        let (result, run) = self.run_and_judge(index, &Extent::Needed(self.watch(index)), runner);
        match run {
            Some(run) if self.needs_whole_run(index, &run, &result) => {
                self.run_and_judge(index, &Extent::Needed(None), runner).0
            }
            _ => result,
        }
    }

    /// Repeats a failed injection from the start, and returns its result with the answer whether it has repeated.
    pub(crate) fn confirm(
        &self,
        index: usize,
        first: &InjectionResult,
        runner: Runner<'_>,
    ) -> InjectionResult {
        let (again, run) = self.run_and_judge(index, &Extent::Whole, runner);
        let mut result = first.clone();
        // What follows the test with the fault can change the outcome, so both runs must have it.
        if !result.is_like(&again) && self.watch(index).is_some() {
            let (longer, _) = self.run_and_judge(index, &Extent::Needed(None), runner);
            // A failure is never replaced by a pass: it then counts as one that does not repeat.
            if longer.failure().is_some() {
                result = longer;
            }
        }
        result.note_repetition(&again);
        let milder = result.failure().and_then(|it| self.without_flaky_failure(index, it, run?, runner));
        milder.map_or(result, |failure| InjectionResult::Failed(Box::new(failure)))
    }

    fn run_and_judge(
        &self,
        index: usize,
        extent: &Extent,
        runner: Runner<'_>,
    ) -> (InjectionResult, Option<Observed>) {
        let (result, run) = self.run_once(index, extent, runner);
        let report = run.as_ref().map(|it| TestReport::of(&it.summary)).unwrap_or_default();
        // What looks like harm or a hang may only be work that was left to the skipped tests.
        let is_doubtful = result.failure().is_some_and(Failure::may_be_unfinished_work);
        if !report.is_stopped() || !(is_doubtful || report.is_stuck() || self.gets_all_tests(index)) {
            return (result, run);
        }
        let (mut whole_result, whole_run) = self.run_once(index, &Extent::Unstopped, runner);
        let mut shows_harm = false;
        if let InjectionResult::Failed(failure) = &mut whole_result {
            failure.needs_whole_run = true;
            // A failed test often leaves a connection open, which keeps its runner alive and is no bug.
            let hangs = matches!(failure.rule.as_deref(), Some(NEVER_ENDS | LEFT_OPEN));
            let is_only_left_open = hangs && !report.is_stuck();
            shows_harm = failure.harm.is_some() && !is_only_left_open;
        }
        if is_doubtful || shows_harm { (whole_result, whole_run) } else { (result, run) }
    }

    fn run_once(
        &self,
        index: usize,
        extent: &Extent,
        runner: Runner<'_>,
    ) -> (InjectionResult, Option<Observed>) {
        match runner(&self.scenario(index), extent.clone()) {
            Ok(run) => {
                let mut control = |scenario: &Scenario| runner(scenario, extent.clone()).ok();
                (self.judge(&run, &mut control), Some(run))
            }
            Err(why) => (InjectionResult::Error(outgoing::text(&why).into_owned()), None),
        }
    }
}
