//! For every rule: a run that shows what breaks without it, or the reason why nothing can break.
//!
//! This is the single source: `rcsim ablate` looks here first, `docs/reference/sweeps/ablation.md` is compared with it, and a test
//! runs every proof. Each rule is in exactly one of the two tables.

use rcsim_protocol::{Rule, RuleSet};

/// A run that shows what breaks without some rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The rules. Several, if each of them can replace the others.
    pub rules: &'static [Rule],
    /// One of the [trials](super::trials), or the path of a scenario under `scenarios`.
    pub place: &'static str,
    /// A seed for which it breaks.
    pub seed: u64,
    /// The violated invariant; [`EXPECTATION`] if only an expectation of the scenario fails.
    pub by: &'static str,
}

/// Stands for an expectation instead of an invariant.
pub const EXPECTATION: &str = "an expectation";

const fn at(rules: &'static [Rule], place: &'static str, seed: u64, by: &'static str) -> Proof {
    Proof { rules, place, seed, by }
}

/// What breaks without each rule.
pub const PROOFS: &[Proof] = &[
    at(&[Rule::VotersHaveSlots], "lessons/kill-a-master", 1, "S6"),
    at(&[Rule::NoVoteInThePast], "rules/no-vote-in-the-past", 3, "S6"),
    at(&[Rule::OneVotePerEpoch], "operators", 2, "S1"),
    at(&[Rule::VoteIsDurable], "lessons/kill-a-master", 1, "S2"),
    at(&[Rule::VoteIsRemembered], "lessons/kill-a-master", 1, "S2"),
    at(&[Rule::MasterHasFailed], "library/paused-master-comes-back", 1, "S6"),
    at(&[Rule::NoVoteForOldClaims], "regressions/EL-13-votes-for-old-slots", 1, "S6"),
    at(&[Rule::MajorityElects], "lessons/kill-a-master", 1, "S4"),
    at(&[Rule::VotesAreOfThisElection], "rules/votes-are-of-this-election", 1, "S4"),
    at(&[Rule::VotesStartAtZero], "regressions/NC-12-a-power-loss-tears-nodes-conf", 1, "S4"),
    at(&[Rule::GreaterOffsetFirst], "rules/greater-offset-first", 1, EXPECTATION),
    at(&[Rule::RankDelays], "rules/greater-offset-first", 2, "S24"),
    at(&[Rule::DataAge], "clocks", 1, "S11"),
    at(&[Rule::ElectionTakesNewEpoch], "shards", 7, "L4"),
    at(&[Rule::WinnerTakesElectedEpoch], "operators", 7, "S27"),
    at(&[Rule::PromotionIsDurable], "regressions/NC-04-a-promotion-is-told-before-it-is-durable", 1, "L11"),
    at(&[Rule::EpochIsLearned], "lessons/kill-a-master", 1, "L4"),
    at(&[Rule::ConfigEpochIsLearned], "operators", 7, "S5"),
    at(&[Rule::AssignedEpochCounts], "regressions/EL-01-an-assigned-epoch-does-not-count", 1, "S5"),
    at(&[Rule::ReplicasLoadNoEpoch], "regressions/EP-03-a-replica-loads-the-epoch-of-its-master", 1, "S5"),
    at(&[Rule::CollisionsEnd], "collision", 1, "L9"),
    at(&[Rule::OneMovesOnCollision], "collision", 1, "L9"),
    at(
        &[Rule::CollisionTakesNewEpoch],
        "regressions/EP-06-a-collision-is-settled-with-a-used-epoch",
        1,
        "S5",
    ),
    at(&[Rule::MajorityFails], "lessons/first-cluster", 5, "S19"),
    at(&[Rule::ReportsExpire], "reports", 1, "S19"),
    at(&[Rule::MastersReport], "lessons/first-cluster", 1, "S19"),
    at(&[Rule::FailIsTold], "rules/fail-is-told", 1, EXPECTATION),
    at(&[Rule::FailEnds], "lessons/first-cluster", 1, "L5"),
    at(&[Rule::PfailIsGossiped, Rule::GossipGrows], "regressions/FD-04-pfail-never-becomes-fail", 1, "L3"),
    at(&[Rule::NoPongOfTheFuture], "fast-clock", 1, "L3"),
    at(&[Rule::QuietNodesArePinged], "lessons/first-cluster", 1, "L3"),
    at(&[Rule::SilentLinksAreRenewed], "rules/silent-links-are-renewed", 1, "L5"),
    at(&[Rule::AllDataProvesLife], "rules/all-data-proves-life", 1, "S25"),
    at(&[Rule::SilentMastersCount], "library/kill-two-masters-of-three", 1, "S4"),
    at(&[Rule::MinorityStops], "library/isolated-master-with-clients", 1, "S9"),
    at(&[Rule::MajorityServes], "library/isolated-master-with-clients", 1, "S9"),
    at(&[Rule::RejoinDelay], "rules/rejoin-delay", 1, "S22"),
    at(&[Rule::BootDelay], "rules/boot-delay", 4, "S22"),
    at(&[Rule::NewerEpochWins], "rules/newer-epoch-wins", 1, "S8"),
    at(&[Rule::DemotedLoseSlots], "regressions/SL-09-a-replica-with-slots", 1, "S7"),
    at(&[Rule::OnlyMastersClaim], "library/epoch-collision", 1, "S7"),
    at(&[Rule::StaleClaimsAreCorrected], "rules/stale-claims-are-corrected", 1, "L1"),
    at(&[Rule::DroppedSlotsAreFree], "regressions/SL-02-an-update-reverts-a-move", 1, "L1"),
    at(
        &[Rule::LostSlotsAreEmptied],
        "regressions/SL-01-a-forgotten-mark-lets-an-old-packet-steal-a-slot",
        1,
        "S12",
    ),
    at(&[Rule::EmptiedMasterFollows], "lessons/kill-a-master", 1, "L6"),
    at(&[Rule::EmptiedByCommandFollows], "rules/emptied-by-command-follows", 1, "L6"),
    at(&[Rule::NoReplicaOfAReplica], "rules/no-replica-of-a-replica", 1, "L6"),
    at(&[Rule::KeptUntilAccepted], "rules/kept-until-accepted", 1, "S10"),
    at(&[Rule::ImportTakesEpoch], "rules/import-takes-epoch", 1, "L1"),
    at(&[Rule::FullSlotsStay], "library/two-operators-at-once", 3, "S12"),
    at(&[Rule::DownMeansDown], "library/isolated-master-with-clients", 1, "S22"),
    at(&[Rule::OwnersServe], "library/manual-failover-under-load", 1, "S12"),
    at(&[Rule::OneSlotPerCommand], "rules/one-slot-per-command", 1, "S12"),
    at(
        &[Rule::MovedKeysAreAskedFor],
        "regressions/MI-10-a-replica-does-not-know-that-a-key-has-moved",
        1,
        EXPECTATION,
    ),
    at(&[Rule::AskingComesFirst], "rules/asking-comes-first", 1, EXPECTATION),
    at(&[Rule::AskingIsForOneCommand], "rules/asking-is-for-one-command", 1, EXPECTATION),
    at(&[Rule::AllKeysOrNone], "library/move-with-multi-key-clients", 1, EXPECTATION),
    at(&[Rule::OffsetIsReached], "regressions/MF-06-promoted-before-it-has-everything", 1, "S20"),
    at(&[Rule::WritersArePaused], "regressions/MF-06-promoted-before-it-has-everything", 1, "S20"),
    at(&[Rule::PausedStreamIsStill], "rules/paused-stream-is-still", 1, EXPECTATION),
    at(&[Rule::ZeroIsAnOffset], "rules/zero-is-an-offset", 1, EXPECTATION),
    at(&[Rule::ManualFailoverEnds], "operators", 1, "L7"),
    at(&[Rule::PauseEnds], "rules/pause-ends", 1, "L7"),
    at(&[Rule::PromotedMayBeOrphan], "regressions/RM-01-a-successor-stays-alone", 1, "L8"),
    at(&[Rule::OrphansWait], "rules/orphans-wait", 1, "S23"),
    at(&[Rule::BarrierIsKept], "rules/barrier-is-kept", 1, "S23"),
    at(&[Rule::SmallestIdMoves], "library/replica-migration-to-an-orphan", 1, "S23"),
    at(&[Rule::StrangersAreNotMet], "rules/strangers-are-not-met", 1, EXPECTATION),
    at(&[Rule::ForgottenStayAway], "regressions/HS-04-a-forgotten-node-comes-back", 1, "S16"),
    at(&[Rule::HandshakesEnd], "rules/handshakes-end", 1, "L10"),
    at(&[Rule::IdsMustMatch], "library/empty-restart", 1, "L10"),
    at(&[Rule::AddressesAreFollowed], "library/restart-with-new-address", 1, EXPECTATION),
    at(&[Rule::ConfigIsSynced], "everysec", 1, "S2"),
    at(&[Rule::CutAfterSync], "shards", 15, "S15"),
    at(&[Rule::BlankLinesAreSkipped], "regressions/NC-03-a-blank-line-keeps-a-node-down", 1, "S15"),
    at(&[Rule::OldStreamEnds], "regressions/DW-09-a-replica-goes-on-in-a-stream-that-has-parted", 1, "S14"),
    at(&[Rule::StreamsAreToldApart], "operators", 2, "S14"),
    at(&[Rule::PromotedTakesNewName], "rules/promoted-takes-new-name", 1, "S14"),
    at(&[Rule::ReplicasDoNotExpire], "library/sessions-across-a-failover", 1, "S14"),
    at(&[Rule::NewDataReplaceOld], "operators", 31, "S14"),
    at(&[Rule::DownSinceIsNoted], "reports", 1, "L4"),
    at(&[Rule::LogBeforeReply], "rules/log-before-reply", 2, "S17"),
    at(&[Rule::AlwaysIsSynced], "always", 1, "S17"),
    at(&[Rule::IdleLogIsSynced], "rules/idle-log-is-synced", 1, "S17"),
    at(&[Rule::OldLogIsSynced], "regressions/AO-03-an-increment-is-not-synced", 1, "S17"),
    at(
        &[Rule::SyncedIsCounted],
        "regressions/AO-02-after-a-rewrite-the-last-writes-are-never-synced",
        1,
        "S17",
    ),
    at(&[Rule::HistoryGoesLast], "regressions/AO-05-old-files-are-deleted-too-early", 1, "S17"),
    at(&[Rule::TornTailIsCut], "rules/torn-tail-is-cut", 1, "S17"),
    at(&[Rule::OpenTransactionsAreCut], "rules/open-transactions-are-cut", 2, "S17"),
    at(&[Rule::FailedWritesAreKept], "library/disk-full", 1, EXPECTATION),
];

