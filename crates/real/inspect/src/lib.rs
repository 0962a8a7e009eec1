//! Derives events and a view of the node from what a real server binary does.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.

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
