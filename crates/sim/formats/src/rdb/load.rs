//! Loading an RDB file.

use std::collections::BTreeSet;

use rcsim_protocol::{Change, Slot, Version};

use super::SlotImport;
use super::aux_fields::{Aux, AuxReader};
use super::checksum::checksum;
use super::error::{RdbError, RdbFault};
use super::reader::RdbReader;
use super::{collections, list, opcode, stream, timed_hash};
use crate::value::{Bytes, DatabaseId, Functions, Value};

/// The contents of an RDB file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loaded {
    /// The auxiliary fields.
    pub aux: Aux,
    /// The function libraries.
    pub functions: Functions,
    /// The keys, in file order.
    pub records: Vec<LoadedKey>,
    /// The keys that were left out because they had expired (RB-6).
    pub expired: Vec<(DatabaseId, Bytes)>,
    /// The length of the RDB data in bytes; in an append-only file, commands may follow it.
    pub length: usize,
}

impl Loaded {
    /// Fails if a key is in a database beyond the first `count`.
    pub fn within(self, count: i64) -> Result<Loaded, RdbError> {
        match self.records.iter().find(|record| i64::from(record.database.0) >= count) {
            Some(record) => Err(RdbError {
                offset: self.length as u64,
                fault: RdbFault::Database(record.database.0.into()),
            }),
            None => Ok(self),
        }
    }
}

/// A loaded key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadedKey {
    /// The key's database.
    pub database: DatabaseId,
    /// The key.
    pub key: Bytes,
    /// The key's value.
    pub value: Value,
    /// When the key expires, in Unix milliseconds, if ever.
    pub expires_at_ms: Option<i64>,
}

/// Loads an RDB file as this server version does, and ignores bytes after its end. Keys that expired before
/// `skip_expired_before_ms` are skipped. A master passes its current time; a replica passes `None`, and so does any node
/// for the base of an append-only file (RB-6).
pub fn load(bytes: &[u8], skip_expired_before_ms: Option<i64>, server: Version) -> Result<Loaded, RdbError> {
    let mut reader = RdbReader::new(bytes);
    let version = read_header(&mut reader, server)?;
    let has_databases = server.has(Change::DatabasesAreCounted);
    load_after_header(reader, bytes, version, Loader { skip_expired_before_ms, server, has_databases })
}

/// Like [`load`], for a server without cluster mode, which has several databases in every version.
///
/// # Errors
/// As for [`load`].
pub fn load_standalone(
    bytes: &[u8],
    skip_expired_before_ms: Option<i64>,
    server: Version,
) -> Result<Loaded, RdbError> {
    let mut reader = RdbReader::new(bytes);
    let version = read_header(&mut reader, server)?;
    load_after_header(reader, bytes, version, Loader { skip_expired_before_ms, server, has_databases: true })
}

/// Loads an RDB file of any release, even of one that is newer than every simulated version, with its expired keys. The
/// signature selects the dialect.
///
/// # Errors
/// The file is damaged, or has a type or section that is not modelled.
pub fn load_any(bytes: &[u8]) -> Result<Loaded, RdbError> {
    let mut reader = RdbReader::new(bytes);
    let head: [u8; 9] = reader.array()?;
    if !head.starts_with(b"REDIS") && !head.starts_with(b"VALKEY") {
        return Err(reader.fault(RdbFault::Signature));
    }
    let names_valkey = head.starts_with(b"VALKEY");
    let mut versions = Version::ALL.iter().rev().map(|(version, ..)| *version);
    let newest = versions
        .find(|version| version.has(Change::RdbSignatureIsValkey) == names_valkey && version.is_newest());
    let server = newest.expect("each signature has a newest version");
    let has_databases = server.has(Change::DatabasesAreCounted);
    let loader = Loader { skip_expired_before_ms: None, server, has_databases };
    load_after_header(reader, bytes, server.snapshots().into(), loader)
}

/// The server that loads a file.
#[derive(Clone, Copy)]
struct Loader {
    skip_expired_before_ms: Option<i64>,
    server: Version,
    has_databases: bool,
}

