//! Key lookups, lazy expiry, and the propagation of writes to replicas and the append-only file (AOF).
//!
//! Rules: RP-3, RP-5, RP-32, MF-9, RD-4. When a command touches an expired key, a master deletes the key and propagates
//! DEL before the command; a replica or a paused master only hides the key. Commands from the master see expired keys
//! too. A write is propagated as it was sent, unless its handler rewrites it, for example to make a TTL absolute. Several
//! propagated commands of one execution are wrapped in MULTI and EXEC.

use rcsim_protocol::{Change, Command, Reply, Rule, Version};

use crate::command_table::{CommandHandler, CommandTable, DataHandler};
use crate::context::Context;
use crate::data::Data;
use crate::data::chance::Chooser;
use crate::data::keyspace::{Bytes, Collection, DatabaseId, KeyChange, KeyEntry, Value};
use crate::data::replication::MasterLink;
use crate::text::arguments::wrong_type;

/// The destinations of a propagated command. A script can change them with `redis.set_repl`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
pub(crate) enum Reach {
    /// Into the append-only file and to the replicas.
    #[default]
    All,
    Log,
    Replicas,
    Nowhere,
}

/// The state of the command or transaction that is running.
#[derive(Clone, Debug, Default)]
pub(crate) struct Execution {
    /// Changes to the data since the start of the process, as Redis counts them for save points (RB-1).
    pub(crate) dirty: u64,
    /// Whether the command is replayed from the replication stream or the AOF.
    replayed: bool,
    /// Whether key lookups count as keyspace hits and misses.
    reads: bool,
    /// The commands to propagate instead of the running command.
    instead: Option<Vec<Command>>,
    /// The commands to propagate when the command or transaction ends.
    pending: Vec<(Command, DatabaseId, Reach)>,
    /// The random generator for commands such as SPOP.
    pub(in crate::data) chooser: Chooser,
    /// Whether the client uses RESP3.
    speaks_resp3: bool,
    /// Whether the ACL keeps the client from reading some keys, which rules out the patterns of SORT.
    has_unreadable_keys: bool,
}

/// Returns the collection in an entry, or a WRONGTYPE error.
pub(in crate::data) fn as_collection<C: Collection>(entry: Option<&KeyEntry>) -> Result<Option<&C>, Reply> {
    match entry.map(|entry| C::of(&entry.value)) {
        None => Ok(None),
        Some(Some(collection)) => Ok(Some(collection)),
        Some(None) => Err(wrong_type()),
    }
}

/// Whether Redis propagates this rewritten command under the name that the client used. Other rewritten commands get
/// their original name, regardless of `rename-command` (CF-44).
fn keeps_client_command_name(propagated: &Command, sent: &Command, version: Version) -> bool {
    let is = |name: &str| sent.is(0, name) && propagated.is(0, name);
    if is("set") {
        return !propagated.is(3, "pxat") || version.has(Change::SetExpiryKeepsName);
    }
    ["xadd", "xtrim", "restore", "restore-asking"].into_iter().any(is)
}

impl Data {
    /// Sets the RESP version (2 or 3) of the client whose commands run next.
    pub(crate) fn set_protocol(&mut self, version: i64) {
        self.execution.speaks_resp3 = version > 2;
    }

    /// Records whether the ACL lets the client of the next command read all keys.
    pub(crate) fn set_may_read_all_keys(&mut self, may_read: bool) {
        self.execution.has_unreadable_keys = !may_read;
    }

    /// Whether the running command may read keys that it does not name.
    pub(in crate::data) fn may_read_all_keys(&self) -> bool {
        self.execution.replayed || !self.execution.has_unreadable_keys
    }

    /// Seeds the random choices of the next command.
    pub(crate) fn seed_random_picks(&mut self, seed: u64) {
        self.execution.chooser.seed(seed);
    }

    /// Builds a reply of pairs: an array of two-element arrays in RESP3, one flat array in RESP2.
    pub(in crate::data) fn pairs(&self, pairs: impl Iterator<Item = (Reply, Reply)>) -> Reply {
        Reply::Array(match self.execution.speaks_resp3 {
            true => pairs.map(|(one, other)| Reply::Array(vec![one, other])).collect(),
            false => pairs.flat_map(|(one, other)| [one, other]).collect(),
        })
    }

