//! Keeps the harm while a scenario shrinks. Otherwise it would end with the shortest way to fail, such as a missed
//! availability without any client, which no fix can make pass.

use rcsim_observe::impact::{Factor, HarmKind, TestedHarm};
use rcsim_observe::{Finding, FindingKind};
use rcsim_runner::{FinishedRun, Harm, Options, SearchBudget};
use rcsim_scenario::{Scenario, Span, When};

use super::{NeededFaults, Shrink, run_once, with_harms_as_findings};
use crate::outcome::{RunConclusion, SeedResult};
use crate::signature::Signature;

/// Later than any run.
const NEVER: Span = Span::from_secs(1_000_000_000);
/// Shrinking starts from the cause of one of the first so many harms.
const HARMS_TRIED: usize = 3;
/// A scenario that fails only by a hair would pass after any change. So it must still fail with those of these seeds with
/// which it failed at first.
const OTHER_SEEDS: [u64; 3] = [101, 102, 103];

/// What every smaller scenario must have in common with the one from which shrinking starts.
pub(super) struct KeptHarm {
    pub(super) needs: NeededFaults,
    /// The fewest faults.
    faults: usize,
    /// The gravest end of a run that lacks a needed fault. A deadline that never begins is inconclusive, for example.
    gravest: RunConclusion,
    has_replicas: bool,
    has_failover: bool,
    other_seeds: Vec<u64>,
}

impl Shrink {
    /// The scenarios with only the cause of one of the finding's harms, the gravest first.
    pub(super) fn causes(&self, plan: &Scenario, go_on: &dyn Fn() -> bool) -> Vec<(Scenario, TestedHarm)> {
        if !self.servers.is_empty() || plan.runs_programs() {
            return Vec::new();
        }
        let options = Options {
            known_weaknesses: self.known_weaknesses,
            workers: crate::ALL_CORES,
            ..Options::seeded(plan.seed.unwrap_or(1))
        };
        let search = || {
            let summary = &rcsim_runner::run_observed(plan, &options, go_on, &mut ());
            let run = FinishedRun { scenario: plan, options: &options, servers: &self.servers, summary };
            let mut harms =
                match summary.findings.iter().find(|it| Signature::of(summary, it) == self.signature) {
                    Some(finding) => with_own_harm(rcsim_runner::harms_of_finding(run, finding), finding),
                    None => {
                        let harm = summary.judgement().harms().find(|it| it.name() == self.signature.id)?;
                        rcsim_runner::harms_of_run_harm(run, harm)
                    }
                };
            harms.truncate(HARMS_TRIED);
            let tested = run
                .find_causes(&harms, SearchBudget::THOROUGH, go_on)
                .into_iter()
                .filter(|it| it.has_cause() || it.is_missing_result());
            let reduced = |harm: &TestedHarm| match harm.factors.is_empty() {
                true => plan.clone(),
                false => rcsim_runner::reduced_scenario(plan, summary, harm),
            };
            Some(tested.map(|harm| (reduced(&harm), harm)).collect())
        };
        // The finding may be a panic of rcsim itself.
        crate::threads::guarded(search).ok().flatten().unwrap_or_default()
    }

    /// What `start` has. `cause` is its harm, if it has been reduced to the cause of that. `None` after Ctrl-C.
    pub(super) fn harm_of(
        &self,
        start: &Scenario,
        outcome: &SeedResult,
        cause: Option<&TestedHarm>,
        keeps_cluster: bool,
        go_on: &dyn Fn() -> bool,
    ) -> Option<KeptHarm> {
        let faults = faults_of(start).len();
        let is_reduced = cause.is_some_and(|it| {
            it.factors.iter().filter(|it| matches!(it, Factor::Entry(_))).count() >= faults
        });
        let is_of_users = outcome.findings.iter().any(|it| {
            it.signature == self.signature
                && it.signature.weakness().is_none()
                && it.kind != FindingKind::Safety
        });
        let is_outage =
            cause.is_some_and(|it| matches!(it.kind, HarmKind::Outage { .. }) && it.masters.is_empty());
        let mut kept = KeptHarm {
            needs: NeededFaults::None,
            faults: 0,
            gravest: RunConclusion::Bug,
            has_replicas: self.keeps_mechanism && is_of_users && start.cluster.replicas > 0,
            has_failover: is_outage && has_failover(outcome),
            other_seeds: Vec::new(),
        };
        // Runs of real processes are too slow for that.
        if keeps_cluster && self.servers.is_empty() && !start.runs_programs() {
            for seed in OTHER_SEEDS {
                kept.other_seeds.extend(self.fails_with(start, seed, go_on)?.then_some(seed));
            }
        }
        for needs in [NeededFaults::Each, NeededFaults::Some] {
            if (is_reduced || needs == NeededFaults::Some)
                && let Some(gravest) = self.gravest_without(start, needs, go_on)?
            {
                kept = KeptHarm {
                    needs,
                    faults: if needs == NeededFaults::Each { faults } else { 1 },
                    gravest,
                    ..kept
                };
                break;
            }
        }
        Some(kept)
    }

