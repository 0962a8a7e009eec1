//! The keyspace: keys with their values and TTLs, indexed by name, by slot and by expiry time, and the function
//! libraries.
//!
//! Rules: KS-1, KS-2, RP-32. Entries are never handed out mutably, so the indexes and the digest are always up to date.
//! Redirection, the hiding and deletion of expired keys, and propagation are decided elsewhere.

mod bookkeeping;
mod databases;
mod draw;
mod expiring_fields;
mod journal;
mod usage;
mod walk;
mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use indexmap::{IndexMap, IndexSet};
pub use rcsim_formats::value::*;
use rcsim_observe::KeyState;
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{Gather, Slot, key_slot};

pub(crate) use self::draw::{Among, sample_distinct_indexes};
pub(crate) use self::journal::KeyChange;
use self::journal::KeyJournal;
pub(crate) use self::usage::FrequencyRules;
use self::usage::UseClock;

/// A node's keys and their values. Methods on keys act on the selected database.
#[derive(Clone, Debug, Default)]
pub struct Keyspace {
    id: DatabaseId,
    /// The databases that are not selected.
    others: BTreeMap<DatabaseId, Keyspace>,
    /// All keys; their order is deterministic but arbitrary.
    entries: IndexMap<Bytes, StoredKey, KeyHash>,
    /// The keys of each slot with their creation numbers, newest last.
    by_slot: BTreeMap<Slot, Vec<(u64, Bytes)>>,
    /// The keys with a TTL, ordered by expiry time.
    expiring: BTreeSet<(i64, Bytes)>,
    /// The keys with a TTL, indexed for random sampling. Built when eviction first samples them.
    expiring_to_draw: Option<IndexSet<Bytes, KeyHash>>,
    /// The hashes that have fields with a TTL.
    expiring_fields: Deadlines,
    /// The number of keys created so far, which is also the creation number of the newest key.
    created: u64,
    digest: u64,
    /// The total size of all keys and values, in bytes.
    bytes: u64,
    /// What the bulk keys stand for.
    bulk: Weight,
    bulk_keys: u64,
    /// The sum of [`Value::parts`].
    parts: u64,
    watched: watch::Watched,
    journal: KeyJournal,
    use_clock: UseClock,
    functions: Functions,
}

/// The encoding that Redis would use for a string, as shown by OBJECT ENCODING and OBJECT REFCOUNT.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StringForm {
    /// Encoded as `int` if the string is an integer.
    Parsed,
    /// Never encoded as `int`: the result of INCRBYFLOAT.
    Text,
    /// Encoded as `raw` at any length, because it was modified in place.
    Edited,
}

/// A key's entry with its metadata.
#[derive(Clone, Debug)]
struct StoredKey {
    entry: KeyEntry,
    /// The creation number: keys are numbered in the order in which they were created.
    number: u64,
    /// The digest of the value.
    digest: u64,
    /// The time of the last access, in Unix seconds, for LRU.
    used_s: i64,
    /// The LFU counter (EV-5), and the time of its last update, in minutes.
    frequency: u8,
    counted_min: u32,
    /// The encoding of the value, if it is a string.
    form: StringForm,
}

impl Keyspace {
    /// The entry of a key, even if the key has expired.
    pub fn get(&self, key: &[u8]) -> Option<&KeyEntry> {
        self.entries.get(key).map(|record| &record.entry)
    }

    /// The digest and the first expiry time of a key, even if the key has expired.
    pub(crate) fn state_of(&self, key: &[u8]) -> Option<KeyState> {
        let StoredKey { entry, digest, .. } = self.entries.get(key)?;
        let expires_ms = entry.expires_at_ms.into_iter().chain(entry.value.next_field_expiry()).min();
        Some(KeyState {
            digest: digest::of_key(0, entry, *digest),
            expires_ms: expires_ms.unwrap_or(i64::MAX),
        })
    }

    /// The digest of a key's value, without its TTL.
    pub(crate) fn value_digest(&self, key: &[u8]) -> Option<u64> {
        self.entries.get(key).map(|stored| stored.digest)
    }

    /// Like [`Self::state_of`], in any database.
    pub(crate) fn state_in(&self, database: DatabaseId, key: &[u8]) -> Option<KeyState> {
        self.database(database)?.state_of(key)
    }

    /// The encoding of the string at a key.
    pub(crate) fn string_form(&self, key: &[u8]) -> StringForm {
        self.entries.get(key).map_or(StringForm::Parsed, |record| record.form)
    }

