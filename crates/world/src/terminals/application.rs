//! The host of an application: carries its byte streams to the nodes, and applies the faults of its process.
//!
//! The application's code runs elsewhere, in a Rust test or on the simulated kernel. That *owner* connects, writes and
//! closes here, and takes [`HostEvent`]s.
//!
//! | Module | Contents |
//! |---|---|
//! | `stream` | one connection |
//! | `tally` | served and failed requests |

mod stream;
mod tally;

use std::collections::BTreeMap;
use std::mem::take;
use std::net::SocketAddr;

use rcsim_devices::{End, Ended, HostIx, WallClock, What};
use rcsim_observe::application::Installation;
use rcsim_observe::{ClientFailureKind, Gap, Place, Receipt, RequestEnd};
use rcsim_protocol::conversation::Paired;
use rcsim_protocol::resp::{ProtocolError, RespVersion};
use rcsim_protocol::{Reply, SharedSort};
use rcsim_scenario::Span;

use super::script::resolve_localhost;
use crate::event::{ApplicationTimer, TerminalIx, WorldEvent};
use crate::host::Hosts;
use crate::io::{HostEvent, Io, SocketUse, StreamError, StreamId, ephemeral_port};
use crate::payload::Payload;
use crate::timeline::ClusterContext;
use stream::Stream;
pub use tally::Tally;

/// Linux gives up connecting after this time.
const CONNECT_TIMEOUT: Span = Span::from_secs(127);
/// At the end of a run, a request hangs if it is late by this much, in ns.
const HANGING_NS: u64 = 1_000_000_000;
/// A scan of ports would list thousands.
const MOST_GAPS: usize = 100;

/// The application on a terminal, through all its starts.
#[derive(Clone, Debug)]
pub(crate) struct Application {
    terminal: TerminalIx,
    host: HostIx,
    state: State,
    /// The number of times that it was killed.
    incarnation: u32,
    streams: BTreeMap<StreamId, Stream>,
    /// The input that waits because the application is paused or slow.
    inbox: Vec<(StreamId, What<Payload>)>,
    /// The active `slow` faults: each timeline entry, with its delay.
    delays: Vec<(usize, Span)>,
    /// The events that the owner has not taken yet.
    events: Vec<HostEvent>,
    /// An answer that takes longer is late, in ns.
    late_ns: u64,
    /// Only its error counts.
    clock: WallClock,
    /// The `stop` entry whose SIGTERM it has got.
    stopped_by: Option<usize>,
    tally: Tally,
    notes: Vec<(u64, String)>,
    installation: Option<Installation>,
    failed_children: Vec<(u64, i32)>,
    gaps: Vec<Gap>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Running,
    Paused,
    Killed,
    Exited,
}

/// The calls of the owner. Those for a stream that has ended do nothing.
impl Application {
    pub(super) fn new(terminal: TerminalIx, host: HostIx, io: &mut Io) -> Application {
        io.add_sender(host);
        Application {
            terminal,
            host,
            state: State::Running,
            incarnation: 0,
            streams: BTreeMap::new(),
            inbox: Vec::new(),
            delays: Vec::new(),
            events: Vec::new(),
            late_ns: io.late_ns(),
            clock: WallClock::new(0),
            stopped_by: None,
            tally: Tally::new(io.scenario.clients.len() as u32 + io.directory.add_application(host)),
            notes: Vec::new(),
            installation: None,
            failed_children: Vec::new(),
            gaps: Vec::new(),
        }
    }

    /// Starts it again after its end.
    pub(super) fn start(&mut self) {
        if !self.is_alive() {
            self.state = State::Running;
        }
    }

