//! Notes which running master has which slots, and whether clients can reach it.

use rcsim_check::SlotService;
use rcsim_observe::impact::DownCause;
use rcsim_observe::{Place, Process, WorldView};
use rcsim_protocol::{NodeFlags, NodeIx, Slot, SlotSet};
use rcsim_scenario::Scenario;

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
    /// The hosts of the scenario's clients.
    clients: Vec<u32>,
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
    pub(super) fn new(scenario: &Scenario, service: &SlotService, view: &dyn WorldView) -> ServiceLog {
        let is_client = |name: &String| scenario.clients.iter().any(|client| client.name == *name);
        let hosts = (0..).zip(view.host_addresses());
        let mut log = ServiceLog {
            starts_formed: service.has_served(),
            clients: hosts.filter(|(_, (_, name))| is_client(name)).map(|(host, _)| host).collect(),
            ..ServiceLog::default()
        };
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
    pub(super) fn look_at(&mut self, place: Place, view: &dyn WorldView) {
        if self.masters.len() <= place.index() {
            self.masters.resize(place.index() + 1, Master::default());
        }
        let node = if view.process(place) == Process::Running { view.node(place) } else { None };
        let master = node.and_then(|node| node.peer(node.me())).filter(|me| me.flags.any(NodeFlags::MASTER));
        self.update(place, master.map_or_else(SlotSet::empty, |me| me.slots), view);
    }

    /// Notes who is cut off, after a fault of the network has begun or ended.
    pub(super) fn look_at_network(&mut self, has_cuts: bool, view: &dyn WorldView) {
        self.has_cuts = has_cuts;
        for place in (0..self.masters.len() as u32).map(Place) {
            self.update(place, self.masters[place.index()].slots.clone(), view);
        }
    }

    fn update(&mut self, place: Place, slots: SlotSet, view: &dyn WorldView) {
        let is_cut_off = self.has_cuts && !slots.is_empty() && self.is_cut_off(place, view);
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

    /// A master that only some clients reach is cut off if it is on the side of the minority. On the other side, it is
    /// those clients that are cut off.
    fn is_cut_off(&self, master: Place, view: &dyn WorldView) -> bool {
        let meets = |host: u32| {
            // A master can dial another node, but no client.
            let is_rejected = view.is_path_rejected(host, master.0)
                && (self.clients.contains(&host) || view.is_path_rejected(master.0, host));
            !is_rejected && !view.is_path_cut(master.0, host) && !view.is_path_cut(host, master.0)
        };
        let is_in_minority = || {
            let Some(node) = view.node(master) else { return false };
            let has_slots = |peer: &NodeIx| node.peer(*peer).is_some_and(|peer| !peer.slots.is_empty());
            let masters: Vec<_> = node.table().into_iter().filter(has_slots).collect();
            let is_met =
                |peer: &&NodeIx| view.place_of(**peer).is_none_or(|place| place == master || meets(place.0));
            masters.iter().filter(is_met).count() <= masters.len() / 2
        };
        match self.clients.iter().filter(|client| meets(**client)).count() {
            _ if self.clients.is_empty() => is_in_minority(),
            0 => true,
            reached => reached < self.clients.len() && is_in_minority(),
        }
    }
}

fn cause_of_loss(place: Place, view: &dyn WorldView) -> DownCause {
    match (view.process(place), view.node(place)) {
        (Process::Paused, _) => DownCause::Paused,
        (Process::Running, Some(_)) => DownCause::GaveUp,
        _ => DownCause::ProcessDown,
    }
}
