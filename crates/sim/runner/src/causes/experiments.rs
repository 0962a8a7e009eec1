//! Prepares the experiments on one run, and counts their work.

use std::sync::Arc;

use rcsim_observe::impact::Executed;
use rcsim_observe::{Place, Summary};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{RunEnd, Scenario, Span};
use rcsim_world::{FixedTargets, Withholding};

use super::FinishedRun;
use super::checkpoints::{Change, Checkpoints, Course, NODES_KEPT};
use super::experiment::Experiment;
use super::roles::{Roles, victims};
use super::suspects::{Lineup, Suspect};

/// Starting and judging a run costs about as much as so many events.
pub(super) const FIXED_EVENTS: u64 = 1_000;
/// No search ends with fewer experiments than this.
const FEWEST_RUNS: u64 = 6;
/// The most experiments that run side by side. Their results and checkpoints are in memory together.
const LARGEST_BATCH: u64 = 8;
/// The roles are set at least this long before the first suspect, or else at the start, in ns.
pub(super) const SETTLING_NS: u64 = 30_000_000_000;
/// The time for each of those manual failovers, in ns.
pub(super) const FAILOVER_NS: u64 = 300_000_000;

/// No further experiment can be made.
pub(super) struct OutOfBudget;

/// The experiments on one run.
pub(super) struct Experiments<'a> {
    pub(super) original: FinishedRun<'a>,
    pub(super) suspects: Vec<Suspect>,
    plan: Scenario,
    targets: Arc<FixedTargets>,
    roles: Roles,
    /// Whether an experiment first promotes the replicas that were masters in the user's run.
    pub(super) sets_roles: bool,
    /// The factor by which the clients' rates are divided.
    pub(super) thinning: u64,
    /// The commands that the present experiment withholds.
    withholding: Option<Withholding>,
    checkpoints: Checkpoints,
    runs_left: u64,
    pub(super) events_left: u64,
    go_on: &'a dyn Fn() -> bool,
}

