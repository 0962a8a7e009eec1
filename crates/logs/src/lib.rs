//! What happened that night? Answered from the logs of redis-server and valkey-server: which faults explain them, and a scenario
//! with these faults, whose run can be compared with the logs.
//!
//! | Module | Contents |
//! |---|---|
//! | `lines`, `wrapping`, [`mod@line`], [`time`], [`id`] | the lines of a file, and their heads |
//! | `pattern`, `said`, [`notice`] | the meaning of their messages |
//! | `reader`, `speaker`, `segments`, `nodes` | which lines of a file are of which node |
//! | [`log`] | the log of one server, reduced to what tells of faults |
//! | `identity`, `syncs`, [`clocks`] | whose log it is, the node's address, and how far its clock is from the others |
//! | [`night`] | the cluster as all logs show it |
//! | [`stated`] | the events that the logs state outright |
//! | `outage`, `isolation`, `process`, `standstill`, `replication`, [`sync_loop`], `disk`, `links`, `requests`, `timeout` | the traces of each kind of fault |
//! | [`fault`], [`inference`] | the faults with their reasons |
//! | `doubts` | the questions that the logs leave open |
//! | `recorded_scenario`, [`comparison`] | a scenario with these faults, and its run beside the logs |
//! | [`mod@report`], [`answer`] | the answer for people and for programs |

pub mod answer;
pub mod clocks;
pub mod comparison;
mod disk;
mod doubts;
pub mod fault;
pub mod id;
mod identity;
pub mod inference;
mod isolation;
pub mod line;
mod lines;
mod links;
pub mod log;
pub mod night;
mod nodes;
pub mod notice;
mod outage;
mod partition;
mod pattern;
mod process;
mod reader;
mod recorded_scenario;
mod replication;
pub mod report;
mod requests;
pub mod role_hints;
mod said;
mod segments;
mod sides;
mod speaker;
mod standstill;
pub mod stated;
pub mod sync_loop;
mod syncs;
pub mod time;
mod timeout;
mod unique_names;
mod wrapping;

pub use fault::{Certainty, Fault, FaultKind};
pub use inference::NightExplanation;
pub use log::Log;
pub use night::Night;
pub use reader::{LogError, Window, check_node_count, read};
pub use recorded_scenario::scenario;
pub use report::report;
