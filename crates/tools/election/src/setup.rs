//! The cluster that is searched, and the bounds of the search.

use std::net::IpAddr;
use std::ops::RangeInclusive;

use rcsim_node::boot::FormedMember;
use rcsim_protocol::{Behaviour, Epoch, NodeAddress, NodeId, NodeIx, Registry, Settings, Slot, SlotSet};

/// The master that has failed. The voters follow it in the order of indices, and then come the two candidates.
pub const FAILED_MASTER: NodeIx = NodeIx(0);
/// The most running nodes in a search: four voters and two candidates.
pub(crate) const MAX_RUNNING: usize = 6;

/// The election that is searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Setup {
    /// The version of all nodes, and the safeguards that they run without.
    pub behaviour: Behaviour,
    /// The number of masters beside the failed master; within [`Setup::VOTERS`].
    pub voters: u8,
    /// The most elections that both candidates schedule together; within [`Setup::ELECTIONS`].
    pub elections: u8,
    /// The most crashes, each with a restart.
    pub crashes: u8,
    /// The most heartbeats beside the PONGs that the election itself causes.
    pub heartbeats: u8,
    /// Whether output may already wait on a link when a message arrives (LP-10).
    pub queued_output: bool,
}

impl Default for Setup {
    fn default() -> Setup {
        let behaviour = Behaviour::default();
        Setup { behaviour, voters: 3, elections: 2, crashes: 1, heartbeats: 0, queued_output: true }
    }
}

impl Setup {
    /// The supported numbers of voters.
    pub const VOTERS: RangeInclusive<u8> = 2..=4;
    /// The supported numbers of elections.
    pub const ELECTIONS: RangeInclusive<u8> = 1..=8;

    /// The two replicas of the failed master.
    pub fn candidates(&self) -> [NodeIx; 2] {
        [1, 2].map(|number| NodeIx(u32::from(self.voters) + number))
    }

    /// The number of votes that are a majority of all masters, the failed master included.
    pub fn majority(&self) -> u32 {
        self.masters() / 2 + 1
    }

    /// The number of masters, the failed master included.
    pub fn masters(&self) -> u32 {
        u32::from(self.voters) + 1
    }

    /// The voters and the candidates.
    pub fn running_nodes(&self) -> impl Iterator<Item = NodeIx> + Clone + use<> {
        (1..=self.candidates()[1].0).map(NodeIx)
    }

    /// The current epoch at the start. It is that of a scenario with one replica for each master, so that a replay shows the
    /// same numbers.
    pub(crate) fn first_epoch(&self) -> Epoch {
        Epoch(2 * u64::from(self.masters()))
    }

    /// The settings of all nodes: a replica's data is never too old, and no replica moves to another master.
    pub(crate) fn settings() -> Settings {
        Settings {
            cluster_replica_validity_factor: 0,
            cluster_allow_replica_migration: false,
            ..Settings::default()
        }
    }

    /// All nodes at the start, in the order of their indices. Registers their IDs in an empty registry.
    pub(crate) fn members(&self, registry: &mut Registry) -> Vec<FormedMember> {
        let masters = self.masters();
        let id = |number: u32| NodeId::from_random([number.into(), 0, 0]);
        let first_slot = |shard: u32| shard * (u32::from(Slot::LAST.number()) + 1) / masters;
        let slot = |number: u32| Slot::new(number as u16).expect("it is a slot");
        let member = |index: u32| {
            let is_master = index < masters;
            FormedMember {
                id: registry.node(id(1 + index)),
                address: NodeAddress::new(IpAddr::from([10, 0, 0, 1 + index as u8]), 6379),
                master: (!is_master).then_some(FAILED_MASTER),
                version: self.behaviour.version,
                shard: id(100 + if is_master { index } else { FAILED_MASTER.0 }),
                config_epoch: Epoch(1 + u64::from(index)),
                slots: match is_master {
                    true => SlotSet::range(slot(first_slot(index)), slot(first_slot(index + 1) - 1)),
                    false => SlotSet::empty(),
                },
                pong_age_ms: 0,
                names: None,
            }
        };
        (0..masters + 2).map(member).collect()
    }
}

/// The name of a node in reports and scenarios: `n1` for the failed master, and so on.
pub fn node_name(node: NodeIx) -> String {
    format!("n{}", node.0 + 1)
}
