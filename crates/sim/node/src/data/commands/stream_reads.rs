//! XREAD and XREADGROUP: reading the entries after an ID from several streams.
//!
//! XREADGROUP is propagated as one XCLAIM per entry, which also carries the group's last delivered ID; with NOACK as
//! XGROUP CREATECONSUMER and SETID (RP-3); later versions always send SETID (DV-93). Reading pending entries again increases their delivery count, but is not
//! propagated.

use rcsim_protocol::{Change, Command, Reply, Version};

use super::KeyContext;
use super::access::as_collection;
use super::stream_claims::note_consumer;
use super::stream_ids::{entry_reply, id_reply, parse_id_argument};
use crate::data::keyspace::{Bytes, Collection, EntryId, Keyspace, PendingEntry, StreamValue};
use crate::data::room::reply_footprint;
use crate::text::arguments::{
    ReplyResult, integer, parse_deadline, required_integer, shown, syntax_error, word,
};

/// The parsed arguments of XREAD or XREADGROUP.
struct ReadQuery<'a> {
    /// The names of the group and the consumer, for XREADGROUP.
    group: Option<(&'a [u8], &'a [u8])>,
    needs_no_ack: bool,
    /// COUNT: the maximum number of entries per stream; 0 means no limit.
    count: usize,
    /// CLAIM: pending entries that have been idle for this many ms are delivered before new ones.
    min_idle_ms: Option<i64>,
    /// Each stream's key with the ID to read after; `None` stands for `>`, the entries not yet delivered to the group.
    streams: Vec<(&'a [u8], Option<EntryId>)>,
}

/// A consumer that reads a stream.
#[derive(Clone, Copy)]
struct StreamReader<'a> {
    key: &'a [u8],
    group: &'a [u8],
    consumer: &'a [u8],
    /// NOACK: delivered entries are not added to the pending list.
    needs_no_ack: bool,
    /// The maximum number of entries to read.
    most: usize,
    min_idle_ms: Option<i64>,
    now_ms: i64,
    version: Version,
}

/// The index of the first key after STREAMS, and the number of keys. As many IDs follow the keys.
fn stream_key_range(command: &Command) -> Option<(usize, usize)> {
    let first = (1..command.len()).find(|index| command.is(*index, "streams"))? + 1;
    Some((first, (command.len() - first) / 2))
}

/// Parses BLOCK into a deadline in Unix ms. The outer `None` means no BLOCK option, the inner one no timeout.
pub(crate) fn parse_block_deadline(command: &Command, now_ms: i64) -> Result<Option<Option<i64>>, Reply> {
    let end = stream_key_range(command).map_or(command.len(), |(first, _)| first);
    match (1..end).find(|index| command.is(*index, "block") && index + 1 < command.len()) {
        Some(index) => parse_deadline(command, index + 1, now_ms).map(Some),
        None => Ok(None),
    }
}

/// Parses the argument of CLAIM.
fn parse_min_idle(command: &Command, index: usize, by_group: bool) -> Result<i64, Reply> {
    match integer(command, index) {
        _ if !by_group => {
            Err(Reply::err("The CLAIM option is only supported by XREADGROUP. You called XREAD instead."))
        }
        None => Err(Reply::err("min-idle-time is not an integer or out of range")),
        Some(..0) => Err(Reply::err("min-idle-time must be a positive integer")),
        Some(ms) => Ok(ms),
    }
}

/// The error for more keys than IDs.
fn unbalanced_error(by_group: bool, version: Version) -> Reply {
    let (name, ids) = match () {
        () if !version.has(Change::TextsAreRevised) => ("XREAD", "ID or '$'"),
        () if by_group => ("'xreadgroup'", "ID or '>'"),
        () if version.has(Change::GroupReadsClaim) => ("'xread'", "ID, '+', or '$'"),
        () => ("'xread'", "ID or '$'"),
    };
    Reply::err(format_args!(
        "Unbalanced {name} list of streams: for each stream key an {ids} must be specified."
    ))
}

/// The error for an ID that only XREAD takes.
fn meaningless_id_error(id: char) -> Reply {
    Reply::err(format_args!(
        "The {id} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by \
         specifying a proper ID, or use the > ID to get new messages. The {id} ID would just return an empty result set."
    ))
}

