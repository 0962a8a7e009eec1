//! The state of one atomic slot migration on one of its nodes.
//!
//! The state names are those of CLUSTER GETSLOTMIGRATIONS and CLUSTER MIGRATION STATUS. Rules: DV-58, DV-59, DV-60.

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_protocol::{Command, NodeId, NodeIx, Slot, SlotSet};

use super::AskedSlots;
use crate::context::Clock;
use crate::data::keyspace::DatabaseId;
use crate::data::slot_channel::SlotChannel;

/// One atomic slot migration, as one of its nodes sees it.
#[derive(Clone, Debug)]
pub(super) struct Job {
    /// The job's name: 40 hex digits, like a node ID.
    pub(super) name: NodeId,
    pub(super) slots: SlotSet,
    /// The slot ranges as the command gave them.
    pub(super) ranges: Vec<(Slot, Slot)>,
    pub(super) end: JobEnd,
    pub(super) stage: JobStage,
    /// The Unix time in ms at which the job was created; `started_ms` is reset by each retry.
    pub(super) created_ms: i64,
    pub(super) started_ms: i64,
    /// The Unix time in seconds of the job's last state change; `heard_s` is that of the peer's last message.
    pub(super) updated_s: i64,
    pub(super) heard_s: i64,
    /// The Unix time in ms at which the job ended.
    pub(super) ended_ms: Option<i64>,
    /// The Unix time in ms at which the source paused its writes.
    pub(super) paused_ms: Option<i64>,
    /// The error message of the job's last failure.
    pub(super) message: String,
    /// On the target: the database that the source has selected.
    pub(super) database: DatabaseId,
    /// On a Valkey target: the commands of the source that wait for the end of a client pause.
    pub(super) postponed: Vec<Command>,
    /// The number of retries so far.
    pub(super) retries: u32,
    /// The peer of the migration; on a replica of the target, that replica's master.
    other: NodeIx,
}

/// This node's role in a slot migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JobEnd {
    /// This node is the source. `paused_until_ms` is the end of its write pause, once that has started.
    Export { channel: SlotChannel, paused_until_ms: Option<i64> },
    /// This node is the target.
    Import { channel: SlotChannel },
    /// This node is a replica of the target.
    Watched,
}

/// The progress of a slot migration job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JobStage {
    // The handshake stages of the node that opens the connection, in order.
    Connecting,
    Authenticates,
    Establishes,
    // The stages of a source.
    WaitsForChild,
    Snapshotting,
    Streaming,
    WaitsForPause,
    Paused,
    Granted,
    // The stages of a target.
    WaitsForAck,
    Receives,
    WaitsForPaused,
    AskedForSlots,
    /// The slots were granted, but a DEBUG switch keeps the target from taking them.
    HasGrant,
    /// The import failed and will be retried, or a client pause has kept it from starting.
    Retries,
    // The only running stage of a target's replica.
    OnMaster,
    // The final stages.
    Succeeded,
    Failed,
    Cancelled,
}

impl JobStage {
    /// Whether the job has succeeded, failed or been cancelled.
    pub(super) fn is_over(self) -> bool {
        matches!(self, JobStage::Succeeded | JobStage::Failed | JobStage::Cancelled)
    }

    /// The stage's name in Valkey's CLUSTER GETSLOTMIGRATIONS.
    pub(super) fn word(self) -> &'static str {
        match self {
            JobStage::Connecting => "connecting",
            JobStage::Authenticates => "reading-auth-response",
            JobStage::Establishes => "reading-establish-response",
            JobStage::WaitsForChild => "waiting-to-snapshot",
            JobStage::Snapshotting => "snapshotting",
            JobStage::Streaming => "replicating",
            JobStage::WaitsForPause => "waiting-to-pause",
            JobStage::Paused => "failover-paused",
            JobStage::Granted | JobStage::HasGrant => "failover-granted",
            JobStage::WaitsForAck => "waiting-for-ack",
            JobStage::Receives => "receiving-snapshot",
            JobStage::WaitsForPaused => "waiting-for-paused",
            JobStage::AskedForSlots => "failover-requested",
            JobStage::Retries => "none",
            JobStage::OnMaster => "occurring-on-primary",
            JobStage::Succeeded => "success",
            JobStage::Failed => "failed",
            JobStage::Cancelled => "cancelled",
        }
    }

    /// The stage's name in Redis' CLUSTER MIGRATION STATUS.
    pub(super) fn redis_name(self) -> &'static str {
        match self {
            JobStage::Connecting => "connecting",
            JobStage::Authenticates => "auth-reply",
            JobStage::Establishes => "handshake-reply",
            JobStage::WaitsForChild => "wait-bgsave-start",
            JobStage::Snapshotting => "send-bulk-and-stream",
            JobStage::Streaming => "send-stream",
            JobStage::WaitsForPause => "handoff-prep",
            JobStage::Paused => "handoff",
            JobStage::Granted => "stream-eof",
            JobStage::WaitsForAck => "init-rdbchannel",
            JobStage::Receives => "accumulate-buffer",
            JobStage::WaitsForPaused => "streaming-buffer",
            JobStage::AskedForSlots | JobStage::HasGrant => "wait-stream-eof",
            JobStage::Retries | JobStage::OnMaster => "none",
            JobStage::Succeeded => "completed",
            JobStage::Failed => "failed",
            JobStage::Cancelled => "canceled",
        }
    }

    /// Whether the handshake between source and target is complete.
    pub(super) fn is_handshake_done(self) -> bool {
        use JobStage::{Authenticates, Connecting, Establishes, Retries};
        !matches!(self, Connecting | Authenticates | Establishes | Retries)
    }
}

