//! Finds the masters that a candidate did not count, which makes its majority too small (EL-11).
//!
//! The cluster size is the number of masters with slots in the candidate's own table. If the slots of a true owner
//! have no owner there, or are left with a replica, it is not counted.

use rcsim_observe::Place;
use rcsim_protocol::NodeFlags;

use crate::facts::unowned::UnassignReason;
use crate::known;
use crate::scene::Scene;

/// The known weakness by which a candidate does not count one of the true owners; `None` if it counts all of them, or
/// for an unknown reason.
pub(super) fn missing_masters(candidate: Place, scene: Scene<'_>) -> Option<&'static str> {
    let node = scene.world.node(candidate)?;
    let claims = &scene.facts.claims;
    let owners = claims.true_owners();
    let mut missing = owners.iter().filter_map(|owner| claims.of(*owner)).filter_map(|claim| {
        let slot = claim.slots.iter().next().filter(|slot| node.owner(*slot).is_none())?;
        Some((claim.node, slot))
    });
    let why = |(owner, slot)| scene.facts.unowned.why(candidate, slot, owner, &scene.facts.moves);
    // A node handles its election before it counts the masters again.
    let until_now = || {
        let mut first_slots = owners.iter().filter_map(|owner| claims.of(*owner)?.slots.iter().next());
        first_slots.find_map(|slot| scene.facts.unowned.why_unassigned_until(candidate, slot, scene.now_ns))
    };
    let unassigned = missing.clone().find_map(why).or_else(until_now).map(|why| match why {
        UnassignReason::Released => known::RELEASED_SLOTS,
        UnassignReason::Forgotten => known::FORGOTTEN_VOTERS,
    });
    let mut peers = node.table().into_iter().filter_map(|peer| node.peer(peer));
    // A winner has just taken the slots that were left with its own master.
    let has_taken_from_replica = claims.owning().any(|(_, claim)| {
        node.peer(claim.node).is_some_and(|seen| seen.flags.any(NodeFlags::SLAVE))
            && claim.slots.iter().next().is_some_and(|slot| node.owner(slot) == Some(node.me()))
    });
    let is_left_behind = has_taken_from_replica
        || peers.any(|seen| seen.flags.any(NodeFlags::SLAVE) && !seen.slots.is_empty());
    unassigned
        .or(scene.weakness_at(candidate, known::SLOTS_STAY_BEHIND).filter(|_| is_left_behind))
        .or_else(|| missing.find_map(|(_, slot)| scene.facts.tears.lost_owner(candidate, slot)))
}
