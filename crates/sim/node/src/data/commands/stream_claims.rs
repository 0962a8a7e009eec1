//! XCLAIM and XAUTOCLAIM: a consumer takes over pending entries of other consumers. Each claimed entry is propagated as a
//! fully specified XCLAIM (RP-3).

use rcsim_protocol::{Change, Command, Reply};

use super::KeyContext;
use super::stream_groups::no_key_or_group_error;
use super::stream_ids::{entry_reply, id_reply, parse_id, parse_id_argument, parse_range_start};
use super::stream_reads::{setid_command, xclaim_for_delivery};
use crate::data::keyspace::{EntryId, KeyChange, PendingEntry, StreamValue};
use crate::text::arguments::{ReplyResult, argument_for_error, integer, syntax_error, word};

/// The options of XCLAIM.
#[derive(Default)]
struct ClaimOptions {
    /// FORCE: also claim entries that are not pending for any consumer.
    force: bool,
    ids_only: bool,
    delivered_ms: Option<i64>,
    count: Option<u64>,
    last_id: EntryId,
}

impl ClaimOptions {
    fn parse(command: &Command, mut index: usize, now_ms: i64) -> Result<ClaimOptions, Reply> {
        let mut options = ClaimOptions::default();
        while index < command.len() {
            let has_value = index + 1 < command.len();
            let number = |name: &str| {
                integer(command, index + 1)
                    .ok_or_else(|| Reply::err(format_args!("Invalid {name} option argument for XCLAIM")))
            };
            match () {
                () if command.is(index, "force") => options.force = true,
                () if command.is(index, "justid") => options.ids_only = true,
                () if command.is(index, "idle") && has_value => {
                    options.delivered_ms = Some(now_ms.wrapping_sub(number("IDLE")?));
                    index += 1;
                }
                () if command.is(index, "time") && has_value => {
                    options.delivered_ms = Some(number("TIME")?);
                    index += 1;
                }
                () if command.is(index, "retrycount") && has_value => {
                    let count = u64::try_from(number("RETRYCOUNT")?);
                    let error = || Reply::err("Invalid RETRYCOUNT option argument for XCLAIM");
                    options.count = Some(count.map_err(|_| error())?);
                    index += 1;
                }
                () if command.is(index, "lastid") && has_value => {
                    options.last_id = parse_id_argument(command, index + 1)?;
                    index += 1;
                }
                () => {
                    let option = argument_for_error(command, index);
                    return Err(Reply::err(format_args!("Unrecognized XCLAIM option '{option}'")));
                }
            }
            index += 1;
        }
        // A delivery time in the future is ignored.
        options.delivered_ms = options.delivered_ms.filter(|ms| (0..=now_ms).contains(ms));
        Ok(options)
    }
}

/// Parses the argument `min-idle-time`, in ms.
fn parse_min_idle_time(command: &Command, name: &str) -> Result<i64, Reply> {
    let idle = integer(command, 4).map(|idle| idle.max(0));
    idle.ok_or_else(|| Reply::err(format_args!("Invalid min-idle-time argument for {name}")))
}

/// Sends the keyspace event for a consumer that a command created implicitly.
pub(super) fn note_consumer(cx: &mut KeyContext<'_>, key: &[u8], is_new: bool) {
    if is_new {
        cx.keyspace.note(KeyChange::ConsumerCreated, key);
    }
}

/// `XCLAIM key group consumer min-idle-time id... [option...]`
pub(crate) fn xclaim(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let group = word(command, 2);
    let consumer = word(command, 3);
    let now_ms = cx.clock.key_ms();
    cx.begin_reading_sources();
    if cx.collection::<StreamValue>(key)?.and_then(|stream| stream.group(group)).is_none() {
        return Err(no_key_or_group_error(key, group));
    }
    let min_idle = parse_min_idle_time(command, "XCLAIM")?;
    let ids: Vec<EntryId> = command.words().skip(5).map_while(|word| parse_id(word, 0)).collect();
    let options = ClaimOptions::parse(command, 5 + ids.len(), now_ms)?;
    let mut replies = Vec::new();
    let mut told = Vec::new();
    let mut is_new = false;
    let comes_always = cx.behaviour.has(Change::ConsumersAreActive);
    cx.edit(key, |stream: &mut StreamValue| {
        is_new = comes_always && register_consumer(stream, group, consumer, now_ms);
        let mut tells_place = false;
        let place = stream.group(group).map(|group| (group.last_id, group.entries_read));
        if let Some((_, read)) = place.filter(|(last_id, _)| options.last_id > *last_id) {
            stream.set_group_id(group, options.last_id, read);
            tells_place = true;
        }
        for id in ids {
            let last_id = stream.group(group).map_or(EntryId::MIN, |group| group.last_id);
            let before = stream.group(group).and_then(|group| group.pending().get(&id)).cloned();
            let Some(entry) = stream.get(id).map(entry_reply) else {
                // An entry that was deleted from the stream is removed from the pending list.
                if let Some(before) = before
                    && stream.acknowledge(group, id)
                {
                    told.push(xclaim_for_delivery(key, group, id, &before, last_id));
                }
                continue;
            };
            let is_idle = |delivery: &PendingEntry| now_ms - delivery.delivered_ms >= min_idle;
            let count = match &before {
                None if !options.force => continue,
                None => 1,
                Some(delivery) if min_idle > 0 && !is_idle(delivery) => continue,
                Some(delivery) => delivery.count,
            };
            is_new |= stream.create_consumer(group, consumer, now_ms);
            stream.note_consumer(group, consumer, now_ms, true);
            let delivery = PendingEntry::new(
                consumer.into(),
                options.delivered_ms.unwrap_or(now_ms),
                options.count.unwrap_or(count + u64::from(!options.ids_only)),
            );
            told.push(xclaim_for_delivery(key, group, id, &delivery, last_id));
            stream.deliver(group, id, delivery);
            replies.push(if options.ids_only { id_reply(id) } else { entry });
        }
        if let Some(known) = stream.group(group)
            && tells_place
            && told.is_empty()
        {
            told.push(setid_command(key, group, known.last_id, known.entries_read));
        }
        told.len()
    });
    note_consumer(cx, key, is_new);
    cx.propagate_as_many(told);
    Ok(Reply::Array(replies))
}

