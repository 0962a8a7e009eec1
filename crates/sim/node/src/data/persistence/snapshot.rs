//! Saves RDB snapshots, in a forked child or in the foreground, and handles failed saves.
//!
//! Rules: RB-1 … RB-4, AO-1. The RDB file is always complete, because a temporary file is renamed only after its fsync
//! (RB-2).

use rcsim_observe::Event;

use super::{Persistence, into_shared_bytes};
use crate::context::{Clock, Context};
use crate::data::SlotImport;
use crate::data::disk::{DiskFailure, DiskJob, DiskRequest, DiskStep, DiskWaiter, with_bulk};
use crate::data::keyspace::{Bytes, Keyspace};
use crate::data::rdb::{self, Aux, RecordRef, StreamPosition};
use crate::data::replication::Snapshot;
use crate::data::{Data, DataHost};
use crate::effect::Effect;

/// The temporary files of a background save and of a foreground save.
const TEMPORARY_OF_CHILD: &str = "temp-bgsave.rdb";
const TEMPORARY: &str = "temp-save.rdb";
/// The index of the fsync among the disk steps of an RDB save.
pub(crate) const FSYNC_OF_SAVING: usize = 2;
/// The minimum time between a failed background save and the next attempt, in seconds (RB-1).
const RETRY_S: i64 = 5;
/// The approximate memory use of an empty Redis 7.0.15 process, in bytes.
const IDLE_MEMORY: u64 = 900_000;
/// The approximate memory overhead per key, in bytes.
const MEMORY_PER_KEY: u64 = 64;

/// The state and statistics of RDB saves.
#[derive(Clone, Debug, Default)]
pub(crate) struct Snapshots {
    /// The Unix time in seconds of the last successful save; initially the start of the process.
    pub(crate) saved_s: i64,
    /// The Unix time in seconds at which the last successful save took its data.
    pub(crate) taken_s: Option<i64>,
    /// The Unix time in seconds at which the last background save started.
    tried_s: i64,
    /// The last background save failed, and no save has succeeded since.
    pub(crate) has_failed: bool,
    /// The change counter's value at the last successful save.
    pub(crate) changes_saved: u64,
    /// A background save starts as soon as no child is running (BGSAVE SCHEDULE).
    pub(crate) is_scheduled: bool,
    /// The number of saves started so far (`rdb_saves`).
    pub(crate) begun: u64,
    /// The duration of the last background save, in seconds.
    pub(crate) took_s: Option<i64>,
    /// The running background save, if any.
    pub(crate) child: Option<SavingChild>,
    /// The running foreground save, if any.
    writing: Option<Writing>,
    /// The data were flushed in this turn. At its end, `after_flush` (if set) replaces the RDB file.
    was_flushed: bool,
    after_flush: Option<Bytes>,
    /// The numbers of keys loaded, and skipped as expired, from the RDB file at startup.
    pub(crate) loaded: (u64, u64),
}

/// A forked child that saves an RDB snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SavingChild {
    /// The change counter's value at the fork.
    changes: u64,
    size: u64,
    pub(crate) since_s: i64,
    /// Whether the save succeeded; `None` until the child has exited.
    succeeded: Option<bool>,
    /// The save was started only for a full sync of replicas.
    pub(crate) is_for_replicas: bool,
}

/// An RDB save in the foreground.
#[derive(Clone, Copy, Debug)]
struct Writing {
    changes: u64,
    size: u64,
    purpose: SavePurpose,
}

/// The reason for a foreground RDB save.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SavePurpose {
    /// This client sent SAVE, and waits for the reply.
    Save,
    /// All keys were flushed.
    Flush,
    /// The process is shutting down.
    Shutdown,
}

impl Snapshots {
    /// The RDB state of a process that starts at this Unix time in seconds.
    pub(crate) fn starting_at(now_s: i64) -> Snapshots {
        Snapshots { saved_s: now_s, ..Snapshots::default() }
    }

