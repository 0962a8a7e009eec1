//! One Redis or Valkey cluster node as a state machine without I/O: an [`Input`] goes in, [`Effect`]s come out.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! Start at [`Node`], which states the contract with the caller. A node consists of four parts, each a folder and a type
//! with private state. Each file's header names the rules that the file implements (`docs/rules`). To follow a failover,
//! read `cron`, `gossip`, `failure`, `election`, `vote` and `promotion` in `cluster`.
//!
//! | part | content | calls upward through |
//! |---|---|---|
//! | `data` | the [`keyspace`] and its commands, [`replication`], persistence | `DataHost`, `ReplicaHost` |
//! | `cluster` | the node table ([`view`]), gossip, failure detection, elections, slots, [`nodes_conf`] | `ClusterHost` |
//! | `migration` | atomic slot migration | `MigrationHost` |
//! | `server` | clients, ACL, pub/sub, scripts, redirection, statistics | |
//!
//! A part gets the parts listed before it as arguments, reaches later parts only through its host trait, and never
//! names `Node`. `tests/parts` checks this. The hub ties the parts together:
//!
//! | file | content |
//! |---|---|
//! | [`node`], `event_loop` | the node's state |
//! | `turn`, `client_input`, `storage` | route each input to its part |
//! | `cron`, `before_sleep`, `rest` | periodic work; the end of each turn; skipping both while the node is idle |
//! | [`boot`], `shutdown` | the start and the end of the process |
//! | `commands` | command dispatch, and the handlers that need several parts |
//! | `hosts` | the implementations of the host traits |
//! | `observed` | the read-only view for checkers and reports |
//!
//! All parts may use [`input`], [`effect`], [`context`], `command_table`, `drafts` (buffers for heartbeats),
//! `prefetch` and `text` (parsing arguments as Redis does).

mod before_sleep;
pub mod boot;
mod client_input;
mod cluster;
mod command_table;
mod commands;
pub mod context;
mod cron;
mod data;
mod drafts;
pub mod effect;
mod event_loop;
mod hosts;
pub mod input;
mod migration;
pub mod node;
mod observed;
mod prefetch;
mod rest;
mod server;
mod shutdown;
mod storage;

mod text;
mod turn;

pub use boot::{Boot, BootError, Formed, LongRunning, Recorded, Standalone};
pub use cluster::link::LinkId;
pub use cluster::{nodes_conf, standalone, stepwise, view};
pub use command_table::find::{
    command_names, is_known_in_stream, key_words_of, keys_of, may_change_keys, may_fail_on_full_memory,
    only_reads_keys,
};
pub use context::{Chance, Context, IdPurpose, SMALL_PIECE};
pub use data::bulk::BulkWrites;
pub use data::disk::{DiskAnswer, DiskError, DiskFailure, DiskJob, DiskRequest, DiskStep, DiskWaiter};
pub use data::migration::exchange;
pub use data::persistence::{DataDamage, Files, stored_data, stored_data_of_binary};
pub use data::slot_channel::{SlotChannel, SlotConnectionId};
pub use data::{disk, keyspace, replication};
pub use effect::{BulkTask, ClientOutput, Effect, Effects, SlotConnectionOutput, Work, WrittenKey};
pub use input::{BusInput, ClientInput, ConnectionId, Input, MasterInput, SlotConnectionInput};
pub use node::Node;
pub use observed::Observed;
pub use prefetch::{prefetch_fields, prefetch_value};
pub use server::ConfigFileAccess;
pub use server::scripts::StackStore;
pub use text::pattern::matches as matches_glob;

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_node;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    #[path = "../../../../tests/golden/decompressed.rs"]
    mod decompressed;
    mod formats;
    mod parts;
    mod start_and_commands;
}
