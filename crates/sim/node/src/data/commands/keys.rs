//! Commands on keys of any type, and on the whole keyspace.
//!
//! Rules: RD-21, DV-57. KEYS returns keys in the keyspace's deterministic order; real Redis uses the order of its hash table.

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Change, Command, Reply};

use super::KeyContext;
use crate::data::databases::{can_have_databases, database_count};
use crate::data::execution::Flush;
use crate::data::keyspace::{DatabaseId, KeyChange, KeyEntry};
use crate::effect::BulkTask;
use crate::text::arguments::{
    ReplyResult, parse_slot_argument, required_int, subcommand_syntax_error, syntax_error, word,
};
use crate::text::pattern::Glob;

/// EXISTS: a key that is named twice counts twice.
pub(crate) fn exists(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let there = command.words().skip(1).filter(|key| cx.peek(key).is_some());
    Ok(Reply::Integer(there.count() as i64))
}

/// TOUCH: like EXISTS, but also updates the LRU or LFU data of the keys.
pub(crate) fn touch(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let there = command.words().skip(1).filter(|key| cx.look_up(key).is_some());
    Ok(Reply::Integer(there.count() as i64))
}

pub(crate) fn unlink(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    del(cx, command)
}

/// DEL: replies with the number of keys that were deleted.
pub(crate) fn del(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let mut deleted = 0;
    for key in command.words().skip(1) {
        // In import mode, an expired key is deleted and counted like any other (DV-131).
        let exists = if cx.is_in_import_mode { cx.keyspace.get(key) } else { cx.look_up(key) }.is_some();
        if exists {
            cx.keyspace.remove(key);
            cx.add_dirty(1);
            deleted += 1;
        }
    }
    Ok(Reply::Integer(deleted))
}

pub(crate) fn rename_command(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    rename(cx, command, true)?;
    Ok(Reply::ok())
}

pub(crate) fn renamenx(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(Reply::Integer(rename(cx, command, false)?.into()))
}

/// Renames a key; returns whether the command succeeded. Renaming a key to its own name changes nothing.
fn rename(cx: &mut KeyContext<'_>, command: &Command, replaces: bool) -> Result<bool, Reply> {
    let old = word(command, 1);
    let new = word(command, 2);
    cx.look_up(old).ok_or_else(|| Reply::err("no such key"))?;
    if old == new {
        return Ok(replaces);
    }
    if cx.look_up(new).is_some() && !replaces {
        return Ok(false);
    }
    let form = cx.keyspace.string_form(old);
    let entry = cx.keyspace.remove(old).expect("the key was looked up");
    cx.announce_overwrite(new, entry.value.type_name());
    cx.keyspace.insert(new, entry);
    cx.keyspace.set_string_form(new, form);
    cx.add_dirty(1);
    Ok(true)
}

/// `COPY source destination [DB number] [REPLACE]`
pub(crate) fn copy(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let mut replaces = false;
    let mut target = cx.keyspace.id();
    let mut index = 3;
    while index < command.len() {
        if command.is(index, "replace") {
            replaces = true;
        } else if command.is(index, "db") && index + 1 < command.len() {
            index += 1;
            target = DatabaseId::among(required_int(command, index)?, databases_known_to_copy(cx))
                .ok_or_else(|| Reply::err("DB index is out of range"))?;
        } else {
            return Err(syntax_error());
        }
        index += 1;
    }
    let elsewhere = target != cx.keyspace.id();
    if elsewhere && !can_have_databases(cx.settings, cx.behaviour.version) {
        return Err(Reply::err("Copying to another database is not allowed in cluster mode"));
    }
    let source = word(command, 1);
    let destination = word(command, 2);
    if source == destination && !elsewhere {
        return Err(Reply::err("source and destination objects are the same"));
    }
    cx.begin_reading_sources();
    let entry = cx.look_up(source).cloned();
    cx.end_reading_sources();
    let Some(entry) = entry else { return Ok(Reply::Integer(0)) };
    if elsewhere {
        let copy = |cx: &mut KeyContext<'_>| cx.keyspace.get(source).cloned();
        let to = Destination { database: target, name: destination, replaces };
        let is_copied = put_into_database(cx, source, to, &copy);
        if is_copied {
            announce_in(cx, target, "copy_to", destination);
        }
        return Ok(Reply::Integer(is_copied.into()));
    }
    if cx.look_up(destination).is_some() && !replaces {
        return Ok(Reply::Integer(0));
    }
    let form = cx.keyspace.string_form(source);
    cx.announce_overwrite(destination, entry.value.type_name());
    cx.keyspace.insert(destination, entry);
    cx.keyspace.set_string_form(destination, form);
    cx.add_dirty(1);
    Ok(Reply::Integer(1))
}

/// `MOVE key db`
pub(crate) fn move_command(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if !can_have_databases(cx.settings, cx.behaviour.version) {
        return Err(Reply::err("MOVE is not allowed in cluster mode"));
    }
    let target = DatabaseId::among(required_int(command, 2)?, database_count(cx.settings, cx.behaviour))
        .ok_or_else(|| Reply::err("DB index is out of range"))?;
    let source = cx.keyspace.id();
    let key = word(command, 1);
    if target == source {
        return Err(Reply::err("source and destination objects are the same"));
    }
    let take = |cx: &mut KeyContext<'_>| cx.keyspace.remove_with_reason(KeyChange::Lost, key);
    let to = Destination { database: target, name: key, replaces: false };
    let is_moved = cx.look_up(key).is_some() && put_into_database(cx, key, to, &take);
    if is_moved {
        cx.keyspace.note(KeyChange::Transferred("move_from"), key);
        announce_in(cx, target, "move_to", key);
    }
    Ok(Reply::Integer(is_moved.into()))
}