    /// Whether no save is pending from BGSAVE SCHEDULE or from a flush.
    pub(super) fn is_idle(&self) -> bool {
        !self.is_scheduled && !self.was_flushed
    }
}

impl Data {
    /// Records how long the last fork took, in microseconds, for INFO.
    pub(crate) fn set_last_fork_duration(&mut self, micros: u64) {
        self.counts.last_fork_us = micros;
    }

    /// Reaps the background save child if it has exited, and records its result.
    pub(super) fn reap_bgsave_child(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        let now_s = cx.clock.now_s();
        let snapshots = &mut self.persistence.snapshots;
        let Some(child) = snapshots.child.take_if(|child| child.succeeded.is_some()) else { return };
        snapshots.took_s = Some(now_s - child.since_s);
        if child.succeeded == Some(true) {
            self.persistence.note_successful_save(child.changes, child.size, child.since_s, cx);
            self.replication.note_new_rdb_file();
        } else {
            snapshots.has_failed = true;
            cx.emit(Event::RdbSaveFailed);
            self.unlink_file(TEMPORARY_OF_CHILD, cx);
        }
        self.continue_sync_after_bgsave(child.succeeded == Some(true), host, cx);
    }

    /// Kills the background save child; this does not count as a failed save.
    pub(crate) fn kill_bgsave_child(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        if self.persistence.snapshots.child.take().is_some() {
            cx.effects.push(Effect::KillChild);
            self.unlink_file(TEMPORARY_OF_CHILD, cx);
            self.continue_sync_after_bgsave(false, host, cx);
        }
    }

    /// Records the result of a foreground save. Returns its purpose, so that the caller can reply or finish the
    /// shutdown.
    pub(crate) fn finish_foreground_save(
        &mut self,
        result: Result<(), DiskFailure>,
        cx: &mut Context<'_>,
    ) -> Option<SavePurpose> {
        let Writing { changes, size, purpose } = self.persistence.snapshots.writing.take()?;
        if result.is_ok() {
            // No command has run since the save began.
            self.persistence.note_successful_save(changes, size, cx.clock.now_s(), cx);
            self.replication.note_new_rdb_file();
        } else {
            cx.emit(Event::RdbSaveFailed);
            self.unlink_file(TEMPORARY, cx);
        }
        Some(purpose)
    }

    /// If all keys were flushed in this turn, kills a background save of the old data and rewrites the RDB file.
    #[inline]
    pub(crate) fn replace_snapshot_after_flush(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        if self.persistence.snapshots.was_flushed {
            self.save_rdb_after_flush(host, cx);
        }
    }

    #[cold]
    fn save_rdb_after_flush(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        self.persistence.snapshots.was_flushed = false;
        self.kill_bgsave_child(host, cx);
        if let Some(bytes) = self.persistence.snapshots.after_flush.take() {
            self.save_in_foreground(SavePurpose::Flush, bytes, cx);
        }
    }

    /// Serialises this node's data in RDB format.
    pub(super) fn serialise_rdb(
        &self,
        stream: Option<StreamPosition>,
        aof_base: bool,
        clock: Clock,
    ) -> Bytes {
        self.serialise_keyspace_as_rdb(&self.keyspace, self.imports(), stream, aof_base, clock)
    }

    /// Serialises the given keyspace in RDB format.
    pub(in crate::data) fn serialise_keyspace_as_rdb(
        &self,
        keyspace: &Keyspace,
        imports: &[SlotImport],
        stream: Option<StreamPosition>,
        aof_base: bool,
        clock: Clock,
    ) -> Bytes {
        let used_memory = estimate_process_memory(keyspace);
        let made_by = self.behaviour.version;
        let aux = Aux {
            made_by,
            created_s: clock.now_s(),
            used_memory,
            stream,
            aof_base,
            open_slots: String::new(),
            imports: imports.to_vec(),
        };
        into_shared_bytes(save_keyspace(keyspace, &aux, (&*self.settings).into()))
    }

    /// The number of changes since the last successful save.
    pub(crate) fn unsaved_changes(&self) -> u64 {
        self.execution.dirty - self.persistence.snapshots.changes_saved
    }

