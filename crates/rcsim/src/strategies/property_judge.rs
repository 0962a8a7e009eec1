//! Judges the cases of a property on several threads, and adds up what those that pass have covered.

use std::sync::{Mutex, PoisonError};

use rcsim_runner::CASES_WITH_TESTED_ASSUMPTIONS;

use super::batches::{CASES_PER_THREAD, run_in_order};
use super::case_loop::CaseJudge;
use super::trial::{Claims, Trial};
use super::{Case, Coverage};

pub(super) struct PropertyJudge {
    /// An invariant need not be `Sync`, so the threads take turns to copy it.
    claims: Mutex<Claims>,
    pub(super) jobs: usize,
    pub(super) coverage: Coverage,
}

impl PropertyJudge {
    pub(super) fn new(claims: Claims, jobs: usize) -> PropertyJudge {
        PropertyJudge { claims: Mutex::new(claims), jobs, coverage: Coverage::default() }
    }

    pub(super) fn try_case(&self, case: &Case, skips_assumptions: bool) -> Trial {
        let claims = self.claims.lock().unwrap_or_else(PoisonError::into_inner).clone();
        Claims { skips_assumptions, ..claims }.try_case(case)
    }
}

impl CaseJudge for PropertyJudge {
    type Failed = Trial;

    fn batch_size(&self) -> usize {
        self.jobs.saturating_mul(CASES_PER_THREAD)
    }

    fn first_failure(&mut self, cases: &[Case], earlier: usize) -> Option<(usize, Trial)> {
        let judge = |index: usize, case: &Case| match self
            .try_case(case, (earlier + index) as u64 >= CASES_WITH_TESTED_ASSUMPTIONS)
        {
            Trial::Passed(summary) => Ok(Coverage::of(&summary)),
            other => Err(other),
        };
        for (index, result) in run_in_order(cases, self.jobs, &judge).into_iter().enumerate() {
            match result {
                Ok(covered) => self.coverage.join(covered),
                Err(trial) => return Some((index, trial)),
            }
        }
        None
    }

    fn replay(&mut self, case: &Case) -> Option<Trial> {
        Some(self.try_case(case, false)).filter(|trial| !matches!(trial, Trial::Passed(_)))
    }

    fn is_reproducible(&mut self, failed: &mut Trial) -> bool {
        !matches!(failed, Trial::Invalid(_))
    }

    fn fails_alike(&mut self, case: &Case, found: &Trial) -> Option<Trial> {
        Some(self.try_case(case, !found.rests_on_assumption())).filter(|trial| trial.fails_like(found))
    }
}
