//! Encodes replies in both versions.

use super::RespVersion;
use crate::reply::Reply;

impl Reply {
    /// Appends it to `bytes` as a connection of this version receives it ([`Reply::as_received`]).
    pub fn write_resp(&self, version: RespVersion, bytes: &mut Vec<u8>) {
        let is_new = version == RespVersion::Resp3;
        match self {
            Reply::Simple(text) => line('+', text, bytes),
            Reply::Error(text) => line('-', text, bytes),
            Reply::Integer(number) => headline(':', *number, bytes),
            Reply::Bulk(blob) => bulk('$', &[blob], bytes),
            Reply::Verbatim(text) if is_new => bulk('=', &[b"txt:", text.as_bytes()], bytes),
            Reply::Double(digits) if is_new => line(',', digits, bytes),
            Reply::Verbatim(text) | Reply::Double(text) => bulk('$', &[text.as_bytes()], bytes),
            Reply::Boolean(is_true) if is_new => line('#', if *is_true { "t" } else { "f" }, bytes),
            Reply::Boolean(is_true) => headline(':', i64::from(*is_true), bytes),
            Reply::Null | Reply::NullArray if is_new => line('_', "", bytes),
            Reply::Null => headline('$', -1, bytes),
            Reply::NullArray => headline('*', -1, bytes),
            Reply::Array(items) => list('*', items, version, bytes),
            Reply::Set(items) => list(if is_new { '~' } else { '*' }, items, version, bytes),
            Reply::Push(items) => list(if is_new { '>' } else { '*' }, items, version, bytes),
            Reply::Map(pairs) => {
                let (kind, count) = if is_new { ('%', pairs.len()) } else { ('*', pairs.len() * 2) };
                headline(kind, count as i64, bytes);
                for (key, value) in pairs {
                    key.write_resp(version, bytes);
                    value.write_resp(version, bytes);
                }
            }
        }
    }
}

impl Reply {
    /// The number of bytes that [`Reply::write_resp`] appends.
    pub fn resp_len(&self, version: RespVersion) -> u64 {
        let is_new = version == RespVersion::Resp3;
        let items = |items: &[Reply]| items.iter().map(|item| item.resp_len(version)).sum::<u64>();
        let bulk = |length: usize| headline_len(length as i64) + length as u64 + 2;
        match self {
            Reply::Simple(text) | Reply::Error(text) => text.len() as u64 + 3,
            Reply::Integer(number) => headline_len(*number),
            Reply::Bulk(blob) => bulk(blob.len()),
            Reply::Verbatim(text) if is_new => bulk(text.len() + 4),
            Reply::Double(digits) if is_new => digits.len() as u64 + 3,
            Reply::Verbatim(text) | Reply::Double(text) => bulk(text.len()),
            Reply::Boolean(_) => 4,
            Reply::Null | Reply::NullArray => {
                if is_new {
                    3
                } else {
                    5
                }
            }
            Reply::Array(list) | Reply::Set(list) | Reply::Push(list) => {
                headline_len(list.len() as i64) + items(list)
            }
            Reply::Map(pairs) => {
                let count = if is_new { pairs.len() } else { pairs.len() * 2 };
                let both = |(key, value): &(Reply, Reply)| key.resp_len(version) + value.resp_len(version);
                headline_len(count as i64) + pairs.iter().map(both).sum::<u64>()
            }
        }
    }

    /// The version of the protocol that this reply selects, as an answer to HELLO or RESET.
    pub fn selected_version(&self) -> Option<RespVersion> {
        match self {
            Reply::Simple(text) if text == "RESET" => Some(RespVersion::Resp2),
            Reply::Map(pairs) if pairs.first().is_some_and(|(key, _)| *key == Reply::bulk("server")) => {
                let (_, version) = pairs.iter().find(|(key, _)| *key == Reply::bulk("proto"))?;
                Some(if *version == Reply::Integer(3) { RespVersion::Resp3 } else { RespVersion::Resp2 })
            }
            _ => None,
        }
    }
}

/// A text in one line: line ends inside become spaces.
fn line(kind: char, text: &str, bytes: &mut Vec<u8>) {
    bytes.push(kind as u8);
    bytes.extend(text.bytes().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte }));
    bytes.extend_from_slice(b"\r\n");
}

/// The length of a kind, a number and the end of the line.
fn headline_len(number: i64) -> u64 {
    let digits = number.unsigned_abs().checked_ilog10().unwrap_or(0) + 1;
    u64::from(digits + u32::from(number < 0)) + 3
}

pub(crate) fn headline(kind: char, number: i64, bytes: &mut Vec<u8>) {
    bytes.push(kind as u8);
    bytes.extend(itoa::Buffer::new().format(number).bytes());
    bytes.extend_from_slice(b"\r\n");
}

pub(crate) fn bulk(kind: char, parts: &[&[u8]], bytes: &mut Vec<u8>) {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    headline(kind, length as i64, bytes);
    parts.iter().for_each(|part| bytes.extend_from_slice(part));
    bytes.extend_from_slice(b"\r\n");
}

fn list(kind: char, items: &[Reply], version: RespVersion, bytes: &mut Vec<u8>) {
    headline(kind, items.len() as i64, bytes);
    items.iter().for_each(|item| item.write_resp(version, bytes));
}