pub(crate) fn xread(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    read_streams(cx, command, false)
}

pub(crate) fn xreadgroup(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    read_streams(cx, command, true)
}

fn parse_read_query<'a>(
    cx: &mut KeyContext<'_>,
    command: &'a Command,
    by_group: bool,
) -> Result<ReadQuery<'a>, Reply> {
    let mut query =
        ReadQuery { group: None, needs_no_ack: false, count: 0, min_idle_ms: None, streams: Vec::new() };
    let mut index = 1;
    let mut streams = None;
    while index < command.len() {
        let behind = command.len() - index - 1;
        match () {
            () if command.is(index, "block") && behind >= 1 => index += 1,
            () if command.is(index, "count") && behind >= 1 => {
                index += 1;
                query.count = usize::try_from(required_integer(command, index)?).unwrap_or(0);
            }
            () if command.is(index, "streams") && behind >= 1 => {
                if !behind.is_multiple_of(2) {
                    return Err(unbalanced_error(by_group, cx.behaviour.version));
                }
                streams = Some((index + 1, behind / 2));
                break;
            }
            () if command.is(index, "group") && behind >= 2 => {
                if !by_group {
                    return Err(Reply::err(
                        "The GROUP option is only supported by XREADGROUP. You called XREAD instead.",
                    ));
                }
                query.group = Some((word(command, index + 1), word(command, index + 2)));
                index += 2;
            }
            () if command.is(index, "claim") && behind >= 1 && cx.behaviour.has(Change::GroupReadsClaim) => {
                index += 1;
                query.min_idle_ms = Some(parse_min_idle(command, index, by_group)?);
            }
            () if command.is(index, "noack") => {
                if !by_group {
                    return Err(Reply::err(
                        "The NOACK option is only supported by XREADGROUP. You called XREAD instead.",
                    ));
                }
                query.needs_no_ack = true;
            }
            () => return Err(syntax_error()),
        }
        index += 1;
    }
    let (first, count) = streams.ok_or_else(syntax_error)?;
    if by_group && query.group.is_none() {
        return Err(Reply::err("Missing GROUP option for XREADGROUP"));
    }
    for index in first..first + count {
        let key = word(command, index);
        let from = parse_start_id(cx, command, index + count, key, query.group.map(|(group, _)| group))?;
        query.streams.push((key, from));
    }
    Ok(query)
}

/// Parses the ID argument at `index`, after which a stream is read; `None` for `>`.
fn parse_start_id(
    cx: &mut KeyContext<'_>,
    command: &Command,
    index: usize,
    key: &[u8],
    group: Option<&[u8]>,
) -> Result<Option<EntryId>, Reply> {
    if let Some(group) = group {
        let stream = cx.collection::<StreamValue>(key)?;
        if stream.and_then(|stream| stream.group(group)).is_none() {
            let key = shown(key, usize::MAX);
            let group = shown(group, usize::MAX);
            return Err(Reply::error(format!(
                "NOGROUP No such key '{key}' or consumer group '{group}' in XREADGROUP with GROUP option"
            )));
        }
    }
    if group.is_none() && word(command, index) != b"$" {
        // Redis looks up the key at this point already, which counts as a keyspace hit or miss.
        as_collection::<StreamValue>(cx.peek(key))?;
    }
    let takes_last = cx.behaviour.has(Change::XreadTakesLastEntry);
    match word(command, index) {
        b"$" if group.is_some() => Err(meaningless_id_error('$')),
        b"+" if takes_last && group.is_some() => Err(meaningless_id_error('+')),
        b"+" if takes_last => find_id_before_last_entry(cx, key).map(Some),
        b"$" => Ok(Some(cx.collection::<StreamValue>(key)?.map_or(EntryId::MIN, StreamValue::last_id))),
        b">" if group.is_none() => Err(Reply::err(
            "The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
        )),
        b">" => Ok(None),
        _ => parse_id_argument(command, index).map(Some),
    }
}

