//! Judges the cases of [`Test::check`], and words the report of the smallest that fails.

use rcsim::internal::{CaseJudge, Counterexample, failure_in_loop, has_saved_case};
use rcsim::strategies::Case;

use super::{Test, repeatability};
use crate::Result;
use crate::coverage::Coverage;
use crate::panics::PanicLog;
use crate::problem::Cause;
use crate::trial::{Body, Trial};

/// The further cases for hosts that write too little to trigger the faults of the others.
const SPARE_CASES: usize = 10;

pub(super) struct HostJudge<'a> {
    test: &'a Test,
    body: Body<'a>,
    pub(super) coverage: Coverage,
    /// Whether the first failing case has run in the same way twice.
    has_repeated: bool,
}

impl<'a> HostJudge<'a> {
    pub(super) fn new(test: &'a Test, body: Body<'a>) -> HostJudge<'a> {
        HostJudge { test, body, coverage: Coverage::default(), has_repeated: false }
    }

    pub(super) fn report(mut self, found: Counterexample<Result<Trial>>) -> Result<rcsim::Failure> {
        let command = found.test_command(true);
        let Counterexample { failed, number, shrinking_runs, keeping, .. } = found;
        let trial = failed?;
        let is_untested = shrinking_runs > 0 || number.is_none();
        let repeats = if is_untested { self.repeats(&trial)? } else { self.has_repeated };

        let case = number.map_or("A saved case".to_owned(), |number| format!("Case {number}"));
        let shrunk = if shrinking_runs > 1 {
            format!(", and was shrunk in {shrinking_runs} runs")
        } else {
            String::new()
        };
        let keeping = keeping.map(|line| format!("\n{line}")).unwrap_or_default();
        let problem = trial.result.expect_err("only failed cases are kept");
        let text = format!("{problem}\n{case} failed{shrunk}. {}{keeping}", repeatability(repeats));
        Ok(failure_in_loop(&trial.cluster, text, &command))
    }

    /// Runs a case for the first time. The error is a mistake in the test, which a report would call a violation.
    fn first_run(&mut self, case: &Case) -> Result<Trial> {
        match self.test.run_case(case.clone(), PanicLog::new(true), self.body)? {
            Trial { result: Err(problem), .. } if problem.cause == Cause::Usage => Err(problem.into()),
            trial => Ok(trial),
        }
    }

    /// The trial of a new case, if that has failed.
    fn count(&mut self, case: &Case) -> Result<Option<Trial>> {
        let trial = self.first_run(case)?;
        match &trial.result {
            Ok(summary) => self.coverage.add(summary)?,
            Err(_) if self.test.has_random_faults && trial.is_beyond_recovery() => self.coverage.leave_out(),
            Err(_) => return Ok(Some(trial)),
        }
        Ok(None)
    }

    fn run_quietly(&mut self, case: &Case) -> Result<Trial> {
        self.test.run_case(case.clone(), PanicLog::new(false), self.body)
    }

    fn repeats(&mut self, trial: &Trial) -> Result<bool> {
        Ok(self.run_quietly(&trial.case)?.repeats(trial))
    }
}

impl CaseJudge for HostJudge<'_> {
    /// The error is the reason why the test cannot be judged.
    type Failed = Result<Trial>;

    /// The body of a test cannot run twice at once.
    fn batch_size(&self) -> usize {
        1
    }

    fn first_failure(&mut self, cases: &[Case], earlier: usize) -> Option<(usize, Result<Trial>)> {
        let failed = self.count(&cases[0]).transpose()?;
        if failed.is_ok() && !has_saved_case() {
            eprintln!("Case {} has failed. Any panic above is from before shrinking.", earlier + 1);
        }
        Some((0, failed))
    }

    fn wants_spare_case(&self, spare_cases: usize) -> bool {
        self.test.has_random_faults && spare_cases < SPARE_CASES && self.coverage.needs_spare_case()
    }

    fn replay(&mut self, case: &Case) -> Option<Result<Trial>> {
        Some(self.first_run(case)).filter(|trial| trial.as_ref().map_or(true, |it| it.result.is_err()))
    }

    fn is_reproducible(&mut self, failed: &mut Result<Trial>) -> bool {
        match failed.as_ref().map(|trial| self.repeats(trial)) {
            Ok(Ok(repeats)) => self.has_repeated = repeats,
            Ok(Err(error)) => *failed = Err(error),
            Err(_) => {}
        }
        self.has_repeated
    }

    fn fails_alike(&mut self, case: &Case, found: &Result<Trial>) -> Option<Result<Trial>> {
        let cause = found.as_ref().ok()?.cause();
        self.run_quietly(case)
            .ok()
            .filter(|trial| trial.cause() == cause && !trial.is_beyond_recovery())
            .map(Ok)
    }
}