impl<'a> Experiments<'a> {
    /// `None` if the servers cannot run the scenario.
    pub(super) fn new(
        original: FinishedRun<'a>,
        runs: u64,
        events: u64,
        go_on: &'a dyn Fn() -> bool,
    ) -> Option<Experiments<'a>> {
        let run = original.summary;
        let plan = crate::plan_for(original.scenario, run.seed, original.servers).ok()?;
        let Lineup { mut plan, suspects, targets } = Lineup::of(plan, run);
        // Entries that are left out never end.
        if plan.end() == RunEnd::Timeline {
            plan.until = plan.until.min(Span::from_nanos(run.impact.healed_ns.unwrap_or(run.sim_ns)));
            plan.set_end(RunEnd::Judged);
        }
        Some(Experiments {
            original,
            suspects,
            roles: Roles::of(&plan, run),
            sets_roles: true,
            thinning: 1,
            withholding: None,
            plan,
            targets: Arc::new(targets),
            checkpoints: Checkpoints::default(),
            runs_left: if run.events.saturating_mul(FEWEST_RUNS) <= events { runs } else { 0 },
            events_left: events,
            go_on,
        })
    }

    /// The replicas that had become masters in the user's run when the first of these suspects began.
    pub(super) fn masters(&self, kept: &[usize]) -> Vec<Place> {
        if self.sets_roles { self.roles.new_masters(self.first_start_ns(kept)) } else { Vec::new() }
    }

    fn first_start_ns(&self, kept: &[usize]) -> u64 {
        let entries = kept.iter().map(|it| &self.suspects[*it]).filter(|it| it.safeguard.is_none());
        entries.map(|it| it.start_ns).min().unwrap_or(0)
    }

    /// Whether each of these suspects met masters and replicas where it did in the user's run.
    pub(super) fn has_same_roles(&self, kept: &[usize], other: &Summary) -> bool {
        let run = self.original.summary;
        let roles = Roles::of(&self.plan, other);
        kept.iter().filter_map(|it| self.suspects[*it].executions.first()).all(
            |&Executed { fault, round }| {
                let own = &run.faults[fault].executions[round];
                let Some(twin) =
                    other.faults[fault].executions.iter().min_by_key(|it| it.start_ns.abs_diff(own.start_ns))
                else {
                    return true;
                };
                let were_replicas =
                    victims(own, run).into_iter().map(|it| self.roles.is_replica(it, own.start_ns));
                were_replicas
                    .eq(victims(twin, other).into_iter().map(|it| roles.is_replica(it, twin.start_ns)))
            },
        )
    }

    /// The run with the suspects at these ascending indexes, up to `end_ns` or its end. `None` if it cannot be finished.
    pub(super) fn run(
        &mut self,
        kept: &[usize],
        seed: u64,
        end_ns: Option<u64>,
    ) -> Result<Option<Summary>, OutOfBudget> {
        self.run_first_seeds(kept, &[seed], end_ns).pop().ok_or(OutOfBudget)
    }

    /// Like [`Experiments::run`] for the first few of these seeds, side by side. No result at all means [`OutOfBudget`].
    ///
    /// Their number does not depend on the cores, so neither do the checkpoints and the budget of later experiments.
    pub(super) fn run_first_seeds(
        &mut self,
        kept: &[usize],
        seeds: &[u64],
        end_ns: Option<u64>,
    ) -> Vec<Option<Summary>> {
        if self.events_left < FIXED_EVENTS {
            return Vec::new();
        }
        let FinishedRun { summary, options, .. } = self.original;
        let affordable = self.events_left / (summary.events / self.thinning + FIXED_EVENTS);
        let fitting = (NODES_KEPT / summary.nodes.len().max(1)) as u64;
        // A user's program may have effects outside of the run.
        let most = if self.plan.runs_programs() { 1 } else { LARGEST_BATCH.min(fitting) };
        let count = affordable.min(most).max(1).min(self.runs_left) as usize;

        let mut batch = Vec::new();
        for seed in seeds.iter().take(count) {
            let experiment = Experiment {
                original: self.original,
                suspects: &self.suspects,
                plan: &self.plan,
                targets: &self.targets,
                withholding: self.withholding.as_ref(),
                course: self.course(kept, *seed),
                kept,
                promotions_ns: self.promotions_ns(kept),
                end_ns,
                most_events: self.events_left - FIXED_EVENTS,
            };
            let copy = self.checkpoints.latest(&experiment.course, experiment.last_change_ns());
            batch.push((experiment, copy));
        }
        let results =
            options.workers.map(batch, self.go_on, &|(experiment, copy), go_on| experiment.run(copy, go_on));

        let mut summaries = Vec::new();
        for result in results {
            self.runs_left -= 1;
            self.events_left = self.events_left.saturating_sub(FIXED_EVENTS + result.events);
            if self.events_left == 0 || !(self.go_on)() {
                break;
            }
            for (at_ns, copy) in result.copies {
                self.checkpoints.save(&result.course, at_ns, copy, summary.nodes.len());
            }
            summaries.push(result.summary);
        }
        summaries
    }

    /// Like [`Experiments::run`], without some commands of a controller.
    pub(super) fn run_withholding(
        &mut self,
        withholding: &Withholding,
        kept: &[usize],
        seed: u64,
        end_ns: Option<u64>,
    ) -> Result<Option<Summary>, OutOfBudget> {
        self.withholding = Some(withholding.clone());
        let result = self.run(kept, seed, end_ns);
        self.withholding = None;
        result
    }

    fn course(&self, kept: &[usize], seed: u64) -> Course {
        let is_omitted =
            |index: &usize| kept.binary_search(index).is_err() && self.suspects[*index].safeguard.is_none();
        let omitted = (0..self.suspects.len()).filter(is_omitted);
        let mut changes = Vec::from_iter(omitted.map(|it| (self.suspects[it].earliest_ns, Change::Omit(it))));
        let times = (0..).map(|number| self.promotions_ns(kept) + number * FAILOVER_NS);
        changes.extend(times.zip(self.masters(kept).into_iter().map(Change::Promote)));
        changes.extend(self.withholding.iter().map(|it| (it.period.start, Change::Withhold)));
        changes.shared_sort_by_key(|(at_ns, _)| *at_ns);
        let without = kept.iter().filter_map(|it| self.suspects[*it].safeguard).collect();
        Course { seed, thinning: self.thinning, without, changes }
    }

    /// When the roles are set. In a long run that is late, so that experiments share the quiet time before.
    fn promotions_ns(&self, kept: &[usize]) -> u64 {
        self.first_start_ns(kept).saturating_sub(SETTLING_NS) / SETTLING_NS * SETTLING_NS + FAILOVER_NS
    }
}
