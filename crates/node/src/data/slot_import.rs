//! The keys that an atomic slot migration imports, on the target and on its replicas.
//!
//! Rules: DV-58, DV-59. Until the target owns the slots, their keys are hidden from clients and do not expire: the
//! source sends the deletions. A snapshot lists the running imports, so that whoever loads it hides the same keys.

use rcsim_formats::rdb::SlotImport;
use rcsim_protocol::{Command, NodeId, Slot, SlotSet, key_slot};

use crate::command_table::CommandTable;
use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::DatabaseId;

impl Data {
    /// Marks slots as being imported, which hides their keys from clients.
    pub(crate) fn begin_import(&mut self, name: NodeId, ranges: &[(Slot, Slot)]) {
        let mut imports = std::mem::take(&mut self.imports);
        imports.push(SlotImport { name, ranges: ranges.to_vec() });
        self.set_imports(imports);
    }

    /// Clears the import mark of a job's slots, after the import has succeeded or failed.
    pub(crate) fn end_import(&mut self, name: NodeId) {
        let mut imports = std::mem::take(&mut self.imports);
        imports.retain(|import| import.name != name);
        self.set_imports(imports);
    }

    pub(crate) fn imports(&self) -> &[SlotImport] {
        &self.imports
    }

    pub(in crate::data) fn set_imports(&mut self, imports: Vec<SlotImport>) {
        self.imported = imports.iter().fold(SlotSet::empty(), |all, import| all.union(&import.slots()));
        self.imports = imports;
    }

    /// Whether a key is in a slot that is still being imported.
    pub(crate) fn is_key_being_imported(&self, key: &[u8]) -> bool {
        !self.imported.is_empty() && self.imported.contains(key_slot(key))
    }

    /// The number of keys of the selected database in slots that are still being imported.
    pub(crate) fn count_keys_being_imported(&self) -> usize {
        self.imported.iter().map(|slot| self.keyspace.count_in_slot(slot)).sum()
    }

    /// The same for all databases.
    pub(crate) fn total_keys_being_imported(&self) -> usize {
        self.imported.iter().map(|slot| self.keyspace.total_in_slot(slot)).sum()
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
                self.apply_write(&usual);
            }
            self.propagate(command.clone(), cx);
        }
        fits
    }
}
