//! Compares the view of a restarted node with the view that it last saved in nodes.conf.
//!
//! A node may add to its view at the start: it claims or imports the slots of keys that it finds (BT-7). So only losses
//! are reported.

use litemap::LiteMap;
use rcsim_observe::reason::SlotMark;
use rcsim_observe::{Event, NodeView, Place};
use rcsim_protocol::{Epoch, NodeIx, Slot, SlotSet};

use crate::facts::own_role::is_master;
use crate::scene::Scene;
use crate::violation::Clause;

/// The parts of a view that every change saves.
#[derive(Clone)]
struct SavedView {
    me: NodeIx,
    at_ns: u64,
    /// The number of times that the disk had been emptied.
    emptied: u32,
    /// Whether the file may have another view by now.
    is_outdated: bool,
    is_master: bool,
    owners: Owners,
    open_slots: Vec<OpenSlot>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct OpenSlot {
    slot: Slot,
    mark: SlotMark,
    other: NodeIx,
}

/// The masters with slots. Each save updates them in place, because copying a set of slots takes an atomic operation.
#[derive(Clone, Default)]
struct Owners {
    /// The owners with their config epochs, in the order in which they were read.
    nodes: Vec<(NodeIx, Epoch)>,
    /// The slots of each owner by node index, also for former owners.
    slots: Vec<SlotSet>,
}

impl Owners {
    fn read(&mut self, view: &dyn NodeView) {
        self.nodes.clear();
        view.visit_masters_with_slots(&mut |node, epoch, slots| {
            self.nodes.push((node, epoch));
            if self.slots.len() <= node.index() {
                self.slots.resize_with(node.index() + 1, SlotSet::empty);
            }
            if !self.slots[node.index()].shares_bits_with(slots) {
                self.slots[node.index()] = slots.clone();
            }
        });
    }
}

/// The last saved view of each place.
#[derive(Clone, Default)]
pub(super) struct SavedViews {
    views: LiteMap<Place, SavedView>,
    /// The last saved views of processes that were killed. The next process may save before it reports its start.
    left_behind: LiteMap<Place, SavedView>,
}

impl SavedViews {
    /// Handles an event; at a start, returns what the node has lost, in words that follow "has forgotten".
    pub(super) fn observe(&mut self, place: Place, event: &Event, scene: Scene<'_>) -> Option<Clause> {
        let node = scene.world.node(place);
        match event {
            // A server binary may have read packets before it shows its start.
            Event::ConfigSaved { .. } => {
                let node = node.filter(|node| !node.is_binary())?;
                let owners = self.views.get_mut(&place).map(|it| std::mem::take(&mut it.owners));
                self.views.insert(place, SavedView::of(place, node, owners.unwrap_or_default(), scene));
            }
            Event::Paused => self.drop_incomplete(place, scene),
            Event::Crashed => {
                self.drop_incomplete(place, scene);
                self.left_behind.remove(&place);
                self.views.remove(&place).and_then(|saved| self.left_behind.insert(place, saved));
            }
            Event::PoweredOff | Event::Exited { .. } => {
                self.views.remove(&place);
                self.left_behind.remove(&place);
            }
            Event::Started { .. } => {
                let saved = self.left_behind.remove(&place)?;
                let node = node?;
                let is_comparable = !saved.is_outdated
                    && saved.me == node.me()
                    && saved.emptied == scene.world.disk_emptied(place)
                    && !node.is_binary();
                return is_comparable.then(|| saved.lost_in(node, scene)).flatten();
            }
            // The save of a later change may reach the file before its event.
            Event::SlotsMoved { .. }
            | Event::SlotClosed { .. }
            | Event::RoleSeen { .. }
            | Event::Promoted { .. }
            | Event::Reconfigured { .. }
            | Event::ConfigEpochChanged { .. }
            | Event::NodeRemoved { .. } => self.views.get_mut(&place)?.is_outdated = true,
            _ => (),
        }
        None
    }

