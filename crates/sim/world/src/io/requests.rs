//! The path of every request of an application or a served client: records it, and lets timeline entries wait for it.
//!
//! Replies are paired with their commands where they leave the node, so the record has those that never arrive, too.
//!
//! | Module | Contents |
//! |---|---|
//! | `sender` | the record of one host, and when it last felt a fault |
//! | `resends` | the earlier command that a command may repeat |
//! | `excerpt` | shortens commands and replies for the record |
//! | `waiters` | the entries that wait for a request |
//! | `holding` | holds requests and replies back until the fault of such an entry is in place |

mod excerpt;
mod holding;
mod resends;
mod sender;
mod waiters;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use rcsim_devices::{ConnId, Ended, HostIx, What};
use rcsim_engine::Nanos;
use rcsim_node::WrittenKey;
use rcsim_observe::{KeyWrite, Place, RequestEnd, RequestLog, RequestNotice, RequestSubject};
use rcsim_protocol::conversation::{Asked, Conversation, Paired, Rejection, may_block};
use rcsim_protocol::{Command, Reply};

use super::Io;
use crate::payload::Payload;
use crate::quantities::longest_latency_ns;
use sender::Sender;
pub(crate) use waiters::Hit;
use waiters::Waiters;

/// An answer is late if it takes this much longer than the slowest round trip without a fault, in ns.
const LATE_NS: u64 = 50_000_000;
/// The closed connections that are kept because a node may still execute their commands.
const MOST_CLOSED: usize = 10_000;
const FIELD_TTL_SETTERS: [&str; 6] = ["hexpire", "hpexpire", "hexpireat", "hpexpireat", "hgetex", "hsetex"];

/// The requests of all applications and served clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    senders: Vec<Sender>,
    connections: BTreeMap<ConnId, Connection>,
    closed: VecDeque<ConnId>,
    waiters: Waiters,
    /// The nodes whose replies a fault changes without an error or a delay, each after the fault's entry.
    misleading: Vec<(usize, Place)>,
}

#[derive(Clone, Debug, Default)]
struct Connection {
    /// An index into the senders.
    sender: usize,
    number: u32,
    node: Option<Place>,
    is_established: bool,
    /// When the connection was opened, or last had input, in ns.
    active_ns: u64,
    /// The commands that are held back.
    unsent: VecDeque<(Command, Sent)>,
    /// The commands that are held back do not leave before this time.
    held_until: Nanos,
    /// Whether the sender's half-close waits behind them.
    has_unsent_end: bool,
    /// Whether the first of them has triggered its entries.
    has_triggered: bool,
    /// The commands that the node has not answered.
    conversation: Conversation<Sent>,
    /// The replies that are held back.
    held_replies: Vec<Reply>,
    /// The meaning of each reply that the node has made and the sender has not read.
    unread: VecDeque<Paired<Sent>>,
    /// How many of those have reached the sender's host.
    arrived: usize,
    /// The changes of keys whose reply has not left the node: the number of earlier replies, and a new TTL.
    changes: VecDeque<(u64, Option<NewTtl>)>,
    /// Whether the writes that a binary answers now are known to have changed nothing.
    is_unchanged: bool,
    /// The number of its first write without a reply. The changes of such a write look like those of the next command.
    silent_write: Option<u64>,
    /// Whether a fault has reset it. Nothing passes any more.
    is_reset: bool,
    is_closed: bool,
}

/// A TTL that a request has set.
#[derive(Clone, Debug)]
pub(crate) struct NewTtl {
    pub(crate) key: Arc<[u8]>,
    pub(crate) ms: u64,
    /// Whether the TTL belongs to the first field of a hash that expires.
    pub(crate) is_of_field: bool,
}

impl NewTtl {
    /// The times are Unix times. `None` if the key is gone; a field that is due may hide the TTLs of others.
    pub(crate) fn until(key: &Arc<[u8]>, end_ms: i64, now_ms: i64, is_of_field: bool) -> Option<NewTtl> {
        let ms = u64::try_from(end_ms.saturating_sub(now_ms)).ok().or(is_of_field.then_some(0))?;
        Some(NewTtl { key: key.clone(), ms, is_of_field })
    }
}

/// A command's note in its conversation.
#[derive(Clone, Copy, Debug)]
struct Sent {
    /// The request's number in the record of requests.
    number: u64,
    at_ns: u64,
}

