//! Tracks slots that a command gave to a node which was not told: evidence for W-SL-04.
//!
//! SETSLOT NODE changes one view. The new owner never learns of it from the bus, and if the old owner got the command,
//! no node claims the slot any more.

use std::collections::BTreeMap;

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::{NodeIx, Slot};

#[derive(Clone, Default)]
pub(crate) struct Unaccepted {
    /// For each such slot, the nodes that it was given to and that have not claimed it since.
    named: BTreeMap<Slot, Vec<NodeIx>>,
    /// The slots that their own owner gave away so, each with the node that has claimed it since and not synced that claim.
    given_away: BTreeMap<Slot, Option<NodeIx>>,
}

impl Unaccepted {
    /// `me` is the node whose process runs at the place of the record.
    pub(crate) fn observe(&mut self, record: &Record, me: Option<NodeIx>, world: &dyn WorldView) {
        match record.event {
            Event::PoweredOff => self.void_claims(me),
            Event::ConfigSaved { fsync: true } => {
                self.given_away.retain(|_, claimant| claimant.is_none() || *claimant != me)
            }
            _ => (),
        }
        let Event::SlotsMoved { from, to: Some(to), ref slots, cause, .. } = record.event else { return };
        if me == Some(to) {
            let concerned = self.named.iter_mut().filter(|(slot, _)| slots.contains(**slot));
            concerned.for_each(|(_, nodes)| nodes.retain(|node| *node != to));
            let claimed =
                self.given_away.iter_mut().filter(|(slot, _)| slots.contains(**slot) && is_member(to, world));
            claimed.for_each(|(_, claimant)| *claimant = me);
        } else if cause == BindCause::Command {
            let target = world.place_of(to).and_then(|place| world.node(place));
            for slot in slots.iter().filter(|slot| target.is_none_or(|node| node.owner(*slot) != Some(to))) {
                self.named.entry(slot).or_default().push(to);
                self.given_away.extend((from == me).then_some((slot, None)));
            }
        }
    }

    /// A power loss undoes the claims that a node has not synced.
    fn void_claims(&mut self, node: Option<NodeIx>) {
        self.given_away
            .values_mut()
            .filter(|claimant| **claimant == node)
            .for_each(|claimant| *claimant = None);
    }

    /// Whether its owner gave this slot to a node that was not told, and no node has claimed it since.
    pub(crate) fn was_given_away(&self, slot: Slot) -> bool {
        self.given_away.get(&slot) == Some(&None)
    }

    /// The nodes that a command elsewhere named as the owner of this slot, and that have not claimed it since.
    pub(crate) fn named_owners(&self, slot: Slot) -> &[NodeIx] {
        self.named.get(&slot).map_or(&[], Vec::as_slice)
    }
}

/// Whether another node lists this one, and so would accept its claims.
fn is_member(node: NodeIx, world: &dyn WorldView) -> bool {
    let mut views = (0..world.place_count()).filter_map(|place| world.node(Place(place)));
    views.any(|view| view.me() != node && view.peer(node).is_some())
}
