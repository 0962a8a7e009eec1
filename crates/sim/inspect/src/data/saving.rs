//! The snapshots and append-only files that a running server writes, and its shutdown.

use rcsim_formats::logs::message;
use rcsim_observe::Event;
use rcsim_process_api::Task;
use rcsim_protocol::Settings;

use super::files::{FileFact, FileKind, Files};
use super::info::Info;
use crate::context::Context;

/// The beginnings of log lines, each with its event. They can explain a violation, but no checker needs them.
const LOGGED_EVENTS: [(&str, Event); 11] = [
    (message::BGSAVE_FAILED, Event::RdbSaveFailed),
    // A child that the server ends itself gets another signal, and is no failure.
    ("Background saving terminated by signal 9", Event::RdbSaveFailed),
    ("Background AOF rewrite terminated by signal 9", Event::AofRewriteFailed),
    (message::SAVE_NOT_FORKED, Event::RdbSaveFailed),
    (message::SAVE_FAILED, Event::RdbSaveFailed),
    (message::REWRITE_FAILED, Event::AofRewriteFailed),
    (message::REWRITE_NOT_FORKED, Event::AofRewriteFailed),
    // The server waits for the fsync for 2 s (AO-7).
    (message::AOF_SYNC_SLOW, Event::AofWriteDelayed { for_s: 2 }),
    ("Waiting for replicas before shutting down", Event::ShutdownWaits),
    ("Shutdown manually aborted", Event::ShutdownCancelled),
    (message::SERVER_SHUTDOWN_FAILED, Event::ShutdownCancelled),
];

#[derive(Clone, Debug, Default)]
pub(super) struct Saving {
    /// The size of a snapshot that has got its name but may not be durable yet, and the task that saves it.
    renamed_snapshot: Option<(u64, Task)>,
    /// When the server last forked, in Unix ms. It has one child at a time.
    forked_ms: i64,
    /// When the server took the data of the last snapshot that has got its name, in Unix ms.
    pub(super) snapshot_began_ms: Option<i64>,
    /// The size of a new AOF base that the manifest does not list yet.
    new_base: Option<u64>,
    /// The size of a new AOF base that the manifest lists. It is durable when the server is back in its event loop.
    listed_base: Option<u64>,
    /// A file request has failed since INFO was last asked.
    has_failed_request: bool,
    has_aof_error: bool,
    /// A full sync from the disk has begun with `rdb-del-sync-files` on, and the RDB file has not been deleted since.
    has_sync_file: bool,
    /// The value of `has_sync_file` at the end of the last save.
    pub(super) has_saved_over_sync_file: bool,
}

impl Saving {
    /// `is_in_full_sync`: a replica renames the snapshot from its master to the RDB file too.
    pub(super) fn note(&mut self, fact: &FileFact, is_in_full_sync: bool, cx: &mut Context<'_>) {
        match *fact {
            FileFact::Renamed { ref path, size, by } => match FileKind::of(path, cx.settings) {
                FileKind::Snapshot if by == Task::Child || !is_in_full_sync => {
                    self.has_saved_over_sync_file = self.has_sync_file;
                    // No command runs during a save in the foreground.
                    let now_ms = cx.clock.wall_ns / 1_000_000;
                    self.snapshot_began_ms = Some(if by == Task::Child { self.forked_ms } else { now_ms });
                    self.renamed_snapshot = Some((size, by));
                }
                FileKind::AofBase => self.new_base = Some(size),
                FileKind::AofManifest => self.listed_base = self.new_base.take().or(self.listed_base),
                _ => {}
            },
            FileFact::Removed { ref path } => {
                self.has_sync_file &= FileKind::of(path, cx.settings) != FileKind::Snapshot;
            }
            FileFact::Failed => self.has_failed_request = true,
            _ => {}
        }
    }

    pub(super) fn note_fork(&mut self, cx: &Context<'_>) {
        self.forked_ms = cx.clock.wall_ns / 1_000_000;
    }

    /// Called after each run. A power loss undoes a rename until the folder is synced, so a save ends only when its task
    /// has done that, or has gone on without it.
    pub(super) fn report_snapshot(&mut self, files: &Files, cx: &mut Context<'_>) {
        if let Some((size, _)) = self.renamed_snapshot.take_if(|(_, task)| !files.may_sync_folder(*task)) {
            cx.emit(Event::RdbSaved { size });
        }
    }

    /// Called after each run. A server forgets that it has to delete the file once the setting is off (CF-40).
    pub(super) fn follow_sync_file(&mut self, has_begun_full_sync: bool, settings: &Settings) {
        self.has_sync_file |= has_begun_full_sync && !settings.repl_diskless_sync;
        self.has_sync_file &= settings.rdb_del_sync_files;
    }

    pub(super) fn read_log(&mut self, text: &str, cx: &mut Context<'_>) {
        let Some((_, event)) = LOGGED_EVENTS.iter().find(|(start, _)| text.starts_with(start)) else {
            return;
        };
        cx.emit(event.clone());
    }

    /// Reports the results of an iteration of the event loop.
    #[inline]
    pub(super) fn end_iteration(&mut self, cx: &mut Context<'_>) {
        // A base that the manifest does not list by now has been given up.
        self.new_base = None;
        if let Some(size) = self.listed_base.take() {
            cx.emit(Event::AofRewritten { size });
        }
        if std::mem::take(&mut self.has_failed_request) || self.has_aof_error {
            self.query_aof_status(cx);
        }
    }

    fn query_aof_status(&mut self, cx: &mut Context<'_>) {
        let field = "aof_last_write_status";
        let Some(info) = Info::query(cx.process, "persistence", &[field]) else { return };
        let has_error = info.text(field) == Some("err");
        if std::mem::replace(&mut self.has_aof_error, has_error) != has_error {
            cx.emit(if has_error { Event::AofError } else { Event::AofErrorOver });
        }
    }
}
