//! Runs your tokio code, with its real Redis client, inside a simulated Redis or Valkey cluster.
//!
//! For each case of a [`Test`], your closure gets a [`Sim`] and starts named hosts, each with its own tokio runtime in
//! virtual time. [`Test::search`] tries each fault at each kind of request. [`Test::check`] draws random faults, and
//! shrinks a failing case.
//!
//! ```
//! use rcsim_tokio::net::TcpStream;
//! use rcsim_tokio::prelude::*;
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//!
//! Test::new(Simulation::builder()).host_faults(&["probe"], &[HostFault::Pause], 1..=2).cases(2).check(|sim| {
//!     sim.host("probe", async || {
//!         let mut node = TcpStream::connect("n1", 6379).await?;
//!         while !faults_are_over() {
//!             node.write_all(b"PING\r\n").await?;
//!             let mut reply = [0; 7];
//!             node.read_exact(&mut reply).await?;
//!             assert_eq!(&reply, b"+PONG\r\n");
//!             tokio::time::sleep(Duration::from_secs(1)).await;
//!         }
//!         Ok(())
//!     });
//!     sim.run()
//! })?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | Feature | Adds |
//! |---|---|
//! | `redis` | the module `redis`, with connections of that crate |
//! | `seeded-entropy` | the same `HashMap` order and `rand` numbers for the same case, on Linux, macOS and Windows |
//! | `isolation` (default) | virtual time in `std::time`, and no real connections, on 64-bit Linux with a shared glibc |
//! | `tracing` | the test's subscriber on the hosts, and a span with each host's name |
//! | `binaries` | `Test::servers`, for unmodified server binaries |
//!
//! Tokio lets a seed decide between the ready branches of `select!` only if it is built with `--cfg tokio_unstable`.

#![allow(unexpected_cfgs, reason = "users set `tokio_unstable`")]

mod context;
mod coverage;
#[cfg(feature = "seeded-entropy")]
#[expect(unsafe_code, reason = "it replaces functions of the system")]
mod entropy;
mod host;
mod isolation;
pub mod net;
mod panics;
mod problem;
#[cfg(feature = "redis")]
pub mod redis;
mod seeding;
mod sim;
mod test;
mod trial;
mod watchdog;

pub use context::{elapsed, faults_are_over, note, start_node, stop_node, with_cluster};
pub use rcsim;
pub use sim::Sim;
pub use test::Test;

/// The result of a host or a test.
pub type Result<T = (), E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

/// The items that most tests need.
pub mod prelude {
    pub use std::time::Duration;

    pub use rcsim::strategies::{Family, HostFault};
    pub use rcsim::{self, Simulation};

    pub use crate::{Sim, Test, faults_are_over};
}
