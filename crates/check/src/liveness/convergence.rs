//! L1: all nodes get the same view of the slot owners.
//!
//! It compares nodes that run, reach each other and know each other. Two separate clusters in one world are two
//! groups. A node learns an owner from that owner, or from an UPDATE that answers its own claim (PK-16). So a node that
//! does not claim a slot need not know an owner that is silent.

mod causes;

use rcsim_observe::{EventKind, Fact, FindingKind, NodeView, Observable};
use rcsim_protocol::{NodeIx, SharedSort, Slot, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::group::{ClusterGroup, groups, have_contact};
use crate::facts::own_role::master_of;
use crate::known;
use crate::liveness::settled::SettledState;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};
pub(crate) use causes::explain;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L1",
    name: "slot map convergence",
    kind: FindingKind::Liveness,
    sentence: "All nodes agree on the slot map within one heartbeat round, plus one more for each new \
        owner that an outdated node has to learn of.",
    rules: &["PK-16", "PK-24", "SO-2"],
    weaknesses: &[
        known::STALE_MARK,
        known::LOST_MARKS,
        known::TWO_MOVES,
        known::HANDED_TO_THE_DEAD,
        known::RELEASED_SLOTS,
        known::FORGOTTEN,
        known::ASSIGNED_BY_HAND,
        known::DELETION_UNDONE,
        known::UNSYNCED_MARKS,
        known::TORN_FILE,
        known::LYING_DISK,
        known::UNSYNCED_PROMOTION,
        known::CLOCK_JUMP,
        known::GRANT_OUTRANKED,
        known::FALSE_UPDATE,
        known::EPOCH_WITHOUT_CONSENT,
        known::STALE_VOTES,
        known::EMPTY_FILE,
    ],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[EventKind::SlotsMoved],
};

/// Checks that the views become equal.
#[derive(Clone, Default)]
pub(crate) struct Convergence;

impl SettledState for Convergence {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let mut all_equal = true;
        for group in groups(scene) {
            all_equal &= compare(&group, scene, findings);
        }
        if all_equal {
            scene.facts.disturbances.views_agree(scene.now_ns);
        }
    }
}

/// Compares the views of a group, and returns whether all are equal.
fn compare(group: &ClusterGroup<'_>, scene: Scene<'_>, findings: &mut dyn Findings) -> bool {
    let (first_place, first) = group.members[0];
    let expected = owners(first);
    let mut others = group.members.iter().filter(|(_, other)| owners(*other) != expected).peekable();
    if others.peek().is_none() {
        return true;
    }
    // The sets can only differ in a slot, unless a view contradicts itself, which S7 reports.
    let difference =
        others.find_map(|(place, other)| Some((place, other, first_difference(first, *other, scene)?)));
    let Some((place, other, (slot, known_as))) = difference else { return false };
    let (mine, theirs) = (first.owner(slot), other.owner(slot));
    let name = |owner: Option<NodeIx>| owner.map_or("no node".to_owned(), |owner| scene.name(owner));
    let text = format!(
        "Slot {slot} belongs to {} in the view of {first_place} and to {} in the view of {place}.",
        name(mine),
        name(theirs),
        first_place = scene.place_name(first_place),
        place = scene.place_name(*place)
    );
    let places =
        scene.places_of([mine, theirs].into_iter().flatten()).into_iter().chain([first_place, *place]);
    findings.report(scene, Violation::new(&DESCRIPTION, places.collect(), text).known_as(known_as));
    false
}

/// The first slot in which two views differ although they could agree, with the weakness that explains it.
fn first_difference(
    one: &dyn NodeView,
    other: &dyn NodeView,
    scene: Scene<'_>,
) -> Option<(Slot, Option<&'static str>)> {
    let mut excused = None;
    Slot::all().find_map(|slot| {
        let (mine, theirs) = (one.owner(slot), other.owner(slot));
        if mine == theirs || excused == Some((mine, theirs)) {
            return None;
        }
        let known_as = explain(slot, [one, other], scene);
        if known_as.is_none()
            && (cannot_learn(one, theirs, slot, scene) || cannot_learn(other, mine, slot, scene))
        {
            excused = Some((mine, theirs));
            return None;
        }
        Some((slot, known_as))
    })
}

