//! Tracks slots that a master gave up to an older claim, and whose keys it deleted: the evidence for W-SL-01.

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, Loss, Place, Record, WorldView};
use rcsim_protocol::{SlotSet, key_slot};

use crate::known;

#[derive(Clone, Debug)]
struct Theft {
    owner: Place,
    at_ns: u64,
    slots: SlotSet,
}

#[derive(Clone, Debug, Default)]
pub(super) struct StolenSlots {
    thefts: Vec<Theft>,
}

impl StolenSlots {
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        if let Event::SlotsMoved {
            from: Some(from),
            to: Some(_),
            slots,
            abandoned: true,
            from_epoch,
            to_epoch,
            cause: BindCause::Claim | BindCause::Update,
            ..
        } = &record.event
            && to_epoch <= from_epoch
            && let Some(owner) = record.place
            && world
                .node(owner)
                .is_some_and(|it| it.me() == *from && known::is_in(known::STALE_MARK, it.version()))
        {
            self.thefts.push(Theft { owner, at_ns: record.at_ns, slots: slots.0.clone() });
        }
    }

    /// Whether a master had a write when its slot was stolen. The master's reply may have arrived later.
    pub(super) fn explains(&self, loss: &Loss) -> bool {
        let slot = key_slot(loss.key.as_bytes());
        self.thefts.iter().any(|theft| {
            theft.slots.contains(slot)
                && theft.at_ns <= loss.noticed_ns
                && (loss.acknowledged_ns <= theft.at_ns || loss.acknowledged_by == Some(theft.owner))
        })
    }
}
