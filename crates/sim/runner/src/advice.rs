//! Repeats a run that has done harm with one change at a time, so that a report advises only what has helped.
//!
//! Any change shifts the timing, so one run may be lucky. A change that helps is therefore repeated with further seeds,
//! on the cause of the harm if that is known, and else on all faults of the run.
//!
//! | Module | Contents |
//! |---|---|
//! | `candidates` | the changes that fit a run, from the modules below it |
//! | `trials` | the reruns, their budget and their costs |

mod candidates;
mod trials;

use rcsim_observe::impact::{AdviceAim, HarmKind, TestedHarm, TrialCost, TriedChange};
use rcsim_observe::{Finding, FindingKind, RunHarm, Summary, Verdict};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Expectation, FaultTimes, Scenario, Span};
use rcsim_world::Servers;

use crate::options::Options;
use crate::thinning::{MOST_THINNING, thinned, thinning, thinning_for_losses};
use crate::verdict::excuse;
use crate::{aimed_by_role, expectation_of_finding, reduced_scenario};
pub use candidates::{Candidate, candidates};
use trials::{CONFIRMATION_BUDGET, EVENT_BUDGET, Trials, cost_of, is_comparable, started_faults};

/// Further seeds are tried until so many have the harm without a change.
const HARMED_SEEDS: usize = 2;
const MOST_SEEDS: u64 = 6;
/// The most changes that are tried side by side. Their results are in memory together.
const LARGEST_BATCH: usize = 8;
/// A rollout that waits for each sync may not finish by `until`. It is tried again with so many times the time.
const LONGER: u64 = 3;
/// A change puts a restart or a failover off by at most so many node timeouts.
const LONGEST_DELAY_TIMEOUTS: u64 = 2;
/// The time for an election and a full sync after that, in ns.
const SYNC_NS: u64 = 10_000_000_000;

/// Reads the run's scenario again with these further paths and values of `--set`; `None` if they make it invalid.
pub type ChangedScenario<'a> = &'a dyn Fn(&[(String, String)]) -> Option<Scenario>;

/// Adds the tried changes to a finished run that has failed or lost something, unless it runs a user's program.
/// That takes several times as long as the run, so it is not for sweeps.
pub fn try_advice(
    run: &mut Summary,
    changed: ChangedScenario<'_>,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) {
    let Some(without) = cost_of(run, None).filter(|cost| cost.has_loss() || cost.failures > 0) else {
        return;
    };
    let Some(scenario) = changed(&[]).filter(|it| !it.runs_programs() && !it.draws_everything()) else {
        return;
    };
    let aims = aims(run, &scenario, options, without);
    let adviser =
        Adviser { run, scenario: &scenario, changed, trials: Trials::new(run, options, servers, go_on) };

    let mut tried: Vec<(Scenario, TriedChange)> = Vec::new();
    for &aim in &aims {
        let mut untried = candidates(run, &scenario, aim);
        // A change that has helped against a graver harm is advised already.
        untried.retain(|candidate| {
            !tried.iter().any(|(_, it)| it.overrides == candidate.overrides && it.helps())
        });
        tried.extend(adviser.attempt_each(untried, aim, without));
    }
    for &aim in &aims {
        adviser.confirm(&mut tried, aim);
    }

    let mut advice: Vec<TriedChange> = tried.into_iter().map(|(_, change)| change).collect();
    advice.shared_sort_by_key(|change| {
        let rank = aims.iter().position(|aim| *aim == change.aim);
        (!change.fixes(), !change.helps(), rank, change.with.map(|it| it.size(change.aim)))
    });
    if go_on() && !advice.is_empty() {
        run.impact.advice = Some(advice);
    }
}

/// What there is to reduce, beginning with the reasons why the run has not passed.
fn aims(run: &Summary, scenario: &Scenario, options: &Options, cost: TrialCost) -> Vec<AdviceAim> {
    let of_finding = |finding: &Finding| match (finding.kind, expectation_of_finding(scenario, finding)) {
        (FindingKind::Liveness, _) => Some(AdviceAim::Outage),
        (_, Some(Expectation::LostAcknowledgedWrites(_))) => Some(AdviceAim::Loss),
        (
            _,
            Some(
                Expectation::Availability { .. }
                | Expectation::Answered { .. }
                | Expectation::ServedAgain { .. },
            ),
        ) => Some(AdviceAim::Requests),
        (_, Some(Expectation::LongestOutage { limits, .. } | Expectation::TimeDown { limits, .. })) => {
            limits.0.at_least.is_none().then_some(AdviceAim::Outage)
        }
        (_, Some(Expectation::Eventually { .. } | Expectation::Now { .. }))
            if run.impact.causes.iter().any(|it| matches!(it.kind, HarmKind::Outage { .. })) =>
        {
            Some(AdviceAim::Outage)
        }
        (_, Some(_)) => Some(AdviceAim::Failure),
        // A change that hides the violation of an invariant has fixed nothing.
        (_, None) => None,
    };
    let of_harm = |harm: &RunHarm| match harm {
        RunHarm::LostData { .. } => AdviceAim::Loss,
        RunHarm::Outage(_) => AdviceAim::Outage,
        RunHarm::FailingClient => AdviceAim::Requests,
        _ => AdviceAim::Failure,
    };

    let counting = run.findings.iter().filter(|it| excuse(scenario, options, it).is_none());
    let mut aims =
        Vec::from_iter(counting.filter_map(of_finding).chain(run.judgement().harms().map(of_harm)));
    aims.shared_sort();
    aims.dedup();
    if !aims.contains(&AdviceAim::Loss) {
        aims.push(AdviceAim::Loss);
    }
    aims.retain(|aim| cost.has(*aim));
    aims
}

