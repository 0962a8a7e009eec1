//! Reading text as Redis does: the arguments of commands, lines of files, patterns.
//!
//! This module depends on no other part of the node.

pub(crate) mod arguments;
pub(crate) mod config_file;
pub(crate) mod long_double;
pub(crate) mod pattern;
pub(crate) mod wording;

pub(crate) use rcsim_formats::numbers;
use rcsim_protocol::Reply;
pub(crate) use rcsim_protocol::words;

/// A reply that maps names to values.
pub(crate) fn map_reply(pairs: Vec<(&str, Reply)>) -> Reply {
    Reply::Map(pairs.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
}
