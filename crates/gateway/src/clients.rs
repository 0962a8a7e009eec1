//! The connections of all real clients, and which of them have something to do.

use std::collections::BTreeMap;
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Registry, Token};

use crate::client_connection::ClientConnection;
use crate::pieces::{Cutter, PAUSE};

/// The most half-closed sockets that stay open. Most of their clients have gone, but nothing shows which.
const MAX_HALF_CLOSED: usize = 64;

/// All client connections.
#[derive(Debug)]
pub(crate) struct GatewayClients {
    /// By mio token.
    all: BTreeMap<usize, ClientConnection>,
    /// The mio token of each simulated connection.
    tokens: BTreeMap<u32, usize>,
    next_token: usize,
    /// The tokens of the clients that have something to read, to request or to send, each once.
    active: Vec<usize>,
    /// The tokens of the clients that the next turn looks at in any case.
    watched: Vec<usize>,
    /// How many wait for their connection or for a reply.
    waiting: usize,
    cutter: Cutter,
    /// Whether the last flush has left a client between two pieces of its output.
    any_is_pausing: bool,
    /// The sockets whose clients have closed their side, each after its former simulated connection; the oldest first.
    half_closed: Vec<(u32, TcpStream)>,
}

impl GatewayClients {
    /// None yet. Tokens below `first_token` belong to others.
    pub(crate) fn new(first_token: usize) -> GatewayClients {
        let all = BTreeMap::new();
        let tokens = BTreeMap::new();
        GatewayClients {
            all,
            tokens,
            next_token: first_token,
            active: Vec::new(),
            watched: Vec::new(),
            waiting: 0,
            cutter: Cutter::default(),
            any_is_pausing: false,
            half_closed: Vec::new(),
        }
    }

    /// Adds a client, with the simulated connection that it uses.
    pub(crate) fn add(
        &mut self,
        socket: TcpStream,
        connection: Option<u32>,
        registry: &Registry,
    ) -> std::io::Result<()> {
        let mut client = ClientConnection::new(socket, connection);
        let token = self.next_token;
        client.register(Token(token), registry)?;
        self.next_token += 1;
        self.tokens.extend(connection.map(|connection| (connection, token)));
        self.waiting += usize::from(client.is_waiting());
        self.all.insert(token, client);
        self.activate(token);
        Ok(())
    }

    /// The token of the client that uses a simulated connection; `None` if it has disconnected.
    pub(crate) fn token_of(&self, connection: u32) -> Option<usize> {
        self.tokens.get(&connection).copied()
    }

    /// The client that uses a simulated connection.
    pub(crate) fn of_connection(&self, connection: u32) -> Option<&ClientConnection> {
        self.all.get(&self.token_of(connection)?)
    }

    /// The clients of nodes, each after its simulated connection.
    pub(crate) fn of_nodes(&self) -> impl Iterator<Item = (u32, &ClientConnection)> {
        self.all.values().filter_map(|client| Some((client.connection?, client)))
    }

    /// Changes a client, which then has something to do; `None` if it has disconnected.
    pub(crate) fn change<R>(
        &mut self,
        token: usize,
        change: impl FnOnce(&mut ClientConnection) -> R,
    ) -> Option<R> {
        let client = self.all.get_mut(&token)?;
        let was_waiting = client.is_waiting();
        let result = change(client);
        self.waiting = self.waiting + usize::from(client.is_waiting()) - usize::from(was_waiting);
        if !std::mem::replace(&mut client.is_active, true) {
            self.active.push(token);
        }
        Some(result)
    }

    /// Removes a client whose connection goes on elsewhere.
    pub(crate) fn remove(&mut self, token: usize) -> Option<ClientConnection> {
        let client = self.all.remove(&token)?;
        self.waiting -= usize::from(client.is_waiting());
        self.tokens.retain(|_, other| *other != token);
        Some(client)
    }

    /// Notes that a client has something to do.
    pub(crate) fn activate(&mut self, token: usize) {
        self.change(token, |_| ());
    }