impl Io {
    /// An answer that takes longer is late, in ns.
    pub(crate) fn late_ns(&self) -> u64 {
        2 * longest_latency_ns(&self.scenario) + LATE_NS
    }

    /// Follows the requests of a host from now on.
    pub(crate) fn add_sender(&mut self, host: HostIx) {
        if self.requests.sender(host).is_none() {
            let is_served = self.directory.host_of_real_clients() == Some(host);
            self.requests.senders.push(Sender::new(
                host,
                self.directory.name(host),
                is_served,
                self.late_ns(),
            ));
        }
    }

    /// Notes what the sender reads from a connection.
    pub(crate) fn note_input(&mut self, conn: ConnId, what: &What<Payload>, now_ns: u64) {
        let Requests { senders, connections, misleading, .. } = &mut self.requests;
        let Some(connection) = connections.get_mut(&conn) else { return };
        let sender = &mut senders[connection.sender];
        sender.note_wait(connection.owed_since_ns(), now_ns);
        if misleading.iter().any(|(_, node)| Some(*node) == connection.node) {
            sender.note_trouble(now_ns);
        }
        match what {
            What::Connected => (connection.is_established, connection.active_ns) = (true, now_ns),
            What::Message(payload) => {
                // Until a slot moves, MOVED only means that the sender has no slot map yet.
                let have_slots_moved = self.journal.coverage.has(rcsim_observe::EventKind::SlotsMoved);
                for reply in replies_of(payload) {
                    if Rejection::of(reply)
                        .is_some_and(|it| have_slots_moved || !matches!(it, Rejection::Moved(_)))
                    {
                        sender.note_trouble(now_ns);
                    }
                    connection.read(reply, sender, now_ns);
                }
            }
            What::Closed(ended) | What::ConnectFailed(ended) => {
                if connection.is_waiting() || connection.is_reset {
                    sender.note_trouble(now_ns);
                }
                let end = match ended {
                    Ended::Finished => RequestEnd::Closed,
                    Ended::Reset => RequestEnd::Reset,
                    Ended::Refused => RequestEnd::Refused,
                    Ended::TimedOut => RequestEnd::TimedOut,
                };
                self.requests.close(conn, end, now_ns);
            }
            What::Accepted { .. } => {}
        }
    }
}

