//! The text for every reason: short clauses that follow a sentence.
//!
//! A node decides by what it knows, so the text says `slot 5 has no known owner`, not `has no owner`.

use rcsim_observe::reason::{
    AddressSource, Arrival, BindCause, CannotFailover, DamageCause, DataSource, Departure, EpochCause,
    ExitCause, FailCleared, Ignored, LinkDown, NoMigration, PromotionCause, ReconfigureCause, ReplicaDropped,
    ReplicationDown, SlotMigrationFailure, StateCause, StateHold, VoteDenied,
};

/// How a node was added to a node table.
pub fn arrival(how: Arrival) -> &'static str {
    match how {
        Arrival::Meet => "CLUSTER MEET was called with that address",
        Arrival::MetBy => "that node sent a MEET",
        Arrival::Gossip => "through gossip",
    }
}

/// Why a node was removed from a node table.
pub fn departure(why: Departure) -> &'static str {
    match why {
        Departure::HandshakeTimeout => "the handshake got no answer",
        Departure::AlreadyKnown => "the handshake reached a node that is already known",
        Departure::Forget => "CLUSTER FORGET",
        Departure::Reset => "CLUSTER RESET",
    }
}

/// How an address was learned.
pub fn address_source(source: AddressSource) -> &'static str {
    match source {
        AddressSource::Packet => "a packet came from that address",
        AddressSource::Gossip => "through gossip, while the old address does not answer",
        AddressSource::Socket => "a peer connected to it at that address",
    }
}

/// Why a link was closed.
pub fn link_down(why: LinkDown) -> &'static str {
    match why {
        LinkDown::ConnectFailed => "the connection could not be opened",
        LinkDown::Broken => "the connection broke",
        LinkDown::Stale => "no reply for half the node timeout, so it reconnects",
        LinkDown::SendBufferLimit => "the send buffer exceeded cluster-link-sendbuf-limit",
        LinkDown::AddressChanged => "the peer's address changed",
        LinkDown::IdMismatch => "a different node answered at that address",
        LinkDown::Replaced => "a newer inbound link replaced it",
        LinkDown::PeerRemoved => "the peer was removed from the node table",
        LinkDown::BadFraming => {
            "the received bytes were not a cluster bus message, or did not name their sender"
        }
        LinkDown::MetAgain => "the peer sent MEET again, because it has no link from this node",
        LinkDown::Killed => "DEBUG CLUSTERLINK KILL closed it",
    }
}

/// Why a packet had no effect.
pub fn ignored(why: Ignored) -> &'static str {
    match why {
        Ignored::UnknownSender => "the sender is unknown",
        Ignored::UnknownSubject => "the packet is about an unknown node",
        Ignored::Filtered => "the debug packet filter drops this type",
        Ignored::OldUpdate => "the packet has no newer config epoch than the known one",
        Ignored::NotMyReplica => "the sender is not a replica of this node",
        Ignored::InvalidVote => "the vote is for an old epoch, or its sender may not vote",
        Ignored::UpdateAboutMyself => "the packet is about the receiver itself",
    }
}

/// Why FAIL was cleared, as a predicate of the node that had the flag.
pub fn fail_cleared(why: FailCleared) -> &'static str {
    match why {
        FailCleared::ReplicaReachable => "is a replica and responds again",
        FailCleared::MasterWithoutSlots => "has no slots and responds again",
        FailCleared::NobodyServesItsSlots => {
            "responds again, and no replica replaced it within twice the node timeout"
        }
    }
}

/// Why the cluster is down.
pub fn state_cause(cause: StateCause) -> String {
    match cause {
        StateCause::SlotUnassigned(slot) => format!("slot {slot} has no known owner"),
        StateCause::SlotOwnerFailed(slot) => format!("the owner of slot {slot} is marked FAIL"),
        StateCause::Minority { reachable, needed } => {
            format!("a majority needs {needed} masters, and it can reach only {reachable}")
        }
    }
}

/// Why the state remains `fail` for now.
pub fn state_hold(why: StateHold) -> &'static str {
    match why {
        StateHold::Boot => "a master that has just started waits before it serves clients",
        StateHold::Rejoin => {
            "a master that was cut off from the majority waits before it serves clients again"
        }
    }
}

/// No data can be older than this.
const TEN_YEARS_MS: i64 = 315_000_000_000;

/// Why a replica does not start an election.
pub fn cannot_failover(why: CannotFailover) -> String {
    match why {
        // Without a master since its start, the age is counted from 1970 (EL-4).
        CannotFailover::DataAge { age_ms, .. } if age_ms > TEN_YEARS_MS => {
            "it has not synced with a master since it started or became a replica".to_owned()
        }
        CannotFailover::DataAge { age_ms, limit_ms } => {
            format!("its data is too old ({age_ms} ms; the limit is {limit_ms} ms)")
        }
        CannotFailover::WaitingDelay => "the election delay has not passed yet".to_owned(),
        CannotFailover::Expired => "it did not get a majority of the votes in time".to_owned(),
        CannotFailover::WaitingVotes => "it has no majority yet".to_owned(),
        CannotFailover::NoFailover => "cluster-replica-no-failover forbids it".to_owned(),
        CannotFailover::NoData => "it has no data, and cluster-replica-no-failover is if-empty".to_owned(),
        CannotFailover::Refused => "voters have refused, and too few are left for a majority".to_owned(),
        CannotFailover::MasterWithoutSlots => "in its view, its master has no slots".to_owned(),
    }
}

