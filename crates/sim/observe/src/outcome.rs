//! The result of an expectation, with its evidence, and the reasons why a run without a failure may still not pass.

use std::num::NonZeroU64;

use crate::assumption::AssumedValue;
use crate::harm::RunHarm;
use crate::record::Place;

/// What a run says about an expectation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpectationOutcome {
    /// It held for all that was examined.
    Met(Examined),
    /// It did not hold.
    Missed(Examined),
    /// Its subject is not in the run. For example, it limits lost writes, and no write was acknowledged.
    NothingToCheck,
    /// The run ended too early to decide it, or does not show the necessary facts.
    CutShort,
}

impl ExpectationOutcome {
    /// Whether it was met; `None` if it was neither met nor missed.
    pub const fn held(self) -> Option<bool> {
        match self {
            ExpectationOutcome::Met(_) => Some(true),
            ExpectationOutcome::Missed(_) => Some(false),
            ExpectationOutcome::NothingToCheck | ExpectationOutcome::CutShort => None,
        }
    }

    /// The evidence, if it was met or missed.
    pub const fn examined(self) -> Option<Examined> {
        match self {
            ExpectationOutcome::Met(examined) | ExpectationOutcome::Missed(examined) => Some(examined),
            ExpectationOutcome::NothingToCheck | ExpectationOutcome::CutShort => None,
        }
    }

    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            ExpectationOutcome::Met(_) => "met",
            ExpectationOutcome::Missed(_) => "missed",
            ExpectationOutcome::NothingToCheck => "nothing-to-check",
            ExpectationOutcome::CutShort => "cut-short",
        }
    }
}

/// The things on which a result rests. There is at least one, so an empty test can neither pass nor fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Examined {
    /// How many there were.
    pub count: NonZeroU64,
    /// What they were.
    pub subject: Subject,
}

impl Examined {
    /// `None` if `count` is 0.
    pub fn of(count: u64, subject: Subject) -> Option<Examined> {
        Some(Examined { count: NonZeroU64::new(count)?, subject })
    }

    /// A single one.
    pub const fn one(subject: Subject) -> Examined {
        Examined { count: NonZeroU64::MIN, subject }
    }
}

/// What an expectation or an invariant examines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Subject {
    /// Acknowledged writes whose loss would be noticed.
    Writes,
    /// Answered reads that could have been stale.
    Reads,
    /// The requests that were due.
    Requests,
    /// Keys whose history was checked.
    Keys,
    /// Nodes whose events or views count.
    Nodes,
    /// Running replicas.
    Replicas,
    /// The slots of a cluster that has been formed.
    Slots,
    /// Replies to commands.
    Replies,
    /// The events to which an invariant applies, such as votes.
    Events,
    /// Runs of a program.
    Programs,
}

impl Subject {
    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            Subject::Writes => "writes",
            Subject::Reads => "reads",
            Subject::Requests => "requests",
            Subject::Keys => "keys",
            Subject::Nodes => "nodes",
            Subject::Replicas => "replicas",
            Subject::Slots => "slots",
            Subject::Replies => "replies",
            Subject::Events => "events",
            Subject::Programs => "programs",
        }
    }
}

/// A reason why a run is inconclusive, unless it has failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Doubt {
    /// A timeline entry had to have an effect, and had none. Its ledger has the details.
    IdleEntry,
    /// The `check` entry or the step of a rollout with this id was never reached.
    UnreachedEntry(String),
    /// No random fault had an effect.
    IdleNemesis {
        /// Whether any of them has begun.
        has_begun: bool,
    },
    /// A random fault took a master of a healthy cluster away for longer than a failover takes, and no replica tried to
    /// replace it.
    NoFailover {
        /// The master.
        master: Place,
        /// How long its slots were down, in ns.
        down_ns: u64,
    },
    /// The entry with this id changes the version of a node, and nobody has said which version the cluster begins with.
    UnknownOldVersion(String),
    /// Nodes of other series meet this release, whose RDB version rcsim does not know.
    UnknownFormat(rcsim_protocol::Version),
    /// No cluster was formed, or a program that had to form one is stuck.
    NoCluster,
    /// The faults have missed the user's programs.
    UntestedPrograms,
    /// An expectation had nothing to check, or was cut short.
    OpenExpectation,
    /// The run has a harm that the scenario neither expects nor accepts.
    Harm(RunHarm),
    /// The run fails with another plausible value for something that the scenario does not give.
    Assumption(AssumedValue),
}

/// An outage that has not ended by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LastingOutage {
    /// Its start, in ns.
    pub from_ns: u64,
    /// The end of the run, or of the outage after the final heal, in ns.
    pub until_ns: u64,
    /// Whether reads are served, and only writes are not.
    pub is_of_writes: bool,
    /// Whether it ended after rcsim had ended a fault that the scenario never ends.
    pub is_healed: bool,
}