/// The options of XAUTOCLAIM.
struct AutoClaimOptions {
    /// COUNT: how many entries to claim at most.
    most: usize,
    ids_only: bool,
}

impl AutoClaimOptions {
    fn parse(command: &Command) -> Result<AutoClaimOptions, Reply> {
        let mut options = AutoClaimOptions { most: 100, ids_only: false };
        let mut index = 6;
        while index < command.len() {
            if command.is(index, "count") && index + 1 < command.len() {
                index += 1;
                let count = integer(command, index).and_then(|count| usize::try_from(count).ok());
                options.most =
                    count.filter(|count| *count > 0).ok_or_else(|| Reply::err("COUNT must be > 0"))?;
            } else if command.is(index, "justid") {
                options.ids_only = true;
            } else {
                return Err(syntax_error());
            }
            index += 1;
        }
        Ok(options)
    }
}

/// `XAUTOCLAIM key group consumer min-idle-time start [COUNT n] [JUSTID]`
pub(crate) fn xautoclaim(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    /// The number of pending entries to examine for each one requested by COUNT.
    const ATTEMPTS: usize = 10;
    let key = word(command, 1);
    let group = word(command, 2);
    let consumer = word(command, 3);
    // The lookup comes before the arguments are checked, but its error after.
    cx.begin_reading_sources();
    let has_group =
        cx.collection::<StreamValue>(key).map(|it| it.is_some_and(|it| it.group(group).is_some()));
    let min_idle = parse_min_idle_time(command, "XAUTOCLAIM")?;
    let start = parse_range_start(word(command, 5))?;
    let AutoClaimOptions { most, ids_only } = AutoClaimOptions::parse(command)?;
    let now_ms = cx.clock.key_ms();
    if !has_group? {
        return Err(no_key_or_group_error(key, group));
    }
    let mut replies = Vec::new();
    let mut deleted = Vec::new();
    let mut told = Vec::new();
    let mut next = EntryId::MIN;
    let mut is_new = false;
    let comes_always = cx.behaviour.has(Change::ConsumersAreActive);
    cx.edit(key, |stream: &mut StreamValue| {
        is_new = comes_always && register_consumer(stream, group, consumer, now_ms);
        let Some(known) = stream.group(group) else { return 0 };
        let last_id = known.last_id;
        let pending = known.pending().range(start..).map(|(id, delivery)| (*id, delivery.clone()));
        let pending: Vec<(EntryId, PendingEntry)> =
            pending.take(most.saturating_mul(ATTEMPTS).saturating_add(1)).collect();
        let mut left = most;
        for (looked_at, (id, before)) in pending.iter().enumerate() {
            if left == 0 || looked_at == most.saturating_mul(ATTEMPTS) {
                next = *id;
                break;
            }
            let Some(entry) = stream.get(*id).map(entry_reply) else {
                stream.acknowledge(group, *id);
                told.push(xclaim_for_delivery(key, group, *id, before, last_id));
                deleted.push(id_reply(*id));
                left -= 1;
                continue;
            };
            if min_idle > 0 && now_ms - before.delivered_ms < min_idle {
                continue;
            }
            is_new |= stream.create_consumer(group, consumer, now_ms);
            stream.note_consumer(group, consumer, now_ms, true);
            let count = before.count + u64::from(!ids_only);
            let delivery = PendingEntry::new(consumer.into(), now_ms, count);
            told.push(xclaim_for_delivery(key, group, *id, &delivery, last_id));
            stream.deliver(group, *id, delivery);
            replies.push(if ids_only { id_reply(*id) } else { entry });
            left -= 1;
        }
        told.len()
    });
    note_consumer(cx, key, is_new);
    cx.propagate_as_many(told);
    Ok(Reply::Array(vec![id_reply(next), Reply::Array(replies), Reply::Array(deleted)]))
}

/// Creates the consumer, or notes that it was seen, before anything is claimed (DV-80). Returns whether it is new.
fn register_consumer(stream: &mut StreamValue, group: &[u8], consumer: &[u8], now_ms: i64) -> bool {
    let is_new = stream.create_consumer(group, consumer, now_ms);
    stream.note_consumer(group, consumer, now_ms, false);
    is_new
}
