//! The atomic slot migrations whose trim a process had deferred when it saved a snapshot, and never ran (DV-130).

use litemap::LiteMap;
use rcsim_observe::reason::{SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, NodeView, Place, Record};
use rcsim_protocol::SlotSet;

#[derive(Clone, Default)]
pub(crate) struct ForgottenTrims {
    /// When each process last ended a migration that leaves keys behind, in ns. Its log may show the deferral later.
    last_ends: LiteMap<Place, u64>,
    deferred: Vec<Trim>,
    forgotten: Vec<Trim>,
}

#[derive(Clone, Copy)]
struct Trim {
    place: Place,
    /// The end of its migration, in ns.
    at_ns: u64,
    is_in_snapshot: bool,
}

impl ForgottenTrims {
    /// `node` is the process after the record, if it still exists.
    pub(super) fn observe(&mut self, place: Place, record: &Record, node: Option<&dyn NodeView>) {
        if slots_to_trim(&record.event).is_some() {
            self.last_ends.insert(place, record.at_ns);
        }
        if matches!(record.event, Event::Started { .. }) {
            self.last_ends.remove(&place);
            self.forgotten.extend(self.deferred.iter().filter(|it| it.place == place && it.is_in_snapshot));
        }
        if self.last_ends.is_empty() && self.deferred.is_empty() {
            return;
        }
        match node.map(NodeView::has_deferred_trim) {
            Some(true) => {
                let end = self.last_ends.remove(&place);
                self.deferred.extend(end.map(|at_ns| Trim { place, at_ns, is_in_snapshot: false }));
            }
            Some(false) => self.deferred.retain(|it| it.place != place),
            None => {}
        }
        if matches!(record.event, Event::RdbSaved { .. }) {
            self.deferred.iter_mut().filter(|it| it.place == place).for_each(|it| it.is_in_snapshot = true);
        }
    }

    /// The slots whose trim was forgotten, if the record is the end of such a migration.
    pub(crate) fn slots_of<'a>(&self, record: &'a Record) -> Option<&'a SlotSet> {
        let is_its = |it: &Trim| (Some(it.place), it.at_ns) == (record.place, record.at_ns);
        let slots = slots_to_trim(&record.event)?;
        if self.forgotten.iter().any(is_its) { Some(slots) } else { None }
    }
}

/// A source trims the slots that have left, and a target those whose import has failed.
fn slots_to_trim(event: &Event) -> Option<&SlotSet> {
    match event {
        Event::SlotMigration {
            mark: SlotMark::Migrating,
            stage: SlotMigrationStage::Succeeded,
            slots,
            ..
        }
        | Event::SlotMigrationFailed { mark: SlotMark::Importing, slots, .. } => Some(&slots.0),
        _ => None,
    }
}
