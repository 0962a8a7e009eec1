//! Slots for which the members name different owners.

use litemap::LiteMap;
use rcsim_protocol::phrases::agreeing;
use rcsim_protocol::{NodeId, SharedSort, Slot, SlotSet};

use crate::cluster_state::ClusterState;
use crate::overlap::Overlap;
use crate::words::slots_text;

/// Slots on which the members disagree in the same way.
#[derive(Clone, Debug)]
pub(crate) struct Disagreement {
    pub(crate) slots: SlotSet,
    /// For each owner that is named, the nodes that name it.
    pub(crate) opinions: LiteMap<Option<NodeId>, Vec<usize>>,
}

impl Disagreement {
    /// The owner that the nodes should agree on: the named master with the newest claim, or else the one most often named.
    pub(crate) fn likely_owner(&self, state: &ClusterState) -> Option<usize> {
        let named =
            self.opinions.iter().filter_map(|(owner, nodes)| Some((state.index_of((*owner)?)?, nodes.len())));
        let weight = |(owner, supporters): &(usize, usize)| {
            let node = &state.nodes[*owner];
            (!node.is_replica, node.slots.overlaps(&self.slots).then_some(node.epoch), *supporters)
        };
        named.max_by_key(weight).map(|(owner, _)| owner)
    }

    /// The nodes that name another owner than this one, or none.
    pub(crate) fn dissenters(&self, owner: NodeId) -> Vec<usize> {
        let others = self.opinions.iter().filter(|(named, _)| **named != Some(owner));
        others.flat_map(|(_, nodes)| nodes).copied().collect()
    }

    pub(crate) fn text(&self, state: &ClusterState) -> String {
        let opinion = |(owner, nodes): (&Option<NodeId>, &Vec<usize>)| {
            let owner = owner.map_or("nobody".to_owned(), |id| state.name_of(id));
            format!("{} {} {owner}", state.names(nodes), agreeing(nodes.len(), "names", "name"))
        };
        let opinions: Vec<String> = self.opinions.iter().map(opinion).collect();
        format!("the nodes disagree about the owner of {}: {}", slots_text(&self.slots), opinions.join("; "))
    }
}

/// All disagreements, in the order of their first slots. A node that knows no other one has no opinion about their slots.
pub(crate) fn disagreements(state: &ClusterState) -> Vec<Disagreement> {
    let all = SlotSet::range(Slot::FIRST, Slot::LAST);
    let mut parts = vec![Disagreement { slots: all, opinions: LiteMap::new() }];
    for (viewer, view) in state.member_views().filter(|(_, view)| !view.is_partial) {
        let Some(viewer) = viewer else { continue };
        let named = view.nodes.iter().filter(|line| !line.slots.is_empty());
        let claims: Vec<Claim<'_>> = named.map(|line| (line.id, &line.slots, bounds(&line.slots))).collect();
        let is_alone = view.nodes.len() == 1;
        parts = parts.into_iter().flat_map(|part| split(part, viewer, &claims, is_alone)).collect();
    }
    parts.retain(|part| part.opinions.len() > 1);
    parts.shared_sort_by_key(|part| part.slots.iter().next());
    parts
}

/// Splits slots by the owners that one more view names.
fn split(mut rest: Disagreement, viewer: usize, claims: &[Claim<'_>], is_alone: bool) -> Vec<Disagreement> {
    let mut parts = Vec::new();
    let (first, last) = bounds(&rest.slots);
    for (owner, slots, (from, to)) in claims {
        if *from <= last && first <= *to && rest.slots.overlaps(slots) {
            let mut part = Disagreement { slots: rest.slots.intersection(slots), ..rest.clone() };
            part.opinions.entry(Some(*owner)).or_default().push(viewer);
            rest.slots = rest.slots.without(slots);
            parts.push(part);
        }
    }
    if !is_alone {
        rest.opinions.entry(None).or_default().push(viewer);
    }
    parts.extend((!rest.slots.is_empty()).then_some(rest));
    parts
}

/// An owner, its slots and their [`bounds`].
type Claim<'a> = (NodeId, &'a SlotSet, (u16, u16));

/// The first and the last slot. Comparing them is much cheaper than intersecting two sets.
fn bounds(slots: &SlotSet) -> (u16, u16) {
    let runs = slots.runs();
    runs.first().zip(runs.last()).map_or((0, 0), |(first, last)| (first.0.number(), last.1.number()))
}
