//! The connection pool: one connection per node, replies matched to requests in order, timeouts.
//!
//! With a password, authentication has to succeed before anything else is sent. Reads from replicas use a separate
//! connection, which begins with READONLY, and each command that may block has one of its own. Requests to a node wait
//! until its connection is established. The timeout of a connection is that of its oldest request. After a timeout the
//! whole connection is closed, because late replies could not be told apart from replies to later requests.

use std::collections::VecDeque;
use std::net::SocketAddr;

use rcsim_protocol::Command;

use crate::exchange::{ClientEffect, ClientEffects};
use crate::policy::Policy;
use crate::workload::BLOCK_MS;

/// What a request was for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PendingRequest {
    /// CLUSTER SLOTS or CLUSTER SHARDS.
    Map,
    /// Authentication; an error closes the connection.
    AuthCommand,
    /// ASKING or READONLY; the reply is ignored.
    Prefix,
    /// A command of the operation with this number.
    Operation(u32),
}

/// A connection that was closed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClosedConnection {
    /// Whether the connection's requests had been sent.
    pub(crate) sent: bool,
    /// The requests without a reply, oldest first.
    pub(crate) requests: Vec<PendingRequest>,
}

/// A node, and what the connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConnectionTarget {
    pub(crate) address: SocketAddr,
    /// Whether the connection is for reads from a replica.
    pub(crate) readonly: bool,
    /// For the commands of this operation, which may wait for an element and would hold up all others.
    pub(crate) blocking: Option<u32>,
}

/// All connections of a client.
#[derive(Clone, Debug)]
pub(crate) struct Pool {
    /// Sorted by number. There are few, and a new one has the greatest number.
    connections: Vec<PooledConnection>,
    next: u32,
    connect_timeout_ns: u64,
    timeout_ns: u64,
    /// The command for authentication, sent first on every connection.
    auth_command: Option<Command>,
    /// No request times out before this, in ns.
    deadline_ns: Option<u64>,
}

#[derive(Clone, Debug)]
struct PooledConnection {
    number: u32,
    peer: ConnectionTarget,
    /// The connection is established and authenticated.
    open: bool,
    /// Requests without a reply, with their deadlines.
    pending: VecDeque<(PendingRequest, u64)>,
    /// Commands that wait for the connection. They belong to the last entries of `pending`.
    unsent: Vec<Command>,
}

impl Pool {
    pub(crate) fn new(policy: &Policy, auth_command: Option<Command>) -> Pool {
        Pool {
            connections: Vec::new(),
            next: 0,
            connect_timeout_ns: policy.connect_timeout_ns,
            timeout_ns: policy.timeout_ns,
            auth_command,
            deadline_ns: None,
        }
    }

    /// Sends a request to a node, and opens a connection if there is none.
    pub(crate) fn ask(
        &mut self,
        peer: ConnectionTarget,
        request: PendingRequest,
        command: Command,
        now_ns: u64,
        effects: &mut impl ClientEffects,
    ) {
        let connect_by_ns = now_ns + self.connect_timeout_ns;
        let index = self.connection_to(peer, connect_by_ns, effects);
        let is_open = self.connections[index].open;
        let deadline_ns = if is_open { self.deadline_of(peer, now_ns) } else { connect_by_ns };
        self.deadline_ns = Some(self.deadline_ns.map_or(deadline_ns, |known| known.min(deadline_ns)));
        let connection = &mut self.connections[index];
        if connection.open {
            effects.push(ClientEffect::Send { conn: connection.number, command });
        } else {
            connection.unsent.push(command);
        }
        connection.pending.push_back((request, deadline_ns));
    }

    /// Gives up the connection to this node if it is not established by then, in ns.
    pub(crate) fn connect_by(&mut self, peer: ConnectionTarget, by_ns: u64) {
        let connecting = self.connections.iter_mut().find(|it| it.peer == peer && !it.open);
        if let Some((_, deadline_ns)) = connecting.and_then(|connection| connection.pending.front_mut()) {
            *deadline_ns = by_ns.min(*deadline_ns);
            self.deadline_ns = self.deadline_ns.map(|known| known.min(by_ns));
        }
    }

