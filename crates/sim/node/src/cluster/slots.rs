//! Slot ownership: applies the slot claims in heartbeats and UPDATE messages.
//!
//! Rules: CS-5 … CS-7, CS-17, CS-18, PK-16, PK-24, SO-1 … SO-17. The slot table and each node's slot set agree, because
//! only `set_slot_owner` changes them. A slot that its owner no longer claims stays assigned, but any claim can
//! take it (SO-3).

mod table;

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, ExitCause, Ignored, PromotionCause, ReconfigureCause};
use rcsim_observe::{Event, MovedSlots};
use rcsim_protocol::bus::{Header, Update};
use rcsim_protocol::{Change, Epoch, NodeFlags, NodeIx, Rule, Slot, SlotSet};

use crate::cluster::{Cluster, ClusterHost, DataView};
use crate::context::Context;
use table::OwnedRun;
pub(crate) use table::SlotTable;

/// Slots that change owner, grouped by their previous owner and by whether that owner had stopped claiming them.
type Moves = LiteMap<(Option<NodeIx>, bool), SlotSet>;

/// A node's claim to slots at a config epoch, and how it arrived.
#[derive(Clone, Copy)]
pub(super) struct Claim<'a> {
    pub(super) claimant: NodeIx,
    pub(super) epoch: Epoch,
    pub(super) claimed: &'a SlotSet,
    cause: BindCause,
}

impl Cluster {
    /// Applies a master's slot claims from a heartbeat, and answers stale claims with an UPDATE (PK-16). Later versions
    /// also process unchanged claims if the sender `was_replica` until now (DV-22).
    pub(super) fn learn_slots(
        &mut self,
        sender: NodeIx,
        header: &Header,
        was_replica: bool,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        if !self.view.knows(sender) {
            return;
        }
        let claims_as_master = self.is_master(sender) || !self.keeps(Rule::OnlyMastersClaim);
        let Some(subject) = (if claims_as_master { Some(sender) } else { self.view.peer(sender).master })
        else {
            return;
        };
        let is_new_master = was_replica && claims_as_master && self.has(Change::ShardsStayTogether);
        if self.compare_and_share_slots(subject, &header.slots, subject == sender) && !is_new_master {
            return;
        }
        if claims_as_master {
            let claim = Claim {
                claimant: sender,
                epoch: header.config_epoch,
                claimed: &header.slots,
                cause: BindCause::Claim,
            };
            self.update_slots(claim, host, cx);
        }
        let is_heard = header.master.is_none() || !self.has(Change::OnlyMastersAreCorrected);
        if is_heard && self.keeps(Rule::StaleClaimsAreCorrected) {
            self.correct_stale_claim(sender, header, host.data(), cx);
        }
    }

