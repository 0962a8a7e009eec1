//! The list of all invariants: id, statement, the rules behind it, and the cost of checking it.

use rcsim_observe::{EventKind, FindingKind, Observable};

use crate::{ledger, liveness, recovery, safety};

/// How the cost of checking an invariant grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cost {
    /// Constant per relevant event.
    PerEvent,
    /// Grows with the number of nodes, but only at rare events: elections, deaths, changes of slot owners.
    PerChange,
    /// Grows with the square of the number of nodes, once per quiet period.
    PerQuietTime,
}

impl Cost {
    /// The description for users.
    pub const fn sentence(self) -> &'static str {
        match self {
            Cost::PerEvent => "the number of events",
            Cost::PerChange => {
                "the number of nodes, at each election, node failure and change of a slot owner"
            }
            Cost::PerQuietTime => "the square of the number of nodes, once in each period without faults",
        }
    }
}

/// The description of an invariant, and the events that its checker needs.
#[derive(Debug, PartialEq, Eq)]
pub struct InvariantInfo {
    /// Its id, `S1` … `L13`.
    pub id: &'static str,
    /// Its name.
    pub name: &'static str,
    /// Safety or liveness.
    pub kind: FindingKind,
    /// The statement that must hold.
    pub sentence: &'static str,
    /// The rules of the protocol that ensure it.
    pub rules: &'static [&'static str],
    /// The known weaknesses of real servers that can explain a violation.
    pub weaknesses: &'static [&'static str],
    /// The cost of checking it.
    pub cost: Cost,
    /// The events and facts without which its checker would miss violations or invent them. If a server binary does not
    /// show one of them, the invariant is not judged. The evidence for known weaknesses is not listed: without it, a
    /// finding counts.
    pub needs: &'static [Observable],
    /// The events that its checker receives.
    pub events: &'static [EventKind],
}

/// Invariants that one node keeps or breaks alone, or two nodes with the same data.
const ABOUT_SINGLE_NODES: [&str; 13] =
    ["S1", "S2", "S3", "S5", "S6", "S7", "S14", "S15", "S17", "S21", "S26", "S27", "S28"];

impl InvariantInfo {
    /// Whether it can only be judged if all members of the cluster are simulated.
    pub fn is_about_all_members(&self) -> bool {
        !ABOUT_SINGLE_NODES.contains(&self.id)
    }
}

static ALL: [InvariantInfo; 42] = [
    safety::one_vote::DESCRIPTION,
    safety::durable_vote::DESCRIPTION,
    safety::elected_epoch::DESCRIPTION,
    safety::majority::DESCRIPTION,
    safety::epochs::DESCRIPTION,
    safety::legal_vote::DESCRIPTION,
    safety::coherence::DESCRIPTION,
    safety::downgrade::DESCRIPTION,
    safety::double_service::DESCRIPTION,
    ledger::DESCRIPTION,
    safety::sane_successor::DESCRIPTION,
    safety::key_placement::DESCRIPTION,
    safety::deletes::DESCRIPTION,
    safety::equal_data::DESCRIPTION,
    safety::restartability::DESCRIPTION,
    safety::closure::DESCRIPTION,
    recovery::DESCRIPTION,
    safety::cycles::DESCRIPTION,
    safety::founded_fail::DESCRIPTION,
    safety::manual_gate::DESCRIPTION,
    safety::no_crash::DESCRIPTION,
    safety::service_gate::DESCRIPTION,
    safety::replica_migration::DESCRIPTION,
    safety::election_order::DESCRIPTION,
    safety::founded_pfail::DESCRIPTION,
    safety::saved_changes::DESCRIPTION,
    safety::successor_epoch::DESCRIPTION,
    safety::sound_stream::DESCRIPTION,
    safety::wait_count::DESCRIPTION,
    liveness::convergence::DESCRIPTION,
    liveness::state_ok::DESCRIPTION,
    liveness::detection::DESCRIPTION,
    liveness::failover::DESCRIPTION,
    liveness::unfail::DESCRIPTION,
    liveness::roles::DESCRIPTION,
    liveness::manual_failover::DESCRIPTION,
    liveness::adoption::DESCRIPTION,
    liveness::distinct_epochs::DESCRIPTION,
    liveness::membership::DESCRIPTION,
    liveness::orphan_slots::DESCRIPTION,
    liveness::client_routing::DESCRIPTION,
    liveness::catch_up::DESCRIPTION,
];

/// All invariants, safety first, by number.
pub fn invariants() -> &'static [InvariantInfo] {
    &ALL
}

/// The invariant with this id, ignoring case.
pub fn describe(id: &str) -> Option<&'static InvariantInfo> {
    ALL.iter().find(|description| description.id.eq_ignore_ascii_case(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_unique_and_every_invariant_listens_to_something() {
        for (index, description) in ALL.iter().enumerate() {
            assert!(!description.events.is_empty() && !description.rules.is_empty(), "{}", description.id);
            let same = ALL.iter().position(|other| other.id == description.id);
            assert_eq!(same, Some(index), "{} stands twice", description.id);
        }
        assert_eq!(describe("s19").map(|found| found.name), Some("founded FAIL"));
    }
}
