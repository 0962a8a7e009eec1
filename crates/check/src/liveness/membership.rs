//! L10: A knows B exactly if B knows A, and handshakes end.
//!
//! After a reset a node is supposed to forget the others, so that difference is allowed. If only some nodes were told
//! to forget another, the difference is a known weakness.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::reason::{Arrival, Departure};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::have_contact;
use crate::facts::time_limits::CRON_NS;
use crate::invariant::Invariant;
use crate::known;
use crate::liveness::once::{Once, settling};
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L10",
    name: "membership is symmetric",
    kind: FindingKind::Liveness,
    sentence: "If a node knows a connected node, that node knows it too, within one heartbeat round, or \
        later if Valkey must repeat its MEET. A \
        handshake ends within the node timeout (at least 1 s) + a cron period. A node that was reset may \
        forget others. No node takes an ID for healthy if another ID answers at its address.",
    rules: &["HS-1", "HS-6", "HS-7", "HS-8", "GS-11"],
    weaknesses: &[known::ONE_SIDED, known::FORGOTTEN, known::CLOCK_JUMP],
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
        EventKind::ConfigSaved,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Paused,
        EventKind::Resumed,
    ],
};

/// A handshake in progress.
#[derive(Clone, Copy)]
struct Handshake {
    since_ns: u64,
    by_meet: bool,
    stopped: bool,
}

/// Memberships that must become mutual.
#[derive(Clone, Default)]
pub(crate) struct Membership {
    once: Once,
    handshakes: BTreeMap<(Place, NodeIx), Handshake>,
    /// Pairs of nodes that had a MEET, which the second may not have got, or may have lost in a power loss.
    met: BTreeSet<(Place, NodeIx)>,
    /// Pairs in which a node added the node at the address of a MEET's sender, and when it got that MEET, in ns.
    met_by: BTreeMap<(Place, NodeIx), u64>,
    /// The nodes with which each place has completed a handshake since its last fsync of nodes.conf.
    unsynced: LiteMap<Place, Vec<NodeIx>>,
    /// Places at which a CLUSTER MEET timed out, or ended with the process.
    gave_up: BTreeSet<Place>,
    /// Pairs in which one node forgot the other, with the time, and whether it was by a reset.
    forgot: BTreeMap<(Place, NodeIx), (bool, u64)>,
}

impl Invariant for Membership {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::NodeAdded { node, how: Arrival::Gossip } => {
                self.forgot.remove(&(place, node));
                self.note_mutual(place, node, scene);
            }
            Event::NodeAdded { node, how } => {
                let by_meet = how == Arrival::Meet;
                self.handshakes
                    .insert((place, node), Handshake { since_ns: record.at_ns, by_meet, stopped: false });
            }
            Event::HandshakeCompleted { temporary, node } => {
                let ended = self.handshakes.remove(&(place, temporary));
                match ended {
                    Some(Handshake { by_meet: true, .. }) => _ = self.met.insert((place, node)),
                    Some(Handshake { since_ns, .. }) => _ = self.met_by.insert((place, node), since_ns),
                    None => (),
                }
                self.forgot.remove(&(place, node));
                self.note_mutual(place, node, scene);
                self.unsynced.entry(place).or_default().push(node);
            }
            Event::ConfigSaved { fsync: true } => _ = self.unsynced.remove(&place),
            Event::ConfigSaved { .. } => (),
            Event::NodeRemoved { node, why } => {
                let ended = self.handshakes.remove(&(place, node));
                if why == Departure::HandshakeTimeout && ended.is_some_and(|handshake| handshake.by_meet) {
                    self.gave_up.insert(place);
                }
                if matches!(why, Departure::Forget | Departure::Reset) {
                    self.forgot.insert((place, node), (why == Departure::Reset, record.at_ns));
                }
            }
            Event::Paused => self.of_place(place).for_each(|handshake| handshake.stopped = true),
            Event::Resumed => self.of_place(place).for_each(|handshake| {
                (handshake.stopped, handshake.since_ns) = (false, record.at_ns);
            }),
            _ => self.note_end(place, &record.event, scene),
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let symmetry = self.once.due_ns(facts, settling(facts), facts.timing.heartbeats());
        let running = self.handshakes.values().filter(|handshake| !handshake.stopped);
        running.map(|handshake| handshake.due_ns(facts)).chain(symmetry).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.end_handshakes(scene, findings);
        let start_ns = settling(scene.facts);
        let symmetry = self.once.due_ns(scene.facts, start_ns, scene.facts.timing.heartbeats());
        if symmetry.is_some_and(|due| due <= scene.now_ns)
            && self.once.close_or_extend(start_ns, scene.now_ns, self.wait_for_meet_ns(scene))
        {
            self.compare_tables(scene, findings);
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.once.is_open(settling(facts)) || !self.handshakes.is_empty()
    }
}

