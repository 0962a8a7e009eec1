//! Reading text as Redis does: the arguments of commands, lines of files, patterns.
//!
//! This module depends on no other part of the node.

pub(crate) mod arguments;
pub(crate) mod long_double;
pub(crate) mod numbers;
pub(crate) mod pattern;
pub(crate) mod wording;

pub(crate) use rcsim_protocol::words;
