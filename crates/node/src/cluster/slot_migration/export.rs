//! The source of slots that move whole.
//!
//! Rules: DV-58, DV-59, DV-60. Keeps: it serves the slots until the target claims them. From the moment at which the target may
//! have everything it takes no write; if it hears nothing of the target by the end of that pause it serves them again, and
//! what it takes then is lost if the target had them after all.

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_protocol::{Change, Command, NodeId, NodeIx};

use super::connection::syncslots;
use super::{AskedSlots, Job, JobEnd, JobStage};
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::slot_channel::SlotChannel;
use crate::node::Node;

/// In Redis the pause begins when no more than this is on its way, in bytes (`cluster-slot-migration-handoff-max-lag-bytes`).
const HANDOFF_LAG: u64 = 1 << 20;
/// When the slots are granted, writes wait at least this much longer, in ms.
const TAKEOVER_MS: i64 = 2_000;

impl Node {
    /// Starts to export slots to another master, and connects to it at once.
    pub(in crate::cluster) fn begin_export(
        &mut self,
        asked: AskedSlots,
        target: NodeIx,
        out: &mut Context<'_>,
    ) {
        let name = NodeId::from_random(out.chance.id_bits());
        let end = JobEnd::Export { channel: self.next_channel(), paused_until_ms: None };
        let job = Job::new(name, asked, end, target, self.clock());
        self.cluster.add_job(job.clone(), out);
        self.connect_to_other_end(&job, out);
    }

    /// The target agreed.
    pub(super) fn send_slots(&mut self, job: &Job, out: &mut Context<'_>) {
        let Some(channel) = job.channel() else { return };
        self.cluster.advance(job.name, JobStage::WaitsForChild, out);
        self.data.add_export(channel, job.slots.clone());
        self.data.tell_target(channel, syncslots("ACK"));
    }

    /// The target says how far it is.
    pub(super) fn heard_of_target(
        &mut self,
        job: &Job,
        channel: SlotChannel,
        command: &Command,
        out: &mut Context<'_>,
    ) {
        if command.is(2, "request-snapshot") && job.stage == JobStage::WaitsForChild {
            if self.data.begin_slot_snapshot(channel, out) {
                self.cluster.advance(job.name, JobStage::Snapshotting, out);
            }
        } else if command.is(2, "request-pause")
            && matches!(job.stage, JobStage::Snapshotting | JobStage::Streaming)
        {
            // Its child may not have ended yet.
            self.data.stream_writes(channel);
            self.cluster.advance(job.name, JobStage::WaitsForPause, out);
            self.pause_for_target(job, channel, out);
        } else if command.is(2, "request-failover") && job.stage == JobStage::Paused {
            self.grant_slots(job, channel, out);
        }
    }

    /// Writes wait from now on, unless some are not on their way yet.
    fn pause_for_target(&mut self, job: &Job, channel: SlotChannel, out: &mut Context<'_>) {
        if self.data.unsent(channel) <= self.most_unsent() {
            let pause = 2 * self.settings.cluster_manual_failover_timeout;
            self.pause_writes_until(channel, self.clock().now_ms + pause);
            self.data.tell_target(channel, syncslots("PAUSED"));
            self.cluster.advance(job.name, JobStage::Paused, out);
        }
    }

    /// The most unsent bytes with which the write pause may begin.
    fn most_unsent(&self) -> u64 {
        if self.has(Change::TargetsFetchSlots) { HANDOFF_LAG } else { 0 }
    }

    /// The target has everything, and may take the slots: unless the pause is over by now.
    fn grant_slots(&mut self, job: &Job, channel: SlotChannel, out: &mut Context<'_>) {
        let now_ms = self.clock().now_ms;
        if job.is_pause_over(now_ms) {
            return self.fail_job(job, SlotMigrationFailure::PauseOver, out);
        }
        if !self.has(Change::TargetsFetchSlots) {
            self.pause_writes_until(channel, now_ms + TAKEOVER_MS);
        }
        self.data.tell_target(channel, syncslots("FAILOVER-GRANTED"));
        self.cluster.advance(job.name, JobStage::Granted, out);
    }

