//! A string.
//!
//! The digest of a long one is a sum over its chunks, so an edit hashes only the chunks that it touches.

use std::ops::{Deref, Range};
use std::sync::Arc;

use rcsim_protocol::key_hash::{BASE, mix};

use super::Bytes;
use super::digest::of_bytes;

/// The most bytes of a short string, which is hashed as a whole. Digests are part of fingerprints.
const SHORT: usize = 8192;
/// The bytes of a chunk.
const CHUNK: usize = 256;

/// A string of bytes that can be edited in place. A clone shares the bytes until the next edit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StringValue(Storage);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Storage {
    Short(Bytes),
    Long(Arc<LongString>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct LongString {
    bytes: Vec<u8>,
    digest: u64,
}

impl StringValue {
    /// The digest of the bytes, however they were written.
    #[inline]
    pub fn digest(&self) -> u64 {
        match &self.0 {
            Storage::Short(bytes) => of_bytes(bytes),
            Storage::Long(long) => long.digest,
        }
    }

    /// Replaces all bytes, in place if that is cheaper.
    #[inline]
    pub fn overwrite(&mut self, bytes: &[u8]) {
        if let Storage::Short(short) = &mut self.0
            && let Some(old) = Arc::get_mut(short).filter(|old| old.len() == bytes.len())
        {
            return old.copy_from_slice(bytes);
        }
        *self = bytes.into();
    }

    /// Writes `part` at an offset. A gap after the old end is filled with zeros.
    pub fn write(&mut self, offset: usize, part: &[u8]) {
        let end = offset + part.len();
        let write = |bytes: &mut Vec<u8>| {
            if end > bytes.capacity() {
                // Doubling would waste too much of a served cluster's memory.
                bytes.reserve_exact(end - bytes.len() + bytes.len() / 8);
            }
            bytes.resize(end.max(bytes.len()), 0);
            bytes[offset..end].copy_from_slice(part);
        };
        match &mut self.0 {
            Storage::Short(short) => {
                let mut bytes = short.to_vec();
                write(&mut bytes);
                *self = bytes.into();
            }
            Storage::Long(long) => {
                let LongString { bytes, digest } = Arc::make_mut(long);
                let touched = offset.min(bytes.len())..end;
                let rest = digest.wrapping_sub(digest_of_chunks(bytes, &touched));
                write(bytes);
                *digest = rest.wrapping_add(digest_of_chunks(bytes, &touched));
            }
        }
    }
}

/// The sum of the digests of the chunks that overlap a range.
fn digest_of_chunks(bytes: &[u8], range: &Range<usize>) -> u64 {
    let numbers = range.start / CHUNK..range.end.div_ceil(CHUNK);
    let chunks = bytes[numbers.start * CHUNK..].chunks(CHUNK).zip(numbers);
    chunks
        .map(|(chunk, number)| mix(of_bytes(chunk) ^ BASE.wrapping_mul(number as u64)))
        .fold(0, u64::wrapping_add)
}

impl Deref for StringValue {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match &self.0 {
            Storage::Short(bytes) => bytes,
            Storage::Long(long) => &long.bytes,
        }
    }
}

impl AsRef<[u8]> for StringValue {
    #[inline]
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl Default for StringValue {
    fn default() -> StringValue {
        Bytes::default().into()
    }
}

impl From<Vec<u8>> for StringValue {
    fn from(bytes: Vec<u8>) -> StringValue {
        StringValue(match bytes.len() {
            ..=SHORT => Storage::Short(bytes.into()),
            len => Storage::Long(LongString { digest: digest_of_chunks(&bytes, &(0..len)), bytes }.into()),
        })
    }
}

impl From<&[u8]> for StringValue {
    fn from(bytes: &[u8]) -> StringValue {
        if bytes.len() <= SHORT { StringValue(Storage::Short(bytes.into())) } else { bytes.to_vec().into() }
    }
}

impl From<Bytes> for StringValue {
    fn from(bytes: Bytes) -> StringValue {
        if bytes.len() <= SHORT { StringValue(Storage::Short(bytes)) } else { bytes.to_vec().into() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edited_string_equals_one_that_was_set_and_leaves_its_clones_alone() {
        let mut string = StringValue::default();
        let mut plain = Vec::new();
        for step in 1..600 {
            let offset = (mix(step) % step * 32) as usize;
            let part = vec![step as u8; (step % 300) as usize];
            let snapshot = (step % 3 == 0).then(|| (string.clone(), plain.clone()));
            string.write(offset, &part);
            plain.resize(plain.len().max(offset + part.len()), 0);
            plain[offset..][..part.len()].copy_from_slice(&part);
            assert_eq!(string, plain[..].into());
            assert!(snapshot.is_none_or(|(string, plain)| *string == plain));
        }
    }

    #[test]
    fn edits_do_not_copy_a_long_string() {
        let mut string = StringValue::from(vec![0; 100_000]);
        string.write(100_000, b"first");
        let address = string.as_ptr();
        for offset in 0..1000 {
            string.write(offset, b"x");
            string.write(string.len(), b"more");
            assert_eq!(string.as_ptr(), address);
        }
    }
}
