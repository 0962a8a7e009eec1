//! The hosts that represent real servers in the simulated network, and the roles that these servers announce.
//!
//! A role is learned from the headers of the cluster bus packets that the server sends to simulated nodes.

use std::net::{IpAddr, SocketAddr};

use litemap::LiteMap;
use rcsim_devices::{ConnId, HostIx};
use rcsim_protocol::bus::Header;
use rcsim_protocol::settings::BUS_PORT_DISTANCE;
use rcsim_protocol::{AddressIx, Epoch, NodeFlags, NodeIx, SlotSet};
use rcsim_scenario::PublishedPort;

use super::{HostRole, Io, Ports};

/// A real Redis or Valkey process that is a member of the simulated cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RealServer {
    /// The name by which faults refer to the server: `real-` followed by its port.
    pub name: String,
    /// The address at which the server accepts clients.
    pub address: SocketAddr,
    /// The server's cluster bus port.
    pub bus_port: u16,
    /// The host that represents the server in the simulated network.
    host: HostIx,
    /// The role in the server's latest packet; `None` until its first packet.
    role: Option<AnnouncedRole>,
    /// The number of open cluster bus links from the server to simulated nodes.
    outgoing_links: u32,
}

impl RealServer {
    pub(crate) fn host(&self) -> HostIx {
        self.host
    }

    /// The last role that the server announced, even if it has died since.
    pub(crate) fn announced_role(&self) -> Option<&AnnouncedRole> {
        self.role.as_ref()
    }

    pub(crate) fn has_outgoing_links(&self) -> bool {
        self.outgoing_links > 0
    }
}

/// The real servers that simulated nodes have met.
#[derive(Clone, Debug, Default)]
pub(crate) struct RealHosts {
    /// Whether nodes may connect to addresses outside the simulation.
    are_admitted: bool,
    servers: Vec<RealServer>,
    /// The bytes that wait on each connection because a real server or client does not read. Zeros are not stored.
    unread_bytes: LiteMap<ConnId, u64>,
}

impl RealHosts {
    /// Lets nodes connect to addresses outside the simulation from now on.
    pub(crate) fn admit_real_servers(&mut self) {
        self.are_admitted = true;
    }

    pub(crate) fn are_admitted(&self) -> bool {
        self.are_admitted
    }

    pub(crate) fn servers(&self) -> &[RealServer] {
        &self.servers
    }

    pub(crate) fn server_on_host(&self, host: HostIx) -> Option<&RealServer> {
        self.servers.iter().find(|server| server.host == host)
    }

    /// The index of the real server that has this node ID.
    pub(crate) fn index_of_node(&self, node: NodeIx) -> Option<usize> {
        self.servers.iter().position(|server| server.role.as_ref().is_some_and(|role| role.node == node))
    }

    pub(crate) fn count_opened_bus_link(&mut self, server: usize) {
        self.servers[server].outgoing_links += 1;
    }

    pub(crate) fn count_closed_bus_link(&mut self, server: usize) {
        self.servers[server].outgoing_links -= 1;
    }

    /// Updates a server's role from a packet header. Returns whether this is the first header to show a promotion.
    pub(crate) fn update_role(&mut self, server: usize, header: &Header) -> bool {
        // A short header carries no role or slots (DV-25).
        !header.is_short
            && self.servers[server]
                .role
                .get_or_insert_with(|| AnnouncedRole::from_header(header))
                .update(header)
    }

    /// The number of bytes that wait on a connection because the real process at its other end does not read.
    pub(crate) fn unread_bytes(&self, conn: ConnId) -> u64 {
        self.unread_bytes.get(&conn).copied().unwrap_or(0)
    }

    pub(crate) fn set_unread_bytes(&mut self, conn: ConnId, bytes: u64) {
        self.unread_bytes.remove(&conn);
        if bytes > 0 {
            self.unread_bytes.insert(conn, bytes);
        }
    }
}

impl Io {
    /// The index of the real server that has this client address or bus address. A new server gets a host.
    pub(crate) fn find_or_add_real_server_at(&mut self, address: SocketAddr) -> usize {
        let ip = address.ip();
        let port = address.port();
        // Nodes usually know both ports of the server from gossip or from CLUSTER MEET.
        let known = (0..self.registry.address_count())
            .map(|index| self.registry.address_of(AddressIx(index)))
            .filter(|it| it.literal_ip() == Some(ip) && it.port > 0 && it.cport > 0)
            .find(|it| [it.port, it.cport].contains(&port));
        let ports = match (known, port.checked_sub(BUS_PORT_DISTANCE)) {
            (Some(known), _) => Ports { client: known.port, bus: known.cport },
            (None, Some(client)) if client > 0 => Ports { client, bus: port },
            (None, _) => Ports { client: port, bus: port.saturating_add(BUS_PORT_DISTANCE) },
        };
        self.find_or_add_real_server(ip, ports)
    }

