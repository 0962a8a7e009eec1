//! The index of hashes that have fields with a TTL, ordered by expiry time. Rules: DV-82.
//!
//! A hash's time in the index is never later than its earliest field expiry. Ordinary edits can only remove TTLs, so they
//! need not update the index.

use super::{Bytes, HashValue, KeyChange, Keyspace, Value};

impl Keyspace {
    /// The hash at a key, whether the key has expired or not.
    pub(crate) fn hash(&self, key: &[u8]) -> Option<&HashValue> {
        if let Value::Hash(hash) = &self.get(key)?.value { Some(hash) } else { None }
    }

    /// Like [`Keyspace::edit`], for a change that may set field TTLs. If anything changes, the keyspace events `events`
    /// are sent instead of the command's usual event.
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

    /// The keys that may have expired fields. [`Keyspace::edit_fields`] corrects an outdated index entry.
    pub(crate) fn keys_with_due_fields(&self, now_ms: i64) -> impl Iterator<Item = &Bytes> {
        self.expiring_fields.due(now_ms)
    }
}
