//! XGROUP, XACK and XPENDING: consumer groups and their pending entries.

use rcsim_protocol::{Change, Command, Reply};

use super::KeyContext;
use super::stream_ids::{id_reply, parse_id_argument, parse_range_end, parse_range_start};
use super::stream_producers::default_producer_limits;
use crate::command_table::key_places::{KeyPlaces, NONE, one_at};
use crate::command_table::{Declaration, data};
use crate::data::keyspace::{ConsumerGroup, EntryId, PendingEntry, StreamValue};
use crate::text::arguments::{
    ReplyResult, required_integer, shown, subcommand_syntax_error, syntax_error, word,
};
use crate::text::wording::help;

/// The subcommands of XGROUP.
pub(crate) const SUBCOMMANDS: &[Declaration] = &[
    data("xgroup|create", -5, "write denyoom @stream", key("RW insert"), xgroup_create),
    data("xgroup|createconsumer", 5, "write denyoom @stream", key("RW insert"), xgroup_createconsumer),
    data("xgroup|delconsumer", 5, "write @stream", key("RW delete"), xgroup_delconsumer),
    data("xgroup|destroy", 4, "write @stream", key("RW delete"), xgroup_destroy),
    data("xgroup|help", 2, "loading stale @stream", NONE, xgroup_help),
    data("xgroup|setid", -5, "write @stream", key("RW update"), xgroup_setid),
];

/// The key is the argument after the subcommand.
const fn key(uses: &'static str) -> KeyPlaces {
    one_at(2, uses)
}

const HELP: &[&str] = &[
    "XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CREATE <key> <groupname> <id|$> [option]",
    "    Adds a group that reads the entries after this ID; $ is the stream's last ID.",
    "    With MKSTREAM, a missing key becomes an empty stream. ENTRIESREAD <n> tells",
    "    how many entries count as read, from which the lag is computed.",
    "CREATECONSUMER <key> <groupname> <consumer>",
    "    Adds a consumer before its first read.",
    "DELCONSUMER <key> <groupname> <consumer>",
    "    Drops a consumer with its pending entries, and counts those.",
    "DESTROY <key> <groupname>",
    "    Drops a group with its consumers and pending entries.",
    "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
    "    Makes the group go on reading after this ID.",
];

/// The NOGROUP error for a missing key or group.
pub(super) fn no_key_or_group_error(key: &[u8], group: &[u8]) -> Reply {
    let key = shown(key, usize::MAX);
    let group = shown(group, usize::MAX);
    Reply::error(format!("NOGROUP No such key '{key}' or consumer group '{group}'"))
}

/// Parses the options after the ID: ENTRIESREAD, and for CREATE also MKSTREAM.
fn parse_group_options(command: &Command, creates: bool) -> Result<(bool, Option<u64>), Reply> {
    let mut makes_stream = false;
    let mut entries_read = None;
    let mut index = 5;
    while index < command.len() {
        if creates && command.is(index, "mkstream") {
            makes_stream = true;
        } else if command.is(index, "entriesread") && index + 1 < command.len() {
            index += 1;
            entries_read = match required_integer(command, index)? {
                -1 => None,
                read => {
                    let read = u64::try_from(read);
                    Some(read.map_err(|_| Reply::err("value for ENTRIESREAD must be positive or -1"))?)
                }
            };
        } else {
            return Err(subcommand_syntax_error(command, "XGROUP"));
        }
        index += 1;
    }
    Ok((makes_stream, entries_read))
}

fn xgroup_help(_: &mut KeyContext<'_>, _: &Command) -> ReplyResult {
    Ok(help(HELP))
}

