//! Tries repairs on forks of a run that ends with a broken cluster, so that a report advises only what has worked.
//!
//! A fork has no clients and no timeline of its own, so all that it loses is the price of the repair. A repair works if
//! every slot then takes writes for a whole node timeout, no slot is open, and every surviving write can be read. If
//! the loss cannot be measured, only waiting is tried.

mod steps;

use rcsim_observe::impact::{Impact, KeyCount, Repair};
use rcsim_observe::{Place, Process, Summary, WorldView};
use rcsim_protocol::SharedSort;

use crate::impact::open_slots;
use crate::judged_run::JudgedRun;
use steps::StepKind::{self, Fix, Restart, RestartReplicas, Takeover};

/// The shorter ones first. The first one only waits.
const PLANS: [&[StepKind]; 10] = [
    &[],
    &[Takeover],
    &[Restart],
    &[Fix],
    &[Takeover, Restart],
    &[RestartReplicas, Takeover],
    &[Takeover, Fix],
    &[Restart, Fix],
    &[RestartReplicas, Takeover, Restart],
    &[Takeover, Restart, Fix],
];

const SECOND_NS: u64 = 1_000_000_000;
/// The time between two looks at a fork, in ns.
const LOOK_NS: u64 = SECOND_NS / 4;
/// The time for a full sync, which by default begins after 5 s; in ns.
const SYNC_NS: u64 = 10 * SECOND_NS;
/// The most events in a trial, which bounds the cost for a large cluster.
pub(crate) const EVENT_BUDGET: u64 = 3_000_000;
/// The most nodes, and the most pairs of a live and a dead node, for which repairs are tried.
const MOST_NODES: usize = 1_000;
const MOST_DIALS: usize = 5_000;

/// Whether the cluster is small enough for trials. Its forks triple the memory, and the event budget does not bound the
/// time for dials to dead nodes, which come in bursts.
pub(crate) fn is_affordable(run: &JudgedRun) -> bool {
    let view = run.world().at(run.now_ns());
    let nodes = view.place_count() as usize;
    let dead = (0..view.place_count()).filter(|place| view.process(Place(*place)) == Process::Down).count();
    nodes <= MOST_NODES && dead * (nodes - dead) <= MOST_DIALS
}

/// Whether the cluster has slots that take no writes, or that are open although no program moves them.
pub(crate) fn is_broken(run: &JudgedRun) -> bool {
    let view = run.world().at(run.now_ns());
    run.has_served()
        && (!run.unwritable_slots().is_empty() || !(run.runs_program() || open_slots(&view).is_empty()))
}

/// The repairs that work, the least loss first. `run` is at its end, and `before` is its summary. `fork` returns a further
/// copy of it.
pub(crate) fn find(
    run: &JudgedRun,
    before: &Summary,
    fork: &dyn Fn() -> Option<JudgedRun>,
    go_on: &dyn Fn() -> bool,
) -> Vec<Repair> {
    let impact = &before.impact;
    // A few keys from the timeline say nothing about the other shards.
    let has_bulk = run.world().scenario().data.is_some();
    let sees_losses = knows_lost_writes(impact) || (has_bulk && !impact.has_client_writes);
    let loss_of = |repair: &Repair| {
        let writes = repair.lost_writes.or((sees_losses && !impact.has_client_writes).then_some(0))?;
        Some((repair.lost_data.keys, writes))
    };
    let mut repairs: Vec<Repair> = Vec::new();
    let mut is_complete = true;
    for plan in PLANS.into_iter().filter(|plan| plan.is_empty() || sees_losses) {
        // More steps are only worth a smaller loss.
        let shorter = repairs.iter().filter(|repair| repair.steps.len() < plan.len());
        let to_beat = shorter.filter_map(loss_of).min().unwrap_or((u64::MAX, 0));
        if to_beat == (0, 0) || plan.first().is_some_and(|kind| kind.step_for(run).is_none()) || !go_on() {
            continue;
        }
        let mut trial = fork().map(|fork| RepairAttempt::new(fork, go_on));
        let repair = trial.as_mut().and_then(|trial| trial.carry_out(plan, before));
        is_complete &= trial.is_some_and(|trial| trial.can_continue());
        repairs
            .extend(repair.filter(|repair| loss_of(repair).map_or(plan.is_empty(), |loss| loss < to_beat)));
    }
    // A plan whose trial was cut short might have lost less.
    repairs.retain(|repair| is_complete || loss_of(repair) == Some((0, 0)));
    repairs.shared_sort_by_key(loss_of);
    repairs
}

