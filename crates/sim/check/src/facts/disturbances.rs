//! Records when the cluster was last disturbed by faults, and by its own decisions.
//!
//! Liveness is only required after all faults have ended. A fault is active from `fault-started` to `fault-ended` or
//! `healed`. Faults that kill or stop a process or make a clock jump leave a permanent state: they count as ended as
//! soon as their effect is reported, at the same instant. Commands of an administrator count as disturbances too,
//! as do stalls. A node that announces an address at which it cannot be reached counts as an active fault.
//! A node that loads its data after a start is a disturbance for as long as it loads, and so is a replica that loads
//! bulk, because it runs no cron for minutes. The runner leaves out the faults that do not concern the cluster, such
//! as the pause of a client.

use std::cell::Cell;
use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{
    Arrival, BindCause, CloseCause, Departure, EpochCause, OpenCause, ReconfigureCause,
};
use rcsim_observe::{Event, NodeView, Place, Process, Record, WorldView};

use super::time_limits::{SECOND_NS, TimeLimits};

/// A clock jump of at most one cron period starts no time limit again.
pub(crate) const TINY_JUMP_MS: u64 = 100;

/// Disturbances and quiet periods of a run.
#[derive(Clone, Default)]
pub(crate) struct Disturbances {
    open: BTreeSet<u32>,
    /// The most recent fault, and its start.
    latest: Option<(u32, u64)>,
    disturbed_ns: u64,
    /// The end of the last fault that had a duration.
    repaired_ns: u64,
    /// The start of the first fault whose effects on TCP had not ended when the next one began.
    troubled_since_ns: u64,
    /// The last arrival of a message that a fault has delayed.
    late_until_ns: u64,
    changed_ns: u64,
    /// When a node was last forgotten.
    forgotten_ns: Option<u64>,
    /// When a manual failover was last requested.
    handover_ns: Option<u64>,
    /// When each node was last promoted.
    promoted: LiteMap<Place, u64>,
    /// When the views of all nodes were last seen to be equal. Set by the checker that compares them.
    agreed_ns: Cell<Option<u64>>,
    /// A node that announces an address that does not lead to it.
    misaddressed: Option<Place>,
    /// The nodes that load their data after a start, and accept no bus connections meanwhile (BT-3).
    loading: BTreeSet<Place>,
}

impl Disturbances {
    pub(crate) fn observe(&mut self, record: &Record) {
        let at_ns = record.at_ns;
        self.observe_loading(record);
        self.observe_long_timer(record);
        match record.event {
            Event::FaultStarted { fault } => {
                if self.open.is_empty() && self.retransmitted_ns() < at_ns {
                    self.troubled_since_ns = at_ns;
                }
                self.open.insert(fault);
                self.latest = Some((fault, at_ns));
            }
            Event::FaultEnded { fault } => {
                if self.open.remove(&fault) {
                    self.repaired_ns = at_ns;
                }
            }
            Event::Healed => {
                self.repaired_ns = at_ns;
                self.open.clear();
            }
            Event::Crashed | Event::PoweredOff | Event::Paused => self.settle_latest(at_ns),
            Event::ClockJumped { by_ms } if by_ms.unsigned_abs() > TINY_JUMP_MS => self.settle_latest(at_ns),
            _ if is_disturbance(&record.event) => (),
            _ => return self.observe_decision(record),
        }
        self.disturbed_ns = at_ns.max(self.late_until_ns);
        self.observe_decision(record);
    }

