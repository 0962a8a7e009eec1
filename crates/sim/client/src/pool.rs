//! The connections of a client: which one a request uses, replies matched to requests in order, and timeouts.
//!
//! With a password, authentication has to succeed before anything else is sent. Reads from replicas use separate
//! connections, which begin with READONLY. The timeout of a connection is that of its oldest request. After a timeout
//! the whole connection is closed, because late replies could not be told apart from replies to later requests.
//! `losses` has what happens then.

mod losses;

use std::collections::VecDeque;
use std::net::SocketAddr;

use rcsim_protocol::Command;

use crate::exchange::{ClientEffect, ClientEffects};
use crate::policy::{Connections, Policy, PoolLimits};
use crate::workload::BLOCK_MS;
pub(crate) use losses::Overdue;

/// Names an operation in progress. Places are reused, so a late reply to an operation that has expired must not count
/// for its successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ticket {
    pub(crate) place: u32,
    pub(crate) serial: u32,
}

/// What needs a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// The command for the slot map.
    Map,
    /// The commands of an operation.
    Operation(Ticket),
}

/// What a command was sent for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Authentication; an error closes the connection.
    AuthCommand,
    /// ASKING or READONLY; the reply is ignored.
    Prefix,
    /// It is one command of this request.
    Request(Request),
}

/// A node, and what the connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ConnectionTarget {
    pub(crate) address: SocketAddr,
    /// Whether the connection is for reads from a replica.
    pub(crate) readonly: bool,
    pub(crate) lane: Lane,
}

/// Who uses a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// All requests for the node.
    Shared,
    /// One request at a time, within the limits of the library's pool.
    Pooled,
    /// One operation at a time, which may wait for an element and would hold up all others.
    Blocking,
    /// The requests for the slot map.
    Map,
    /// Nobody: it only tests whether a node that the pool has given up accepts connections again.
    Probe,
}

