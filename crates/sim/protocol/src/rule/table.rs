//! The table of all rules, grouped by the modules of the node.
//!
//! Each row contains: the rule, its name, what it ensures; the behaviour without it; the rules of `docs/rules` that
//! define it; the invariants that it protects. If a rule is not a check that can be skipped, the decision is made
//! differently without it. `docs/reference/sweeps/ablation.md` lists the observed effects.

use super::RuleInfo;

macro_rules! rules {
    ($($room:literal { $($rule:ident = $name:literal, $keeps:literal;
        $without:literal; [$($implements:literal),+] [$($protects:literal),*])* })*) => {
        /// A safeguard of the protocol.
        ///
        /// This catalogue grows: a later release may add rules. End a `match` on it with a `_` arm.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum Rule {
            $($(#[doc = $keeps] $rule,)*)*
        }

        impl Rule {
            /// All rules with their descriptions.
            pub const ALL: &'static [RuleInfo] = &[$($(RuleInfo {
                rule: Rule::$rule,
                name: $name,
                room: $room,
                keeps: $keeps,
                without: $without,
                implements: &[$($implements),+],
                protects: &[$($protects),*],
            },)*)*];
        }
    };
}

rules! {
"vote" {
    VotersHaveSlots = "voters-have-slots", "Only masters that own slots vote.";
        "Masters without slots and replicas vote, too."; ["EL-14"] ["S6"]
    NoVoteInThePast = "no-vote-in-the-past",
        "A voter denies a vote request whose epoch is older than its own current epoch.";
        "Requests with an old epoch get a vote."; ["EL-14"] ["S6"]
    OneVotePerEpoch = "one-vote-per-epoch", "A master votes at most once per epoch.";
        "A master votes for every candidate that asks."; ["EL-14", "EL-17"] ["S1"]
    VoteIsDurable = "vote-is-durable", "A vote is synced to nodes.conf before it is sent.";
        "The vote is sent immediately; nodes.conf is written later, and not synced."; ["LP-4", "EL-14"] ["S2"]
    VoteIsRemembered = "vote-is-remembered", "nodes.conf stores the epoch of the last vote.";
        "nodes.conf stores 0 as the epoch of the last vote."; ["NC-2"] ["S2", "S1"]
    MasterHasFailed = "master-has-failed",
        "A voter votes for a replica only if it has marked that replica's master as FAIL.";
        "The voter does not check whether the master is up."; ["EL-14"] ["S6"]
    OneVotePerShard = "one-vote-per-shard",
        "After voting for a replica, a voter denies further votes for that shard for two node timeouts.";
        "The voter may vote for the same shard again immediately."; ["EL-14"] []
    NoVoteForOldClaims = "no-vote-for-old-claims",
        "A candidate gets no vote if it claims a slot whose owner has a newer config epoch.";
        "The voter does not compare the config epochs of the slots' owners."; ["EL-14"] ["S6"]
}
"election" {
    MajorityElects = "majority-elects", "A candidate needs votes from more than half of the masters to win.";
        "Half of the masters, rounded down, are enough."; ["EL-11"] ["S4"]
    VotesAreOfThisElection = "votes-are-of-this-election",
        "A candidate ignores votes whose epoch is older than its election's.";
        "Votes of any epoch count."; ["PK-22"] ["S4"]
    VotesComeFromVoters = "votes-come-from-voters", "A candidate counts only votes from masters that own slots.";
        "Votes from any node count."; ["PK-22"] ["S4"]
    VotesStartAtZero = "votes-start-at-zero", "A new election starts with a vote count of zero.";
        "A new election keeps the votes of the previous one."; ["EL-6"] ["S4"]
    RankDelays = "rank-delays",
        "A replica delays its election by a second for each sibling replica with a higher replication offset.";
        "All replicas have rank 0."; ["EL-6", "EL-10"] ["S24"]
    GreaterOffsetFirst = "greater-offset-first", "The replica with the higher replication offset has the better rank.";
        "The replica with the lower offset has the better rank."; ["EL-10"] ["S24"]
    RankIsKeptUpToDate = "rank-is-kept-up-to-date",
        "If a replica's rank gets worse while it waits, its election delay grows.";
        "The replica keeps its first rank."; ["EL-7"] []
    DataAge = "data-age", "A replica that was disconnected from its master for too long does not start an election.";
        "A replica starts an election however old its data is."; ["EL-5"] ["S11"]
    FixedDelay = "fixed-delay",
        "A replica waits half a second between the FAIL and its election, so that the FAIL can spread.";
        "The replica skips this fixed delay."; ["EL-6"] []
    RandomDelay = "random-delay",
        "The election delay has a random part, so that candidates rarely start at the same time.";
        "The delay has no random part."; ["EL-6"] ["L4"]
    ElectionsArePaced = "elections-are-paced", "A failed election is retried only after twice the election timeout.";
        "The election is retried as soon as it times out."; ["EL-1", "EL-6"] []
    CandidacyExpires = "candidacy-expires", "Votes count only until the election times out.";
        "A candidate can still win an election that has timed out."; ["EL-8"] []
    ElectionTakesNewEpoch = "election-takes-new-epoch", "Each election uses a new epoch.";
        "The election uses the current epoch without incrementing it."; ["EL-9"] ["S3", "L4"]
    CandidacyIsSaved = "candidacy-is-saved", "A candidate saves the epoch of its election to nodes.conf.";
        "The epoch is kept only in memory."; ["EL-9"] []
}
"promotion" {
    WinnerTakesElectedEpoch = "winner-takes-elected-epoch",
        "The winner takes the epoch of its election as its config epoch.";
        "The winner keeps its old config epoch."; ["EL-18"] ["L1"]
    PromotionIsDurable = "promotion-is-durable", "A promotion is synced to nodes.conf before it is announced.";
        "The promotion is announced first; nodes.conf is written later, and not synced."; ["EL-18"] ["S15"]
    PromotionIsTold = "promotion-is-told", "The winner of an election immediately sends a PONG to all nodes.";
        "The other nodes learn of the promotion from later heartbeats."; ["EL-18"] []
}
"epoch" {
    EpochIsLearned = "epoch-is-learned", "A node adopts a higher current epoch from any packet header.";
        "Each node counts its current epoch alone."; ["PK-9", "EP-1"] ["S6"]
    ConfigEpochIsLearned = "config-epoch-is-learned", "A node records a sender's config epoch when it has increased.";
        "The node keeps the first config epoch that it saw."; ["PK-9"] ["L1"]
    AssignedEpochCounts = "assigned-epoch-counts", "CLUSTER SET-CONFIG-EPOCH also raises the current epoch.";
        "The current epoch stays below the config epoch."; ["CM-23"] ["S5"]
    LoadedEpochsCount = "loaded-epochs-count",
        "At startup, a node raises its current epoch to the highest epoch in nodes.conf.";
        "The saved current epoch is used unchanged."; ["NC-15"] ["S5"]
    ReplicasLoadNoEpoch = "replicas-load-no-epoch",
        "The epoch on a replica's line in nodes.conf belongs to its master, and is not loaded.";
        "The epoch is loaded as the replica's own."; ["NC-13", "EP-8"] ["L1", "S5"]
    CollisionsEnd = "collisions-end", "If two masters have the same config epoch, one of them takes a new one.";
        "Both masters keep the same config epoch."; ["EP-6"] ["L9"]
    OneMovesOnCollision = "one-moves-on-collision",
        "In an epoch collision, only the master with the smaller node ID takes a new epoch.";
        "Both masters take a new epoch."; ["EP-6"] ["L9"]
    CollisionTakesNewEpoch = "collision-takes-new-epoch",
        "After an epoch collision, the new config epoch is the incremented current epoch.";
        "The new config epoch is the highest known config epoch plus one."; ["EP-6", "EP-1"] ["S3"]
}
"failure" {
    MajorityFails = "majority-fails",
        "A node is marked FAIL only when more than half of the masters report it as failing.";
        "Half of the masters, rounded down, are enough."; ["FD-6"] ["S19"]
    ReportsExpire = "reports-expire", "A failure report expires after two node timeouts.";
        "A report counts until it is withdrawn."; ["FD-4"] ["S19"]
    ReportsAreWithdrawn = "reports-are-withdrawn",
        "A failure report is deleted when its reporter gossips that the node answers again.";
        "The report stays until it expires."; ["GS-8"] []
    MastersReport = "masters-report", "Only failure reports from masters count.";
        "Reports from replicas count, too."; ["GS-8"] ["S19"]
    FailIsTold = "fail-is-told", "A node that marks another node as FAIL broadcasts a FAIL message.";
        "No FAIL message is sent."; ["FD-6", "FD-11"] ["L4"]
    FailEnds = "fail-ends", "The FAIL flag is cleared when the node answers again.";
        "The FAIL flag is never cleared."; ["FD-14"] ["L5"]
    FailOfOwnerLasts = "fail-of-owner-lasts",
        "A master with slots keeps its FAIL flag for two node timeouts, even if it answers again.";
        "The FAIL flag is cleared as soon as the master answers."; ["FD-14"] []
}
"gossip" {
    PfailIsGossiped = "pfail-is-gossiped", "A node's gossip includes every node that it suspects (PFAIL).";
        "The gossip includes only randomly chosen nodes."; ["GS-4", "GS-2"] ["L3"]
    GossipGrows = "gossip-grows", "Each heartbeat carries gossip about a tenth of the nodes.";
        "Each heartbeat carries gossip about only three nodes."; ["GS-1"] []
    NoPongOfTheFuture = "no-pong-of-the-future", "A gossiped PONG time is ignored if it lies in the future.";
        "A PONG time in the future is accepted."; ["GS-9"] ["L3"]
    NoPongOfTheReported = "no-pong-of-the-reported",
        "Gossiped PONG times are ignored for a node that has failure reports.";
        "Gossiped PONG times count for such a node, too."; ["GS-9"] []
}
"cron" {
    QuietNodesArePinged = "quiet-nodes-are-pinged",
        "A node that has been silent for half the node timeout is sent a PING.";
        "Only the random PING, once per second, is sent."; ["CR-6"] ["L3"]
    RandomPing = "random-ping", "Once per second, a node sends a PING to one of five randomly chosen nodes.";
        "Only nodes that have been silent for half the node timeout get a PING."; ["CR-5"] []
    SilentLinksAreRenewed = "silent-links-are-renewed", "A bus link is reconnected when a PING on it stays unanswered.";
        "The link is kept until the connection breaks."; ["CR-6"] ["L5"]
    AllDataProvesLife = "all-data-proves-life", "Any bus traffic from a node proves that it is alive.";
        "Only a PONG proves that a node is alive."; ["CR-6"] ["S25"]
}
"state" {
    SilentMastersCount = "silent-masters-count",
        "The cluster size, which decides the majority, includes masters that do not answer.";
        "Only masters that answer are counted."; ["CS-4", "ST-4"] ["S4"]
    MinorityStops = "minority-stops", "A master that reaches only a minority of the masters stops serving clients.";
        "The master keeps serving clients."; ["ST-5"] ["S9"]
    MajorityServes = "majority-serves",
        "A node reports the cluster as up only if it reaches more than half of the masters.";
        "Half of the masters, rounded down, are enough."; ["ST-5"] ["S9"]
    RejoinDelay = "rejoin-delay", "A master that rejoins after being in a minority waits before it serves clients.";
        "The master serves clients immediately."; ["ST-7"] ["S9", "S22"]
    BootDelay = "boot-delay", "After startup, a master waits two seconds before it serves clients.";
        "The master serves clients as soon as it sees a majority."; ["ST-2"] ["S9", "S22"]
}
"slots" {
    NewerEpochWins = "newer-epoch-wins", "A node takes a slot from its owner only with a newer config epoch.";
        "An equal config epoch is enough."; ["SO-2", "EP-5"] ["S8"]
    DemotedLoseSlots = "demoted-lose-slots",
        "When a master announces that it is now a replica, other nodes remove its slots.";
        "The former master keeps its slots."; ["PK-14"] ["S7"]
    OnlyMastersClaim = "only-masters-claim", "The slots in a replica's packet header count as its master's slots.";
        "The slots count as the replica's own claim."; ["PK-16", "WR-2"] ["S7"]
    StaleClaimsAreCorrected = "stale-claims-are-corrected",
        "A node that claims a slot whose owner has a newer epoch is sent an UPDATE message.";
        "The node learns of the new owner only from that owner's heartbeats."; ["PK-16"] ["L1"]
    UpdatesAreNewer = "updates-are-newer", "An UPDATE message is applied only if its epoch is newer than the known one.";
        "Every UPDATE message is applied."; ["PK-24"] ["L1"]
    DroppedSlotsAreFree = "dropped-slots-are-free", "A slot that its owner no longer claims can be taken with any epoch.";
        "The slot stays with that owner until a node claims it with a newer epoch."; ["SO-3", "CS-17"] ["L1"]
    UpdatesTellClaims = "updates-tell-claims", "An UPDATE message leaves out slots that their owner no longer claims.";
        "The UPDATE lists all slots that the sender's table has for that owner."; ["WR-15"] []
    ImportedSlotsStay = "imported-slots-stay",
        "A bus packet does not change the owner of a slot that the node is importing.";
        "The node that claims the slot gets it."; ["SO-2", "EP-5"] []
    LostSlotsAreEmptied = "lost-slots-are-emptied",
        "A master deletes its keys in a slot that another node has taken over.";
        "The keys stay on the old master."; ["SO-11"] ["S12"]
    EmptiedMasterFollows = "emptied-master-follows",
        "A master that loses its last slot becomes a replica of the slot's new owner.";
        "The node stays a master, and keeps its replicas."; ["SO-9"] ["L6"]
    EmptiedByCommandFollows = "emptied-by-command-follows",
        "A master that gives away its last slot with CLUSTER SETSLOT becomes a replica of the new owner.";
        "The node stays a master, and keeps its replicas."; ["MIG-6"] ["L6"]
    NoReplicaOfAReplica = "no-replica-of-a-replica",
        "A replica whose master has become a replica switches to the new master.";
        "The node stays a replica of a replica."; ["SO-10"] ["L6"]
}
"migration" {
    KeptUntilAccepted = "kept-until-accepted", "MIGRATE deletes a key only after the target has confirmed it.";
        "MIGRATE deletes every key that it has sent."; ["MG-5", "MG-10"] ["S10"]
    ImportTakesEpoch = "import-takes-epoch", "A node takes a new config epoch when it finishes importing a slot.";
        "The node claims the slot with its old config epoch."; ["MIG-7", "EP-4"] ["L1"]
    ImportIsTold = "import-is-told", "A node that finishes importing a slot announces it to all nodes immediately.";
        "The other nodes learn of the new owner from later heartbeats."; ["MIG-7"] []
    FullSlotsStay = "full-slots-stay", "A node refuses to give away a slot in which it still has keys.";
        "The node gives the slot away."; ["MIG-5"] ["S12"]
}
"redirect" {
    DownMeansDown = "down-means-down", "A node that sees the cluster as down refuses commands on keys.";
        "The node keeps serving its slots."; ["RD-6"] ["S9", "S22"]
    OwnersServe = "owners-serve", "Only the owner of a key's slot serves that key.";
        "Every master serves every key."; ["RD-11"] ["S12"]
    OneSlotPerCommand = "one-slot-per-command", "All keys of a command must be in the same slot.";
        "Only the slot of the first key is checked."; ["RD-3"] ["S12"]
    MovedKeysAreAskedFor = "moved-keys-are-asked-for",
        "A client gets an ASK redirect for a key that was already migrated away.";
        "The node answers as if the key did not exist."; ["RD-8"] ["S12"]
    AskingComesFirst = "asking-comes-first",
        "A slot that is being imported is served only to clients that have sent ASKING.";
        "All clients are served."; ["RD-9", "RD-15"] ["S12"]
    AskingIsForOneCommand = "asking-is-for-one-command", "ASKING applies only to the next command or transaction.";
        "ASKING applies as long as the client is connected."; ["RD-14"] ["S12"]
    AllKeysOrNone = "all-keys-or-none", "A multi-key command gets TRYAGAIN if only some of its keys were migrated away.";
        "The client gets ASK."; ["RD-8", "RD-9"] []
}
"manual failover" {
    OffsetIsReached = "offset-is-reached",
        "In a manual failover, the replica starts its election only after it has caught up with its paused master.";
        "The replica starts its election immediately."; ["MF-8"] ["S20"]
    WritersArePaused = "writers-are-paused", "In a manual failover, the master pauses writes until the failover ends.";
        "The master keeps accepting writes."; ["MF-11"] ["S20"]
    PausedStreamIsStill = "paused-stream-is-still",
        "A master that is paused for a manual failover sends no PING on its replication links.";
        "The master keeps sending PINGs, which advance its offset."; ["MF-9", "RP-3"] ["L7"]
    ZeroIsAnOffset = "zero-is-an-offset", "In a manual failover, a master's replication offset of 0 is a valid offset.";
        "An offset of 0 is treated as not yet received."; ["MF-8"] ["L7"]
    PauseEnds = "pause-ends", "The master unpauses its clients when the manual failover ends.";
        "The clients wait until the pause times out."; ["MF-3", "MF-11"] ["L7"]
    ManualFailoverEnds = "manual-failover-ends", "A manual failover times out after five seconds.";
        "A manual failover never times out."; ["CR-9", "MF-2"] ["L7"]
}
"replica migration" {
    PromotedMayBeOrphan = "promoted-may-be-orphan", "A newly promoted master can receive a replica by replica migration.";
        "Only a master that had replicas before can receive one."; ["RM-3"] ["L8"]
    OrphansWait = "orphans-wait",
        "A replica migrates to a master only after that master has had no replica for five seconds.";
        "The replica migrates immediately."; ["RM-6"] ["S23"]
    BarrierIsKept = "barrier-is-kept",
        "A replica migrates away only if its master keeps enough other replicas (cluster-migration-barrier).";
        "A replica migrates away from any master."; ["RM-2"] ["S23"]
    SmallestIdMoves = "smallest-id-moves",
        "Of the replicas that could migrate, only the one with the smallest node ID does.";
        "All of these replicas migrate."; ["RM-5"] ["S23"]
}
"membership" {
    StrangersAreNotMet = "strangers-are-not-met",
        "A node that is known only from gossip is added under the gossiped node ID, without a MEET.";
        "Whichever node answers at that address is sent a MEET."; ["GS-11"] ["S16"]
    ForgottenStayAway = "forgotten-stay-away", "After CLUSTER FORGET, gossip cannot add the node again for one minute.";
        "The forgotten node is back with the next heartbeat."; ["GS-14"] ["S16"]
    HandshakesEnd = "handshakes-end", "A handshake that gets no answer times out.";
        "The handshake is retried for ever."; ["HS-8"] ["L10"]
    IdsMustMatch = "ids-must-match",
        "If another node ID answers at a known node's address, it is not mistaken for the known node.";
        "Whichever node answers at the address is treated as the known node."; ["HS-7", "PK-11"] ["L10"]
    AddressesAreFollowed = "addresses-are-followed",
        "When a known node connects from a new address, its address is updated.";
        "The node's first address is kept."; ["HS-9"] []
}
"nodes.conf" {
    ConfigIsSynced = "config-is-synced", "nodes.conf is synced after changes that must be durable.";
        "nodes.conf is written, but never synced."; ["NC-4", "BS-4"] ["S15", "S2"]
    CutAfterSync = "cut-after-sync", "nodes.conf is overwritten and synced first, and only then truncated.";
        "nodes.conf is truncated to zero length before it is written."; ["NC-4"] ["S15"]
    BlankLinesAreSkipped = "blank-lines-are-skipped", "Empty lines and trailing zero bytes in nodes.conf are ignored.";
        "A nodes.conf that contains them cannot be loaded."; ["NC-5"] ["S15"]
}
"replication" {
    OldStreamEnds = "old-stream-ends",
        "After a promotion, a partial resync with the old replication ID is accepted only up to the promotion's offset.";
        "A partial resync with the old ID is accepted at any offset."; ["RP-17"] ["S14"]
    StreamsAreToldApart = "streams-are-told-apart",
        "A partial resync is accepted only if the replica sends a matching replication ID.";
        "Any replica gets a partial resync if its offset is in the backlog."; ["RP-17"] ["S14"]
    PromotedTakesNewName = "promoted-takes-new-name", "A promoted replica takes a new replication ID.";
        "The promoted replica keeps the old replication ID."; ["RP-25"] ["S14"]
    TransactionsAreWhole = "transactions-are-whole",
        "A replica applies a transaction only after it has received all of it.";
        "The replica applies each command as it arrives."; ["RP-4"] []
    ReplicasDoNotExpire = "replicas-do-not-expire", "A replica deletes expired keys only when its master does.";
        "The replica expires keys by its own clock."; ["RP-32"] ["S14"]
    NewDataReplaceOld = "new-data-replace-old", "A full sync replaces all data of the replica.";
        "The master's keys are added to the replica's old keys."; ["RP-21"] ["S14"]
    DownSinceIsNoted = "down-since-is-noted", "A replica records the time at which its replication link breaks.";
        "The replica keeps the time of an earlier break."; ["RP-13"] ["L4"]
}
"append-only file" {
    LogBeforeReply = "log-before-reply", "A write is appended to the AOF before the client gets its reply.";
        "The client gets its reply first."; ["LP-6", "AO-4"] ["S17"]
    AlwaysIsSynced = "always-is-synced", "With `appendfsync always`, a write is synced before the client gets its reply.";
        "The write is appended to the AOF, but never synced."; ["AO-5"] ["S17"]
    IdleLogIsSynced = "idle-log-is-synced",
        "With `appendfsync everysec`, the last writes are synced even if no further writes follow.";
        "The AOF is synced only after the next write."; ["AO-8"] ["S17"]
    OldLogIsSynced = "old-log-is-synced", "An incremental AOF file is synced when the next one is opened.";
        "The old incremental file is not synced."; ["AO-13"] ["S17"]
    SyncedIsCounted = "synced-is-counted", "The end of an AOF rewrite does not mark unsynced writes as synced.";
        "Everything written so far counts as synced."; ["AO-8", "AO-13"] ["S17"]
    BaseComesFirst = "base-comes-first",
        "The AOF manifest lists the first incremental file only together with its base file.";
        "The manifest lists the incremental file as soon as it is opened."; ["AO-14"] ["S17"]
    HistoryGoesLast = "history-goes-last", "Old AOF files are deleted only after the manifest without them is durable.";
        "The old files are deleted first."; ["AO-13"] ["S17"]
    TornTailIsCut = "torn-tail-is-cut", "At startup, an incomplete last command is truncated from the AOF.";
        "The incomplete command stays in the AOF."; ["AO-15"] ["S17"]
    OpenTransactionsAreCut = "open-transactions-are-cut",
        "At startup, a transaction whose EXEC is missing from the AOF is not applied.";
        "The commands of the incomplete transaction are applied."; ["AO-15"] ["S17"]
    FailedWritesAreKept = "failed-writes-are-kept", "Data that could not be written to the AOF is kept and retried.";
        "The data is dropped."; ["AO-11"] ["S17"]
}
}
