//! The input and output that all parts of the world share: the network, names and addresses, and the journal.
//!
//! | Module | Contents |
//! |---|---|
//! | `directory` | the name and the role of each host |
//! | `addresses` | maps IP addresses and ports to hosts |
//! | `port_moves` | the new addresses of nodes that real clients use |
//! | `node_ids` | maps node IDs to hosts |
//! | `real_hosts` | the hosts that represent real servers, and the roles that these servers announce |
//! | `socket_use` | the purpose of a connection, stored in its label |
//! | `replies` | batches the replies to a pipeline |
//! | `inflows` | the bytes that applications have not read, and the replies that wait for room |
//! | `requests` | records the requests of applications and served clients, and lets entries wait for them |
//! | `controllers` | the commands and orders of controllers, and those that an experiment withholds |
//! | `journal`, `coverage` | everything that a run outputs; the number of events of each kind |
//! | `host_events` | the output for the owners of applications |
//! | `capture` | encodes messages as the bytes on the wire |
//! | `decoder`, `master_stream` | decodes the bytes of binaries and real servers into messages |

mod addresses;
mod capture;
mod controllers;
mod coverage;
mod decoder;
mod directory;
mod host_events;
mod inflows;
mod journal;
mod master_stream;
mod node_ids;
mod port_moves;
mod real_hosts;
mod replies;
mod requests;
mod socket_use;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_devices::{ConnId, End, HostIx, MessageClass, Network, Path, Sent};
use rcsim_engine::{Nanos, Span, Streams};
use rcsim_node::Effects;
use rcsim_observe::{MessageStep, Packet, Place};
use rcsim_protocol::Registry;
use rcsim_protocol::bulk::WriteRates;
use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{Plan, Scenario};

use crate::event::Schedule;
use crate::payload::Payload;
use crate::quantities::{duration_sampler, per_million};
use crate::servers::Binaries;
use addresses::Addresses;
pub(crate) use addresses::{Ports, ephemeral_port};
pub(crate) use capture::WireEncoder;
use controllers::Controllers;
pub use controllers::Withholding;
pub(crate) use decoder::{Decoded, Decoder, take_packet};
use directory::Directory;
pub(crate) use directory::{HostRole, host_of};
pub use host_events::{ApplicationHost, HostEvent, StreamError, StreamId};
use inflows::Inflows;
pub(crate) use inflows::{RECEIVE_BUFFER, SEND_BUFFER};
use journal::Journal;
pub use journal::{CommandResult, EntryEdge, is_administration};
use node_ids::NodeIds;
use port_moves::PortMoves;
pub(crate) use real_hosts::AnnouncedRole;
use real_hosts::RealHosts;
pub use real_hosts::RealServer;
use replies::ReplyBatch;
use requests::Requests;
pub(crate) use requests::{Hit, NewTtl};
pub(crate) use socket_use::SocketUse;

/// The network, the name tables and the journal, which all parts of the world use.
#[derive(Clone, Debug)]
pub(crate) struct Io {
    /// The cluster, clients and devices. For the timeline, read `plan`.
    pub(crate) scenario: Scenario,
    pub(crate) plan: Plan,
    /// The background writes of the scenario's `data`, if it has any.
    pub(crate) write_rates: Option<Arc<WriteRates>>,
    /// The size of the pieces in which a master sends a snapshot, in bytes.
    pub(crate) snapshot_piece: u64,
    pub(crate) streams: Streams,
    pub(crate) registry: Registry,
    pub(crate) network: Network<Payload>,
    pub(crate) directory: Directory,
    pub(crate) addresses: Addresses,
    pub(crate) port_moves: PortMoves,
    pub(crate) node_ids: NodeIds,
    pub(crate) real_hosts: RealHosts,
    pub(crate) inflows: Inflows,
    pub(crate) journal: Journal,
    pub(crate) requests: Requests,
    pub(crate) controllers: Controllers,
    /// The buffer into which a node writes its effects. All nodes share one buffer, so it stays in the CPU cache.
    pub(crate) effects: Effects,
    reply_batch: ReplyBatch,
    pub(crate) binaries: Binaries,
    /// The hosts that each timeline entry selected when it last acted, by the entry's ID.
    pub(crate) last_targets: std::collections::BTreeMap<String, Vec<HostIx>>,
    /// The Unix time in ms by which keys expire, if it is set from outside.
    pub(crate) key_clock_ms: Option<i64>,
    /// The Unix time in ms that a correct clock shows at virtual time 0.
    pub(crate) start_ms: i64,
    /// Turns off the fast paths for messages and timers, so that a test can compare them with the general path.
    #[cfg(test)]
    pub(crate) forbids_fast_paths: bool,
}