    /// Handles an UPDATE message, which names a node's slots and its newer config epoch (PK-24).
    pub(super) fn process_update(
        &mut self,

        update: &Update,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> Result<(), Ignored> {
        let owner = update.node;
        if !self.view.knows(owner) {
            return Err(Ignored::UnknownSubject);
        }
        let is_newer = update.config_epoch > self.view.peer(owner).config_epoch;
        if self.keeps(Rule::UpdatesAreNewer) && !is_newer {
            return Err(Ignored::OldUpdate);
        }
        // Only a known replica is promoted; a node without a role flag keeps its flags.
        if self.view.flags(owner).any(NodeFlags::SLAVE) {
            self.set_node_as_master(owner);
            if owner == self.me() {
                let cause = PromotionCause::Update;
                let epoch = update.config_epoch;
                cx.emit(Event::Promoted { cause, old_master: None, epoch, slots: 0 });
            }
        }
        self.stop_replication_if_master(host, cx);
        self.view.peer_mut(owner).config_epoch = update.config_epoch;
        self.deferred.save_durably();
        if owner == self.me() {
            return Err(Ignored::UpdateAboutMyself);
        }
        let claim = Claim {
            claimant: owner,
            epoch: update.config_epoch,
            claimed: &update.slots,
            cause: BindCause::Update,
        };
        self.update_slots(claim, host, cx);
        Ok(())
    }

    /// Applies a node's claim to slots at a config epoch (SO-2 … SO-14). Claims under my own ID are ignored. Like
    /// Redis, a replica without a known master crashes if an unassigned slot is claimed (SO-9, DV-149).
    fn update_slots(&mut self, claim: Claim<'_>, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        let Claim { claimant, epoch, claimed, .. } = claim;
        if claimant == self.me() {
            return;
        }
        let mine = self.shard_master();
        let is_of_my_shard = self.shards.are_in_same_shard(claimant, self.me());
        if self.keeps(Rule::DroppedSlotsAreFree) {
            self.update_abandoned_slots(claimant, claimed);
        }
        let granted = host.slots_granted_to(claimant);
        // In Valkey the target of a migration wins the granted slots at any epoch (DV-58), but not in Redis (DV-60).
        let promised = if self.has(Change::SlotsMoveWhole) { granted.clone() } else { SlotSet::empty() };
        let won = self.slots_won_by_claim(claim, &promised);
        let released = self.update_open_slots_for_claim(claim, &won, cx);
        let runs = self.slots.runs(&won);
        let of = |owner: Option<NodeIx>| runs.iter().filter(move |run| run.owner == owner);
        if mine.is_none() && of(None).next().is_some() && !self.has(Change::MasterlessReplicaFollows) {
            return host.exit(ExitCause::ReplicaWithoutMaster, cx);
        }
        // Lost slots in which I still hold keys (SO-2.4).
        let data = host.data();
        let with_keys = |run: &OwnedRun| data.slots_with_keys(run.first, run.last);
        let dirty: Vec<Slot> = of(Some(self.me())).flat_map(with_keys).collect();
        let from_mine: u16 = of(mine).map(|run| run.len()).sum();
        if !won.is_empty() {
            self.assign_claimed_slots(&won, claim, cx);
        }
        if !released.is_empty() {
            self.assign_slots(&released, Some(self.me()), BindCause::Released, cx);
            self.bump_config_epoch(cx);
            self.defer_durable_save_and_state_update();
        }
        let lost_last = from_mine > 0 && mine.is_none_or(|mine| self.slot_count(mine) == 0);
        let stays_together = self.has(Change::ShardsStayTogether);
        let is_successor = if stays_together { is_of_my_shard } else { claimed.len() == from_mine };
        let follows = self.settings.cluster_allow_replica_migration || is_successor;
        let unites = stays_together
            && from_mine == 0
            && is_of_my_shard
            && claimed.is_empty()
            && self.is_my_shard_empty_and_older(claimant, epoch);
        if (lost_last || unites) && follows && self.keeps(Rule::EmptiedMasterFollows) {
            self.become_replica_of(claimant, ReconfigureCause::SlotsTaken, host, cx);
            self.defer_durable_save_and_state_update();
        } else if let Some(grandmaster) = self.master_of_my_master()
            && !self.has(Change::SubReplicaMovesAtOnce)
        {
            self.become_replica_of(grandmaster, ReconfigureCause::SubReplica, host, cx);
            self.defer_durable_save_and_state_update();
        } else if self.keeps(Rule::LostSlotsAreEmptied) {
            // End finished migrations first, so that the deletion of the keys is not forwarded to their target.
            host.review_slot_migrations(self, cx);
            // Redis deletes the keys of an atomic migration only after the pause, and so survives that (DV-60).
            if dirty.iter().any(|slot| !granted.contains(*slot))
                && self.has(Change::PausedDeletionCrashes)
                && host.would_propagate_while_paused()
            {
                return host.exit(ExitCause::DeletionWhilePaused, cx);
            }
            host.delete_slots(&dirty, cx);
        }
    }

    /// Assigns slots to a node, or unassigns them, without emitting events. A node that gets its first slot may become
    /// a target for replica migration (SO-15, RM-3).
    pub(super) fn set_slot_owner(&mut self, slots: &SlotSet, to: Option<NodeIx>) {
        if slots.is_empty() {
            return;
        }
        self.slot_usage.retain(|slot, _| !slots.contains(*slot));
        let first_slots = to.is_some_and(|to| self.slot_count(to) == 0);
        if self.has(Change::MovedSlotsAreClaimed) {
            self.slots.abandoned = self.slots.abandoned.without(slots);
        }
        for owner in self.slots.set_owner(slots, to) {
            if self.shard_master() == Some(owner) {
                let lost = self.view.peer(owner).slots.intersection(slots);
                self.lost_slots = Some(self.lost_slots.take().unwrap_or_default().union(&lost));
            }
            let rest = self.view.peer(owner).slots.without(slots);
            self.view.set_slots(owner, rest);
        }
        if let Some(owner) = to {
            let all = self.view.peer(owner).slots.union(slots);
            self.view.set_slots(owner, all);
        }
        if let Some(to) = to
            && first_slots
            && self.view.any_master_has_replicas()
        {
            self.view.set_flags(to, NodeFlags::MIGRATE_TO, true);
        }
    }

    /// Counts all slots that my new master does not own as lost, which ends the subscriptions in them (DV-111).
    pub(super) fn mark_foreign_slots_as_lost(&mut self, master: NodeIx) {
        let foreign = SlotSet::range(Slot::FIRST, Slot::LAST).without(&self.view.peer(master).slots);
        self.lost_slots = Some(self.lost_slots.take().unwrap_or_default().union(&foreign));
    }

    /// Returns and clears the slots that my shard has lost since the last call.
    pub(crate) fn take_lost_slots(&mut self) -> Option<SlotSet> {
        self.lost_slots.take()
    }

    /// Assigns slots to a node, or unassigns them, and emits events.
    pub(super) fn assign_slots(
        &mut self,
        slots: &[Slot],
        to: Option<NodeIx>,
        cause: BindCause,
        cx: &mut Context<'_>,
    ) {
        let to_epoch = to.map_or(Epoch::ZERO, |to| self.view.peer(to).config_epoch);
        let slots = slots.iter().copied().collect();
        let moves = self.group_by_owner(&slots);
        self.set_slot_owner(&slots, to);
        self.emit_slot_moves(moves, to, to_epoch, cause, cx);
    }

    /// Takes all slots from a node.
    pub(super) fn unassign_all(&mut self, node: NodeIx, cause: BindCause, cx: &mut Context<'_>) {
        let slots: Vec<Slot> = self.view.peer(node).slots.iter().collect();
        if !slots.is_empty() {
            self.assign_slots(&slots, None, cause, cx);
        }
    }

    /// Groups slots by their current owner, for the events about their move.
    fn group_by_owner(&self, slots: &SlotSet) -> Moves {
        let mut moves = Moves::new();
        let abandoned = slots.intersection(&self.slots.abandoned);
        for (slots, is_abandoned) in [(slots.without(&abandoned), false), (abandoned, true)] {
            for run in self.slots.runs(&slots) {
                match moves.get_mut(&(run.owner, is_abandoned)) {
                    Some(moved) => moved.insert_range(run.first, run.last),
                    None if run.len() == 1 => _ = moves.insert((run.owner, is_abandoned), run.first.into()),
                    None => _ = moves.insert((run.owner, is_abandoned), SlotSet::range(run.first, run.last)),
                }
            }
        }
        moves
    }

    fn emit_slot_moves(
        &self,
        moves: Moves,
        to: Option<NodeIx>,
        to_epoch: Epoch,
        cause: BindCause,
        cx: &mut Context<'_>,
    ) {
        for ((from, abandoned), slots) in moves {
            let from_epoch =
                from.and_then(|from| self.view.get(from)).map_or(Epoch::ZERO, |peer| peer.config_epoch);
            let Some(first) = slots.iter().next().map(Slot::number) else { continue };
            let count = slots.len().into();
            let slots = MovedSlots(slots);
            cx.emit(Event::SlotsMoved {
                from,
                to,
                slots,
                count,
                first,
                from_epoch,
                to_epoch,
                abandoned,
                cause,
            });
        }
    }

    /// Whether my record of a node has exactly these slots. If the node itself sent the set (`is_its_own`), the record
    /// adopts it, so that the next comparison only checks a pointer. A replica's set is not adopted: it would alternate
    /// with its master's.
    fn compare_and_share_slots(&mut self, node: NodeIx, slots: &SlotSet, is_its_own: bool) -> bool {
        let known = &self.view.peer(node).slots;
        if known.shares_bits_with(slots) {
            return true;
        }
        if known != slots {
            return false;
        }
        if is_its_own {
            self.view.peer_mut(node).slots = slots.clone();
        }
        true
    }

    /// Sends an UPDATE to a sender that claims a slot whose owner has a newer epoch. Only the first such owner is
    /// reported (PK-16.2).
    fn correct_stale_claim(
        &mut self,
        sender: NodeIx,
        header: &Header,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let stale = self.slots.runs(&self.slots.still_claimed(&header.slots)).iter().find_map(|run| {
            let owner = run.owner.filter(|owner| *owner != sender)?;
            (self.view.peer(owner).config_epoch > header.config_epoch).then_some(owner)
        });
        if let Some(owner) = stale {
            let answered = self.send_update(sender, owner, data, cx);
            cx.emit(Event::StaleClaim { sender, owner, answered });
        }
    }

    /// Records which of its slots the claimant no longer claims. Any other node may take these slots (SO-2.2, SO-3).
    fn update_abandoned_slots(&mut self, claimant: NodeIx, claimed: &SlotSet) {
        let owned = &self.view.peer(claimant).slots;
        let dropped = owned.without(claimed);
        if !self.slots.abandoned.is_empty() {
            self.slots.abandoned = self.slots.abandoned.without(&owned.intersection(claimed));
        }
        if !dropped.is_empty() {
            self.slots.abandoned = self.slots.abandoned.union(&dropped);
        }
    }

    /// The claimed slots that the claimant gets (SO-2.3, SO-2.4, SO-4, EP-5).
    fn slots_won_by_claim(&self, claim: Claim<'_>, granted: &SlotSet) -> SlotSet {
        let imported_stay = self.keeps(Rule::ImportedSlotsStay) && !self.has(Change::OpenSlotsFollowShards);
        let mut won = SlotSet::empty();
        for run in self.slots.runs(&claim.claimed.without(&self.view.peer(claim.claimant).slots)) {
            if run.owner.is_none_or(|owner| self.loses_to_epoch(owner, claim.epoch)) {
                won.insert_range(run.first, run.last);
            } else if !self.slots.abandoned.is_empty() || !granted.is_empty() {
                let is_free = |slot: &Slot| self.slots.is_unclaimed(*slot) || granted.contains(*slot);
                run.slots().filter(is_free).for_each(|slot| _ = won.insert(slot));
            }
        }
        if imported_stay {
            self.slots.importing.keys().for_each(|slot| _ = won.remove(*slot));
        }
        won
    }

    /// Whether `owner` loses its slots to a claim with this config epoch (EP-5).
    fn loses_to_epoch(&self, owner: NodeIx, epoch: Epoch) -> bool {
        let held = self.view.peer(owner).config_epoch;
        held < epoch || (held == epoch && !self.keeps(Rule::NewerEpochWins))
    }

    fn assign_claimed_slots(&mut self, won: &SlotSet, claim: Claim<'_>, cx: &mut Context<'_>) {
        let Claim { claimant, epoch, claimed, cause } = claim;
        let mut moves = self.group_by_owner(won);
        // Share the claim's bitmap instead of keeping an equal copy on every node.
        for (_, slots) in moves.iter_mut().filter(|(_, slots)| *slots == claimed) {
            *slots = claimed.clone();
        }
        self.set_slot_owner(if won == claimed { claimed } else { won }, Some(claimant));
        self.slots.abandoned = self.slots.abandoned.without(won);
        self.emit_slot_moves(moves, Some(claimant), epoch, cause, cx);
        self.defer_durable_save_and_state_update();
    }

    pub(super) fn defer_durable_save_and_state_update(&mut self) {
        self.deferred.save_durably();
        self.deferred.update_state = true;
    }

    /// Whether my shard has no slots, and its master has an older config epoch than `other`, a second master in the
    /// shard (DV-22).
    fn is_my_shard_empty_and_older(&self, other: NodeIx, epoch: Epoch) -> bool {
        let mine = self.shard_master();
        self.my_master() != Some(other)
            && self.slot_count(self.me()) == 0
            && mine
                .is_some_and(|mine| self.slot_count(mine) == 0 && self.view.peer(mine).config_epoch < epoch)
    }

    /// My master's master, if my master is itself a replica of a third node (SO-10).
    pub(super) fn master_of_my_master(&self) -> Option<NodeIx> {
        let master = self.my_master()?;
        if self.am_master() || !self.keeps(Rule::NoReplicaOfAReplica) {
            return None;
        }
        self.view.peer(master).master.filter(|grandmaster| *grandmaster != self.me())
    }
}