impl Membership {
    fn of_place(&mut self, place: Place) -> impl Iterator<Item = &mut Handshake> {
        self.handshakes.iter_mut().filter(move |((at, _), _)| *at == place).map(|(_, handshake)| handshake)
    }

    /// Notes that a node lists another one, so the MEET was not lost.
    fn note_mutual(&mut self, place: Place, listed: NodeIx, scene: Scene<'_>) {
        let ends = scene.world.place_of(listed).zip(scene.facts.identity(place));
        ends.into_iter().for_each(|end| _ = self.met.remove(&end));
    }

    /// A handshake is not saved in nodes.conf and ends with the process. A completed one is saved without an fsync (HS-6).
    fn note_end(&mut self, place: Place, event: &Event, scene: Scene<'_>) {
        if self.of_place(place).any(|handshake| handshake.by_meet) {
            self.gave_up.insert(place);
        }
        self.handshakes.retain(|(at, _), _| *at != place);
        if *event == Event::PoweredOff {
            let unsynced = self.unsynced.remove(&place).unwrap_or_default();
            let me = scene.facts.identity(place);
            self.met.extend(scene.places_of(unsynced).into_iter().filter_map(|other| Some((other, me?))));
        }
    }

    fn end_handshakes(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for ((place, _), handshake) in &mut self.handshakes {
            handshake.since_ns = handshake.since_ns.max(scene.without_cron_until_ns(*place));
        }
        let over =
            |handshake: &Handshake| !handshake.stopped && handshake.due_ns(scene.facts) <= scene.now_ns;
        let late: Vec<(Place, NodeIx)> =
            self.handshakes.iter().filter(|(_, handshake)| over(handshake)).map(|(key, _)| *key).collect();
        for (place, node) in late {
            self.handshakes.remove(&(place, node));
            let text = format!(
                "{place} has a handshake that has neither completed nor timed out.",
                place = scene.place_name(place)
            );
            let jumped =
                scene.facts.disturbances.jumped(&[place], scene.now_ns, scene.facts.timing.handshake());
            let known_as = jumped.then_some(known::CLOCK_JUMP);
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
        }
    }

    /// The time until a node has repeated its MEET (DV-9), in ns, if it lists a connected node that has neither listed nor
    /// forgotten it. Keepalive probes may first have to find out that the inbound link is dead (LK-8).
    fn wait_for_meet_ns(&self, scene: Scene<'_>) -> Option<u64> {
        let is_unmet = |(place, node): (Place, &dyn NodeView)| {
            let mut listed = node.table().into_iter().filter_map(|listed| scene.find_running(listed));
            node.version().has(Change::MeetIsRepeated)
                && listed.any(|(other, view)| {
                    view.peer(node.me()).is_none()
                        && scene.connected(place, other)
                        && !self.forgot.contains_key(&(other, node.me()))
                })
        };
        let timing = scene.facts.timing;
        scene.all_running().any(is_unmet).then(|| 5 * timing.handshake() + timing.heartbeats())
    }