/// Whether no packet can tell this view that `owner` has a slot: the true owner is silent, and the view's shard does not
/// claim the slot.
fn cannot_learn(view: &dyn NodeView, owner: Option<NodeIx>, slot: Slot, scene: Scene<'_>) -> bool {
    // A newcomer never learns the slots of an ID that is gone: gossip names no slots, and no node without address (GS-2).
    let is_unknown = |owner: NodeIx| {
        view.peer(owner).is_none_or(|seen| seen.slots.is_empty() && view.owner(slot).is_none())
            && scene.find_running(owner).is_none()
    };
    let is_silent = |node: NodeIx| scene.find_running(node).is_none();
    let has_deleted = |node: NodeIx| {
        scene.facts.slots.was_deleted(slot)
            && scene.find_running(node).is_some_and(|(_, it)| it.owner(slot).is_none())
    };
    // The views stopped at different owners, which have died or were reset one by one.
    let has_left = |node: NodeIx| is_silent(node) || has_deleted(node);
    let have_both_left = owner.is_some_and(has_left) && view.owner(slot).is_none_or(has_left);
    let Some((_, claim)) = scene.facts.claims.owner_of(slot) else {
        return have_both_left || owner.is_some_and(is_unknown);
    };
    let shard_master = master_of(view).unwrap_or(view.me());
    // An owner that was replaced is only the true one if its successor has lost the claim.
    let is_replaced = scene.facts.moves.heirs(claim.node).next().is_some();
    let follows_the_silent = |heir: NodeIx| {
        let master = scene.find_running(heir).and_then(|(_, it)| it.peer(heir)?.master);
        master.is_some_and(|master| master != claim.node && is_silent(master))
    };
    let is_extinct = have_both_left
        && scene.facts.moves.heirs(claim.node).all(|heir| is_silent(heir) || follows_the_silent(heir));
    (owner == Some(claim.node) && !is_replaced || is_extinct)
        && (is_silent(claim.node) || is_out_of_reach(view, claim.node, scene))
        && view.owner(slot) != Some(shard_master)
}

/// Whether a view has an outdated address for a running node, and that node does not connect to it either (HS-9).
fn is_out_of_reach(view: &dyn NodeView, node: NodeIx, scene: Scene<'_>) -> bool {
    let places = scene.world.place_of(view.me()).zip(scene.find_running(node));
    view.peer(node).is_some()
        && places.is_some_and(|(one, (other, _))| one != other && !have_contact(one, other, scene))
}

