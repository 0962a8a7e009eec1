//! Clients: the state of each connection, the order in which they are served, and which of them are blocked.
//!
//! | file | what is in it |
//! |---|---|
//! | `session`, `sessions` | the state of one connection, and the table of all connections |
//! | `lifecycle` | accepting and closing clients |
//! | `key_waits` | clients that are blocked on keys |
//! | `replies` | CLIENT REPLY modes, and array replies that are still incomplete |
//! | `output_buffer` | unsent replies, and their limit |
//! | `subscriptions`, `delivery` | the subscribers of each channel, and sending messages to them |
//! | `transaction` | the commands queued since MULTI |
//! | `pause` | client pauses |
//!
//! A connection gets its replies in the order of its commands: while one command is blocked, later commands wait too.
//! Rules: MF-11, MF-12, RD-14.

mod delivery;
mod key_waits;
mod lifecycle;
mod output_buffer;
mod pause;
mod replies;
mod session;
mod sessions;
mod subscriptions;
mod transaction;

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};

use rcsim_observe::reason::ReplicaDropped;
use rcsim_protocol::{Command, Reply, RespVersion, SharedSort};

use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::effect::{ClientOutput, Effect};
use crate::input::ConnectionId;
use crate::server::{LowerParts, Server};

pub(crate) use key_waits::{KeyWait, KeyWaits};
pub(crate) use pause::{Pause, PausePurpose, Paused};
pub(crate) use replies::{Replies, ReplyMode};
pub(crate) use session::{AckPurpose, AckWait, Blocked, Session, Watch};
use sessions::Sessions;
pub(crate) use subscriptions::{Subscribed, SubscriptionKind, Subscriptions};
pub(crate) use transaction::Transaction;

/// All client connections.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clients {
    sessions: Sessions,
    /// The number of clients accepted so far, which is also the last client ID.
    opened: u64,
    pub(crate) subscriptions: Subscriptions,
    own_messages: delivery::OwnMessages,
    pause: Pause,
    /// The clients whose command waits for the end of a client pause, in order.
    postponed: VecDeque<ConnectionId>,
    /// The clients to resume when the running MIGRATE or script has ended, in order (MG-1).
    stalled: VecDeque<ConnectionId>,
    /// The clients that wait for replica ACKs, newest first.
    waits_for_acks: VecDeque<ConnectionId>,
    /// The clients that are closed at the end of the turn, because their output buffer is over its limit.
    overflowed: Vec<ConnectionId>,
    /// The clients in MONITOR mode.
    monitors: Vec<ConnectionId>,
    /// The clients that are blocked on keys.
    pub(crate) key_waits: KeyWaits,
    /// The clients whose writes are reported as `KeysChanged` events.
    told: BTreeSet<ConnectionId>,
}

impl Clients {
    /// Creates the session of a client that has just connected.
    pub(crate) fn open(
        &mut self,
        connection: ConnectionId,
        remote: SocketAddr,
        authenticated: bool,
        now_ms: i64,
    ) {
        self.opened += 1;
        self.sessions.insert(connection, Session::new(self.opened, remote, authenticated, now_ms));
    }

    /// Whether this client's writes are reported as `KeysChanged` events.
    pub(crate) fn are_writes_recorded(&self, connection: ConnectionId) -> bool {
        !self.told.is_empty() && self.told.contains(&connection)
    }

    /// Puts a client into MONITOR mode; returns false if it already was.
    pub(crate) fn add_monitor(&mut self, connection: ConnectionId) -> bool {
        let is_new = !self.monitors.contains(&connection);
        self.monitors.extend(is_new.then_some(connection));
        is_new
    }

    /// Takes a client out of MONITOR mode.
    pub(crate) fn remove_monitor(&mut self, connection: ConnectionId) {
        self.monitors.retain(|monitor| *monitor != connection);
    }

    /// The clients in MONITOR mode.
    pub(crate) fn monitors(&self) -> &[ConnectionId] {
        &self.monitors
    }

    /// The number of connected clients.
    pub(crate) fn len(&self) -> usize {
        self.sessions.len()
    }

    /// All connections, in the order in which they were opened.
    pub(crate) fn sessions(&self) -> impl Iterator<Item = (ConnectionId, &Session)> {
        let mut all: Vec<_> = self.sessions.iter().map(|(id, session)| (*id, session)).collect();
        all.shared_sort_by_key(|(_, session)| session.id);
        all.into_iter()
    }

    /// The session of a connection, if it is still open.
    #[inline]
    pub(crate) fn session(&self, connection: ConnectionId) -> Option<&Session> {
        self.sessions.get(&connection)
    }

    /// The mutable session of a connection, if it is still open.
    #[inline]
    pub(crate) fn session_mut(&mut self, connection: ConnectionId) -> Option<&mut Session> {
        self.sessions.get_mut(&connection)
    }

