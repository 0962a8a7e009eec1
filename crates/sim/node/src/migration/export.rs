//! The source's side of an atomic slot migration.
//!
//! Rules: DV-58, DV-59, DV-60. The source serves the slots until the target claims them, and pauses writes for the
//! handover. If no claim arrives before the pause ends, it accepts writes again; those are lost if the target has taken
//! the slots after all.

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_protocol::{Change, Command, NodeId, NodeIx, SlotSet};

use super::connection::build_syncslots_message;
use super::{AskedSlots, Job, JobEnd, JobStage, MigrationParts, SlotMigrations};
use crate::context::{Clock, Context};
use crate::data::slot_channel::SlotChannel;

/// Redis starts the write pause once at most this many bytes are unsent
/// (`cluster-slot-migration-handoff-max-lag-bytes`).
const HANDOFF_LAG: u64 = 1 << 20;
/// After the source has granted the slots, its writes stay paused for at least this long, in ms.
const TAKEOVER_MS: i64 = 2_000;

impl SlotMigrations {
    /// Starts to export slots to another master, and connects to it at once.
    pub(super) fn begin_export(
        &mut self,
        asked: AskedSlots,
        target: NodeIx,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let name = NodeId::from_random(cx.chance.id_bits());
        let end = JobEnd::Export { channel: self.allocate_channel(), paused_until_ms: None };
        let job = Job::new(name, asked, end, target, cx.clock);
        self.add_job(job.clone(), cx);
        self.connect_to_peer(&job, parts, cx);
    }

    /// Starts the export of keys, now that the target has accepted the handshake.
    pub(super) fn start_sending_slots(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let Some(channel) = job.channel() else { return };
        self.set_job_stage(job.name, JobStage::WaitsForChild, cx);
        parts.data.add_export(channel, job.slots.clone());
        parts.data.queue_for_export_target(channel, build_syncslots_message("ACK"));
    }

    /// Handles a SYNCSLOTS message from the target.
    pub(super) fn handle_target_message(
        &mut self,
        job: &Job,
        channel: SlotChannel,
        command: &Command,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if command.is(2, "request-snapshot") && job.stage == JobStage::WaitsForChild {
            if parts.data.begin_slot_snapshot(channel, cx) {
                self.set_job_stage(job.name, JobStage::Snapshotting, cx);
            }
        } else if command.is(2, "request-pause")
            && matches!(job.stage, JobStage::Snapshotting | JobStage::Streaming)
        {
            // The export child may not be reaped yet.
            parts.data.start_streaming_export(channel);
            self.set_job_stage(job.name, JobStage::WaitsForPause, cx);
            self.pause_writes_for_handover(job, channel, parts, cx);
        } else if command.is(2, "request-failover") && job.stage == JobStage::Paused {
            self.grant_slots(job, channel, parts, cx);
        }
    }

    /// Pauses writes and sends PAUSED to the target, unless too many earlier writes are still unsent.
    fn pause_writes_for_handover(
        &mut self,
        job: &Job,
        channel: SlotChannel,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if !self.debug.prevents_pause
            && parts.data.unsent_export_bytes(channel) <= self.max_unsent_bytes_for_pause()
        {
            let pause = 2 * self.settings.cluster_manual_failover_timeout;
            self.pause_writes_until(channel, cx.clock.now_ms + pause, parts, cx.clock);
            parts.data.queue_for_export_target(channel, build_syncslots_message("PAUSED"));
            self.set_job_stage(job.name, JobStage::Paused, cx);
        }
    }

    /// The largest number of unsent bytes at which the write pause may start.
    fn max_unsent_bytes_for_pause(&self) -> u64 {
        if self.behaviour.has(Change::TargetsFetchSlots) { HANDOFF_LAG } else { 0 }
    }

    /// Allows the target to take the slots, or fails the job if the write pause has already ended.
    fn grant_slots(
        &mut self,
        job: &Job,
        channel: SlotChannel,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let now_ms = cx.clock.now_ms;
        if job.is_pause_over(now_ms) {
            return self.fail_job(job, SlotMigrationFailure::PauseOver, parts, cx);
        }
        if !self.behaviour.has(Change::TargetsFetchSlots) {
            self.pause_writes_until(channel, now_ms + TAKEOVER_MS, parts, cx.clock);
        }
        parts.data.queue_for_export_target(channel, build_syncslots_message("FAILOVER-GRANTED"));
        self.set_job_stage(job.name, JobStage::Granted, cx);
    }

