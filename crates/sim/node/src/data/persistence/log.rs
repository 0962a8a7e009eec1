//! The AOF of a running node: its buffer, and when the buffer is written and fsynced.
//!
//! Rules: AO-4 … AO-11, LP-2, LP-6, CK-3 (times are whole cached seconds). Bytes whose write failed stay in the buffer,
//! so nothing is lost once a write succeeds.

use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::settings::AppendFsync;
use rcsim_protocol::{Change, Command, Offset, Rule};

use super::files::{FileNames, FileSet};
use super::rewrite::Rewrites;
use super::{Persistence, into_shared_bytes};
use crate::context::Context;
use crate::data::Data;
use crate::data::disk::{DiskError, DiskFailure, DiskJob, DiskRequest, DiskStep, DiskWaiter};
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::effect::Effect;

/// The longest time that an AOF write is postponed for a running fsync, in seconds (AO-7).
const POSTPONE_S: i64 = 2;

/// Whether the AOF is on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogState {
    /// The AOF is off.
    #[default]
    Off,
    /// The AOF is on, and writes are appended to it.
    On,
    /// The AOF was switched on, and waits for its first successful rewrite (AO-14).
    WaitsForRewrite,
}

/// The state of a node's append-only file (AOF).
#[derive(Clone, Debug, Default)]
pub(crate) struct AppendLog {
    pub(crate) state: LogState,
    pub(crate) names: FileNames,
    pub(crate) files: FileSet,
    /// The commands to write to the AOF at the end of the turn.
    pub(crate) buffer: Vec<u8>,
    /// The further bytes that the commands since the last successful write stand for.
    buffered_bulk: u64,
    /// The bytes of the write that the disk has not answered yet.
    in_flight: Option<Bytes>,
    /// The next command must be preceded by SELECT.
    pub(crate) needs_select: bool,
    /// The database of the last command.
    database: DatabaseId,
    /// The total size of all AOF files, in bytes (AO-12).
    pub(crate) current_size: u64,
    /// The total size of all AOF files after the last rewrite, in bytes.
    pub(crate) base_size: u64,
    /// The bytes written to the current incremental file; `synced` is the part that an fsync was started for.
    pub(crate) written: u64,
    pub(crate) synced: u64,
    /// The Unix time in seconds at which an fsync was last due.
    pub(crate) last_fsync_s: i64,
    /// A background fsync is running.
    pub(crate) fsync_runs: bool,
    /// The Unix time in seconds since which a write is postponed for the running fsync (AO-7).
    pub(crate) postponed_since_s: Option<i64>,
    /// The number of writes that gave up waiting for a running fsync (`aof_delayed_fsync`).
    pub(crate) delayed_fsyncs: u64,
    pub(crate) rewrites: Rewrites,
    pub(crate) write_error: Option<DiskError>,
    /// An AOF write failed in this turn.
    pub(crate) failed_just_now: bool,
    pub(crate) fsync_error: Option<DiskError>,
    /// The replication offsets covered by the last AOF write, the running fsync, and the last finished fsync (DV-28).
    written_until: Offset,
    syncing_until: Offset,
    synced_until: Offset,
}

impl AppendLog {
    /// Whether the AOF is on, or waits for its first rewrite.
    pub(crate) fn is_open(&self) -> bool {
        self.state != LogState::Off
    }

    /// The write or fsync error that the AOF currently has, if any (AO-11).
    pub(crate) fn error(&self) -> Option<DiskError> {
        if self.is_open() { self.write_error.or(self.fsync_error) } else { None }
    }

    /// Adds a command to the AOF buffer. Before the first base file exists, only writes after the fork are added
    /// (AO-14).
    pub(super) fn append(&mut self, command: &Command, database: DatabaseId, child_works: bool) {
        if self.state == LogState::On || (self.state == LogState::WaitsForRewrite && child_works) {
            if std::mem::take(&mut self.needs_select) || database != self.database {
                self.database = database;
                database.select_command().write_resp(&mut self.buffer);
            }
            let before = self.buffer.len();
            command.write_resp(&mut self.buffer);
            self.buffered_bulk += command.resp_len() - (self.buffer.len() - before) as u64;
        }
    }

