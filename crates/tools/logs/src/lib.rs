//! Reconstructs an incident from the logs of redis-server and valkey-server. It finds the faults that explain the logs, and
//! writes a scenario with these faults, whose run can then be compared with the logs.
//!
//! | Module | Contents |
//! |---|---|
//! | [`reading`] | the lines of the files, and what each one states |
//! | `identity`, `syncs`, [`clocks`] | whose log it is, the node's address, and how far its clock is from the others |
//! | [`incident`] | the cluster during the incident, as all logs together show it |
//! | [`stated`] | the events that the logs state outright |
//! | `outage`, `isolation`, `process`, `standstill`, `forks`, `replication`, [`sync_loop`], `disk`, `links`, `requests`, `timeout` | the traces of each kind of fault |
//! | [`fault`], [`inference`] | the faults with their reasons |
//! | [`losses`] | the masters that serve less data than their shard had |
//! | `doubts` | the questions that the logs leave open |
//! | `recorded_scenario`, [`comparison`] | a scenario with these faults, and its run beside the logs |
//! | [`mod@report`], [`answer`] | the answer as text, and as JSON |

pub mod answer;
pub mod clocks;
pub mod comparison;
mod disk;
mod doubts;
pub mod fault;
mod forks;
mod identity;
pub mod incident;
pub mod inference;
mod isolation;
mod links;
pub mod losses;
mod outage;
mod partition;
mod process;
pub mod reading;
mod recorded_scenario;
mod replication;
pub mod report;
mod requests;
pub mod role_hints;
mod sides;
mod standstill;
pub mod stated;
pub mod sync_loop;
mod syncs;
mod timeout;

pub use fault::{Certainty, Fault, FaultKind};
pub use incident::LoggedIncident;
pub use inference::IncidentExplanation;
pub use reading::log::Log;
pub use reading::reader::{LogError, Window, check_node_count, read};
pub use reading::time;
pub use recorded_scenario::scenario;
pub use report::report;
