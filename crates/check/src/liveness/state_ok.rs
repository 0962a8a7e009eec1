//! L2: if every slot has a running owner, every node with a majority reports `ok`.
//!
//! The time limit is that of L1 plus the delay after a start or rejoin. But a running owner may still be marked FAIL
//! for as long as L5 allows, which makes the state fail too (FD-14, ST-3), so the later of the two counts.

use rcsim_observe::{EventKind, Fact, FindingKind, NodeView, Observable, Place};
use rcsim_protocol::{NodeFlags, Slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::{ClusterGroup, groups_by_membership, in_contact_with};
use crate::facts::slot_bitmap::SlotBitmap;
use crate::known;
use crate::liveness::convergence;
use crate::liveness::once::state_ok_bound;
use crate::liveness::settled::SettledState;
use crate::liveness::unfail::{lost_ping, wait_for_ping_ns};
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L2",
    name: "state ok",
    kind: FindingKind::Liveness,
    sentence: "If every slot has a live owner, every node that reaches a majority reports \
        cluster_state:ok in time. The limit is that of L1 (or of L5, if longer) + the node timeout (at \
        least 2 s, at most 5 s) + a cron period. L5's second round applies too.",
    rules: &["ST-2", "ST-3", "ST-5", "ST-7"],
    weaknesses: &[
        known::STALE_MARK,
        known::LOST_MARKS,
        known::TWO_MOVES,
        known::ASSIGNED_BY_HAND,
        known::TORN_FILE,
        known::LYING_DISK,
        known::FORGOTTEN,
        known::ALL_MOVED,
        known::PING_NOT_REPEATED,
        known::CLOCK_JUMP,
        known::EPOCH_WITHOUT_CONSENT,
        known::STALE_VOTES,
        known::HANDED_TO_THE_DEAD,
        known::RELEASED_SLOTS,
        known::DELETION_UNDONE,
        known::UNSYNCED_MARKS,
        known::UNSYNCED_PROMOTION,
        known::GRANT_OUTRANKED,
        known::FALSE_UPDATE,
        known::EMPTY_FILE,
    ],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Fact(Fact::ClusterState)],
    events: &[EventKind::SlotsMoved],
};

/// Nodes that must report `ok`.
#[derive(Clone, Default)]
pub(crate) struct StateOk;

impl SettledState for StateOk {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn bound_ns(&self, facts: &Facts) -> u64 {
        state_ok_bound(facts)
    }

    fn extension_ns(&self, scene: Scene<'_>) -> Option<u64> {
        wait_for_ping_ns(true, scene)
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let owners = scene.facts.claims.true_owners();
        for group in groups_by_membership(scene).iter().filter(|group| covers_all_slots(group, scene)) {
            for (place, node) in group.members.iter().filter(|(_, node)| !node.state_ok()) {
                let reached = owners
                    .iter()
                    .filter(|owner| scene.running(**owner).is_some() && scene.connected(*place, **owner));
                if reached.count() > owners.len() / 2 {
                    report(*place, *node, scene, findings);
                }
            }
        }
    }
}

fn report(place: Place, node: &dyn NodeView, scene: Scene<'_>, findings: &mut dyn Findings) {
    let unowned = Slot::all().find(|slot| node.owner(*slot).is_none());
    let cause = unowned.map_or(String::new(), |slot| format!(" (slot {slot} has no owner in its view)"));
    let text = format!(
        "{place} still reports cluster_state:fail although every slot has a live owner{cause}.",
        place = scene.place_name(place)
    );
    let window_ns = scene.facts.timing.pardon(true);
    let has_silent_owner =
        |slot: &Slot| node.owner(*slot).is_some_and(|owner| scene.find_running(owner).is_none());
    let wrong_slot = unowned.or_else(|| Slot::all().find(has_silent_owner));
    let known_as = if let Some(name) = wrong_slot.and_then(|slot| why_not_the_owner(node, slot, scene)) {
        Some(name)
    } else if !knows_the_way(place, node, scene) {
        Some(known::ALL_MOVED)
    } else if let Some(name) = why_still_marked(place, node, scene) {
        Some(name)
    } else {
        let jumped = scene.facts.disturbances.jumped(&[place], scene.now_ns, window_ns);
        (jumped && unowned.is_none()).then_some(known::CLOCK_JUMP)
    };
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
}

