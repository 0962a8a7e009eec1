//! What the cases of a test have covered.

use std::collections::BTreeMap;
use std::fmt;

use rcsim_observe::reason::{BindCause, PromotionCause, VoteDenied};
use rcsim_observe::{Event, Record, Summary};
use rcsim_protocol::phrases::counted;

/// Something that can happen in a case, and that a test may depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Covered {
    /// A replica replaced its master, through an election or a `CLUSTER FAILOVER`.
    Failover,
    /// Two candidates asked in the same epoch, or a voter denied its vote because of an earlier one.
    ContestedElection,
    /// An acknowledged write was lost.
    LostWrite,
    /// An operator moved a slot to another master.
    SlotMove,
}

/// Counts the cases in which something has happened. Its text is a line for the output of a test.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    cases: usize,
    counts: BTreeMap<Covered, usize>,
    /// The cases that ended with slots down or had a crash, and passed because they are generated.
    harmed_cases: usize,
}

/// The cases of a test had none of what it needs, so its pass would prove nothing.
#[derive(Clone, thiserror::Error)]
#[error("not judged: the test needs {}, but no case had one; {coverage}", .missing.words())]
pub struct CoverageError {
    missing: Covered,
    coverage: Coverage,
}

impl Coverage {
    /// Counts a case by the summary of its run, which must have its events, as that of [`hold`](super::hold) does.
    pub fn add(&mut self, summary: &Summary) {
        self.cases += 1;
        let has_crash = summary.findings.iter().any(|finding| finding.facts.crash.is_some());
        self.harmed_cases += usize::from(has_crash || summary.impact.is_still_without_writes());
        for what in Covered::ALL {
            *self.counts.entry(what).or_default() += usize::from(what.is_in(summary));
        }
    }

    /// The number of cases.
    pub fn cases(&self) -> usize {
        self.cases
    }

    /// The number of cases in which this has happened.
    pub fn count(&self, what: Covered) -> usize {
        self.counts.get(&what).copied().unwrap_or(0)
    }

    /// Checks that this has happened in at least one case.
    ///
    /// # Errors
    /// [`CoverageError`]
    pub fn require(&self, what: Covered) -> Result<(), CoverageError> {
        if self.count(what) == 0 {
            return Err(CoverageError { missing: what, coverage: self.clone() });
        }
        Ok(())
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = Covered::ALL.map(|what| format!("{} in {}", what.words(), self.count(what)));
        write!(formatter, "of {}, there was {}", counted(self.cases, "case"), counts.join(", "))?;
        match self.harmed_cases {
            0 => Ok(()),
            count => write!(formatter, "; {} ended in an outage or had a crash", counted(count, "case")),
        }
    }
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for CoverageError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl Covered {
    const ALL: [Covered; 4] =
        [Covered::Failover, Covered::ContestedElection, Covered::LostWrite, Covered::SlotMove];

    const fn words(self) -> &'static str {
        match self {
            Covered::Failover => "a failover",
            Covered::ContestedElection => "a contested election",
            Covered::LostWrite => "a lost write",
            Covered::SlotMove => "a slot move",
        }
    }

    fn is_in(self, summary: &Summary) -> bool {
        let mut events = summary.records.iter().map(|record| &record.event);
        match self {
            Covered::Failover => events.any(is_failover),
            Covered::ContestedElection => events.any(is_lost_to_rival) || shares_an_epoch(&summary.records),
            Covered::LostWrite => !summary.losses.is_empty(),
            Covered::SlotMove => events.any(is_slot_move),
        }
    }
}

fn is_failover(event: &Event) -> bool {
    use PromotionCause::{Election, ManualFailover, Takeover};
    matches!(event, Event::Promoted { cause: Election | ManualFailover | Takeover, .. })
}

fn is_lost_to_rival(event: &Event) -> bool {
    matches!(
        event,
        Event::VoteDenied { why: VoteDenied::AlreadyVoted { .. } | VoteDenied::TooSoon { .. }, .. }
    )
}

fn shares_an_epoch(records: &[Record]) -> bool {
    let mut candidates = BTreeMap::new();
    records.iter().any(|record| match record.event {
        Event::ElectionStarted { epoch, .. } => {
            *candidates.entry(epoch).or_insert(record.place) != record.place
        }
        _ => false,
    })
}

fn is_slot_move(event: &Event) -> bool {
    match event {
        Event::SlotsMoved { from: Some(from), to: Some(to), cause, .. } => {
            from != to && matches!(cause, BindCause::Command | BindCause::Migration)
        }
        _ => false,
    }
}
