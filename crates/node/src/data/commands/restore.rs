//! DUMP and RESTORE, which move values between nodes. RESTORE-ASKING is RESTORE into a slot that is being imported.
//!
//! Rules: RD-11, RP-32. The TTL is propagated as an absolute time. The eviction policy decides whether IDLETIME or FREQ
//! is applied.

use rcsim_protocol::{Change, Command, Reply};

use crate::data::keyspace::KeyEntry;
use crate::data::{Data, rdb};
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word};

/// The options of RESTORE.
#[derive(Default)]
struct RestoreOptions {
    replace: bool,
    absolute: bool,
    idle_s: Option<i64>,
    frequency: Option<u8>,
}

impl RestoreOptions {
    fn parse(command: &Command) -> Result<RestoreOptions, Reply> {
        let mut options = RestoreOptions::default();
        let mut index = 4;
        while index < command.len() {
            let has_value = index + 1 < command.len();
            if command.is(index, "replace") {
                options.replace = true;
            } else if command.is(index, "absttl") {
                options.absolute = true;
            } else if command.is(index, "idletime") && has_value && options.frequency.is_none() {
                index += 1;
                let idle = Some(required_integer(command, index)?).filter(|idle| *idle >= 0);
                let error = || Reply::err("Invalid IDLETIME value, must be >= 0");
                options.idle_s = Some(idle.ok_or_else(error)?);
            } else if command.is(index, "freq") && has_value && options.idle_s.is_none() {
                index += 1;
                let frequency = u8::try_from(required_integer(command, index)?);
                let error = || Reply::err("Invalid FREQ value, must be >= 0 and <= 255");
                options.frequency = Some(frequency.map_err(|_| error())?);
            } else {
                return Err(syntax_error());
            }
            index += 1;
        }
        Ok(options)
    }
}

impl Data {
    pub(crate) fn dump_command(&mut self, command: &Command) -> ReplyResult {
        let (options, server) = (rdb::RdbOptions::from(&*self.settings), self.behaviour.version);
        let entry = self.look_up(word(command, 1));
        Ok(entry.map_or(Reply::Null, |entry| Reply::bulk(rdb::dump(&entry.value, options, server))))
    }

    pub(crate) fn restore_command(&mut self, command: &Command) -> ReplyResult {
        let options = RestoreOptions::parse(command)?;
        let key = word(command, 1);
        if !options.replace && self.look_up(key).is_some() {
            return Err(Reply::error("BUSYKEY Target key name already exists."));
        }
        if options.replace && self.behaviour.has(Change::OverwritesAreAnnounced) {
            // An expired key is not overwritten, but deleted first (DV-132).
            self.drop_if_expired(key);
        }
        let time = required_integer(command, 2)?;
        if time < 0 {
            return Err(Reply::err("Invalid TTL value, must be >= 0"));
        }
        let value = self.packed(rdb::restore(word(command, 3), self.behaviour.version).map_err(Reply::err)?);
        let relative = time > 0 && !options.absolute;
        // As in Redis, a huge TTL overflows to a time in the past.
        let until = if relative { self.clock.key_ms().wrapping_add(time) } else { time };
        let expires_at_ms = (time > 0).then_some(until);
        let is_over = expires_at_ms.is_some_and(|until| self.expires_immediately(until));
        if !is_over {
            self.announce_overwrite(key, value.type_name());
        }
        let replaced = self.keyspace.remove(key).is_some();
        if is_over {
            if replaced {
                self.add_dirty(1);
                self.propagate_as(&[self.server_delete_command(), key]);
            }
            return Ok(Reply::ok());
        }
        self.keyspace.insert(key, KeyEntry { value, expires_at_ms });
        let looks_at_frequency = self.frequency_rules().is_some();
        match (options.idle_s, options.frequency) {
            (Some(idle_s), _) if !looks_at_frequency => self.keyspace.set_idle_s(key, idle_s),
            (_, Some(frequency)) if looks_at_frequency => self.keyspace.set_frequency(key, frequency),
            _ => {}
        }
        self.add_dirty(1);
        if relative {
            let until = until.to_string();
            let mut words: Vec<&[u8]> = command.words().collect();
            words[2] = until.as_bytes();
            words.push(b"ABSTTL");
            self.propagate_as(&words);
        }
        Ok(Reply::ok())
    }
}
