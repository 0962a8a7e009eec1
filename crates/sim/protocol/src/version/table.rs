//! The table of all changes since Redis 7.0.15. Code outside this folder asks for a change, never for a version.
//!
//! A row has the name of the change, the rule that describes it, the Redis versions and the Valkey versions that have it,
//! and its description. Versions are written as `-` (none), `Valkey81` (since 8.1) or `(Valkey81 until Valkey90)` (since
//! 8.1, and gone again in 9.0). So a new version behaves like its predecessor until a row says otherwise. A row may end
//! with `+`, a vendor, and the patch releases that have brought the change to their series.

use super::{ChangeInfo, ServerFamily, Version, VersionSet};

macro_rules! versions {
    (-) => {
        VersionSet::NONE
    };
    (($first:ident until $end:ident)) => {
        VersionSet::since(Version::$first).without(VersionSet::since(Version::$end))
    };
    ($first:ident) => {
        VersionSet::since(Version::$first)
    };
}

macro_rules! changes {
    ($($change:ident $rule:literal $redis:tt $valkey:tt $says:literal $(+ $family:ident $($patch:expr),+;)?)*) => {
        /// A behaviour that differs from Redis 7.0.15.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum Change {
            $(#[doc = $says] $change,)*
        }

        impl Change {
            /// All changes with their descriptions.
            pub const ALL: &'static [ChangeInfo] = &[$(ChangeInfo {
                change: Change::$change,
                rule: $rule,
                versions: VersionSet::of_families(versions!($redis), versions!($valkey)),
                patches: &[$($((ServerFamily::$family, $patch)),+)?],
                says: $says,
            },)*];
        }
    };
}

