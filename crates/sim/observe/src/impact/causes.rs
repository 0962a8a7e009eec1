//! The harms of a run, and what experiments have shown about the cause of each.

use std::ops::RangeInclusive;

use rcsim_protocol::{Rule, SlotSet};

use crate::loss::LossCause;
use crate::record::{Place, Record};

/// One harm of a run, with the result of the search for its cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestedHarm {
    /// What happened.
    pub kind: HarmKind,
    /// When, in ns. No entry that began later is part of its cause.
    pub at_ns: u64,
    /// How far the search came.
    pub outcome: SearchOutcome,
    /// The cause, or what the search has narrowed it down to, in order of time. The entries that every experiment had to keep
    /// are among them.
    pub factors: Vec<Factor>,
    /// Other factors that are enough for the harm with the run's own seed. It is empty if there are none, or if the budget
    /// ended before they were found.
    pub second_way: Vec<Factor>,
    /// The commands of controllers without which the run does not have it, in order of time.
    pub commands: Vec<NeededCommand>,
    /// The replicas that the experiments made masters beforehand, because they had become masters in the run.
    pub masters: Vec<Place>,
    /// A seed with which these factors alone have the harm.
    pub seed: u64,
    /// The records of the run that the experiment with that seed has too.
    pub story: Vec<Record>,
    /// Recorded facts about the way in which it happened, as clauses. They name no timeline entry.
    pub how: Vec<String>,
}

impl TestedHarm {
    /// Whether its factors are its cause.
    pub const fn has_cause(&self) -> bool {
        matches!(self.outcome, SearchOutcome::Cause { .. })
    }

    /// Whether it is a result that should have come, and that a run without faults and actions lacks too.
    pub fn is_missing_result(&self) -> bool {
        self.outcome == SearchOutcome::NeverMet
            || self.factors.iter().any(|it| matches!(it, Factor::Premise(_)))
    }

    /// The executions of timeline entries among its factors.
    pub fn executions(&self) -> impl Iterator<Item = Executed> {
        self.factors.iter().flat_map(Factor::executions).copied()
    }
}

/// The kinds of harm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HarmKind {
    /// Acknowledged writes that one node was found to lack at one moment.
    LostWrites {
        /// Their number.
        count: u64,
        /// That node.
        owner: Place,
        /// The class of most of them.
        class: LossCause,
        /// When they were acknowledged, in ns.
        acknowledged_ns: RangeInclusive<u64>,
    },
    /// Keys of the data set that a master lacked.
    LostKeys {
        /// Their number.
        count: u64,
        /// That master.
        owner: Place,
    },
    /// Slots that were down.
    Outage {
        /// The slots.
        slots: SlotSet,
        /// The master that had them.
        master: Option<Place>,
        /// Since when, in ns.
        from_ns: u64,
    },
    /// An event that the scenario forbids.
    Event(Record),
    /// The finding with this id.
    Finding(String),
    /// Any other harm, as a noun phrase.
    Other(String),
}

/// One execution of a timeline entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Executed {
    /// The index of the entry in [`Summary::faults`](crate::Summary::faults).
    pub fault: usize,
    /// The index among its executions.
    pub round: usize,
}

/// Interventions of one kind that a controller has made in a row, and that a harm needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NeededCommand {
    /// The index of the controller's entry in [`Summary::faults`](crate::Summary::faults).
    pub fault: usize,
    /// Their indexes among its interventions.
    pub interventions: Vec<usize>,
    /// Of the other seeds that have the harm, how many were run without them, and how many of those still have it.
    pub odds_without: Odds,
}

/// A part of a cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Factor {
    /// A safeguard that the scenario switches off.
    Safeguard(Rule),
    /// A fault with its restart, or an action with its repetitions.
    Entry(Vec<Executed>),
    /// An action that would have prevented the harm, if a fault had not defeated it.
    Defeated(Vec<Executed>),
    /// An entry that calls for the expected result, as a crash calls for a failover.
    Premise(Vec<Executed>),
    /// An entry without which the harm comes too, but the other entries then meet their nodes in other roles.
    RoleChange(Vec<Executed>),
}

impl Factor {
    /// Its executions, in order of time; none for a safeguard.
    pub fn executions(&self) -> &[Executed] {
        match self {
            Factor::Safeguard(_) => &[],
            Factor::Entry(executions)
            | Factor::Defeated(executions)
            | Factor::Premise(executions)
            | Factor::RoleChange(executions) => executions,
        }
    }

    /// Whether the experiments have shown that the harm needs it.
    pub const fn is_needed(&self) -> bool {
        matches!(self, Factor::Safeguard(_) | Factor::Entry(_))
    }
}

/// How often the factors alone have the harm with other seeds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Odds {
    /// The seeds that were tried, which follow that of the run.
    pub seeds: u64,
    /// Those that have the harm.
    pub hits: u64,
}

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchOutcome {
    /// The factors are enough for the harm, and each of them is needed.
    Cause {
        /// With all of them.
        odds: Odds,
        /// The most of the same seeds that have the harm without one of them.
        hits_without: u64,
    },
    /// The harm needs no missing safeguard, and no entry apart from those that every experiment had to keep.
    NoFactor(Odds),
    /// An expected result comes neither without the entries, nor with any choice of them that was tried.
    NeverMet,
    /// The factors are enough, but too few seeds have the harm to tell which of them are needed.
    Rare(Odds),
    /// The budget ended. If there are factors, they are enough.
    OutOfBudget,
    /// The entries that began before the harm did not bring it about again.
    NotRepeated,
    /// No experiment was made.
    NotTried,
}
