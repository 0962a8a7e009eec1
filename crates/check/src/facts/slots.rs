//! Tracks slots that were changed by commands or by outdated packets: the evidence for W-SL-01, W-SL-04, W-SL-08 and
//! W-MI-02.
//!
//! Evidence concerns certain slots. It ends when a node claims them again or takes a new epoch.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, EpochCause};
use rcsim_observe::{Event, NodeView, Record, WorldView};
use rcsim_protocol::{Change, Epoch, NodeIx, Slot, SlotSet};

use super::claims::{Claim, Claims};
use super::slot_bitmap::SlotBitmap;
use crate::known;

/// Slots that changed other than by elections and newer claims.
#[derive(Clone, Default)]
pub(crate) struct Slots {
    /// Slots that an older claim took from an owner that still claimed them, with that owner. Removed when another
    /// node claims them (SO-3).
    stolen: BTreeMap<Slot, NodeIx>,
    /// Slots that a command deleted and that no node has claimed since.
    deleted: SlotBitmap,
    /// The slots that each node deleted from its own claim, until it claims slots again.
    given_up: LiteMap<NodeIx, SlotSet>,
    /// Slots that a node got by a command or an atomic migration, while it still has the same epoch.
    assigned: LiteMap<NodeIx, SlotSet>,
    /// When each node last took a new config epoch, in ns.
    new_epoch_ns: LiteMap<NodeIx, u64>,
    /// Slots that a master got by a command which did not reach every replica.
    unshared: SlotBitmap,
    /// Slots that a command gave to a node with the highest epoch that it knew, with that node and their former owner.
    taken_from: BTreeMap<Slot, (NodeIx, NodeIx)>,
    /// Those of them that the former owner's higher epoch took back, and that no node has claimed since.
    fallen_back: SlotBitmap,
    /// The config epochs that each node has taken, and whether it took them without an election.
    epochs: LiteMap<(NodeIx, Epoch), bool>,
}

impl Slots {
    /// `claims` are those before the record.
    pub(crate) fn observe(
        &mut self,
        record: &Record,
        me: Option<NodeIx>,
        claims: &Claims,
        world: &dyn WorldView,
    ) {
        self.note_fall_back(record, me, world);
        self.note_given_up(record, me);
        match &record.event {
            Event::SlotsMoved { from: Some(_), to: None, slots, cause: BindCause::Command, .. } => {
                self.deleted.unite(&SlotBitmap::from(&slots.0));
            }
            Event::SlotsMoved { to: Some(to), slots, cause: BindCause::Migration, .. }
                if self.new_epoch_ns.get(to) != Some(&record.at_ns) =>
            {
                self.note_assigned(*to, slots);
            }
            Event::SlotsMoved { from, to: Some(to), slots, cause: BindCause::Command, .. }
                if *from != Some(*to) =>
            {
                self.note_assigned(*to, slots);
                if me == Some(*to) {
                    // ADDSLOTS, which gives a slot without an owner, is never propagated.
                    match from.is_some() && replicas_get_setslot(*to, world) {
                        true => self.unshared.subtract(&SlotBitmap::from(&slots.0)),
                        false => self.unshared.unite(&SlotBitmap::from(&slots.0)),
                    }
                }
            }
            Event::SlotsMoved { .. } => {
                let Some((from, slots)) = moved_by_stale_mark(record, world) else { return };
                let claim = world.place_of(from).and_then(|home| claims.of(home));
                if let Some(claim) = claim.filter(|claim| claim.node == from && claim.owns_slots()) {
                    let taken = slots.intersection(&claim.slots);
                    self.stolen.extend(taken.iter().map(|slot| (slot, from)));
                }
            }
            // The new epoch wins against every other claim.
            Event::ConfigEpochChanged { cause, epoch } => {
                let is_unelected = matches!(cause, EpochCause::Bump | EpochCause::Collision);
                me.and_then(|me| self.epochs.insert((me, *epoch), is_unelected));
                // A former owner that has given a slot up never claims it at the new epoch.
                let claim = record.place.and_then(|place| claims.of(place));
                let claims_it = |slot: Slot| claim.is_some_and(|claim| claim.slots.contains(slot));
                self.taken_from.retain(|slot, (_, former)| Some(*former) != me || claims_it(*slot));
                me.and_then(|me| self.assigned.remove(&me));
                me.and_then(|me| self.new_epoch_ns.insert(me, record.at_ns));
            }
            _ => (),
        }
    }

    /// A replaced master that returns claims deleted slots for a moment, and then yields to the node that deleted them.
    fn note_given_up(&mut self, record: &Record, me: Option<NodeIx>) {
        let Event::SlotsMoved { from: Some(from), to, slots, cause, .. } = &record.event else { return };
        match to {
            _ if me != Some(*from) => (),
            None if *cause == BindCause::Command => _ = self.given_up.insert(*from, slots.0.clone()),
            _ => {
                let given_up = to.and_then(|to| self.given_up.get(&to));
                given_up
                    .into_iter()
                    .for_each(|it| self.deleted.unite(&SlotBitmap::from(&it.intersection(slots))));
            }
        }
    }

    fn note_assigned(&mut self, node: NodeIx, slots: &SlotSet) {
        let assigned = self.assigned.entry(node).or_default();
        *assigned = assigned.union(slots);
    }