/// The known weakness by which a node does not know the owner of a slot: the one that explains its different view
/// (L1).
fn why_not_the_owner(node: &dyn NodeView, slot: Slot, scene: Scene<'_>) -> Option<&'static str> {
    let claimants = scene.facts.claims.owning().filter(|(_, claim)| claim.slots.contains(slot));
    let running = claimants.filter(|(place, _)| scene.running(*place).is_some());
    let (home, _) = running.max_by_key(|(place, claim)| (claim.epoch, std::cmp::Reverse(*place)))?;
    convergence::explain(slot, [node, scene.running(home)?], scene)
}

/// The known weakness by which a node keeps PFAIL or FAIL on a running master with slots (L5).
fn why_still_marked(place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<&'static str> {
    let is_marked = |owner: &Place| {
        let seen = scene.facts.identity(*owner).and_then(|owner| node.peer(owner));
        seen.is_some_and(|seen| seen.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL))
    };
    scene
        .facts
        .claims
        .true_owners()
        .into_iter()
        .filter(is_marked)
        .find_map(|owner| lost_ping(place, owner, scene))
}

/// Whether a node knows the correct addresses of a majority of the masters with slots, and gossip can tell it those of
/// the others.
fn knows_the_way(place: Place, node: &dyn NodeView, scene: Scene<'_>) -> bool {
    let owners = scene.facts.claims.true_owners();
    let is_right = |owner: &&Place| {
        let claim = scene.facts.claims.of(**owner);
        let known = claim.and_then(|claim| node.peer(claim.node));
        **owner == place || known.is_some_and(|known| scene.world.has_address(**owner, known.address))
    };
    let cluster = in_contact_with(place, scene);
    let is_lost =
        |owner: &Place| scene.running(*owner).is_some() && !is_right(&owner) && !cluster.contains(owner);
    owners.iter().filter(is_right).count() > owners.len() / 2 && !owners.iter().any(is_lost)
}

/// Whether the nodes of a group claim all slots together.
fn covers_all_slots(group: &ClusterGroup<'_>, scene: Scene<'_>) -> bool {
    let mut covered = SlotBitmap::default();
    let owning = scene.facts.claims.owning().filter(|(place, _)| group.contains(*place));
    owning.for_each(|(_, claim)| covered.unite(&claim.bits));
    covered.first_missing().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, SECOND};

    #[test]
    fn st_9_a_covered_cluster_is_ok_or_found() {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L2"));
        assert_eq!(bench.broken("L2"), 0);

        let mut bench = CheckBench::new(3, 1);
        bench.world.places[2].node.state_ok = false;
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L2"), [None]);
    }

    #[test]
    fn hs_9_addresses_that_changed_all_at_once_are_known() {
        for (moved, expected) in [(&[0, 1, 2, 3][..], Some(known::ALL_MOVED)), (&[0], None)] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.moved.extend(moved.iter().map(|place| Place(*place)));
            bench.world.places[2].node.state_ok = false;
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("L2"), [expected]);
        }
    }

    #[test]
    fn st_3_a_slot_without_live_owner_excuses() {
        let mut bench = CheckBench::new(3, 0);
        bench.crash(0);
        bench.world.everywhere(|view| view.state_ok = false);
        bench.advance(120 * SECOND);
        assert!(!bench.unjudged("L2"));
        assert_eq!(bench.broken("L2"), 0);
    }

    #[test]
    fn every_cause_of_a_wrong_view_can_keep_its_node_down() {
        for weakness in convergence::DESCRIPTION.weaknesses {
            assert!(DESCRIPTION.weaknesses.contains(weakness), "{weakness}");
        }
    }
}
