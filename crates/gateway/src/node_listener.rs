//! The listening port of each simulated node. It is open while the node's process exists, so a
//! connection to a dead node is refused.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use rcsim_protocol::settings::BUS_PORT_DISTANCE;
use rcsim_scenario::{NodeOverride, Scenario};

use crate::GatewayError;

/// The address at which real clients reach all nodes, unless the user names another.
pub(crate) const DEFAULT_IP: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// Attempts to find a free port before giving up.
const FREE_PORT_ATTEMPTS: usize = 1_000;

/// The listening socket of a node, or of the gateway itself.
#[derive(Debug)]
pub(crate) struct NodeListener {
    pub(crate) node: String,
    pub(crate) ip: IpAddr,
    pub(crate) port: u16,
    listener: Option<TcpListener>,
    /// Whether `accept` may succeed. mio reports readiness only once (edge-triggered), so this stays set until
    /// `WouldBlock`.
    pub(crate) readable: bool,
}

impl NodeListener {
    /// Opens a listener for each node and a last one for `RCSIM` orders: on consecutive ports from `first` on, or on
    /// any free ports if `first` is 0.
    pub(crate) fn all(
        scenario: &Scenario,
        ip: IpAddr,
        first: u16,
    ) -> Result<Vec<NodeListener>, GatewayError> {
        check_one_host(ip)?;
        let mut nodes = scenario.node_names();
        // Cannot clash: node names have no blanks.
        nodes.push("the gateway".to_owned());
        let last = usize::from(first) + nodes.len().saturating_sub(1);
        if first > 0 && last > usize::from(u16::MAX - BUS_PORT_DISTANCE) {
            return Err(GatewayError::TooFewPorts { first });
        }
        let mut listeners: Vec<NodeListener> = Vec::new();
        for (index, node) in nodes.into_iter().enumerate() {
            let wanted = if first == 0 { 0 } else { first + index as u16 };
            let bound = if first == 0 { find_free_port(ip, &listeners) } else { bind(ip, wanted) };
            let (listener, port) =
                bound.map_err(|why| GatewayError::Port { node: node.clone(), port: wanted, why })?;
            listeners.push(NodeListener { node, ip, port, listener: Some(listener), readable: false });
        }
        Ok(listeners)
    }

    /// Opens the port of the cluster bus beside each of these ports for clients.
    pub(crate) fn buses(nodes: &[NodeListener]) -> Result<Vec<NodeListener>, GatewayError> {
        let open = |node: &NodeListener| {
            let (node, ip, port) = (node.node.clone(), node.ip, node.port + BUS_PORT_DISTANCE);
            match bind(ip, port) {
                Ok((listener, _)) => {
                    Ok(NodeListener { node, ip, port, listener: Some(listener), readable: false })
                }
                Err(why) => Err(GatewayError::Port { node, port, why }),
            }
        };
        nodes.iter().map(open).collect()
    }

    /// Accepts the next waiting connection.
    pub(crate) fn accept_client(&mut self) -> Option<TcpStream> {
        if !self.readable {
            return None;
        }
        match self.listener.as_ref()?.accept() {
            Ok((socket, _)) => Some(socket),
            // After any other error, such as too many open files, the connections stay in the backlog until the next
            // turn.
            Err(error) => {
                self.readable = error.kind() != io::ErrorKind::WouldBlock;
                None
            }
        }
    }

    pub(crate) fn register(&mut self, token: Token, registry: &Registry) -> io::Result<()> {
        match &mut self.listener {
            Some(listener) => registry.register(listener, token, Interest::READABLE),
            None => Ok(()),
        }
    }

    /// Opens or closes the port. If another program took the port meanwhile, the next turn tries again.
    pub(crate) fn set_open(&mut self, is_open: bool, token: Token, registry: &Registry) -> io::Result<()> {
        if !is_open {
            self.listener = None;
        } else if self.listener.is_none()
            && let Ok((listener, _)) = bind(self.ip, self.port)
        {
            self.listener = Some(listener);
            self.register(token, registry)?;
        }
        Ok(())
    }
}

/// The address is also the one that nodes announce, so it cannot be a wildcard.
fn check_one_host(ip: IpAddr) -> Result<(), GatewayError> {
    let plain = ip.to_canonical();
    let is_many = plain.is_unspecified() || plain.is_multicast() || plain == Ipv4Addr::BROADCAST;
    if is_many { Err(GatewayError::NotOneHost { ip }) } else { Ok(()) }
}

