//! The simulated world: hosts with their devices and processes, clients, faults and their ledger, the event loop.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! [`World`] owns the parts and passes each event to one of them. No part names `World`, and each part uses only the
//! parts above it in this table; `tests/parts.rs` checks both.
//!
//! | Part | Contents |
//! |---|---|
//! | `event`, `payload`, `quantities` | the events in the queue; the messages on the network; conversion of scenario values |
//! | `servers` | the choice between the model and a binary for each node; the logs and errors of binaries |
//! | `io` | shared by all parts: the network, the names and addresses of hosts, the journal |
//! | `host` | the machine of each node, and its server process behind the trait `ServerProcess` |
//! | `clients` | the clients of the scenario, and their failed operations |
//! | `view` | read-only views for checkers and reports; resolves targets; evaluates states such as `cluster-ok` |
//! | `timeline` | decides when timeline entries run, and keeps the ledger of their effects |
//! | `terminals` | hosts that run redis-cli, shell scripts and applications, or carry a client outside the simulation |
//! | [`real_servers`] | real processes that are members of the cluster |
//! | `faults` | executes timeline entries, and undoes their faults |
//! | `restarts` | restart policies, which start a process that has ended again |
//! | `probes` | the liveness probe, which restarts nodes that fail it |
//! | `zones` | the latency between zones, and the zones whose loss would stop the cluster |
//! | `setup` | the cluster at time 0 |
//!
//! The world executes and never judges: the crate `check` decides whether an event is a violation.

#![cfg_attr(
    not(feature = "binaries"),
    allow(dead_code, unused_imports, reason = "disks, timers and events have parts that only binaries use")
)]

mod clients;
mod event;
mod faults;
mod host;
mod io;
mod payload;
mod probes;
mod quantities;
pub mod real_servers;
mod restarts;
mod servers;
mod setup;
mod terminals;
mod timeline;
mod view;
mod world;
mod zones;

pub use clients::OverdueRequests;
pub use event::{Wakeup, WorldEvent};
pub use host::DiskTrap;
pub use io::{
    ApplicationHost, CommandResult, EntryEdge, HostEvent, StreamError, StreamId, Withholding,
    is_administration,
};
pub use quantities::{longest_latency_ns, longest_time_ns};
pub use rcsim_devices::WallClock;
pub use rcsim_node::{StackStore, keys_of, may_change_keys};
pub use rcsim_process_api::{Binary, Identity, Launcher};
pub use servers::{Act, RunningBinary, ServerError, ServerOutput, Servers, Transcript, closest_version};
pub use terminals::{
    ApplicationsHandle, ApplicationsView, ConnectOutcome, ConnectionStatus, ControllerFunction,
    ExternalClient, ExternalClientHandle, PLATFORM_HOST, ProgramFacts, Tally,
};
pub use timeline::only_reads;
pub use timeline::{FixedTargets, ReplayChange};
pub use view::{At, BinariesView, holds};
pub use world::{World, start, start_at, start_with_servers};

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_world;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    #[cfg(feature = "binaries")]
    mod binary_host;
    mod parts;
}
