//! Argument parsing for commands with `numkeys`, such as SINTERCARD.

use rcsim_protocol::{Command, Reply};

use crate::text::arguments::{integer, word};

/// Parses the `numkeys` argument at `index`.
pub(super) fn parse_numkeys(command: &Command, index: usize) -> Result<usize, Reply> {
    let count = integer(command, index).and_then(|count| usize::try_from(count).ok());
    count.filter(|count| *count > 0).ok_or_else(|| Reply::err("numkeys should be greater than 0"))
}

/// Parses `numkeys key…` at `index`. Returns the keys and the index of the first option.
pub(super) fn counted_keys(command: &Command, index: usize) -> Result<(Vec<&[u8]>, usize), Reply> {
    let end = parse_numkeys(command, index)?.saturating_add(index + 1);
    if end > command.len() {
        return Err(Reply::err("Number of keys can't be greater than number of args"));
    }
    Ok(((index + 1..end).map(|index| word(command, index)).collect(), end))
}

/// Parses the value of LIMIT; 0 means no limit.
pub(super) fn parse_limit(command: &Command, index: usize) -> Result<usize, Reply> {
    let limit = integer(command, index).and_then(|limit| usize::try_from(limit).ok());
    limit.ok_or_else(|| Reply::err("LIMIT can't be negative"))
}
