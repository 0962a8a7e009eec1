//! Open slots: slots in the migrating or importing state. Each change emits an event.
//!
//! Rules: MIG-2 … MIG-10, SO-5, SO-6, ND-22, CM-13, DV-12, DV-104. In Redis only the master knows that a slot is open, so a
//! failover at either end loses the state (MIG-10). In later Valkey versions the replicas know it too, and it follows a
//! failover at the other end.

use std::collections::BTreeMap;

use rcsim_observe::Event;
use rcsim_observe::reason::{BindCause, CloseCause, OpenCause, SlotMark};
use rcsim_protocol::{Change, Epoch, NodeId, NodeIx, Registry, Slot, SlotSet};

use super::slots::{Claim, SlotTable};
use crate::cluster::{Cluster, DataView};
use crate::context::Context;

impl SlotTable {
    fn marks(&mut self, mark: SlotMark) -> &mut BTreeMap<Slot, NodeIx> {
        match mark {
            SlotMark::Migrating => &mut self.migrating,
            SlotMark::Importing => &mut self.importing,
        }
    }
}

impl Cluster {
    /// Checks the slots of a master's keys after loading or promotion: claims unowned slots, and marks foreign slots as
    /// importing (BT-5 … BT-9). Some versions return the foreign slots instead, so that their keys are deleted (DV-15).
    pub(crate) fn verify_slots_with_keys(&mut self, data: &impl DataView, cx: &mut Context<'_>) -> Vec<Slot> {
        let mut foreign = Vec::new();
        if !self.am_master() || !data.has_keys() {
            return foreign;
        }
        let me = self.me();
        let mut changed = false;
        let with_keys: Vec<Slot> = data.slots_with_keys(Slot::FIRST, Slot::LAST).collect();
        for slot in with_keys {
            match self.slots.owner(slot) {
                Some(owner) if owner == me => {}
                _ if self.slots.importing.contains_key(&slot) => {}
                Some(_) if self.has(Change::ForeignKeysAreDeleted) => foreign.push(slot),
                Some(owner) => {
                    self.open_slot(slot, SlotMark::Importing, owner, OpenCause::KeysFound, cx);
                    changed = true;
                }
                None => {
                    self.assign_slots(&[slot], Some(me), BindCause::KeysFound, cx);
                    changed = true;
                }
            }
        }
        if changed || (!foreign.is_empty() && self.has(Change::ForeignKeyDeletionIsSaved)) {
            self.save_config(true, cx);
        }
        foreign
    }

    /// My open slots as a full sync carries them, such as `7<SOURCE,12>TARGET,`; empty in versions without that field
    /// (DV-104).
    pub(crate) fn encode_open_slots(&self, registry: &Registry) -> String {
        if !self.has(Change::SnapshotsHaveOpenSlots) {
            return String::new();
        }
        let importing = self.slots.importing.iter().map(|(slot, source)| (slot, '<', source));
        let migrating = self.slots.migrating.iter().map(|(slot, target)| (slot, '>', target));
        let entries = importing.chain(migrating);
        entries.map(|(slot, arrow, other)| format!("{slot}{arrow}{},", registry.id(*other))).collect()
    }

    /// Opens the slots that my master's snapshot lists (DV-104). An entry that names an unknown node is skipped.
    pub(crate) fn restore_open_slots(&mut self, encoded: &str, cx: &mut Context<'_>) {
        if !self.has(Change::SnapshotsHaveOpenSlots) {
            return;
        }
        for (slot, mark, id) in encoded.split(',').filter_map(parse_open_slot) {
            if let Some(other) = cx.registry.find(&id).filter(|other| self.view.knows(*other)) {
                self.open_slot(slot, mark, other, OpenCause::Replicated, cx);
            }
        }
    }

    /// Marks a slot as migrating to or importing from `other`, replacing any earlier peer.
    pub(super) fn open_slot(
        &mut self,
        slot: Slot,
        mark: SlotMark,
        other: NodeIx,
        cause: OpenCause,
        cx: &mut Context<'_>,
    ) {
        self.slots.marks(mark).insert(slot, other);
        cx.emit(Event::SlotOpened { slot, mark, other, cause });
    }

    /// Clears a slot's migrating or importing state; returns whether it was set.
    pub(super) fn close_slot(
        &mut self,
        slot: Slot,
        mark: SlotMark,
        cause: CloseCause,
        cx: &mut Context<'_>,
    ) -> bool {
        let other = self.slots.marks(mark).remove(&slot);
        if let Some(other) = other {
            cx.emit(Event::SlotClosed { slot, mark, other, cause });
        }
        other.is_some()
    }

