//! L12: a client that starts at any node reaches the node that serves a slot.
//!
//! The checker simulates a client without a slot map: it asks a node, and follows MOVED from node to node. Every node
//! of a group is a starting point; clients in a minority partition are left out with their nodes. If all views are
//! equal and each owner agrees, one redirection is enough, so the full simulation only runs if views differ. Left
//! out: slots whose owner is dead (L4) or that have none (L11), and whether the owner reports `ok` (L2).

use rcsim_observe::{EventKind, Fact, FindingKind, NodeView, Observable};
use rcsim_protocol::{NodeIx, Slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::{ClusterGroup, groups};
use crate::known;
use crate::liveness::convergence::owners;
use crate::liveness::once::state_ok_bound;
use crate::liveness::settled::SettledState;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

/// Redirections that a client follows.
const REDIRECTIONS: usize = 5;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L12",
    name: "clients get through",
    kind: FindingKind::Liveness,
    sentence: "After the time limits of L1 and L2, a client that asks any node reaches the owner of a \
        slot within 5 redirections, if the slot has a live owner.",
    rules: &["RD-11", "SO-2", "PK-16"],
    weaknesses: &[
        known::STALE_MARK,
        known::ASSIGNED_BY_HAND,
        known::TWO_MOVES,
        known::HANDED_TO_THE_DEAD,
        known::UNSYNCED_MARKS,
        known::GRANT_OUTRANKED,
        known::FALSE_UPDATE,
        known::TORN_FILE,
        known::LYING_DISK,
        known::UNSYNCED_PROMOTION,
    ],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[EventKind::SlotsMoved],
};

/// Redirection paths through the cluster.
#[derive(Clone, Default)]
pub(crate) struct ClientRouting;

impl SettledState for ClientRouting {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn bound_ns(&self, facts: &Facts) -> u64 {
        state_ok_bound(facts)
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for group in groups(scene) {
            if !agrees(&group) {
                walk(&group, scene, findings);
            }
        }
    }
}

/// Whether all views have the same slot owners, including the views of the owners. Then one redirection is always
/// enough.
fn agrees(group: &ClusterGroup<'_>) -> bool {
    let Some(((_, first), others)) = group.members.split_first() else { return true };
    let expected = owners(*first);
    others.iter().all(|(_, view)| owners(*view) == expected)
}

fn walk(group: &ClusterGroup<'_>, scene: Scene<'_>, findings: &mut dyn Findings) {
    for (place, node) in &group.members {
        let lost = Slot::all().find_map(|slot| Some((slot, lost_way(*node, slot, group, scene)?)));
        let Some((slot, way)) = lost else { continue };
        let names: Vec<String> = way.iter().map(|node| scene.name(*node)).collect();
        let text = format!(
            "A client that asks {place} for slot {slot} is redirected again and again: {}.",
            names.join(", "),
            place = scene.place_name(*place)
        );
        let Facts { moves, slots, disturbances, tears, .. } = scene.facts;
        let known_as = if slots.robbed_of(slot).is_some() {
            Some(known::STALE_MARK)
        } else if scene.facts.false_updates.took(slot) {
            Some(known::FALSE_UPDATE)
        } else if let Some(cause) = scene.facts.atomic_moves.why_unclaimed(slot) {
            Some(cause)
        } else if moves.was_contested(slot, disturbances.agreed_ns()) {
            Some(known::TWO_MOVES)
        } else if way.iter().any(|node| moves.given_to(slot) == Some(*node) && moves.is_unsynced(slot, *node))
        {
            Some(known::UNSYNCED_MARKS)
        } else if moves.given_to_a_replaced(slot).is_some() && slots.is_unshared(slot) {
            Some(known::HANDED_TO_THE_DEAD)
        } else {
            let named = scene.facts.unaccepted.named_owners(slot);
            let by_hand = way.iter().any(|node| slots.was_assigned(*node, slot) || named.contains(node));
            (by_hand
                || scene.facts.unaccepted.was_given_away(slot)
                || moves.is_outranked(slot)
                || slots.has_fallen_back(slot))
            .then_some(known::ASSIGNED_BY_HAND)
            .or_else(|| way.iter().find_map(|node| tears.forgot(scene.world.place_of(*node)?, slot)))
        };
        let places = scene.places_of(way).into_iter().chain([*place]).collect();
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

/// The nodes to which a client is redirected, starting at this node, if the path does not lead to the owner.
fn lost_way(
    start: &dyn NodeView,
    slot: Slot,
    group: &ClusterGroup<'_>,
    scene: Scene<'_>,
) -> Option<Vec<NodeIx>> {
    let mut way = Vec::new();
    let mut at = start;
    for _ in 0..=REDIRECTIONS {
        let owner = at.owner(slot)?;
        if owner == at.me() {
            return None;
        }
        way.push(owner);
        let (place, next) = scene.find_running(owner)?;
        if !group.contains(place) {
            return None;
        }
        at = next;
    }
    Some(way)
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Event;
    use rcsim_observe::reason::BindCause;
    use rcsim_protocol::Epoch;

    use super::*;
    use crate::testing::{CheckBench, SECOND, moved_slots, node};

    /// Gives slot 0 to another node in the view of one place.
    fn believe(bench: &mut CheckBench, place: usize, owner: u32) {
        let view = &mut bench.world.places[place].node;
        for (node, peer) in &mut view.peers {
            if node.0 == owner {
                peer.slots.insert(Slot::new(0).expect("a slot"));
            } else {
                peer.slots.remove(Slot::new(0).expect("a slot"));
            }
        }
        view.owners[0] = Some(node(owner));
    }

    #[test]
    fn rd_11_a_long_way_that_ends_at_the_owner_is_fine() {
        let mut bench = CheckBench::new(4, 0);
        for (place, owner) in [(3, 2), (2, 1), (1, 0)] {
            believe(&mut bench, place, owner);
        }
        bench.advance(90 * SECOND);
        assert_eq!(bench.broken("L12"), 0);
        assert!(!bench.unjudged("L12"));
    }

    #[test]
    fn w_sl_04_a_slot_that_was_given_by_hand_leads_in_a_circle() {
        let mut bench = CheckBench::new(3, 0);
        believe(&mut bench, 0, 1);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("L12").first(), Some(&None), "n1 says n2, and n2 says n1");
        let mut bench = CheckBench::new(3, 0);
        let give = |slot: u16| Event::SlotsMoved {
            from: Some(node(0)),
            to: Some(node(1)),
            slots: moved_slots([slot]),
            count: 1,
            first: slot,
            from_epoch: Epoch(1),
            to_epoch: Epoch(1),
            abandoned: false,
            cause: BindCause::Command,
        };
        bench.event(0, give(0));
        believe(&mut bench, 0, 1);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("L12").first(), Some(&Some(known::ASSIGNED_BY_HAND)));
        let mut bench = CheckBench::new(3, 0);
        bench.event(0, give(1));
        believe(&mut bench, 0, 1);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("L12").first(), Some(&None), "it was another slot");
    }

    #[test]
    fn w_x_16_two_operators_lead_in_a_circle() {
        let mut bench = CheckBench::new(3, 0);
        bench.contest(Slot::new(0).expect("a slot"));
        believe(&mut bench, 0, 1);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("L12").first(), Some(&Some(known::TWO_MOVES)));
    }
}
