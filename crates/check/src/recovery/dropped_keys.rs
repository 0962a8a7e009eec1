//! Tracks slots whose deleted keys are still in a node's append-only file: the evidence for W-X-12.
//!
//! A load replays later writes on top of those keys, so their values prove nothing about missing writes.

use litemap::LiteMap;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::{Slot, SlotSet};

use crate::facts::migration_history::SilentDeletion;

#[derive(Clone, Debug, Default)]
pub(super) struct DroppedKeys {
    /// The slots that each node has lost most recently, and when, in ns.
    lost: LiteMap<Place, (u64, SlotSet)>,
    in_file: LiteMap<Place, Leftovers>,
}

#[derive(Clone, Debug, Default)]
struct Leftovers {
    slots: SlotSet,
    /// Whether a rewrite has ended since the deletion. It may have begun before it, so only the next one counts.
    has_seen_rewrite: bool,
}

impl DroppedKeys {
    pub(super) fn observe(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        match &record.event {
            Event::SlotsMoved { from: Some(from), slots, .. }
                if world.node(place).is_some_and(|node| node.me() == *from) =>
            {
                let earlier = self.lost.remove(&place).filter(|(at_ns, _)| *at_ns == record.at_ns);
                self.lost.insert(place, (record.at_ns, earlier.unwrap_or_default().1.union(slots)));
            }
            Event::AofRewritten { .. } => {
                let left = self.in_file.remove(&place).filter(|left| !left.has_seen_rewrite);
                left.and_then(|it| self.in_file.insert(place, Leftovers { has_seen_rewrite: true, ..it }));
            }
            _ => SilentDeletion::of(record, world).into_iter().for_each(|it| self.note_deletion(place, it)),
        }
    }

    /// Notes that a node has loaded its file, so the keys are part of its data again.
    pub(super) fn note_load(&mut self, place: Place) {
        self.in_file.remove(&place);
    }

    /// Whether the file of a node may have keys of this slot that the node has deleted.
    pub(super) fn are_in_file(&self, place: Place, slot: Slot) -> bool {
        self.in_file.get(&place).is_some_and(|left| left.slots.contains(slot))
    }

    fn note_deletion(&mut self, place: Place, deletion: SilentDeletion) {
        let slots = match deletion {
            SilentDeletion::LostSlots => self.lost.remove(&place).unwrap_or_default().1,
            SilentDeletion::Reset => Slot::all().collect(),
        };
        let left = self.in_file.entry(place).or_default();
        *left = Leftovers { slots: left.slots.union(&slots), has_seen_rewrite: false };
    }
}
