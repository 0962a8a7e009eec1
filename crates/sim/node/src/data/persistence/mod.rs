//! Persistence: the AOF, RDB snapshots, and the MISCONF errors when writing them fails.
//!
//! | file | what is in it |
//! |---|---|
//! | `files` | the files of an AOF, and its manifest (AO-1 … AO-3) |
//! | `log` | the AOF buffer, writes and fsyncs (AO-4 … AO-11) |
//! | `rewrite` | AOF rewrites; switching the AOF on and off (AO-12 … AO-14) |
//! | `source`, `replay`, `damage` | reading the files at startup (AO-15, AO-16, RB-5, RB-6) |
//! | `load` | installing the data that were read (AO-15 … AO-17, BT-2, BT-3, BT-7) |
//! | `stored` | the data that a process would load if it started now |
//! | `snapshot` | saving RDB snapshots (RB-1 … RB-3) |
//! | `commands`, `info` | SAVE, BGSAVE and BGREWRITEAOF; the persistence section of INFO |
//!
//! The writes of a turn go to the disk before its replies are sent (LP-6). If the process must wait for the disk, the
//! turn is suspended and continues with the disk's answer.

mod commands;
mod damage;
mod files;
mod info;
mod load;
mod log;
mod replay;
mod rewrite;
mod snapshot;
mod source;
mod stored;

use rcsim_protocol::{Command, Reply};

use super::disk::{DiskJob, DiskRequest, DiskStep, DiskWaiter};
use super::keyspace::{Bytes, DatabaseId};
use crate::context::{Clock, Context};
use crate::data::{Data, DataHost};
use crate::effect::Effect;
use snapshot::Snapshots;

pub use damage::DataDamage;
use load::Loading;
pub(crate) use log::AppendLog;
pub(crate) use rewrite::Child;
pub(in crate::data) use snapshot::serialise_rdb_for_replica;
pub(crate) use snapshot::{FSYNC_OF_SAVING, SavePurpose};
pub use source::Files;
pub(crate) use source::Source;
pub(crate) use stored::compare_with_aof;
pub use stored::{stored_data, stored_data_of_binary};

/// The error reply to writes after the last RDB save has failed (RB-3).
const SNAPSHOT_FAILED: &str = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist \
    to disk. Commands that may modify the data set are disabled, because this instance is configured to report errors \
    during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for \
    details about the RDB error.";

/// The state of a node's AOF and RDB snapshots.
#[derive(Clone, Debug, Default)]
pub(crate) struct Persistence {
    pub(crate) log: AppendLog,
    pub(crate) snapshots: Snapshots,
    /// The startup load, while it is in progress.
    loading: Option<Loading>,
    /// The AOF rewrite child, if one is running.
    pub(crate) child: Option<Child>,
    /// An AOF rewrite starts as soon as no child is running.
    pub(crate) rewrite_scheduled: bool,
    /// The reason why the data on the disk could not be loaded, if so.
    damage: Option<DataDamage>,
    /// The number of blocking disk requests that are not answered yet.
    awaited: u32,
    /// The turn is suspended after its AOF write, until the blocking disk requests are answered.
    is_turn_cut: bool,
}

impl Persistence {
    /// The persistence state of a process that starts at this Unix time in seconds.
    pub(crate) fn starting_at(now_s: i64) -> Persistence {
        Persistence { snapshots: Snapshots::starting_at(now_s), ..Persistence::default() }
    }

    /// The reason why the data on the disk could not be loaded, as the process logged it before it exited.
    pub(crate) fn data_damage(&self) -> Option<&DataDamage> {
        self.damage.as_ref()
    }

    /// Appends a write command to the AOF buffer (AO-4, AO-18).
    pub(super) fn append_to_aof(&mut self, command: &Command, database: DatabaseId) {
        // The rewrite's data are fixed as soon as `child` is set, so later writes are not in the new base.
        let has_child = self.child.is_some();
        self.log.append(command, database, has_child);
    }
}

