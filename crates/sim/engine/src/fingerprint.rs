//! The fingerprint: a 128-bit hash of everything that happened in a run.
//!
//! Runs with equal inputs have equal fingerprints on all platforms and in all builds of the same version; different
//! fingerprints mean different runs. It is XXH3-128 (seed 0) of a byte stream with the following format, which must
//! not change silently:
//!
//! - [`Fingerprinter::mix`]: each word as 8 bytes, little-endian, in order;
//! - [`Fingerprinter::mix_bytes`]: the length as a word, then the bytes as they are;
//! - nothing else: no padding, no address, no platform-sized integer.
//!
//! Words have no type information, so records start with a constant for their kind, to avoid ambiguity. This is not a
//! cryptographic hash.

use std::fmt;
use std::str::FromStr;

use thiserror::Error;
use xxhash_rust::xxh3::Xxh3Default;

/// Words are collected before they are hashed, because the hash function costs more per call than per word.
const PENDING: usize = 256;

/// The running hash.
#[derive(Clone)]
pub struct Fingerprinter {
    hash: Xxh3Default,
    /// Words that are not hashed yet; the first `pending` are in use.
    words: [[u8; 8]; PENDING],
    pending: usize,
}

impl Default for Fingerprinter {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Fingerprinter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fingerprinter({})", self.finish())
    }
}

impl Fingerprinter {
    /// The hash of an empty run.
    pub fn new() -> Self {
        Self { hash: Xxh3Default::new(), words: [[0; 8]; PENDING], pending: 0 }
    }

    /// Adds words.
    #[inline(always)]
    pub fn mix(&mut self, words: &[u64]) {
        for words in words.chunks(PENDING) {
            if self.pending > PENDING - words.len() {
                self.hash_pending();
            }
            for (place, word) in self.words[self.pending..][..words.len()].iter_mut().zip(words) {
                *place = word.to_le_bytes();
            }
            self.pending += words.len();
        }
    }

    #[cold]
    fn hash_pending(&mut self) {
        self.hash.update(self.words[..self.pending].as_flattened());
        self.pending = 0;
    }

    /// Adds a byte string, preceded by its length. Text is hashed as UTF-8.
    pub fn mix_bytes(&mut self, bytes: &[u8]) {
        self.mix(&[bytes.len() as u64]);
        self.hash_pending();
        self.hash.update(bytes);
    }

    /// The fingerprint of all data so far. More data may follow.
    pub fn finish(&self) -> Fingerprint {
        let mut hash = self.hash.clone();
        hash.update(self.words[..self.pending].as_flattened());
        Fingerprint(hash.digest128())
    }
}

/// The fingerprint of a run, shown as 32 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fingerprint(pub u128);

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The text is not a valid fingerprint.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{0:?} is no fingerprint: expected 32 hexadecimal digits")]
pub struct FingerprintError(String);

impl FromStr for Fingerprint {
    type Err = FingerprintError;

    fn from_str(text: &str) -> Result<Self, FingerprintError> {
        let well_formed = text.len() == 32 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        let value = well_formed.then(|| u128::from_str_radix(text, 16).ok()).flatten();
        value.map(Self).ok_or_else(|| FingerprintError(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_is_the_documented_one() {
        let mut stepwise = Fingerprinter::new();
        stepwise.mix(&[1, 2]);
        stepwise.mix(&(3..200).collect::<Vec<u64>>());
        stepwise.mix_bytes(b"abc");
        let mut bytes: Vec<u8> = (1..200u64).chain([3]).flat_map(u64::to_le_bytes).collect();
        bytes.extend(b"abc");
        assert_eq!(stepwise.finish().0, xxhash_rust::xxh3::xxh3_128(&bytes));
        stepwise.mix(&[7]);
        bytes.extend(7u64.to_le_bytes());
        assert_eq!(stepwise.finish().0, xxhash_rust::xxh3::xxh3_128(&bytes));
    }

    /// The published XXH3-128 of empty input, to detect changes of the hash function.
    #[test]
    fn text_round_trips() {
        let empty = Fingerprinter::new().finish();
        assert_eq!(empty.to_string(), "99aa06d3014798d86001c324468d497f");
        assert_eq!(empty.to_string().parse(), Ok(empty));
        let error = "+9aa06d3014798d86001c324468d497f".parse::<Fingerprint>().unwrap_err();
        assert!(error.to_string().ends_with("expected 32 hexadecimal digits"));
    }
}