    /// Handles an established connection: authenticates, or sends the waiting commands. The reply timeout begins.
    pub(crate) fn connected(&mut self, conn: u32, now_ns: u64, effects: &mut impl ClientEffects) {
        let Some(index) = self.index(conn) else { return };
        let Some(auth_command) = self.auth_command.clone() else { return self.opened(conn, now_ns, effects) };
        let deadline_ns = self.deadline_of(self.connections[index].peer, now_ns);
        let connection = &mut self.connections[index];
        connection.pending.iter_mut().for_each(|(_, deadline)| *deadline = deadline_ns);
        connection.pending.push_front((PendingRequest::AuthCommand, deadline_ns));
        effects.push(ClientEffect::Send { conn, command: auth_command });
    }

    /// Handles a connection that is ready for use: sends the waiting commands. The reply timeout begins.
    pub(crate) fn opened(&mut self, conn: u32, now_ns: u64, effects: &mut impl ClientEffects) {
        let Some(index) = self.index(conn) else { return };
        let deadline_ns = self.deadline_of(self.connections[index].peer, now_ns);
        let connection = &mut self.connections[index];
        connection.open = true;
        connection.pending.iter_mut().for_each(|(_, deadline)| *deadline = deadline_ns);
        connection.unsent.drain(..).for_each(|command| effects.push(ClientEffect::Send { conn, command }));
    }

    /// When a request to this node times out that is sent now, in ns.
    fn deadline_of(&self, peer: ConnectionTarget, now_ns: u64) -> u64 {
        let blocked_ms = if peer.blocking.is_some() { BLOCK_MS } else { 0 };
        now_ns + self.timeout_ns + blocked_ms * 1_000_000
    }

    /// Matches a reply to its request; `None` if there is none.
    pub(crate) fn answered(&mut self, conn: u32) -> Option<(ConnectionTarget, PendingRequest)> {
        let index = self.index(conn)?;
        let connection = &mut self.connections[index];
        Some((connection.peer, connection.pending.pop_front()?.0))
    }

    /// Removes a connection; `None` if it was removed before.
    pub(crate) fn remove(&mut self, conn: u32) -> Option<ClosedConnection> {
        let connection = self.connections.remove(self.index(conn)?);
        let requests = connection.pending.iter().map(|(request, _)| *request).collect();
        Some(ClosedConnection { sent: connection.open, requests })
    }

    /// A connection whose oldest request has timed out.
    pub(crate) fn overdue(&mut self, now_ns: u64) -> Option<u32> {
        if self.deadline_ns.is_none_or(|deadline| deadline > now_ns) {
            return None;
        }
        let oldest =
            |connection: &PooledConnection| connection.pending.front().map(|(_, deadline_ns)| *deadline_ns);
        self.deadline_ns = self.connections.iter().filter_map(oldest).min();
        let late =
            |connection: &&PooledConnection| oldest(connection).is_some_and(|deadline| deadline <= now_ns);
        self.connections.iter().find(late).map(|connection| connection.number)
    }

    /// No request times out before this, in ns.
    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        self.deadline_ns
    }

    fn index(&self, conn: u32) -> Option<usize> {
        self.connections.binary_search_by_key(&conn, |connection| connection.number).ok()
    }

    fn connection_to(
        &mut self,
        peer: ConnectionTarget,
        deadline_ns: u64,
        effects: &mut impl ClientEffects,
    ) -> usize {
        if let Some(index) = self.connections.iter().position(|connection| connection.peer == peer) {
            return index;
        }
        let number = self.next;
        self.next += 1;
        let mut connection =
            PooledConnection { number, peer, open: false, pending: VecDeque::new(), unsent: Vec::new() };
        if peer.readonly {
            connection.pending.push_back((PendingRequest::Prefix, deadline_ns));
            connection.unsent.push(Command::new(["READONLY"]));
        }
        self.connections.push(connection);
        effects.push(ClientEffect::Connect { conn: number, address: peer.address });
        self.connections.len() - 1
    }
}
