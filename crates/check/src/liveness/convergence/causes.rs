//! Finds the known weakness by which two views name different owners for a slot.

use rcsim_observe::{NodeView, Place};
use rcsim_protocol::{Epoch, NodeIx, Slot};

use crate::facts::Facts;
use crate::facts::claims::Claim;
use crate::facts::unowned::UnassignReason;
use crate::known;
use crate::liveness::orphan_slots::why_unclaimed;
use crate::scene::Scene;

/// The known weakness behind the different owners of a slot in two views. More specific causes come first.
pub(crate) fn explain(
    slot: Slot,
    [one, other]: [&dyn NodeView; 2],
    scene: Scene<'_>,
) -> Option<&'static str> {
    let Facts { moves, slots, claims, atomic_moves, false_updates, disturbances, .. } = scene.facts;
    let sides = [(one, other), (other, one)].map(|(view, rival)| Side::new(slot, view, rival, scene));
    let when = |shows: fn(&Side<'_>) -> bool, weakness| sides.iter().any(shows).then_some(weakness);
    (slots.robbed_of(slot).map(|_| known::STALE_MARK))
        .or_else(|| false_updates.took(slot).then_some(known::FALSE_UPDATE))
        .or_else(|| atomic_moves.why_unclaimed(slot).filter(|_| claims.owner_of(slot).is_none()))
        .or_else(|| sides.iter().find_map(Side::own_file_damage))
        .or_else(|| sides.iter().find_map(Side::owners_file_damage))
        .or_else(|| when(|it| it.keeps_an_unsynced_assignment(), known::UNSYNCED_MARKS))
        .or_else(|| when(|it| it.has_released_the_slot(), known::RELEASED_SLOTS))
        .or_else(|| when(|it| it.has_forgotten_the_owner(), known::FORGOTTEN))
        // Each operator told the other's target that its own target owns the slot (CL-28).
        .or_else(|| moves.was_contested(slot, disturbances.agreed_ns()).then_some(known::TWO_MOVES))
        .or_else(|| when(|it| it.ignores_claims(), known::LOST_MARKS))
        .or_else(|| when(|it| it.keeps_an_unshared_assignment(), known::HANDED_TO_THE_DEAD))
        .or_else(|| when(|it| it.has_deleted_the_slot(), known::DELETION_UNDONE))
        .or_else(|| {
            when(|it| it.rejects_an_assignment() || it.follows_a_failed_assignment(), known::ASSIGNED_BY_HAND)
        })
        .or_else(|| when(|it| it.misses_an_unannounced_assignment(), known::ASSIGNED_BY_HAND))
        .or_else(|| when(|it| it.rejects_an_outdated_win(), known::STALE_VOTES))
        .or_else(|| when(|it| it.is_tied(), known::EPOCH_WITHOUT_CONSENT))
        .or_else(|| when(|it| it.misses_heartbeats(), known::CLOCK_JUMP))
        // Only a claim makes the views agree again.
        .or_else(|| claims.owner_of(slot).is_none().then(|| why_unclaimed(slot, false, scene)).flatten())
}

/// One of two views that disagree about a slot.
struct Side<'a> {
    slot: Slot,
    view: &'a dyn NodeView,
    place: Option<Place>,
    /// The slot's owner in this view.
    mine: Option<NodeIx>,
    /// The slot's owner in the other view.
    theirs: Option<NodeIx>,
    scene: Scene<'a>,
}