    /// Sets the encoding of the string at a key.
    pub(crate) fn set_string_form(&mut self, key: &[u8], form: StringForm) {
        if let Some(record) = self.entries.get_mut(key) {
            record.form = form;
        }
    }

    /// The entry of a key in any database.
    #[inline]
    pub fn get_in(&self, database: DatabaseId, key: &[u8]) -> Option<&KeyEntry> {
        self.database(database)?.get(key)
    }

    /// Creates or overwrites a key.
    pub fn insert(&mut self, key: &[u8], entry: KeyEntry) {
        self.watched.touch(key);
        let name = digest::of_bytes(key);
        let digest = entry.value.digest();
        self.digest = self.digest.wrapping_add(digest::of_key(name, &entry, digest));
        self.bytes += entry.value.bytes();
        self.parts += entry.value.parts();
        self.expiring_fields.set(key, entry.value.next_field_expiry());
        let until = entry.expires_at_ms;
        let Some(record) = self.entries.get_mut(key) else {
            self.journal.note(KeyChange::Created, key);
            self.journal.note(KeyChange::Written, key);
            return self.create(key, entry, digest);
        };
        self.journal.note(KeyChange::Written, key);
        let old = std::mem::replace(&mut record.entry, entry);
        let old_digest = std::mem::replace(&mut record.digest, digest);
        (record.used_s, record.form) = (self.use_clock.now_s, StringForm::Parsed);
        self.digest = self.digest.wrapping_sub(digest::of_key(name, &old, old_digest));
        self.bytes -= old.value.bytes();
        self.parts -= old.value.parts();
        self.update_expiry_index(key, old.expires_at_ms, until);
    }

    /// [`Keyspace::insert`] for a string without a TTL. A short old string of the same length is overwritten in place,
    /// without allocating.
    pub(crate) fn insert_string(&mut self, key: &[u8], text: &[u8]) {
        if let Some(record) = self.entries.get_mut(key)
            && let KeyEntry { value: Value::String(old), expires_at_ms: None } = &mut record.entry
            && old.len() == text.len()
        {
            old.overwrite(text);
            let name = digest::of_bytes(key);
            let digest = old.digest();
            let [before, after] =
                [record.digest, digest].map(|value| digest::of_key(name, &record.entry, value));
            self.digest = self.digest.wrapping_sub(before).wrapping_add(after);
            (record.digest, record.used_s, record.form) = (digest, self.use_clock.now_s, StringForm::Parsed);
            self.watched.touch(key);
            return self.journal.note(KeyChange::Written, key);
        }
        self.insert(key, KeyEntry::without_ttl(Value::String(text.into())));
    }

    /// Edits a string in place, or a new empty one. The key must hold no other type.
    pub(crate) fn edit_string(&mut self, key: &[u8], edit: &mut dyn FnMut(&mut StringValue)) {
        let mut string = StringValue::default();
        let mut expires_at_ms = None;
        if let Some(StoredKey { entry, .. }) = self.entries.get_mut(key)
            && let Value::String(old) = &mut entry.value
        {
            // The record keeps the old digest, which `insert` subtracts.
            (string, expires_at_ms) = (take(old), entry.expires_at_ms);
            self.bytes -= string.len() as u64;
        }
        edit(&mut string);
        self.insert(key, KeyEntry { value: Value::String(string), expires_at_ms });
        self.set_string_form(key, StringForm::Edited);
    }

    fn create(&mut self, key: &[u8], entry: KeyEntry, digest: u64) {
        let key = Bytes::from(key);
        self.created += 1;
        if let Some(weight) = Weight::of_key(&key) {
            (self.bulk, self.bulk_keys) = (self.bulk + weight, self.bulk_keys + 1);
        }
        self.bytes += key.len() as u64;
        self.by_slot.entry(key_slot(&key)).or_default().push((self.created, Bytes::clone(&key)));
        if let Some(at) = entry.expires_at_ms {
            self.expiring.insert((at, Bytes::clone(&key)));
            if let Some(keys) = &mut self.expiring_to_draw {
                keys.insert(Bytes::clone(&key));
            }
        }
        let record = StoredKey {
            entry,
            number: self.created,
            digest,
            used_s: self.use_clock.now_s,
            frequency: usage::NEW,
            counted_min: self.use_clock.minute(),
            form: StringForm::Parsed,
        };
        self.entries.insert(key, record);
    }

