//! L5: FAIL is cleared from a node that responds again.
//!
//! There are two time limits: one for replicas and masters without slots, and a longer one for masters whose slots
//! were not taken over. The time starts again when a running node is marked FAIL.

use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, PeerView, Place, Record};
use rcsim_protocol::{Change, NodeFlags};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::groups;
use crate::invariant::Invariant;
use crate::known;
use crate::liveness::once::Once;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L5",
    name: "FAIL is taken back",
    kind: FindingKind::Liveness,
    sentence: "The FAIL flag of a node that responds again is cleared in time: for a replica or a master \
        without slots within one heartbeat round + a round trip; for a master that kept its slots, within \
        2 node timeouts + one heartbeat round. A node whose PING gossip may have put off gets a second round.",
    rules: &["FD-14"],
    weaknesses: &[known::PING_NOT_REPEATED, known::CLOCK_JUMP],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::Fail),
        Observable::Event(EventKind::FailReceived),
    ],
    events: &[EventKind::Fail, EventKind::FailReceived],
};

/// FAIL flags that must be cleared.
#[derive(Clone, Default)]
pub(crate) struct Unfail {
    without_slots: Once,
    with_slots: Once,
    /// When a running node was last marked FAIL, in ns.
    marked_ns: u64,
}

impl Invariant for Unfail {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        if let Event::Fail { subject, .. } | Event::FailReceived { subject, .. } = record.event
            && scene.find_running(subject).is_some()
        {
            self.marked_ns = record.at_ns;
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let stages = [(self.without_slots, false), (self.with_slots, true)];
        let due =
            |(once, slots): (Once, bool)| once.due_ns(facts, self.start(facts), facts.timing.pardon(slots));
        stages.into_iter().filter_map(due).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let start_ns = self.start(scene.facts);
        for (once, with_slots) in [(&mut self.without_slots, false), (&mut self.with_slots, true)] {
            let due_ns = once.due_ns(scene.facts, start_ns, scene.facts.timing.pardon(with_slots));
            if due_ns.is_none_or(|due_ns| due_ns > scene.now_ns) {
                continue;
            }
            if once.close_or_extend(start_ns, scene.now_ns, wait_for_ping_ns(with_slots, scene)) {
                for (place, marked) in wrong_flags(with_slots, scene) {
                    report(place, marked, scene, findings);
                }
            }
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        let start_ns = self.start(facts);
        self.without_slots.is_open(start_ns) || self.with_slots.is_open(start_ns)
    }
}

impl Unfail {
    fn start(&self, facts: &Facts) -> u64 {
        facts.disturbances.in_patience(self.marked_ns, facts.timing)
    }
}

/// The FAIL flags on running nodes, with or without slots in the view that has the flag: each viewer and marked node.
fn wrong_flags(with_slots: bool, scene: Scene<'_>) -> Vec<(Place, Place)> {
    let wrong = |seen: &PeerView| {
        let serves = seen.flags.any(NodeFlags::MASTER) && !seen.slots.is_empty();
        seen.flags.any(NodeFlags::FAIL) && serves == with_slots
    };
    let mut flags = Vec::new();
    for group in groups(scene) {
        for (place, view) in &group.members {
            let marked = group.members.iter().filter(|(other, node)| {
                other != place
                    && scene.connected(*place, *other)
                    && view.peer(node.me()).is_some_and(|seen| wrong(&seen))
            });
            flags.extend(marked.map(|(other, _)| (*place, *other)));
        }
    }
    flags
}

/// Another heartbeat round, in ns, if gossip may have kept a node with a wrong FAIL flag from pinging the marked node. Only a PONG
/// clears the flag, and the gossip of nodes that have cleared theirs can put the PING off for any time (GS-9, DV-101).
pub(super) fn wait_for_ping_ns(with_slots: bool, scene: Scene<'_>) -> Option<u64> {
    let is_put_off = |(place, marked): (Place, Place)| {
        let Some((view, subject)) = scene.running(place).zip(scene.facts.identity(marked)) else {
            return false;
        };
        let recent_ns = scene.now_ns.saturating_sub(scene.facts.timing.round_trip_ns).cast_signed();
        let is_overdue = view
            .ping_sent_ms(subject)
            .is_some_and(|sent_ms| scene.world.virtual_ns(place, sent_ms) < recent_ns);
        let has_cleared = |(other, node): (Place, &dyn NodeView)| {
            other != marked && node.peer(subject).is_some_and(|seen| !seen.flags.any(NodeFlags::FAIL))
        };
        !view.version().has(Change::SilentNodesNeedOwnPong)
            && !is_overdue
            && scene.all_running().any(has_cleared)
    };
    wrong_flags(with_slots, scene).into_iter().any(is_put_off).then(|| scene.facts.timing.heartbeats())
}

fn report(place: Place, marked: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
    let text = format!(
        "{place} still marks {marked} as FAIL although that node responds.",
        marked = scene.place_name(marked),
        place = scene.place_name(place)
    );
    let window_ns = scene.facts.timing.pardon(true);
    let jumped = scene.facts.disturbances.jumped(&[place, marked], scene.now_ns, window_ns);
    let known_as = lost_ping(place, marked, scene).or(jumped.then_some(known::CLOCK_JUMP));
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place, marked], text).known_as(known_as));
}

