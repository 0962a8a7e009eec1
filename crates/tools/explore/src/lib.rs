//! Executes many runs and compares their results. Each run uses a single thread and is independent of the others, so the
//! module `threads` can hand whole runs to worker threads without changing any result.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`sweep`] | runs a scenario with many seeds on several threads |
//! | [`seeds`], [`mod@merge`] | distributes seeds over several machines, and merges the results |
//! | [`swarm`] | gives each seed a random subset of the kinds of faults |
//! | [`signature`] | identifies findings with the same cause |
//! | [`outcome`] | the result of one run in a sweep, and its line in a file |
//! | [`coverage`] | which events happened, and in which state of the node |
//! | [`PatchCoverage`] | which lines of a patch have run in a server binary |
//! | [`answer`], [`spread`] | the last lines of a sweep's report; how a figure is spread over its runs |
//! | [`damage`] | lost writes and damage at the end, which verdicts do not show |
//! | [`judged`] | the invariants that runs did not judge, and their exemptions |
//! | [`tally`] | collects the results of many runs |
//! | [`gate`] | the same plans on a patched build and on its base: what the patch adds and cures |
//! | [`compare`] | the same seeds with other settings or versions, side by side |
//! | [`review`] | everyday faults on one cluster, and the changes that help against them |
//! | [`injections`] | the runs of `rcsim test`, and their folder |
//! | [`shown_bugs`] | which known bugs a version still has |
//! | [`bug_trial`] | whether a server binary has a known bug |
//! | [`ablation`] | finds out what breaks without a rule of the protocol |
//! | [`difference`] | runs two scenarios and finds the first difference |
//! | [`exhaustive`] | all orders of one election |
//! | [`model_check`] | all states of a small election, and the replay of its counterexamples |
//! | `store` | the file of results from which a sweep, a comparison or a search is resumed |
//! | `stored` | reads the JSON of stored files into structs |
//! | [`folder`], [`sweep_definition`] | the folder of a sweep, to resume it and to keep failing scenarios |
//! | [`BinaryRecord`], [`FailedRun`] | the server binaries in stored results, and a run that they could not finish |
//! | [`ProgramRecord`] | the user's program in stored results |
//! | [`shrink`] | shrinks a scenario while it still shows the same finding |
//! | [`pin`] | converts a scenario to a regression test |
//! | [`human`], [`json`], [`page()`] | the report of a sweep |
//! | `threads`, `sweep_timer` | worker threads and real time, which do not affect the results |

pub mod ablation;
pub mod answer;
mod binary_record;
pub mod bug_trial;
pub mod compare;
pub mod coverage;
pub mod damage;
pub mod difference;
pub mod exhaustive;
mod failed_run;
pub mod folder;
pub mod gate;
pub mod human;
pub mod injections;
pub mod json;
pub mod judged;
mod limited;
pub mod merge;
pub mod model_check;
pub mod outcome;
mod page;
mod patch;
pub mod pin;
mod program_record;
pub mod review;
pub mod seeds;
pub mod shown_bugs;
pub mod shrink;
pub mod signature;
pub mod spread;
mod store;
mod stored;
pub mod swarm;
pub mod sweep;
pub mod sweep_definition;
mod sweep_timer;
pub mod tally;
#[cfg(test)]
mod testing;
mod threads;

pub use binary_record::BinaryRecord;
pub use exhaustive::{Exhaustive, NoElection, Searched, ShortestRun};
pub use failed_run::FailedRun;
pub use folder::{Folder, FolderError};
pub use merge::merge;
pub use outcome::{RunConclusion, SeedResult, Weight};
pub use page::{PAGE_STYLE, page};
pub use patch::{PatchCoverage, PatchError};
pub use program_record::{ProgramChange, ProgramRecord};
pub use seeds::{Seeds, SeedsError, Shard, ShardError};
pub use shrink::{NeededFaults, ScenarioSize, Shrink, ShrinkStop, Shrunk};
pub use signature::{Cause, Signature, signatures};
pub use store::EarlierResults;
pub use swarm::{NoNemesis, swarmed};
pub use sweep::{Control, Method, Progress, Sweep, SweepError, SweepStop, Swept};
pub use sweep_definition::SweepDefinition;
pub use tally::Tally;
pub use threads::{ALL_CORES, cores};

/// The version of rcsim, which is stored with the results.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