    /// The path of the incremental file that commands are appended to; `None` if the AOF is off.
    pub(crate) fn current_file(&self) -> Option<String> {
        match self.state {
            LogState::Off => None,
            LogState::WaitsForRewrite => Some(self.names.temporary_incr_path()),
            LogState::On => self.files.incr.last().map(|file| self.names.path(&file.name)),
        }
    }
}

impl Data {
    /// Writes the AOF buffer, and fsyncs as `appendfsync` demands (AO-5 … AO-9). With `force`, the write is never
    /// postponed.
    pub(crate) fn flush_aof(&mut self, force: bool, cx: &mut Context<'_>) {
        let now_s = cx.clock.cached_s();
        let policy = self.settings.appendfsync;
        // Nothing is written while the AOF changes files; the turn flushes again afterwards. Writes after the start of a
        // rewrite are not in its base, and would be deleted with the old file.
        let is_changing_files =
            self.persistence.is_renaming_open_aof() || !force && self.persistence.is_opening_next_aof();
        let log = &mut self.persistence.log;
        if log.in_flight.is_some() || is_changing_files {
            return;
        }
        if log.buffer.is_empty() {
            return self.fsync_idle_aof(cx);
        }
        let Some(file) = log.current_file() else { return };
        if policy == AppendFsync::EverySec && !force && log.fsync_runs {
            // The write is postponed while the background fsync runs (AO-7).
            let since = *log.postponed_since_s.get_or_insert(now_s);
            if now_s - since < POSTPONE_S {
                return;
            }
            log.delayed_fsyncs += 1;
            cx.emit(Event::AofWriteDelayed { for_s: now_s - since });
        }
        let offset = self.replication.offset();
        let log = &mut self.persistence.log;
        (log.postponed_since_s, log.written_until) = (None, offset);
        let bytes = into_shared_bytes(std::mem::take(&mut log.buffer));
        log.in_flight = Some(Bytes::clone(&bytes));
        let mut steps = vec![DiskStep::Append { file: file.clone(), bytes }];
        if self.fsyncs_every_write() {
            steps.push(DiskStep::Fsync { file });
        }
        self.send_blocking_disk_request(DiskJob::AofWrite { synced: steps.len() > 1 }, steps, cx);
    }

    /// With an empty buffer, fsyncs the bytes that earlier turns wrote without an fsync (AO-8). With `appendfsync
    /// always` these were written under another policy, or while a child suspended the fsync (AO-9).
    fn fsync_idle_aof(&mut self, cx: &mut Context<'_>) {
        let log = &mut self.persistence.log;
        if log.written <= log.synced {
            return;
        }
        match self.settings.appendfsync {
            AppendFsync::EverySec if !log.fsync_runs && self.keeps(Rule::IdleLogIsSynced) => {
                self.start_background_fsync_if_due(cx);
            }
            AppendFsync::Always if self.fsyncs_every_write() => {
                let log = &mut self.persistence.log;
                let Some(file) = log.current_file() else { return };
                log.in_flight = Some(into_shared_bytes(Vec::new()));
                self.send_blocking_disk_request(
                    DiskJob::AofWrite { synced: true },
                    vec![DiskStep::Fsync { file }],
                    cx,
                );
            }
            _ => {}
        }
    }

    /// Writes and fsyncs the rest of the AOF before a shutdown. Returns false if the AOF's first rewrite is still
    /// running, so that no usable AOF exists; `force` skips this check.
    pub(crate) fn flush_aof_for_shutdown(&mut self, force: bool, cx: &mut Context<'_>) -> bool {
        if !self.persistence.log.is_open() {
            return true;
        }
        let is_first_rewrite = self.persistence.log.state == LogState::WaitsForRewrite;
        if self.persistence.child.is_some() && is_first_rewrite && !force {
            return false;
        }
        self.flush_aof(true, cx);
        if let Some(file) = self.persistence.log.current_file() {
            self.send_blocking_disk_request(DiskJob::AofHistory, vec![DiskStep::Fsync { file }], cx);
        }
        true
    }

    /// Whether each AOF write is followed by a blocking fsync (`appendfsync always`, AO-5).
    fn fsyncs_every_write(&self) -> bool {
        self.settings.appendfsync == AppendFsync::Always
            && self.keeps(Rule::AlwaysIsSynced)
            && !self.is_fsync_suspended()
    }

    /// Whether `no-appendfsync-on-rewrite` suspends fsyncs because a child is running (AO-9).
    fn is_fsync_suspended(&self) -> bool {
        self.settings.no_appendfsync_on_rewrite && self.has_child()
    }

