//! Decodes replies from the byte stream of a server.
//!
//! Supported are the replies of a 7.0.15 server, except for `DEBUG PROTOCOL` and scripts: attributes and big numbers
//! are refused. It never panics, never allocates memory only because of a length field, and accepts at most 64 nested
//! lists. [`ReplyError::is_invalid_resp`] tells a mistake of the server from a limit of this decoder.

use std::borrow::Cow;

use thiserror::Error;

use super::incoming::ReceiveBuffer;
use super::{LONGEST_LINE, number};
use crate::reply::Reply;

/// Lists inside of lists.
const DEEPEST: usize = 64;
/// Bytes of one string.
const LONGEST_BULK: usize = 512 * 1024 * 1024;
/// Maximum number of items for which memory is allocated in advance.
const FORESEEN: usize = 64;
/// The first bytes of all types of RESP2 and RESP3.
const KINDS: &[u8] = b"$*+-:_#,=%~>(|!";
/// The first bytes of the types whose line may have any length.
const UNBOUNDED_KINDS: &[u8] = b"+-,(";
/// The number of refused bytes that are kept for messages.
const KEPT_REFUSED_BYTES: usize = 60;

/// Why the bytes of a server cannot be decoded. The connection cannot be used any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ReplyError {
    /// No reply begins with this byte.
    #[error("no reply begins with {:?}", char::from(*.0))]
    Kind(u8),
    /// A line that is too long.
    #[error("a line of a reply has more than 64 KiB")]
    LongLine,
    /// An invalid number, truth value or text format.
    #[error("a value of a reply is not of its type")]
    Value,
    /// A length that is not a number, or is negative.
    #[error("a length in a reply is not a number, or is negative")]
    Length,
    /// No line end after a string.
    #[error("a string of a reply is followed by something else than a line end")]
    NoLineEnd,
    /// Too many lists inside of each other.
    #[error("a reply has more than {} lists inside of each other", DEEPEST)]
    Depth,
    /// A type, a size or a spelling that RESP allows and this decoder does not support, with the type's first byte.
    #[error("a value that begins with {:?} is valid RESP, but its type or form is not supported", char::from(*.0))]
    Unsupported(u8),
}

impl ReplyError {
    /// Whether the bytes violate RESP. Otherwise they may be valid, and only exceed the limits of this decoder.
    pub const fn is_invalid_resp(self) -> bool {
        match self {
            ReplyError::Kind(_) | ReplyError::Value | ReplyError::Length | ReplyError::NoLineEnd => true,
            ReplyError::LongLine | ReplyError::Depth | ReplyError::Unsupported(_) => false,
        }
    }
}

/// A list that is not complete yet.
#[derive(Clone, Debug)]
struct PartialList {
    /// The byte it began with.
    kind: u8,
    missing: usize,
    items: Vec<Reply>,
}

impl PartialList {
    fn finish(self) -> Reply {
        match self.kind {
            b'~' => Reply::Set(self.items),
            b'>' => Reply::Push(self.items),
            b'%' => {
                let mut items = self.items.into_iter();
                Reply::Map(std::iter::from_fn(|| items.next().zip(items.next())).collect())
            }
            _ => Reply::Array(self.items),
        }
    }
}

/// The meaning of a line.
enum Begun {
    Whole(Reply),
    List { kind: u8, missing: usize },
}

/// The replies of one connection.
#[derive(Clone, Debug, Default)]
pub struct ReplyDecoder {
    incoming: ReceiveBuffer,
    /// The incomplete lists, from the outermost to the innermost.
    unfinished: Vec<PartialList>,
    /// After an error nothing else is read.
    broken: Option<ReplyError>,
    /// The beginning of the value that caused the error.
    refused: Vec<u8>,
}

