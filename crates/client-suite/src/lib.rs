//! `rcsim test-client`: takes a real cluster client through the gateway's situations, and judges it.
//!
//! **This crate is internal to `rcsim`.**
//!
//! A [`Test`] is a workload in one or more situations. Each run of a test, a *trial*, has a cluster and a client of its own.
//!
//! | Module | Contents |
//! |---|---|
//! | `suite` | chooses the tests, runs them in parallel, repeats failures and shrinks them |
//! | `places` | the limit on clients that run at once |
//! | `trial` | one run of one test |
//! | `adapter` | the adapter's process and its line protocol |
//! | `workload`, `finding` | the names of workloads and checks, and what a test found |
//! | `sign`, `tracebacks` | what a finding shows of its cause |
//! | `baseline` | a leak that already shows without a fault |
//! | `expected` | the file of expected failures |
//! | [`report`] | the results by cause, as text, page, JSON and JUnit |
//! | [`shipped`] | the adapters that come with rcsim |
//!
//! The client lives in real time, so trials cannot be repeated exactly. Whatever depends on time is confirmed by a
//! repetition before it counts as a failure.

#![expect(clippy::disallowed_types, reason = "a real client lives in real time")]

mod adapter;
mod baseline;
mod default_tests;
mod expected;
mod finding;
mod places;
pub mod report;
pub mod shipped;
mod sign;
mod suite;
mod tracebacks;
mod trial;
mod workload;

pub use adapter::{AdapterError, Greeting};
pub use expected::ExpectedFailures;
pub use finding::{Check, Finding, Test, TestOutcome, TestResult};
pub use suite::{Results, Selection, Suite, SuiteError};
pub use trial::{OpenCluster, default_cluster};
pub use workload::Workload;
