//! String commands, including the counters such as INCR.
//!
//! Some are propagated in another form: SET with a relative TTL as SET PXAT, GETDEL as DEL, GETEX as PEXPIREAT or
//! PERSIST, and GETSET as SET (RP-3).

use rcsim_protocol::{Change, Command, Reply, Version};

use super::KeyContext;
use super::comparisons::Comparison;
use super::expiry::{Expiry, set_expiry_or_delete};
use crate::data::eviction::frequency_rules;
use crate::data::keyspace::{KeyChange, KeyEntry, StringForm, StringValue, Value};
use crate::data::limits::max_string_length;
use crate::text::arguments::{ReplyResult, integer, required_integer, syntax_error, word, wrong_arity};
use crate::text::long_double::LongDouble;

/// The length of the longest integer, with its sign.
const MOST_DIGITS: usize = 20;

/// The options of SET.
#[derive(Default)]
struct SetOptions<'a> {
    only_new: bool,
    only_old: bool,
    get: bool,
    keep_ttl: bool,
    expiry: Option<Expiry>,
    comparison: Option<Comparison<'a>>,
}

impl SetOptions<'_> {
    fn needs_existing_key(&self) -> bool {
        self.only_new || self.only_old || self.keep_ttl
    }
}

fn bulk(bytes: Option<StringValue>) -> Reply {
    bytes.map_or(Reply::Null, Reply::bulk)
}

pub(crate) fn get(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(bulk(cx.string_at(word(command, 1))?))
}

pub(crate) fn set(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let options = if command.len() > 3 {
        parse_set_options(command, 3, cx.behaviour.version)?
    } else {
        SetOptions::default()
    };
    let key = word(command, 1);
    let value = word(command, 2);
    let until = options.expiry.map(|expiry| expiry.time(command, cx.clock.key_ms())).transpose()?;
    let old = if options.get { Some(bulk(cx.read_old_string(key)?)) } else { None };
    if frequency_rules(cx.settings).is_some() {
        // Under LFU, overwriting a key counts as an access to it.
        cx.look_up(key);
    } else {
        cx.drop_if_expired(key);
    }
    let there = if options.needs_existing_key() { cx.keyspace.get(key) } else { None };
    if (options.only_new && there.is_some()) || (options.only_old && there.is_none()) {
        return Ok(old.unwrap_or(Reply::Null));
    }
    let kept = if options.keep_ttl { there.and_then(|entry| entry.expires_at_ms) } else { None };
    if let Some(comparison) = options.comparison
        && !comparison.is_met_by(cx.string_at(key)?.as_deref())?
    {
        return Ok(old.unwrap_or(Reply::Null));
    }
    if let Some(until) = until
        && cx.behaviour.has(Change::PastExpiryDeletes)
        && cx.expires_immediately(until)
    {
        if cx.keyspace.get(key).is_some() {
            set_expiry_or_delete(cx, key, until, &[]);
        }
        return Ok(old.unwrap_or_else(Reply::ok));
    }
    cx.announce_overwrite(key, "string");
    match until.or(kept) {
        None => cx.keyspace.insert_string(key, value),
        expires_at_ms => {
            cx.keyspace.insert(key, KeyEntry { value: Value::String(value.into()), expires_at_ms })
        }
    }
    cx.add_dirty(1);
    if let Some((expiry, until)) = options.expiry.zip(until) {
        cx.keyspace.note(KeyChange::Expires, key);
        if expiry.relative || expiry.seconds || !cx.behaviour.has(Change::SetPxatKeepsName) {
            cx.propagate_as(&[b"SET", key, value, b"PXAT", until.to_string().as_bytes()]);
        }
    } else if options.get {
        let is_get = |(index, word): &(usize, &[u8])| *index > 2 && word.eq_ignore_ascii_case(b"get");
        let kept = command.words().enumerate().filter(|word| !is_get(word)).map(|(_, word)| word);
        cx.propagate_as(&kept.collect::<Vec<_>>());
    }
    Ok(old.unwrap_or_else(Reply::ok))
}

pub(crate) fn setnx(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    if cx.look_up(key).is_some() {
        return Ok(Reply::Integer(0));
    }
    overwrite_string(cx, key, word(command, 2));
    Ok(Reply::Integer(1))
}