/// Returns the stream that XGROUP names. Fails if the key is missing or, with `needs_group`, the group.
fn look_up_xgroup_stream<'a>(
    cx: &'a mut KeyContext<'_>,
    command: &Command,
    needs_group: bool,
) -> Result<&'a StreamValue, Reply> {
    let key = word(command, 2);
    let group = word(command, 3);
    let stream = cx.collection::<StreamValue>(key)?.ok_or_else(|| {
        Reply::err(
            "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM \
             option to create an empty stream automatically.",
        )
    })?;
    if needs_group && stream.group(group).is_none() {
        return Err(no_such_group_error(group, key));
    }
    Ok(stream)
}

fn xgroup_create(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let (makes_stream, entries_read) = parse_group_options(command, true)?;
    let key = word(command, 2);
    let name = word(command, 3);
    if makes_stream {
        cx.collection::<StreamValue>(key)?;
    } else {
        look_up_xgroup_stream(cx, command, false)?;
    }
    let stream = cx.collection::<StreamValue>(key)?;
    let id = match word(command, 4) {
        b"$" => stream.map_or(EntryId::MIN, StreamValue::last_id),
        _ => parse_id_argument(command, 4)?,
    };
    let added = stream.map_or(0, StreamValue::entries_added);
    let limits = default_producer_limits(cx);
    let entries_read = limit_entries_read(cx, entries_read, added);
    let created = cx.edit(key, |stream: &mut StreamValue| {
        stream.producers.initialize_limits(limits);
        usize::from(stream.create_group(name, id, entries_read))
    });
    if created == 0 {
        return Err(Reply::error("BUSYGROUP Consumer Group name already exists"));
    }
    Ok(Reply::ok())
}

/// In some versions a group cannot have read more entries than were added (DV-93).
fn limit_entries_read(cx: &KeyContext<'_>, entries_read: Option<u64>, added: u64) -> Option<u64> {
    entries_read.map(
        |read| {
            if cx.behaviour.has(Change::EntriesReadAreLimited) { read.min(added) } else { read }
        },
    )
}

fn xgroup_setid(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let (_, entries_read) = parse_group_options(command, false)?;
    let stream = look_up_xgroup_stream(cx, command, true)?;
    let last = stream.last_id();
    let added = stream.entries_added();
    let entries_read = limit_entries_read(cx, entries_read, added);
    let id = match word(command, 4) {
        b"$" => last,
        word => parse_range_start(word)?,
    };
    cx.edit(word(command, 2), |stream: &mut StreamValue| {
        stream.set_group_id(word(command, 3), id, entries_read);
        1
    });
    Ok(Reply::ok())
}

fn xgroup_destroy(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    look_up_xgroup_stream(cx, command, false)?;
    let destroyed = cx.edit(word(command, 2), |stream: &mut StreamValue| {
        usize::from(stream.destroy_group(word(command, 3)))
    });
    Ok(Reply::Integer(destroyed as i64))
}

fn xgroup_createconsumer(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    look_up_xgroup_stream(cx, command, true)?;
    let now_ms = cx.clock.key_ms();
    let created = cx.edit(word(command, 2), |stream: &mut StreamValue| {
        usize::from(stream.create_consumer(word(command, 3), word(command, 4), now_ms))
    });
    Ok(Reply::Integer(created as i64))
}

/// XGROUP DELCONSUMER: replies with the number of entries that were pending for the consumer.
fn xgroup_delconsumer(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    look_up_xgroup_stream(cx, command, true)?;
    let mut pending = None;
    cx.edit(word(command, 2), |stream: &mut StreamValue| {
        pending = stream.delete_consumer(word(command, 3), word(command, 4));
        usize::from(pending.is_some())
    });
    Ok(Reply::Integer(pending.unwrap_or(0) as i64))
}

pub(crate) fn xack(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let group = word(command, 2);
    cx.begin_reading_sources();
    if cx.collection::<StreamValue>(key)?.and_then(|stream| stream.group(group)).is_none() {
        return Ok(Reply::Integer(0));
    }
    let ids =
        (3..command.len()).map(|index| parse_id_argument(command, index)).collect::<Result<Vec<_>, _>>()?;
    let acknowledged = cx.edit(key, |stream: &mut StreamValue| {
        ids.iter().filter(|id| stream.acknowledge(group, **id)).count()
    });
    Ok(Reply::Integer(acknowledged as i64))
}

