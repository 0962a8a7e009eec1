//! The events and facts that cannot be observed on a server binary.
//!
//! The model reports every decision. A binary is only watched from outside, so its [`NodeView`](crate::NodeView) lists
//! the events that never come and the methods whose answers are placeholders. Invariants and expectations that need one
//! of them are reported as not judged.

use std::fmt;

use crate::event::EventKind;

/// A part of a node's state, with the methods of [`NodeView`](crate::NodeView) that return it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Fact {
    /// `table`, `peer`, `owner`, `config_epoch`, `cluster_size`, `migrating` and `importing`.
    NodeTable,
    /// `current_epoch` and `last_vote_epoch`.
    Epochs,
    /// `state_ok`.
    ClusterState,
    /// `accepts_write`.
    WriteAcceptance,
    /// `offset`, `announced_offset`, `replication_up`, `is_in_full_sync` and `is_loading`.
    Replication,
    /// `data` and `slot_digests`.
    DataDigest,
    /// `slots_with_keys`, `key_count`, and the world's `stored_value`.
    Keys,
    /// The world's `stored_data`.
    DataOnDisk,
    /// `reporters`.
    FailureReports,
    /// `candidacy`.
    Candidacy,
    /// `ban_end_s`.
    Bans,
    /// The results of the checks before a command, from which the time down is measured.
    Refusals,
}

impl Fact {
    /// The fact as a noun for users.
    pub const fn noun(self) -> &'static str {
        match self {
            Fact::NodeTable => "the node table",
            Fact::Epochs => "currentEpoch and lastVoteEpoch",
            Fact::ClusterState => "the cluster state",
            Fact::WriteAcceptance => "whether writes are accepted",
            Fact::Replication => "the replication state",
            Fact::DataDigest => "the digest of the data set",
            Fact::Keys => "the keys in memory",
            Fact::DataOnDisk => "the keys on the disk",
            Fact::FailureReports => "the failure reports",
            Fact::Candidacy => "the state of an election",
            Fact::Refusals => "whether requests are refused",
            Fact::Bans => "the bans of forgotten nodes",
        }
    }
}

/// Something that a checker may need to see of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Observable {
    /// Every event of this kind.
    Event(EventKind),
    /// The true reason of every event of this kind; see [`Event::reason`](crate::Event::reason).
    Reason(EventKind),
    /// A part of the node's state.
    Fact(Fact),
}

impl fmt::Display for Observable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Observable::Event(kind) => write!(f, "the event {}", kind.name()),
            Observable::Reason(kind) => write!(f, "the reason of the event {}", kind.name()),
            Observable::Fact(fact) => f.write_str(fact.noun()),
        }
    }
}

/// Something that cannot be seen of a node, or not always.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct BlindSpot {
    /// The hidden event or fact. Some events of a hidden kind may still be recorded, and those are true.
    pub hidden: Observable,
    /// The cause, as a clause for users: `the server neither logs nor sends it`.
    pub cause: &'static str,
}

impl BlindSpot {
    /// Events of this kind may be missing.
    pub const fn event(kind: EventKind, cause: &'static str) -> BlindSpot {
        BlindSpot { hidden: Observable::Event(kind), cause }
    }

    /// Events of this kind are recorded, but their reason is a guess.
    pub const fn reason(kind: EventKind, cause: &'static str) -> BlindSpot {
        BlindSpot { hidden: Observable::Reason(kind), cause }
    }

    /// The methods for this fact return placeholders.
    pub const fn fact(fact: Fact, cause: &'static str) -> BlindSpot {
        BlindSpot { hidden: Observable::Fact(fact), cause }
    }

    /// Whether it hides `needed`. A hidden event also hides its reason.
    pub fn hides(&self, needed: Observable) -> bool {
        match (self.hidden, needed) {
            (Observable::Event(hidden), Observable::Reason(kind)) => hidden == kind,
            (hidden, needed) => hidden == needed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_event_hides_its_reason_but_not_the_reverse() {
        let kind = EventKind::LinkDown;
        assert!(BlindSpot::event(kind, "").hides(Observable::Reason(kind)));
        assert!(!BlindSpot::reason(kind, "").hides(Observable::Event(kind)));
        assert!(!BlindSpot::event(kind, "").hides(Observable::Reason(EventKind::Exited)));
    }
}
