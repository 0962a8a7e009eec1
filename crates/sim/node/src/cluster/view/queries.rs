//! What follows from the node table alone: the masters and replicas of shards, and the answers of voters.

use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use super::View;
use crate::cluster::refusals::Ballot;

impl View {
    /// Forgets the answers to my last request.
    pub(crate) fn clear_ballots(&mut self) {
        for node in self.others() {
            if self.ballot_of(node) != Ballot::Open {
                self.peer_mut(node).details_mut().ballot = Ballot::Open;
            }
        }
    }

    pub(crate) fn ballot_of(&self, voter: NodeIx) -> Ballot {
        self.peer(voter).details().ballot
    }

    pub(crate) fn count_working_replicas(&self, master: NodeIx) -> u32 {
        let replicas = &self.peer(master).details().replicas;
        replicas.iter().filter(|replica| !self.flags(**replica).any(NodeFlags::FAIL)).count() as u32
    }

    /// A node without a role counts as a master, such as one that nodes.conf has so far only named as a master.
    pub(crate) fn any_master_has_replicas(&self) -> bool {
        self.order().iter().any(|node| {
            !self.flags(*node).any(NodeFlags::SLAVE) && !self.peer(*node).details().replicas.is_empty()
        })
    }

    /// Follows the chain of masters from a node to its end. A node within a replication cycle is its own result
    /// (DV-77). For a node that leads into a cycle, the result is some node of the cycle; a real server loops forever.
    pub(crate) fn root_master_of(&self, node: NodeIx) -> NodeIx {
        let mut top = node;
        for _ in self.order() {
            match self.peer(top).master {
                Some(master) => top = master,
                None => break,
            }
            if top == node {
                break;
            }
        }
        top
    }

    /// Whether a node is in my table, and lacks the flag `nofailover` there (DV-143).
    pub(crate) fn allows_failover(&self, node: NodeIx) -> bool {
        self.knows(node) && !self.flags(node).any(NodeFlags::NOFAILOVER)
    }

    /// Whether a node is a replica or has replicas. A master's offset grows only once it has a replica (RP-2).
    pub(crate) fn takes_part_in_replication(&self, node: NodeIx) -> bool {
        let peer = self.peer(node);
        peer.master.is_some() || !peer.details().replicas.is_empty()
    }

    /// The config epoch that CLUSTER NODES shows for a node; a replica shows its master's epoch (EP-8).
    #[inline]
    pub(crate) fn displayed_config_epoch(&self, node: NodeIx) -> Epoch {
        let shown = match self.peer(node).master {
            Some(master) if self.flags(node).any(NodeFlags::SLAVE) => master,
            _ => node,
        };
        self.peer(shown).config_epoch
    }

    #[inline]
    pub(crate) fn shows_as_connected(&self, node: NodeIx) -> bool {
        self.has_link(node) || self.flags(node).any(NodeFlags::MYSELF)
    }
}
