//! Connects the sockets of a user's program with the streams of its host. Only nodes and other programs answer.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use rcsim_devices::HostIx;
use rcsim_observe::Gap;
use rcsim_process_api::{BinaryProcess, Input, Output, SocketError, SocketId, TcpOptions};

use crate::io::{HostEvent, HostRole, Io, StreamError, StreamId};
use crate::terminals::application::Application;
use crate::timeline::ClusterContext;

/// The first bytes of a TLS handshake.
const TLS_HELLO: [u8; 2] = [0x16, 3];
const POSTGRESQL_PORT: u16 = 5432;
/// The settings with which a node tells clients where it is.
const ANNOUNCEMENTS: [&str; 4] = [
    "cluster-announce-ip",
    "cluster-announce-hostname",
    "cluster-announce-client-ipv4",
    "cluster-announce-client-ipv6",
];

#[derive(Clone, Debug, Default)]
pub(super) struct Sockets {
    by_socket: BTreeMap<SocketId, Socket>,
    by_stream: BTreeMap<StreamId, SocketId>,
    /// The ports on which other hosts can reach the program.
    ports: BTreeSet<u16>,
}

#[derive(Clone, Debug)]
struct Socket {
    stream: StreamId,
    other_host: Option<HostIx>,
    has_written: bool,
}

impl Sockets {
    pub(super) fn stream(&self, socket: SocketId) -> Option<StreamId> {
        self.by_socket.get(&socket).map(|it| it.stream)
    }

    pub(super) fn other_host(&self, socket: SocketId) -> Option<HostIx> {
        self.by_socket.get(&socket)?.other_host
    }

    pub(super) fn is_listening(&self) -> bool {
        !self.ports.is_empty()
    }

    /// Tells the network how many more connections each port can queue.
    pub(super) fn publish_backlog_room(&self, program: &dyn BinaryProcess, host: HostIx, io: &mut Io) {
        for &port in &self.ports {
            program
                .backlog_room(port)
                .into_iter()
                .for_each(|room| io.network.set_backlog_room(host, port, room));
        }
    }

    pub(super) fn input_for(&mut self, event: HostEvent, application: &Application) -> Option<Input> {
        let socket = |stream: StreamId| self.by_stream.get(&stream).copied();
        Some(match event {
            HostEvent::Connected { stream, local } => Input::Connected { socket: socket(stream)?, local },
            HostEvent::Accepted { stream, local, remote } => {
                // The numbers of streams are far above those of the program's connections to itself.
                let socket = SocketId::Accepted(stream.0);
                self.add(socket, stream, application);
                Input::Accepted { socket, local, remote }
            }
            HostEvent::Data(stream, bytes) => Input::Data(socket(stream)?, bytes),
            HostEvent::Writable(stream, room) => Input::SendBufferRoom(socket(stream)?, room),
            HostEvent::EndOfStream(stream) => Input::EndOfStream(socket(stream)?),
            HostEvent::Failed(stream, StreamError::Reset) => {
                Input::Failed(socket(stream)?, SocketError::Reset)
            }
            HostEvent::Failed(stream, StreamError::TimedOut) => {
                Input::Failed(socket(stream)?, SocketError::TimedOut)
            }
            HostEvent::Failed(stream, _) => Input::Failed(socket(stream)?, SocketError::Refused),
            _ => return None,
        })
    }

