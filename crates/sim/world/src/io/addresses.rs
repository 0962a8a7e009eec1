//! Maps IP addresses and ports to hosts.
//!
//! Each host has its own IP address unless the scenario sets one. Nodes on one machine share an IP address and differ
//! in their ports, like six servers on a laptop. Only the simulated network knows whether a port is open.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use litemap::LiteMap;
use rcsim_devices::{ConnId, HostIx};
use rcsim_observe::Place;
use rcsim_protocol::{Gather, Settings};
use rcsim_scenario::{PublishedPort, Scenario};

/// The two ports on which a node listens.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ports {
    pub(crate) client: u16,
    pub(crate) bus: u16,
}

impl Ports {
    pub(crate) fn from_settings(settings: &Settings) -> Ports {
        Ports { client: settings.port, bus: settings.bus_port() }
    }

    pub(crate) fn contains(self, port: u16) -> bool {
        self.client == port || self.bus == port
    }
}

/// The IP addresses of all hosts, and the ports of the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Addresses {
    /// The current IP address of each host, indexed by `HostIx`.
    ips: Vec<IpAddr>,
    /// The ports of each node, indexed by `Place`.
    node_ports: Vec<Ports>,
    /// The hosts at each IP address; the key is the address as an integer.
    hosts: LiteMap<u128, Vec<HostIx>>,
    /// IP addresses that the scenario sets; they are never given to another host.
    reserved: BTreeSet<IpAddr>,
    /// Port forwardings, as with `docker run -p`: from the outer address to a host and its own port.
    published: LiteMap<SocketAddr, (HostIx, u16)>,
    /// IP addresses that were given up, each with the host that had it last.
    former: LiteMap<IpAddr, HostIx>,
    /// The previous IP address of each host that has moved.
    last_given_up: LiteMap<HostIx, IpAddr>,
    /// The number of IP address changes so far, over all hosts.
    moves: u32,
    /// True while host 0 has 10.0.0.1, host 1 has 10.0.0.2 and so on, so that lookups need no table.
    are_sequential: bool,
}

impl Addresses {
    pub(super) fn new(scenario: &Scenario) -> Addresses {
        let reserved = scenario.cluster.nodes.iter().filter_map(|node| node.address).gather();
        Addresses { reserved, are_sequential: true, ..Addresses::default() }
    }

    /// Gives a host the `wanted` IP address, or else the first free one.
    pub(super) fn assign_ip(&mut self, host: HostIx, wanted: Option<IpAddr>) {
        let mut candidates = (0..).map(|network| default_ip(host.0, network));
        let free = || candidates.find(|ip| !self.reserved.contains(ip)).expect("networks do not run out");
        let ip = wanted.unwrap_or_else(free);
        self.are_sequential &= ip == default_ip(host.0, 0) && host.0 as usize == self.hosts.len();
        self.hosts.entry(ip_as_integer(ip)).or_default().push(host);
        replace_or_append(&mut self.ips, host.0 as usize, ip);
    }

    /// Moves a host to the address that `heir_of` gave up last, if no host has it; else to one in another network.
    pub(crate) fn change_ip(&mut self, host: HostIx, heir_of: Option<HostIx>) {
        let is_free = |ip: &IpAddr| self.hosts.get(&ip_as_integer(*ip)).is_none_or(Vec::is_empty);
        let inherited = heir_of.and_then(|other| self.last_given_up.get(&other).copied()).filter(is_free);
        let old = self.ip(host);
        self.release_ip(host);
        self.former.insert(old, host);
        self.last_given_up.insert(host, old);
        if inherited.is_some() {
            return self.assign_ip(host, inherited);
        }
        loop {
            self.moves += 1;
            let ip = default_ip(host.0, self.moves);
            if !self.reserved.contains(&ip) {
                return self.assign_ip(host, Some(ip));
            }
        }
    }

    /// Gives a host that nobody has contacted yet the `wanted` IP address.
    pub(super) fn replace_ip(&mut self, host: HostIx, wanted: Option<IpAddr>) {
        self.release_ip(host);
        self.assign_ip(host, wanted);
    }

    fn release_ip(&mut self, host: HostIx) {
        if let Some(hosts) = self.hosts.get_mut(&ip_as_integer(self.ips[host.0 as usize])) {
            hosts.retain(|other| *other != host);
        }
    }

    pub(crate) fn set_ports(&mut self, place: Place, ports: Ports) {
        replace_or_append(&mut self.node_ports, place.index(), ports);
    }

    /// Forwards a port of another IP address to a host, as `docker run -p` does.
    pub(crate) fn publish_port(&mut self, host: HostIx, port: &PublishedPort) {
        self.published.insert(SocketAddr::new(port.address, port.port), (host, port.to));
    }

    #[inline]
    pub(crate) fn ip(&self, host: HostIx) -> IpAddr {
        self.ips[host.0 as usize]
    }

    pub(crate) fn ports(&self, place: Place) -> Ports {
        self.node_ports[place.index()]
    }

