//! The files that an epoll instance watches. Idle sockets are set aside, so that a poll does not pay for them.

use std::collections::{BTreeMap, BTreeSet};

use super::Watch;
use crate::linux::kernel::descriptors::Handle;

/// A descriptor with its file.
type Key = (i32, Handle);

#[derive(Clone, Default)]
pub(super) struct Watches {
    /// All watches, each with a number that gives the order in which they were added.
    all: BTreeMap<Key, (u64, Watch)>,
    by_file: BTreeSet<(Handle, i32)>,
    /// The watches that may have events, by their number.
    awake: BTreeMap<u64, Key>,
    added: u64,
}

impl Watches {
    /// The watches, in the order of their descriptors.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Watch> {
        self.all.values().map(|(_, watch)| watch)
    }

    pub(super) fn get_mut(&mut self, key: Key) -> Option<&mut Watch> {
        self.all.get_mut(&key).map(|(_, watch)| watch)
    }

    /// Adds or replaces a watch.
    pub(super) fn set(&mut self, watch: Watch) {
        let key = (watch.descriptor, watch.handle);
        self.added += 1;
        let number = self.all.get(&key).map_or(self.added, |(number, _)| *number);
        self.all.insert(key, (number, watch));
        self.by_file.insert((watch.handle, watch.descriptor));
        self.awake.insert(number, key);
    }

    pub(super) fn remove(&mut self, key: Key) {
        self.by_file.remove(&(key.1, key.0));
        if let Some((number, _)) = self.all.remove(&key) {
            self.awake.remove(&number);
        }
    }

    pub(super) fn remove_file(&mut self, handle: Handle) {
        while let Some(&(_, descriptor)) = self.by_file.range((handle, 0)..=(handle, i32::MAX)).next() {
            self.remove((descriptor, handle));
        }
    }

    pub(super) fn wake(&mut self, handle: Handle) {
        for &(_, descriptor) in self.by_file.range((handle, 0)..=(handle, i32::MAX)) {
            self.awake.insert(self.all[&(descriptor, handle)].0, (descriptor, handle));
        }
    }

    /// Visits those that may have events, in the order of their addition, and sets aside those that get `false`.
    pub(super) fn retain_awake(&mut self, mut visit: impl FnMut(&Watch) -> bool) {
        let all = &self.all;
        self.awake.retain(|_, key| visit(&all[&*key].1));
    }
}
