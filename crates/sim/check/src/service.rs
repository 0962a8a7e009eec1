//! Tracks which slots are served, and since when others are not.
//!
//! A slot is served if a running node owns it, has loaded its data, and reports the cluster as up or allows reads
//! anyway. A node is checked again only after an event that concerns it. This module does not judge: the cluster may be
//! down on purpose.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{
    Ending, Event, NoService, NodeView, Outage, PeerView, Place, Process, Record, WorldView,
};
use rcsim_protocol::{NodeFlags, NodeIx, SLOT_COUNT, SharedSort, Slot, SlotSet};

use crate::facts::claims::Claims;
use crate::facts::past_events::is_silence;
use crate::ledger::{WriteLedger, why_not_served};

/// The served slots of each place, and when each slot was last given up.
#[derive(Clone, Debug)]
pub struct SlotService {
    /// For each place, the slots that it serves.
    served: Vec<SlotSet>,
    /// For each slot, when a place last stopped serving it, in ns.
    withdrawn_ns: Vec<Option<u64>>,
    /// Running nodes that see the cluster as down, and since when, in ns.
    down_views: LiteMap<Place, u64>,
    /// The slots of the masters that are down when a recorded cluster starts, until they run.
    absent_owners: LiteMap<Place, SlotSet>,
    has_served: bool,
}

impl Default for SlotService {
    fn default() -> SlotService {
        SlotService {
            served: Vec::new(),
            withdrawn_ns: vec![None; usize::from(SLOT_COUNT)],
            down_views: LiteMap::new(),
            absent_owners: LiteMap::new(),
            has_served: false,
        }
    }
}

impl SlotService {
    /// Reads the initial state of the world.
    pub fn start(&mut self, world: &dyn WorldView) {
        (0..world.place_count()).for_each(|place| self.look_at(Place(place), world.now_ns(), world));
        let places = || (0..world.place_count()).map(Place);
        let nodes = || places().filter_map(|place| world.node(place));
        // A recorded cluster may be down from the start, but it has been formed.
        self.has_served = self.has_served || nodes().any(|node| node.assigned_slots() > 0);
        let absent =
            (0..world.node_count()).map(NodeIx).filter_map(|node| Some((node, world.place_of(node)?)));
        for (master, place) in absent.filter(|(_, place)| world.node(*place).is_none()) {
            let seen = nodes().filter_map(|node| node.peer(master));
            self.absent_owners.insert(place, seen.fold(SlotSet::empty(), |all, peer| all.union(&peer.slots)));
        }
    }

    /// Handles a record; `world` is the state after it.
    pub fn observe(&mut self, record: &Record, world: &dyn WorldView) {
        if let Some(place) = SlotService::concerned_node(record, world) {
            self.look_at(place, record.at_ns, world);
        }
    }

    /// The node of a record, if its process, its slots or its cluster state may have changed.
    pub fn concerned_node(record: &Record, world: &dyn WorldView) -> Option<Place> {
        let me = world.node(record.place?).map(|node| node.me());
        if changes_service(&record.event) || Claims::may_change(&record.event, me) {
            record.place
        } else {
            None
        }
    }

    /// Whether a cluster has been formed.
    pub fn has_served(&self) -> bool {
        self.has_served
    }

    fn look_at(&mut self, place: Place, now_ns: u64, world: &dyn WorldView) {
        if self.served.len() <= place.index() {
            self.served.resize(place.index() + 1, SlotSet::empty());
        }
        let runs = world.process(place) == Process::Running;
        if runs {
            self.absent_owners.remove(&place);
        }
        match world.node(place) {
            Some(node) if runs && !node.state_ok() => _ = self.down_views.entry(place).or_insert(now_ns),
            _ => _ = self.down_views.remove(&place),
        }
        let serves = serves_slots(place, world);
        let before = std::mem::replace(&mut self.served[place.index()], serves.clone());
        self.has_served |= !serves.is_empty() && !self.down_views.contains_key(&place);
        if before != serves {
            for (first, last) in before.without(&serves).runs() {
                self.withdrawn_ns[first.index()..=last.index()].fill(Some(now_ns));
            }
        }
    }

