//! The payloads of DUMP and RESTORE, and of FUNCTION DUMP and FUNCTION RESTORE.

use rcsim_protocol::Version;

use super::checksum::checksum;
use super::reader::RdbReader;
use super::writer::{RdbOptions, RdbWriter};
use super::{RdbError, RdbFault, load, opcode, save};
use crate::value::{Functions, Value};

/// The size of a payload's footer: the RDB version and the checksum.
const FOOTER: usize = 2 + 8;

/// Why a payload is refused. The first two messages are those of Redis, without `ERR`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The payload is too short, has a newer RDB version, or has a wrong checksum.
    #[error("DUMP payload version or checksum are wrong")]
    VersionOrChecksum,
    /// The footer is valid, but the value cannot be decoded.
    #[error("Bad data format")]
    BadDataFormat,
    /// The value does not fit into the room.
    #[error("the value is too large")]
    TooLarge,
}

/// Serializes a value as DUMP does in this server version.
pub fn dump(value: &Value, options: impl Into<RdbOptions>, server: Version) -> Vec<u8> {
    let mut writer = RdbWriter::new(server, options);
    writer.byte(save::type_of(value, server));
    save::write_value(&mut writer, value);
    with_footer(writer)
}

fn with_footer(mut writer: RdbWriter) -> Vec<u8> {
    writer.out.extend(writer.server.snapshots().to_le_bytes());
    let sum = checksum(&writer.out);
    writer.out.extend(sum.to_le_bytes());
    writer.out
}

/// Serializes the function libraries as FUNCTION DUMP does.
pub fn dump_functions(functions: &Functions, compression: bool, server: Version) -> Vec<u8> {
    let mut writer = RdbWriter::new(server, compression);
    save::write_functions(&mut writer, functions);
    with_footer(writer)
}

/// Decodes a FUNCTION DUMP payload. The error texts are those of Redis.
pub fn restore_functions(payload: &[u8], server: Version) -> Result<Functions, String> {
    let body = body_len(payload, server).map_err(|error| error.to_string())?;
    let mut reader = RdbReader::new(&payload[..body]);
    let mut functions = Functions::default();
    while reader.at() < body {
        match reader.byte() {
            Ok(opcode::FUNCTION) => {}
            Ok(opcode::OLD_FUNCTION) => return Err("Failed loading engine name".to_owned()),
            _ => return Err("given type is not a function".to_owned()),
        }
        let text = reader.string().map_err(|_| "Failed loading library payload")?;
        functions.add(text, false)?;
    }
    Ok(functions)
}

/// Validates a payload's footer, and returns the length of the payload without it.
fn body_len(payload: &[u8], server: Version) -> Result<usize, RestoreError> {
    let body = payload.len().checked_sub(FOOTER).ok_or(RestoreError::VersionOrChecksum)?;
    let version = u16::from_le_bytes([payload[body], payload[body + 1]]);
    let (content, sum) = payload.split_at(body + 2);
    let is_right = server.reads_snapshots(version) && sum == checksum(content).to_le_bytes();
    if is_right { Ok(body) } else { Err(RestoreError::VersionOrChecksum) }
}

/// Decodes a DUMP payload as this server version does. As in Redis, extra bytes before the footer are ignored.
pub fn restore(payload: &[u8], server: Version) -> Result<Value, RestoreError> {
    restore_within(payload, server, u64::MAX)
}

/// Like [`restore`], for a value whose [footprint](Value::footprint) is at most `room`.
pub fn restore_within(payload: &[u8], server: Version, room: u64) -> Result<Value, RestoreError> {
    body_len(payload, server)?;
    let mut reader = RdbReader::within(payload, room);
    match reader.byte().and_then(|kind| load::read_value(&mut reader, kind, server)) {
        Err(RdbError { fault: RdbFault::TooLarge, .. }) => Err(RestoreError::TooLarge),
        Ok(value) if value.footprint() > room => Err(RestoreError::TooLarge),
        value => value.ok().filter(|value| !value.is_empty_collection()).ok_or(RestoreError::BadDataFormat),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::{Bytes, ListValue};

    #[test]
    fn a_short_payload_cannot_fill_the_memory() {
        let list: ListValue = std::iter::repeat_n(Bytes::from(&b"1"[..]), 1000).collect();
        for value in [Value::String(vec![0; 100_000].into()), list.into()] {
            let payload = dump(&value, true, Version::Redis70);
            assert!(payload.len() < 2000);
            assert_eq!(restore_within(&payload, Version::Redis70, 90_000), Err(RestoreError::TooLarge));
            assert_eq!(restore_within(&payload, Version::Redis70, 110_000), Ok(value));
        }
    }
}
