//! Hash commands. HINCRBYFLOAT is propagated as HSET, because floating-point results may differ on a replica (RP-3).
//! `field_expiry` handles the expired fields that these commands touch (DV-82).

use rcsim_protocol::{Change, Command, Reply};

use super::KeyContext;
use super::field_expiry::{drop_expired_fields, filter_expired_fields, notify_overwritten_expired_fields};
use super::random_elements::choose;
use super::rebuild::{TimedField, set_field_with_ttl_commands};
use crate::data::keyspace::{Bytes, HashValue};
use crate::data::limits::hash_limits;
use crate::text::arguments::{ReplyResult, required_integer, word, wrong_arity};
use crate::text::long_double::LongDouble;
use crate::text::numbers::parse_canonical_integer;

pub(crate) fn hset(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if command.len() % 2 == 1 {
        return Err(wrong_arity("hset"));
    }
    Ok(Reply::Integer(set_fields(cx, command)?))
}

pub(crate) fn hmset(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if command.len() % 2 == 1 {
        return Err(wrong_arity("hmset"));
    }
    set_fields(cx, command)?;
    Ok(Reply::ok())
}

/// Sets the fields of HSET or HMSET; returns how many of them are new.
fn set_fields(cx: &mut KeyContext<'_>, command: &Command) -> Result<i64, Reply> {
    let key = word(command, 1);
    let limits = hash_limits(cx.settings);
    let mut created = 0;
    if cx.collection::<HashValue>(key)?.is_some_and(HashValue::supports_field_ttls) {
        created +=
            notify_overwritten_expired_fields(cx, key, command.words().skip(2).step_by(2)).len() as i64;
    }
    cx.edit(key, |hash: &mut HashValue| {
        for index in (2..command.len()).step_by(2) {
            created += i64::from(hash.set(word(command, index), word(command, index + 1).into(), limits));
        }
        (command.len() - 2) / 2
    });
    Ok(created)
}

/// Sets one field and keeps its TTL, unless it has expired. Returns whether the hash had fields with a TTL, and this
/// field's expiry time.
fn set_field(cx: &mut KeyContext<'_>, key: &[u8], field: &[u8], value: &[u8]) -> (bool, Option<i64>) {
    let limits = hash_limits(cx.settings);
    let now_ms = cx.expiry_now_ms;
    notify_overwritten_expired_fields(cx, key, std::iter::once(field));
    let mut times = (false, None);
    cx.edit(key, |hash: &mut HashValue| {
        times = (hash.next_expiry().is_some(), hash.expiry(field).filter(|at_ms| *at_ms >= now_ms));
        let set = if times.1.is_some() { HashValue::set_keeping_expiry } else { HashValue::set };
        set(hash, field, value.into(), limits);
        1
    });
    times
}

/// Propagates the running command as a plain write of one field, with this expiry time.
fn propagate_as_field_write(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    field: &[u8],
    value: &[u8],
    at_ms: Option<i64>,
) {
    let Some(at_ms) = at_ms else { return cx.propagate_as(&[b"HSET", key, field, value]) };
    let timed = TimedField { field, value, at_ms };
    cx.propagate_as_many(set_field_with_ttl_commands(key, timed, "HSET", cx.behaviour.version));
}

pub(crate) fn hsetnx(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let field = word(command, 2);
    let value = word(command, 3);
    if read_field_value(cx, command)?.is_some() {
        return Ok(Reply::Integer(0));
    }
    // A Valkey replica may still hold the expired field, so HSETNX is propagated as HSET.
    if set_field(cx, key, field, value).0 && cx.behaviour.has(Change::ExpiredFieldsAreHidden) {
        propagate_as_field_write(cx, key, field, value, None);
    }
    Ok(Reply::Integer(1))
}

/// Reads the field that the command names; `None` if it is missing or has expired.
fn read_field_value(cx: &mut KeyContext<'_>, command: &Command) -> Result<Option<Bytes>, Reply> {
    let key = word(command, 1);
    let field = word(command, 2);
    let now_ms = cx.expiry_now_ms;
    let Some(hash) = cx.collection::<HashValue>(key)? else { return Ok(None) };
    if hash.is_expired(field, now_ms) {
        drop_expired_fields(cx, key, &[field.into()]);
        return Ok(None);
    }
    Ok(hash.get(field).cloned())
}

pub(crate) fn hget(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(read_field_value(cx, command)?.map_or(Reply::Null, Reply::bulk))
}

pub(crate) fn hexists(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(Reply::Integer(read_field_value(cx, command)?.is_some().into()))
}

pub(crate) fn hstrlen(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(Reply::Integer(read_field_value(cx, command)?.map_or(0, |value| value.len() as i64)))
}

pub(crate) fn hmget(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let fields = || command.words().skip(2);
    let now_ms = cx.expiry_now_ms;
    let hash = cx.collection::<HashValue>(key)?;
    let value = |field| hash.and_then(|hash| hash.get_live(field, now_ms)).map_or(Reply::Null, Reply::bulk);
    let values = fields().map(value).collect();
    if hash.is_some_and(HashValue::supports_field_ttls) {
        drop_expired_fields(cx, key, &filter_expired_fields(cx, key, fields()));
    }
    Ok(Reply::Array(values))
}

