//! The auxiliary fields of an RDB file: its origin and its replication position (RB-4).

use rcsim_protocol::{Change, NodeId, Offset, ReplicationId, Slot, SlotSet, Version};

use crate::value::DatabaseId;

/// The auxiliary fields at the start of an RDB file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Aux {
    /// The version of the server that wrote the file.
    pub made_by: Version,
    /// The creation time of the file, in Unix seconds.
    pub created_s: i64,
    /// The memory the process used, in bytes.
    pub used_memory: u64,
    /// The replication ID and offset of the snapshot, if the server had them (RB-4).
    pub stream: Option<StreamPosition>,
    /// Whether the file is the base of an append-only file (AO-1).
    pub aof_base: bool,
    /// The master's migrating and importing slots (`cluster-slot-states`); empty except in a full sync (DV-104).
    pub open_slots: String,
    /// The running slot imports (DV-59). They follow the fields, each with its own opcode.
    pub imports: Vec<SlotImport>,
}

/// A position in a replication stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamPosition {
    /// The replication ID (`repl-id`).
    pub id: ReplicationId,
    /// The replication offset (`repl-offset`).
    pub offset: Offset,
    /// The database that the stream had selected (`repl-stream-db`).
    pub database: DatabaseId,
}

impl Aux {
    /// The fields as the server writes them, in its order.
    pub(super) fn fields(&self) -> Vec<(&'static str, String)> {
        let name = if self.made_by.has(Change::RdbNamesValkey) { "valkey-ver" } else { "redis-ver" };
        let mut fields = vec![
            (name, self.made_by.numbers().0.to_owned()),
            ("redis-bits", "64".to_owned()),
            ("ctime", self.created_s.to_string()),
            ("used-mem", self.used_memory.to_string()),
        ];
        if let Some(stream) = self.stream {
            fields.push(("repl-stream-db", stream.database.to_string()));
            fields.push(("repl-id", stream.id.to_string()));
            fields.push(("repl-offset", stream.offset.to_string()));
        }
        fields.push(("aof-base", u8::from(self.aof_base).to_string()));
        if !self.open_slots.is_empty() {
            fields.push(("cluster-slot-states", self.open_slots.clone()));
        }
        fields
    }
}

/// Collects the auxiliary fields while a file is loaded. As in Redis, unknown fields are ignored.
#[derive(Default)]
pub(super) struct AuxReader {
    aux: Aux,
    id: Option<ReplicationId>,
    offset: Option<i64>,
    database: Option<u32>,
}

impl AuxReader {
    pub(super) fn take(&mut self, name: &[u8], value: &[u8]) {
        let text = std::str::from_utf8(value).unwrap_or_default();
        match name {
            b"redis-ver" | b"valkey-ver" => {
                let made_it = |version: &Version| version.numbers().0 == text;
                let known = Version::ALL.iter().map(|(version, ..)| *version).find(made_it);
                self.aux.made_by = known.unwrap_or_default();
            }
            b"ctime" => self.aux.created_s = text.parse().unwrap_or_default(),
            b"used-mem" => self.aux.used_memory = text.parse().unwrap_or_default(),
            b"aof-base" => self.aux.aof_base = text == "1",
            b"cluster-slot-states" => text.clone_into(&mut self.aux.open_slots),
            b"repl-stream-db" => self.database = text.parse().ok(),
            b"repl-id" => self.id = ReplicationId::parse(text),
            b"repl-offset" => self.offset = text.parse().ok(),
            _ => {}
        }
    }

    /// Returns the collected fields. The replication position is used only if ID, offset and database are all present
    /// (RB-4).
    pub(super) fn finish(mut self) -> Aux {
        if let (Some(id), Some(offset), Some(database)) = (self.id, self.offset, self.database)
            && offset != -1
        {
            self.aux.stream =
                Some(StreamPosition { id, offset: Offset(offset), database: DatabaseId(database) });
        }
        self.aux
    }
}

/// A running import of an atomic slot migration (DV-59).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotImport {
    /// The name of its job.
    pub name: NodeId,
    /// The first and the last slot of each range.
    pub ranges: Vec<(Slot, Slot)>,
}

impl SlotImport {
    /// The slots of all ranges.
    pub fn slots(&self) -> SlotSet {
        self.ranges
            .iter()
            .fold(SlotSet::empty(), |all, (first, last)| all.union(&SlotSet::range(*first, *last)))
    }
}
