//! An index of expiry times, by name and by time. It is used for the fields of a hash, and for the keys of such hashes.

use std::collections::{BTreeMap, BTreeSet};

use super::Bytes;

/// A set of names, each with an expiry time in Unix ms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deadlines {
    by_name: BTreeMap<Bytes, i64>,
    by_time: BTreeSet<(i64, Bytes)>,
}

impl Deadlines {
    /// Whether no name has a time.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    /// The time of a name, in Unix ms.
    pub fn get(&self, name: &[u8]) -> Option<i64> {
        self.by_name.get(name).copied()
    }

    /// Sets or removes the time of a name; returns the old one.
    #[inline]
    pub fn set(&mut self, name: &[u8], at_ms: Option<i64>) -> Option<i64> {
        if at_ms.is_none() && self.is_empty() { None } else { self.replace(name, at_ms) }
    }

    fn replace(&mut self, name: &[u8], at_ms: Option<i64>) -> Option<i64> {
        let old = self.by_name.remove_entry(name).map(|(name, old)| {
            self.by_time.remove(&(old, name));
            old
        });
        if let Some(at_ms) = at_ms {
            let name = Bytes::from(name);
            self.by_name.insert(Bytes::clone(&name), at_ms);
            self.by_time.insert((at_ms, name));
        }
        old
    }

    /// All expiry times with their names, earliest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &(i64, Bytes)> {
        self.by_time.iter()
    }

    /// The names whose time is before `now_ms`, the earliest first.
    pub fn due(&self, now_ms: i64) -> impl Iterator<Item = &Bytes> {
        self.iter().take_while(move |(at_ms, _)| *at_ms < now_ms).map(|(_, name)| name)
    }
}
