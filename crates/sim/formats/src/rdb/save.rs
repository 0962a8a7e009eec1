//! Writing an RDB file.

use rcsim_protocol::{Change, Version};

use super::aux_fields::Aux;
use super::checksum::checksum;
use super::writer::{RdbOptions, RdbWriter};
use super::{collections, list, opcode, stream, timed_hash};
use crate::value::{DatabaseId, Functions, SetForm, Value};

/// A borrowed key with its value, to be saved.
#[derive(Clone, Copy, Debug)]
pub struct RecordRef<'a> {
    /// The key's database. Records must come in the order of their databases.
    pub database: DatabaseId,
    /// The key.
    pub key: &'a [u8],
    /// The key's value.
    pub value: &'a Value,
    /// When the key expires, in Unix milliseconds, if ever.
    pub expires_at_ms: Option<i64>,
}

/// Serializes these functions and keys as an RDB file.
pub fn save<'a, R>(aux: &Aux, functions: &Functions, records: R, options: impl Into<RdbOptions>) -> Vec<u8>
where
    R: IntoIterator<Item = RecordRef<'a>>,
    R::IntoIter: Clone,
{
    let mut writer = RdbWriter::new(aux.made_by, options);
    write_head(&mut writer, aux, functions);
    write_records(&mut writer, records.into_iter());
    writer.byte(opcode::END);
    let sum = checksum(&writer.out);
    writer.out.extend(sum.to_le_bytes());
    writer.out
}

/// Writes everything before the keys.
fn write_head(writer: &mut RdbWriter, aux: &Aux, functions: &Functions) {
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
    if aux.made_by.has(Change::SlotsMoveWhole) {
        for import in &aux.imports {
            writer.byte(opcode::SLOT_IMPORT);
            writer.string(import.name.to_string().as_bytes());
            writer.length(import.ranges.len() as u64);
            for slot in import.ranges.iter().flat_map(|(first, last)| [first, last]) {
                writer.length(slot.number().into());
            }
        }
    }
}

/// Writes the keys, with SELECTDB before the first key of each database. `after_each` sees the output so far.
fn write_records<'a>(writer: &mut RdbWriter, mut records: impl Iterator<Item = RecordRef<'a>> + Clone) {
    let mut selected = None;
    while let Some(record) = records.next() {
        if selected.replace(record.database) != Some(record.database) {
            let rest = records.clone().take_while(|next| next.database == record.database);
            let mut count = 0;
            let mut expiring = 0;
            for record in std::iter::once(record).chain(rest) {
                count += 1;
                expiring += u64::from(record.expires_at_ms.is_some());
            }
            writer.byte(opcode::SELECT);
            writer.length(record.database.0.into());
            writer.byte(opcode::RESIZE);
            writer.length(count);
            writer.length(expiring);
        }
        write_record(writer, record);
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
        Value::Stream(_) if stream::has_producers(server) => opcode::STREAM_4,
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
