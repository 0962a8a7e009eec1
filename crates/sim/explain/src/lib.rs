//! Explains a finished run: why something happened, or why it did not. This is `rcsim explain`, and the cause in a report.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`node_states`] | observes a run, and records the facts that its events lack |
//! | [`causality`] | finds the earlier events that led to an event |
//! | [`explanation`] | ranks the harms of a run, and words the answer |
//! | [`Inquiry`] | chooses the harms to explain, and has the runner find their causes by experiment |

pub mod causality;
pub mod explanation;
mod inquiry;
pub mod node_states;

pub use explanation::{Explanation, ExplanationRequest};
pub use inquiry::{Inquiry, ObservedRun, causes_of, causes_of_failure, course_of_failure};
pub use node_states::{NodeStates, RecordedRun};

#[cfg(test)]
#[expect(dead_code, reason = "the tests of the reports need more of the example than these do")]
#[path = "../../report/src/example.rs"]
mod example;
#[cfg(test)]
#[path = "../../../../tests/golden/compare.rs"]
mod golden_file;