    fn observe_loading(&mut self, record: &Record) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::LoadingStarted { .. } => _ = self.loading.insert(place),
            Event::DataLoaded { .. } | Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                self.loading.remove(&place);
            }
            _ => (),
        }
    }

    fn observe_long_timer(&mut self, record: &Record) {
        match record.event {
            Event::NodeRemoved { why: Departure::Forget, .. } => self.forgotten_ns = Some(record.at_ns),
            Event::ManualFailoverRequested { .. } => self.handover_ns = Some(record.at_ns),
            _ => (),
        }
    }

    fn observe_decision(&mut self, record: &Record) {
        match record.event {
            Event::Promoted { .. } => _ = record.place.map(|at| self.promoted.insert(at, record.at_ns)),
            Event::Reconfigured { .. }
            | Event::ConfigEpochChanged { .. }
            | Event::NodeAdded { .. }
            | Event::HandshakeCompleted { .. } => (),
            _ => return,
        }
        self.changed_ns = record.at_ns;
    }

    fn settle_latest(&mut self, at_ns: u64) {
        if let Some((fault, _)) = self.latest.filter(|(_, began_ns)| *began_ns == at_ns) {
            self.open.remove(&fault);
        }
    }

    /// Notes a disturbance that has no event: a changed setting, or the end of a stall.
    pub(crate) fn note_disturbance(&mut self, at_ns: u64) {
        self.disturbed_ns = self.disturbed_ns.max(at_ns);
    }

    /// Starts the time limits again if a node still loads its data. Unlike an active fault, this keeps the deadlines, so
    /// that the run continues until the recovery has been judged.
    pub(crate) fn note_unfinished_loads(&mut self, world: &dyn WorldView) {
        if self.loading_node(world).is_some() {
            self.note_disturbance(world.now_ns());
        }
    }

    fn loading_node(&self, world: &dyn WorldView) -> Option<Place> {
        let replicas = (0..if world.has_bulk() { world.place_count() } else { 0 }).map(Place);
        self.loading.iter().copied().chain(replicas).find(|place| {
            world.process(*place) == Process::Running && world.node(*place).is_some_and(NodeView::is_loading)
        })
    }

    /// Notes that messages which a fault has delayed arrive until this time.
    pub(crate) fn note_late_messages(&mut self, until_ns: u64) {
        self.late_until_ns = self.late_until_ns.max(until_ns);
        self.note_disturbance(until_ns);
    }

    /// Notes a node that announces an address that does not lead to it, or that there is none.
    pub(crate) fn set_misaddressed(&mut self, place: Option<Place>, at_ns: u64) {
        if std::mem::replace(&mut self.misaddressed, place).is_some() && place.is_none() {
            self.repaired_ns = at_ns;
            self.note_disturbance(at_ns);
        }
    }

    /// Why the time limits do not run, as a clause for users; `None` if they do.
    pub(crate) fn obstacle(&self, world: &dyn WorldView) -> Option<String> {
        if !self.open.is_empty() {
            return Some("a fault or a program was still active at the end".to_owned());
        }
        let misaddressed =
            self.misaddressed.map(|place| (place, "announced an address that does not lead to it"));
        let loading = || Some((self.loading_node(world)?, "was still loading its data at the end"));
        let blocked = || Some((blocked_node(world)?, "was still blocked at the end, and answered nothing"));
        let (place, what) = misaddressed.or_else(loading).or_else(blocked)?;
        Some(format!("{} {what}", world.place_name(place)))
    }

    /// Whether no fault is active.
    pub(crate) fn is_quiet(&self) -> bool {
        self.open.is_empty() && self.misaddressed.is_none()
    }

    /// The end of the last fault that had a duration, in ns.
    pub(crate) fn repaired_ns(&self) -> u64 {
        self.repaired_ns.max(self.late_until_ns)
    }

    /// When TCP has sent again all that the last faults have held up, in ns. Its retransmission intervals double, so this
    /// takes no longer than twice the faults, plus the first interval of a new connection.
    pub(crate) fn retransmitted_ns(&self) -> u64 {
        let repaired_ns = self.repaired_ns();
        repaired_ns + 2 * repaired_ns.saturating_sub(self.troubled_since_ns) + SECOND_NS
    }

    /// The start of the faults that can still hold up messages at `now_ns`; `now_ns` if there are none.
    pub(crate) fn troubled_since_ns(&self, now_ns: u64) -> u64 {
        let is_troubled =
            !self.open.is_empty() || self.repaired_ns() > 0 && now_ns <= self.retransmitted_ns();
        if is_troubled { self.troubled_since_ns } else { now_ns }
    }

    /// The last disturbance from outside, in ns.
    pub(crate) fn disturbed_ns(&self) -> u64 {
        self.disturbed_ns
    }

    /// Since when the cluster only has to propagate its decisions: the last disturbance, or the last change of a
    /// role, an epoch or the membership. The waiting time is limited, in case the cluster never settles.
    pub(crate) fn settling_since(&self, timing: TimeLimits) -> u64 {
        self.limited_start(self.changed_ns, timing)
    }

    /// The last disturbance, or change of a role, an epoch or the membership; `None` during a disturbance.
    pub(crate) fn unchanged_since_ns(&self) -> Option<u64> {
        self.is_quiet().then(|| self.changed_ns.max(self.disturbed_ns))
    }

    /// When the last of the timers ends that do not depend on the node timeout, in ns: the ban of a forgotten node, and the
    /// pause of a master that hands over.
    pub(crate) fn long_timers_end_ns(&self, timing: TimeLimits) -> u64 {
        let ban_end_ns = self.forgotten_ns.map_or(0, |at_ns| at_ns + timing.ban_ns);
        ban_end_ns.max(self.handover_ns.map_or(0, |at_ns| at_ns + 2 * timing.manual_failover_ns))
    }

    /// The later of the last disturbance and `at_ns`, limited so that a cluster that never settles is still judged.
    pub(crate) fn limited_start(&self, at_ns: u64, timing: TimeLimits) -> u64 {
        let patience_ns = timing.failover(1, 1) + 2 * timing.heartbeats();
        at_ns.max(self.disturbed_ns).min(self.disturbed_ns + patience_ns)
    }

    /// The number of promoted nodes since all views were last equal.
    pub(crate) fn new_owners(&self) -> u64 {
        let agreed_ns = self.agreed_ns.get();
        self.promoted.values().filter(|at| agreed_ns.is_none_or(|agreed| **at > agreed)).count() as u64
    }

    /// Notes that all views are equal at this time.
    pub(crate) fn views_agree(&self, at_ns: u64) {
        self.agreed_ns.set(Some(at_ns));
    }
}

