//! What is known about findings beside their sentences. Code reads these facts; only people read [`Finding::text`].

use rcsim_protocol::Slot;

use crate::{EventKind, Finding, Judgement, Place, Summary, Unjudged};

/// The facts of one finding, for which the released [`Finding`] has no fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FindingFacts {
    /// The id, the time in ns and the nodes of the finding.
    pub finding: (String, u64, Vec<Place>),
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

impl FindingFacts {
    /// The facts of a finding that has only a case.
    pub fn new(finding: &Finding, case: String) -> FindingFacts {
        let finding = (finding.id.clone(), finding.at_ns, finding.places.clone());
        FindingFacts {
            finding,
            case,
            effect: None,
            slot: None,
            key: None,
            entry: None,
            crash: None,
            shortfall: None,
        }
    }

    /// The facts of one of a run's findings; `None` for one that the judge did not make.
    pub fn of<'a>(run: &'a Summary, finding: &Finding) -> Option<&'a FindingFacts> {
        // Findings with the same id, time and nodes have the same order in both lists.
        let own = (finding.at_ns, &finding.id, &finding.places);
        let twins = || run.findings.iter().filter(|it| (it.at_ns, &it.id, &it.places) == own);
        let rank =
            twins().position(|it| std::ptr::eq(it, finding)).or_else(|| twins().position(|it| it == finding));
        let all = JudgedFacts::of(run).findings.iter();
        all.filter(|FindingFacts { finding: (id, at_ns, places), .. }| (*at_ns, id, places) == own)
            .nth(rank.unwrap_or(0))
    }
}

/// What the judge tells the reports beyond the released fields of [`Judgement`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct JudgedFacts {
    /// The facts of each finding.
    pub findings: Vec<FindingFacts>,
    /// For each invariant: its id, a violation as a clause of the verdict, and its evidence.
    pub invariants: Vec<(&'static str, &'static str, Evidence)>,
    /// The expectations that were not checked, with the reasons.
    pub unchecked: Vec<Unjudged>,
    /// Whether a limit or the user stopped the run before its end.
    pub is_aborted: bool,
}

impl JudgedFacts {
    pub(crate) const NONE: JudgedFacts = JudgedFacts {
        findings: Vec::new(),
        invariants: Vec::new(),
        unchecked: Vec::new(),
        is_aborted: false,
    };

    /// Those of a run.
    pub fn of(run: &Summary) -> &JudgedFacts {
        &run.judgement().facts
    }

    /// Stores them in a judgement.
    pub fn attach_to(self, judgement: Judgement) -> Judgement {
        Judgement { facts: self, ..judgement }
    }

    /// A violation of this invariant, as a clause of the verdict.
    pub fn effect(&self, id: &str) -> &'static str {
        self.invariants.iter().find(|it| it.0 == id).map_or("an invariant was violated", |it| it.1)
    }

    /// The evidence for a violation of this invariant.
    pub fn evidence(&self, id: &str) -> Option<Evidence> {
        self.invariants.iter().find(|it| it.0 == id).map(|it| it.2)
    }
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
