//! The cluster at one instant, with the accessors that an invariant needs.

use std::fmt;
use std::time::Duration;

use rcsim_observe::{NodeView, PeerView, Place, Process, WorldView};
use rcsim_protocol::{Epoch, NodeFlags, SLOT_COUNT, SlotSet, key_slot};

/// The cluster at one instant, as an invariant sees it.
#[derive(Clone, Copy)]
pub struct ClusterView<'a> {
    world: &'a dyn WorldView,
}

/// A node whose process runs or is paused. Its answers are its own beliefs, which may be outdated. It prints as its name.
#[derive(Clone, Copy)]
pub struct ClusterNode<'a> {
    world: &'a dyn WorldView,
    place: Place,
    view: &'a dyn NodeView,
}

impl<'a> ClusterView<'a> {
    /// The cluster in the result of [`Simulation::look`](crate::Simulation::look), or in a condition of `run_until`.
    pub fn of(world: &'a dyn WorldView) -> ClusterView<'a> {
        ClusterView { world }
    }

    /// The virtual time since the start.
    pub fn now(self) -> Duration {
        Duration::from_nanos(self.world.now_ns())
    }

    /// The nodes that have a process, including paused ones.
    pub fn nodes(self) -> impl Iterator<Item = ClusterNode<'a>> + Clone {
        (0..self.world.place_count()).filter_map(move |index| self.node_at(Place(index)))
    }

    /// Those of [`nodes`](Self::nodes) that see themselves as masters.
    pub fn masters(self) -> impl Iterator<Item = ClusterNode<'a>> + Clone {
        self.nodes().filter(|node| node.is_master())
    }

    /// Those of [`nodes`](Self::nodes) that see themselves as replicas.
    pub fn replicas(self) -> impl Iterator<Item = ClusterNode<'a>> + Clone {
        self.nodes().filter(|node| node.is_replica())
    }

    /// The node of this name, such as `n1`; `None` if it is down, or if this cluster has fewer nodes.
    ///
    /// # Panics
    /// If the name is neither that of a node nor of the form `n12`. A misspelt node would seem to be down for ever.
    pub fn node(self, name: &str) -> Option<ClusterNode<'a>> {
        let mut places = (0..self.world.place_count()).map(Place);
        let Some(place) = places.find(|place| self.world.place_name(*place) == name) else {
            let is_numbered = name.strip_prefix('n').is_some_and(|number| number.parse::<u16>().is_ok());
            assert!(is_numbered, "there is no node {name:?}");
            return None;
        };
        self.node_at(place)
    }

    /// Whether no slot is down, as the row `down` of a report counts it. A master serves nothing while it is paused or
    /// stalled, while it refuses reads, and from the moment at which it is cut off.
    pub fn serves_all_slots(self) -> bool {
        self.served_slots().len() == SLOT_COUNT
    }

    pub(crate) fn served_slots(self) -> SlotSet {
        let served = (0..self.world.place_count()).map(|index| self.world.served_slots(Place(index)));
        served.filter(|slots| !slots.is_empty()).fold(SlotSet::empty(), |all, slots| all.union(&slots))
    }

    /// Everything else that is known about processes, disks and the network.
    pub fn world(self) -> &'a dyn WorldView {
        self.world
    }

    fn node_at(self, place: Place) -> Option<ClusterNode<'a>> {
        Some(ClusterNode { world: self.world, place, view: self.world.node(place)? })
    }
}

impl<'a> ClusterNode<'a> {
    /// Its name, such as `n1`.
    pub fn name(self) -> String {
        self.world.place_name(self.place)
    }

    /// Whether its process runs; otherwise it is paused.
    pub fn is_running(self) -> bool {
        self.world.process(self.place) == Process::Running
    }

    /// Whether it is a master, with or without slots.
    pub fn is_master(self) -> bool {
        self.flags(self, NodeFlags::MASTER)
    }

    /// Whether it is a replica.
    pub fn is_replica(self) -> bool {
        self.flags(self, NodeFlags::SLAVE)
    }

    /// The name of the master that it replicates, which may be down.
    pub fn master_name(self) -> Option<String> {
        let master = self.entry_of(self)?.master?;
        Some(self.world.place_name(self.world.place_of(master)?))
    }

    /// The slots that it claims.
    pub fn slots(self) -> SlotSet {
        self.entry_of(self).map(|myself| myself.slots).unwrap_or_default()
    }

    /// Whether it claims the slot of this key.
    pub fn owns(self, key: &str) -> bool {
        self.view.owner(key_slot(key.as_bytes())) == Some(self.view.me())
    }

    /// Whether it has this key in memory, even in a slot that it does not own.
    pub fn has_key(self, key: &str) -> bool {
        self.world.stored_value(self.place, key.as_bytes()).is_some()
    }

    /// Whether it runs, and would accept a write to this key now.
    pub fn accepts_write(self, key: &str) -> bool {
        self.is_running() && self.view.accepts_write(key_slot(key.as_bytes()))
    }

    /// Whether it reports `cluster_state:ok`.
    pub fn is_cluster_ok(self) -> bool {
        self.view.state_ok()
    }

    /// The epoch of its claim to its slots.
    pub fn config_epoch(self) -> Epoch {
        self.view.config_epoch()
    }

    /// The greatest epoch that it has heard of.
    pub fn current_epoch(self) -> Epoch {
        self.view.current_epoch()
    }

    /// Whether it has flagged the other node as FAIL.
    pub fn sees_as_failed(self, other: ClusterNode<'_>) -> bool {
        self.flags(other, NodeFlags::FAIL)
    }

    /// Everything else that it knows.
    pub fn view(self) -> &'a dyn NodeView {
        self.view
    }

    fn entry_of(self, other: ClusterNode<'_>) -> Option<PeerView> {
        self.view.peer(other.view.me())
    }

    fn flags(self, other: ClusterNode<'_>, flags: NodeFlags) -> bool {
        self.entry_of(other).is_some_and(|entry| entry.flags.any(flags))
    }
}

impl PartialEq for ClusterNode<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.place == other.place
    }
}

impl Eq for ClusterNode<'_> {}

impl fmt::Display for ClusterNode<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.name())
    }
}

impl fmt::Debug for ClusterNode<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl fmt::Debug for ClusterView<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_list().entries(self.nodes()).finish()
    }
}
