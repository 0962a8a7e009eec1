//! S16: only members can add a node to the cluster.
//!
//! Nodes that are connected by a chain of MEETs form one group. Gossip may only add nodes of the same group, and no
//! node that was forgotten here and is still banned. Node ids are tracked, not processes: after a reset a node is
//! alone. Valkey trusts the gossip in a MEET before the handshake is complete (HS-5), so there the MEET itself joins the
//! two groups. Not observed: which node sent the gossip.

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::reason::{Arrival, Departure};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, PeerView, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S16",
    name: "membership closure",
    kind: FindingKind::Safety,
    sentence: "A node learns of another node only through MEET, or through gossip about a member of the \
        same cluster. Gossip does not add a forgotten node during its ban (60 s by default). Only one \
        process runs under each node ID.",
    rules: &["GS-11", "GS-14", "CM-19", "HS-4", "DV-3"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Reason(EventKind::NodeAdded),
        Observable::Reason(EventKind::NodeRemoved),
        Observable::Event(EventKind::HandshakeCompleted),
    ],
    events: &[
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::HandshakeCompleted,
        EventKind::Started,
        EventKind::IdentityChanged,
    ],
    examines: Examines::Events(&[EventKind::NodeAdded, EventKind::Started]),
    scope: Scope::AllMembers,
    effect: "a node was added that should have stayed outside",
    evidence: Evidence::Moment(&[EventKind::NodeAdded, EventKind::Started]),
    section: "Restarts and membership",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node learns of a new member only through an administrator's CLUSTER MEET, or through gossip from a member that it
