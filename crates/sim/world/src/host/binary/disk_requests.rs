//! The file requests of a binary in virtual time: their durations, disk faults, disk traps and fsync.
//!
//! Rules: LP-4. A request blocks the thread or child that made it until it is answered. The kernel completes a request
//! even while the process is paused.

use litemap::LiteMap;
use rcsim_devices::{Disk, FsyncAnswer, FsyncOp, FsyncOutcome};
use rcsim_engine::{Nanos, Span};
use rcsim_observe::circumstances::ServerFile;
use rcsim_observe::{Fsync, FsyncCaller};
use rcsim_process_api::{FileAnswer, FileError, FileId, FileRequest, Input, RequestId, Task};
use rcsim_protocol::Settings;

use super::aof_syncs::{self, AofSyncs};
use super::data_costs;
use super::files::{self, Files};
use super::quirks::Quirks;
use crate::event::{BinaryWakeup, Wakeup};
use crate::host::HostContext;
use crate::servers::{Act, CONFIG_FILE};

/// The open files of one process, and its file requests that have not been answered yet.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskRequests {
    files: Files,
    pending: LiteMap<RequestId, (Task, Stage)>,
    /// Files that were closed while their truncation was stalled: `truncate` closes its file without waiting.
    closing: Vec<FileId>,
    /// Whether the next write to the disk waits for the timeline entries that are due now.
    is_next_write_postponed: bool,
    aof_syncs: AofSyncs,
}

/// The state of a request after it has run as far as it can.
pub(super) enum DiskProgress {
    Done {
        answer: Input,
        unblocks_main_thread: bool,
    },
    /// The request takes time or waits for the end of a fault, or a disk trap has killed the process.
    Unanswered,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The request has not begun, because it is postponed or a fault stalls all writes.
    Stalled(FileRequest),
    /// The request has been executed, but the virtual time that it takes has not passed yet.
    Executed(FileAnswer),
    Syncing {
        op: FsyncOp,
        /// The name of the file on the disk; `None` for a directory.
        file: Option<String>,
        since: Nanos,
    },
}

impl DiskRequests {
    /// Lets the timeline entries that are due now run before the next write to the disk. No virtual time passes.
    pub(super) fn postpone_next_write(&mut self) {
        self.is_next_write_postponed = true;
    }

    /// What an open file is to the server. A temporary file has the final name in its own.
    pub(super) fn kind_of(&self, file: FileId, settings: &Settings) -> ServerFile {
        match self.files.path(file) {
            Some(path) if path.contains(settings.cluster_config_file.trim_start_matches("./")) => {
                ServerFile::NodesConf
            }
            Some(path) if path.contains(&settings.appendfilename) => ServerFile::Aof,
            _ => ServerFile::Other,
        }
    }

    /// Adds a request to the transcript if it changes the disk.
    pub(super) fn transcribe(&self, request: &FileRequest, cx: &mut HostContext<'_>) {
        let path_of = |file: &FileId| self.files.path(*file).unwrap_or("a directory or a removed file");
        let (call, path) = match request {
            FileRequest::Write { file, bytes, .. } => {
                return cx.transcribe(|_| Act::Write(path_of(file).to_owned(), bytes.clone()));
            }
            FileRequest::Sync { file } => ("fsync", path_of(file)),
            FileRequest::Truncate { file, .. } => ("truncate", path_of(file)),
            FileRequest::Open { path, mode } if mode.writes => ("open", path.as_str()),
            FileRequest::Rename { to, .. } => ("rename", to.as_str()),
            FileRequest::Unlink { path } => ("unlink", path.as_str()),
            FileRequest::MakeDirectory { path } => ("mkdir", path.as_str()),
            FileRequest::RemoveDirectory { path } => ("rmdir", path.as_str()),
            _ => return,
        };
        cx.transcribe(|_| Act::File(call, path.to_owned()));
    }

