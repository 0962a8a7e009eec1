//! BITFIELD: integers of any width at any bit offset of a string.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::bitmaps::bit_offset;
use crate::data::keyspace::{KeyChange, StringValue};
use crate::data::limits::max_string_length;
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word};
use crate::text::numbers::parse_canonical_integer;

/// The type of a bit field, such as `i16`. Unsigned fields have at most 63 bits.
#[derive(Clone, Copy)]
struct FieldType {
    is_signed: bool,
    bits: u32,
}

/// The OVERFLOW option: how a value that does not fit the field is handled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

enum FieldAction {
    Get,
    Set(i64),
    Add(i64),
}

struct FieldOperation {
    kind: FieldType,
    offset: usize,
    overflow: Overflow,
    action: FieldAction,
}

impl FieldType {
    fn parse(word: &[u8]) -> Result<FieldType, Reply> {
        let (sign, digits) = word.split_first().unwrap_or((&0, &[]));
        let bits = parse_canonical_integer(digits).and_then(|bits| u32::try_from(bits).ok());
        let read = bits.map(|bits| FieldType { is_signed: sign.eq_ignore_ascii_case(&b'i'), bits });
        let fits = |kind: &FieldType| (1..=if kind.is_signed { 64 } else { 63 }).contains(&kind.bits);
        let is_known = matches!(sign, b'i' | b'u');
        read.filter(|kind| is_known && fits(kind)).ok_or_else(|| {
            Reply::err("Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
        })
    }

    /// Parses a bit offset. With the prefix `#`, the number counts fields of this width.
    fn offset(self, word: &[u8], longest: usize) -> Result<usize, Reply> {
        let number = match word.strip_prefix(b"#") {
            Some(digits) => {
                parse_canonical_integer(digits).and_then(|fields| fields.checked_mul(self.bits.into()))
            }
            None => parse_canonical_integer(word),
        };
        let last = number.and_then(|first| first.checked_add(i64::from(self.bits) - 1));
        bit_offset(last, longest).and(bit_offset(number, longest))
    }

    fn min_value(self) -> i128 {
        if self.is_signed { -(1 << (self.bits - 1)) } else { 0 }
    }

    fn max_value(self) -> i128 {
        (1 << (self.bits - u32::from(self.is_signed))) - 1
    }

    /// Wraps or saturates a value to fit the field. Returns `None` on overflow in FAIL mode.
    fn apply_overflow(self, number: i128, overflow: Overflow) -> Option<i128> {
        if (self.min_value()..=self.max_value()).contains(&number) {
            return Some(number);
        }
        match overflow {
            Overflow::Fail => None,
            Overflow::Saturate => Some(number.clamp(self.min_value(), self.max_value())),
            Overflow::Wrap => Some(self.value_from_bits(number as u64 & u64::MAX >> (64 - self.bits))),
        }
    }

    fn value_from_bits(self, bits: u64) -> i128 {
        let is_negative = self.is_signed && bits >> (self.bits - 1) & 1 == 1;
        i128::from(bits) - if is_negative { 1 << self.bits } else { 0 }
    }

    fn get(self, bytes: &[u8], offset: usize) -> i128 {
        let bit = |at: usize| u64::from(bytes.get(at >> 3).map_or(0, |byte| byte >> (7 - at % 8) & 1));
        self.value_from_bits(
            (offset..offset + self.bits as usize).fold(0, |number, at| number << 1 | bit(at)),
        )
    }

    fn put(self, string: &mut StringValue, offset: usize, number: i128) {
        let mut bytes = string[offset / 8..(offset + self.bits as usize).div_ceil(8)].to_vec();
        for place in 0..self.bits as usize {
            let at = offset % 8 + place;
            let bit = (number >> (self.bits as usize - 1 - place)) as u8 & 1;
            let mask = 1 << (7 - at % 8);
            bytes[at >> 3] = bytes[at >> 3] & !mask | if bit == 1 { mask } else { 0 };
        }
        string.write(offset / 8, &bytes);
    }
}

fn parse_operations(
    command: &Command,
    reads_only: bool,
    longest: usize,
) -> Result<Vec<FieldOperation>, Reply> {
    let mut operations = Vec::new();
    let mut overflow = Overflow::Wrap;
    let mut index = 2;
    while index < command.len() {
        let behind = command.len() - index - 1;
        if command.is(index, "overflow") && behind >= 1 {
            overflow = match () {
                () if command.is(index + 1, "wrap") => Overflow::Wrap,
                () if command.is(index + 1, "sat") => Overflow::Saturate,
                () if command.is(index + 1, "fail") => Overflow::Fail,
                () => return Err(Reply::err("Invalid OVERFLOW type specified")),
            };
            index += 2;
            continue;
        }
        let is_get = command.is(index, "get");
        let is_set = command.is(index, "set");
        let words = if is_get { 2 } else { 3 };
        if !is_get && !is_set && !command.is(index, "incrby") || behind < words {
            return Err(syntax_error());
        }
        let kind = FieldType::parse(word(command, index + 1))?;
        let offset = kind.offset(word(command, index + 2), longest)?;
        let action = if is_get {
            FieldAction::Get
        } else {
            let number = required_integer(command, index + 3)?;
            if is_set { FieldAction::Set(number) } else { FieldAction::Add(number) }
        };
        operations.push(FieldOperation { kind, offset, overflow, action });
        index += 1 + words;
    }
    let writes = operations.iter().any(|operation| !matches!(operation.action, FieldAction::Get));
    if reads_only && writes {
        return Err(Reply::err("BITFIELD_RO only supports the GET subcommand"));
    }
    Ok(operations)
}

pub(crate) fn bitfield(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let operations = parse_operations(command, false, max_string_length(cx.settings, cx.execution.replayed))?;
    run_bitfield_operations(cx, word(command, 1), &operations)
}

pub(crate) fn bitfield_ro(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let operations = parse_operations(command, true, max_string_length(cx.settings, cx.execution.replayed))?;
    run_bitfield_operations(cx, word(command, 1), &operations)
}

fn run_bitfield_operations(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    operations: &[FieldOperation],
) -> ReplyResult {
    let writes = operations.iter().filter(|operation| !matches!(operation.action, FieldAction::Get));
    let Some(needed) = writes.map(|it| (it.offset + it.kind.bits as usize).div_ceil(8)).max() else {
        cx.begin_reading_sources();
        return Ok(Reply::Array(apply(operations, &mut cx.string_at(key)?.unwrap_or_default(), false).0));
    };
    let is_longer = cx.string_at(key)?.is_none_or(|old| old.len() < needed);
    let mut replies = Vec::new();
    let mut changes = 0;
    cx.keyspace.edit_string(key, &mut |string| {
        if is_longer {
            string.write(needed, &[]);
        }
        (replies, changes) = apply(operations, string, is_longer);
    });
    // A string that was only extended with zeros counts as unchanged, so the command is not propagated.
    if changes == 0 {
        cx.keyspace.explain(KeyChange::Lengthened);
    }
    cx.add_dirty(changes);
    Ok(Reply::Array(replies))
}

/// Returns the replies and the number of changes. In a string that has just grown, every write is a change.
fn apply(operations: &[FieldOperation], string: &mut StringValue, is_longer: bool) -> (Vec<Reply>, usize) {
    let mut replies = Vec::new();
    let mut changes = 0;
    for FieldOperation { kind, offset, overflow, action } in operations {
        let before = kind.get(string, *offset);
        let (wanted, tells_old) = match action {
            FieldAction::Get => {
                replies.push(Reply::Integer(before as i64));
                continue;
            }
            FieldAction::Set(number) if kind.is_signed => (i128::from(*number), true),
            // The value for an unsigned field is read as an unsigned 64-bit number.
            FieldAction::Set(number) => (i128::from(*number as u64), true),
            FieldAction::Add(number) => (before + i128::from(*number), false),
        };
        let Some(new) = kind.apply_overflow(wanted, *overflow) else {
            replies.push(Reply::Null);
            continue;
        };
        kind.put(string, *offset, new);
        changes += usize::from(new != before || is_longer);
        replies.push(Reply::Integer(if tells_old { before } else { new } as i64));
    }
    (replies, changes)
}