    /// Starts to connect to the name or the IP address of a node.
    pub(super) fn connect(&mut self, name: &str, port: u16, cx: &mut ClusterContext<'_>) -> StreamId {
        let (id, now_ns) = (cx.io.directory.next_stream_id(), cx.schedule.now().0);
        if !self.is_alive() {
            return id;
        }
        let ip = cx.io.registry.ip_of_name(name).or_else(|| resolve_localhost(name));
        let own_ip = cx.io.addresses.ip(self.host);
        let route = ip.and_then(|ip| cx.io.addresses.route_connection(own_ip, SocketAddr::new(ip, port)));
        let conn = route.map(|to| cx.io.connect(self.host, to, SocketUse::Application(id), cx.schedule));
        let node = route.and_then(|(host, _)| cx.io.directory.place_of(host));
        if let Some(conn) = conn.filter(|_| node.is_some()) {
            cx.io.requests.open(conn, self.host, (id.0, node), now_ns);
        }
        self.streams.insert(id, Stream::new(conn, node, now_ns));
        match (ip, conn) {
            (None, _) => self.end_stream(id, Some(StreamError::UnknownHost), cx),
            (Some(ip), None) if ip.is_loopback() => self.end_stream(id, Some(StreamError::Refused), cx),
            (_, None) => self.set_timer(CONNECT_TIMEOUT, ApplicationTimer::Connect(id.0), cx),
            (_, Some(_)) => {}
        }
        id
    }

    pub(super) fn write(&mut self, id: StreamId, bytes: &[u8], cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        cx.schedule.fingerprint().mix_bytes(bytes);
        stream.write(bytes, cx);
    }

    /// Half-closes a connection. The node sends the replies that are ready, and then closes its side.
    pub(super) fn shut_down_writing(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        if let Some(stream) = self.streams.get_mut(&id) {
            stream.shut_down_writing(cx);
        }
    }

    pub(super) fn close(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.remove_stream(id) else { return };
        let now_ns = cx.schedule.now().0;
        if stream
            .owed_since_ns(self.host, cx.hosts, cx.io)
            .is_some_and(|since_ns| now_ns - since_ns > self.late_ns)
        {
            let why = if stream.is_established { "no reply in time" } else { "no connection in time" };
            self.count_unanswered(&stream, why, now_ns);
        }
        if let Some(conn) = stream.conn {
            cx.io.abandon_requests(conn, cx.schedule);
            cx.io.network.close(conn, End::Opener, cx.schedule);
        } else {
            cx.io.requests.note_stray_connect(
                self.host,
                id.0,
                (stream.opened_ns, now_ns),
                RequestEnd::Abandoned,
            );
        }
    }

    /// Sends a keep-alive probe, and returns whether the connection lives. A host that has forgotten it resets it.
    pub(super) fn probe(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) -> bool {
        let network = &mut cx.io.network;
        let Some(conn) = self.streams.get(&id).and_then(|stream| stream.conn) else { return false };
        let Some(peer) = network.host_of(conn, End::Acceptor) else { return false };
        // Linux does not probe while it retransmits, which has its own time limit.
        if network.send_buffer(cx.schedule.now(), conn, End::Opener) > 0 {
            return true;
        }
        let is_open = |from, to| network.reaches(from, to) && !network.is_cut(from, to);
        let is_answered = is_open(self.host, peer) && is_open(peer, self.host);
        if is_answered && !network.is_open(conn, End::Acceptor) {
            network.close(conn, End::Opener, cx.schedule);
            self.receive(id, What::Closed(Ended::Reset), cx);
        }
        is_answered
    }

    pub(super) fn host(&self) -> HostIx {
        self.host
    }

    pub(super) fn node_of(&self, id: StreamId) -> Option<Place> {
        self.streams.get(&id)?.node
    }

    /// Closes all connections of an application that has ended by itself. Unless it was asked to, no `restart` starts it again.
    pub(super) fn exit(&mut self, cx: &mut ClusterContext<'_>) {
        if self.is_alive() {
            while let Some(&id) = self.streams.keys().next() {
                self.close(id, cx);
            }
            self.inbox.clear();
            self.state = if self.stopped_by.is_some() { State::Killed } else { State::Exited };
            self.end_stop(cx);
        }
    }

    /// Adds a line to the story.
    pub(super) fn add_note(&mut self, text: &str, cx: &mut ClusterContext<'_>) {
        cx.schedule.fingerprint().mix_bytes(text.as_bytes());
        self.notes.push((cx.schedule.now().0, text.to_owned()));
    }

