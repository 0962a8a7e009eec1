//! The RDB encodings of hashes, sets and sorted sets: small ones as a listpack or intset, large ones element by element.

use super::error::{RdbError, RdbFault};
use super::list::read_packed;
use super::opcode;
use super::reader::RdbReader;
use super::writer::RdbWriter;
use super::ziplist;
use crate::listpack;
use crate::numbers::{float_text, lenient_float, parse_canonical_integer};
use crate::value::{Bytes, HashValue, PackLimits, SetForm, SetLimits, SetValue, SortedSetValue};

/// No size limits while loading; the node chooses the encoding later, by its settings.
pub(super) const ANY_SIZE: PackLimits = PackLimits { entries: usize::MAX, value: usize::MAX };

pub(super) fn write_hash(writer: &mut RdbWriter, hash: &HashValue) {
    if hash.is_packed() {
        return write_packed(writer, hash.iter().flat_map(|(field, value)| [&**field, &**value]));
    }
    writer.length(hash.len() as u64);
    for (field, value) in hash.iter() {
        writer.string(field);
        writer.string(value);
    }
}

pub(super) fn write_set(writer: &mut RdbWriter, set: &SetValue) {
    match set.form() {
        SetForm::Numbers => writer.string(&encode_intset(set)),
        SetForm::Packed => write_packed(writer, set.iter().map(AsRef::as_ref)),
        SetForm::Table => {
            writer.length(set.len() as u64);
            set.iter().for_each(|member| writer.string(member));
        }
    }
}

/// Writes a sorted set. A skiplist is written from the highest score down.
pub(super) fn write_sorted_set(writer: &mut RdbWriter, set: &SortedSetValue) {
    if set.is_packed() {
        let server = writer.server;
        let texts: Vec<(&Bytes, String)> =
            set.iter().map(|(member, score)| (member, float_text(score, server))).collect();
        return write_packed(writer, texts.iter().flat_map(|(member, score)| [&***member, score.as_bytes()]));
    }
    writer.length(set.len() as u64);
    let members: Vec<(&Bytes, f64)> = set.iter().collect();
    for (member, score) in members.into_iter().rev() {
        writer.string(member);
        writer.out.extend(score.to_le_bytes());
    }
}

pub(super) fn write_packed<'a>(writer: &mut RdbWriter, elements: impl Iterator<Item = &'a [u8]>) {
    let mut body = Vec::new();
    let mut count = 0;
    for element in elements {
        listpack::push(&mut body, element);
        count += 1;
    }
    writer.string(&listpack::finish(&body, count));
}

/// Encodes an intset: the width of an integer, the count, then the integers in little-endian order.
fn encode_intset(set: &SetValue) -> Vec<u8> {
    let numbers: Vec<i64> = set.iter().filter_map(|member| parse_canonical_integer(member)).collect();
    let width = set.width();
    let mut bytes = Vec::from((width as u32).to_le_bytes());
    bytes.extend((numbers.len() as u32).to_le_bytes());
    numbers.iter().for_each(|number| bytes.extend_from_slice(&number.to_le_bytes()[..width]));
    bytes
}

fn decode_intset(bytes: &[u8], most: usize) -> Option<Vec<Bytes>> {
    let (head, rest) = bytes.split_first_chunk::<8>()?;
    let number = |place: usize| u32::from_le_bytes([0, 1, 2, 3].map(|at| head[place + at])) as usize;
    let width = number(0);
    let count = number(4);
    let is_whole = matches!(width, 2 | 4 | 8) && width.checked_mul(count) == Some(rest.len());
    let text = |number: &[u8]| Bytes::from(listpack::signed(number).to_string().into_bytes());
    is_whole.then(|| rest.chunks(width).take(most.saturating_add(1)).map(text).collect())
}

