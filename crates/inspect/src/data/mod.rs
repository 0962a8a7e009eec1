//! Derives the events about replication, persistence and keys, and the data half of the node's view.
//!
//! | file | content | source |
//! |---|---|---|
//! | `view`, `state`, `info`, `snapshots` | offsets, keys, pauses | queries |
//! | `master_link`, `replicas`, `sync_reply` | the two ends of a replication link | its bytes, INFO |
//! | `files`, `startup`, `saving` | loading and saving | file requests, INFO |
//! | `keys`, `key_changes`, `migrate` | the writes of operators, dropped keys, MIGRATE | commands and replies, INFO |
//! | `eviction` | evicted keys | INFO, snapshots |
//! | `slot_migration` | atomic slot migration | the log |
//!
//! Apart from slot migration, the log only supplies reasons and events that no checker needs, so unknown wordings cause no
//! wrong verdict. If a source fails, [`DataInspector::blind_spots`] says so.

mod eviction;
mod files;
mod info;
mod key_changes;
mod keys;
mod master_link;
mod migrate;
mod replicas;
mod saving;
mod slot_migration;
mod snapshots;
mod startup;
mod state;
mod sync_reply;
mod view;

use rcsim_binary::{Input, Output, SocketId, Wait};
use rcsim_observe::{DataPoint, Event};
use rcsim_protocol::{Offset, SlotSet};

use crate::Start;
use crate::commands::ClientConnections;
use crate::context::Context;
use crate::log_line::LogLine;
use files::{FileFact, Files};
use keys::KeyInspectors;
use master_link::{LinkProgress, MasterLink};
use replicas::Replicas;
use saving::Saving;
use startup::Startup;
use state::DataState;

/// On average, one in this many PINGs of a replication stream gets a `stream-mark`. Each costs a snapshot on every node
/// of the shard.
const MARKED_PINGS: u64 = 2;

/// Follows the data of one server process.
#[derive(Clone, Debug)]
pub(crate) struct DataInspector {
    state: DataState,
    clients: ClientConnections,
    keys: KeyInspectors,
    master_link: MasterLink,
    replicas: Replicas,
    files: Files,
    /// The results of file requests since the last run.
    file_facts: Vec<FileFact>,
    /// `None` when the server accepts connections.
    startup: Option<Startup>,
    saving: Saving,
    /// Whether the server is between two iterations of its event loop.
    is_polling: bool,
    /// The server has loaded data, and their number is unknown.
    has_missed_load: bool,
    /// The server is a replica that may evict keys by itself, so its data may differ from its master's (EV-8).
    may_diverge: bool,
}

impl DataInspector {
    pub(crate) fn new(start: &Start) -> DataInspector {
        DataInspector {
            state: DataState::default(),
            clients: ClientConnections::new(&start.settings),
            keys: KeyInspectors::default(),
            master_link: MasterLink::default(),
            replicas: Replicas::default(),
            files: Files::default(),
            file_facts: Vec::new(),
            startup: Some(Startup::default()),
            saving: Saving::default(),
            is_polling: false,
            has_missed_load: false,
            may_diverge: false,
        }
    }

    pub(crate) fn record_writes_of(&mut self, socket: SocketId) {
        self.clients.record_writes_of(socket);
    }

    /// Whether it is known that the server loads data at its start, or that it has none.
    pub(crate) fn has_booted(&self) -> bool {
        self.startup.as_ref().is_none_or(Startup::is_decided)
    }

    /// Sees every input, except those of bus sockets.
    pub(crate) fn on_input(&mut self, input: &Input) {
        match *input {
            Input::Data(socket @ SocketId::Accepted(_), ref bytes) => {
                self.keys.evictions.count_received(bytes.len());
                self.clients.receive(socket, bytes, |command| {
                    self.replicas.receive(socket, command);
                    self.keys.expect(socket, command);
                });
            }
            Input::Data(socket, ref bytes) => {
                self.master_link.receive(socket, bytes);
                self.keys.migrate.receive(socket, bytes);
            }
            Input::EndOfStream(SocketId::Opened(_)) | Input::Failed(SocketId::Opened(_), _) => {
                self.keys.migrate.note_connection_failure();
            }
            Input::FileAnswer(request, ref answer) => {
                self.file_facts.extend(self.files.answer(request, answer))
            }
            _ => {}
        }
    }

