//! What the nodes believe at the end of a run, for the circumstances of its summary.

use rcsim_observe::{Ending, NoService, NodeView, Place, WorldView};
use rcsim_protocol::{Epoch, NodeIx, Slot};

/// The current epoch of each node; `None` for one without a process.
pub(super) fn current_epochs(view: &dyn WorldView) -> Vec<Option<Epoch>> {
    (0..view.place_count()).map(|place| view.node(Place(place)).map(NodeView::current_epoch)).collect()
}

/// For each range of slots that no node claims, its first slot and the owner that some node still lists for it.
pub(super) fn listed_owners(ending: &Ending, view: &dyn WorldView) -> Vec<(Slot, NodeIx)> {
    let unclaimed = ending.outages.iter().filter(|outage| outage.why == NoService::NoOwner);
    let listed_owner = |slot: Slot| {
        let mut nodes = (0..view.place_count()).filter_map(|place| view.node(Place(place)));
        Some((slot, nodes.find_map(|node| node.owner(slot))?))
    };
    unclaimed
        .flat_map(|outage| outage.slots.runs().into_iter().map(|(first, _)| first))
        .filter_map(listed_owner)
        .collect()
}
