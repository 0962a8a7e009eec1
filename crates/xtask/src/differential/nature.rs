//! Unavoidable differences between two processes: their own numbers and ids, times, and the order of tables.
//!
//! rcsim also has its own compressor, its own order of unsorted geo searches, and its own sentences in HELP and
//! COMMAND INFO.

use rcsim_formats::rdb;
use rcsim_formats::value::{Bytes, HashValue, Value};
use rcsim_protocol::{Command, Reply, SharedSort, Version};

use super::decompressed::decompressed;

/// Maximum time between the same command to one side and to the other, in ms.
const LATE_MS: i64 = 5_000;

/// Replies whose values are those of the process: only their types have to be equal. All subcommands are meant.
const OWN: &[&str] = &[
    "acl genpass",
    "acl help",
    "client help",
    "client id",
    "client info",
    "client list",
    "cluster getkeysinslot",
    "cluster info",
    "cluster myid",
    "cluster myshardid",
    "cluster nodes",
    "cluster shards",
    "cluster slots",
    "command count",
    "commandlog help",
    "commandlog len",
    "hello",
    "info",
    "lastsave",
    "latency doctor",
    "latency help",
    "lolwut",
    "memory doctor",
    "memory malloc-stats",
    "memory stats",
    "memory usage",
    "module list",
    "slowlog len",
    "object idletime",
    "object freq",
    "randomkey",
    "role",
    "time",
];

/// Replies in the order of a hash table.
const UNORDERED: &[&str] = &[
    "acl cat",
    "keys",
    "scan",
    "clusterscan",
    "pubsub",
    "config get",
    "function list",
    "command list",
    "command info",
    "hgetall",
    "hkeys",
    "hrandfield",
    "hscan",
    "hvals",
    "sdiff",
    "sinter",
    "smembers",
    "spop",
    "srandmember",
    "sscan",
    "sunion",
    "zrandmember",
    "zscan",
];

/// Commands with a reply for each remaining channel, in the order of a hash table.
const LEAVING: &[&str] = &["unsubscribe", "punsubscribe", "sunsubscribe"];

/// Replies that are times, in s or in ms.
const TIMES: &[(&str, i64)] = &[
    ("httl", LATE_MS / 1000),
    ("hpttl", LATE_MS),
    ("hexpiretime", LATE_MS / 1000),
    ("hpexpiretime", LATE_MS),
    ("ttl", LATE_MS / 1000),
    ("pttl", LATE_MS),
    ("expiretime", LATE_MS / 1000),
    ("pexpiretime", LATE_MS),
];

/// Whether two replies to a command are equal except for unavoidable differences. `queued` has the commands of a
/// transaction, to whose replies an array may belong.
pub(super) fn alike(command: &Command, queued: &[Command], ours: &Reply, theirs: &Reply) -> bool {
    if ours == theirs {
        return true;
    }
    let without_prose = command.is(0, "command").then(|| [ours, theirs].map(without_notes));
    let [ours, theirs] = without_prose.as_ref().map_or([ours, theirs], <[Reply; 2]>::each_ref);
    match (ours, theirs) {
        // The server refuses it while it has not sent an earlier reply yet.
        (_, Reply::Error(text))
            if is_one_of(command, &["script debug"]) && text.ends_with("outside a pipeline") =>
        {
            true
        }
        (Reply::Error(_), _) | (_, Reply::Error(_)) => false,
        (Reply::Bulk(ours), Reply::Bulk(theirs)) if command.is(0, "dump") => is_same_table(ours, theirs),
        (Reply::Bulk(ours), Reply::Bulk(theirs)) if is_one_of(command, &["function dump"]) => {
            // Libraries come in the order of a hash table.
            let [mine, other] = [ours, theirs].map(|payload| {
                rdb::restore_functions(payload, Version::Valkey91)
                    .or_else(|_| rdb::restore_functions(payload, Version::Redis8))
            });
            decompressed(ours).len() == decompressed(theirs).len() && mine.is_ok() && mine == other
        }
        (Reply::Array(ours), Reply::Array(theirs)) if is_unsorted_search(command) => {
            is_same_members(command, ours, theirs)
        }
        (Reply::Array(ours), Reply::Array(theirs)) if command.is(1, "help") && !is_one_of(command, OWN) => {
            syntax_lines(ours) == syntax_lines(theirs)
        }
        _ if is_one_of(command, OWN) || draws(command) => kind(ours) == kind(theirs),
        _ if is_one_of(command, &["xpending", "xinfo", "xreadgroup"]) => is_same_but_times(ours, theirs),
        _ if is_one_of(command, LEAVING) => without_name(ours) == without_name(theirs),
        _ if is_one_of(command, UNORDERED) || may_list_a_table(command) => sorted(ours) == sorted(theirs),
        (Reply::Integer(ours), Reply::Integer(theirs)) => {
            let late = TIMES.iter().find(|(name, _)| command.is(0, name)).map(|(_, late)| *late);
            late.is_some_and(|late| *ours.min(theirs) >= 0 && ours.abs_diff(*theirs) <= late.unsigned_abs())
        }
        (Reply::Array(ours), Reply::Array(theirs)) if TIMES.iter().any(|(name, _)| command.is(0, name)) => {
            ours.len() == theirs.len()
                && ours.iter().zip(theirs).all(|(one, other)| alike(command, &[], one, other))
        }
        (Reply::Array(ours), Reply::Array(theirs)) => {
            ours.len() == theirs.len()
                && (0..ours.len()).all(|at| alike_inside(queued, &ours[at], &theirs[at]))
        }
        // Some commands have several replies; the last ones then follow the array.
        _ if command.is(0, "exec") => alike_inside(queued, ours, theirs),
        _ => false,
    }
}