impl Data {
    /// Runs the periodic persistence tasks (LP-7): starts scheduled rewrites, reaps children, checks the save and
    /// rewrite triggers, and retries postponed or failed AOF writes.
    pub(crate) fn persistence_cron(
        &mut self,
        is_second: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        if self.persistence.rewrite_scheduled
            && !self.has_child()
            && !self.persistence.is_rewrite_backing_off(cx.clock)
        {
            self.start_aof_rewrite(cx);
        }
        if self.is_saving_for_departed_replicas() {
            self.kill_bgsave_child(host, cx);
        }
        if self.has_child() {
            self.reap_aof_rewrite_child(cx);
            self.reap_bgsave_child(host, cx);
        } else {
            let is_save_due = self.is_save_due(cx.clock);
            if is_save_due {
                self.start_bgsave(cx);
            }
            if !is_save_due || !self.has_child() {
                self.start_aof_rewrite_if_grown(cx);
            }
        }
        let log = &self.persistence.log;
        let retry = log.write_error.is_some() && is_second;
        if log.is_open() && (log.postponed_since_s.is_some() || retry) {
            self.flush_aof(false, cx);
        }
    }

    /// The data files that a long-running node has on its disk, as paths and contents.
    pub(crate) fn files_of_long_running_node(&self, clock: Clock) -> Vec<(String, Vec<u8>)> {
        let log = &self.persistence.log;
        if !log.is_open() {
            // The last save is older than the backlog, so its replication offset would be of no use.
            let has_saved = !self.settings.save.is_empty() && !self.keyspace.bulk().is_zero();
            let file = || (self.settings.dbfilename.clone(), self.serialise_rdb(None, false, clock).to_vec());
            return Vec::from_iter(has_saved.then(file));
        }
        let names = &log.names;
        let mut files = vec![(names.path(&names.manifest_name()), log.files.text().into_bytes())];
        files.extend(
            log.files
                .base
                .iter()
                .map(|file| (names.path(&file.name), self.serialise_aof_base(clock).to_vec())),
        );
        files.extend(log.files.incr.iter().map(|file| (names.path(&file.name), Vec::new())));
        files
    }

    /// Sends a blocking disk request: the turn cannot end until it is answered.
    pub(crate) fn send_blocking_disk_request(
        &mut self,
        job: DiskJob,
        steps: Vec<DiskStep>,
        cx: &mut Context<'_>,
    ) {
        self.persistence.awaited += 1;
        cx.effects.push(Effect::Disk(DiskRequest { job, wait: DiskWaiter::Process, steps }));
    }

    /// Suspends the turn if a blocking disk request is unanswered, and returns whether it did. No output is sent until
    /// then.
    pub(crate) fn suspend_turn_if_awaiting_disk(&mut self) -> bool {
        self.persistence.is_turn_cut = self.persistence.awaited > 0;
        self.persistence.is_turn_cut
    }

    /// Counts the answer to a blocking disk request. After the last answer a suspended turn continues: then this
    /// returns whether that turn flushes the AOF.
    pub(crate) fn count_blocking_disk_answer(&mut self) -> Option<bool> {
        let persistence = &mut self.persistence;
        persistence.awaited -= 1;
        let continues = persistence.awaited == 0 && std::mem::take(&mut persistence.is_turn_cut);
        // AO-11: a write that failed just now is retried in the next turn, not in this one.
        continues.then(|| !std::mem::take(&mut persistence.log.failed_just_now))
    }

    /// Whether the AOF is off, and no save, rewrite or disk request is running or scheduled.
    pub(super) fn persistence_is_idle(&self) -> bool {
        let Persistence { log, snapshots, rewrite_scheduled, awaited, is_turn_cut, .. } = &self.persistence;
        !(log.is_open()
            || self.persistence.has_unsynced_aof()
            || *rewrite_scheduled
            || *is_turn_cut
            || self.has_child())
            && snapshots.is_idle()
            && *awaited == 0
    }

    /// Whether any forked child is running: for an AOF rewrite, an RDB save, a full sync or a slot export. Only one
    /// runs at a time.
    pub(crate) fn has_child(&self) -> bool {
        self.persistence.child.is_some()
            || self.persistence.snapshots.child.is_some()
            || self.replication.has_full_sync_child()
            || self.has_export_child()
    }

    /// The MISCONF error that writes and PING get while the AOF or the RDB file cannot be written (AO-11, RB-3).
    pub(crate) fn persistence_error(&self) -> Option<Reply> {
        let settings = &self.settings;
        let snapshots_matter = settings.stop_writes_on_bgsave_error && !settings.save.is_empty();
        if snapshots_matter && self.persistence.snapshots.has_failed {
            return Some(Reply::error(SNAPSHOT_FAILED));
        }
        let error = self.persistence.log.error()?;
        Some(Reply::error(format!("MISCONF Errors writing to the AOF file: {error}")))
    }
}

/// Converts bytes to the reference-counted form that disk requests carry.
fn into_shared_bytes(bytes: Vec<u8>) -> Bytes {
    Bytes::from(bytes)
}
