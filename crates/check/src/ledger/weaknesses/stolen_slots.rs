//! Tracks slots that a master gave up to an older claim, and whose keys it deleted: the evidence for W-SL-01.

use rcsim_observe::{Event, Loss, Place, Record, WorldView};
use rcsim_protocol::{SlotSet, key_slot};

use crate::facts::slots::moved_by_stale_mark;

#[derive(Clone, Debug)]
struct Theft {
    owner: Place,
    at_ns: u64,
    slots: SlotSet,
    /// When the owner got one of the slots back, in ns. The theft explains none of its later writes.
    regained_ns: Option<u64>,
    /// When the owner first continued as a replica by a partial resync, in ns.
    continued_ns: Option<u64>,
    /// When a full sync replaced the owner's data, in ns. Until then it lacks the keys as a replica too.
    resynced_ns: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct StolenSlots {
    thefts: Vec<Theft>,
}

impl StolenSlots {
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        if let Event::ReplicationUp { full, .. } = record.event {
            for theft in self.thefts.iter_mut().filter(|theft| Some(theft.owner) == record.place) {
                let since_ns = if full { &mut theft.resynced_ns } else { &mut theft.continued_ns };
                since_ns.get_or_insert(record.at_ns);
            }
        }
        let (Event::SlotsMoved { to, slots, .. }, Some(owner)) = (&record.event, record.place) else {
            return;
        };
        let Some(me) = world.node(owner).map(|node| node.me()) else { return };
        if *to == Some(me) {
            let is_regained =
                |theft: &&mut Theft| theft.owner == owner && !theft.slots.intersection(&slots.0).is_empty();
            for theft in self.thefts.iter_mut().filter(is_regained) {
                theft.regained_ns.get_or_insert(record.at_ns);
            }
        } else if let Some((_, slots)) = moved_by_stale_mark(record, world).filter(|(from, _)| *from == me) {
            let (at_ns, slots) = (record.at_ns, slots.clone());
            self.thefts.push(Theft {
                owner,
                at_ns,
                slots,
                regained_ns: None,
                continued_ns: None,
                resynced_ns: None,
            });
        }
    }

    /// Whether a master had a write when its slot was stolen, or got it as a replica that still lacked the slot's keys. The
    /// master's reply may have arrived after the theft.
    pub(super) fn explains(&self, loss: &Loss) -> bool {
        let slot = key_slot(loss.key.as_bytes());
        self.thefts.iter().any(|theft| {
            let is_late_reply = loss.acknowledged_by == Some(theft.owner)
                && theft.regained_ns.is_none_or(|at_ns| loss.acknowledged_ns <= at_ns);
            // A replicated command has another effect on a replica that lacks the key.
            let is_misapplied = loss.owner == theft.owner
                && loss.acknowledged_by != Some(theft.owner)
                && theft.continued_ns.is_some_and(|at_ns| at_ns <= loss.noticed_ns)
                && theft.resynced_ns.is_none_or(|at_ns| loss.noticed_ns < at_ns);
            theft.slots.contains(slot)
                && theft.at_ns <= loss.noticed_ns
                && (loss.acknowledged_ns <= theft.at_ns || is_late_reply || is_misapplied)
        })
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::LossCause;

    use super::*;
    use crate::testing::{CheckBench, SECOND, moved};

    #[test]
    fn a_theft_explains_no_write_that_the_owner_took_after_it_got_the_slot_back() {
        let (bench, mut stolen) = (CheckBench::new(3, 0), StolenSlots::default());
        for (at_s, event) in [(2, moved(0, 1, 1, true)), (4, moved(1, 0, 9, false))] {
            stolen.note(&Record { at_ns: at_s * SECOND, place: Some(Place(0)), event }, &bench.world);
        }
        let loss = |acknowledged_s: u64| Loss {
            client: 0,
            // A key of slot 0.
            key: "k7259:0".into(),
            field: None,
            command: "SET",
            value: 1,
            is_removal: false,
            acknowledged_by: Some(Place(0)),
            acknowledged_ns: acknowledged_s * SECOND,
            replicas: None,
            owner: Place(0),
            noticed_ns: 9 * SECOND,
            cause: LossCause::Unknown,
            remedies: Vec::new(),
        };
        assert_eq!([1, 3, 5].map(|at_s| stolen.explains(&loss(at_s))), [true, true, false]);
    }
}
