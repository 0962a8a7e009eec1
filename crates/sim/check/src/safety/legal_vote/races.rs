//! Tracks the slots that got a new owner in a node's table while an older packet of that owner could still arrive.
//!
//! Such a packet does not claim the slots (SO-3), and no event shows it. So the views are read at the move.

use std::collections::VecDeque;

use litemap::LiteMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, NodeView, Place};
use rcsim_protocol::{NodeIx, SlotSet};

use crate::facts::claims::Claim;
use crate::scene::Scene;

#[derive(Clone, Default)]
pub(super) struct Races {
    slots: LiteMap<Place, SlotSet>,
    /// The links that were opened within the last ping interval: the time in ns, and the two nodes.
    new_links: VecDeque<(u64, [NodeIx; 2])>,
}

impl Races {
    pub(super) fn at(&self, place: Place) -> SlotSet {
        self.slots.get(&place).cloned().unwrap_or_default()
    }

    pub(super) fn observe(&mut self, place: Place, node: &dyn NodeView, event: &Event, scene: Scene<'_>) {
        let timing = scene.facts.timing;
        let old = self.new_links.partition_point(|(at_ns, _)| at_ns + timing.ping_interval_ns < scene.now_ns);
        self.new_links.drain(..old);
        if let Event::LinkUp { peer } = event {
            self.new_links.push_back((scene.now_ns, [node.me(), *peer]));
        }
        let Event::SlotsMoved { slots, from, to, cause, .. } = event else { return };
        let claim = to.and_then(|to| scene.facts.claims.of(scene.world.place_of(to)?));
        let raced = match (cause, claim.filter(|claim| claim.node != node.me())) {
            (BindCause::Command, Some(claim)) if from.is_some() => {
                let is_new = claim.since_ns > 0 && scene.now_ns <= claim.since_ns + timing.round_trip_ns;
                if is_new { slots.0.clone() } else { slots.without(&claim.slots) }
            }
            (BindCause::Claim | BindCause::Update, Some(claim))
                if self.may_read_older_packet(place, node, claim, *cause, scene) =>
            {
                slots.0.clone()
            }
            _ => SlotSet::empty(),
        };
        if !raced.is_empty() || self.slots.contains_key(&place) {
            self.slots.insert(place, self.at(place).without(slots).union(&raced));
        }
    }

    /// PINGs and PONGs travel on different connections. So the packet may be the PONG to an older PING of the node, or an older
    /// PING of the owner. After an UPDATE, it may be any packet, if the node has read none from the owner since the change.
    fn may_read_older_packet(
        &self,
        place: Place,
        node: &dyn NodeView,
        claim: &Claim,
        cause: BindCause,
        scene: Scene<'_>,
    ) -> bool {
        let is_older = |clock: Place, unix_ms: Option<i64>| {
            unix_ms.is_some_and(|it| scene.world.virtual_ns(clock, it) <= claim.since_ns.cast_signed())
        };
        // A new link can carry two PINGs, and after the first PONG no view shows that another one is due. Only a fault can
        // delay it for longer than a round trip.
        let awaits_second_pong = |(at_ns, ends): &(u64, [NodeIx; 2])| {
            let is_recent = scene.now_ns <= at_ns + scene.facts.timing.round_trip_ns;
            [node.me(), claim.node].iter().all(|it| ends.contains(it))
                && *at_ns <= claim.since_ns
                && (is_recent || !scene.facts.disturbances.is_quiet())
        };
        is_older(place, node.ping_sent_ms(claim.node))
            || scene
                .find_running(claim.node)
                .is_some_and(|(home, it)| is_older(home, it.ping_sent_ms(node.me())))
            || match cause {
                BindCause::Update => is_older(place, node.data_received_ms(claim.node)),
                _ => self.new_links.iter().any(awaits_second_pong),
            }
    }
}