    /// Deletes a key and returns its entry.
    pub fn remove(&mut self, key: &[u8]) -> Option<KeyEntry> {
        let record = self.entries.swap_remove(key)?;
        let slot = key_slot(key);
        if let Some(keys) = self.by_slot.get_mut(&slot) {
            if let Ok(index) = keys.binary_search_by_key(&record.number, |(number, _)| *number) {
                keys.remove(index);
            }
            if keys.is_empty() {
                self.by_slot.remove(&slot);
            }
        }
        self.unindex_removed_key(key, &record);
        Some(record.entry)
    }

    /// Updates the indexes, the digest and the watchers for a key that was just removed from `entries`.
    fn unindex_removed_key(&mut self, key: &[u8], record: &StoredKey) {
        self.watched.touch(key);
        self.journal.note(KeyChange::Deleted, key);
        if let Some(weight) = Weight::of_key(key) {
            (self.bulk, self.bulk_keys) = (self.bulk - weight, self.bulk_keys - 1);
        }
        let name = digest::of_bytes(key);
        self.digest = self.digest.wrapping_sub(digest::of_key(name, &record.entry, record.digest));
        self.bytes -= key.len() as u64 + record.entry.value.bytes();
        self.parts -= record.entry.value.parts();
        self.update_expiry_index(key, record.entry.expires_at_ms, None);
        self.expiring_fields.set(key, None);
    }

    fn update_expiry_index(&mut self, key: &[u8], from: Option<i64>, to: Option<i64>) {
        if from == to {
            return;
        }
        if let Some(at) = from {
            self.expiring.remove(&(at, Bytes::from(key)));
        }
        if let Some(at) = to {
            self.expiring.insert((at, Bytes::from(key)));
        }
        if let Some(keys) = &mut self.expiring_to_draw {
            match to {
                Some(_) => _ = keys.insert(Bytes::from(key)),
                None => _ = keys.swap_remove(key),
            }
        }
    }

    /// Sets or clears a key's expiry time; returns whether the key exists.
    pub fn set_expiry(&mut self, key: &[u8], expires_at_ms: Option<i64>) -> bool {
        let Some(record) = self.entries.get_mut(key) else { return false };
        self.watched.touch(key);
        let change = if expires_at_ms.is_some() { KeyChange::Expires } else { KeyChange::Persists };
        self.journal.note(change, key);
        let name = digest::of_bytes(key);
        self.digest = self.digest.wrapping_sub(digest::of_key(name, &record.entry, record.digest));
        let before = std::mem::replace(&mut record.entry.expires_at_ms, expires_at_ms);
        self.digest = self.digest.wrapping_add(digest::of_key(name, &record.entry, record.digest));
        self.update_expiry_index(key, before, expires_at_ms);
        true
    }

    /// Edits a collection in place, creating it if needed; `None` if the key holds another type. `change` returns the
    /// number of changes, and WATCH is triggered only if that is not 0. A collection that ends up empty is deleted.
    pub(crate) fn edit<C: Collection>(
        &mut self,
        key: &[u8],
        change: impl FnOnce(&mut C) -> usize,
    ) -> Option<usize> {
        let Some(record) = self.entries.get_mut(key) else {
            let mut new = C::default();
            let changes = change(&mut new);
            if !new.is_empty_collection() {
                self.insert(key, KeyEntry::without_ttl(new.into()));
            }
            return Some(changes);
        };
        let name = digest::of_bytes(key);
        let before = digest::of_key(name, &record.entry, record.digest);
        let bytes = record.entry.value.bytes();
        let parts = record.entry.value.parts();
        let collection = C::of_mut(&mut record.entry.value)?;
        let changes = change(collection);
        let is_empty_collection = collection.is_empty_collection();
        record.digest = collection.totals().digest;
        let after = digest::of_key(name, &record.entry, record.digest);
        self.digest = self.digest.wrapping_sub(before).wrapping_add(after);
        self.bytes = self.bytes - bytes + record.entry.value.bytes();
        self.parts = self.parts - parts + record.entry.value.parts();
        if changes > 0 {
            self.watched.touch(key);
            self.journal.note(KeyChange::Written, key);
        }
        if is_empty_collection {
            self.remove(key);
        }
        Some(changes)
    }

    /// Deletes the keys of all databases. The functions stay (CM-33).
    pub fn clear(&mut self) {
        self.journal.note(KeyChange::Flushed, b"");
        self.replace_all_keys(Keyspace::default());
    }

    /// Deletes the keys of the selected database.
    pub(crate) fn clear_selected(&mut self) {
        self.journal.note(KeyChange::Flushed, b"");
        self.replace_keys(Keyspace::default());
    }

    /// The function libraries.
    pub fn functions(&self) -> &Functions {
        &self.functions
    }

    /// Replaces all function libraries.
    pub fn set_functions(&mut self, functions: Functions) {
        self.functions = functions;
    }