    /// Runs a client's data command. Its writes are queued until [`Data::end_execution`] propagates them.
    pub(crate) fn execute(&mut self, run: DataHandler, reads: bool, command: &Command) -> Reply {
        let (dirty, pending) = (self.execution.dirty, self.execution.pending.len());
        self.keyspace.set_access_clock(self.clock.cached_s(), self.frequency_rules());
        self.execution.reads = reads;
        let reply = run(self, command).unwrap_or_else(|error| error);
        self.execution.reads = false;
        self.collect_key_events(command);
        let instead = self.execution.instead.take();
        // Deletions of expired keys count as changes too, but are already queued for propagation.
        let expired = self.execution.pending.len() - pending;
        if self.execution.dirty - dirty != expired as u64 {
            match instead {
                Some(written) => written.into_iter().for_each(|written| {
                    match keeps_client_command_name(&written, command, self.behaviour.version) {
                        true => self.queue_propagation_as_sent(written),
                        false => self.queue_propagation(written),
                    }
                }),
                None => self.queue_propagation_as_sent(command.clone()),
            }
        }
        reply
    }

    /// Propagates the writes of the command or transaction that just ended.
    pub(crate) fn end_execution(&mut self, cx: &mut Context<'_>) {
        if self.execution.pending.is_empty() {
            return;
        }
        let mut pending = std::mem::take(&mut self.execution.pending);
        let bracketed = pending.len() > 1;
        let (first, last) = (pending[0].1, pending[pending.len() - 1].1);
        if bracketed {
            self.propagate_to(Command::new(["MULTI"]), first, Reach::All, cx);
        }
        pending
            .drain(..)
            .for_each(|(command, database, reach)| self.propagate_to(command, database, reach, cx));
        self.execution.pending = pending;
        if bracketed {
            self.propagate_to(Command::new(["EXEC"]), last, Reach::All, cx);
        }
    }

    /// Replays a command from the replication stream or the AOF: without checks, reply or propagation. Commands that do
    /// not touch data are ignored.
    pub(in crate::data) fn apply_write(&mut self, command: &Command) {
        let run: DataHandler =
            match CommandTable::of(self.behaviour.version).look_up(command).map(|found| found.run) {
                Ok(CommandHandler::Data(run)) => run,
                Ok(_) if command.is(0, "function") => Data::replay_function_command,
                Ok(_) if command.is(0, "trimslots") => Data::replay_trimslots,
                _ => return,
            };
        self.execution.replayed = true;
        self.keyspace.set_access_clock(self.clock.cached_s(), self.frequency_rules());
        // Its reply, an error included, is dropped: the master has answered the client.
        let _ = run(self, command);
        self.collect_key_events(command);
        (self.execution.replayed, self.execution.reads) = (false, false);
        self.execution.instead = None;
        self.execution.pending.clear();
    }

