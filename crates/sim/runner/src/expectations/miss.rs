//! The ways in which an expectation can be missed, and the resulting verdict.

use rcsim_observe::summary::Verdict;
use rcsim_observe::{Finding, FindingKind, Loss, Shortfall};

/// A missed expectation.
#[derive(Debug)]
pub(crate) struct MissedExpectation {
    /// The finding for it.
    pub(crate) finding: Finding,
    pub(super) miss: Miss,
}

impl MissedExpectation {
    /// Sweeps store `expected` and `seen` in the case, so their phrases must not change.
    pub(super) fn new(id: String, at_ns: u64, expected: &str, seen: &str, miss: Miss) -> MissedExpectation {
        let text = format!("expected: {expected}; found: {seen}");
        let finding = Finding::new(id, FindingKind::Expectation, at_ns, text);
        MissedExpectation { finding, miss }
    }

    /// The findings for all misses of a run, in the same order, each with its rank.
    pub(crate) fn into_findings(all: Vec<MissedExpectation>) -> Vec<Finding> {
        let count = all.len();
        let mut findings = Vec::new();
        for (index, MissedExpectation { mut finding, miss }) in all.into_iter().enumerate() {
            finding.facts.verdict = Some(miss.verdict());
            // A missed deadline is less grave than the other misses.
            finding.facts.rank = if miss == Miss::Late { count + index } else { index };
            findings.push(finding);
        }
        findings
    }

    /// Adds what happened instead.
    pub(super) fn describe(&mut self, shortfall: Shortfall) {
        let is_open = self.miss.verdict() < Verdict::Liveness;
        self.finding.facts.shortfall = Some(Shortfall { is_open, ..shortfall });
    }

    /// Moves the finding to the time and place of the first loss that is not allowed, and adds its cause, so that its explanation starts
    /// there.
    pub(super) fn trace_to(&mut self, loss: &Loss, allows_some: bool) {
        let finding = &mut self.finding;
        let cause = loss.cause.sentence();
        finding.at_ns = loss.noticed_ns;
        finding.places = loss.acknowledged_by.into_iter().chain([loss.owner]).collect();
        let which = if allows_some { "first loss beyond the limit" } else { "first loss" };
        finding.text = format!("{}; cause of the {which}: {cause}", finding.text);
        finding.facts.case = format!("{}; cause of the first loss: {cause}", finding.facts.case);
    }
}

/// The way in which an expectation was missed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Miss {
    /// It is not satisfied.
    Broken,
    /// Its state was not reached in time.
    Late,
    /// What it refers to never happened.
    Unseen,
    /// The budget was too small to decide.
    Undecided,
}

impl Miss {
    pub(super) const ALL: [Miss; 4] = [Miss::Broken, Miss::Late, Miss::Unseen, Miss::Undecided];

    /// The suffix of the finding's id, after the number of the expectation.
    pub(super) const fn suffix(self) -> &'static str {
        match self {
            Miss::Broken => "",
            Miss::Late => "-late",
            Miss::Unseen => "-unseen",
            Miss::Undecided => "-undecided",
        }
    }

    /// The resulting verdict of the run.
    pub(super) const fn verdict(self) -> Verdict {
        match self {
            Miss::Broken => Verdict::Violated,
            Miss::Late => Verdict::Liveness,
            Miss::Unseen => Verdict::Vacuous,
            Miss::Undecided => Verdict::Unknown,
        }
    }
}
