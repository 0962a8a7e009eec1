//! Summaries of the nodes and real servers, for reports.

use std::ops::Range;

use rcsim_observe::impact::Refusals;
use rcsim_observe::summary::{Names, NodeSummary};
use rcsim_observe::{ClusterState, NodeStatus, NodeView, Place, Process};
use rcsim_protocol::{Epoch, NodeIx, SlotSet};

use super::At;
use super::members::is_master;
use crate::clients::OverdueRequests;
use crate::io::{RealServer, host_of};

impl<'a> At<'a> {
    /// The tables that translate node and host numbers to node IDs and names.
    pub(crate) fn names(self) -> Names {
        let io = self.io;
        let node_count = self.io.directory.node_count();
        // In the list of names, the real servers come after the simulated nodes.
        let real_place = |node| Some(Place(node_count + io.real_hosts.index_of_node(node)? as u32));
        let node = |node| (io.registry.id(node), io.node_ids.place_of(node).or_else(|| real_place(node)));
        let simulated = io.directory.places().map(|place| io.directory.name(host_of(place)).to_owned());
        let applications = io.directory.applications().iter().map(|host| io.directory.name(*host).to_owned());
        Names {
            standalone_servers: Vec::new(),
            nodes: (0..io.registry.node_count()).map(NodeIx).map(node).collect(),
            began_ns: io.node_ids.first_start_times_ns().clone(),
            now_ns: None,
            places: simulated.chain(io.real_hosts.servers().iter().map(|it| it.name.clone())).collect(),
            clients: io
                .scenario
                .clients
                .iter()
                .map(|client| client.name.clone())
                .chain(applications)
                .collect(),
        }
    }

    /// The changes in what a node would refuse as a master, each with its time in ns. Before the first, it refuses nothing.
    pub fn refusals(self, place: Place) -> &'a [(u64, Refusals)] {
        self.hosts[place].refusals()
    }

    /// Whether redis-cli or a script has sent a command that can change a node at this very moment.
    pub fn is_administered(self) -> bool {
        self.io.journal.administered_ns == Some(self.now.0)
    }

    /// The requests that clients have skipped, and those that are overdue now.
    pub fn overdue_requests(self) -> Vec<OverdueRequests> {
        self.clients.overdue_requests(self.now.0)
    }

    /// The periods of at least a second in which a process was blocked, in ns.
    pub fn blocked_periods(self) -> Vec<(Place, Range<u64>)> {
        let of = |place| self.hosts[place].long_blocks(self.now).into_iter().map(move |block| (place, block));
        self.io.directory.places().flat_map(of).collect()
    }

    /// The current state of each simulated node, as that node itself sees it.
    pub(crate) fn node_summaries(self) -> Vec<NodeSummary> {
        let names = self.names();
        self.io.directory.places().map(|place| self.summarize_node(place, &names)).collect()
    }

    /// The current state of each real server. The role is `master`, `replica` or `unreachable`.
    pub(crate) fn real_server_summaries(self) -> Vec<NodeSummary> {
        let names = self.names();
        let summarize = |server: &RealServer| {
            let role = self.members().role_if_reachable(server);
            NodeSummary {
                name: server.name.clone(),
                role: role.map_or(NodeStatus::Unreachable, |role| {
                    if role.is_master { NodeStatus::Master } else { NodeStatus::Replica }
                }),
                config_epoch: role.map_or(Epoch::ZERO, |role| role.config_epoch),
                slots: role.map_or_else(SlotSet::empty, |role| role.slots.clone()),
                state: if role.is_some_and(|role| role.state_ok) {
                    ClusterState::Ok
                } else {
                    ClusterState::Fail
                },
                master: role.and_then(|role| role.master).map(|master| names.node(master)),
                offset: None,
                lag: None,
            }
        };
        self.io.real_hosts.servers().iter().map(summarize).collect()
    }

    fn summarize_node(self, place: Place, names: &Names) -> NodeSummary {
        let node = self.hosts[place].node();
        let me = node.and_then(|node| node.peer(node.me()));
        let master = me.as_ref().and_then(|me| me.master);
        let shard_master = master.and_then(|master| node?.peer(master)).or_else(|| me.clone());
        NodeSummary {
            name: self.io.directory.name(host_of(place)).to_owned(),
            role: match self.hosts[place].machine().process_state() {
                Process::Down => NodeStatus::Down,
                Process::Off => NodeStatus::Off,
                Process::Paused => NodeStatus::Paused,
                Process::Running if self.io.directory.standalone_role(place).is_some() => {
                    NodeStatus::Standalone
                }
                Process::Running if node.is_some_and(is_master) => NodeStatus::Master,
                Process::Running => NodeStatus::Replica,
            },
            config_epoch: shard_master.map_or(Epoch::ZERO, |peer| peer.config_epoch),
            slots: me.map_or_else(SlotSet::empty, |me| me.slots),
            state: if node.is_some_and(NodeView::state_ok) { ClusterState::Ok } else { ClusterState::Fail },
            master: master.map(|master| names.node(master)),
            offset: node.map(NodeView::offset),
            lag: node.zip(master).and_then(|(node, master)| self.replication_lag_bytes(node, master)),
        }
    }

    /// The number of bytes by which a replica is behind its master; `None` if the master is down, or has another stream.
    fn replication_lag_bytes(self, replica: &dyn NodeView, master: NodeIx) -> Option<u64> {
        let master = self.hosts[self.io.node_ids.place_of(master)?].node().filter(|it| it.me() == master)?;
        let ids = replica.replication_id().zip(master.replication_id());
        let has_same_stream =
            ids.map_or_else(|| replica.replication_up(), |(own, of_master)| own == of_master);
        if has_same_stream { u64::try_from(master.offset().0 - replica.offset().0).ok() } else { None }
    }
}
