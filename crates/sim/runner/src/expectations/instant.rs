//! Expectations that can be evaluated immediately: states, owners, roles.

use rcsim_observe::{Place, Process, WorldView};
use rcsim_protocol::{NodeFlags, Slot};
use rcsim_scenario::{Expectation, NodeRole, SlotRange, Target};
use rcsim_world::{World, holds};

/// Evaluates such an expectation; `None` for other kinds.
pub(super) fn judge(spec: &Expectation, world: &World, now_ns: u64) -> Option<Result<String, String>> {
    match spec {
        Expectation::Now { .. } => Some(state(spec, world, now_ns).map(|()| "yes".to_owned())),
        Expectation::Owner { slots, is } => Some(owner(slots, is, world, now_ns)),
        Expectation::Role { node, is, of } => Some(role(node, *is, of.as_ref(), world, now_ns)),
        _ => None,
    }
}

/// Whether the expected state holds.
pub(super) fn state(spec: &Expectation, world: &World, now_ns: u64) -> Result<(), String> {
    let (Expectation::Eventually { state, node, .. } | Expectation::Now { state, node }) = spec else {
        return Ok(());
    };
    let eyes = node.as_ref().map(|node| world.nodes_of_target(node));
    holds(*state, eyes.as_deref(), &world.at(now_ns))
}

/// Whether every running node of the cluster sees this owner for these slots.
fn owner(slots: &[SlotRange], is: &Target, world: &World, now_ns: u64) -> Result<String, String> {
    let view = world.at(now_ns);
    let owners = world.nodes_of_target(is);
    let views = (0..view.place_count()).map(Place).filter(|place| view.process(*place) == Process::Running);
    for place in views {
        let Some(node) = view.node(place).filter(|node| node.table().len() > 1) else { continue };
        for slot in slots.iter().flat_map(|range| range.first..=range.last).filter_map(Slot::new) {
            let owner = node.owner(slot).and_then(|owner| view.place_of(owner));
            if owner.is_none_or(|owner| !owners.contains(&owner)) {
                let owner = owner.map_or("nobody".to_owned(), |owner| world.place_name(owner).to_owned());
                return Err(format!("{} has {owner} as owner of slot {slot}", world.place_name(place)));
            }
        }
    }
    Ok("all agree".to_owned())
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
