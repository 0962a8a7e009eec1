//! Reconstructs the roles of nodes at a given record, from the events, the recorded states and the end of the run.

use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::NodeIx;

use crate::node_states::RecordedRun;

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// A master.
    Master,
    /// A replica of this master, if known.
    Replica(Option<NodeIx>),
    /// Unknown from the records.
    Unknown,
}

impl Role {
    /// The master, if known.
    pub(crate) fn master(self) -> Option<NodeIx> {
        match self {
            Role::Replica(master) => master,
            Role::Master | Role::Unknown => None,
        }
    }
}

/// The role at a place just before the record with this index.
pub(crate) fn role_of(run: RecordedRun<'_>, place: Place, record: usize) -> Role {
    let (before, after) = run.summary.records.split_at(record);
    let here = |record: &&Record| record.place == Some(place);
    // A new process has the role of its nodes.conf, which may be older than the last event.
    let became = before.iter().rev().filter(here).find_map(|record| match record.event {
        Event::Started { fresh: false, .. } => recorded(run, place, record.at_ns),
        ref event => after_it(event),
    });
    let had_been = || after.iter().filter(here).find_map(|record| before_it(&record.event));
    became.or_else(|| recorded(run, place, 0)).or_else(had_been).unwrap_or_else(|| at_the_end(run, place))
}

pub(crate) fn roles_at(run: RecordedRun<'_>, record: usize) -> Vec<Role> {
    (0..run.names.places.len() as u32).map(|place| role_of(run, Place(place), record)).collect()
}

fn recorded(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Role> {
    let state = run.states.at(place, at_ns)?;
    Some(if state.is_master { Role::Master } else { Role::Replica(state.master) })
}

/// The role after an event.
fn after_it(event: &Event) -> Option<Role> {
    match event {
        Event::ReplicationUp { master, .. } | Event::Reconfigured { master, .. } => {
            Some(Role::Replica(Some(*master)))
        }
        Event::Promoted { .. } | Event::Started { fresh: true, .. } => Some(Role::Master),
        _ => None,
    }
}

/// The role before an event. This is needed because there are no events for the formation of the cluster.
fn before_it(event: &Event) -> Option<Role> {
    match event {
        Event::Promoted { old_master, .. } => Some(Role::Replica(*old_master)),
        Event::Reconfigured { was_master: true, .. } => Some(Role::Master),
        Event::Reconfigured { was_master: false, .. } => Some(Role::Replica(None)),
        Event::ReplicationUp { master, .. } => Some(Role::Replica(Some(*master))),
        _ => None,
    }
}

fn at_the_end(run: RecordedRun<'_>, place: Place) -> Role {
    let Some(node) = run.nodes.get(place.index()) else { return Role::Unknown };
    match &node.master {
        Some(master) => {
            let is_it =
                |(_, place): &(_, Option<Place>)| place.is_some_and(|it| run.names.place(it) == *master);
            Role::Replica(run.names.nodes.iter().rposition(is_it).map(|index| NodeIx(index as u32)))
        }
        None if node.role == "master" => Role::Master,
        None => Role::Unknown,
    }
}