/// Where COPY or MOVE puts a key.
struct Destination<'a> {
    database: DatabaseId,
    name: &'a [u8],
    /// Whether a key that already has this name is overwritten.
    replaces: bool,
}

/// Puts a key that exists into another database; returns false if the name is taken there and may not be replaced.
/// `fetch` copies the key or takes it out.
fn put_into_database(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    to: Destination<'_>,
    fetch: &dyn Fn(&mut KeyContext<'_>) -> Option<KeyEntry>,
) -> bool {
    let Destination { database: target, name, replaces } = to;
    let source = cx.keyspace.id();
    let form = cx.keyspace.string_form(key);
    cx.select(target);
    let is_free = cx.look_up(name).is_none() || replaces;
    cx.select(source);
    if is_free {
        let entry = fetch(cx).expect("the key was looked up");
        cx.select(target);
        cx.keyspace.remove_with_reason(KeyChange::Lost, name);
        cx.keyspace.insert(name, entry);
        cx.keyspace.set_string_form(name, form);
        cx.add_dirty(1);
        cx.select(source);
    }
    is_free
}

/// Records the keyspace event for a key that has arrived in another database.
fn announce_in(cx: &mut KeyContext<'_>, target: DatabaseId, event: &'static str, key: &[u8]) {
    let source = cx.keyspace.id();
    cx.select(target);
    cx.keyspace.note(KeyChange::Announced('g', event), key);
    cx.select(source);
}

/// Redis 7.0 checks the number against the setting `databases` first, although a cluster node uses only one.
fn databases_known_to_copy(cx: &KeyContext<'_>) -> i64 {
    match cx.behaviour.has(Change::ClustersHaveOneDatabase) {
        true => database_count(cx.settings, cx.behaviour),
        false => cx.settings.databases.into(),
    }
}

pub(crate) fn type_command(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let name = cx.peek(word(command, 1)).map_or("none", |entry| entry.value.type_name());
    Ok(Reply::simple(name))
}

pub(crate) fn dbsize(cx: &mut KeyContext<'_>, _: &Command) -> ReplyResult {
    Ok(Reply::Integer((cx.keyspace.len() - cx.imports.count_hidden(cx.keyspace)) as i64))
}

pub(crate) fn keys(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let pattern = word(command, 1);
    let glob = Glob::new(pattern);
    let fits = |key: &[u8]| pattern == b"*" || glob.matches(key);
    let is_shown =
        |key: &[u8], entry: &KeyEntry| !entry.is_expired(cx.expiry_now_ms) && !cx.imports.hides(key);
    let found = cx.keyspace.entries().filter(|(key, entry)| is_shown(key, entry) && fits(key));
    let found = found.map(|(key, _)| Reply::bulk(key)).collect();
    glob.check_limit().map(|()| Reply::Array(found))
}

pub(crate) fn swapdb(_: &mut KeyContext<'_>, _: &Command) -> ReplyResult {
    Err(Reply::err("SWAPDB is not allowed in cluster mode"))
}

/// FLUSHALL: empties all databases, and overwrites the RDB file.
pub(crate) fn flushall(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    flush(cx, command, Flush::All)
}

pub(crate) fn flushdb(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    flush(cx, command, Flush::Selected)
}

/// A flush counts as a write, and is propagated, even if there were no keys.
fn flush(cx: &mut KeyContext<'_>, command: &Command, flush: Flush) -> ReplyResult {
    let known_option = command.len() == 2 && (command.is(1, "sync") || command.is(1, "async"));
    if command.len() > 1 && !known_option {
        return Err(syntax_error());
    }
    cx.execution.flush = Some(flush);
    let before = cx.keyspace.total_keys();
    let bulk = cx.keyspace.bulk();
    match flush {
        Flush::Selected => cx.keyspace.clear_selected(),
        Flush::All => cx.keyspace.clear(),
    }
    cx.add_dirty((before - cx.keyspace.total_keys()).max(1) as usize);
    note_flushed_bulk(cx, command, bulk);
    Ok(Reply::ok())
}

/// Notes what a flush has taken of the bulk that was there `before`, unless nobody waits until it is freed (DV-135).
fn note_flushed_bulk(cx: &mut KeyContext<'_>, command: &Command, before: Weight) {
    let last = command.len() - 1;
    let is_lazy =
        command.is(last, "async") || cx.settings.lazyfree_lazy_user_flush && !command.is(last, "sync");
    if is_lazy || before.is_zero() {
        return;
    }
    let task = match cx.behaviour.has(Change::FlushesWaitInBackground) {
        true => BulkTask::AwaitedFlush,
        false => BulkTask::FlushCommand,
    };
    cx.execution.freed.push((task, before - cx.keyspace.bulk()));
}

/// CLUSTER FLUSHSLOT: deletes the keys of a slot, also of one that another node owns (DV-75).
pub(crate) fn flushslot(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if command.len() > 4 {
        return Err(subcommand_syntax_error(command, "CLUSTER"));
    }
    let slot = parse_slot_argument(command, 2)?;
    if command.len() == 4 && !command.is(3, "sync") && !command.is(3, "async") {
        return Err(syntax_error());
    }
    cx.add_dirty(cx.keyspace.total_in_slot(slot));
    let selected = cx.keyspace.id();
    let bulk = cx.keyspace.bulk();
    for database in cx.keyspace.database_ids() {
        cx.select(database);
        cx.keyspace.delete_slot(slot);
    }
    cx.select(selected);
    note_flushed_bulk(cx, command, bulk);
    Ok(Reply::ok())
}