/// `XPENDING key group [[IDLE ms] first last count [consumer]]`
pub(crate) fn xpending(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let name = word(command, 2);
    let now_ms = cx.clock.key_ms();
    let query = PendingQuery::parse(command)?;
    let stream = cx.collection::<StreamValue>(key)?;
    let group =
        stream.and_then(|stream| stream.group(name)).ok_or_else(|| no_key_or_group_error(key, name))?;
    let Some(query) = query else { return Ok(pending_summary_reply(group)) };
    let pending: &mut dyn Iterator<Item = (EntryId, &PendingEntry)> = match query.consumer {
        Some(consumer) => &mut group.pending_of(consumer, query.first),
        None => &mut group.pending().range(query.first..).map(|(id, delivery)| (*id, delivery)),
    };
    let in_range = pending.take_while(|(id, _)| *id <= query.last);
    let shown = in_range.filter(|(_, it)| now_ms - it.delivered_ms >= query.least_idle).take(query.count);
    let told = shown.map(|(id, delivery)| {
        Reply::Array(vec![
            id_reply(id),
            Reply::bulk(&delivery.consumer),
            Reply::Integer((now_ms - delivery.delivered_ms).max(0)),
            Reply::Integer(delivery.count as i64),
        ])
    });
    Ok(Reply::Array(told.collect()))
}

/// The NOGROUP error for a missing group in an existing stream.
pub(super) fn no_such_group_error(group: &[u8], key: &[u8]) -> Reply {
    let key = shown(key, usize::MAX);
    let group = shown(group, usize::MAX);
    Reply::error(format!("NOGROUP No such consumer group '{group}' for key name '{key}'"))
}

/// The filter of the extended form of XPENDING.
struct PendingQuery<'a> {
    least_idle: i64,
    first: EntryId,
    last: EntryId,
    count: usize,
    consumer: Option<&'a [u8]>,
}

impl<'a> PendingQuery<'a> {
    /// Parses the arguments of XPENDING; `None` for the summary form.
    fn parse(command: &'a Command) -> Result<Option<PendingQuery<'a>>, Reply> {
        if command.len() == 3 {
            return Ok(None);
        }
        let mut least_idle = 0;
        let mut at = 3;
        if command.len() < 6 || command.len() > 9 {
            return Err(syntax_error());
        }
        if command.is(3, "idle") {
            least_idle = required_integer(command, 4)?;
            if command.len() < 8 {
                return Err(syntax_error());
            }
            at = 5;
        }
        let count = usize::try_from(required_integer(command, at + 2)?).unwrap_or(0);
        let first = parse_range_start(word(command, at))?;
        let last = parse_range_end(word(command, at + 1))?;
        Ok(Some(PendingQuery { least_idle, first, last, count, consumer: command.word(at + 3) }))
    }
}

/// The summary form of XPENDING: the count, the first and last ID, and the count per consumer.
fn pending_summary_reply(group: &ConsumerGroup) -> Reply {
    let pending = group.pending();
    let (Some((first, _)), Some((last, _))) = (pending.first_key_value(), pending.last_key_value()) else {
        return Reply::Array(vec![Reply::Integer(0), Reply::Null, Reply::Null, Reply::NullArray]);
    };
    let told = group.consumers().keys().map(|name| (name, group.pending_count(name))).filter(|it| it.1 > 0);
    let told =
        told.map(|(name, count)| Reply::Array(vec![Reply::bulk(name), Reply::bulk(count.to_string())]));
    Reply::Array(vec![
        Reply::Integer(pending.len() as i64),
        id_reply(*first),
        id_reply(*last),
        Reply::Array(told.collect()),
    ])
}
