//! Puts real sockets in front of a simulated cluster, so that Redis clients in any language can connect to it.
//!
//! ```no_run
//! use rcsim::prelude::*;
//! use rcsim_gateway::{Gateway, Pace};
//!
//! let mut gateway = Gateway::open(&Scenario::named("for my client"), 1, 7000, Pace::times(1))?;
//! loop {
//!     gateway.turn()?; // redis-cli -c -p 7000
//! }
//! # #[allow(unreachable_code)]
//! # Ok::<(), rcsim_gateway::GatewayError>(())
//! ```
//!
//! | Module | Contents |
//! |---|---|
//! | [`Gateway`] | the main loop: sockets, time, replies |
//! | [`BackgroundGateway`] | a gateway in a thread of its own, for tests |
//! | `control` | executes orders, and describes the cluster as JSON |
//! | `operations`, `membership` | failover, reshard, move-slot and reboot; adding and removing nodes |
//! | `operator` | the program that sends the commands of these operations |
//! | `command_faults`, `injected_replies`, `command_filter` | faults that a client's command triggers |
//! | `connection_faults`, `pieces` | connections that are killed or dropped, and replies in pieces |
//! | `client_log`, `activity`, `lost_writes` | the clients' side of the story |
//! | [`Warning`], `exposure`, `time_gap` | whether the clients met a fault, and whether virtual time ran away from them |
//! | `origin` | starts the cluster, also after a reset |
//! | `addresses`, `announcement`, `mapped_addresses` | the addresses to which nodes send clients |
//! | `memory` | keeps the data within the memory of this machine |
//! | `listening`, `ports`, `port` | the listening ports, and the nodes that they lead to |
//! | `descriptors` | refuses connections when no file descriptor is left |
//! | `clients`, `client_connection`, `output_buffer` | the connections of real clients |
//! | [`pace`] | maps real time to virtual time |
//! | `real_servers` | the sockets of real servers that are members of the cluster |
//! | `order`, `order_queue`, `timed_orders` | the table of `RCSIM` commands; when they run; those that let time pass |
//! | [`Situation`] | what a client must survive, as steps of orders |
//! | `script_stacks` | the stacks of long Lua scripts that wait |
//! | `story` | what has happened, for clients that ask |
//! | `order_port` | other commands on the port for orders |
//!
//! The gateway has one thread and no locks. The cluster is a [`Simulation`](rcsim::Simulation) with one external
//! client and knows nothing of sockets. The timing of real clients is not part of the seed, so such a run repeats
//! only with time on demand, and if the clients do.

mod activity;
mod addresses;
mod announcement;
mod application;
mod background;
mod client_connection;
mod client_log;
mod clients;
mod command_faults;
mod command_filter;
mod connection_faults;
mod control;
mod descriptors;
mod error;
mod exposure;
mod gateway;
mod injected_replies;
mod listening;
mod lost_writes;
mod mapped_addresses;
mod membership;
mod memory;
mod operations;
mod operator;
mod order;
mod order_port;
mod order_queue;
mod origin;
mod output_buffer;
pub mod pace;
mod pieces;
mod port;
mod ports;
mod real_servers;
mod script_stacks;
mod situation;
mod story;
mod time_gap;
mod timed_orders;
mod warning;

pub use activity::NodeActivity;
pub use announcement::Announcement;
pub use background::{BackgroundGateway, default_cluster};
pub use error::{GatewayError, OrderError};
pub use gateway::Gateway;
pub use lost_writes::LostWrite;
pub use origin::{OpenOptions, Starter};
pub use pace::Pace;
pub use situation::{Needs, Seeds, Service, Situation, Step, Symptom};
pub use warning::Warning;

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_gateway;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    mod clients;
}
