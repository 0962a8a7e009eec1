//! Strategies for [proptest] that generate clusters, settings, workloads and faults. A failing case shrinks to a
//! small scenario. Feature `proptest`.
//!
//! ```
//! use rcsim::prelude::*;
//! use rcsim::strategies;
//!
//! let cases = strategies::cases(
//!     strategies::topologies(3..=4, 1..=1),
//!     strategies::settings(),
//!     strategies::workloads(0..=1),
//!     strategies::deaths(1..=1),
//! );
//! Property::new(cases).cases(4).needs(Covered::Failover).run()?;
//! # Ok::<(), strategies::PropertyError>(())
//! ```
//!
//! The strategies also work in `proptest!`, where [`hold`] runs a case.
//!
//! A failing case shrinks to few actions on a small cluster (`docs/reference/library.md`). It is saved, and while the variable
//! `RCSIM_CASE` has its path, every strategy for a [`Case`] gives only that one.

mod batches;
mod case;
pub(crate) mod case_loop;
pub(crate) mod case_tree;
mod closing_words;
mod comparison;
mod coverage;
mod fault_list;
mod finished_run;
mod property;
mod property_error;
mod property_judge;
mod random_action;
pub(crate) mod recovery;
mod regressions;
mod timeline;
mod topology;
mod trial;
mod workload;

#[cfg(feature = "binaries")]
pub use case::hold_with;
pub use case::{
    Case, Layout, SearchSubject, cases, cases_of, everything, hold, nemesis, repeatable, small, with_faults,
};
pub use comparison::{Comparison, Figures};
pub use coverage::{Coverage, CoverageError, Covered};
pub use finished_run::FinishedRun;
pub use property::Property;
pub use property_error::PropertyError;
pub use random_action::{Family, Handover, HostFault};
pub use timeline::{
    Timeline, container_faults, deaths, election_races, failover_faults, faults_at_elections, host_timelines,
    interrupted_reshards, isolated_masters, lasting_at_most, rolling_upgrades, swarms, timelines,
    zone_losses,
};
pub use topology::{Settings, Topology, settings, topologies};
pub use workload::workloads;

pub use crate::Failure;
