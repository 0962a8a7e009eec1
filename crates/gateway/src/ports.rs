//! The real ports of the gateway, and what each leads to: a node, the orders, or the seed.
//!
//! Inside the simulation a node listens at the port that clients dial, its *announced* port. That is the real one, unless
//! the user has announced others. A port that a node has left stays reserved until the next reset, and is never used again.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};

use mio::net::TcpStream;
use mio::{Registry, Token};
use rcsim::internal::ConnectOutcome;
use rcsim_observe::Place;
use rcsim_protocol::settings::BUS_PORT_DISTANCE;

use crate::announcement::{bus_port, is_one_host};
use crate::descriptors::Descriptors;
use crate::port::Port;
use crate::{Announcement, GatewayError};

/// The address at which real clients reach all nodes, unless the user names another.
pub(crate) const DEFAULT_IP: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// The mio token of a port is its number, so those of connections begin here.
pub(crate) const FIRST_CLIENT_TOKEN: usize = 1 << 16;
/// The highest port that has a bus port above it.
const LAST_PORT: u16 = u16::MAX - BUS_PORT_DISTANCE;
/// Attempts to find a free port before giving up.
const FREE_PORT_ATTEMPTS: usize = 1_000;

/// Where the connections to a port go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Destination {
    /// The node that has the port now, if any.
    Node(Option<Place>),
    Orders,
    Seed,
}

#[derive(Debug)]
struct OpenPort {
    port: Port,
    /// Its position among all ports so far, including those that other programs had taken.
    index: usize,
    destination: Destination,
}

/// All ports except those of the cluster bus.
#[derive(Debug)]
pub(crate) struct Ports {
    /// The port is that of the first node, or 0 for any free ports.
    first: SocketAddr,
    announcement: Announcement,
    /// By their announced ports.
    open: BTreeMap<u16, OpenPort>,
    /// The number of nodes at the start. Their ports have the first indexes, and that for orders has the next.
    node_count: usize,
    next_index: usize,
    /// All real ports so far.
    used: BTreeSet<u16>,
}

impl Ports {
    /// Opens a port for each node and one for `RCSIM` orders: consecutive ones from `first` on, or any if that is 0.
    pub(crate) fn open(
        nodes: &[String],
        first: SocketAddr,
        registry: &Registry,
    ) -> Result<Ports, GatewayError> {
        let own_ip = dialable_ip(first.ip());
        if !is_one_host(own_ip) {
            return Err(GatewayError::NotOneHost { ip: first.ip() });
        }
        if first.port() > 0 && usize::from(first.port()) + nodes.len() > usize::from(LAST_PORT) {
            return Err(GatewayError::TooFewPorts { first: first.port() });
        }
        let announcement = Announcement::of_ip(own_ip);
        let node_count = nodes.len();
        let (open, used) = Default::default();
        let mut ports = Ports { first, announcement, open, node_count, next_index: 0, used };
        for (index, node) in nodes.iter().map(String::as_str).chain(["the gateway"]).enumerate() {
            let port = if first.port() == 0 { 0 } else { first.port() + index as u16 };
            let destination = if index < node_count { Destination::Node(None) } else { Destination::Orders };
            let opened = ports.open_next(destination, registry);
            opened.map_err(|why| GatewayError::Port { node: node.to_owned(), port, why })?;
        }
        Ok(ports)
    }

    /// Opens a further port, which refuses connections for now. Returns its announced port.
    pub(crate) fn open_further(
        &mut self,
        destination: Destination,
        registry: &Registry,
    ) -> Result<u16, String> {
        let mut opened = self.open_next(destination, registry);
        for _ in 0..FREE_PORT_ATTEMPTS {
            if !opened.as_ref().is_err_and(|why| why.kind() == ErrorKind::AddrInUse) {
                break;
            }
            opened = self.open_next(destination, registry);
        }
        let announced = opened.map_err(|why| format!("cannot open a further port: {why}"))?;
        self.open
            .get_mut(&announced)
            .into_iter()
            .for_each(|it| it.port.set_outcome(ConnectOutcome::Refused, registry));
        Ok(announced)
    }

