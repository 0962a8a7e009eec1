//! Parsing and formatting the IDs of stream entries.

use rcsim_protocol::{Command, Reply};

use crate::data::keyspace::{EntryId, StreamRecord};
use crate::text::arguments::word;

pub(super) fn invalid_id() -> Reply {
    Reply::err("Invalid stream ID specified as stream command argument")
}

/// Parses an unsigned 64-bit number. Like `strtoull`, it accepts leading blanks and a plus sign.
fn parse_u64(text: &[u8]) -> Option<u64> {
    let digits = std::str::from_utf8(text.trim_ascii_start()).ok()?;
    let digits = digits.strip_prefix('+').unwrap_or(digits);
    digits.bytes().all(|digit| digit.is_ascii_digit()).then(|| digits.parse().ok())?
}

/// Parses an ID of the form `ms` or `ms-seq`; `seq` is the default for a missing sequence number.
pub(super) fn parse_id(word: &[u8], seq: u64) -> Option<EntryId> {
    match word.iter().position(|byte| *byte == b'-') {
        None => Some(EntryId { ms: parse_u64(word)?, seq }),
        Some(at) => Some(EntryId { ms: parse_u64(&word[..at])?, seq: parse_u64(&word[at + 1..])? }),
    }
}

/// Parses the ID argument at `index`; a missing sequence number is 0.
pub(in crate::data) fn parse_id_argument(command: &Command, index: usize) -> Result<EntryId, Reply> {
    parse_id(word(command, index), 0).ok_or_else(invalid_id)
}

/// Parses an ID, or `-` and `+` for the smallest and the largest possible ID.
fn parse_range_bound(word: &[u8], seq: u64) -> Option<EntryId> {
    match word {
        b"-" => Some(EntryId::MIN),
        b"+" => Some(EntryId::MAX),
        _ => parse_id(word, seq),
    }
}

/// Parses the start of an ID range; the prefix `(` makes it exclusive.
pub(super) fn parse_range_start(word: &[u8]) -> Result<EntryId, Reply> {
    match word.strip_prefix(b"(") {
        None => parse_range_bound(word, 0).ok_or_else(invalid_id),
        Some(id) => {
            let id = parse_id(id, 0).ok_or_else(invalid_id)?;
            id.next().ok_or_else(|| Reply::err("invalid start ID for the interval"))
        }
    }
}

/// Parses the end of an ID range; the prefix `(` makes it exclusive.
pub(super) fn parse_range_end(word: &[u8]) -> Result<EntryId, Reply> {
    match word.strip_prefix(b"(") {
        None => parse_range_bound(word, u64::MAX).ok_or_else(invalid_id),
        Some(id) => {
            let id = parse_id(id, u64::MAX).ok_or_else(invalid_id)?;
            id.previous().ok_or_else(|| Reply::err("invalid end ID for the interval"))
        }
    }
}

pub(super) fn id_reply(id: EntryId) -> Reply {
    Reply::bulk(id.to_string())
}

/// The reply for one stream entry: its ID, and an array of fields and values.
pub(super) fn entry_reply(entry: &StreamRecord) -> Reply {
    let fields = entry.fields.iter().map(Reply::bulk).collect();
    Reply::Array(vec![id_reply(entry.id), Reply::Array(fields)])
}
