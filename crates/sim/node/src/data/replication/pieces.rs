//! The data that a master sends to its replica besides replies: snapshots and the replication stream.

use std::sync::Arc;

use rcsim_protocol::{Command, Offset, ReplicationId, Version};

use crate::data::SlotImport;
use crate::data::keyspace::{DatabaseId, Keyspace};
use crate::data::persistence::serialise_rdb_for_replica;
use crate::data::rdb::StreamPosition;
use crate::effect::Work;

/// A master's whole data set at one replication offset, for a full sync (RP-18).
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The version of the server that made the snapshot; not every version can read it (DV-68).
    pub made_by: Version,
    /// The version whose RDB format the snapshot is written in (DV-68).
    pub written_as: Version,
    /// The master's replication ID.
    pub id: ReplicationId,
    /// The replication offset at which the snapshot was taken.
    pub offset: Offset,
    /// The database that the stream had selected at that offset.
    pub database: DatabaseId,
    /// The keys: a clone that shares all values with the master's keyspace.
    pub keyspace: Keyspace,
    /// The snapshot's size on the wire, in bytes.
    pub length: u64,
    /// The number of keys in the snapshot.
    pub keys: u64,
    /// Whether the sync is diskless; the replica then sends an ACK as soon as it has loaded the snapshot (RP-20).
    pub streamed: bool,
    /// The Unix time in seconds at which the snapshot was taken.
    pub created_s: i64,
    /// The master's migrating and importing slots, as in the RDB field `cluster-slot-states` (DV-104).
    pub open_slots: String,
    /// The master's running slot imports (DV-59).
    pub imports: Vec<SlotImport>,
}

impl Snapshot {
    /// The snapshot's place in the replication stream.
    pub(crate) fn position(&self) -> StreamPosition {
        StreamPosition { id: self.id, offset: self.offset, database: self.database }
    }

    /// The bytes and keys that determine how long producing or loading the snapshot takes.
    pub(crate) fn work(&self) -> Work {
        Work { bytes: self.length, keys: self.keys }
    }

    pub(super) fn has_bulk(&self) -> bool {
        !self.keyspace.bulk().is_zero()
    }

    /// Serialises the transfer as a real replica reads it: the RDB file after its length or, in a diskless sync,
    /// between two EOF marks (RP-20).
    pub fn transfer(&self, compresses: bool) -> Vec<u8> {
        let file = serialise_rdb_for_replica(self, compresses);
        if !self.streamed {
            return [format!("${}\r\n", file.len()).as_bytes(), &file].concat();
        }
        // Redis uses 40 random characters as the EOF mark. The reversed replication ID is as unlikely to occur in the
        // file.
        let mark = self.id.to_string().chars().rev().collect::<String>();
        [format!("$EOF:{mark}\r\n").as_bytes(), &file, mark.as_bytes()].concat()
    }
}

/// A piece of a snapshot in transit. It carries only a byte count; the replica takes the data with the last piece.
#[derive(Clone, Debug)]
pub struct BulkPiece {
    /// The snapshot that this piece belongs to.
    pub snapshot: Arc<Snapshot>,
    /// The size of this piece, in bytes.
    pub bytes: u64,
    /// The bytes of the snapshot transferred so far, including this piece.
    pub received: u64,
}

impl BulkPiece {
    /// Whether this piece completes the snapshot.
    pub fn is_last(&self) -> bool {
        self.received >= self.snapshot.length
    }
}

/// A chunk of the replication stream: the complete commands that one turn sends to a replica.
#[derive(Clone, Debug)]
pub struct StreamChunk {
    /// The commands, in order.
    pub commands: Vec<Command>,
    /// The total RESP length of the commands, in bytes.
    pub bytes: u64,
}

/// Data that a master sends to a replica, other than replies.
#[derive(Clone, Debug)]
pub enum Feed {
    /// A newline that keeps the link alive while the replica waits for its snapshot (RP-18).
    KeepAlive,
    /// A piece of a snapshot.
    Bulk(Arc<BulkPiece>),
    /// A chunk of the replication stream.
    Stream(Arc<StreamChunk>),
}

impl Feed {
    /// The size on the wire, in bytes.
    pub fn wire_len(&self) -> u64 {
        match self {
            Feed::KeepAlive => 1,
            Feed::Bulk(piece) => piece.bytes,
            Feed::Stream(chunk) => chunk.bytes,
        }
    }
}
