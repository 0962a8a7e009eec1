//! The reasons for decisions and refusals, with at least one value for each reason that Redis logs.
//!
//! These catalogues grow: a later release may add variants to each enum. End a `match` on a reason with a `_` arm.

mod word;

use rcsim_protocol::{Epoch, Slot};

/// How a node came into a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Arrival {
    /// CLUSTER MEET named its address (HS-1).
    Meet,
    /// It sent a MEET itself (HS-4).
    MetBy,
    /// Another node gossiped about it (GS-11).
    Gossip,
}

/// Why a record was taken out of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Departure {
    /// The handshake got no answer in time (HS-8).
    HandshakeTimeout,
    /// The handshake found a node that was known already (HS-6).
    AlreadyKnown,
    /// CLUSTER FORGET (CM-19).
    Forget,
    /// CLUSTER RESET (CM-22).
    Reset,
}

/// How a new address was learned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AddressSource {
    /// From a packet of the node itself (HS-9).
    Packet,
    /// From gossip about a node that does not answer (GS-10).
    Gossip,
    /// From the socket on which a MEET or PING came in: the node's own address (HS-10).
    Socket,
}

/// Why an outbound or inbound link went down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LinkDown {
    /// The connection could not be opened (CR-4).
    ConnectFailed,
    /// The peer closed or reset it, or an I/O error struck (LK-7).
    Broken,
    /// The node dropped it to try a fresh one: half the timeout without an answer (CR-6.2).
    Stale,
    /// More is waiting to be sent than `cluster-link-sendbuf-limit` allows (LK-9).
    SendBufferLimit,
    /// The peer's address changed (HS-9, GS-10).
    AddressChanged,
    /// The peer answered with another id (HS-7).
    IdMismatch,
    /// A newer inbound link of the same peer replaced it (LK-5).
    Replaced,
    /// The record of the peer was deleted (ND-22).
    PeerRemoved,
    /// The bytes on it were not cluster-bus messages (WR-13), or its first message did not name its sender (DV-25).
    BadFraming,
    /// The peer sent MEET again: it lacks my link to it (DV-9).
    MetAgain,
    /// DEBUG CLUSTERLINK KILL closed it (CM-37).
    Killed,
}

/// Why a packet had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Ignored {
    /// Its sender is not in the table (HS-12, PK-19 … PK-25).
    UnknownSender,
    /// FAIL about a node that is not in the table (PK-19).
    UnknownSubject,
    /// The debug filter drops its type (PK-5).
    Filtered,
    /// An UPDATE that is not newer than the known configuration (PK-24).
    OldUpdate,
    /// MFSTART from a node that is not my replica (PK-23).
    NotMyReplica,
    /// A vote that is too old, or from a node that has no vote (PK-22).
    InvalidVote,
    /// An UPDATE about myself (SO-1).
    UpdateAboutMyself,
}

/// Why FAIL was taken off a node (FD-14).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FailCleared {
    /// It is a replica and answers again.
    ReplicaReachable,
    /// It is a master without slots and answers again.
    MasterWithoutSlots,
    /// It responds again, and its slots were not taken over within twice the node timeout.
    NobodyServesItsSlots,
}

/// Why the cluster is down in a node's view (ST-3, ST-5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StateCause {
    /// A slot has no owner, and full coverage is required.
    SlotUnassigned(Slot),
    /// A slot's owner has failed, and full coverage is required.
    SlotOwnerFailed(Slot),
    /// The node reaches only a minority of the masters with slots.
    Minority {
        /// Masters with slots that it reaches, itself included.
        reachable: u32,
        /// How many it has to reach.
        needed: u32,
    },
}

/// Why the state stays `fail` although nothing is wrong any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StateHold {
    /// A master stays out of the cluster for its first two seconds (ST-2).
    Boot,
    /// A master that was in a minority waits before it serves again (ST-7).
    Rejoin,
}

