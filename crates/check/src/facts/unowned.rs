//! Tracks why slots of a master have no owner in the view of another node: the evidence for W-SL-03 and W-EL-15.
//!
//! In such a view there is one master less, so a candidate with this view needs a smaller majority (EL-11).

use std::collections::BTreeMap;

use rcsim_observe::reason::{BindCause, Departure};
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::NodeIx;

use super::migration_history::MigrationHistory;

/// Why a view removed all slots from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
}

impl Unowned {
    pub(crate) fn observe(&mut self, record: &Record) {
        // A forgotten replica has no slots yet, but the view will also miss those that it takes over.
        if let (Some(place), Event::NodeRemoved { node, why: Departure::Forget }) =
            (record.place, &record.event)
        {
            self.why.insert((place, *node), (record.at_ns, UnassignReason::Forgotten));
        }
        let (Some(place), Event::SlotsMoved { from: Some(from), to: None, cause, .. }) =
            (record.place, &record.event)
        else {
            return;
        };
        let why = match cause {
            BindCause::OwnerDemoted => UnassignReason::Released,
            BindCause::OwnerForgotten => UnassignReason::Forgotten,
            _ => return,
        };
        self.why.insert((place, *from), (record.at_ns, why));
    }

    /// Whether the view of a place has forgotten this node.
    pub(crate) fn has_forgotten(&self, view: Place, node: NodeIx) -> bool {
        self.why.get(&(view, node)).is_some_and(|(_, why)| *why == UnassignReason::Forgotten)
    }

    /// Why the slots of this owner, or of a node that it replaced, have no owner in the view of a place.
    pub(crate) fn why(&self, view: Place, owner: NodeIx, moves: &MigrationHistory) -> Option<UnassignReason> {
        let lineage = moves.lineage(owner);
        let last =
            lineage.into_iter().filter_map(|node| self.why.get(&(view, node))).max_by_key(|(at, _)| *at);
        last.map(|(_, why)| *why)
    }
}