pub(crate) fn setex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    set_with_ttl(cx, command, Expiry { index: 2, seconds: true, relative: true })
}

pub(crate) fn psetex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    set_with_ttl(cx, command, Expiry { index: 2, seconds: false, relative: true })
}

fn set_with_ttl(cx: &mut KeyContext<'_>, command: &Command, expiry: Expiry) -> ReplyResult {
    let until = expiry.time(command, cx.clock.key_ms())?;
    let key = word(command, 1);
    let value = word(command, 3);
    let entry = KeyEntry { value: Value::String(value.into()), expires_at_ms: Some(until) };
    cx.look_up(key);
    cx.announce_overwrite(key, "string");
    cx.keyspace.insert(key, entry);
    cx.keyspace.note(KeyChange::Expires, key);
    cx.add_dirty(1);
    cx.propagate_as(&[b"SET", key, value, b"PXAT", until.to_string().as_bytes()]);
    Ok(Reply::ok())
}

pub(crate) fn getset(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let value = word(command, 2);
    let old = bulk(cx.read_old_string(key)?);
    overwrite_string(cx, key, value);
    cx.propagate_as(&[b"SET", key, value]);
    Ok(old)
}

pub(crate) fn getdel(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let old = cx.read_old_string(key)?;
    // In import mode, the lookup hides an expired key, which is deleted all the same (DV-131).
    if old.is_some() || cx.is_in_import_mode && cx.keyspace.get(key).is_some() {
        cx.keyspace.remove(key);
        cx.add_dirty(1);
        cx.propagate_as(&[b"DEL", key]);
    }
    Ok(bulk(old))
}

pub(crate) fn getex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let persist = command.len() == 3 && command.is(2, "persist");
    let expiry = if command.len() == 4 { Expiry::parse_option(command, 2) } else { None };
    if command.len() > 2 && !persist && expiry.is_none() {
        return Err(syntax_error());
    }
    if let Some(expiry) = expiry
        && cx.behaviour.has(Change::GetexChecksExpiryFirst)
    {
        expiry.time(command, cx.clock.key_ms())?;
    }
    let Some(value) = cx.read_old_string(key)? else { return Ok(Reply::Null) };
    if let Some(expiry) = expiry {
        let until = expiry.time(command, cx.clock.key_ms())?;
        set_expiry_or_delete(cx, key, until, &[]);
    } else if persist && cx.keyspace.get(key).is_some_and(|entry| entry.expires_at_ms.is_some()) {
        cx.keyspace.set_expiry(key, None);
        cx.add_dirty(1);
        cx.propagate_as(&[b"PERSIST", key]);
    }
    Ok(Reply::bulk(value))
}

pub(crate) fn mget(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let value = |key| match cx.look_up(key).map(|entry| &entry.value) {
        Some(Value::String(bytes)) => Reply::bulk(bytes),
        _ => Reply::Null,
    };
    Ok(Reply::Array(command.words().skip(1).map(value).collect()))
}

pub(crate) fn mset(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if command.len().is_multiple_of(2) {
        return Err(wrong_arity("mset"));
    }
    set_all_pairs(cx, command);
    Ok(Reply::ok())
}

pub(crate) fn msetnx(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if command.len().is_multiple_of(2) {
        return Err(wrong_arity("msetnx"));
    }
    let exists = command.words().skip(1).step_by(2).any(|key| cx.look_up(key).is_some());
    if !exists {
        set_all_pairs(cx, command);
    }
    Ok(Reply::Integer(i64::from(!exists)))
}