/// The ID after which XREAD with `+` reads. Valkey goes by the last generated ID, and so finds nothing if that entry
/// was deleted (DV-93).
fn find_id_before_last_entry(cx: &KeyContext<'_>, key: &[u8]) -> Result<EntryId, Reply> {
    let stream = cx.keyspace.get(key).and_then(|entry| StreamValue::of(&entry.value));
    let last = stream.and_then(|stream| match cx.behaviour.has(Change::LastEntrySkipsDeleted) {
        true => stream.range(EntryId::MIN, EntryId::MAX).next_back().map(|entry| entry.id),
        false if stream.is_empty() && cx.behaviour.has(Change::EmptyStreamsHaveNoLastEntry) => None,
        false => Some(stream.last_id()),
    });
    last.map_or(Some(EntryId::MIN), EntryId::previous)
        .ok_or_else(|| Reply::err("the stream last element ID is 0-0"))
}

/// Whether a blocked XREADGROUP with CLAIM could claim an entry now, although none of its keys has changed.
pub(crate) fn has_claimable_entry(keyspace: &Keyspace, now_ms: i64, command: &Command) -> bool {
    let Some((first, count)) = stream_key_range(command) else { return false };
    let value_index = |option| (1..first).find(|index| command.is(*index, option)).map(|index| index + 1);
    let Some(min_idle_ms) = value_index("claim").and_then(|index| integer(command, index)) else {
        return false;
    };
    (first..first + count).any(|index| {
        let stream = keyspace.get(word(command, index)).and_then(|entry| StreamValue::of(&entry.value));
        let group =
            stream.zip(value_index("group")).and_then(|(stream, index)| stream.group(word(command, index)));
        let idle = group.map(|group| group.pending_since(now_ms.saturating_sub(min_idle_ms)));
        idle.into_iter().flatten().any(|(id, _)| stream.is_some_and(|stream| stream.get(id).is_some()))
    })
}

fn read_streams(cx: &mut KeyContext<'_>, command: &Command, by_group: bool) -> ReplyResult {
    cx.begin_reading_sources();
    let query = parse_read_query(cx, command, by_group)?;
    let mut found = Vec::new();
    let mut told = Vec::new();
    let mut refusal = None;
    for (key, from) in &query.streams {
        let most = if query.count == 0 { usize::MAX } else { query.count };
        let needs_no_ack = query.needs_no_ack;
        let reader = query.group.map(|(group, consumer)| StreamReader {
            key,
            group,
            consumer,
            needs_no_ack,
            most,
            min_idle_ms: query.min_idle_ms,
            now_ms: cx.clock.key_ms(),
            version: cx.behaviour.version,
        });
        let entries = match (reader, from) {
            (Some(reader), Some(from)) => Some(read_pending(cx, reader, *from, &mut told)),
            (Some(reader), None) => deliver_new_entries(cx, reader, &mut told),
            (None, from) => {
                let from = from.and_then(EntryId::next);
                let stream = cx.collection::<StreamValue>(key)?;
                let entries = stream.zip(from).map(|(stream, from)| {
                    stream.range(from, EntryId::MAX).take(most).map(entry_reply).collect::<Vec<_>>()
                });
                entries.filter(|entries| !entries.is_empty())
            }
        };
        if let Some(entries) = entries {
            let entries = Reply::Array(entries);
            // New entries are delivered only once, but a command can read others any number of times.
            let room = cx.take_reply_room(|| reply_footprint(&entries));
            refusal = if from.is_some() { room.err() } else { None };
            if refusal.is_some() {
                break;
            }
            found.push((Reply::bulk(key), entries));
        }
    }
    if by_group {
        cx.propagate_as_many(told);
    }
    refusal.map_or(Ok(()), Err)?;
    Ok(if found.is_empty() { Reply::NullArray } else { reply_per_stream(cx, found) })
}

fn reply_per_stream(cx: &KeyContext<'_>, found: Vec<(Reply, Reply)>) -> Reply {
    match cx.speaks_resp3() {
        true => Reply::Map(found),
        false => Reply::Array(found.into_iter().map(|(key, all)| Reply::Array(vec![key, all])).collect()),
    }
}