/// Why a vote was refused.
pub fn vote_denied(why: VoteDenied) -> String {
    match why {
        VoteDenied::NoVoter => "only masters with slots vote, and in its own view it is not one".to_owned(),
        VoteDenied::Starting => "the voter has just started, and is still in its startup delay".to_owned(),
        VoteDenied::OldEpoch { request, current } => {
            format!("the request is for epoch {request}, but the voter is already at epoch {current}")
        }
        VoteDenied::AlreadyVoted { epoch } => format!("the voter has already voted in epoch {epoch}"),
        VoteDenied::RequesterIsMaster => "the voter sees the candidate as a master".to_owned(),
        VoteDenied::UnknownMaster => "the voter does not know the candidate's master".to_owned(),
        VoteDenied::Hook => "the test's hook refuses it".to_owned(),
        VoteDenied::MasterUp => "the voter has not marked the candidate's master FAIL".to_owned(),
        VoteDenied::TooSoon { wait_ms } => {
            format!(
                "the voter recently voted for a replica of the same master, and must wait another {wait_ms} ms"
            )
        }
        VoteDenied::SlotEpoch { slot, owner, request } => {
            format!(
                "the candidate claims slot {slot} with config epoch {request}, but the voter knows an \
                 owner with the newer epoch {owner}"
            )
        }
    }
}

/// How a replica became a master.
pub fn promotion(cause: PromotionCause) -> &'static str {
    match cause {
        PromotionCause::Election => "it won the election",
        PromotionCause::ManualFailover => "it won the election of a manual failover",
        PromotionCause::Takeover => "CLUSTER FAILOVER TAKEOVER promoted it without an election",
        PromotionCause::Reset => "CLUSTER RESET",
        PromotionCause::Update => "a message from another node named it as a master",
        PromotionCause::LeftMaster => "CLUSTER REPLICATE NO ONE",
    }
}

/// Why a node replicates a master.
pub fn reconfigured(cause: ReconfigureCause) -> &'static str {
    match cause {
        ReconfigureCause::SlotsTaken => "the new master has taken over all slots of the shard",
        ReconfigureCause::SubReplica => "its master turned out to be a replica itself",
        ReconfigureCause::Migration => {
            "replica migration, because it saw that master without a working replica"
        }
        ReconfigureCause::Command => "CLUSTER REPLICATE",
    }
}

/// Why a replica does not migrate to an orphaned master.
pub fn no_migration(why: NoMigration) -> String {
    match why {
        NoMigration::ClusterDown => "it sees the cluster as down".to_owned(),
        NoMigration::Barrier { working, barrier } => {
            format!(
                "its own master must keep {barrier} (cluster-migration-barrier) of the {working} \
                working replicas that it sees"
            )
        }
        NoMigration::NotTheCandidate => "in its view, it is another replica's turn to migrate".to_owned(),
        NoMigration::TooEarly => "that master has not been without replicas for long enough".to_owned(),
    }
}

/// Why a config epoch was increased.
pub fn epoch(cause: EpochCause) -> &'static str {
    match cause {
        EpochCause::Election => "it won an election",
        EpochCause::Bump => "it raised its epoch without an election",
        EpochCause::Collision => "another master had the same config epoch",
        EpochCause::Command => "CLUSTER SET-CONFIG-EPOCH",
        EpochCause::Update => "an UPDATE message about itself carried this epoch",
        EpochCause::LateMessage => "a delayed message from its former master carried this older epoch",
        EpochCause::Reset => "CLUSTER RESET HARD",
    }
}

/// Why slots got a different owner.
pub fn bind(cause: BindCause) -> &'static str {
    match cause {
        BindCause::Claim => "the new owner announced it",
        BindCause::ReplicaClaim => "a replica of the new owner announced it",
        BindCause::Update => "an UPDATE message announced it",
        BindCause::Promotion => "the new owner was promoted",
        BindCause::Command => "set by an operator's command",
        BindCause::OwnerDemoted => "the owner became a replica",
        BindCause::OwnerForgotten => "the owner was removed from the node table",
        BindCause::KeysFound => "it found keys for unassigned slots in its data",
        BindCause::Released => "it was importing them, and the source gave them up",
        BindCause::Migration => "an atomic slot migration finished",
    }
}

