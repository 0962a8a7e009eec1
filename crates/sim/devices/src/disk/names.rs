//! The file names: as processes see them, and as they would survive a power loss.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_engine::{Nanos, Span};

/// The journal commits a change of names after this time.
const COMMIT: Span = Span::from_secs(5);

/// A change that may be lost.
#[derive(Clone, Debug)]
pub(super) enum NameChange {
    Create(String, u32),
    Rename(String, String),
    Unlink(String),
}

/// The present names, the durable ones, and the changes between them.
#[derive(Clone, Debug, Default)]
pub(super) struct NameTable {
    pub(super) seen: BTreeMap<String, u32>,
    pub(super) durable: BTreeMap<String, u32>,
    changes: Vec<(Nanos, NameChange)>,
    /// The number of changes that are durable or lost, since the start.
    settled: u64,
}

impl NameTable {
    /// Applies a change. If the journal works, older changes become durable.
    pub(super) fn change(&mut self, now: Nanos, change: NameChange, journal_works: bool) {
        apply(&mut self.seen, &change);
        self.changes.push((now, change));
        self.commit(now, journal_works);
    }

    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.changes.iter_mut().for_each(|(at, _)| *at = *at - by);
    }

    /// The number of changes since the start.
    pub(super) fn count(&self) -> u64 {
        self.settled + self.changes.len() as u64
    }

    /// The number of changes that are not durable.
    pub(super) fn pending(&self) -> u64 {
        self.changes.len() as u64
    }

    /// Makes the changes durable that the journal has committed by now.
    pub(super) fn commit(&mut self, now: Nanos, journal_works: bool) {
        if journal_works {
            let old = self.changes.partition_point(|(at, _)| now - *at >= COMMIT);
            self.settle(self.settled + old as u64);
        }
    }

    /// Makes all changes up to this number durable.
    pub(super) fn settle(&mut self, until: u64) {
        let count = until.saturating_sub(self.settled);
        for (_, change) in self.changes.drain(..count as usize) {
            apply(&mut self.durable, &change);
        }
        self.settled += count;
    }

    /// Simulates a power loss: the first `kept` pending changes survive.
    pub(super) fn lose_power(&mut self, kept: u64) {
        self.settle(self.settled + kept);
        self.settled = self.count();
        self.changes.clear();
        self.seen = self.durable.clone();
    }

    /// The files that have a name now or may have one after a power loss.
    pub(super) fn files(&self) -> BTreeSet<u32> {
        let created = |(_, change): &(Nanos, NameChange)| match change {
            NameChange::Create(_, file) => Some(*file),
            NameChange::Rename(..) | NameChange::Unlink(_) => None,
        };
        let named = self.seen.values().chain(self.durable.values()).copied();
        named.chain(self.changes.iter().filter_map(created)).collect()
    }
}

fn apply(names: &mut BTreeMap<String, u32>, change: &NameChange) {
    match change {
        NameChange::Create(name, file) => {
            names.insert(name.clone(), *file);
        }
        NameChange::Rename(from, to) => {
            if let Some(file) = names.remove(from) {
                names.insert(to.clone(), file);
            }
        }
        NameChange::Unlink(name) => {
            names.remove(name);
        }
    }
}
