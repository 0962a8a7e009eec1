//! Tracks the migrating and importing marks of slots: which command set each, and which events may have removed it.
//!
//! A mark is known only to its own node (MIG-10). A mark that a command set and no command removed should still
//! exist; if it does not, a failover, a restart or a reset removed it. The present marks of a node are in its view.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, CloseCause, Departure, OpenCause, PromotionCause, SlotMark};
use rcsim_observe::{Event, Record, WorldView};
use rcsim_protocol::{Change, Gather, NodeIx, Slot, SlotSet};

use super::claims::Claims;
use super::slot_bitmap::SlotBitmap;

/// A deletion of keys that is not propagated to replicas and the append-only file (W-X-12).
#[derive(Clone, Copy)]
pub(crate) enum SilentDeletion {
    /// The deletion of the keys in slots that the node has just lost; only in 7.0 (SO-11, DV-14).
    LostSlots,
    /// The deletion of all keys, when a replica becomes an empty master (AO-19).
    Reset,
}

impl SilentDeletion {
    /// The silent deletion that a record shows, if any.
    pub(crate) fn of(record: &Record, world: &dyn WorldView) -> Option<SilentDeletion> {
        match record.event {
            Event::KeysDropped { .. } => {
                let version = world.node(record.place?)?.version();
                (!version.has(Change::LostKeysArePropagated)).then_some(SilentDeletion::LostSlots)
            }
            Event::Promoted { cause: PromotionCause::Reset | PromotionCause::LeftMaster, .. } => {
                Some(SilentDeletion::Reset)
            }
            _ => None,
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct MigrationHistory {
    /// Marks that were set by a command and not removed by one.
    set: BTreeSet<(Slot, SlotMark, NodeIx)>,
    /// Those of them that a node lost when it became a replica (SO-6).
    fallen: BTreeSet<(Slot, SlotMark, NodeIx)>,
    ever: BTreeSet<(NodeIx, Slot, SlotMark)>,
    /// Imports that ended without the slot: a command said STABLE (MIG-4), or another node got it.
    given_up: BTreeSet<(NodeIx, Slot)>,
    /// For each slot, the node to which a command gave it last, in the view of that node.
    given: BTreeMap<Slot, NodeIx>,
    /// Slots that two nodes were told to import at the same time, and when the last command for each was executed, in
    /// ns.
    contested: BTreeMap<Slot, u64>,
    /// For each node, all nodes that it ever replaced.
    ancestors: LiteMap<NodeIx, BTreeSet<NodeIx>>,
    /// For each node, those that replaced it, until it is a master again.
    successors: LiteMap<NodeIx, BTreeSet<NodeIx>>,
    /// Nodes that took no slots at their last promotion, as Valkey allows (DV-20).
    empty_handed: BTreeSet<NodeIx>,
    /// Nodes whose last promotion was by TAKEOVER (MF-6).
    takers: BTreeSet<NodeIx>,
    /// Slots that a node lost in the present turn, and when.
    lost: LiteMap<NodeIx, (u64, SlotBitmap)>,
    /// Slots whose keys a node deleted without telling its replicas and its files (SO-11).
    dropped: LiteMap<NodeIx, SlotBitmap>,
    /// Slots with a mark or owner that a command set on a node before its host lost power with an unsynced
    /// nodes.conf. Removed when a command sets it again.
    unsynced: BTreeSet<(Slot, NodeIx)>,
    /// Slots that a command gave to a node whose epoch is not greater than that of the owner, and that no node has
    /// claimed since.
    outranked: BTreeSet<Slot>,
    /// The nodes that took a slot from its owner by a command, without importing it.
    seized: BTreeSet<(Slot, NodeIx)>,
    /// The nodes from which another node has taken a slot by a command, with or without an import.
    former_owners: BTreeSet<(Slot, NodeIx)>,
}

impl MigrationHistory {
    /// `me` is the node whose process runs at the place of the event, or ran there last.
    pub(crate) fn observe(&mut self, record: &Record, me: Option<NodeIx>, claims: &Claims) {
        let Some(me) = me else { return };
        match record.event {
            // The target may have taken the slots all the same, and the replicas no longer expect that (DV-60).
            Event::SlotMigrationFailed { mark: SlotMark::Migrating, ref slots, .. } => {
                self.ever.extend(slots.iter().map(|slot| (me, slot, SlotMark::Migrating)));
            }
            Event::SlotOpened { slot, mark, cause, .. } => {
                self.note_opened(me, slot, mark, cause, record.at_ns)
            }
            Event::SlotClosed { slot, mark, cause, .. } => {
                self.note_closed(me, slot, mark, cause, record.at_ns)
            }
            Event::SlotsMoved {
                from,
                to: Some(to),
                ref slots,
                cause: BindCause::Command,
                from_epoch,
                to_epoch,
                ..
            } => {
                let contested = self.contested.iter_mut().filter(|(slot, _)| slots.contains(**slot));
                contested.for_each(|(_, at_ns)| *at_ns = record.at_ns);
                if to == me {
                    self.note_given(slots, from, me);
                } else if from.is_some_and(|from| from != to) && to_epoch <= from_epoch {
                    self.outranked.extend(slots.iter());
                }
            }
            Event::SlotsMoved {
                cause: cause @ (BindCause::Claim | BindCause::Update),
                from,
                to,
                ref slots,
                from_epoch,
                to_epoch,
                ..
            } if from == Some(me) => {
                self.note_taken(me, slots, to, cause == BindCause::Claim && to_epoch > from_epoch, claims);
            }
            // A reset gives up the slots that the node has taken over.
            Event::NodeRemoved { why: Departure::Reset, .. } => {
                self.successors.iter_mut().for_each(|(_, successors)| _ = successors.remove(&me));
            }
            Event::Promoted { old_master: Some(old_master), cause, slots, .. } => {
                self.note_promotion(me, old_master, cause, slots > 0);
            }
            _ => (),
        }
    }

    fn note_opened(&mut self, me: NodeIx, slot: Slot, mark: SlotMark, cause: OpenCause, at_ns: u64) {
        self.ever.insert((me, slot, mark));
        if cause == OpenCause::Command {
            self.unsynced.remove(&(slot, me));
            self.fallen.remove(&(slot, mark, me));
            self.set.insert((slot, mark, me));
            self.given_up.remove(&(me, slot));
            self.note_contest(slot, at_ns);
        }
    }

    fn note_closed(&mut self, me: NodeIx, slot: Slot, mark: SlotMark, cause: CloseCause, at_ns: u64) {
        match cause {
            CloseCause::Demoted => _ = self.fallen.insert((slot, mark, me)),
            CloseCause::Forgotten => (),
            _ => {
                self.set.remove(&(slot, mark, me));
                // A slot that went elsewhere was given to another node while its keys were still arriving (DV-12).
                if mark == SlotMark::Importing && matches!(cause, CloseCause::Stable | CloseCause::Elsewhere)
                {
                    self.given_up.insert((me, slot));
                }
                self.contested.entry(slot).and_modify(|last_ns| *last_ns = at_ns);
            }
        }
    }

    /// Notes that a packet took slots from their owner. A slot that a command has assigned without a new epoch falls to any
    /// packet of its former owner, even to an old one whose sender has given the slot up.
    fn note_taken(
        &mut self,
        me: NodeIx,
        slots: &SlotSet,
        by: Option<NodeIx>,
        is_higher_claim: bool,
        claims: &Claims,
    ) {
        let is_claimed = |slot| claims.owning().any(|(_, it)| Some(it.node) == by && it.slots.contains(slot));
        let is_outranked = |slot: &Slot| {
            self.given_to(*slot) == Some(me)
                && (!self.has_imported(*slot, me) || is_higher_claim && !is_claimed(*slot))
        };
        let taken: Vec<Slot> = slots.iter().filter(is_outranked).collect();
        self.outranked.extend(taken);
    }

    fn note_promotion(&mut self, me: NodeIx, old_master: NodeIx, cause: PromotionCause, has_slots: bool) {
        match has_slots {
            false => _ = self.empty_handed.insert(me),
            true => _ = self.empty_handed.remove(&me),
        }
        match cause {
            PromotionCause::Takeover => _ = self.takers.insert(me),
            _ => _ = self.takers.remove(&me),
        }
        self.ancestors.entry(me).or_default().insert(old_master);
        // A replica that is reset, or leaves its master, takes no slots.
        if !matches!(cause, PromotionCause::Reset | PromotionCause::LeftMaster) {
            self.successors.entry(old_master).or_default().insert(me);
        }
        // It is a master again, so its former successors no longer count.
        self.successors.remove(&me);
    }

    /// Notes that a node deleted keys that its replicas and files keep.
    pub(crate) fn note_dropped(&mut self, me: NodeIx, at_ns: u64, deletion: SilentDeletion) {
        let lost = self.lost.get(&me).filter(|(lost_ns, _)| *lost_ns == at_ns);
        let slots = match deletion {
            SilentDeletion::LostSlots => lost.map(|(_, slots)| slots.clone()).unwrap_or_default(),
            SilentDeletion::Reset => SlotBitmap::all(),
        };
        self.dropped.entry(me).or_default().unite(&slots);
    }

    /// Notes that a node no longer claims these slots.
    pub(crate) fn note_lost(&mut self, me: NodeIx, at_ns: u64, slots: SlotBitmap) {
        let (last_ns, lost) = self.lost.entry(me).or_default();
        if *last_ns != at_ns {
            (*last_ns, *lost) = (at_ns, SlotBitmap::default());
        }
        lost.unite(&slots);
    }

    fn note_given(&mut self, slots: &SlotSet, from: Option<NodeIx>, to: NodeIx) {
        self.given.extend(slots.iter().map(|slot| (slot, to)));
        // The import is over, even if the node had lost its mark before.
        self.set
            .retain(|(slot, mark, at)| (*mark, *at) != (SlotMark::Importing, to) || !slots.contains(*slot));
        self.unsynced.retain(|(slot, at)| *at != to || !slots.contains(*slot));
        if let Some(from) = from.filter(|from| *from != to) {
            self.former_owners.extend(slots.iter().map(|slot| (slot, from)));
            let seized: Vec<Slot> = slots.iter().filter(|slot| !self.has_imported(*slot, to)).collect();
            self.seized.extend(seized.into_iter().map(|slot| (slot, to)));
        }
    }

    fn note_contest(&mut self, slot: Slot, at_ns: u64) {
        let of_slot = (slot, SlotMark::Importing, NodeIx(0))..=(slot, SlotMark::Importing, NodeIx(u32::MAX));
        if self.set.range(of_slot).count() > 1 {
            self.contested.insert(slot, at_ns);
        }
    }

    /// Whether two operators moved this slot at the same time, with a command after `since_ns`.
    pub(crate) fn was_contested(&self, slot: Slot, since_ns: Option<u64>) -> bool {
        self.contested.get(&slot).is_some_and(|at_ns| since_ns.is_none_or(|since_ns| *at_ns > since_ns))
    }

    /// Notes that the host of a node lost power while nodes.conf had unsynced changes.
    pub(crate) fn note_unsynced(&mut self, node: NodeIx) {
        let marks = self.set.iter().filter(|(_, _, at)| *at == node).map(|(slot, _, at)| (*slot, *at));
        let given = self.given.iter().filter(|(_, at)| **at == node).map(|(slot, at)| (*slot, *at));
        self.unsynced.extend(marks.chain(given));
    }

    /// Whether this mark was set by a command and never removed by one.
    pub(crate) fn is_expected(&self, slot: Slot, mark: SlotMark, at: NodeIx) -> bool {
        self.set.contains(&(slot, mark, at))
    }

    /// Whether a node lost this mark when it became a replica. It does not get it back when it is a master again.
    pub(crate) fn has_fallen(&self, slot: Slot, mark: SlotMark, at: NodeIx) -> bool {
        self.fallen.contains(&(slot, mark, at))
    }

    /// Whether the node, or one that it replaced, imported a slot and the mark was lost in a failover.
    pub(crate) fn lost_an_import(&self, node: NodeIx, slot: Slot) -> bool {
        let imported = |node: &NodeIx| self.ever.contains(&(*node, slot, SlotMark::Importing));
        self.has_fallen(slot, SlotMark::Importing, node)
            || self.lineage(node).iter().filter(|before| **before != node).any(imported)
    }

    /// Whether an import of the slot ended without it, at the node or at one that it replaced.
    pub(crate) fn gave_an_import_up(&self, node: NodeIx, slot: Slot) -> bool {
        self.lineage(node).into_iter().any(|node| self.given_up.contains(&(node, slot)))
    }

    /// Whether a node that this one replaced ever migrated the slot away. The node's own migrations only count if it
    /// was replaced meanwhile and came back with the data of another node.
    pub(crate) fn inherits_departure(&self, node: NodeIx, slot: Slot) -> bool {
        let before = self.ancestors.get(&node).into_iter().flatten();
        before
            .flat_map(|before| self.lineage(*before))
            .any(|node| self.ever.contains(&(node, slot, SlotMark::Migrating)))
    }

    /// Whether the node, or one that it replaced, deleted keys of this slot that its replicas and files kept.
    pub(crate) fn inherits_dropped_keys(&self, node: NodeIx, slot: Slot) -> bool {
        let dropped = |node: NodeIx| self.dropped.get(&node).is_some_and(|slots| slots.contains(slot));
        self.lineage(node).into_iter().any(dropped)
    }

    /// Whether one of the nodes replaced the other, or both replaced the same node, directly or indirectly.
    pub(crate) fn are_related(&self, a: NodeIx, b: NodeIx) -> bool {
        a != b && !self.lineage(a).is_disjoint(&self.lineage(b))
    }

    /// Whether the last promotion of a node was by TAKEOVER.
    pub(crate) fn took_over(&self, node: NodeIx) -> bool {
        self.takers.contains(&node)
    }

    /// A node and all nodes that it replaced, directly or indirectly.
    pub(crate) fn lineage(&self, node: NodeIx) -> BTreeSet<NodeIx> {
        let mut lineage: BTreeSet<NodeIx> = std::iter::once(node).gather();
        let mut unasked = vec![node];
        while let Some(node) = unasked.pop() {
            let before = self.ancestors.get(&node).into_iter().flatten();
            unasked.extend(before.filter(|before| lineage.insert(**before)));
        }
        lineage
    }

    /// Notes that a node has begun to claim these slots, which ends their outranked state. An old claim does not.
    pub(crate) fn note_claim(&mut self, slots: &SlotSet) {
        self.outranked.retain(|slot| !slots.contains(*slot));
    }

    /// Whether a command gave a slot to a node whose epoch is not greater than that of the owner, and no node has
    /// claimed it since.
    pub(crate) fn is_outranked(&self, slot: Slot) -> bool {
        self.outranked.contains(&slot)
    }

    /// The nodes that replaced a node which has not become a master again.
    pub(crate) fn successors(&self, node: NodeIx) -> impl Iterator<Item = NodeIx> {
        self.successors.get(&node).into_iter().flatten().copied()
    }

    /// Those of its successors that took slots from it.
    pub(crate) fn heirs(&self, node: NodeIx) -> impl Iterator<Item = NodeIx> {
        self.successors(node).filter(|successor| !self.empty_handed.contains(successor))
    }

    /// Whether a command gave this slot to `owner`, which either never imported it, or took it from the shard of `node`.
    pub(crate) fn was_reassigned(&self, slot: Slot, node: NodeIx, owner: NodeIx) -> bool {
        let was_owner = |node: NodeIx| self.former_owners.contains(&(slot, node));
        self.given_to(slot) == Some(owner)
            && (!self.has_imported(slot, owner) || self.lineage(node).into_iter().any(was_owner))
    }

    /// Whether a node of another shard than this node's has taken the slot by a command, without importing it.
    pub(crate) fn was_seized_from(&self, node: NodeIx, slot: Slot) -> bool {
        let lineage = self.lineage(node);
        self.seized
            .range((slot, NodeIx(0))..=(slot, NodeIx(u32::MAX)))
            .any(|(_, taker)| !lineage.contains(taker))
    }

    /// Whether a node has ever marked this slot as importing.
    pub(crate) fn has_imported(&self, slot: Slot, node: NodeIx) -> bool {
        self.ever.contains(&(node, slot, SlotMark::Importing))
    }

    /// The node to which a command last gave this slot.
    pub(crate) fn given_to(&self, slot: Slot) -> Option<NodeIx> {
        self.given.get(&slot).copied()
    }

    /// Whether a power loss may have removed what a command had set on a node for this slot.
    pub(crate) fn is_unsynced(&self, slot: Slot, node: NodeIx) -> bool {
        self.unsynced.contains(&(slot, node))
    }

    /// The node to which a command last gave this slot, if it has been replaced since.
    pub(crate) fn given_to_a_replaced(&self, slot: Slot) -> Option<NodeIx> {
        self.given_to(slot).filter(|node| self.successors(*node).next().is_some())
    }
}