    /// Activates the clients that [need watching](ClientConnection::needs_watching).
    pub(crate) fn activate_watched(&mut self) {
        for token in std::mem::take(&mut self.watched) {
            self.activate(token);
        }
    }

    /// The clients that have something to do, in the order in which they got it. They stay active.
    pub(crate) fn active(&self) -> Vec<usize> {
        self.active.clone()
    }

    /// The bytes that wait for the sockets of the active clients.
    pub(crate) fn unsent_bytes(&self) -> u64 {
        self.active.iter().filter_map(|token| self.all.get(token)).map(ClientConnection::unsent_bytes).sum()
    }

    /// The memory of all incomplete commands, in bytes.
    pub(crate) fn input_footprint(&self) -> usize {
        self.all.values().map(ClientConnection::input_footprint).sum()
    }

    /// Whether any client has something to do.
    pub(crate) fn any_is_active(&self) -> bool {
        !self.active.is_empty()
    }

    /// Whether any client waits for its connection or for a reply.
    pub(crate) fn any_is_waiting(&self) -> bool {
        self.waiting > 0
    }

    /// How long the gateway may wait for its sockets. None of them reports the end of a pause between two pieces.
    pub(crate) fn longest_wait(&self) -> Duration {
        if self.any_is_pausing { PAUSE } else { Duration::MAX }
    }

    /// Ends `split-replies`, `truncate-replies` and `drop-connections` for all clients.
    pub(crate) fn end_faults(&mut self) {
        self.all.values_mut().for_each(ClientConnection::end_faults);
    }

    /// Sends pending replies. Removes the connections that are over, and returns their simulated connections. Only
    /// those that have more to read stay active. `overflows` gets a simulated connection and the bytes that its socket has
    /// not taken, and returns whether these are too many.
    pub(crate) fn flush(&mut self, mut overflows: impl FnMut(u32, u64) -> bool) -> Vec<u32> {
        let mut closed = Vec::new();
        self.any_is_pausing = false;
        for token in std::mem::take(&mut self.active) {
            let Some(client) = self.all.get_mut(&token) else { continue };
            client.is_active = false;
            if client.flush(&mut self.cutter)
                && !client.connection.is_some_and(|it| overflows(it, client.backlog()))
            {
                self.any_is_pausing |= client.is_pausing();
                if client.wants_read() {
                    client.is_active = true;
                    self.active.push(token);
                } else if client.needs_watching() {
                    self.watched.push(token);
                }
                continue;
            }
            self.waiting -= usize::from(client.is_waiting());
            let connection = client.connection;
            let socket = self.all.remove(&token).and_then(ClientConnection::into_half_closed);
            if let Some(connection) = connection {
                self.tokens.remove(&connection);
                closed.push(connection);
                self.half_closed.extend(socket.map(|socket| (connection, socket)));
            }
        }
        closed
    }

    /// Closes the sockets whose clients have closed their side, unless the node of the simulated connection `is_silent`.
    pub(crate) fn finish_half_closed(&mut self, is_silent: &dyn Fn(u32) -> bool) {
        self.half_closed.retain(|(connection, _)| is_silent(*connection));
        let excess = self.half_closed.len().saturating_sub(MAX_HALF_CLOSED);
        self.half_closed.drain(..excess);
    }

    /// Closes the client's socket of a simulated connection, once the replies so far are sent.
    pub(crate) fn disconnect_from_node(&mut self, connection: u32) {
        if let Some(token) = self.tokens.remove(&connection) {
            self.change(token, ClientConnection::disconnect_from_node);
        }
    }

    /// The nodes are gone: closes all connections to them once their replies are sent. Those to the order port stay.
    pub(crate) fn disconnect_from_nodes(&mut self) {
        self.half_closed.clear();
        for token in std::mem::take(&mut self.tokens).into_values() {
            self.change(token, ClientConnection::disconnect_from_node);
        }
    }
}
