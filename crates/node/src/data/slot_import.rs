//! The keys that an atomic slot migration imports, on the target and on its replicas.
//!
//! Rules: DV-58, DV-59. Until the target owns the slots, their keys are hidden from clients and do not expire: the
//! source sends the deletions.

use rcsim_protocol::{Command, SlotSet, key_slot};

use crate::command_table::CommandTable;
use crate::context::Context;
use crate::data::Data;

impl Data {
    /// Marks slots as being imported, which hides their keys from clients.
    pub(crate) fn begin_import(&mut self, slots: &SlotSet) {
        self.imported = self.imported.union(slots);
    }

    /// Clears the import mark of slots, after the import has succeeded or failed.
    pub(crate) fn end_import(&mut self, slots: &SlotSet) {
        self.imported = self.imported.without(slots);
    }

    /// Whether a key is in a slot that is still being imported.
    pub(crate) fn is_key_being_imported(&self, key: &[u8]) -> bool {
        !self.imported.is_empty() && self.imported.contains(key_slot(key))
    }

    /// The number of keys in slots that are still being imported.
    pub(crate) fn count_keys_being_imported(&self) -> usize {
        self.imported.iter().map(|slot| self.keyspace.count_in_slot(slot)).sum()
    }

    /// Applies and propagates a write from the migration's source. Returns false if `maxmemory` leaves no room for it.
    pub(crate) fn apply_imported_write(&mut self, command: &Command, cx: &mut Context<'_>) -> bool {
        let fits = !self.exceeds_maxmemory()
            || self.evict_keys(cx)
            || !CommandTable::of(self.behaviour.version).may_need_memory(command);
        if fits {
            if let Some(usual) = self.settings.rename_command.with_usual_name(command) {
                self.apply_write(&usual);
            }
            self.propagate(command.clone(), cx);
        }
        fits
    }
}
