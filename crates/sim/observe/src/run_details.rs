//! The results of a run that the released [`Summary`](crate::Summary) has no fields for.

use crate::circumstances::Circumstances;
use crate::{Application, EventKind, Impact, JudgedFinding, Unjudged};

/// The internal results of a run, which [`Summary::details`](crate::Summary::details) returns. This type is not
/// released, so a new result is a new field here.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RunDetails {
    /// The findings, in order of time. They are private because the summary has a copy of their released parts, and
    /// `Summary::set_findings` changes both.
    pub(crate) findings: Vec<JudgedFinding>,
    /// What the run cost its users; `None` in a summary that was built by hand.
    pub impact: Option<Impact>,
    /// The causes that no event shows.
    pub circumstances: Circumstances,
    /// The user's own programs and hosts, in the order of their first start.
    pub applications: Vec<Application>,
    /// The expectations that were not checked, with the reasons.
    pub unchecked: Vec<Unjudged>,
    /// Whether a limit or the user stopped the run before its end.
    pub is_aborted: bool,
    /// The largest number of replicas that WAIT has reported for a write; `None` if no write was acknowledged.
    pub best_confirmation: Option<u32>,
    /// What the reports need from the catalogue of invariants, which is in a crate that they do not use.
    pub catalogue: Vec<InvariantGuide>,
}

impl RunDetails {
    pub(crate) const NONE: RunDetails = RunDetails {
        findings: Vec::new(),
        impact: None,
        circumstances: Circumstances::NONE,
        applications: Vec::new(),
        unchecked: Vec::new(),
        is_aborted: false,
        best_confirmation: None,
        catalogue: Vec::new(),
    };

    /// A violation of this invariant, as a clause of the verdict.
    pub fn effect(&self, id: &str) -> &'static str {
        self.guide(id).map_or("an invariant was violated", |guide| guide.effect)
    }

    /// The evidence for a violation of this invariant.
    pub fn evidence(&self, id: &str) -> Option<Evidence> {
        self.guide(id).map(|guide| guide.evidence)
    }

    fn guide(&self, id: &str) -> Option<&InvariantGuide> {
        self.catalogue.iter().find(|guide| guide.id == id)
    }
}

/// How a report words and explains any violation of one invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct InvariantGuide {
    /// The invariant's id.
    pub id: &'static str,
    /// A violation as a clause of the verdict.
    pub effect: &'static str,
    /// Where its explanation starts.
    pub evidence: Evidence,
}

/// The events from which the explanation of a finding starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Evidence {
    /// An event of these kinds at the time of the finding, which is the violation itself.
    Moment(&'static [EventKind]),
    /// At each node, the last event of each group; at any node if the finding names none. They need not be the cause.
    Last(&'static [&'static [EventKind]]),
    /// The same, and also at the nodes' masters.
    LastOfShard(&'static [&'static [EventKind]]),
    /// The same as `Last`, but without a known cause, a change of keys counts only in the finding's slot.
    LastInSlot(&'static [&'static [EventKind]]),
    /// The reasons why no replica of a failed master took over.
    NoSuccessor,
}

impl Evidence {
    /// The history of slots in the nodes' views: owners, migrating and importing marks, and restarted nodes.
    pub const OF_SLOTS: Evidence = Evidence::Last(&[
        &[EventKind::SlotsMoved, EventKind::Promoted],
        &[EventKind::SlotOpened, EventKind::SlotClosed],
        &[EventKind::Crashed, EventKind::PoweredOff, EventKind::Exited, EventKind::Started],
    ]);
}
