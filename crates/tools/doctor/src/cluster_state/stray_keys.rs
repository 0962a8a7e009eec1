//! The keys that masters have outside their own slots, where no client can reach them.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_protocol::{NodeId, Slot, SlotSet};

use super::{KnownNode, OpenSlot};
use crate::view::RecordedView;

/// Such keys of one master, in all its databases.
#[derive(Clone, Debug)]
pub(crate) struct StrayKeys {
    pub(crate) node: usize,
    /// The number of keys in each slot.
    pub(super) counts: BTreeMap<Slot, u64>,
    /// The number of keys whose slots the server does not show (DV-120).
    pub(crate) hidden: u64,
}

impl StrayKeys {
    pub(crate) fn slots(&self) -> SlotSet {
        self.counts.keys().copied().collect()
    }

    pub(crate) fn keys_in(&self, slots: &SlotSet) -> u64 {
        self.counts.iter().filter(|(slot, _)| slots.contains(**slot)).map(|(_, keys)| keys).sum()
    }
}

/// Keys of a slot that is being migrated to the master belong to that migration, and a node outside the cluster has no
/// slots to compare with.
pub(super) fn find(nodes: &[KnownNode], views: &[RecordedView], open_slots: &[OpenSlot]) -> Vec<StrayKeys> {
    let mut incoming: LiteMap<NodeId, SlotSet> = LiteMap::new();
    for mark in open_slots.iter().filter(|mark| mark.is_source) {
        incoming.entry(mark.peer).or_insert_with(SlotSet::empty).insert(mark.slot);
    }
    let of_node = |(node, known): (usize, &KnownNode)| {
        let (all, mut counts) = views[known.view?].info.foreign_keys()?;
        if known.is_outside || known.is_replica {
            return None;
        }
        let hidden = all.saturating_sub(counts.values().sum());
        counts.retain(|slot, _| incoming.get(&known.id).is_none_or(|slots| !slots.contains(*slot)));
        (hidden > 0 || !counts.is_empty()).then_some(StrayKeys { node, counts, hidden })
    };
    nodes.iter().enumerate().filter_map(of_node).collect()
}