/// Why the replication link is down.
pub fn replication_down(why: ReplicationDown) -> &'static str {
    match why {
        ReplicationDown::ConnectFailed => "the connection could not be opened",
        ReplicationDown::Lost => "the connection was lost",
        ReplicationDown::Timeout => "the master was silent for longer than repl-timeout",
        ReplicationDown::Refused => "the master refused to sync",
        ReplicationDown::Repointed => "it switched to another master, or became a master",
        ReplicationDown::NotKept => "the received snapshot could not be written to disk",
        ReplicationDown::Unreadable => "its version cannot read its master's snapshot format",
    }
}

/// Why a master closed the connection of a replica.
pub fn replica_dropped(why: ReplicaDropped) -> &'static str {
    match why {
        ReplicaDropped::Silent => "the replica was silent for longer than repl-timeout",
        ReplicaDropped::OutputLimit => "the replica's output buffer exceeded its limit",
        ReplicaDropped::Answered => "the replica sent a command that produces a reply",
        ReplicaDropped::NoSnapshot => "the snapshot for the replica could not be saved",
    }
}

/// The source of loaded data.
pub fn data_source(from: DataSource) -> &'static str {
    match from {
        DataSource::Log => "from the append-only file",
        DataSource::Snapshot => "from a snapshot",
    }
}

/// What is wrong with data that cannot be loaded.
pub fn damage(why: DamageCause) -> &'static str {
    match why {
        DamageCause::BadManifest => "the AOF manifest is invalid",
        DamageCause::MissingFile => "the AOF manifest lists a file that is missing",
        DamageCause::BadFormat => "an AOF file contains bytes that are not a command",
        DamageCause::EndsEarly => "an AOF file is truncated, and aof-load-truncated is off",
        DamageCause::EndsEarlyBeforeOthers => "an AOF file other than the last one is truncated",
        DamageCause::UnknownCommand => "an AOF file contains an unknown command",
        DamageCause::Crash => "an AOF file contains a command that crashes Redis",
        DamageCause::Snapshot => "a snapshot has the format of another version, or is damaged",
    }
}

/// Why a process ended itself.
pub fn exit(why: ExitCause) -> &'static str {
    match why {
        ExitCause::ConfigNotSaved => "nodes.conf could not be written",
        ExitCause::ConfigCorrupt => "nodes.conf could not be read",
        ExitCause::AofNotWritten => "the append-only file could not be written",
        ExitCause::DataCorrupt => "the data on the disk could not be loaded",
        ExitCause::UsersCorrupt => {
            "a `user` line in its redis.conf is invalid: test the rules with ACL SETUSER"
        }
        ExitCause::Shutdown => "it was asked to shut down",
        ExitCause::ReplicaCannotPersist => {
            "it cannot write its master's commands to disk, which fails an assertion in Redis"
        }
        ExitCause::ReplicaWithSlots => {
            "it had to become a replica while it owned slots, which fails an assertion in Redis"
        }
        ExitCause::ReplicaWithoutMaster => {
            "a node claimed free slots while it was a replica without a master: Redis dereferences a null pointer"
        }
        ExitCause::WaitInTransaction => {
            "a command in a transaction had to wait for replicas, which fails an assertion in Valkey"
        }
        ExitCause::DeletionWhilePaused => {
            "it lost a slot with keys while writes were paused, which fails an assertion in Redis"
        }
        ExitCause::ImportIntoUsedSlot => {
            "it had to import a slot in which it already has a key, which fails an assertion in Valkey"
        }
        ExitCause::ImportFailedWhilePaused => {
            "a slot import failed while writes were paused, which fails an assertion in Valkey"
        }
        ExitCause::Assertion => "an assertion failed",
        ExitCause::Signal => "a signal killed it",
        ExitCause::Watchdog => "rcsim's watchdog killed it, because it hung",
        ExitCause::DebugCommand => "a DEBUG command told it to crash",
        ExitCause::StartScript => "its script before-start has failed",
        ExitCause::UnusablePort => "it cannot listen with its `port` and `cluster-port`",
        ExitCause::ErrorStatus => "it exited with an error; its log has the cause",
    }
}

/// Why slots did not move whole.
pub const fn slot_migration(why: SlotMigrationFailure) -> &'static str {
    match why {
        SlotMigrationFailure::Cancelled => "an operator cancelled it",
        SlotMigrationFailure::ConnectFailed => "the other node could not be reached",
        SlotMigrationFailure::Refused => "the target refused",
        SlotMigrationFailure::ConnectionLost => "the connection between source and target broke",
        SlotMigrationFailure::Silent => "the other node was silent for longer than repl-timeout",
        SlotMigrationFailure::OwnerChanged => "a slot has another owner now",
        SlotMigrationFailure::RoleChanged => "its master, the target of the migration, was replaced",
        SlotMigrationFailure::Flushed => "the data was flushed",
        SlotMigrationFailure::PauseOver => "the write pause ended too early",
        SlotMigrationFailure::Unconfirmed => {
            "the target did not confirm the takeover in time; if it did take the slots, further writes \
             to the source are lost"
        }
        SlotMigrationFailure::OutputLimit => "the output buffer exceeded client-output-buffer-limit",
        SlotMigrationFailure::OutOfMemory => "the target has no memory for the keys",
    }
}