    /// Replaces all databases and function libraries, as after a full sync. Watched keys stay watched.
    pub fn replace_with(&mut self, mut other: Keyspace) {
        if self.total_keys() > 0 {
            self.journal.note(KeyChange::Flushed, b"");
        }
        self.functions = take(&mut other.functions);
        self.replace_all_keys(other);
    }

    fn replace_all_keys(&mut self, mut other: Keyspace) {
        let selected = self.id;
        let mut databases = take(&mut other.others);
        databases.insert(other.id, other);
        let ids: BTreeSet<_> = self.database_ids().into_iter().chain(databases.keys().copied()).gather();
        for id in ids {
            self.select(id);
            self.replace_keys(databases.remove(&id).unwrap_or_default());
        }
        self.select(selected);
    }

    /// Replaces the keys of the selected database by those of `other`.
    fn replace_keys(&mut self, other: Keyspace) {
        // After a flush the numbers continue, so that the cursor of a running SCAN stays valid.
        let created = if other.created == 0 { self.created } else { other.created };
        let Keyspace { id, others, mut watched, journal, use_clock, functions, entries, .. } = take(self);
        watched.touch_all(|key| entries.contains_key(key) || other.entries.contains_key(key));
        *self = Keyspace { id, others, watched, journal, use_clock, functions, created, ..other };
    }

    /// Switches the recording of key events on or off.
    pub(crate) fn set_journal_enabled(&mut self, is_kept: bool) {
        self.journal.is_kept = is_kept;
    }

    /// Whether key events are recorded.
    #[inline]
    pub(crate) fn has_journal(&self) -> bool {
        self.journal.is_kept
    }

    /// Records a key event that does not follow from a write to the entry, such as a key miss.
    #[inline]
    pub(crate) fn note(&mut self, change: KeyChange, key: &[u8]) {
        self.journal.note(change, key);
    }

    /// Replaces the kind of the last recorded key event by a more specific one.
    pub(crate) fn explain(&mut self, change: KeyChange) {
        self.journal.explain(change);
    }

    /// Deletes the keys of slots that another master now owns. With `is_told`, tracking clients get invalidations.
    pub(crate) fn delete_lost_slots(&mut self, slots: &[Slot], is_told: bool) {
        let is_kept = self.journal.is_kept;
        let first = self.journal.records.len();
        self.journal.is_kept &= is_told;
        slots.iter().for_each(|slot| self.delete_slot(*slot));
        self.journal.records[first..].iter_mut().for_each(|(change, _)| *change = KeyChange::Lost);
        self.journal.is_kept = is_kept;
    }

    /// Deletes a key, and records the reason as the key event.
    pub(crate) fn remove_with_reason(&mut self, why: KeyChange, key: &[u8]) -> Option<KeyEntry> {
        self.remove(key).inspect(|_| self.journal.explain(why))
    }

    /// Takes the key events recorded since the last call.
    #[inline]
    pub(crate) fn take_key_events(&mut self) -> Vec<(KeyChange, Bytes)> {
        take(&mut self.journal.records)
    }

    /// Adds a watcher (WATCH) to a key; returns the key's current change count.
    pub(crate) fn watch(&mut self, key: &Bytes) -> u64 {
        self.watched.add(key)
    }

    /// Removes one watcher from a key.
    pub(crate) fn unwatch(&mut self, database: DatabaseId, key: &[u8]) {
        if let Some(database) = self.database_mut(database) {
            database.watched.remove(key);
        }
    }

    /// How often a watched key has changed.
    pub(crate) fn changes(&self, database: DatabaseId, key: &[u8]) -> u64 {
        self.database(database).map_or(0, |database| database.watched.count(key))
    }

    /// The creation number of a key, by which older keys come first; `None` if the key does not exist.
    pub(crate) fn creation_number(&self, database: DatabaseId, key: &[u8]) -> Option<u64> {
        Some(self.database(database)?.entries.get(key)?.number)
    }

    /// How often any watched key has changed, in any database.
    pub(crate) fn watched_changes(&self) -> u64 {
        self.total(|database| database.watched.changes)
    }

    /// How many keys there are, expired ones included.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// All keys with what they hold, in the order of the keys.
    pub fn entries(&self) -> impl ExactSizeIterator<Item = (&Bytes, &KeyEntry)> + Clone {
        let mut sorted: Vec<(&Bytes, &StoredKey)> = self.entries.iter().collect();
        sorted.sort_unstable_by_key(|(key, _)| *key);
        sorted.into_iter().map(|(key, record)| (key, &record.entry))
    }

