//! The keys that clients watch for their transactions, and how often each has changed.
//!
//! WATCH remembers a key's change count, and EXEC compares it. So the keyspace needs no list of clients.

use std::collections::BTreeMap;

use super::Bytes;

/// All watched keys.
#[derive(Clone, Debug, Default)]
pub(super) struct Watched {
    keys: BTreeMap<Bytes, Changes>,
    /// The total number of changes to all watched keys.
    pub(super) changes: u64,
}

/// The counters of one watched key.
#[derive(Clone, Copy, Debug, Default)]
struct Changes {
    /// The number of clients that watch the key.
    watchers: u32,
    /// The number of changes to the key since its first watcher was added.
    count: u64,
}

impl Watched {
    /// Adds a watcher to a key; returns the key's current change count.
    pub(super) fn add(&mut self, key: &Bytes) -> u64 {
        let changes = self.keys.entry(Bytes::clone(key)).or_default();
        changes.watchers += 1;
        changes.count
    }

    /// Removes one watcher from a key.
    pub(super) fn remove(&mut self, key: &[u8]) {
        let Some(changes) = self.keys.get_mut(key) else { return };
        changes.watchers -= 1;
        if changes.watchers == 0 {
            self.keys.remove(key);
        }
    }

    /// The number of changes of a watched key.
    pub(super) fn count(&self, key: &[u8]) -> u64 {
        self.keys.get(key).map_or(0, |changes| changes.count)
    }

    /// Counts a change or deletion of a key, if it is watched.
    pub(super) fn touch(&mut self, key: &[u8]) {
        if !self.keys.is_empty()
            && let Some(changes) = self.keys.get_mut(key)
        {
            changes.count += 1;
            self.changes += 1;
        }
    }

    /// Counts a change for each watched key for which `exist` is true, as FLUSHALL does.
    pub(super) fn touch_all(&mut self, exist: impl Fn(&Bytes) -> bool) {
        for (key, changes) in &mut self.keys {
            changes.count += u64::from(exist(key));
        }
        self.changes += 1;
    }

    pub(super) fn assert_bookkeeping(&self, watches: &mut dyn Iterator<Item = &Bytes>) {
        let mut recounted = BTreeMap::new();
        watches.for_each(|key| *recounted.entry(key).or_insert(0) += 1);
        let counted: Vec<_> = self.keys.iter().map(|(key, changes)| (key, changes.watchers)).collect();
        assert_eq!(counted, Vec::from_iter(recounted), "the watchers of keys");
    }
}
