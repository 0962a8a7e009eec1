//! Why a node lists another one that does not list it (L10).
//!
//! The first node is the *lister*, the second the *outsider*. Gossip from any node that the outsider knows would end the
//! difference. So apart from a ban, every explanation needs an outsider that nobody can tell of the lister, and the event
//! that broke the chain of introductions between the two sides.

use rcsim_observe::reason::{Arrival, Departure, LinkDown};
use rcsim_observe::{Event, EventKind, NodeView, Place, Record};
use rcsim_protocol::{Change, NodeIx};

use super::clocks::lost_ns;
use super::detector::{Detector, Mark, Scene, Violation, exemption, weakness};
use crate::bugs::{Presence, bug};
use crate::facts::group::have_contact;
use crate::facts::past_events::is_end;
use crate::liveness::membership::OneSided;

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "HS-04",
        &["L10"],
        "the node got CLUSTER FORGET for the other one; until a heartbeat round after the ban",
        |violation, scene| Sides::of(violation, scene)?.ban(),
    ),
    weakness(
        "HS-04",
        &["L10"],
        "no peer of the node knows the other one, and the node or a peer has forgotten a node of that side",
        |violation, scene| Sides::cut_apart(violation, scene)?.removal(Departure::Forget),
    ),
    exemption(
        "reset",
        &["L10"],
        "no peer of the node knows the other one, and CLUSTER RESET made the node or a peer forget a node of that side",
        |violation, scene| Sides::cut_apart(violation, scene)?.removal(Departure::Reset),
    ),
    weakness(
        "HS-02",
        &["L10"],
        "no peer of the node knows the other one, and a handshake between the two sides completed at one end only, \
         because its link broke (unless the MEET is repeated), it timed out, or a process ended before it was saved",
        |violation, scene| Sides::cut_apart(violation, scene)?.half_handshake(),
    ),
    weakness(
        "HS-02",
        &["L10"],
        "no peer of the node knows the other one, and a node that one of them knows died soon after a handshake",
        |violation, scene| Sides::cut_apart(violation, scene)?.dead_introducer(),
    ),
    exemption(
        "lost-address",
        &["L10"],
        "no peer can tell the node of the other one, because it or such a peer has restarted at a new address",
        |violation, scene| Sides::cut_apart(violation, scene)?.lost_address(),
    ),
    exemption(
        "meet-is-repeated",
        &["L10"],
        "Valkey sends its MEET again to a node that has not connected back; for 5 handshake timeouts and a heartbeat round",
        |violation, scene| Sides::of(violation, scene)?.repeated_meet(),
    ),
];

