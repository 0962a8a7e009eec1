//! HSCAN, SSCAN and ZSCAN: incremental iteration over the elements of a collection.
//!
//! A listpack or intset is returned in one call. A larger collection is scanned from its last index to its first. A
//! removed element is replaced by the last one, which was already returned, so no element that exists throughout the scan
//! is missed.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::scan::{ScanFilter, parse_cursor};
use super::scan_cursor::ScanCursor;
use crate::data::keyspace::{Bytes, Collection, HashValue, SetForm, SetValue, SortedSetValue};
use crate::text::arguments::{ReplyResult, word};
use crate::text::numbers::{float_text, format_17g};

pub(crate) fn hscan(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let now_ms = cx.expiry_now_ms;
    scan_elements(
        cx,
        command,
        |hash: &HashValue| (hash.len(), hash.is_packed()),
        |hash, place, _| {
            let (field, value) = hash.nth(place).filter(|(field, _)| !hash.is_expired(field, now_ms))?;
            Some((field.clone(), Some(Reply::bulk(value))))
        },
    )
}

pub(crate) fn sscan(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let shape = |set: &SetValue| (set.len(), set.form() != SetForm::Table);
    scan_elements(cx, command, shape, |set, place, _| Some((set.nth(place)?.clone(), None)))
}

/// ZSCAN. All versions format the scores of a skiplist with 17 digits.
pub(crate) fn zscan(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let version = cx.behaviour.version;
    let shape = |set: &SortedSetValue| (set.len(), set.is_packed());
    scan_elements(cx, command, shape, |set, place, is_packed| {
        let (member, score) = if is_packed { set.range(place..place + 1).next()? } else { set.nth(place)? };
        let score = if is_packed { float_text(score, version) } else { format_17g(score) };
        Some((member.clone(), Some(Reply::bulk(score))))
    })
}

/// Scans any collection: `shape` returns its length and whether it is packed, `nth` the element at an index.
fn scan_elements<C: Collection>(
    cx: &mut KeyContext<'_>,
    command: &Command,
    shape: impl Fn(&C) -> (usize, bool),
    nth: impl Fn(&C, usize, bool) -> Option<(Bytes, Option<Reply>)>,
) -> ReplyResult {
    let cursor =
        parse_cursor(word(command, 2), cx.behaviour.version).ok_or_else(|| Reply::err("invalid cursor"))?;
    let mut cursor = ScanCursor::decode(cursor, cx);
    let reply = |next: u64, found: Vec<Reply>| {
        Ok(Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(found)]))
    };
    let version = cx.behaviour.version;
    let Some(collection) = cx.collection::<C>(word(command, 1))? else { return reply(0, Vec::new()) };
    let wanted = ScanFilter::parse(command, 2, version)?;
    let (len, is_packed) = shape(collection);
    let mut elements = Vec::new();
    let mut place = 0;
    if is_packed {
        elements.extend((0..len).filter_map(|place| nth(collection, place, true)));
    } else {
        place = usize::try_from(cursor.position).ok().filter(|place| (1..len).contains(place)).unwrap_or(len);
        if cursor.is_foreign() {
            cursor.take_over(std::mem::replace(&mut place, len), len);
        }
        while place > 0 && elements.len() < wanted.count {
            place -= 1;
            elements.extend(nth(collection, place, false).filter(|(name, _)| !cursor.skips(name)));
        }
        elements.reverse();
    }
    let next = cursor.encode(place as u64);
    let elements = elements.into_iter();
    let found = elements.filter(|(name, _)| wanted.fits(name));
    let found = found.map(|(name, value)| (name, if wanted.omits_values { None } else { value }));
    let found = found.flat_map(|(name, value)| [Some(Reply::bulk(name)), value]).flatten().collect();
    wanted.check_limit()?;
    reply(next, found)
}
