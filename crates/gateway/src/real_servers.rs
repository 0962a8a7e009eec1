//! The sockets of real servers that are members of the simulated cluster: the bus port of each node, and the connections
//! between real servers and nodes in both directions.
//!
//! Bytes go to the simulation and come from it as they are. It knows what they mean, and which faults act on them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{ErrorKind, Read};
use std::net::SocketAddr;
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use rcsim::Simulation;
use rcsim::internal::{ConnectOutcome, Internals, SocketTask};
use rcsim_observe::{Place, Process, WorldView};
use rcsim_protocol::Command;

use crate::GatewayError;
use crate::announcement::bus_port;
use crate::output_buffer::OutputBuffer;
use crate::port::Port;

/// The mio tokens of bus ports and of connections to real servers begin here, far above those of clients.
const FIRST_TOKEN: usize = 1 << 31;
/// The user is told when the simulation is this much behind real time.
const FIRST_LAG: Duration = Duration::from_secs(2);
const READ_SIZE: usize = 256 * 1024;
/// A connection is closed if its first packet has not ended after this many bytes.
const MAX_UNKNOWN: usize = 1024 * 1024;

/// The sockets of all real servers.
#[derive(Debug)]
pub(crate) struct RealServerSockets {
    /// The name and the bus port of each node, in the order of the nodes.
    listeners: Vec<(String, Port)>,
    /// By mio token.
    sockets: BTreeMap<usize, ServerSocket>,
    /// The mio token of each simulated connection.
    tokens: BTreeMap<u32, usize>,
    next_token: usize,
    /// The tokens of sockets that may have something to read.
    readable: VecDeque<usize>,
    /// The tokens of sockets that may have something to send. A turn looks at no others: there may be thousands.
    sendable: BTreeSet<usize>,
    /// What went wrong, for the user.
    troubles: Vec<String>,
    /// Why the last connection was dropped. A retry that fails in the same way is not reported.
    last_refusal: String,
    /// The user is told when the simulation is further behind than this.
    tolerated_lag: Duration,
}

/// A connection between a real server and a node.
#[derive(Debug)]
struct ServerSocket {
    socket: TcpStream,
    /// The simulated connection; `None` while the server has not said which one it is.
    connection: Option<u32>,
    /// The node that it opened a connection to, and what it has sent so far.
    unknown: (String, Vec<u8>),
    unsent: OutputBuffer,
    /// How many unsent bytes the simulation knows of.
    noted: usize,
    closes_when_sent: bool,
}

impl RealServerSockets {
    /// Opens the bus ports of the nodes that accept clients at these addresses.
    pub(crate) fn new(nodes: Vec<(String, SocketAddr)>, registry: &Registry) -> Result<Self, GatewayError> {
        let mut listeners = Vec::new();
        for (token, (node, address)) in (FIRST_TOKEN..).map(Token).zip(nodes) {
            let port = bus_port(address.port());
            match Port::open(SocketAddr::new(address.ip(), port), token, registry) {
                Ok(opened) => listeners.push((node, opened)),
                Err(why) => return Err(GatewayError::Port { node, port, why }),
            }
        }
        let next_token = FIRST_TOKEN + listeners.len();
        Ok(RealServerSockets {
            listeners,
            sockets: BTreeMap::new(),
            tokens: BTreeMap::new(),
            next_token,
            readable: VecDeque::new(),
            sendable: BTreeSet::new(),
            troubles: Vec::new(),
            last_refusal: String::new(),
            tolerated_lag: FIRST_LAG,
        })
    }

    /// Notes that a socket is ready; returns whether it is one of these.
    pub(crate) fn wake(&mut self, Token(token): Token) -> bool {
        let Some(index) = token.checked_sub(FIRST_TOKEN) else { return false };
        match self.listeners.get_mut(index) {
            Some((_, port)) => port.wake(),
            None => {
                self.readable.push_back(token);
                self.sendable.insert(token);
            }
        }
        true
    }

