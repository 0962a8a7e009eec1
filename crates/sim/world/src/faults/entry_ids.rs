//! Generates IDs such as `crash-2` for timeline entries that are added during a run.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;
use rcsim_scenario::Entry;

/// The IDs of all timeline entries, and a generator of further ones.
#[derive(Clone, Debug)]
pub(crate) struct EntryIds {
    taken: BTreeSet<String>,
    /// The last number used for each kind of action, such as `crash`.
    numbers: BTreeMap<String, u32>,
}

impl EntryIds {
    pub(super) fn new(planned: &[Entry]) -> EntryIds {
        EntryIds { taken: planned.iter().map(|entry| entry.id.clone()).gather(), numbers: BTreeMap::new() }
    }

    /// Returns the next ID for an action that no entry has taken, such as `crash-2`.
    pub(crate) fn next_id(&mut self, word: &str) -> String {
        let number = self.numbers.entry(word.to_owned()).or_insert(1);
        loop {
            let id = format!("{word}-{number}");
            if !self.taken.contains(&id) {
                return id;
            }
            *number += 1;
        }
    }

    pub(super) fn is_taken(&self, id: &str) -> bool {
        self.taken.contains(id)
    }

    pub(super) fn take(&mut self, id: &str) {
        self.taken.insert(id.to_owned());
    }

    pub(super) fn assert_bookkeeping(&self, planned: &[Entry]) {
        assert_eq!(self.taken, EntryIds::new(planned).taken, "the IDs of the entries");
    }
}