pub(crate) fn hlen(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let hash = cx.collection::<HashValue>(word(command, 1))?;
    Ok(Reply::Integer(hash.map_or(0, |hash| hash.len() as i64)))
}

pub(crate) fn hdel(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    if cx.collection::<HashValue>(key)?.is_none() {
        return Ok(Reply::Integer(0));
    }
    // Valkey does not find an expired field; Redis deletes and counts it.
    let now_ms = if cx.behaviour.has(Change::ExpiredFieldsAreHidden) { cx.expiry_now_ms } else { i64::MIN };
    let removed = cx.edit(key, |hash: &mut HashValue| {
        command.words().skip(2).filter(|field| !hash.is_expired(field, now_ms) && hash.remove(field)).count()
    });
    Ok(Reply::Integer(removed as i64))
}

fn live_fields<'a>(
    cx: &'a mut KeyContext<'_>,
    key: &[u8],
) -> Result<impl Iterator<Item = (&'a Bytes, &'a Bytes)>, Reply> {
    let now_ms = cx.expiry_now_ms;
    Ok(cx.collection::<HashValue>(key)?.into_iter().flat_map(move |hash| hash.live(now_ms)))
}

pub(crate) fn hgetall(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let pairs = live_fields(cx, word(command, 1))?;
    Ok(Reply::Map(pairs.map(|(field, value)| (Reply::bulk(field), Reply::bulk(value))).collect()))
}

pub(crate) fn hkeys(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let pairs = live_fields(cx, word(command, 1))?;
    Ok(Reply::Array(pairs.map(|(field, _)| Reply::bulk(field)).collect()))
}

pub(crate) fn hvals(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let pairs = live_fields(cx, word(command, 1))?;
    Ok(Reply::Array(pairs.map(|(_, value)| Reply::bulk(value)).collect()))
}

pub(crate) fn hincrby(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let amount = required_integer(command, 3)?;
    let old = match read_field_value(cx, command)? {
        Some(digits) => {
            parse_canonical_integer(&digits).ok_or_else(|| Reply::err("hash value is not an integer"))?
        }
        None => 0,
    };
    let overflow = || Reply::err("increment or decrement would overflow");
    let new = old.checked_add(amount).ok_or_else(overflow)?;
    let key = word(command, 1);
    let field = word(command, 2);
    let digits = new.to_string();
    let (has_times, at_ms) = set_field(cx, key, field, digits.as_bytes());
    if has_times && cx.behaviour.has(Change::OwnFieldTtlPropagation) {
        propagate_as_field_write(cx, key, field, digits.as_bytes(), at_ms);
    }
    Ok(Reply::Integer(new))
}

pub(crate) fn hincrbyfloat(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let amount =
        LongDouble::parse(word(command, 3)).ok_or_else(|| Reply::err("value is not a valid float"))?;
    if !amount.is_finite() {
        return Err(Reply::err("value is NaN or Infinity"));
    }
    let old = match read_field_value(cx, command)? {
        Some(digits) => digits,
        None => b"0"[..].into(),
    };
    let old = LongDouble::parse(&old).ok_or_else(|| Reply::err("hash value is not a float"))?;
    let new = old.plus(amount).ok_or_else(|| Reply::err("increment would produce NaN or Infinity"))?.text();
    let key = word(command, 1);
    let field = word(command, 2);
    let (_, at_ms) = set_field(cx, key, field, new.as_bytes());
    if cx.behaviour.has(Change::FloatIncrementKeepsTtl) {
        cx.propagate_as(&[b"HSETEX", key, b"KEEPTTL", b"FIELDS", b"1", field, new.as_bytes()]);
    } else {
        propagate_as_field_write(cx, key, field, new.as_bytes(), at_ms);
    }
    Ok(Reply::bulk(new))
}

pub(crate) fn hrandfield(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let now_ms = cx.expiry_now_ms;
    let expired = |hash: &HashValue| hash.expired(now_ms).cloned().collect::<Vec<_>>();
    if cx.behaviour.has(Change::FieldsExpire) && cx.live_entry(key).is_some() {
        drop_expired_fields(cx, key, &cx.keyspace.hash(key).map(expired).unwrap_or_default());
    }
    let live_len = |hash: &HashValue| hash.len() - hash.expired(now_ms).count();
    let Some(choice) = choose::<HashValue>(cx, command, "withvalues", live_len)? else {
        return Ok(Reply::Null);
    };
    let shown = |(field, value): (&Bytes, &Bytes)| (Reply::bulk(field), Reply::bulk(value));
    let chosen: Vec<(Reply, Reply)> = match cx.collection::<HashValue>(key)? {
        Some(hash) if hash.expired(now_ms).next().is_some() => {
            let live: Vec<_> = hash.live(now_ms).collect();
            choice.places.iter().map(|place| shown(live[*place])).collect()
        }
        hash => choice.places.iter().filter_map(|place| hash?.nth(*place)).map(shown).collect(),
    };
    Ok(choice.reply(cx, chosen))
}
