//! Strings as bitmaps: SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP. Bit 0 is the most significant bit of the first byte.

use rcsim_protocol::{Change, Command, Reply};

use super::KeyContext;
use crate::data::keyspace::{KeyEntry, StringForm, StringValue, Value};
use crate::data::limits::max_string_length;
use crate::text::arguments::{ReplyResult, integer, required_integer, syntax_error, text, word};

/// Checks that a bit offset fits into a string of at most `longest` bytes.
pub(super) fn bit_offset(word: Option<i64>, longest: usize) -> Result<usize, Reply> {
    let offset = word.and_then(|offset| usize::try_from(offset).ok()).filter(|offset| offset >> 3 < longest);
    offset.ok_or_else(|| Reply::err("bit offset is not an integer or out of range"))
}

fn bit_at(bytes: &[u8], offset: usize) -> u8 {
    bytes.get(offset >> 3).map_or(0, |byte| byte >> (7 - offset % 8) & 1)
}

/// A part of a string in bits, both ends included.
struct BitRange {
    first: usize,
    last: usize,
}

impl BitRange {
    /// Resolves start and end, given in bytes or (with `in_bits`) in bits. Negative indexes count from the end. Returns
    /// `None` for an empty range.
    fn resolve(start: i64, end: i64, len: usize, in_bits: bool) -> Option<BitRange> {
        let unit = if in_bits { 1 } else { 8 };
        let total = len as i64 * 8 / unit;
        let place = |index: i64| if index < 0 { total.saturating_add(index).max(0) } else { index };
        if start < 0 && end < 0 && start > end {
            return None;
        }
        let start = place(start);
        let end = place(end).min(total - 1);
        (start <= end)
            .then(|| BitRange { first: (start * unit) as usize, last: (end * unit + unit - 1) as usize })
    }

    /// The bytes of the range with their indexes; bits outside the range are masked to zero.
    fn bytes(&self, bytes: &[u8]) -> impl Iterator<Item = (usize, u8)> {
        let first = self.first >> 3;
        let last = self.last >> 3;
        let head = 0xff >> (self.first % 8);
        let tail = 0xff_u8 << (7 - self.last % 8);
        let mask =
            move |index| if index == first { head } else { 0xff } & if index == last { tail } else { 0xff };
        bytes[first..=last]
            .iter()
            .enumerate()
            .map(move |(place, byte)| (first + place, byte & mask(first + place)))
    }
}

/// Parses the BYTE or BIT option; returns true for BIT.
fn parse_bit_or_byte(command: &Command, index: usize) -> Result<bool, Reply> {
    match () {
        () if command.is(index, "bit") => Ok(true),
        () if command.is(index, "byte") => Ok(false),
        () => Err(syntax_error()),
    }
}

/// The start and the end of a range as given, and whether they count bits instead of bytes.
type Bounds = (i64, i64, bool);

/// Parses `[start [end [BYTE | BIT]]]`, which begins at the argument `first`.
fn parse_bounds(command: &Command, first: usize) -> Result<Bounds, Reply> {
    if command.len() > first + 3 {
        return Err(syntax_error());
    }
    let bound =
        |index, default| if index < command.len() { required_integer(command, index) } else { Ok(default) };
    Ok((
        bound(first, 0)?,
        bound(first + 1, -1)?,
        first + 2 < command.len() && parse_bit_or_byte(command, first + 2)?,
    ))
}

/// Like [`parse_bounds`], but an invalid unit is reported before an invalid end.
fn parse_bounds_unit_first(command: &Command, first: usize) -> Result<Bounds, Reply> {
    if command.len() == first + 3 && integer(command, first).is_some() {
        parse_bit_or_byte(command, first + 2)?;
    }
    parse_bounds(command, first)
}

/// Computes one byte of the result of BITOP from the byte of the first source and the bytes of the other sources.
type BitOperator = fn(u8, &[u8]) -> u8;

/// Parses the operator of BITOP, and checks the number of sources; `has_more` allows those of Redis 8 (DV-91).
fn parse_operator(command: &Command, has_more: bool) -> Result<BitOperator, Reply> {
    fn union(bytes: &[u8]) -> u8 {
        bytes.iter().fold(0, |all, byte| all | byte)
    }
    let name = text(command, 1).to_ascii_uppercase();
    let has_one_source = command.len() == 4;
    Ok(match &*name {
        "AND" => |first, others| others.iter().fold(first, |all, byte| all & byte),
        "OR" => |first, others| first | union(others),
        "XOR" => |first, others| others.iter().fold(first, |all, byte| all ^ byte),
        "NOT" if has_one_source => |first, _| !first,
        "NOT" => return Err(Reply::err("BITOP NOT must be called with a single source key.")),
        _ if !has_more => return Err(syntax_error()),
        "DIFF" | "DIFF1" | "ANDOR" if has_one_source => {
            return Err(Reply::err(format_args!(
                "BITOP {name} must be called with at least two source keys."
            )));
        }
        "DIFF" => |first, others| first & !union(others),
        "DIFF1" => |first, others| !first & union(others),
        "ANDOR" => |first, others| first & union(others),
        "ONE" => |first, others| {
            let count = |(once, twice): (u8, u8), byte: &u8| (once | byte, twice | once & byte);
            let (once, twice) = others.iter().fold((first, 0), count);
            once & !twice
        },
        _ => return Err(syntax_error()),
    })
}