    /// The present state of the cluster, with the unreachable writes from the last count of the ledger.
    pub fn ending(&self, ledger: &WriteLedger, world: &dyn WorldView) -> Ending {
        // A node that knows no other node is not part of a cluster.
        let is_member = |place: &Place| world.node(*place).is_some_and(|node| node.table().len() > 1);
        let down_views = self.down_views.iter().filter(|(place, _)| is_member(place));
        Ending {
            has_served: self.has_served,
            outages: self.outages(ledger.claims(), world),
            down_views: down_views.map(|(place, since_ns)| (*place, *since_ns)).collect(),
            unreachable: ledger.unreachable(),
        }
    }

    /// The slots that no node serves, by reason. `claims` are the present or last claims of the nodes.
    fn outages(&self, claims: &Claims, world: &dyn WorldView) -> Vec<Outage> {
        let served = self.served.iter().fold(SlotSet::empty(), |all, slots| all.union(slots));
        let mut missing = SlotSet::range(Slot::FIRST, Slot::LAST).without(&served);
        let mut groups: LiteMap<NoService, (SlotSet, BTreeSet<Place>)> = LiteMap::new();
        let mut owning: Vec<_> = claims.owning().collect();
        owning.shared_sort_by_key(|(place, claim)| (std::cmp::Reverse(claim.epoch), *place));
        let absent = self.absent_owners.iter().map(|(place, slots)| (*place, slots));
        for (place, slots) in owning.into_iter().map(|(place, claim)| (place, &claim.slots)).chain(absent) {
            let mine = missing.intersection(slots);
            if !mine.is_empty() {
                missing = missing.without(&mine);
                let (slots, owners) = groups.entry(why_not_served(place, world)).or_default();
                *slots = slots.union(&mine);
                owners.insert(place);
            }
        }
        let missing = missing.without(&served_outside(world));
        if !missing.is_empty() {
            groups.insert(NoService::NoOwner, (missing, BTreeSet::new()));
        }
        let outage = |(why, (slots, owners)): (NoService, (SlotSet, BTreeSet<Place>))| Outage {
            since_ns: self.unserved_since(&slots),
            slots,
            why,
            owners: owners.into_iter().collect(),
        };
        groups.into_iter().map(outage).collect()
    }

    /// When the first of these unserved slots was last served.
    fn unserved_since(&self, slots: &SlotSet) -> Option<u64> {
        slots.iter().filter_map(|slot| self.withdrawn_ns[slot.index()]).min()
    }
}

/// The slots of masters outside of the simulation that a running node takes for up.
fn served_outside(world: &dyn WorldView) -> SlotSet {
    let outside = (0..world.node_count()).map(NodeIx).filter(|node| world.place_of(*node).is_none());
    let places = (0..world.place_count()).map(Place);
    let running = places.filter(|place| world.process(*place) == Process::Running);
    let views: Vec<&dyn NodeView> = running.filter_map(|place| world.node(place)).collect();
    let seen = outside.flat_map(|node| views.iter().filter_map(move |view| view.peer(node)));
    let serves = |peer: &PeerView| peer.flags.any(NodeFlags::MASTER) && !peer.flags.any(NodeFlags::FAIL);
    seen.filter(serves).fold(SlotSet::empty(), |all, peer| all.union(&peer.slots))
}

/// The slots that the node at a place serves now.
fn serves_slots(place: Place, world: &dyn WorldView) -> SlotSet {
    let runs = world.process(place) == Process::Running;
    let is_up = |node: &dyn NodeView| node.state_ok() || node.settings().cluster_allow_reads_when_down;
    let node = world.node(place).filter(|node| runs && is_up(*node) && !node.is_loading());
    let myself = node.and_then(|node| node.peer(node.me()));
    let master = myself.filter(|myself| myself.flags.any(NodeFlags::MASTER));
    master.map_or_else(SlotSet::empty, |myself| myself.slots)
}

fn changes_service(event: &Event) -> bool {
    is_silence(event)
        || matches!(
            event,
            Event::StateOk | Event::StateFail { .. } | Event::Resumed | Event::DataLoaded { .. }
        )
}
