//! Cluster-aware clients and their workloads.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! A [`Client`] is a state machine without I/O: it takes an input and returns effects; time and random numbers are
//! arguments. It knows only what nodes told it. In particular it does not know which node is really master.
//!
//! | Module | Contents |
//! |---|---|
//! | [`client`] | a cluster-aware client, which executes operations |
//! | [`setup`] | the configuration of a client |
//! | [`policy`] | its settings: slot map, connections, limits and pauses |
//! | [`mod@profiles`] | policies that imitate well-known client libraries |
//! | [`exchange`] | the inputs and effects of a client |
//! | [`slot_map`] | the client's slot map |
//! | [`program`] | programs inside the simulation: the steps of a person or a script |
//! | [`operator`] | `redis-cli` and `redis-cli --cluster`, as such programs |
//! | [`audit`] | a program that compares the nodes, before and after a restart |
//! | `libraries` | what each library does after a redirection, an error or a lost connection |
//! | `pool` | the connections: shared, kept or pooled, with their timeouts |
//! | `refresh` | when to fetch a new slot map, and from which node |
//! | `error_reply` | interprets error replies |
//! | `workload` | generates the operations |
//! | `keys` | the keys of a client, and how often each is used |
//! | `planned_operation` | the commands of an operation, and how to interpret their replies |

pub mod audit;
pub mod client;
pub mod exchange;
pub mod operator;
pub mod policy;
pub mod profiles;
pub mod program;
pub mod setup;
pub mod slot_map;

mod error_reply;
mod keys;
mod libraries;
mod planned_operation;
mod pool;
mod refresh;
mod workload;

pub use client::Client;
pub use exchange::{ClientEffect, ClientEffects, ClientEvent, ConnectionEnd, FailureReason, Unanswered};
pub use policy::{Library, Policy, ReadFrom};
pub use profiles::{Profile, profile, profiles};
pub use program::{Program, Shell};
pub use setup::{ClientSetup, OperationPace, Spread, WorkloadConfig, WorkloadKind};
pub use slot_map::SlotMap;
