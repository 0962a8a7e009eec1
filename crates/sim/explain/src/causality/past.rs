//! Searches the records before a given record.

use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::NodeIx;

use super::role::{Role, role_of};
use crate::node_states::RecordedRun;

/// All records of a run before a given one, the effect.
pub(super) struct Past<'a> {
    pub(super) run: RecordedRun<'a>,
    effect: usize,
}

impl<'a> Past<'a> {
    pub(super) fn before(run: RecordedRun<'a>, effect: usize) -> Past<'a> {
        Past { run, effect }
    }

    /// The record whose causes are searched.
    pub(super) fn effect(&self) -> &'a Record {
        &self.run.summary.records[self.effect]
    }

    /// The node that told the news in the effect, if that is known.
    pub(super) fn teller(&self) -> Option<NodeIx> {
        self.run.states.teller(self.effect())
    }

    /// The index of the effect in the run.
    pub(super) fn number(&self) -> usize {
        self.effect
    }

    /// A record of this past.
    pub(super) fn record(&self, number: usize) -> &'a Record {
        &self.run.summary.records[number]
    }

    /// The place where a node runs or ran.
    pub(super) fn place_of(&self, node: NodeIx) -> Option<Place> {
        self.run.place_of(node)
    }

    /// Whether a node runs at the place of the effect.
    pub(super) fn is_here(&self, node: NodeIx) -> bool {
        self.effect().place.is_some() && self.place_of(node) == self.effect().place
    }

    /// The last record that matches.
    pub(super) fn last(&self, is_it: impl Fn(&Record) -> bool) -> Option<usize> {
        self.run.records[..self.effect].iter().rposition(is_it)
    }

    /// All records that match, in order.
    pub(super) fn all(&self, is_it: impl Fn(&Record) -> bool) -> Vec<usize> {
        let earlier = self.run.records[..self.effect].iter().enumerate();
        earlier.filter(|(_, record)| is_it(record)).map(|(index, _)| index).collect()
    }

    /// The last matching event at a place.
    pub(super) fn last_at(&self, place: Option<Place>, is_it: impl Fn(&Event) -> bool) -> Option<usize> {
        place?;
        self.last(|record| record.place == place && is_it(&record.event))
    }

    /// The last matching event at the place of the effect.
    pub(super) fn last_here(&self, is_it: impl Fn(&Event) -> bool) -> Option<usize> {
        self.last_at(self.effect().place, is_it)
    }

    /// The last matching event at the place of a node.
    pub(super) fn last_of(&self, node: NodeIx, is_it: impl Fn(&Event) -> bool) -> Option<usize> {
        self.last_at(self.place_of(node), is_it)
    }

    /// The last matching event at any other place.
    pub(super) fn last_elsewhere(&self, is_it: impl Fn(&Event) -> bool) -> Option<usize> {
        self.last(|record| record.place != self.effect().place && is_it(&record.event))
    }

    /// All matching events at the place of the effect, the last one for each reporter, back to the first event that
    /// ends the search.
    pub(super) fn tellers(
        &self,
        teller: impl Fn(&Event) -> Option<NodeIx>,
        is_before: impl Fn(&Event) -> bool,
    ) -> Vec<usize> {
        let mut found = Vec::new();
        let mut told = Vec::new();
        for (index, record) in self.run.records[..self.effect].iter().enumerate().rev() {
            if record.place != self.effect().place {
                continue;
            }
            if is_before(&record.event) {
                break;
            }
            if let Some(node) = teller(&record.event).filter(|node| !told.contains(node)) {
                told.push(node);
                found.push(index);
            }
        }
        found
    }

    /// The master of the replica at the place of the effect.
    pub(super) fn master(&self) -> Option<NodeIx> {
        self.effect().place.and_then(|place| self.master_of(place))
    }

    /// The master of the replica at a place, if that is known.
    pub(super) fn master_of(&self, place: Place) -> Option<NodeIx> {
        role_of(self.run, place, self.effect).master()
    }

    /// Whether a node is a replica at this time, as far as the records show.
    pub(super) fn is_replica(&self, node: NodeIx) -> bool {
        let role = self.place_of(node).map(|place| role_of(self.run, place, self.effect));
        matches!(role, Some(Role::Replica(_)))
    }
}
