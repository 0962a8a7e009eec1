//! The options of a run.

use crate::workers::Workers;

/// Which records the summary contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keep {
    /// None, if only the verdict is needed.
    Nothing,
    /// Those that are needed for the story.
    Story,
    /// All of them.
    All,
}

/// How to treat findings that real servers show as well.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KnownWeaknesses {
    /// They are reported but do not count.
    #[default]
    Allow,
    /// They count like any other finding, unless the scenario allows them.
    Fail,
}

/// The options of a run.
#[derive(Clone, Debug)]
pub struct Options {
    /// The seed of all random numbers.
    pub seed: u64,
    /// The virtual time at which the run ends, in ns; `None`: the end of the scenario.
    pub until_ns: Option<u64>,
    /// Which records are kept.
    pub keep: Keep,
    /// Whether the operations of the clients are kept.
    pub operations: bool,
    /// Whether to check the history of the clients even if the scenario has no expectation about it.
    pub history: bool,
    /// How to treat findings that are known weaknesses.
    pub known_weaknesses: KnownWeaknesses,
    /// Who makes the reruns for the verdict, the causes and the advice.
    pub workers: Workers,
}

impl Options {
    /// Runs to the end of the scenario and keeps the records for the story.
    pub const fn seeded(seed: u64) -> Options {
        Options {
            seed,
            until_ns: None,
            keep: Keep::Story,
            operations: false,
            history: false,
            known_weaknesses: KnownWeaknesses::Allow,
            workers: Workers::CALLER,
        }
    }
}
