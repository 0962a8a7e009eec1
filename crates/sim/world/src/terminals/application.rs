//! The host of an application: carries its byte streams to nodes and programs, and applies the faults of its process.
//!
//! The application's code runs elsewhere, in a Rust test or on the simulated kernel. That *owner* connects, writes and
//! closes here, and takes [`HostEvent`]s.
//!
//! | Module | Contents |
//! |---|---|
//! | `connections`, `input` | the owner's calls on connections; what arrives on them |
//! | `stream`, `outflow` | one connection; its send buffer |
//! | `peers` | connections between programs |
//! | `tally` | served and failed requests |

mod connections;
mod input;
mod outflow;
mod peers;
mod stream;
mod tally;

use std::collections::BTreeMap;
use std::mem::take;

use rcsim_devices::{HostIx, WallClock, What};
use rcsim_observe::application::Installation;
use rcsim_observe::{ClientFailureKind, Gap, Place, RequestEnd};
use rcsim_protocol::SharedSort;
use rcsim_scenario::Span;

use crate::event::TerminalIx;
use crate::host::Hosts;
use crate::io::{HostEvent, Io, StreamId};
use crate::payload::Payload;
use crate::timeline::ClusterContext;
use stream::Stream;
pub use tally::Tally;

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
    test_report: Vec<(u64, Vec<u8>)>,
    gaps: Vec<Gap>,
    /// A refusal at one of them is no gap: the program has only waited for its own server.
    own_ports: Vec<u16>,
    /// The servers that it has connected to, and whose requests are not recorded.
    unrecorded_servers: Vec<String>,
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
            test_report: Vec::new(),
            gaps: Vec::new(),
            own_ports: Vec::new(),
            unrecorded_servers: Vec::new(),
        }
    }

    /// Starts it again after its end.
    pub(super) fn start(&mut self) {
        if !self.is_alive() {
            self.state = State::Running;
        }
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
            while let Some((&id, stream)) = self.streams.first_key_value() {
                self.close(id, stream.resets_at_exit(), cx);
            }
            // This closes its ports.
            cx.io.network.crash_process(self.host, cx.schedule);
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

    pub(super) fn note_test_report(&mut self, now_ns: u64, line: Vec<u8>) {
        self.test_report.push((now_ns, line));
    }

    pub(super) fn note_gap(&mut self, gap: Gap) {
        if self.gaps.len() < MOST_GAPS && !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
    }

    pub(super) fn note_own_port(&mut self, port: u16) {
        self.own_ports.push(port);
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
            self.trouble_peers(cx);
            let mut aborted = 0;
            while let Some(&id) = self.streams.keys().next() {
                let Some(stream) = self.remove_stream(id, cx.io) else { continue };
                let Some(conn) = stream.conn else { continue };
                cx.io.requests.close(conn, RequestEnd::Abandoned, cx.schedule.now().0);
                if stream.resets_at_exit() && cx.io.network.is_open(conn, stream.end) {
                    stream.abort(cx);
                    aborted += 1;
                }
            }
            self.tally.excuse_redirections(self.overdue_before_ns(cx.schedule.now().0));
            self.inbox.clear();
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.events.push(HostEvent::Killed);
            self.end_stop(cx);
            aborted + cx.io.network.crash_process(self.host, cx.schedule)
        })
    }

    /// Sends the SIGTERM of a timeline entry, which kills it unless it is a program. Returns whether it was alive.
    pub(super) fn terminate(&mut self, entry: usize, is_program: bool, cx: &mut ClusterContext<'_>) -> bool {
        let is_alive = self.is_alive();
        self.stopped_by = is_alive.then_some(entry);
        if is_alive && is_program {
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.trouble_peers(cx);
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

/// Results.
impl Application {
    /// The application's state for reports, without the judgement whether it has met a fault.
    pub(super) fn describe(&self, io: &Io) -> rcsim_observe::Application {
        let mut described = rcsim_observe::Application::default();
        (described.name, described.client) = (io.directory.name(self.host).to_owned(), self.tally.client());
        described.waiting.extend(self.streams.values().filter_map(Stream::pending_request));
        described.waiting.shared_sort_by_key(|request| request.since_ns);
        described.requests = io.requests.log(self.host);
        described.gaps.clone_from(&self.gaps);
        described.gaps.retain(|gap| !matches!(gap, Gap::Service(to) if to.ip().is_loopback() && self.own_ports.contains(&to.port())));
        described.unrecorded_servers.clone_from(&self.unrecorded_servers);
        described.notes.clone_from(&self.notes);
        described.installation.clone_from(&self.installation);
        described.failed_children.clone_from(&self.failed_children);
        described.test_report.clone_from(&self.test_report);
        described
    }

    /// The application's requests, including those that hang at `now_ns`.
    pub(super) fn tally(&self, now_ns: u64, hosts: &Hosts, io: &Io) -> Tally {
        let mut tally = self.tally.clone();
        let limit_ns = self.overdue_before_ns(now_ns);
        io.requests.troubled_ns(self.host).into_iter().for_each(|at_ns| tally.note_trouble(at_ns));
        if self.is_alive() {
            let blocked = self.streams.values().filter_map(Stream::blocked_command);
            blocked.for_each(|request| tally.note_arrival(request));
            tally.excuse_redirections(limit_ns);
        }
        tally.count_redirections();
        if self.state == State::Running {
            for stream in self.streams.values() {
                tally.note_stuck(stream.stuck_request(limit_ns, self.host, hosts, io));
                let owed_ns = stream.owed_since_ns(self.host, hosts, io);
                let Some(since_ns) = owed_ns.filter(|it| *it < limit_ns) else {
                    continue;
                };
                let why = if stream.is_established { "no reply" } else { "no connection" };
                let count = stream.conversation.waiting().len().max(1) as u64;
                tally.count_failures(count, ClientFailureKind::Hanging, stream.node, why, since_ns, now_ns);
                tally.note_trouble(now_ns);
            }
        }
        tally
    }
}