impl Requests {
    /// Whether the run has no application and no served client.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.senders.is_empty()
    }

    /// Follows a new connection to a node, if its host is a sender.
    pub(crate) fn open(
        &mut self,
        conn: ConnId,
        host: HostIx,
        number: u32,
        node: Option<Place>,
        active_ns: u64,
    ) {
        if let Some(sender) = self.senders.iter().position(|it| it.host() == host) {
            self.connections
                .insert(conn, Connection { sender, number, node, active_ns, ..Connection::default() });
        }
    }

    /// Ends the requests of a connection for their sender. The node may still execute those that are on their way.
    pub(crate) fn close(&mut self, conn: ConnId, end: RequestEnd, now_ns: u64) {
        if end == RequestEnd::Abandoned {
            self.note_close_by_sender(conn, now_ns);
        }
        let Some(connection) = self.connections.get_mut(&conn).filter(|it| !it.is_closed) else { return };
        let sender = &mut self.senders[connection.sender];
        let place = (connection.number, connection.node);
        sender.note_wait(connection.owed_since_ns(), now_ns);
        sender.note_closed_connection(now_ns);
        for (command, queued, sent) in connection.unsent_requests() {
            sender.note_unsent(sent.number, (command, queued));
        }
        for (command, queued, sent) in connection.open_requests() {
            sender.note_unanswered(sent.number, (command, queued), end, now_ns);
        }
        // The connection's node may die before the replies show whose changes these are.
        if !connection.changes.is_empty() {
            connection.conversation.waiting().iter().for_each(|asked| sender.doubt_changes(asked));
        }
        if !connection.is_established {
            sender.note_event(RequestSubject::Connect, place, connection.active_ns, now_ns, end);
        } else if end != RequestEnd::Abandoned && connection.open_requests().next().is_none() {
            sender.note_event(RequestSubject::Disconnect, place, now_ns, now_ns, end);
        }
        (connection.is_closed, connection.unsent, connection.unread) =
            (true, VecDeque::new(), VecDeque::new());
        if connection.conversation.waiting().is_empty() {
            return self.forget(conn);
        }
        self.closed.push_back(conn);
        if self.closed.len() > MOST_CLOSED {
            self.closed.pop_front().into_iter().for_each(|oldest| self.forget(oldest));
        }
    }

    /// A subscriber that closes its connection, or half of it, means to end its subscriptions.
    fn note_close_by_sender(&mut self, conn: ConnId, now_ns: u64) {
        let Some(connection) = self.connections.get(&conn) else { return };
        if !connection.is_closed && connection.conversation.is_subscribed() {
            self.senders[connection.sender].note_closed_subscriber(connection.number, now_ns);
        }
    }

    /// Stops following a connection.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.connections.remove(&conn);
    }

    /// Records an attempt to connect to an address that no host has, with its start and its end in ns.
    pub(crate) fn note_stray_connect(
        &mut self,
        host: HostIx,
        number: u32,
        times: (u64, u64),
        end: RequestEnd,
    ) {
        if let Some(sender) = self.sender_mut(host) {
            let (since_ns, now_ns) = times;
            sender.note_wait(Some(since_ns), now_ns);
            sender.note_event(RequestSubject::Connect, (number, None), since_ns, now_ns, end);
        }
    }

    /// Notes that a simulated node has changed a key.
    pub(crate) fn note_change(&mut self, conn: ConnId, written: &WrittenKey, now_ns: u64) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        let write = &written.write;
        let [before, after] = [write.before, write.after].map(|state| state.map(|it| it.expires_ms));
        // The state has only the earliest time of a hash, which the TTL of a further field need not change.
        let may_add_field_ttl = FIELD_TTL_SETTERS.contains(&write.command);
        let ttl =
            after.filter(|end_ms| (before != after || may_add_field_ttl) && *end_ms != i64::MAX).and_then(
                |end_ms| NewTtl::until(&write.key, end_ms, write.clock_ms, write.command.starts_with('h')),
            );
        let sender = &mut self.senders[connection.sender];
        let request = connection.request_behind(write);
        sender.note_new_content(written, request, now_ns);
        // A node may make no reply for a sender that has left, so the commands are counted instead.
        if connection.is_closed
            && let Some(number) = request
        {
            sender.note_change(number, ttl.clone());
        }
        if ttl.is_some() || connection.changes.back().is_none_or(|last| last.0 != write.earlier_replies) {
            connection.changes.push_back((write.earlier_replies, ttl));
        }
    }

    /// The requests from a number on that the node has not answered, each with its command or those of its transaction.
    pub(crate) fn unanswered(&self, conn: ConnId, first: u64) -> impl Iterator<Item = (u64, &[Command])> {
        let waiting = self.connections.get(&conn).map(|it| it.conversation.waiting());
        let recent = waiting.map(|all| all.range(all.partition_point(|it| it.note.number < first)..));
        recent.into_iter().flatten().map(|Asked { command, queued, note, .. }| {
            (note.number, if queued.is_empty() { std::slice::from_ref(command) } else { queued })
        })
    }

    pub(crate) fn first_unanswered(&self, conn: ConnId) -> Option<u64> {
        Some(self.connections.get(&conn)?.conversation.waiting().front()?.note.number)
    }

    /// Whether the writes that a binary answers next are known to have changed nothing.
    pub(crate) fn set_unchanged(&mut self, conn: ConnId, is_unchanged: bool) {
        self.connections.get_mut(&conn).into_iter().for_each(|it| it.is_unchanged = is_unchanged);
    }

    /// Notes a TTL that a request has set on a binary, unless it has changed nothing.
    pub(crate) fn note_ttl(&mut self, conn: ConnId, number: u64, ttl: NewTtl) {
        self.connections.get(&conn).into_iter().for_each(|it| self.senders[it.sender].note_ttl(number, &ttl));
    }

    /// Notes what the program of a host does. Within one instant, only the order shows whether it has outlived a request.
    pub(crate) fn note_output(&mut self, host: HostIx, output: &rcsim_process_api::Output) {
        self.sender_mut(host).into_iter().for_each(|sender| sender.note_output(output));
    }

    /// Notes that a host fares worse than it would without faults.
    pub(crate) fn note_trouble(&mut self, host: HostIx, now_ns: u64) {
        self.sender_mut(host).into_iter().for_each(|sender| sender.note_trouble(now_ns));
    }

    /// From now on the fault of an entry may change the replies of these nodes, and of no others.
    pub(crate) fn set_misleading(&mut self, entry: usize, nodes: &[Place]) {
        self.misleading.retain(|(other, _)| *other != entry);
        self.misleading.extend(nodes.iter().map(|node| (entry, *node)));
    }

    /// The last time, in ns, at which a host fared worse than it would without faults.
    pub(crate) fn troubled_ns(&self, host: HostIx) -> Option<u64> {
        self.sender(host)?.troubled_ns()
    }

    pub(crate) fn log(&self, host: HostIx) -> RequestLog {
        let mut log = self.sender(host).map(|sender| sender.log().clone()).unwrap_or_default();
        if self.connections.values().any(|it| !it.is_closed && self.senders[it.sender].host() == host) {
            log.set_connected_until(u64::MAX);
        }
        log
    }

    pub(crate) fn take_notices(&mut self, host: HostIx) -> Vec<RequestNotice> {
        self.sender_mut(host).map(Sender::take_notices).unwrap_or_default()
    }

    /// The hosts that wait for a node, each with that node, once for each connection.
    pub(crate) fn waits(&self) -> impl Iterator<Item = (HostIx, Place)> {
        let waiting = self.connections.values().filter(|it| !it.is_closed && it.is_waiting());
        waiting.filter_map(|it| Some((self.senders[it.sender].host(), it.node?)))
    }

    fn sender(&self, host: HostIx) -> Option<&Sender> {
        self.senders.iter().find(|sender| sender.host() == host)
    }

    fn sender_mut(&mut self, host: HostIx) -> Option<&mut Sender> {
        self.senders.iter_mut().find(|sender| sender.host() == host)
    }
}

