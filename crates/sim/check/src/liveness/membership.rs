//! L10: A knows B exactly if B knows A, and handshakes end.
//!
//! The first place of a violation is the node with the entry that should not be alone, or should have gone.

use std::collections::BTreeMap;

use rcsim_observe::reason::Arrival;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::Facts;
use crate::facts::failure_flags::SILENT;
use crate::facts::time_limits::CRON_NS;
use crate::invariant::once::{Once, settling};
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L10",
    name: "membership is symmetric",
    kind: FindingKind::Liveness,
    sentence: "If a node knows a connected node, that node knows it too, within one heartbeat round. A \
        handshake ends within the node timeout (at least 1 s) + a cron period. No node takes an ID for healthy if \
        another ID answers at its address.",
    rules: &["HS-1", "HS-6", "HS-7", "HS-8", "GS-11"],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Reason(EventKind::NodeAdded),
        Observable::Reason(EventKind::NodeRemoved),
        Observable::Event(EventKind::HandshakeCompleted),
    ],
    events: &[
        EventKind::NodeAdded,
        EventKind::HandshakeCompleted,
        EventKind::NodeRemoved,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
    ],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "the nodes did not agree on the members of the cluster in time",
    evidence: Evidence::Last(&[&[
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::HandshakeCompleted,
    ]]),
    section: "Agreement among the nodes",
    manual: MANUAL,
};