fn bind(ip: IpAddr, port: u16) -> io::Result<(TcpListener, u16)> {
    let listener = TcpListener::bind(SocketAddr::new(ip, port))?;
    let port = listener.local_addr()?.port();
    Ok((listener, port))
}

/// Finds a free port whose bus port (port + 10000) is valid as well and does not clash with another node's.
fn find_free_port(ip: IpAddr, listeners: &[NodeListener]) -> io::Result<(TcpListener, u16)> {
    // Unsuitable ports stay bound during the search, so that the system does not offer them again.
    let mut refused = Vec::new();
    for _ in 0..FREE_PORT_ATTEMPTS {
        let (listener, port) = bind(ip, 0)?;
        let is_apart = listeners.iter().all(|listener| listener.port.abs_diff(port) != BUS_PORT_DISTANCE);
        if port <= u16::MAX - BUS_PORT_DISTANCE && is_apart && bind(ip, port + BUS_PORT_DISTANCE).is_ok() {
            return Ok((listener, port));
        }
        refused.push(listener);
    }
    Err(io::Error::new(
        io::ErrorKind::AddrNotAvailable,
        "found no free port that is low enough for a bus port 10000 above it",
    ))
}

/// Returns the scenario with the nodes at the addresses of these listeners, so that redirections lead clients there.
pub(crate) fn with_listener_addresses(
    listeners: &[NodeListener],
    scenario: &Scenario,
) -> Result<Scenario, GatewayError> {
    let mut scenario = scenario.clone();
    let is_address_setting = |(name, _): &(String, String)| {
        let name = name.to_ascii_lowercase();
        ["port", "cluster-port"].contains(&&*name) || name.starts_with("cluster-announce-")
    };
    let has_common_address = scenario.cluster.settings.iter().any(is_address_setting);
    for listener in listeners {
        let own = scenario.cluster.nodes.iter().position(|node| node.name == listener.node);
        let own = own.unwrap_or_else(|| {
            let name = listener.node.clone();
            scenario.cluster.nodes.push(NodeOverride { name, ..NodeOverride::default() });
            scenario.cluster.nodes.len() - 1
        });
        let node = &mut scenario.cluster.nodes[own];
        if has_common_address || node.address.is_some() || node.settings.iter().any(is_address_setting) {
            return Err(GatewayError::OwnAddress { node: listener.node.clone() });
        }
        node.address = Some(listener.ip);
        if listener.ip != DEFAULT_IP {
            // Otherwise real servers take the source of a connection, which the system chooses, for the node's address.
            node.settings.push(("cluster-announce-ip".to_owned(), listener.ip.to_string()));
        }
        node.settings.push(("port".to_owned(), listener.port.to_string()));
        // The system may choose a port so high that a server would not start without a bus port of its own.
        if let Some(excess) = listener.port.checked_sub(55_535).filter(|&excess| excess > 0) {
            node.settings.push(("cluster-port".to_owned(), excess.to_string()));
        }
    }
    Ok(scenario)
}

#[cfg(test)]
mod tests {
    use rcsim::Simulation;

    use super::*;

    #[test]
    fn nodes_redirect_clients_to_the_address_of_their_listeners() {
        let (scenario, ip) = (crate::default_cluster(), IpAddr::from([192, 0, 2, 7]));
        let closed = |(node, port)| NodeListener { node, ip, port, listener: None, readable: false };
        let listeners: Vec<_> = scenario.node_names().into_iter().zip(7000..).map(closed).collect();
        let scenario = with_listener_addresses(&listeners, &scenario).expect("it has no addresses");
        let mut cluster = Simulation::from_scenario(&scenario, 1);
        let mut ask = |line: &str| {
            cluster.command("n1", line.split(' ')).expect("there is an n1").expect("it runs").to_string()
        };
        assert!(ask("GET a").contains("MOVED 15495 192.0.2.7:7002"));
        assert!(ask("CONFIG GET cluster-announce-ip").contains("192.0.2.7"));
    }

    #[test]
    fn an_address_of_many_hosts_is_refused() {
        for ip in ["0.0.0.0", "::", "::ffff:0.0.0.0", "224.0.0.1", "255.255.255.255"] {
            assert!(check_one_host(ip.parse().expect("an address")).is_err(), "{ip}");
        }
    }
}
