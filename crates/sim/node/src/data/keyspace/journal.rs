//! A journal of key events, for keyspace notifications and client-side caching.
//!
//! Events keep their order. Nothing is recorded while neither feature is in use.

use super::Bytes;

/// What happened to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyChange {
    /// The key was created; a `Written` event follows.
    Created,
    /// The key's value was written.
    Written,
    /// BITFIELD rewrote or extended the string without changing any field.
    Lengthened,
    /// XADD trimmed old entries from the stream.
    Trimmed,
    /// A read or a claim created a stream consumer implicitly.
    ConsumerCreated,
    /// Hash fields changed; holds the name of the keyspace event.
    Fields(&'static str),
    /// A keyspace event with this class and name is sent, although the data did not change.
    Announced(char, &'static str),
    /// The key left for another database; holds the name of the keyspace event.
    Transferred(&'static str),
    /// A command deleted the key.
    Deleted,
    /// The key expired.
    Expired,
    /// The key was evicted because of `maxmemory`.
    Evicted,
    /// The key was deleted without an event: another master now owns its slot, or a copy replaces it.
    Lost,
    /// The key's TTL was set or changed.
    Expires,
    /// The key's TTL was removed.
    Persists,
    /// A read command did not find the key.
    Missed,
    /// All keys were deleted; the record has no key.
    Flushed,
}

/// The key events that have not been processed yet.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyJournal {
    /// Whether events are recorded at all.
    pub(super) is_kept: bool,
    pub(super) records: Vec<(KeyChange, Bytes)>,
}

impl KeyJournal {
    /// Records a key event, if recording is on.
    #[inline]
    pub(super) fn note(&mut self, change: KeyChange, key: &[u8]) {
        if self.is_kept {
            self.records.push((change, Bytes::from(key)));
        }
    }

    /// Replaces the kind of the last recorded event.
    pub(super) fn explain(&mut self, change: KeyChange) {
        if let Some((last, _)) = self.records.last_mut() {
            *last = change;
        }
    }
}
