//! L1: all nodes get the same view of the slot owners.
//!
//! It compares nodes that run, reach each other and know each other. Two separate clusters in one world are two
//! groups. A node learns an owner from that owner, or from an UPDATE that answers its own claim (PK-16). So a node that
//! does not claim a slot need not know an owner that is silent.

use rcsim_observe::{EventKind, Fact, FindingKind, NodeView, Observable};
use rcsim_protocol::{NodeIx, Slot, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::{ClusterGroup, groups};
use crate::facts::unowned::UnassignReason;
use crate::findings::{Findings, Violation};
use crate::invariant::Scene;
use crate::known;
use crate::liveness::settled::SettledState;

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
        known::CLOCK_JUMP,
        known::GRANT_OUTRANKED,
        known::EPOCH_WITHOUT_CONSENT,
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

    fn judge(&self, scene: Scene<'_>, findings: &mut Findings) {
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
fn compare(group: &ClusterGroup<'_>, scene: Scene<'_>, findings: &mut Findings) -> bool {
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
    findings.report(scene, Violation { invariant: &DESCRIPTION, places: places.collect(), text, known_as });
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
        let known_as = explain(slot, [(one, mine, theirs), (other, theirs, mine)], scene);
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
    let Some((_, claim)) = scene.facts.claims.owner_of(slot) else {
        return owner.is_some_and(|owner| {
            is_unknown(owner) || has_deleted(owner) && view.owner(slot).is_some_and(is_silent)
        });
    };
    let shard_master = view.peer(view.me()).and_then(|myself| myself.master).unwrap_or(view.me());
    // An owner that was replaced is only the true one if its successor has lost the claim.
    let is_replaced = scene.facts.moves.heirs(claim.node).next().is_some();
    // The views stopped at different members of a shard that have died, or were reset, one by one.
    let is_extinct = owner.is_some_and(|owner| is_silent(owner) || has_deleted(owner))
        && view.owner(slot).is_none_or(is_silent)
        && scene.facts.moves.heirs(claim.node).all(is_silent);
    (owner == Some(claim.node) && !is_replaced || is_extinct)
        && is_silent(claim.node)
        && view.owner(slot) != Some(shard_master)
}

/// The known weakness behind a difference. Each view comes with the owner that it has and the one that the other view
/// has.
pub(crate) fn explain(
    slot: Slot,
    views: [(&dyn NodeView, Option<NodeIx>, Option<NodeIx>); 2],
    scene: Scene<'_>,
) -> Option<&'static str> {
    let Facts { moves, slots, tears, unowned, disturbances, .. } = scene.facts;
    let place_of = |view: &dyn NodeView| scene.world.place_of(view.me());
    let is_gone = |owner: NodeIx| scene.find_running(owner).is_none();
    if slots.robbed_of(slot).is_some() {
        return Some(known::STALE_MARK);
    }
    let is_unclaimed = scene.facts.claims.owner_of(slot).is_none();
    if let Some(cause) = scene.facts.atomic_moves.why_unclaimed(slot).filter(|_| is_unclaimed) {
        return Some(cause);
    }
    // The owner forgot the slot and no node tells it; or the file assigns it to a replica, whose claims are ignored.
    let tear = |view: &dyn NodeView, mine: Option<NodeIx>, theirs: Option<NodeIx>| match mine {
        None => tears.forgot(place_of(view)?, slot).filter(|_| theirs == Some(view.me())),
        Some(owner) => tears.wrong_owner(place_of(view)?, owner),
    };
    if let Some(cause) = views.iter().find_map(|(view, mine, theirs)| tear(*view, *mine, *theirs)) {
        return Some(cause);
    }
    // A winner forgot its promotion, so it no longer claims the slot. Only the views that heard it in time know of it.
    let disowns =
        |owner: NodeIx| scene.find_running(owner).is_some_and(|(_, it)| it.owner(slot) != Some(owner));
    let mut owners = views.iter().filter_map(|(_, mine, _)| mine.filter(|owner| disowns(*owner)));
    if let Some(cause) = owners.find_map(|owner| tears.forgot(scene.world.place_of(owner)?, slot)) {
        return Some(cause);
    }
    // The new owner lost the slot with its unsynced nodes.conf, and the others remember its claim.
    let forgetful = moves.given_to(slot).filter(|node| disowns(*node) && moves.is_unsynced(slot, *node));
    if forgetful.is_some() && views.iter().any(|(_, mine, _)| *mine == forgetful) {
        return Some(known::UNSYNCED_MARKS);
    }
    // The successor that would claim the slots is gone, and no other node announces it.
    let is_released = |view: &dyn NodeView, successor: NodeIx| {
        let why = place_of(view).and_then(|place| unowned.why(place, successor, moves));
        is_gone(successor) && why == Some(UnassignReason::Released)
    };
    if views.iter().any(|(view, mine, theirs)| {
        mine.is_none() && theirs.is_some_and(|successor| is_released(*view, successor))
    }) {
        return Some(known::RELEASED_SLOTS);
    }
    // The view was told to forget the owner, and ignores its packets until gossip adds it again (GS-14).
    let is_forgotten = |view: &dyn NodeView, owner: NodeIx| {
        let why = place_of(view).and_then(|place| unowned.why(place, owner, moves));
        let is_itself_forgotten = place_of(view).is_some_and(|place| unowned.has_forgotten(place, owner));
        view.peer(owner).is_none() && (is_itself_forgotten || why == Some(UnassignReason::Forgotten))
    };
    let claimant = scene.facts.claims.owner_of(slot).map(|(_, claim)| claim.node);
    let misses_owner = |view: &dyn NodeView, theirs: Option<NodeIx>| {
        theirs.into_iter().chain(claimant).any(|owner| is_forgotten(view, owner))
    };
    if views.iter().any(|(view, _, theirs)| misses_owner(*view, *theirs)) {
        return Some(known::FORGOTTEN);
    }
    // Each operator told the other's target that its own target owns the slot (CL-28).
    if moves.was_contested(slot, disturbances.agreed_ns()) {
        return Some(known::TWO_MOVES);
    }
    // A node that imports a slot ignores all claims to it, whatever happened to the other end (SO-2.3).
    let ignores_claims = |view: &dyn NodeView| {
        known::is_in(known::LOST_MARKS, view.version()) && view.importing().iter().any(|(it, _)| *it == slot)
    };
    if views.iter().any(|(view, ..)| ignores_claims(*view)) {
        return Some(known::LOST_MARKS);
    }
    // The slot was assigned to a node whose successor did not know it yet. The nodes that did know keep the dead
    // owner.
    let given = moves.given_to_a_replaced(slot).filter(|node| is_gone(*node) && slots.is_unshared(slot));
    if given.is_some() && views.iter().any(|(_, mine, _)| *mine == given) {
        return Some(known::HANDED_TO_THE_DEAD);
    }
    // Later versions pass the slots of a demoted node on to its successor, which has never heard of this one (DV-8).
    let is_heir = |owner: NodeIx| {
        moves.given_to_a_replaced(slot).is_some_and(|given| moves.successors(given).any(|it| it == owner))
    };
    if slots.is_unshared(slot)
        && views.iter().any(|(_, mine, _)| mine.is_some_and(|owner| is_heir(owner) && disowns(owner)))
    {
        return Some(known::HANDED_TO_THE_DEAD);
    }
    if slots.was_deleted(slot) && views.iter().any(|(_, mine, _)| mine.is_none()) {
        return Some(known::DELETION_UNDONE);
    }
    let by_hand = views.into_iter().any(|(view, mine, theirs)| {
        // The view keeps an owner that has not given the slot up, because the epoch of the assigned owner is not greater.
        let (Some(kept), Some(assigned)) = (mine, theirs) else { return false };
        let epoch = |node| view.peer(node).map(|seen| seen.config_epoch);
        let claims = |node| {
            let claim = scene.world.place_of(node).and_then(|place| scene.facts.claims.of(place));
            claim.is_some_and(|claim| claim.node == node && claim.slots.contains(slot))
        };
        // Or the assigned owner is gone, and an UPDATE about it has no newer epoch than the view knows (PK-24).
        let last_claim = scene.world.place_of(assigned).and_then(|place| scene.facts.claims.of(place));
        let ignores_updates =
            is_gone(assigned) && last_claim.is_some_and(|it| Some(it.epoch) <= epoch(assigned));
        slots.was_assigned(assigned, slot)
            && (claims(kept) || is_gone(kept))
            && (epoch(kept) >= epoch(assigned) || ignores_updates)
    });
    let named = scene.facts.unaccepted.named_owners(slot);
    let is_unaccepted = scene.facts.unaccepted.was_given_away(slot)
        || views.iter().any(|(_, mine, _)| mine.is_some_and(|owner| named.contains(&owner)));
    if by_hand || is_unaccepted || moves.is_outranked(slot) || slots.has_fallen_back(slot) {
        return Some(known::ASSIGNED_BY_HAND);
    }
    if views.iter().any(|(view, mine, theirs)| mine.zip(*theirs).is_some_and(|it| is_tied(*view, it, scene)))
    {
        return Some(known::EPOCH_WITHOUT_CONSENT);
    }
    // Only a heartbeat of the former owner corrects the view, and clocks that were set back suspend heartbeats (CK-1).
    let misses_heartbeats = |view: &dyn NodeView, former: NodeIx| {
        let places: Vec<_> = place_of(view).into_iter().chain(scene.world.place_of(former)).collect();
        disowns(former) && disturbances.jumped(&places, scene.now_ns, 0)
    };
    let is_stale =
        views.iter().any(|(view, mine, _)| mine.is_some_and(|former| misses_heartbeats(*view, former)));
    is_stale.then_some(known::CLOCK_JUMP)
}

/// Whether a view keeps a dead owner, because its rival has the same epoch and the two can no longer resolve that (EP-6).
fn is_tied(view: &dyn NodeView, (kept, rival): (NodeIx, NodeIx), scene: Scene<'_>) -> bool {
    let epoch_of = |node| view.peer(node).map(|seen| seen.config_epoch);
    let shared = epoch_of(kept).filter(|epoch| Some(*epoch) == epoch_of(rival));
    scene.find_running(kept).is_none()
        && shared.is_some_and(|epoch| scene.facts.slots.have_raced_for(epoch, kept, rival))
}

/// The slots of each owner in a view.
pub(crate) fn owners(view: &dyn NodeView) -> Vec<(NodeIx, SlotSet)> {
    let with_slots = |node| Some((node, view.peer(node)?.slots)).filter(|(_, slots)| !slots.is_empty());
    let mut owners: Vec<(NodeIx, SlotSet)> = view.table().into_iter().filter_map(with_slots).collect();
    owners.sort_unstable_by_key(|(node, _)| *node);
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
