//! Commands for the TTLs of hash fields: HEXPIRE and its family, HGETEX, HSETEX, HGETDEL. Rules: DV-82.
//!
//! Expiry is propagated as an absolute time, or as HDEL if the time has passed. Redis mostly checks the key before the
//! arguments; Valkey checks the arguments first.

use rcsim_protocol::{Change, Command, Reply, Version};

use super::KeyContext;
use super::expiry::Expiry;
use super::field_arguments::{
    FieldAccess, FieldOptions, FieldWords, parse_conditions_and_fields, parse_field_expiry, parse_fields,
};
use super::field_expiry::{
    drop_expired_fields, filter_expired_fields, hdel_commands, notify_overwritten_expired_fields,
    remove_fields,
};
use crate::data::keyspace::{Bytes, HashValue, KeyChange};
use crate::data::limits::hash_limits;
use crate::text::arguments::{ReplyResult, word};

/// The reply codes for a single field.
const NO_FIELD: i64 = -2;
const NO_EXPIRY: i64 = -1;
const CONDITION_FAILED: i64 = 0;
const CHANGED: i64 = 1;
const DELETED: i64 = 2;

fn words<'a>(command: &'a Command, at: &FieldWords) -> impl Iterator<Item = &'a [u8]> + use<'a> {
    command.words().skip(at.start).take(at.len())
}

fn integer_array_reply(numbers: impl IntoIterator<Item = i64>) -> Reply {
    Reply::Array(numbers.into_iter().map(Reply::Integer).collect())
}

/// Builds the command `head… FIELDS numfields field… tail…`.
fn build_fields_command(head: &[&[u8]], fields: &[&[u8]], tail: &[&[u8]]) -> Command {
    Command::new([head, &[b"FIELDS", fields.len().to_string().as_bytes()], fields, tail].concat())
}

/// Sets the TTL of a field. Valkey first converts the hash, because its listpacks cannot hold TTLs.
fn set_field_ttl(hash: &mut HashValue, field: &[u8], at_ms: i64, version: Version) {
    if version.has(Change::OwnFieldTtlEncoding) {
        hash.set_packed(false);
    }
    hash.set_expiry(field, Some(at_ms));
}

pub(crate) fn hexpire(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire_fields(cx, command, Expiry { index: 2, seconds: true, relative: true })
}

pub(crate) fn hpexpire(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire_fields(cx, command, Expiry { index: 2, seconds: false, relative: true })
}

pub(crate) fn hexpireat(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire_fields(cx, command, Expiry { index: 2, seconds: true, relative: false })
}

pub(crate) fn hpexpireat(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire_fields(cx, command, Expiry { index: 2, seconds: false, relative: false })
}

fn expire_fields(cx: &mut KeyContext<'_>, command: &Command, expiry: Expiry) -> ReplyResult {
    let key = word(command, 1);
    let version = cx.behaviour.version;
    let time = parse_field_expiry(command, expiry, cx.clock.key_ms(), version);
    let rest = parse_conditions_and_fields(command, version);
    let parsed = if version.has(Change::OwnFieldTtlSyntax) {
        rest.and_then(|rest| Ok((time?, rest)))
    } else {
        time.and_then(|time| Ok((time, rest?)))
    };
    let ((at_ms, (conditions, fields)), exists) = check_arguments_and_key_type(cx, key, parsed)?;
    if !exists {
        return Ok(integer_array_reply(fields.map(|_| NO_FIELD)));
    }
    convert_for_field_ttls(cx, key);
    // Redis lets HEXPIRE revive a field that has expired but is not deleted yet.
    let now_ms = if version.has(Change::ExpiredFieldsAreHidden) { cx.expiry_now_ms } else { i64::MIN };
    let is_over = cx.expires_immediately(at_ms);
    let mut replies = Vec::new();
    let mut changed = Vec::new();
    let event = if is_over { event_for_past_expiry(cx) } else { "hexpire" };
    cx.keyspace.edit_fields(key, &[event], |hash| {
        for field in words(command, &fields) {
            replies.push(match () {
                () if hash.get_live(field, now_ms).is_none() => NO_FIELD,
                () if !conditions.are_met(hash.expiry(field), at_ms) => CONDITION_FAILED,
                () if is_over => {
                    changed.push(field);
                    hash.remove(field);
                    DELETED
                }
                () => {
                    changed.push(field);
                    set_field_ttl(hash, field, at_ms, version);
                    CHANGED
                }
            });
        }
        changed.len()
    });
    cx.add_dirty(changed.len());
    let time = at_ms.to_string();
    let mut all = command.words().collect::<Vec<_>>();
    (all[0], all[2]) = (b"HPEXPIREAT", time.as_bytes());
    cx.propagate_as_many(match () {
        () if is_over => hdel_commands(cx, key, &changed),
        () if version.has(Change::OwnFieldTtlPropagation) => vec![Command::new(all)],
        () => vec![build_fields_command(&all[..fields.start - 2], &changed, &all[fields.end..])],
    });
    Ok(integer_array_reply(replies))
}