/// The weakness by which a node still waits for the PONG to a PING from the time when a fault dropped messages, or
/// from before its own stall or the peer's power loss. It sends no other PING meanwhile (CR-5, CR-6.3).
pub(super) fn lost_ping(place: Place, peer: Place, scene: Scene<'_>) -> Option<&'static str> {
    let world = scene.world;
    let sent_ms = scene.running(place)?.ping_sent_ms(scene.running(peer)?.me())?;
    let sent_ns = world.virtual_ns(place, sent_ms);
    let is_half_open =
        scene.facts.powered_off_ns.get(&peer).is_some_and(|off_ns| sent_ns <= off_ns.cast_signed());
    let is_old = sent_ns <= scene.facts.disturbances.mended_ns().cast_signed();
    let was_dropped = world.has_dropped_messages(place, peer) || world.has_dropped_messages(peer, place);
    // A node that did not run has not replaced the link, so the PING waits for the next retransmission.
    let was_stalled = world.stalled_until_ns(place).max(scene.facts.awake_since(place)).cast_signed()
        > sent_ns
        && scene.now_ns <= scene.facts.disturbances.retransmitted_ns();
    (is_old && (was_dropped || was_stalled) || is_half_open).then_some(known::PING_NOT_REPEATED)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, SECOND, node};

    #[test]
    fn fd_14_a_replica_is_pardoned_sooner_than_a_master_with_slots() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[1].node.flag(node(0), NodeFlags::FAIL);
        bench.world.places[1].node.flag(node(3), NodeFlags::FAIL);
        bench.advance(25 * SECOND);
        assert_eq!(bench.broken("L5"), 0, "the gossip of the others may have put the PING off");
        bench.advance(SECOND);
        assert_eq!(bench.broken("L5"), 1);
        bench.advance(10 * SECOND);
        assert_eq!(bench.broken("L5"), 2);
    }

    #[test]
    fn fd_14_there_is_no_second_round_if_no_node_has_cleared_the_flag() {
        let mut bench = CheckBench::new(3, 3);
        for place in [0, 1, 2, 4, 5] {
            bench.world.places[place].node.flag(node(3), NodeFlags::FAIL);
        }
        bench.advance(13 * SECOND);
        assert_eq!(bench.broken("L5"), 5);
    }

    #[test]
    fn fd_14_a_dead_node_stays_marked() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(3);
        bench.world.everywhere(|view| view.flag(node(3), NodeFlags::FAIL));
        bench.advance(100 * SECOND);
        assert!(!bench.unjudged("L5"));
        assert_eq!(bench.broken("L5"), 0);
    }
}
