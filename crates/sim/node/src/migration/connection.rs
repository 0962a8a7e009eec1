//! The connection between source and target: the node that got the operator's command opens it and starts the
//! handshake.
//!
//! Rules: DV-58, DV-60. In Valkey that node is the source, in Redis the target; after the handshake both use the same
//! messages. Real Redis has a second connection for the snapshot; here one connection carries everything.

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_protocol::{Command, Reply};

use super::{Job, JobEnd, JobStage, MigrationParts, SlotMigrations, TakeoverParts};
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::replication::StreamChunk;
use crate::data::slot_channel::{SlotChannel, SlotConnectionId};
use crate::effect::{ClientOutput, Effect, SlotConnectionOutput};
use crate::input::{ConnectionId, SlotConnectionInput};

impl SlotMigrations {
    /// Allocates the ID for a new outgoing connection.
    pub(super) fn allocate_channel(&mut self) -> SlotChannel {
        self.opened += 1;
        SlotChannel::Opened(SlotConnectionId(self.opened))
    }

    /// Opens a job's connection to the peer, or fails the job if the peer's address is unknown.
    pub(super) fn connect_to_peer(
        &mut self,
        job: &Job,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let Some(SlotChannel::Opened(connection)) = job.channel() else { return };
        match parts.cluster.client_address(job.peer(), cx) {
            Some(address) => {
                let output = SlotConnectionOutput::Connect(address);
                cx.effects.push(Effect::SlotConnection(connection, output));
            }
            None => self.fail_job(job, SlotMigrationFailure::ConnectFailed, parts, cx),
        }
    }

    /// Handles an input on a connection that this node opened to another master.
    pub(crate) fn handle_connection_input(
        &mut self,
        connection: SlotConnectionId,
        input: SlotConnectionInput,
        parts: &mut TakeoverParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let channel = SlotChannel::Opened(connection);
        let Some(job) = self.running_jobs(|job| job.channel() == Some(channel)).pop() else { return };
        match input {
            SlotConnectionInput::Connected => {
                self.send_first_handshake_command(&job, connection, &mut parts.lend(), cx)
            }
            SlotConnectionInput::Reply(reply) => {
                self.handle_peer_handshake_reply(&job, connection, &reply, &mut parts.lend(), cx)
            }
            SlotConnectionInput::Stream(chunk) => self.receive(channel, &chunk, parts, cx),
            SlotConnectionInput::Closed => self.handle_peer_disconnect(channel, &mut parts.lend(), cx),
        }
    }

    /// Handles keys and SYNCSLOTS messages from the peer.
    pub(crate) fn receive(
        &mut self,
        channel: SlotChannel,
        chunk: &StreamChunk,
        parts: &mut TakeoverParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.handle_commands(channel, &chunk.commands, parts, cx);
    }

    /// Does the work that a client pause has postponed, if the pause has ended.
    #[inline]
    pub(crate) fn resume_imports(&mut self, parts: &mut TakeoverParts<'_>, cx: &mut Context<'_>) {
        while !parts.data.is_paused()
            && let Some(job) = self.uncleaned.pop()
        {
            self.discard_imported_keys(&job, &mut parts.lend(), cx);
        }
        while !parts.data.is_paused()
            && let Some(job) = self.find_running_job(|job| !job.postponed.is_empty())
        {
            let commands = std::mem::take(&mut job.postponed);
            let channel = job.channel();
            channel.into_iter().for_each(|channel| self.handle_commands(channel, &commands, parts, cx));
        }
    }

    fn handle_commands(
        &mut self,
        channel: SlotChannel,
        commands: &[Command],
        parts: &mut TakeoverParts<'_>,
        cx: &mut Context<'_>,
    ) {
        // A pause or a demotion earlier in this turn has ended the job.
        self.review(&mut parts.lend(), cx);
        let now_s = cx.clock.cached_s();
        for command in commands {
            let Some(job) = self.find_running_job(|job| job.channel() == Some(channel)) else { return };
            job.heard_s = now_s;
            // To a Valkey target, its source is a client that writes (DV-58).
            let is_client = matches!(job.end, JobEnd::Import { channel: SlotChannel::Accepted(_) });
            if is_client && (parts.data.is_paused() || !job.postponed.is_empty()) {
                job.postponed.push(command.clone());
                continue;
            }
            let job = job.clone();
            if matches!(job.end, JobEnd::Export { .. }) {
                self.handle_target_message(&job, channel, command, &mut parts.lend(), cx);
            } else if self.handle_source_message(&job, command, &mut parts.lend(), cx).is_break() {
                self.take_granted_slots(&job, parts, cx);
            }
        }
    }