    /// Finds the connection with this client ID (CLIENT ID).
    pub(crate) fn find_by_client_id(&self, id: u64) -> Option<ConnectionId> {
        self.sessions.iter().find(|(_, session)| session.id == id).map(|(connection, _)| *connection)
    }

    /// The remote IP address of a connection.
    pub(crate) fn ip(&self, connection: ConnectionId) -> Option<IpAddr> {
        self.sessions.get(&connection).map(|session| session.remote.ip())
    }

    /// The kind of client pause in force, if any.
    pub(crate) fn paused(&self) -> Option<Paused> {
        self.pause.now()
    }

    /// Unsubscribes a client from one channel or pattern.
    pub(crate) fn unsubscribe(&mut self, connection: ConnectionId, topic: SubscriptionKind, name: &[u8]) {
        if let Some(session) = self.sessions.get_mut(&connection)
            && session.subscribed.remove(topic, name)
        {
            self.subscriptions.remove(topic, name, connection);
        }
    }

    /// Unsubscribes a client from all channels and patterns.
    pub(crate) fn unsubscribe_from_all(&mut self, connection: ConnectionId) {
        let Some(session) = self.sessions.get_mut(&connection) else { return };
        let subscribed = std::mem::take(&mut session.subscribed);
        for topic in [SubscriptionKind::Channel, SubscriptionKind::Pattern, SubscriptionKind::Shard] {
            for name in subscribed.to(topic) {
                self.subscriptions.remove(topic, name, connection);
            }
        }
    }

    /// Marks a client as blocked: its reply comes later, and its further commands are queued.
    pub(crate) fn block(&mut self, connection: ConnectionId, why: Blocked) {
        if let Some(session) = self.sessions.get_mut(&connection) {
            session.blocked = Some(why);
            if matches!(why, Blocked::ForAcks(_)) {
                self.waits_for_acks.push_front(connection);
            }
        }
    }

    /// Whether any client may be waiting for replica ACKs.
    #[inline]
    pub(crate) fn any_waits_for_acks(&self) -> bool {
        !self.waits_for_acks.is_empty()
    }

    /// The clients that wait for replica ACKs, each with its condition, newest first.
    pub(crate) fn waiting_for_acks(&self) -> Vec<(ConnectionId, AckWait)> {
        let wait = |connection: &ConnectionId| match self.sessions.get(connection)?.blocked {
            Some(Blocked::ForAcks(wait)) => Some((*connection, wait)),
            _ => None,
        };
        self.waits_for_acks.iter().filter_map(wait).collect()
    }

    /// Ends a client's wait for replica ACKs early; its queued commands run at the end of the turn.
    pub(crate) fn stop_waiting_for_acks(&mut self, connection: ConnectionId) {
        self.waits_for_acks.retain(|waiting| *waiting != connection);
        self.key_waits.free(connection);
    }

    /// Postpones a client's command until the client pause ends.
    pub(crate) fn postpone(&mut self, connection: ConnectionId, command: Command) {
        if let Some(session) = self.sessions.get_mut(&connection) {
            session.waiting.push_front(command);
            self.postponed.push_back(connection);
        }
        self.block(connection, Blocked::Paused);
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self) -> usize {
        self.sessions.assert_bookkeeping();
        self.pause.assert_bookkeeping();
        let listed = self
            .postponed
            .iter()
            .chain(&self.stalled)
            .chain(&self.waits_for_acks)
            .chain(&self.monitors)
            .chain(&self.told);
        for connection in listed.copied().chain(self.key_waits.connections()) {
            assert!(self.session(connection).is_some(), "{connection:?} is closed, but still listed");
        }
        assert_eq!(
            self.waits_for_acks.len(),
            self.waiting_for_acks().len(),
            "the clients that wait for ACKs"
        );
        self.len() + self.subscriptions.assert_bookkeeping(&self.sessions)
    }

    /// Each key that a client watches or is blocked on, once for each such use.
    pub(super) fn watched_keys(&self) -> Vec<(DatabaseId, &Bytes)> {
        let watches = self.sessions.iter().flat_map(|(_, session)| &session.watched);
        let waits = self
            .key_waits
            .all()
            .iter()
            .flat_map(|wait| wait.keys.iter().map(|(key, _)| (wait.database, key)));
        watches.map(|watch| (watch.database, &watch.key)).chain(waits).collect()
    }
}

impl Server {
    /// Sends a reply or push message, unless the client is gone or CLIENT REPLY suppresses it. A replica must never get
    /// a reply: it is disconnected instead.
    pub(crate) fn answer(
        &mut self,
        connection: ConnectionId,
        reply: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let protocol = self.clients.session(connection).map_or(2, |session| session.protocol);
        let protocol = if protocol == 3 { RespVersion::Resp3 } else { RespVersion::Resp2 };
        self.stats.count_reply(&reply, protocol);
        let Some(session) = self.clients.session_mut(connection) else { return };
        let Some(reply) = session.replies.add(reply) else { return };
        session.sent_replies += 1;
        let is_limited = session.output_limit(&self.settings).is_some();
        self.count_reply_for_slot(connection, &reply, protocol);
        if parts.data.replication().is_attached(connection) {
            parts.data.replication().report_dropped_replica(connection, ReplicaDropped::Answered, cx);
            return self.drop_client(connection, parts, cx);
        }
        match is_limited {
            false => cx.effects.post(Effect::Client(connection, ClientOutput::Reply(reply))),
            true => self.send_reply(connection, reply, cx),
        }
    }

