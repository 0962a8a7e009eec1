//! Digests of a node's data, for comparing nodes, and the data on its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rcsim_protocol::{Offset, ReplicationId};

/// A digest of all keys, values and times of expiry. Equal data have equal digests; different data have equal digests
/// only with a probability of 2^-64.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DataDigest(pub u64);

impl fmt::Display for DataDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The data of a node, and the point of a replication stream at which it has them (RP-1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataPoint {
    /// The stream.
    pub stream: ReplicationId,
    /// The point in it.
    pub offset: Offset,
    /// The data.
    pub data: DataDigest,
}

/// The result of comparing a node's memory with its AOF.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AofComparison {
    /// A new process could not load the files.
    Unreadable,
    /// The keys that differ, in order, each with whether the memory has it and whether the AOF has it.
    Different(Vec<(Vec<u8>, [bool; 2])>),
}

/// The data on a disk, by key.
pub type StoredData = BTreeMap<Vec<u8>, StoredValue>;

/// The value of a key, in the memory of a node or on a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoredValue {
    /// A string.
    Text(Vec<u8>),
    /// The elements of a list.
    List(Vec<Vec<u8>>),
    /// The members of a set.
    Set(Vec<Vec<u8>>),
    /// The fields of a hash, with their values.
    Hash(Vec<(Vec<u8>, Vec<u8>)>),
    /// The members of a sorted set, with their scores as Redis prints them.
    SortedSet(Vec<(Vec<u8>, Vec<u8>)>),
    /// A stream.
    Stream(StoredStream),
}

/// The id of a stream's entry: Unix time in ms, and a number.
pub type StoredEntryId = (u64, u64);

/// The entries of a stream, and its consumer groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredStream {
    /// The entries, each with its names and values in turn.
    pub entries: Vec<(StoredEntryId, Vec<Vec<u8>>)>,
    /// The groups, by name.
    pub groups: BTreeMap<Vec<u8>, StoredGroup>,
}

/// How far a consumer group has read a stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredGroup {
    /// The last entry that was delivered.
    pub last_id: StoredEntryId,
    /// The entries that were delivered and not acknowledged.
    pub pending: BTreeSet<StoredEntryId>,
}

impl StoredGroup {
    /// Whether a consumer got this entry and acknowledged it.
    pub fn has_processed(&self, entry: StoredEntryId) -> bool {
        entry <= self.last_id && !self.pending.contains(&entry)
    }
}