/// Why a replica cannot start an election now (EL-2 … EL-13).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CannotFailover {
    /// Its data is older than the validity factor allows (EL-5).
    DataAge {
        /// Age of the data, in milliseconds.
        age_ms: i64,
        /// The oldest it may be, in milliseconds.
        limit_ms: i64,
    },
    /// The delay before the election is not over (EL-8).
    WaitingDelay,
    /// The attempt has expired (EL-8).
    Expired,
    /// Votes are still missing (EL-11).
    WaitingVotes,
    /// `cluster-replica-no-failover` forbids it (EL-2).
    NoFailover,
    /// Its offset is 0, and `cluster-replica-no-failover` is `if-empty` (DV-139).
    NoData,
    /// So many voters have refused that the attempt cannot succeed (DV-137).
    Refused,
    /// Its master has no slots (EL-2).
    MasterWithoutSlots,
}

impl CannotFailover {
    /// Whether the replica has asked for votes, and has not got enough.
    pub fn is_lost_election(self) -> bool {
        matches!(self, CannotFailover::Expired | CannotFailover::Refused)
    }

    /// Whether the replica only has to wait.
    pub fn is_waiting(self) -> bool {
        matches!(self, CannotFailover::WaitingDelay | CannotFailover::WaitingVotes)
    }
}

/// Why a vote was not given, in the order of the checks (EL-14).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VoteDenied {
    /// The voter is a replica or has no slots; Redis logs nothing here (EL-14.1).
    NoVoter,
    /// The request's epoch is older than the voter's current epoch (EL-14.2).
    OldEpoch {
        /// Epoch of the request.
        request: Epoch,
        /// The voter's current epoch.
        current: Epoch,
    },
    /// The voter voted in this epoch already (EL-14.3).
    AlreadyVoted {
        /// The epoch of that vote.
        epoch: Epoch,
    },
    /// The requester is a master in the voter's table (EL-14.4).
    RequesterIsMaster,
    /// The voter does not know the requester's master (EL-14.4).
    UnknownMaster,
    /// The requester's master is up in the voter's view, and the request is not forced (EL-14.4).
    MasterUp,
    /// The voter voted for a replica of the same master less than twice the node timeout ago (EL-14.5).
    TooSoon {
        /// Milliseconds that are still to pass.
        wait_ms: i64,
    },
    /// A claimed slot belongs to an owner with a greater epoch than the request's (EL-14.6).
    SlotEpoch {
        /// The slot.
        slot: Slot,
        /// Config epoch of its owner in the voter's table.
        owner: Epoch,
        /// Config epoch of the request.
        request: Epoch,
    },
    /// The voter has just started, and its state is still fail (DV-42).
    Starting,
    /// A real server would grant the vote, but a test's hook refuses it.
    Hook,
}

/// How a replica became a master.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PromotionCause {
    /// It won an election after its master failed (EL-18).
    Election,
    /// It won an election that an operator started: CLUSTER FAILOVER, plain or FORCE (MF-4, MF-5).
    ManualFailover,
    /// An operator promoted it without an election: CLUSTER FAILOVER TAKEOVER (MF-6).
    Takeover,
    /// CLUSTER RESET (CM-22).
    Reset,
    /// After an UPDATE message (PK-24), or a message in which a demoted master names it as its successor (DV-8).
    Update,
    /// CLUSTER REPLICATE NO ONE (DV-45).
    LeftMaster,
}

/// Why a node became a replica, or the replica of another master.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReconfigureCause {
    /// Its (or its master's) last slot went to the new master (SO-9).
    SlotsTaken,
    /// Its master turned out to be a replica itself (SO-10).
    SubReplica,
    /// It moved to a master that had lost its replicas (RM-7).
    Migration,
    /// CLUSTER REPLICATE (CM-21).
    Command,
}

/// The form of a manual failover (MF-4 … MF-6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ManualFailoverKind {
    /// With the master's help: it pauses its clients first.
    Default,
    /// Without the master, but with votes.
    Force,
    /// Without master and votes.
    Takeover,
    /// Its master is about to end, and told it to take over; with votes (DV-50).
    HandOver,
}

/// Why a replica does not migrate to an orphaned master (RM-2, RM-5, RM-6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum NoMigration {
    /// The cluster is down in its view.
    ClusterDown,
    /// Its own master would be left with too few replicas.
    Barrier {
        /// Replicas of its master that work, itself included.
        working: u32,
        /// `cluster-migration-barrier`.
        barrier: i32,
    },
    /// Another replica is the candidate.
    NotTheCandidate,
    /// The master has not been orphaned for long enough.
    TooEarly,
}

