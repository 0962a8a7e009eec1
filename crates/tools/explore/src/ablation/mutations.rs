//! Thirty changes to the protocol that the checkers must detect, with the rules to switch off for each. Most of them
//! are real bugs of earlier versions.

use rcsim_protocol::Rule;

/// A change to the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mutation {
    /// Its id, such as `M05`.
    pub id: &'static str,
    /// A description of the change.
    pub what: &'static str,
    /// The rules that are switched off together.
    pub rules: &'static [Rule],
}

const fn mutation(id: &'static str, what: &'static str, rules: &'static [Rule]) -> Mutation {
    Mutation { id, what, rules }
}

/// All mutations.
pub const MUTATIONS: [Mutation; 30] = [
    mutation("M01", "the vote leaves before it is durable", &[Rule::VoteIsDurable]),
    mutation("M02", "the vote is not written to nodes.conf", &[Rule::VoteIsRemembered]),
    mutation(
        "M03",
        "half of the masters are a majority",
        &[Rule::MajorityElects, Rule::MajorityFails, Rule::MajorityServes],
    ),
    mutation("M04", "the size counts only masters that answer", &[Rule::SilentMastersCount]),
    mutation("M05", "votes are counted whatever their epoch", &[Rule::VotesAreOfThisElection]),
    mutation("M06", "the voter does not compare the epochs of slots", &[Rule::NoVoteForOldClaims]),
    mutation("M07", "the voter does not care whether the master is up", &[Rule::MasterHasFailed]),
    mutation(
        "M08",
        "masters without slots and replicas vote",
        &[Rule::VotersHaveSlots, Rule::VotesComeFromVoters],
    ),
    mutation("M09", "the rank is the wrong way round", &[Rule::GreaterOffsetFirst]),
    mutation("M10", "data of any age may stand", &[Rule::DataAge]),
    mutation("M11", "the winner keeps its config epoch", &[Rule::WinnerTakesElectedEpoch]),
    mutation(
        "M12",
        "neither SET-CONFIG-EPOCH nor a start lifts the current epoch",
        &[Rule::AssignedEpochCounts, Rule::LoadedEpochsCount],
    ),
    mutation("M13", "both masters of a collision move", &[Rule::OneMovesOnCollision]),
    mutation(
        "M14",
        "the epoch of a collision comes from the greatest config epoch",
        &[Rule::CollisionTakesNewEpoch],
    ),
    mutation("M15", "a replica loads its master's epoch as its own", &[Rule::ReplicasLoadNoEpoch]),
    mutation("M16", "failure reports do not expire", &[Rule::ReportsExpire]),
    mutation(
        "M17",
        "gossip is of three nodes, suspected ones are not added",
        &[Rule::PfailIsGossiped, Rule::GossipGrows],
    ),
    mutation("M18", "answers in the future are believed", &[Rule::NoPongOfTheFuture]),
    mutation("M19", "FAIL is never taken back", &[Rule::FailEnds]),
    mutation("M20", "a silent link is not opened anew", &[Rule::SilentLinksAreRenewed]),
    mutation("M21", "an equal epoch wins a slot", &[Rule::NewerEpochWins]),
    mutation("M22", "a demoted master keeps its slots in the view of others", &[Rule::DemotedLoseSlots]),
    mutation("M23", "no UPDATE is sent", &[Rule::StaleClaimsAreCorrected]),
    mutation(
        "M24",
        "slots that are no longer claimed are treated as before 7.0.13",
        &[Rule::DroppedSlotsAreFree, Rule::UpdatesTellClaims],
    ),
    mutation("M25", "MIGRATE deletes before the reply", &[Rule::KeptUntilAccepted]),
    mutation(
        "M26",
        "no epoch at the end of an import, and an importing slot is given away",
        &[Rule::ImportTakesEpoch, Rule::ImportedSlotsStay],
    ),
    mutation(
        "M27",
        "a manual failover does not wait for the offset, and nobody is paused",
        &[Rule::OffsetIsReached, Rule::WritersArePaused],
    ),
    mutation("M28", "a partial resync beyond the end of the old stream", &[Rule::OldStreamEnds]),
    mutation(
        "M29",
        "a promotion is told before it is saved, and nothing is synced",
        &[Rule::PromotionIsDurable, Rule::ConfigIsSynced],
    ),
    mutation(
        "M30",
        "strangers are met, and the ban is not looked at",
        &[Rule::StrangersAreNotMet, Rule::ForgottenStayAway],
    ),
];
