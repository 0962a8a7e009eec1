//! Finds replicas that cannot load the keys that MIGRATE has brought to their master: the evidence for W-X-39.
//!
//! A master passes RESTORE on with the payload that it got, and the payload has the RDB version of the key's source (DV-68).

use rcsim_observe::{Event, NodeView, Place, Record, WorldView};
use rcsim_protocol::{Slot, Version};

/// If a record says that a key has arrived at a master: the key's slot, and the running replicas that refuse the key.
pub(crate) fn refusing_replicas(record: &Record, world: &dyn WorldView) -> Option<(Slot, Vec<Place>)> {
    let Event::KeyArrived { slot } = record.event else { return None };
    let target = world.node(record.place?)?.me();
    let nodes = || (0..world.place_count()).map(Place).filter_map(|place| Some((place, world.node(place)?)));
    let master_of = |node: &dyn NodeView| node.peer(node.me())?.master;
    let refuses = |replica: Version| {
        let others = nodes().map(|(_, node)| node).filter(|node| node.me() != target);
        // The source keeps the key until the target has replied. Its keys come last, because a binary is slow to count them.
        others
            .filter(|node| !replica.reads_snapshots(node.version().snapshots()))
            .any(|node| master_of(node).is_none() && node.key_count(slot) > 0)
    };
    let replicas = nodes().filter(|(_, node)| master_of(*node) == Some(target) && refuses(node.version()));
    Some((slot, replicas.map(|(place, _)| place).collect()))
}