/// How a config epoch was raised.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum EpochCause {
    /// The node won an election (EL-18).
    Election,
    /// Without a vote: BUMPEPOCH, TAKEOVER (EP-3).
    Bump,
    /// Another master had the same one (EP-6).
    Collision,
    /// CLUSTER SET-CONFIG-EPOCH (CM-23).
    Command,
    /// An UPDATE about the node itself (PK-24).
    Update,
    /// CLUSTER RESET HARD (CM-22).
    Reset,
    /// A late message of the master that it replaced had an older epoch for it (DV-8). Only server binaries report this.
    LateMessage,
}

/// Why a slot got another owner in a node's view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BindCause {
    /// A heartbeat of a master claimed it (SO-2).
    Claim,
    /// An UPDATE message (PK-24).
    Update,
    /// The node was promoted (EL-18).
    Promotion,
    /// A command of an operator: ADDSLOTS, DELSLOTS, FLUSHSLOTS, RESET … (CM-13 …).
    Command,
    /// Its owner turned into a replica (PK-14).
    OwnerDemoted,
    /// Its owner was forgotten (ND-22).
    OwnerForgotten,
    /// A master that started has keys of it, and it had no owner (BT-7).
    KeysFound,
    /// The node it was imported from stopped claiming it (DV-12).
    Released,
    /// It came with all of its keys (DV-58).
    Migration,
    /// A heartbeat of a replica listed it for that replica's master. Only a faulty server binary obeys that (SO-2).
    ReplicaClaim,
}

/// The side of a slot migration on which a node is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SlotMark {
    /// The source: the slot leaves it.
    Migrating,
    /// The target: the slot comes to it.
    Importing,
}

/// Why a slot was opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OpenCause {
    /// CLUSTER SETSLOT (MIG-2, MIG-3).
    Command,
    /// A master that started has keys of it, and it belongs to another one (BT-7).
    KeysFound,
    /// The other end has a new master (DV-12).
    Failover,
    /// A replica got the mark from its master (DV-23, DV-104).
    Replicated,
}

/// Why a mark was taken off a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CloseCause {
    /// CLUSTER SETSLOT STABLE (MIG-4).
    Stable,
    /// CLUSTER SETSLOT NODE (MIG-5, MIG-7).
    Given,
    /// ADDSLOTS or DELSLOTS touched it (CM-13).
    Assigned,
    /// The node became a replica (SO-6).
    Demoted,
    /// The other end was forgotten (ND-22).
    Forgotten,
    /// CLUSTER RESET (CM-22).
    Reset,
    /// The slot went to another shard than the mark says, or its owner gave it up (DV-12).
    Elsewhere,
}

/// The step at which a MIGRATE failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MigrateStage {
    /// Connecting to the target.
    Connect,
    /// Sending the keys.
    Write,
    /// Waiting for the replies.
    Read,
}

/// How far slots are that move whole (DV-58).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SlotMigrationStage {
    /// The source was told to, or the target agreed.
    Started,
    /// The target has all keys of the snapshot, and gets the writes since.
    Streaming,
    /// The source lets all writes wait.
    Paused,
    /// The source said that the target may take the slots.
    Granted,
    /// The target has the slots.
    Succeeded,
}

/// Why slots did not move (DV-59).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SlotMigrationFailure {
    /// CLUSTER CANCELSLOTMIGRATIONS.
    Cancelled,
    /// The other node could not be reached.
    ConnectFailed,
    /// The other node refused.
    Refused,
    /// The connection between the two broke.
    ConnectionLost,
    /// Nothing was heard of the other node for `repl-timeout`.
    Silent,
    /// A slot has another owner now.
    OwnerChanged,
    /// The node is a replica now, or has just become a master.
    RoleChanged,
    /// The data were flushed.
    Flushed,
    /// The pause of the writes was over before the target had taken the slots.
    PauseOver,
    /// The source had granted the slots, and serves them again because it did not hear that they were taken: if they
    /// were, writes since then are lost.
    Unconfirmed,
    /// More had piled up for the target than `client-output-buffer-limit` allows.
    OutputLimit,
    /// The target has no memory for the keys.
    OutOfMemory,
}

