//! Selects the events that changed the outcome of a run, for the story of a report without `-v`.
//!
//! Every node goes through the same suspicions and learns the same news. The outline has the first of each.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::reason::{Departure, ReplicaDropped};
use rcsim_observe::{Event, Place, Record, Summary};
use rcsim_protocol::{Epoch, NodeIx};

use crate::narration::named;

/// The records of the outline, in order.
pub(crate) fn outline(records: &[Record]) -> Vec<Record> {
    let mut known = Known::default();
    let decisive = decisive_suspicions(records);
    let is_kept = |(index, record): &(usize, &Record)| match record.event {
        Event::Pfail { .. } => decisive.contains(index),
        Event::ReplicationDown { .. } => !changes_role(record, &records[index + 1..]),
        _ => known.is_news(record),
    };
    records.iter().enumerate().filter(is_kept).map(|(_, record)| record.clone()).collect()
}

/// What the story has told so far.
#[derive(Default)]
struct Known {
    failed: BTreeSet<NodeIx>,
    met: BTreeSet<NodeIx>,
    /// The masters that a replica has replaced, each with the config epoch of that replica.
    replaced: BTreeSet<(NodeIx, Epoch)>,
}

impl Known {
    fn is_news(&mut self, record: &Record) -> bool {
        match record.event {
            Event::Fail { subject, .. } => self.failed.insert(subject),
            Event::FailCleared { subject, .. } => self.failed.remove(&subject),
            Event::HandshakeCompleted { node, .. } => self.met.insert(node),
            Event::Promoted { old_master, epoch, .. } => {
                self.replaced.extend(old_master.map(|master| (master, epoch)));
                true
            }
            Event::SlotsMoved { from: Some(from), to_epoch, .. } => {
                !self.replaced.contains(&(from, to_epoch))
            }
            Event::FailReceived { .. }
            | Event::PfailCleared { .. }
            | Event::ReplicaDropped { why: ReplicaDropped::Silent, .. } => false,
            _ => true,
        }
    }
}

/// The indexes of the first suspicions of nodes that were then marked as failed.
fn decisive_suspicions(records: &[Record]) -> BTreeSet<usize> {
    let mut open: BTreeMap<NodeIx, BTreeMap<Option<Place>, usize>> = BTreeMap::new();
    let mut decisive = BTreeSet::new();
    let mut failed = BTreeSet::new();
    for (index, record) in records.iter().enumerate() {
        match record.event {
            Event::Pfail { subject } if !failed.contains(&subject) => {
                open.entry(subject).or_default().insert(record.place, index);
            }
            Event::PfailCleared { subject } => _ = open.entry(subject).or_default().remove(&record.place),
            Event::Fail { subject, .. } if failed.insert(subject) => {
                decisive.extend(open.remove(&subject).and_then(|suspicions| suspicions.into_values().min()));
            }
            Event::FailCleared { subject, .. } => _ = failed.remove(&subject),
            _ => {}
        }
    }
    decisive
}

/// Whether the node of this record is promoted or gets another master in the same instant.
fn changes_role(record: &Record, later: &[Record]) -> bool {
    let mut same =
        later.iter().take_while(|it| it.at_ns == record.at_ns).filter(|it| it.place == record.place);
    same.any(|it| matches!(it.event, Event::Promoted { .. } | Event::Reconfigured { .. }))
}

/// Follows which node has forgotten which.
#[derive(Default)]
pub(crate) struct Forgotten(BTreeSet<(Option<Place>, NodeIx)>);

impl Forgotten {
    /// Handles the next record. Returns the node if the record adds one that was forgotten there.
    pub(crate) fn returns_with(&mut self, record: &Record) -> Option<NodeIx> {
        match record.event {
            Event::NodeRemoved { node, why: Departure::Forget } => _ = self.0.insert((record.place, node)),
            Event::NodeAdded { node, .. } if self.0.remove(&(record.place, node)) => return Some(node),
            _ => {}
        }
        None
    }
}

/// A clause for each node that is back in the tables of nodes that had forgotten it.
pub(crate) fn returned_nodes(run: &Summary) -> Vec<String> {
    let mut forgotten = Forgotten::default();
    let mut returned: BTreeMap<NodeIx, BTreeSet<Place>> = BTreeMap::new();
    for record in &run.records {
        if let Some(node) = forgotten.returns_with(record) {
            returned.entry(node).or_default().extend(record.place);
        }
    }
    let clause = |(node, places): (NodeIx, BTreeSet<Place>)| {
        let places: Vec<Place> =
            places.into_iter().filter(|it| !forgotten.0.contains(&(Some(*it), node))).collect();
        let node = run.names.node(node);
        let nodes = named(&places, &run.names);
        (!places.is_empty())
            .then(|| format!("{node} was forgotten, but is back in the node table of {nodes}"))
    };
    returned.into_iter().filter_map(clause).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_many_suspicions_only_the_first_that_led_to_a_failure_is_told() {
        let subject = NodeIx(0);
        let other = NodeIx(5);
        let fail = Event::Fail { subject, reports: 1, own_vote: true, needed: 2 };
        let events = [
            (1, Event::Pfail { subject }),
            (1, Event::PfailCleared { subject }),
            (2, Event::Pfail { subject: other }),
            (2, Event::Pfail { subject }),
            (3, Event::Pfail { subject }),
            (3, fail.clone()),
            (2, fail),
            (1, Event::FailReceived { subject, from: NodeIx(3) }),
        ];
        let record = |(at_ns, (place, event))| Record { at_ns, place: Some(Place(place)), event };
        let records: Vec<Record> = (0..).zip(events).map(record).collect();
        assert_eq!(outline(&records).iter().map(|record| record.at_ns).collect::<Vec<_>>(), [3, 5]);
    }
}