    /// Starts or extends a job's write pause; never shortens it.
    fn pause_writes_until(
        &mut self,
        channel: SlotChannel,
        until_ms: i64,
        parts: &mut MigrationParts<'_>,
        clock: Clock,
    ) {
        let cached_ms = clock.cached_ms;
        let Some(job) = self.find_running_job(|job| job.channel() == Some(channel)) else { return };
        job.paused_ms.get_or_insert(cached_ms);
        let JobEnd::Export { paused_until_ms, .. } = &mut job.end else { return };
        let until_ms = paused_until_ms.map_or(until_ms, |before| before.max(until_ms));
        *paused_until_ms = Some(until_ms);
        parts.host.pause_writes(until_ms, parts.data, clock);
    }

    /// Runs an export's timers every 100 ms: starts the snapshot when no other child runs, starts the write pause when
    /// the writes are sent, and fails the job when the pause ends.
    pub(super) fn export_cron(
        &mut self,
        job: &Job,
        is_second: bool,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let JobEnd::Export { channel, .. } = job.end else { return };
        match job.stage {
            JobStage::WaitsForChild if parts.data.begin_slot_snapshot(channel, cx) => {
                return self.set_job_stage(job.name, JobStage::Snapshotting, cx);
            }
            JobStage::WaitsForPause => self.pause_writes_for_handover(job, channel, parts, cx),
            JobStage::Paused if job.is_pause_over(cx.now_ms) => {
                return self.fail_job(job, SlotMigrationFailure::PauseOver, parts, cx);
            }
            JobStage::Granted if job.is_pause_over(cx.now_ms) => {
                return self.fail_job(job, SlotMigrationFailure::Unconfirmed, parts, cx);
            }
            _ => {}
        }
        if is_second && !matches!(job.stage, JobStage::Snapshotting | JobStage::Granted) {
            parts.data.queue_for_export_target(channel, build_syncslots_message("ACK"));
        }
    }

    /// Moves an export on to streaming writes, now that its snapshot child has ended.
    pub(crate) fn handle_export_snapshot_done(&mut self, channel: SlotChannel, cx: &mut Context<'_>) {
        let made = |job: &Job| job.channel() == Some(channel) && job.stage == JobStage::Snapshotting;
        if let Some(job) = self.running_jobs(made).pop() {
            self.set_job_stage(job.name, JobStage::Streaming, cx);
        }
    }

    /// Ends an export whose slots have a new owner: a success if that is the target, and otherwise a failure.
    pub(super) fn end_export_if_owner_changed(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let owner = parts.cluster.single_owner(&job.slots);
        if owner == Some(parts.cluster.me()) {
            return;
        }
        let JobEnd::Export { channel, .. } = job.end else { return };
        if owner == Some(job.peer()) {
            self.set_job_stage(job.name, JobStage::Succeeded, cx);
            self.end_export(channel, parts, cx);
        } else {
            self.fail_job(job, SlotMigrationFailure::OwnerChanged, parts, cx);
        }
    }

    /// Closes an export's connection, and ends the write pause unless another export needs it.
    pub(super) fn end_export(
        &mut self,
        channel: SlotChannel,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        parts.data.drop_export(channel);
        self.replicate_export(&SlotSet::empty(), parts.data);
        self.close_channel(channel, parts, cx);
        let pauses = |job: &Job| matches!(job.end, JobEnd::Export { paused_until_ms: Some(_), .. });
        if !self.running().any(pauses) {
            parts.host.unpause_writes(parts.data, cx.clock);
        }
    }

    /// Cancels all exports (CLUSTER CANCELSLOTMIGRATIONS); returns whether there were any.
    pub(super) fn cancel_exports(&mut self, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) -> bool {
        let jobs = self.running_jobs(|job| job.mark() == SlotMark::Migrating);
        jobs.iter().for_each(|job| self.fail_job(job, SlotMigrationFailure::Cancelled, parts, cx));
        !jobs.is_empty()
    }
}

impl Job {
    /// Whether this job's write pause has run out.
    fn is_pause_over(&self, now_ms: i64) -> bool {
        matches!(self.end, JobEnd::Export { paused_until_ms: Some(until_ms), .. } if until_ms < now_ms)
    }
}
