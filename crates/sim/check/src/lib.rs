//! Invariants that must hold in a simulated cluster, checked from the outside.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! [`Checks`] receives every event together with a read-only view of the world, and collects findings. Each invariant
//! declares the kinds of events that can violate it and receives only those, so the cost is paid per event, not per
//! node and slot. Invariants with a time limit are evaluated at their deadline ([`Checks::next_deadline_ns`]).
//!
//! A checker reports the facts of a violation and knows no weaknesses. Detectors look for the event that caused it, and one
//! step compares the two. Each row of the table uses only the rows below it, and no checker uses another one.
//! `tests/layers.rs` checks that.
//!
//! | Modules | Contents |
//! |---|---|
//! | [`checks`] | runs all checkers of a run |
//! | `attribution`, `deadlines` | turn violations into findings; remember when each checker is due |
//! | `weaknesses` | the detectors of known weaknesses and exemptions |
//! | [`mod@bugs`] | the records of the known bugs of real servers |
//! | `invariants`, [`history`] | the list of all invariants; linearizability |
//! | `expected`, [`service`] | failed audits and drills as violations; slots that are not served |
//! | `safety`, `liveness`, [`ledger`], `recovery` | the checkers; the last two follow acknowledged writes (S10, S17) |
//! | `invariant`, [`stale_reads`] | the interface of a checker; reads that missed a write |
//! | `violation` | what a checker reports |
//! | `facts` with `scene` and `turn` | what checkers and detectors see: the journal, claims, quiet periods, time limits |
//! | [`catalogue`], `blind_spots`, `change` | descriptions of invariants; what server binaries hide; changes to keys |
//! | `operation_log` | the operations of the clients |
//! | `packed_rows` | tables of numbers in little memory |
//!
//! Checkers never access the internals of a node or of the world. If an invariant cannot observe something, its
//! module says so.

mod attribution;
mod blind_spots;
pub mod bugs;
pub mod catalogue;
mod change;
pub mod checks;
pub mod history;
pub mod ledger;
pub mod service;
pub mod stale_reads;

mod deadlines;
mod expected;
mod facts;
mod invariant;
mod invariants;
mod liveness;
mod operation_log;
mod packed_rows;
mod recovery;
mod safety;
mod scene;
#[cfg(test)]
mod testing;
mod turn;
mod violation;
mod weaknesses;

pub use blind_spots::BlindSpots;
pub use bugs::{Bug, Demonstration, Observed, Presence, bug, bugs};
pub use catalogue::{Cost, Examines, InvariantInfo, Scope};
pub use change::Evictions;
pub use checks::{Checks, RunTotals, Setup};
pub use expected::{Dependence, EXPECTED_RESULTS};
pub use invariants::{describe, invariants};
pub use ledger::{LostKeys, WriteLedger};
pub use operation_log::{OperationLog, Outcomes};
pub use safety::equal_data::is_unlocated;
pub use service::SlotService;
pub use stale_reads::StaleRead;
pub use weaknesses::{Detector, detectors, weakness_names};
