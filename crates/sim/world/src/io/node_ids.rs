//! Maps node IDs to hosts and back. A host gets a new node ID after CLUSTER RESET HARD or the loss of its nodes.conf.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::{Event, Place};
use rcsim_protocol::NodeIx;

/// The node IDs that have run on the simulated hosts.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeIds {
    /// The host on which each node ID runs, or ran last, by node index.
    places: Vec<Option<Place>>,
    /// The node ID that runs on each host, or ran there last.
    latest: LiteMap<Place, NodeIx>,
    /// The virtual time in ns at which each node ID first started. IDs that have run since before time 0 are left out.
    first_start_ns: BTreeMap<NodeIx, u64>,
}

impl NodeIds {
    /// Records that a node ID belongs to a host.
    pub(crate) fn assign_id_to_host(&mut self, node: NodeIx, place: Place) {
        self.places.resize(self.places.len().max(node.index() + 1), None);
        self.places[node.index()] = Some(place);
        self.latest.insert(place, node);
    }

    /// Updates the tables if the event says that a node has started or changed its ID.
    pub(crate) fn update_from_event(&mut self, place: Place, event: &Event, now_ns: u64) {
        if let Event::Started { node, .. } | Event::IdentityChanged { node } = event {
            self.assign_id_to_host(*node, place);
            self.first_start_ns.entry(*node).or_insert(now_ns);
        }
    }

    pub(crate) fn place_of(&self, node: NodeIx) -> Option<Place> {
        *self.places.get(node.index())?
    }

    pub(crate) fn latest_node_id_on(&self, place: Place) -> Option<NodeIx> {
        self.latest.get(&place).copied()
    }

    /// Lets all node IDs so far count as running since before time 0.
    pub(crate) fn forget_first_starts(&mut self) {
        self.first_start_ns.clear();
    }

    pub(crate) fn first_start_times_ns(&self) -> &BTreeMap<NodeIx, u64> {
        &self.first_start_ns
    }

    pub(super) fn assert_bookkeeping(&self) {
        for node in self.latest.values().chain(self.first_start_ns.keys()) {
            assert!(self.place_of(*node).is_some(), "{node:?} has no host");
        }
    }
}
