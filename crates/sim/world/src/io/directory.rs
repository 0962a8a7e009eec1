//! The name of each host of the network, and whether it runs a node, a client, a terminal or a real server.
//!
//! Nodes are added before all other hosts, so a node's [`Place`] has the same number as its host. Nodes that are added
//! during a run take *spare* hosts, which directly follow those of the first nodes and are invisible until then.

use litemap::LiteMap;
use rcsim_devices::{ConnId, HostIx};
use rcsim_node::StackStore;
use rcsim_observe::Place;
use rcsim_scenario::StandaloneRole;

use super::StreamId;
use crate::event::{ClientIx, TerminalIx};

/// The ledger of writes knows connections by their numbers, and those of real clients start at 0.
const FIRST_STREAM_ID: u32 = 1 << 31;

/// The kind of software that runs on a host of the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HostRole {
    Node(Place),
    Client(ClientIx),
    Terminal(TerminalIx),
    /// A real server outside the simulation, by its index in the list of real servers.
    RealServer(u32),
}

impl HostRole {
    /// Whether the host's writes appear in no client history, so that a node has to report them as events.
    pub(crate) fn has_no_client_history(self) -> bool {
        matches!(self, HostRole::Terminal(_) | HostRole::RealServer(_))
    }
}

/// The network host on which a node runs.
#[inline]
pub(crate) fn host_of(place: Place) -> HostIx {
    HostIx(place.0)
}

/// The names and roles of all hosts, indexed by `HostIx`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Directory {
    names: Vec<String>,
    roles: Vec<HostRole>,
    node_count: u32,
    spare_count: u32,
    /// The nodes that have left the cluster for good.
    removed: Vec<Place>,
    /// The nodes without cluster mode.
    standalone_servers: Vec<(Place, StandaloneRole)>,
    /// The terminals that are driven by code outside the simulation.
    external_clients: Vec<HostIx>,
    /// The terminal whose connections mirror real sockets, and the store for the stacks of its clients' Lua scripts.
    real_clients: Option<(HostIx, StackStore)>,
    /// The terminals on which applications have run, in the order of their first start.
    applications: Vec<HostIx>,
    /// The number of connections that they have opened.
    stream_count: u32,
    /// The open connections of a test's own clients, each with its number among those; `None` before the first one.
    own_connections: Option<LiteMap<ConnId, u32>>,
}

impl Directory {
    pub(super) fn add(&mut self, host: HostIx, name: &str, role: HostRole) {
        assert_eq!(host.0 as usize, self.roles.len(), "hosts are added in the order of their numbers");
        if let HostRole::Node(place) = role {
            assert_eq!(host_of(place), host, "nodes are added before all other hosts");
            self.node_count += 1;
        }
        self.names.push(name.to_owned());
        self.roles.push(role);
    }

    /// Whether there are hosts of clients, terminals or real servers, after which no spare host can be added.
    pub(super) fn has_other_hosts(&self) -> bool {
        self.roles.len() > (self.node_count + self.spare_count) as usize
    }

    pub(super) fn add_spare(&mut self, host: HostIx) {
        self.names.push(String::new());
        self.roles.push(HostRole::Node(Place(host.0)));
        self.spare_count += 1;
    }

    pub(crate) fn has_spare(&self) -> bool {
        self.spare_count > 0
    }

    /// Gives the next spare host to a node; `None` if there is none.
    pub(super) fn take_spare(&mut self, name: &str) -> Option<HostIx> {
        self.spare_count = self.spare_count.checked_sub(1)?;
        name.clone_into(&mut self.names[self.node_count as usize]);
        self.node_count += 1;
        Some(HostIx(self.node_count - 1))
    }

    /// The hosts of all nodes, and of those that may still be added.
    pub(crate) fn node_and_spare_hosts(&self) -> Vec<HostIx> {
        (0..self.node_count + self.spare_count).map(HostIx).collect()
    }

    pub(crate) fn mark_as_removed(&mut self, place: Place) {
        self.removed.push(place);
    }

    pub(crate) fn is_removed(&self, place: Place) -> bool {
        self.removed.contains(&place)
    }

    pub(crate) fn mark_as_standalone(&mut self, place: Place, role: StandaloneRole) {
        self.standalone_servers.push((place, role));
    }

    /// `None` for a node with cluster mode.
    pub(crate) fn standalone_role(&self, place: Place) -> Option<StandaloneRole> {
        self.standalone_servers.iter().find(|(it, _)| *it == place).map(|(_, role)| *role)
    }

    /// Whether a node is a standalone server that only serves. Its keys may have the names of the cluster's, so its
    /// requests and writes stay out of the records, and a fault reaches it only by its name.
    pub(crate) fn only_serves(&self, place: Place) -> bool {
        self.standalone_role(place) == Some(StandaloneRole::Beside)
    }

