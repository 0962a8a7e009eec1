//! Writing an RDB file.

use rcsim_protocol::{Change, Version};

use super::aux_fields::Aux;
use super::checksum::checksum;
use super::writer::{RdbOptions, RdbWriter};
use super::{collections, list, opcode, stream, timed_hash};
use crate::data::keyspace::{Functions, SetForm, Value};

/// A borrowed key with its value, to be saved.
#[derive(Clone, Copy, Debug)]
pub struct RecordRef<'a> {
    /// The key.
    pub key: &'a [u8],
    /// The key's value.
    pub value: &'a Value,
    /// When it expires, in Unix milliseconds, if ever.
    pub expires_at_ms: Option<i64>,
}

/// Serializes these functions and keys as an RDB file.
pub fn save<'a, R>(aux: &Aux, functions: &Functions, records: R, options: impl Into<RdbOptions>) -> Vec<u8>
where
    R: IntoIterator<Item = RecordRef<'a>>,
    R::IntoIter: Clone,
{
    let mut writer = RdbWriter::new(aux.made_by, options);
    let records = records.into_iter();
    write_head(&mut writer, aux, functions, records.clone());
    records.for_each(|record| write_record(&mut writer, record));
    writer.byte(opcode::END);
    let sum = checksum(&writer.out);
    writer.out.extend(sum.to_le_bytes());
    writer.out
}

/// The exact size of the RDB file that [`save`] would write, computed without holding it in memory.
pub fn encoded_len<'a, R>(aux: &Aux, functions: &Functions, records: R, options: impl Into<RdbOptions>) -> u64
where
    R: IntoIterator<Item = RecordRef<'a>>,
    R::IntoIter: Clone,
{
    let mut writer = RdbWriter::new(aux.made_by, options);
    let records = records.into_iter();
    write_head(&mut writer, aux, functions, records.clone());
    let mut length = writer.out.len() as u64;
    for record in records {
        writer.out.clear();
        write_record(&mut writer, record);
        length += writer.out.len() as u64;
    }
    length + 1 + 8
}

/// Writes everything before the keys. SELECTDB is written only if there are keys.
fn write_head<'a>(
    writer: &mut RdbWriter,
    aux: &Aux,
    functions: &Functions,
    records: impl Iterator<Item = RecordRef<'a>>,
) {
    let version = aux.made_by.snapshots();
    let head = match aux.made_by.has(Change::RdbSignatureIsValkey) {
        true => format!("VALKEY{version:03}"),
        false => format!("REDIS{version:04}"),
    };
    writer.out.extend_from_slice(head.as_bytes());
    for (name, value) in aux.fields() {
        writer.byte(opcode::AUX);
        writer.string(name.as_bytes());
        writer.string(value.as_bytes());
    }
    write_functions(writer, functions);
    let (mut count, mut expiring) = (0, 0);
    for record in records {
        count += 1;
        expiring += u64::from(record.expires_at_ms.is_some());
    }
    if count > 0 {
        writer.byte(opcode::SELECT);
        writer.length(0);
        writer.byte(opcode::RESIZE);
        writer.length(count);
        writer.length(expiring);
    }
}

/// Writes each function library, preceded by its opcode.
pub(super) fn write_functions(writer: &mut RdbWriter, functions: &Functions) {
    for (_, text) in functions.libraries() {
        writer.byte(opcode::FUNCTION);
        writer.string(text);
    }
}

fn write_record(writer: &mut RdbWriter, record: RecordRef<'_>) {
    if let Some(expires_at_ms) = record.expires_at_ms {
        writer.byte(opcode::EXPIRES_MS);
        writer.out.extend(expires_at_ms.to_le_bytes());
    }
    writer.byte(type_of(record.value, writer.server));
    writer.string(record.key);
    write_value(writer, record.value);
}

/// The RDB type byte for a value.
pub(super) fn type_of(value: &Value, server: Version) -> u8 {
    match value {
        Value::String(_) => opcode::STRING,
        Value::List(_) => opcode::LIST_QUICKLIST_2,
        Value::Hash(hash) => {
            let plain = if hash.is_packed() { opcode::HASH_LISTPACK } else { opcode::HASH };
            timed_hash::type_of(hash, server).unwrap_or(plain)
        }
        Value::Set(set) => match set.form() {
            SetForm::Numbers => opcode::SET_INTSET,
            SetForm::Packed => opcode::SET_LISTPACK,
            SetForm::Table => opcode::SET,
        },
        Value::SortedSet(set) if set.is_packed() => opcode::SORTED_SET_LISTPACK,
        Value::SortedSet(_) => opcode::SORTED_SET_2,
        Value::Stream(_) if server.has(Change::StreamsHaveProducers) => opcode::STREAM_4,
        Value::Stream(_) if server.has(Change::ConsumersAreActive) => opcode::STREAM_3,
        Value::Stream(_) => opcode::STREAM_2,
    }
}

pub(super) fn write_value(writer: &mut RdbWriter, value: &Value) {
    match value {
        Value::String(bytes) => writer.string(bytes),
        Value::List(elements) => list::write(writer, elements),
        Value::Hash(hash) => match timed_hash::type_of(hash, writer.server) {
            Some(kind) => timed_hash::write(writer, hash, kind),
            None => collections::write_hash(writer, hash),
        },
        Value::Set(set) => collections::write_set(writer, set),
        Value::SortedSet(set) => collections::write_sorted_set(writer, set),
        Value::Stream(entries) => stream::write(writer, entries),
    }
}