    fn compare_tables(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, node) in scene.all_running() {
            for listed in node.table() {
                let Some((other, found)) = scene.find_running(listed) else {
                    report_mistaken_identity((place, node), listed, scene, findings);
                    continue;
                };
                if other != place && scene.connected(place, other) && found.peer(node.me()).is_none() {
                    self.one_sided((place, node), (other, listed), scene, findings);
                }
            }
        }
    }

    /// Explains why a node knows another only by gossip that does not flow back: the members have forgotten the node or
    /// the one that introduced it, or the gossip has crossed a MEET that only one of its ends has completed.
    fn why_outside(
        &self,
        place: Place,
        me: NodeIx,
        listed: NodeIx,
        scene: Scene<'_>,
    ) -> Option<&'static str> {
        let knows =
            |node: NodeIx, other| scene.find_running(node).is_some_and(|(_, it)| it.peer(other).is_some());
        // `redis-cli --cluster del-node` also resets the introducer, which then no longer lists the node.
        let has_met = |gone: NodeIx| {
            knows(gone, me)
                || scene.world.place_of(gone).is_some_and(|at| self.forgot.contains_key(&(at, me)))
        };
        let is_beside = |gone: NodeIx| gone == me || has_met(gone) && !knows(listed, gone);
        if self.forgot.iter().any(|((_, gone), (by_reset, _))| !by_reset && is_beside(*gone)) {
            return Some(known::FORGOTTEN);
        }
        let is_lost = |(introducer, met): &&(Place, NodeIx)| {
            let Some(id) = scene.facts.identity(*introducer) else { return false };
            let is_between = knows(me, id) && knows(*met, listed) && !knows(listed, id);
            (*introducer == place || *met == listed || is_between)
                && scene.find_running(*met).is_some_and(|(_, met)| met.peer(id).is_none())
        };
        let is_outlived = |(receiver, sender): &&(Place, NodeIx)| {
            let ends = scene.facts.identity(*receiver).zip(scene.world.place_of(*sender));
            ends.is_some_and(|(id, at)| self.has_outlived_its_meet((*receiver, id), (at, *sender), scene))
        };
        let mut meets = self.met.iter().chain(self.met_by.keys().filter(is_outlived));
        scene.weakness_at(meets.find(is_lost)?.0, known::ONE_SIDED)
    }

    /// Whether a node in the table at `place` could have introduced `stranger` or one of its peers, but has forgotten that
    /// node in a reset.
    fn has_a_reset_introducer(&self, place: Place, stranger: &dyn NodeView, scene: Scene<'_>) -> bool {
        let Some(view) = scene.running(place) else { return false };
        let mut by_reset = self.forgot.iter().filter(|((at, _), (by_reset, _))| *by_reset && *at != place);
        by_reset.any(|((at, gone), _)| {
            let is_known = scene.facts.identity(*at).is_some_and(|node| view.peer(node).is_some());
            is_known && stranger.peer(*gone).is_some() && view.peer(*gone).is_none()
        })
    }

    /// Whether a node has added the sender of a MEET, which had given that MEET up or has been restarted since.
    fn has_outlived_its_meet(
        &self,
        (place, me): (Place, NodeIx),
        (other, sender): (Place, NodeIx),
        scene: Scene<'_>,
    ) -> bool {
        self.met_by.get(&(place, sender)).is_some_and(|met_ns| {
            self.gave_up.contains(&other)
                || scene.facts.awake_since(other) > *met_ns && !is_told_of(other, me, scene)
        })
    }

    /// Reports that `place` lists `listed`, which does not list it.
    fn one_sided(
        &self,
        (place, node): (Place, &dyn NodeView),
        (other, listed): (Place, NodeIx),
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let known_as = match self.forgot.get(&(other, node.me())) {
            Some((true, _)) => return,
            Some((false, at_ns)) => {
                let is_banned =
                    scene.now_ns <= at_ns + scene.facts.timing.ban_ns + scene.facts.timing.heartbeats();
                (is_banned || !is_told_of(other, node.me(), scene)).then_some(known::FORGOTTEN)
            }
            None if self.met.contains(&(place, listed)) => scene.weakness_at(place, known::ONE_SIDED),
            None if self.has_outlived_its_meet((place, node.me()), (other, listed), scene) => {
                scene.weakness_at(place, known::ONE_SIDED)
            }
            None => {
                // The node heard of one that had left the cluster before, and that hears no gossip any more.
                let mut partings = self.forgot.iter().filter(|((at, _), _)| *at == other);
                match partings.next_back().filter(|_| !is_told_of(other, node.me(), scene)) {
                    Some((_, (true, _))) => return,
                    Some((_, (false, _))) => Some(known::FORGOTTEN),
                    None if is_told_of(other, node.me(), scene) => None,
                    None => self.why_outside(place, node.me(), listed, scene).or_else(|| {
                        let lost_introducer =
                            knows_a_dead_node(other, scene) || knows_a_dead_node(place, scene);
                        scene.weakness_at(place, known::ONE_SIDED).filter(|_| lost_introducer)
                    }),
                }
            }
        };
        let has_address = |view: &dyn NodeView| {
            view.peer(listed).is_some_and(|seen| scene.world.has_address(other, seen.address))
        };
        let mut informants = introducers(place, listed, scene).filter(|it| have_contact(place, *it, scene));
        let is_unreachable =
            !has_address(node) && !informants.any(|it| scene.running(it).is_some_and(has_address));
        let has_lost_introducer =
            introducers(other, node.me(), scene).any(|it| !have_contact(other, it, scene));
        let is_cut_off =
            is_unreachable || has_lost_introducer || self.has_a_reset_introducer(other, node, scene);
        if known_as.is_none() && is_cut_off && !is_told_of(other, node.me(), scene) {
            return;
        }
        let text = format!(
            "{place} knows {other}, but that node does not know it.",
            other = scene.place_name(other),
            place = scene.place_name(place)
        );
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place, other], text).known_as(known_as));
    }
}

