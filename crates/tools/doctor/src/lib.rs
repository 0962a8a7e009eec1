//! `rcsim doctor`: finds what is wrong with a real cluster from the pasted output of its nodes, and tries each repair in a
//! simulation before it advises one.
//!
//! | Module | Contents |
//! |---|---|
//! | `input`, `view`, `node_table` | finds each node's table and INFO in a text; the script of `--collect` |
//! | `cluster_state`, `disagreement` | the facts that all tables give together |
//! | `diagnosis`, `risks` | defects and warnings, in sentences |
//! | `health` | faults that no node table shows, such as refused writes, and their remedies |
//! | `lost_data` | whether data were lost already, and which node may still have them |
//! | `case` | the ways to fill in what the input does not show |
//! | `recorded_scenario`, `keys` | a simulated cluster for one case, and its keys |
//! | `formed_scenario` | a healthy cluster as an ordinary scenario |
//! | `step`, `plan` | the steps that may repair the cluster |
//! | `trial`, `end_state` | one plan in one case, and its result |
//! | `repair`, `loss`, `prognosis` | the worst result over all cases, with and without a repair |
//! | `hazards` | the losses of a repair that only the input shows |
//! | `repair_scenario` | a repair as a scenario, for the lab |
//! | `summary` | the first four lines: is it down, why, were data lost, and what to do first |
//! | `commands`, `advice`, `report`, `section`, `words` | the parts of the answer |
//! | `layout`, `json` | the answer as text, and as JSON |

mod advice;
mod case;
mod cluster_state;
mod commands;
mod diagnosis;
mod disagreement;
mod end_state;
mod formed_scenario;
mod hazards;
mod health;
mod input;
mod json;
mod keys;
mod layout;
mod loss;
mod lost_data;
mod node_table;
mod overlap;
mod plan;
mod prognosis;
mod recorded_scenario;
mod repair;
mod repair_scenario;
mod report;
mod risks;
mod section;
mod simulated_cluster;
mod step;
mod summary;
mod trial;
mod view;
mod words;

pub use cluster_state::ClusterState;
pub use input::{COLLECT_SCRIPT, Input, PasteError};
pub use json::to_json;
pub use layout::{Layout, ShownRepairs};
pub use report::{print_report, report, report_with};
