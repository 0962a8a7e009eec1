//! What has happened to keys since the last look, for notifications and for clients that cache.
//!
//! Keeps: the order. Never: keeps a record that no reader wants.

use super::Bytes;

/// What happened to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyChange {
    /// It came into being; what was written to it follows.
    Created,
    /// Its value was written.
    Written,
    /// Its value was written, or became longer, without a change that counts.
    Lengthened,
    /// The stream at it lost old entries, by the command that wrote it.
    Trimmed,
    /// A stream got a consumer that no command had created.
    ConsumerCreated,
    /// Fields of the hash at it changed, by the event with this name.
    Fields(&'static str),
    /// Subscribers are told of an event of this class and name, although nothing changed by it.
    Announced(char, &'static str),
    /// It was deleted.
    Deleted,
    /// It was deleted because its time was over.
    Expired,
    /// It was deleted because memory was short.
    Evicted,
    /// It was deleted because its slot is another master's.
    Lost,
    /// It expires from now on, or at another time.
    Expires,
    /// It does not expire any longer.
    Persists,
    /// A command that reads did not find it.
    Missed,
    /// All keys were deleted; the record has no key.
    Flushed,
}

/// The records since they were taken last.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyJournal {
    /// Whether there is a reader.
    pub(super) is_kept: bool,
    pub(super) records: Vec<(KeyChange, Bytes)>,
}

impl KeyJournal {
    /// Adds a record, if there is a reader.
    #[inline]
    pub(super) fn note(&mut self, change: KeyChange, key: &[u8]) {
        if self.is_kept {
            self.records.push((change, Bytes::from(key)));
        }
    }

    /// The last record turns out to have this reason.
    pub(super) fn explain(&mut self, change: KeyChange) {
        if let Some((last, _)) = self.records.last_mut() {
            *last = change;
        }
    }
}
