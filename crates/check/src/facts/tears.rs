//! Detects what a node forgot because a power loss tore its nodes.conf: the evidence for W-X-6, W-X-27 and W-X-38.
//!
//! The damage is visible when the process starts: the node no longer knows some of its own slots, or the file assigns
//! slots to a node that is not a master. Later changes have other causes.

// TRANSITION: the journal and `power_losses` replace this file.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{NodeView, Place};
use rcsim_protocol::{Gather, NodeFlags, NodeIx, Slot};

use super::claims::{Claim, Claims};
use super::slot_bitmap::SlotBitmap;
use crate::known;

/// The damage with which a process started.
#[derive(Clone)]
struct Tear {
    node: NodeIx,
    /// The weakness by which the file was damaged.
    cause: &'static str,
    /// Its own slots that it forgot and has not claimed since.
    forgotten: SlotBitmap,
    /// The slots that had an owner in the file.
    assigned: SlotBitmap,
    /// The slots that the file gave to a master which did not claim them.
    misassigned: LiteMap<NodeIx, SlotBitmap>,
    /// Nodes that own slots in its view although they are not masters there.
    wrong_owners: BTreeSet<NodeIx>,
}

/// The damaged files of all places.
#[derive(Clone, Default)]
pub(crate) struct Tears {
    /// For each place, the damage in the file with which its process started.
    by_place: LiteMap<Place, Tear>,
    /// For each place, whether the last process that lost power with an unsynced file had been promoted.
    was_promoted: LiteMap<Place, bool>,
}

impl Tears {
    /// Notes a power loss with an unsynced nodes.conf.
    pub(crate) fn note_power_loss(&mut self, place: Place, was_promoted: bool) {
        self.was_promoted.insert(place, was_promoted);
    }

    /// Compares the view of a started process with `before`, the last claim of the node and the weakness by which its
    /// file may be damaged.
    pub(crate) fn note_start(
        &mut self,
        place: Place,
        node: &dyn NodeView,
        before: Option<(&Claim, &'static str)>,
        claims: &Claims,
    ) {
        // The node saves what it has read, so the damage outlasts further starts.
        let earlier = self.by_place.remove(&place).filter(|tear| tear.node == node.me());
        let Some((before, cause)) = before.filter(|(before, _)| before.node == node.me()) else {
            return earlier.into_iter().for_each(|tear| _ = self.by_place.insert(place, tear));
        };
        let mut forgotten = before.bits.clone();
        earlier.into_iter().for_each(|tear| forgotten.unite(&tear.forgotten));
        let own = node.peer(node.me()).map(|myself| SlotBitmap::from(&myself.slots)).unwrap_or_default();
        forgotten.subtract(&own);
        let is_wrong = |peer: &NodeIx| {
            node.peer(*peer).is_some_and(|seen| {
                let is_master = seen.flags.any(NodeFlags::MASTER) && !seen.flags.any(NodeFlags::SLAVE);
                !seen.slots.is_empty() && !is_master
            })
        };
        let wrong_owners = node.table().into_iter().filter(is_wrong).gather();
        let mut assigned = SlotBitmap::default();
        let peers = node.table().into_iter().filter_map(|peer| node.peer(peer));
        peers.for_each(|seen| assigned.unite(&SlotBitmap::from(&seen.slots)));
        let mut misassigned = LiteMap::new();
        for (claim, seen) in claims.owning().filter_map(|(_, claim)| Some((claim, node.peer(claim.node)?))) {
            let mut slots = SlotBitmap::from(&seen.slots);
            slots.subtract(&claim.bits);
            misassigned.insert(claim.node, slots);
        }
        self.by_place
            .insert(place, Tear { node: node.me(), cause, forgotten, assigned, misassigned, wrong_owners });
    }

    /// Removes slots that the node claims again.
    pub(crate) fn note_claim(&mut self, place: Place, claim: &Claim) {
        if let Some(tear) = self.by_place.get_mut(&place) {
            tear.forgotten.subtract(&claim.bits);
        }
    }

    /// The weakness by which the node forgot that it owns this slot, if it did.
    pub(crate) fn forgot(&self, place: Place, slot: Slot) -> Option<&'static str> {
        self.by_place.get(&place).filter(|tear| tear.forgotten.contains(slot)).map(|tear| tear.cause)
    }

    /// The weakness by which the node lost a promotion that it had announced, if it did. A process that tears its file
    /// syncs its own promotion first (EL-18), but not a promotion that it read from the unsynced file of a killed process.
    pub(crate) fn lost_promotion(&self, place: Place) -> Option<&'static str> {
        let tear = self.by_place.get(&place).filter(|tear| tear.forgotten.exceeds(&SlotBitmap::default()))?;
        (tear.cause != known::TORN_FILE || self.was_promoted.get(&place) == Some(&false))
            .then_some(tear.cause)
    }

    /// The weakness by which the node's file had no owner for this slot, if it had none.
    pub(crate) fn lost_owner(&self, place: Place, slot: Slot) -> Option<&'static str> {
        self.by_place.get(&place).filter(|tear| !tear.assigned.contains(slot)).map(|tear| tear.cause)
    }

    /// The weakness by which the node's file gave this slot to a master that did not claim it, if it did.
    pub(crate) fn misassigned(&self, place: Place, slot: Slot, owner: NodeIx) -> Option<&'static str> {
        let tear = self.by_place.get(&place)?;
        tear.misassigned.get(&owner)?.contains(slot).then_some(tear.cause)
    }

    /// The weakness by which the node's file assigned slots to this node, which is not a master there, if it did.
    pub(crate) fn wrong_owner(&self, place: Place, owner: NodeIx) -> Option<&'static str> {
        self.by_place.get(&place).filter(|tear| tear.wrong_owners.contains(&owner)).map(|tear| tear.cause)
    }
}
