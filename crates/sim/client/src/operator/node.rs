//! A node in the manager's list.
//!
//! Rules: CL-4, CL-6.

use rcsim_protocol::{Slot, SlotSet};

use super::listing::{Endpoint, Holdings, NodesLine};
use super::single::Single;

/// A node of the cluster.
#[derive(Clone, Debug)]
pub(crate) struct ClusterNode {
    /// The host as given by the user, or as listed by another node.
    pub(crate) host: String,
    pub(crate) port: u16,
    /// 0 if unknown.
    pub(crate) bus_port: u16,
    /// The node's id; empty if unknown.
    pub(crate) id: String,
    /// The node's flags, as it reports them itself.
    pub(crate) flags: Vec<String>,
    /// Whether any node lists it as a replica.
    pub(crate) is_replica: bool,
    /// Whether any node lists it as failed or without an address.
    pub(crate) is_unreachable: bool,
    /// The id of its master. While a cluster is being created, of its future master.
    pub(crate) replicates: Option<String>,
    /// The number of its replicas.
    pub(crate) replicas: usize,
    /// The slots that it reports.
    pub(crate) holdings: Holdings,
    /// Whether the node's new configuration has not been sent yet.
    pub(crate) is_dirty: bool,
    /// The node's weight for `rebalance` (CL-34).
    pub(crate) weight: Single,
    /// The number of slots above its share (CL-35).
    pub(crate) balance: i32,
}

impl ClusterNode {
    pub(crate) fn new(endpoint: Endpoint) -> ClusterNode {
        ClusterNode {
            host: endpoint.host,
            port: endpoint.port,
            bus_port: endpoint.bus_port,
            id: String::new(),
            flags: Vec::new(),
            is_replica: false,
            is_unreachable: false,
            replicates: None,
            replicas: 0,
            holdings: Holdings::default(),
            is_dirty: false,
            weight: Single::whole(1),
            balance: 0,
        }
    }

    /// Updates the node from a line of CLUSTER NODES. A flag that one line sets is not cleared by another line.
    pub(crate) fn learn(&mut self, line: &NodesLine<'_>) {
        line.id.clone_into(&mut self.id);
        self.flags = line.flags.iter().map(|flag| (*flag).to_owned()).collect();
        self.is_unreachable |=
            line.flags.iter().any(|flag| matches!(*flag, "noaddr" | "disconnected" | "fail"));
        if line.flags.contains(&"slave") {
            self.is_replica = true;
            self.replicates = Some(line.master.to_owned());
        }
    }

    /// `host:port`.
    pub(crate) fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// Whether the node is a master and will stay one.
    pub(crate) fn is_master(&self) -> bool {
        !self.is_replica && self.replicates.is_none()
    }

    pub(crate) fn slots(&self) -> &SlotSet {
        &self.holdings.slots
    }

    pub(crate) fn owns(&self, slot: Slot) -> bool {
        self.holdings.slots.contains(slot)
    }

    pub(crate) fn is_migrating(&self, slot: Slot) -> bool {
        self.holdings.migrating.iter().any(|(open, _)| *open == slot)
    }

    pub(crate) fn is_importing(&self, slot: Slot) -> bool {
        self.holdings.importing.iter().any(|(open, _)| *open == slot)
    }
}
