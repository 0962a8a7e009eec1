//! Hashes whose fields expire. Redis has two forms, Valkey a third, and neither reads the other's. Rules: DV-82.
//!
//! | type | head | each field |
//! |---|---|---|
//! | 22 | count | field, value, time in 8 bytes; -1 for none |
//! | 24 | earliest time in 8 bytes, count | time minus the earliest plus 1 as a length, 0 for none; field, value |
//! | 25 | earliest time in 8 bytes | in one listpack: field, value, time; 0 for none |

use rcsim_protocol::{Change, Version};

use super::collections::{ANY_SIZE, write_packed};
use super::error::{RdbError, RdbFault};
use super::list::read_packed;
use super::opcode::{TIMED_HASH, TIMED_HASH_LISTPACK, TIMED_HASH_OF_VALKEY};
use super::reader::RdbReader;
use super::writer::RdbWriter;
use crate::listpack;
use crate::numbers::parse_canonical_integer;
use crate::value::{Bytes, HashValue};

/// The RDB type for a hash with field TTLs in this server version; `None` for a plain hash.
pub(super) fn type_of(hash: &HashValue, server: Version) -> Option<u8> {
    let kind = match server.has(Change::OwnFieldTtlEncoding) {
        false if hash.is_packed() => hash.supports_field_ttls().then_some(TIMED_HASH_LISTPACK),
        false => hash.next_expiry().map(|_| TIMED_HASH),
        true => hash.next_expiry().map(|_| TIMED_HASH_OF_VALKEY),
    };
    kind.filter(|kind| is_read_by(*kind, server))
}

/// Whether `kind` is an RDB type for hashes with field TTLs that this server version can read.
pub(super) fn is_read_by(kind: u8, server: Version) -> bool {
    server.has(Change::FieldsExpire)
        && match server.has(Change::OwnFieldTtlEncoding) {
            false => kind == TIMED_HASH || kind == TIMED_HASH_LISTPACK,
            true => kind == TIMED_HASH_OF_VALKEY,
        }
}

pub(super) fn write(writer: &mut RdbWriter, hash: &HashValue, kind: u8) {
    let earliest = hash.next_expiry().unwrap_or(0);
    if kind != TIMED_HASH_OF_VALKEY {
        writer.out.extend(earliest.to_le_bytes());
    }
    if kind == TIMED_HASH_LISTPACK {
        let times: Vec<String> =
            hash.iter().map(|(field, _)| hash.expiry(field).unwrap_or(0).to_string()).collect();
        let triples =
            hash.iter().zip(&times).flat_map(|((field, value), time)| [&**field, &**value, time.as_bytes()]);
        return write_packed(writer, triples);
    }
    writer.length(hash.len() as u64);
    for (field, value) in hash.iter() {
        if kind == TIMED_HASH {
            writer.length(hash.expiry(field).map_or(0, |at_ms| at_ms.abs_diff(earliest) + 1));
        }
        writer.string(field);
        writer.string(value);
        if kind == TIMED_HASH_OF_VALKEY {
            writer.out.extend(hash.expiry(field).unwrap_or(-1).to_le_bytes());
        }
    }
}

/// Reads a hash with field TTLs. Expired fields are loaded too: a master deletes them later and propagates that.
pub(super) fn read(reader: &mut RdbReader<'_>, kind: u8) -> Result<HashValue, RdbError> {
    let mut hash = HashValue::default();
    hash.enable_field_ttls();
    // As a hash table the fields keep the file's order. The node chooses the encoding later, by its settings.
    hash.set_packed(false);
    let earliest = if kind == TIMED_HASH_OF_VALKEY { 0 } else { i64::from_le_bytes(reader.array()?) };
    if kind == TIMED_HASH_LISTPACK {
        let elements = read_packed(reader, listpack::elements)?;
        let (triples, []) = elements.as_chunks::<3>() else { return Err(reader.fault(RdbFault::Inside)) };
        for [field, value, time] in triples {
            let time = parse_canonical_integer(time).ok_or_else(|| reader.fault(RdbFault::Inside))?;
            add_loaded_field(&mut hash, field, value.clone(), (time != 0).then_some(time), reader)?;
        }
        hash.set_packed(true);
        return Ok(hash);
    }
    for _ in 0..reader.length()? {
        let distance = if kind == TIMED_HASH { reader.length()?.checked_sub(1) } else { None };
        let field = reader.string()?;
        let value = reader.string()?;
        let at_ms = match kind {
            TIMED_HASH => distance.map(|distance| earliest.wrapping_add_unsigned(distance)),
            _ => Some(i64::from_le_bytes(reader.array()?)).filter(|at_ms| *at_ms != -1),
        };
        add_loaded_field(&mut hash, &field, value, at_ms, reader)?;
    }
    Ok(hash)
}

/// Adds a loaded field; a duplicate field or a negative expiry time is an error.
fn add_loaded_field(
    hash: &mut HashValue,
    field: &[u8],
    value: Bytes,
    at_ms: Option<i64>,
    reader: &RdbReader<'_>,
) -> Result<(), RdbError> {
    if !hash.set(field, value, ANY_SIZE) || at_ms.is_some_and(i64::is_negative) {
        return Err(reader.fault(RdbFault::Inside));
    }
    hash.set_expiry(field, at_ms);
    Ok(())
}
