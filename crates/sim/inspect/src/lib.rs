//! Derives events and a view of the node from what a real server binary does.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! A binary emits no events of its own. [`InspectedServer`] therefore wraps its process, and reads its packets, log lines,
//! replies and files, so that the checkers can judge it like a simulated node. `cluster` derives the events of the
//! cluster protocol, and `data` those of replication, persistence and keys. See the `README.md` beside this file.

mod cluster;
mod commands;
mod context;
mod crash_log;
mod data;
mod log_line;
mod sanitizer_log;
mod server;

pub use data::{Expiries, Expiry, WriteCount};
pub use server::{CommandKeys, InspectedServer, Start, Step};
