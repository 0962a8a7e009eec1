//! Idempotent producers: the options IDMP and IDMPAUTO of XADD, and the commands XCFGSET and XIDMPRECORD.
//!
//! Rules: DV-93.

use rcsim_protocol::{Command, Reply};
use xxhash_rust::xxh3::xxh3_128;

use super::KeyContext;
use super::stream_ids::parse_id_argument;
use crate::data::keyspace::{Bytes, EntryId, ProducerLimits, Producers, StreamValue};
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word};

/// The options of XCFGSET, each with its greatest value and its unit.
const LIMIT_OPTIONS: [(&str, i64, &str); 2] =
    [("IDMP-DURATION", 86_400, "seconds"), ("IDMP-MAXSIZE", 10_000, "entries")];

/// The option `IDMP producer id` or `IDMPAUTO producer` of XADD.
#[derive(Clone, Copy)]
pub(super) struct Idempotency<'a> {
    pub(super) producer: &'a [u8],
    /// `None` for IDMPAUTO, which derives the ID from the entry's fields.
    id: Option<&'a [u8]>,
}

impl<'a> Idempotency<'a> {
    /// Parses the option at `index`; `None` if there is another word, or if arguments are missing.
    pub(super) fn parse(command: &'a Command, index: usize) -> Option<Idempotency<'a>> {
        let id = match () {
            () if command.is(index, "idmp") => Some(command.word(index + 2)?),
            () if command.is(index, "idmpauto") => None,
            () => return None,
        };
        Some(Idempotency { producer: command.word(index + 1)?, id })
    }

    /// The number of arguments after the option's name; an error if one of them is empty.
    pub(super) fn count_arguments(self) -> Result<usize, Reply> {
        let option = if self.id.is_some() { "IDMP" } else { "IDMPAUTO" };
        let empty = match () {
            () if self.producer.is_empty() => "producer",
            () if self.id.is_some_and(<[u8]>::is_empty) => "idempotent",
            () => return Ok(1 + usize::from(self.id.is_some())),
        };
        Err(Reply::err(format_args!("syntax error, {option} requires a non-empty {empty} ID")))
    }

    /// The idempotency ID of an entry with these fields and values.
    pub(super) fn id_for(self, fields: &[Bytes]) -> Vec<u8> {
        self.id.map_or_else(|| hash_fields(fields), <[u8]>::to_vec)
    }
}

/// The 16 bytes that IDMPAUTO derives from an entry, whatever the order of its fields. RDB files contain them, so they
/// are the same as in Redis: for each half of the pairs' hashes, its sum mixed with the XOR of the other half.
fn hash_fields(fields: &[Bytes]) -> Vec<u8> {
    let hash = |[name, value]: &[Bytes; 2]| {
        xxh3_128(&[name, &(name.len() as u64).to_le_bytes()[..], value].concat())
    };
    let hashes: Vec<u128> = fields.as_chunks().0.iter().map(hash).collect();
    let half = |shift: u32| hashes.iter().map(move |hash| (hash >> shift) as u64);
    let mix = |own, other| {
        half(own).fold(0, u64::wrapping_add) ^ half(other).fold(0, |all, it| all ^ it).rotate_left(1)
    };
    [mix(0, 64), mix(64, 0)].into_iter().flat_map(u64::to_le_bytes).collect()
}

/// The limits of a new stream.
pub(super) fn default_producer_limits(cx: &KeyContext<'_>) -> ProducerLimits {
    let settings = cx.settings;
    ProducerLimits {
        duration_s: settings.stream_idmp_duration.unsigned_abs(),
        capacity: settings.stream_idmp_maxsize.unsigned_abs(),
    }
}

/// Looks up the entry of an earlier XADD with the same idempotency ID, and counts the repetition. `given` is the entry
/// ID in a replayed command: its time, not the node's, tells which IDs the master had forgotten.
pub(super) fn find_repeated_entry(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    producer: &[u8],
    id: &[u8],
    given: Option<EntryId>,
) -> Option<EntryId> {
    let now_ms = if cx.is_replayed() { given.map_or(0, |id| id.ms) } else { cx.clock.key_ms() as u64 };
    edit_producers(cx, key, |producers| {
        producers.forget_expired(now_ms);
        let entry = producers.find(producer, id);
        producers.duplicates += u64::from(entry.is_some());
        entry
    })
}

/// `XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]`
pub(crate) fn xcfgset(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let old = look_up_existing_stream(cx, key)?.producers.limits();
    let mut given = [None; 2];
    for index in (2..command.len()).step_by(2) {
        if index + 1 == command.len() {
            return Err(syntax_error());
        }
        let place = LIMIT_OPTIONS.iter().position(|(option, ..)| command.is(index, option));
        let place = place.ok_or_else(syntax_error)?;
        let (option, most, unit) = LIMIT_OPTIONS[place];
        if given[place].is_some() {
            return Err(Reply::err(format_args!("{option} specified multiple times")));
        }
        let value = required_integer(command, index + 1)?;
        if !(1..=most).contains(&value) {
            return Err(Reply::err(format_args!("{option} must be between 1 and {most} {unit}")));
        }
        given[place] = Some(value.unsigned_abs());
    }
    if given == [None; 2] {
        return Err(Reply::err("At least one parameter must be specified"));
    }
    let limits = ProducerLimits {
        duration_s: given[0].unwrap_or(old.duration_s),
        capacity: given[1].unwrap_or(old.capacity),
    };
    cx.edit(key, |stream: &mut StreamValue| usize::from(stream.producers.set_limits(limits)));
    Ok(Reply::ok())
}

/// `XIDMPRECORD key producer idempotency-id entry-id`, with which a rewritten AOF restores an idempotency ID.
pub(crate) fn xidmprecord(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let producer = word(command, 2);
    let id = word(command, 3);
    let entry = parse_id_argument(command, 4)?;
    if producer.is_empty() || id.is_empty() {
        let empty = if producer.is_empty() { "producer" } else { "idempotent" };
        return Err(Reply::err(format_args!("{empty} ID must be non-empty")));
    }
    look_up_existing_stream(cx, key)?.get(entry).ok_or_else(|| Reply::err("No such message in stream"))?;
    let now_ms = if cx.is_replayed() { entry.ms } else { cx.clock.key_ms() as u64 };
    let known = edit_producers(cx, key, |producers| {
        producers.forget_expired(now_ms);
        producers.find(producer, id)
    });
    match known {
        Some(known) if known == entry => {}
        Some(_) => {
            return Err(Reply::err("IID already exists for this producer with a different stream ID"));
        }
        None => {
            cx.edit(key, |stream: &mut StreamValue| {
                stream.producers.remember(producer, id, entry);
                1
            });
        }
    }
    Ok(Reply::ok())
}

fn look_up_existing_stream<'a>(cx: &'a mut KeyContext<'_>, key: &[u8]) -> Result<&'a StreamValue, Reply> {
    cx.collection::<StreamValue>(key)?.ok_or_else(|| Reply::err("no such key"))
}

/// Edits the idempotency state of an existing stream, which does not count as a change of the key.
fn edit_producers<T: Default>(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    change: impl FnOnce(&mut Producers) -> T,
) -> T {
    let mut result = T::default();
    cx.edit(key, |stream: &mut StreamValue| {
        result = change(&mut stream.producers);
        0
    });
    result
}