    /// Whether a save point of the `save` setting is reached (RB-1).
    pub(super) fn is_save_due(&self, clock: Clock) -> bool {
        let snapshots = &self.persistence.snapshots;
        let now_s = clock.cached_s();
        let changes = self.unsaved_changes();
        let reached =
            |(seconds, least): &(u64, u64)| changes >= *least && now_s - snapshots.saved_s > *seconds as i64;
        self.settings.save.iter().any(reached) && self.persistence.is_save_retry_allowed(clock)
    }

    /// The earliest Unix time in ms at which a save point can be reached without further writes.
    pub(crate) fn next_save_ms(&self) -> i64 {
        let saved_s = self.persistence.snapshots.saved_s;
        let changes = self.unsaved_changes();
        let reached = self.settings.save.iter().filter(|(_, least)| changes >= *least);
        let due_s = reached.map(|(seconds, _)| saved_s.saturating_add(*seconds as i64)).min();
        due_s.unwrap_or(i64::MAX).saturating_mul(1000)
    }

    /// Starts the save that BGSAVE SCHEDULE asked for, once no child is running (RB-1).
    pub(crate) fn start_scheduled_save(&mut self, cx: &mut Context<'_>) {
        if self.persistence.snapshots.is_scheduled
            && !self.has_child()
            && self.persistence.is_save_retry_allowed(cx.clock)
        {
            self.persistence.snapshots.is_scheduled = false;
            self.start_bgsave(cx);
        }
    }

    /// Forks a child that saves an RDB snapshot (RB-2).
    pub(in crate::data) fn start_bgsave(&mut self, cx: &mut Context<'_>) {
        let data = self.serialise_rdb(self.replication_position(), false, cx.clock);
        let since_s = cx.clock.now_s();
        let size = data.len() as u64 + self.keyspace.bulk().bytes;
        let snapshots = &mut self.persistence.snapshots;
        snapshots.begun += 1;
        snapshots.tried_s = since_s;
        let changes = self.execution.dirty;
        snapshots.child =
            Some(SavingChild { changes, size, since_s, succeeded: None, is_for_replicas: false });
        let steps = self.rdb_save_steps(TEMPORARY_OF_CHILD, data);
        self.fork_child(DiskJob::SnapshotChild, steps, cx);
    }

    /// Forks a child that runs these disk steps.
    pub(super) fn fork_child(&mut self, job: DiskJob, steps: Vec<DiskStep>, cx: &mut Context<'_>) {
        self.counts.forks += 1;
        cx.effects.push(Effect::Fork { memory: estimate_process_memory(&self.keyspace) });
        let steps = with_bulk(steps, self.keyspace.bulk());
        let wait = DiskWaiter::Child { keys: self.keyspace.total_keys() };
        cx.effects.push(Effect::Disk(DiskRequest { job, wait, steps }));
    }

    /// The disk steps that write a temporary file and atomically rename it to the RDB file (RB-2).
    pub(in crate::data) fn rdb_save_steps(&self, temporary: &str, bytes: Bytes) -> Vec<DiskStep> {
        let temporary = temporary.to_owned();
        vec![
            DiskStep::Create { file: temporary.clone() },
            DiskStep::Append { file: temporary.clone(), bytes },
            DiskStep::Fsync { file: temporary.clone() },
            DiskStep::Rename { from: temporary, to: self.settings.dbfilename.clone() },
            DiskStep::FsyncDirectory,
        ]
    }

    /// Records that the background save child has exited; the timer reaps it later.
    pub(crate) fn note_bgsave_child_exit(&mut self, result: Result<(), DiskFailure>) {
        if let Some(child) = &mut self.persistence.snapshots.child {
            child.succeeded = Some(result.is_ok());
        }
    }

    /// Removes a file in a background thread.
    pub(in crate::data) fn unlink_file(&self, file: &str, cx: &mut Context<'_>) {
        let steps = vec![DiskStep::Unlink { file: file.to_owned() }];
        cx.effects.push(Effect::Disk(DiskRequest { job: DiskJob::Unlink, wait: DiskWaiter::Thread, steps }));
    }

