//! Redis and Valkey clusters, simulated deterministically: the library for tests.
//!
//! | To | Use |
//! |---|---|
//! | check a property under generated faults | `Property` and the strategies in the module `strategies` (feature `proptest`) |
//! | write your own invariant or election | [`ClusterView`], [`ClusterNode`], [`ensure!`], [`ElectionHooks`](prelude::ElectionHooks) |
//! | crash nodes and inspect the cluster step by step | [`Simulation`], from a [`Builder`] |
//! | run a scenario | [`parse`], [`run`], and the [`Summary`](prelude::Summary) of the run |
//!
//! The [`prelude`] imports what most tests need. A **scenario** defines in advance what happens; [`run`] executes and judges it, like
//! the `rcsim` command:
//!
//! ```
//! use rcsim::prelude::*;
//!
//! let scenario = rcsim::parse(r#"{
//!   "name": "a master dies",
//!   "cluster": { "settings": { "cluster-node-timeout": "1s" } },
//!   "timeline": [ { "at": "2s", "crash": "n1" } ],
//!   "expect": [ { "eventually": "cluster-ok", "within": "5s", "of": "crash" } ],
//!   "until": "10s",
//!   "end": "judged"
//! }"#)?;
//! let summary = rcsim::run(&scenario, &Options::seeded(7));
//! assert_eq!(summary.verdict, Verdict::Passed);
//! assert_eq!(summary.failovers[0].winner.as_deref(), Some("n4"));
//! # Ok::<(), rcsim::Error>(())
//! ```
//!
//! A [`Simulation`] is controlled step by step by the code of a test, which can inspect it, inject faults and fork
//! it.
//!
//! ```
//! use rcsim::prelude::*;
//!
//! let mut cluster = Simulation::builder().setting("cluster-node-timeout", "1s").seed(7).build()?;
//! cluster.run_for(Duration::from_secs(2));
//! cluster.crash("n1")?;
//! cluster.recovers_within(Duration::from_secs(5))?;
//!
//! // The same cluster once more, in which the old master comes back.
//! let mut other = cluster.clone();
//! other.restart("n1")?;
//! other.run_for(Duration::from_secs(2));
//! let reply = other.command("n1", ["CLUSTER", "NODES"])?;
//! assert!(reply.is_some_and(|reply| reply.to_string().contains("myself,slave")));
//!
//! // Recovery is judged only when its time limits have passed.
//! for mut cluster in [cluster, other] {
//!     cluster.run_for(Duration::from_secs(60));
//!     assert_eq!(cluster.requiring_judged().finish().verdict, Verdict::Passed);
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Equal inputs give equal runs: a `Simulation` with the same cluster, seed and calls ends with the same fingerprint,
//! on every machine. It has no threads, reads no clock and no file.
//!
//! With the feature `binaries`, nodes can run unmodified binaries of Redis or Valkey instead of the model; see the module
//! of that name.

#[cfg(feature = "binaries")]
pub mod binaries;
mod builder;
mod cluster_view;
mod confirmed_writes;
mod connection_commands;
mod controller;
mod error;
mod external_clients;
mod failure;
mod faults;
mod foreign_cases;
#[doc(hidden)]
pub mod internal;
mod invariants;
mod layout;
mod programs;
mod rerun;
mod simulation;
mod states;
#[cfg(feature = "proptest")]
pub mod strategies;
mod targets;
pub mod types;
mod unseen_findings;

pub use builder::Builder;
pub use cluster_view::{ClusterNode, ClusterView};
pub use confirmed_writes::{DurabilityError, keeps_confirmed_writes};
pub use controller::{Platform, Pod};
pub use error::{Error, ForkError};
pub use external_clients::Received;
pub use failure::Failure;
pub use rcsim_observe::{
    Attribution, Explanation, InvariantOutcome, Judgement, NodeView, Unjudged, WorldView,
};
pub use rcsim_runner::{Options, require_judged, run_and_judge as run};
pub use rcsim_world::ExternalClient;
pub use simulation::Simulation;
pub use types::{LossCause, RespVersion, RunEnd};

/// The items that tests need. Most need only these:
///
/// | For | Items |
/// |---|---|
/// | a property test | `Property`, `PropertyError`, `Covered`, [`ClusterView`], [`ClusterNode`], [`Rule`](prelude::Rule) |
/// | a cluster | [`Simulation`], [`Version`](prelude::Version), [`State`](prelude::State), [`Reply`](prelude::Reply) |
/// | its clients | [`ClientSpec`](prelude::ClientSpec), [`Wait`](prelude::Wait), [`Workload`](prelude::Workload) |
/// | a scenario | [`Scenario`](prelude::Scenario), [`Options`], [`Summary`](prelude::Summary), [`Verdict`](prelude::Verdict), [`Failure`] |
///
/// Every function that takes a [`Span`](prelude::Span) also takes a
/// [`Duration`](prelude::Duration).
pub mod prelude {
    pub use std::time::Duration;

    pub use rcsim_client::program::{AskError, ConnectError, Connection, ConnectionClosed};
    pub use rcsim_client::{Program, Shell};
    pub use rcsim_observe::FaultLedger;
    pub use rcsim_observe::summary::{Failover, NodeSummary, ProgramRun, Summary, Verdict};
    pub use rcsim_observe::{
        Ending, Event, Finding, Loss, NodeView, Operation, OperationOutcome, Place, Process, Record,
        WorldView,
    };
    pub use rcsim_protocol::{Command, ElectionHooks, Epoch, Reply, Rule, Slot, Version, key_slot};
    pub use rcsim_scenario::{
        Action, Address, ClientSpec, CommandLine, Count, DiskContents, Distribution, Entry, EventFilter,
        Expectation, Pacing, Profile, Rate, Ratio, ReadsFrom, Scenario, Span, Spread, State, Target, Traffic,
        Wait, WaitAof, When, Workload,
    };

    #[cfg(feature = "proptest")]
    pub use crate::strategies::{Covered, FinishedRun, Property, PropertyError};
    pub use crate::{
        Builder, ClusterNode, ClusterView, ExternalClient, Failure, Options, Platform, Pod, Received,
        Simulation,
    };
}

/// Reads a scenario from JSON (`docs/reference/scenarios/scenario-format.md`).
///
/// # Errors
/// [`Error::Scenario`] lists everything that is wrong with it, with positions.
pub fn parse(text: &str) -> Result<rcsim_scenario::Scenario, Error> {
    rcsim_scenario::parse(text, "scenario", &rcsim_runner::vocabulary()).map_err(Error::Scenario)
}

/// The verdict of a run in one line. A run can pass and still leave invariants
/// unjudged, lose writes or end with a damaged cluster; this line says so.
///
/// ```
/// use rcsim::prelude::*;
///
/// let mut cluster = Simulation::builder().build()?;
/// cluster.crash("n4")?;
/// cluster.run_for(Duration::from_secs(120));
/// assert_eq!(
///     rcsim::verdict_line(&cluster.summary()),
///     "verdict: passed (exit code 0): no invariant was violated; n1 has no replica"
/// );
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn verdict_line(summary: &rcsim_observe::Summary) -> String {
    rcsim_report::VerdictText::of(summary).line()
}