pub(crate) fn getbit(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let offset = bit_offset(integer(command, 2), max_string_length(cx.settings, cx.execution.replayed))?;
    let bytes = cx.string_at(word(command, 1))?.unwrap_or_default();
    Ok(Reply::Integer(bit_at(&bytes, offset).into()))
}

pub(crate) fn setbit(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let offset = bit_offset(integer(command, 2), max_string_length(cx.settings, cx.execution.replayed))?;
    let value = integer(command, 3).filter(|value| matches!(value, 0 | 1));
    let value = value.ok_or_else(|| Reply::err("bit is not an integer or out of range"))? as u8;
    let key = word(command, 1);
    let byte = cx.string_at(key)?.and_then(|bytes| bytes.get(offset >> 3).copied());
    let old = bit_at(byte.as_slice(), offset % 8);
    if byte.is_none() || old != value {
        cx.write_string(key, offset >> 3, &[byte.unwrap_or(0) ^ (old ^ value) << (7 - offset % 8)]);
    }
    // SETBIT changes the encoding to `raw`, even if the bit keeps its value.
    cx.keyspace.set_string_form(key, StringForm::Edited);
    Ok(Reply::Integer(old.into()))
}

/// `BITCOUNT key [start end [BYTE | BIT]]`
pub(crate) fn bitcount(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let bounds = match command.len() {
        3 if !cx.behaviour.has(Change::BitcountEndIsOptional) => Err(syntax_error()),
        5 if cx.behaviour.has(Change::BitcountEndIsOptional) => parse_bounds_unit_first(command, 2),
        _ => parse_bounds(command, 2),
    };
    let Some((bytes, (start, end, in_bits))) = read_bitmap(cx, word(command, 1), bounds)? else {
        return Ok(Reply::Integer(0));
    };
    let range = BitRange::resolve(start, end, bytes.len(), in_bits);
    let count =
        range.map_or(0, |range| range.bytes(&bytes).map(|(_, byte)| i64::from(byte.count_ones())).sum());
    Ok(Reply::Integer(count))
}

/// `BITPOS key bit [start [end [BYTE | BIT]]]`
pub(crate) fn bitpos(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let wanted = required_integer(command, 2)?;
    if !matches!(wanted, 0 | 1) {
        return Err(Reply::err("The bit argument must be 1 or 0."));
    }
    let bounds = parse_bounds_unit_first(command, 3);
    let Some((bytes, (start, end, in_bits))) = read_bitmap(cx, word(command, 1), bounds)? else {
        return Ok(Reply::Integer(-wanted));
    };
    let Some(range) = BitRange::resolve(start, end, bytes.len(), in_bits) else {
        return Ok(Reply::Integer(-1));
    };
    let place = if wanted == 1 {
        let mut set = range.bytes(&bytes).filter(|(_, byte)| *byte != 0);
        set.next().map(|(index, byte)| index * 8 + byte.leading_zeros() as usize)
    } else {
        (range.first..=range.last).find(|offset| bit_at(&bytes, *offset) == 0)
    };
    Ok(Reply::Integer(match place {
        Some(place) => place as i64,
        // Without an explicit end, the string counts as padded with zeros.
        None if wanted == 0 && command.len() <= 4 => bytes.len() as i64 * 8,
        None => -1,
    }))
}

/// Looks up a bitmap, unless the version reports invalid `bounds` before that (DV-91). `None` for a missing key.
fn read_bitmap(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    bounds: Result<Bounds, Reply>,
) -> Result<Option<(StringValue, Bounds)>, Reply> {
    match bounds {
        Err(error) if cx.behaviour.has(Change::BitRangesAreCheckedFirst) => Err(error),
        _ => cx.string_at(key)?.map(|bytes| Ok((bytes, bounds?))).transpose(),
    }
}

/// `BITOP operator destination key...`
pub(crate) fn bitop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let combine = parse_operator(command, cx.behaviour.has(Change::BitopHasMoreOperators))?;
    cx.begin_reading_sources();
    let mut sources: Vec<StringValue> = Vec::new();
    for key in command.words().skip(3) {
        sources.push(cx.string_at(key)?.unwrap_or_default());
    }
    cx.end_reading_sources();
    let key = word(command, 2);
    let len = sources.iter().map(|bytes| bytes.len()).max().unwrap_or(0);
    if len == 0 {
        let was_there = cx.keyspace.remove(key).is_some();
        cx.add_dirty(usize::from(was_there));
        return Ok(Reply::Integer(0));
    }
    let mut others = Vec::new();
    let combined = |index: usize| {
        let byte = |bytes: &StringValue| bytes.get(index).copied().unwrap_or(0);
        others.clear();
        others.extend(sources[1..].iter().map(byte));
        combine(byte(&sources[0]), &others)
    };
    let result: Vec<u8> = (0..len).map(combined).collect();
    cx.look_up(key);
    cx.announce_overwrite(key, "string");
    cx.keyspace.insert(key, KeyEntry::without_ttl(Value::String(result.into())));
    cx.keyspace.set_string_form(key, StringForm::Edited);
    cx.add_dirty(1);
    Ok(Reply::Integer(len as i64))
}