    fn open_next(&mut self, destination: Destination, registry: &Registry) -> io::Result<u16> {
        let index = self.next_index;
        self.next_index += 1;
        let too_high =
            || io::Error::new(ErrorKind::AddrNotAvailable, "all ports above the first one are used up");
        let port = match self.first.port() {
            0 => self.open_any(registry)?,
            first => {
                let number = u16::try_from(usize::from(first) + index).ok().filter(|it| *it <= LAST_PORT);
                self.open_at(number.ok_or_else(too_high)?, registry)?
            }
        };
        let announced = self.announcement.port(index, port.number()).ok_or_else(too_high)?;
        if self.open.keys().any(|other| clash(*other, announced)) {
            return Err(ErrorKind::AddrInUse.into());
        }
        self.used.insert(port.number());
        self.open.insert(announced, OpenPort { port, index, destination });
        Ok(announced)
    }

    fn open_at(&self, number: u16, registry: &Registry) -> io::Result<Port> {
        Port::open(SocketAddr::new(self.first.ip(), number), Token(number.into()), registry)
    }

    /// Opens a free port whose bus port (port + 10000) is free as well.
    fn open_any(&self, registry: &Registry) -> io::Result<Port> {
        // Unsuitable ports stay bound during the search, so that the system does not offer them again.
        let mut unsuitable = Vec::new();
        for _ in 0..FREE_PORT_ATTEMPTS {
            let offer = TcpListener::bind((self.first.ip(), 0))?;
            let number = offer.local_addr()?.port();
            let is_suitable = number <= LAST_PORT
                && !self.used.iter().any(|other| clash(*other, number))
                && TcpListener::bind((self.first.ip(), bus_port(number))).is_ok();
            if !is_suitable {
                unsuitable.push(offer);
                continue;
            }
            drop(offer);
            match self.open_at(number, registry) {
                Err(why) if why.kind() == ErrorKind::AddrInUse => {}
                opened => return opened,
            }
        }
        Err(io::Error::new(
            ErrorKind::AddrNotAvailable,
            "found no free port that is low enough for a bus port 10000 above it",
        ))
    }

    /// Closes the ports that nodes got after the start.
    pub(crate) fn close_further(&mut self) {
        self.open.retain(|_, it| it.outlives_reset(self.node_count));
    }

    /// Announces the ports anew. The nodes must start again afterwards.
    pub(crate) fn announce(&mut self, announcement: Announcement) -> Result<(), String> {
        let mut announced: Vec<u16> = Vec::new();
        for it in self.open.values().filter(|it| it.outlives_reset(self.node_count)) {
            let port = announcement.port(it.index, it.port.number());
            let port = port.ok_or("the announced ports would go beyond 65535; begin with a lower one")?;
            if let Some(other) = announced.iter().find(|other| clash(**other, port)) {
                return Err(format!(
                    "the announced ports {other} and {port} clash; no two may be equal or 10000 apart, and the port \
                     for orders follows those of the nodes"
                ));
            }
            announced.push(port);
        }
        self.close_further();
        self.open = announced.into_iter().zip(std::mem::take(&mut self.open).into_values()).collect();
        self.announcement = announcement;
        Ok(())
    }

    /// The address that all ports listen on.
    pub(crate) fn ip(&self) -> IpAddr {
        self.first.ip()
    }

    pub(crate) fn announcement(&self) -> &Announcement {
        &self.announcement
    }

    /// Whether clients are sent to another address than the one that the ports listen on.
    pub(crate) fn are_mapped(&self) -> bool {
        self.announcement != Announcement::of_ip(self.ip())
    }

