//! The clients of the scenario, which run workloads against the cluster. Each client has its own host.

mod failures;
mod setup;

use std::net::{IpAddr, SocketAddr};

use litemap::LiteMap;
use rcsim_client::{Client, ClientEffect, ClientEffects, ClientEvent, ConnectionEnd};
use rcsim_devices::{ConnId, End, Ended, HostIx, Label, What};
use rcsim_engine::{Nanos, Stream};
use rcsim_observe::{ClientFailure, ClientFailureKind, Operation, OperationOutcome, Place, Redirection};
use rcsim_protocol::Reply;

use crate::event::{ClientIx, Schedule, WorldEvent};
use crate::io::{HostRole, Io, SocketUse};
use crate::payload::Payload;
pub(crate) use failures::ClientFailures;
pub use failures::OverdueRequests;
pub(crate) use setup::client_policy;

/// All clients of the scenario, and their failed operations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clients {
    hosts: Vec<ClientHost>,
    failures: ClientFailures,
    /// Whether the clients have stopped for good. Their connections stay open.
    is_stopped: bool,
}

/// A host that runs one client.
#[derive(Clone, Debug)]
struct ClientHost {
    client: Client,
    random: Stream,
    sockets: ClientSockets,
    has_started: bool,
    is_paused: bool,
    /// Input that arrived while the client was paused.
    inbox: Vec<ClientEvent>,
}

/// The network identity and the open connections of a client.
#[derive(Clone, Debug)]
struct ClientSockets {
    host: HostIx,
    ip: IpAddr,
    /// The open connections, by the client's own number for each.
    connections: LiteMap<u32, ConnId>,
    /// The host to which the last connection to each address went. The host may have another address by now.
    peers: LiteMap<SocketAddr, HostIx>,
}

impl Clients {
    /// Creates the clients of the scenario with their hosts, and schedules their start at time 0.
    pub(crate) fn start(io: &mut Io, schedule: &mut Schedule) -> Clients {
        let seeds: Vec<SocketAddr> =
            io.directory.places().map(|it| io.addresses.client_address(it)).collect();
        let mut clients = Clients::default();
        for (index, spec) in (0..).zip(io.scenario.clients.clone()) {
            let host = io.add_host(&spec.name, HostRole::Client(ClientIx(index)), None);
            clients.hosts.push(ClientHost {
                client: Client::new(setup::client_setup(index, &spec, &io.scenario, seeds.clone())),
                random: io.streams.stream("client", &[&spec.name]),
                sockets: ClientSockets {
                    host,
                    ip: io.addresses.ip(host),
                    connections: LiteMap::new(),
                    peers: LiteMap::new(),
                },
                has_started: false,
                is_paused: false,
                inbox: Vec::new(),
            });
            schedule.at(Nanos::ZERO, WorldEvent::Client(ClientIx(index)));
        }
        clients
    }

    /// Runs a client whose timer is due. The first call starts the client.
    pub(crate) fn wake_client(&mut self, client: ClientIx, io: &mut Io, schedule: &mut Schedule) {
        let has_started = std::mem::replace(&mut self.hosts[client.0 as usize].has_started, true);
        self.pass_input(
            client,
            if has_started { ClientEvent::Wake } else { ClientEvent::Start },
            io,
            schedule,
        );
    }

    /// Stops a client, as SIGSTOP does. Returns `false` if the client was already paused.
    pub(crate) fn pause(&mut self, client: ClientIx) -> bool {
        !std::mem::replace(&mut self.hosts[client.0 as usize].is_paused, true)
    }

    /// Stops all clients for good. The outcome of the operations in flight stays unknown.
    pub(crate) fn stop(&mut self) {
        self.is_stopped = true;
    }

    /// Resumes a paused client, and passes it all input that arrived meanwhile.
    pub(crate) fn resume(&mut self, client: ClientIx, io: &mut Io, schedule: &mut Schedule) {
        let host = &mut self.hosts[client.0 as usize];
        host.is_paused = false;
        host.client.resumed(schedule.now().0);
        for input in std::mem::take(&mut host.inbox).into_iter().chain([ClientEvent::Wake]) {
            self.pass_input(client, input, io, schedule);
        }
    }

    /// Passes network input to a client: a reply, or a connection that was opened or closed.
    pub(crate) fn receive(
        &mut self,
        client: ClientIx,
        label: Label,
        what: What<Payload>,
        io: &mut Io,
        schedule: &mut Schedule,
    ) {
        let Some(SocketUse::ClientSide(number)) = SocketUse::from_label(label) else { return };
        let input = match what {
            What::Connected => ClientEvent::Connected(number),
            What::Message(Payload::Reply(reply)) => {
                return self.receive_reply(client, number, reply, io, schedule);
            }
            What::Closed(end) | What::ConnectFailed(end) => {
                self.hosts[client.0 as usize].sockets.connections.remove(&number);
                ClientEvent::Closed(number, to_connection_end(end))
            }
            What::Message(_) | What::Accepted { .. } => return,
        };
        self.pass_input(client, input, io, schedule);
    }

