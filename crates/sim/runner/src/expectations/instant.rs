//! Expectations that can be evaluated immediately: states, owners, roles.

use rcsim_observe::{NodeView, Place, Process, WorldView};
use rcsim_protocol::{NodeFlags, Slot};
use rcsim_scenario::{Expectation, NodeRole, SlotRange, State, Target};
use rcsim_world::{World, holds};

/// Evaluates such an expectation; `None` for other kinds.
pub(super) fn judge(spec: &Expectation, world: &World, now_ns: u64) -> Option<Result<String, String>> {
    match spec {
        Expectation::Now { state, node } => {
            Some(holds_now(*state, node.as_ref(), world, now_ns).map(|()| "yes".to_owned()))
        }
        Expectation::Owner { slots, is } => Some(owner(slots, is, world, now_ns)),
        Expectation::Role { node, is, of } => Some(role(node, *is, of.as_ref(), world, now_ns)),
        _ => None,
    }
}

/// Whether a state holds in the view of these nodes.
pub(super) fn holds_now(
    state: State,
    node: Option<&Target>,
    world: &World,
    now_ns: u64,
) -> Result<(), String> {
    let eyes = node.map(|node| world.nodes_of_target(node));
    holds(state, eyes.as_deref(), &world.at(now_ns))
}

/// Whether the other running nodes are enough to serve all slots: they are a majority of the masters with slots, and have a
/// replica of each of the rest.
pub(super) fn can_recover_without(nodes: &Target, world: &World, now_ns: u64) -> bool {
    let view = world.at(now_ns);
    let missing = world.nodes_of_target(nodes);
    let is_there = |place: &Place| view.process(*place) == Process::Running && !missing.contains(place);
    let runs = |node| view.place_of(node).is_some_and(|place| is_there(&place));
    let mut witnesses =
        (0..view.place_count()).map(Place).filter(is_there).filter_map(|place| view.node(place));
    witnesses.any(|witness| {
        let mut masters = Vec::new();
        witness.visit_masters_with_slots(&mut |master, _, _| masters.push(master));
        let (alive, dead): (Vec<_>, Vec<_>) = masters.into_iter().partition(|master| runs(*master));
        alive.len() > dead.len()
            && dead.iter().all(|master| witness.replicas_of(*master).into_iter().any(runs))
    })
}

/// Whether an expectation says nothing about a node that is no replica.
pub(super) fn is_about_replicas(spec: &Expectation) -> bool {
    matches!(
        spec,
        Expectation::Now { state: State::ReplicasAttached, .. }
            | Expectation::Eventually { state: State::ReplicasAttached, .. }
    )
}

/// The number of nodes that an expectation is about now. A drawn step does not know which of its nodes are replicas.
pub(super) fn nodes_concerned(spec: &Expectation, is_drawn: bool, world: &World, now_ns: u64) -> u64 {
    let view = world.at(now_ns);
    let nodes = |target: Option<&Target>| match target {
        Some(target) if !is_drawn => world.nodes_of_target(target),
        _ => (0..view.place_count()).map(Place).collect(),
    };
    let is_replica = |place: &Place| {
        let me = view.node(*place).and_then(|node| node.peer(node.me()));
        view.process(*place) == Process::Running && me.is_some_and(|me| !me.flags.any(NodeFlags::MASTER))
    };
    let count = match (spec, spec.events()) {
        (_, Some((event, _))) if nodes(event.about.as_ref()).is_empty() => 0,
        (_, Some((event, _))) => nodes(event.node.as_ref()).len(),
        (Expectation::Now { node, .. } | Expectation::Eventually { node, .. }, _) => {
            let all = nodes(node.as_ref());
            if is_about_replicas(spec) && !is_drawn {
                all.into_iter().filter(is_replica).count()
            } else {
                all.len()
            }
        }
        (Expectation::Role { node, .. }, _) => nodes(Some(node)).len(),
        _ => nodes(None).len(),
    };
    count as u64
}

/// Whether every running node of the cluster sees this owner for these slots.
fn owner(slots: &[SlotRange], is: &Target, world: &World, now_ns: u64) -> Result<String, String> {
    let view = world.at(now_ns);
    let owners = world.nodes_of_target(is);
    let views = (0..view.place_count()).map(Place).filter(|place| view.process(*place) == Process::Running);
    let mut result = Err("no node of the cluster is running".to_owned());
    for place in views {
        let is_member = |node: &&dyn NodeView| node.table().len() > 1 || view.place_count() == 1;
        let Some(node) = view.node(place).filter(is_member) else { continue };
        result = Ok("all agree".to_owned());
        for slot in slots.iter().flat_map(|range| range.first..=range.last).filter_map(Slot::new) {
            let owner = node.owner(slot).and_then(|owner| view.place_of(owner));
            if owner.is_none_or(|owner| !owners.contains(&owner)) {
                let owner = owner.map_or("nobody".to_owned(), |owner| world.place_name(owner).to_owned());
                return Err(format!("{} has {owner} as owner of slot {slot}", world.place_name(place)));
            }
        }
    }
    result
}

fn role(
    node: &Target,
    is: NodeRole,
    of: Option<&Target>,
    world: &World,
    now_ns: u64,
) -> Result<String, String> {
    let view = world.at(now_ns);
    for place in world.nodes_of_target(node) {
        let name = world.place_name(place);
        let Some(me) = view.node(place).and_then(|node| node.peer(node.me())) else {
            return Err(format!("{name} is not running"));
        };
        let is_master = me.flags.any(NodeFlags::MASTER);
        let master = me.master.and_then(|master| view.place_of(master));
        let seen = match (is_master, master) {
            (true, _) => format!("{name} is a master"),
            (false, Some(master)) => format!("{name} is a replica of {}", world.place_name(master)),
            (false, None) => format!("{name} is a replica without a known master"),
        };
        let follows =
            of.is_none_or(|of| master.is_some_and(|master| world.nodes_of_target(of).contains(&master)));
        if is_master != (is == NodeRole::Master) || !follows {
            return Err(seen);
        }
    }
    Ok("yes".to_owned())
}
