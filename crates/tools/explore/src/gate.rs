//! The gate for a patch: runs the plan of each seed on a patched build and on its base, and fails only on what the
//! patch adds (`docs/reference/binaries/gate.md`).
//!
//! | Module | Contents |
//! |---|---|
//! | `mark`, `shown` | what a run shows |
//! | `pair` | how the two runs of a pair differ |
//! | `comparison` | the table that decides whether a run is worse in a mark |
//! | `builds` | makes runs and pairs, which [`difference`](crate::difference) compares |
//! | `cut` | a plan without the random faults after its divergence |
//! | `setbacks` | what is compared by its number, such as full syncs |
//! | `suspects` | which differences get a trial |
//! | `trial` | the sequential test with further seeds of one plan |
//! | `frequency` | the sign test over all pairs |
//! | `reproducer` | the shrunk scenario of a regression, and where its runs diverge |
//! | `schedule` | hands pairs, trials and shrinking to the threads |
//! | `evidence` | all results, and their file |
//! | `conclusion` | regressions, cures and the verdict |
//! | `human`, `json` | the report |
//!
//! Pairs, trials and reproducers are pure functions of a seed, and the pairs alone decide which trials are due. So the
//! conclusion of a finished gate does not depend on threads or interruptions.

mod builds;
mod comparison;
mod conclusion;
mod cut;
mod evidence;
pub(crate) mod frequency;
mod human;
mod json;
mod mark;
mod pair;
mod reproducer;
mod schedule;
mod setbacks;
mod shown;
mod suspects;
#[cfg(test)]
mod tests;
mod trial;

use std::time::Duration;

use thiserror::Error;

pub use builds::Builds;
pub use conclusion::{Basis, Change, ChangeKind, Conclusion};
pub(crate) use evidence::FILE as EVIDENCE_FILE;
pub use human::GateReport;
pub use mark::{Mark, Side};
pub use pair::{Counts, Pair};
pub use reproducer::{Reproducer, Unshrinkable};
pub use setbacks::Setback;

use crate::folder::{Folder, FolderError};
use crate::sweep::{Control, Sweep, Swept};

/// The number of smaller scenarios that a gate tries for a regression, unless the user chooses another.
pub const SHRINK_RUNS: u64 = 150;

/// A sweep that compares two builds.
#[derive(Clone, Debug)]
pub struct Gate {
    /// The scenario and the seeds.
    pub sweep: Sweep,
    /// Whether the first confirmed regression ends the search.
    pub stops_at_first: bool,
    /// The number of smaller scenarios to try for a regression; 0 switches shrinking off.
    pub shrink_runs: u64,
}

/// The progress of a gate.
#[derive(Clone, Copy, Debug)]
pub enum GateProgress<'a> {
    /// The search continues.
    Searching {
        /// The finished pairs, including those of earlier executions.
        pairs: u64,
        /// The finished trials.
        trials: usize,
    },
    /// A trial has confirmed this regression.
    Confirmed(&'a Mark),
    /// The search has ended, and this many scenarios are shrunk.
    Shrinking(usize),
}

/// The results of a gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gated {
    /// The patched build's runs, as an ordinary sweep.
    pub swept: Swept,
    /// How the builds differ.
    pub conclusion: Conclusion,
}

/// Why a gate cannot run.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum GateError {
    /// An error of the folder.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// None of the first seeds ran on both builds.
    #[error("no seed ran on both builds; with seed {seed}, the {} build ended in an error: {error}", side.word())]
    CannotRun {
        /// The first seed.
        seed: u64,
        /// The build that failed; the base if both did.
        side: Side,
        /// Its error.
        error: String,
    },
}

impl Gate {
    /// Runs the seeds that the folder does not have yet, confirms their differences, and shrinks the regressions.
    /// `progress` also gets the time since the start.
    ///
    /// # Errors
    /// The folder cannot be read or written, or a build cannot run at all.
    pub fn run(
        &self,
        builds: &Builds,
        control: &Control<'_>,
        folder: Option<&mut Folder>,
        progress: &mut dyn FnMut(GateProgress<'_>, Duration),
    ) -> Result<Gated, GateError> {
        schedule::run(self, builds, control, folder, progress)
    }
}

/// Adds the trials and reproducers of its parts to a merged gate. [`merge`](crate::merge()) has merged their pairs.
///
/// # Errors
/// A folder cannot be read or written.
pub fn merge(parts: &[std::path::PathBuf], whole: &mut Folder, swept: Swept) -> Result<Gated, FolderError> {
    evidence::merge(parts, whole, swept)
}
