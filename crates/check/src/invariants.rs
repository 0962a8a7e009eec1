//! The list of all invariants.

use std::sync::LazyLock;

use crate::invariant::settled::WhenSettled;
use crate::invariant::{Described, Invariant, InvariantInfo};
use crate::{ledger, liveness, recovery, safety};

/// Ties each description to its checker.
macro_rules! checkers {
    ($($description:path => $checker:ty,)+) => {
        $(impl Described for $checker {
            fn description(&self) -> &'static InvariantInfo {
                &$description
            }
        })+

        /// A new checker for each invariant.
        pub(crate) fn checkers() -> Vec<Box<dyn Invariant>> {
            vec![$(Box::<$checker>::default()),+]
        }
    };
}

// Safety first, by number. S10 has no checker: the runner asks its ledger for the losses.
checkers! {
    safety::one_vote::DESCRIPTION => safety::one_vote::OneVote,
    safety::durable_vote::DESCRIPTION => safety::durable_vote::DurableVote,
    safety::elected_epoch::DESCRIPTION => safety::elected_epoch::ElectedEpoch,
    safety::majority::DESCRIPTION => safety::majority::Majority,
    safety::epochs::DESCRIPTION => safety::epochs::Epochs,
    safety::legal_vote::DESCRIPTION => safety::legal_vote::LegalVote,
    safety::coherence::DESCRIPTION => safety::coherence::Coherence,
    safety::downgrade::DESCRIPTION => safety::downgrade::Downgrade,
    safety::double_service::DESCRIPTION => safety::double_service::DoubleService,
    safety::sane_successor::DESCRIPTION => safety::sane_successor::SaneSuccessor,
    safety::key_placement::DESCRIPTION => WhenSettled<safety::key_placement::KeyPlacement>,
    safety::deletes::DESCRIPTION => safety::deletes::Deletes,
    safety::equal_data::DESCRIPTION => safety::equal_data::EqualData,
    safety::restartability::DESCRIPTION => safety::restartability::Restartability,
    safety::closure::DESCRIPTION => safety::closure::Closure,
    recovery::DESCRIPTION => recovery::Recovery,
    safety::cycles::DESCRIPTION => safety::cycles::Cycles,
    safety::founded_fail::DESCRIPTION => safety::founded_fail::FoundedFail,
    safety::manual_gate::DESCRIPTION => safety::manual_gate::ManualGate,
    safety::no_crash::DESCRIPTION => safety::no_crash::NoCrash,
    safety::service_gate::DESCRIPTION => safety::service_gate::ServiceGate,
    safety::replica_migration::DESCRIPTION => safety::replica_migration::ReplicaMigration,
    safety::election_order::DESCRIPTION => safety::election_order::ElectionOrder,
    safety::founded_pfail::DESCRIPTION => safety::founded_pfail::FoundedPfail,
    safety::saved_changes::DESCRIPTION => safety::saved_changes::SavedChanges,
    safety::successor_epoch::DESCRIPTION => safety::successor_epoch::SuccessorEpoch,
    safety::sound_stream::DESCRIPTION => safety::sound_stream::SoundStream,
    safety::wait_count::DESCRIPTION => safety::wait_count::WaitCount,
    liveness::convergence::DESCRIPTION => WhenSettled<liveness::convergence::Convergence>,
    liveness::state_ok::DESCRIPTION => WhenSettled<liveness::state_ok::StateOk>,
    liveness::detection::DESCRIPTION => liveness::detection::Detection,
    liveness::failover::DESCRIPTION => liveness::failover::FailoverInTime,
    liveness::unfail::DESCRIPTION => liveness::unfail::Unfail,
    liveness::roles::DESCRIPTION => WhenSettled<liveness::roles::Roles>,
    liveness::manual_failover::DESCRIPTION => liveness::manual_failover::ManualFailoverEnds,
    liveness::adoption::DESCRIPTION => WhenSettled<liveness::adoption::Adoption>,
    liveness::distinct_epochs::DESCRIPTION => liveness::distinct_epochs::DistinctEpochs,
    liveness::membership::DESCRIPTION => liveness::membership::Membership,
    liveness::orphan_slots::DESCRIPTION => WhenSettled<liveness::orphan_slots::OrphanSlots>,
    liveness::client_routing::DESCRIPTION => WhenSettled<liveness::client_routing::ClientRouting>,
    liveness::catch_up::DESCRIPTION => liveness::catch_up::CatchUp,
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
