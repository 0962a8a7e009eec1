//! External clients: code outside the simulation that uses the cluster over simulated connections.
//!
//! An external client has a terminal as its host. It can do what a program can do, and its input is stored until it
//! takes it. It gets no access that an ordinary client lacks.
//!
//! The connections of one external client may mirror the sockets of *real clients*. Such a connection can be half
//! closed, can be full, and can carry a snapshot.

use std::net::IpAddr;

use rcsim_client::program::{ProgramEffect, ProgramInput};
use rcsim_devices::{ConnId, Degradation, End};
use rcsim_engine::{DurationSampler, Nanos, Span};
use rcsim_node::{ConnectionId, StackStore};
use rcsim_observe::{Place, RequestLog, RequestNotice};
use rcsim_protocol::Command;
use rcsim_protocol::resp::CommandLimits;
use rcsim_protocol::served::{Room, Served};

use super::silence::send_commands;
use super::{Terminal, Terminals};
use crate::event::TerminalIx;
use crate::host::{Hosts, Socket};
use crate::io::{Io, SocketUse, host_of};
use crate::timeline::ClusterContext;

/// Identifies a client outside the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExternalClient(pub(crate) TerminalIx);

/// The state of a real client's connection on the node's side.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct ConnectionStatus {
    /// The node's size limits for the client's commands.
    pub limits: CommandLimits,
    /// Whether the client is blocked in a command, so that the node only queues its further commands.
    pub is_blocked: bool,
}

/// What happens to an attempt to connect to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectOutcome {
    /// The node's machine accepts it, even if the process is paused.
    Accepted,
    /// No process listens, or a network fault refuses it.
    Refused,
    /// The machine has no power, or the path is blocked in either direction.
    Unanswered,
}

impl Terminals {
    /// Adds an external client. Without `ip` it takes over the terminal with this name if there is one.
    pub(crate) fn add_external_client(
        &mut self,
        name: &str,
        ip: Option<IpAddr>,
        io: &mut Io,
    ) -> ExternalClient {
        let index = if ip.is_some() { self.add(name, ip, io) } else { self.find_or_add_terminal(name, io) };
        self[index].attach_external_client(io);
        ExternalClient(index)
    }

    pub(crate) fn borrow_external_client<'a>(
        &'a mut self,
        client: ExternalClient,
        cx: ClusterContext<'a>,
    ) -> ExternalClientHandle<'a> {
        ExternalClientHandle { terminal: &mut self[client.0], cx }
    }

    /// What would happen now if the client connected to a node.
    pub(crate) fn connect_outcome(&self, client: ExternalClient, place: Place, io: &Io) -> ConnectOutcome {
        let own = self[client.0].host();
        let node = host_of(place);
        let network = &io.network;
        let is_open = |from, to| network.reaches(from, to) && !network.is_cut(from, to);
        if !is_open(own, node) || !is_open(node, own) {
            ConnectOutcome::Unanswered
        } else if network.accepts(own, node, io.addresses.ports(place).client) {
            ConnectOutcome::Accepted
        } else {
            ConnectOutcome::Refused
        }
    }

    /// The state of a connection on the node's side; the default value if the connection reaches no process.
    pub(crate) fn connection_status(
        &self,
        client: ExternalClient,
        connection: u32,
        hosts: &Hosts,
        io: &Io,
    ) -> ConnectionStatus {
        let status = self[client.0].connection(connection).and_then(|conn| {
            let (place, id) = find_node_and_client_id(conn, hosts, io)?;
            let process = hosts[place].model_process()?;
            let limits = CommandLimits {
                bulk: process.settings().proto_max_bulk_len.unsigned_abs(),
                buffer: process.settings().client_query_buffer_limit.unsigned_abs(),
                ..CommandLimits::default()
            };
            Some(ConnectionStatus { limits, is_blocked: id.is_some_and(|id| process.is_client_blocked(id)) })
        });
        status.unwrap_or_default()
    }
}

/// A borrowed external client, through which its owner connects, sends and receives.
pub struct ExternalClientHandle<'a> {
    terminal: &'a mut Terminal,
    cx: ClusterContext<'a>,
}

