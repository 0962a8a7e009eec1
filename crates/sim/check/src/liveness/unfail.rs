//! L5: FAIL is cleared from a node that responds again.
//!
//! There are two time limits: one for replicas and masters without slots, and a longer one for masters whose slots
//! were not taken over. The time starts again when a running node is marked FAIL. The places of a violation are the
//! node with the flag, and the marked one.

use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Record};
use rcsim_protocol::NodeFlags;

use crate::facts::Facts;
use crate::facts::failure_flags::{has_flag, wrong_flags};
use crate::invariant::once::Once;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L5",
    name: "FAIL is taken back",
    kind: FindingKind::Liveness,
    sentence: "The FAIL flag of a node that responds again is cleared in time: for a replica or a master \
        without slots within one heartbeat round + a round trip; for a master that kept its slots, within \
        2 node timeouts + one heartbeat round.",
    rules: &["FD-14"],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::Fail),
        Observable::Event(EventKind::FailReceived),
    ],
    events: &[EventKind::Fail, EventKind::FailReceived],
    examines: Examines::Events(&[EventKind::FailCleared]),
    scope: Scope::AllMembers,
    effect: "a FAIL flag was not cleared in time",
    evidence: Evidence::Last(&[
        &[EventKind::Fail, EventKind::FailReceived],
        &[EventKind::Started, EventKind::Resumed],
    ]),
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
When a failed node is reachable again, the others clear its FAIL flag. For a replica or a master without slots, the
limit is **one heartbeat round plus one round trip**. For a master that still has its slots, it is **two node timeouts
plus one heartbeat round**.

Only a PONG clears the flag, and gossip from nodes that have cleared theirs can postpone the PING. In that case L5 and
L2 get one more heartbeat round (`ping-put-off`), except in Valkey 9, which ignores such gossip
([DV-101](../rules/20-later-versions.md#DV-101)).";

#[derive(Clone, Default)]
pub(crate) struct Unfail {
    without_slots: Once,
    with_slots: Once,
    /// When a running node was last marked FAIL, in ns.
    marked_ns: u64,
}

impl Invariant for Unfail {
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
            once.close(start_ns);
            for (place, marked) in wrong_flags(with_slots, scene) {
                let name = scene.place_name(place);
                let marked_name = scene.place_name(marked);
                let text = format!("{name} still marks {marked_name} as FAIL although that node responds.");
                let case = "N still marks N as FAIL although that node responds.";
                let persists = move |scene: Scene<'_>| {
                    let node = scene.facts.identity(marked);
                    node.is_some_and(|node| has_flag(place, node, NodeFlags::FAIL, scene))
                };
                let violation = Violation::new(&DESCRIPTION, vec![place, marked], text).in_case(case);
                findings.report(scene, violation.overdue(start_ns, persists));
            }
        }
    }

    fn holds_already(&mut self, scene: Scene<'_>) -> bool {
        [false, true].into_iter().all(|with_slots| wrong_flags(with_slots, scene).is_empty())
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        let start_ns = self.start(facts);
        self.without_slots.is_open(start_ns) || self.with_slots.is_open(start_ns)
    }
}

impl Unfail {
    fn start(&self, facts: &Facts) -> u64 {
        facts.disturbances.limited_start(self.marked_ns, facts.timing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn fd_14_a_replica_is_pardoned_sooner_than_a_master_with_slots() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[1].node.flag(node(0), NodeFlags::FAIL);
        bench.world.places[1].node.flag(node(3), NodeFlags::FAIL);
        assert_eq!(bench.broken_after(12 * SECOND, "L5"), 0);
        assert_eq!(bench.broken_after(SECOND, "L5"), 1);
        assert_eq!(bench.broken_after(10 * SECOND, "L5"), 2);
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
