//! Repeats a run that has lost writes or keys with one change at a time, so that a report advises only what has helped.
//!
//! Any change shifts the timing, so one run may be lucky. A change that helps is therefore repeated with further seeds,
//! on the cause of the loss if that is known, and else on all faults of the run.

mod candidates;

use std::cell::Cell;

use rcsim_observe::impact::{DownCause, HarmKind, TestedHarm, TrialCost, TriedChange};
use rcsim_observe::summary::{Summary, Verdict};
use rcsim_protocol::{SharedSort, SlotSet};
use rcsim_scenario::{FaultTimes, Scenario, Span};
use rcsim_world::Servers;

use crate::options::{Keep, Options};
use crate::run::run_with_servers;
use candidates::Candidate;

/// No trial begins that would probably exceed this number of events for all of them.
const EVENT_BUDGET: u64 = 10_000_000;
/// The same for the further seeds.
const CONFIRMATION_BUDGET: u64 = 3_000_000;
/// An event of a server binary costs as much as so many of the model.
const BINARY_COST: u64 = 100;
/// Further seeds are tried until so many have lost something without a change.
const LOSING_SEEDS: usize = 2;
const MOST_SEEDS: u64 = 6;
/// A rollout that waits for each sync may not finish by `until`. It is tried again with so many times the time.
const LONGER: u64 = 3;
/// A change puts a restart or a failover off by at most so many node timeouts.
const LONGEST_DELAY_TIMEOUTS: u64 = 2;
/// The time for an election and a full sync after that, in ns.
const SYNC_NS: u64 = 10_000_000_000;

/// Reads the run's scenario again with these further paths and values of `--set`; `None` if they make it invalid.
pub type ChangedScenario<'a> = &'a dyn Fn(&[(String, String)]) -> Option<Scenario>;

/// Adds the tried changes to a finished run that has lost something, unless it runs a user's program.
/// That takes several times as long as the run, so it is not for sweeps.
pub fn try_advice(
    run: &mut Summary,
    changed: ChangedScenario<'_>,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) {
    let Some(without) = cost_of(run, None).filter(|cost| cost.has_loss()) else {
        return;
    };
    let Some(scenario) = changed(&[]).filter(|it| !it.runs_programs() && !it.draws_everything()) else {
        return;
    };
    let trials = Reruns { original: run, options, servers, go_on, events: Cell::new(0) };
    let mut tried: Vec<(Scenario, TriedChange)> = Vec::new();
    for Candidate { mut overrides, awaited_replicas } in candidates::for_losses(run, &scenario) {
        // What is in force already is no advice.
        overrides.retain(|it| changed(std::slice::from_ref(it)).is_none_or(|variant| variant != scenario));
        let attempt = |overrides: &[(String, String)], length: u64| {
            let variant = changed(overrides).filter(|it| *it != scenario)?;
            trials.can_afford(length, EVENT_BUDGET).then(|| (trials.run(&variant, run.seed), variant))
        };
        let Some((mut trial, mut variant)) = attempt(&overrides, 1) else { continue };
        if options.until_ns.is_none()
            && trial.as_ref().is_some_and(|it| started_faults(it) < started_faults(run))
        {
            let until = Span::from_nanos(scenario.until.as_nanos().saturating_mul(LONGER));
            let longer = [&overrides[..], &[("until".to_owned(), until.to_string())]].concat();
            if let Some(result) = attempt(&longer, LONGER) {
                ((trial, variant), overrides) = (result, longer);
            }
        }
        let with = trial.filter(|it| is_comparable(it, run)).and_then(|it| cost_of(&it, awaited_replicas));
        tried.push((variant, TriedChange::new(overrides, awaited_replicas, without, with)));
    }
    trials.events.set(0);
    let mut plans = Vec::from_iter(tried.iter().map(|(variant, _)| with_same_cause(variant, &scenario, run)));
    plans.insert(0, with_same_cause(&scenario, &scenario, run));
    let costs =
        (1..=MOST_SEEDS).map_while(|step| trials.confirm(&mut tried, &plans, run.seed.wrapping_add(step)));
    costs.filter(|cost| cost.has_loss()).take(LOSING_SEEDS).for_each(drop);
    let mut advice: Vec<TriedChange> = tried.into_iter().map(|(_, change)| change).collect();
    advice.shared_sort_by_key(|change| (!change.helps(), change.with));
    if go_on() && !advice.is_empty() {
        run.impact.advice = Some(advice);
    }
}

