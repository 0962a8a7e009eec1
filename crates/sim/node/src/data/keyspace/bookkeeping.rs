//! Recounts the indexes, sizes and digests of the keyspace.

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::key_slot;

use super::{Bytes, DatabaseId, Keyspace, digest};

/// Hashing this many bytes takes about as long as recounting one item.
const BYTES_PER_ITEM: u64 = 128;

impl Keyspace {
    /// Covers all databases. Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self) -> usize {
        for database in self.databases() {
            database.assert_totals();
            let bulk_keys = database.entries.keys().filter(|key| Weight::of_key(key).is_some()).count();
            assert_eq!(database.bulk_keys, bulk_keys as u64, "the number of bulk keys");
            let bulk: Weight = database.entries.keys().filter_map(|key| Weight::of_key(key)).sum();
            assert_eq!(database.bulk, bulk, "the weight of the bulk keys");
            database.assert_slot_index();
            database.assert_expiry_indexes();
        }
        (3 * self.total_keys() + self.total_bytes() / BYTES_PER_ITEM) as usize
    }

    pub(crate) fn assert_watchers(&self, watches: &[(DatabaseId, &Bytes)]) {
        for database in self.databases() {
            let mut keys = watches.iter().filter(|(id, _)| *id == database.id).map(|(_, key)| *key);
            database.watched.assert_bookkeeping(&mut keys);
        }
    }

    fn assert_totals(&self) {
        let mut sum = 0_u64;
        let mut bytes = 0;
        for (key, record) in &self.entries {
            assert_eq!(record.digest, record.entry.value.digest(), "the digest of {}", key.escape_ascii());
            sum = sum.wrapping_add(digest::of_key(digest::of_bytes(key), &record.entry, record.digest));
            bytes += key.len() as u64 + record.entry.value.bytes();
        }
        assert_eq!((self.digest, self.bytes), (sum, bytes), "the digest and the size of a database");
        let parts = self.entries.values().map(|record| record.entry.value.parts());
        assert_eq!(self.parts, parts.sum::<u64>(), "the number of elements in a database");
    }

    fn assert_slot_index(&self) {
        for (slot, keys) in &self.by_slot {
            let ends_in_time = keys.last().is_some_and(|(number, _)| *number <= self.created);
            assert!(
                ends_in_time && keys.is_sorted_by(|one, next| one.0 < next.0),
                "the order of the keys in slot {slot}"
            );
            for (number, key) in keys {
                let stored = self.entries.get(key).map(|record| (key_slot(key), record.number));
                assert_eq!(Some((*slot, *number)), stored, "the slot index at {}", key.escape_ascii());
            }
        }
        assert_eq!(
            self.by_slot.values().map(Vec::len).sum::<usize>(),
            self.len(),
            "the size of the slot index"
        );
    }

    fn assert_expiry_indexes(&self) {
        let mut with_ttl = 0;
        for (key, record) in &self.entries {
            let name = key.escape_ascii();
            if let Some(at) = record.entry.expires_at_ms {
                with_ttl += 1;
                let can_be_drawn = self.expiring_to_draw.as_ref().is_none_or(|keys| keys.contains(key));
                assert!(
                    can_be_drawn && self.expiring.contains(&(at, Bytes::clone(key))),
                    "a TTL index lacks {name}"
                );
            }
            if let Some(at) = record.entry.value.next_field_expiry() {
                let indexed = self.expiring_fields.get(key);
                assert!(
                    indexed.is_some_and(|it| it <= at),
                    "a field of {name} expires at {at}, not {indexed:?}"
                );
            }
        }
        let to_draw = self.expiring_to_draw.as_ref().map_or(with_ttl, |keys| keys.len());
        assert_eq!([self.expiring.len(), to_draw], [with_ttl; 2], "the sizes of the TTL indexes");
        assert!(
            self.expiring_fields.due(i64::MAX).all(|key| self.hash(key).is_some()),
            "a deleted hash has field TTLs"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Corrupts a database, and selects another.
    fn recount_after(corrupt: fn(&mut Keyspace)) {
        let mut keyspace = Keyspace::default();
        keyspace.insert_string(b"key", b"value");
        keyspace.set_expiry(b"key", Some(1000));
        corrupt(&mut keyspace);
        keyspace.select(DatabaseId(1));
        keyspace.assert_bookkeeping();
        keyspace.assert_watchers(&[]);
    }

    #[test]
    #[should_panic(expected = "the size of a database")]
    fn a_wrong_size_is_caught() {
        recount_after(|keyspace| keyspace.bytes += 1);
    }

    #[test]
    #[should_panic(expected = "the slot index")]
    fn a_stale_slot_index_is_caught() {
        recount_after(|keyspace| keyspace.by_slot.clear());
    }

    #[test]
    #[should_panic(expected = "a TTL index lacks key")]
    fn a_stale_ttl_index_is_caught() {
        recount_after(|keyspace| keyspace.expiring.clear());
    }

    #[test]
    #[should_panic(expected = "the watchers of keys")]
    fn a_leaked_watcher_is_caught() {
        recount_after(|keyspace| _ = keyspace.watch(&Bytes::from(&b"key"[..])));
    }
}
