//! Conditions on the current value of a string: IFEQ and its kin in SET, and the commands DELEX, DELIFEQ and DIGEST.
//!
//! Rules: DV-91.

use rcsim_protocol::{Change, Command, Reply, Version};
use xxhash_rust::xxh3::xxh3_64;

use super::KeyContext;
use super::keys::del;
use crate::text::arguments::{ReplyResult, word, wrong_arity};

/// The number of hexadecimal digits in a digest.
const DIGEST_DIGITS: usize = 16;

/// The option IFEQ, IFNE, IFDEQ or IFDNE with its argument.
#[derive(Clone, Copy)]
pub(super) struct Comparison<'a> {
    wants_equal: bool,
    compares_digest: bool,
    operand: &'a [u8],
}

impl<'a> Comparison<'a> {
    /// Parses the option at `index`; `None` if the version has no such option, or if its argument is missing.
    pub(super) fn parse(command: &'a Command, index: usize, version: Version) -> Option<Comparison<'a>> {
        let (wants_equal, compares_digest) = match () {
            () if command.is(index, "ifeq") && version.has(Change::SetComparesValues) => (true, false),
            () if !version.has(Change::ValuesHaveDigests) => return None,
            () if command.is(index, "ifne") => (false, false),
            () if command.is(index, "ifdeq") => (true, true),
            () if command.is(index, "ifdne") => (false, true),
            () => return None,
        };
        Some(Comparison { wants_equal, compares_digest, operand: command.word(index + 1)? })
    }

    pub(super) fn is_same_option(self, other: Comparison<'_>) -> bool {
        (self.wants_equal, self.compares_digest) == (other.wants_equal, other.compares_digest)
    }

    /// Whether a value meets the condition. A missing value differs from everything.
    pub(super) fn is_met_by(self, value: Option<&[u8]>) -> Result<bool, Reply> {
        let is_equal = match value {
            None => false,
            Some(value) if !self.compares_digest => value == self.operand,
            Some(_) if self.operand.len() != DIGEST_DIGITS => {
                return Err(Reply::err("must be exactly 16 hexadecimal characters"));
            }
            Some(value) => digest(value).as_bytes().eq_ignore_ascii_case(self.operand),
        };
        Ok(is_equal == self.wants_equal)
    }
}

fn digest(value: &[u8]) -> String {
    format!("{:0DIGEST_DIGITS$x}", xxh3_64(value))
}

pub(crate) fn digest_command(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    Ok(cx.string_at(word(command, 1))?.map_or(Reply::Null, |value| Reply::bulk(digest(&value))))
}

/// `DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]`
pub(crate) fn delex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    match command.len() {
        2 => return del(cx, command),
        4 => {}
        _ => return Err(wrong_arity("delex")),
    }
    let key = word(command, 1);
    let no_string = |_| Reply::err("Key should be of string type if conditions are specified");
    let Some(value) = cx.read_old_string(key).map_err(no_string)? else { return Ok(Reply::Integer(0)) };
    let comparison = Comparison::parse(command, 2, cx.behaviour.version)
        .ok_or_else(|| Reply::err("Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"))?;
    Ok(delete_if(cx, comparison.is_met_by(Some(&value))?, key))
}

pub(crate) fn delifeq(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let is_equal = cx.string_at(key)?.as_deref() == command.word(2);
    Ok(delete_if(cx, is_equal, key))
}

/// Deletes an existing key if its condition is met, and propagates that as DEL. Returns the number of deleted keys.
fn delete_if(cx: &mut KeyContext<'_>, is_met: bool, key: &[u8]) -> Reply {
    if is_met {
        cx.keyspace.remove(key);
        cx.add_dirty(1);
        cx.propagate_as(&[b"DEL", key]);
    }
    Reply::Integer(is_met.into())
}