/// Why nothing that Redis guarantees can break without a rule.
pub const HARMLESS: &[(Rule, &str)] = &[
    (
        Rule::OneVotePerShard,
        "It only avoids a needless second election right after the first. The second candidate would have to claim slots with an old epoch, and voters refuse that (`no-vote-for-old-claims`).",
    ),
    (
        Rule::VotesComeFromVoters,
        "`voters-have-slots` has the same effect: other nodes do not vote, so no other votes arrive.",
    ),
    (
        Rule::RankIsKeptUpToDate,
        "It only affects which replica wins, and Redis does not promise that the best one does. `rules/greater-offset-first` shows the use of ranks.",
    ),
    (
        Rule::FixedDelay,
        "It only saves time: if a candidate asks before the voters know of the FAIL, they refuse, and it tries again.",
    ),
    (
        Rule::RandomDelay,
        "It only saves time: candidates that ask at the same moment split the votes and try again, and the bound of L4 allows for that.",
    ),
    (
        Rule::ElectionsArePaced,
        "It only avoids needless elections: without it there are more, with the same winners.",
    ),
    (
        Rule::CandidacyExpires,
        "A candidate that wins late still has the votes of a majority, all given in the epoch of its election.",
    ),
    (
        Rule::CandidacyIsSaved,
        "A candidate that forgot the epoch of its election asks again in the same epoch, and no voter votes twice in one epoch (`one-vote-per-epoch`, `vote-is-remembered`). Redis itself may ask before it has saved the epoch (W-X-4).",
    ),
    (Rule::PromotionIsTold, "It only saves time: the next heartbeats carry the same information."),
    (
        Rule::LoadedEpochsCount,
        "Other safeguards have the same effect: every message and command that raises a config epoch also raises the current epoch (`epoch-is-learned`, `assigned-epoch-counts`), so only a nodes.conf written by hand can have one without the other.",
    ),
    (
        Rule::ReportsAreWithdrawn,
        "`reports-expire` deletes the reports later. Until then they may mark a node as failed too soon, which S19 allows.",
    ),
    (
        Rule::FailOfOwnerLasts,
        "It only makes a slow master change less often between FAIL and reachable (W-FD-09).",
    ),
    (
        Rule::NoPongOfTheReported,
        "It only saves time: gossip cannot contain a PONG from after the death of a node.",
    ),
    (
        Rule::RandomPing,
        "It only saves time: a node that was silent for half the timeout is sent a PING anyway (`quiet-nodes-are-pinged`).",
    ),
    (
        Rule::UpdatesAreNewer,
        "`newer-epoch-wins` has the same effect: an old UPDATE takes no slot from a newer owner. The next heartbeat of the node corrects everything else that the UPDATE said about it.",
    ),
    (
        Rule::UpdatesTellClaims,
        "`dropped-slots-are-free` repairs it: if an UPDATE gives a slot to a node that no longer claims it, the owner takes it back with its next heartbeat.",
    ),
    (
        Rule::ImportedSlotsStay,
        "The importing node does not own the slot yet, and at the end of the import it takes the slot from any owner (`import-takes-epoch`).",
    ),
    (Rule::ImportIsTold, "It only saves time: the next heartbeats carry the same information."),
    (
        Rule::TransactionsAreWhole,
        "A master sends a transaction in one piece unless the socket is full. A successor could have a part of it only if the master died at that moment; the test `rp_4_rp_25_a_promoted_replica_has_no_half_of_a_transaction` shows this case.",
    ),
    (
        Rule::BaseComesFirst,
        "Before the first base is complete, no complete log can be loaded: with the safeguard a start finds no log, without it a log without its beginning. A replica copies all data again in both cases.",
    ),
];

/// The proofs for any of these rules.
pub fn proofs_of(rules: RuleSet) -> impl Iterator<Item = &'static Proof> {
    PROOFS.iter().filter(move |proof| proof.rules.iter().all(|rule| rules.contains(*rule)))
}

/// Why nothing breaks if only this rule is missing, if that is the case.
pub fn why_harmless(rule: Rule) -> Option<&'static str> {
    HARMLESS.iter().find(|(harmless, _)| *harmless == rule).map(|(_, why)| *why)
}