    /// Called before each run. `claimed` are the slots of this node that unread bus packets claim for another master.
    pub(crate) fn before_run(&mut self, claimed: Option<&SlotSet>, cx: &mut Context<'_>) {
        for fact in self.file_facts.drain(..) {
            match &mut self.startup {
                Some(startup) => startup.note(&fact, cx.settings),
                None => self.saving.note(&fact, self.master_link.is_in_full_sync(), cx),
            }
        }
        if self.startup.is_none() {
            self.keys.writes.prepare(self.clients.has_unanswered_write(), cx.process);
            self.keys.prepare(claimed, &self.state, cx);
        }
        self.state.expire();
        if self.master_link.is_connecting() {
            self.state.snapshots.distrust_counters();
        }
    }

    /// Sees every output before the host does, except the log and those of bus sockets.
    pub(crate) fn on_output(&mut self, output: &Output, cx: &mut Context<'_>) {
        let DataInspector { state, clients, keys, master_link, replicas, .. } = self;
        match *output {
            Output::Read(socket @ SocketId::Accepted(_), count) => {
                keys.writes.note_read(socket);
                clients.read(socket, count, |progress| keys.follow(socket, progress, state, cx));
            }
            Output::Read(socket, count) => {
                keys.writes.note_read(socket);
                keys.migrate.read(socket, count, cx);
                master_link.read(socket, count, cx);
            }
            Output::Send(socket @ SocketId::Accepted(_), ref bytes) => {
                clients.send(socket, bytes, |progress| keys.follow(socket, progress, state, cx));
                replicas.send(socket, bytes, cx);
            }
            Output::Send(socket, ref bytes) => {
                master_link.send(socket, bytes, state, cx);
                keys.migrate.send(socket, bytes);
            }
            Output::Close(socket) => {
                clients.close(socket);
                replicas.close(socket, cx);
                master_link.close(socket, state, cx);
                keys.migrate.close(socket, cx);
            }
            Output::File(id, task, ref request) => self.files.request(id, task, request),
            _ => {}
        }
    }

    pub(crate) fn on_log_line(&mut self, line: &LogLine<'_>, cx: &mut Context<'_>) {
        match &mut self.startup {
            Some(startup) => startup.read_log(line.text),
            None => {
                self.master_link.read_log(line.text);
                self.replicas.read_log(line.text);
                self.saving.read_log(line.text, cx);
                self.keys.slot_migrations.read_log(line.text, cx);
            }
        }
    }

    /// Called instead of [`DataInspector::end_run`] when the server has ended, before the event `exited`.
    pub(crate) fn on_exit(&mut self, cx: &mut Context<'_>) {
        if let Some(startup) = &mut self.startup {
            startup.report_exit(cx);
        }
    }

    /// Called after the last output of each run.
    pub(crate) fn end_run(&mut self, wait: Wait, cx: &mut Context<'_>) {
        self.is_polling = wait.is_polling;
        self.may_diverge |=
            !cx.settings.replica_ignore_maxmemory && cx.settings.maxmemory > 0 && cx.cluster.master.is_some();
        if let Some(startup) = &mut self.startup {
            startup.report_loading(cx);
            if !startup.is_over(wait, cx.process) {
                return;
            }
            self.has_missed_load = !startup.report_success(cx);
            self.startup = None;
        }
        self.keys.end_run(wait.is_polling, &mut self.clients, &self.state, cx);
        self.master_link.end_run(&self.state, cx);
        if let Some(offset) = self.replicas.take_snapshot_offset() {
            self.mark_stream(|at| at == offset, cx);
        }
        if wait.is_polling {
            self.end_iteration(cx);
        }
    }

    fn end_iteration(&mut self, cx: &mut Context<'_>) {
        self.saving.end_iteration(cx);
        match (self.master_link.take_progress(), self.replicas.take_sent_ping()) {
            (Some(LinkProgress::CameUp), _) => self.mark_stream(|_| true, cx),
            (Some(LinkProgress::ReadPing), _) | (None, true) => self.mark_stream(is_sampled, cx),
            (None, false) => {}
        }
    }

    /// Reports the digest of the data, if the present offset is wanted.
    fn mark_stream(&self, is_wanted: impl Fn(Offset) -> bool, cx: &mut Context<'_>) {
        if self.state.replication(cx.process).is_some_and(|info| is_wanted(info.offset))
            && let Some(DataPoint { stream, offset, data }) = self.data_point(cx.process)
        {
            cx.emit(Event::StreamMark { stream, offset, data });
        }
    }
}

/// Whether a PING that ends at this offset is marked. The offset alone decides, so all nodes mark the same PINGs.
fn is_sampled(offset: Offset) -> bool {
    (offset.0.unsigned_abs().wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32).is_multiple_of(MARKED_PINGS)
}

#[cfg(test)]
mod tests;
