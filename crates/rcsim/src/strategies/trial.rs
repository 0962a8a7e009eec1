//! Runs one case of a property, and says whether and how it fails.

use std::sync::Arc;

use rcsim_observe::outcome::ExpectationOutcome;
use rcsim_observe::{Doubt, Summary, Verdict, WorldView};
use rcsim_runner::{Keep, KnownWeaknesses, Options, Strictness};

use super::{Case, FinishedRun};
use crate::foreign_cases::catch_quietly;
use crate::invariants::Invariants;
use crate::{ClusterView, layout};

type Check = Arc<dyn Fn(FinishedRun<'_>) -> Result<(), String> + Send + Sync>;

/// What a property asks of each case, beyond the case's own expectations.
#[derive(Clone, Default)]
pub(super) struct Claims {
    pub(super) invariants: Invariants,
    pub(super) checks: Vec<(String, Check)>,
    pub(super) known_weaknesses: KnownWeaknesses,
    /// Whether all events are kept even if no check needs them.
    pub(super) keeps_all_events: bool,
    /// Whether a case that passes is not repeated with other values for what its scenario does not give.
    pub(super) skips_assumptions: bool,
}

/// The result of one case.
pub(super) enum Trial {
    Passed(Box<Summary>),
    Failed {
        culprit: Culprit,
        /// `None` if the verdict of the run says what has failed.
        message: Option<String>,
        summary: Box<Summary>,
    },
    /// The run has ended in a panic with this message, as when a hook panics.
    Panicked(String),
    /// The case is no valid scenario, because of these errors.
    Invalid(String),
}

/// What has failed a case.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Culprit {
    Invariant(usize),
    Check(usize),
    Verdict(Verdict),
}

impl Claims {
    /// Runs a case with its own copy of the invariants' state.
    pub(super) fn try_case(self, case: &Case) -> Trial {
        if let Err(errors) = layout::validate(&case.scenario_to_hold()) {
            return Trial::Invalid(errors);
        }
        catch_quietly(|| self.run(case)).unwrap_or_else(Trial::Panicked)
    }

    fn run(mut self, case: &Case) -> Trial {
        let has_checks = !self.checks.is_empty();
        let options = Options {
            keep: if has_checks || self.keeps_all_events { Keep::All } else { Keep::Story },
            operations: has_checks,
            known_weaknesses: self.known_weaknesses,
            ..Options::seeded(case.seed)
        };

        let has_invariants = !self.invariants.is_empty();
        let mut violation = None;
        let mut watch = |world: &dyn WorldView| {
            violation = violation.take().or_else(|| self.invariants.first_violation_or_panic(world));
            violation.is_none()
        };
        let mut failed_check = None;
        let scenario = case.scenario_to_hold();
        let mut summary = rcsim_runner::run_watched(
            &scenario,
            &options,
            if has_invariants { Some(&mut watch) } else { None },
            &mut |summary, world| {
                failed_check = first_failed_check(
                    &self.checks,
                    FinishedRun { summary, cluster: ClusterView::of(world) },
                );
            },
        );

        let skips_assumptions = self.skips_assumptions || violation.is_some() || failed_check.is_some();
        let strictness = Strictness { skips_assumptions, ..Strictness::default() };
        rcsim_runner::judge_on_model(&mut summary, &scenario, &options, strictness, &|| true);

        let summary = Box::new(summary);
        let of_invariant = violation.map(|it| (Culprit::Invariant(it.invariant), it.message));
        match of_invariant.or(failed_check) {
            Some((culprit, message)) => Trial::Failed { culprit, message: Some(message), summary },
            None if summary.verdict == Verdict::Passed || lacks_only_a_subject(&summary) => {
                Trial::Passed(summary)
            }
            None => Trial::Failed { culprit: Culprit::Verdict(summary.verdict), message: None, summary },
        }
    }
}

impl Trial {
    /// Whether the case has failed only because it rests on an assumed value.
    pub(super) fn rests_on_assumption(&self) -> bool {
        let is_assumption = |doubt: &Doubt| matches!(doubt, Doubt::Assumption(_));
        matches!(self, Trial::Failed { summary, .. } if summary.judgement().doubts.iter().any(is_assumption))
    }

    /// A smaller case that fails in another way would hide the failure that was found.
    pub(super) fn fails_like(&self, other: &Trial) -> bool {
        match (self, other) {
            (Trial::Failed { culprit: mine, .. }, Trial::Failed { culprit: theirs, .. }) => mine == theirs,
            (Trial::Panicked(_), Trial::Panicked(_)) => true,
            _ => false,
        }
    }
}

/// Whether a run would have passed, had not an expectation been without anything to check. Among generated cases, some
/// have clients that happen not to write, for example. [`Coverage`](super::Coverage) makes sure that others do.
pub(super) fn lacks_only_a_subject(summary: &Summary) -> bool {
    let is_decided =
        |outcome| matches!(outcome, ExpectationOutcome::Met(_) | ExpectationOutcome::NothingToCheck);
    summary.verdict == Verdict::Vacuous
        && summary.judgement().doubts == [Doubt::OpenExpectation]
        && summary.expectations.iter().all(|result| is_decided(result.outcome))
}

fn first_failed_check(checks: &[(String, Check)], run: FinishedRun<'_>) -> Option<(Culprit, String)> {
    checks.iter().enumerate().find_map(|(index, (name, check))| {
        let why = catch_quietly(|| check(run)).and_then(|result| result).err()?;
        Some((Culprit::Check(index), format!("\"{name}\" does not hold: {why}")))
    })
}
