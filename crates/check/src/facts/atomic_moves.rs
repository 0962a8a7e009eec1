//! Tracks atomic slot migrations (DV-24): those that are under way, and the evidence for W-X-34.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::{NodeIx, Slot, SlotSet};

use crate::facts::servers::Servers;
use crate::known;

#[derive(Clone, Default)]
pub(crate) struct AtomicMoves {
    /// The slots that each process is importing.
    importing: LiteMap<Place, SlotSet>,
    /// The slots of the failed imports of each process. Redis keeps their keys during a client pause (DV-60).
    abandoned: LiteMap<Place, SlotSet>,
    /// The slots that migrations have taken from each node.
    exported: LiteMap<NodeIx, SlotSet>,
    /// The slots that a source has granted to a target, whose claim it accepts at any epoch (DV-58).
    granted: LiteMap<(NodeIx, NodeIx), SlotSet>,
    /// The source and the target of each slot's last migration, unless a command has assigned the slot since.
    last: BTreeMap<Slot, (NodeIx, NodeIx)>,
    /// Those of these slots that a Valkey source has granted, and that the target has lost to a claim of that source.
    fallen_back: BTreeSet<Slot>,
}

impl AtomicMoves {
    /// `me` is the node whose process runs at `place`.
    pub(super) fn observe(&mut self, place: Place, me: NodeIx, record: &Record, servers: &Servers) {
        match &record.event {
            Event::SlotMigration { mark: SlotMark::Importing, slots, stage, .. } => match stage {
                SlotMigrationStage::Started => add(self.importing.entry(place).or_default(), slots),
                SlotMigrationStage::Succeeded => self.end_import(place, slots),
                _ => (),
            },
            Event::SlotMigrationFailed { mark: SlotMark::Importing, slots, .. } => {
                self.end_import(place, slots);
                add(self.abandoned.entry(place).or_default(), slots);
            }
            Event::SlotMigration { other, slots, stage: SlotMigrationStage::Granted, .. }
                if servers.has(place, known::GRANT_OUTRANKED) =>
            {
                add(self.granted.entry((me, *other)).or_default(), slots);
            }
            Event::SlotMigrationFailed { slots, .. } => self.end_grants(me, slots),
            Event::SlotsMoved { from, to: Some(to), slots, cause, .. } if me == *to => {
                self.end_grants(me, slots);
                self.note_arrival(slots, *from, me, *cause);
            }
            Event::SlotsMoved {
                from: Some(from),
                to: Some(to),
                slots,
                cause: BindCause::Claim | BindCause::Update,
                ..
            } if me == *from => {
                let granted = self
                    .granted
                    .get(&(*to, me))
                    .map(|granted| granted.intersection(slots))
                    .unwrap_or_default();
                self.fallen_back
                    .extend(granted.iter().filter(|slot| self.last.get(slot) == Some(&(*to, me))));
            }
            Event::Started { .. } => {
                self.importing.remove(&place);
                self.abandoned.remove(&place);
                self.granted.retain(|(source, _), _| *source != me);
            }
            _ => (),
        }
    }

    fn end_import(&mut self, place: Place, slots: &SlotSet) {
        self.importing.entry(place).and_modify(|importing| *importing = importing.without(slots));
    }

    fn end_grants(&mut self, source: NodeIx, slots: &SlotSet) {
        let grants = self.granted.iter_mut().filter(|((node, _), _)| *node == source);
        grants.for_each(|(_, granted)| *granted = granted.without(slots));
    }

    fn note_arrival(&mut self, slots: &SlotSet, from: Option<NodeIx>, to: NodeIx, cause: BindCause) {
        if matches!(cause, BindCause::Migration | BindCause::Command) {
            self.fallen_back.retain(|slot| !slots.contains(*slot));
            self.last.retain(|slot, _| !slots.contains(*slot));
        }
        if let (BindCause::Migration, Some(source)) = (cause, from) {
            self.last.extend(slots.iter().map(|slot| (slot, (source, to))));
            add(self.exported.entry(source).or_default(), slots);
        }
    }

    /// Whether an atomic migration is bringing this slot to a place.
    pub(crate) fn is_importing(&self, place: Place, slot: Slot) -> bool {
        self.importing.get(&place).is_some_and(|slots| slots.contains(slot))
    }

    /// Whether an atomic import of this slot has failed in the process at a place.
    pub(crate) fn has_abandoned(&self, place: Place, slot: Slot) -> bool {
        self.abandoned.get(&place).is_some_and(|slots| slots.contains(slot))
    }

    /// Whether an atomic migration has ever taken this slot from a node.
    pub(crate) fn has_exported(&self, source: NodeIx, slot: Slot) -> bool {
        self.exported.get(&source).is_some_and(|slots| slots.contains(slot))
    }

    /// Whether `source` has granted all these slots to `target`.
    pub(crate) fn has_granted(&self, source: NodeIx, target: NodeIx, slots: &SlotSet) -> bool {
        self.granted.get(&(source, target)).is_some_and(|granted| slots.without(granted).is_empty())
    }

    /// The known weakness by which no node claims a slot after its atomic migration.
    pub(crate) fn why_unclaimed(&self, slot: Slot) -> Option<&'static str> {
        self.fallen_back.contains(&slot).then_some(known::GRANT_OUTRANKED)
    }
}

fn add(to: &mut SlotSet, slots: &SlotSet) {
    *to = to.union(slots);
}
