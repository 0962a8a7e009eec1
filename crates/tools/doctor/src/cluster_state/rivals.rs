//! Running masters that claim the same slots.

use std::collections::BTreeMap;

use rcsim_protocol::{SLOT_COUNT, SharedSort, SlotSet};

use super::{ClusterState, KnownNode};

/// Two such masters, and the slots of both.
#[derive(Clone, Debug)]
pub(crate) struct Rivals {
    pub(crate) nodes: [usize; 2],
    pub(crate) slots: SlotSet,
}

impl Rivals {
    /// The one with the newer epoch, which keeps the slots when they hear each other.
    pub(crate) fn winner(&self, state: &ClusterState) -> Option<usize> {
        let [one, other] = self.nodes.map(|node| (state.nodes[node].epoch, node));
        (one.0 != other.0).then_some(one.max(other).1)
    }

    /// With equal epochs, either may lose.
    pub(crate) fn losers(&self, state: &ClusterState) -> impl Iterator<Item = usize> {
        let winner = self.winner(state);
        self.nodes.into_iter().filter(move |node| Some(*node) != winner)
    }

    pub(crate) fn both_take_writes(&self, state: &ClusterState) -> bool {
        self.nodes.iter().all(|node| state.takes_writes(*node))
    }
}

impl ClusterState {
    /// Whether a running master takes writes, which it does as long as it hears a majority of the masters in its own table.
    pub(crate) fn takes_writes(&self, master: usize) -> bool {
        let Some(view) = self.view_of(master) else { return true };
        let masters = || view.nodes.iter().filter(|line| !line.slots.is_empty());
        let hears_majority = || 2 * masters().filter(|line| view.hears(line)).count() > masters().count();
        view.info.is_state_ok.unwrap_or_else(hears_majority)
    }
}

/// Each claimant of a slot is paired with the one whose epoch is the newest, so there are fewer pairs than claims.
pub(super) fn find(nodes: &[KnownNode]) -> Vec<Rivals> {
    let mut masters: Vec<usize> =
        (0..nodes.len()).filter(|it| nodes[*it].runs() && !nodes[*it].is_outside).collect();
    masters.shared_sort_by_key(|master| std::cmp::Reverse(nodes[*master].epoch));
    let mut owners: Vec<Option<usize>> = vec![None; SLOT_COUNT.into()];
    let mut pairs: BTreeMap<[usize; 2], SlotSet> = BTreeMap::new();
    for master in masters {
        for slot in nodes[master].slots.iter() {
            let owner = *owners[slot.index()].get_or_insert(master);
            if owner != master {
                pairs
                    .entry([owner.min(master), owner.max(master)])
                    .or_insert_with(SlotSet::empty)
                    .insert(slot);
            }
        }
    }
    pairs.into_iter().map(|(nodes, slots)| Rivals { nodes, slots }).collect()
}
