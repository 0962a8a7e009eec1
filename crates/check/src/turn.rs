//! One turn of a node's event loop: the state before it, its events, and the state after it.
//!
//! A checker gets the events one by one, but the world only after the whole turn; a server binary shows no more than
//! that. [`Turn`] undoes the later events, to tell the state at the present one.

use rcsim_observe::{Event, NodeView, Record};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx, Slot, SlotSet};

/// The records of one step of the world, and the position of the present one. At a deadline it is empty.
#[derive(Clone, Copy, Default)]
pub(crate) struct Turn<'a> {
    records: &'a [Record],
    index: usize,
}

impl<'a> Turn<'a> {
    pub(crate) fn at(records: &'a [Record], index: usize) -> Turn<'a> {
        Turn { records, index }
    }

    /// The events of the same node before the present one.
    pub(crate) fn earlier(self) -> impl DoubleEndedIterator<Item = &'a Event> {
        self.of_this_node(&self.records[..self.index])
    }

    /// The events of the same node after the present one.
    pub(crate) fn later(self) -> impl DoubleEndedIterator<Item = &'a Event> {
        self.of_this_node(self.records.get(self.index + 1..).unwrap_or_default())
    }

    /// The owner of a slot just after the present event. `view` is that of the event's node.
    pub(crate) fn owner(self, view: &dyn NodeView, slot: Slot) -> Option<NodeIx> {
        let undone = self.later().find_map(|event| match event {
            Event::SlotsMoved { from, slots, .. } if slots.contains(slot) => Some(*from),
            _ => None,
        });
        undone.unwrap_or_else(|| view.owner(slot))
    }

    /// The slots of a node just after the present event.
    pub(crate) fn slots(self, view: &dyn NodeView, node: NodeIx) -> SlotSet {
        let after = view.peer(node).map(|seen| seen.slots).unwrap_or_default();
        self.later().rev().fold(after, |had, event| match event {
            Event::SlotsMoved { from, slots, .. } if *from == Some(node) => had.union(slots),
            Event::SlotsMoved { to, slots, .. } if *to == Some(node) => had.without(slots),
            _ => had,
        })
    }

    /// Whether another node is a master just after the present event.
    pub(crate) fn is_master(self, view: &dyn NodeView, other: NodeIx) -> bool {
        let undone = self.later().find_map(|event| match event {
            Event::RoleSeen { node, was_master, .. } if *node == other => Some(*was_master),
            _ => None,
        });
        undone.unwrap_or_else(|| view.peer(other).is_some_and(|seen| seen.flags.any(NodeFlags::MASTER)))
    }

    fn of_this_node(self, records: &'a [Record]) -> impl DoubleEndedIterator<Item = &'a Event> {
        let place = self.records.get(self.index).and_then(|record| record.place);
        records.iter().filter(move |record| record.place == place).map(|record| &record.event)
    }
}

/// What a node knew about itself at the end of a turn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OwnState {
    pub(crate) node: NodeIx,
    pub(crate) current_epoch: Epoch,
    pub(crate) config_epoch: Epoch,
    pub(crate) last_vote_epoch: Epoch,
}

impl OwnState {
    pub(crate) fn of(view: &dyn NodeView) -> OwnState {
        OwnState {
            node: view.me(),
            current_epoch: view.current_epoch(),
            config_epoch: view.config_epoch(),
            last_vote_epoch: view.last_vote_epoch(),
        }
    }
}
