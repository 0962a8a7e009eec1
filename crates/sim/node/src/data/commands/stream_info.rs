//! XINFO: information about a stream, its groups and their consumers.

use rcsim_protocol::{Change, Command, Reply, Version};

use super::KeyContext;
use super::stream_groups::no_such_group_error;
use super::stream_ids::{entry_reply, id_reply};
use crate::command_table::key_places::{KeyPlaces, NONE, one_at};
use crate::command_table::{Declaration, data};
use crate::data::keyspace::{ConsumerGroup, EntryId, Producers, StreamValue};
use crate::text::arguments::{ReplyResult, required_integer, subcommand_syntax_error, word};
use crate::text::map_reply;
use crate::text::wording::help;

/// The subcommands of XINFO.
pub(crate) const SUBCOMMANDS: &[Declaration] = &[
    data("xinfo|consumers", 4, "readonly @stream", KEY, xinfo_consumers).tips("nondeterministic_output"),
    data("xinfo|groups", 3, "readonly @stream", KEY, xinfo_groups),
    data("xinfo|help", 2, "loading stale @stream", NONE, xinfo_help),
    data("xinfo|stream", -3, "readonly @stream", KEY, xinfo_stream),
];

/// The key is the argument after the subcommand.
const KEY: KeyPlaces = one_at(2, "RO access");

const HELP: &[&str] = &[
    "XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CONSUMERS <key> <groupname>",
    "    Name, pending count and idle time of each consumer in one group.",
    "GROUPS <key>",
    "    Each group with its position, lag and pending count.",
    "STREAM <key> [FULL [COUNT <count>]",
    "    Length, IDs, and the first and last entry. FULL lists entries and groups too.",
];

fn integer_reply(number: usize) -> Reply {
    Reply::Integer(number as i64)
}

fn integer_or_null(number: Option<u64>) -> Reply {
    number.map_or(Reply::Null, |number| Reply::Integer(number as i64))
}

/// Counts the nodes of a radix tree with these sorted keys, for `radix-tree-nodes`: one per shared prefix, one per
/// branching point, and one per leaf.
fn count_radix_tree_nodes(keys: &[[u8; 16]], depth: usize) -> usize {
    let (Some(first), Some(last)) = (keys.first(), keys.last()) else { return 1 };
    let shared = (depth..16).take_while(|at| first[*at] == last[*at]).count();
    let at = depth + shared;
    let part = usize::from(shared > 0);
    if at == 16 {
        return part + 1;
    }
    let branches = keys.chunk_by(|one, other| one[at] == other[at]);
    part + 1 + branches.map(|keys| count_radix_tree_nodes(keys, at + 1)).sum::<usize>()
}

fn xinfo_help(_: &mut KeyContext<'_>, _: &Command) -> ReplyResult {
    Ok(help(HELP))
}

fn look_up_xinfo_stream<'a>(cx: &'a mut KeyContext<'_>, command: &Command) -> Result<&'a StreamValue, Reply> {
    cx.collection::<StreamValue>(word(command, 2))?.ok_or_else(|| Reply::err("no such key"))
}

/// `XINFO STREAM key [FULL [COUNT n]]`
fn xinfo_stream(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let version = cx.behaviour.version;
    let now_ms = cx.clock.key_ms();
    let stream = look_up_xinfo_stream(cx, command)?;
    let most = match command.len() {
        3 => None,
        4 if command.is(3, "full") => Some(10),
        6 if command.is(3, "full") && command.is(4, "count") => {
            Some(usize::try_from(required_integer(command, 5)?).unwrap_or(10))
        }
        _ => return Err(subcommand_syntax_error(command, "XINFO")),
    };
    let keys: Vec<[u8; 16]> =
        stream.nodes().map(|(id, _)| (u128::from(id.ms) << 64 | u128::from(id.seq)).to_be_bytes()).collect();
    let mut told = vec![
        ("length", integer_reply(stream.len())),
        ("radix-tree-keys", integer_reply(keys.len())),
        ("radix-tree-nodes", integer_reply(count_radix_tree_nodes(&keys, 0))),
        ("last-generated-id", id_reply(stream.last_id())),
        ("max-deleted-entry-id", id_reply(stream.max_deleted_id())),
        ("entries-added", Reply::Integer(stream.entries_added() as i64)),
        ("recorded-first-entry-id", id_reply(stream.first_id())),
    ];
    if version.has(Change::StreamsHaveProducers) {
        let mut producers = stream.producers.clone();
        producers.forget_expired(now_ms as u64);
        told.extend(describe_producers(&producers));
    }
    let mut entries = stream.range(EntryId::MIN, EntryId::MAX);
    let Some(most) = most else {
        let entry = |entry| entry_reply_or_null(entry);
        told.push(("groups", integer_reply(stream.groups().len())));
        told.push(("first-entry", entry(stream.range(EntryId::MIN, EntryId::MAX).next())));
        told.push(("last-entry", entry(entries.next_back())));
        return Ok(map_reply(told));
    };
    let most = if most == 0 { usize::MAX } else { most };
    told.push(("entries", Reply::Array(entries.take(most).map(entry_reply).collect())));
    let groups = stream.groups().iter().map(|(name, group)| {
        let described = describe_group_in_full(group, stream, most, version);
        map_reply([("name", Reply::bulk(name))].into_iter().chain(described).collect())
    });
    told.push(("groups", Reply::Array(groups.collect())));
    Ok(map_reply(told))
}

