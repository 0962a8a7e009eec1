//! L12: a client that starts at any node reaches the node that serves a slot.
//!
//! The checker simulates a client without a slot map: it asks a node, and follows MOVED from node to node. Every node
//! of a group is a starting point; clients in a minority partition are left out with their nodes. One redirection is
//! enough for a slot on which all views agree, so only the others are tried. Left out: slots whose owner is dead (L4) or
//! that have none (L11), and whether the owner reports `ok` (L2).

use rcsim_observe::{Fact, FindingKind, NodeView, Observable};
use rcsim_protocol::{NodeIx, Slot};

use crate::facts::Facts;
use crate::facts::group::{ClusterGroup, groups};
use crate::facts::slot_history::{Dispute, histories};
use crate::facts::slot_maps::disputed_slots;
use crate::invariant::once::state_ok_bound;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

/// Redirections that a client follows.
const REDIRECTIONS: usize = 5;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L12",
    name: "clients get through",
    kind: FindingKind::Liveness,
    sentence: "After the time limits of L1 and L2, a client that asks any node reaches the owner of a \
        slot within 5 redirections, if the slot has a live owner.",
    rules: &["RD-11", "SO-2", "PK-16"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "redirections did not lead clients to the owner of a slot",
    evidence: Evidence::OF_SLOTS,
    section: "Agreement among the nodes",
    manual: MANUAL,
};

const MANUAL: &str = "\
After **the limits of L1 and L2**, a client with a stale slot map needs at most 5 redirections and one map refresh for a
request. rcsim follows the redirections from every node, for every slot that has a running owner. A client that is tied
to a node on the minority side of a partition is not covered.";

#[derive(Clone, Default)]
pub(crate) struct ClientRouting;

impl SettledState for ClientRouting {
    fn bound_ns(&self, facts: &Facts) -> u64 {
        state_ok_bound(facts)
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        groups(scene).iter().for_each(|group| walk(group, scene, findings));
    }
}

fn walk(group: &ClusterGroup<'_>, scene: Scene<'_>, findings: &mut dyn Findings) {
    for history in histories(disputed_slots(group), scene) {
        let slot = history.slot;
        for (place, node) in &group.members {
            let Some(way) = endless_path(*node, slot, group, scene) else { continue };
            let names: Vec<String> = way.iter().map(|node| scene.name(*node)).collect();
            let text = format!(
                "A client that asks {} for slot {slot} is redirected again and again: {}.",
                scene.place_name(*place),
                names.join(", ")
            );
            let case = "A client that asks N for slot # is redirected again and again: N, N.";
            let mut places = scene.places_of(way);
            places.push(*place);
            let dispute = Dispute::new(&history, places.clone());
            findings.report(
                scene,
                Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(slot).with(dispute),
            );
        }
    }
}

/// The nodes to which a client is redirected, starting at this node, if the path does not lead to the owner.
fn endless_path(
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

    use crate::testing::*;

    #[test]
    fn rd_11_a_long_way_is_fine_if_it_ends_at_the_owner() {
        for (beliefs, is_broken) in [(&[(3, 2), (2, 1)][..], false), (&[(0, 1)], true)] {
            let mut bench = CheckBench::new(4, 0);
            for (place, owner) in beliefs {
                bench.world.places[*place].node.move_slots(0, *owner, Epoch(3));
            }
            assert_eq!(bench.broken_after(90 * SECOND, "L12") > 0, is_broken);
        }
    }
}