    /// Whether a candidate that has the finding also has the harm. `None` after Ctrl-C.
    pub(super) fn keeps(
        &self,
        harm: &KeptHarm,
        candidate: &Scenario,
        outcome: &SeedResult,
        go_on: &dyn Fn() -> bool,
    ) -> Option<bool> {
        let is_alike = faults_of(candidate).len() >= harm.faults
            && (!harm.has_replicas || candidate.cluster.replicas > 0)
            && (!harm.has_failover || has_failover(outcome));
        if !is_alike {
            return Some(false);
        }
        for seed in &harm.other_seeds {
            if !self.fails_with(candidate, *seed, go_on)? {
                return Some(false);
            }
        }
        Some(
            harm.needs == NeededFaults::None
                || self.gravest_without(candidate, harm.needs, go_on)?.is_some_and(|it| it <= harm.gravest),
        )
    }

    /// Whether a scenario has the finding with another seed. `None` after Ctrl-C.
    fn fails_with(&self, scenario: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<bool> {
        Some(self.find(&Scenario { seed: Some(seed), ..scenario.clone() }, go_on)?.is_some())
    }

    /// The gravest end of the runs without all faults, and without each if all are needed. The inner value is `None` if
    /// one of them fails or has the finding, and the outer one after Ctrl-C.
    fn gravest_without(
        &self,
        scenario: &Scenario,
        needs: NeededFaults,
        go_on: &dyn Fn() -> bool,
    ) -> Option<Option<RunConclusion>> {
        let faults = faults_of(scenario);
        let singles = faults.chunks(1).filter(|one| needs == NeededFaults::Each && *one != faults);
        let mut gravest = None;
        for gone in [&faults[..]].into_iter().chain(singles) {
            let mut healthy = scenario.clone();
            // The entries stay, so that references to them remain valid.
            gone.iter().for_each(|index| healthy.timeline[*index].when = When::At(NEVER));
            healthy.timeline.iter_mut().for_each(|entry| entry.must_fire = false);
            let Ok(outcome) = run_once(&healthy, self.known_weaknesses, &self.servers, go_on) else {
                return Some(None);
            };
            let outcome = with_harms_as_findings(outcome?);
            let has_failed = outcome.ended >= RunConclusion::Judged(rcsim_observe::Verdict::Liveness);
            if has_failed || outcome.findings.iter().any(|it| it.signature == self.signature) {
                return Some(None);
            }
            gravest = gravest.max(Some(outcome.ended));
        }
        Some(gravest)
    }
}

/// Puts the harm at the finding's time among those that are tried. Of several losses, that one decides the signature, so the
/// cause of a graver one may not show the same finding.
fn with_own_harm(mut harms: Vec<Harm>, finding: &Finding) -> Vec<Harm> {
    let own = (0..harms.len()).min_by_key(|index| harms[*index].shown_ns().abs_diff(finding.at_ns));
    if let Some(own) = own.filter(|own| *own >= HARMS_TRIED) {
        harms.swap(own, HARMS_TRIED - 1);
    }
    harms
}

/// The timeline indexes of the faults.
fn faults_of(scenario: &Scenario) -> Vec<usize> {
    (0..scenario.timeline.len()).filter(|index| scenario.timeline[*index].kind().is_fault()).collect()
}

fn has_failover(outcome: &SeedResult) -> bool {
    outcome.damage.failovers.is_some_and(|count| count > 0)
}
