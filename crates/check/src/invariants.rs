//! The list of all invariants.

use std::sync::LazyLock;

use crate::catalogue::InvariantInfo;
use crate::invariant::Invariant;
use crate::liveness::settled::WhenSettled;
use crate::{ledger, liveness, recovery, safety};

/// A new checker for each invariant, safety first, by number. S10 has none: the runner asks its [`ledger`] for the losses.
pub(crate) fn checkers() -> Vec<Box<dyn Invariant>> {
    vec![
        Box::<safety::one_vote::OneVote>::default(),
        Box::<safety::durable_vote::DurableVote>::default(),
        Box::<safety::elected_epoch::ElectedEpoch>::default(),
        Box::<safety::majority::Majority>::default(),
        Box::<safety::epochs::Epochs>::default(),
        Box::<safety::legal_vote::LegalVote>::default(),
        Box::<safety::coherence::Coherence>::default(),
        Box::<safety::downgrade::Downgrade>::default(),
        Box::<safety::double_service::DoubleService>::default(),
        Box::<safety::sane_successor::SaneSuccessor>::default(),
        Box::<WhenSettled<safety::key_placement::KeyPlacement>>::default(),
        Box::<safety::deletes::Deletes>::default(),
        Box::<safety::equal_data::EqualData>::default(),
        Box::<safety::restartability::Restartability>::default(),
        Box::<safety::closure::Closure>::default(),
        Box::<recovery::Recovery>::default(),
        Box::<safety::cycles::Cycles>::default(),
        Box::<safety::founded_fail::FoundedFail>::default(),
        Box::<safety::manual_gate::ManualGate>::default(),
        Box::<safety::no_crash::NoCrash>::default(),
        Box::<safety::service_gate::ServiceGate>::default(),
        Box::<safety::replica_migration::ReplicaMigration>::default(),
        Box::<safety::election_order::ElectionOrder>::default(),
        Box::new(safety::founded_pfail::FoundedPfail),
        Box::<safety::saved_changes::SavedChanges>::default(),
        Box::<safety::successor_epoch::SuccessorEpoch>::default(),
        Box::new(safety::sound_stream::SoundStream),
        Box::new(safety::wait_count::WaitCount),
        Box::<WhenSettled<liveness::convergence::Convergence>>::default(),
        Box::<WhenSettled<liveness::state_ok::StateOk>>::default(),
        Box::<liveness::detection::Detection>::default(),
        Box::<liveness::failover::FailoverInTime>::default(),
        Box::<liveness::unfail::Unfail>::default(),
        Box::<WhenSettled<liveness::roles::Roles>>::default(),
        Box::<liveness::manual_failover::ManualFailoverEnds>::default(),
        Box::<WhenSettled<liveness::adoption::Adoption>>::default(),
        Box::<liveness::distinct_epochs::DistinctEpochs>::default(),
        Box::<liveness::membership::Membership>::default(),
        Box::<WhenSettled<liveness::orphan_slots::OrphanSlots>>::default(),
        Box::<WhenSettled<liveness::client_routing::ClientRouting>>::default(),
        Box::<liveness::catch_up::CatchUp>::default(),
    ]
}

/// All invariants, safety first, by number.
pub fn invariants() -> &'static [InvariantInfo] {
    static ALL: LazyLock<Vec<InvariantInfo>> = LazyLock::new(|| {
        let mut all: Vec<InvariantInfo> = checkers().iter().map(|checker| *checker.description()).collect();
        // After S1 to S9.
        all.insert(9, ledger::DESCRIPTION);
        all
    });
    &ALL
}

/// The invariant with this id, ignoring case.
pub fn describe(id: &str) -> Option<&'static InvariantInfo> {
    invariants().iter().find(|description| description.id.eq_ignore_ascii_case(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_count_up_and_every_invariant_cites_a_rule() {
        let ids: Vec<&str> = invariants().iter().map(|invariant| invariant.id).collect();
        let numbered = |kind| {
            (1..=ids.iter().filter(|id| id.starts_with(kind)).count()).map(move |n| format!("{kind}{n}"))
        };
        assert_eq!(ids, numbered('S').chain(numbered('L')).collect::<Vec<_>>());
        assert!(invariants().iter().all(|invariant| !invariant.rules.is_empty()));
        assert_eq!(describe("s19").map(|found| found.name), Some("founded FAIL"));
    }
}