/// Whether it asks for some elements of a hash table; with a great count it asks for all.
fn draws(command: &Command) -> bool {
    let is_scan = is_one_of(command, &["scan", "clusterscan", "hscan", "sscan", "zscan"]);
    let count = (2..command.len()).rev().find(|index| command.is(*index, "count")).map(|index| index + 1);
    let is_small = count.is_some_and(|count| !command.is(count, "100") && !command.is(count, "1000"));
    is_scan && is_small
        || is_one_of(command, &["hrandfield", "srandmember", "zrandmember"]) && !command.is(2, "100")
}

/// Whether it is a geo search that returns members in the order in which it finds them.
fn is_unsorted_search(command: &Command) -> bool {
    const SEARCHES: &[&str] =
        &["geosearch", "georadius", "georadius_ro", "georadiusbymember", "georadiusbymember_ro"];
    let is_sorted = ["asc", "desc", "count"].iter().any(|option| has_word(command, option));
    is_one_of(command, SEARCHES) && (!is_sorted || has_word(command, "any"))
}

/// Whether two searches found the same members. One that ANY has cut short may have found any of them.
fn is_same_members(command: &Command, ours: &[Reply], theirs: &[Reply]) -> bool {
    let is_count = |index| command.is(index, "count") && command.is(index + 1, &ours.len().to_string());
    let is_cut = has_word(command, "any") && (2..command.len()).any(is_count);
    ours.len() == theirs.len() && (is_cut || theirs.iter().all(|member| ours.contains(member)))
}

fn has_word(command: &Command, word: &str) -> bool {
    (2..command.len()).any(|index| command.is(index, word))
}

/// A reply of COMMAND INFO without the texts of its key specs' `notes`.
pub(super) fn without_notes(reply: &Reply) -> Reply {
    let notes = Reply::bulk("notes");
    let after = |name: &Reply, value: &Reply| if *name == notes { Reply::Null } else { without_notes(value) };
    let list = |items: &[Reply]| -> Vec<Reply> {
        let names = [&Reply::Null].into_iter().chain(items);
        names.zip(items).map(|(name, value)| after(name, value)).collect()
    };
    match reply {
        Reply::Array(items) => Reply::Array(list(items)),
        Reply::Set(items) => Reply::Set(list(items)),
        Reply::Map(pairs) => {
            Reply::Map(pairs.iter().map(|(name, value)| (name.clone(), after(name, value))).collect())
        }
        single => single.clone(),
    }
}

/// The lines of a HELP reply without the descriptions, which are indented.
fn syntax_lines(help: &[Reply]) -> Vec<&Reply> {
    help.iter().filter(|line| !matches!(line, Reply::Simple(text) if text.starts_with(' '))).collect()
}

/// Whether it is a SORT that does not sort, on a key that may hold a set: any but the lists `{t}q` and `{t}r`.
fn may_list_a_table(command: &Command) -> bool {
    let is_constant =
        |index| command.is(index, "by") && command.word(index + 1).is_some_and(|it| !it.contains(&b'*'));
    let is_list = command.is(1, "{t}q") || command.is(1, "{t}r");
    is_one_of(command, &["sort", "sort_ro"]) && !is_list && (2..command.len()).any(is_constant)
}

/// Whether two payloads are equal once decompressed, or have the same elements in the order of a hash table.
fn is_same_table(ours: &[u8], theirs: &[u8]) -> bool {
    const TABLES: [u8; 2] = [2, 4];
    const STREAMS: [u8; 4] = [15, 19, 21, 26];
    let restore = |payload| {
        rdb::restore(payload, Version::Valkey91).or_else(|_| rdb::restore(payload, Version::Redis8))
    };
    let (Ok(mine), Ok(other)) = (restore(ours), restore(theirs)) else { return false };
    if let (Value::Hash(mine), Value::Hash(other)) = (&mine, &other)
        && mine.supports_field_ttls()
    {
        return ours.first() == theirs.first() && is_same_but_field_times(mine, other);
    }
    // Groups have times inside.
    let has_groups = matches!(&mine, Value::Stream(stream) if !stream.groups().is_empty());
    let is_unlike =
        ours.first().is_some_and(|kind| TABLES.contains(kind) || STREAMS.contains(kind) && has_groups);
    // The profile of Redis 8 writes the version of 8.6 behind the value, and 8.8 another one.
    let plain = [ours, theirs].map(decompressed);
    let [(our_value, our_version), (their_value, their_version)] =
        plain.each_ref().map(|payload| payload.split_at(payload.len() - 2));
    let is_same_version = our_version == their_version || our_version[0] == 13;
    our_value == their_value && is_same_version
        || is_unlike && ours.first() == theirs.first() && mine == other
}