/// Why a master closed the connection of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReplicaDropped {
    /// It acknowledged or received nothing for `repl-timeout` (RP-22).
    Silent,
    /// More had piled up for it than `client-output-buffer-limit` allows (RP-22).
    OutputLimit,
    /// It sent a command that has a reply: nothing but the stream may come on its connection (RP-22).
    Answered,
    /// The snapshot that it waited for was not saved (RP-18).
    NoSnapshot,
}

/// Why the replication link went down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReplicationDown {
    /// The connection could not be opened.
    ConnectFailed,
    /// The connection was lost.
    Lost,
    /// Nothing was received for `repl-timeout` (RP-12).
    Timeout,
    /// The master refused, or sent an invalid reply (RP-10, RP-11).
    Refused,
    /// The node follows another master now (RP-27), or none (RP-25).
    Repointed,
    /// The received snapshot could not be written to the disk (RP-21).
    NotKept,
    /// The snapshot that came is of a version that the replica does not read (DV-68).
    Unreadable,
}

/// Where data were loaded from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DataSource {
    /// The append-only file (AO-15).
    Log,
    /// A snapshot (RB-5).
    Snapshot,
}

/// Why data cannot be loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DamageCause {
    /// The manifest of the append-only file is invalid (AO-2).
    BadManifest,
    /// The manifest lists a file that is not there (AO-15).
    MissingFile,
    /// A file contains bytes that are no command (AO-15).
    BadFormat,
    /// A file ends in the middle of a command, and `aof-load-truncated` is off (AO-15).
    EndsEarly,
    /// A file ends in the middle of a command, and another one follows (AO-15).
    EndsEarlyBeforeOthers,
    /// A file has a command that does not exist (AO-15).
    UnknownCommand,
    /// A file has a command on which Redis crashes (AO-15).
    Crash,
    /// A snapshot is damaged (RB-6, AO-16).
    Snapshot,
}

/// Why a process ended itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ExitCause {
    /// nodes.conf could not be written (BS-4).
    ConfigNotSaved,
    /// nodes.conf could not be read (NC-7, NC-8).
    ConfigCorrupt,
    /// The append-only file could not be written or synced, and `appendfsync` is `always`; or it could not be opened at
    /// the start (AO-5).
    AofNotWritten,
    /// The data on the disk could not be loaded (AO-15).
    DataCorrupt,
    /// A line about a user in redis.conf cannot be understood (CM-36).
    UsersCorrupt,
    /// It was told to shut down, and did so normally (RB-7).
    Shutdown,
    /// Redis stops on an assertion here: a replica cannot keep what its master sends (AO-11).
    ReplicaCannotPersist,
    /// Redis stops on an assertion here: a node that owns slots was to become a replica (RP-27, IV-6).
    ReplicaWithSlots,
    /// Redis dereferences a null pointer here: a replica that does not know its master saw a claim to slots without
    /// an owner (SO-9).
    ReplicaWithoutMaster,
    /// Valkey stops on an assertion here: a command in a transaction has to wait for replicas (DV-23).
    WaitInTransaction,
    /// A server binary stopped on an assertion or a panic that has no cause of its own above.
    Assertion,
    /// A server binary died of a signal, such as SIGSEGV.
    Signal,
    /// The watchdog ended a server binary that used processor time without ever blocking, or was deadlocked.
    Watchdog,
    /// A command told a server binary to crash, such as DEBUG SEGFAULT.
    DebugCommand,
    /// The script before its start has failed, so the server did not start.
    StartScript,
    /// A server binary exited with an error status that has no cause of its own above.
    ErrorStatus,
    /// Redis stops on an assertion here: the keys of a lost slot are deleted while writes are paused (DV-105).
    DeletionWhilePaused,
    /// Valkey stops on an assertion here: the target of an atomic slot migration has a key in one of the slots (DV-59).
    ImportIntoUsedSlot,
    /// Valkey stops on an assertion here: an atomic slot migration fails while the target's writes are paused (DV-59).
    ImportFailedWhilePaused,
    /// The settings give the starting process no client port, or no bus port that it can use (BT-1).
    UnusablePort,
}
