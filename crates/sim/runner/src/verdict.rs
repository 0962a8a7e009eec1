//! The rules of the verdict: which findings count, and when a run without a failure has not earned a pass.

mod doubts;
mod harms;
#[cfg(test)]
mod invariance;
#[cfg(test)]
mod properties;

use rcsim_observe::summary::{Summary, Verdict};
use rcsim_observe::{Doubt, Finding, FindingKind, LastingOutage};
use rcsim_scenario::{Expectation, Scenario};
use rcsim_world::World;

use crate::assumptions::untested_assumptions;
use crate::expectations::ExpectationResults;
use crate::impact::ImpactMeter;
use crate::options::{KnownWeaknesses, Options};
pub(crate) use harms::{CLIENT_GRACE_NS, ERRORS_OF_FAULTS, lasting_outage, mark_lasting_findings};

/// Why a finding is reported but does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// The scenario expects or allows it.
    Scenario,
    /// A real server shows it as well, it has left no lasting harm, and the options allow that.
    KnownWeakness,
}

/// Why this finding does not count; `None` if it does.
pub fn excuse(scenario: &Scenario, options: &Options, finding: &Finding) -> Option<Excuse> {
    let may_know = options.known_weaknesses == KnownWeaknesses::Allow && !finding.facts.is_lasting;
    if is_expected(scenario, finding) {
        Some(Excuse::Scenario)
    } else {
        (finding.known_as.is_some() && may_know).then_some(Excuse::KnownWeakness)
    }
}

/// Whether the scenario expects this violation of an invariant, or lists its weakness.
fn is_expected(scenario: &Scenario, finding: &Finding) -> bool {
    let named = |name: &String| *name == finding.id || Some(name.as_str()) == finding.known_as;
    let expected = |expectation: &Expectation| matches!(expectation, Expectation::Finding(id) if named(id));
    finding.kind != FindingKind::Expectation
        && (scenario.accept.iter().any(named) || scenario.expect.iter().any(expected))
}

/// Makes a run inconclusive if it would pass although an invariant was not judged.
pub fn require_judged(summary: &mut Summary) {
    if !summary.judgement().unjudged.is_empty() {
        summary.verdict = summary.verdict.max(Verdict::Vacuous);
    }
}

/// Gives a finished run its doubts and its verdict. `expected` is `None` if the user's code has driven the run, and then there
/// are no harms.
pub(crate) fn decide(
    run: &mut Summary,
    world: &World,
    options: &Options,
    meter: &ImpactMeter,
    outage: Option<LastingOutage>,
    expected: Option<&ExpectationResults>,
) {
    run.judgement.doubts = doubts::doubts(run, world, options, expected);
    if let Some(expected) = expected {
        harms::add_harms(run, world, options, meter, outage, expected.expects_outage);
    }
    run.verdict = verdict(world.scenario(), options, &run.findings, &run.judgement.doubts);
    if expected.is_some() && run.verdict == Verdict::Passed {
        run.impact.assumptions = untested_assumptions(world.scenario(), run);
    }
}

/// Adds a reason why a run cannot pass.
pub(crate) fn add_doubt(run: &mut Summary, doubt: Doubt) {
    run.judgement.doubts.push(doubt);
    run.verdict = run.verdict.max(Verdict::Vacuous);
}

/// For a run that was cut short, or whose reruns were. What was left out might have changed the verdict.
pub(crate) fn mark_undecided(run: &mut Summary) {
    run.verdict = run.verdict.max(Verdict::Unknown);
}

/// For a run in which a server binary could not be simulated. Nothing after that moment counts, for or against it.
pub const fn withdraw_verdict(run: &mut Summary) {
    run.verdict = Verdict::Unknown;
}

/// For a run that a test's own assertion has rejected.
pub fn mark_failed_assertion(run: &mut Summary) {
    run.verdict = run.verdict.max(Verdict::Violated);
}

/// For a run that went differently the second time. That overrides every other verdict.
pub(crate) const fn mark_nondeterministic(run: &mut Summary) {
    run.verdict = Verdict::Nondeterministic;
}

/// The verdict of any run, whoever drives it: that of its gravest finding that counts, and no pass if a doubt is left.
fn verdict(scenario: &Scenario, options: &Options, findings: &[Finding], doubts: &[Doubt]) -> Verdict {
    let least = if doubts.is_empty() { Verdict::Passed } else { Verdict::Vacuous };
    let counting = findings.iter().filter(|finding| excuse(scenario, options, finding).is_none());
    counting.map(gravity).fold(least, Verdict::max)
}

/// The verdict that a finding leads to if it counts.
pub(crate) fn gravity(finding: &Finding) -> Verdict {
    finding.facts.verdict.unwrap_or(match finding.kind {
        FindingKind::Liveness => Verdict::Liveness,
        FindingKind::Safety | FindingKind::Expectation => Verdict::Violated,
    })
}
