//! A violation of an invariant or an expectation.

use crate::record::{Place, Record};

/// The kind of the broken promise, which decides the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FindingKind {
    /// The cluster was in a forbidden state.
    Safety,
    /// The cluster did not recover from the last fault within the time that the settings allow.
    Liveness,
    /// An expectation of the scenario did not hold.
    Expectation,
}

impl FindingKind {
    /// The word in reports.
    pub const fn name(self) -> &'static str {
        match self {
            FindingKind::Safety => "safety",
            FindingKind::Liveness => "liveness",
            FindingKind::Expectation => "expectation",
        }
    }
}

/// A promise, when and where it was broken, and the last events before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The invariant's id, such as `S9` or `L4`, or `expect-3` for the scenario's third expectation.
    pub id: String,
    /// What kind of promise it is.
    pub kind: FindingKind,
    /// When it was noticed, in virtual ns.
    pub at_ns: u64,
    /// The nodes concerned.
    pub places: Vec<Place>,
    /// The expected and the actual state, in one or two sentences.
    pub text: String,
    /// The known weakness of real servers that explains it, by its entry in `docs/catalogue/known-weaknesses.md` (`EL-05`).
    pub known_as: Option<&'static str>,
    /// The last events before it, oldest first. They need not be its cause.
    pub led_by: Vec<Record>,
}
