//! Reconstructs the roles of nodes at a given record, from the events, the recorded states and the end of the run.

use std::ops::{Deref, Range};

use rcsim_observe::{Event, NodeStatus, Place, Record, Summary};
use rcsim_protocol::NodeIx;

/// The roles that an observer has noted during a run.
pub trait RecordedRoles {
    /// The role of a node after all events up to a time, if it was noted.
    fn role_at(&self, place: Place, at_ns: u64) -> Option<Role>;
}

/// A finished run, in which to look up what was true at the time of a record.
#[derive(Clone, Copy)]
pub struct History<'a> {
    /// The run.
    pub summary: &'a Summary,
    /// Without an observer, roles are inferred from the events alone.
    pub roles: Option<&'a dyn RecordedRoles>,
}

impl Deref for History<'_> {
    type Target = Summary;

    fn deref(&self) -> &Summary {
        self.summary
    }
}

impl History<'_> {
    /// The place where a node runs or ran.
    pub fn place_of(self, node: NodeIx) -> Option<Place> {
        self.names.nodes.get(node.index()).and_then(|(_, place)| *place)
    }

    /// The last record among these indexes with a matching event at a place.
    pub fn last_at(
        self,
        place: Place,
        mut indexes: Range<usize>,
        is_it: impl Fn(&Event) -> bool,
    ) -> Option<usize> {
        indexes.rfind(|index| self.records[*index].place == Some(place) && is_it(&self.records[*index].event))
    }
}

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A master.
    Master,
    /// A replica of this master, if known.
    Replica(Option<NodeIx>),
    /// Unknown from the records.
    Unknown,
}

impl Role {
    /// The master, if known.
    pub fn master(self) -> Option<NodeIx> {
        match self {
            Role::Replica(master) => master,
            Role::Master | Role::Unknown => None,
        }
    }
}

/// The role at a place just before the record with this index.
pub fn role_of(run: History<'_>, place: Place, record: usize) -> Role {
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

fn recorded(run: History<'_>, place: Place, at_ns: u64) -> Option<Role> {
    run.roles?.role_at(place, at_ns)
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

fn at_the_end(run: History<'_>, place: Place) -> Role {
    let Some(node) = run.nodes.get(place.index()) else { return Role::Unknown };
    match &node.master {
        Some(master) => {
            let is_it =
                |(_, place): &(_, Option<Place>)| place.is_some_and(|it| run.names.place(it) == *master);
            Role::Replica(run.names.nodes.iter().rposition(is_it).map(|index| NodeIx(index as u32)))
        }
        None if node.role == NodeStatus::Master => Role::Master,
        None => Role::Unknown,
    }
}
