//! L2: if every slot has a running owner, every node with a majority reports `ok`.
//!
//! The time limit is that of L1 plus the delay after a start or rejoin. But a running owner may still be marked FAIL
//! for as long as L5 allows, which makes the state fail too (FD-14, ST-3), so the later of the two counts. The only
//! place of a violation is the node that reports `fail`.

use rcsim_observe::{EventKind, Fact, FindingKind, NodeView, Observable, Place};
use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet};

use crate::facts::Facts;
use crate::facts::failure_flags::wait_for_ping_ns;
use crate::facts::group::{ClusterGroup, groups_by_membership};
use crate::facts::quorum::is_connected_to_majority;
use crate::facts::slot_history::{Dispute, histories};
use crate::facts::slot_maps::owners;
use crate::invariant::once::{settling, state_ok_bound};
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L2",
    name: "state ok",
    kind: FindingKind::Liveness,
    sentence: "If every slot has a live owner, every node that reaches a majority reports \
        cluster_state:ok in time. The limit is that of L1 (or of L5, if longer) + the node timeout (at \
        least 2 s, at most 5 s) + a cron period. L5's second round applies too.",
    rules: &["ST-2", "ST-3", "ST-5", "ST-7"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Fact(Fact::ClusterState)],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "a node did not return to cluster_state:ok in time",
    evidence: Evidence::Last(&[&[EventKind::StateFail, EventKind::StateHeld], &[EventKind::SlotsMoved]]),
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
If every slot has a running owner, every node on the majority side reports `cluster_state:ok` within **the limit of L1,
plus the node timeout (at least 2 s, at most 5 s), plus one cron period**. The second term covers the longer of a
master's two delays, after a start ([ST-2](../rules/08-cluster-state.md#ST-2)) and after rejoining the majority
([ST-7](../rules/08-cluster-state.md#ST-7)). A running master may stay flagged FAIL until the limit of [L5](#L5), so the
sum begins with that limit if it is longer than L1's.";

#[derive(Clone, Default)]
pub(crate) struct StateOk;

impl SettledState for StateOk {
    fn bound_ns(&self, facts: &Facts) -> u64 {
        state_ok_bound(facts)
    }

    fn extension_ns(&self, scene: Scene<'_>) -> Option<u64> {
        wait_for_ping_ns(true, scene)
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for group in groups_by_membership(scene).iter().filter(|group| covers_all_slots(group, scene)) {
            for (place, node) in group.members.iter().filter(|(_, node)| !node.state_ok()) {
                if is_connected_to_majority(*place, scene) {
                    report(*place, *node, scene, findings);
                }
            }
        }
    }
}

/// Each slot without a running owner in the node's view is enough to keep it down, and needs its own explanation.
fn report(place: Place, node: &dyn NodeView, scene: Scene<'_>, findings: &mut dyn Findings) {
    let violation = |(reason, case): Clause| {
        let name = scene.place_name(place);
        let text =
            format!("{name} still reports cluster_state:fail although every slot has a live owner{reason}.");
        let case = format!("N still reports cluster_state:fail although every slot has a live owner{case}.");
        let is_down = move |scene: Scene<'_>| scene.running(place).is_some_and(|node| !node.state_ok());
        Violation::new(&DESCRIPTION, vec![place], text).in_case(case).overdue(settling(scene.facts), is_down)
    };
    let served = owners(node).into_iter().filter(|(owner, _)| scene.find_running(*owner).is_some());
    let unserved =
        served.fold(SlotSet::range(Slot::FIRST, Slot::LAST), |rest, (_, slots)| rest.without(&slots));
    if unserved.is_empty() {
        findings.report(scene, violation(Clause::default()));
    }
    for history in histories(unserved, scene) {
        let slot = history.slot;
        let reason = match node.owner(slot) {
            Some(owner) => (
                format!(" (slot {slot} belongs to {} in its view)", scene.name(owner)),
                " (slot # belongs to N in its view)",
            ),
            None => {
                (format!(" (slot {slot} has no owner in its view)"), " (slot # has no owner in its view)")
            }
        };
        let owning = scene.all_running().filter(|(_, view)| view.owner(slot) == Some(view.me()));
        let views: Vec<Place> = [place].into_iter().chain(owning.map(|(home, _)| home)).collect();
        findings.report(scene, violation(reason).of_slot(slot).with(Dispute::new(&history, views)));
    }
}

/// Whether the nodes of a group claim all slots together.
fn covers_all_slots(group: &ClusterGroup<'_>, scene: Scene<'_>) -> bool {
    let owning = scene.facts.claims.owning().filter(|(place, _)| group.contains(*place));
    owning.fold(SlotSet::empty(), |all, (_, claim)| all.union(&claim.slots)).len() == SLOT_COUNT
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    #[test]
    fn st_9_a_covered_cluster_is_ok_or_found() {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L2"));
        assert_eq!(bench.broken("L2"), 0);

        let mut bench = CheckBench::new(3, 1);
        bench.world.places[2].node.state_ok = false;
        assert_eq!(bench.known_after(60 * SECOND, "L2"), [None]);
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
}