    pub(super) fn installation_mut(&mut self) -> &mut Installation {
        self.installation.get_or_insert_default()
    }

    pub(super) fn note_failed_child(&mut self, now_ns: u64, status: i32) {
        self.failed_children.push((now_ns, status));
    }

    pub(super) fn note_gap(&mut self, gap: Gap) {
        if self.gaps.len() < MOST_GAPS && !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
    }

    pub(super) fn take_events(&mut self) -> Vec<HostEvent> {
        take(&mut self.events)
    }
}

/// Faults.
impl Application {
    pub(super) fn is_alive(&self) -> bool {
        matches!(self.state, State::Running | State::Paused)
    }

    /// Returns the incarnation that [`Application::resume`] needs; `None` if it was not running.
    pub(crate) fn pause(&mut self, cx: &mut ClusterContext<'_>) -> Option<u32> {
        (self.state == State::Running).then(|| {
            self.state = State::Paused;
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.events.push(HostEvent::Paused);
            self.incarnation
        })
    }

    pub(crate) fn resume(&mut self, incarnation: u32, cx: &mut ClusterContext<'_>) {
        if self.state == State::Paused && self.incarnation == incarnation {
            self.state = State::Running;
            self.events.push(HostEvent::Resumed);
            self.read_inbox(cx);
        }
    }

    /// Returns the number of connections that were closed; `None` if it had ended already.
    pub(crate) fn kill(&mut self, cx: &mut ClusterContext<'_>) -> Option<u32> {
        self.is_alive().then(|| {
            (self.state, self.incarnation) = (State::Killed, self.incarnation + 1);
            while let Some(&id) = self.streams.keys().next() {
                if let Some(conn) = self.remove_stream(id).and_then(|stream| stream.conn) {
                    cx.io.requests.close(conn, RequestEnd::Abandoned, cx.schedule.now().0);
                }
            }
            self.tally.excuse_redirections(self.overdue_before_ns(cx.schedule.now().0));
            self.inbox.clear();
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.events.push(HostEvent::Killed);
            self.end_stop(cx);
            cx.io.network.crash_process(self.host, cx.schedule)
        })
    }

    /// Sends the SIGTERM of a timeline entry, which kills it unless it is a program. Returns whether it was alive.
    pub(super) fn terminate(&mut self, entry: usize, is_program: bool, cx: &mut ClusterContext<'_>) -> bool {
        let is_alive = self.is_alive();
        self.stopped_by = is_alive.then_some(entry);
        if is_alive && is_program {
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.events.push(HostEvent::Terminated);
        } else {
            self.kill(cx);
        }
        is_alive
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stopped_by.is_some()
    }

    /// For the entries that follow a `stop`, that ends with the process.
    fn end_stop(&mut self, cx: &mut ClusterContext<'_>) {
        if let Some(entry) = self.stopped_by.take() {
            cx.triggers.on_entry_end(entry, &cx.io.plan, cx.schedule);
        }
    }

    pub(crate) fn change_clock(&mut self, jump_ns: i64, drift_ppm: Option<i32>, cx: &mut ClusterContext<'_>) {
        let now = cx.schedule.now();
        self.clock.jump(now, jump_ns);
        drift_ppm.into_iter().for_each(|ppm| self.clock.set_drift(now, ppm));
        cx.io.requests.note_trouble(self.host, now.0);
    }

    pub(super) fn clock(&self) -> WallClock {
        self.clock
    }

    /// Returns whether it had been killed.
    pub(crate) fn restart(&mut self) -> bool {
        let was_killed = self.state == State::Killed;
        if was_killed {
            self.state = State::Running;
            self.events.push(HostEvent::Restarted);
        }
        was_killed
    }

    /// Starts the `slow` fault of a timeline entry, or ends it with `None`.
    pub(crate) fn set_delay(&mut self, entry: usize, delay: Option<Span>) {
        self.delays.retain(|(other, _)| *other != entry);
        self.delays.extend(delay.map(|delay| (entry, delay)));
        self.events.push(HostEvent::Slowed(self.delay().unwrap_or(Span::ZERO)));
    }

