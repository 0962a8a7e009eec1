//! "What is wrong with my cluster?", answered from what people have: `CLUSTER NODES`, nodes.conf, or the output of
//! `redis-cli --cluster check`, as it was pasted somewhere.
//!
//! | Module | Contents |
//! |---|---|
//! | [`pasted_text`] | finds what nodes said in a text, with log prefixes and broken lines |
//! | `cluster_check` | the output of `redis-cli --cluster check` |
//! | [`view`] | what one node said |
//! | [`cluster_state`] | what all of them say together: nodes that are down, broken links |
//! | `recorded_scenario` | a scenario that goes on from this state |
//! | `diagnosis`, `disagreement` | what is wrong, in sentences |
//! | `prognosis` | what comes of it, in the simulation |
//! | `remedy` | what would help, tried in the simulation first |
//! | [`report`] | the answer as text |

mod cluster_check;
pub mod cluster_state;
mod diagnosis;
mod disagreement;
pub mod pasted_text;
mod prognosis;
mod recorded_scenario;
mod remedy;
pub mod report;
pub mod view;

pub use cluster_state::ClusterState;
pub use pasted_text::{PasteError, views};
pub use report::report;
pub use view::RecordedView;