    /// Takes the slots that the source has granted. Only here does slot migration change the cluster.
    pub(super) fn take_granted_slots(
        &mut self,
        job: &Job,
        parts: &mut TakeoverParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if self.debug.prevents_takeover {
            return self.set_job_stage(job.name, JobStage::HasGrant, cx);
        }
        parts.cluster.take_migrated_slots(&job.slots, cx);
        self.finish_import(job, &mut parts.lend(), cx);
    }

    /// Sends the first command of the handshake: AUTH if `masterauth` is set, and otherwise SYNCSLOTS ESTABLISH.
    fn send_first_handshake_command(
        &mut self,
        job: &Job,
        connection: SlotConnectionId,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let user = self.settings.masteruser.clone();
        let password = self.settings.masterauth.clone();
        let (stage, command) = if password.is_empty() {
            (JobStage::Establishes, self.build_establish_command(job, parts.cluster, cx))
        } else {
            let words = ["AUTH", &user, &password];
            (JobStage::Authenticates, Command::new(words.into_iter().filter(|word| !word.is_empty())))
        };
        self.set_job_stage(job.name, stage, cx);
        cx.effects.post(Effect::SlotConnection(connection, SlotConnectionOutput::Command(command)));
    }

    fn handle_peer_handshake_reply(
        &mut self,
        job: &Job,
        connection: SlotConnectionId,
        reply: &Reply,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if let Reply::Error(text) = reply {
            let step = match job.stage {
                JobStage::Authenticates => "Failed to AUTH to target node",
                _ => "Received error during handshake to target",
            };
            return self.fail_job_with_message(
                job,
                SlotMigrationFailure::Refused,
                format!("{step}: -{text}"),
                parts,
                cx,
            );
        }
        if job.stage == JobStage::Authenticates {
            let command = self.build_establish_command(job, parts.cluster, cx);
            self.set_job_stage(job.name, JobStage::Establishes, cx);
            let output = SlotConnectionOutput::Command(command);
            return cx.effects.post(Effect::SlotConnection(connection, output));
        }
        match job.mark() {
            SlotMark::Migrating => self.start_sending_slots(job, parts, cx),
            SlotMark::Importing => self.request_slot_snapshot(job, parts, cx),
        }
    }

    /// Handles a closed client connection, which may belong to a slot migration's peer.
    pub(crate) fn handle_client_disconnect(
        &mut self,
        client: ConnectionId,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.handle_peer_disconnect(SlotChannel::Accepted(client), parts, cx);
    }

    /// Fails the job whose connection was closed. If the slots were already granted, the target may have taken them, so
    /// the job runs on until its write pause ends.
    fn handle_peer_disconnect(
        &mut self,
        channel: SlotChannel,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let Some(job) = self.running_jobs(|job| job.channel() == Some(channel)).pop() else { return };
        match job.stage {
            JobStage::Granted => {}
            JobStage::Connecting => self.fail_job(&job, SlotMigrationFailure::ConnectFailed, parts, cx),
            _ => self.fail_job(&job, SlotMigrationFailure::ConnectionLost, parts, cx),
        }
    }

    pub(super) fn close_channel(
        &mut self,
        channel: SlotChannel,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        match channel {
            SlotChannel::Opened(connection) => {
                cx.effects.push(Effect::SlotConnection(connection, SlotConnectionOutput::Close));
            }
            SlotChannel::Accepted(client) => {
                parts.host.forget_client(client, parts.data, cx.clock);
                // Another job may share the connection, and must fail too.
                self.handle_client_disconnect(client, parts, cx);
                cx.effects.post(Effect::Client(client, ClientOutput::Close));
            }
        }
    }

    /// Builds SYNCSLOTS ESTABLISH, the first command on the connection. A target also propagates it to its replicas.
    pub(super) fn build_establish_command(&self, job: &Job, cluster: &Cluster, cx: &Context<'_>) -> Command {
        let me = cx.registry.id(cluster.me()).to_string();
        let name = job.name.to_string();
        let end = if job.mark() == SlotMark::Migrating { "SOURCE" } else { "TARGET" };
        let head = ["CLUSTER", "SYNCSLOTS", "ESTABLISH", end, &me, "NAME", &name, "SLOTSRANGE"];
        let bounds = job.ranges.iter().flat_map(|(first, last)| [first.to_string(), last.to_string()]);
        Command::new(head.map(str::to_owned).into_iter().chain(bounds))
    }
}

/// Builds a CLUSTER SYNCSLOTS message, by which source and target report their progress.
pub(super) fn build_syncslots_message(word: &str) -> Command {
    Command::new(["CLUSTER", "SYNCSLOTS", word])
}