trusts. A Valkey node trusts the sender of a MEET even before their handshake is complete. After CLUSTER FORGET, gossip
does not add the node again until its ban ends, by the clock of the node that ran the command. The ban does not stop a
real Valkey replica from adding a node that an open slot in its master's snapshot names
([DV-104](../rules/20-later-versions.md#DV-104)); rcsim accepts such an entry if it has no role yet. Each node ID belongs
to at most one running process, although Redis does not enforce that ([W-HS-05](known-weaknesses.md#W-HS-05)).";

/// How long a forgotten node is banned (GS-14), in ms by the clock of the node that forgot it.
const BAN_MS: i64 = 60_000;

#[derive(Clone, Default)]
pub(crate) struct Closure {
    /// For each node, the next one towards the root of its group (union-find).
    parents: LiteMap<NodeIx, NodeIx>,
    /// For a place and a forgotten node, the end of the ban.
    bans: BTreeMap<(Place, NodeIx), BanEnd>,
    /// The nodes that got CLUSTER MEET, with their places.
    meeting: BTreeSet<(Place, NodeIx)>,
}

/// When a ban ends, by the clock of the node that keeps it (CK-1).
#[derive(Clone, Copy)]
enum BanEnd {
    /// A minute after FORGET, in ms since the start of the run.
    Fixed(i64),
    /// As the node noted it, in Unix seconds. Later versions take the length from a setting, or from the ping that
    /// brought the rest of another node's ban (DV-3), which no event shows.
    Noted(i64),
}

impl BanEnd {
    fn of_new_ban(place: Place, node: NodeIx, scene: Scene<'_>) -> BanEnd {
        noted_end_s(place, node, scene).map_or(BanEnd::Fixed(local_ms(place, scene) + BAN_MS), BanEnd::Noted)
    }

    fn is_ahead(self, place: Place, node: NodeIx, scene: Scene<'_>) -> bool {
        match self {
            BanEnd::Fixed(end_ms) => local_ms(place, scene) < end_ms,
            // CLUSTER RESET lifts it earlier (DV-46).
            BanEnd::Noted(end_s) => {
                noted_end_s(place, node, scene) == Some(end_s)
                    && scene.now_ns.cast_signed() < scene.world.virtual_ns(place, end_s.saturating_mul(1000))
            }
        }
    }
}

fn noted_end_s(place: Place, node: NodeIx, scene: Scene<'_>) -> Option<i64> {
    let view = scene.world.node(place).filter(|view| view.series().has(Change::ForgetSpreads))?;
    view.ban_end_s(scene.world.id(node))
}

impl Invariant for Closure {
    fn begin(&mut self, scene: Scene<'_>) {
        scene.facts.places().for_each(|place| self.read_table(place, scene));
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let has = |change| scene.world.node(place).is_some_and(|view| view.series().has(change));
        match record.event {
            Event::NodeRemoved { node, why: Departure::Forget } => {
                self.bans.insert((place, node), BanEnd::of_new_ban(place, node, scene));
            }
            // The next ping may bring the same ban again, but its gossip is read first (DV-46, DV-3).
            Event::NodeRemoved { why: Departure::Reset, .. } if has(Change::ResetLiftsBans) => {
                self.bans.retain(|(at, _), _| *at != place);
            }
            Event::NodeAdded { node, how: Arrival::Gossip } => {
                self.judge_gossip(place, node, scene, findings)
            }
            Event::NodeAdded { how: Arrival::Meet, .. } => {
                self.meeting.extend(scene.facts.identity(place).map(|me| (place, me)));
            }
            Event::NodeAdded { node, how: Arrival::MetBy } if has(Change::StrangerIsBound) => {
                self.join_sender(place, node, scene);
            }
            Event::HandshakeCompleted { node, .. } => {
                if let Some(me) = scene.facts.identity(place) {
                    self.join(me, node);
                }
            }
            Event::Started { .. } => {
                // The list of banned nodes is only in memory (BT-10).
                self.bans.retain(|(at, _), _| *at != place);
                // A server binary may start only after the run has begun.
                self.read_table(place, scene);
                judge_identity(place, scene, findings);
            }
            Event::IdentityChanged { .. } => judge_identity(place, scene, findings),
            _ => (),
        }
    }
}

impl Closure {
    fn read_table(&mut self, place: Place, scene: Scene<'_>) {
        let Some(node) = scene.world.node(place) else { return };
        node.table().into_iter().for_each(|known| self.join(node.me(), known));
    }

    fn root(&self, node: NodeIx) -> NodeIx {
        let mut root = node;
        while let Some(next) = self.parents.get(&root).filter(|next| **next != root) {
            root = *next;
        }
        root
    }

    fn join(&mut self, one: NodeIx, other: NodeIx) {
        let one = self.root(one);
        let other = self.root(other);
        self.parents.insert(one.max(other), one.min(other));
    }

    /// Joins the group of the node whose MEET has begun a handshake. If its address no longer tells which node that was,
    /// it may be any that got CLUSTER MEET.
    fn join_sender(&mut self, place: Place, handshake: NodeIx, scene: Scene<'_>) {
        let Some(view) = scene.world.node(place) else { return };
        let address = view.peer(handshake).map(|seen| seen.address);
        let home = scene.facts.places().find(|at| address.is_some_and(|it| scene.world.has_address(*at, it)));
        let meeting = self.meeting.iter().filter(|(at, _)| home.is_none_or(|home| home == *at));
        let senders: Vec<NodeIx> = meeting.map(|(_, node)| *node).collect();
        for sender in senders.into_iter().chain(home.and_then(|home| scene.facts.identity(home))) {
            self.join(view.me(), sender);
        }
    }

    fn judge_gossip(&self, place: Place, node: NodeIx, scene: Scene<'_>, findings: &mut dyn Findings) {
        let name = scene.name(node);
        let banned = self.bans.get(&(place, node)).is_some_and(|end| end.is_ahead(place, node, scene))
            && !came_with_snapshot(place, node, scene);
        let stranger = scene.facts.identity(place).is_some_and(|me| self.root(me) != self.root(node));
        let (objection, case) = match (banned, stranger) {
            (true, _) => (
                format!("added {name}, although CLUSTER FORGET still bans that node"),
                "N added N, although CLUSTER FORGET still bans that node.",
            ),
            (_, true) => (
                format!("heard of {name} and added it, although no member of its cluster ever met it"),
                "N heard of N and added it, although no member of its cluster ever met it.",
            ),
            _ => return,
        };
        let text = format!("{} {objection}.", scene.place_name(place));
        let places = scene.places_of([node]).into_iter().chain([place]).collect();
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case));
    }
}

/// Whether a replica made this entry for an open slot in its master's snapshot, which ignores bans (DV-104). A server
/// binary shows that like gossip, but gossip would have given the entry a role.
fn came_with_snapshot(place: Place, node: NodeIx, scene: Scene<'_>) -> bool {
    let Some(view) = scene.world.node(place) else { return false };
    let has_no_role =
        |seen: PeerView| !seen.flags.any(NodeFlags::MASTER) && !seen.flags.any(NodeFlags::SLAVE);
    view.is_binary()
        && view.series().has(Change::SnapshotsHaveOpenSlots)
        && view.peer(node).is_some_and(has_no_role)
        && view.migrating().into_iter().chain(view.importing()).any(|(_, other)| other == node)
}

/// The clock of a place, in ms since the start of the run.
fn local_ms(place: Place, scene: Scene<'_>) -> i64 {
    scene.local_ns(place).div_euclid(1_000_000)
}

fn judge_identity(place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
    let Some(me) = scene.facts.identity(place) else { return };
    let twin = scene.all_running().find(|(other, node)| *other != place && node.me() == me);
    if let Some((other, _)) = twin {
        let name = scene.place_name(place);
        let twin = scene.place_name(other);
        let text = format!("{name} and {twin} both run under the id {}.", scene.world.id(me).short());
        let case = "N both run under the id N.";
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place, other], text).in_case(case));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    const STRANGER: NodeIx = NodeIx(77);

    fn hears_of(bench: &mut CheckBench, place: u32, newcomer: NodeIx) {
        bench.event(place, Event::NodeAdded { node: newcomer, how: Arrival::Gossip });
    }

    #[test]
    fn gs_11_gossip_adds_nodes_of_the_same_group() {
        let mut bench = CheckBench::new(3, 0);
        hears_of(&mut bench, 0, node(1));
        bench.event(1, Event::HandshakeCompleted { temporary: NodeIx(90), node: STRANGER });
        hears_of(&mut bench, 2, STRANGER);
        assert_eq!(bench.broken("S16"), 0);
        hears_of(&mut bench, 2, NodeIx(78));
        assert_eq!(bench.known("S16"), [None]);
    }

    #[test]
    fn hs_5_valkey_trusts_only_the_group_of_the_node_that_sent_a_meet() {
        let mut bench = CheckBench::of_version(3, 0, Version::Valkey91);
        bench.rename(2, 77);
        bench.event(2, Event::IdentityChanged { node: STRANGER });
        bench.event(2, Event::NodeAdded { node: NodeIx(90), how: Arrival::Meet });
        bench.event(0, Event::NodeAdded { node: NodeIx(91), how: Arrival::MetBy });
        hears_of(&mut bench, 0, STRANGER);
        assert_eq!(bench.broken("S16"), 0);
        hears_of(&mut bench, 0, NodeIx(78));
        assert_eq!(bench.broken("S16"), 1);
    }

    #[test]
    fn gs_14_a_forgotten_node_is_banned_for_a_minute() {
        for (after_s, restarted, expected) in [(59, false, 1), (61, false, 0), (30, true, 0)] {
            let mut bench = CheckBench::new(3, 0);
            bench.event(0, Event::NodeRemoved { node: node(2), why: Departure::Forget });
            bench.advance(after_s * SECOND);
            if restarted {
                bench.crash(0);
                bench.restart(0);
            }
            hears_of(&mut bench, 0, node(2));
            assert_eq!(bench.broken("S16"), expected, "{after_s}");
        }
    }

    #[test]
    fn dv_104_an_open_slot_in_a_snapshot_adds_a_banned_node_without_a_role() {
        for (version, flags, partner, expected) in [
            (Version::Valkey81, NodeFlags::NONE, 2, 0),
            (Version::Valkey81, NodeFlags::MASTER, 2, 1),
            (Version::Valkey81, NodeFlags::NONE, 1, 1),
            (Version::Redis8, NodeFlags::NONE, 2, 1),
        ] {
            let mut bench = CheckBench::of_version(3, 1, version);
            let replica = bench.run_binary(3);
            replica.peer_mut(node(2)).flags = flags;
            replica.migrating.insert(Slot::FIRST, node(partner));
            bench.event(3, Event::NodeRemoved { node: node(2), why: Departure::Forget });
            hears_of(&mut bench, 3, node(2));
            assert_eq!(bench.broken("S16"), expected, "{version:?} {flags:?} {partner}");
        }
    }

    #[test]
    fn ck_1_the_ban_uses_the_clock_of_the_node_that_forgot() {
        for (ahead_s, after_s, expected) in [(10, 51, 0), (10, 49, 1), (-10, 69, 1), (-10, 71, 0)] {
            let mut bench = CheckBench::new(3, 0);
            bench.event(0, Event::NodeRemoved { node: node(2), why: Departure::Forget });
            bench.advance(after_s * SECOND);
            bench.world.places[0].clock_error_ns = ahead_s * SECOND.cast_signed();
            hears_of(&mut bench, 0, node(2));
            assert_eq!(bench.broken("S16"), expected, "{ahead_s} {after_s}");
        }
    }

    #[test]
    fn a_company_of_many_that_met_one_after_the_other_is_one() {
        let mut bench = CheckBench::new(2, 0);
        for newcomer in [30, 20, 10] {
            let node = NodeIx(newcomer);
            bench.event(1, Event::HandshakeCompleted { temporary: NodeIx(90), node });
        }
        for newcomer in [10, 20, 30] {
            hears_of(&mut bench, 0, NodeIx(newcomer));
        }
        assert_eq!(bench.broken("S16"), 0);
    }

    #[test]
    fn hs_9_a_node_that_becomes_another_one_is_held_against_the_others() {
        let mut bench = CheckBench::new(3, 0);
        bench.rename(1, 0);
        bench.event(1, Event::IdentityChanged { node: node(0) });
        assert_eq!(bench.known("S16"), [None]);
        let mut bench = CheckBench::new(3, 0);
        bench.rename(1, 77);
        bench.event(1, Event::IdentityChanged { node: NodeIx(77) });
        assert_eq!(bench.broken("S16"), 0);
    }

    #[test]
    fn hs_9_an_id_has_one_process() {
        let mut bench = CheckBench::new(3, 0);
        bench.crash(1);
        bench.rename(1, 0);
        bench.restart(1);
        assert_eq!(bench.known("S16"), [None]);
    }
}