impl<'a> Side<'a> {
    fn new(slot: Slot, view: &'a dyn NodeView, rival: &dyn NodeView, scene: Scene<'a>) -> Side<'a> {
        let place = scene.world.place_of(view.me());
        Side { slot, view, place, mine: view.owner(slot), theirs: rival.owner(slot), scene }
    }

    /// The node's nodes.conf lost the slot's owner, which is the node itself or is gone, so no packet names it again; or
    /// the file assigns the slot to a replica, whose claims are ignored, or to a wrong master whose epoch is not lower.
    fn own_file_damage(&self) -> Option<&'static str> {
        let (tears, place) = (&self.scene.facts.tears, self.place?);
        match self.mine {
            None if self.theirs == Some(self.view.me()) => tears.forgot(place, self.slot),
            None => {
                tears.lost_owner(place, self.slot).filter(|_| self.theirs.is_some_and(|it| self.is_gone(it)))
            }
            Some(owner) => tears.wrong_owner(place, owner).or_else(|| {
                tears.misassigned(place, self.slot, owner).filter(|_| self.shuts_out_the_claimant(owner))
            }),
        }
    }

    /// Whether the view keeps an owner that does not claim the slot, with an epoch that the real claim cannot beat.
    fn shuts_out_the_claimant(&self, kept: NodeIx) -> bool {
        let claimant = self.scene.facts.claims.owner_of(self.slot).map(|(_, claim)| claim);
        self.last_claim(kept).is_some_and(|it| !it.slots.contains(self.slot))
            && claimant.is_some_and(|claim| self.epoch_of(kept) >= Some(claim.epoch))
    }

    /// A winner forgot its promotion, so it no longer claims the slot. Only the views that heard it in time know of it.
    fn owners_file_damage(&self) -> Option<&'static str> {
        let owner = self.mine.filter(|owner| self.disowns(*owner))?;
        self.scene.facts.tears.forgot(self.scene.world.place_of(owner)?, self.slot)
    }

    /// The new owner lost the slot with its unsynced nodes.conf, and this view remembers its claim.
    fn keeps_an_unsynced_assignment(&self) -> bool {
        let moves = &self.scene.facts.moves;
        self.mine.is_some_and(|owner| {
            moves.given_to(self.slot) == Some(owner)
                && self.disowns(owner)
                && moves.is_unsynced(self.slot, owner)
        })
    }

    /// The successor that would claim the slot is gone, and no other node announces it.
    fn has_released_the_slot(&self) -> bool {
        let is_released = |successor| {
            self.is_gone(successor) && self.why_unowned(successor) == Some(UnassignReason::Released)
        };
        self.mine.is_none() && self.theirs.is_some_and(is_released)
    }

    /// The view was told to forget the owner, and ignores its packets until gossip adds it again (GS-14).
    fn has_forgotten_the_owner(&self) -> bool {
        let Facts { claims, unowned, .. } = self.scene.facts;
        let claimant = claims.owner_of(self.slot).map(|(_, claim)| claim.node);
        self.theirs.into_iter().chain(claimant).filter(|owner| self.view.peer(*owner).is_none()).any(
            |owner| {
                self.place.is_some_and(|place| unowned.has_forgotten(place, owner))
                    || self.why_unowned(owner) == Some(UnassignReason::Forgotten)
            },
        )
    }

    /// A node that imports a slot ignores all claims to it, whatever happened to the other end (SO-2.3).
    fn ignores_claims(&self) -> bool {
        known::is_in(known::LOST_MARKS, self.view.version())
            && self.view.importing().iter().any(|(slot, _)| *slot == self.slot)
    }

    /// The slot was assigned to a node whose successor did not know it yet. This view keeps the dead owner or, in later
    /// versions, has passed the slot on to the successor (DV-8).
    fn keeps_an_unshared_assignment(&self) -> bool {
        let Facts { moves, slots, .. } = self.scene.facts;
        let Some((given, owner)) = moves.given_to_a_replaced(self.slot).zip(self.mine) else { return false };
        let is_heir = moves.successors(given).any(|successor| successor == owner);
        let has_it =
            |heir| self.last_claim(heir).is_some_and(|it| it.node == heir && it.slots.contains(self.slot));
        let is_left_over = owner == given && self.is_gone(given) && !moves.successors(given).any(has_it);
        slots.is_unshared(self.slot) && (is_left_over || is_heir && self.disowns(owner))
    }

    fn has_deleted_the_slot(&self) -> bool {
        self.mine.is_none() && self.scene.facts.slots.was_deleted(self.slot)
    }

    /// The view keeps an owner that has not given the slot up, because the epoch of the assigned owner is not greater. Or
    /// the assigned owner is gone, and an UPDATE about it has no newer epoch than the view knows (PK-24).
    fn rejects_an_assignment(&self) -> bool {
        let Some((kept, assigned)) = self.mine.zip(self.theirs) else { return false };
        let is_claimed =
            self.last_claim(kept).is_some_and(|it| it.node == kept && it.slots.contains(self.slot));
        let ignores_updates = self.is_gone(assigned)
            && self.last_claim(assigned).is_some_and(|it| Some(it.epoch) <= self.epoch_of(assigned));
        self.scene.facts.slots.was_assigned(assigned, self.slot)
            && (is_claimed || self.is_gone(kept))
            && (self.epoch_of(kept) >= self.epoch_of(assigned) || ignores_updates)
    }

    /// The assigned owner died before this view heard its claim. The former owner no longer claims the slot, so nobody has
    /// a reason to send an UPDATE.
    fn misses_an_unannounced_assignment(&self) -> bool {
        let Some((kept, assigned)) = self.mine.zip(self.theirs) else { return false };
        self.scene.facts.moves.given_to(self.slot) == Some(assigned)
            && self.is_gone(assigned)
            && self.disowns(kept)
    }

    /// A command gave the slot to a node that was not told, or that has lost it to the former owner's epoch.
    fn follows_a_failed_assignment(&self) -> bool {
        let Facts { moves, slots, unaccepted, .. } = self.scene.facts;
        unaccepted.was_given_away(self.slot)
            || self.mine.is_some_and(|owner| unaccepted.named_owners(self.slot).contains(&owner))
            || moves.is_outranked(self.slot)
            || slots.has_fallen_back(self.slot)
    }

    /// The view keeps a dead owner, because its successor won with old votes, and so took an epoch that is not higher (EL-21).
    fn rejects_an_outdated_win(&self) -> bool {
        let Some((kept, winner)) = self.mine.zip(self.theirs) else { return false };
        let Some((place, claim)) = self.scene.world.place_of(winner).zip(self.last_claim(winner)) else {
            return false;
        };
        self.is_gone(kept)
            && self.epoch_of(kept) >= Some(claim.epoch)
            && self.scene.facts.counted_votes.is_outdated_win(place, claim.epoch)
    }

    /// The view keeps a dead owner, because its rival has the same epoch and the two can no longer resolve that (EP-6).
    fn is_tied(&self) -> bool {
        let Some((kept, rival)) = self.mine.zip(self.theirs) else { return false };
        let shared = self.epoch_of(kept).filter(|epoch| Some(*epoch) == self.epoch_of(rival));
        self.is_gone(kept)
            && shared.is_some_and(|epoch| self.scene.facts.slots.have_raced_for(epoch, kept, rival))
    }

    /// Only a heartbeat of the former owner corrects the view, and clocks that were set back suspend heartbeats (CK-1).
    fn misses_heartbeats(&self) -> bool {
        let Some(former) = self.mine.filter(|former| self.disowns(*former)) else { return false };
        let places: Vec<Place> = self.place.into_iter().chain(self.scene.world.place_of(former)).collect();
        self.scene.facts.disturbances.jumped(&places, self.scene.now_ns, 0)
    }

    fn is_gone(&self, node: NodeIx) -> bool {
        self.scene.find_running(node).is_none()
    }

    /// Whether a node runs and does not claim the slot.
    fn disowns(&self, node: NodeIx) -> bool {
        self.scene.find_running(node).is_some_and(|(_, it)| it.owner(self.slot) != Some(node))
    }

    /// The config epoch of a node in this view.
    fn epoch_of(&self, node: NodeIx) -> Option<Epoch> {
        self.view.peer(node).map(|seen| seen.config_epoch)
    }

    /// The last claim that was made at the place of a node.
    fn last_claim(&self, node: NodeIx) -> Option<&Claim> {
        self.scene.facts.claims.of(self.scene.world.place_of(node)?)
    }

    fn why_unowned(&self, owner: NodeIx) -> Option<UnassignReason> {
        self.scene.facts.unowned.why(self.place?, self.slot, owner, &self.scene.facts.moves)
    }
}