/// Whether two hashes have the same fields, whose times differ by no more than a delay. The delay also decides the order of
/// fields with nearly equal times.
fn is_same_but_field_times(mine: &HashValue, other: &HashValue) -> bool {
    let is_alike = |(field, value): (&Bytes, &Bytes)| {
        let are_close = match (mine.expiry(field), other.expiry(field)) {
            (Some(mine), Some(other)) => mine.abs_diff(other) <= LATE_MS.unsigned_abs(),
            (mine, other) => mine == other,
        };
        are_close && other.get(field) == Some(value)
    };
    mine.len() == other.len() && mine.iter().all(is_alike)
}

/// Whether two replies differ only in numbers, and these not by more than a delay.
fn is_same_but_times(ours: &Reply, theirs: &Reply) -> bool {
    match (ours, theirs) {
        (Reply::Integer(ours), Reply::Integer(theirs)) => ours.abs_diff(*theirs) <= LATE_MS.unsigned_abs(),
        (Reply::Array(ours), Reply::Array(theirs)) => {
            ours.len() == theirs.len()
                && ours.iter().zip(theirs).all(|(one, other)| is_same_but_times(one, other))
        }
        (Reply::Map(ours), Reply::Map(theirs)) => {
            let alike = |((key, value), (other, theirs)): (&(Reply, Reply), &(Reply, Reply))| {
                key == other && is_same_but_times(value, theirs)
            };
            ours.len() == theirs.len() && ours.iter().zip(theirs).all(alike)
        }
        _ => ours == theirs,
    }
}

/// Inside EXEC it is not certain which command a reply is for: some have several, some have none.
fn alike_inside(queued: &[Command], ours: &Reply, theirs: &Reply) -> bool {
    let is_alike = |command| alike(command, &[], ours, theirs) || are_holders(command, ours, theirs);
    ours == theirs || queued.iter().any(is_alike)
}

/// Until EXEC has ended, a value written in a transaction is also referenced by its command and by the propagated one.
fn are_holders(command: &Command, ours: &Reply, theirs: &Reply) -> bool {
    let holders = is_one_of(command, &["object refcount"]).then_some((ours, theirs));
    matches!(holders, Some((Reply::Integer(1), Reply::Integer(2..=3))))
}

/// Whether two propagated commands are the same but for the time.
pub(super) fn same_write(ours: &Command, theirs: &Command) -> bool {
    let time =
        |word: &[u8]| std::str::from_utf8(word).ok()?.parse::<i64>().ok().filter(|time| *time > 1 << 40);
    let same = |(ours, theirs): (&[u8], &[u8])| match time(ours).zip(time(theirs)) {
        Some((ours, theirs)) => ours.abs_diff(theirs) <= LATE_MS.unsigned_abs(),
        None => ours.eq_ignore_ascii_case(theirs),
    };
    ours.len() == theirs.len() && ours.words().zip(theirs.words()).all(same)
}

/// A command as text, with what is not printable written out.
pub(super) fn shown(command: &Command) -> String {
    let word = |word: &[u8]| {
        let text = word.escape_ascii().to_string();
        if text.is_empty() || text.contains(' ') { format!("\"{text}\"") } else { text }
    };
    command.words().map(word).collect::<Vec<_>>().join(" ")
}

fn is_one_of(command: &Command, names: &[&str]) -> bool {
    names.iter().any(|name| match name.split_once(' ') {
        Some((first, second)) => command.is(0, first) && command.is(1, second),
        None => command.is(0, name),
    })
}

fn kind(reply: &Reply) -> std::mem::Discriminant<Reply> {
    std::mem::discriminant(reply)
}

/// The reply for leaving a channel, without the name of the channel.
fn without_name(reply: &Reply) -> Vec<Reply> {
    let (Reply::Array(parts) | Reply::Push(parts)) = reply else { return vec![reply.clone()] };
    parts.iter().step_by(2).cloned().collect()
}

/// All parts of a reply, those of its parts too, in the order of their texts.
fn sorted(reply: &Reply) -> Vec<String> {
    let mut parts = Vec::new();
    collect(reply, &mut parts);
    parts.shared_sort();
    parts
}

fn collect(reply: &Reply, parts: &mut Vec<String>) {
    match reply {
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => {
            items.iter().for_each(|item| collect(item, parts));
        }
        Reply::Map(pairs) => pairs.iter().for_each(|(key, value)| {
            collect(key, parts);
            collect(value, parts);
        }),
        single => parts.push(format!("{single:?}")),
    }
}