    /// Notes that a client's reply waits for a blocking write of a file. So do the commands that it has pipelined.
    pub(crate) fn wait_for_file(&mut self, connection: ConnectionId) {
        self.file_savers.push(connection);
        if !self.is_in_exec_or_script() {
            self.clients.block(connection, Blocked::Disk);
        }
    }

    /// Answers the client that has waited longest for the write of a file.
    pub(crate) fn answer_file_saver(
        &mut self,
        reply: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let connection = self.file_savers.remove(0);
        self.answer(connection, reply, parts, cx);
        if self.clients.session(connection).is_some_and(|session| session.blocked == Some(Blocked::Disk)) {
            self.clients.key_waits.free(connection);
        }
    }

    /// Whether a client has got its reply, and its further commands have not run yet.
    pub(crate) fn has_answered_clients(&self) -> bool {
        self.clients.key_waits.has_unblocked()
    }

    /// Whether any client is blocked (on replicas, keys or a pause), or must be resumed or closed at the end of the
    /// turn.
    pub(crate) fn has_waiting_clients(&self) -> bool {
        let Clients { waits_for_acks, key_waits, postponed, overflowed, .. } = &self.clients;
        !waits_for_acks.is_empty()
            || !key_waits.is_empty()
            || key_waits.has_unblocked()
            || !postponed.is_empty()
            || !overflowed.is_empty()
    }

    /// Emits an event from now on whenever this client changes data.
    pub(crate) fn record_writes_of(&mut self, connection: ConnectionId) {
        if self.clients.session(connection).is_some() {
            self.clients.told.insert(connection);
        }
    }

    /// Counts a received command, and returns it if it can be processed now. A blocked client's command is queued.
    #[inline]
    pub(crate) fn receive_command(
        &mut self,
        connection: ConnectionId,
        command: Command,
        clock: Clock,
    ) -> Option<Command> {
        self.stats.count_received(&command);
        // The server may have closed the connection while the command was in flight.
        let session = self.clients.session_mut(connection)?;
        session.last_ms = clock.cached_ms;
        if session.blocked.is_some() {
            session.waiting.push_back(command);
            return None;
        }
        Some(command)
    }

    /// Unblocks a client. Returns whether its queued commands may run now; if not, it is stalled until the suspended
    /// MIGRATE or script ends.
    pub(crate) fn unblock_client(&mut self, connection: ConnectionId, data: &Data) -> bool {
        let Some(session) = self.clients.session_mut(connection) else { return false };
        let reason = session.blocked.take();
        if reason.is_some_and(|reason| !reason.reruns_command_when_unblocked()) {
            session.replies.end_command();
        }
        if let Some(Blocked::ForAcks(_)) = reason {
            self.clients.waits_for_acks.retain(|waiting| *waiting != connection);
        }
        let is_stalled = self.is_suspended(data) && !self.is_busy();
        if is_stalled {
            self.clients.stalled.push_back(connection);
        }
        !is_stalled
    }

    /// Takes the next command that a client sent while it was blocked, unless it is blocked again.
    pub(crate) fn take_pending_command(&mut self, connection: ConnectionId) -> Option<Command> {
        self.clients.session_mut(connection).filter(|session| session.blocked.is_none())?.waiting.pop_front()
    }

    /// Takes the clients that could not continue while a MIGRATE or a script was suspended.
    pub(crate) fn take_stalled_clients(&mut self) -> VecDeque<ConnectionId> {
        std::mem::take(&mut self.clients.stalled)
    }

    /// Takes the clients whose blocking command was answered in this turn.
    pub(crate) fn take_answered_clients(&mut self) -> Vec<ConnectionId> {
        self.clients.key_waits.take_unblocked()
    }

    /// Takes the clients that a pause has postponed, unless all commands are still paused (MF-12).
    pub(crate) fn take_postponed_clients(&mut self) -> VecDeque<ConnectionId> {
        match self.clients.paused() {
            Some(Paused::All) => VecDeque::new(),
            _ => std::mem::take(&mut self.clients.postponed),
        }
    }

    /// Starts an array reply: the next `length` replies to this client become its elements.
    pub(super) fn begin_array(&mut self, connection: ConnectionId, length: usize, cx: &mut Context<'_>) {
        let Some(session) = self.clients.session_mut(connection) else { return };
        if let Some(reply) = session.replies.begin_array(length) {
            session.sent_replies += 1;
            cx.effects.post(Effect::Client(connection, ClientOutput::Reply(reply)));
        }
    }
}
