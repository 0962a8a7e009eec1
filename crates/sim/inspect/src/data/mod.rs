//! Derives the events about replication, persistence and keys, and the data half of the node's view.
//!
//! | file | content | source |
//! |---|---|---|
//! | `view`, `state`, `info`, `snapshots`, `expiries` | offsets, keys, TTLs, pauses | queries |
//! | `master_link`, `replicas`, `sync_reply` | the two ends of a replication link | its bytes, INFO |
//! | `marks` | the offsets at which digests are compared | the same bytes, INFO |
//! | `files`, `startup`, `saving` | loading and saving | file requests, INFO |
//! | `keys`, `key_changes`, `migrate` | the writes of operators, dropped keys, MIGRATE | commands and replies, INFO |
//! | `eviction` | evicted keys | INFO, snapshots |
//! | `refusals` | whether reads and writes would be served | a query |
//! | `slot_migration` | atomic slot migration | the log |
//! | `stream_errors` | errors of a replica in its master's stream | the log |
//!
//! Apart from the last two, the log only supplies reasons and events that no checker needs, so unknown wordings cause no
//! wrong verdict. If a source fails, [`DataInspector::blind_spots`] says so.

mod eviction;
mod expiries;
mod files;
mod info;
mod key_changes;
mod keys;
mod marks;
mod master_link;
mod migrate;
mod refusals;
mod replicas;
mod saving;
mod slot_migration;
mod snapshots;
mod startup;
mod state;
mod stream_errors;
mod sync_reply;
mod view;

use rcsim_observe::{DataPoint, Event};
use rcsim_process_api::{Input, Output, SocketId, Wait};
use rcsim_protocol::settings::LogLevel;
use rcsim_protocol::{Offset, SlotSet};

use crate::Start;
use crate::commands::{ClientConnections, Progress};
use crate::context::Context;
use crate::log_line::LogLine;
pub use expiries::{Expiries, Expiry};
use files::{FileFact, Files};
pub use info::WriteCount;
use keys::KeyInspectors;
use marks::MarkSchedule;
use master_link::MasterLink;
use refusals::RefusalChecks;
use replicas::Replicas;
use saving::Saving;
use startup::Startup;
use state::DataState;

/// Follows the data of one server process.
#[derive(Clone, Debug)]
pub(crate) struct DataInspector {
    state: DataState,
    clients: ClientConnections,
    keys: KeyInspectors,
    master_link: MasterLink,
    replicas: Replicas,
    marks: MarkSchedule,
    files: Files,
    /// The results of file requests since the last run.
    file_facts: Vec<FileFact>,
    /// `None` when the server accepts connections.
    startup: Option<Startup>,
    saving: Saving,
    refusals: RefusalChecks,
    /// Whether the server is between two iterations of its event loop.
    is_polling: bool,
    /// The server has loaded data, and their number is unknown.
    has_missed_load: bool,
    /// The server is a replica that may evict keys by itself, so its data may differ from its master's (EV-8).
    may_diverge: bool,
    /// The server's log level has been `nothing`, which hides even warnings.
    has_lost_warnings: bool,
}

