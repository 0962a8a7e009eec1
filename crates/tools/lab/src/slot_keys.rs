//! The keys of one slot on each node that has a part in it.

use rcsim_observe::{NodeView, Place, Process, StoredValue, WorldView};
use rcsim_protocol::{NodeIx, SharedSort, Slot};
use serde_json::{Value, json};

use crate::client_requests::shortened;

/// The most keys that are named for one node.
const MOST_KEYS: usize = 3;
/// Keys and values are cut to this many characters.
const LONGEST_KEY: usize = 20;
const LONGEST_VALUE: usize = 8;

fn running(world: &dyn WorldView) -> impl Iterator<Item = (Place, &dyn NodeView)> {
    let places =
        (0..world.place_count()).map(Place).filter(|place| world.process(*place) == Process::Running);
    places.filter_map(|place| Some((place, world.node(place)?)))
}

/// The slots that a master migrates or imports, in ascending order.
pub(crate) fn open_slots(world: &dyn WorldView) -> Vec<Slot> {
    let masters = running(world).filter(|(_, node)| master_of(*node).is_none());
    let marks = masters.flat_map(|(_, node)| node.migrating().into_iter().chain(node.importing()));
    let mut slots: Vec<Slot> = marks.map(|(slot, _)| slot).collect();
    slots.shared_sort();
    slots.dedup();
    slots
}

fn master_of(node: &dyn NodeView) -> Option<NodeIx> {
    node.peer(node.me())?.master
}

/// One entry for each master that claims the slot, has it open or has keys of it, and for each replica that has more keys
/// of it than its master.
pub(crate) fn holders(slot: Slot, world: &dyn WorldView) -> Value {
    let holder = |(place, node): (Place, &dyn NodeView)| {
        let peer = |marks: Vec<(Slot, NodeIx)>| {
            let (_, peer) = marks.into_iter().find(|(open, _)| *open == slot)?;
            Some(world.place_of(peer)?.0)
        };
        let to = peer(node.migrating());
        let from = peer(node.importing());
        let count = node.key_count(slot);
        let owns = node.owner(slot) == Some(node.me());
        let has_part = match master_of(node) {
            Some(master) => world.node(world.place_of(master)?).is_some_and(|it| count > it.key_count(slot)),
            None => owns || count > 0 || to.or(from).is_some(),
        };
        has_part.then(|| {
            let mut keys = node.keys_in_slot(slot, MOST_KEYS);
            keys.shared_sort();
            let keys: Value = keys.iter().map(|key| key_with_value(place, key, world)).collect();
            json!({ "node": place.0, "owns": owns, "to": to, "from": from, "count": count, "keys": keys })
        })
    };
    running(world).filter_map(holder).collect()
}

fn key_with_value(place: Place, key: &[u8], world: &dyn WorldView) -> String {
    let name = shortened(&String::from_utf8_lossy(key), LONGEST_KEY);
    match world.stored_value(place, key) {
        Some(StoredValue::Text(value)) => {
            format!("{name} = {}", shortened(&String::from_utf8_lossy(&value), LONGEST_VALUE))
        }
        _ => name,
    }
}
