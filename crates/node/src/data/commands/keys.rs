//! Commands on keys of any type, and on the whole keyspace.
//!
//! Rules: RD-21. KEYS returns keys in the keyspace's deterministic order; real Redis uses the order of its hash table.

use rcsim_protocol::{Change, Command, Reply};

use crate::data::Data;
use crate::data::keyspace::{DatabaseId, KeyEntry, Keyspace};
use crate::text::arguments::{
    ReplyResult, parse_slot_argument, required_int, subcommand_syntax_error, syntax_error, word,
};
use crate::text::pattern::Glob;

impl Data {
    /// EXISTS: a key that is named twice counts twice.
    pub(crate) fn exists_command(&mut self, command: &Command) -> ReplyResult {
        let there = command.words().skip(1).filter(|key| self.peek(key).is_some());
        Ok(Reply::Integer(there.count() as i64))
    }

    /// TOUCH: like EXISTS, but also updates the LRU or LFU data of the keys.
    pub(crate) fn touch_command(&mut self, command: &Command) -> ReplyResult {
        let there = command.words().skip(1).filter(|key| self.look_up(key).is_some());
        Ok(Reply::Integer(there.count() as i64))
    }

    pub(crate) fn unlink_command(&mut self, command: &Command) -> ReplyResult {
        self.del_command(command)
    }

    /// DEL: replies with the number of keys that were deleted.
    pub(crate) fn del_command(&mut self, command: &Command) -> ReplyResult {
        let mut deleted = 0;
        for key in command.words().skip(1) {
            // In import mode, an expired key is deleted and counted like any other (DV-131).
            let exists =
                if self.is_in_import_mode() { self.keyspace.get(key) } else { self.look_up(key) }.is_some();
            if exists {
                self.keyspace.remove(key);
                self.add_dirty(1);
                deleted += 1;
            }
        }
        Ok(Reply::Integer(deleted))
    }

    pub(crate) fn rename_command(&mut self, command: &Command) -> ReplyResult {
        self.rename(command, true)?;
        Ok(Reply::ok())
    }

    pub(crate) fn renamenx_command(&mut self, command: &Command) -> ReplyResult {
        Ok(Reply::Integer(self.rename(command, false)?.into()))
    }

    /// Renames a key; returns whether the command succeeded. Renaming a key to its own name changes nothing.
    fn rename(&mut self, command: &Command, replaces: bool) -> Result<bool, Reply> {
        let (old, new) = (word(command, 1), word(command, 2));
        let entry = self.look_up(old).cloned().ok_or_else(|| Reply::err("no such key"))?;
        if old == new {
            return Ok(replaces);
        }
        if self.look_up(new).is_some() && !replaces {
            return Ok(false);
        }
        let form = self.keyspace.string_form(old);
        self.keyspace.remove(old);
        self.announce_overwrite(new, entry.value.type_name());
        self.keyspace.insert(new, entry);
        self.keyspace.set_string_form(new, form);
        self.add_dirty(1);
        Ok(true)
    }

    /// `COPY source destination [DB number] [REPLACE]`
    pub(crate) fn copy_command(&mut self, command: &Command) -> ReplyResult {
        let (mut replaces, mut target, mut index) = (false, self.keyspace.id(), 3);
        while index < command.len() {
            if command.is(index, "replace") {
                replaces = true;
            } else if command.is(index, "db") && index + 1 < command.len() {
                index += 1;
                target = DatabaseId::among(required_int(command, index)?, self.databases_known_to_copy())
                    .ok_or_else(|| Reply::err("DB index is out of range"))?;
            } else {
                return Err(syntax_error());
            }
            index += 1;
        }
        let elsewhere = target != self.keyspace.id();
        if elsewhere && !self.behaviour.has(Change::DatabasesAreCounted) {
            return Err(Reply::err("Copying to another database is not allowed in cluster mode"));
        }
        let (source, destination) = (word(command, 1), word(command, 2));
        if source == destination && !elsewhere {
            return Err(Reply::err("source and destination objects are the same"));
        }
        self.begin_reading_sources();
        let entry = self.look_up(source).cloned();
        self.end_reading_sources();
        let Some(entry) = entry else { return Ok(Reply::Integer(0)) };
        if elsewhere {
            let is_copied = self.copy_to_database(source, (target, destination), replaces);
            if is_copied {
                self.announce_in(target, "copy_to", destination);
            }
            return Ok(Reply::Integer(is_copied.into()));
        }
        if self.look_up(destination).is_some() && !replaces {
            return Ok(Reply::Integer(0));
        }
        let form = self.keyspace.string_form(source);
        self.announce_overwrite(destination, entry.value.type_name());
        self.keyspace.insert(destination, entry);
        self.keyspace.set_string_form(destination, form);
        self.add_dirty(1);
        Ok(Reply::Integer(1))
    }