    pub(super) fn delay(&self) -> Option<Span> {
        self.delays.iter().map(|(_, delay)| *delay).max()
    }
}

/// Input.
impl Application {
    pub(super) fn receive(&mut self, id: StreamId, what: What<Payload>, cx: &mut ClusterContext<'_>) {
        if !self.streams.contains_key(&id) {
            return;
        }
        if self.state == State::Running && self.inbox.is_empty() {
            let Some(delay) = self.delay() else { return self.read(id, what, cx) };
            self.delays.iter().for_each(|(entry, _)| cx.ledger.count_effect(*entry, "turns_delayed", 1));
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.set_timer(delay, ApplicationTimer::Turn, cx);
        }
        self.inbox.push((id, what));
    }

    pub(crate) fn handle_timer(&mut self, timer: ApplicationTimer, cx: &mut ClusterContext<'_>) {
        match timer {
            ApplicationTimer::Turn if self.state == State::Running => self.read_inbox(cx),
            ApplicationTimer::Turn => {}
            ApplicationTimer::Connect(id) => {
                self.receive(StreamId(id), What::ConnectFailed(Ended::TimedOut), cx)
            }
        }
    }

    fn set_timer(&self, delay: Span, timer: ApplicationTimer, cx: &mut ClusterContext<'_>) {
        cx.schedule.after(delay, WorldEvent::Application { terminal: self.terminal, timer });
    }

    fn read_inbox(&mut self, cx: &mut ClusterContext<'_>) {
        take(&mut self.inbox).into_iter().for_each(|(id, what)| self.read(id, what, cx));
    }

    fn read(&mut self, id: StreamId, what: What<Payload>, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let now_ns = cx.schedule.now().0;
        stream.conn.into_iter().for_each(|conn| cx.io.note_input(conn, &what, now_ns));
        stream.active_ns = now_ns;
        match what {
            What::Connected => {
                let local =
                    SocketAddr::new(cx.io.addresses.ip(self.host), stream.conn.map_or(0, ephemeral_port));
                self.events.push(HostEvent::Connected { stream: id, local });
                stream.is_established = true;
                stream.flush(cx);
            }
            What::Message(Payload::Reply(reply)) => self.read_replies(id, &[reply], cx),
            What::Message(Payload::Replies(replies)) => self.read_replies(id, &replies, cx),
            What::Closed(ended) | What::ConnectFailed(ended) => {
                let error = match ended {
                    Ended::Finished => None,
                    Ended::Reset => Some(StreamError::Reset),
                    Ended::Refused => Some(StreamError::Refused),
                    Ended::TimedOut => Some(StreamError::TimedOut),
                };
                self.end_stream(id, error, cx);
            }
            What::Message(_) | What::Accepted { .. } => {}
        }
    }

    fn read_replies(&mut self, id: StreamId, replies: &[Reply], cx: &mut ClusterContext<'_>) {
        let Some(Stream { conversation, node, .. }) = self.streams.get_mut(&id) else { return };
        let (mut bytes, received_ns) = (Vec::new(), cx.schedule.now().0);
        for reply in replies {
            let earlier_replies = conversation.reply_count();
            let meaning = conversation.answer(reply);
            reply.write_resp(conversation.version(), &mut bytes);
            let Paired::Complete(request) = meaning else { continue };
            self.tally.count_reply(&request.command, reply, *node, received_ns);
            let replicas = match reply {
                Reply::Integer(count) if request.command.is(0, "WAIT") => u32::try_from(*count).ok(),
                _ => None,
            };
            let (client, connection, sent_ns) = (self.tally.client(), id.0, request.note);
            let receipt =
                |node| Receipt { client, connection, earlier_replies, node, sent_ns, received_ns, replicas };
            cx.io.journal.receipts.extend(node.map(receipt));
        }
        self.events.push(HostEvent::Data(id, bytes));
    }