fn load_after_header(
    mut reader: RdbReader<'_>,
    bytes: &[u8],
    version: i64,
    loader: Loader,
) -> Result<Loaded, RdbError> {
    let Loader { skip_expired_before_ms, server, has_databases } = loader;
    let mut aux = AuxReader::default();
    let mut keys = LoadedKeys::default();
    let mut functions = Functions::default();
    let mut imports = Vec::new();
    let mut database = DatabaseId::FIRST;
    let mut expires_at_ms = None;
    loop {
        match reader.byte()? {
            opcode::EXPIRES_S => {
                expires_at_ms = Some(i64::from(i32::from_le_bytes(reader.array()?)).saturating_mul(1000));
            }
            opcode::EXPIRES_MS => expires_at_ms = Some(i64::from_le_bytes(reader.array()?)),
            opcode::FREQUENCY => drop(reader.byte()?),
            opcode::IDLE => drop(reader.length()?),
            opcode::AUX => aux.take(&reader.string()?, &reader.string()?),
            opcode::RESIZE => drop((reader.length()?, reader.length()?)),
            opcode::SELECT => {
                let number = reader.length()?;
                let exists = |number: &u32| *number == 0 || has_databases;
                let known = u32::try_from(number).ok().filter(exists);
                database = DatabaseId(known.ok_or_else(|| reader.fault(RdbFault::Database(number)))?);
            }
            opcode::SLOT if server.has(Change::RdbHasSlotSizes) => {
                let _ = (reader.length()?, reader.length()?, reader.length()?);
            }
            opcode::SLOT_IMPORT if server.has(Change::SlotsMoveWhole) => {
                imports.push(read_import(&mut reader)?)
            }
            opcode::END => break,
            opcode::FUNCTION => {
                let text = reader.string()?;
                functions.add(text, false).map_err(|error| reader.fault(RdbFault::Library(error)))?;
            }
            code @ (opcode::OLD_FUNCTION | opcode::MODULE_AUX) => {
                return Err(reader.fault(RdbFault::UnmodelledSection(code)));
            }
            kind => {
                let key = reader.string()?;
                let value = read_value(&mut reader, kind, server)?;
                // Redis uses the expiry time -1 for "no TTL".
                let expires_at_ms = expires_at_ms.take().filter(|at| *at != -1);
                let record = LoadedKey { database, key, value, expires_at_ms };
                keys.add(record, skip_expired_before_ms).map_err(|fault| reader.fault(fault))?;
            }
        }
    }
    verify_checksum(&mut reader, bytes, version)?;
    let LoadedKeys { records, expired, .. } = keys;
    Ok(Loaded { aux: Aux { imports, ..aux.finish() }, functions, records, expired, length: reader.at() })
}

/// The keys that have been read from a file so far.
#[derive(Default)]
struct LoadedKeys {
    records: Vec<LoadedKey>,
    /// The names of `records`, to find a duplicate.
    names: BTreeSet<(DatabaseId, Bytes)>,
    expired: Vec<(DatabaseId, Bytes)>,
}

impl LoadedKeys {
    fn add(&mut self, record: LoadedKey, skip_expired_before_ms: Option<i64>) -> Result<(), RdbFault> {
        // Redis once wrote collections without elements, and drops them when it reads one.
        if record.value.is_empty_collection() {
            return Ok(());
        }
        if record.expires_at_ms.is_some_and(|at| skip_expired_before_ms.is_some_and(|now| at < now)) {
            self.expired.push((record.database, record.key));
        } else if self.names.insert((record.database, record.key.clone())) {
            self.records.push(record);
        } else {
            return Err(RdbFault::DuplicateKey(record.key.to_vec()));
        }
        Ok(())
    }
}

