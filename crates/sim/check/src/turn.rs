//! A node's events in one step of the world, with the state before and after them.
//!
//! A checker gets the events one by one, but the world only after the whole step. [`Turn`] undoes the later events, to tell
//! the state at the present one. A step is usually one iteration of a node's event loop, but not always:
//!
//! * A simulated node that reads several inputs in one iteration ends the step after each input that has an event.
//! * If it blocks, as in an fsync, its state already includes the whole input, but the remaining events come in a later
//!   step. That step may also hold the next iteration.
//! * A server binary runs until it blocks, which may take several iterations. Its events show only the net changes of each.
//! * A timeline entry may act on several nodes in one step.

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

    /// The present record and the later ones that change a role or a slot's owner. A turn of these answers many questions
    /// about roles faster: one heartbeat can bring hundreds of failure reports.
    pub(crate) fn with_later_role_changes(self) -> Vec<Record> {
        let is_change = |record: &&Record| {
            matches!(
                record.event,
                Event::SlotsMoved { .. }
                    | Event::Reconfigured { .. }
                    | Event::Promoted { .. }
                    | Event::RoleSeen { .. }
            )
        };
        let mut records = self.records.iter().skip(self.index);
        records.next().into_iter().chain(records.filter(is_change)).cloned().collect()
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

    /// Whether a node is flagged FAIL just after the present event.
    pub(crate) fn has_failed(self, view: &dyn NodeView, node: NodeIx) -> bool {
        let undone = self.later().find_map(|event| match event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } if *subject == node => {
                Some(false)
            }
            Event::FailCleared { subject, .. } if *subject == node => Some(true),
            _ => None,
        });
        undone.unwrap_or_else(|| view.peer(node).is_some_and(|seen| seen.flags.any(NodeFlags::FAIL)))
    }

    /// Whether a node, possibly the view's own, is a master just after the present event.
    pub(crate) fn is_master(self, view: &dyn NodeView, other: NodeIx) -> bool {
        let undone = self.later().find_map(|event| match event {
            Event::Reconfigured { was_master, .. } if other == view.me() => Some(*was_master),
            Event::Promoted { .. } if other == view.me() => Some(false),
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
    pub(crate) last_vote_epoch: Epoch,
}

impl OwnState {
    pub(crate) fn of(view: &dyn NodeView) -> OwnState {
        OwnState { node: view.me(), last_vote_epoch: view.last_vote_epoch() }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    #[test]
    fn the_later_events_of_the_same_node_are_undone() {
        let events = [
            (0, Event::StateOk),
            (1, moved(1, 0, 9, false)),
            (0, moved(2, 0, 9, false)),
            (0, role_seen(1, None)),
            (0, Event::FailCleared { subject: node(2), why: FailCleared::NobodyServesItsSlots }),
            (0, promoted(PromotionCause::Election, 2, 9)),
        ];
        let records = events.map(|(place, event)| Record { at_ns: 0, place: Some(Place(place)), event });
        let world = FakeWorld::new(3, 0);
        let slot = Slot::new(0).expect("a slot");
        let view = &world.places[0].node;
        for (index, is_done) in [(0, false), (5, true)] {
            let turn = Turn::at(&records, index);
            assert_eq!(turn.owner(view, slot), Some(node(if is_done { 0 } else { 2 })));
            assert_eq!([0, 2].map(|it| turn.slots(view, node(it)).contains(slot)), [is_done, !is_done]);
            assert_eq!([0, 1].map(|it| turn.is_master(view, node(it))), [is_done; 2]);
            assert_eq!(turn.has_failed(view, node(2)), !is_done);
            assert_eq!((turn.earlier().count(), turn.later().count()), if is_done { (4, 0) } else { (0, 4) });
        }
    }

    #[test]
    fn a_deadline_has_no_events() {
        assert_eq!(Turn::default().earlier().chain(Turn::default().later()).count(), 0);
    }
}
