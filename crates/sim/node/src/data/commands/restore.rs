//! DUMP and RESTORE, which move values between nodes. RESTORE-ASKING is RESTORE into a slot that is being imported.
//!
//! Rules: RD-11, RP-32. The TTL is propagated as an absolute time. The eviction policy decides whether IDLETIME or FREQ
//! is applied.

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Change, Command, Reply};

use super::KeyContext;
use super::expiry::server_delete_command;
use crate::data::eviction::frequency_rules;
use crate::data::keyspace::KeyEntry;
use crate::data::limits::packed;
use crate::data::rdb;
use crate::data::room::NO_ROOM_FOR_DATA;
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

pub(crate) fn dump(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let options = rdb::RdbOptions::from(cx.settings);
    let server = cx.behaviour.version;
    let entry = cx.look_up(word(command, 1));
    Ok(entry.map_or(Reply::Null, |entry| Reply::bulk(rdb::dump(&entry.value, options, server))))
}

pub(crate) fn restore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let options = RestoreOptions::parse(command)?;
    let key = word(command, 1);
    let longest = cx.settings.proto_max_bulk_len.min(cx.settings.client_query_buffer_limit).unsigned_abs();
    if Weight::of_key(key).is_some_and(|it| it.keys == 1 && it.bytes > longest) && !cx.execution.replayed {
        // A real server refuses the payload of such a big key while it reads the command.
        return Err(Reply::err("Protocol error: invalid bulk length"));
    }
    if !options.replace && cx.look_up(key).is_some() {
        return Err(Reply::error("BUSYKEY Target key name already exists."));
    }
    if options.replace && cx.behaviour.has(Change::OverwritesAreAnnounced) {
        // An expired key is not overwritten, but deleted first (DV-132).
        cx.drop_if_expired(key);
    }
    let time = required_integer(command, 2)?;
    if time < 0 {
        return Err(Reply::err("Invalid TTL value, must be >= 0"));
    }
    let value =
        rdb::restore_within(word(command, 3), cx.behaviour.version, cx.data_room()).map_err(|error| {
            match error {
                rdb::RestoreError::TooLarge => Reply::error(NO_ROOM_FOR_DATA),
                error => Reply::err(error),
            }
        })?;
    let value = packed(cx.settings, cx.behaviour, value);
    let relative = time > 0 && !options.absolute;
    // As in Redis, a huge TTL overflows to a time in the past.
    let until = if relative { cx.clock.key_ms().wrapping_add(time) } else { time };
    let expires_at_ms = (time > 0).then_some(until);
    let is_over = expires_at_ms.is_some_and(|until| cx.expires_immediately(until));
    if !is_over {
        cx.announce_overwrite(key, value.type_name());
    }
    let replaced = cx.keyspace.remove(key).is_some();
    if is_over {
        if replaced {
            cx.add_dirty(1);
            cx.propagate_as(&[server_delete_command(cx.settings, cx.behaviour), key]);
        }
        return Ok(Reply::ok());
    }
    cx.keyspace.insert(key, KeyEntry { value, expires_at_ms });
    let looks_at_frequency = frequency_rules(cx.settings).is_some();
    match (options.idle_s, options.frequency) {
        (Some(idle_s), _) if !looks_at_frequency => cx.keyspace.set_idle_s(key, idle_s),
        (_, Some(frequency)) if looks_at_frequency => cx.keyspace.set_frequency(key, frequency),
        _ => {}
    }
    cx.add_dirty(1);
    if relative {
        let until = until.to_string();
        let mut words: Vec<&[u8]> = command.words().collect();
        words[2] = until.as_bytes();
        words.push(b"ABSTTL");
        cx.propagate_as(&words);
    }
    Ok(Reply::ok())
}