const MANUAL: &str = "\
Within **one heartbeat round**, node A knows node B if and only if B knows A. In the same time, nodes stop treating an
ID as healthy if a process with a new ID answers at its address. Since Valkey 8.1, a node that is known only one way
gets another MEET ([DV-9](../rules/20-later-versions.md#DV-9)), so such a pair gets five more [handshake
timeouts](../rules/04-handshake-and-cron.md#HS-8) and another round (`meet-is-repeated`). If no node that B knows can
introduce A, membership may stay one-sided after CLUSTER RESET (`reset`) or a change of address (`lost-address`).

Unfinished handshakes disappear within **the node timeout (but at least 1 s) plus one cron period**
([HS-8](../rules/04-handshake-and-cron.md#HS-8)). rcsim allows another 0.5 s for short blocking calls, and restarts this
limit after the process has stalled or loaded data.";

/// The detail of a violation in which the second node does not know the first.
pub(crate) struct OneSided;

#[derive(Clone, Default)]
pub(crate) struct Membership {
    once: Once,
    /// When the time of each handshake began, in ns, by place and temporary ID.
    handshakes: BTreeMap<(Place, NodeIx), u64>,
}

impl Invariant for Membership {
    fn observe(&mut self, record: &Record, _: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::NodeAdded { node, how: Arrival::Meet | Arrival::MetBy } => {
                self.handshakes.insert((place, node), record.at_ns);
            }
            Event::HandshakeCompleted { temporary: node, .. } | Event::NodeRemoved { node, .. } => {
                self.handshakes.remove(&(place, node));
            }
            // A handshake is not saved in nodes.conf (HS-6).
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                self.handshakes.retain(|(at, _), _| *at != place);
            }
            _ => (),
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let symmetry = self.once.due_ns(facts, settling(facts), facts.timing.heartbeats());
        let ends =
            self.handshakes.iter().filter_map(|((place, _), at_ns)| handshake_due_ns(*place, *at_ns, facts));
        ends.chain(symmetry).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.judge_handshakes(scene, findings);
        let start_ns = settling(scene.facts);
        let symmetry = self.once.due_ns(scene.facts, start_ns, scene.facts.timing.heartbeats());
        if symmetry.is_none_or(|due_ns| due_ns > scene.now_ns) {
            return;
        }
        self.once.close(start_ns);
        for (place, node) in scene.all_running() {
            for listed in node.table() {
                let Some(violation) = judge_entry(place, listed, scene) else { continue };
                let persists = move |scene: Scene<'_>| judge_entry(place, listed, scene).is_some();
                findings.report(scene, violation.overdue(start_ns, persists));
            }
        }
    }

    fn holds_already(&mut self, scene: Scene<'_>) -> bool {
        self.handshakes.is_empty()
            && scene.all_running().all(|(place, node)| {
                node.table().into_iter().all(|listed| judge_entry(place, listed, scene).is_none())
            })
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.once.is_open(settling(facts)) || !self.handshakes.is_empty()
    }
}

impl Membership {
    fn judge_handshakes(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.handshakes.retain(|&(place, node), since_ns| {
            *since_ns = scene.without_cron_until_ns(place).max(*since_ns);
            if handshake_due_ns(place, *since_ns, scene.facts).is_none_or(|due_ns| due_ns > scene.now_ns) {
                return true;
            }
            let name = scene.place_name(place);
            let text = format!("{name} has a handshake that has neither completed nor timed out.");
            let case = "N has a handshake that has neither completed nor timed out.";
            let persists =
                move |scene: Scene<'_>| scene.running(place).is_some_and(|it| it.peer(node).is_some());
            findings.report(
                scene,
                Violation::new(&DESCRIPTION, vec![place], text).in_case(case).overdue(*since_ns, persists),
            );
            false
        });
    }
}

/// `None` while the process is paused.
fn handshake_due_ns(place: Place, since_ns: u64, facts: &Facts) -> Option<u64> {
    // Blocking calls that are too short to count as a stall still delay the cron, and an AOF rewrite makes several.
    let limit_ns = facts.timing.handshake() + facts.timing.round_trip_ns + 5 * CRON_NS;
    (!facts.silent.contains_key(&place)).then(|| since_ns.max(facts.awake_since(place)) + limit_ns)
}

/// The violation if the node in this entry does not know the owner of the table, or if the entry looks healthy although a
/// process with another ID answers at its address (HS-7).
fn judge_entry(place: Place, listed: NodeIx, scene: Scene<'_>) -> Option<Violation> {
    let home = scene.world.place_of(listed).filter(|home| *home != place && scene.connected(place, *home))?;
    let node = scene.running(place)?;
    let there = scene.running(home)?;
    let violation =
        |(text, case): Clause| Violation::new(&DESCRIPTION, vec![place, home], text).in_case(case);
    let names = || (scene.place_name(place), scene.place_name(home));
    if there.me() == listed {
        let (name, other) = (there.peer(node.me()).is_none() && node.peer(listed).is_some()).then(names)?;
        return Some(
            violation((
                format!("{name} knows {other}, but that node does not know it."),
                "N knows N, but that node does not know it.",
            ))
            .with(OneSided),
        );
    }
    let seen =
        node.peer(listed).filter(|it| !it.flags.any(SILENT | NodeFlags::NOADDR | NodeFlags::HANDSHAKE))?;
    let (name, other) = scene.world.has_address(home, seen.address).then(names)?;
    let id = scene.world.id(listed).short();
    Some(violation((
        format!("{name} takes the node ID {id} for healthy, although {other} runs under another ID now."),
        "N takes the node ID N for healthy, although N runs under another ID now.",
    )))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    #[test]
    fn gs_11_mutual_membership_is_fine() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L10"));
        assert_eq!(bench.broken("L10"), 0);
    }

    #[test]
    fn hs_8_a_handshake_ends() {
        let mut bench = CheckBench::new(3, 0);
        bench.event(1, Event::NodeAdded { node: NodeIx(50), how: Arrival::MetBy });
        bench.event(1, Event::NodeAdded { node: NodeIx(51), how: Arrival::MetBy });
        bench.advance(5590 * MS);
        bench.event(1, Event::NodeRemoved { node: NodeIx(50), why: Departure::HandshakeTimeout });
        assert_eq!(bench.broken("L10"), 0);
        assert_eq!(bench.broken_after(20 * MS, "L10"), 1);
    }
}