    /// The number of keys with a TTL.
    pub fn expiring_len(&self) -> usize {
        self.expiring.len()
    }

    /// The keys with a TTL and their expiry times, earliest first.
    pub fn expiring(&self) -> impl Iterator<Item = (i64, &Bytes)> {
        self.expiring.iter().map(|(at, key)| (*at, key))
    }

    /// The expiry times of all keys with a TTL, for `avg_ttl` in INFO.
    pub fn expiry_times(&self) -> impl Iterator<Item = i64> {
        self.expiring.iter().map(|(at, _)| *at)
    }

    /// How many keys a slot has.
    pub fn count_in_slot(&self, slot: Slot) -> usize {
        self.by_slot.get(&slot).map_or(0, Vec::len)
    }

    /// The keys of a slot, newest first (KS-2).
    pub fn keys_in_slot(&self, slot: Slot) -> impl Iterator<Item = &Bytes> {
        self.by_slot.get(&slot).into_iter().flatten().rev().map(|(_, key)| key)
    }

    /// Deletes the keys of a slot (SO-11).
    pub fn delete_slot(&mut self, slot: Slot) {
        for (_, key) in self.by_slot.remove(&slot).unwrap_or_default() {
            if let Some(record) = self.entries.swap_remove(&key) {
                self.unindex_removed_key(&key, &record);
            }
        }
    }

    /// A 64-bit hash of all data, independent of the order of insertion. Checkers compare nodes by it.
    pub fn digest(&self) -> u64 {
        // An odd factor loses no bits, and makes the database's number matter.
        let of_keys = self.total(|database| database.digest.wrapping_mul(2 * u64::from(database.id.0) + 1));
        of_keys.wrapping_add(self.functions.digest())
    }

    /// The part of [`Keyspace::digest`] that each slot with keys makes up.
    pub(crate) fn slot_digests(&self) -> BTreeMap<Slot, u64> {
        let mut sums = BTreeMap::<Slot, u64>::new();
        for (key, digest) in self.key_digests() {
            let sum = sums.entry(key_slot(key)).or_default();
            *sum = sum.wrapping_add(digest);
        }
        sums
    }

    /// The part of [`Keyspace::digest`] that each key makes up.
    pub(crate) fn key_digests(&self) -> impl Iterator<Item = (&Bytes, u64)> {
        self.databases().flat_map(|database| {
            database.entries.iter().map(move |(key, record)| {
                let of_key = digest::of_key(digest::of_bytes(key), &record.entry, record.digest);
                (key, of_key.wrapping_mul(2 * u64::from(database.id.0) + 1))
            })
        })
    }

    /// The memory that rcsim itself needs for this data, in bytes.
    pub(crate) fn footprint(&self) -> u64 {
        // A key has an entry, a name, a value and places in the indexes.
        self.total(|it| it.bytes + OVERHEAD * (3 * it.len() as u64 + it.parts)) + self.functions.memory()
    }

    /// The total size of all keys and values, in bytes.
    pub fn total_bytes(&self) -> u64 {
        self.total(|database| database.bytes)
    }

    /// The [memory](Keyspace::memory) of a server without data, in bytes.
    pub const EMPTY_MEMORY: u64 = 1_500_000;

    /// A rough estimate of the memory that a real server would use for this data, in bytes; for `maxmemory` only.
    pub fn memory(&self) -> u64 {
        Keyspace::EMPTY_MEMORY + self.data_size() + self.total(|database| database.bulk.memory)
    }

    /// The part of [`Keyspace::memory`] that an empty server does not use.
    pub(crate) fn data_size(&self) -> u64 {
        const PER_KEY: u64 = 72;
        self.total_bytes() + PER_KEY * self.total_keys() + self.functions.memory()
    }

    /// A rough estimate of the size of an RDB snapshot of this data, in bytes.
    pub fn snapshot_len(&self) -> u64 {
        self.total_bytes() + 4 * self.total_keys() + self.functions.bytes() + self.bulk().bytes
    }
}

/// Two keyspaces are equal if they have the same keys, values and functions, in any order.
impl PartialEq for Keyspace {
    fn eq(&self, other: &Keyspace) -> bool {
        let has_same_keys = |database: &Keyspace| {
            database.entries.iter().all(|(key, stored)| other.get_in(database.id, key) == Some(&stored.entry))
        };
        self.digest() == other.digest()
            && self.total_keys() == other.total_keys()
            && self.functions == other.functions
            && self.databases().all(has_same_keys)
    }
}

impl Eq for Keyspace {}

#[cfg(test)]
mod tests;