    /// Redis 7.0 checks the number against the setting `databases` first, although a cluster node uses only one.
    fn databases_known_to_copy(&self) -> i64 {
        match self.behaviour.has(Change::ClustersHaveOneDatabase) {
            true => self.database_count(),
            false => self.settings.databases.into(),
        }
    }

    pub(crate) fn type_command(&mut self, command: &Command) -> ReplyResult {
        let name = self.peek(word(command, 1)).map_or("none", |entry| entry.value.type_name());
        Ok(Reply::simple(name))
    }

    pub(crate) fn dbsize_command(&mut self, _: &Command) -> ReplyResult {
        Ok(Reply::Integer((self.keyspace.len() - self.count_keys_being_imported()) as i64))
    }

    pub(crate) fn keys_command(&mut self, command: &Command) -> ReplyResult {
        let pattern = word(command, 1);
        let glob = Glob::new(pattern);
        let fits = |key: &[u8]| pattern == b"*" || glob.matches(key);
        let is_shown =
            |key: &[u8], entry: &KeyEntry| !self.counts_as_expired(entry) && !self.is_key_being_imported(key);
        let found = self.keyspace.entries().filter(|(key, entry)| is_shown(key, entry) && fits(key));
        let found = found.map(|(key, _)| Reply::bulk(key)).collect();
        glob.check_limit().map(|()| Reply::Array(found))
    }

    pub(crate) fn swapdb_command(&mut self, _: &Command) -> ReplyResult {
        Err(Reply::err("SWAPDB is not allowed in cluster mode"))
    }

    /// FLUSHALL: empties all databases, and overwrites the RDB file.
    pub(crate) fn flushall_command(&mut self, command: &Command) -> ReplyResult {
        self.flush(command, Keyspace::clear).inspect(|_| self.note_flush())
    }

    pub(crate) fn flushdb_command(&mut self, command: &Command) -> ReplyResult {
        self.flush(command, Keyspace::clear_selected)
    }

    /// A flush counts as a write, and is propagated, even if there were no keys.
    fn flush(&mut self, command: &Command, clear: fn(&mut Keyspace)) -> ReplyResult {
        let known_option = command.len() == 2 && (command.is(1, "sync") || command.is(1, "async"));
        if command.len() > 1 && !known_option {
            return Err(syntax_error());
        }
        self.note_flush_during_slot_migration();
        let before = self.keyspace.total_keys();
        clear(&mut self.keyspace);
        self.add_dirty((before - self.keyspace.total_keys()).max(1) as usize);
        Ok(Reply::ok())
    }

    /// CLUSTER FLUSHSLOT: deletes the keys of a slot, also of one that another node owns (DV-75).
    pub(crate) fn flushslot_command(&mut self, command: &Command) -> ReplyResult {
        if command.len() > 4 {
            return Err(subcommand_syntax_error(command, "CLUSTER"));
        }
        let slot = parse_slot_argument(command, 2)?;
        if command.len() == 4 && !command.is(3, "sync") && !command.is(3, "async") {
            return Err(syntax_error());
        }
        self.add_dirty(self.keyspace.total_in_slot(slot));
        self.for_each_database(|data| data.keyspace.delete_slot(slot));
        Ok(Reply::ok())
    }
}
