//! Loads the AOF or the RDB snapshot at startup.
//!
//! Rules: AO-15 … AO-17, BT-1 … BT-9, LP-9, RB-4 … RB-6. An AOF is loaded up to its last complete command, or up to the
//! start of an unfinished transaction; only the last file may be truncated. While loading, no timer runs and the
//! cluster bus accepts no connection (BT-2, BT-3).

use rcsim_observe::Event;
use rcsim_observe::reason::DataSource;
use rcsim_protocol::Rule;

use super::damage::DataDamage;
use super::files::FileNames;
use super::log::LogState;
use super::rewrite::TEMPORARY_FIRST_BASE;
use super::source::{Files, LogSource, Source, read_data_files};
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::disk::{DiskJob, DiskStep};
use crate::data::keyspace::KeyEntry;
use crate::data::limits::packed;
use crate::data::persistence::Persistence;
use crate::data::rdb::{Loaded, LoadedKey};
use crate::data::slot_import::Imports;
use crate::effect::Effect;

/// A load from disk that is in progress at startup.
#[derive(Clone, Debug)]
pub(crate) struct Loading {
    /// The number of this load, which the `Loaded` input carries back.
    number: u32,
    source: Source,
    /// The total size of the files to load, in bytes.
    pub(super) bytes: u64,
    pub(super) since_s: i64,
}

impl Data {
    /// Looks for data on the disk and starts loading them. If there are no bytes to load, returns the empty source at
    /// once (BT-1). A master skips the expired keys of a snapshot.
    pub(crate) fn start_loading(
        &mut self,
        disk: &Files,
        is_master: bool,
        cx: &mut Context<'_>,
    ) -> Result<Option<Source>, DataDamage> {
        let names = FileNames::new(&self.settings);
        let skip_before_ms = is_master.then_some(cx.clock.key_ms_or(cx.clock.now_ms));
        let (files, source) =
            read_data_files(disk, &names, &self.settings, skip_before_ms, self.behaviour.version)?;
        let log = &mut self.persistence.log;
        (log.names, log.files) = (names, files);
        let work = source.work();
        if work.bytes == 0 {
            return Ok(Some(source));
        }
        let number = self.replication.allocate_load_number();
        let since_s = cx.clock.now_s();
        self.persistence.loading = Some(Loading { number, source, bytes: work.bytes, since_s });
        cx.emit(Event::LoadingStarted { bytes: work.bytes });
        cx.effects.push(Effect::Load { load: number, work, old_keys: 0 });
        Ok(None)
    }

    /// Ends the startup load and returns its data; `None` if `load` is the number of another load.
    pub(crate) fn end_loading(&mut self, load: u32) -> Option<Source> {
        let loading = self.persistence.loading.take_if(|loading| loading.number == load)?;
        Some(loading.source)
    }

    /// Puts the loaded data into the keyspace, and opens the AOF for writing (BT-1).
    pub(crate) fn install_loaded_data(
        &mut self,
        source: Source,
        is_master: bool,
        cx: &mut Context<'_>,
    ) -> Result<(), DataDamage> {
        match source {
            Source::Log(files) => self.replay_aof(files, cx)?,
            Source::Snapshot(None) => {}
            Source::Snapshot(Some(snapshot)) => self.install_loaded_snapshot(snapshot.loaded?, is_master, cx),
        }
        // CONFIG SET may have switched the AOF during the load (DV-157).
        match (self.persistence.log.is_open(), self.settings.appendonly) {
            (false, true) => self.start_aof(cx),
            (true, false) => self.stop_aof(cx),
            (true, true) | (false, false) => {}
        }
        Ok(())
    }

    /// Records and reports that the data cannot be loaded; the caller then exits the process.
    pub(crate) fn report_data_damage(&mut self, damage: DataDamage, cx: &mut Context<'_>) {
        cx.emit(Event::DataDamaged { why: damage.cause() });
        self.persistence.damage = Some(damage);
    }

    /// Installs a loaded snapshot and its replication position. On a master, expired keys were skipped (RB-4, RB-6).
    fn install_loaded_snapshot(&mut self, loaded: Loaded, is_master: bool, cx: &mut Context<'_>) {
        self.persistence.snapshots.loaded = (loaded.records.len() as u64, loaded.expired.len() as u64);
        self.keyspace.set_functions(loaded.functions);
        self.take_records(loaded.records);
        self.imports = Imports::new(loaded.aux.imports);
        if let Some(position) = loaded.aux.stream {
            self.restore_replication_position(position, loaded.expired, is_master, cx.clock);
        }
        cx.emit(Event::DataLoaded {
            from: DataSource::Snapshot,
            keys: self.keyspace.total_keys_with_bulk(),
            cut: 0,
        });
    }