/// Reports a node that takes an ID for healthy although a process with another ID answers at its address (HS-7).
fn report_mistaken_identity(
    (place, node): (Place, &dyn NodeView),
    listed: NodeIx,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let doubts = NodeFlags::PFAIL | NodeFlags::FAIL | NodeFlags::NOADDR | NodeFlags::HANDSHAKE;
    let Some(seen) = node.peer(listed).filter(|seen| !seen.flags.any(doubts)) else { return };
    let Some(home) = scene.world.place_of(listed).filter(|home| *home != place) else { return };
    if scene.running(home).is_none()
        || !scene.connected(place, home)
        || !scene.world.has_address(home, seen.address)
    {
        return;
    }
    let text = format!(
        "{} takes the node ID {} for healthy, although {} runs under another ID now.",
        scene.place_name(place),
        scene.world.id(listed).short(),
        scene.place_name(home)
    );
    let jumped = scene.facts.disturbances.jumped(&[place], scene.now_ns, scene.facts.timing.heartbeats());
    let (places, known_as) = (vec![place, home], jumped.then_some(known::CLOCK_JUMP));
    findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
}

/// Whether a node in the table has died, so that it no longer introduces the members that only it has gossiped about.
fn knows_a_dead_node(place: Place, scene: Scene<'_>) -> bool {
    let view = scene.running(place);
    view.is_some_and(|view| view.table().into_iter().any(|known| scene.find_running(known).is_none()))
}

/// Whether any node in the table would gossip about another one (GS-14).
fn is_told_of(place: Place, subject: NodeIx, scene: Scene<'_>) -> bool {
    introducers(place, subject, scene).any(|other| have_contact(place, other, scene))
}

/// The running nodes in the table that know another node, whether or not their addresses are right.
fn introducers(place: Place, subject: NodeIx, scene: Scene<'_>) -> impl Iterator<Item = Place> {
    scene.all_running().filter_map(move |(other, node)| {
        let is_known =
            other != place && node.me() != subject && scene.running(place)?.peer(node.me()).is_some();
        (is_known && scene.connected(place, other) && node.peer(subject).is_some()).then_some(other)
    })
}

impl Handshake {
    fn due_ns(self, facts: &Facts) -> u64 {
        // Blocking calls that are too short to count as a stall still delay the cron, and an AOF rewrite makes several.
        self.since_ns + facts.timing.handshake() + facts.timing.round_trip_ns + 5 * CRON_NS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, MS, SECOND, node};

    #[test]
    fn gs_11_mutual_membership_is_fine() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L10"));
        assert_eq!(bench.broken("L10"), 0);
    }

    #[test]
    fn a_one_sided_membership_is_found_and_that_of_a_lost_meet_is_known() {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[2].node.peers.remove(&node(1));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L10"), [None]);

        let mut bench = CheckBench::new(3, 0);
        bench.event(1, Event::NodeAdded { node: NodeIx(50), how: Arrival::Meet });
        bench.event(1, Event::HandshakeCompleted { temporary: NodeIx(50), node: node(2) });
        bench.world.places[2].node.peers.remove(&node(1));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L10"), [Some(known::ONE_SIDED)]);
    }

    #[test]
    fn gs_14_forgetting_is_known_and_a_reset_is_excused() {
        for (why, expected) in [(Departure::Forget, vec![Some(known::FORGOTTEN)]), (Departure::Reset, vec![])]
        {
            let mut bench = CheckBench::new(3, 0);
            bench.event(2, Event::NodeRemoved { node: node(1), why });
            bench.world.places[2].node.peers.remove(&node(1));
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("L10"), expected);
        }
    }

    #[test]
    fn hs_8_a_handshake_ends() {
        let mut bench = CheckBench::new(3, 0);
        bench.event(1, Event::NodeAdded { node: NodeIx(50), how: Arrival::MetBy });
        bench.event(1, Event::NodeAdded { node: NodeIx(51), how: Arrival::MetBy });
        bench.advance(5590 * MS);
        bench.event(1, Event::NodeRemoved { node: NodeIx(50), why: Departure::HandshakeTimeout });
        assert_eq!(bench.broken("L10"), 0);
        bench.advance(20 * MS);
        assert_eq!(bench.broken("L10"), 1);
    }
}
