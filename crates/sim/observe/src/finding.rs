//! A violation of an invariant or an expectation. Code reads its facts; only people read [`Finding::text`].

use rcsim_protocol::Slot;

use crate::judgement::Attribution;
use crate::record::{Place, Record};
use crate::summary::Verdict;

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

/// A promise, when and where it was broken, and the last events before it. Later releases may add fields.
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
    /// What groups, verdicts and explanations go by.
    pub facts: FindingFacts,
    /// Its cause, if a known weakness explains it.
    pub attribution: Option<Attribution>,
}

impl Finding {
    /// A finding that has only its text, such as the failed assertion of a test. That text serves as its case.
    pub fn new(id: String, kind: FindingKind, at_ns: u64, text: String) -> Finding {
        let facts = FindingFacts { case: text.clone(), ..FindingFacts::default() };
        Finding {
            id,
            kind,
            at_ns,
            places: Vec::new(),
            text,
            known_as: None,
            led_by: Vec::new(),
            facts,
            attribution: None,
        }
    }
}

/// The facts of one finding. A new fact is a new field here, which the maker of the finding sets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct FindingFacts {
    /// The way in which the invariant or expectation was violated: a fixed key, by which findings are grouped. Names,
    /// numbers and quotations in it do not count.
    pub case: String,
    /// The violation as a clause of the verdict; `None` for an expectation.
    pub effect: Option<&'static str>,
    /// The slot concerned, or the first of several.
    pub slot: Option<Slot>,
    /// The key concerned.
    pub key: Option<Vec<u8>>,
    /// The id of the timeline entry whose reply, output or exit status was wrong.
    pub entry: Option<String>,
    /// The [signature](crate::CrashReport::signature) of a crash. It takes the place of the case.
    pub crash: Option<String>,
    /// How the run differed from an expectation of the scenario; `None` for other findings.
    pub shortfall: Option<Shortfall>,
    /// The expectation that was missed; `None` for a finding about an invariant, a reply or a program.
    pub expectation: Option<ExpectationPosition>,
    /// Orders the missed expectations of a run. The gravest has the lowest rank.
    pub rank: usize,
    /// The verdict that a missed expectation leads to; `None` if that follows from the kind of the finding.
    pub verdict: Option<Verdict>,
    /// Whether a known weakness has only delayed something that has happened since.
    pub has_ended: bool,
    /// Whether it is part of lasting harm that the scenario does not expect. A known weakness does not excuse that.
    pub is_lasting: bool,
}

/// Where a scenario has an expectation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ExpectationPosition {
    /// The id of its `check` entry; `None` if it is in the list `expect`.
    pub check: Option<String>,
    /// Its index in that entry or list.
    pub index: usize,
}

/// The difference between a run and an expectation that it has missed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Shortfall {
    /// What happened, with its number: `65 acknowledged writes were lost`.
    pub happened: String,
    /// What should have happened: `the scenario allows none`.
    pub expected: String,
    /// How large the difference is, in a unit that depends on the expectation. A sweep names the seed with the largest.
    pub size: u64,
    /// Whether the run has neither met nor refuted the expectation, as when an expected event has not happened yet.
    pub is_open: bool,
}

impl Shortfall {
    /// Both parts as one clause of a verdict.
    pub fn clause(&self) -> String {
        format!("{}, but {}", self.happened, self.expected)
    }
}
