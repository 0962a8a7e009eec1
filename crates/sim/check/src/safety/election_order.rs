//! S24: a replica lets a sibling with more data go first.
//!
//! A replica that schedules an election sends its offset to its siblings (EL-6), and a sibling that is behind postpones
//! its own election (EL-7). So a replica is judged only if it has read a packet from the sibling since, or if that message
//! must have reached it: the network was calm, and both processes ran without a stall. The delay is measured by the replica's
//! own clock. Redis does not promise that the better replica wins.

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Offset};

use crate::facts::own_role::master_of;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S24",
    name: "best replica first",
    kind: FindingKind::Safety,
    sentence: "If a replica has heard that another replica of its failed master has a higher replication \
        offset, it delays its election by at least one rank: 1 s, or less where the version scales the delay \
        with the node timeout.",
    rules: &["EL-6", "EL-7", "EL-10"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Replication),
        Observable::Event(EventKind::ElectionScheduled),
        Observable::Event(EventKind::ElectionStarted),
    ],
    events: &[
        EventKind::ElectionScheduled,
        EventKind::ElectionStarted,
        EventKind::ManualFailoverRequested,
        EventKind::Started,
        EventKind::Promoted,
        EventKind::Reconfigured,
    ],
    examines: Examines::Events(&[EventKind::ElectionStarted]),
    scope: Scope::AllMembers,
    effect: "a replica did not let a replica with more data go first",
    evidence: Evidence::Last(&[&[EventKind::ElectionStarted], &[EventKind::ElectionScheduled]]),
    section: "Waiting before acting",
    manual: MANUAL,
};

const MANUAL: &str = "\
A replica delays its election by at least 1 s if a sibling has announced a higher replication offset
([EL-6](../rules/10-election.md#EL-6), [EL-7](../rules/10-election.md#EL-7)). Valkey versions that scale this delay with the
node timeout may wait less. This is checked if the replica has read a packet from that sibling since the announcement,
or if no fault can have held the announcement up. A replica with a pending CLUSTER FAILOVER does not wait.";

/// The delay of one rank, in ms (EL-6).
const RANK_MS: i64 = 1000;
/// Versions that scale the delay of one rank use the node timeout divided by this number, doubled (DV-36).
const DELAYS_PER_TIMEOUT: i64 = 30;

/// An election that a replica has scheduled.
#[derive(Clone)]
struct Schedule {
    at_ns: u64,
    /// The time `at_ns` as the replica's clock shows it.
    local_ns: i64,
    master: NodeIx,
    offset: Offset,
    /// The siblings to which the replica has sent its offset.
    told: Vec<Place>,
}

/// The latest scheduled election of each replica.
#[derive(Clone, Default)]
pub(crate) struct ElectionOrder {
    schedules: LiteMap<Place, Schedule>,
}

impl Invariant for ElectionOrder {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        match record.event {
            Event::ElectionScheduled { offset, .. } => {
                self.schedules.remove(&place);
                Schedule::new(place, node, offset, scene).and_then(|it| self.schedules.insert(place, it));
            }
            Event::ElectionStarted { manual: false, .. } => {
                if let Some((sibling, text)) = self.overtaken_sibling(place, node, scene) {
                    let places = vec![place, sibling];
                    let case = "N asked for votes at offset # after only # ms, although N had announced the higher \
                 offset #.";
                    findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case));
                }
            }
            _ => _ = self.schedules.remove(&place),
        }
    }
}

impl ElectionOrder {
    /// A sibling that the replica at `place` should have waited for, and the text of the finding.
    fn overtaken_sibling(
        &self,
        place: Place,
        node: &dyn NodeView,
        scene: Scene<'_>,
    ) -> Option<(Place, String)> {
        let own = self.schedules.get(&place)?;
        // Servers truncate times to ms.
        let waited_ms = (scene.local_ns(place) - own.local_ns) / 1_000_000 + 1;
        if waited_ms >= rank_delay_ms(node) || is_asked_to_take_over(place, scene) {
            return None;
        }
        let offset = own.offset.max(node.announced_offset());
        self.schedules.iter().find_map(|(other, theirs)| {
            let sibling = scene.running(*other)?;
            let seen = node.peer(sibling.me())?;
            let is_rival = theirs.master == own.master
                && seen.master == Some(own.master)
                && !seen.flags.any(NodeFlags::NOFAILOVER);
            let is_ahead = theirs.offset.min(sibling.announced_offset()) > offset;
            let is_heard = || theirs.was_read(sibling.me(), place, scene) || theirs.has_reached(*other, place, scene);
            (is_rival && is_ahead && is_heard()).then(|| {
                let text = format!(
                    "{} asked for votes at offset {offset} after only {waited_ms} ms, although {} had announced \
                     the higher offset {}.",
                    scene.place_name(place),
                    scene.place_name(*other),
                    theirs.offset
                );
                (*other, text)
            })
        })
    }
}

impl Schedule {
    fn new(place: Place, node: &dyn NodeView, offset: Offset, scene: Scene<'_>) -> Option<Schedule> {
        let master = master_of(node)?;
        let linked_sibling = |peer: NodeIx| {
            let seen = node.peer(peer).filter(|seen| seen.master == Some(master) && seen.link)?;
            let (home, _) = scene.find_running(peer)?;
            (home != place && scene.world.has_address(home, seen.address)).then_some(home)
        };
        let told = node.table().into_iter().filter_map(linked_sibling).collect();
        Some(Schedule { at_ns: scene.now_ns, local_ns: scene.local_ns(place), master, offset, told })
    }