    /// Passes a reply to a client. `connection` is the client's own number for the connection.
    #[inline]
    pub(crate) fn receive_reply(
        &mut self,
        client: ClientIx,
        connection: u32,
        reply: Reply,
        io: &mut Io,
        schedule: &mut Schedule,
    ) {
        schedule.fingerprint().mix(&[client.0.into(), reply.is_error().into()]);
        self.pass_input(client, ClientEvent::Reply(connection, reply), io, schedule);
    }

    /// Writes that are still in flight, as operations without a reply.
    pub(crate) fn unfinished_operations(&self, now_ns: u64) -> Vec<Operation> {
        self.hosts.iter().flat_map(|host| host.client.unfinished(now_ns)).collect()
    }

    /// The groups of failed operations in order of time, including operations that are overdue at `now_ns`.
    pub(crate) fn failure_groups(&self, io: &Io, now_ns: u64) -> Vec<ClientFailure> {
        let mut failures = self.failures.clone();
        for (index, host) in (0..).zip(&self.hosts) {
            for overdue in host.client.unanswered(now_ns) {
                failures.count_unanswered(ClientIx(index), overdue, now_ns, io);
            }
        }
        failures.into_sorted_groups()
    }

    /// The requests that clients have skipped, and those that are overdue at `now_ns`.
    pub(crate) fn overdue_requests(&self, now_ns: u64) -> Vec<OverdueRequests> {
        let waiting = (0..).zip(&self.hosts).flat_map(|(client, host)| {
            host.client.unanswered(now_ns).into_iter().map(move |it| OverdueRequests::of(client, &it, now_ns))
        });
        self.failures.overdue().iter().copied().chain(waiting).collect()
    }

    fn pass_input(&mut self, client: ClientIx, input: ClientEvent, io: &mut Io, schedule: &mut Schedule) {
        let host = &mut self.hosts[client.0 as usize];
        if self.is_stopped {
            return;
        }
        if host.is_paused {
            return host.inbox.push(input);
        }
        let now_ns = schedule.now().0;
        let sockets = &mut host.sockets;
        let failures = &mut self.failures;
        let effects = &mut EffectApplier { client, sockets, failures, io, schedule };
        host.client.handle(now_ns, input, &mut |bound| host.random.below(bound), effects);
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self) -> usize {
        self.failures.assert_bookkeeping()
    }
}

/// Applies each effect of a client immediately, without buffering it.
struct EffectApplier<'a> {
    client: ClientIx,
    sockets: &'a mut ClientSockets,
    failures: &'a mut ClientFailures,
    io: &'a mut Io,
    schedule: &'a mut Schedule,
}

impl ClientEffects for EffectApplier<'_> {
    fn note_redirection(&mut self, number: u32, redirection: Redirection) {
        let Some(&conn) = self.sockets.connections.get(&number) else { return };
        // The connection names the node, because its address may belong to another host by now.
        let Some((host, _)) = self.io.network.receiver(conn, End::Acceptor) else { return };
        self.io.journal.redirections.push((Place(host.0), redirection));
    }

    #[inline(always)]
    fn push(&mut self, effect: ClientEffect) {
        let EffectApplier { client, sockets, failures, io, schedule } = self;
        match effect {
            ClientEffect::Connect { conn: number, address } => {
                // If no host has this address, the client's own timeout ends the attempt.
                let Some(destination) = io.addresses.route_connection(sockets.ip, address) else { return };
                let (to, port) = destination;
                let conn = io.connect(sockets.host, to, port, SocketUse::ClientSide(number), schedule);
                sockets.connections.insert(number, conn);
                sockets.peers.insert(address, destination.0);
            }
            ClientEffect::Send { conn: number, command } => {
                if let Some(&conn) = sockets.connections.get(&number) {
                    io.send(conn, End::Opener, Payload::Command(command), schedule);
                }
            }
            ClientEffect::Close { conn: number } => {
                if let Some(conn) = sockets.connections.remove(&number) {
                    io.network.close(conn, End::Opener, schedule);
                }
            }
            ClientEffect::Wake { at_ns } => {
                schedule.at(Nanos(at_ns).max(schedule.now()), WorldEvent::Client(*client))
            }
            ClientEffect::Skipped(skipped) => {
                failures.count_unanswered(*client, skipped, schedule.now().0, io)
            }
            ClientEffect::Done { mut operation, answered_by, failure } => {
                let host = answered_by.and_then(|address| sockets.peers.get(&address));
                operation.answered_by = host.map(|host| Place(host.0));
                if let Some(failure) = failure {
                    let is_unknown = operation.outcome == OperationOutcome::Unknown;
                    let kind =
                        if is_unknown { ClientFailureKind::Unknown } else { ClientFailureKind::Failed };
                    failures.count_failure(*client, kind, failure, operation.ended_ns, io);
                }
                io.journal.operations.push(operation);
            }
        }
    }
}

fn to_connection_end(end: Ended) -> ConnectionEnd {
    match end {
        Ended::Finished => ConnectionEnd::Closed,
        Ended::Reset => ConnectionEnd::Reset,
        Ended::Refused => ConnectionEnd::Refused,
        Ended::TimedOut => ConnectionEnd::TimedOut,
    }
}