/// In Redis 7.0, a blocked reader whose new entry is already deleted gets the stream's key with no entries; this
/// builds that reply. Later versions keep the client blocked.
pub(crate) fn reply_for_deleted_entry(cx: &mut KeyContext<'_>, command: &Command) -> Option<Reply> {
    if cx.behaviour.has(Change::WaitsRunAgain) {
        return None;
    }
    let query = parse_read_query(cx, command, command.is(0, "xreadgroup")).ok()?;
    let went_on = |(key, from): &&(&[u8], Option<EntryId>)| {
        let stream = cx.keyspace.get(key).and_then(|entry| StreamValue::of(&entry.value));
        let group = |stream: &StreamValue| stream.group(query.group?.0).map(|group| group.last_id);
        stream.is_some_and(|stream| {
            from.or_else(|| group(stream)).is_some_and(|from| stream.last_appended_id() > Some(from))
        })
    };
    let (key, _) = query.streams.iter().find(went_on)?;
    Some(reply_per_stream(cx, vec![(Reply::bulk(key), Reply::Array(Vec::new()))]))
}

/// Reads a consumer's pending entries again. An entry that was deleted from the stream is returned without fields.
fn read_pending(
    cx: &mut KeyContext<'_>,
    reader: StreamReader<'_>,
    from: EntryId,
    told: &mut Vec<Command>,
) -> Vec<Reply> {
    let StreamReader { key, group, consumer, most, now_ms, .. } = reader;
    let mut replies = Vec::new();
    let mut is_new = false;
    cx.edit(key, |stream: &mut StreamValue| {
        is_new = reader.register_consumer(stream, told);
        let Some(known) = stream.group(group) else { return 0 };
        let pending = known.pending_of(consumer, from).filter(|(id, _)| *id > from).take(most);
        let pending: Vec<(EntryId, u64)> = pending.map(|(id, delivery)| (id, delivery.count)).collect();
        for (id, count) in pending {
            let Some(entry) = stream.get(id).map(entry_reply) else {
                replies.push(Reply::Array(vec![id_reply(id), Reply::NullArray]));
                continue;
            };
            replies.push(entry);
            let delivery = PendingEntry::new(consumer.into(), now_ms, count + 1);
            stream.deliver(group, id, delivery);
        }
        1
    });
    note_consumer(cx, key, is_new);
    replies
}

/// Delivers the entries that the group has not read yet, after those that CLAIM takes over; `None` if there are none.
fn deliver_new_entries(
    cx: &mut KeyContext<'_>,
    reader: StreamReader<'_>,
    told: &mut Vec<Command>,
) -> Option<Vec<Reply>> {
    let comes_always = cx.behaviour.has(Change::ConsumersAreActive);
    let mut replies = Vec::new();
    let mut is_new = false;
    cx.edit(reader.key, |stream: &mut StreamValue| {
        let entries = reader.select_entries(stream);
        if comes_always || !entries.is_empty() {
            is_new = reader.register_consumer(stream, told);
        }
        replies
            .extend(entries.iter().map(|(id, earlier)| reader.describe_entry(stream, *id, earlier.as_ref())));
        reader.deliver(stream, &entries, told);
        usize::from(!replies.is_empty())
    });
    note_consumer(cx, reader.key, is_new);
    // A new consumer is a change even without entries, so that its creation is propagated after NOACK.
    cx.add_dirty(usize::from(is_new && replies.is_empty()));
    (!replies.is_empty()).then_some(replies)
}

/// Replaces each `$` in XREAD by the stream's current last ID, before the client blocks.
pub(crate) fn resolve_dollar_ids(keyspace: &Keyspace, command: &Command) -> Command {
    let Some((first, count)) = stream_key_range(command) else {
        return command.clone();
    };
    if !command.is(0, "xread") {
        return command.clone();
    }
    let mut words: Vec<Bytes> = command.words().map(Bytes::from).collect();
    for index in first..first + count {
        if &*words[index + count] == b"$" {
            let stream = keyspace.get(&words[index]).and_then(|entry| StreamValue::of(&entry.value));
            let last = stream.map_or(EntryId::MIN, StreamValue::last_id);
            words[index + count] = Bytes::from(last.to_string().into_bytes());
        }
    }
    Command::new(words)
}

