//! The invariants that a run did not judge, and the causes of the violations that do not count.

use crate::binaries::Unjudged;
use crate::harm::RunHarm;
use crate::outcome::{Doubt, Examined};
use crate::record::{Place, Record};

/// What the findings of a run leave unsaid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Judgement {
    /// The id of each invariant, with what it has examined; `None` if it had nothing to check.
    pub invariants: Vec<(&'static str, Option<Examined>)>,
    /// The invariants that were not judged, or not to the end of the run, with the reasons.
    pub unjudged: Vec<Unjudged>,
    /// The causes of the findings that are known weaknesses, and the exemptions.
    pub attributions: Vec<Attribution>,
    /// The reasons why the run cannot pass even if no finding counts.
    pub doubts: Vec<Doubt>,
    /// The harms that do not count because the scenario lists them under `accept`, or is a search for unknown bugs.
    pub accepted: Vec<RunHarm>,
    /// The fingerprint of a second run with the same input; `None` if there was none.
    pub second_fingerprint: Option<String>,
}

impl Judgement {
    /// The harms that count.
    pub fn harms(&self) -> impl Iterator<Item = &RunHarm> {
        self.doubts.iter().filter_map(|doubt| if let Doubt::Harm(harm) = doubt { Some(harm) } else { None })
    }

    /// The reason why this invariant was not judged; `None` if it was.
    pub fn why_unjudged(&self, id: &str) -> Option<&str> {
        self.unjudged.iter().find(|it| it.id == id).map(|it| it.reason.as_str())
    }

    /// The name and the attribution of each exemption that applied, once for each invariant.
    pub fn exemptions(&self) -> impl Iterator<Item = (&'static str, &Attribution)> {
        self.attributions.iter().filter_map(|it| match it.explanation {
            Explanation::Exemption(name) => Some((name, it)),
            Explanation::Weakness(_) => None,
        })
    }
}

/// What a run says about an invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum InvariantOutcome {
    /// It was judged to the end of the run, and held for all that it has examined.
    Held(Examined),
    /// It has a finding, which may be a known weakness.
    Violated,
    /// It has no finding, but the run does not show that it held. [`Judgement::why_unjudged`] has the reason.
    NotJudged,
    /// Its subject is not in the run. For example, it is about votes, and no node has voted.
    NothingToCheck,
}

impl InvariantOutcome {
    /// The word in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            InvariantOutcome::Held(_) => "held",
            InvariantOutcome::NothingToCheck => "nothing-to-check",
            InvariantOutcome::Violated => "violated",
            InvariantOutcome::NotJudged => "not-judged",
        }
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
    /// The event that caused the first one, if [`has_cause`](Self::has_cause) is set.
    pub cause: Record,
    /// False for a lost write whose cause has no event, such as a late write or an early expiry. `cause` is then a
    /// `keys-changed` record that stands for the loss itself, and is not among the records of the run.
    pub has_cause: bool,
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
        Attribution { invariant, explanation, at_ns, places, cause, has_cause: true, count: 1 }
    }
}
