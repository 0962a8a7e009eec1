//! Repeats a run with only some of its suspects. An experiment changes nothing that others use, so any thread can make it.

use std::sync::Arc;

use rcsim_observe::Summary;
use rcsim_protocol::{RuleSet, SharedSort};
use rcsim_scenario::{Action, FailoverOption, Scenario, Target};
use rcsim_world::{FixedTargets, ReplayChange, Withholding};

use super::FinishedRun;
use super::checkpoints::{Change, Course};
use super::experiments::{FAILOVER_NS, FIXED_EVENTS, SETTLING_NS};
use super::suspects::Suspect;
use crate::judged_run::JudgedRun;
use crate::options::{Keep, Options};
use crate::run::{ASK_EVERY, run_to_end};
use crate::thinning::thinned;

/// An experiment is given up after twice the events of the original, plus these.
const SPARE_EVENTS: u64 = 500_000;
/// An experiment leaves about so many checkpoints at most.
const CHECKPOINTS_PER_RUN: u64 = 12;

/// A copy of a run that has had all events and changes before this time, in ns.
type RunCopy = (u64, JudgedRun);

/// One rerun that is still to be made.
pub(super) struct Experiment<'a> {
    pub(super) original: FinishedRun<'a>,
    pub(super) suspects: &'a [Suspect],
    pub(super) plan: &'a Scenario,
    pub(super) targets: &'a Arc<FixedTargets>,
    pub(super) withholding: Option<&'a Withholding>,
    pub(super) course: Course,
    /// The ascending indexes of its suspects.
    pub(super) kept: &'a [usize],
    /// When the roles are set, in ns.
    pub(super) promotions_ns: u64,
    /// When it may end; `None` if it must run to the end.
    pub(super) end_ns: Option<u64>,
    pub(super) most_events: u64,
}

/// What an experiment has cost and shown.
pub(super) struct ExperimentResult {
    pub(super) course: Course,
    /// `None` if it could not be finished.
    pub(super) summary: Option<Summary>,
    pub(super) events: u64,
    /// Later experiments can start from these.
    pub(super) copies: Vec<RunCopy>,
}

/// When an experiment is given up.
#[derive(Clone, Copy)]
struct Limit<'a> {
    /// Since the start of the run.
    events: u64,
    go_on: &'a dyn Fn() -> bool,
}

impl Limit<'_> {
    /// Returns `false` if the run was stopped before this time.
    fn advance(self, run: &mut JudgedRun, until_ns: u64) -> bool {
        run.advance(until_ns, &mut (), &mut |run| {
            let handled = run.engine().handled();
            handled >= self.events || handled.is_multiple_of(ASK_EVERY) && !(self.go_on)()
        })
    }
}