    /// The address at which a node accepts clients.
    pub(crate) fn client_address(&self, place: Place) -> SocketAddr {
        SocketAddr::new(self.ips[place.index()], self.ports(place).client)
    }

    /// The current IP address of the host that has moved away from `old`.
    pub(crate) fn current_ip_of_former_owner(&self, old: IpAddr) -> Option<IpAddr> {
        self.former.get(&old).map(|host| self.ip(*host))
    }

    /// Whether `address` is this port of this host, directly or through a port forwarding.
    pub(crate) fn address_reaches_port(&self, address: SocketAddr, host: HostIx, port: u16) -> bool {
        address == SocketAddr::new(self.ip(host), port) || self.published.get(&address) == Some(&(host, port))
    }

    /// The node that has this address as its client port or its bus port. Port forwardings are not followed.
    pub(super) fn node_listening_at(&self, address: SocketAddr) -> Option<Place> {
        let mut nodes = self.ips.iter().zip(&self.node_ports);
        let index = nodes.position(|(ip, ports)| *ip == address.ip() && ports.contains(address.port()))?;
        Some(Place(index as u32))
    }

    /// The host and port that a connection to the address `to` reaches. `localhost` means the machine at `from`.
    pub(crate) fn route_connection(&self, from: IpAddr, to: SocketAddr) -> Option<(HostIx, u16)> {
        if let Some(published) = self.published.get(&to)
            && !to.ip().is_unspecified()
        {
            return Some(*published);
        }
        let is_local = to.ip().is_loopback() || to.ip().is_unspecified();
        // Inside a node's container, `localhost` does not lead to the ports that Docker publishes.
        if is_local
            && let Some(published) = self.published.get(&(Ipv4Addr::UNSPECIFIED, to.port()).into())
            && !self.ips[..self.node_ports.len()].contains(&from)
        {
            return Some(*published);
        }
        if is_local && !self.hosts.contains_key(&ip_as_integer(to.ip())) {
            let local = self.host_at(SocketAddr::new(from, to.port()))?;
            // If the local machine runs no node, the caller has to refuse the connection itself.
            return self.node_ports.get(local.0 as usize).map(|_| (local, to.port()));
        }
        Some((self.host_at(to)?, to.port()))
    }

    /// The host with this address. If several nodes share the IP address, the port decides.
    #[inline]
    pub(crate) fn host_at(&self, address: SocketAddr) -> Option<HostIx> {
        if let Some(host) = self.host_by_sequential_ip(address.ip()) {
            return Some(host);
        }
        let has_port = |host: &&HostIx| {
            self.node_ports.get(host.0 as usize).is_some_and(|it| it.contains(address.port()))
        };
        match self.hosts.get(&ip_as_integer(address.ip()))?.as_slice() {
            [only] => Some(*only),
            // If no node at this IP address has the port, the first node refuses the connection.
            several => several.iter().find(has_port).or(several.first()).copied(),
        }
    }

    /// Computes the host from its IP address, which works as long as all hosts have their default addresses.
    #[inline]
    fn host_by_sequential_ip(&self, ip: IpAddr) -> Option<HostIx> {
        let (IpAddr::V4(ip), IpAddr::V4(first)) = (ip, default_ip(0, 0)) else { return None };
        let host = ip.to_bits().wrapping_sub(first.to_bits());
        (self.are_sequential && (host as usize) < self.hosts.len()).then_some(HostIx(host))
    }

    pub(super) fn assert_bookkeeping(&self) {
        assert_eq!(
            self.hosts.values().map(Vec::len).sum::<usize>(),
            self.ips.len(),
            "the number of hosts with an address"
        );
        for (host, ip) in (0..).map(HostIx).zip(&self.ips) {
            assert!(
                self.hosts.get(&ip_as_integer(*ip)).is_some_and(|hosts| hosts.contains(&host)),
                "{host:?} is not listed at {ip}"
            );
            assert!(!self.are_sequential || *ip == default_ip(host.0, 0), "{ip} is not sequential");
        }
    }
}

/// The port of the opener's end of a connection. A reused connection slot gets a different port, as on Linux.
pub(crate) fn ephemeral_port(conn: ConnId) -> u16 {
    32_768 + (conn.place().wrapping_add(conn.generation().wrapping_mul(7_919)) % 28_000) as u16
}

/// The default IP address of a host: 10.0.0.1 and up in network 0, 11.0.0.1 and up in network 1, and so on.
fn default_ip(host: u32, network: u32) -> IpAddr {
    let [_, high, middle, low] = (host + 1).to_be_bytes();
    IpAddr::V4(Ipv4Addr::new(10 + (network % 200) as u8, high, middle, low))
}

/// Integers compare much faster than `IpAddr` values, and every reply to a client needs an address lookup.
fn ip_as_integer(ip: IpAddr) -> u128 {
    match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().to_bits(),
        IpAddr::V6(ip) => ip.to_bits(),
    }
}

/// Replaces the value at `index`, or appends the value if `index` is the length of the list.
fn replace_or_append<T>(list: &mut Vec<T>, index: usize, value: T) {
    if index == list.len() { list.push(value) } else { list[index] = value }
}
