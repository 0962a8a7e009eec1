//! The hashes whose fields expire, by time. Rules: DV-82.
//!
//! A key stands in the index with a time that is not after that of its first field. Plain edits can only take times away,
//! so they need not know of the index.

use super::{Bytes, HashValue, KeyChange, Keyspace, Value};

impl Keyspace {
    /// Whether a field of any hash expires.
    #[inline]
    pub(crate) fn has_expiring_fields(&self) -> bool {
        !self.expiring_fields.is_empty()
    }

    /// The hash at a key, whether the key has expired or not.
    pub(crate) fn hash(&self, key: &[u8]) -> Option<&HashValue> {
        if let Value::Hash(hash) = &self.get(key)?.value { Some(hash) } else { None }
    }

    /// Like [`Keyspace::edit`], for a change that may give fields a time. Subscribers are told `events` if it changes
    /// something, whatever the command is.
    pub(crate) fn edit_fields(
        &mut self,
        key: &[u8],
        events: &[&'static str],
        change: impl FnOnce(&mut HashValue) -> usize,
    ) -> usize {
        let first = self.journal.records.len();
        let changes = self.edit(key, change).expect("the type was looked at");
        let records = &mut self.journal.records;
        if let Some(place) = (first..records.len()).find(|place| records[*place].0 == KeyChange::Written) {
            records.splice(place..=place, events.iter().map(|event| (KeyChange::Fields(event), key.into())));
        }
        self.expiring_fields.set(key, self.hash(key).and_then(HashValue::next_expiry));
        changes
    }

    /// The keys that may have expired fields. [`Keyspace::edit_fields`] takes one out that has none.
    pub(crate) fn keys_with_due_fields(&self, now_ms: i64) -> impl Iterator<Item = &Bytes> {
        self.expiring_fields.due(now_ms)
    }
}

impl Value {
    /// When the first field of a hash expires.
    #[inline]
    pub(super) fn next_field_expiry(&self) -> Option<i64> {
        if let Value::Hash(hash) = self { hash.next_expiry() } else { None }
    }
}
