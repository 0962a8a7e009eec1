//! Reads the AOF or RDB files at startup. They are parsed at once, to learn how long loading takes; the data are
//! installed when that time has passed.
//!
//! Rules: AO-15, RB-5, RB-6. Nothing here changes the node.

use std::collections::BTreeMap;

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Change, Settings, Version};

use super::damage::DataDamage;
use super::files::{FileNames, FileSet};
use super::replay::{ReplayedFile, parse_aof};
use crate::data::databases::configured_databases;
use crate::data::keyspace::Functions;
use crate::data::rdb::{self, Loaded, LoadedKey};
use crate::effect::Work;

/// The content of a disk: file paths and their bytes.
pub type Files = BTreeMap<String, Vec<u8>>;

/// The signatures that an RDB file can start with.
const SNAPSHOTS: [&[u8]; 2] = [b"REDIS", b"VALKEY"];

/// The parsed files that a starting process loads.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    /// The AOF is on: its files in order, or none if it does not exist yet.
    Log(Vec<LogSource>),
    /// The AOF is off: the RDB file, if there is one (RB-5).
    Snapshot(Option<SnapshotSource>),
}

/// One parsed base or incremental file of the AOF.
#[derive(Clone, Debug)]
pub(crate) struct LogSource {
    pub(super) name: String,
    pub(super) length: u64,
    /// The functions and keys of the file's RDB preamble, if it has one.
    pub(super) base: (Functions, Vec<LoadedKey>),
    /// The commands after the RDB preamble, or the reason why they cannot be parsed.
    pub(super) replay: Result<ReplayedFile, DataDamage>,
}

/// A parsed RDB file.
#[derive(Clone, Debug)]
pub(crate) struct SnapshotSource {
    length: u64,
    pub(super) loaded: Result<Loaded, DataDamage>,
}

/// Reads the AOF manifest and the files to load. Keys of an RDB file that expired before `skip_expired_before_ms` are
/// skipped.
pub(super) fn read_data_files(
    disk: &Files,
    names: &FileNames,
    settings: &Settings,
    skip_expired_before_ms: Option<i64>,
    server: Version,
) -> Result<(FileSet, Source), DataDamage> {
    let files = match disk.get(&names.path(&names.manifest_name())) {
        Some(text) => FileSet::parse(text).ok_or(DataDamage::BadManifest)?,
        None => FileSet::default(),
    };
    if !settings.appendonly {
        let snapshot = disk.get(&settings.dbfilename).map(|bytes| SnapshotSource {
            length: bytes.len() as u64,
            loaded: load_rdb(bytes, skip_expired_before_ms, settings, server),
        });
        return Ok((files, Source::Snapshot(snapshot)));
    }
    let listed = files.base.iter().chain(&files.incr).map(|file| {
        let bytes = disk.get(&names.path(&file.name));
        Ok((&file.name, bytes.ok_or_else(|| DataDamage::MissingFile(file.name.clone()))?))
    });
    let listed: Vec<(&String, &Vec<u8>)> = listed.collect::<Result<_, DataDamage>>()?;
    let log = listed.into_iter().map(|(name, bytes)| parse_aof_file(name, bytes, settings, server)).collect();
    Ok((files, Source::Log(log)))
}

fn load_rdb(
    bytes: &[u8],
    skip_expired_before_ms: Option<i64>,
    settings: &Settings,
    server: Version,
) -> Result<Loaded, DataDamage> {
    let load = if settings.cluster_enabled { rdb::load } else { rdb::load_standalone };
    let loaded = load(bytes, skip_expired_before_ms, server);
    loaded.and_then(|loaded| loaded.within(configured_databases(settings))).map_err(DataDamage::Snapshot)
}

/// Parses one AOF file, which may start with an RDB preamble. Expired keys of the preamble are kept (RB-6).
fn parse_aof_file(name: &str, bytes: &[u8], settings: &Settings, server: Version) -> LogSource {
    let parse_from = |start| parse_aof(bytes, start, name, &settings.rename_command, server);
    let file = |base, replay| LogSource { name: name.to_owned(), length: bytes.len() as u64, base, replay };
    if !SNAPSHOTS.iter().any(|name| bytes.starts_with(name)) {
        return file(Default::default(), parse_from(0));
    }
    if bytes.starts_with(b"VALKEY") && !server.has(Change::RdbSignatureIsValkey) {
        return file(Default::default(), Err(DataDamage::ForeignSnapshot(name.to_owned())));
    }
    match load_rdb(bytes, None, settings, server) {
        Ok(loaded) => file((loaded.functions, loaded.records), parse_from(loaded.length)),
        Err(damage) => file(Default::default(), Err(damage)),
    }
}

impl Source {
    /// The bytes and keys to load, which determine the loading time. Each AOF command counts as one key.
    pub(super) fn work(&self) -> Work {
        let bulk = match self {
            Source::Log(files) => files.iter().map(LogSource::bulk).sum(),
            Source::Snapshot(Some(SnapshotSource { loaded: Ok(loaded), .. })) => bulk_of(&loaded.records),
            Source::Snapshot(_) => Weight::default(),
        };
        let stored = match self {
            Source::Log(files) => Work {
                bytes: files.iter().map(|file| file.length).sum(),
                keys: files.iter().map(LogSource::count_keys_and_commands).sum(),
            },
            Source::Snapshot(None) => Work::default(),
            Source::Snapshot(Some(snapshot)) => Work {
                bytes: snapshot.length,
                keys: snapshot.loaded.as_ref().map_or(0, |loaded| loaded.records.len() as u64),
            },
        };
        Work { bytes: stored.bytes + bulk.bytes, keys: stored.keys + bulk.items }
    }
}

fn bulk_of(records: &[LoadedKey]) -> Weight {
    records.iter().filter_map(|record| Weight::of_key(&record.key)).sum()
}

impl LogSource {
    /// The bulk that the file stands for.
    pub(super) fn bulk(&self) -> Weight {
        let commands = self.replay.iter().flat_map(|replay| &replay.commands);
        bulk_of(&self.base.1) + commands.filter_map(Weight::of_command).sum::<Weight>()
    }

    fn count_keys_and_commands(&self) -> u64 {
        let commands = self.replay.as_ref().map_or(0, |replay| replay.commands.len());
        (self.base.1.len() + commands) as u64
    }
}
