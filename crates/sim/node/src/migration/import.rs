//! The target's side of an atomic slot migration, and that of its replicas.
//!
//! Rules: DV-58, DV-59. The target takes the slots only after the source has granted them, in one step: a new epoch,
//! the ownership, nodes.conf and a broadcast. If the import fails, the imported keys are deleted. The replicas get all
//! that the source sends, so that a promoted replica can clean up.

use std::ops::ControlFlow;

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_protocol::{Change, Command, NodeId, NodeIx, Slot};

use super::connection::build_syncslots_message;
use super::{AskedSlots, Job, JobEnd, JobStage, MigrationParts, SlotMigrations};
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::Data;
use crate::data::replication::StreamChunk;
use crate::data::slot_channel::SlotChannel;
use crate::input::ConnectionId;
use crate::text::arguments::text;

impl SlotMigrations {
    /// Starts an import that a source has requested over this client connection.
    pub(super) fn begin_import(
        &mut self,
        client: ConnectionId,
        name: NodeId,
        source: NodeIx,
        asked: AskedSlots,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) {
        data.begin_import(name, &asked.ranges);
        let end = JobEnd::Import { channel: SlotChannel::Accepted(client) };
        self.add_job(Job::new(name, asked, end, source, cx.clock), cx);
    }

    /// Handles a write or a SYNCSLOTS message from the source. Returns `Break` when the source grants the slots.
    pub(super) fn handle_source_message(
        &mut self,
        job: &Job,
        command: &Command,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> ControlFlow<()> {
        let is_syncslots = command.is(0, "cluster");
        let mut stage = job.stage;
        // A Redis source sends keys without an ACK first.
        if stage == JobStage::WaitsForAck
            && (job.is_started_by_target() || (is_syncslots && command.is(2, "ack")))
        {
            stage = JobStage::Receives;
            self.set_job_stage(job.name, stage, cx);
        }
        if let Some(database) = parts.data.selected_by(command) {
            if let Some(entry) = self.find_running_job(|other| other.name == job.name) {
                entry.database = database;
            }
            return ControlFlow::Continue(());
        }
        if !is_syncslots {
            if parts.data.lacks_good_replicas() {
                // The write is refused with NOREPLICAS. Before 8.12, Redis continues without it (DV-60); Valkey gives up (DV-59).
                if self.behaviour.has(Change::RefusedWriteFailsFetch) {
                    self.fail_job(job, SlotMigrationFailure::Refused, parts, cx);
                } else if !job.is_started_by_target() {
                    let message =
                        "Failed to process command during slot migration. Check logs for more information";
                    self.fail_job_with_message(
                        job,
                        SlotMigrationFailure::ConnectionLost,
                        message.to_owned(),
                        parts,
                        cx,
                    );
                }
            } else if !parts.data.apply_imported_write(command, job.database, cx) {
                self.fail_job(job, SlotMigrationFailure::OutOfMemory, parts, cx);
            }
            return ControlFlow::Continue(());
        }
        parts.data.replicate_command(command.clone());
        if command.is(2, "snapshot-eof") && stage == JobStage::Receives {
            self.send_to_source(job, "REQUEST-PAUSE", cx);
            self.set_job_stage(job.name, JobStage::WaitsForPaused, cx);
        } else if command.is(2, "paused") && stage == JobStage::WaitsForPaused {
            self.send_to_source(job, "REQUEST-FAILOVER", cx);
            self.set_job_stage(job.name, JobStage::AskedForSlots, cx);
        } else if command.is(2, "failover-granted") && stage == JobStage::AskedForSlots {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    pub(super) fn send_to_source(&mut self, job: &Job, word: &str, cx: &mut Context<'_>) {
        if let JobEnd::Import { channel } = job.end {
            let command = build_syncslots_message(word);
            channel.send(StreamChunk { bytes: command.resp_len(), commands: vec![command] }.into(), cx);
        }
    }

    /// Completes an import whose slots this node has just taken: notifies the replicas, and closes the connection.
    pub(super) fn finish_import(&mut self, job: &Job, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        self.set_job_stage(job.name, JobStage::Succeeded, cx);
        parts.data.end_import(job.name);
        self.replicate_import_result(job, "SUCCESS", "", parts);
        if let JobEnd::Import { channel } = job.end {
            self.close_channel(channel, parts, cx);
        }
    }

    /// Ends a failed import. A paused Redis target sends its replicas nothing, so it leaves the keys for later.
    pub(super) fn clean_up_failed_import(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if job.is_started_by_target() && parts.data.is_paused() {
            self.uncleaned.push(job.clone());
        } else {
            self.discard_imported_keys(job, parts, cx);
        }
        if let Some(channel) = job.channel() {
            self.close_channel(channel, parts, cx);
        }
    }

    /// Deletes the keys of a failed import from the slots that this node does not own, then notifies the replicas.
    pub(super) fn discard_imported_keys(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        parts.data.end_import(job.name);
        if !parts.cluster.am_master() || !job.stage.is_handshake_done() {
            return;
        }
        let me = parts.cluster.me();
        let foreign: Vec<Slot> =
            job.slots.iter().filter(|slot| parts.cluster.owner_of(*slot) != Some(me)).collect();
        parts.data.delete_slots(&foreign, cx);
        let is_asserted =
            self.behaviour.has(Change::SlotsMoveWhole) && !self.behaviour.has(Change::PausedImportsMayFail);
        if is_asserted && parts.data.would_propagate_while_paused() {
            self.has_failed_assertion = true;
            return;
        }
        let message = self.jobs.iter().find(|other| other.name == job.name).map(|job| job.message.clone());
        self.replicate_import_result(job, "FAILED", &message.unwrap_or_default(), parts);
    }

    fn replicate_import_result(
        &mut self,
        job: &Job,
        state: &str,
        message: &str,
        parts: &mut MigrationParts<'_>,
    ) {
        let name = job.name.to_string();
        let words = ["CLUSTER", "SYNCSLOTS", "FINISH", "STATE", state, "NAME", &name, "MESSAGE", message];
        parts.data.replicate_command(Command::new(words));
    }

    /// Fails an import if the source has lost the slots or this node's role has changed. A demoted target keeps
    /// tracking an established import as a replica, because its new master may know the import and clean up.
    pub(super) fn check_import_owner_and_role(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let is_watched = job.end == JobEnd::Watched;
        if !parts.cluster.am_master() {
            if !job.stage.is_handshake_done() {
                self.fail_job(job, SlotMigrationFailure::RoleChanged, parts, cx);
            } else if let JobEnd::Import { channel } = job.end {
                if let Some(entry) = self.find_running_job(|other| other.name == job.name) {
                    (entry.end, entry.stage) = (JobEnd::Watched, JobStage::OnMaster);
                }
                self.close_channel(channel, parts, cx);
            }
        } else if is_watched {
            self.fail_job(job, SlotMigrationFailure::RoleChanged, parts, cx);
        } else if parts.cluster.single_owner(&job.slots) != Some(job.peer()) {
            self.fail_job(job, SlotMigrationFailure::OwnerChanged, parts, cx);
        }
    }

    /// Tracks the master's slot migration on a replica, from the replicated SYNCSLOTS commands.
    pub(crate) fn track_migration_of_my_master(
        &mut self,
        command: &Command,
        cluster: &Cluster,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) {
        if !self.behaviour.has(Change::SlotsMoveWhole) && !self.behaviour.has(Change::TargetsFetchSlots) {
            return;
        }
        let Some(master) = cluster.my_master() else { return };
        if command.is(2, "establish") {
            if let Ok(order) = self.parse_establish_command(command, true, cluster, cx) {
                data.begin_import(order.name, &order.asked.ranges);
                let job = Job::new(order.name, order.asked, JobEnd::Watched, master, cx.clock);
                self.add_job(job, cx);
            }
        } else if command.is(2, "finish") {
            self.end_import_tracked_for_my_master(command, data, cx);
        } else if command.is(2, "exporting") {
            self.track_export_of_my_master(command);
        }
    }

    /// Tracks the imports of a snapshot that was just loaded, and ends all others. A master then cleans them up, because
    /// their connections are gone (DV-59).
    pub(crate) fn track_loaded_imports(&mut self, cluster: &Cluster, data: &Data, cx: &mut Context<'_>) {
        let is_loaded = |name| data.imports().iter().any(|import| import.name == name);
        for job in self.running_jobs(|job| job.end == JobEnd::Watched && !is_loaded(job.name)) {
            self.set_job_stage(job.name, JobStage::Failed, cx);
        }
        for import in data.imports() {
            if !self.running().any(|job| job.name == import.name) {
                let asked = AskedSlots { slots: import.slots(), ranges: import.ranges.clone() };
                let master = cluster.my_master().unwrap_or(cluster.me());
                self.add_job(Job::new(import.name, asked, JobEnd::Watched, master, cx.clock), cx);
                self.seen_topology = None;
            }
        }
    }

    fn end_import_tracked_for_my_master(&mut self, command: &Command, data: &mut Data, cx: &mut Context<'_>) {
        let value = |name| (3..command.len()).find(|index| command.is(*index, name)).map(|index| index + 1);
        let name =
            value("name").and_then(|index| std::str::from_utf8(command.word(index)?).ok()?.parse().ok());
        let Some(name): Option<NodeId> = name else { return };
        let watched = |job: &Job| job.name == name && job.mark() == SlotMark::Importing;
        let Some(job) = self.running_jobs(watched).pop() else { return };
        data.end_import(job.name);
        let has_succeeded = value("state").is_some_and(|index| command.is(index, "success"));
        if let Some(entry) = self.find_running_job(watched) {
            entry.message = value("message").map(|index| text(command, index)).unwrap_or_default();
        }
        let stage = if has_succeeded { JobStage::Succeeded } else { JobStage::Failed };
        self.set_job_stage(job.name, stage, cx);
    }
}