    /// Replays the commands of one AOF file, which begins in database 0.
    pub(in crate::data) fn apply_writes<'a>(&mut self, commands: impl IntoIterator<Item = &'a Command>) {
        self.select(DatabaseId::FIRST);
        for command in commands {
            match self.selected_by(command) {
                Some(database) => self.select(database),
                None => self.apply_write(command),
            }
        }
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

    /// The number of commands that are queued for propagation.
    pub(crate) fn queued_propagation_len(&self) -> usize {
        self.execution.pending.len()
    }

    /// The sizes of the pieces in which Redis would append the queued commands to the replication stream: a whole
    /// SELECT, and the headers, arguments and line ends of other commands. Empty if this node produces no stream.
    pub(crate) fn queued_replication_pieces(&self) -> Vec<u64> {
        let pending = &self.execution.pending;
        if pending.is_empty() || self.is_replicating() || self.replication.backlog.is_none() {
            return Vec::new();
        }
        let header = |number: usize| number.to_string().len() as u64 + 3;
        let brackets = ["MULTI", "EXEC"].map(|name| Command::new([name]));
        let sent = pending.iter().filter(|(.., reach)| matches!(reach, Reach::All | Reach::Replicas));
        let mut pieces = Vec::new();
        for command in sent.map(|(command, ..)| command).chain(brackets.iter().filter(|_| pending.len() > 1))
        {
            pieces.push(header(command.len()));
            pieces.extend(command.words().flat_map(|word| [header(word.len()), word.len() as u64, 2]));
        }
        if !pieces.is_empty() && self.is_select_due() {
            pieces.push(self.keyspace.id().select_command().resp_len());
        }
        pieces
    }

    /// Restricts the destinations of all queued commands after the first `length`.
    pub(crate) fn restrict_pending_propagation(&mut self, length: usize, reach: Reach) {
        match reach {
            Reach::Nowhere => self.execution.pending.truncate(length),
            _ => self.execution.pending[length..].iter_mut().for_each(|(.., to)| *to = reach),
        }
    }

    /// Propagates the given command instead of the running command.
    pub(in crate::data) fn propagate_as(&mut self, words: &[&[u8]]) {
        self.propagate_as_many(vec![Command::new(words)]);
    }

    /// Propagates the given commands instead of the running command.
    pub(in crate::data) fn propagate_as_many(&mut self, commands: Vec<Command>) {
        self.execution.instead = Some(commands);
    }

    /// Whether the running command is replayed from the replication stream or the AOF.
    pub(in crate::data) fn is_replayed(&self) -> bool {
        self.execution.replayed
    }

    /// Whether the client uses RESP3.
    pub(in crate::data) fn speaks_resp3(&self) -> bool {
        self.execution.speaks_resp3
    }

    /// Looks up a key and updates its LRU or LFU data. An expired key is not found, and a master deletes it. While a
    /// forked child runs, the access is not recorded, to avoid copy-on-write (EV-4).
    pub(crate) fn look_up(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let has_expired = self.drop_if_expired(key);
        self.record_key_miss(key, has_expired);
        let found = if has_expired {
            None
        } else if self.has_child() {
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
    pub(in crate::data) fn peek(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let has_expired = self.drop_if_expired(key);
        self.record_key_miss(key, has_expired);
        let found = if has_expired { None } else { self.keyspace.get(key) };
        if self.execution.reads {
            self.counts.count_lookup(found.is_some());
        }
        found
    }

    /// Starts counting lookups as keyspace hits and misses: a write command is about to read its source keys.
    pub(in crate::data) fn begin_reading_sources(&mut self) {
        self.execution.reads = true;
    }

    /// Stops counting lookups: the write command has read its source keys.
    pub(in crate::data) fn end_reading_sources(&mut self) {
        self.execution.reads = false;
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
    pub(in crate::data) fn look_up_untracked(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let has_expired = self.keyspace.expiring_len() > 0 && self.expire_if_due(key, true);
        if has_expired { None } else { self.keyspace.get(key) }
    }

    /// Whether a key has expired; a master deletes it.
    pub(in crate::data) fn drop_if_expired(&mut self, key: &[u8]) -> bool {
        self.keyspace.expiring_len() > 0 && self.expire_if_due(key, self.execution.reads)
    }

    /// Whether a key exists and has not expired; deletes nothing (RD-4).
    pub(crate) fn is_live_key(&self, database: DatabaseId, key: &[u8]) -> bool {
        self.keyspace.get_in(database, key).is_some_and(|entry| !self.counts_as_expired(entry))
    }

    /// Whether an entry counts as expired. Replayed commands and import sources never see a key as expired.
    pub(crate) fn counts_as_expired(&self, entry: &KeyEntry) -> bool {
        !self.execution.replayed && entry.is_expired(self.clock.key_ms()) && !self.serves_import_source()
    }

    /// In import mode, a lookup that only reads leaves the expired key in place (DV-131).
    fn expire_if_due(&mut self, key: &[u8], is_read: bool) -> bool {
        if !self.keyspace.get(key).is_some_and(|entry| self.counts_as_expired(entry)) {
            return false;
        }
        if self.may_delete_expired() && !(is_read && self.is_in_import_mode()) {
            self.keyspace.remove_with_reason(KeyChange::Expired, key);
            self.add_dirty(1);
            self.counts.expired_keys += 1;
            if self.is_replicating() {
                return true;
            }
            self.queue_propagation(Command::new([self.expiry_delete_command(), key]));
        }
        true
    }

    /// Whether setting this expiry time deletes the key immediately: only on a master that is not in import mode, and
    /// only for a time in the past.
    pub(in crate::data) fn expires_immediately(&self, until: i64) -> bool {
        until <= self.clock.key_ms()
            && self.replication.link == MasterLink::Off
            && !self.execution.replayed
            && !self.is_in_import_mode()
    }

    /// Whether this node may delete expired keys: only a master does, and not while its clients are paused (RP-32, MF-9).
    pub(super) fn may_delete_expired(&self) -> bool {
        let is_mine = self.replication.link == MasterLink::Off || !self.keeps(Rule::ReplicasDoNotExpire);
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
        while let Some(key) = self.next_expired_key() {
            self.keyspace.remove_with_reason(KeyChange::Expired, &key);
            self.add_dirty(1);
            self.counts.expired_keys += 1;
            if self.is_replicating() {
                // Only with the safeguard `ReplicasDoNotExpire` switched off: a replica deletes without propagating.
                continue;
            }
            self.propagate(Command::new([self.expiry_delete_command(), &key]), cx);
        }
    }

    /// The earliest expired key. Keys in a slot that is being imported are skipped: their source master expires them
    /// (DV-58).
    fn next_expired_key(&self) -> Option<Bytes> {
        let now_ms = self.clock.key_ms();
        let mut expired = self.keyspace.expiring().take_while(|(at, _)| *at < now_ms);
        expired.find(|(_, key)| !self.is_key_being_imported(key)).map(|(_, key)| Bytes::clone(key))
    }

    /// Looks up a collection; an error if the key holds another type.
    pub(in crate::data) fn collection<C: Collection>(&mut self, key: &[u8]) -> Result<Option<&C>, Reply> {
        as_collection(self.look_up(key))
    }

    /// Edits a collection in place, creating it if needed; the caller has checked the key's type. Returns the number of
    /// changes, as reported by `change`.
    pub(in crate::data) fn edit<C: Collection>(
        &mut self,
        key: &[u8],
        change: impl FnOnce(&mut C) -> usize,
    ) -> usize {
        let changes = self.keyspace.edit(key, change).expect("the type was looked at");
        self.add_dirty(changes);
        changes
    }

    /// Overwrites a destination key with a command's result. An empty result deletes the key.
    pub(in crate::data) fn store_result(&mut self, key: &[u8], result: impl Into<Value>) {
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
    pub(in crate::data) fn string_at(&mut self, key: &[u8]) -> Result<Option<Bytes>, Reply> {
        match self.look_up(key).map(|entry| &entry.value) {
            None => Ok(None),
            Some(Value::String(bytes)) => Ok(Some(Bytes::clone(bytes))),
            Some(_) => Err(wrong_type()),
        }
    }

    /// Returns the old string for a write command that replies with it. The lookup counts as a keyspace hit or miss.
    pub(in crate::data) fn read_old_string(&mut self, key: &[u8]) -> Result<Option<Bytes>, Reply> {
        let reads = std::mem::replace(&mut self.execution.reads, true);
        let old = self.string_at(key);
        self.execution.reads = reads;
        old
    }

    /// Writes a string to a key and keeps the key's TTL.
    pub(in crate::data) fn store_string(&mut self, key: &[u8], bytes: impl Into<Bytes>) {
        self.store_string_without_dirty(key, bytes);
        self.add_dirty(1);
    }

    /// Like `store_string`, but does not add to the dirty counter.
    pub(in crate::data) fn store_string_without_dirty(&mut self, key: &[u8], bytes: impl Into<Bytes>) {
        let expires_at_ms = self.keyspace.get(key).and_then(|entry| entry.expires_at_ms);
        self.keyspace.insert(key, KeyEntry { value: Value::String(bytes.into()), expires_at_ms });
    }
}
