//! The commands that recreate a key: for an AOF rewrite without RDB preamble, and for atomic slot migration.

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Change, Command, Version, key_slot};

use crate::data::keyspace::{
    Bytes, ConsumerGroup, EntryId, HashValue, KeyEntry, ProducerLimits, StreamValue, Value,
};
use crate::text::numbers::format_17g;

/// The maximum number of elements per generated command.
const ELEMENTS: usize = 64;

/// The commands that recreate a key's value, followed by PEXPIREAT if it has a TTL.
pub(in crate::data) fn commands_to_recreate_key(
    key: &[u8],
    entry: &KeyEntry,
    version: Version,
) -> Vec<Command> {
    let mut commands = match &entry.value {
        Value::String(value) => vec![Command::new([&b"SET"[..], key, value])],
        Value::List(list) => batch_commands("RPUSH", key, list.iter().map(|element| [element.clone()])),
        Value::Set(set) => batch_commands("SADD", key, set.iter().map(|member| [member.clone()])),
        Value::Hash(hash) => commands_for_hash(key, hash, version),
        Value::SortedSet(set) => {
            let pair = |(member, score): (&Bytes, f64)| {
                [Bytes::from(format_17g(score).into_bytes()), member.clone()]
            };
            batch_commands("ZADD", key, set.iter().map(pair))
        }
        Value::Stream(stream) => commands_for_stream(key, stream, version),
    };
    if let Some(bulk) = Weight::of_key(key) {
        commands.splice(0..0, bulk.writes(key_slot(key)));
    }
    commands.extend(entry.expires_at_ms.map(|at_ms| {
        let at_ms = at_ms.to_string();
        Command::new([&b"PEXPIREAT"[..], key, at_ms.as_bytes()])
    }));
    commands
}

/// A hash field with a TTL.
pub(super) struct TimedField<'a> {
    pub(super) field: &'a [u8],
    pub(super) value: &'a [u8],
    /// When the field expires, as Unix time.
    pub(super) at_ms: i64,
}

/// The commands that set a hash field with a TTL (DV-82). Redis needs two; `set` is the name of the first.
pub(super) fn set_field_with_ttl_commands(
    key: &[u8],
    timed: TimedField<'_>,
    set: &str,
    version: Version,
) -> Vec<Command> {
    let TimedField { field, value, at_ms } = timed;
    let time = at_ms.to_string().into_bytes();
    if version.has(Change::OwnFieldTtlPropagation) {
        vec![Command::new([b"HSETEX", key, b"PXAT", &time, b"FIELDS", b"1", field, value])]
    } else {
        vec![
            Command::new([set.as_bytes(), key, field, value]),
            Command::new([b"HPEXPIREAT", key, &time, b"FIELDS", b"1", field]),
        ]
    }
}

/// The commands that recreate a hash, fields with a TTL first. A version without field TTLs drops the TTLs.
fn commands_for_hash(key: &[u8], hash: &HashValue, version: Version) -> Vec<Command> {
    let keeps_ttls = version.has(Change::FieldsExpire);
    let expiry = |field: &[u8]| if keeps_ttls { hash.expiry(field) } else { None };
    let timed = hash.iter().filter_map(|(field, value)| {
        let timed = TimedField { field, value, at_ms: expiry(field)? };
        Some(set_field_with_ttl_commands(key, timed, "HMSET", version))
    });
    let lasting = hash.iter().filter(|(field, _)| expiry(field).is_none());
    timed
        .flatten()
        .chain(batch_commands("HMSET", key, lasting.map(|(field, value)| [field.clone(), value.clone()])))
        .collect()
}

/// Batches elements of `N` arguments each into commands such as RPUSH.
fn batch_commands<const N: usize>(
    name: &str,
    key: &[u8],
    elements: impl Iterator<Item = [Bytes; N]>,
) -> Vec<Command> {
    let elements: Vec<[Bytes; N]> = elements.collect();
    let command = |elements: &[[Bytes; N]]| {
        let words = elements.iter().flatten().map(AsRef::as_ref);
        Command::new([name.as_bytes(), key].into_iter().chain(words))
    };
    elements.chunks(ELEMENTS).map(command).collect()
}

fn commands_for_stream(key: &[u8], stream: &StreamValue, version: Version) -> Vec<Command> {
    let text = |id: EntryId| id.to_string().into_bytes();
    let mut commands: Vec<Command> = stream
        .range(EntryId::MIN, EntryId::MAX)
        .map(|entry| {
            let id = text(entry.id);
            let fields = entry.fields.iter().map(AsRef::as_ref);
            Command::new([&b"XADD"[..], key, &id].into_iter().chain(fields))
        })
        .collect();
    if commands.is_empty() {
        // An empty stream is created by adding an entry that MAXLEN 0 trims immediately.
        let id = text(stream.last_id().max(EntryId { ms: 0, seq: 1 }));
        commands.push(Command::new([&b"XADD"[..], key, b"MAXLEN", b"0", &id, b"x", b"y"]));
    }
    let last_id = text(stream.last_id());
    let deleted = text(stream.max_deleted_id());
    let added = stream.entries_added().to_string();
    commands.push(Command::new([
        &b"XSETID"[..],
        key,
        &last_id,
        b"ENTRIESADDED",
        added.as_bytes(),
        b"MAXDELETEDID",
        &deleted,
    ]));
    stream.groups().iter().for_each(|(name, group)| rebuild_group(key, name, group, &mut commands));
    if version.has(Change::StreamsHaveProducers) {
        rebuild_producers(key, stream, &mut commands);
    }
    commands
}

fn rebuild_producers(key: &[u8], stream: &StreamValue, commands: &mut Vec<Command>) {
    let limits = stream.producers.limits();
    if limits != ProducerLimits::DEFAULT {
        let [duration, capacity] = [limits.duration_s, limits.capacity].map(|it| it.to_string().into_bytes());
        commands.push(Command::new([
            &b"XCFGSET"[..],
            key,
            b"IDMP-DURATION",
            &duration,
            b"IDMP-MAXSIZE",
            &capacity,
        ]));
    }
    for (producer, ids) in stream.producers.recent() {
        for (id, entry) in ids.iter().filter(|(_, entry)| stream.get(*entry).is_some()) {
            commands.push(Command::new([
                &b"XIDMPRECORD"[..],
                key,
                producer,
                id,
                entry.to_string().as_bytes(),
            ]));
        }
    }
}

fn rebuild_group(key: &[u8], name: &[u8], group: &ConsumerGroup, commands: &mut Vec<Command>) {
    let last_id = group.last_id.to_string();
    let read = group.entries_read.map_or("-1".to_owned(), |it| it.to_string());
    commands.push(Command::new([
        &b"XGROUP"[..],
        b"CREATE",
        key,
        name,
        last_id.as_bytes(),
        b"ENTRIESREAD",
        read.as_bytes(),
    ]));
    for consumer in group.consumers().keys() {
        commands.push(Command::new([&b"XGROUP"[..], b"CREATECONSUMER", key, name, consumer]));
        for (id, delivery) in group.pending_of(consumer, EntryId::MIN) {
            let numbers = [id.to_string(), delivery.delivered_ms.to_string(), delivery.count.to_string()];
            let [id, time, count] = numbers.each_ref().map(String::as_bytes);
            let claim = [&b"XCLAIM"[..], key, name, consumer, b"0", id, b"TIME", time, b"RETRYCOUNT", count];
            commands.push(Command::new(claim.into_iter().chain([&b"JUSTID"[..], b"FORCE"])));
        }
    }
}
