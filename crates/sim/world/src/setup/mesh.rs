//! Creates the connections that exist at time 0: two bus links for each pair of nodes, and the replication links.
//!
//! The number of links grows with the square of the nodes, so they are created host by host to keep one host's tables
//! in the CPU caches. A node that does not listen at its announced address gets no links.

use std::net::{IpAddr, SocketAddr};

use rcsim_devices::{ConnId, End};
use rcsim_engine::Nanos;
use rcsim_observe::Place;
use rcsim_protocol::NodeIx;

use super::announced_address;
use crate::io::{Io, SocketUse, host_of};
use crate::timeline::ClusterContext;

/// The port of the replica's end of a replication link.
const REPLICA_PORT: u16 = 32_768;

/// A node that is already running at time 0.
#[derive(Clone, Copy)]
pub(super) struct MeshMember {
    pub(super) place: Place,
    pub(super) id: NodeIx,
    pub(super) master: Option<NodeIx>,
}

/// A running node with its network address.
#[derive(Clone, Copy)]
struct Endpoint {
    place: Place,
    id: NodeIx,
    ip: IpAddr,
    bus_port: u16,
    /// Whether the announced bus address really leads to the node.
    is_bus_reachable: bool,
    /// Whether the announced client address really leads to the node.
    is_client_port_reachable: bool,
}

/// Connects each pair of nodes that know each other. `knows` takes two indexes into `members`.
pub(super) fn connect_members(
    members: &[MeshMember],
    knows: &dyn Fn(usize, usize) -> bool,
    cx: &mut ClusterContext<'_>,
) {
    let endpoints: Vec<Endpoint> = members.iter().map(|member| to_endpoint(member, cx)).collect();
    // Reserve room for replicas and clients too: growing the table later would briefly need twice the memory.
    cx.io.network.reserve(endpoints.len() * (endpoints.len() + 16));
    // `links[a][b]` is the link that member `a` opened to member `b`.
    let mut links: Vec<Vec<Option<ConnId>>> = Vec::with_capacity(endpoints.len());
    let mut replication_links = Vec::new();
    for (index, from) in members.iter().enumerate() {
        links.push(open_links_from(from.place, &endpoints, &|to| knows(index, to), cx.io));
        let master = from.master.and_then(|master| members.iter().position(|member| member.id == master));
        if let Some(master) = master.filter(|master| knows(index, *master)).map(|master| endpoints[master])
            && master.is_client_port_reachable
            && can_log_in(from.place, master.place, cx)
        {
            let port = cx.io.addresses.ports(master.place).client;
            let conn = cx.io.network.establish(host_of(from.place), host_of(master.place), port);
            replication_links.push((from.place, master.place, conn));
        }
    }
    for index in 0..endpoints.len() {
        add_links_to_process(index, &endpoints, &links, cx);
    }
    for (replica, master, conn) in replication_links {
        add_replication_link(replica, master, conn, cx);
    }
}

/// A cluster starts only with the replication links that its settings can open.
fn can_log_in(replica: Place, master: Place, cx: &ClusterContext<'_>) -> bool {
    let settings = cx.hosts[replica].machine().settings();
    cx.hosts[master].model_process().is_none_or(|master| master.admits_replica(settings))
}

fn to_endpoint(member: &MeshMember, cx: &ClusterContext<'_>) -> Endpoint {
    let addresses = &cx.io.addresses;
    let host = host_of(member.place);
    let announced = announced_address(member.place, cx);
    let ports = addresses.ports(member.place);
    let announced_ip = announced.ip.and_then(|ip| cx.io.registry.resolve(ip));
    let leads_here = |port, real| {
        announced_ip.is_some_and(|ip| addresses.address_reaches_port(SocketAddr::new(ip, port), host, real))
    };
    Endpoint {
        place: member.place,
        id: member.id,
        ip: addresses.ip(host),
        bus_port: ports.bus,
        is_bus_reachable: leads_here(announced.cport, ports.bus),
        is_client_port_reachable: leads_here(announced.port, ports.client),
    }
}

/// Opens a bus link from one node to each other node that it knows and can reach.
fn open_links_from(
    from: Place,
    endpoints: &[Endpoint],
    knows: &dyn Fn(usize) -> bool,
    io: &mut Io,
) -> Vec<Option<ConnId>> {
    let open = |(index, to): (usize, &Endpoint)| {
        (to.place != from && to.is_bus_reachable && knows(index))
            .then(|| io.network.establish(host_of(from), host_of(to.place), to.bus_port))
    };
    endpoints.iter().enumerate().map(open).collect()
}

/// Adds the incoming and outgoing bus links of the node `endpoints[me]` to its process, in the order of their opening.
fn add_links_to_process(
    me: usize,
    endpoints: &[Endpoint],
    links: &[Vec<Option<ConnId>>],
    cx: &mut ClusterContext<'_>,
) {
    let host = &mut cx.hosts[endpoints[me].place];
    let now_ms = host.machine().clock().wall_ms(Nanos::ZERO);
    let Some(process) = host.model_process_mut() else { return };
    let mut add = |other: usize, conn: Option<ConnId>, end: End| {
        let Some(conn) = conn else { return };
        let peer = &endpoints[other];
        let purpose = process.add_established_link(conn, end, peer.id, peer.ip, endpoints[me].ip, now_ms);
        cx.io.network.set_label(conn, end, purpose.to_label());
    };
    for from in 0..endpoints.len() {
        if from != me {
            add(from, links[from][me], End::Acceptor);
            continue;
        }
        for (to, conn) in links[me].iter().enumerate() {
            add(to, *conn, End::Opener);
        }
    }
}

/// Adds an established replication link to the processes of a replica and its master.
fn add_replication_link(replica: Place, master: Place, conn: ConnId, cx: &mut ClusterContext<'_>) {
    let address = cx.io.addresses.client_address(replica);
    let version = cx.hosts[replica].machine().behaviour().version;
    let identity = cx.io.node_ids.latest_node_id_on(replica).map(|node| (cx.io.registry.id(node), version));
    cx.io.network.set_label(conn, End::Opener, SocketUse::Master.to_label());
    if let Some(process) = cx.hosts[replica].model_process_mut() {
        process.add_established_master(conn, cx.io.addresses.client_address(master));
    }
    if let Some(process) = cx.hosts[master].model_process_mut() {
        let remote = SocketAddr::new(address.ip(), REPLICA_PORT);
        let purpose = process.add_established_replica(conn, remote, address.port(), identity);
        cx.io.network.set_label(conn, End::Acceptor, purpose.to_label());
    }
}