pub(crate) fn httl(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let now_ms = cx.clock.key_ms();
    let rounding = ttl_rounding_offset_ms(cx);
    field_expiry_reply(cx, command, |at_ms| ((at_ms - now_ms).max(0) + rounding) / 1000)
}

pub(crate) fn hpttl(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let now_ms = cx.clock.key_ms();
    field_expiry_reply(cx, command, |at_ms| (at_ms - now_ms).max(0))
}

pub(crate) fn hexpiretime(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let rounding = ttl_rounding_offset_ms(cx);
    field_expiry_reply(cx, command, |at_ms| at_ms / 1000 + (at_ms % 1000 + rounding) / 1000)
}

pub(crate) fn hpexpiretime(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    field_expiry_reply(cx, command, |at_ms| at_ms)
}

/// Redis rounds seconds up, Valkey to the nearest.
fn ttl_rounding_offset_ms(cx: &KeyContext<'_>) -> i64 {
    if cx.behaviour.has(Change::FieldTtlsRoundToNearest) { 500 } else { 999 }
}

fn field_expiry_reply(cx: &mut KeyContext<'_>, command: &Command, form: impl Fn(i64) -> i64) -> ReplyResult {
    let key = word(command, 1);
    let now_ms = cx.expiry_now_ms;
    let (fields, exists) =
        check_arguments_and_key_type(cx, key, parse_fields(command, cx.behaviour.version, true))?;
    let hash = if exists { cx.keyspace.hash(key) } else { None };
    Ok(integer_array_reply(words(command, &fields).map(|field| match hash {
        Some(hash) if hash.get_live(field, now_ms).is_some() => hash.expiry(field).map_or(NO_EXPIRY, &form),
        _ => NO_FIELD,
    })))
}

pub(crate) fn hpersist(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let now_ms = cx.expiry_now_ms;
    let (fields, exists) =
        check_arguments_and_key_type(cx, key, parse_fields(command, cx.behaviour.version, false))?;
    if !exists {
        return Ok(integer_array_reply(fields.map(|_| NO_FIELD)));
    }
    let mut replies = Vec::new();
    let changes = cx.keyspace.edit_fields(key, &["hpersist"], |hash| {
        replies.extend(words(command, &fields).map(|field| match () {
            () if hash.get_live(field, now_ms).is_none() => NO_FIELD,
            () if hash.expiry(field).is_none() => NO_EXPIRY,
            () => {
                hash.set_expiry(field, None);
                CHANGED
            }
        }));
        replies.iter().filter(|reply| **reply == CHANGED).count()
    });
    cx.add_dirty(changes);
    Ok(integer_array_reply(replies))
}

pub(crate) fn hgetdel(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let (fields, exists) =
        check_arguments_and_key_type(cx, key, parse_fields(command, cx.behaviour.version, false))?;
    let named: Vec<&[u8]> = words(command, &fields).collect();
    let (values, _) = read_then_edit_fields(cx, key, exists, &named, "hdel", HashValue::remove);
    if !cx.behaviour.has(Change::OwnFieldTtlPropagation) {
        cx.propagate_as(&[&[b"HDEL", key], &named[..]].concat());
    }
    Ok(values)
}

