//! The keys that an atomic slot migration imports, on the target and on its replicas.
//!
//! Rules: DV-58, DV-59. Until the target owns the slots, their keys are hidden from clients and do not expire: the
//! source sends the deletions. A snapshot lists the running imports, so that whoever loads it hides the same keys.

use rcsim_formats::rdb::SlotImport;
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Command, NodeId, Slot, SlotSet, key_slot};

use crate::command_table::CommandTable;
use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::{DatabaseId, Keyspace};
use crate::effect::BulkTask;

/// The running imports.
#[derive(Clone, Debug)]
pub(crate) struct Imports {
    running: Vec<SlotImport>,
    slots: SlotSet,
}

impl Imports {
    pub(super) fn new(running: Vec<SlotImport>) -> Imports {
        Imports {
            slots: running.iter().fold(SlotSet::empty(), |all, import| all.union(&import.slots())),
            running,
        }
    }

    pub(super) fn has_slots(&self) -> bool {
        !self.slots.is_empty()
    }

    /// Whether a key is in a slot that is still being imported.
    pub(crate) fn hides(&self, key: &[u8]) -> bool {
        self.has_slots() && self.slots.contains(key_slot(key))
    }

    /// The number of keys of the selected database in slots that are still being imported.
    pub(super) fn count_hidden(&self, keyspace: &Keyspace) -> usize {
        self.slots.iter().map(|slot| keyspace.count_in_slot(slot)).sum()
    }

    pub(super) fn assert_bookkeeping(&self) {
        assert_eq!(self.slots, Imports::new(self.running.clone()).slots, "the slots being imported");
    }
}

impl Data {
    /// Marks slots as being imported, which hides their keys from clients.
    pub(crate) fn begin_import(&mut self, name: NodeId, ranges: &[(Slot, Slot)]) {
        let mut imports = std::mem::take(&mut self.imports.running);
        imports.push(SlotImport { name, ranges: ranges.to_vec() });
        self.imports = Imports::new(imports);
    }

    /// Clears the import mark of a job's slots, after the import has succeeded or failed.
    pub(crate) fn end_import(&mut self, name: NodeId) {
        let mut imports = std::mem::take(&mut self.imports.running);
        imports.retain(|import| import.name != name);
        self.imports = Imports::new(imports);
    }

    pub(crate) fn imports(&self) -> &[SlotImport] {
        &self.imports.running
    }

    /// The number of keys of all databases in slots that are still being imported.
    pub(crate) fn total_keys_being_imported(&self) -> usize {
        self.imports.slots.iter().map(|slot| self.keyspace.total_in_slot(slot)).sum()
    }

    /// Applies and propagates a write from the migration's source. Returns false if `maxmemory` leaves no room for it.
    pub(crate) fn apply_imported_write(
        &mut self,
        command: &Command,
        database: DatabaseId,
        cx: &mut Context<'_>,
    ) -> bool {
        let fits = !self.exceeds_maxmemory()
            || self.evict_keys(cx)
            || !CommandTable::of(self.behaviour.version).may_need_memory(command);
        if fits {
            self.select(database);
            if let Some(usual) = self.settings.rename_command.with_usual_name(command) {
                self.apply_write(&usual, cx.clock);
            }
            self.propagate(command.clone(), cx);
            cx.work_on_bulk(BulkTask::Load, Weight::of_command(command).unwrap_or_default());
        }
        fits
    }
}