/// Disturbances that are not faults themselves: processes that start and end, and commands of an administrator.
fn is_disturbance(event: &Event) -> bool {
    match event {
        Event::Started { .. } | Event::Resumed | Event::Exited { .. } => true,
        // A node accepts no bus connections before it has loaded its data (BT-3).
        Event::DataLoaded { .. } => true,
        Event::ManualFailoverRequested { .. } | Event::IdentityChanged { .. } => true,
        Event::SlotsMoved { cause, .. } => matches!(cause, BindCause::Command | BindCause::Migration),
        Event::SlotOpened { cause, .. } => *cause == OpenCause::Command,
        Event::SlotClosed { cause, .. } => {
            !matches!(cause, CloseCause::Demoted | CloseCause::Forgotten | CloseCause::Elsewhere)
        }
        Event::NodeAdded { how, .. } => *how == Arrival::Meet,
        Event::NodeRemoved { why, .. } => matches!(why, Departure::Forget | Departure::Reset),
        Event::Reconfigured { cause, .. } => *cause == ReconfigureCause::Command,
        Event::ConfigEpochChanged { cause, .. } => {
            matches!(cause, EpochCause::Command | EpochCause::Bump | EpochCause::Reset)
        }
        _ => false,
    }
}

fn blocked_node(world: &dyn WorldView) -> Option<Place> {
    let now_ns = world.now_ns();
    (0..world.place_count()).map(Place).find(|&place| now_ns > 0 && world.stalled_until_ns(place) == now_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(disturbances: &mut Disturbances, at_ns: u64, event: Event) {
        disturbances.observe(&Record { at_ns, place: Some(Place(0)), event });
    }

    #[test]
    fn a_partition_is_open_until_it_is_healed() {
        let mut disturbances = Disturbances::default();
        at(&mut disturbances, 5, Event::FaultStarted { fault: 0 });
        assert!(!disturbances.is_quiet());
        at(&mut disturbances, 9, Event::Healed);
        assert!(disturbances.is_quiet());
        assert_eq!(disturbances.disturbed_ns(), 9);
    }

    #[test]
    fn a_crash_leaves_a_quiet_world() {
        let mut disturbances = Disturbances::default();
        at(&mut disturbances, 3, Event::FaultStarted { fault: 0 });
        at(&mut disturbances, 5, Event::FaultStarted { fault: 1 });
        at(&mut disturbances, 5, Event::Crashed);
        at(&mut disturbances, 6, Event::FaultEnded { fault: 0 });
        assert!(disturbances.is_quiet());
    }
}