/// `MSETEX count key value … [NX|XX] [expiry|KEEPTTL]` (DV-82).
pub(crate) fn msetex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let own_syntax = cx.behaviour.has(Change::OwnFieldTtlSyntax);
    let own_propagation = cx.behaviour.has(Change::OwnFieldTtlPropagation);
    let invalid = if own_syntax { "invalid numkeys value or out of range" } else { "invalid numkeys value" };
    let count = integer(command, 1).filter(|count| (1..=i32::MAX.into()).contains(count));
    let end = (count.ok_or_else(|| Reply::err(invalid))? as usize).saturating_mul(2).saturating_add(2);
    if end > command.len() {
        return Err(if own_syntax { syntax_error() } else { Reply::err("wrong number of key-value pairs") });
    }
    let options = Some(parse_set_options(command, end, cx.behaviour.version)?)
        .filter(|options| !options.get && options.comparison.is_none())
        .ok_or_else(syntax_error)?;
    let until = options.expiry.map(|expiry| expiry.time(command, cx.clock.key_ms())).transpose()?;
    let places = (2..end).step_by(2);
    let is_conditional = options.only_new || options.only_old;
    if is_conditional
        && places.clone().any(|index| cx.look_up(word(command, index)).is_some() != options.only_old)
    {
        return Ok(Reply::Integer(0));
    }
    for index in places {
        let key = word(command, index);
        let value = Value::String(word(command, index + 1).into());
        // The lookup also removes an expired key, so it is needed without KEEPTTL too.
        let old_expiry = cx.look_up(key).and_then(|entry| entry.expires_at_ms);
        let kept = if options.keep_ttl { old_expiry } else { None };
        cx.announce_overwrite(key, "string");
        cx.keyspace.insert(key, KeyEntry { value, expires_at_ms: until.or(kept) });
        if until.is_some() && own_propagation {
            cx.keyspace.note(KeyChange::Expires, key);
        } else if until.is_some() {
            // Redis sends the keyspace event `expire` after `new`, but before `set`.
            cx.keyspace.explain(KeyChange::Expires);
            cx.keyspace.note(KeyChange::Written, key);
        }
        cx.add_dirty(1);
    }
    if let Some((expiry, until)) =
        options.expiry.zip(until).filter(|(expiry, _)| expiry.relative || own_propagation)
    {
        let words = expiry.rewrite_as_pxat(command, until).into_iter().enumerate();
        let kept = words.filter(|(index, _)| !expiry.drops_argument(command, end, *index, cx.behaviour));
        cx.propagate_as_many(vec![Command::new(kept.map(|(_, word)| word))]);
    }
    Ok(Reply::Integer(1))
}

fn set_all_pairs(cx: &mut KeyContext<'_>, command: &Command) {
    (1..command.len())
        .step_by(2)
        .for_each(|index| overwrite_string(cx, word(command, index), word(command, index + 1)));
}

/// Overwrites a key with a string, and clears its TTL.
fn overwrite_string(cx: &mut KeyContext<'_>, key: &[u8], value: &[u8]) {
    cx.look_up(key);
    cx.announce_overwrite(key, "string");
    cx.keyspace.insert(key, KeyEntry::without_ttl(Value::String(value.into())));
    cx.add_dirty(1);
}

pub(crate) fn incr(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    increment_by(cx, command, 1)
}

pub(crate) fn decr(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    increment_by(cx, command, -1)
}

pub(crate) fn incrby(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    increment_by(cx, command, required_integer(command, 2)?)
}

pub(crate) fn decrby(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let amount = required_integer(command, 2)?.checked_neg();
    increment_by(cx, command, amount.ok_or_else(|| Reply::err("decrement would overflow"))?)
}

fn increment_by(cx: &mut KeyContext<'_>, command: &Command, amount: i64) -> ReplyResult {
    let key = word(command, 1);
    let old = match cx.string_at(key)? {
        Some(digits) => required_integer(&Command::new([&digits[..digits.len().min(MOST_DIGITS + 1)]]), 0)?,
        None => 0,
    };
    let overflow = || Reply::err("increment or decrement would overflow");
    let new = old.checked_add(amount).ok_or_else(overflow)?;
    cx.store_string(key, new.to_string().into_bytes());
    Ok(Reply::Integer(new))
}

/// INCRBYFLOAT. It is propagated as SET, because floating-point results may differ on a replica.
pub(crate) fn incrbyfloat(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let invalid = || Reply::err("value is not a valid float");
    let old = match cx.string_at(key)? {
        Some(digits) => digits,
        None => b"0"[..].into(),
    };
    let old = LongDouble::parse(&old).ok_or_else(invalid)?;
    let amount = LongDouble::parse(word(command, 2)).ok_or_else(invalid)?;
    let sum = old.plus(amount).ok_or_else(|| Reply::err("increment would produce NaN or Infinity"))?.text();
    cx.store_string(key, sum.clone().into_bytes());
    cx.keyspace.set_string_form(key, StringForm::Text);
    cx.propagate_as(&[b"SET", key, sum.as_bytes(), b"KEEPTTL"]);
    Ok(Reply::bulk(sum))
}