/// A variant of the run's scenario with the faults that the run has drawn, reduced to the cause of its loss if that is known.
fn with_same_cause(variant: &Scenario, scenario: &Scenario, run: &Summary) -> Scenario {
    let mut plan = crate::plan(variant, run.seed);
    // The lengths of random faults depend on the node timeout.
    plan.timeline.retain(|entry| !entry.origin.is_drawn());
    plan.timeline
        .extend(crate::plan(scenario, run.seed).timeline.into_iter().filter(|entry| entry.origin.is_drawn()));
    let is_loss =
        |it: &&TestedHarm| matches!(it.kind, HarmKind::LostWrites { .. } | HarmKind::LostKeys { .. });
    match run.impact.causes.iter().find(is_loss) {
        Some(harm) if harm.has_cause() => {
            let mut reduced = crate::reduced_scenario(&plan, run, harm);
            // A change may make a rollout wait for any time.
            if reduced.rollout_marks().next().is_none() {
                reduced.until = reduced.until.min(end_of_cause(&reduced, scenario, run, harm));
            }
            reduced
        }
        _ => Scenario { nemesis: None, ..plan },
    }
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

struct Reruns<'a> {
    original: &'a Summary,
    options: &'a Options,
    servers: &'a Servers,
    go_on: &'a dyn Fn() -> bool,
    /// Spent from the present budget.
    events: Cell<u64>,
}

impl Reruns<'_> {
    fn can_afford(&self, runs: u64, budget: u64) -> bool {
        let cost = if self.servers.is_empty() { 1 } else { BINARY_COST };
        (self.events.get() + runs * self.original.events) * cost <= budget && (self.go_on)()
    }

    fn run(&self, scenario: &Scenario, seed: u64) -> Option<Summary> {
        let options = Options {
            keep: Keep::Nothing,
            until_ns: self.options.until_ns,
            operations: scenario.clients.iter().any(|it| it.wait.is_some()),
            ..Options::seeded(seed)
        };
        // A change may lead to a loop that the original does not have.
        let limit = scenario.budget.map_or(EVENT_BUDGET, |budget| budget.events.min(EVENT_BUDGET));
        let scenario =
            Scenario { budget: Some(rcsim_scenario::Budget { events: limit }), ..scenario.clone() };
        let (run, _) = run_with_servers(&scenario, &options, self.servers, self.go_on, &mut ()).ok()?;
        self.events.set(self.events.get() + run.events);
        // A run that was interrupted before the harm would seem to have prevented it.
        (self.go_on)().then_some(run)
    }

    /// Adds the costs with another seed to all changes that help the run, or to none. `plans` has the unchanged one, and then
    /// one for each change. Returns the cost of the unchanged one.
    fn confirm(
        &self,
        tried: &mut [(Scenario, TriedChange)],
        plans: &[Scenario],
        seed: u64,
    ) -> Option<TrialCost> {
        let is_open =
            |change: &TriedChange| change.helps() || change.with.is_some() && change.further.is_some();
        let open = tried.iter().filter(|(_, change)| is_open(change)).count() as u64;
        (open > 0 && self.can_afford(open + 1, CONFIRMATION_BUDGET)).then_some(())?;
        let base = self.run(&plans[0], seed)?;
        let without = cost_of(&base, None)?;
        for ((_, change), plan) in
            tried.iter_mut().zip(&plans[1..]).filter(|((_, change), _)| is_open(change))
        {
            let trial = self.run(plan, seed).filter(|trial| is_comparable(trial, &base));
            let Some(with) = trial.and_then(|trial| cost_of(&trial, change.awaited_replicas)) else {
                change.with = None;
                continue;
            };
            let further = change.further.get_or_insert_default();
            further.seeds += 1;
            further.without += without;
            further.with += with;
        }
        Some(without)
    }
}

/// A run loses less if it never gets to a fault, or if it ends in an outage, before a loss can show.
fn is_comparable(trial: &Summary, base: &Summary) -> bool {
    let is_down = |run: &Summary| run.impact.is_still_without_writes();
    // One dead shard makes all others answer CLUSTERDOWN.
    let broken_slots = |run: &Summary| {
        let shards = run.impact.write_downtimes.iter().flat_map(|it| it.open_shards());
        shards
            .filter(|it| it.last_cause().1 != DownCause::ClusterDown)
            .fold(SlotSet::empty(), |all, it| all.union(&it.slots))
    };
    started_faults(trial) >= started_faults(base)
        && (is_down(base) || !is_down(trial))
        && broken_slots(trial).without(&broken_slots(base)).is_empty()
}

fn started_faults(run: &Summary) -> usize {
    run.faults
        .iter()
        .filter(|it| it.kind.is_some_and(|kind| kind.is_fault()) && !it.executions.is_empty())
        .count()
}

/// `None` if the run does not show all of it. With `awaited_replicas`, a write that fewer have confirmed has failed.
fn cost_of(run: &Summary, awaited_replicas: Option<u32>) -> Option<TrialCost> {
    let impact = &run.impact;
    (run.verdict != Verdict::Unknown && impact.why_losses_are_unknown.is_none()).then_some(())?;
    let end_ns = impact.healed_ns.unwrap_or(u64::MAX);
    let writes = run
        .operations
        .iter()
        .filter(|it| it.kind.is_write() && it.outcome.is_ok() && it.invoked_ns <= end_ns);
    let mut cost = TrialCost::default();
    cost.lost_keys = impact.lost_data().keys;
    cost.lost_writes = run.losses.iter().filter(|loss| loss.replicas >= awaited_replicas).count() as u64;
    cost.not_served =
        impact.requests.not_served() + writes.filter(|it| it.replicas < awaited_replicas).count() as u64;
    cost.without_writes_ns = impact.without_writes_ns()?;
    Some(cost)
}
