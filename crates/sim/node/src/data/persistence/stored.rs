//! Computes the data that a node would load if it started now.
//!
//! Rules: AO-15, RB-5. No file and no running node is changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::{AofComparison, StoredData, StoredValue};
use rcsim_protocol::{Behaviour, ReplicationId, Settings, Version};

use super::damage::DataDamage;
use super::files::FileNames;
use super::source::{Files, Source, read_data_files};
use crate::context::Clock;
use crate::data::Data;
use crate::data::keyspace::{DatabaseId, Keyspace};
use crate::data::rdb::RdbFault;

/// The keys of database 0 that a starting process would load from these files, expired keys included; empty if the
/// files cannot be loaded.
pub fn stored_data(settings: &Settings, behaviour: Behaviour, disk: &Files) -> StoredData {
    values(&read(settings, behaviour, disk).unwrap_or_default())
}

/// As [`stored_data`], for the files of a server binary. `None` if the files contain a format, type or command that the
/// model does not know but the binary may.
pub fn stored_data_of_binary(settings: &Settings, version: Version, disk: &Files) -> Option<StoredData> {
    match read(settings, Behaviour { version, ..Behaviour::default() }, disk) {
        Ok(data) => Some(values(&data)),
        Err(damage) => (!is_beyond_the_model(&damage)).then(StoredData::new),
    }
}

/// Compares the keys in memory with those in the AOF, in all databases and with their TTLs. `None` if the settings ask for no
/// AOF, or if something in flight keeps the two apart.
pub(crate) fn compare_with_aof(data: &Data, read_files: &dyn Fn() -> Files) -> Option<AofComparison> {
    let is_changing =
        data.is_loading() || data.replication.link.is_in_transfer() || data.queued_propagation_len() > 0;
    if !data.settings.appendonly || is_changing || !data.persistence.is_aof_at_rest() {
        return None;
    }
    let Ok(stored) = read(&data.settings, data.behaviour, &read_files()) else {
        return Some(AofComparison::Unreadable);
    };
    let mut digests: BTreeMap<&[u8], [Option<u64>; 2]> = BTreeMap::new();
    for (side, keyspace) in [&data.keyspace, &stored].into_iter().enumerate() {
        for (key, digest) in keyspace.key_digests() {
            let sum = digests.entry(key).or_default()[side].get_or_insert(0);
            *sum = sum.wrapping_add(digest);
        }
    }
    let different = digests.into_iter().filter(|(_, [memory, file])| memory != file);
    let keys = different.map(|(key, sums)| (key.to_vec(), sums.map(|it| it.is_some())));
    Some(AofComparison::Different(keys.collect()))
}

fn is_beyond_the_model(damage: &DataDamage) -> bool {
    match damage {
        DataDamage::Snapshot(error) => match error.fault {
            RdbFault::Version(number) => {
                let reads =
                    |version: Version| u16::try_from(number).is_ok_and(|it| version.reads_snapshots(it));
                !Version::ALL.iter().any(|(version, ..)| reads(*version))
            }
            RdbFault::Truncated | RdbFault::Signature | RdbFault::Checksum { .. } => false,
            _ => true,
        },
        DataDamage::UnknownCommand { .. } | DataDamage::Library(_) => true,
        DataDamage::BadManifest
        | DataDamage::MissingFile(_)
        | DataDamage::BadFormat(_)
        | DataDamage::ForeignSnapshot(_)
        | DataDamage::EndsEarly(_)
        | DataDamage::EndsEarlyBeforeOthers
        | DataDamage::Crash(_) => false,
    }
}

fn values(data: &Keyspace) -> StoredData {
    data.entries().map(|(key, entry)| (key.to_vec(), StoredValue::from(&entry.value))).collect()
}

fn read(settings: &Settings, behaviour: Behaviour, disk: &Files) -> Result<Keyspace, DataDamage> {
    let (_, source) = read_data_files(disk, &FileNames::new(settings), settings, None, behaviour.version)?;
    let stream = ReplicationId::from_random([0; 3]);
    let mut reader = Data::new(Arc::new(settings.clone()), behaviour, 0, stream, 0);
    match source {
        Source::Snapshot(None) => {}
        Source::Snapshot(Some(snapshot)) => reader.take_records(snapshot.loaded?.records),
        Source::Log(files) => {
            let last = files.len().saturating_sub(1);
            for (index, file) in files.into_iter().enumerate() {
                let replay = file.replay?;
                reader.take_records(file.base.1);
                reader.apply_writes(&replay.commands, Clock::default());
                if replay.is_short && (index < last || !settings.aof_load_truncated) {
                    return Err(DataDamage::EndsEarly(file.name));
                }
            }
        }
    }
    reader.select(DatabaseId::FIRST);
    Ok(reader.keyspace)
}
