//! Strategies for [proptest] that generate clusters, settings, workloads and faults. A failing case shrinks to a
//! small scenario. Feature `proptest`.
//!
//! ```
//! use proptest::prelude::*;
//! use rcsim::strategies::{self, Family};
//!
//! proptest! {
//!     #![proptest_config(ProptestConfig::with_cases(4))]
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
//! A failing case shrinks to few actions on a small cluster (`docs/library.md`). It is saved, and while the variable
//! `RCSIM_CASE` has its path, every strategy for a [`Case`] gives only that one.

mod case;
mod case_tree;
mod fault_list;
mod random_action;
mod recovery;
mod timeline;
mod topology;
mod workload;

#[cfg(feature = "binaries")]
pub use case::hold_with;
pub use case::{Case, cases, everything, hold, nemesis, repeatable, small, with_faults};
#[doc(hidden)]
pub use case_tree::has_saved_case;
pub use random_action::{Family, HostFault};
pub use timeline::{Timeline, host_timelines, swarms, timelines};
pub use topology::{Settings, Topology, settings, topologies};
pub use workload::workloads;

pub use crate::Failure;
#[doc(hidden)]
pub use crate::rerun::save_case;
