//! The context of a command on keys: lookups, lazy expiry, and the queue of writes to propagate.
//!
//! Rules: RP-3, RP-32, MF-9. When a command touches an expired key, a master deletes the key and propagates DEL before
//! the command; a replica or a paused master only hides the key. Commands from the master see expired keys too.

use rcsim_protocol::{Behaviour, Change, Command, Reply, Settings};

use super::expiry::expiry_delete_command;
use crate::context::Clock;
use crate::data::counts::DataCounts;
use crate::data::execution::{Execution, Reach};
use crate::data::key_events::{KeyNotice, select_database};
use crate::data::keyspace::{Collection, DatabaseId, KeyChange, KeyEntry, Keyspace, StringValue, Value};
use crate::data::slot_import::Imports;
use crate::text::arguments::wrong_type;

/// All that a command on keys can read or change. Of replication and persistence it gets only a few facts, which no
/// such command changes.
pub(crate) struct KeyContext<'a> {
    pub(in crate::data) keyspace: &'a mut Keyspace,
    pub(in crate::data) execution: &'a mut Execution,
    pub(in crate::data) counts: &'a mut DataCounts,
    pub(in crate::data) notices: &'a mut Vec<KeyNotice>,
    pub(in crate::data) imports: &'a Imports,
    pub(in crate::data) settings: &'a Settings,
    pub(in crate::data) behaviour: Behaviour,
    pub(in crate::data) clock: Clock,
    /// The time that TTLs are compared with, in Unix ms; `i64::MIN` if nothing counts as expired.
    pub(in crate::data) expiry_now_ms: i64,
    pub(in crate::data) may_delete_expired: bool,
    pub(in crate::data) is_replicating: bool,
    pub(in crate::data) is_in_import_mode: bool,
    pub(in crate::data) hash_seed: u64,
    /// A forked child is running.
    pub(in crate::data) has_child: bool,
}

/// Returns the collection in an entry, or a WRONGTYPE error.
pub(super) fn as_collection<C: Collection>(entry: Option<&KeyEntry>) -> Result<Option<&C>, Reply> {
    match entry.map(|entry| C::of(&entry.value)) {
        None => Ok(None),
        Some(Some(collection)) => Ok(Some(collection)),
        Some(None) => Err(wrong_type()),
    }
}

