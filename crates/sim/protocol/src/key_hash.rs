//! A hash of keys that is the same in every run and on every platform, for hash tables and digests. It does not
//! resist deliberate collisions.

use std::hash::{BuildHasherDefault, Hasher};

/// An odd number with random bits, by which a digest is multiplied between its parts.
pub const BASE: u64 = 0x9E37_79B9_7F4A_7C15;

/// Spreads a number over all bits.
#[inline]
pub const fn mix(number: u64) -> u64 {
    let mixed = (number ^ (number >> 32)).wrapping_mul(0xD6E8_FEB8_6659_FD93);
    let mixed = (mixed ^ (mixed >> 32)).wrapping_mul(0xD6E8_FEB8_6659_FD93);
    mixed ^ (mixed >> 32)
}

/// The digest of a string of bytes.
#[inline]
pub fn digest(bytes: &[u8]) -> u64 {
    let (chunks, rest) = bytes.as_chunks::<8>();
    let fold = |sum: u64, chunk: u64| mix(sum ^ chunk).wrapping_mul(BASE);
    let whole = chunks.iter().map(|chunk| u64::from_le_bytes(*chunk)).fold(bytes.len() as u64 + 1, fold);
    mix(fold(whole, padded(rest)))
}

/// Fewer than eight bytes as a little-endian number. Loads that overlap are faster than a copy of unknown length.
#[inline]
pub const fn padded(bytes: &[u8]) -> u64 {
    if let (Some(first), Some(last)) = (bytes.first_chunk(), bytes.last_chunk()) {
        return u32::from_le_bytes(*first) as u64
            | (u32::from_le_bytes(*last) as u64) << (8 * (bytes.len() - 4));
    }
    match *bytes {
        [one, two, three] => u32::from_le_bytes([one, two, three, 0]) as u64,
        [one, two] => u16::from_le_bytes([one, two]) as u64,
        [one] => one as u64,
        _ => 0,
    }
}

/// Builds the hashers for tables whose keys are strings or byte strings. Results must not depend on the order of such
/// a table.
pub type KeyHash = BuildHasherDefault<KeyHasher>;

/// The hasher behind [`KeyHash`].
#[derive(Clone, Default)]
pub struct KeyHasher(u64);

impl Hasher for KeyHasher {
    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0 = self.0.rotate_left(32) ^ digest(bytes);
    }

    /// The length is ignored, because the digest already contains it.
    fn write_usize(&mut self, _: usize) {}

    /// The end of a text, which its digest knows as well.
    fn write_u8(&mut self, _: u8) {}
}

#[cfg(test)]
mod tests {
    use std::hash::BuildHasher;

    use super::*;

    #[test]
    fn a_key_has_the_same_hash_as_text_and_as_bytes() {
        let hash = KeyHash::default();
        let text: &str = "c1:17";
        let bytes: &[u8] = b"c1:17";
        assert_eq!(hash.hash_one(text), hash.hash_one(bytes));
        assert_ne!(hash.hash_one(text), hash.hash_one("c1:71"));
        assert_ne!(digest(b"a"), digest(b"a\0"), "the length counts");
    }
}