    /// The new owner of a slot cannot know an epoch that the former owner has just taken, and loses the slot to it.
    fn note_fall_back(&mut self, record: &Record, me: Option<NodeIx>, world: &dyn WorldView) {
        let Event::SlotsMoved { from: Some(from), to: Some(to), slots, cause, .. } = &record.event else {
            return;
        };
        if *cause == BindCause::Command && me == Some(*to) {
            let node = record.place.and_then(|place| world.node(place));
            self.taken_from.retain(|slot, _| !slots.contains(*slot));
            if node.is_some_and(|node| node.config_epoch() == node.current_epoch()) {
                self.taken_from.extend(slots.iter().map(|slot| (slot, (*to, *from))));
            }
        } else if me == Some(*from) {
            // A node that had the slot in between has given it away too, but its claim was still in flight.
            let winner = world.place_of(*to).and_then(|place| world.node(place));
            let is_outdated = |slot: Slot| winner.is_some_and(|winner| winner.owner(slot) == Some(*from));
            let mut back = SlotSet::empty();
            self.taken_from.retain(|slot, (taker, former)| {
                let is_lost = taker == from && slots.contains(*slot);
                if is_lost && (former == to || is_outdated(*slot)) {
                    back.insert(*slot);
                }
                !is_lost
            });
            if *cause != BindCause::Command {
                self.fallen_back.unite(&SlotBitmap::from(&back));
            }
        }
    }

    /// Notes that the slots of a claim have an owner.
    pub(crate) fn note_claim(&mut self, claim: &Claim) {
        if claim.owns_slots() {
            self.given_up.remove(&claim.node);
            self.deleted.subtract(&claim.bits);
            self.fallen_back.subtract(&SlotBitmap::from(&claim.added));
            self.stolen.retain(|slot, from| *from == claim.node || !claim.slots.contains(*slot));
        }
    }

    /// The owner that lost a slot to an older claim although it still claimed it (W-SL-01), if no other node has
    /// claimed it since.
    pub(crate) fn robbed_of(&self, slot: Slot) -> Option<NodeIx> {
        self.stolen.get(&slot).copied()
    }

    /// Whether a command moved this slot, an unheard epoch of its former owner took it back, and no node has claimed it
    /// since (W-SL-04).
    pub(crate) fn has_fallen_back(&self, slot: Slot) -> bool {
        self.fallen_back.contains(slot)
    }

    /// Whether two nodes both took this config epoch as a new one, at least one of them without an election (W-EP-01).
    pub(crate) fn have_raced_for(&self, epoch: Epoch, one: NodeIx, other: NodeIx) -> bool {
        let both = self.epochs.get(&(one, epoch)).zip(self.epochs.get(&(other, epoch)));
        both.is_some_and(|(one, other)| *one || *other)
    }

    /// Whether a command deleted this slot and no node has claimed it since (W-SL-08).
    pub(crate) fn was_deleted(&self, slot: Slot) -> bool {
        self.deleted.contains(slot)
    }

    /// Whether a command made an owner delete this slot, and that node has claimed no slot since.
    pub(crate) fn was_given_up(&self, slot: Slot) -> bool {
        self.given_up.values().any(|slots| slots.contains(slot))
    }

    /// The slots that commands deleted and that no node has claimed since.
    pub(crate) fn deleted(&self) -> &SlotBitmap {
        &self.deleted
    }

    /// Whether the command that gave this slot to a master did not reach every replica (W-MI-02).
    pub(crate) fn is_unshared(&self, slot: Slot) -> bool {
        self.unshared.contains(slot)
    }

    /// Whether a node got this slot by a command and still has the same epoch (W-SL-04).
    pub(crate) fn was_assigned(&self, node: NodeIx, slot: Slot) -> bool {
        self.assigned.get(&node).is_some_and(|slots| slots.contains(slot))
    }
}

/// The former owner and the slots, if a record moves slots to a claim that is not newer, only because they had the flag
/// "owner stopped claiming", in a version that keeps that flag for too long (W-SL-01, DV-69).
pub(crate) fn moved_by_stale_mark<'r>(
    record: &'r Record,
    world: &dyn WorldView,
) -> Option<(NodeIx, &'r SlotSet)> {
    let Event::SlotsMoved {
        from: Some(from),
        to: Some(_),
        slots,
        abandoned: true,
        from_epoch,
        to_epoch,
        cause: BindCause::Claim | BindCause::Update,
        ..
    } = &record.event
    else {
        return None;
    };
    let node = world.node(record.place?)?;
    (to_epoch <= from_epoch && known::is_in(known::STALE_MARK, node.version())).then_some((*from, &slots.0))
}

/// Whether a master has replicas, and sends SETSLOT to all of them before it executes it (DV-23).
fn replicas_get_setslot(master: NodeIx, world: &dyn WorldView) -> bool {
    let process = |node: NodeIx| world.node(world.place_of(node)?);
    let shares = |node: &dyn NodeView| node.version().has(Change::SetslotReplicatesFirst);
    let Some(view) = process(master).filter(|view| shares(*view)) else { return false };
    let follows = |node: &NodeIx| view.peer(*node).is_some_and(|seen| seen.master == Some(master));
    let replicas: Vec<NodeIx> = view.table().into_iter().filter(follows).collect();
    let is_online = |node: &NodeIx| process(*node).is_some_and(|it| shares(it) && it.replication_up());
    !replicas.is_empty() && replicas.iter().all(is_online)
}
