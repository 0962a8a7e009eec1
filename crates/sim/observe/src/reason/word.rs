//! The word for every reason, as used in scenarios and reports.

use super::*;

/// Gives each value of each type its word.
macro_rules! words {
    ($($type:ident { $($variant:ident = $word:literal,)+ })+) => {$(
        impl $type {
            /// The words of all values, in the order of declaration.
            pub const WORDS: &'static [&'static str] = &[$($word),+];

            /// The word that scenarios and reports use.
            pub const fn word(self) -> &'static str {
                match self {
                    $($type::$variant { .. } => $word,)+
                }
            }
        }
    )+};
}

words! {
    Arrival {
        Meet = "meet",
        MetBy = "met-by",
        Gossip = "gossip",
    }
    Departure {
        HandshakeTimeout = "handshake-timeout",
        AlreadyKnown = "already-known",
        Forget = "forget",
        Reset = "reset",
    }
    AddressSource {
        Packet = "packet",
        Gossip = "gossip",
        Socket = "socket",
    }
    LinkDown {
        ConnectFailed = "connect-failed",
        Broken = "broken",
        Stale = "stale",
        SendBufferLimit = "send-buffer-limit",
        AddressChanged = "address-changed",
        IdMismatch = "id-mismatch",
        Replaced = "replaced",
        PeerRemoved = "peer-removed",
        BadFraming = "bad-framing",
        MetAgain = "met-again",
        Killed = "killed",
    }
    Ignored {
        UnknownSender = "unknown-sender",
        UnknownSubject = "unknown-subject",
        Filtered = "filtered",
        OldUpdate = "old-update",
        NotMyReplica = "not-my-replica",
        InvalidVote = "invalid-vote",
        UpdateAboutMyself = "update-about-myself",
    }
    FailCleared {
        ReplicaReachable = "replica-reachable",
        MasterWithoutSlots = "master-without-slots",
        NobodyServesItsSlots = "nobody-serves-its-slots",
    }
    StateCause {
        SlotUnassigned = "slot-unassigned",
        SlotOwnerFailed = "slot-owner-failed",
        Minority = "minority",
    }
    StateHold {
        Boot = "boot",
        Rejoin = "rejoin",
    }
    CannotFailover {
        DataAge = "data-age",
        WaitingDelay = "waiting-delay",
        Expired = "expired",
        WaitingVotes = "waiting-votes",
        NoFailover = "no-failover",
        NoData = "no-data",
        Refused = "refused",
        MasterWithoutSlots = "master-without-slots",
    }
    VoteDenied {
        NoVoter = "no-voter",
        OldEpoch = "old-epoch",
        Starting = "starting",
        AlreadyVoted = "already-voted",
        RequesterIsMaster = "requester-is-master",
        UnknownMaster = "unknown-master",
        MasterUp = "master-up",
        Hook = "hook",
        TooSoon = "too-soon",
        SlotEpoch = "slot-epoch",
    }
    PromotionCause {
        Election = "election",
        ManualFailover = "manual-failover",
        Takeover = "takeover",
        Reset = "reset",
        Update = "update",
        LeftMaster = "left-master",
    }
    ReconfigureCause {
        SlotsTaken = "slots-taken",
        SubReplica = "sub-replica",
        Migration = "migration",
        Command = "command",
    }
    ManualFailoverKind {
        Default = "default",
        Force = "force",
        Takeover = "takeover",
        HandOver = "hand-over",
    }
    NoMigration {
        ClusterDown = "cluster-down",
        Barrier = "barrier",
        NotTheCandidate = "not-the-candidate",
        TooEarly = "too-early",
    }
    EpochCause {
        Election = "election",
        Bump = "bump",
        Collision = "collision",
        Command = "command",
        Update = "update",
        Reset = "reset",
        LateMessage = "late-message",
    }
    BindCause {
        Claim = "claim",
        Update = "update",
        Promotion = "promotion",
        Command = "command",
        OwnerDemoted = "owner-demoted",
        OwnerForgotten = "owner-forgotten",
        KeysFound = "keys-found",
        Released = "released",
        Migration = "migration",
        ReplicaClaim = "replica-claim",
    }
    SlotMark {
        Migrating = "migrating",
        Importing = "importing",
    }
    OpenCause {
        Command = "command",
        KeysFound = "keys-found",
        Failover = "failover",
        Replicated = "replicated",
    }
    CloseCause {
        Stable = "stable",
        Given = "given",
        Assigned = "assigned",
        Demoted = "demoted",
        Forgotten = "forgotten",
        Reset = "reset",
        Elsewhere = "elsewhere",
    }
    MigrateStage {
        Connect = "connect",
        Write = "write",
        Read = "read",
    }
    SlotMigrationStage {
        Started = "started",
        Streaming = "streaming",
        Paused = "paused",
        Granted = "granted",
        Succeeded = "succeeded",
    }
    SlotMigrationFailure {
        Cancelled = "cancelled",
        ConnectFailed = "connect-failed",
        Refused = "refused",
        ConnectionLost = "connection-lost",
        Silent = "silent",
        OwnerChanged = "owner-changed",
        RoleChanged = "role-changed",
        Flushed = "flushed",
        PauseOver = "pause-over",
        Unconfirmed = "unconfirmed",
        OutputLimit = "output-limit",
        OutOfMemory = "out-of-memory",
    }
    ReplicaDropped {
        Silent = "silent",
        OutputLimit = "output-limit",
        Answered = "answered",
        NoSnapshot = "no-snapshot",
    }
    ReplicationDown {
        ConnectFailed = "connect-failed",
        Lost = "lost",
        Timeout = "timeout",
        Refused = "refused",
        Repointed = "repointed",
        NotKept = "not-kept",
        Unreadable = "unreadable",
    }
    DataSource {
        Log = "log",
        Snapshot = "snapshot",
    }
    DamageCause {
        BadManifest = "bad-manifest",
        MissingFile = "missing-file",
        BadFormat = "bad-format",
        EndsEarly = "ends-early",
        EndsEarlyBeforeOthers = "ends-early-before-others",
        UnknownCommand = "unknown-command",
        Crash = "crash",
        Snapshot = "snapshot",
    }
    ExitCause {
        ConfigNotSaved = "config-not-saved",
        ConfigCorrupt = "config-corrupt",
        AofNotWritten = "aof-not-written",
        DataCorrupt = "data-corrupt",
        UsersCorrupt = "users-corrupt",
        Shutdown = "shutdown",
        ReplicaCannotPersist = "replica-cannot-persist",
        ReplicaWithSlots = "replica-with-slots",
        ReplicaWithoutMaster = "replica-without-master",
        WaitInTransaction = "wait-in-transaction",
        Assertion = "assertion",
        Signal = "signal",
        Watchdog = "watchdog",
        DebugCommand = "debug-command",
        StartScript = "start-script",
        ErrorStatus = "error-status",
        DeletionWhilePaused = "deletion-while-paused",
        ImportIntoUsedSlot = "import-into-used-slot",
        ImportFailedWhilePaused = "import-failed-while-paused",
        UnusablePort = "unusable-port",
    }
}