    /// A pause is only made longer.
    fn pause_writes_until(&mut self, channel: SlotChannel, until_ms: i64) {
        let cached_ms = self.clock().cached_ms;
        let Some(job) = self.cluster.migrations.find(|job| job.channel() == Some(channel)) else { return };
        job.paused_ms.get_or_insert(cached_ms);
        let JobEnd::Export { paused_until_ms, .. } = &mut job.end else { return };
        let until_ms = paused_until_ms.map_or(until_ms, |before| before.max(until_ms));
        *paused_until_ms = Some(until_ms);
        self.pause_for_slots(until_ms);
    }

    /// Every 100 ms: the snapshot begins when there is no other child, the pause when all writes are on their way, and it
    /// ends in time.
    pub(super) fn export_cron(&mut self, job: &Job, is_second: bool, out: &mut Context<'_>) {
        let JobEnd::Export { channel, .. } = job.end else { return };
        if self.data.overfull_export() == Some(channel) {
            return self.fail_job(job, SlotMigrationFailure::OutputLimit, out);
        }
        match job.stage {
            JobStage::WaitsForChild if self.data.begin_slot_snapshot(channel, out) => {
                return self.cluster.advance(job.name, JobStage::Snapshotting, out);
            }
            JobStage::WaitsForPause => self.pause_for_target(job, channel, out),
            JobStage::Paused if job.is_pause_over(out.now_ms) => {
                return self.fail_job(job, SlotMigrationFailure::PauseOver, out);
            }
            JobStage::Granted if job.is_pause_over(out.now_ms) => {
                return self.fail_job(job, SlotMigrationFailure::Unconfirmed, out);
            }
            _ => {}
        }
        if is_second && !matches!(job.stage, JobStage::Snapshotting | JobStage::Granted) {
            self.data.tell_target(channel, syncslots("ACK"));
        }
    }

    /// The child that made a snapshot has ended.
    pub(crate) fn slot_snapshot_made(&mut self, channel: SlotChannel, out: &mut Context<'_>) {
        let made = |job: &Job| job.channel() == Some(channel) && job.stage == JobStage::Snapshotting;
        if let Some(job) = self.running_jobs(made).pop() {
            self.cluster.advance(job.name, JobStage::Streaming, out);
        }
    }

    /// The slots are the target's now, or another node's.
    pub(super) fn review_export(&mut self, job: &Job, out: &mut Context<'_>) {
        let owner = self.cluster.single_owner(job);
        if owner == Some(self.me()) {
            return;
        }
        let JobEnd::Export { channel, .. } = job.end else { return };
        if owner == Some(job.other()) {
            self.cluster.advance(job.name, JobStage::Succeeded, out);
            self.end_export(channel, out);
        } else {
            self.fail_job(job, SlotMigrationFailure::OwnerChanged, out);
        }
    }

    /// The connection goes, and writes wait no longer unless another export needs that.
    pub(super) fn end_export(&mut self, channel: SlotChannel, out: &mut Context<'_>) {
        self.data.drop_export(channel);
        self.close_channel(channel, out);
        let pauses = |job: &Job| matches!(job.end, JobEnd::Export { paused_until_ms: Some(_), .. });
        if !self.cluster.migrations.running().any(pauses) {
            self.end_pause_for_slots();
        }
    }

    /// CLUSTER CANCELSLOTMIGRATIONS; says whether there was anything to cancel.
    pub(in crate::cluster) fn cancel_exports(&mut self, out: &mut Context<'_>) -> bool {
        let jobs = self.running_jobs(|job| job.mark() == SlotMark::Migrating);
        jobs.iter().for_each(|job| self.fail_job(job, SlotMigrationFailure::Cancelled, out));
        !jobs.is_empty()
    }
}

impl Job {
    /// Whether the writes of the source wait no longer for this job.
    fn is_pause_over(&self, now_ms: i64) -> bool {
        matches!(self.end, JobEnd::Export { paused_until_ms: Some(until_ms), .. } if until_ms < now_ms)
    }
}

impl Cluster {
    /// The owner of all slots of a job, if it is one node.
    pub(super) fn single_owner(&self, job: &Job) -> Option<NodeIx> {
        let first = job.slots.iter().next()?;
        let owner = self.slots.owner(first)?;
        job.slots.iter().all(|slot| self.slots.owner(slot) == Some(owner)).then_some(owner)
    }
}
