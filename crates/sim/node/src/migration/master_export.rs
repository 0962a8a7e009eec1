//! A Redis replica knows which slots its master is exporting. If it is promoted after the target has taken them, but
//! before its master's deletions arrive, it deletes their keys itself (DV-60).

use rcsim_protocol::{Change, Command, Slot, SlotSet};

use super::{SlotMigrations, parse_slot_argument};
use crate::data::Data;

impl SlotMigrations {
    /// Tells the replicas of a Redis source the slots of its running export; no slots when the export has ended.
    pub(super) fn replicate_export(&self, slots: &SlotSet, data: &mut Data) {
        if self.behaviour.has(Change::TargetsFetchSlots) {
            let ends = slots.runs().into_iter().flat_map(<[Slot; 2]>::from).map(|slot| slot.to_string());
            let words = ["CLUSTER", "SYNCSLOTS", "EXPORTING"].map(str::to_owned).into_iter().chain(ends);
            data.replicate_command(Command::new(words));
        }
    }

    /// Reads the command of [`SlotMigrations::replicate_export`] on a replica.
    pub(super) fn track_export_of_my_master(&mut self, command: &Command) {
        let slot = |index| parse_slot_argument(command, index).ok();
        self.master_export = SlotSet::empty();
        for (first, last) in
            (4..command.len()).step_by(2).filter_map(|index| slot(index - 1).zip(slot(index)))
        {
            self.master_export.insert_range(first, last);
        }
    }

    /// Returns the slots that the master of this replica was exporting, and forgets them.
    pub(crate) fn take_master_export(&mut self) -> SlotSet {
        std::mem::take(&mut self.master_export)
    }
}