    /// Clears the migrating and importing state of all slots whose peer matches `is_concerned` (SO-6, ND-22).
    pub(super) fn close_slots(
        &mut self,
        is_concerned: impl Fn(NodeIx) -> bool,
        cause: CloseCause,
        cx: &mut Context<'_>,
    ) {
        for mark in [SlotMark::Migrating, SlotMark::Importing] {
            let open = self.slots.marks(mark).iter().filter(|(_, other)| is_concerned(**other));
            for slot in open.map(|(slot, _)| *slot).collect::<Vec<_>>() {
                self.close_slot(slot, mark, cause, cx);
            }
        }
    }
    /// Updates my open slots before `claimant` gets the slots in `won`. An open slot follows a failover at its other
    /// end, and is closed if a third shard took it. Returns the importing slots that their source has released, which
    /// now become mine (DV-12).
    pub(super) fn update_open_slots_for_claim(
        &mut self,
        claim: Claim<'_>,
        won: &SlotSet,
        cx: &mut Context<'_>,
    ) -> Vec<Slot> {
        let Claim { claimant, epoch, claimed, .. } = claim;
        let is_any_open = !self.slots.migrating.is_empty() || !self.slots.importing.is_empty();
        if !is_any_open || !self.has(Change::OpenSlotsFollowShards) {
            return Vec::new();
        }
        for slot in won.iter() {
            if !self.shards.are_in_same_shard(claimant, self.me()) {
                self.close_slot(slot, SlotMark::Migrating, CloseCause::Elsewhere, cx);
            }
            match self.slots.importing.get(&slot).copied() {
                Some(source) if source == claimant => {}
                Some(source) if self.shards.are_in_same_shard(source, claimant) => {
                    self.open_slot(slot, SlotMark::Importing, claimant, OpenCause::Failover, cx);
                }
                Some(_) => _ = self.close_slot(slot, SlotMark::Importing, CloseCause::Elsewhere, cx),
                None => {}
            }
        }
        self.update_migration_targets(claimant, epoch, claimed, cx);
        self.close_released_imports(claimant, claimed, cx)
    }

    /// Points the open slots whose peer was the master `old` at its successor (DV-8, DV-12).
    pub(super) fn point_open_slots_at_successor(
        &mut self,
        old: NodeIx,
        successor: NodeIx,
        cx: &mut Context<'_>,
    ) {
        if !self.has(Change::OpenSlotsFollowShards) {
            return;
        }
        for mark in [SlotMark::Migrating, SlotMark::Importing] {
            let open = self.slots.marks(mark).iter().filter(|(_, other)| **other == old);
            for slot in open.map(|(slot, _)| *slot).collect::<Vec<_>>() {
                self.open_slot(slot, mark, successor, OpenCause::Failover, cx);
            }
        }
    }

    /// Points my migrating slots at `claimant` if it has replaced their target as the master of that shard.
    fn update_migration_targets(
        &mut self,
        claimant: NodeIx,
        epoch: Epoch,
        claimed: &SlotSet,
        cx: &mut Context<'_>,
    ) {
        let is_replaced = |target: NodeIx| {
            target != claimant
                && (self.view.peer(target).config_epoch < epoch || !self.is_master(target))
                && self.shards.are_in_same_shard(target, claimant)
        };
        let migrating = self.slots.migrating.iter();
        let moved = migrating.filter(|(slot, target)| !claimed.contains(**slot) && is_replaced(**target));
        for slot in moved.map(|(slot, _)| *slot).collect::<Vec<_>>() {
            self.open_slot(slot, SlotMark::Migrating, claimant, OpenCause::Failover, cx);
            self.defer_save_and_state_update();
        }
    }

    /// Closes the importing slots that their source no longer claims, because I missed the final SETSLOT. Returns those
    /// that I do not own yet.
    fn close_released_imports(
        &mut self,
        source: NodeIx,
        claimed: &SlotSet,
        cx: &mut Context<'_>,
    ) -> Vec<Slot> {
        if self.slots.importing.is_empty() || !self.am_master() {
            return Vec::new();
        }
        let importing = self.slots.importing.iter();
        let given_up = importing.filter(|(slot, from)| **from == source && !claimed.contains(**slot));
        let mut released: Vec<Slot> = given_up.map(|(slot, _)| *slot).collect();
        for slot in &released {
            self.close_slot(*slot, SlotMark::Importing, CloseCause::Elsewhere, cx);
        }
        released.retain(|slot| self.slots.owner(*slot) != Some(self.me()));
        released
    }
}

/// Parses one entry of [`Cluster::encode_open_slots`].
fn parse_open_slot(entry: &str) -> Option<(Slot, SlotMark, NodeId)> {
    let (slot, id) = entry.split_once(['<', '>'])?;
    let mark = if entry.contains('<') { SlotMark::Importing } else { SlotMark::Migrating };
    Some((Slot::new(slot.parse().ok()?)?, mark, id.parse().ok()?))
}