    /// Tells the owner that a connection has ended, without an `error` in the orderly way.
    fn end_stream(&mut self, id: StreamId, error: Option<StreamError>, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.remove_stream(id) else { return };
        let (why, end) = match error {
            None => ("connection closed", RequestEnd::Closed),
            Some(StreamError::UnknownHost) => ("unknown host name", RequestEnd::UnknownHost),
            Some(StreamError::Refused) => ("connection refused", RequestEnd::Refused),
            Some(StreamError::Reset) => ("connection reset", RequestEnd::Reset),
            Some(StreamError::TimedOut) => ("connection timed out", RequestEnd::TimedOut),
        };
        let now_ns = cx.schedule.now().0;
        if stream.conn.is_none() {
            cx.io.requests.note_stray_connect(self.host, id.0, (stream.opened_ns, now_ns), end);
        }
        self.count_unanswered(&stream, why, now_ns);
        if let Some(reply) = stream.error.and_then(ProtocolError::reply).filter(|_| error.is_none()) {
            let mut bytes = Vec::new();
            reply.write_resp(RespVersion::Resp2, &mut bytes);
            self.events.push(HostEvent::Data(id, bytes));
        }
        self.events.push(error.map_or(HostEvent::EndOfStream(id), |error| HostEvent::Failed(id, error)));
    }

    fn remove_stream(&mut self, id: StreamId) -> Option<Stream> {
        let stream = self.streams.remove(&id)?;
        stream.blocked_command().inspect(|request| self.tally.note_arrival(request));
        Some(stream)
    }

    /// What has begun before this time and is still open, hangs.
    fn overdue_before_ns(&self, now_ns: u64) -> u64 {
        now_ns.saturating_sub(self.late_ns + HANGING_NS)
    }

    fn count_unanswered(&mut self, stream: &Stream, why: &str, now_ns: u64) {
        let (count, kind) = match stream.conversation.waiting().len() {
            _ if !stream.is_established => (1, ClientFailureKind::Failed),
            0 => return,
            count => (count as u64, ClientFailureKind::Unknown),
        };
        self.tally.count_failures(count, kind, stream.node, why, (now_ns, now_ns));
    }
}

/// Results.
impl Application {
    /// Its state for reports, without the judgement whether it has met a fault.
    pub(super) fn describe(&self, io: &Io) -> rcsim_observe::Application {
        let mut described = rcsim_observe::Application::default();
        (described.name, described.client) = (io.directory.name(self.host).to_owned(), self.tally.client());
        described.waiting.extend(self.streams.values().filter_map(Stream::pending_request));
        described.waiting.shared_sort_by_key(|request| request.since_ns);
        described.requests = io.requests.log(self.host);
        described.gaps.clone_from(&self.gaps);
        described.notes.clone_from(&self.notes);
        described.installation.clone_from(&self.installation);
        described.failed_children.clone_from(&self.failed_children);
        described
    }

    /// Its requests, including those that hang at `now_ns`.
    pub(super) fn tally(&self, now_ns: u64, hosts: &Hosts, io: &Io) -> Tally {
        let (mut tally, limit_ns) = (self.tally.clone(), self.overdue_before_ns(now_ns));
        io.requests.troubled_ns(self.host).into_iter().for_each(|at_ns| tally.note_trouble(at_ns));
        if self.is_alive() {
            let blocked = self.streams.values().filter_map(Stream::blocked_command);
            blocked.for_each(|request| tally.note_arrival(request));
            tally.excuse_redirections(limit_ns);
        }
        tally.count_redirections();
        for stream in self.streams.values().filter(|_| self.state == State::Running) {
            tally.note_stuck(stream.stuck_request(limit_ns, self.host, hosts, io));
            let owed_ns = stream.owed_since_ns(self.host, hosts, io);
            let Some(since_ns) = owed_ns.filter(|it| *it < limit_ns) else {
                continue;
            };
            let why = if stream.is_established { "no reply" } else { "no connection" };
            let count = stream.conversation.waiting().len().max(1) as u64;
            tally.count_failures(count, ClientFailureKind::Hanging, stream.node, why, (since_ns, now_ns));
            tally.note_trouble(now_ns);
        }
        tally
    }
}