#[derive(Clone, Copy)]
struct Sides<'a> {
    lister: (Place, &'a dyn NodeView),
    outsider: (Place, &'a dyn NodeView),
    scene: Scene<'a>,
}

impl<'a> Sides<'a> {
    fn of(violation: &Violation, scene: Scene<'a>) -> Option<Sides<'a>> {
        violation.detail::<OneSided>()?;
        let side = |index: usize| Some((violation.places[index], scene.running(violation.places[index])?));
        Some(Sides { lister: side(0)?, outsider: side(1)?, scene })
    }

    /// Returns the two sides of a violation if no node can introduce the lister to the outsider.
    fn cut_apart(violation: &Violation, scene: Scene<'a>) -> Option<Sides<'a>> {
        let sides = Sides::of(violation, scene)?;
        (!sides.introducers().any(|other| have_contact(sides.outsider.0, other, scene))).then_some(sides)
    }

    /// The running nodes that the outsider knows, itself first.
    fn near(self) -> impl Iterator<Item = (Place, &'a dyn NodeView)> {
        let (place, outsider) = self.outsider;
        let peers =
            self.scene.all_running().filter(move |(at, it)| *at != place && outsider.peer(it.me()).is_some());
        [self.outsider].into_iter().chain(peers)
    }

    /// Returns the nodes near the outsider that know the lister, whether or not their addresses are right.
    fn introducers(self) -> impl Iterator<Item = Place> {
        let knowing = self.near().filter(move |(_, node)| node.peer(self.lister.1.me()).is_some());
        knowing.map(|(place, _)| place).filter(move |place| self.scene.connected(self.outsider.0, *place))
    }

    /// Whether the lister knows a node, and this one of the other side does not.
    fn is_beyond(self, node: NodeIx, near: &dyn NodeView) -> bool {
        self.lister.1.peer(node).is_some() && near.peer(node).is_none()
    }

    fn mark(self, cause: &Record) -> Mark {
        Mark::of(cause).touching(self.lister.0)
    }

    fn ban(self) -> Option<Mark> {
        let (place, _) = self.outsider;
        let node = self.lister.1.me();
        let scene = self.scene;
        let is_removal = |event: &Event| matches!(*event, Event::NodeRemoved { node: it, .. } if it == node);
        let cause = scene.newest(place, is_removal)?;
        let length_ns = scene.facts.timing.ban_ns.saturating_add(lost_ns(scene, place, cause.at_ns));
        let ended_ns = cause.at_ns.saturating_add(length_ns);
        let mark = Mark::of(cause).until(ended_ns.saturating_add(scene.facts.timing.heartbeats()));
        let is_told = self.introducers().any(|other| have_contact(place, other, scene));
        (is_told && cause.event == Event::NodeRemoved { node, why: Departure::Forget }).then_some(mark)
    }

    fn removal(self, departure: Departure) -> Option<Mark> {
        // The outsider's own removal of the lister decides, if there is one.
        let is_direct =
            |event: &Event| matches!(*event, Event::NodeRemoved { node, .. } if node == self.lister.1.me());
        let cause = self.scene.newest(self.outsider.0, is_direct).or_else(|| {
            self.near().find_map(|(place, near)| {
                self.scene.newest(place, |event| {
                    matches!(*event, Event::NodeRemoved { node, why } if why == departure && self.is_beyond(node, near))
                })
            })
        })?;
        matches!(cause.event, Event::NodeRemoved { why, .. } if why == departure).then(|| self.mark(cause))
    }

    fn half_handshake(self) -> Option<Mark> {
        self.scene.facts.journal.since(0).find_map(|record| {
            let Event::HandshakeCompleted { temporary, node } = record.event else { return None };
            let place = record.place?;
            let me = self.scene.facts.identity(record.place?)?;
            let (other, _) = self.near().find(|(_, near)| near.me() == node && self.is_beyond(me, *near))?;
            let cause = interruption(place, me, other, temporary, self.scene)?;
            // Later versions repair this, at the end that has completed the handshake (DV-9).
            Some(self.mark(cause).at_fault(place, self.scene.now_ns))
        })
    }

    /// A node that dies before it has gossiped in both directions leaves only one side informed.
    fn dead_introducer(self) -> Option<Mark> {
        let scene = self.scene;
        let facts = self.scene.facts;
        let death = facts.journal.since(0).find_map(|record| {
            let Event::HandshakeCompleted { node, .. } = record.event else { return None };
            let told_ns = record.at_ns.max(facts.disturbances.retransmitted_ns()) + facts.timing.heartbeats();
            let known = [self.lister.1, self.outsider.1].into_iter().flat_map(NodeView::table);
            let ends = known.filter(|it| *it == node || scene.world.place_of(*it) == record.place);
            ends.filter_map(|it| scene.silence_of(it)).find(|it| (record.at_ns..=told_ns).contains(&it.at_ns))
        })?;
        Some(self.mark(death).at_fault(self.lister.0, scene.now_ns))
    }

    fn lost_address(self) -> Option<Mark> {
        let (place, outsider) = self.outsider;
        let scene = self.scene;
        let has_address = |(_, view): (Place, &dyn NodeView)| {
            view.peer(outsider.me()).is_some_and(|seen| scene.world.has_address(place, seen.address))
        };
        let mut informants = scene.all_running().filter(|(at, it)| {
            *at != place && self.lister.1.peer(it.me()).is_some() && have_contact(self.lister.0, *at, scene)
        });
        let is_unreachable = !has_address(self.lister) && !informants.any(has_address);
        let moved = self.introducers().next().or(is_unreachable.then_some(place))?;
        scene.last_of(moved, &[EventKind::Started]).map(|start| self.mark(start))
    }

    /// Keepalive probes may first have to find out that the inbound link is dead (DV-9, LK-8).
    fn repeated_meet(self) -> Option<Mark> {
        let (place, lister) = self.lister;
        let (other, outsider) = self.outsider;
        let timing = self.scene.facts.timing;
        let cause = self.scene.facts.journal.since(0).find(|record| match record.event {
            Event::NodeAdded { node, .. } | Event::HandshakeCompleted { node, .. } => {
                record.place == Some(place) && node == outsider.me()
            }
            Event::Started { .. } => record.place == Some(other),
            _ => false,
        })?;
        let mark = self.mark(cause).sized(5 * timing.handshake() + timing.heartbeats());
        lister.series().has(Change::MeetIsRepeated).then_some(mark)
    }
}

/// The event by which the other end of a completed handshake never added this node, or lost it again.
fn interruption(
    place: Place,
    me: NodeIx,
    other: Place,
    temporary: NodeIx,
    scene: Scene<'_>,
) -> Option<&Record> {
    let begun =
        scene.newest(place, |event| matches!(*event, Event::NodeAdded { node, .. } if node == temporary))?;
    let is_meet = |record: &&Record| matches!(record.event, Event::NodeAdded { how: Arrival::Meet, .. });
    // The MEET is sent only on the first link (HS-3), unless the release has that part of the fix (DV-9).
    let is_sent_once = bug("HS-02")?.presence_in(scene.series_at(place, begun.at_ns)?) == Presence::Yes;
    let is_broken = |event: &Event| matches!(*event, Event::LinkDown { peer, why } if peer == temporary && why != LinkDown::ConnectFailed);
    if let Some(broken) = scene.newest(place, is_broken)
        && is_sent_once
        && is_meet(&begun)
    {
        return Some(broken);
    }
    let mut meets = scene.records_until(other, begun.at_ns).filter(is_meet);
    let meet = if is_meet(&begun) { begun } else { meets.next()? };
    let mut is_listed = false;
    let mut is_saved = false;
    let mut is_synced = false;
    scene.records_since(other, meet.at_ns).rfind(|record| {
        match record.event {
            Event::HandshakeCompleted { node, .. } => is_listed |= node == me,
            Event::ConfigSaved { fsync } if is_listed => (is_saved, is_synced) = (true, is_synced || fsync),
            _ => (),
        }
        match record.event {
            Event::NodeRemoved { why: Departure::HandshakeTimeout | Departure::Reset, .. } => !is_listed,
            Event::Started { fresh, .. } => fresh,
            Event::PoweredOff => !is_synced,
            _ => is_end(&record.event) && !is_saved,
        }
    })
}

#[cfg(test)]
mod tests;
