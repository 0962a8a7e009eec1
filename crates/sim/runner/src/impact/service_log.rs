//! Notes which running master has which slots, and whether clients can reach it.

use rcsim_check::SlotService;
use rcsim_observe::impact::DownCause;
use rcsim_observe::{Place, Process, WorldView};
use rcsim_protocol::{Slot, SlotSet};
use rcsim_world::At;

/// A change in the slots that a master offers, or in the reason why it offers none.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) at_ns: u64,
    pub(super) master: Place,
    /// As ranges, because a resharding has thousands of changes and a set takes 2 KB.
    pub(super) gained: Vec<(Slot, Slot)>,
    pub(super) lost: Vec<(Slot, Slot)>,
    /// Why it does not offer the slots that it has lost, now or earlier.
    pub(super) cause: DownCause,
}

/// The changes so far.
#[derive(Clone, Debug, Default)]
pub(super) struct ServiceLog {
    changes: Vec<Change>,
    /// Whether the cluster had slots at time 0. Otherwise a slot can only be down after it was served once.
    starts_formed: bool,
    /// The number of changes that lead to the state at time 0.
    initial_changes: usize,
    /// By place.
    masters: Vec<Master>,
    has_cuts: bool,
}

#[derive(Clone, Debug, Default)]
struct Master {
    /// The slots that it offers to those who reach it. It may still refuse their requests.
    slots: SlotSet,
    is_cut_off: bool,
    /// The cause of its last change.
    cause: Option<DownCause>,
}

impl Master {
    fn reachable_slots(&self) -> SlotSet {
        if self.is_cut_off { SlotSet::empty() } else { self.slots.clone() }
    }
}

impl ServiceLog {
    pub(super) fn new(service: &SlotService, view: At<'_>) -> ServiceLog {
        let mut log = ServiceLog { starts_formed: service.has_served(), ..ServiceLog::default() };
        (0..view.place_count()).for_each(|place| log.look_at(Place(place), view));
        log.initial_changes = log.changes.len();
        log
    }

    /// Those that lead to the state at time 0, and the later ones.
    pub(super) fn changes(&self) -> (&[Change], &[Change]) {
        self.changes.split_at(self.initial_changes)
    }

    pub(super) fn starts_formed(&self) -> bool {
        self.starts_formed
    }

    /// The slots that each node offers now to the clients.
    pub(super) fn offers(&self) -> impl Iterator<Item = (Place, SlotSet)> {
        (0..).map(Place).zip(self.masters.iter().map(Master::reachable_slots))
    }

    /// Notes what a node offers now.
    pub(super) fn look_at(&mut self, place: Place, view: At<'_>) {
        if self.masters.len() <= place.index() {
            self.masters.resize(place.index() + 1, Master::default());
        }
        self.update(place, view.claimed_slots(place), view);
    }

    /// Notes who is cut off, after a fault of the network has begun or ended.
    pub(super) fn look_at_network(&mut self, has_cuts: bool, view: At<'_>) {
        self.has_cuts = has_cuts;
        for place in (0..self.masters.len() as u32).map(Place) {
            self.update(place, self.masters[place.index()].slots.clone(), view);
        }
    }

    fn update(&mut self, place: Place, slots: SlotSet, view: At<'_>) {
        let is_cut_off = self.has_cuts && !slots.is_empty() && view.is_cut_off(place);
        let cause = if is_cut_off { DownCause::CutOff } else { cause_of_loss(place, view) };
        let master = Master { slots, is_cut_off, cause: Some(cause) };
        let after = master.reachable_slots();
        let earlier = std::mem::replace(&mut self.masters[place.index()], master);
        let before = earlier.reachable_slots();
        if before != after || earlier.cause != Some(cause) {
            self.changes.push(Change {
                at_ns: view.now_ns(),
                master: place,
                gained: after.without(&before).runs(),
                lost: before.without(&after).runs(),
                cause,
            });
        }
    }
}

fn cause_of_loss(place: Place, view: At<'_>) -> DownCause {
    match (view.process(place), view.node(place)) {
        (Process::Paused, _) => DownCause::Paused,
        (Process::Running, Some(_)) => DownCause::GaveUp,
        _ => DownCause::ProcessDown,
    }
}