    /// The index of the real server with this IP address and these ports. A new server gets a host.
    pub(crate) fn find_or_add_real_server(&mut self, ip: IpAddr, ports: Ports) -> usize {
        let address = SocketAddr::new(ip, ports.client);
        let servers = &self.real_hosts.servers;
        if let Some(known) = servers.iter().position(|it| (it.address, it.bus_port) == (address, ports.bus)) {
            return known;
        }
        let index = servers.len();
        let port = ports.client;
        let is_port_taken = servers.iter().any(|server| server.address.port() == port);
        let name = if is_port_taken { format!("real-{ip}-{port}") } else { format!("real-{port}") };
        // Host names in fault commands must not contain dots or colons.
        let name = name.replace(['.', ':'], "-");
        let host = self.add_host(&name, HostRole::RealServer(index as u32), Some(ip));
        for port in [ports.client, ports.bus] {
            self.network.set_listening(host, port, true);
            self.addresses.publish_port(host, &PublishedPort { address: ip, port, to: port });
        }
        let server = RealServer { name, address, bus_port: ports.bus, host, role: None, outgoing_links: 0 };
        self.real_hosts.servers.push(server);
        index
    }
}

/// The role, slots and epochs in the latest cluster bus packet of a real server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AnnouncedRole {
    pub(crate) node: NodeIx,
    pub(crate) is_master: bool,
    pub(crate) master: Option<NodeIx>,
    /// The slots that the server owns; empty for a replica.
    pub(crate) slots: SlotSet,
    /// The server's config epoch; a replica announces its master's.
    pub(crate) config_epoch: Epoch,
    pub(crate) state_ok: bool,
    current_epoch: Epoch,
    /// The config epoch of the server's last promotion.
    promoted_in: Epoch,
}

impl AnnouncedRole {
    fn from_header(header: &Header) -> AnnouncedRole {
        let is_master = header.flags.any(NodeFlags::MASTER);
        AnnouncedRole {
            node: header.sender,
            is_master,
            master: header.master,
            slots: if is_master { header.slots.clone() } else { SlotSet::empty() },
            config_epoch: header.config_epoch,
            state_ok: !header.cluster_failed,
            current_epoch: header.current_epoch,
            promoted_in: Epoch::ZERO,
        }
    }

    /// Applies a packet header, and returns whether it is the first to show a promotion. Packets on different connections
    /// can overtake each other, so a role change counts only together with a new config epoch.
    fn update(&mut self, header: &Header) -> bool {
        let next = AnnouncedRole::from_header(header);
        if next.node != self.node {
            *self = next;
            return false;
        }
        if next.current_epoch < self.current_epoch {
            return false;
        }
        let has_new_epoch = next.config_epoch > self.config_epoch.max(self.promoted_in);
        let is_promoted = !self.is_master && !next.slots.is_empty() && has_new_epoch;
        let promoted_in = if is_promoted { next.config_epoch } else { self.promoted_in };
        *self = AnnouncedRole { promoted_in, ..next };
        is_promoted
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::key_slot;

    use super::*;

    fn header(flags: NodeFlags, current_epoch: u64, config_epoch: u64) -> Header {
        Header {
            flags,
            current_epoch: Epoch(current_epoch),
            config_epoch: Epoch(config_epoch),
            slots: SlotSet::range(key_slot(b"a"), key_slot(b"a")),
            is_short: false,
            ..Header::short(NodeIx(7))
        }
    }

    #[test]
    fn a_promotion_counts_once_although_packets_overtake_each_other() {
        let replica = header(NodeFlags::SLAVE, 3, 1);
        let candidate = header(NodeFlags::SLAVE, 4, 1);
        let winner = header(NodeFlags::MASTER, 4, 4);
        let mut role = AnnouncedRole::from_header(&replica);
        assert!(role.slots.is_empty());
        let promotions = [&candidate, &winner, &candidate, &winner, &replica].map(|it| role.update(it));
        assert_eq!(promotions, [false, true, false, false, false]);
        assert!(role.is_master);
    }
}
