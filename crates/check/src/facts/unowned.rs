//! Tracks why slots of a master have no owner in the view of another node: the evidence for W-SL-03 and W-EL-15.
//!
//! In such a view there is one master less, so a candidate with this view needs a smaller majority (EL-11).

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, Departure};
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::{NodeIx, Slot, SlotSet};

use super::migration_history::MigrationHistory;

/// Why a view removed all slots from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum UnassignReason {
    /// The node announced that it is a replica, before its successor claimed the slots (PK-14).
    Released,
    /// CLUSTER FORGET was sent to the view's node (ND-22).
    Forgotten,
}

/// For each view, the nodes that lost all their slots, and the last reason.
#[derive(Clone, Default)]
pub(crate) struct Unowned {
    why: BTreeMap<(Place, NodeIx), (u64, UnassignReason)>,
    /// For each view, the slots that it has unassigned for a reason and not assigned since.
    slots: LiteMap<(Place, UnassignReason), SlotSet>,
    /// For each view and reason, when the view last assigned slots, in ns, and its unassigned slots before that instant.
    before: LiteMap<(Place, UnassignReason), (u64, SlotSet)>,
}

impl Unowned {
    pub(crate) fn observe(&mut self, record: &Record) {
        // A forgotten replica has no slots yet, but the view will also miss those that it takes over.
        if let (Some(place), Event::NodeRemoved { node, why: Departure::Forget }) =
            (record.place, &record.event)
        {
            self.why.insert((place, *node), (record.at_ns, UnassignReason::Forgotten));
        }
        let (Some(place), Event::SlotsMoved { from, to, slots, cause, .. }) = (record.place, &record.event)
        else {
            return;
        };
        let (Some(from), None) = (from, to) else {
            return self.note_assigned(place, slots, record.at_ns);
        };
        let why = match cause {
            BindCause::OwnerDemoted => UnassignReason::Released,
            BindCause::OwnerForgotten => UnassignReason::Forgotten,
            _ => return,
        };
        self.why.insert((place, *from), (record.at_ns, why));
        let unowned = self.slots.entry((place, why)).or_default();
        *unowned = unowned.union(slots);
    }

    fn note_assigned(&mut self, place: Place, slots: &SlotSet, now_ns: u64) {
        for (key, unowned) in self.slots.iter_mut().filter(|((view, _), _)| *view == place) {
            if self.before.get(key).is_none_or(|(at_ns, _)| *at_ns != now_ns) {
                self.before.insert(*key, (now_ns, unowned.clone()));
            }
            *unowned = unowned.without(slots);
        }
    }

    /// Why a slot had no owner in the view of a place until this instant, if so.
    pub(crate) fn why_unassigned_until(
        &self,
        view: Place,
        slot: Slot,
        now_ns: u64,
    ) -> Option<UnassignReason> {
        let mut of_view = self.before.iter().filter(|((at, _), _)| *at == view);
        of_view.find(|(_, (at_ns, slots))| *at_ns == now_ns && slots.contains(slot)).map(|((_, why), _)| *why)
    }

    /// Whether the view of a place has forgotten this node.
    pub(crate) fn has_forgotten(&self, view: Place, node: NodeIx) -> bool {
        self.why.get(&(view, node)).is_some_and(|(_, why)| *why == UnassignReason::Forgotten)
    }

    /// Why the view of a place has unassigned a slot, if it has not assigned it since.
    pub(crate) fn why_unassigned(&self, view: Place, slot: Slot) -> Option<UnassignReason> {
        self.slots
            .iter()
            .find(|((at, _), slots)| *at == view && slots.contains(slot))
            .map(|((_, why), _)| *why)
    }

    /// Why the view of a place does not list `owner` for a slot: the reason for which it unassigned that slot, or else
    /// the slots of the owner or of a node that the owner replaced.
    pub(crate) fn why(
        &self,
        view: Place,
        slot: Slot,
        owner: NodeIx,
        moves: &MigrationHistory,
    ) -> Option<UnassignReason> {
        let lineage = moves.lineage(owner);
        let last =
            lineage.into_iter().filter_map(|node| self.why.get(&(view, node))).max_by_key(|(at, _)| *at);
        self.why_unassigned(view, slot).or(last.map(|(_, why)| *why))
    }
}
