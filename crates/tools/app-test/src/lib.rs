//! Searches for an application's failover bugs: tries each fault that fits at each kind of request.
//!
//! **This crate is internal to `rcsim`.** It runs nothing itself, so that programs, Rust hosts and real time can share
//! it. The caller makes a [`Search`] from a run without faults, lends it a [`Runner`] for each injection, and gives the
//! results to a [`Report`].
//!
//! | Module | Contents |
//! |---|---|
//! | `kinds`, `pattern` | groups requests into kinds, and makes the trigger for one of them |
//! | `fault` | the faults, and their timeline entries |
//! | `plan` | which fault is tried at which request, in which order |
//! | `suite` | the tests of a command, and when a run can end early |
//! | `schedule` | the next run, given the results so far and the budget |
//! | `runs`, `observed` | the runs that one injection needs; what the caller reports of each |
//! | `judge` | the outcome of an injection, from a table of rules |
//! | `flaky` | whether a failure also occurs without its fault |
//! | `setup` | what the record shows of a command that fails without faults |
//! | `result` | that outcome as it is stored |
//! | `accepted` | the file of accepted findings |
//! | `report` | each finding once, as text, JSON, checks and a page |

mod accepted;
mod fault;
mod flaky;
mod judge;
mod kinds;
mod observed;
mod pattern;
mod plan;
mod report;
mod result;
mod runs;
mod schedule;
mod setup;
mod suite;

pub use accepted::{Accepted, RunLimit};
pub use fault::fault_clauses;
pub use flaky::{OTHER_SEEDS, with_other_seeds};
pub use observed::{Ending, Observed};
pub use plan::{Abilities, Backend, Outline, SavedFinding, Search, node_timeout_ms, servers_beside};
pub use report::{Caption, FailOn, Finding, Replay, Report};
pub use result::{Failure, InjectionResult, Outcome, Results};
pub use runs::{Extent, Runner};
pub use schedule::{Budget, Job, Schedule};
pub use setup::SetupProblem;
pub use suite::{
    AfterFailure, CommandKind, Watch, extra_time, node_reporter, pytest_reporter, with_runner_options,
};