impl DataInspector {
    pub(crate) fn new(start: &Start) -> DataInspector {
        DataInspector {
            state: DataState::default(),
            clients: ClientConnections::new(start),
            keys: KeyInspectors::default(),
            master_link: MasterLink::default(),
            replicas: Replicas::default(),
            marks: MarkSchedule::default(),
            files: Files::default(),
            file_facts: Vec::new(),
            startup: Some(Startup::default()),
            saving: Saving::default(),
            refusals: RefusalChecks::default(),
            is_polling: false,
            has_missed_load: false,
            may_diverge: false,
            has_lost_warnings: false,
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
        let mut has_saved = false;
        for fact in self.file_facts.drain(..) {
            has_saved |= fact.replaces_snapshot(cx.settings);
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
        // The save in FLUSHALL sets the number of changes back, but INFO does not count it as a save.
        if has_saved || self.master_link.is_connecting() {
            self.state.snapshots.distrust_counters();
        }
    }

    /// Sees every output before the host does, except the log and those of bus sockets.
    pub(crate) fn on_output(&mut self, output: &Output, cx: &mut Context<'_>) {
        let DataInspector { state, clients, keys, master_link, replicas, marks, refusals, .. } = self;
        match *output {
            Output::Read(socket @ SocketId::Accepted(_), count) => {
                keys.writes.note_read(socket);
                clients.read(socket, count, |progress| keys.follow(socket, progress, state, cx));
            }
            Output::Read(socket, count) => {
                keys.writes.note_read(socket);
                keys.migrate.read(socket, count, cx);
                master_link.read(socket, count, cx);
                marks.count(count);
            }
            Output::Send(socket @ SocketId::Accepted(_), ref bytes) => {
                clients.send(socket, bytes, |progress| {
                    if let Progress::Answered { command, reply, .. } = progress {
                        refusals.note_answer(command, reply);
                    }
                    keys.follow(socket, progress, state, cx);
                });
                if replicas.send(socket, bytes, cx) {
                    marks.count(bytes.len() as u64);
                }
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
            Output::Fork { .. } => self.saving.note_fork(cx),
            Output::File(id, task, ref request) => self.files.request(id, task, request),
            _ => {}
        }
    }

    pub(crate) fn on_log_line(&mut self, line: &LogLine<'_>, cx: &mut Context<'_>) {
        match &mut self.startup {
            Some(startup) => startup.read_log(line.text),
            None => {
                self.refusals.expire();
                self.state.snapshots.read_log(line.text);
                self.master_link.read_log(line.text);
                self.replicas.read_log(line.text, cx);
                self.saving.read_log(line.text, cx);
                self.keys.slot_migrations.read_log(line.text, cx);
                if let Some(error) = stream_errors::read_log(line.text, cx.cluster.master) {
                    cx.emit(error);
                }
            }
        }
    }

    /// Called instead of [`DataInspector::end_run`] when the server has ended, before the event `exited`.
    pub(crate) fn on_exit(&mut self, cx: &mut Context<'_>) {
        if let Some(startup) = &mut self.startup {
            startup.report_exit(cx);
        }
        self.saving.report_snapshot(&self.files, cx);
    }

    /// Called after the last output of each run.
    pub(crate) fn end_run(&mut self, wait: Wait, cx: &mut Context<'_>) {
        self.is_polling = wait.is_polling;
        self.may_diverge |=
            !cx.settings.replica_ignore_maxmemory && cx.settings.maxmemory > 0 && cx.cluster.master.is_some();
        self.has_lost_warnings |= cx.settings.loglevel == LogLevel::Nothing;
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
        self.saving.report_snapshot(&self.files, cx);
        if wait.is_polling {
            self.saving.end_iteration(cx);
            self.refusals.end_iteration(cx);
        }
        let snapshot_offset = self.replicas.take_snapshot_offset();
        self.saving.follow_sync_file(snapshot_offset.is_some(), cx.settings);
        self.mark_stream(snapshot_offset, cx);
    }

    /// Reports the digest of the data at both ends of a full sync, after a partial resync or DEBUG DIGEST, and as the
    /// schedule says.
    fn mark_stream(&mut self, snapshot_offset: Option<Offset>, cx: &mut Context<'_>) {
        let has_come_up = self.is_polling && self.master_link.take_came_up();
        let is_query_due = self.is_polling && self.marks.is_query_due();
        let is_requested = self.is_polling && std::mem::take(&mut self.keys.is_mark_requested);
        if !(has_come_up || is_requested || is_query_due || snapshot_offset.is_some()) {
            return;
        }
        let Some(offset) = self.state.replication(cx.process).map(|info| info.offset) else { return };
        let is_scheduled = self.is_polling && self.marks.advance(offset);
        if (is_scheduled || is_requested || has_come_up || snapshot_offset == Some(offset))
            && let Some(DataPoint { stream, offset, data }) = self.data_point(cx.process)
        {
            cx.emit(Event::StreamMark { stream, offset, data });
        }
    }
}

#[cfg(test)]
mod tests;
