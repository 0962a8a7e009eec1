//! CLUSTERSCAN of Valkey: a scan of all masters, whose cursor leads the client from one to the next.
//!
//! A cursor is `fingerprint-{tag}-position`. It counts as a key, so its hash tag redirects the client to the owner of the
//! slot where the scan continues. A position is valid only on the process with that fingerprint; after a failover or a
//! restart the slot is scanned again. Rules: DV-96.

use rcsim_protocol::{Command, Reply, Slot, key_slot};

use super::KeyContext;
use super::scan::{ScanFilter, pattern_slot, scan_keys};
use crate::data::keyspace::Keyspace;
use crate::text::arguments::{ReplyResult, word};

/// The letters of the hash tags in cursors. Tags of up to three of them reach every slot.
const TAG_LETTERS: &[u8] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// Finds a short hash tag for a slot.
fn find_tag(slot: Slot) -> String {
    let letter =
        |number: usize, digit: u32| TAG_LETTERS[number / TAG_LETTERS.len().pow(digit) % TAG_LETTERS.len()];
    let tags =
        (1..=3).flat_map(|len| (0..TAG_LETTERS.len().pow(len)).map(move |number| (len as usize, number)));
    let mut tags = tags.map(|(len, number)| (3 - len, [2, 1, 0].map(|digit| letter(number, digit))));
    let (first, tag) =
        tags.find(|(first, tag)| key_slot(&tag[*first..]) == slot).expect("each slot has a tag");
    String::from_utf8_lossy(&tag[first..]).into_owned()
}

/// The cursor for the beginning of a slot on any node; without a slot the final cursor.
fn start_cursor(slot: Option<Slot>) -> String {
    slot.map_or("0".to_owned(), |slot| format!("0-{{{}}}-0", find_tag(slot)))
}

/// Splits a cursor into its fingerprint, slot and position.
fn parse_cursor(cursor: &[u8]) -> Option<(&[u8], Slot, u64)> {
    let mut parts = cursor.splitn(3, |byte| *byte == b'-');
    Some((parts.next()?, key_slot(parts.next()?), std::str::from_utf8(parts.next()?).ok()?.parse().ok()?))
}

/// `CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]`. `fingerprint` identifies this process;
/// `end_of_range` returns the last of the consecutive slots that have the same owner as a given slot.
pub(crate) fn clusterscan(
    cx: &mut KeyContext<'_>,
    command: &Command,
    fingerprint: &str,
    end_of_range: impl FnOnce(Slot) -> Slot,
) -> ReplyResult {
    let reply = |cursor: String, keys| Ok(Reply::Array(vec![Reply::bulk(cursor), Reply::Array(keys)]));
    let filter = ScanFilter::parse(command, 1, cx.behaviour.version)?;
    let matching = filter.pattern.and_then(pattern_slot);
    let only = filter.slot.or(matching);
    let first = if matching.is_none() || matching == only { only.or(Slot::new(0)) } else { None };
    if word(command, 1) == b"0" {
        return reply(start_cursor(first), Vec::new());
    }
    let (issuer, slot, position) =
        parse_cursor(word(command, 1)).ok_or_else(|| Reply::err("Invalid cursor"))?;
    if filter.slot.is_some_and(|given| given != slot) {
        return Err(Reply::err("Cursor slot mismatch with SLOT argument"));
    }
    if matching.is_some_and(|matching| matching != slot) {
        return reply(start_cursor(first.filter(|first| *first > slot)), Vec::new());
    }
    let is_valid = issuer == fingerprint.as_bytes() && Keyspace::slot_of_cursor(position) == Some(slot);
    let from = if is_valid { position } else { Keyspace::cursor_of_slot(slot) };
    let last = only.unwrap_or_else(|| end_of_range(slot));
    let (next, keys) = scan_keys(cx, from, Some(last), &filter, &|_, _| false);
    filter.check_limit()?;
    let cursor = match Keyspace::slot_of_cursor(next) {
        Some(slot) if next != 0 => format!("{fingerprint}-{{{}}}-{next}", find_tag(slot)),
        _ => start_cursor(if only.is_none() { Slot::new(last.number() + 1) } else { None }),
    };
    reply(cursor, keys)
}