impl KeyContext<'_> {
    /// Whether the running command may read keys that it does not name.
    pub(super) fn may_read_all_keys(&self) -> bool {
        self.execution.replayed || !self.execution.has_unreadable_keys
    }

    /// Builds a reply of pairs: an array of two-element arrays in RESP3, one flat array in RESP2.
    pub(super) fn pairs(&self, pairs: impl Iterator<Item = (Reply, Reply)>) -> Reply {
        Reply::Array(match self.execution.speaks_resp3 {
            true => pairs.map(|(one, other)| Reply::Array(vec![one, other])).collect(),
            false => pairs.flat_map(|(one, other)| [one, other]).collect(),
        })
    }

    /// Adds to the dirty counter, which triggers propagation and save points.
    pub(in crate::data) fn add_dirty(&mut self, times: usize) {
        self.execution.dirty += times as u64;
    }

    /// Queues a command for propagation at the end of the execution.
    pub(in crate::data) fn queue_propagation(&mut self, command: Command) {
        self.execution.pending.push((command, self.keyspace.id(), Reach::All));
    }

    /// Queues a client's command for propagation, under the name that the client used (CF-44).
    pub(in crate::data) fn queue_propagation_as_sent(&mut self, command: Command) {
        self.queue_propagation(self.settings.rename_command.with_present_name(command));
    }

    /// Propagates the given command instead of the running command.
    pub(super) fn propagate_as(&mut self, words: &[&[u8]]) {
        self.propagate_as_many(vec![Command::new(words)]);
    }

    /// Propagates the given commands instead of the running command.
    pub(super) fn propagate_as_many(&mut self, commands: Vec<Command>) {
        self.execution.instead = Some(commands);
    }

    /// Whether the running command is replayed from the replication stream or the AOF.
    pub(super) fn is_replayed(&self) -> bool {
        self.execution.replayed
    }

    /// Whether the client uses RESP3.
    pub(super) fn speaks_resp3(&self) -> bool {
        self.execution.speaks_resp3
    }

    /// Looks up a key and updates its LRU or LFU data. An expired key is not found, and a master deletes it. While a
    /// forked child runs, the access is not recorded, to avoid copy-on-write (EV-4).
    pub(super) fn look_up(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let has_expired = self.drop_if_expired(key);
        self.record_key_miss(key, has_expired);
        let found = if has_expired {
            None
        } else if self.has_child {
            self.keyspace.get(key)
        } else {
            self.keyspace.get_and_touch(key)
        };
        if self.execution.reads {
            self.counts.count_lookup(found.is_some());
        }
        found
    }

    /// Looks up a key without updating its LRU or LFU data.
    pub(super) fn peek(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let has_expired = self.drop_if_expired(key);
        self.record_key_miss(key, has_expired);
        let found = if has_expired { None } else { self.keyspace.get(key) };
        if self.execution.reads {
            self.counts.count_lookup(found.is_some());
        }
        found
    }

    /// Starts counting lookups as keyspace hits and misses: a write command is about to read its source keys.
    pub(super) fn begin_reading_sources(&mut self) {
        self.execution.reads = true;
    }

    /// Stops counting lookups: the write command has read its source keys.
    pub(super) fn end_reading_sources(&mut self) {
        self.execution.reads = false;
    }

    /// Looks up a key that MIGRATE is about to read (MG-2).
    pub(in crate::data) fn has_source(&mut self, key: &[u8]) -> bool {
        self.begin_reading_sources();
        let exists = self.look_up(key).is_some();
        self.end_reading_sources();
        exists
    }

    #[inline]
    fn record_key_miss(&mut self, key: &[u8], has_expired: bool) {
        if self.execution.reads
            && self.keyspace.has_journal()
            && (has_expired || self.keyspace.get(key).is_none())
        {
            self.keyspace.note(KeyChange::Missed, key);
        }
    }

    /// Looks up a key that the command did not name, without updating LRU data or statistics.
    pub(super) fn look_up_untracked(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let has_expired = self.keyspace.expiring_len() > 0 && self.expire_if_due(key, true);
        if has_expired { None } else { self.keyspace.get(key) }
    }

    /// Whether a key has expired; a master deletes it.
    pub(super) fn drop_if_expired(&mut self, key: &[u8]) -> bool {
        self.keyspace.expiring_len() > 0 && self.expire_if_due(key, self.execution.reads)
    }

    /// The entry of a key that has not expired; deletes and records nothing.
    pub(super) fn live_entry(&self, key: &[u8]) -> Option<&KeyEntry> {
        self.keyspace.get(key).filter(|entry| !entry.is_expired(self.expiry_now_ms))
    }

    /// In import mode, a lookup that only reads leaves the expired key in place (DV-131).
    fn expire_if_due(&mut self, key: &[u8], is_read: bool) -> bool {
        if !self.keyspace.get(key).is_some_and(|entry| entry.is_expired(self.expiry_now_ms)) {
            return false;
        }
        if self.may_delete_expired && !(is_read && self.is_in_import_mode) {
            self.keyspace.remove_with_reason(KeyChange::Expired, key);
            self.add_dirty(1);
            self.counts.expired_keys += 1;
            if self.is_replicating {
                return true;
            }
            self.queue_propagation(Command::new([expiry_delete_command(self.settings), key]));
        }
        true
    }

    /// Whether setting this expiry time deletes the key immediately: only on a master that is not in import mode, and
    /// only for a time in the past.
    pub(super) fn expires_immediately(&self, until: i64) -> bool {
        until <= self.clock.key_ms()
            && !self.is_replicating
            && !self.execution.replayed
            && !self.is_in_import_mode
    }

    /// Looks up a collection; an error if the key holds another type.
    pub(super) fn collection<C: Collection>(&mut self, key: &[u8]) -> Result<Option<&C>, Reply> {
        as_collection(self.look_up(key))
    }

    /// Edits a collection in place, creating it if needed; the caller has checked the key's type. Returns the number of
    /// changes, as reported by `change`.
    pub(super) fn edit<C: Collection>(&mut self, key: &[u8], change: impl FnOnce(&mut C) -> usize) -> usize {
        let changes = self.keyspace.edit(key, change).expect("the type was looked at");
        self.add_dirty(changes);
        changes
    }

    /// Overwrites a destination key with a command's result. An empty result deletes the key.
    pub(super) fn store_result(&mut self, key: &[u8], result: impl Into<Value>) {
        self.end_reading_sources();
        let result = result.into();
        if result.is_empty_collection() {
            let was_there = self.keyspace.remove(key).is_some();
            return self.add_dirty(usize::from(was_there));
        }
        self.look_up(key);
        self.announce_overwrite(key, result.type_name());
        self.keyspace.insert(key, KeyEntry::without_ttl(result));
        self.add_dirty(1);
    }

    /// The string at a key; an error if it holds something else.
    pub(super) fn string_at(&mut self, key: &[u8]) -> Result<Option<StringValue>, Reply> {
        match self.look_up(key).map(|entry| &entry.value) {
            None => Ok(None),
            Some(Value::String(bytes)) => Ok(Some(bytes.clone())),
            Some(_) => Err(wrong_type()),
        }
    }

    /// Returns the old string for a write command that replies with it. The lookup counts as a keyspace hit or miss.
    pub(super) fn read_old_string(&mut self, key: &[u8]) -> Result<Option<StringValue>, Reply> {
        let reads = std::mem::replace(&mut self.execution.reads, true);
        let old = self.string_at(key);
        self.execution.reads = reads;
        old
    }

    /// Writes a string to a key and keeps the key's TTL.
    pub(super) fn store_string(&mut self, key: &[u8], bytes: impl Into<StringValue>) {
        self.add_dirty(1);
        let expires_at_ms = self.keyspace.get(key).and_then(|entry| entry.expires_at_ms);
        self.keyspace.insert(key, KeyEntry { value: Value::String(bytes.into()), expires_at_ms });
    }

    /// Writes a part of a string. The caller must hold no clone of the string, or it is copied.
    pub(super) fn write_string(&mut self, key: &[u8], offset: usize, part: &[u8]) {
        self.keyspace.edit_string(key, &mut |string| string.write(offset, part));
        self.add_dirty(1);
    }

    /// Records the events for a key whose whole value is about to be replaced by one of the type `new_type` (DV-132).
    #[inline]
    pub(super) fn announce_overwrite(&mut self, key: &[u8], new_type: &str) {
        if self.keyspace.has_journal()
            && self.behaviour.has(Change::OverwritesAreAnnounced)
            && let Some(old_type) = self.keyspace.get(key).map(|entry| entry.value.type_name())
        {
            self.keyspace.note(KeyChange::Announced('o', "overwritten"), key);
            if old_type != new_type {
                self.keyspace.note(KeyChange::Announced('c', "type_changed"), key);
            }
        }
    }

    /// Selects the database for the rest of the command.
    pub(super) fn select(&mut self, database: DatabaseId) {
        select_database(self.keyspace, self.notices, database);
    }
}