/// Decodes a zipmap, the hash encoding before Redis 2.6. Lengths take one or five bytes, and a value may be followed by
/// padding.
fn read_zipmap(bytes: &[u8], most: usize) -> Option<Vec<Bytes>> {
    let mut rest = bytes.get(1..)?;
    let mut elements = Vec::new();
    while *rest.first()? != 0xff && elements.len() <= most {
        let (length, behind) = match rest.split_first()? {
            (0xfe, long) => (u32::from_le_bytes(*long.first_chunk()?) as usize, long.get(4..)?),
            (length, behind) => (usize::from(*length), behind),
        };
        let is_value = elements.len() % 2 == 1;
        let (unused, behind) =
            if is_value { (usize::from(*behind.first()?), behind.get(1..)?) } else { (0, behind) };
        elements.push(Bytes::from(behind.get(..length)?));
        rest = behind.get(length.checked_add(unused)?..)?;
    }
    Some(elements)
}

/// Groups elements into pairs; an odd number of elements is an error.
fn group_into_pairs(reader: &RdbReader<'_>, elements: &[Bytes]) -> Result<Vec<[Bytes; 2]>, RdbError> {
    let (pairs, rest) = elements.as_chunks::<2>();
    if rest.is_empty() { Ok(pairs.to_vec()) } else { Err(reader.fault(RdbFault::Inside)) }
}

pub(super) fn read_hash(reader: &mut RdbReader<'_>, kind: u8) -> Result<HashValue, RdbError> {
    let mut hash = HashValue::default();
    let elements = match kind {
        opcode::HASH_LISTPACK => read_packed(reader, listpack::elements)?,
        opcode::HASH_ZIPLIST => read_packed(reader, ziplist::elements)?,
        opcode::HASH_ZIPMAP => read_packed(reader, read_zipmap)?,
        _ => {
            for _ in 0..reader.length()? {
                let field = reader.string()?;
                let value = reader.string()?;
                hash.set(&field, value, ANY_SIZE);
            }
            return Ok(hash);
        }
    };
    for [field, value] in group_into_pairs(reader, &elements)? {
        hash.set(&field, value, ANY_SIZE);
    }
    Ok(hash)
}

pub(super) fn read_set(reader: &mut RdbReader<'_>, kind: u8) -> Result<SetValue, RdbError> {
    let limits = SetLimits { numbers: usize::MAX, others: Some(ANY_SIZE) };
    let mut set = SetValue::default();
    let members = match kind {
        opcode::SET_INTSET => read_packed(reader, decode_intset)?,
        opcode::SET_LISTPACK => read_packed(reader, listpack::elements)?,
        _ => {
            for _ in 0..reader.length()? {
                set.add(&reader.string()?, limits);
            }
            return Ok(set);
        }
    };
    members.iter().for_each(|member| _ = set.add(member, limits));
    Ok(set)
}

pub(super) fn read_sorted_set(reader: &mut RdbReader<'_>, kind: u8) -> Result<SortedSetValue, RdbError> {
    let mut set = SortedSetValue::default();
    let elements = match kind {
        opcode::SORTED_SET_LISTPACK => read_packed(reader, listpack::elements)?,
        opcode::SORTED_SET_ZIPLIST => read_packed(reader, ziplist::elements)?,
        _ => {
            for _ in 0..reader.length()? {
                let member = reader.string()?;
                let score = if kind == opcode::SORTED_SET_2 {
                    Some(f64::from_le_bytes(reader.array()?)).filter(|score| !score.is_nan())
                } else {
                    read_score(reader)?
                };
                let score = score.ok_or_else(|| reader.fault(RdbFault::Inside))?;
                set.set(&member, score, ANY_SIZE);
            }
            return Ok(set);
        }
    };
    for [member, score] in group_into_pairs(reader, &elements)? {
        let score = lenient_float(&score).ok_or_else(|| reader.fault(RdbFault::Inside))?;
        set.set(&member, score, ANY_SIZE);
    }
    Ok(set)
}

/// Reads a score in the old text form with a one-byte length. The lengths 253 to 255 stand for NaN and the infinities.
fn read_score(reader: &mut RdbReader<'_>) -> Result<Option<f64>, RdbError> {
    Ok(match reader.byte()? {
        0xfd => None,
        0xfe => Some(f64::INFINITY),
        0xff => Some(f64::NEG_INFINITY),
        length => lenient_float(reader.take(u64::from(length))?),
    })
}