pub(crate) fn append(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let more = word(command, 2);
    let old_len = cx.string_at(key)?.map(|old| old.len());
    let len = old_len.unwrap_or(0) + more.len();
    check_string_length(len, max_string_length(cx.settings, cx.execution.replayed))?;
    match old_len {
        Some(end) => cx.write_string(key, end, more),
        None => cx.store_string(key, more),
    }
    Ok(Reply::Integer(len as i64))
}

pub(crate) fn strlen(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(Reply::Integer(cx.string_at(word(command, 1))?.map_or(0, |bytes| bytes.len() as i64)))
}

pub(crate) fn getrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let start = required_integer(command, 2)?;
    let end = required_integer(command, 3)?;
    let bytes = cx.string_at(word(command, 1))?.unwrap_or_default();
    Ok(Reply::bulk(&bytes[resolve_byte_range(start, end, bytes.len())]))
}

pub(crate) fn setrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let offset = required_integer(command, 2)?;
    let part = word(command, 3);
    let offset = usize::try_from(offset).map_err(|_| Reply::err("offset is out of range"))?;
    let old_len = cx.string_at(key)?.map_or(0, |old| old.len());
    if part.is_empty() {
        return Ok(Reply::Integer(old_len as i64));
    }
    check_string_length(
        offset.saturating_add(part.len()),
        max_string_length(cx.settings, cx.execution.replayed),
    )?;
    cx.write_string(key, offset, part);
    Ok(Reply::Integer(old_len.max(offset + part.len()) as i64))
}

fn check_string_length(len: usize, longest: usize) -> Result<(), Reply> {
    let error = || Reply::err("string exceeds maximum allowed size (proto-max-bulk-len)");
    if len > longest { Err(error()) } else { Ok(()) }
}

/// Converts the inclusive offsets of GETRANGE to a range within `len` bytes. Negative offsets count from the end, and are
/// clamped to the first byte.
fn resolve_byte_range(start: i64, end: i64, len: usize) -> std::ops::Range<usize> {
    let len = len as i64;
    let place = |index: i64| if index < 0 { (len.saturating_add(index)).max(0) } else { index };
    if start < 0 && end < 0 && start > end {
        return 0..0;
    }
    let start = place(start);
    let end = place(end).min(len - 1);
    if start > end || len == 0 { 0..0 } else { start as usize..end as usize + 1 }
}

/// Parses the options of SET, starting with the argument at index `first`.
fn parse_set_options(command: &Command, first: usize, version: Version) -> Result<SetOptions<'_>, Reply> {
    let mut options = SetOptions::default();
    let mut index = first;
    while index < command.len() {
        let expiry = Expiry::parse_option(command, index);
        let ends =
            options.expiry.zip(expiry).is_some_and(|(old, new)| !old.is_same_option(new)) || options.keep_ttl;
        // Valkey takes no condition after IFEQ. Redis takes NX, XX, and the same comparison again.
        let takes_condition = options.comparison.is_none() || version.has(Change::ValuesHaveDigests);
        if command.is(index, "nx") && !options.only_old && takes_condition {
            options.only_new = true;
        } else if command.is(index, "xx") && !options.only_new && takes_condition {
            options.only_old = true;
        } else if command.is(index, "get") {
            options.get = true;
        } else if command.is(index, "keepttl") && options.expiry.is_none() {
            options.keep_ttl = true;
        } else if expiry.is_some() && !ends {
            options.expiry = expiry;
            index += 1;
        } else if let Some(comparison) = Comparison::parse(command, index, version)
            && takes_condition
            && !(options.only_new || options.only_old)
            && options.comparison.is_none_or(|earlier| earlier.is_same_option(comparison))
        {
            options.comparison = Some(comparison);
            index += 1;
        } else {
            return Err(syntax_error());
        }
        index += 1;
    }
    Ok(options)
}
