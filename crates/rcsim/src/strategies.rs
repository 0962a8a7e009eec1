//! Strategies for [proptest] that generate clusters, settings, workloads and faults. A failing case shrinks to a
//! small scenario. Feature `proptest`.
//!
//! ```
//! use proptest::prelude::*;
//! use rcsim::strategies::{self, Family};
//!
//! proptest! {
//!     #![proptest_config(ProptestConfig { cases: 4, failure_persistence: None, ..ProptestConfig::default() })]
//!     fn one_node_at_a_time_may_suffer(
//!         case in strategies::cases(
//!             strategies::topologies(3..=4, 1..=1),
//!             strategies::settings(),
//!             strategies::workloads(0..=1),
//!             strategies::timelines(&[Family::Crash, Family::Pause, Family::Isolate], 1..=2),
//!         )
//!     ) {
//!         strategies::hold(&case)?;
//!     }
//! }
//! one_node_at_a_time_may_suffer();
//! ```
//!
//! A failing case shrinks to few actions on a small cluster (`docs/library.md`). Nodes and families stay indexes
//! until the [`Case`] is built, so that they remain valid while other parts shrink.

mod case;
mod random_action;
mod timeline;
mod topology;
mod workload;

#[cfg(feature = "binaries")]
pub use case::hold_with;
pub use case::{Case, cases, everything, hold, nemesis, small};
pub use random_action::Family;
pub use timeline::{Timeline, swarms, timelines};
pub use topology::{Settings, Topology, settings, topologies};
pub use workload::workloads;

pub use crate::Failure;
