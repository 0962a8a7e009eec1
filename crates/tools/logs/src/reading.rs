//! Reads the logs of redis-server and valkey-server. All work for each line of a log is done here.
//!
//! | Module | Contents |
//! |---|---|
//! | `lines`, `wrapping`, [`mod@line`], [`time`], [`id`] | the lines of a file, and their heads |
//! | [`zone`], [`steps`] | timestamps with an offset, and timestamps that go backwards |
//! | [`said`], [`notice`] | the meaning of their messages |
//! | [`reader`], [`speaker`], `segments`, `nodes` | which lines of a file are of which node |
//! | [`log`] | the log of one server, reduced to what tells of faults |

pub mod id;
pub mod line;
mod lines;
pub mod log;
mod nodes;
pub mod notice;
pub mod reader;
pub mod said;
mod segments;
pub mod speaker;
pub mod steps;
pub mod time;
pub mod unique_names;
mod wrapping;
pub mod zone;