impl Connection {
    /// The number of the request that has made a change, by the count of the replies before it.
    fn request_behind(&self, write: &KeyWrite) -> Option<u64> {
        if self.silent_write.is_some() {
            return None;
        }
        let ahead = write.earlier_replies.saturating_sub(self.conversation.reply_count());
        Some(self.conversation.waiting().get(ahead as usize)?.note.number)
    }

    /// The commands whose reply the sender has not read, oldest first, each with those of its transaction.
    fn open_requests(&self) -> impl DoubleEndedIterator<Item = (&Command, &[Command], Sent)> {
        let asked = self.unread.iter().filter_map(completed).chain(self.conversation.waiting());
        asked.map(|it| (&it.command, &it.queued[..], it.note)).chain(self.unsent_requests())
    }

    fn unsent_requests(&self) -> impl DoubleEndedIterator<Item = (&Command, &[Command], Sent)> {
        self.unsent.iter().enumerate().map(|(index, (command, sent))| {
            let queued =
                if index == 0 && command.is(0, "EXEC") { self.conversation.transaction() } else { None };
            (command, queued.unwrap_or_default(), *sent)
        })
    }

    fn is_waiting(&self) -> bool {
        !self.is_established || self.conversation.is_subscribed() || self.open_requests().next().is_some()
    }

    /// The time in ns since which a healthy node would owe an answer.
    fn owed_since_ns(&self) -> Option<u64> {
        if !self.is_established {
            return Some(self.active_ns);
        }
        // A subscriber may have very many unread messages in front of its next reply.
        if matches!(self.unread.front(), Some(Paired::Pushed)) {
            return None;
        }
        let (command, _, sent) = self.open_requests().next()?;
        (!may_block(command)).then_some(sent.at_ns.max(self.active_ns))
    }

    fn read(&mut self, reply: &Reply, sender: &mut Sender, now_ns: u64) {
        (self.active_ns, self.arrived) = (now_ns, self.arrived.saturating_sub(1));
        match self.unread.pop_front() {
            Some(Paired::Complete(asked)) => sender.note_answer(&asked, reply, now_ns),
            Some(Paired::Pushed | Paired::Surplus) => {
                sender.note_push(reply, (self.number, self.node), now_ns)
            }
            Some(Paired::Partial) | None => {}
        }
    }
}

fn completed(meaning: &Paired<Sent>) -> Option<&Asked<Sent>> {
    if let Paired::Complete(asked) = meaning { Some(asked) } else { None }
}

fn replies_of(payload: &Payload) -> &[Reply] {
    match payload {
        Payload::Reply(reply) => std::slice::from_ref(reply),
        Payload::Replies(replies) => replies,
        _ => &[],
    }
}