    /// A view is that after the whole iteration, so it may have changes that only the next iteration saves.
    fn drop_incomplete(&mut self, place: Place, scene: Scene<'_>) {
        self.views.retain(|at, saved| *at != place || scene.has_had_iterations(place, saved.at_ns));
    }
}

impl SavedView {
    fn of(place: Place, node: &dyn NodeView, mut owners: Owners, scene: Scene<'_>) -> SavedView {
        owners.read(node);
        SavedView {
            me: node.me(),
            at_ns: scene.now_ns,
            emptied: scene.world.disk_emptied(place),
            is_master: is_master(node),
            is_outdated: false,
            owners,
            open_slots: open_slots(node),
        }
    }

    fn lost_in(&self, node: &dyn NodeView, scene: Scene<'_>) -> Option<Clause> {
        if self.is_master != is_master(node) {
            let (role, case) = if self.is_master {
                ("master", "that it is a master")
            } else {
                ("replica", "that it is a replica")
            };
            return Some((format!("that it is a {role}"), case));
        }
        let still_open = open_slots(node);
        if let Some(OpenSlot { slot, mark, .. }) =
            self.open_slots.iter().find(|open| self.is_master && !still_open.contains(open))
        {
            let state = if *mark == SlotMark::Migrating { "migrating" } else { "importing" };
            return Some((format!("that slot {slot} is {state}"), "that slot # is migrating or importing"));
        }
        let Owners { nodes, slots } = &self.owners;
        nodes.iter().find_map(|(owner, epoch)| match node.stray_slot(&slots[owner.index()], *owner) {
            Some(slot) => {
                Some((format!("that {} owns slot {slot}", scene.name(*owner)), "that N owns slot #"))
            }
            None => (node.peer(*owner)?.config_epoch < *epoch).then(|| {
                (
                    format!("that {} has the config epoch {epoch}", scene.name(*owner)),
                    "that N has the config epoch #",
                )
            }),
        })
    }
}

/// The marks that nodes.conf has room for. Of a slot with both, the file has only the migrating one.
fn open_slots(node: &dyn NodeView) -> Vec<OpenSlot> {
    let migrating = node.migrating();
    let mut importing = node.importing();
    importing.retain(|(slot, _)| migrating.iter().all(|(other_slot, _)| other_slot != slot));
    let mut open = Vec::new();
    for (mark, slots) in [(SlotMark::Migrating, migrating), (SlotMark::Importing, importing)] {
        open.extend(slots.into_iter().map(|(slot, other)| OpenSlot { slot, mark, other }));
    }
    open
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The violations of S15 if the first node saves, dies after a delay, and starts with a changed view.
    fn violations(delay_ns: u64, change: impl FnOnce(&mut FakeNode)) -> usize {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[0].node.migrating.insert(Slot::FIRST, node(1));
        bench.event(0, Event::ConfigSaved { fsync: false });
        bench.advance(delay_ns);
        bench.crash(0);
        change(&mut bench.world.places[0].node);
        bench.restart(0);
        bench.broken("S15")
    }

    #[test]
    fn nc_3_a_restart_restores_the_saved_slots_marks_and_epochs() {
        assert_eq!(violations(SECOND, |_| ()), 0);
        assert_eq!(violations(SECOND, |view| view.migrating.clear()), 1);
        assert_eq!(violations(SECOND, |view| view.move_slots(1, 2, Epoch(9))), 1);
        assert_eq!(violations(SECOND, |view| view.set_epoch(node(1), Epoch::ZERO)), 1);
    }

    #[test]
    fn nc_3_a_restart_keeps_the_direction_of_an_open_slot() {
        assert_eq!(violations(SECOND, |view| view.importing = std::mem::take(&mut view.migrating)), 1);
    }

    #[test]
    fn nc_3_of_two_marks_on_a_slot_only_the_migrating_one_must_survive() {
        for (keeps_migrating, broken) in [(true, 0), (false, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.places[0].node.migrating.insert(Slot::FIRST, node(1));
            bench.world.places[0].node.importing.insert(Slot::FIRST, node(2));
            bench.event(0, SAVED);
            bench.advance(SECOND);
            bench.crash(0);
            let view = &mut bench.world.places[0].node;
            let lost = if keeps_migrating { &mut view.importing } else { &mut view.migrating };
            lost.clear();
            bench.restart(0);
            assert_eq!(bench.broken("S15"), broken, "{keeps_migrating}");
        }
    }

    #[test]
    fn a_save_right_before_a_crash_may_be_incomplete() {
        assert_eq!(violations(1000, |view| view.migrating.clear()), 0);
    }
}