    /// Follows the AOF through a request that has yet to start. Counts it if the file is closed without its fsync.
    pub(super) fn follow_aof(
        &mut self,
        request: &FileRequest,
        settings: &Settings,
        cx: &mut HostContext<'_>,
    ) {
        match *request {
            FileRequest::Write { file, .. } => {
                self.aof_syncs.note_write(file, self.files.path(file).unwrap_or_default());
            }
            FileRequest::Sync { file } => _ = self.aof_syncs.remove(file),
            FileRequest::Close { file } => {
                let is_unsynced = self.aof_syncs.remove(file) && self.files.is_dirty(file, cx.machine);
                let is_missed = is_unsynced && aof_syncs::limit_of(settings).is_some();
                cx.io.binaries.count_missed_fsyncs(is_missed.into());
            }
            _ => {}
        }
    }

    /// Counts the overdue fsyncs of the AOF between two iterations of the event loop. The time in which a background
    /// thread waits for the disk is not the server's fault.
    pub(super) fn check_aof(&mut self, settings: &Settings, cx: &mut HostContext<'_>) {
        // A write may have failed, and the file may have been removed.
        self.aof_syncs.retain(&|file| self.files.is_dirty(file, cx.machine));
        let is_held_up = self.pending.values().any(|(task, _)| *task == Task::BackgroundThread);
        let limit = if is_held_up { None } else { aof_syncs::limit_of(settings) };
        let overdue = self.aof_syncs.take_overdue(cx.now(), limit);
        cx.io.binaries.count_missed_fsyncs(overdue);
    }

    /// Counts it if an orderly shutdown leaves writes to the AOF unsynced, under any `appendfsync`.
    pub(super) fn check_aof_at_shutdown(&mut self, cx: &mut HostContext<'_>) {
        self.aof_syncs.retain(&|file| self.files.is_dirty(file, cx.machine));
        cx.io.binaries.count_missed_fsyncs(u64::from(!self.aof_syncs.is_empty()));
    }

    pub(super) fn start(
        &mut self,
        id: RequestId,
        task: Task,
        request: FileRequest,
        quirks: &mut Quirks,
        cx: &mut HostContext<'_>,
    ) -> DiskProgress {
        let now = cx.now();
        let uses_disk = self.files.writes_to_data_disk(&request, cx.machine);
        if uses_disk && std::mem::take(&mut self.is_next_write_postponed) {
            cx.wake_after(Span::ZERO, Wakeup::Binary(BinaryWakeup::Disk(id)));
            self.pending.insert(id, (task, Stage::Stalled(request)));
            return DiskProgress::Unanswered;
        }
        if uses_disk && !cx.survives_disk_operation(matches!(request, FileRequest::Sync { .. })) {
            return DiskProgress::Unanswered;
        }
        let (stage, due) = match request {
            FileRequest::Sync { .. } if !uses_disk => return done(id, task, Ok(FileAnswer::Done)),
            FileRequest::Sync { file } => match self.files.start_fsync(file, cx.machine, now) {
                (FsyncAnswer::At(op, at), file) => (Stage::Syncing { op, file, since: now }, Some(at)),
                (FsyncAnswer::Stalled(op), file) => (Stage::Syncing { op, file, since: now }, None),
            },
            FileRequest::Close { file } if self.has_stalled_truncation(file) => {
                self.closing.push(file);
                return done(id, task, Ok(FileAnswer::Done));
            }
            request if uses_disk && cx.machine.disk.write_stalls() => (Stage::Stalled(request), None),
            request => match self.execute(&request, quirks, cx) {
                Ok((answer, at)) if at > now => (Stage::Executed(answer), Some(at)),
                result => return done(id, task, result.map(|(answer, _)| answer)),
            },
        };
        if let Some(at) = due {
            cx.wake_after(at - now, Wakeup::Binary(BinaryWakeup::Disk(id)));
        }
        self.pending.insert(id, (task, stage));
        DiskProgress::Unanswered
    }

    /// Continues a request whose wakeup is due.
    pub(super) fn advance(
        &mut self,
        id: RequestId,
        quirks: &mut Quirks,
        cx: &mut HostContext<'_>,
    ) -> DiskProgress {
        let Some((task, stage)) = self.pending.remove(&id) else { return DiskProgress::Unanswered };
        match stage {
            Stage::Stalled(request) => self.start(id, task, request, quirks, cx),
            Stage::Executed(answer) => done(id, task, Ok(answer)),
            Stage::Syncing { op, file, since } => {
                record_fsync(task, file, since, cx);
                match cx.machine.disk.complete(op) {
                    FsyncOutcome::Done | FsyncOutcome::Gone => done(id, task, Ok(FileAnswer::Done)),
                    FsyncOutcome::Failed => done(id, task, Err(FileError::Io)),
                }
            }
        }
    }

