//! The reruns with which advice is tested, and what each has cost.

use std::cell::Cell;

use rcsim_observe::impact::{DownCause, TrialCost};
use rcsim_observe::summary::{Summary, Verdict};
use rcsim_protocol::SlotSet;
use rcsim_scenario::{Budget, Scenario};
use rcsim_world::Servers;

use crate::judging::{RunInputs, Strictness, judge};
use crate::options::{Keep, Options};
use crate::run::run_with_servers;
use crate::verdict::mark_undecided;

/// No trial begins that would probably exceed this number of events for all of them.
pub(super) const EVENT_BUDGET: u64 = 10_000_000;
/// The same for the further seeds of one aim.
pub(super) const CONFIRMATION_BUDGET: u64 = 3_000_000;
/// An event of a server binary costs as much as so many of the model.
const BINARY_COST: u64 = 100;

pub(super) struct Trials<'a> {
    original: &'a Summary,
    options: &'a Options,
    servers: &'a Servers,
    go_on: &'a dyn Fn() -> bool,
    /// Spent from the present budget.
    events: Cell<u64>,
}

impl<'a> Trials<'a> {
    pub(super) fn new(
        original: &'a Summary,
        options: &'a Options,
        servers: &'a Servers,
        go_on: &'a dyn Fn() -> bool,
    ) -> Trials<'a> {
        Trials { original, options, servers, go_on, events: Cell::new(0) }
    }

    pub(super) fn begin_budget(&self) {
        self.events.set(0);
    }

    pub(super) fn can_afford(&self, runs: u64, budget: u64) -> bool {
        let cost = if self.servers.is_empty() { 1 } else { BINARY_COST };
        (self.events.get() + runs * self.original.events) * cost <= budget && (self.go_on)()
    }

    /// Whether `--until` ends the runs, so that a later `until` would change nothing.
    pub(super) const fn has_fixed_end(&self) -> bool {
        self.options.until_ns.is_some()
    }

    /// Runs these scenarios side by side.
    pub(super) fn run_each(&self, scenarios: Vec<&Scenario>, seed: u64) -> Vec<Option<Summary>> {
        let Trials { options, servers, .. } = *self;
        let runs = options.workers.map(scenarios, self.go_on, &|scenario, go_on| {
            // A change may lead to a loop that the original does not have.
            let limit = scenario.budget.map_or(EVENT_BUDGET, |budget| budget.events.min(EVENT_BUDGET));
            let scenario = Scenario { budget: Some(Budget { events: limit }), ..scenario.clone() };
            let options = options_for(&scenario, seed, options);
            let (run, _) = run_with_servers(&scenario, &options, servers, go_on, &mut ()).ok()?;
            // A run that was interrupted before the harm would seem to have prevented it.
            go_on().then_some(run)
        });
        self.events.update(|events| events + runs.iter().flatten().map(|run| run.events).sum::<u64>());
        runs
    }

    /// Gives a trial the verdict that `rcsim run` would give it.
    pub(super) fn judge(&self, trial: &mut Summary, scenario: &Scenario) {
        let options = &options_for(scenario, trial.seed, self.options);
        let inputs = RunInputs { scenario, options, servers: self.servers };
        if judge(trial, inputs, Strictness::default(), self.go_on).is_err() {
            mark_undecided(trial);
        }
    }
}

fn options_for(scenario: &Scenario, seed: u64, original: &Options) -> Options {
    Options {
        seed,
        keep: Keep::Nothing,
        operations: scenario.clients.iter().any(|it| it.wait.is_some()),
        history: false,
        ..*original
    }
}

/// A run does less harm if it never gets to a fault, and loses less if it ends in an outage, before a loss can show.
pub(super) fn is_comparable(trial: &Summary, base: &Summary) -> bool {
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

pub(super) fn started_faults(run: &Summary) -> usize {
    run.faults
        .iter()
        .filter(|it| it.kind.is_some_and(|kind| kind.is_fault()) && !it.executions.is_empty())
        .count()
}

/// `None` if the run does not show all of it. With `awaited_replicas`, a write that fewer have confirmed is unconfirmed.
pub(super) fn cost_of(run: &Summary, awaited_replicas: Option<u32>) -> Option<TrialCost> {
    let impact = &run.impact;
    if run.verdict == Verdict::Unknown || impact.why_losses_are_unknown.is_some() {
        return None;
    }
    let end_ns = impact.healed_ns.unwrap_or(u64::MAX);
    let writes = run
        .operations
        .iter()
        .filter(|it| it.kind.is_write() && it.outcome.is_ok() && it.invoked_ns <= end_ns);

    let mut cost = TrialCost::default();
    cost.lost_keys = impact.lost_data().keys;
    cost.lost_writes = run.losses.len() as u64;
    cost.unconfirmed_writes = writes.filter(|it| it.replicas < awaited_replicas).count() as u64;
    cost.unconfirmed_losses =
        run.losses.iter().filter(|loss| loss.replicas < awaited_replicas).count() as u64;
    cost.not_served = impact.requests.not_served();
    cost.due = impact.requests.due();
    cost.without_writes_ns = impact.without_writes_ns()?;
    cost.open_outages = impact.is_still_without_writes().into();
    cost.failures = (run.verdict != Verdict::Passed).into();
    Some(cost)
}
