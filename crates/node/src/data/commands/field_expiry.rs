//! The deletion of expired hash fields. Rules: DV-82, RP-32.
//!
//! As with keys, only a master deletes them, and replayed commands see no field as expired. Redis and Valkey delete them
//! in the cron. Redis also deletes an expired field that a command touches; Valkey only hides it.

use rcsim_protocol::{Change, Command};

use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::{Bytes, KeyChange};

impl Data {
    /// The current time for checking field TTLs, in Unix ms; `i64::MIN` for replayed commands and import sources,
    /// so that nothing counts as expired.
    pub(super) fn field_expiry_now_ms(&self) -> i64 {
        if self.is_replayed() || self.serves_import_source() { i64::MIN } else { self.clock.key_ms() }
    }

    /// The given fields that have expired but are not deleted yet.
    pub(super) fn filter_expired_fields<'a>(
        &self,
        key: &[u8],
        fields: impl Iterator<Item = &'a [u8]>,
    ) -> Vec<Bytes> {
        let Some(hash) = self.keyspace.hash(key) else { return Vec::new() };
        fields.filter(|field| hash.is_expired(field, self.field_expiry_now_ms())).map(Bytes::from).collect()
    }

    /// A Redis master deletes these expired fields, and propagates that before the running command.
    pub(super) fn drop_expired_fields(&mut self, key: &[u8], fields: &[Bytes]) {
        if !fields.is_empty()
            && !self.behaviour.has(Change::ExpiredFieldsAreHidden)
            && self.may_delete_expired()
            && !self.is_replicating()
        {
            for deletion in self.remove_fields(key, fields, "hexpired") {
                self.add_dirty(1);
                self.queue_propagation(deletion);
            }
        }
    }

    /// Before Valkey overwrites fields: sends `hexpired` if some have expired, and returns these, because they count as
    /// new. In import mode, Valkey does neither (DV-131).
    pub(super) fn notify_overwritten_expired_fields<'a>(
        &mut self,
        key: &[u8],
        fields: impl Iterator<Item = &'a [u8]>,
    ) -> Vec<Bytes> {
        let mut expired = if self.behaviour.has(Change::ExpiredFieldsAreHidden) && !self.is_in_import_mode() {
            self.filter_expired_fields(key, fields)
        } else {
            Vec::new()
        };
        if !expired.is_empty() {
            expired.sort_unstable();
            expired.dedup();
            self.keyspace.note(KeyChange::Fields("hexpired"), key);
        }
        expired
    }

    /// Removes fields without adding to the dirty counter. Returns the HDEL commands to propagate.
    pub(super) fn remove_fields(
        &mut self,
        key: &[u8],
        fields: &[Bytes],
        event: &'static str,
    ) -> Vec<Command> {
        let mut removed: Vec<&[u8]> = Vec::new();
        self.keyspace.edit_fields(key, &[event], |hash| {
            removed.extend(fields.iter().map(|field| &**field).filter(|field| hash.remove(field)));
            removed.len()
        });
        self.hdel_commands(key, &removed)
    }

    /// Redis propagates an HDEL for each field that expires, Valkey one for all.
    pub(super) fn hdel_commands(&self, key: &[u8], fields: &[&[u8]]) -> Vec<Command> {
        let at_once = if self.behaviour.has(Change::OwnFieldTtlPropagation) { usize::MAX } else { 1 };
        fields.chunks(at_once).map(|fields| Command::new([&[b"HDEL", key], fields].concat())).collect()
    }

    /// Active expiry on a master: deletes all expired hash fields.
    #[inline]
    pub(crate) fn delete_expired_fields(&mut self, cx: &mut Context<'_>) {
        if self.keyspace.has_expiring_fields() {
            self.for_each_database(|data| data.delete_due_fields(cx));
        }
    }

    #[inline(never)]
    fn delete_due_fields(&mut self, cx: &mut Context<'_>) {
        let now_ms = self.clock.key_ms();
        if !self.may_delete_expired() || self.only_expires_on_access || self.is_in_import_mode() {
            return;
        }
        let due = self.keyspace.keys_with_due_fields(now_ms).filter(|key| !self.is_key_being_imported(key));
        for key in due.cloned().collect::<Vec<_>>() {
            let hash = self.keyspace.hash(&key).expect("the index has hashes only");
            let fields: Vec<Bytes> = hash.expired(now_ms).cloned().collect();
            let mut deletions = self.remove_fields(&key, &fields, "hexpired");
            self.add_dirty(fields.len());
            if self.is_replicating() {
                // Only with the safeguard `ReplicasDoNotExpire` switched off: a replica deletes without propagating.
                continue;
            }
            if self.behaviour.has(Change::OwnFieldTtlPropagation) && self.keyspace.get(&key).is_none() {
                deletions.push(Command::new([self.expiry_delete_command(), &key]));
                deletions.into_iter().for_each(|deletion| self.queue_propagation(deletion));
                self.end_execution(cx);
            } else {
                deletions.into_iter().for_each(|deletion| self.propagate(deletion, cx));
            }
        }
    }
}
