//! The times at which the keys of a server expire.

use std::collections::BTreeMap;

use rcsim_formats::value::{Bytes, KeyEntry, Value};

/// The expiry times of a server's keys, in all databases.
#[derive(Debug, Default)]
pub struct Expiries(BTreeMap<(u32, Bytes), Expiry>);

/// The TTLs of one key, as Unix times in ms; `i64::MAX` stands for none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry {
    key_ms: i64,
    first_field_ms: i64,
    fields_with_ttl: usize,
}

impl Expiries {
    pub(super) fn add(&mut self, database: u32, key: &Bytes, entry: &KeyEntry) {
        let expiry = Expiry {
            key_ms: entry.expires_at_ms.unwrap_or(i64::MAX),
            first_field_ms: entry.value.next_field_expiry().unwrap_or(i64::MAX),
            fields_with_ttl: if let Value::Hash(hash) = &entry.value {
                hash.expired(i64::MAX).count()
            } else {
                0
            },
        };
        if expiry.first_ms() != i64::MAX {
            self.0.insert((database, key.clone()), expiry);
        }
    }

    /// The keys with new TTLs.
    pub fn changed_since<'a>(&'a self, before: &'a Expiries) -> impl Iterator<Item = (&'a Bytes, Expiry)> {
        let changed = self.0.iter().filter(|(name, expiry)| before.0.get(name) != Some(expiry));
        changed.map(|((_, key), expiry)| (key, *expiry))
    }
}

impl Expiry {
    /// When the key or the first of its fields expires.
    pub fn first_ms(self) -> i64 {
        self.key_ms.min(self.first_field_ms)
    }

    /// Whether a field expires before the key.
    pub fn is_of_field(self) -> bool {
        self.first_field_ms < self.key_ms
    }
}
