//! Finds the clusters that exist at this instant: running nodes that can reach each other and know each other.

use petgraph::unionfind::UnionFind;
use rcsim_observe::{NodeView, Place, Process};

use crate::scene::Scene;

/// Nodes that form one cluster.
pub(crate) struct ClusterGroup<'a> {
    pub(crate) members: Vec<(Place, &'a dyn NodeView)>,
}

impl ClusterGroup<'_> {
    pub(crate) fn contains(&self, place: Place) -> bool {
        self.members.iter().any(|(member, _)| *member == place)
    }
}

/// All clusters with at least two running nodes, ordered by their first place. Two nodes are only in contact if one of
/// them has the present address of the other (HS-9).
pub(crate) fn groups(scene: Scene<'_>) -> Vec<ClusterGroup<'_>> {
    groups_where(scene, |one, other| have_contact(one, other, scene))
}

/// Whether one of two nodes has the present address of the other.
pub(crate) fn have_contact(one: Place, other: Place, scene: Scene<'_>) -> bool {
    let can_dial = |from: Place, to: Place| {
        let known =
            scene.world.node(from).zip(scene.facts.identity(to)).and_then(|(view, node)| view.peer(node));
        known.is_some_and(|known| scene.world.has_address(to, known.address))
    };
    can_dial(one, other) || can_dial(other, one)
}

/// The clusters by membership alone, even if their nodes have lost each other's addresses (W-HS-07).
pub(crate) fn groups_by_membership(scene: Scene<'_>) -> Vec<ClusterGroup<'_>> {
    groups_where(scene, |_, _| true)
}

/// The places in the same cluster as this one, including itself, in ascending order.
pub(crate) fn in_contact_with(place: Place, scene: Scene<'_>) -> Vec<Place> {
    let group = groups(scene).into_iter().find(|group| group.contains(place));
    group.map_or(vec![place], |group| group.members.iter().map(|(member, _)| *member).collect())
}

fn groups_where(scene: Scene<'_>, in_contact: impl Fn(Place, Place) -> bool) -> Vec<ClusterGroup<'_>> {
    let running: Vec<(Place, &dyn NodeView)> = scene.all_running().collect();
    let mut sets: UnionFind<u32> = UnionFind::new(scene.facts.places().count());
    let mut apart = running.len();
    for (place, node) in &running {
        if apart == 1 {
            break;
        }
        for known in node.table() {
            let Some(other) = scene.world.place_of(known) else { continue };
            if !sets.equiv(place.0, other.0)
                && know_each_other(scene, *place, *node, other)
                && in_contact(*place, other)
            {
                sets.union(place.0, other.0);
                apart -= 1;
            }
        }
    }
    let mut groups: Vec<(u32, ClusterGroup<'_>)> = Vec::new();
    for member in running {
        let set = sets.find(member.0.0);
        match groups.iter_mut().find(|(known, _)| *known == set) {
            Some((_, group)) => group.members.push(member),
            None => groups.push((set, ClusterGroup { members: vec![member] })),
        }
    }
    groups.into_iter().map(|(_, group)| group).filter(|group| group.members.len() > 1).collect()
}

fn know_each_other(scene: Scene<'_>, place: Place, node: &dyn NodeView, other: Place) -> bool {
    scene.world.process(other) == Process::Running
        && scene.connected(place, other)
        && scene
            .world
            .node(other)
            .is_some_and(|found| found.peer(node.me()).is_some() && node.peer(found.me()).is_some())
}
