//! The roles of the nodes at a given record of an observed run.

use rcsim_observe::Place;

use crate::node_states::RecordedRun;
pub(crate) use rcsim_report::roles::Role;

/// The role at a place just before the record with this index.
pub(crate) fn role_of(run: RecordedRun<'_>, place: Place, record: usize) -> Role {
    rcsim_report::roles::role_of(run.history(), place, record)
}

pub(crate) fn roles_at(run: RecordedRun<'_>, record: usize) -> Vec<Role> {
    (0..run.names.places.len() as u32).map(|place| role_of(run, Place(place), record)).collect()
}