fn xinfo_groups(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let version = cx.behaviour.version;
    let stream = look_up_xinfo_stream(cx, command)?;
    let groups = stream.groups().iter().map(|(name, group)| {
        map_reply(vec![
            ("name", Reply::bulk(name)),
            ("consumers", integer_reply(group.consumers().len())),
            ("pending", integer_reply(group.pending().len())),
            ("last-delivered-id", id_reply(group.last_id)),
            ("entries-read", integer_or_null(group.entries_read)),
            ("lag", integer_or_null(stream.lag(group, version))),
        ])
    });
    Ok(Reply::Array(groups.collect()))
}

fn xinfo_consumers(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let now_ms = cx.clock.key_ms();
    let knows_activity = cx.behaviour.has(Change::ConsumersAreActive);
    let key = word(command, 2);
    let name = word(command, 3);
    let group =
        look_up_xinfo_stream(cx, command)?.group(name).ok_or_else(|| no_such_group_error(name, key))?;
    let consumers = group.consumers().iter().map(|(name, consumer)| {
        let mut told = vec![
            ("name", Reply::bulk(name)),
            ("pending", integer_reply(group.pending_count(name))),
            ("idle", Reply::Integer((now_ms - consumer.seen_ms).max(0))),
        ];
        if knows_activity {
            let never = consumer.active_ms == -1;
            let inactive = if never { -1 } else { (now_ms - consumer.active_ms).max(0) };
            told.push(("inactive", Reply::Integer(inactive)));
        }
        map_reply(told)
    });
    Ok(Reply::Array(consumers.collect()))
}

fn entry_reply_or_null(entry: Option<&crate::data::keyspace::StreamRecord>) -> Reply {
    entry.map_or(Reply::Null, entry_reply)
}

fn describe_producers(producers: &Producers) -> [(&'static str, Reply); 6] {
    let fields = [
        ("idmp-duration", producers.limits().duration_s),
        ("idmp-maxsize", producers.limits().capacity),
        ("pids-tracked", producers.recent().len() as u64),
        ("iids-tracked", producers.recent().values().map(|ids| ids.len() as u64).sum()),
        ("iids-added", producers.added),
        ("iids-duplicates", producers.duplicates),
    ];
    fields.map(|(name, number)| (name, Reply::Integer(number as i64)))
}

/// Describes a group with its pending entries and consumers, for XINFO STREAM FULL.
fn describe_group_in_full(
    group: &ConsumerGroup,
    stream: &StreamValue,
    most: usize,
    version: Version,
) -> Vec<(&'static str, Reply)> {
    let knows_activity = version.has(Change::ConsumersAreActive);
    let pending = group.pending().iter().take(most).map(|(id, delivery)| {
        Reply::Array(vec![
            id_reply(*id),
            Reply::bulk(&delivery.consumer),
            Reply::Integer(delivery.delivered_ms),
            Reply::Integer(delivery.count as i64),
        ])
    });
    let consumers = group.consumers().iter().map(|(name, consumer)| {
        let pending = group.pending_of(name, EntryId::MIN).take(most).map(|(id, delivery)| {
            let time = Reply::Integer(delivery.delivered_ms);
            let count = Reply::Integer(delivery.count as i64);
            Reply::Array(vec![id_reply(id), time, count])
        });
        let mut told = vec![("name", Reply::bulk(name)), ("seen-time", Reply::Integer(consumer.seen_ms))];
        if knows_activity {
            told.push(("active-time", Reply::Integer(consumer.active_ms)));
        }
        told.push(("pel-count", integer_reply(group.pending_count(name))));
        told.push(("pending", Reply::Array(pending.collect())));
        map_reply(told)
    });
    vec![
        ("last-delivered-id", id_reply(group.last_id)),
        ("entries-read", integer_or_null(group.entries_read)),
        ("lag", integer_or_null(stream.lag(group, version))),
        ("pel-count", integer_reply(group.pending().len())),
        ("pending", Reply::Array(pending.collect())),
        ("consumers", Reply::Array(consumers.collect())),
    ]
}