    pub(crate) fn name(&self, host: HostIx) -> &str {
        &self.names[host.0 as usize]
    }

    #[inline]
    pub(crate) fn role(&self, host: HostIx) -> HostRole {
        self.roles[host.0 as usize]
    }

    /// The node that runs on a host; `None` for the hosts of clients, terminals and real servers.
    #[inline]
    pub(crate) fn place_of(&self, host: HostIx) -> Option<Place> {
        (host.0 < self.node_count).then_some(Place(host.0))
    }

    #[inline]
    pub(crate) fn node_count(&self) -> u32 {
        self.node_count
    }

    /// The simulated nodes, in the order of the scenario.
    pub(crate) fn places(&self) -> impl Iterator<Item = Place> + use<> {
        (0..self.node_count).map(Place)
    }

    /// All hosts of the network except the spare ones, in ascending order.
    pub(crate) fn hosts(&self) -> impl Iterator<Item = HostIx> + use<> {
        (0..self.node_count).chain(self.node_count + self.spare_count..self.roles.len() as u32).map(HostIx)
    }

    /// Finds the first host that has this name and a role that `is_wanted` accepts.
    pub(crate) fn find_host(&self, name: &str, is_wanted: impl Fn(HostRole) -> bool) -> Option<HostIx> {
        self.hosts().find(|host| self.name(*host) == name && is_wanted(self.role(*host)))
    }

    pub(crate) fn find_node(&self, name: &str) -> Option<Place> {
        self.places().find(|place| self.name(host_of(*place)) == name)
    }

    pub(crate) fn mark_as_external_client(&mut self, host: HostIx) {
        if let Err(index) = self.external_clients.binary_search(&host) {
            self.external_clients.insert(index, host);
        }
    }

    #[inline]
    pub(super) fn has_external_clients(&self) -> bool {
        !self.external_clients.is_empty()
    }

    pub(super) fn is_external_client(&self, host: HostIx) -> bool {
        self.external_clients.binary_search(&host).is_ok()
    }

    /// Returns the number of earlier applications.
    pub(crate) fn add_application(&mut self, host: HostIx) -> u32 {
        self.mark_as_external_client(host);
        self.applications.push(host);
        self.applications.len() as u32 - 1
    }

    pub(crate) fn applications(&self) -> &[HostIx] {
        &self.applications
    }

    pub(crate) fn next_stream_id(&mut self) -> StreamId {
        self.stream_count += 1;
        StreamId(FIRST_STREAM_ID + (self.stream_count - 1))
    }

    /// Notes a connection of a test's own client, and returns the number under which its writes are followed.
    pub(crate) fn add_own_connection(&mut self, conn: ConnId) -> u32 {
        let id = self.next_stream_id().0;
        self.own_connections.get_or_insert_default().insert(conn, id);
        id
    }

    pub(crate) fn remove_own_connection(&mut self, conn: ConnId) {
        self.own_connections.get_or_insert_default().remove(&conn);
    }

    pub(crate) fn own_connection(&self, conn: ConnId) -> Option<u32> {
        self.own_connections.as_ref()?.get(&conn).copied()
    }

    /// Whether a test's own client has ever connected.
    pub(crate) fn has_own_clients(&self) -> bool {
        self.own_connections.is_some()
    }

    pub(crate) fn mark_as_host_of_real_clients(&mut self, host: HostIx, stacks: StackStore) {
        self.real_clients = Some((host, stacks));
    }

    /// The host that carries the connections of real clients, if there are any.
    pub(crate) fn host_of_real_clients(&self) -> Option<HostIx> {
        self.real_clients.map(|(host, _)| host)
    }

    /// The store for the stacks of Lua scripts if this host carries the connections of real clients, else `None`.
    pub(crate) fn script_stacks_of_real_clients(&self, host: HostIx) -> Option<StackStore> {
        self.real_clients.filter(|(own, _)| *own == host).map(|(_, stacks)| stacks)
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self) -> usize {
        assert_eq!(self.names.len(), self.roles.len(), "the number of host names");
        let nodes = self.roles.iter().zip(&self.names).filter(|(role, _)| matches!(role, HostRole::Node(_)));
        let spare = nodes.clone().filter(|(_, name)| name.is_empty()).count() as u32;
        assert_eq!(
            (self.node_count, self.spare_count),
            (nodes.count() as u32 - spare, spare),
            "the numbers of nodes and spare hosts"
        );
        assert!(self.external_clients.is_sorted(), "the order of {:?}", self.external_clients);
        self.roles.len()
    }
}
