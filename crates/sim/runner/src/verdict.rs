//! The rules of the verdict: which findings count, and when a run proves nothing.

use rcsim_observe::summary::{ExpectationResult, ProgramRun, Summary, Verdict};
use rcsim_observe::{Ending, FaultLedger, Finding, FindingKind};
use rcsim_scenario::{Expectation, Scenario};

use crate::options::{KnownWeaknesses, Options};

/// Why a finding is reported but does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// The scenario expects or allows it.
    Scenario,
    /// A real server shows it as well, and the options allow that.
    KnownWeakness,
}

/// Why this finding does not count; `None` if it does.
pub fn excuse(scenario: &Scenario, options: &Options, finding: &Finding) -> Option<Excuse> {
    let named = |name: &String| *name == finding.id || Some(name.as_str()) == finding.known_as;
    let expected = |expectation: &Expectation| matches!(expectation, Expectation::Finding(id) if named(id));
    let may_know = options.known_weaknesses == KnownWeaknesses::Allow;
    if finding.kind == FindingKind::Expectation {
        None
    } else if scenario.known_weaknesses.iter().any(named) || scenario.expect.iter().any(expected) {
        Some(Excuse::Scenario)
    } else {
        (finding.known_as.is_some() && may_know).then_some(Excuse::KnownWeakness)
    }
}

/// Makes a run inconclusive if it would pass although an invariant was not judged.
pub fn require_judged(summary: &mut Summary) {
    if !summary.judgement().unjudged.is_empty() {
        summary.verdict = summary.verdict.max(Verdict::Vacuous);
    }
}

/// The verdict, from findings that all count, and from the ledgers of the faults.
pub(crate) fn verdict<'f>(
    findings: impl IntoIterator<Item = &'f Finding>,
    faults: &[FaultLedger],
) -> Verdict {
    let is_vacuous = faults.iter().any(|fault| fault.must_fire && !fault.fired());
    let least = if is_vacuous { Verdict::Vacuous } else { Verdict::Passed };
    let weights = findings.into_iter().map(|finding| match finding.kind {
        FindingKind::Liveness => Verdict::Liveness,
        FindingKind::Safety | FindingKind::Expectation => Verdict::Violated,
    });
    weights.max().unwrap_or(Verdict::Passed).max(least)
}

/// Whether a scenario tested nothing: its cluster never served, or one of its programs is stuck. A scenario with
/// expectations needs no cluster, because they may be about single nodes.
pub(crate) fn is_void(expectations: &[ExpectationResult], ending: &Ending, programs: &[ProgramRun]) -> bool {
    let is_stuck = |program: &ProgramRun| program.waits_for_cluster(ending) || program.obstacle().is_some();
    (expectations.is_empty() && !ending.has_served) || programs.iter().any(is_stuck)
}
