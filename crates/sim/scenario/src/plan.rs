//! The timeline of a run, with the references between its entries resolved.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use rcsim_protocol::Gather;

use crate::model::{Aim, Edge, Entry, Predecessor, Scenario, Span, StepKind, When};

/// The entries of a timeline, with the same indexes. Clones share them.
#[derive(Clone, Debug)]
pub struct Plan {
    entries: Arc<Vec<Entry>>,
    until: Span,
}

impl Plan {
    /// The timeline of a scenario.
    pub fn of(scenario: &Scenario) -> Plan {
        Plan { entries: Arc::new(scenario.timeline.clone()), until: scenario.until }
    }

    /// Appends entries to the plan and to its scenario, so that the scenario still reproduces the run.
    pub fn append(&mut self, entries: Vec<Entry>, scenario: &mut Scenario) {
        assert_eq!(scenario.timeline.len(), self.len(), "the plan belongs to another scenario");
        Arc::make_mut(&mut self.entries).extend_from_slice(&entries);
        scenario.timeline.extend(entries);
    }

    /// The time after which no entry repeats.
    pub fn until(&self) -> Span {
        self.until
    }

    /// The entry with this id.
    pub fn entry(&self, id: &str) -> Option<&Entry> {
        self.iter().find(|entry| entry.id == id)
    }

    /// Whether this `crash` says how long its nodes stay down, so that their restart policies do not apply. A drawn fault
    /// always does.
    pub fn keeps_down(&self, crash: &Entry) -> bool {
        crash.aim == Some(Aim::Container)
            || crash.origin.is_drawn()
            || self.iter().any(|entry| entry.parent_for(StepKind::Restart) == Some(&crash.id))
    }

    /// For each entry from index `first` on: the beginnings and ends that it waits for, each with the index of its entry.
    /// These entries can only follow each other.
    pub fn predecessors_from(&self, first: usize) -> Vec<Vec<(Edge, usize)>> {
        let entries = &self[first..];
        // Reversed, so that the first entry wins if a program has given an id twice.
        let indexes: BTreeMap<&str, usize> =
            entries.iter().enumerate().rev().map(|(index, entry)| (&*entry.id, first + index)).gather();
        let resolve = |other: &Predecessor| Some((other.edge, *indexes.get(&*other.id)?));
        let predecessors = |entry: &Entry| match &entry.when {
            When::Following { since, .. } => since.iter().filter_map(resolve).collect(),
            _ => Vec::new(),
        };
        entries.iter().map(predecessors).collect()
    }
}

impl Deref for Plan {
    type Target = [Entry];

    fn deref(&self) -> &[Entry] {
        &self.entries
    }
}
