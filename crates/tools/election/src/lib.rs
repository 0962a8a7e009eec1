//! Visits every state of a small election: a master has failed, its two replicas are candidates, and the other masters
//! vote. `docs/reference/sweeps/exhaustive.md` lists the assumptions.
//!
//! This crate has no model of the election. Each decision is made by the node's own cluster protocol
//! ([`rcsim_node::stepwise`]), once for each state and input; the search then combines the remembered results.
//!
//! | Module | Contents |
//! |---|---|
//! | `setup` | the cluster, and the bounds of a search |
//! | `symmetry` | hashes of states under each renaming of the voters |
//! | `protocol` | the distinct states of the cluster protocol, and the remembered turns between them |
//! | `member` | one node with its disk and its history; the steps that it can take |
//! | `property` | the safety properties, and their checks |
//! | `moves` | steps that no other node can notice, merged into the next step that another node can notice |
//! | `links` | the messages in flight |
//! | `search`, `hash_set` | the breadth-first search over the states of the whole cluster; the visited states |
//! | `trace` | the steps of a counterexample |

mod hash_set;
mod links;
mod member;
mod moves;
mod property;
mod protocol;
mod search;
mod setup;
mod symmetry;
#[cfg(test)]
mod tests;
mod trace;

pub use property::{Property, Violation};
pub use rcsim_node::stepwise::Timer;
pub use search::{SearchEnd, SearchResult, search};
pub use setup::{FAILED_MASTER, Setup, node_name};
pub use trace::{Counterexample, Crash, Step, StepInput};