impl Io {
    pub(crate) fn new(scenario: &Scenario, seed: u64, binaries: Binaries) -> Io {
        let streams = Streams::new(seed);
        let path = Path {
            latency: duration_sampler(&scenario.network.latency),
            loss_per_million: per_million(scenario.network.loss),
            bandwidth: scenario.network.bandwidth.map(|bandwidth| bandwidth.0),
        };
        Io {
            network: Network::new(&streams, 0, path),
            scenario: scenario.clone(),
            plan: Plan::of(scenario),
            write_rates: None,
            snapshot_piece: rcsim_node::SMALL_PIECE,
            streams,
            registry: Registry::new(),
            directory: Directory::default(),
            addresses: Addresses::new(scenario),
            port_moves: PortMoves::default(),
            node_ids: NodeIds::default(),
            real_hosts: RealHosts::default(),
            inflows: Inflows::default(),
            journal: Journal::default(),
            requests: Requests::default(),
            controllers: Controllers::default(),
            effects: Effects::new(),
            reply_batch: ReplyBatch::default(),
            binaries,
            last_targets: std::collections::BTreeMap::new(),
            key_clock_ms: None,
            start_ms: 0,
            #[cfg(test)]
            forbids_fast_paths: false,
        }
    }

    /// Forgets the output of the warm-up, after virtual time has been set back by its duration.
    pub(crate) fn forget_warm_up(&mut self, duration: Span) {
        self.network.shift_time_back(duration);
        self.node_ids.forget_first_starts();
        if let Some(transcript) = self.binaries.transcript_mut() {
            transcript.shift_time_back(duration);
        }
        self.journal = Journal::default();
    }

    /// Whether messages and timers may take their fast paths. Always true outside of tests.
    #[inline(always)]
    pub(crate) fn allows_fast_paths(&self) -> bool {
        #[cfg(test)]
        return !self.forbids_fast_paths;
        #[cfg(not(test))]
        true
    }

    /// The time for keys on a host whose clock shows `wall_ms`, if it is set from outside. A wrong clock stays wrong.
    #[inline]
    pub(crate) fn key_clock_of_host(&self, wall_ms: i64, now: Nanos) -> Option<i64> {
        Some(self.key_clock_ms? + wall_ms - self.start_ms - (now.0 / 1_000_000) as i64)
    }

    /// Adds a host to the network. If `ip` is `None`, the host gets a free IP address.
    pub(crate) fn add_host(&mut self, name: &str, role: HostRole, ip: Option<IpAddr>) -> HostIx {
        let host = self.network.add_host();
        self.directory.add(host, name, role);
        self.addresses.assign_ip(host, ip);
        host
    }

    /// Adds the host of a node, or takes a spare one.
    pub(crate) fn add_node_host(&mut self, name: &str, ip: Option<IpAddr>) -> HostIx {
        let Some(host) = self.directory.take_spare(name) else {
            return self.add_host(name, HostRole::Node(Place(self.directory.node_count())), ip);
        };
        self.addresses.replace_ip(host, ip);
        host
    }

    /// Adds hosts for nodes that are added later. Does nothing if there are other hosts than those of nodes.
    pub(crate) fn add_spare_hosts(&mut self, count: u32) {
        for _ in 0..if self.directory.has_other_hosts() { 0 } else { count } {
            let host = self.network.add_host();
            self.directory.add_spare(host);
            self.addresses.assign_ip(host, None);
        }
    }

    /// Makes the names and aliases of the nodes resolve to their current IP addresses. If several nodes have the same
    /// alias, the first node gets it.
    pub(crate) fn register_host_names(&mut self) {
        let mut names = std::collections::BTreeMap::new();
        for host in self.directory.places().map(host_of) {
            let name = self.directory.name(host);
            let aliases = self.scenario.cluster.node(name).into_iter().flat_map(|node| &node.aliases);
            for name in [name].into_iter().chain(aliases.map(String::as_str)) {
                names.entry(name.to_owned()).or_insert(self.addresses.ip(host));
            }
        }
        self.registry.set_host_names(names);
    }