impl ExternalClientHandle<'_> {
    /// Replaces the scenario's latency between this client and all nodes. Network faults still apply.
    pub fn set_latency(&mut self, latency: Span) {
        let nodes = self.cx.io.directory.node_and_spare_hosts();
        let latency =
            Degradation { latency: Some(DurationSampler::Constant(latency)), ..Degradation::default() };
        self.cx.io.network.degrade(&[self.terminal.host()], &nodes, latency);
    }

    /// Makes the writes of its later connections count as those of the test, whose losses the summary lists.
    pub fn judge_writes(&mut self) {
        self.terminal.judge_writes();
    }

    /// Connects, sends or closes. The client chooses the numbers of its connections and must not use a number twice.
    pub fn perform_request(&mut self, request: ProgramEffect) {
        self.terminal.apply_external_request(request, &mut self.cx);
    }

    /// Sends several commands as one message.
    pub fn send_pipeline(&mut self, connection: u32, commands: Vec<Command>) {
        match self.terminal.connection(connection) {
            Some(conn) if commands.len() > 1 => {
                commands.iter().for_each(|command| self.terminal.note_command(connection, command, &self.cx));
                send_commands(conn, commands, &mut self.cx);
            }
            _ => {
                for command in commands {
                    self.perform_request(ProgramEffect::Send { conn: connection, command });
                }
            }
        }
    }

    /// Takes the replies and connection changes that have arrived since the last call.
    pub fn take_received(&mut self) -> Vec<ProgramInput> {
        self.terminal.take_external_input()
    }

    /// Takes the notices about the requests of real clients since the last call.
    pub fn take_notices(&mut self) -> Vec<RequestNotice> {
        self.cx.io.requests.take_notices(self.terminal.host())
    }

    /// The last time, in ns, at which a real client fared worse than it would without faults.
    pub fn troubled_ns(&self) -> Option<u64> {
        self.cx.io.requests.troubled_ns(self.terminal.host())
    }

    /// The record of the latest requests of real clients.
    pub fn requests(&self) -> RequestLog {
        self.cx.io.requests.log(self.terminal.host())
    }

    /// Declares that this client's connections mirror real sockets. Their Lua scripts run on stacks from `stacks`.
    pub fn admit_real_clients(&mut self, stacks: StackStore) {
        self.cx.io.directory.mark_as_host_of_real_clients(self.terminal.host(), stacks);
        self.cx.io.add_sender(self.terminal.host());
        *self.cx.io.registry.served_mut() = Some(Served::at(self.cx.io.addresses.ip(self.terminal.host())));
        if self.cx.io.scenario.cluster.formed && self.cx.schedule.now() == Nanos::ZERO {
            self.spread_hostnames();
        }
    }

    /// The nodes of a formed cluster learn each other's hostnames from their first heartbeats. Until then they would
    /// send real clients to the host `?`.
    fn spread_hostnames(&mut self) {
        let ClusterContext { hosts, io, .. } = &mut self.cx;
        for place in io.directory.places() {
            let hostname = hosts[place].machine().settings().cluster_announce_hostname.clone();
            let Some(member) = io.node_ids.latest_node_id_on(place) else {
                continue;
            };
            if hostname.is_none() {
                continue;
            }
            for other in io.directory.places() {
                hosts[other]
                    .model_process_mut()
                    .into_iter()
                    .for_each(|it| it.add_known_hostname(member, &hostname));
            }
        }
    }

    /// Makes the nodes refuse commands beyond these numbers of bytes: `data` in all masters together, and a `growth` of
    /// the data and `replies` until the next call. The scripts of all nodes get at most twice `data`.
    pub fn limit_memory(&mut self, data: i64, growth: i64, replies: i64) {
        let mut of_masters = 0;
        let mut of_all = 0;
        for process in self.cx.io.directory.places().filter_map(|it| self.cx.hosts[it].model_process()) {
            let (bytes, is_replica) = process.data_size();
            of_all += bytes;
            of_masters += if is_replica { 0 } else { bytes };
        }
        // Replicas still have the data of a master that is down.
        let used = of_masters.max(of_all / (1 + u64::from(self.cx.io.scenario.cluster.replicas)));
        if let Some(served) = self.cx.io.registry.served_mut() {
            let data = growth.min(data - used.cast_signed());
            served.room = Some(Room { data, replies, messages: replies, script: 0 });
        }
        self.limit_scripts(data.saturating_mul(2));
    }

    /// After [`Self::limit_memory`]: sets the bytes for the scripts of all nodes together.
    pub fn limit_scripts(&mut self, bytes: i64) {
        let nodes = self.cx.io.directory.places().count() as i64;
        if let Some(served) = self.cx.io.registry.served_mut()
            && let Some(room) = &mut served.room
        {
            room.script = bytes / nodes.max(6);
        }
    }

    /// Half-closes a connection. The node sends the replies that are ready, and then closes its side.
    pub fn shut_down_writing(&mut self, connection: u32) {
        if let Some(conn) = self.terminal.connection(connection) {
            self.cx.io.end_commands(conn, self.cx.schedule);
        }
    }

    /// Tells the node how many bytes a real client has not read. Returns whether that exceeds the client's output
    /// buffer limit, in which case the caller has to close the connection.
    pub fn set_unread_bytes(&mut self, connection: u32, bytes: u64) -> bool {
        let Some(conn) = self.terminal.connection(connection) else { return false };
        let Some((place, Some(id))) = find_node_and_client_id(conn, self.cx.hosts, self.cx.io) else {
            return false;
        };
        // A slow client that has asked for a snapshot slows down the transfer, as a slow replica does.
        self.cx.io.real_hosts.set_unread_bytes(conn, bytes);
        self.cx.hosts[place]
            .model_process_mut()
            .is_some_and(|process| process.set_output_buffer_size(id, bytes))
    }
}

/// The node that a connection leads to, and the node's ID for the connection once its process has accepted it.
fn find_node_and_client_id(conn: ConnId, hosts: &Hosts, io: &Io) -> Option<(Place, Option<ConnectionId>)> {
    let (host, label) = io.network.receiver(conn, End::Acceptor)?;
    let place = io.directory.place_of(host)?;
    match hosts[place].model_process()?.socket_use(Socket { conn, end: End::Acceptor, label }) {
        Some(SocketUse::Client(id)) => Some((place, Some(id))),
        _ => Some((place, None)),
    }
}
