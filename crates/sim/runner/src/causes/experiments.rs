//! Repeats a run with only some of its suspects, and counts the work.

use std::sync::Arc;

use rcsim_observe::impact::Executed;
use rcsim_observe::{Place, Summary};
use rcsim_protocol::{RuleSet, SharedSort};
use rcsim_scenario::{Action, FailoverOption, RunEnd, Scenario, Span, Target};
use rcsim_world::{FixedTargets, ReplayChange, Withholding};

use super::FinishedRun;
use super::checkpoints::{Change, Checkpoints, Course};
use super::roles::{Roles, victims};
use super::suspects::{Lineup, Suspect};
use crate::judged_run::JudgedRun;
use crate::options::{Keep, Options};
use crate::run::{ASK_EVERY, run_to_end};

/// An experiment is given up after twice the events of the original, plus these.
const SPARE_EVENTS: u64 = 500_000;
/// Starting and judging a run costs about as much as so many events.
const FIXED_EVENTS: u64 = 1_000;
/// No search ends with fewer experiments than this.
const FEWEST_RUNS: u64 = 6;
/// An experiment leaves about so many checkpoints at most.
const CHECKPOINTS_PER_RUN: u64 = 12;
/// The roles are set at least this long before the first suspect, or else at the start, in ns.
const SETTLING_NS: u64 = 30_000_000_000;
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
    /// The commands that the present experiment withholds.
    withholding: Option<Withholding>,
    checkpoints: Checkpoints,
    runs_left: u64,
    events_left: u64,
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
        if self.runs_left == 0 || self.events_left < FIXED_EVENTS {
            return Err(OutOfBudget);
        }
        self.runs_left -= 1;
        self.events_left -= FIXED_EVENTS;
        let course = self.course(kept, seed);
        let period_ns = self.original.options.until_ns.unwrap_or(self.plan.until.as_nanos());
        let last_ns = end_ns.unwrap_or(u64::MAX).min(period_ns);
        let copy = self.checkpoints.latest(&course, last_ns);
        let Some((from_ns, mut run)) = copy.or_else(|| self.start(&course)) else { return Ok(None) };

        // A controller also acts while the run waits for the recovery.
        if let Some(withholding) = self.withholding.as_ref().filter(|it| it.period.start > last_ns) {
            run.world_mut().withhold(withholding.clone());
        }
        let handled = run.engine().handled();
        let affordable = handled.saturating_add(self.events_left);
        let limit = affordable.min(2 * self.original.summary.events + SPARE_EVENTS);
        let is_on_course = self.follow(&mut run, &course, kept, from_ns..=last_ns, limit);
        let (events, summary) = if is_on_course {
            self.finish(run, end_ns, period_ns, limit)
        } else {
            (run.engine().handled(), None)
        };

        self.events_left = self.events_left.saturating_sub(events - handled);
        if events >= affordable || !(self.go_on)() {
            return Err(OutOfBudget);
        }
        Ok(summary)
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
        Course { seed, without: kept.iter().filter_map(|it| self.suspects[*it].safeguard).collect(), changes }
    }

    /// When the roles are set. In a long run that is late, so that experiments share the quiet time before.
    fn promotions_ns(&self, kept: &[usize]) -> u64 {
        self.first_start_ns(kept).saturating_sub(SETTLING_NS) / SETTLING_NS * SETTLING_NS + FAILOVER_NS
    }

    fn start(&mut self, course: &Course) -> Option<(u64, JudgedRun)> {
        let mut plan = self.plan.clone();
        let still_off = |rules: RuleSet| rules.iter().filter(|it| course.without.contains(*it)).collect();
        plan.cluster.without = still_off(plan.cluster.without);
        plan.cluster.nodes.iter_mut().for_each(|node| node.without = still_off(node.without));
        let options =
            Options { seed: course.seed, keep: Keep::Story, history: false, ..self.original.options.clone() };
        let mut run = JudgedRun::of_scenario(&plan, &options, self.original.servers, &mut ()).ok()?;
        run.act(|world, schedule| {
            world.change_replay(ReplayChange::FixTargets(Arc::clone(&self.targets)), schedule)
        });
        self.save(course, 0, &run);
        Some((0, run))
    }

    fn save(&mut self, course: &Course, at_ns: u64, run: &JudgedRun) {
        // A real process is copied by running it again, which saves nothing. No later experiment withholds the same.
        if self.original.servers.is_empty() && !self.plan.runs_programs() && self.withholding.is_none() {
            self.checkpoints.save(course, at_ns, run, self.original.summary.nodes.len());
        }
    }

    /// Makes the changes of a period, and leaves checkpoints where later experiments may differ: before the roles are set,
    /// and before each suspect that is kept. Returns `false` if the run was stopped.
    fn follow(
        &mut self,
        run: &mut JudgedRun,
        course: &Course,
        kept: &[usize],
        period: std::ops::RangeInclusive<u64>,
        limit: u64,
    ) -> bool {
        // Only with the user's seed does the first suspect move back and forth.
        let last_ns = self.promotions_ns(kept);
        let first_ns = if course.seed == self.original.summary.seed { FAILOVER_NS } else { last_ns };
        let quiet_times =
            (0..).map(|step| first_ns + step * SETTLING_NS).take_while(|at_ns| *at_ns <= last_ns);
        let branches = kept.iter().map(|it| self.suspects[*it].earliest_ns).chain(quiet_times);
        let mut stops = Vec::from_iter(branches.map(|at_ns| (at_ns, None)));
        stops.extend(course.changes.iter().map(|(at_ns, change)| (*at_ns, Some(*change))));
        stops.retain(|(at_ns, _)| period.contains(at_ns));
        stops.shared_sort_by_key(|(at_ns, change)| (*at_ns, change.is_some()));

        let spacing = (self.original.summary.events / CHECKPOINTS_PER_RUN).max(FIXED_EVENTS);
        let mut saved = run.engine().handled();
        for (at_ns, change) in stops {
            if at_ns > 0 && !self.advance(run, at_ns - 1, limit) {
                return false;
            }
            match change {
                Some(Change::Omit(index)) => {
                    let omission = ReplayChange::Omit(&self.suspects[index].steps);
                    run.act(|world, schedule| world.change_replay(omission, schedule));
                }
                Some(Change::Withhold) => {
                    self.withholding.iter().for_each(|it| run.world_mut().withhold(it.clone()));
                }
                Some(Change::Promote(place)) => {
                    let who = Target::Node(self.original.summary.names.place(place));
                    let failover = Action::Failover { who, option: FailoverOption::Manual };
                    run.act(|world, schedule| world.act_now(failover, schedule));
                }
                None if run.engine().handled()
                    >= saved + if at_ns == last_ns { FIXED_EVENTS } else { spacing } =>
                {
                    saved = run.engine().handled();
                    self.save(course, at_ns, run);
                }
                None => {}
            }
        }
        true
    }

    fn advance(&self, run: &mut JudgedRun, until_ns: u64, limit: u64) -> bool {
        run.advance(until_ns, &mut (), &mut |run| {
            let handled = run.engine().handled();
            handled >= limit || handled.is_multiple_of(ASK_EVERY) && !(self.go_on)()
        })
    }

    /// Runs to the end of the experiment. Returns the number of events by then, and the result if there is one.
    fn finish(
        &self,
        mut run: JudgedRun,
        end_ns: Option<u64>,
        period_ns: u64,
        limit: u64,
    ) -> (u64, Option<Summary>) {
        let original = self.original.summary;
        let is_early = end_ns.is_some_and(|end_ns| end_ns <= period_ns);
        let mut is_running = self.advance(&mut run, end_ns.unwrap_or(u64::MAX).min(period_ns), limit);
        // A fault that outlasts `until` keeps the clients going, and a harm in that time is not therefore its doing.
        if is_running && !is_early && original.impact.healed_ns.is_some() && !run.world().has_open_fault() {
            is_running =
                self.advance(&mut run, end_ns.unwrap_or(0).min(original.sim_ns).max(period_ns), limit);
        }
        if !is_running || run.world().binaries().has_failed() {
            return (run.engine().handled(), None);
        }
        let summary = if is_early {
            run.judge_now();
            run.finish()
        } else {
            run_to_end(run, self.original.options.until_ns, limit, self.original.servers, self.go_on)
        };
        (summary.events, Some(summary).filter(|it| it.events < limit))
    }
}
