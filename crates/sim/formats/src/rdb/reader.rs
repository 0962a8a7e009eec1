//! Reading the lengths and strings of the RDB format.

use super::error::{RdbError, RdbFault};
use super::lzf;
use crate::value::{Bytes, OVERHEAD};

/// A cursor over RDB bytes.
pub(super) struct RdbReader<'a> {
    bytes: &'a [u8],
    at: usize,
    /// The bytes of memory that further strings and elements may take.
    room: u64,
}

/// A decoded length field: a plain length, or the special encoding of the string that follows.
enum Length {
    Plain(u64),
    Encoded(u8),
}

impl<'a> RdbReader<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> RdbReader<'a> {
        RdbReader::within(bytes, u64::MAX)
    }

    pub(super) fn within(bytes: &'a [u8], room: u64) -> RdbReader<'a> {
        RdbReader { bytes, at: 0, room }
    }

    /// The number of further elements that have room.
    pub(super) fn most_elements(&self) -> usize {
        usize::try_from(self.room / OVERHEAD).unwrap_or(usize::MAX)
    }

    pub(super) fn take_room(&mut self, bytes: u64) -> Result<(), RdbError> {
        self.room = self.room.checked_sub(bytes).ok_or_else(|| self.fault(RdbFault::TooLarge))?;
        Ok(())
    }

    /// How many bytes were read.
    pub(super) fn at(&self) -> usize {
        self.at
    }

    /// Builds an error at the current offset.
    pub(super) fn fault(&self, fault: RdbFault) -> RdbError {
        RdbError { offset: self.at as u64, fault }
    }

    pub(super) fn take(&mut self, count: u64) -> Result<&'a [u8], RdbError> {
        let rest = &self.bytes[self.at..];
        let count = usize::try_from(count).ok().filter(|count| *count <= rest.len());
        let count = count.ok_or_else(|| self.fault(RdbFault::Truncated))?;
        self.at += count;
        Ok(&rest[..count])
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], RdbError> {
        let bytes = self.take(N as u64)?;
        Ok(bytes.try_into().expect("as many bytes as were asked for"))
    }

    pub(super) fn byte(&mut self) -> Result<u8, RdbError> {
        self.array().map(|[byte]| byte)
    }

    /// Reads a length; a special string encoding is an error here.
    pub(super) fn length(&mut self) -> Result<u64, RdbError> {
        match self.any_length()? {
            Length::Plain(length) => Ok(length),
            Length::Encoded(_) => Err(self.fault(RdbFault::Length)),
        }
    }

    fn any_length(&mut self) -> Result<Length, RdbError> {
        let first = self.byte()?;
        Ok(match first >> 6 {
            0 => Length::Plain(u64::from(first)),
            1 => Length::Plain(u64::from(first & 0x3f) << 8 | u64::from(self.byte()?)),
            2 if first == 0x80 => Length::Plain(u64::from(u32::from_be_bytes(self.array()?))),
            2 if first == 0x81 => Length::Plain(u64::from_be_bytes(self.array()?)),
            2 => return Err(self.fault(RdbFault::Length)),
            _ => Length::Encoded(first & 0x3f),
        })
    }

    /// Reads a string in any of its encodings.
    pub(super) fn string(&mut self) -> Result<Bytes, RdbError> {
        self.take_room(OVERHEAD)?;
        Ok(match self.any_length()? {
            Length::Plain(length) => Bytes::from(self.take(length)?),
            Length::Encoded(0) => digits(i8::from_le_bytes(self.array()?)),
            Length::Encoded(1) => digits(i16::from_le_bytes(self.array()?)),
            Length::Encoded(2) => digits(i32::from_le_bytes(self.array()?)),
            Length::Encoded(3) => self.compressed()?,
            Length::Encoded(_) => return Err(self.fault(RdbFault::StringEncoding)),
        })
    }

    fn compressed(&mut self) -> Result<Bytes, RdbError> {
        let packed = self.length()?;
        let length = self.length()?;
        let packed = self.take(packed)?;
        // The length is only a claim.
        self.take_room(length.min(packed.len() as u64 * lzf::MOST_GROWTH))?;
        let expanded = usize::try_from(length).ok().and_then(|length| lzf::expand(packed, length));
        expanded.map(Bytes::from).ok_or_else(|| self.fault(RdbFault::StringEncoding))
    }
}

fn digits(number: impl Into<i64>) -> Bytes {
    Bytes::from(number.into().to_string().into_bytes())
}
