//! The invariants that a run did not judge, and the causes of the violations that do not count.

use crate::binaries::Unjudged;
use crate::record::{Place, Record};

/// What the findings of a run leave unsaid. An invariant held if it has no finding and is not among `unjudged`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Judgement {
    /// The invariants that were not judged, or not to the end of the run, with the reasons.
    pub unjudged: Vec<Unjudged>,
    /// The causes of the findings that are known weaknesses, and the exemptions.
    pub attributions: Vec<Attribution>,
}

impl Judgement {
    pub(crate) const EMPTY: &Judgement = &Judgement { unjudged: Vec::new(), attributions: Vec::new() };

    /// Combines its parts.
    pub fn new(unjudged: Vec<Unjudged>, attributions: Vec<Attribution>) -> Judgement {
        Judgement { unjudged, attributions }
    }
}

/// What explains a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Explanation {
    /// A known weakness of real servers, such as `EL-05`. The violation is a finding with that name.
    Weakness(&'static str),
    /// A named case in which Redis does not give the guarantee, such as `silent-owner`. The violation is no finding.
    Exemption(&'static str),
}

/// The violations of one invariant that have the same explanation: for a weakness, those of one finding.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Attribution {
    /// The invariant's id.
    pub invariant: &'static str,
    /// What explains the violations.
    pub explanation: Explanation,
    /// When the first of them was noticed, in virtual ns.
    pub at_ns: u64,
    /// The nodes of the first one.
    pub places: Vec<Place>,
    /// The event that caused the first one.
    pub cause: Record,
    /// How many there were.
    pub count: u64,
}

impl Attribution {
    /// The attribution of one violation.
    pub fn new(
        invariant: &'static str,
        explanation: Explanation,
        at_ns: u64,
        places: Vec<Place>,
        cause: Record,
    ) -> Attribution {
        Attribution { invariant, explanation, at_ns, places, cause, count: 1 }
    }
}