    /// Records how far the simulation lags behind real time. The warning is repeated when the lag has doubled.
    pub(crate) fn note_lag(&mut self, lag: Duration) {
        if lag > self.tolerated_lag {
            self.tolerated_lag = 2 * lag;
            self.troubles.push(format!(
                "the simulation is {} s behind the real servers: this machine is too slow or too busy, \
                 so the simulated nodes look slow to the real ones",
                lag.as_secs()
            ));
        }
    }

    /// Keeps the new warnings of the simulation for the user.
    pub(crate) fn collect_warnings(&mut self, simulation: &mut Simulation) {
        self.troubles.append(&mut simulation.with_real_servers(|servers| servers.take_warnings()));
    }

    /// What went wrong since the last call.
    pub(crate) fn take_troubles(&mut self) -> Vec<String> {
        std::mem::take(&mut self.troubles)
    }

    /// Accepts connections to the buses of nodes, and passes on what real servers have sent.
    pub(crate) fn receive(
        &mut self,
        simulation: &mut Simulation,
        buffer: &mut Vec<u8>,
        registry: &Registry,
    ) -> Result<(), GatewayError> {
        for index in 0..self.listeners.len() {
            while let Ok(socket) = self.listeners[index].1.accept() {
                let node = self.listeners[index].0.clone();
                self.add(socket, None, node, registry)?;
            }
        }
        if self.readable.is_empty() {
            // Filling the buffer would cost more than a request of a client.
            return Ok(());
        }
        buffer.resize(READ_SIZE, 0);
        for token in std::mem::take(&mut self.readable) {
            while let Some(socket) = self.sockets.get_mut(&token) {
                match socket.socket.read(buffer) {
                    Ok(length) if length > 0 => {
                        if let Err(trouble) = self.take(token, &buffer[..length], simulation) {
                            if trouble != self.last_refusal {
                                self.last_refusal.clone_from(&trouble);
                                self.troubles.push(trouble);
                            }
                            self.remove(token);
                        }
                    }
                    Err(error) if error.kind() == ErrorKind::Interrupted => {}
                    Err(error)
                        if [ErrorKind::WouldBlock, ErrorKind::NotConnected].contains(&error.kind()) =>
                    {
                        break;
                    }
                    // The server has closed the connection, or could not be reached.
                    Ok(_) | Err(_) => {
                        if let Some(connection) = self.remove(token) {
                            simulation.with_real_servers(|servers| servers.close_connection(connection));
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// Passes on what came from one server. The first packet on the bus says which server it is.
    fn take(&mut self, token: usize, bytes: &[u8], simulation: &mut Simulation) -> Result<(), String> {
        let Some(socket) = self.sockets.get_mut(&token) else { return Ok(()) };
        if let Some(connection) = socket.connection {
            return simulation.with_real_servers(|servers| servers.receive_bytes(connection, bytes));
        }
        let (node, first) = &mut socket.unknown;
        first.extend_from_slice(bytes);
        let from = socket.socket.peer_addr().map_err(|error| error.to_string())?;
        let refused =
            |why| format!("{from} connected to the bus port of {node}, but is not a cluster node: {why}");
        let place = simulation.place(node).map_err(|error| refused(error.to_string()))?;
        let accepted =
            simulation.with_real_servers(|servers| servers.accept_bus_connection(place, from.ip(), first));
        match accepted.map_err(refused)? {
            Some(connection) => {
                socket.connection = Some(connection);
                socket.unknown.1 = Vec::new();
                self.tokens.insert(connection, token);
            }
            None if first.len() > MAX_UNKNOWN => {
                return Err(refused("its first packet is incomplete".to_owned()));
            }
            None => {}
        }
        Ok(())
    }

    /// Does what the simulation wants done with the sockets, and sends what they take.
    pub(crate) fn send(
        &mut self,
        simulation: &mut Simulation,
        registry: &Registry,
    ) -> Result<(), GatewayError> {
        for task in simulation.with_real_servers(|servers| servers.take_socket_tasks()) {
            match task {
                SocketTask::Connect { connection, to } => match TcpStream::connect(to) {
                    Ok(socket) => self.add(socket, Some(connection), String::new(), registry)?,
                    Err(_) => simulation.with_real_servers(|servers| servers.close_connection(connection)),
                },
                SocketTask::Send { connection, bytes } => {
                    self.change(connection, |socket| socket.unsent.add_bytes(bytes));
                }
                SocketTask::Close { connection } => {
                    self.change(connection, |socket| socket.closes_when_sent = true)
                }
            }
        }
        for token in std::mem::take(&mut self.sendable) {
            let Some(socket) = self.sockets.get_mut(&token) else { continue };
            let is_open = socket.unsent.send(&mut socket.socket);
            if let Some(connection) = socket.connection
                && socket.noted != socket.unsent.len()
            {
                socket.noted = socket.unsent.len();
                simulation
                    .with_real_servers(|servers| servers.set_unread_bytes(connection, socket.noted as u64));
            }
            let is_over = !is_open || (socket.closes_when_sent && socket.unsent.len() == 0);
            if is_over && let Some(connection) = self.remove(token) {
                simulation.with_real_servers(|servers| servers.close_connection(connection));
            }
        }
        Ok(())
    }

    /// A client has turned out to be a replica, with this simulated connection.
    pub(crate) fn add_replica(
        &mut self,
        mut socket: TcpStream,
        unsent: OutputBuffer,
        connection: u32,
        registry: &Registry,
    ) -> Result<(), GatewayError> {
        registry.deregister(&mut socket).map_err(GatewayError::Poll)?;
        self.add(socket, Some(connection), String::new(), registry)?;
        self.change(connection, |socket| socket.unsent = unsent);
        Ok(())
    }

    /// Opens the bus port of each node that has a process, and closes the others.
    pub(crate) fn follow(&mut self, world: &dyn WorldView, registry: &Registry) {
        for (place, (_, port)) in (0..).map(Place).zip(&mut self.listeners) {
            let outcome = match world.process(place) {
                Process::Running | Process::Paused => ConnectOutcome::Accepted,
                Process::Down | Process::Off => ConnectOutcome::Refused,
            };
            port.set_outcome(outcome, registry);
        }
    }

    fn add(
        &mut self,
        mut socket: TcpStream,
        connection: Option<u32>,
        node: String,
        registry: &Registry,
    ) -> Result<(), GatewayError> {
        let token = self.next_token;
        self.next_token += 1;
        // Without it small packets are delayed; nothing else depends on it.
        let _ = socket.set_nodelay(true);
        let interest = Interest::READABLE | Interest::WRITABLE;
        registry.register(&mut socket, Token(token), interest).map_err(GatewayError::Poll)?;
        self.tokens.extend(connection.map(|connection| (connection, token)));
        let unknown = (node, Vec::new());
        let unsent = OutputBuffer::default();
        let noted = 0;
        let closes_when_sent = false;
        self.sockets
            .insert(token, ServerSocket { socket, connection, unknown, unsent, noted, closes_when_sent });
        self.readable.push_back(token);
        Ok(())
    }

    fn change(&mut self, connection: u32, change: impl FnOnce(&mut ServerSocket)) {
        let Some(&token) = self.tokens.get(&connection) else { return };
        if let Some(socket) = self.sockets.get_mut(&token) {
            change(socket);
            self.sendable.insert(token);
        }
    }

    /// Closes a socket; returns its simulated connection.
    fn remove(&mut self, token: usize) -> Option<u32> {
        let connection = self.sockets.remove(&token)?.connection?;
        self.tokens.remove(&connection);
        Some(connection)
    }
}

/// Where a replica accepts clients, as it says in REPLCONF; `None` for any other command. `from` is its end of the
/// connection.
pub(crate) fn address_of_replica(command: &Command, from: SocketAddr) -> Option<SocketAddr> {
    if !command.is(0, "REPLCONF") {
        return None;
    }
    let word = |name: &str| {
        let place = (1..command.len()).step_by(2).find(|index| command.is(*index, name))?;
        std::str::from_utf8(command.word(place + 1)?).ok()
    };
    let port = word("listening-port")?.parse().ok()?;
    let announced = word("ip-address").and_then(|text| text.parse().ok());
    Some(SocketAddr::new(announced.unwrap_or(from.ip()), port))
}
