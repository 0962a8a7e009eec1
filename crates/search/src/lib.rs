//! Searches for an application's failover bugs: tries each fault that fits at each kind of request.
//!
//! **This crate is internal to `rcsim`.** It runs nothing, so that programs, Rust hosts and real time can share it: the
//! caller makes a [`Search`] from a run without faults, runs each of its scenarios, and gives the results to a [`Report`].
//!
//! | Module | Contents |
//! |---|---|
//! | `kinds`, `pattern` | groups requests into kinds, and makes the trigger for one of them |
//! | `fault` | the faults, where they fit, and their timeline entries |
//! | `plan` | which fault is tried at which request, in which order |
//! | `suite` | the tests of a command, and when a run can end early |
//! | `judge`, `errors` | the outcome of one run; whether a program has died of the error that it got |
//! | `result` | that outcome as it is stored |
//! | `accepted` | the file of accepted findings |
//! | `report` | each finding once, as text, JSON, checks and a page |

mod accepted;
mod errors;
mod fault;
mod judge;
mod kinds;
mod pattern;
mod plan;
mod report;
mod result;
mod suite;

pub use accepted::Accepted;
pub use judge::{Ending, Observed, Rerun};
pub use plan::{Abilities, Outline, Search, node_timeout_ms};
pub use report::{Finding, Report};
pub use result::{Failure, InjectionResult, Outcome, Results};
pub use suite::{CommandKind, Watch, with_runner_options};