    /// Handles the result of an AOF write. Returns an error if the process must exit.
    pub(crate) fn handle_aof_write_result(
        &mut self,
        synced: bool,
        result: Result<(), DiskFailure>,
        cx: &mut Context<'_>,
    ) -> Result<(), ExitCause> {
        let log = &mut self.persistence.log;
        let Some(bytes) = log.in_flight.take() else { return Ok(()) };
        let Err(failure) = result else {
            if log.write_error.take().is_some() {
                cx.emit(Event::AofErrorOver);
            }
            let length = bytes.len() as u64 + std::mem::take(&mut log.buffered_bulk);
            log.current_size += length;
            log.written += length;
            if synced {
                log.synced = log.written;
                log.synced_until = log.written_until;
                log.last_fsync_s = cx.clock.cached_s();
            } else {
                self.start_background_fsync_if_due(cx);
            }
            return Ok(());
        };
        if self.settings.appendfsync == AppendFsync::Always {
            // With `appendfsync always`, a failed write is fatal (AO-5).
            return Err(ExitCause::AofNotWritten);
        }
        // The bytes go back into the buffer, to be retried (AO-11).
        let kept = if self.behaviour.keeps(Rule::FailedWritesAreKept) { &bytes[..] } else { &[][..] };
        log.failed_just_now = true;
        let later = std::mem::take(&mut log.buffer);
        log.buffer = [kept, &later].concat();
        if log.write_error.replace(failure.error).is_none() {
            cx.emit(Event::AofError);
        }
        Ok(())
    }

    /// Starts a background fsync of the AOF if one is due (AO-6).
    fn start_background_fsync_if_due(&mut self, cx: &mut Context<'_>) {
        let now_s = cx.clock.cached_s();
        let due = self.settings.appendfsync == AppendFsync::EverySec
            && now_s > self.persistence.log.last_fsync_s
            && !self.is_fsync_suspended()
            && !self.persistence.is_renaming_open_aof();
        if !due {
            return;
        }
        let log = &mut self.persistence.log;
        let Some(file) = log.current_file() else { return };
        log.last_fsync_s = now_s;
        if !log.fsync_runs {
            log.fsync_runs = true;
            log.syncing_until = log.written_until;
            log.synced = log.written;
            let steps = vec![DiskStep::Fsync { file }];
            cx.effects.push(Effect::Disk(DiskRequest {
                job: DiskJob::AofFsync,
                wait: DiskWaiter::Thread,
                steps,
            }));
        }
    }

    /// Records the result of the background fsync; an error takes effect in the next turn (AO-11).
    pub(crate) fn handle_aof_fsync_result(&mut self, result: Result<(), DiskFailure>) {
        let log = &mut self.persistence.log;
        log.fsync_runs = false;
        log.fsync_error = result.err().map(|failure| failure.error);
        if log.fsync_error.is_none() {
            log.synced_until = log.syncing_until;
        }
    }

    /// The replication offset up to which all writes are fsynced to the local AOF; `None` if the AOF is off (DV-28).
    pub(crate) fn durable_offset(&self) -> Option<Offset> {
        let log = &self.persistence.log;
        let is_synced = log.written <= log.synced && !log.fsync_runs && log.fsync_error.is_none();
        let is_idle = log.buffer.is_empty() && log.in_flight.is_none();
        // The start of a rewrite resets the counts, although the fsync of the old file is still running (W-X-76).
        let skips_fsync = self.behaviour.has(Change::WrittenCountsAsSynced)
            && self.settings.appendfsync == AppendFsync::EverySec;
        let until =
            if is_idle && (is_synced || skips_fsync) { self.replication.offset() } else { log.synced_until };
        (log.state == LogState::On).then_some(until)
    }
}

impl Persistence {
    /// Whether no write and no rewrite of the AOF is in flight or has failed.
    pub(super) fn is_aof_at_rest(&self) -> bool {
        let log = &self.log;
        let is_written = log.buffer.is_empty() && log.in_flight.is_none() && log.error().is_none();
        is_written && self.child.is_none() && !self.rewrite_scheduled
    }

    /// Whether the AOF has bytes that are not yet written or not yet fsynced.
    pub(crate) fn has_unsynced_aof(&self) -> bool {
        let log = &self.log;
        !log.buffer.is_empty() || log.written > log.synced
    }
}
