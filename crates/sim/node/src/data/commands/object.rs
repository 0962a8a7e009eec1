//! The OBJECT command: the encoding and usage data that Redis would report for a value.
//!
//! The replies are computed from the value and its history; the simulator does not store values in these encodings. A
//! value from a full sync keeps the master's access time. The access time is tracked under every eviction policy, the
//! access frequency only under LFU (EV-5).

use rcsim_protocol::settings::MaxmemoryPolicy;
use rcsim_protocol::{Change, Command, Reply, Version};

use super::KeyContext;
use crate::command_table::key_places::{KeyPlaces, NONE, one_at};
use crate::command_table::{Declaration, data};
use crate::data::eviction::frequency_rules;
use crate::data::keyspace::{KeyEntry, ListValue, SetForm, StringForm, Value};
use crate::data::limits::ListLimits;
use crate::data::listpack;
use crate::text::arguments::{ReplyResult, word};
use crate::text::numbers::parse_canonical_integer;
use crate::text::wording::help;

/// The subcommands of OBJECT.
pub(crate) const SUBCOMMANDS: &[Declaration] = &[
    data("object|encoding", 3, "readonly @keyspace", KEY, object_encoding).tips("nondeterministic_output"),
    data("object|freq", 3, "readonly @keyspace", KEY, object_freq).tips("nondeterministic_output"),
    data("object|help", 2, "loading stale @keyspace", NONE, object_help),
    data("object|idletime", 3, "readonly @keyspace", KEY, object_idletime).tips("nondeterministic_output"),
    data("object|refcount", 3, "readonly @keyspace", KEY, object_refcount).tips("nondeterministic_output"),
];

/// The key is the argument after the subcommand.
const KEY: KeyPlaces = one_at(2, "RO");

const HELP: &[&str] = &[
    "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "ENCODING <key>",
    "    How the value is laid out in memory, such as listpack or hashtable.",
    "FREQ <key>",
    "    The counter by which an LFU eviction policy ranks this key.",
    "IDLETIME <key>",
    "    For how many seconds no command has touched this key; not under an LFU policy.",
    "REFCOUNT <key>",
    "    How many holders share the value.",
];

/// The integers that Redis stores once and shares between all keys.
const SHARED: std::ops::Range<i64> = 0..10_000;

/// The longest string that a key can hold with the encoding `embstr`, in bytes.
fn longest_embedded(key: &[u8], entry: &KeyEntry, version: Version) -> usize {
    if !version.has(Change::LongerStringsAreEmbedded) {
        return 44;
    }
    // 128 bytes hold the header, the TTL, and the key and the value with their own headers.
    let key_bytes = key.len() + if key.len() < 32 { 3 } else { 5 };
    (128_usize - 8 - 4).saturating_sub(key_bytes + 8 * usize::from(entry.expires_at_ms.is_some()))
}

/// Whether a list fits into a single listpack. Unlike here, a real list that has shrunk becomes a listpack again only at
/// half the limit.
fn fits_listpack(list: &ListValue, limits: ListLimits) -> bool {
    // Redis counts the element being added without its two bytes of overhead.
    let bytes = listpack::EMPTY + list.iter().map(|element| element.len() + 2).sum::<usize>() - 2;
    limits.allow(list.len(), bytes)
}

fn object_help(_: &mut KeyContext<'_>, _: &Command) -> ReplyResult {
    Ok(help(HELP))
}

fn object_encoding(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 2);
    let number = encoded_integer(cx, key);
    let edited = cx.keyspace.string_form(key) == StringForm::Edited;
    let packs_lists = cx.behaviour.has(Change::SetsArePacked);
    let limits = ListLimits::new(cx.settings.list_max_listpack_size, cx.behaviour.version);
    let version = cx.behaviour.version;
    let encoding = cx.peek(key).map(|entry| match &entry.value {
        Value::List(list) if packs_lists && fits_listpack(list, limits) => "listpack",
        Value::List(_) => "quicklist",
        Value::Hash(hash) if hash.is_packed() && hash.supports_field_ttls() => "listpackex",
        Value::Hash(hash) if hash.is_packed() => "listpack",
        Value::Hash(_) => "hashtable",
        Value::Set(set) => match set.form() {
            SetForm::Numbers => "intset",
            SetForm::Packed => "listpack",
            SetForm::Table => "hashtable",
        },
        Value::SortedSet(set) if set.is_packed() => "listpack",
        Value::SortedSet(_) => "skiplist",
        Value::Stream(_) => "stream",
        Value::String(_) if number.is_some() => "int",
        Value::String(bytes) if bytes.len() <= longest_embedded(key, entry, version) && !edited => "embstr",
        Value::String(_) => "raw",
    });
    Ok(encoding.map_or(Reply::Null, Reply::bulk))
}

fn object_refcount(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 2);
    let shared =
        shares_integer_objects(cx) && encoded_integer(cx, key).is_some_and(|it| SHARED.contains(&it));
    let count = Reply::Integer(if shared { i32::MAX.into() } else { 1 });
    Ok(cx.peek(key).map_or(Reply::Null, |_| count))
}

fn object_idletime(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 2);
    let idle = if cx.peek(key).is_some() { cx.keyspace.idle_s(key) } else { None };
    match idle {
        None => Ok(Reply::Null),
        Some(_) if frequency_rules(cx.settings).is_some() => Err(Reply::err(
            "An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between \
             policies at runtime LRU and LFU data will take some time to adjust.",
        )),
        Some(idle) => Ok(Reply::Integer(idle)),
    }
}

fn object_freq(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 2);
    if cx.peek(key).is_none() {
        return Ok(Reply::Null);
    }
    match frequency_rules(cx.settings).and_then(|rules| cx.keyspace.frequency(key, rules)) {
        Some(frequency) => Ok(Reply::Integer(frequency.into())),
        None => Err(Reply::err(
            "An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching \
             between policies at runtime LRU and LFU data will take some time to adjust.",
        )),
    }
}

/// The integer value of a string with the encoding `int`.
fn encoded_integer(cx: &KeyContext<'_>, key: &[u8]) -> Option<i64> {
    match &cx.keyspace.get(key)?.value {
        Value::String(bytes) if cx.keyspace.string_form(key) == StringForm::Parsed => {
            parse_canonical_integer(bytes)
        }
        _ => None,
    }
}

/// Whether small integers are shared objects. They are not if eviction needs usage data for each key.
fn shares_integer_objects(cx: &KeyContext<'_>) -> bool {
    let by_use = matches!(
        cx.settings.maxmemory_policy,
        MaxmemoryPolicy::AllkeysLru
            | MaxmemoryPolicy::VolatileLru
            | MaxmemoryPolicy::AllkeysLrm
            | MaxmemoryPolicy::VolatileLrm
    );
    cx.settings.maxmemory == 0 || !(by_use || frequency_rules(cx.settings).is_some())
}
