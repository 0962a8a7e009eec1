//! Writing the lengths and strings of the RDB format.

use rcsim_protocol::{Settings, Version};

use super::lzf;
use crate::numbers::parse_canonical_integer;
use crate::value::ListLimits;

/// Strings longer than this are compressed.
const SHORT: usize = 20;
/// The most that the marker and the second length add to a compressed string, in bytes.
const COMPRESSION_OVERHEAD: usize = 6;

/// The settings that affect the RDB encoding. It converts from a `bool` for `rdbcompression`, with defaults for the rest.
#[derive(Clone, Copy, Debug)]
pub struct RdbOptions {
    compresses: bool,
    /// `list-max-listpack-size`.
    list_node_size: i32,
}

impl From<bool> for RdbOptions {
    fn from(compresses: bool) -> RdbOptions {
        RdbOptions { compresses, list_node_size: -2 }
    }
}

impl From<&Settings> for RdbOptions {
    fn from(settings: &Settings) -> RdbOptions {
        RdbOptions { compresses: settings.rdbcompression, list_node_size: settings.list_max_listpack_size }
    }
}

/// A buffer into which RDB data is written.
pub(super) struct RdbWriter {
    pub(super) out: Vec<u8>,
    /// The version of the server that writes.
    pub(super) server: Version,
    pub(super) list_limits: ListLimits,
    pub(super) compresses: bool,
}

impl RdbWriter {
    pub(super) fn new(server: Version, options: impl Into<RdbOptions>) -> RdbWriter {
        let RdbOptions { compresses, list_node_size } = options.into();
        let list_limits = ListLimits::new(list_node_size, server);
        RdbWriter { out: Vec::new(), server, list_limits, compresses }
    }

    pub(super) fn byte(&mut self, byte: u8) {
        self.out.push(byte);
    }

    /// Writes a length in its shortest encoding.
    pub(super) fn length(&mut self, length: u64) {
        encode_length(&mut self.out, length);
    }

    /// Writes a string: as an integer if it is a 32-bit integer, compressed if that is shorter, otherwise unchanged.
    pub(super) fn string(&mut self, bytes: &[u8]) {
        if let Some(number) = parse_i32(bytes) {
            self.number(number);
            return;
        }
        if bytes.len() > SHORT
            && self.compresses
            && let packed = lzf::compress(bytes)
            && packed.len() + COMPRESSION_OVERHEAD < bytes.len()
        {
            self.out.push(0xc3);
            encode_length(&mut self.out, packed.len() as u64);
            encode_length(&mut self.out, bytes.len() as u64);
            self.out.extend_from_slice(&packed);
            return;
        }
        self.length(bytes.len() as u64);
        self.out.extend_from_slice(bytes);
    }

    fn number(&mut self, number: i32) {
        if let Ok(number) = i8::try_from(number) {
            self.out.extend([0xc0, number as u8]);
        } else if let Ok(number) = i16::try_from(number) {
            self.out.push(0xc1);
            self.out.extend(number.to_le_bytes());
        } else {
            self.out.push(0xc2);
            self.out.extend(number.to_le_bytes());
        }
    }
}

fn encode_length(out: &mut Vec<u8>, length: u64) {
    if length < 1 << 6 {
        out.push(length as u8);
    } else if length < 1 << 14 {
        out.extend((length as u16 | 0x4000).to_be_bytes());
    } else if let Ok(length) = u32::try_from(length) {
        out.push(0x80);
        out.extend(length.to_be_bytes());
    } else {
        out.push(0x81);
        out.extend(length.to_be_bytes());
    }
}

/// Parses a string as a 32-bit integer, if formatting that integer gives the same string.
fn parse_i32(bytes: &[u8]) -> Option<i32> {
    if bytes.len() > 11 {
        return None;
    }
    parse_canonical_integer(bytes).and_then(|number| i32::try_from(number).ok())
}