impl StreamReader<'_> {
    /// Records that the consumer was seen, and creates it if needed. Returns whether it is new.
    fn register_consumer(self, stream: &mut StreamValue, told: &mut Vec<Command>) -> bool {
        let StreamReader { key, group, consumer, needs_no_ack, now_ms, .. } = self;
        let is_new = stream.create_consumer(group, consumer, now_ms);
        if is_new && needs_no_ack {
            told.push(Command::new([&b"XGROUP"[..], b"CREATECONSUMER", key, group, consumer]));
        }
        stream.note_consumer(group, consumer, now_ms, false);
        is_new
    }

    /// The entries that CLAIM takes over, then the new entries, each with its earlier delivery if it has one.
    fn select_entries(self, stream: &StreamValue) -> Vec<(EntryId, Option<PendingEntry>)> {
        let Some(group) = stream.group(self.group) else { return Vec::new() };
        let idle =
            self.min_idle_ms.into_iter().flat_map(|ms| group.pending_since(self.now_ms.saturating_sub(ms)));
        let claimed = idle.filter(|(id, _)| stream.get(*id).is_some()).map(|(id, it)| (id, Some(it.clone())));
        let new = group.last_id.next().into_iter().flat_map(|from| stream.range(from, EntryId::MAX));
        claimed.chain(new.map(|entry| (entry.id, None))).take(self.most).collect()
    }

    /// The reply for a selected entry. With CLAIM it also has the idle time and the number of earlier deliveries.
    fn describe_entry(self, stream: &StreamValue, id: EntryId, earlier: Option<&PendingEntry>) -> Reply {
        let mut reply = stream.get(id).map(entry_reply).expect("only existing entries are selected");
        if let (Reply::Array(parts), Some(_)) = (&mut reply, self.min_idle_ms) {
            let history = earlier.map_or([0, 0], |it| [self.now_ms - it.delivered_ms, it.count as i64]);
            parts.extend(history.map(Reply::Integer));
        }
        reply
    }

    /// Delivers the selected entries to the consumer, and adds the commands that propagate this to `told`.
    fn deliver(
        self,
        stream: &mut StreamValue,
        entries: &[(EntryId, Option<PendingEntry>)],
        told: &mut Vec<Command>,
    ) {
        let StreamReader { key, group, consumer, needs_no_ack, now_ms, version, .. } = self;
        let previous_id = stream.group(group).map_or(EntryId::MIN, |group| group.last_id);
        for (id, earlier) in entries {
            if earlier.is_none() {
                stream.advance_group(group, *id, version);
            }
            if earlier.is_some() || !needs_no_ack {
                let delivery =
                    PendingEntry::new(consumer.into(), now_ms, earlier.as_ref().map_or(0, |it| it.count) + 1);
                let last_id = if version.has(Change::GroupReadsClaim) { previous_id } else { *id };
                told.push(xclaim_for_delivery(key, group, *id, &delivery, last_id));
                stream.deliver(group, *id, delivery);
                stream.note_consumer(group, consumer, now_ms, true);
            }
        }
        if let Some(known) = stream.group(group).filter(|known| known.last_id != previous_id)
            && (needs_no_ack || version.has(Change::GroupReadsPropagateId))
        {
            told.push(setid_command(key, group, known.last_id, known.entries_read));
        }
    }
}

/// The XCLAIM command that propagates the delivery of an entry.
pub(super) fn xclaim_for_delivery(
    key: &[u8],
    group: &[u8],
    id: EntryId,
    delivery: &PendingEntry,
    last_id: EntryId,
) -> Command {
    let numbers =
        [id.to_string(), delivery.delivered_ms.to_string(), delivery.count.to_string(), last_id.to_string()];
    let [id, time, count, last_id] = numbers.each_ref().map(String::as_bytes);
    let head =
        [&b"XCLAIM"[..], key, group, &delivery.consumer, b"0", id, b"TIME", time, b"RETRYCOUNT", count];
    Command::new(head.into_iter().chain([&b"FORCE"[..], b"JUSTID", b"LASTID", last_id]))
}

/// The XGROUP SETID command that propagates a group's last delivered ID.
pub(super) fn setid_command(
    key: &[u8],
    group: &[u8],
    last_id: EntryId,
    entries_read: Option<u64>,
) -> Command {
    let id = last_id.to_string();
    let read = entries_read.map_or("-1".to_owned(), |read| read.to_string());
    Command::new([&b"XGROUP"[..], b"SETID", key, group, id.as_bytes(), b"ENTRIESREAD", read.as_bytes()])
}