struct Adviser<'a> {
    run: &'a Summary,
    scenario: &'a Scenario,
    changed: ChangedScenario<'a>,
    trials: Trials<'a>,
}

impl Adviser<'_> {
    /// Repeats the run with each change, unless that is no change, is invalid, or costs too much.
    fn attempt_each(
        &self,
        candidates: Vec<Candidate>,
        aim: AdviceAim,
        without: TrialCost,
    ) -> Vec<(Scenario, TriedChange)> {
        let Adviser { run, scenario, changed, trials } = self;
        let is_same =
            |it: &(String, String)| changed(std::slice::from_ref(it)).is_some_and(|it| it == **scenario);
        let mut variants = Vec::new();
        for mut candidate in candidates {
            // What is in force already is no advice.
            candidate.overrides.retain(|it| !is_same(it));
            let variant = changed(&candidate.overrides).filter(|it| it != *scenario);
            variants.extend(variant.map(|variant| (candidate, variant)));
        }

        let mut attempts = Vec::new();
        while let Some(count) = (1..=variants.len().min(LARGEST_BATCH))
            .rfind(|count| trials.can_afford(*count as u64, EVENT_BUDGET))
        {
            let runs =
                trials.run_each(variants[..count].iter().map(|(_, variant)| variant).collect(), run.seed);
            for ((candidate, variant), trial) in variants.drain(..count).zip(runs) {
                attempts.push(self.assess(candidate, variant, trial, aim, without));
            }
        }
        attempts
    }

    /// What the trial of one change has shown.
    fn assess(
        &self,
        candidate: Candidate,
        mut variant: Scenario,
        mut trial: Option<Summary>,
        aim: AdviceAim,
        without: TrialCost,
    ) -> (Scenario, TriedChange) {
        let Adviser { run, scenario, changed, trials } = self;
        let Candidate { mut overrides, awaited_replicas, price } = candidate;
        if !trials.has_fixed_end()
            && trial.as_ref().is_some_and(|it| started_faults(it) < started_faults(run))
        {
            let until = Span::from_nanos(scenario.until.as_nanos().saturating_mul(LONGER));
            let longer = [&overrides[..], &[("until".to_owned(), until.to_string())]].concat();
            if trials.can_afford(LONGER, EVENT_BUDGET)
                && let Some(longer_variant) = changed(&longer)
            {
                trial = trials.run_each(vec![&longer_variant], run.seed).remove(0);
                variant = longer_variant;
                overrides = longer;
            }
        }

        let mut change = TriedChange::new(overrides, aim, price, without);
        change.awaited_replicas = awaited_replicas;
        if let Some(mut trial) = trial.filter(|it| is_comparable(it, run)) {
            change.with = cost_of(&trial, awaited_replicas);
            // A report must not promise a pass that `rcsim run` would withhold.
            if trial.verdict == Verdict::Passed && without.failures > 0 && change.helps() {
                trials.judge(&mut trial, &variant);
            }
            change.verdict = change.with.map(|_| trial.verdict);
        }
        (variant, change)
    }

    /// Repeats the changes that have helped against one aim with further seeds.
    fn confirm(&self, tried: &mut [(Scenario, TriedChange)], aim: AdviceAim) {
        let helpful = tried.iter_mut().filter(|(_, change)| change.aim == aim && change.helps());
        let mut open =
            Vec::from_iter(helpful.map(|(variant, change)| (self.with_same_cause(variant, aim), change)));
        let unchanged = self.with_same_cause(self.scenario, aim);

        let most_thinning = match aim {
            AdviceAim::Loss if self.run.losses.is_empty() => MOST_THINNING,
            AdviceAim::Loss => thinning_for_losses(self.run.losses.len() as u64),
            AdviceAim::Outage => MOST_THINNING,
            _ => 1,
        };
        let factor = thinning(self.scenario, self.run, most_thinning);
        if factor > 1 {
            let mut copies = Vec::from_iter(open.iter().map(|(_, change)| (**change).clone()));
            let plans = open.iter().map(|(plan, _)| thinned(plan, factor));
            self.try_further_seeds(plans.zip(&mut copies).collect(), &thinned(&unchanged, factor), aim);

            // A change may only help under load, so the full rate decides about those that fewer requests do not bear out.
            for ((_, change), copy) in open.iter_mut().zip(copies) {
                if copy.helps() && copy.confirmation().is_some() {
                    **change = copy;
                }
            }
            open.retain(|(_, change)| change.further.is_none());
        }
        self.try_further_seeds(open, &unchanged, aim);
    }

    /// Adds to each change what its plan costs with further seeds, and what the unchanged plan does.
    fn try_further_seeds(
        &self,
        mut open: Vec<(Scenario, &mut TriedChange)>,
        unchanged: &Scenario,
        aim: AdviceAim,
    ) {
        self.trials.begin_budget();

        let mut harmed_seeds = 0;
        for seed in (1..=MOST_SEEDS).map(|step| self.run.seed.wrapping_add(step)) {
            let runs = open.len() as u64 + 1;
            if open.is_empty()
                || harmed_seeds == HARMED_SEEDS
                || !self.trials.can_afford(runs, CONFIRMATION_BUDGET)
            {
                return;
            }
            let plans = open.iter().map(|(plan, _)| plan).chain([unchanged]);
            let mut trials = self.trials.run_each(plans.collect(), seed);
            let Some(base) = trials.pop().flatten() else { return };
            let Some(without) = cost_of(&base, None) else { return };
            harmed_seeds += usize::from(without.has(aim));

            for ((_, change), trial) in open.iter_mut().zip(trials) {
                let trial = trial.filter(|trial| is_comparable(trial, &base));
                let Some(with) = trial.and_then(|trial| cost_of(&trial, change.awaited_replicas)) else {
                    change.with = None;
                    continue;
                };
                let further = change.further.get_or_insert_default();
                further.seeds += 1;
                further.without += without;
                further.with += with;
            }
            open.retain(|(_, change)| change.with.is_some());
        }
    }

    /// A variant of the run's scenario with the faults that the run has drawn, reduced to the cause of the harm if that is known.
    fn with_same_cause(&self, variant: &Scenario, aim: AdviceAim) -> Scenario {
        let Adviser { run, scenario, .. } = *self;
        let mut plan = crate::plan(variant, run.seed);
        // The lengths of random faults depend on the node timeout, and their targets on the nodes. But a fault of a zone must
        // hit the nodes that are in that zone now.
        if variant.cluster.nodes_by_zone() == scenario.cluster.nodes_by_zone() || !draws_zones(scenario) {
            let drawn =
                crate::plan(scenario, run.seed).timeline.into_iter().filter(|entry| entry.origin.is_drawn());
            plan.timeline.retain(|entry| !entry.origin.is_drawn());
            plan.timeline.extend(drawn);
        }

        let is_meant = |it: &&TestedHarm| {
            matches!(it.kind, HarmKind::LostWrites { .. } | HarmKind::LostKeys { .. })
                == (aim == AdviceAim::Loss)
        };
        let Some(harm) = run.impact.causes.iter().find(is_meant).filter(|it| it.has_cause()) else {
            return Scenario { nemesis: None, ..plan };
        };
        let mut reduced = aimed_by_role(&reduced_scenario(&plan, run, harm), run);
        // A change may make a rollout wait for any time, and a verdict needs the whole run.
        if reduced.rollout_marks().next().is_none() && aim != AdviceAim::Failure {
            reduced.until = reduced.until.min(end_of_cause(&reduced, scenario, run, harm));
        }
        reduced
    }
}

fn draws_zones(scenario: &Scenario) -> bool {
    scenario.nemesis.as_ref().is_some_and(|it| it.unit == rcsim_scenario::FaultUnit::Zone)
}

/// A time at which a harm has come, or will not come any more, even if a change has put it off.
fn end_of_cause(variant: &Scenario, scenario: &Scenario, run: &Summary, harm: &TestedHarm) -> Span {
    let entries = variant.entries_by_id();
    let faults = run.faults.iter().filter(|fault| entries.contains_key(fault.id.as_str()));
    let ends_ns = faults.flat_map(|fault| &fault.executions).map(|it| it.end_ns.unwrap_or(u64::MAX));
    let timeout_ms = FaultTimes::of(variant).timeout_ms.max(FaultTimes::of(scenario).timeout_ms);
    let delay_ns = timeout_ms.saturating_mul(LONGEST_DELAY_TIMEOUTS * 1_000_000).saturating_add(SYNC_NS);
    Span::from_nanos(ends_ns.fold(harm.at_ns, u64::max).saturating_add(delay_ns))
}
