//! Invariants that must hold in a simulated cluster, checked from the outside.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! [`Checks`] receives every event together with a read-only view of the world, and collects findings. Each invariant
//! declares the kinds of events that can violate it and receives only those, so the cost is paid per event, not per
//! node and slot. Invariants with a time limit are evaluated at their deadline ([`Checks::next_deadline_ns`]).
//!
//! | Module | Contents |
//! |---|---|
//! | [`checks`] | runs all checkers of a run |
//! | [`catalogue`] | the list of all invariants |
//! | [`mod@bugs`] | the known bugs of Redis Cluster |
//! | [`known`] | the known weaknesses of real servers that can explain findings |
//! | [`ledger`] | acknowledged writes that were lost, and why: S10 |
//! | `recovery` | what nodes load from their append-only files and snapshots: S17 |
//! | [`service`] | which slots are served, and since when others are not |
//! | [`history`] | whether the history of the clients is linearizable |
//! | [`mod@stale_reads`] | reads that missed an acknowledged write |
//! | `blind_spots` | the events and facts that the server binaries of a run do not show |
//! | `facts` | state that several checkers need: quiet periods, deaths, claims, time limits, recent events |
//! | `safety` | what must never happen: S1 to S9, S11 to S16, S18 to S29 |
//! | `liveness` | what must happen after the last fault: L1 to L13 |
//!
//! Checkers never access the internals of a node or of the world. If an invariant cannot observe something, its
//! module says so.

#![allow(dead_code)] // TRANSITION

mod attribution;
mod blind_spots;
pub mod bugs;
pub mod catalogue;
mod change;
pub mod checks;
pub mod history;
pub mod known;
pub mod ledger;
pub mod service;
pub mod stale_reads;

mod facts;
mod invariant;
mod liveness;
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
pub use catalogue::{Cost, InvariantInfo, describe, invariants};
pub use checks::{Checks, Setup};
pub use ledger::{Evictions, WriteLedger};
pub use service::SlotService;
pub use stale_reads::{StaleRead, stale_reads};
pub use weaknesses::{Detector, detectors};