    pub(super) fn take_records(&mut self, records: Vec<LoadedKey>) {
        for record in records {
            let entry = KeyEntry {
                value: packed(&self.settings, self.behaviour, record.value),
                expires_at_ms: record.expires_at_ms,
            };
            self.select(record.database);
            self.keyspace.insert(&record.key, entry);
        }
    }

    /// Replays the AOF files. If the last file ends mid-command, it is truncated to its valid part (AO-15).
    fn replay_aof(&mut self, files: Vec<LogSource>, cx: &mut Context<'_>) -> Result<(), DataDamage> {
        let lengths: Vec<(String, u64)> =
            files.iter().map(|file| (file.name.clone(), file.length + file.bulk().bytes)).collect();
        let count = files.len();
        let mut cut = 0;
        for (index, LogSource { name, length, base, replay }) in files.into_iter().enumerate() {
            let replay = replay?;
            let (functions, records) = base;
            if !functions.is_empty() {
                self.keyspace.set_functions(functions);
            }
            self.take_records(records);
            let open = if self.keeps(Rule::OpenTransactionsAreCut) { &[][..] } else { &replay.without_end };
            self.apply_writes(replay.commands.iter().chain(open), cx.clock);
            if !replay.is_short {
                continue;
            }
            if !self.settings.aof_load_truncated {
                return Err(DataDamage::EndsEarly(name));
            }
            if self.keeps(Rule::TornTailIsCut) {
                let file = self.persistence.log.names.path(&name);
                let step = DiskStep::Truncate { file, length: replay.valid_until };
                self.send_blocking_disk_request(DiskJob::AofStart, vec![step], cx);
            }
            if index + 1 < count {
                return Err(DataDamage::EndsEarlyBeforeOthers);
            }
            cut = length - replay.valid_until as u64;
        }
        if count > 0 {
            cx.emit(Event::DataLoaded {
                from: DataSource::Log,
                keys: self.keyspace.total_keys_with_bulk(),
                cut,
            });
        }
        self.open_aof_at_startup(&lengths, cut, cx);
        Ok(())
    }

    /// Opens the AOF for writing: creates missing files, and deletes history files.
    fn open_aof_at_startup(&mut self, loaded: &[(String, u64)], cut: u64, cx: &mut Context<'_>) {
        let names = self.persistence.log.names.clone();
        let mut files = self.persistence.log.files.clone();
        let size_of =
            |name: &str| loaded.iter().find(|(other, _)| other == name).map_or(0, |(_, length)| *length);
        let base_size = files.base.as_ref().map_or(0, |base| size_of(&base.name));
        let written = files.incr.last().map_or(0, |incr| size_of(&incr.name).saturating_sub(cut));
        let mut steps = Vec::new();
        if loaded.is_empty() {
            let base = files.add_base_file(&names, self.settings.aof_use_rdb_preamble);
            let temporary = TEMPORARY_FIRST_BASE.to_owned();
            steps.extend([
                DiskStep::Create { file: temporary.clone() },
                DiskStep::Append { file: temporary.clone(), bytes: self.serialise_aof_base(cx.clock) },
                DiskStep::Fsync { file: temporary.clone() },
                DiskStep::Rename { from: temporary, to: names.path(&base) },
            ]);
        }
        if files.incr.is_empty() {
            let incr = files.add_incr_file(&names);
            steps.push(DiskStep::Create { file: names.path(&incr) });
        }
        if !steps.is_empty() {
            steps.extend(names.manifest_save_steps(&files));
            self.send_blocking_disk_request(DiskJob::AofStart, steps, cx);
        }
        let log = &mut self.persistence.log;
        log.state = LogState::On;
        log.needs_select = true;
        // Redis includes the truncated bytes in `aof_current_size`.
        log.current_size = loaded.iter().map(|(_, length)| length).sum();
        log.base_size = base_size;
        (log.written, log.synced) = (written, written);
        log.last_fsync_s = cx.clock.cached_s();
        log.files = files;
        self.delete_aof_history_files(cx);
    }

    /// Sets up the AOF state of a node that a run starts as long-running: a base file and an empty incremental file.
    pub(crate) fn init_long_running_aof(&mut self, clock: Clock) {
        let preamble = self.settings.aof_use_rdb_preamble;
        let log = &mut self.persistence.log;
        log.names = FileNames::new(&self.settings);
        if self.settings.appendonly {
            let names = log.names.clone();
            log.files.add_base_file(&names, preamble);
            log.files.add_incr_file(&names);
            log.state = LogState::On;
            log.needs_select = true;
            log.last_fsync_s = clock.cached_s();
        }
    }
}

impl Persistence {
    /// Whether the startup load from disk is in progress.
    pub(crate) fn is_starting(&self) -> bool {
        self.loading.is_some()
    }
}