impl ReplyDecoder {
    /// Adds received bytes.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.broken.is_none() {
            self.incoming.feed(bytes);
        }
    }

    /// Whether all received bytes were decoded.
    pub fn is_empty(&self) -> bool {
        self.incoming.rest().is_empty() && self.unfinished.is_empty()
    }

    /// After an error, the first bytes of the value that caused it.
    pub fn refused_bytes(&self) -> &[u8] {
        &self.refused
    }

    /// The next reply, or none if more bytes are needed.
    ///
    /// # Errors
    /// The bytes are no valid reply. Every later call returns the same error.
    pub fn decode(&mut self) -> Result<Option<Reply>, ReplyError> {
        if let Some(error) = self.broken {
            return Err(error);
        }
        let decoded = self.next();
        if let Err(error) = decoded {
            let refused = self.incoming.rest().iter().copied().take(KEPT_REFUSED_BYTES).collect();
            *self = ReplyDecoder { broken: Some(error), refused, ..ReplyDecoder::default() };
        }
        decoded
    }

    fn next(&mut self) -> Result<Option<Reply>, ReplyError> {
        while let Some(begun) = self.begun()? {
            let whole = match begun {
                Begun::Whole(reply) => self.put(reply),
                Begun::List { kind, missing } => self.open(kind, missing)?,
            };
            if whole.is_some() {
                return Ok(whole);
            }
        }
        Ok(None)
    }

    /// Begins a list. Returns the whole reply if the list is empty and completes it.
    fn open(&mut self, kind: u8, missing: usize) -> Result<Option<Reply>, ReplyError> {
        let list = PartialList { kind, missing, items: Vec::with_capacity(missing.min(FORESEEN)) };
        if missing == 0 {
            return Ok(self.put(list.finish()));
        }
        if self.unfinished.len() == DEEPEST {
            return Err(ReplyError::Depth);
        }
        self.unfinished.push(list);
        Ok(None)
    }

    /// Adds an item to the innermost list. A list that becomes complete is added to the list around it. Returns the whole
    /// reply when it is complete.
    fn put(&mut self, mut item: Reply) -> Option<Reply> {
        while let Some(list) = self.unfinished.last_mut() {
            list.items.push(item);
            list.missing -= 1;
            if list.missing > 0 {
                return None;
            }
            item = self.unfinished.pop().expect("there is a last one").finish();
        }
        Some(item)
    }

    /// Decodes a simple value, or the header of a list.
    fn begun(&mut self) -> Result<Option<Begun>, ReplyError> {
        let end = self.incoming.find(*b"\r\r");
        let rest = self.incoming.rest();
        let Some(&kind) = rest.first() else { return Ok(None) };
        // A line end may never follow stray bytes, so they are refused at once, as real clients do.
        if !KINDS.contains(&kind) {
            return Err(ReplyError::Kind(kind));
        }
        let too_long = if UNBOUNDED_KINDS.contains(&kind) { ReplyError::LongLine } else { ReplyError::Value };
        let Some(end) = end.filter(|end| rest.len() >= end + 2) else {
            return if rest.len() > LONGEST_LINE + 2 { Err(too_long) } else { Ok(None) };
        };
        if end > LONGEST_LINE {
            return Err(too_long);
        }
        if rest[end + 1] != b'\n' {
            return Err(ReplyError::NoLineEnd);
        }
        let value = &rest[1..end];
        let refuse = |error| if is_valid_line(kind, value) { ReplyError::Unsupported(kind) } else { error };
        let mut behind = end + 2;
        let begun = match kind {
            b'$' | b'=' if *value != *b"-1" => {
                let length = length(value)
                    .filter(|length| *length <= LONGEST_BULK)
                    .ok_or_else(|| refuse(ReplyError::Length))?;
                let Some(blob) = rest.get(behind..behind + length + 2) else { return Ok(None) };
                behind += length + 2;
                let blob = blob.strip_suffix(b"\r\n").ok_or(ReplyError::NoLineEnd)?;
                Begun::Whole(string(kind, blob)?)
            }
            b'*' if value == b"-1" => Begun::Whole(Reply::NullArray),
            b'*' | b'~' | b'>' | b'%' => {
                let length = length(value).ok_or_else(|| refuse(ReplyError::Length))?;
                let missing =
                    if kind == b'%' { length.checked_mul(2).ok_or(ReplyError::Length)? } else { length };
                Begun::List { kind, missing }
            }
            _ => Begun::Whole(short(kind, value).map_err(refuse)?),
        };
        self.incoming.advance(behind);
        Ok(Some(begun))
    }
}

/// A reply in one line.
fn short(kind: u8, value: &[u8]) -> Result<Reply, ReplyError> {
    let is_double =
        |value: &[u8]| !value.is_empty() && value.iter().all(|byte| b"0123456789+-.eEinfa".contains(byte));
    match (kind, value) {
        (b'+', text) => Ok(Reply::simple(text_of(text))),
        (b'-', text) => Ok(Reply::error(text_of(text))),
        (b':', digits) => number(digits).map(Reply::Integer).ok_or(ReplyError::Value),
        (b',', digits) if is_double(digits) => Ok(Reply::Double(text_of(digits))),
        (b'#', b"t") => Ok(Reply::Boolean(true)),
        (b'#', b"f") => Ok(Reply::Boolean(false)),
        (b'_', b"") | (b'$', b"-1") => Ok(Reply::Null),
        (b'=' | b'|' | b'!', _) => Err(ReplyError::Length),
        _ => Err(ReplyError::Value),
    }
}

/// Whether RESP allows a line that the decoder has refused.
fn is_valid_line(kind: u8, value: &[u8]) -> bool {
    let text = std::str::from_utf8(value).unwrap_or_default();
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    match kind {
        // A question mark begins a streamed string or list.
        b'$' | b'*' | b'~' | b'%' => text == "?" || is_digits(text),
        b'=' | b'>' | b'|' | b'!' => is_digits(text),
        b'(' => is_digits(text.strip_prefix(['+', '-']).unwrap_or(text)),
        b':' => text.parse::<i64>().is_ok(),
        // Before Redis 7.2 the C library chose how to spell "not a number".
        b',' => text.trim_start_matches('-').to_ascii_lowercase().starts_with("nan"),
        _ => false,
    }
}

/// Decodes a string with its length. A verbatim string begins with its format in four bytes.
fn string(kind: u8, blob: &[u8]) -> Result<Reply, ReplyError> {
    if kind == b'$' {
        return Ok(Reply::bulk(blob));
    }
    let error = if blob.get(3) == Some(&b':') { ReplyError::Unsupported(kind) } else { ReplyError::Value };
    let text = blob.strip_prefix(b"txt:").ok_or(error)?;
    Ok(Reply::verbatim(text_of(text)))
}

fn length(digits: &[u8]) -> Option<usize> {
    number(digits)
        .filter(|length| i32::try_from(*length).is_ok())
        .and_then(|length| usize::try_from(length).ok())
}

/// Converts to text and replaces invalid characters.
fn text_of(bytes: &[u8]) -> Cow<'static, str> {
    match bytes {
        b"OK" => Cow::Borrowed("OK"),
        other => String::from_utf8_lossy(other).into_owned().into(),
    }
}