    /// Returns the immediate answer to an output, if it has one, or the reason for refusing it.
    pub(super) fn apply(
        &mut self,
        output: Output,
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Option<Input>, String> {
        let stream = |id| self.stream(id).into_iter();
        match output {
            Output::Resolve(request, name) => {
                return Ok(Some(Input::Resolved(request, resolve(name, application, cx))));
            }
            Output::Connect(id, address) => return self.connect(id, address, application, cx),
            Output::Send(id, bytes) => return self.send(id, &bytes, application, cx),
            Output::KeepAliveProbe(id) => {
                let is_answered = stream(id).any(|stream| application.probe(stream, cx));
                return Ok(is_answered.then_some(Input::KeepAliveAnswer(id)));
            }
            Output::Listen { port, is_open } => {
                cx.io.network.set_listening(application.host(), port, is_open);
                _ = if is_open { self.ports.insert(port) } else { self.ports.remove(&port) };
            }
            Output::Options(id, options) => {
                stream(id).for_each(|it| application.set_options(it, options, cx))
            }
            Output::Read(id, bytes) => stream(id).for_each(|it| application.note_read(it, bytes, cx)),
            Output::EndWriting(id) => stream(id).for_each(|it| application.shut_down_writing(it, cx)),
            Output::TimedOut(id) => stream(id).for_each(|it| application.time_out(it, cx)),
            Output::Reset(id) | Output::Close(id) => {
                if let Some(Socket { stream, .. }) = self.by_socket.remove(&id) {
                    self.by_stream.remove(&stream);
                    application.close(stream, matches!(output, Output::Reset(_)), cx);
                }
            }
            _ => {}
        }
        Ok(None)
    }

    fn connect(
        &mut self,
        id: SocketId,
        address: SocketAddr,
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Option<Input>, String> {
        let io = &*cx.io;
        let is_there =
            |host: &HostIx| is_terminal(io.directory.role(*host)) && io.addresses.ip(*host) == address.ip();
        let peers = || io.directory.hosts().filter(is_there).filter(|host| *host != application.host());
        let is_of_cluster = belongs_to_cluster(address, application, cx);
        // A program may share its machine with a node.
        let listener = peers().find(|host| io.network.is_listening(*host, address.port()));
        let peer = if is_of_cluster { listener } else { listener.or_else(|| peers().next()) };
        let stream = match peer {
            Some(peer) => application.connect_to_peer(peer, address.port(), cx),
            None if is_of_cluster => application.connect(&address.ip().to_string(), address.port(), cx),
            None if address.port() == POSTGRESQL_PORT => {
                return Err(format!(
                    "the program connects to PostgreSQL at {address}, which is not simulated; switch it off for this \
                     run, or use `rcsim serve`"
                ));
            }
            None => {
                application.note_gap(Gap::Service(address));
                return Ok(Some(Input::Failed(id, SocketError::Refused)));
            }
        };
        application.set_options(stream, TcpOptions::default(), cx);
        self.add(id, stream, application);
        Ok(None)
    }

    fn send(
        &mut self,
        id: SocketId,
        bytes: &[u8],
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Option<Input>, String> {
        let Some(socket) = self.by_socket.get_mut(&id) else { return Ok(None) };
        let is_first = !std::mem::replace(&mut socket.has_written, true);
        if is_first && bytes.starts_with(&TLS_HELLO) && application.node_of(socket.stream).is_some() {
            return Err("the program uses TLS, which is not simulated; switch it off for this run".to_owned());
        }
        application.write(socket.stream, bytes, cx);
        Ok((!application.is_open(socket.stream)).then_some(Input::Failed(id, SocketError::Reset)))
    }

    fn add(&mut self, id: SocketId, stream: StreamId, application: &Application) {
        self.by_socket
            .insert(id, Socket { stream, other_host: application.other_host(stream), has_written: false });
        self.by_stream.insert(stream, id);
    }
}

fn resolve(name: String, application: &mut Application, cx: &ClusterContext<'_>) -> Option<IpAddr> {
    let Io { registry, directory, addresses, .. } = &*cx.io;
    // URL parsers write host names in lower case.
    let has_name = |host: &HostIx| directory.name(*host).eq_ignore_ascii_case(&name);
    let ip =
        registry.ip_of_name(&name).or_else(|| directory.hosts().find(has_name).map(|it| addresses.ip(it)));
    if ip.is_none() && !is_announced(&name, cx) {
        application.note_gap(Gap::HostName(name));
    }
    ip
}

fn is_terminal(role: HostRole) -> bool {
    matches!(role, HostRole::Terminal(_))
}

/// Whether this port of localhost leads to a node.
pub(super) fn is_local_node(port: u16, application: &Application, cx: &ClusterContext<'_>) -> bool {
    leads_to_node(SocketAddr::from(([127, 0, 0, 1], port)), application, cx)
}

fn leads_to_node(address: SocketAddr, application: &Application, cx: &ClusterContext<'_>) -> bool {
    let Io { addresses, directory, .. } = &*cx.io;
    let route = addresses.route_connection(addresses.ip(application.host()), address);
    // Nodes on 127.0.0.1 share that address with the program's other services.
    let is_own_port = |place, port| !address.ip().is_loopback() || addresses.ports(place).contains(port);
    route.is_some_and(|(host, port)| directory.place_of(host).is_some_and(|place| is_own_port(place, port)))
}

/// Whether the program can have an address from the cluster. A failure to reach it is then a result of the run.
fn belongs_to_cluster(address: SocketAddr, application: &Application, cx: &ClusterContext<'_>) -> bool {
    let Io { addresses, directory, .. } = &*cx.io;
    let has_port = |place: rcsim_observe::Place| {
        let announced = cx.hosts[place].machine().settings().get("cluster-announce-port");
        addresses.ports(place).contains(address.port())
            || announced.is_some_and(|it| it == address.port().to_string())
    };
    leads_to_node(address, application, cx)
        || addresses.current_ip_of_former_owner(address.ip()).is_some()
        // Nodes list a peer whose address they have lost with this port.
        || address.port() == 0
        || is_announced(&address.ip().to_string(), cx) && (!address.ip().is_loopback() || directory.places().any(has_port))
}

/// Whether nodes give clients this name or address, even if it leads nowhere. `?` stands for a missing host name.
fn is_announced(name: &str, cx: &ClusterContext<'_>) -> bool {
    name == "?"
        || cx.io.directory.places().any(|place| {
            let settings = cx.hosts[place].machine().settings();
            ANNOUNCEMENTS.iter().any(|setting| settings.get(setting).is_some_and(|value| value == name))
        })
}
