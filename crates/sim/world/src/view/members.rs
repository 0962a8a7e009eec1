//! Finds members of the cluster by their role: simulated nodes, and real servers if there are any.
//!
//! A node's role is the one that the node itself believes it has. A real server's role is the one that it last announced.

use rcsim_devices::HostIx;
use rcsim_observe::{NodeView, Process};
use rcsim_protocol::{NodeFlags, NodeIx, Slot};

use crate::host::HostList;
use crate::io::{AnnouncedRole, Io, RealServer, host_of};

/// A read-only view of the simulated nodes and the real servers.
#[derive(Clone, Copy)]
pub(crate) struct Members<'a> {
    hosts: HostList<'a>,
    io: &'a Io,
}

impl<'a> Members<'a> {
    pub(crate) fn new(hosts: HostList<'a>, io: &'a Io) -> Members<'a> {
        Members { hosts, io }
    }

    pub(super) fn io(self) -> &'a Io {
        self.io
    }

    /// The host of the simulated node or real server that has this node ID.
    pub(crate) fn host_of_node(self, node: NodeIx) -> Option<HostIx> {
        let real = || Some(self.io.real_hosts.servers()[self.io.real_hosts.index_of_node(node)?].host());
        self.io.node_ids.place_of(node).map(host_of).or_else(real)
    }

    /// The role of a real server; `None` if it is unreachable. A killed server loses its links at once, while a stopped
    /// or partitioned server counts as reachable until all nodes suspect it.
    pub(super) fn role_if_reachable(self, server: &'a RealServer) -> Option<&'a AnnouncedRole> {
        let role = server.announced_role()?;
        if !server.has_outgoing_links() {
            return None;
        }
        let mut views = self.hosts.running_nodes().filter_map(|(_, node)| node.peer(role.node));
        views.any(|peer| !peer.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL)).then_some(role)
    }

    /// The hosts of the real servers that nodes can reach, with their roles.
    pub(super) fn reachable_real_servers(self) -> impl Iterator<Item = (HostIx, &'a AnnouncedRole)> {
        let servers = self.io.real_hosts.servers().iter();
        servers.filter_map(move |server| Some((server.host(), self.role_if_reachable(server)?)))
    }

    /// Whether the host has a running node or a reachable real server.
    pub(super) fn is_live(self, host: HostIx) -> bool {
        self.hosts.get(host).is_some_and(|status| status.process == Process::Running)
            || self.reachable_real_servers().any(|(real, _)| real == host)
    }

    /// The running simulated nodes that `is_wanted` accepts, in ascending order.
    pub(super) fn live_nodes(self, is_wanted: impl Fn(&dyn NodeView) -> bool) -> Vec<HostIx> {
        self.hosts.running_nodes().filter(|(_, node)| is_wanted(*node)).map(|(host, _)| host).collect()
    }

    /// The running masters that own slots, in ascending order.
    pub(crate) fn live_masters(self) -> Vec<HostIx> {
        let serves_slots = |node: &dyn NodeView| {
            node.peer(node.me()).is_some_and(|me| me.flags.any(NodeFlags::MASTER) && !me.slots.is_empty())
        };
        self.live_members(serves_slots, |real| !real.slots.is_empty())
    }

    pub(super) fn live_replicas(self) -> Vec<HostIx> {
        self.live_members(|node| !is_master(node), |real| !real.is_master)
    }

    /// The running node that believes it owns the slot. If several do, the node with the greatest config epoch.
    pub(crate) fn master_of_slot(self, slot: Slot) -> Option<HostIx> {
        let owners =
            self.live_members(|node| node.owner(slot) == Some(node.me()), |real| real.slots.contains(slot));
        owners.into_iter().max_by_key(|host| match self.announced_role(*host) {
            Some(real) => Some(real.config_epoch),
            None => self.node_on(*host).map(NodeView::config_epoch),
        })
    }

    /// The host of a replica's master; for a master or a node that is down, the given host itself.
    pub(crate) fn master_of_host(self, host: HostIx) -> HostIx {
        let master = self.node_on(host).and_then(master_of).or_else(|| self.announced_role(host)?.master);
        master.and_then(|master| self.host_of_node(master)).unwrap_or(host)
    }

    /// The running replicas of the master on this host, even if that master is down.
    pub(crate) fn replicas_of_host(self, master: HostIx) -> Vec<HostIx> {
        let id =
            self.io.directory.place_of(master).and_then(|place| self.io.node_ids.latest_node_id_on(place));
        let Some(id) = id.or_else(|| Some(self.announced_role(master)?.node)) else { return Vec::new() };
        self.live_members(|node| master_of(node) == Some(id), |real| real.master == Some(id))
    }

    /// The running replicas of a slot's master. If no running master claims the slot, the replicas that believe their
    /// own master owns it.
    pub(super) fn replicas_of_slot(self, slot: Slot) -> Vec<HostIx> {
        if let Some(master) = self.master_of_slot(slot) {
            return self.replicas_of_host(master);
        }
        let is_owner = |master| self.hosts.running_nodes().any(|(_, node)| node.owner(slot) == Some(master));
        self.live_members(
            |node| master_of(node).is_some_and(|master| node.owner(slot) == Some(master)),
            |real| real.master.is_some_and(is_owner),
        )
    }

    /// Picks, in order, the candidates that can be killed without breaking the cluster: another member of the shard
    /// keeps running, and so does a majority of the masters.
    pub(super) fn pick_nodes_safe_to_lose(self, candidates: &[HostIx]) -> Vec<HostIx> {
        let mut live = self.live_members(|_| true, |_| true);
        let shard = |host: HostIx| match self.announced_role(host) {
            Some(real) => Some(real.master.unwrap_or(real.node)),
            None => self.node_on(host).map(|node| master_of(node).unwrap_or_else(|| node.me())),
        };
        let live_masters = self.live_masters();
        let is_master = |host: HostIx| live_masters.binary_search(&host).is_ok();
        let masters = live.iter().filter_map(|host| self.node_on(*host)).map(NodeView::cluster_size).max();
        let majority = masters.unwrap_or(0) as usize / 2 + 1;
        let mut expendable = Vec::new();
        for node in candidates.iter().copied().filter(|node| self.is_live(*node)) {
            let others = live.iter().copied().filter(|other| *other != node);
            let shard_survives = others.clone().any(|other| shard(other) == shard(node));
            let keeps_majority = others.filter(|other| is_master(*other)).count() >= majority;
            if shard_survives && (keeps_majority || !is_master(node)) {
                live.retain(|other| *other != node);
                expendable.push(node);
            }
        }
        expendable
    }

    /// The running nodes and reachable real servers that the two filters accept, in ascending order.
    fn live_members(
        self,
        is_wanted_node: impl Fn(&dyn NodeView) -> bool,
        is_wanted_real_server: impl Fn(&AnnouncedRole) -> bool,
    ) -> Vec<HostIx> {
        let mut hosts = self.live_nodes(is_wanted_node);
        let real = self.reachable_real_servers().filter(|(_, role)| is_wanted_real_server(role));
        hosts.extend(real.map(|(host, _)| host));
        hosts
    }

    fn node_on(self, host: HostIx) -> Option<&'a dyn NodeView> {
        self.hosts.get(host)?.node
    }

    /// The last known role of the real server on this host, reachable or not.
    fn announced_role(self, host: HostIx) -> Option<&'a AnnouncedRole> {
        self.io.real_hosts.server_on_host(host)?.announced_role()
    }
}

pub(super) fn is_master(node: &dyn NodeView) -> bool {
    node.peer(node.me()).is_some_and(|me| me.flags.any(NodeFlags::MASTER))
}

/// The master that a node replicates; `None` if the node is a master.
fn master_of(node: &dyn NodeView) -> Option<NodeIx> {
    node.peer(node.me())?.master
}