changes! {
    ShardIds               "DV-1"  Redis72 Valkey81 "Each shard has an id, which its nodes tell each other."
    ForgetSpreads          "DV-3"  Redis72 Valkey81 "A forgotten node is forgotten by all, and FORGET of it gives OK again."
    ConfigIsReplaced       "DV-4"  Redis72 Valkey81 "nodes.conf is written to a new file that takes the place of the old one."
    NoGossipAboutReceiver  "DV-6"  Redis72 Valkey81 "Nodes are not told what others say of them."
    EpochsComeFromMasters  "DV-7"  -       Valkey81 "Config epochs are learned only from masters."
    SuccessorIsKnown       "DV-8"  Redis72 Valkey81 "A demoted master names its successor, who is a master and has the slots from then on."
    SubReplicaMovesAtOnce  "DV-10" -       Valkey81 "A replica of a demoted master follows the master above as soon as it sees that."
    OnlyMastersAreCorrected "DV-11" -      Valkey81 "Only masters are told by UPDATE that their claims are old."
    GossipMovesReplication "DV-13" -       Valkey81 "A replica that learns a new address of its master by gossip replicates from there."
    NewShardSyncsFully     "DV-21" -       Valkey81 "A node that joins another shard gives up its offset and asks for a full sync."
    ReconnectsArePaced     "DV-52" -       Valkey90 "Once a cron run has used up its connection attempts, a node is dialled at most twenty times per node timeout."
    LostKeysArePropagated  "DV-14" Redis72 Valkey81 "Keys of a lost slot are deleted on replicas and in the append-only file, too."
    ForeignKeysAreDeleted  "DV-15" Redis8  Valkey81 "Keys of slots that others own are deleted at the start."
    ForeignKeyDeletionIsSaved "DV-15" -    Valkey81 "nodes.conf is saved with fsync after such a deletion."
    PromotionChecksKeys    "DV-15" -       Valkey90 "Keys of slots that others own are deleted at a promotion, too."
    RolesAreAnnounced      "DV-44" Redis8  Valkey81 "A new role or config epoch is told to all nodes at the end of the turn."
    SubReplicasAnnounce    "DV-44" Redis8  Valkey90 "So is a new master that a replica of a replica takes by itself."
    SameMasterIsKept       "DV-45" -       Valkey81 "CLUSTER REPLICATE of one's own master does nothing."
    SoftResetLeavesShard   "DV-46" -       Valkey90 "CLUSTER RESET SOFT gives a new shard id, too."
    ConfigIsSavedAtTheEnd  "DV-51" -       Valkey81 "nodes.conf is saved when a process is shut down."
    NoMoveToOneself        "DV-56" -       Valkey91 "SETSLOT MIGRATING to oneself, or IMPORTING from oneself, is an error."
    DatabasesAreCounted    "DV-57" -       Valkey90 "A cluster has as many databases as cluster-databases says."
    FailedNodesAreCounted  "DV-65" -       Valkey90 "CLUSTER INFO counts the nodes that do not answer."
    ReportsComeFromVoters  "DV-5"  -       Valkey81 "Only masters with slots report failures."
    OnlyVoterFailsAlone    "DV-32" Redis72 Valkey81 "The only voter of a cluster turns PFAIL into FAIL at once."
    EveryVoterCountsAtOnce "DV-32" -       Valkey81 "A voter counts the reports as soon as it sets PFAIL, not at the next gossip."
    ReportsEndOnSeconds    "DV-33" -       Valkey90 "The time of a report is rounded up to the next second."
    ResetNodeHasFailed     "DV-34" -       Valkey81 "A node that answers with another id is FAIL, and everybody is told."
    SmallerIdBreaksTies    "DV-16" -       Valkey81 "Of replicas with the same offset the one with the smaller id has the better rank."
    BetterRankShortens     "DV-16" -       Valkey81 "A rank that turns out better makes the delay shorter."
    FailedMastersRank      "DV-17" -       Valkey81 "Replicas of masters that failed together stand one after the other."
    DelaysFollowTimeout    "DV-36" -       Valkey90 "The delays of an election shrink with the node timeout."
    NoDataWaits            "DV-37" -       Valkey90 "A replica without any data waits longer."
    BestReplicaStandsNow   "DV-18" -       Valkey91 "The best replica does not wait once all replicas see the master failed."
    FailStartsElection     "DV-39" -       Valkey90 "An election is scheduled in the turn in which the master fails."
    StaleElectionsEnd      "DV-19" -       Valkey81 "An election ends when the replica wins, follows another master, or a newer epoch is claimed."
    ManualElectionIsPrompt "DV-48" -       Valkey81 "A manual failover asks for votes in the turn in which it is ready."
    SlotlessMasterReplaced "DV-20" -       Valkey81 "A master without slots can be replaced, too."
    ShardsVoteAnyTime      "DV-41" -       Valkey81 "A voter need not wait between two votes for the same shard."
    StartingMasterIsSilent "DV-42" -       Valkey91 "A master does not vote while it waits after its start."
    RefusedLearnOwners     "DV-43" -       Valkey90 "A candidate that is refused for old claims is told the owner."
        + Valkey [8, 0, 5], [8, 1, 2];
    MeetIsRepeated         "DV-9"  -       Valkey81 "MEET is sent again to a node that has opened no link to me for long."
    OpenSlotsFollowShards  "DV-12" -       Valkey81 "The mark of an open slot points to the new master after a failover at the other end."
    SetslotReplicatesFirst "DV-23" -       Valkey81 "SETSLOT takes effect when the replicas have it."
    ReplicaCanLeave        "DV-45" -       Valkey90 "CLUSTER REPLICATE NO ONE makes a replica an empty master."
    MasterHandsOver        "DV-50" -       Valkey90 "A master that is shut down can hand over to a replica."
    SlotsMoveWhole         "DV-58" -       Valkey90 "CLUSTER MIGRATESLOTS moves slots whole, with all of their keys (DV-24)."
    ClustersShareSecret    "DV-2"  Redis8  -        "The nodes of a cluster share a secret, which Valkey takes for an address."
    ClientsHaveAddress     "DV-2"  -       Valkey81 "A node may tell an address of its own for clients."
    ExtensionsAreAskedFor  "DV-2"  Redis72 Valkey81 "Only nodes that say that they understand extensions get any."
    LinksKnowExtensions    "DV-2"  -       Valkey90 "A stranger that says that it understands extensions gets them, too."
    StrangerIsBound        "DV-9"  -       Valkey81 "The link of a stranger that sent MEET belongs to its record at once."
    ShardsStayTogether     "DV-22" -       Valkey81 "A node without slots follows the owner of its shard; so does an empty master."
    MovedSlotsAreClaimed   "DV-69" Redis72 Valkey81 "A slot that changes hands counts as claimed by its new owner."
    StaleRolesAreIgnored   "DV-8"  Redis812 Valkey81 "A packet with an old role is not read on."
    SuccessorHasSlots      "DV-8"  Redis72 Valkey90 "The successor of a demoted master has the slots at once."
    StateComesFirst        "DV-70" -       Valkey90 "The cluster state is brought up to date before elections are looked at."
    MasterEndsStream       "DV-71" -       Valkey90 "A replica that others make a master stops replicating."
    NoFailoverIsSaved      "DV-72" -       Valkey91 "nodes.conf is saved when another node changes its flag nofailover."
    ResetLiftsBans         "DV-46" Redis72 Valkey81 "CLUSTER RESET lifts the bans of forgotten nodes."
    PublishIsShort         "DV-25" -       Valkey81 "PUBLISH and SPUBLISH have short headers for nodes that understand them."
    ShortAfterPong         "DV-25" -       Valkey90 "Messages with short headers are sent only to a node that has answered on the link."
    TargetsFetchSlots      "DV-60" Redis8  -        "CLUSTER MIGRATION has a master get slots whole, with all of their keys (DV-24)."
    ExportsTellTheirRest   "DV-59" -       Valkey91 "CLUSTER GETSLOTMIGRATIONS tells how much is not sent yet."
    FreshShardsArePinged   "DV-37" -       Valkey91 "A master whose stream is empty sends its first replicas a PING within a second."
    NestedMultiAborts      "DV-74" -       Valkey81 "MULTI and WATCH inside of a transaction are errors that end it."
    RefusalNamesCommand    "DV-74" -       Valkey90 "A command that no transaction takes is named in the error."
    TypesAreChecked        "DV-74" -       Valkey81 "SCAN refuses a type that does not exist."
    PortsAreChecked        "DV-74" -       Valkey81 "CLUSTER MEET says which port is out of range."
    BusBytesAreCounted     "DV-65" -       Valkey91 "CLUSTER INFO counts the bytes of the bus."
    EmptyQueuesHaveASize   "DV-74" Redis72 Valkey81 "CLUSTER LINKS counts 48 bytes for a queue without messages."
    ShardsTellTheirIds     "DV-64" -       Valkey91 "CLUSTER SHARDS tells the id of each shard."
    SlotsAreCounted        "DV-30" Redis8  Valkey81 "CLUSTER SLOT-STATS counts the keys of each slot."
    SlotUsageIsCounted     "DV-30" -       Valkey81 "CLUSTER SLOT-STATS can count the time and the bytes of each slot's commands."
    DebugDisturbsBus       "DV-127" -      Valkey81 "DEBUG can drop all packets, close their links, and stop the random PING."
    DebugStopsReconnects   "DV-127" -      Valkey90 "DEBUG can keep a node from opening links, and refuses to kill its links to itself."
    LibrariesAreNamed      "DV-75" Redis72 Valkey81 "CLIENT SETINFO tells the library of a client."
    KeysAreLeftUntouched   "DV-75" Redis72 Valkey81 "After CLIENT NO-TOUCH a client does not use the keys that it reads."
    DisksAreWaitedFor      "DV-28" Redis72 Valkey81 "WAITAOF waits until a write is on disks, and replicas tell how far theirs are."
    WrittenCountsAsSynced  "DV-154" -      Valkey81 "With appendfsync everysec, WAITAOF counts a write as soon as it is in the page cache."
    ClientsTellAbilities   "DV-75" -       Valkey81 "CLIENT CAPA tells what a client can do."
    SetsArePacked          "DV-80" Redis72 Valkey81 "Small sets and lists are kept in one piece of memory."
    ScoresAreShort         "DV-80" Redis72 Valkey81 "Numbers with a fraction are told with as few digits as tell them apart."
    WaitsRunAgain          "DV-80" Redis72 Valkey81 "A reader whose new entry is gone already goes on waiting."
    ConsumersAreActive     "DV-80" Redis72 Valkey81 "Consumers of a stream know when they last got something."
    SlotsAreFlushed        "DV-75" -       Valkey90 "CLUSTER FLUSHSLOT deletes the keys of a slot."
    ScriptsAreShown        "DV-75" -       Valkey81 "SCRIPT SHOW tells the text of a script."
    ScriptsMayWait         "DV-81" Redis72 Valkey81 "Scripts may run commands that wait, which give up at once there, and ask for the processor time."
    ScriptsKnowServer      "DV-81" -       Valkey81 "Scripts find their functions under the name server, too."
    FailedScriptIsUnnamed  "DV-81" -       Valkey91 "The error of a script tells its line, but not which script it was."
    FieldsExpire           "DV-82" Redis74 Valkey90 "Fields of a hash can expire: HEXPIRE and its family."
    FieldsAreSetWithExpiry "DV-82" Redis8  Valkey90 "HSETEX and HGETEX write or read fields and set their expiry."
    FieldsAreTaken         "DV-82" Redis8  Valkey91 "HGETDEL reads fields and deletes them."
    KeysAreSetWithExpiry   "DV-82" Redis8  Valkey91 "MSETEX sets several keys with one expiry."
    RepeatedExpiryIsDropped "DV-156" Redis812 Valkey92 "MSETEX and HSETEX are propagated with one expiry, even if they have repeated that option."
        + Valkey [9, 0, 8], [9, 1, 4];

    // Details of the cluster protocol.
    DemotedReportersAreDropped "DV-5" -    (Valkey81 until Valkey90) "Counting failure reports drops those of nodes that no longer vote."
    ResetNodeKeepsPfail    "DV-34" -       (Valkey81 until Valkey90) "A node that answers with another ID keeps its PFAIL flag beside FAIL."
    ResetMasterKeepsShard  "DV-46" -       (Valkey90 until Valkey91) "CLUSTER RESET SOFT of a master keeps its shard ID."
    HeadersAskForExtensions "DV-2" Redis72 -        "A node asks for extensions in the message flags of each header."
    SenderEpochDatesRole   "DV-8"  Redis72 Valkey91 "A role is stale if the known config epoch of the sender is newer than the packet's."
        + Valkey [9, 0, 5];
    MasterEpochDatesRole   "DV-8"  -       Valkey81 "A role is stale if the known config epoch of the named master is newer than the packet's."
    SuccessorMustBeReplica "DV-8"  -       Valkey81 "The successor of a demoted master is ignored if it is already known as a master."
    ReplicasShareShardId   "DV-1"  Redis72 -        "A replica's shard ID must be that of its direct master, and changes with it."
    SizeStartsAtZero       "DV-100" Redis72 Valkey81 "The cluster size is 0 instead of 1 until a node has computed it."
    SilentNodesNeedOwnPong "DV-101" -      Valkey90 "A PONG time from gossip is ignored for a node that is PFAIL or FAIL, or that is being met."
    DemotionIsSynced       "DV-102" -      Valkey90 "nodes.conf is saved with fsync when another master has become a replica."
    SavesWaitForTurnEnd    "DV-123" -      Valkey81 "After a promotion or an epoch collision nodes.conf is saved at the end of the turn."
    EarlyReplicaLineIsSaved "DV-73" Redis72 -       "nodes.conf is saved at the start if a replica's line comes before its master's."
    TimeIsCachedEachTurn   "DV-124" Redis74 Valkey81 "The cached time is refreshed at the start of every turn."
    HostnamesAreSaved      "DV-125" Redis72 Valkey81 "nodes.conf is saved when a node's hostname changes."
    MeetNeedsCapability    "DV-9"  -       Valkey90 "MEET is sent again only to a node whose headers have shown that it understands that."
    ReplicaMigrationIsSynced "DV-126" Redis8 Valkey90 "A replica that migrates to an orphaned master saves nodes.conf with fsync, and tells all nodes."
    ReplicasAreSorted      "DV-103" -      Valkey81 "CLUSTER SLOTS and REPLICAS list the replicas of a master by node ID."
    SnapshotsHaveOpenSlots "DV-104" -      Valkey81 "A full sync tells the replica the migrating and importing slots of its master."
    PausedDeletionCrashes  "DV-105" Redis72 -       "A master fails an assertion if it loses a slot with keys while writes are paused."
    LinksShareMessages     "DV-134" Redis72 Valkey81 "A message that waits on several bus links takes memory only once."
    FlushesWaitInBackground "DV-135" Redis74 -      "A synchronous flush keeps only its own client waiting."
    ResetMayFlushLazily    "DV-135" -      Valkey81 "CLUSTER RESET of a replica obeys `lazyfree-lazy-user-flush`."
    ResetRewritesRdb       "DV-106" -      Valkey90 "A replica that is reset or leaves its master overwrites its RDB file."
    OwnPortFollowsConfig   "DV-107" Redis72 Valkey90 "CONFIG SET port changes the node's own line of CLUSTER NODES."
    ClientsHavePort        "DV-109" -      Valkey90 "A node may announce a port of its own for clients."
    ZoneIsReported         "DV-109" -      Valkey81 "INFO and HELLO show the node's availability zone."
    ZonesAreGossiped       "DV-109" -      Valkey91 "CLUSTER SLOTS and SHARDS show the availability zone of each node."
    BlockedAreRedirected   "DV-110" -      Valkey90 "A node that switches to a master redirects blocked clients instead of closing them."
    NewShardUnsubscribes   "DV-111" Redis74 Valkey81 "A replica that moves to another shard ends the subscriptions to shard channels."
    ExecKnowsShardChannels "DV-112" Redis72 Valkey81 "A transaction with SPUBLISH is redirected like SPUBLISH alone."
    QueueingIgnoresKeys    "DV-113" -      Valkey90 "In an open slot only EXEC checks whether the keys exist, not the queueing."
    CrossSlotComesFirst    "DV-114" Redis8 Valkey90 "Keys of several slots get CROSSSLOT even if the first slot has no owner."
    WaitCountsOwnWrites    "DV-115" Redis72 Valkey81 "WAIT waits for the client's last write, not for the offset at its last command."
    MigrateSeesConnectTimeout "DV-116" Redis74 Valkey81 "MIGRATE gives up after the first timeout of its connection attempt."
    UnreadableRdbKeepsData "DV-117" -      Valkey91 "A replica keeps its data if the snapshot of its master has an unknown RDB version."
    ForeignSlotsLookEmpty  "DV-120" Redis8 -        "COUNTKEYSINSLOT and GETKEYSINSLOT see no keys in a slot that the shard neither owns nor imports."
    ReplicaShardIsRepaired "DV-121" Redis8 Valkey90 "A replica in nodes.conf gets the shard ID of its master, whichever ID its line has."
    BusStatisticsAreReset  "DV-118" -      Valkey90 "CONFIG RESETSTAT resets the counters of CLUSTER INFO."
    InfoHasClusterInfo     "DV-118" -      Valkey91 "INFO has the section cluster_info, with the fields of CLUSTER INFO."
    InfoCountsSyncAttempts "DV-119" Redis8 -        "INFO replication counts connection attempts and the time without a replication link."
    InfoShowsDualChannel   "DV-119" -      Valkey81 "INFO replication has the fields about dual-channel replication."

    // Elections and roles since Valkey 9.1.0 and Redis 8.8.
    RefusalsAreSent        "DV-137" -      Valkey92 "A voter tells a candidate why it refuses, and one that can no longer win starts again."
    VotesCountOnce         "DV-137" -      Valkey92 "A vote counts only after the request, and only once for each voter."
    PrioritiesBreakTies    "DV-138" -      Valkey92 "Of replicas with the same offset, the one with the lower cluster-replica-priority has the better rank."
    SettingsActAtOnce      "DV-140" -      Valkey92 "Allowing failovers, or changing cluster-require-full-coverage, acts in the same turn."
    OnlyFreshFailForces    "DV-141" -      Valkey92 "The best replica forces the vote only while its FAIL flag is at most two node timeouts old."
        + Valkey [9, 1, 5], [9, 2, 2];
    MasterFailedEnds       "DV-142" -      Valkey92 "A replica stops announcing its master's failure when that master recovers or is no longer its master."
        + Valkey [9, 1, 3];
    HandOverObeysNoFailover "DV-143" -     Valkey92 "A master that shuts down does not hand over to a replica with the flag nofailover."
        + Valkey [9, 0, 8], [9, 1, 4];
    OverdueLinksAreRenewed "DV-144" -      Valkey92 "A link is reopened when its PING has had no PONG for one node timeout, even if other data arrives."
        + Valkey [8, 0, 13], [8, 1, 12], [9, 0, 8], [9, 1, 4];
    BumpOvertakesEqual     "DV-145" -      Valkey92 "A bump without votes overtakes every known config epoch, also an equal one."
    GossipedAddressIsSaved "DV-146" -      Valkey92 "An address that is learned by gossip is saved in the same turn."
    CyclesAreRefused       "DV-147" -      Valkey92 "A claim that would close a cycle of replicas is ignored."
        + Valkey [8, 1, 13], [9, 0, 9], [9, 1, 5], [9, 2, 1];
    SavedCyclesStopStart   "DV-147" -      Valkey92 "A node does not start with a cycle of replicas in its nodes.conf."
        + Valkey [8, 1, 13], [9, 0, 9], [9, 1, 5], [9, 2, 2];
    ReplicasRefuseSlots    "DV-148" -      Valkey92 "A replica refuses to add, delete or flush slots."
        + Valkey [8, 0, 14], [8, 1, 13], [9, 0, 9], [9, 1, 5];
    RolelessBecomeReplicas "DV-149" -      Valkey92 "A node without a role that names a master is recorded as a replica."
        + Valkey [9, 0, 8], [9, 1, 4];
    HandshakesDoNotGossip  "DV-149" -      Valkey92 "Gossip on a link with a handshake record counts only if the sender's ID is known."
        + Valkey [8, 1, 13], [9, 0, 9], [9, 1, 5];
    MasterlessReplicaFollows "DV-149" -    Valkey92 "A replica without a known master follows a node that claims unassigned slots."
        + Valkey [8, 0, 13], [8, 1, 12], [9, 0, 8], [9, 1, 4];
    ClientAddressesAreChecked "DV-2" -     Valkey92 "A client address that is no IP address is ignored, and so is the secret of Redis 8."
        + Valkey [8, 0, 13], [8, 1, 12], [9, 0, 8], [9, 1, 4];
    SetslotRunsInTransactions "DV-23" -    Valkey92 "Inside a transaction or a script, SETSLOT does not wait for the replicas."
        + Valkey [8, 0, 14], [8, 1, 13], [9, 0, 9], [9, 1, 5];
    PausedImportsMayFail   "DV-59" -       Valkey92 "The target of a slot migration survives its failure while writes are paused."
        + Valkey [9, 0, 8], [9, 1, 4];
    TornTransactionIsCut   "DV-152" -      Valkey92 "An append-only file that ends inside a transaction is cut before its MULTI."
        + Valkey [8, 0, 11], [8, 1, 10], [9, 0, 6], [9, 1, 2];
    RefusedWriteFailsFetch "DV-60" Redis812 -       "An import fails if its target refuses a write, and is retried once the target has enough replicas."
    AofSwitchWaitsForLoad  "DV-157" Redis8 -        "CONFIG SET appendonly is accepted during a load, and takes effect at its end."
    SoftLimitCoversBacklog "DV-155" Redis812 Valkey91 "A replica's soft output limit is raised to the size of the backlog, like the hard one."
    ResetFlushIsPropagated "DV-153" Redis812 -      "CLUSTER RESET of a replica sends FLUSHALL to its append-only file and its own replicas."
    MovedReplicaIsEmpty    "DV-150" Redis812 -      "A replica that moves to another shard has offset 0, and counts as never connected."
    SubReplicaFollowsMaster "DV-151" Redis812 -     "A replica of a replica follows the master above after any heartbeat."

    // Replication and RDB files.
    RdbChannel             "DV-29" Redis8  -        "With repl-rdb-channel, a replica buffers the writes during a diskless full sync."
    DualChannel            "DV-29" -       Valkey81 "With dual-channel replication, a replica buffers the writes during a diskless full sync."
    RdbHasSlotSizes        "DV-68" Redis74 -        "An RDB file may have an opcode with the sizes of a slot."
    RdbNamesValkey         "DV-68" -       Valkey81 "An RDB file has the field valkey-ver, and the signature VALKEY is recognised."
    RdbSignatureIsValkey   "DV-68" -       Valkey90 "An RDB file begins with VALKEY; older replicas get the previous format."
    RdbToolGetsOldFormat   "DV-68" -       Valkey91 "`--rdb` of a tool that names no version gets the previous RDB format."
    SetPxatKeepsName       "DV-80" Redis72 Valkey81 "SET with PXAT is propagated as it was sent."
    SetExpiryKeepsName     "DV-80" Redis8  Valkey91 "Every SET with a TTL is propagated under the name that the client used."
    SideEffectsUnlink      "DV-80" Redis72 Valkey81 "With lazyfree-lazy-server-del, a key deleted as a side effect is propagated as UNLINK."

    // Hash fields with a TTL: Valkey has its own implementation of the commands of Redis.
    OwnFieldTtlSyntax      "DV-82" -       Valkey81 "Field commands and MSETEX have other error texts, and check arguments before the key."
    FieldOptionsGoAnywhere "DV-82" Redis8  -        "The conditions of HEXPIRE may follow the fields."
    HsetexChecksKey        "DV-82" -       Valkey91 "HSETEX takes NX and XX."
    ExpiredFieldsAreHidden "DV-82" -       Valkey81 "Only the cron deletes expired fields; commands treat them as missing."
    OwnFieldTtlPropagation "DV-82" -       Valkey81 "Field commands and MSETEX propagate other commands and send other keyspace events."
    FloatIncrementKeepsTtl "DV-82" Redis8  -        "HINCRBYFLOAT is propagated as HSETEX with KEEPTTL."
    OwnFieldTtlEncoding    "DV-82" -       Valkey81 "A hash with TTLs is never a listpack, has its own RDB type, and its digest ignores the TTLs."
    FieldTtlsRoundToNearest "DV-82" -      Valkey81 "HTTL and HEXPIRETIME round to the nearest second instead of up."

    // Commands and options.
    CommandInfoIsRevised   "DV-90" Redis72 Valkey81 "More commands have tips for cluster clients, and CLUSTER SLOTS and SHARDS run while the node loads."
    WaitsAreFlaggedBlocking "DV-90" Redis74 Valkey81 "WAIT and WAITAOF have the flag blocking, and scripts may call WAITAOF."
    SinterstoreOverwrites  "DV-90" Redis74 Valkey81 "The destination of SINTERSTORE has the key flag OW."
    LoadingNodesShowCluster "DV-90" -      Valkey81 "CLUSTER INFO, MYID, MYSHARDID and NODES run while the node loads."
    LoadingNodesShowTable  "DV-90" Redis812 -       "The CLUSTER subcommands that read the node table run while the node loads."
    StaleNodesServeScripts "DV-90" -       Valkey90 "SCRIPT EXISTS, FLUSH and SHOW run on a replica with stale data."
    ClientReplyAbortsMulti "DV-90" -       Valkey90 "CLIENT REPLY is refused inside a transaction."
    BusyNodesGreetClients  "DV-90" -       Valkey91 "SELECT and the CLIENT subcommands that set up a connection run while a script is busy."
    FieldExpiryNeedsMemory "DV-90" (Redis74 until Redis8) - "HEXPIRE and its family are refused above maxmemory."
    FieldTtlsAreNondeterministic "DV-90" Redis8 - "HTTL and HPTTL have the tip nondeterministic_output."
    HotKeysAreTracked      "DV-133" Redis8 -        "HOTKEYS exists."
    ImportMode             "DV-131" -      Valkey81 "The setting import-mode and CLIENT IMPORT-SOURCE exist."
    OverwritesAreAnnounced "DV-132" Redis8 -        "Replacing a whole value sends the keyspace events overwritten and type_changed."
    ClustersAreScanned     "DV-96" -       Valkey91 "CLUSTERSCAN scans the keys of all masters."
    SetComparesValues      "DV-91" Redis8  Valkey81 "SET takes IFEQ."
    ValuesHaveDigests      "DV-91" Redis8  -        "DIGEST and DELEX exist, and SET takes IFNE, IFDEQ and IFDNE."
    DelifeqDeletes         "DV-91" -       Valkey90 "DELIFEQ deletes a key that holds a given string."
    PastExpiryDeletes      "DV-91" -       Valkey81 "SET with an expiry time in the past deletes the key instead of writing it."
    BitopHasMoreOperators  "DV-91" Redis8  -        "BITOP takes DIFF, DIFF1, ANDOR and ONE."
    BitRangesAreCheckedFirst "DV-91" Redis74 Valkey81 "BITCOUNT and BITPOS check their arguments before the key."
    BitcountEndIsOptional  "DV-91" -       Valkey81 "BITCOUNT takes a start without an end."
    RanksHaveScores        "DV-92" Redis72 Valkey81 "ZRANK and ZREVRANK take WITHSCORE."
    ScansOmitValues        "DV-92" Redis74 Valkey81 "HSCAN takes NOVALUES."
    ScansOmitScores        "DV-92" -       Valkey81 "ZSCAN takes NOSCORES."
    SortPatternsStayInSlot "DV-92" Redis74 Valkey81 "SORT takes BY and GET patterns whose keys are in the slot of the sorted key."
    SearchesTakePolygons   "DV-92" -       Valkey90 "GEOSEARCH takes BYPOLYGON."
    XreadTakesLastEntry    "DV-93" Redis74 Valkey81 "XREAD takes the ID + for the last entry."
    GroupReadsPropagateId  "DV-93" Redis74 Valkey81 "Every XREADGROUP that delivers new entries also propagates XGROUP SETID."
    StreamsHaveDeletePolicies "DV-93" Redis8 -      "XDELEX and XACKDEL exist, and XADD and XTRIM take KEEPREF, DELREF and ACKED."
    GroupReadsClaim        "DV-93" Redis8  -        "XREADGROUP takes CLAIM, and propagates its deliveries with the group's previous ID."
    EntriesReadAreLimited  "DV-93" Redis8  -        "ENTRIESREAD of XGROUP is at most the number of added entries."
    StreamsHaveProducers   "DV-93" Redis8  -        "XADD takes IDMP and IDMPAUTO, and streams have settings for them."
    LastEntrySkipsDeleted  "DV-93" Redis74 -        "XREAD with + returns the last entry that is not deleted."
    EmptyStreamsHaveNoLastEntry "DV-93" -  Valkey90 "XREAD with + treats an empty stream like a missing one."
    ReadCountsSeeDeletions "DV-93" Redis72 Valkey81 "A group's count of entries read becomes unknown if entries after its last ID were deleted."
    LagCountsOnlyLiveEntries "DV-93" Redis72 -      "The lag of a group that is behind the first entry is the length of the stream."
    XsetidChecksDeletedId  "DV-93" Redis72 Valkey81 "XSETID refuses an ID below that of a deleted entry."
    GetexChecksExpiryFirst "DV-91" -       Valkey91 "GETEX checks its expiry time before the key."
    LongerStringsAreEmbedded "DV-91" -     Valkey91 "A string has the encoding embstr if it fits into 128 bytes with its key."
    EmptyWeightsAreRefused "DV-92" -       Valkey91 "SORT refuses an empty string as a number."
    AbortedQueuesAreFreed  "DV-97" -       Valkey81 "An error inside MULTI drops the queued commands, so EXEC is never redirected for their keys."
    OwnMessagesFollowReply "DV-97" Redis72 Valkey81 "A client gets the messages that its own command causes after the reply."
    ClustersHaveOneDatabase "DV-90" Redis72 Valkey81 "In cluster mode the setting databases is ignored, so COPY finds other databases out of range."
    AclKeepsRules          "DV-94" Redis72 Valkey81 "Users keep their command rules as given, denials name the user, and ACL LOG entries have IDs."
    AclHasDatabases        "DV-94" -       Valkey91 "ACL rules can restrict a user to some databases."
    ClientsAreKilledByAge  "DV-95" Redis74 Valkey81 "CLIENT KILL takes MAXAGE."
    ClientFiltersAreShared "DV-95" -       Valkey81 "CLIENT LIST takes the filters of CLIENT KILL, which takes several IDs and the type primary."
    ClientFiltersAreNegated "DV-95" -      Valkey90 "CLIENT LIST and KILL filter by name, library, flags and more, and take NOT- filters."
    CommandLogs            "DV-95" -       Valkey81 "COMMANDLOG shows slow commands, large requests and large replies."
    SavesAreCancelled      "DV-95" -       Valkey81 "BGSAVE takes CANCEL."
    ReadonlyNeedsNoCluster "DV-136" -      Valkey81 "A standalone server accepts READONLY and READWRITE."
    KeyslotNeedsNoCluster  "DV-136" -      Valkey91 "A standalone server answers CLUSTER KEYSLOT."

    // Texts and fields of replies.
    TextsAreRevised        "DV-74" Redis72 Valkey81 "Some errors are reworded, and CLUSTER HELP has another order."
    TextsSayValkey         "DV-74" -       Valkey81 "Errors, INFO and scripts name Valkey or the server instead of Redis."
    ScriptErrorSaysValkey  "DV-81" -       Valkey90 "The error about a command that scripts may not run names Valkey."
    UnknownCommandIsShort  "DV-74" Redis8  -        "The error about an unknown command without arguments ends after its name."
    CursorsAreUnsigned     "DV-74" Redis74 Valkey81 "The cursor of a scan may be neither negative nor empty."
    InfoShowsPause         "DV-118" -      Valkey81 "INFO shows the reason, the kind and the rest of a client pause."
    SlotsAreScannedInTurn  "DV-74" Redis74 Valkey81 "SCAN goes through the slots in order, and its cursor contains the slot."
    MemoryStatsShowTables  "DV-75" Redis74 Valkey81 "MEMORY STATS has fields about the tables of the databases."
    ClientsShowWatches     "DV-75" Redis74 Valkey81 "CLIENT LIST counts the watched keys."
    ClientsShowThread      "DV-75" Redis8  -        "CLIENT LIST shows the I/O thread."
    ClientsShowTraffic     "DV-75" -       Valkey81 "CLIENT LIST counts bytes and commands."
    ScriptTimeIsFrozen     "DV-81" Redis72 Valkey81 "TIME in a script returns the start of the script until the node answers BUSY."
    ScriptEnginesAreNamed  "DV-81" -       Valkey81 "The engine of a shebang is looked up by name; function names are checked after loading."
    ScriptEnginesAreModules "DV-81" -      Valkey91 "SCRIPT DEBUG takes an engine, and scripts learn which subcommand is unknown."

    // The command line tool that is installed with the server.
    CliTakesOneAddress     "DV-66" Redis74 Valkey81 "`--cluster create` parses a single address, and the tool has -4, -6, -t and --count."
    CliHasKeyStatistics    "DV-66" Redis8  -        "The tool has --keystats, --top and --cursor."
    CliIsValkeys           "DV-67" -       Valkey81 "The tool is valkey-cli: it says primary, creates small clusters and tolerates more errors."
    CliReadsOwnVariables   "DV-67" -       Valkey90 "The tool reads VALKEYCLI_AUTH and VALKEYCLI_CLUSTER_YES."
    CliMovesRanges         "DV-62" -       Valkey91 "The tool plans slots as ranges and can move them whole; it has --mptcp."
    CliRemovesUnreachable  "DV-66" -       Valkey91 "`--cluster del-node` removes a node that it cannot reach."

    // Not simulated, but the importers and doctor must know.
    ModulesAreBundled      "DV-75" Redis8  -        "The official image loads modules, and its entrypoint repairs the owners of folders."
}
