//! A digest of the data that is kept up to date with every change.
//!
//! The digest is a sum over all keys, so it does not depend on their order and can be updated incrementally. The digest
//! of an unordered collection is likewise a sum over its elements. It is not a cryptographic hash.

use rcsim_protocol::key_hash::{BASE, mix};

use super::{KeyEntry, Value};

pub use rcsim_protocol::key_hash::digest as of_bytes;

/// The digest and total size of a collection's elements.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The combined digest of the elements.
    pub digest: u64,
    /// The total size of the elements, in bytes.
    pub(super) bytes: u64,
    /// See [`Value::parts`].
    pub(super) parts: u64,
}

impl Totals {
    /// Accounts for an element that was added to an unordered collection.
    pub(super) fn add(&mut self, element: Totals) {
        self.digest = self.digest.wrapping_add(element.digest);
        self.bytes += element.bytes;
        self.parts += element.parts;
    }

    /// Accounts for an element that was removed from an unordered collection.
    pub(super) fn take(&mut self, element: Totals) {
        self.digest = self.digest.wrapping_sub(element.digest);
        self.bytes -= element.bytes;
        self.parts -= element.parts;
    }

    /// The digest and size of an element that consists of these parts, in this order.
    pub(super) fn of_parts<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> Totals {
        let fold = |sum: Totals, part: &[u8]| Totals {
            digest: mix(sum.digest.wrapping_mul(BASE) ^ of_bytes(part)),
            bytes: sum.bytes + part.len() as u64,
            parts: sum.parts + 1,
        };
        parts.into_iter().fold(Totals { digest: BASE, bytes: 0, parts: 0 }, fold)
    }
}

/// A key's contribution to the keyspace digest, computed from its name, value, type and expiry time.
#[inline]
pub fn of_key(name: u64, entry: &KeyEntry, value: u64) -> u64 {
    let kind = match entry.value {
        Value::String(_) => 1,
        Value::List(_) => 2,
        Value::Hash(_) => 3,
        Value::Set(_) => 4,
        Value::SortedSet(_) => 5,
        Value::Stream(_) => 6,
    };
    let until = entry.expires_at_ms.map_or(0, |at| mix(at as u64 ^ BASE));
    mix(mix(name ^ mix(value.wrapping_add(kind))).wrapping_add(until))
}
