//! Tracks UPDATE messages that pair a master's new config epoch with its old slots: the evidence for W-X-37.
//!
//! Every packet tells its receiver the sender's epoch, but only a heartbeat tells it the sender's slots (PK-9, PK-27).
//! The evidence is a chain: a master sends another packet, its receiver sends an UPDATE about that master with the epoch
//! of that packet, and an owner gives up a slot that the master did not claim. PUBLISH has no event, and starts no chain.

use std::collections::BTreeMap;

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, Record, WorldView};
use rcsim_protocol::{Epoch, NodeIx, Slot, SlotSet};

use super::claims::{Claim, Claims};

#[derive(Clone, Default)]
pub(crate) struct FalseUpdates {
    /// The slots that a master claimed when a packet without them told its epoch: by master, epoch and receiver. A
    /// broadcast has no receiver.
    told: BTreeMap<(NodeIx, Epoch, Option<NodeIx>), SlotSet>,
    /// The same for the UPDATE messages that such a receiver sent about the master.
    passed_on: BTreeMap<(NodeIx, Epoch, NodeIx), SlotSet>,
    /// Slots that an owner gave up to such an UPDATE, and that no node has claimed since.
    lost: SlotSet,
}

impl FalseUpdates {
    /// `me` is the node whose process runs at the place of the record.
    pub(crate) fn observe(&mut self, record: &Record, me: NodeIx, claims: &Claims, world: &dyn WorldView) {
        let claim = || claims.of(record.place?);
        match record.event {
            Event::Fail { .. } => self.note_packet(claim(), None),
            Event::VoteGranted { candidate, .. } => self.note_packet(claim(), Some(candidate)),
            Event::StaleClaim { sender, owner, answered: true } => {
                self.note_packet(claim(), Some(sender));
                let seen = record.place.and_then(|place| world.node(place)?.peer(owner));
                seen.into_iter().for_each(|seen| self.note_update(me, sender, owner, seen.config_epoch));
            }
            Event::SlotsMoved {
                from, to: Some(to), ref slots, to_epoch, cause: BindCause::Update, ..
            } => {
                let Some(claimed) = self.passed_on.get(&(to, to_epoch, me)) else { return };
                if from == Some(me) {
                    self.lost = self.lost.union(&slots.without(claimed));
                }
                // A replica that believes the UPDATE passes it on to its master.
                self.told.entry((to, to_epoch, Some(me))).or_insert_with(|| claimed.clone());
            }
            _ => (),
        }
    }

    /// Notes that the slots of a claim have an owner.
    pub(crate) fn note_claim(&mut self, claim: &Claim) {
        if claim.owns_slots() && !self.lost.is_empty() {
            self.lost = self.lost.without(&claim.added);
        }
    }

    /// Whether the owner of this slot gave it up to a false UPDATE, and no node has claimed it since.
    pub(crate) fn took(&self, slot: Slot) -> bool {
        self.lost.contains(slot)
    }

    fn note_packet(&mut self, sender: Option<&Claim>, receiver: Option<NodeIx>) {
        let Some(claim) = sender.filter(|claim| claim.is_master) else { return };
        self.told.entry((claim.node, claim.epoch, receiver)).or_insert_with(|| claim.slots.clone());
    }

    fn note_update(&mut self, sender: NodeIx, receiver: NodeIx, master: NodeIx, epoch: Epoch) {
        let claimed = [Some(sender), None].into_iter().find_map(|to| self.told.get(&(master, epoch, to)));
        self.passed_on.extend(claimed.map(|claimed| ((master, epoch, receiver), claimed.clone())));
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Place;

    use super::*;
    use crate::testing::{FakeWorld, moved_slots, node};

    #[test]
    fn pk_27_an_update_is_only_explained_if_a_packet_without_slots_told_the_epoch() {
        let world = FakeWorld::new(3, 0);
        let mut claims = Claims::default();
        (0..3).for_each(|place| claims.look_at(Place(place), &world));
        let epoch = claims.of(Place(0)).expect("a master").epoch;
        let update =
            |to: u32, about: u32| Event::StaleClaim { sender: node(to), owner: node(about), answered: true };
        let loss = Event::SlotsMoved {
            from: Some(node(1)),
            to: Some(node(0)),
            slots: moved_slots([6000]),
            count: 1,
            first: 6000,
            from_epoch: Epoch::ZERO,
            to_epoch: epoch,
            abandoned: false,
            cause: BindCause::Update,
        };
        let chain = [(0, update(2, 1)), (2, update(1, 0)), (1, loss)];
        for (events, expected) in [(&chain[..], true), (&chain[1..], false)] {
            let mut updates = FalseUpdates::default();
            for (place, event) in events.iter().cloned() {
                updates.observe(
                    &Record { at_ns: 0, place: Some(Place(place)), event },
                    node(place),
                    &claims,
                    &world,
                );
            }
            assert_eq!(updates.took(Slot::new(6000).expect("a slot")), expected);
        }
    }
}