    /// The IP address of the nodes inside the simulation.
    pub(crate) fn simulated_ip(&self) -> IpAddr {
        self.announcement.ip().unwrap_or_else(|| dialable_ip(self.ip()))
    }

    /// The address at which a program on this machine reaches an announced port.
    pub(crate) fn real_address(&self, announced: u16) -> SocketAddr {
        let port = self.open.get(&announced).map_or(announced, |it| it.port.number());
        SocketAddr::new(dialable_ip(self.ip()), port)
    }

    /// The announced ports of the nodes at the start, in the order of the nodes.
    pub(crate) fn of_first_nodes(&self) -> Vec<u16> {
        let mut ports = vec![0; self.node_count];
        for (announced, it) in self.open.iter().filter(|(_, it)| it.index < self.node_count) {
            ports[it.index] = *announced;
        }
        ports
    }

    /// The announced port with this destination.
    pub(crate) fn find(&self, destination: Destination) -> Option<u16> {
        self.open.iter().find(|(_, it)| it.destination == destination).map(|(announced, _)| *announced)
    }

    /// The nodes whose ports accept connections that should get no answer.
    pub(crate) fn accepting_instead(&self) -> Vec<Place> {
        let accepting = self.open.values().filter(|it| it.port.accepts_instead());
        accepting
            .filter_map(|it| if let Destination::Node(node) = it.destination { node } else { None })
            .collect()
    }

    /// Notes that a connection may be waiting at the port with this mio token.
    pub(crate) fn wake(&mut self, token: usize) {
        self.open
            .values_mut()
            .filter(|it| usize::from(it.port.number()) == token)
            .for_each(|it| it.port.wake());
    }

    /// Accepts all waiting connections.
    pub(crate) fn accept_all(
        &mut self,
        descriptors: &mut Descriptors,
        registry: &Registry,
    ) -> Vec<(TcpStream, Destination)> {
        let mut accepted = Vec::new();
        for it in self.open.values_mut() {
            while let Some(socket) =
                descriptors.accept(&mut it.port, it.destination == Destination::Orders, registry)
            {
                accepted.push((socket, it.destination));
            }
        }
        accepted
    }

    /// Makes the ports behave as the nodes do. `nodes` has the announced port and the outcome of each, by place.
    pub(crate) fn follow(
        &mut self,
        nodes: &[(u16, ConnectOutcome)],
        seed: ConnectOutcome,
        registry: &Registry,
    ) {
        for (place, (announced, _)) in (0..).map(Place).zip(nodes) {
            if let Some(Destination::Node(node)) = self.open.get_mut(announced).map(|it| &mut it.destination)
            {
                *node = Some(place);
            }
        }
        for (announced, it) in &mut self.open {
            let outcome = match &mut it.destination {
                Destination::Node(node) => {
                    node.take_if(|place| nodes.get(place.index()).is_none_or(|(port, _)| port != announced));
                    node.map_or(ConnectOutcome::Refused, |place| nodes[place.index()].1)
                }
                Destination::Orders => ConnectOutcome::Accepted,
                Destination::Seed => seed,
            };
            it.port.set_outcome(outcome, registry);
        }
    }
}

impl OpenPort {
    fn outlives_reset(&self, node_count: usize) -> bool {
        self.index <= node_count || self.destination == Destination::Seed
    }
}

/// The address at which a program on this machine reaches a socket that listens on `ip`.
fn dialable_ip(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => DEFAULT_IP,
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        _ => ip,
    }
}

/// Whether two nodes at these client ports would share a port.
fn clash(one: u16, other: u16) -> bool {
    one == other || bus_port(one) == other || bus_port(other) == one
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_that_listens_everywhere_announces_the_loopback_address() {
        let dialable = |ip: &str| dialable_ip(ip.parse().expect("an address")).to_string();
        assert_eq!(["0.0.0.0", "::", "192.0.2.7"].map(dialable), ["127.0.0.1", "::1", "192.0.2.7"]);
    }
}