impl Job {
    /// Creates a job in the first stage for this node's role.
    pub(super) fn new(name: NodeId, asked: AskedSlots, end: JobEnd, other: NodeIx, clock: Clock) -> Job {
        let AskedSlots { slots, ranges } = asked;
        Job {
            name,
            slots,
            ranges,
            end,
            stage: match end {
                JobEnd::Export { channel: SlotChannel::Accepted(_), .. } => JobStage::WaitsForChild,
                JobEnd::Import { channel: SlotChannel::Accepted(_) } => JobStage::WaitsForAck,
                JobEnd::Export { .. } | JobEnd::Import { .. } => JobStage::Connecting,
                JobEnd::Watched => JobStage::OnMaster,
            },
            created_ms: clock.cached_ms,
            started_ms: clock.cached_ms,
            updated_s: clock.cached_s(),
            heard_s: clock.cached_s(),
            ended_ms: None,
            paused_ms: None,
            message: String::new(),
            database: DatabaseId::FIRST,
            postponed: Vec::new(),
            retries: 0,
            other,
        }
    }

    /// The connection to the peer; `None` on a replica of the target.
    pub(super) fn channel(&self) -> Option<SlotChannel> {
        match self.end {
            JobEnd::Export { channel, .. } | JobEnd::Import { channel } => Some(channel),
            JobEnd::Watched => None,
        }
    }

    /// Whether this is an import that the target started; such an import is retried after a failure (DV-60).
    pub(super) fn is_started_by_target(&self) -> bool {
        matches!(self.end, JobEnd::Import { channel: SlotChannel::Opened(_) })
    }

    /// `Migrating` on the source; `Importing` on the target and its replicas.
    pub(super) fn mark(&self) -> SlotMark {
        match self.end {
            JobEnd::Export { .. } => SlotMark::Migrating,
            JobEnd::Import { .. } | JobEnd::Watched => SlotMark::Importing,
        }
    }

    /// The peer of the migration; on a replica of the target, that replica's master.
    pub(super) fn peer(&self) -> NodeIx {
        self.other
    }

    /// Whether the peer has been silent for longer than `repl-timeout`. Never true once the slots are granted (the
    /// write pause limits that stage), before a retry, or on a replica.
    pub(super) fn has_peer_timed_out(&self, now_s: i64, timeout_s: i64) -> bool {
        !matches!(self.stage, JobStage::Granted | JobStage::OnMaster | JobStage::Retries)
            && now_s - self.heard_s > timeout_s
    }

    /// Valkey's error message for a failed job.
    pub(super) fn valkey_failure_message(&self, why: SlotMigrationFailure) -> &'static str {
        let is_source = self.mark() == SlotMark::Migrating;
        match why {
            SlotMigrationFailure::Cancelled => "",
            SlotMigrationFailure::ConnectFailed => "Unable to connect to target node: Connection refused",
            SlotMigrationFailure::Refused => "Received error during handshake to target",
            SlotMigrationFailure::ConnectionLost | SlotMigrationFailure::OutputLimit if is_source => {
                "Connection lost to target. Check CLUSTER GETSLOTMIGRATIONS on the target node for more information."
            }
            SlotMigrationFailure::ConnectionLost | SlotMigrationFailure::OutputLimit => {
                "Connection lost to source. Check CLUSTER GETSLOTMIGRATIONS on the source node for more information."
            }
            SlotMigrationFailure::Silent => "Timed out after too long with no interaction",
            SlotMigrationFailure::OwnerChanged if is_source => "Slots are no longer owned by myself",
            SlotMigrationFailure::OwnerChanged => "Slots are no longer owned by source node",
            SlotMigrationFailure::RoleChanged => "A failover occurred during slot import",
            SlotMigrationFailure::Flushed => "Data was flushed",
            SlotMigrationFailure::PauseOver => "Unpaused before failover completed",
            SlotMigrationFailure::Unconfirmed => {
                "Unpaused before migration completed (migration may have succeeded with lost writes)"
            }
            SlotMigrationFailure::OutOfMemory => "Ran out of memory (OOM) during slot import",
        }
    }
}
