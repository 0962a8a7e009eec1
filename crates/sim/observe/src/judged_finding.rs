//! A finding with all that is known about it. Code reads its facts; only people read [`Finding::text`].

use std::hash::{Hash, Hasher};
use std::ops::Deref;

use rcsim_protocol::Slot;

use crate::{Attribution, Finding};

/// A finding as rcsim passes it around, from the checker that makes it to the reports. Users get only its
/// [`Finding`], whose fields it shows as its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JudgedFinding {
    /// The released part.
    pub finding: Finding,
    /// What the released part has no fields for.
    pub facts: FindingFacts,
    /// Its cause, if a known weakness explains it.
    pub attribution: Option<Attribution>,
}

impl JudgedFinding {
    /// A finding that has only its text, such as the failed assertion of a test. That text serves as its case.
    pub fn without_facts(finding: Finding) -> JudgedFinding {
        let facts = FindingFacts { case: finding.text.clone(), ..FindingFacts::default() };
        JudgedFinding { finding, facts, attribution: None }
    }
}

impl Deref for JudgedFinding {
    type Target = Finding;

    fn deref(&self) -> &Finding {
        &self.finding
    }
}

// The released `Judgement` is hashable and carries the findings, but a `Finding` is not hashable.
impl Hash for JudgedFinding {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.facts.hash(state);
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
