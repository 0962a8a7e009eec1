//! Slot migrations that the target starts, as in Redis (CLUSTER MIGRATION IMPORT). They are called fetches here.
//!
//! Rules: DV-60, DV-61. A failed fetch is retried until it is cancelled on the target, the slots change owner, or the
//! target becomes a replica. A node runs one task at a time, and a client pause cancels it. The real server's retry delay is not known.

use rcsim_observe::reason::{SlotMigrationFailure, SlotMigrationStage};
use rcsim_protocol::{Change, NodeId, NodeIx, Slot};

use super::{AskedSlots, Job, JobEnd, JobStage, MigrationParts, SlotMigrations};
use crate::context::Context;
use crate::data::slot_channel::SlotChannel;
use crate::input::ConnectionId;

/// The delay before a target retries a failed import, in seconds.
const RETRY_S: i64 = 1;

impl SlotMigrations {
    /// Starts importing slots from another master, and connects to it; returns the job's name.
    pub(super) fn begin_import_from_source(
        &mut self,
        asked: AskedSlots,
        source: NodeIx,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> NodeId {
        self.cancel_task("new import requested", parts, cx);
        let name = NodeId::from_random(cx.chance.id_bits());
        let end = JobEnd::Import { channel: self.allocate_channel() };
        let mut job = Job::new(name, asked, end, source, cx.clock);
        self.seen_pauses = parts.host.count_other_pauses();
        if parts.data.is_paused() {
            job.stage = JobStage::Retries;
            self.add_job(job, cx);
        } else {
            self.add_job(job.clone(), cx);
            self.connect_to_peer(&job, parts, cx);
        }
        name
    }

    /// Announces the import to the replicas and requests the snapshot, now that the source has accepted the handshake.
    pub(super) fn request_slot_snapshot(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        // Keys that an earlier migration left in these slots are deleted first (DV-60).
        let stale: Vec<Slot> = parts
            .data
            .keyspace()
            .slots_with_keys(Slot::FIRST, Slot::LAST)
            .into_iter()
            .filter(|slot| job.slots.contains(*slot))
            .collect();
        parts.data.delete_slots(&stale, cx);
        parts.data.begin_import(job.name, &job.ranges);
        let command = self.build_establish_command(job, parts.cluster, cx);
        parts.data.replicate_command(command);
        self.set_job_stage(job.name, JobStage::WaitsForAck, cx);
        // Real Redis opens its second connection at this point.
        self.send_to_source(job, "REQUEST-SNAPSHOT", cx);
    }

    /// Starts an export that a target has requested over this client connection.
    pub(super) fn begin_requested_export(
        &mut self,
        client: ConnectionId,
        name: NodeId,
        target: NodeIx,
        asked: AskedSlots,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.cancel_task("new migration requested", parts, cx);
        let channel = SlotChannel::Accepted(client);
        let end = JobEnd::Export { channel, paused_until_ms: None };
        self.seen_pauses = parts.host.count_other_pauses();
        self.replicate_export(&asked.slots, parts.data);
        parts.data.add_export(channel, asked.slots.clone());
        self.add_job(Job::new(name, asked, end, target, cx.clock), cx);
    }

    /// Reconnects a failed import to its source, if the retry delay has passed.
    pub(super) fn retry_import_if_due(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let would_refuse =
            self.behaviour.has(Change::RefusedWriteFailsFetch) && parts.data.lacks_good_replicas();
        if parts.data.is_paused() || would_refuse {
            return;
        }
        let clock = cx.clock;
        let channel = self.allocate_channel();
        let is_due = |other: &Job| other.name == job.name && clock.cached_s() - other.updated_s >= RETRY_S;
        let Some(entry) = self.find_running_job(is_due) else { return };
        (entry.end, entry.stage) = (JobEnd::Import { channel }, JobStage::Connecting);
        (entry.started_ms, entry.heard_s) = (clock.cached_ms, clock.cached_s());
        // A task that a pause kept from starting has no error yet.
        entry.retries += u32::from(!entry.message.is_empty());
        let entry = entry.clone();
        cx.emit(entry.stage_event(SlotMigrationStage::Started));
        self.connect_to_peer(&entry, parts, cx);
    }

    /// Whether this Redis node is the source or the target of a task, and so refuses another one. A failed import that
    /// waits for its retry gives way instead.
    pub(super) fn is_busy_with_a_task(&self) -> bool {
        self.behaviour.has(Change::TargetsFetchSlots)
            && self.running().any(|job| job.channel().is_some() && !job.has_failed_attempt())
    }

    /// Cancels the task that this Redis node has, if any.
    fn cancel_task(&mut self, reason: &str, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        for job in self.running_jobs(|job| job.channel().is_some()) {
            let message = job.redis_message(&format!("Cancelled due to {reason}"));
            self.fail_job_with_message(&job, SlotMigrationFailure::Cancelled, message, parts, cx);
        }
    }

    /// Cancels the task of a Redis node on which a client pause has begun, such as that of a manual failover.
    pub(super) fn cancel_if_newly_paused(&mut self, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        let pauses = parts.host.count_other_pauses();
        let is_new = std::mem::replace(&mut self.seen_pauses, pauses) != pauses;
        if is_new && self.behaviour.has(Change::TargetsFetchSlots) {
            self.cancel_task("client pause requested", parts, cx);
        }
    }

    /// Cancels the matching jobs (CLUSTER MIGRATION CANCEL), and returns their number. If this node is the source, the
    /// target retries.
    pub(super) fn cancel_migrations(
        &mut self,
        selects: impl Fn(&Job) -> bool,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> usize {
        let jobs = self.running_jobs(|job| job.channel().is_some() && selects(job));
        jobs.iter().for_each(|job| self.fail_job(job, SlotMigrationFailure::Cancelled, parts, cx));
        jobs.len()
    }
}

impl Job {
    /// Whether the import has failed, and waits for its retry.
    fn has_failed_attempt(&self) -> bool {
        self.stage == JobStage::Retries && !self.message.is_empty()
    }

    /// Whether the import is retried after this failure.
    pub(super) fn may_retry(&self, why: SlotMigrationFailure) -> bool {
        use SlotMigrationFailure::{Cancelled, OwnerChanged, RoleChanged};
        self.is_started_by_target() && !matches!(why, Cancelled | OwnerChanged | RoleChanged)
    }

    /// The `last_error` of CLUSTER MIGRATION STATUS. Only the text for a cancelled job matches real Redis.
    pub(super) fn redis_failure_message(&self, why: SlotMigrationFailure) -> String {
        match why {
            SlotMigrationFailure::Cancelled => self.redis_message("Cancelled due to user request"),
            why => self.redis_message(&why.word().replace('-', " ")),
        }
    }

    fn redis_message(&self, reason: &str) -> String {
        let snapshot = if self.stage == JobStage::Receives { "rdbchannel-transfer" } else { "none" };
        format!("{reason} (state: {}, rdb_channel_state: {snapshot})", self.stage.redis_name())
    }
}
