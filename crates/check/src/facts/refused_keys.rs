//! Finds replicas that cannot load the keys that MIGRATE has brought to their master: the evidence for W-X-39.
//!
//! A master passes RESTORE on with the payload that it got, and the payload has the RDB version of the key's source (DV-68).

use rcsim_observe::{Event, NodeView, Place, Record, WorldView};
use rcsim_protocol::Slot;

use crate::facts::own_role::master_of;

/// A running replica that refuses the keys which have just arrived at its master.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refusal {
    pub(crate) slot: Slot,
    /// The master that has sent the keys. It keeps them until the target has replied.
    pub(crate) source: Place,
    pub(crate) target: Place,
    pub(crate) replica: Place,
}

/// The refusals that follow from a record. There are none unless the record says that a key has arrived at a master.
pub(crate) fn refusals(record: &Record, world: &dyn WorldView) -> Vec<Refusal> {
    let (Event::KeyArrived { slot }, Some(target)) = (&record.event, record.place) else { return Vec::new() };
    let Some(master) = world.node(target) else { return Vec::new() };
    let others = || {
        let places = (0..world.place_count()).map(Place).filter(|place| *place != target);
        places.filter_map(|place| Some((place, world.node(place)?)))
    };
    if others().all(|(_, node)| node.version() == master.version()) {
        return Vec::new();
    }
    let refusal = |(replica, follower): (Place, &dyn NodeView)| {
        let newer =
            others().filter(|(_, node)| !follower.version().reads_snapshots(node.version().snapshots()));
        // The keys come last, because a binary is slow to count them.
        let sources = newer.filter(|(_, node)| master_of(*node).is_none() && node.key_count(*slot) > 0);
        sources.map(|(source, _)| Refusal { slot: *slot, source, target, replica }).collect::<Vec<_>>()
    };
    others().filter(|(_, node)| master_of(*node) == Some(master.me())).flat_map(refusal).collect()
}
