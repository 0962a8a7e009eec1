//! The name of each host of the network, and whether it runs a node, a client, a terminal or a real server.
//!
//! Nodes are added before all other hosts, so a node's [`Place`] has the same number as its host.

use rcsim_devices::HostIx;
use rcsim_node::StackStore;
use rcsim_observe::Place;

use crate::event::{ClientIx, TerminalIx};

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
    /// The terminals that are driven by code outside the simulation.
    external_clients: Vec<HostIx>,
    /// The terminal whose connections mirror real sockets, and the store for the stacks of its clients' Lua scripts.
    real_clients: Option<(HostIx, StackStore)>,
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

    /// All hosts of the network, in ascending order.
    pub(crate) fn hosts(&self) -> impl Iterator<Item = HostIx> + use<> {
        (0..self.roles.len() as u32).map(HostIx)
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
}
