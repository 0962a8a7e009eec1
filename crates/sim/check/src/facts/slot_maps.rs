//! Compares the slot maps of views.

use rcsim_observe::NodeView;
use rcsim_protocol::{NodeIx, SharedSort, SlotSet};

use super::group::ClusterGroup;

/// The slots of each owner in a view.
pub(crate) fn owners(view: &dyn NodeView) -> Vec<(NodeIx, SlotSet)> {
    let with_slots = |node| Some((node, view.peer(node)?.slots)).filter(|(_, slots)| !slots.is_empty());
    let mut owners: Vec<(NodeIx, SlotSet)> = view.table().into_iter().filter_map(with_slots).collect();
    owners.shared_sort_by_key(|(node, _)| *node);
    owners
}

/// The slots that do not have the same owner in all views of a group.
pub(crate) fn disputed_slots(group: &ClusterGroup<'_>) -> SlotSet {
    let mut maps = group.members.iter().map(|(_, view)| owners(*view));
    let first = maps.next().unwrap_or_default();
    let mut disputed = SlotSet::empty();
    for other in maps.filter(|other| *other != first) {
        for (one, rival) in [(&first, &other), (&other, &first)] {
            for (owner, slots) in one {
                let agreed = rival.binary_search_by_key(owner, |(node, _)| *node).map(|at| &rival[at].1);
                if agreed != Ok(slots) {
                    disputed = disputed.union(&slots.without(agreed.unwrap_or(&SlotSet::empty())));
                }
            }
        }
    }
    disputed
}