impl Experiment<'_> {
    /// Makes the experiment, from the start or from a copy that lies on its course.
    pub(super) fn run(self, copy: Option<RunCopy>, go_on: &dyn Fn() -> bool) -> ExperimentResult {
        let mut copies = Vec::new();
        let Some((from_ns, mut run)) = copy.or_else(|| self.start(&mut copies)) else {
            return ExperimentResult { course: self.course, summary: None, events: 0, copies };
        };

        // A controller also acts while the run waits for the recovery.
        if let Some(withholding) = self.withholding.filter(|it| it.period.start > self.last_change_ns()) {
            run.world_mut().withhold(withholding.clone());
        }
        let handled = run.engine().handled();
        let affordable = handled.saturating_add(self.most_events);
        let limit = Limit { events: affordable.min(2 * self.original.summary.events + SPARE_EVENTS), go_on };
        let is_on_course = self.follow(&mut run, from_ns, limit, &mut copies);
        let (events, summary) =
            if is_on_course { self.finish(run, limit) } else { (run.engine().handled(), None) };
        ExperimentResult { course: self.course, summary, events: events - handled, copies }
    }

    /// The time after which it makes no change, in ns.
    pub(super) fn last_change_ns(&self) -> u64 {
        self.end_ns.unwrap_or(u64::MAX).min(self.period_ns())
    }

    fn period_ns(&self) -> u64 {
        self.original.options.until_ns.unwrap_or(self.plan.until.as_nanos())
    }

    fn start(&self, copies: &mut Vec<RunCopy>) -> Option<RunCopy> {
        let mut plan = thinned(self.plan, self.course.thinning);
        let still_off =
            |rules: RuleSet| rules.iter().filter(|it| self.course.without.contains(*it)).collect();
        plan.cluster.without = still_off(plan.cluster.without);
        plan.cluster.nodes.iter_mut().for_each(|node| node.without = still_off(node.without));
        let options = Options {
            seed: self.course.seed,
            keep: Keep::Story,
            history: false,
            ..self.original.options.clone()
        };
        let mut run = JudgedRun::of_scenario(&plan, &options, self.original.servers, &mut ()).ok()?;
        run.act(|world, schedule| {
            world.change_replay(ReplayChange::FixTargets(Arc::clone(self.targets)), schedule)
        });
        self.save(0, &run, copies);
        Some((0, run))
    }

    fn save(&self, at_ns: u64, run: &JudgedRun, copies: &mut Vec<RunCopy>) {
        // A real process is copied by running it again, which saves nothing. No later experiment withholds the same.
        if self.original.servers.is_empty() && !self.plan.runs_programs() && self.withholding.is_none() {
            copies.push((at_ns, run.clone()));
        }
    }

    /// Makes the changes from `from_ns` on, and leaves checkpoints where later experiments may differ: before the roles are
    /// set, and before each suspect that is kept. Returns `false` if the run was stopped.
    fn follow(&self, run: &mut JudgedRun, from_ns: u64, limit: Limit<'_>, copies: &mut Vec<RunCopy>) -> bool {
        // Only with the user's seed does the first suspect move back and forth.
        let last_ns = self.promotions_ns;
        let first_ns = if self.course.seed == self.original.summary.seed { FAILOVER_NS } else { last_ns };
        let quiet_times =
            (0..).map(|step| first_ns + step * SETTLING_NS).take_while(|at_ns| *at_ns <= last_ns);
        let branches = self.kept.iter().map(|it| self.suspects[*it].earliest_ns).chain(quiet_times);
        let mut stops = Vec::from_iter(branches.map(|at_ns| (at_ns, None)));
        stops.extend(self.course.changes.iter().map(|(at_ns, change)| (*at_ns, Some(*change))));
        stops.retain(|(at_ns, _)| (from_ns..=self.last_change_ns()).contains(at_ns));
        stops.shared_sort_by_key(|(at_ns, change)| (*at_ns, change.is_some()));

        let events = self.original.summary.events / self.course.thinning;
        let spacing = (events / CHECKPOINTS_PER_RUN).max(FIXED_EVENTS);
        let mut saved = run.engine().handled();
        for (at_ns, change) in stops {
            if at_ns > 0 && !limit.advance(run, at_ns - 1) {
                return false;
            }
            let distance = if at_ns == last_ns { FIXED_EVENTS } else { spacing };
            if let Some(change) = change {
                self.make(change, run);
            } else if run.engine().handled() >= saved + distance {
                saved = run.engine().handled();
                self.save(at_ns, run, copies);
            }
        }
        true
    }

    fn make(&self, change: Change, run: &mut JudgedRun) {
        match change {
            Change::Omit(index) => {
                let omission = ReplayChange::Omit(&self.suspects[index].steps);
                run.act(|world, schedule| world.change_replay(omission, schedule));
            }
            Change::Withhold => {
                self.withholding.into_iter().for_each(|it| run.world_mut().withhold(it.clone()))
            }
            Change::Promote(place) => {
                let who = Target::Node(self.original.summary.names.place(place));
                let failover = Action::Failover { who, option: FailoverOption::Manual };
                run.act(|world, schedule| world.act_now(failover, schedule));
            }
        }
    }

    /// Runs to the end of the experiment. Returns the number of events by then, and the result if there is one.
    fn finish(&self, mut run: JudgedRun, limit: Limit<'_>) -> (u64, Option<Summary>) {
        let FinishedRun { summary: original, options, servers, .. } = self.original;
        let is_early = self.end_ns.is_some_and(|end_ns| end_ns <= self.period_ns());
        let mut is_running = limit.advance(&mut run, self.last_change_ns());
        // A fault that outlasts `until` keeps the clients going, and a harm in that time is not therefore its doing.
        if is_running && !is_early && original.impact.healed_ns.is_some() && !run.world().has_open_fault() {
            let until_ns = self.end_ns.unwrap_or(0).min(original.sim_ns).max(self.period_ns());
            is_running = limit.advance(&mut run, until_ns);
        }
        if !is_running || run.world().binaries().has_failed() {
            return (run.engine().handled(), None);
        }
        let summary = if is_early {
            run.judge_now();
            run.finish()
        } else {
            run_to_end(run, options.until_ns, limit.events, servers, limit.go_on)
        };
        (summary.events, Some(summary).filter(|it| it.events < limit.events))
    }
}