    /// Whether `receiver` has read a packet from `sender` since this schedule and before the present turn. Every packet has the
    /// offset, but while a PING is overdue it may be an old one.
    fn was_read(&self, sender: NodeIx, receiver: Place, scene: Scene<'_>) -> bool {
        let Some(view) = scene.running(receiver) else { return false };
        let ns = |unix_ms| scene.world.virtual_ns(receiver, unix_ms);
        let now_ns = scene.now_ns.cast_signed();
        let round_trip_ns = scene.facts.timing.round_trip_ns.cast_signed();
        let since_schedule = self.at_ns.cast_signed() - 1_000_000..now_ns - 1_000_000;
        view.data_received_ms(sender).is_some_and(|read| since_schedule.contains(&ns(read)))
            && view.ping_sent_ms(sender).is_none_or(|sent| now_ns - ns(sent) <= round_trip_ns)
    }

    /// Whether the offset that `sender` sent at this schedule must have been read at `receiver` by now.
    fn has_reached(&self, sender: Place, receiver: Place, scene: Scene<'_>) -> bool {
        let facts = scene.facts;
        // Each of the two processes may be blocked for up to a cron period without counting as stalled.
        let read_ns = self.at_ns + facts.timing.round_trip_ns + 2 * facts.timing.cron_ns;
        let ran =
            |place| facts.had_links(place, self.at_ns) && scene.world.stalled_until_ns(place) < self.at_ns;
        self.told.contains(&receiver)
            && read_ns <= scene.now_ns
            && (facts.is_calm(self.at_ns)
                || facts.disturbances.is_quiet() && facts.disturbances.retransmitted_ns() <= self.at_ns)
            && ran(sender)
            && ran(receiver)
    }
}

/// While a manual failover is pending, every election has no delay, even one because the master has failed (EL-6).
fn is_asked_to_take_over(place: Place, scene: Scene<'_>) -> bool {
    use EventKind::{ManualFailoverEnded, ManualFailoverRequested, ManualFailoverTimedOut, Started};
    let last = scene
        .last_of(place, &[ManualFailoverRequested, ManualFailoverEnded, ManualFailoverTimedOut, Started]);
    last.is_some_and(|it| it.event.kind() == ManualFailoverRequested)
}

fn rank_delay_ms(node: &dyn NodeView) -> i64 {
    match node.series().has(Change::DelaysFollowTimeout) {
        true => (node.settings().cluster_node_timeout / DELAYS_PER_TIMEOUT * 2).min(RANK_MS),
        false => RANK_MS,
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    /// Both replicas of node 0 schedule an election; returns the findings if node 3, at offset 100, starts first.
    fn start_first(sibling_offset: i64, waited_ms: u64, disturb: impl Fn(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 6);
        bench.advance(60 * SECOND);
        for (place, offset) in [(3, Offset(100)), (6, Offset(sibling_offset))] {
            bench.world.places[place as usize].node.offset = offset;
            bench.event(place, Event::ElectionScheduled { delay_ms: 0, rank: 0, offset });
        }
        disturb(&mut bench);
        bench.advance(waited_ms * MS);
        bench.event(3, Event::ElectionStarted { epoch: Epoch(4), manual: false });
        bench.broken("S24")
    }

    #[test]
    fn el_10_a_replica_waits_one_rank_for_a_sibling_with_more_data() {
        assert_eq!(start_first(101, 700, |_| ()), 1);
        assert_eq!(start_first(101, 1500, |_| ()), 0);
        assert_eq!(start_first(100, 700, |_| ()), 0);
    }

    #[test]
    fn el_6_only_its_own_pending_manual_failover_lets_a_replica_skip_the_delay() {
        let asked = |place: u32, has_timed_out: bool| {
            start_first(101, 700, |bench| {
                bench.event(place, Event::ManualFailoverRequested { kind: ManualFailoverKind::Default });
                if has_timed_out {
                    bench.event(place, Event::ManualFailoverTimedOut);
                }
                bench.event(3, Event::ElectionScheduled { delay_ms: 0, rank: 0, offset: Offset(100) });
                bench.world.places[3].node.data_received_ms = Some(60_001);
            })
        };
        assert_eq!([asked(3, false), asked(4, false), asked(3, true)], [0, 1, 1]);
    }

    #[test]
    fn el_7_neither_a_clock_step_nor_a_fault_elsewhere_hides_a_short_delay() {
        assert_eq!(start_first(101, 700, |bench| bench.event(3, Event::ClockJumped { by_ms: 1 })), 1);
        let read_despite_fault = |bench: &mut CheckBench| {
            bench.world_event(Event::FaultStarted { fault: 1 });
            bench.world.places[3].node.data_received_ms = Some(60_001);
        };
        assert_eq!(start_first(101, 700, read_despite_fault), 1);
    }

    #[test]
    fn el_7_an_offset_that_may_not_have_arrived_does_not_count() {
        assert_eq!(start_first(101, 100, |_| ()), 0);
        assert_eq!(start_first(101, 700, |bench| bench.world_event(Event::FaultStarted { fault: 1 })), 0);
    }
}
