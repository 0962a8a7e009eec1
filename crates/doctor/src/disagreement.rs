//! Slots of which the nodes name different owners.

use std::collections::BTreeMap;

use rcsim_protocol::{NodeId, Slot, SlotSet};

use crate::cluster_state::ClusterState;
use crate::diagnosis::{listed, slots_text};

/// Slots on which the nodes disagree in the same way.
#[derive(Clone, Debug)]
pub(crate) struct Disagreement {
    pub(crate) slots: SlotSet,
    /// For each owner that is named, the indexes of the views that name it.
    opinions: BTreeMap<Option<NodeId>, Vec<usize>>,
}

impl Disagreement {
    /// The owner that most nodes name.
    pub(crate) fn likely_owner(&self) -> Option<NodeId> {
        let named = self.opinions.iter().filter_map(|(owner, views)| Some((views.len(), (*owner)?)));
        named.max().map(|(_, owner)| owner)
    }

    /// The nodes that name another owner than this one, or none.
    pub(crate) fn dissenters(&self, state: &ClusterState, owner: NodeId) -> Vec<NodeId> {
        let others = self.opinions.iter().filter(|(named, _)| **named != Some(owner));
        let views = others.flat_map(|(_, views)| views);
        views.filter_map(|view| Some(state.views[*view].me()?.id)).collect()
    }

    pub(crate) fn text(&self, state: &ClusterState) -> String {
        let teller = |view: &usize| match state.views[*view].me() {
            Some(me) => state.name_of(me.id),
            None => "redis-cli".to_owned(),
        };
        let opinion = |(owner, views): (&Option<NodeId>, &Vec<usize>)| {
            let owner = owner.map_or("nobody".to_owned(), |id| state.name_of(id));
            let verb = if views.len() == 1 { "says" } else { "say" };
            format!("{} {verb} {owner}", listed(&views.iter().map(teller).collect::<Vec<_>>()))
        };
        let opinions: Vec<String> = self.opinions.iter().map(opinion).collect();
        format!("which node owns {}? {}", slots_text(&self.slots), opinions.join("; "))
    }
}

/// All disagreements, in the order of their first slots.
pub(crate) fn disagreements(state: &ClusterState) -> Vec<Disagreement> {
    let mut owners: Vec<BTreeMap<Option<NodeId>, Vec<usize>>> =
        Slot::all().map(|_| BTreeMap::new()).collect();
    for (index, view) in state.views.iter().enumerate() {
        let mut named = vec![None; owners.len()];
        for node in view.nodes.iter().rev() {
            node.slots.iter().for_each(|slot| named[usize::from(slot.number())] = Some(node.id));
        }
        for (slot, owner) in named.into_iter().enumerate() {
            owners[slot].entry(owner).or_default().push(index);
        }
    }
    let mut found: Vec<Disagreement> = Vec::new();
    for (slot, opinions) in Slot::all().zip(owners).filter(|(_, opinions)| opinions.len() > 1) {
        match found.iter_mut().find(|known| known.opinions == opinions) {
            Some(known) => drop(known.slots.insert(slot)),
            None => found.push(Disagreement { slots: [slot].into_iter().collect(), opinions }),
        }
    }
    found
}
