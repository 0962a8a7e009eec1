//! What the cases of a test have covered.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rcsim_observe::reason::{BindCause, PromotionCause, VoteDenied};
use rcsim_observe::{Event, FaultLedger, Record, Summary, Verdict};
use rcsim_protocol::phrases::counted;
use rcsim_report::never_tried;
use rcsim_scenario::ActionKind;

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
    /// The cases that ended with slots down or had a crash, and passed because they accept that.
    harmed_cases: usize,
    /// The cases that may rest on an assumed value, and were not repeated with another.
    untested_cases: usize,
    /// Whether a case has had a fault, and whether one has had an effect.
    has_faults: bool,
    has_effective_faults: bool,
    /// The number of cases with a violation that a known weakness excuses, by invariant and weakness.
    excused: BTreeMap<(String, &'static str), usize>,
    /// The texts of the expectations that had nothing to check in some case, each with the reason.
    empty_expectations: BTreeMap<String, String>,
    /// The texts of the expectations that were met in some case.
    met_expectations: BTreeSet<String>,
    /// The names of the events that some case has had, and the kinds of the faults with an effect.
    events: BTreeSet<&'static str>,
    actions: BTreeSet<ActionKind>,
}

/// The cases of a test had none of what it needs, so its pass would prove nothing.
#[derive(Clone, thiserror::Error)]
#[error("not judged: the test needs {}, but no case had one; {coverage}", .missing.words())]
pub struct CoverageError {
    missing: Covered,
    coverage: Box<Coverage>,
}

impl Coverage {
    /// Counts a case by the summary of its run, which must have its events, as that of [`hold`](super::hold) does.
    pub fn add(&mut self, summary: &Summary) {
        self.join(Coverage::of(summary));
    }

    /// The coverage of one case.
    pub(super) fn of(summary: &Summary) -> Coverage {
        let has_crash = summary.findings.iter().any(|finding| finding.facts.crash.is_some());
        let excused = summary.findings.iter().filter_map(|it| Some(((it.id.clone(), it.known_as?), 1)));
        let mut coverage = Coverage {
            cases: 1,
            counts: Covered::ALL.map(|what| (what, usize::from(what.is_in(summary)))).into(),
            harmed_cases: usize::from(has_crash || summary.impact.is_still_without_writes()),
            untested_cases: usize::from(summary.impact.assumptions.iter().any(|it| it.is_untested())),
            has_faults: !summary.faults.is_empty(),
            has_effective_faults: summary.faults.iter().any(FaultLedger::fired),
            excused: excused.collect(),
            events: summary.coverage.keys().copied().collect(),
            actions: summary.faults.iter().filter(|it| it.fired()).filter_map(|it| it.kind).collect(),
            ..Coverage::default()
        };
        for result in &summary.expectations {
            if result.held().is_some() {
                coverage.met_expectations.insert(result.text.clone());
            } else if summary.verdict != Verdict::Passed {
                coverage.empty_expectations.insert(result.text.clone(), result.seen.clone());
            }
        }
        coverage
    }

    pub(super) fn join(&mut self, other: Coverage) {
        self.cases += other.cases;
        self.harmed_cases += other.harmed_cases;
        self.untested_cases += other.untested_cases;
        self.has_faults |= other.has_faults;
        self.has_effective_faults |= other.has_effective_faults;
        for (what, count) in other.counts {
            *self.counts.entry(what).or_default() += count;
        }
        for (violation, count) in other.excused {
            *self.excused.entry(violation).or_default() += count;
        }
        self.empty_expectations.extend(other.empty_expectations);
        self.met_expectations.extend(other.met_expectations);
        self.events.extend(other.events);
        self.actions.extend(other.actions);
    }

    /// Why all cases together have tested nothing; `None` if they have. A single case may lack what they need.
    pub(super) fn why_untested(&self) -> Option<String> {
        if self.has_faults && !self.has_effective_faults {
            return Some("not judged: no fault of any case has had an effect".to_owned());
        }
        self.untested_expectation()
    }

    /// The same for the expectations alone.
    pub(super) fn untested_expectation(&self) -> Option<String> {
        let (text, why) =
            self.empty_expectations.iter().find(|(text, _)| !self.met_expectations.contains(*text))?;
        Some(format!("not judged: no case has tested that {text}: {why}"))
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
            return Err(CoverageError { missing: what, coverage: Box::new(self.clone()) });
        }
        Ok(())
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = Covered::ALL.map(|what| format!("{} in {}", what.words(), self.count(what)));
        write!(formatter, "of {}, there was {}", counted(self.cases, "case"), counts.join(", "))?;
        if self.harmed_cases > 0 {
            write!(formatter, "; {} ended in an outage or had a crash", counted(self.harmed_cases, "case"))?;
        }
        if self.untested_cases > 0 {
            write!(formatter, "; assumptions were not tested in {}", counted(self.untested_cases, "case"))?;
        }
        let excused = self.excused.iter().map(|((invariant, weakness), count)| {
            format!("{invariant} by W-{weakness} in {}", counted(*count, "case"))
        });
        if !self.excused.is_empty() {
            write!(formatter, "; excused violations: {}", Vec::from_iter(excused).join(", "))?;
        }
        let untried = never_tried::subjects(&|it| self.events.contains(it), &|it| self.actions.contains(&it));
        if !untried.is_empty() {
            write!(formatter, "; never tried: {}", never_tried::in_one_line(&untried))?;
        }
        Ok(())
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