    /// Saves an RDB snapshot in the foreground: the process waits for the disk.
    pub(super) fn save_in_foreground(&mut self, purpose: SavePurpose, bytes: Bytes, cx: &mut Context<'_>) {
        let changes = self.execution.dirty;
        let size = bytes.len() as u64 + self.keyspace.bulk().bytes;
        self.persistence.snapshots.writing = Some(Writing { changes, size, purpose });
        let steps = with_bulk(self.rdb_save_steps(TEMPORARY, bytes), self.keyspace.bulk());
        let job =
            if matches!(purpose, SavePurpose::Shutdown) { DiskJob::LastSnapshot } else { DiskJob::Snapshot };
        self.send_blocking_disk_request(job, steps, cx);
    }

    /// Saves the final snapshot of a shutdown, which continues when the disk has answered.
    pub(crate) fn save_for_shutdown(&mut self, cx: &mut Context<'_>) {
        let bytes = self.serialise_rdb(self.replication_position(), false, cx.clock);
        self.save_in_foreground(SavePurpose::Shutdown, bytes, cx);
    }

    /// Runs SAVE; the client gets its reply when the disk has answered.
    pub(in crate::data) fn start_save_for_client(&mut self, cx: &mut Context<'_>) {
        self.persistence.snapshots.begun += 1;
        let bytes = self.serialise_rdb(self.replication_position(), false, cx.clock);
        self.save_in_foreground(SavePurpose::Save, bytes, cx);
    }

    /// Records that all keys were flushed. With save points configured, the RDB file is replaced in the same turn.
    pub(in crate::data) fn note_flush(&mut self, clock: Clock) {
        let bytes = (!self.settings.save.is_empty())
            .then(|| self.serialise_rdb(self.replication_position(), false, clock));
        let snapshots = &mut self.persistence.snapshots;
        (snapshots.was_flushed, snapshots.after_flush) = (true, bytes);
    }
}

impl Persistence {
    fn is_save_retry_allowed(&self, clock: Clock) -> bool {
        let snapshots = &self.snapshots;
        !snapshots.has_failed || clock.cached_s() - snapshots.tried_s > RETRY_S
    }

    fn note_successful_save(&mut self, changes: u64, size: u64, taken_s: i64, cx: &mut Context<'_>) {
        let snapshots = &mut self.snapshots;
        snapshots.taken_s = Some(taken_s);
        snapshots.changes_saved = changes;
        snapshots.saved_s = cx.clock.now_s();
        snapshots.has_failed = false;
        cx.emit(Event::RdbSaved { size });
    }
}

fn save_keyspace(keyspace: &Keyspace, aux: &Aux, options: rdb::RdbOptions) -> Vec<u8> {
    let records = keyspace.databases().flat_map(|database| {
        database.entries().map(|(key, entry)| RecordRef {
            database: database.id(),
            key,
            value: &entry.value,
            expires_at_ms: entry.expires_at_ms,
        })
    });
    rdb::save(aux, keyspace.functions(), records, options)
}

/// Serialises the RDB file that a master sends in a full sync.
pub(in crate::data) fn serialise_rdb_for_replica(snapshot: &Snapshot, compresses: bool) -> Vec<u8> {
    let aux = Aux {
        made_by: snapshot.written_as,
        created_s: snapshot.created_s,
        used_memory: estimate_process_memory(&snapshot.keyspace),
        stream: Some(snapshot.position()),
        aof_base: false,
        open_slots: snapshot.open_slots.clone(),
        imports: snapshot.imports.clone(),
    };
    save_keyspace(&snapshot.keyspace, &aux, compresses.into())
}

/// The approximate memory use of a process that holds this keyspace, in bytes.
fn estimate_process_memory(keyspace: &Keyspace) -> u64 {
    IDLE_MEMORY + keyspace.total_bytes() + MEMORY_PER_KEY * keyspace.total_keys() + keyspace.bulk().memory
}
