//! What the requests of one application have done to keys, so that two runs can be compared by their data.

use std::sync::Arc;

/// The changes that are kept of one host. They take about 10 MB.
pub const MOST_CHANGES: usize = 100_000;
/// Keys can be very long, so their bytes have a limit of their own.
const MOST_KEY_BYTES: usize = 16 << 20;

/// The changes in the order in which they were executed. Clones share them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ChangeLog {
    changes: Arc<Vec<KeyChange>>,
    key_bytes: usize,
    has_overflowed: bool,
}

/// A change of one key by one command.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct KeyChange {
    /// The number of the database.
    pub database: u32,
    /// The whole key.
    pub key: Arc<[u8]>,
    /// When it was executed, in virtual ns.
    pub at_ns: u64,
    /// The number of the request, unless that is unknown, as after CLIENT REPLY OFF.
    pub request: Option<u64>,
    /// The [`KeyContent::digest`] of the key before the command; `None` if it did not exist.
    pub before: Option<u64>,
    /// The key after the command; `None` if it is gone.
    pub after: Option<KeyContent>,
}

/// What a key holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct KeyContent {
    /// A digest of the value and the time at which it expires.
    pub digest: u64,
    /// A digest of the value alone, which does not change if the same write comes later.
    pub value: u64,
    /// Whether the key or one of its fields expires.
    pub has_ttl: bool,
}

impl ChangeLog {
    /// All changes; `None` if there were too many to keep.
    pub fn all(&self) -> Option<&[KeyChange]> {
        if self.has_overflowed { None } else { Some(&self.changes) }
    }

    /// Appends a change. A part of the changes says nothing about how keys end, so an overflow drops them all.
    pub fn add(&mut self, change: KeyChange) {
        self.key_bytes = self.key_bytes.saturating_add(change.key.len());
        if self.changes.len() == MOST_CHANGES || self.key_bytes > MOST_KEY_BYTES {
            self.has_overflowed = true;
            self.changes = Arc::default();
        }
        if !self.has_overflowed {
            Arc::make_mut(&mut self.changes).push(change);
        }
    }
}