fn read_import(reader: &mut RdbReader<'_>) -> Result<SlotImport, RdbError> {
    let name = std::str::from_utf8(&reader.string()?).ok().and_then(|name| name.parse().ok());
    let name = name.ok_or_else(|| reader.fault(RdbFault::SlotImport))?;
    let mut ranges = Vec::new();
    for _ in 0..reader.length()? {
        let bounds =
            [reader.length()?, reader.length()?].map(|slot| u16::try_from(slot).ok().and_then(Slot::new));
        match bounds {
            [Some(first), Some(last)] if first <= last => ranges.push((first, last)),
            _ => return Err(reader.fault(RdbFault::SlotImport)),
        }
    }
    Ok(SlotImport { name, ranges })
}

/// Reads the nine-byte header, signature and RDB version, and returns the version. Only Valkey knows the signature
/// VALKEY.
fn read_header(reader: &mut RdbReader<'_>, server: Version) -> Result<i64, RdbError> {
    let head: [u8; 9] = reader.array()?;
    let of_valkey = if server.has(Change::RdbNamesValkey) { head.strip_prefix(b"VALKEY") } else { None };
    let Some(number) = head.strip_prefix(b"REDIS").or(of_valkey) else {
        return Err(reader.fault(RdbFault::Signature));
    };
    let digits = number.iter().take_while(|byte| byte.is_ascii_digit());
    let version = digits.fold(0, |number, digit| number * 10 + i64::from(digit - b'0'));
    if u16::try_from(version).is_ok_and(|version| version > 0 && server.reads_snapshots(version)) {
        return Ok(version);
    }
    Err(reader.fault(RdbFault::Version(version)))
}

/// Verifies the checksum, which exists since RDB version 5. A checksum of zero is not checked.
fn verify_checksum(reader: &mut RdbReader<'_>, bytes: &[u8], version: i64) -> Result<(), RdbError> {
    if version < 5 {
        return Ok(());
    }
    let actual = checksum(&bytes[..reader.at()]);
    let expected = u64::from_le_bytes(reader.array()?);
    if expected == 0 || expected == actual {
        return Ok(());
    }
    Err(reader.fault(RdbFault::Checksum { expected, actual }))
}

/// Reads the next value, which has the RDB type `kind`.
pub(super) fn read_value(reader: &mut RdbReader<'_>, kind: u8, server: Version) -> Result<Value, RdbError> {
    let knows_later = server.has(Change::SetsArePacked);
    Ok(match kind {
        opcode::STRING => Value::String(reader.string()?.into()),
        opcode::LIST | opcode::LIST_ZIPLIST | opcode::LIST_QUICKLIST | opcode::LIST_QUICKLIST_2 => {
            list::read(reader, kind)?.into()
        }
        opcode::HASH | opcode::HASH_ZIPMAP | opcode::HASH_ZIPLIST | opcode::HASH_LISTPACK => {
            collections::read_hash(reader, kind)?.into()
        }
        opcode::SET | opcode::SET_INTSET => collections::read_set(reader, kind)?.into(),
        opcode::SORTED_SET
        | opcode::SORTED_SET_2
        | opcode::SORTED_SET_ZIPLIST
        | opcode::SORTED_SET_LISTPACK => collections::read_sorted_set(reader, kind)?.into(),
        opcode::STREAM | opcode::STREAM_2 => stream::read(reader, kind)?.into(),
        opcode::SET_LISTPACK if knows_later => collections::read_set(reader, kind)?.into(),
        opcode::STREAM_3 if knows_later => stream::read(reader, kind)?.into(),
        opcode::STREAM_4 if server.reads_snapshots(13) => stream::read(reader, kind)?.into(),
        opcode::STREAM_5 if server.reads_snapshots(14) => stream::read(reader, kind)?.into(),
        _ if timed_hash::is_read_by(kind, server) => timed_hash::read(reader, kind)?.into(),
        _ if opcode::MODULE.contains(&kind) || knows_later && kind > opcode::STREAM_3 => {
            return Err(reader.fault(RdbFault::UnmodelledType(kind)));
        }
        _ => return Err(reader.fault(RdbFault::UnknownType(kind))),
    })
}