    /// Opens a connection to a host and port, and labels the opener's end with the connection's purpose.
    pub(crate) fn connect(
        &mut self,
        from: HostIx,
        to: HostIx,
        port: u16,
        purpose: SocketUse,
        schedule: &mut Schedule,
    ) -> ConnId {
        let conn = self.network.connect(from, to, port, schedule);
        self.network.set_label(conn, End::Opener, purpose.to_label());
        conn
    }

    /// Opens a connection from a node to an address. Returns `None` if no host has the address: nothing answers then,
    /// and the node runs into its own timeout.
    pub(crate) fn connect_node(
        &mut self,
        from: Place,
        to: SocketAddr,
        purpose: SocketUse,
        schedule: &mut Schedule,
    ) -> Option<ConnId> {
        if self.real_hosts.are_admitted() && self.addresses.node_listening_at(to).is_none() {
            self.find_or_add_real_server_at(to);
        }
        let (host, port) = self.addresses.route_connection(self.addresses.ip(host_of(from)), to)?;
        Some(self.connect(host_of(from), host, port, purpose, schedule))
    }

    /// Sends a message from one end of a connection.
    #[inline(always)]
    pub(crate) fn send(&mut self, conn: ConnId, from: End, payload: Payload, schedule: &mut Schedule) {
        let bytes = payload.len();
        let class = payload.class();
        if matches!(payload, Payload::Bus(_)) {
            self.journal.bus_byte_count += u64::from(bytes);
        }
        match payload {
            Payload::Bus(message) if self.journal.packets.is_some() => {
                self.send_bus_packet(conn, from, message.kind(), Payload::Bus(message), schedule);
            }
            Payload::Replies(replies) => self.send_replies(conn, replies, schedule),
            Payload::Bytes(bytes, _) => self.send_bytes(conn, from, bytes, class, schedule),
            payload => _ = self.network.send(conn, from, bytes, class, payload, schedule),
        }
    }

    /// Sends bytes of a stream between two binaries, split at the bytes that faults aim at.
    #[inline(never)]
    fn send_bytes(
        &mut self,
        conn: ConnId,
        from: End,
        mut bytes: Box<[u8]>,
        class: MessageClass,
        schedule: &mut Schedule,
    ) {
        while let Some(count) =
            self.network.bytes_before_aim(conn, from, class).filter(|it| *it < bytes.len() as u64)
        {
            let (first, rest) = bytes.split_at(count as usize);
            self.network.send(conn, from, count as u32, class, Payload::Bytes(first.into(), class), schedule);
            bytes = rest.into();
        }
        let payload = Payload::Bytes(bytes, class);
        self.network.send(conn, from, payload.len(), class, payload, schedule);
    }

    /// Sends a cluster bus message. If the caller of the world asked for packets, records it with its expected arrival.
    #[inline(never)]
    pub(crate) fn send_bus_packet(
        &mut self,
        conn: ConnId,
        from: End,
        kind: MessageKind,
        payload: Payload,
        schedule: &mut Schedule,
    ) {
        let places = self.node_at_end(conn, from).zip(self.node_at_end(conn, from.other()));
        let message = if let Payload::Bus(message) = &payload { Some(message.clone()) } else { None };
        let sent = self.network.send(conn, from, payload.len(), payload.class(), payload, schedule);
        let arrives_ns = match sent {
            Sent::InTransit(at) => Some(at.0),
            Sent::Held | Sent::Dropped => None,
            Sent::NotOpen => return,
        };
        let packet =
            places.map(|(from, to)| Packet { sent_ns: schedule.now().0, arrives_ns, from, to, kind });
        if let Some(packets) = &mut self.journal.packets {
            packets.extend(packet);
            if let (Some(steps), Some(packet), Some(message)) = (&mut self.journal.messages, packet, message)
            {
                let entries = message.heartbeat().into_iter().flat_map(|heartbeat| heartbeat.gossip.iter());
                let gossip =
                    entries.map(|it| self.registry.card_of(it.card)).map(|it| (it.node, it.flags)).collect();
                steps.push(MessageStep::Sent { message, gossip, packet });
            }
        }
    }

    /// The node at one end of a connection; `None` if the connection is closed or that end is not a simulated node.
    pub(crate) fn node_at_end(&self, conn: ConnId, end: End) -> Option<Place> {
        self.directory.place_of(self.network.host_of(conn, end)?)
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self) -> usize {
        self.addresses.assert_bookkeeping();
        self.node_ids.assert_bookkeeping();
        self.directory.assert_bookkeeping()
    }
}
