//! Writes to the replicas' sockets at the end of each turn, and enforces their output buffer limits.
//!
//! Rules: LP-2, LP-6, RP-6, RP-20, RP-22. The writes of a turn are sent as one chunk, which replicas at the same offset
//! share. A socket accepts [`SOCKET_ROOM`] bytes, then the node waits until it is writable again; the rest is the
//! replica's output buffer.

use std::sync::Arc;

use rcsim_observe::reason::ReplicaDropped;
use rcsim_protocol::{Change, Offset, Settings};

use super::backlog::bytes_between;
use super::master::{AttachedReplica, ReplicaState};
use super::{Feed, Replication, StreamChunk};
use crate::context::Context;
use crate::data::{Data, DataHost};
use crate::effect::{ClientOutput, Effect};
use crate::input::ConnectionId;

/// The size of a socket's kernel send buffer, in bytes: Linux's default maximum (`tcp_wmem`).
pub const SOCKET_ROOM: u64 = 4 * 1024 * 1024;

impl AttachedReplica {
    /// Writes to the replica's socket; if that fills the socket, asks to be notified when it is writable again.
    pub(super) fn write_to_socket(
        &mut self,
        connection: ConnectionId,
        feed: Feed,
        now_s: i64,
        cx: &mut Context<'_>,
    ) {
        self.room = self.room.saturating_sub(feed.wire_len());
        self.wrote_s = now_s;
        cx.effects.post(Effect::Client(connection, ClientOutput::Feed(self.sync_options.filter(feed))));
        if self.room == 0 && !self.is_clogged {
            self.is_clogged = true;
            cx.effects.post(Effect::Client(connection, ClientOutput::TellWhenWritable));
        }
    }

    /// Whether the replication stream can be written to the replica's socket now.
    fn is_ready_for_stream(&self) -> bool {
        self.is_online() && !self.starts_on_ack && !self.is_clogged
    }
}

impl Data {
    /// Writes pending output to all replicas (LP-6), and disconnects replicas over their output buffer limit.
    #[inline]
    pub(crate) fn send_to_replicas(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        if self.replication.has_output {
            self.write_to_replicas(host, cx);
        }
    }

    #[inline(never)]
    fn write_to_replicas(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        if !self.is_replicating() {
            self.emit_digest_if_sampled(cx);
        }
        if self.replication.replicas.is_empty() {
            self.replication.has_output = false;
            return self.replication.trim_backlog(&self.settings);
        }
        let files = self.replication.replicas.iter();
        let gets_file = |state| matches!(state, ReplicaState::GetsFile(_));
        let files: Vec<ConnectionId> =
            files.filter(|(_, replica)| gets_file(replica.state)).map(|(id, _)| *id).collect();
        for connection in files {
            self.replication.send_rdb_file(connection, &self.settings, cx);
        }
        self.close_finished_transfers(host, cx);
        self.replication.send_stream(cx);
        self.replication.has_output = false;
        self.check_output_limits(host, cx);
        self.replication.trim_backlog(&self.settings);
    }

    /// Closes the `rdb-only` clients that have their snapshot or cannot get one (RP-33).
    fn close_finished_transfers(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        let is_over = |replica: &AttachedReplica| {
            replica.sync_options.only_snapshot
                && (replica.is_online() || self.is_rdb_format_too_old_for(replica))
        };
        let over = self.replication.replicas.iter().filter(|(_, replica)| is_over(replica));
        for connection in over.map(|(id, _)| *id).collect::<Vec<_>>() {
            host.drop_client(connection, self, cx);
        }
    }

    /// Disconnects replicas whose output buffer is over the hard limit, or over the soft limit for too long (RP-22). A
    /// hard limit below the backlog size is raised to that size, and in later versions so is a soft one (DV-155).
    pub(super) fn check_output_limits(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        let limits = self.settings.client_output_buffer_limit.replica;
        let backlog = self.settings.repl_backlog_size;
        let least_soft = if self.behaviour.has(Change::SoftLimitCoversBacklog) { backlog } else { 0 };
        let hard = if limits.hard == 0 { u64::MAX } else { limits.hard.max(backlog) };
        let soft = if limits.soft == 0 { u64::MAX } else { limits.soft.max(least_soft) };
        let end = self.replication.offset;
        let now_s = cx.clock.cached_s();
        let mut dropped = Vec::new();
        for (connection, replica) in &mut self.replication.replicas {
            let first = replica.sent.max(replica.buffered_until.min(end));
            let buffered = if replica.has_output_buffer() { bytes_between(first, end) } else { 0 };
            if buffered < soft {
                replica.over_soft_limit_since_s = None;
            } else {
                replica.over_soft_limit_since_s.get_or_insert(now_s);
            }
            let since = replica.over_soft_limit_since_s;
            if buffered >= hard || since.is_some_and(|since| now_s - since > limits.soft_seconds) {
                dropped.push(*connection);
            }
        }
        for connection in dropped {
            self.drop_replica(connection, ReplicaDropped::OutputLimit, host, cx);
        }
    }

    /// Handles a replica's socket that has `room` free bytes again.
    pub(crate) fn handle_writable_socket(
        &mut self,
        connection: ConnectionId,
        room: u64,
        cx: &mut Context<'_>,
    ) {
        let Some(replica) = self.replication.replicas.get_mut(&connection) else { return };
        (replica.room, replica.is_clogged) = (room, false);
        self.replication.has_output = true;
        self.replication.resume_diskless_sync_child(cx);
    }
}

impl Replication {
    fn send_stream(&mut self, cx: &mut Context<'_>) {
        let end = self.offset;
        let now_s = cx.clock.cached_s();
        let Some(backlog) = &self.backlog else { return };
        let mut shared: Option<(Offset, Arc<StreamChunk>)> = None;
        for (connection, replica) in &mut self.replicas {
            if replica.sent >= end || !replica.is_ready_for_stream() {
                continue;
            }
            let fits = bytes_between(replica.sent, end) <= replica.room;
            let chunk = match &shared {
                Some((from, chunk)) if *from == replica.sent && fits => Arc::clone(chunk),
                _ => {
                    let (commands, to) = backlog.commands_after(replica.sent, replica.room);
                    let bytes = bytes_between(replica.sent, to);
                    let chunk = Arc::new(StreamChunk { commands, bytes });
                    if to == end {
                        shared = Some((replica.sent, Arc::clone(&chunk)));
                    } else {
                        replica.room = bytes;
                    }
                    chunk
                }
            };
            replica.sent = replica.sent.plus(chunk.bytes);
            if replica.sent >= end {
                replica.buffered_until = Offset::ZERO;
            }
            replica.write_to_socket(*connection, Feed::Stream(chunk), now_s, cx);
        }
    }

    fn trim_backlog(&mut self, settings: &Settings) {
        let end = self.offset;
        let limit = settings.repl_backlog_size;
        let replicas = self.replicas.values().filter(|replica| replica.has_output_buffer());
        let needed = replicas.map(|replica| replica.sent).min().unwrap_or(end);
        if let Some(backlog) = &mut self.backlog {
            backlog.trim(limit, needed);
        }
    }
}