pub(crate) fn hgetex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let version = cx.behaviour.version;
    let parsed = FieldAccess::Get.read(command, cx.clock.key_ms(), version);
    if version.has(Change::OwnFieldTtlPropagation) {
        // In Valkey the lookup counts as a keyspace hit or miss.
        cx.begin_reading_sources();
    }
    let ((options, fields), exists) = check_arguments_and_key_type(cx, key, parsed)?;
    cx.end_reading_sources();
    let at_ms = parse_optional_expiry(cx, command, &options)?;
    let named = words(command, &fields).collect::<Vec<_>>();
    if exists && (at_ms.is_some() || options.persists_or_keeps) {
        convert_for_field_ttls(cx, key);
    }
    let is_over = at_ms.is_some_and(|at_ms| cx.expires_immediately(at_ms));
    let event = if is_over { event_for_past_expiry(cx) } else { at_ms.map_or("hpersist", |_| "hexpire") };
    let (values, changed) = read_then_edit_fields(cx, key, exists, &named, event, |hash, field| {
        match at_ms {
            Some(_) if is_over => _ = hash.remove(field),
            Some(at_ms) => set_field_ttl(hash, field, at_ms, version),
            None if options.persists_or_keeps && hash.expiry(field).is_some() => hash.set_expiry(field, None),
            None => return false,
        }
        true
    });
    let told = if version.has(Change::OwnFieldTtlPropagation) { &changed } else { &named };
    cx.propagate_as_many(match at_ms {
        Some(_) if is_over => hdel_commands(cx, key, &changed),
        Some(at_ms) => {
            vec![build_fields_command(&[b"HPEXPIREAT", key, at_ms.to_string().as_bytes()], told, &[])]
        }
        None => vec![build_fields_command(&[b"HPERSIST", key], told, &[])],
    });
    Ok(values)
}

/// Reads each existing field, then applies `change` to it. Returns the values and the fields that changed.
fn read_then_edit_fields<'a>(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    exists: bool,
    fields: &[&'a [u8]],
    event: &'static str,
    change: impl Fn(&mut HashValue, &[u8]) -> bool,
) -> (Reply, Vec<&'a [u8]>) {
    let now_ms = cx.expiry_now_ms;
    let mut values = vec![Reply::Null; fields.len()];
    let mut changed = Vec::new();
    if exists {
        drop_expired_fields(cx, key, &filter_expired_fields(cx, key, fields.iter().copied()));
        cx.keyspace.edit_fields(key, &[event], |hash| {
            for (field, value) in fields.iter().zip(&mut values) {
                let Some(bytes) = hash.get_live(field, now_ms) else { continue };
                *value = Reply::bulk(bytes);
                changed.extend(change(hash, field).then_some(*field));
            }
            changed.len()
        });
        cx.add_dirty(changed.len());
    }
    (Reply::Array(values), changed)
}

pub(crate) fn hsetex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let version = cx.behaviour.version;
    let limits = hash_limits(cx.settings);
    let (options, pairs) = FieldAccess::Set.read(command, cx.clock.key_ms(), cx.behaviour.version)?;
    let exists = cx.collection::<HashValue>(key)?.is_some();
    if options.key_exists == Some(!exists) {
        return Ok(Reply::Integer(0));
    }
    let at_ms = parse_optional_expiry(cx, command, &options)?;
    let fields: Vec<&[u8]> = words(command, &pairs).step_by(2).collect();
    if !meets_fxx_fnx_condition(cx, key, exists, &fields, options.fields_exist) {
        return Ok(Reply::Integer(0));
    }
    let is_over = at_ms.is_some_and(|at_ms| cx.expires_immediately(at_ms));
    if is_over && version.has(Change::OwnFieldTtlPropagation) {
        set_and_expire_in_valkey(cx, key, exists, &fields);
        return Ok(Reply::Integer(1));
    }
    let expired = notify_overwritten_expired_fields(cx, key, fields.iter().copied());
    let events: &[&str] = if at_ms.is_some() && !is_over { &["hset", "hexpire"] } else { &["hset"] };
    let keeps = |field: &[u8]| {
        (options.persists_or_keeps || at_ms.is_some()) && !expired.iter().any(|it| **it == *field)
    };
    cx.keyspace.edit_fields(key, events, |hash| {
        for (field, value) in fields.iter().zip(words(command, &pairs).skip(1).step_by(2)) {
            let set = if keeps(field) { HashValue::set_keeping_expiry } else { HashValue::set };
            set(hash, field, value.into(), limits);
            at_ms.into_iter().for_each(|at_ms| set_field_ttl(hash, field, at_ms, version));
        }
        fields.len()
    });
    cx.add_dirty(fields.len());
    let written = if is_over {
        let named: Vec<Bytes> = fields.iter().map(|field| Bytes::from(*field)).collect();
        remove_fields(cx, key, &named, "hdel");
        // A field that the command names twice is propagated twice.
        hdel_commands(cx, key, &fields)
    } else {
        // With KEEPTTL a replica would keep the old TTL of an expired field, so HDEL is propagated first.
        let expired: Vec<&[u8]> = if options.persists_or_keeps {
            expired.iter().map(|field| &**field).collect()
        } else {
            Vec::new()
        };
        [
            hdel_commands(cx, key, &expired),
            vec![hsetex_for_propagation(cx, command, &pairs, options.expiry.zip(at_ms))],
        ]
        .concat()
    };
    cx.propagate_as_many(written);
    Ok(Reply::Integer(1))
}