/// Whether a request has a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Admission {
    /// Its commands must be written to this one now.
    Open(OpenConnection),
    /// It waits for one; with the reason, if the node is known to be down.
    Queued(Option<&'static str>),
    /// It gets none, because the node is known to be down for this reason.
    Down(&'static str),
    /// It gets none, because all are in use.
    Full,
}

/// The position of a connection that takes commands. It is valid until the pool adds or removes a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenConnection(usize);

/// All connections of a client.
#[derive(Clone, Debug)]
pub(crate) struct Pool {
    policy: Policy,
    /// Sorted by number: a new one has the greatest, and the oldest are the first to time out.
    connections: VecDeque<Connection>,
    endpoints: Vec<Endpoint>,
    next: u32,
    /// The command for authentication, sent first on every connection.
    auth_command: Option<Command>,
    /// Nothing is overdue before this, in ns.
    deadline_ns: Option<u64>,
}

/// The connections with one target.
#[derive(Clone, Debug)]
struct Endpoint {
    peer: ConnectionTarget,
    /// The numbers of those that take a request: the shared one, or the idle ones.
    usable: Vec<u32>,
    count: u32,
    /// The requests that wait for a free connection, with their deadlines.
    line: VecDeque<(Request, u64)>,
    /// How many requests have dialled in vain, and why the last one did.
    failed_dials: Option<(u32, &'static str)>,
}

#[derive(Clone, Debug)]
struct Connection {
    number: u32,
    peer: ConnectionTarget,
    /// Its index in [`Pool::endpoints`].
    endpoint: usize,
    state: State,
    /// The requests that wait until it is open.
    waiting: VecDeque<Request>,
    /// The commands without a reply, with their deadlines.
    pending: VecDeque<(Purpose, u64)>,
    /// Present while it replaces one that was lost.
    outage: Option<Outage>,
    /// When it is closed because its node has left the slot map, in ns.
    removed_ns: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// It is dialled at this time, in ns.
    Resting(u64),
    /// The dial times out at this time, in ns.
    Dialling(u64),
    Authenticating,
    Open,
}

/// The attempts to get a connection back.
#[derive(Clone, Copy, Debug)]
struct Outage {
    /// The connections and dials that have failed in a row.
    failures: u32,
    /// The reason for the last of them.
    why: &'static str,
    /// When it began, or last caused a refresh of the slot map, in ns.
    refreshed_ns: u64,
}

impl Lane {
    const fn is_exclusive(self) -> bool {
        matches!(self, Lane::Pooled | Lane::Blocking)
    }
}

impl Pool {
    pub(crate) fn new(policy: &Policy, auth_command: Option<Command>) -> Pool {
        Pool {
            policy: policy.clone(),
            connections: VecDeque::new(),
            endpoints: Vec::new(),
            next: 0,
            auth_command,
            deadline_ns: None,
        }
    }

    /// The lane for requests that do not block.
    pub(crate) const fn usual_lane(&self) -> Lane {
        if matches!(self.policy.connections, Connections::Pooled(_)) { Lane::Pooled } else { Lane::Shared }
    }

    /// Finds a connection for a request, and dials if there is none.
    #[inline]
    pub(crate) fn admit(
        &mut self,
        peer: ConnectionTarget,
        request: Request,
        now_ns: u64,
        effects: &mut impl ClientEffects,
    ) -> Admission {
        let endpoint = self.endpoint(peer);
        let usable = &mut self.endpoints[endpoint].usable;
        let number = if peer.lane.is_exclusive() { usable.pop() } else { usable.last().copied() };
        let Some(index) = number.and_then(|number| self.index(number)) else {
            return self.admit_to_new_connection(endpoint, request, now_ns, effects);
        };
        let connection = &mut self.connections[index];
        match connection.outage {
            _ if connection.state == State::Open => Admission::Open(OpenConnection(index)),
            Some(outage) if outage.failures > 1 && !self.policy.queues_per_node() => {
                Admission::Down(outage.why)
            }
            outage => {
                connection.waiting.push_back(request);
                Admission::Queued(outage.map(|outage| outage.why))
            }
        }
    }

    /// Sends a command. Its reply timeout begins.
    #[inline]
    pub(crate) fn write(
        &mut self,
        to: OpenConnection,
        purpose: Purpose,
        command: Command,
        now_ns: u64,
        effects: &mut impl ClientEffects,
    ) {
        let connection = &mut self.connections[to.0];
        let timeout_ns = match connection.peer.lane {
            Lane::Map => self.policy.map_timeout_ns.unwrap_or(self.policy.timeout_ns),
            Lane::Blocking => self.policy.timeout_ns + BLOCK_MS * 1_000_000,
            Lane::Shared | Lane::Pooled | Lane::Probe => self.policy.timeout_ns,
        };
        connection.pending.push_back((purpose, now_ns + timeout_ns));
        effects.push(ClientEffect::Send { conn: connection.number, command });
        self.look_again_at(now_ns + timeout_ns);
    }

    /// Handles an established connection. Returns whether it can be opened now, which a password delays.
    pub(crate) fn connected(&mut self, conn: u32, now_ns: u64, effects: &mut impl ClientEffects) -> bool {
        let Some(index) = self.index(conn) else { return false };
        let peer = self.connections[index].peer;
        if peer.lane == Lane::Probe {
            self.take(index);
            effects.push(ClientEffect::Close { conn });
            let pooled = self.endpoint(ConnectionTarget { lane: Lane::Pooled, ..peer });
            self.endpoints[pooled].failed_dials = None;
            return false;
        }
        let Some(auth_command) = self.auth_command.clone() else { return true };
        self.connections[index].state = State::Authenticating;
        self.write(OpenConnection(index), Purpose::AuthCommand, auth_command, now_ns, effects);
        false
    }

    /// Opens a connection that is ready for use. The caller must write the requests that have waited for it, and then
    /// [release](Pool::release) it.
    pub(crate) fn open(
        &mut self,
        conn: u32,
        now_ns: u64,
        effects: &mut impl ClientEffects,
    ) -> Option<(OpenConnection, VecDeque<Request>)> {
        let index = self.index(conn)?;
        let connection = &mut self.connections[index];
        connection.state = State::Open;
        connection.outage = None;
        let waiting = std::mem::take(&mut connection.waiting);
        if connection.peer.readonly {
            self.write(OpenConnection(index), Purpose::Prefix, Command::new(["READONLY"]), now_ns, effects);
        }
        Some((OpenConnection(index), waiting))
    }

    /// Matches a reply to its command; `None` if there is none.
    #[inline]
    pub(crate) fn answered(&mut self, conn: u32) -> Option<(OpenConnection, ConnectionTarget, Purpose)> {
        let index = self.index(conn)?;
        let connection = &mut self.connections[index];
        Some((OpenConnection(index), connection.peer, connection.pending.pop_front()?.0))
    }

    /// Frees a connection that serves one request at a time, if it has no more replies to get. Returns its target if
    /// requests wait for such a connection.
    #[inline]
    pub(crate) fn release(&mut self, connection: OpenConnection) -> Option<ConnectionTarget> {
        let connection = &self.connections[connection.0];
        if !connection.peer.lane.is_exclusive() || !connection.pending.is_empty() {
            return None;
        }
        let endpoint = &mut self.endpoints[connection.endpoint];
        endpoint.usable.push(connection.number);
        (!endpoint.line.is_empty()).then_some(endpoint.peer)
    }

    /// Takes the request that has waited longest for a connection to this target, if it can have one now.
    pub(crate) fn next_in_line(&mut self, peer: ConnectionTarget) -> Option<Request> {
        let size = self.limits(peer)?.size;
        let endpoint = self.endpoints.iter_mut().find(|endpoint| endpoint.peer == peer)?;
        if endpoint.usable.is_empty() && endpoint.count >= size {
            return None;
        }
        endpoint.line.pop_front().map(|(request, _)| request)
    }

    /// Forgets the oldest requests that wait for the shared connection to this target, as far as they have ended.
    pub(crate) fn forget_ended(&mut self, peer: ConnectionTarget, has_ended: &dyn Fn(Request) -> bool) {
        let endpoint = self.endpoint(peer);
        let shared = self.endpoints[endpoint].usable.last().and_then(|number| self.index(*number));
        let Some(index) = shared else { return };
        let waiting = &mut self.connections[index].waiting;
        while waiting.front().is_some_and(|request| has_ended(*request)) {
            waiting.pop_front();
        }
    }

    /// Nothing is overdue before this, in ns.
    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        self.deadline_ns
    }

    #[cold]
    fn admit_to_new_connection(
        &mut self,
        endpoint: usize,
        request: Request,
        now_ns: u64,
        effects: &mut dyn ClientEffects,
    ) -> Admission {
        let Endpoint { peer, count, failed_dials, .. } = self.endpoints[endpoint];
        if let Some(limits) = self.limits(peer) {
            if count >= limits.size {
                let Some(wait_ns) = limits.wait_ns else { return Admission::Full };
                self.endpoints[endpoint].line.push_back((request, now_ns + wait_ns));
                self.look_again_at(now_ns + wait_ns);
                return Admission::Queued(None);
            }
            if let Some((_, why)) = failed_dials.filter(|(failed, _)| *failed >= limits.size) {
                let probe = self.endpoint(ConnectionTarget { lane: Lane::Probe, ..peer });
                if self.endpoints[probe].count == 0 {
                    let index = self.add(probe, now_ns);
                    self.dial(index, now_ns, effects);
                }
                return Admission::Down(why);
            }
        }
        let index = self.add(endpoint, now_ns);
        self.connections[index].waiting.push_back(request);
        self.dial(index, now_ns, effects);
        Admission::Queued(None)
    }

    /// Adds a connection that is to be dialled at this time. Returns its index.
    fn add(&mut self, endpoint: usize, dial_ns: u64) -> usize {
        let number = self.next;
        self.next += 1;
        let Endpoint { peer, usable, count, .. } = &mut self.endpoints[endpoint];
        *count += 1;
        if !peer.lane.is_exclusive() {
            usable.push(number);
        }
        self.connections.push_back(Connection {
            number,
            peer: *peer,
            endpoint,
            state: State::Resting(dial_ns),
            waiting: VecDeque::new(),
            pending: VecDeque::new(),
            outage: None,
            removed_ns: None,
        });
        self.connections.len() - 1
    }

    fn take(&mut self, index: usize) -> Connection {
        let connection = self.connections.remove(index).expect("the index is that of a connection");
        let endpoint = &mut self.endpoints[connection.endpoint];
        endpoint.count -= 1;
        endpoint.usable.retain(|number| *number != connection.number);
        connection
    }

    fn dial(&mut self, index: usize, now_ns: u64, effects: &mut dyn ClientEffects) {
        let connection = &mut self.connections[index];
        let timeout_ns = match self.policy.map_timeout_ns {
            Some(timeout_ns) if connection.peer.lane == Lane::Map => timeout_ns,
            _ => self.policy.connect_timeout_ns,
        };
        connection.state = State::Dialling(now_ns + timeout_ns);
        effects.push(ClientEffect::Connect { conn: connection.number, address: connection.peer.address });
        self.look_again_at(now_ns + timeout_ns);
    }

    fn limits(&self, peer: ConnectionTarget) -> Option<PoolLimits> {
        match self.policy.connections {
            Connections::Pooled(limits) if peer.lane == Lane::Pooled => Some(limits),
            _ => None,
        }
    }

    #[inline]
    fn look_again_at(&mut self, at_ns: u64) {
        self.deadline_ns = Some(self.deadline_ns.map_or(at_ns, |known| known.min(at_ns)));
    }

    #[inline]
    fn index(&self, conn: u32) -> Option<usize> {
        self.connections.binary_search_by_key(&conn, |connection| connection.number).ok()
    }

    /// The index of the endpoint for this target, which is added if it is new.
    #[inline]
    fn endpoint(&mut self, peer: ConnectionTarget) -> usize {
        self.endpoints.iter().position(|endpoint| endpoint.peer == peer).unwrap_or_else(|| {
            let line = VecDeque::new();
            self.endpoints.push(Endpoint { peer, usable: Vec::new(), count: 0, line, failed_dials: None });
            self.endpoints.len() - 1
        })
    }
}
