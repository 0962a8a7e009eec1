//! RESP, the protocol between clients and servers: decodes commands and replies, and encodes replies.
//!
//! | Module | Contents |
//! |---|---|
//! | [`commands`] | decodes commands, as arrays or inline; errors have the texts of Redis |
//! | [`mod@line`] | inline commands |
//! | [`replies`] | decodes replies of both versions |
//! | [`mod@write`] | encodes replies in both versions |
//!
//! Both decoders accept bytes in pieces of any size, never panic, and buffer only what they received.
//! [`crate::Command::write_resp`] encodes commands.

pub mod commands;
mod incoming;
pub mod line;
pub mod replies;
#[cfg(test)]
mod tests;
pub mod write;

pub use commands::{CommandDecoder, CommandLimits, ProtocolError};
pub use replies::{ReplyDecoder, ReplyError};

/// The version that a connection speaks; `HELLO` changes it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum RespVersion {
    /// The initial version of every connection.
    #[default]
    Resp2,
    /// With maps, sets and push messages.
    Resp3,
}

/// A line longer than this (64 KiB) is refused, if its end has not come.
pub(crate) const LONGEST_LINE: usize = 64 * 1024;

/// A whole number exactly as Redis writes one: no plus sign, no leading zeros, no `-0`.
pub(crate) fn number(digits: &[u8]) -> Option<i64> {
    let unsigned = digits.strip_prefix(b"-").unwrap_or(digits);
    let is_written_so = match unsigned {
        [b'0'] => unsigned.len() == digits.len(),
        [b'1'..=b'9', rest @ ..] => rest.iter().all(u8::is_ascii_digit),
        _ => false,
    };
    let text = std::str::from_utf8(digits).ok()?;
    if !is_written_so {
        return None;
    }
    text.parse().ok()
}

#[cfg(test)]
mod number_tests {
    use super::*;

    #[test]
    fn numbers_have_one_spelling() {
        for (digits, value) in [("0", 0), ("7", 7), ("-1", -1), ("9223372036854775807", i64::MAX)] {
            assert_eq!(number(digits.as_bytes()), Some(value));
        }
        for digits in ["", "-", "-0", "01", "+1", " 1", "1 ", "1a", "9223372036854775808"] {
            assert_eq!(number(digits.as_bytes()), None, "{digits:?}");
        }
    }
}
