//! L1: all nodes get the same view of the slot owners.
//!
//! It compares nodes that run, reach each other and know each other. Two separate clusters in one world are two
//! groups. Each view is compared with one reference: that of the slot's true owner, or one that names it.

use std::sync::Arc;

use rcsim_observe::{Fact, FindingKind, Observable, Place};
use rcsim_protocol::NodeIx;

use crate::facts::group::{ClusterGroup, groups};
use crate::facts::slot_history::{Dispute, SlotHistory, histories};
use crate::facts::slot_maps::disputed_slots;
use crate::invariant::once::settling;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L1",
    name: "slot map convergence",
    kind: FindingKind::Liveness,
    sentence: "All nodes agree on the slot map within one heartbeat round, plus one more for each new \
        owner that an outdated node has to learn of.",
    rules: &["PK-16", "PK-24", "SO-2"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "the nodes did not agree on the slot owners in time",
    evidence: Evidence::OF_SLOTS,
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
All nodes agree on the slot owners within **one heartbeat round, plus one for each new owner**. The new owners are the
masters that own slots which an out-of-date node still claims. Each takes a round because a heartbeat is answered with
only one UPDATE ([PK-16.2](../rules/06-packets.md#PK-16)). Every slot on which the views differ needs its own explanation.
A node need not learn of an owner that fell silent before its claim was heard (`silent-owner`).";

#[derive(Clone, Default)]
pub(crate) struct Convergence;

impl SettledState for Convergence {
    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let mut all_equal = true;
        for group in groups(scene) {
            for history in histories(disputed_slots(&group), scene) {
                compare(&group, &history, scene, findings);
                all_equal = false;
            }
        }
        if all_equal {
            scene.facts.disturbances.views_agree(scene.now_ns);
        }
    }

    /// `judge` would note the agreement, which shortens the time limits of other invariants.
    fn holds(&self, scene: Scene<'_>) -> bool {
        groups(scene).iter().all(|group| disputed_slots(group).is_empty())
    }
}

/// Reports each view that differs from the reference. Equal views have the same places, and so share a finding.
fn compare(
    group: &ClusterGroup<'_>,
    history: &Arc<SlotHistory>,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let slot = history.slot;
    let claimant = scene.facts.claims.owner_of(slot).map(|(_, claim)| claim.node);
    let views: Vec<(Place, Option<NodeIx>)> =
        group.members.iter().map(|(place, view)| (*place, view.owner(slot))).collect();
    let rank = |(place, owner): &&(Place, Option<NodeIx>)| {
        (scene.facts.identity(*place) != claimant, claimant.is_some() && *owner != claimant)
    };
    let Some(&(reference, expected)) = views.iter().min_by_key(rank) else { return };
    let name = |owner: Option<NodeIx>| owner.map_or("no node".to_owned(), |owner| scene.name(owner));
    for &(place, owner) in views.iter().filter(|(_, owner)| *owner != expected) {
        let [one, other] = [expected, owner].map(|it| it.map_or("no node", |_| "N"));
        let text = format!(
            "Slot {slot} belongs to {} in the view of {} and to {} in the view of {}.",
            name(expected),
            scene.place_name(reference),
            name(owner),
            scene.place_name(place)
        );
        let case = format!("Slot # belongs to {one} in the view of N and to {other} in the view of N.");
        let mut places = scene.places_of([expected, owner].into_iter().flatten());
        places.extend(views.iter().filter(|it| it.0 == reference || it.1 == owner).map(|it| it.0));
        let still_differs = move |scene: Scene<'_>| {
            let both = scene.running(place).zip(scene.running(reference));
            both.is_some_and(|(one, other)| one.owner(slot) != other.owner(slot))
        };
        let violation = Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(slot);
        let dispute = Dispute::new(history, [place, reference]);
        findings.report(scene, violation.overdue(settling(scene.facts), still_differs).with(dispute));
    }
}

#[cfg(test)]
mod tests {

    use crate::testing::*;

    #[test]
    fn pk_16_a_stale_view_has_h_for_each_new_owner_and_itself() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        bench.world.views_of(|view, place| {
            if place != 2 {
                view.move_slots(0, 3, Epoch(9));
            }
        });
        bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
        assert_eq!(bench.broken_after(25 * SECOND, "L1"), 0);
        assert_eq!(bench.known_after(SECOND, "L1"), [None]);
    }

    #[test]
    fn nothing_is_judged_while_a_fault_is_open() {
        let mut bench = CheckBench::new(3, 1);
        bench.world_event(Event::FaultStarted { fault: 0 });
        bench.world.places[1].node.move_slots(0, 2, Epoch(3));
        assert_eq!(bench.broken_after(600 * SECOND, "L1"), 0);
        assert!(bench.unjudged("L1"));
        bench.world_event(Event::Healed);
        assert_eq!(bench.broken_after(60 * SECOND, "L1"), 1);
    }
}