/// The slots of each owner in a view.
pub(crate) fn owners(view: &dyn NodeView) -> Vec<(NodeIx, SlotSet)> {
    let with_slots = |node| Some((node, view.peer(node)?.slots)).filter(|(_, slots)| !slots.is_empty());
    let mut owners: Vec<(NodeIx, SlotSet)> = view.table().into_iter().filter_map(with_slots).collect();
    owners.shared_sort_by_key(|(node, _)| *node);
    owners
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Event;
    use rcsim_observe::reason::{BindCause, PromotionCause};
    use rcsim_protocol::Epoch;

    use super::*;
    use crate::testing::{CheckBench, SECOND, moved, moved_slots, node, promoted};

    #[test]
    fn equal_views_converge() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("L1"), 0);
        assert!(!bench.unjudged("L1"));
    }

    #[test]
    fn pk_16_a_stale_view_has_h_for_each_new_owner_and_itself() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        bench.world.take_over(3, 0, Epoch(9));
        bench.world.views_of(|view, place| {
            if place != 2 {
                view.move_slots(0, 3, Epoch(9));
            }
        });
        bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
        bench.advance(25 * SECOND);
        assert_eq!(bench.broken("L1"), 0);
        assert!(bench.unjudged("L1"));
        bench.advance(SECOND);
        assert_eq!(bench.known("L1"), [None]);
    }

    #[test]
    fn so_3_a_stolen_slot_is_known() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(1, moved(0, 2, 1, true));
        bench.world.places[1].node.move_slots(0, 2, Epoch(3));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L1"), [Some(known::STALE_MARK)]);
    }

    #[test]
    fn so_3_the_former_owner_may_see_the_slot_without_an_owner() {
        for (was_robbed, expected) in [(true, Some(known::STALE_MARK)), (false, None)] {
            let mut bench = CheckBench::new(3, 1);
            if was_robbed {
                bench.event(1, moved(0, 2, 1, true));
            }
            bench.world.places[0].node.release_slots();
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("L1"), [expected]);
        }
    }

    #[test]
    fn pk_15_released_slots_stay_so_if_the_successor_is_gone() {
        for (gone, expected) in [(true, Some(known::RELEASED_SLOTS)), (false, None)] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.everywhere(|view| view.move_slots(0, 3, Epoch(9)));
            bench.event(3, promoted(PromotionCause::Election, 0, 9));
            if gone {
                bench.crash(3);
            }
            let view = &mut bench.world.places[1].node;
            view.owners.iter_mut().filter(|owner| **owner == Some(node(3))).for_each(|owner| *owner = None);
            view.peers.get_mut(&node(3)).expect("it is known").slots = SlotSet::empty();
            bench.event(
                1,
                Event::SlotsMoved {
                    from: Some(node(0)),
                    to: None,
                    slots: moved_slots(0..5461),
                    count: 5461,
                    first: 0,
                    from_epoch: Epoch(1),
                    to_epoch: Epoch(1),
                    abandoned: false,
                    cause: BindCause::OwnerDemoted,
                },
            );
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("L1"), [expected]);
        }
    }

    #[test]
    fn nc_9_slots_that_a_torn_file_leaves_with_a_replica_are_known() {
        for (ended, expected) in [(Event::PoweredOff, Some(known::TORN_FILE)), (Event::Crashed, None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(1, ended);
            let view = &mut bench.world.places[1].node;
            let slots = std::mem::take(&mut view.peers.get_mut(&node(0)).expect("a master").slots);
            slots.iter().for_each(|slot| view.owners[slot.index()] = Some(node(3)));
            view.peers.get_mut(&node(3)).expect("its replica").slots = slots;
            bench.restart(1);
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("L1"), [expected]);
        }
    }

    #[test]
    fn nc_9_own_slots_that_a_torn_file_forgot_are_known() {
        for (ended, expected) in [(Event::PoweredOff, Some(known::TORN_FILE)), (Event::Crashed, None)] {
            let mut bench = CheckBench::new(3, 1);
            bench.event(1, ended);
            bench.world.places[1].node.release_slots();
            bench.restart(1);
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("L1"), [expected]);
        }
    }

    #[test]
    fn so_2_an_importing_node_does_not_learn_the_new_owner() {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[1].node.importing.insert(Slot::new(0).expect("a slot"), NodeIx(0));
        bench.world.views_of(|view, place| {
            if place != 1 {
                view.move_slots(0, 3, Epoch(9));
            }
        });
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L1"), [Some(known::LOST_MARKS)]);
    }

    #[test]
    fn nothing_is_judged_while_a_fault_is_open() {
        let mut bench = CheckBench::new(3, 1);
        bench.world_event(Event::FaultStarted { fault: 0 });
        bench.world.places[1].node.move_slots(0, 2, Epoch(3));
        bench.advance(600 * SECOND);
        assert_eq!(bench.broken("L1"), 0);
        assert!(bench.unjudged("L1"));
        bench.world_event(Event::Healed);
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("L1"), 1);
    }

    #[test]
    fn w_x_16_two_operators_leave_two_views() {
        let differ = |bench: &mut CheckBench| {
            bench.world.places[0].node.move_slots(2, 1, Epoch(2));
            bench.advance(60 * SECOND);
            bench.known("L1")
        };
        assert_eq!(differ(&mut CheckBench::new(3, 0)), [None]);
        let mut bench = CheckBench::new(3, 0);
        Slot::all().skip(10923).for_each(|slot| bench.contest(slot));
        assert_eq!(differ(&mut bench), [Some(known::TWO_MOVES)]);
    }
}
