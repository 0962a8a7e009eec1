//! Parses the RDB file that a real master sends in a full sync.
//!
//! Rules: RP-21, RB-4. Simulated masters pass their data directly, with only a byte count.

use std::sync::Arc;

use super::{BulkPiece, Snapshot};
use crate::data::Data;
use crate::data::databases::database_count;
use crate::data::keyspace::{KeyEntry, Keyspace};
use crate::data::limits::packed;
use crate::data::rdb::{self, RdbError, StreamPosition};

impl Data {
    /// Parses a real master's RDB file into the last piece of a transfer. `streamed`: the sync was diskless.
    pub(crate) fn read_snapshot(&self, file: &[u8], streamed: bool) -> Result<BulkPiece, RdbError> {
        // A replica keeps expired keys until its master deletes them (RB-6).
        let loaded = rdb::load(file, None, self.behaviour.version)?
            .within(database_count(&self.settings, self.behaviour))?;
        let mut keyspace = Keyspace::default();
        keyspace.set_functions(loaded.functions);
        let keys = loaded.records.len() as u64;
        for record in loaded.records {
            let entry = KeyEntry {
                value: packed(&self.settings, self.behaviour, record.value),
                expires_at_ms: record.expires_at_ms,
            };
            keyspace.select(record.database);
            keyspace.insert(&record.key, entry);
        }
        let StreamPosition { id, offset, database } = loaded.aux.stream.unwrap_or_default();
        let length = file.len() as u64;
        // The file was readable, so it counts as made by this node's own version.
        let made_by = self.behaviour.version;
        let created_s = loaded.aux.created_s;
        let open_slots = loaded.aux.open_slots;
        let written_as = made_by;
        let snapshot = Snapshot {
            made_by,
            written_as,
            id,
            offset,
            database,
            keyspace,
            length,
            keys,
            streamed,
            created_s,
            open_slots,
            imports: loaded.aux.imports,
        };
        Ok(BulkPiece { snapshot: Arc::new(snapshot), bytes: length, received: length })
    }
}
