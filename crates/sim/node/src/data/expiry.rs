//! Which keys count as expired and who may delete them, and the active expiry of keys and hash fields in the cron.
//!
//! Rules: RP-32, MF-9, RD-4, DV-82.

use rcsim_protocol::{Change, Command, Rule};

use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::commands::expiry::expiry_delete_command;
use crate::data::commands::field_expiry::remove_fields;
use crate::data::keyspace::{Bytes, DatabaseId, KeyChange, KeyEntry};

impl Data {
    /// The time that the TTLs of keys and fields are compared with, in Unix ms; `i64::MIN` for replayed commands and
    /// import sources, so that nothing counts as expired.
    #[inline]
    pub(super) fn expiry_now_ms(&self, clock: Clock) -> i64 {
        if self.execution.replayed || self.serves_import_source() { i64::MIN } else { clock.key_ms() }
    }

    /// Whether an entry counts as expired.
    pub(crate) fn counts_as_expired(&self, entry: &KeyEntry, clock: Clock) -> bool {
        entry.is_expired(self.expiry_now_ms(clock))
    }

    /// Whether a key exists and has not expired; deletes nothing (RD-4).
    pub(crate) fn is_live_key(&self, database: DatabaseId, key: &[u8], clock: Clock) -> bool {
        self.keyspace.get_in(database, key).is_some_and(|entry| !self.counts_as_expired(entry, clock))
    }

    /// Whether this node may delete expired keys: only a master does, and not while its clients are paused (RP-32, MF-9).
    pub(super) fn may_delete_expired(&self) -> bool {
        let is_mine = !self.is_replicating() || !self.keeps(Rule::ReplicasDoNotExpire);
        is_mine && !self.is_paused
    }

    /// Active expiry: deletes all expired keys, earliest first. Real Redis samples keys, so there some stay hidden in
    /// memory a little longer.
    #[inline]
    pub(crate) fn delete_expired_keys(&mut self, cx: &mut Context<'_>) {
        if self.keyspace.total_expiring() > 0 {
            self.for_each_database(|data| data.delete_due_keys(cx));
        }
    }

    #[inline(never)]
    fn delete_due_keys(&mut self, cx: &mut Context<'_>) {
        if !self.may_delete_expired() || self.only_expires_on_access || self.is_in_import_mode() {
            return;
        }
        while let Some(key) = self.next_expired_key(cx.clock) {
            self.keyspace.remove_with_reason(KeyChange::Expired, &key);
            self.execution.dirty += 1;
            self.counts.expired_keys += 1;
            if self.is_replicating() {
                // Only with the safeguard `ReplicasDoNotExpire` switched off: a replica deletes without propagating.
                continue;
            }
            self.propagate(Command::new([expiry_delete_command(&self.settings), &key]), cx);
        }
    }

    /// The earliest expired key. Keys in a slot that is being imported are skipped: their source master expires them
    /// (DV-58).
    fn next_expired_key(&self, clock: Clock) -> Option<Bytes> {
        let now_ms = clock.key_ms();
        let mut expired = self.keyspace.expiring().take_while(|(at, _)| *at < now_ms);
        expired.find(|(_, key)| !self.imports.hides(key)).map(|(_, key)| Bytes::clone(key))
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
        let now_ms = cx.clock.key_ms();
        if !self.may_delete_expired() || self.only_expires_on_access || self.is_in_import_mode() {
            return;
        }
        let due = self.keyspace.keys_with_due_fields(now_ms).filter(|key| !self.imports.hides(key));
        for key in due.cloned().collect::<Vec<_>>() {
            let hash = self.keyspace.hash(&key).expect("the index has hashes only");
            let fields: Vec<Bytes> = hash.expired(now_ms).cloned().collect();
            let mut deletions = remove_fields(&mut self.keys(cx.clock), &key, &fields, "hexpired");
            self.execution.dirty += fields.len() as u64;
            if self.is_replicating() {
                // Only with the safeguard `ReplicasDoNotExpire` switched off: a replica deletes without propagating.
                continue;
            }
            if self.behaviour.has(Change::OwnFieldTtlPropagation) && self.keyspace.get(&key).is_none() {
                deletions.push(Command::new([expiry_delete_command(&self.settings), &key]));
                deletions.into_iter().for_each(|deletion| self.keys(cx.clock).queue_propagation(deletion));
                self.end_execution(cx);
            } else {
                deletions.into_iter().for_each(|deletion| self.propagate(deletion, cx));
            }
        }
    }

    /// DEBUG SET-ACTIVE-EXPIRE: switches active expiry in the cron on or off. Lazy expiry continues either way.
    pub(crate) fn set_active_expire(&mut self, is_on: bool) {
        self.only_expires_on_access = !is_on;
    }
}