    /// Schedules the requests that a disk fault had stalled. `fsyncs` has the completion time of each fsync.
    pub(super) fn reschedule_stalled(&self, fsyncs: &[(FsyncOp, Nanos)], cx: &mut HostContext<'_>) {
        for (id, (_, stage)) in self.pending.iter() {
            let due = match stage {
                Stage::Stalled(_) => Some(cx.now()),
                Stage::Syncing { op, .. } => fsyncs.iter().find(|(other, _)| other == op).map(|(_, at)| *at),
                Stage::Executed(_) => None,
            };
            if let Some(at) = due {
                cx.wake_after(at - cx.now(), Wakeup::Binary(BinaryWakeup::Disk(*id)));
            }
        }
    }

    pub(super) fn shift_time_back(&mut self, by: Span) {
        for (_, (_, stage)) in self.pending.iter_mut() {
            if let Stage::Syncing { since, .. } = stage {
                *since = *since - by;
            }
        }
    }

    /// Whether a truncation of this file waits for a stalled disk.
    fn has_stalled_truncation(&self, closed: FileId) -> bool {
        self.pending.values().any(|(_, stage)| match stage {
            Stage::Stalled(FileRequest::Truncate { file, .. }) => *file == closed,
            _ => false,
        })
    }

    /// Executes a request. Its completion time includes the time to produce or to load the keys in its bytes.
    fn execute(
        &mut self,
        request: &FileRequest,
        quirks: &mut Quirks,
        cx: &mut HostContext<'_>,
    ) -> Result<(FileAnswer, Nanos), FileError> {
        let now = cx.now();
        let result = match (request, files::quirk_of_rename(request, cx.machine)) {
            (FileRequest::Rename { from, to }, Some(quirk)) if quirks.has(quirk) => {
                quirks.note(quirk, cx);
                let done = self.files.rename(from, to, Disk::rename_without_writing, cx.machine, now);
                done.map(|at| (FileAnswer::Done, at))
            }
            _ => self.files.execute(request, cx.machine, now),
        };
        if let FileRequest::Truncate { file, .. } = request
            && let Some(index) = self.closing.iter().position(|closed| closed == file)
        {
            self.files.execute(
                &FileRequest::Close { file: self.closing.swap_remove(index) },
                cx.machine,
                now,
            )?;
        }
        let (answer, at) = result?;
        // CONFIG REWRITE ends with this rename. The host's settings are those with which its next process starts.
        if matches!(request, FileRequest::Rename { to, .. } if to == CONFIG_FILE)
            && let Some(volume) = &cx.machine.config_volume
        {
            cx.set_settings(volume.read_settings(cx.machine.behaviour.version));
        }
        let process = &cx.io.scenario.process;
        let work = match (request, &answer) {
            (FileRequest::Write { file, bytes, .. }, _) => {
                data_costs::save_duration(self.files.content(*file, cx.machine)?, bytes, process)
            }
            (FileRequest::Read { file, .. }, FileAnswer::Bytes(bytes)) => {
                data_costs::load_duration(self.files.content(*file, cx.machine)?, bytes, process)
            }
            _ => Span::ZERO,
        };
        Ok((answer, at + work))
    }
}

fn done(id: RequestId, task: Task, result: Result<FileAnswer, FileError>) -> DiskProgress {
    DiskProgress::Done {
        answer: Input::FileAnswer(id, result),
        unblocks_main_thread: task == Task::MainThread,
    }
}

/// Adds an fsync that has just completed to the journal, if the caller of the world asked for fsyncs.
fn record_fsync(task: Task, file: Option<String>, since: Nanos, cx: &mut HostContext<'_>) {
    let place = cx.place();
    let to_ns = cx.now().0;
    let Some(fsyncs) = &mut cx.io.journal.fsyncs else { return };
    let caller = match task {
        Task::MainThread => FsyncCaller::Process,
        Task::BackgroundThread => FsyncCaller::Thread,
        Task::Child => FsyncCaller::Child,
    };
    fsyncs.push(Fsync { place, from_ns: since.0, to_ns, file, caller });
}