/// Checks the conditions FXX (all fields exist) and FNX (no field exists).
fn meets_fxx_fnx_condition(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    exists: bool,
    fields: &[&[u8]],
    wanted: Option<bool>,
) -> bool {
    let Some(wanted) = wanted else { return true };
    if !exists {
        return !wanted;
    }
    drop_expired_fields(cx, key, &filter_expired_fields(cx, key, fields.iter().copied()));
    let hash = cx.keyspace.hash(key);
    let now_ms = cx.expiry_now_ms;
    fields.iter().all(|field| hash.is_some_and(|hash| hash.get_live(field, now_ms).is_some()) == wanted)
}

/// HSETEX with a time in the past on Valkey: nothing is written, but the keyspace events are still sent.
fn set_and_expire_in_valkey(cx: &mut KeyContext<'_>, key: &[u8], exists: bool, fields: &[&[u8]]) {
    if !exists {
        cx.keyspace.note(KeyChange::Created, key);
    }
    ["hset", "hexpire"].into_iter().for_each(|event| cx.keyspace.note(KeyChange::Announced('h', event), key));
    let fields: Vec<Bytes> = fields.iter().map(|field| Bytes::from(*field)).collect();
    let deletions = if exists { remove_fields(cx, key, &fields, "hexpired") } else { Vec::new() };
    if deletions.is_empty() {
        cx.keyspace.note(KeyChange::Announced('h', "hexpired"), key);
    }
    if !exists {
        cx.keyspace.note(KeyChange::Announced('g', "del"), key);
    }
    cx.add_dirty(deletions.len());
    cx.propagate_as_many(deletions);
}

/// Rewrites HSETEX for propagation: the time becomes absolute, and Valkey drops the conditions and a repeated expiry.
fn hsetex_for_propagation(
    cx: &KeyContext<'_>,
    command: &Command,
    pairs: &FieldWords,
    time: Option<(Expiry, i64)>,
) -> Command {
    let all = match time {
        Some((expiry, at_ms)) => expiry.rewrite_as_pxat(command, at_ms),
        None => command.words().map(<[u8]>::to_vec).collect(),
    };
    let is_condition = |index: usize| {
        (2..pairs.start).contains(&index) && ["fnx", "fxx", "nx", "xx"].iter().any(|it| command.is(index, it))
    };
    let is_repeated =
        |index| time.is_some_and(|(expiry, _)| expiry.drops_argument(command, 2, index, cx.behaviour));
    let is_dropped = |index| {
        cx.behaviour.has(Change::OwnFieldTtlPropagation) && (is_condition(index) || is_repeated(index))
    };
    let kept = all.iter().enumerate().filter(|(index, _)| !is_dropped(*index));
    Command::new(kept.map(|(_, word)| word))
}

/// Returns the parsed arguments and whether the hash exists. If both the arguments and the key's type are wrong, the
/// version decides which error is returned.
fn check_arguments_and_key_type<T>(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    parsed: Result<T, Reply>,
) -> Result<(T, bool), Reply> {
    let parsed = if cx.behaviour.has(Change::OwnFieldTtlSyntax) { Ok(parsed?) } else { parsed };
    let exists = cx.collection::<HashValue>(key)?.is_some();
    Ok((parsed?, exists))
}

fn parse_optional_expiry(
    cx: &KeyContext<'_>,
    command: &Command,
    options: &FieldOptions,
) -> Result<Option<i64>, Reply> {
    options
        .expiry
        .map(|expiry| parse_field_expiry(command, expiry, cx.clock.key_ms(), cx.behaviour.version))
        .transpose()
}

/// Redis converts an existing hash to the encoding with TTLs, even if no field gets a TTL.
fn convert_for_field_ttls(cx: &mut KeyContext<'_>, key: &[u8]) {
    if !cx.behaviour.has(Change::OwnFieldTtlEncoding) {
        cx.keyspace.edit_fields(key, &[], |hash| {
            hash.enable_field_ttls();
            0
        });
    }
}

fn event_for_past_expiry(cx: &KeyContext<'_>) -> &'static str {
    if cx.behaviour.has(Change::OwnFieldTtlPropagation) { "hexpired" } else { "hdel" }
}