fn knows_lost_writes(impact: &Impact) -> bool {
    impact.has_client_writes && impact.why_losses_are_unknown.is_none()
}

/// One plan on one fork.
struct RepairAttempt<'a> {
    run: JudgedRun,
    node_timeout_ns: u64,
    last_event: u64,
    go_on: &'a dyn Fn() -> bool,
}

impl<'a> RepairAttempt<'a> {
    fn new(mut run: JudgedRun, go_on: &'a dyn Fn() -> bool) -> RepairAttempt<'a> {
        run.hand_to_operator();
        let view = run.world().at(run.now_ns());
        let events = run.engine().handled();
        let nodes = (0..view.place_count()).filter_map(|place| view.node(Place(place)));
        let timeouts_ms = nodes.map(|node| node.settings().cluster_node_timeout);
        RepairAttempt {
            node_timeout_ns: timeouts_ms
                .max()
                .map_or(SYNC_NS, |ms| ms.unsigned_abs().saturating_mul(1_000_000)),
            last_event: events + EVENT_BUDGET,
            run,
            go_on,
        }
    }

    /// `None` if a step has nothing to act on, or if the cluster does not recover.
    fn carry_out(&mut self, plan: &[StepKind], before: &Summary) -> Option<Repair> {
        let began_ns = self.run.now_ns();
        let mut steps = Vec::new();
        for kind in plan {
            if !steps.is_empty() {
                self.advance(SYNC_NS)?;
                while self.is_loading_bulk() {
                    self.advance(SYNC_NS)?;
                }
            }
            let step = kind.step_for(&self.run)?;
            for action in steps::actions_of(&step, &self.run) {
                self.run.act(|world, schedule| world.act_now(action, schedule));
            }
            steps.push((self.run.now_ns(), step));
        }
        let took_ns = self.await_recovery()? - began_ns;
        let after = self.run.finish();
        let impact = &after.impact;
        let lost_writes = (knows_lost_writes(&before.impact) && knows_lost_writes(impact))
            .then(|| after.clients.lost_acknowledged.saturating_sub(before.clients.lost_acknowledged));
        let all = impact.lost_data();
        let earlier = before.impact.lost_data();
        let lost_data =
            KeyCount::new(all.keys.saturating_sub(earlier.keys), all.bytes.saturating_sub(earlier.bytes));
        let has_worked = !impact.is_still_without_writes() && after.ending.unreachable.is_empty();
        has_worked.then_some(Repair { steps, took_ns, lost_writes, lost_data })
    }

    /// Returns the time since which the cluster has been whole.
    fn await_recovery(&mut self) -> Option<u64> {
        // Enough to detect a failure, and to repeat a lost election after four node timeouts.
        let patience_ns = self.node_timeout_ns.saturating_mul(6).saturating_add(2 * SYNC_NS);
        let mut last_ns = self.run.now_ns().saturating_add(patience_ns);
        let mut whole_since_ns = None;
        loop {
            self.advance(LOOK_NS)?;
            let now_ns = self.run.now_ns();
            if !self.run.unwritable_slots().is_empty() || !open_slots(&self.run.world().at(now_ns)).is_empty()
            {
                whole_since_ns = None;
                // Data of real size load for minutes. Giving up would leave only the repairs that lose them.
                if self.is_loading_bulk() {
                    last_ns = now_ns.saturating_add(patience_ns);
                } else if now_ns > last_ns {
                    return None;
                }
            } else if now_ns - *whole_since_ns.get_or_insert(now_ns) >= self.node_timeout_ns.max(SYNC_NS) {
                return whole_since_ns;
            }
        }
    }

    fn is_loading_bulk(&self) -> bool {
        let view = self.run.world().at(self.run.now_ns());
        let mut nodes = (0..view.place_count()).filter_map(|place| view.node(Place(place)));
        view.has_bulk() && nodes.any(|node| node.is_loading() && !node.is_in_full_sync())
    }

    fn advance(&mut self, by_ns: u64) -> Option<()> {
        let until_ns = self.run.now_ns() + by_ns;
        let last_event = self.last_event;
        self.run.advance(until_ns, &mut (), &mut |run| run.engine().handled() >= last_event);
        self.can_continue().then_some(())
    }

    fn can_continue(&self) -> bool {
        self.run.engine().handled() < self.last_event
            && (self.go_on)()
            && !self.run.world().binaries().has_failed()
    }
}
