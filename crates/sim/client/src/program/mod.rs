//! Programs inside the simulation: the steps of a person or a script that uses the cluster.
//!
//! A [`Program`] is an `async` function: connect, send a command, decide, sleep, print. It uses the cluster through
//! connections like any client, so faults can strike between any two of its steps. The function gets a [`Shell`]; the
//! executor in this module polls it, and the world carries out its requests.
//!
//! A program may wait for several requests at once, and cancels one by dropping its future.
//!
//! **A program can be cloned**, although a future cannot. Its behaviour depends only on the answers that it got. A
//! clone keeps these answers, and replays them to a new future when it continues. So a fork of the world includes its
//! programs.
//!
//! | Module | Contents |
//! |---|---|
//! | `shell` | the interface of a program to the simulation |
//! | `batches` | the time of the MIGRATE batches that a bulk key stands for |
//! | `mailbox` | passes requests and answers between program and executor |
//!
//! Time and random numbers come through the shell, and a program never sees the true state of a node.

mod batches;
mod mailbox;
mod shell;

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use litemap::LiteMap;
use rcsim_observe::audit::AuditReport;
use rcsim_protocol::{Command, Reply, Version};

pub use self::batches::SkippedBatches;
use self::mailbox::{Mailbox, Note, ProgramAnswer, ProgramRequest, RequestId};
pub use self::shell::{AskError, ConnectError, Connection, ConnectionClosed, OutputWriter, Shell};

/// The timeout for opening a connection: six retransmissions of the SYN packet, the default of Linux.
const CONNECT_LIMIT_NS: u64 = 127_000_000_000;

/// How soon a program notices a wake-up from outside, such as a message from another program on a channel.
const RECHECK_NS: u64 = 1_000_000;

/// A program that wakes itself this often in one turn is in a busy loop, and has to let time pass.
const YIELDS_PER_TURN: u32 = 1_000;

/// The future of a running program. Its result is the exit status.
pub type ProgramFuture = Pin<Box<dyn Future<Output = i32> + Send>>;

/// Creates the future; called once for each clone.
type FutureFactory = Arc<dyn Fn(Shell) -> ProgramFuture + Send + Sync>;

/// An input of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProgramInput {
    /// The program starts. Sent once.
    Start,
    /// The time of a [`ProgramEffect::Wake`] has come. Additional wake-ups do no harm.
    Wake,
    /// A connection is established, to the host with this address.
    Connected(u32, IpAddr),
    /// A connection could not be opened.
    NotConnected(u32, ConnectError),
    /// A connection was closed.
    Closed(u32),
    /// The next reply on a connection.
    Reply(u32, Reply),
    /// The answer to [`ProgramEffect::LookUpVersion`].
    Version(Version),
    /// The answer to [`ProgramEffect::AskHost`], for the task with this number.
    HostAnswered(u32, ProcessState),
}

/// A request about another process, as a script in a container makes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostRequest {
    /// The state of the server at this port of the program's machine.
    FindServer(u16),
    /// Start that server, unless it runs.
    StartServer(u16),
    /// Send SIGTERM to that server.
    TerminateServer(u16),
    /// Send SIGKILL to that server.
    KillServer(u16),
    /// The state of the program that the timeline entry with this id starts.
    FindProgram(String),
    /// Give the file with this name in the data folder of the program's node this text, or remove it.
    ChangeFile(String, Option<String>),
}

/// The state of a process after a [`HostRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessState {
    /// The scenario has no such server or program.
    Unknown,
    /// The process runs, or is about to start.
    Running,
    /// The process has ended with this exit status; a server always with 0.
    Ended(i32),
}

/// An effect of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProgramEffect {
    /// Open a connection. Each number is used only once.
    Connect {
        /// The connection's number.
        conn: u32,
        /// An IP address, or a host name in the simulation.
        host: String,
        /// The port.
        port: u16,
    },
    /// Send a command on an established connection.
    Send {
        /// The connection's number.
        conn: u32,
        /// The command.
        command: Command,
    },
    /// Close a connection. Later input from it is ignored.
    Close {
        /// The connection's number.
        conn: u32,
    },
    /// Tell which version the server at this address is, without asking it. If there is none, tell that of the first
    /// node.
    LookUpVersion {
        /// An IP address, or a host name in the simulation.
        host: String,
        /// The port.
        port: u16,
    },
    /// Carry out a request about another process, and answer with [`ProgramInput::HostAnswered`].
    AskHost {
        /// The task that waits for the answer.
        task: u32,
        /// The request.
        request: HostRequest,
    },
    /// Send a [`ProgramInput::Wake`] at this virtual time.
    Wake {
        /// The time in ns.
        at_ns: u64,
    },
    /// The program printed something.
    Said {
        /// Standard output or standard error.
        outlet: Outlet,
        /// The text, not necessarily a whole line.
        text: String,
    },
    /// The program ended. This is its last effect.
    Exited {
        /// The program's exit status: 0 is success.
        status: i32,
    },
}

/// An output of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlet {
    /// Standard output.
    Out,
    /// Standard error.
    Err,
}

/// A program that uses the cluster like a client.
pub struct Program {
    recipe: FutureFactory,
    /// The running future; `None` before the start, after the end, and in a clone that got no input yet.
    task: Option<ProgramFuture>,
    mailbox: Arc<Mailbox>,
    /// All answers so far, in order, and `None` for each poll after a wake-up. They determine the state of the future.
    history: Vec<Option<(RequestId, ProgramAnswer)>>,
    begun: bool,
    is_over: bool,
    captures_variables: bool,
    closes_unwanted_connections: bool,
    /// When the program next looks for a wake-up from outside.
    recheck_ns: Option<u64>,
    /// What each of its requests waits for.
    waiting: LiteMap<RequestId, PendingAnswer>,
    /// Connections that were closed by the other side and not dropped yet.
    broken: BTreeSet<u32>,
    /// Replies that arrived while it waited for something else. They are read first.
    unread: LiteMap<u32, VecDeque<Reply>>,
    next_conn: u32,
    audit_reports: Vec<AuditReport>,
}

/// What a program waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PendingAnswer {
    Sleep { until_ns: u64 },
    Connect { conn: u32, until_ns: u64 },
    Reply { conn: u32, until_ns: Option<u64>, is_to_command: bool },
    Version,
    Host { task: u32 },
    Batches(SkippedBatches),
}

impl PendingAnswer {
    /// The answer that an input is, if the request waits for it.
    fn answer_in(&self, input: &ProgramInput) -> Option<ProgramAnswer> {
        match (*self, input) {
            (PendingAnswer::Connect { conn, .. }, ProgramInput::Connected(it, peer)) if *it == conn => {
                Some(ProgramAnswer::Connected(Ok((conn, *peer))))
            }
            (PendingAnswer::Connect { conn, .. }, ProgramInput::NotConnected(it, why)) if *it == conn => {
                Some(ProgramAnswer::Connected(Err(*why)))
            }
            (PendingAnswer::Reply { conn, .. }, ProgramInput::Reply(it, reply)) if *it == conn => {
                Some(ProgramAnswer::Replied(Ok(reply.clone())))
            }
            (PendingAnswer::Reply { conn, .. }, ProgramInput::Closed(it)) if *it == conn => {
                Some(ProgramAnswer::Replied(Err(ConnectionClosed)))
            }
            (PendingAnswer::Version, ProgramInput::Version(version)) => {
                Some(ProgramAnswer::Version(*version))
            }
            (PendingAnswer::Host { task }, ProgramInput::HostAnswered(it, state)) if *it == task => {
                Some(ProgramAnswer::Process(*state))
            }
            _ => None,
        }
    }

    /// When the wait ends without an answer.
    fn until_ns(&self) -> Option<u64> {
        match *self {
            PendingAnswer::Sleep { until_ns } | PendingAnswer::Connect { until_ns, .. } => Some(until_ns),
            PendingAnswer::Reply { until_ns, .. } => until_ns,
            PendingAnswer::Version | PendingAnswer::Host { .. } | PendingAnswer::Batches(_) => None,
        }
    }
}

/// The context of one call of [`Program::handle`].
struct ProgramContext<'a> {
    now_ns: u64,
    draw: &'a mut dyn FnMut(u32) -> u32,
    effects: &'a mut Vec<ProgramEffect>,
}

impl Program {
    /// Creates a program. `recipe` creates its future and may be called several times; each future must behave the
    /// same as long as it gets the same answers.
    pub fn new(recipe: impl Fn(Shell) -> ProgramFuture + Send + Sync + 'static) -> Program {
        Program {
            captures_variables: size_of_val(&recipe) > 0,
            recipe: Arc::new(recipe),
            task: None,
            mailbox: Arc::default(),
            history: Vec::new(),
            begun: false,
            is_over: false,
            closes_unwanted_connections: true,
            recheck_ns: None,
            waiting: LiteMap::new(),
            broken: BTreeSet::new(),
            unread: LiteMap::new(),
            next_conn: 0,
            audit_reports: Vec::new(),
        }
    }

    /// Starts numbering connections here, so that the program can follow another one on the same host.
    pub fn numbered_from(self, next_conn: u32) -> Program {
        Program { next_conn, ..self }
    }

    /// Leaves a connection open whose `connect` was cancelled. The fingerprints of scripts with `timeout` depend on that.
    pub fn keeping_unwanted_connections(self) -> Program {
        Program { closes_unwanted_connections: false, ..self }
    }

    /// Whether the program's function has captured variables, which the replay in a clone might change again.
    pub fn captures_variables(&self) -> bool {
        self.captures_variables
    }

    /// The number of its next connection.
    pub fn next_connection(&self) -> u32 {
        self.next_conn
    }

    /// What an audit has reported since the last call.
    pub fn take_audit_reports(&mut self) -> Vec<AuditReport> {
        std::mem::take(&mut self.audit_reports)
    }

    /// Whether the program has ended.
    pub fn is_over(&self) -> bool {
        self.is_over
    }

    /// Handles one input. `now_ns` is the virtual time and never decreases; `draw(n)` returns a uniform random number
    /// below `n`; the effects are appended to `effects`.
    pub fn handle(
        &mut self,
        now_ns: u64,
        input: ProgramInput,
        draw: &mut dyn FnMut(u32) -> u32,
        effects: &mut Vec<ProgramEffect>,
    ) {
        let mut turn = ProgramContext { now_ns, draw, effects };
        if input == ProgramInput::Start && !self.begun {
            self.begun = true;
            self.task = Some((self.recipe)(Shell::new(Arc::clone(&self.mailbox))));
            return self.run_until_blocked(&mut turn);
        }
        let mut next = self.answer_in(input, &mut turn);
        while let Some((id, answer)) = next {
            self.waiting.remove(&id);
            self.restore();
            self.give(id, answer);
            self.run_until_blocked(&mut turn);
            next = self.answer_of_broken_connection();
        }
        if self.recheck_ns.take_if(|at_ns| *at_ns <= now_ns).is_some() && !self.is_over {
            self.restore();
            if self.mailbox.is_woken() {
                self.history.push(None);
                return self.run_until_blocked(&mut turn);
            }
            self.block(&mut turn);
        }
    }

    /// Converts an input to the answer that a task waits for, if it is one.
    fn answer_in(
        &mut self,
        input: ProgramInput,
        turn: &mut ProgramContext<'_>,
    ) -> Option<(RequestId, ProgramAnswer)> {
        let input = match input {
            ProgramInput::Reply(it, reply) if !self.waits_for_reply_of(it) => {
                self.unread.entry(it).or_default().push_back(reply);
                ProgramInput::Wake
            }
            // The program notices it at its next request on this connection.
            ProgramInput::Closed(it) => {
                self.broken.insert(it);
                input
            }
            other => other,
        };
        let awaited = self.waiting.iter().filter_map(|(&id, pending)| Some((id, pending.answer_in(&input)?)));
        awaited.min_by_key(|(id, _)| id.number).or_else(|| self.answer_of_time(turn))
    }

    /// After a command was cancelled, several requests can wait on the connection that breaks.
    fn answer_of_broken_connection(&self) -> Option<(RequestId, ProgramAnswer)> {
        let is_broken = |it: &PendingAnswer| matches!(it, PendingAnswer::Reply { conn, .. } if self.broken.contains(conn));
        let (&id, _) = self.waiting.iter().find(|(_, pending)| is_broken(pending))?;
        Some((id, ProgramAnswer::Replied(Err(ConnectionClosed))))
    }

    /// The answer to the first request whose time is over.
    fn answer_of_time(&mut self, turn: &mut ProgramContext<'_>) -> Option<(RequestId, ProgramAnswer)> {
        let is_due = |(_, pending): &(&RequestId, &PendingAnswer)| {
            pending.until_ns().is_some_and(|at| at <= turn.now_ns)
        };
        let (&id, &pending) = self.waiting.iter().find(is_due)?;
        let answer = match pending {
            PendingAnswer::Connect { conn, .. } => {
                turn.effects.push(ProgramEffect::Close { conn });
                ProgramAnswer::Connected(Err(ConnectError::TimedOut))
            }
            PendingAnswer::Reply { conn, .. } => {
                turn.effects.push(ProgramEffect::Close { conn });
                self.broken.insert(conn);
                ProgramAnswer::Late
            }
            _ => ProgramAnswer::Done,
        };
        Some((id, answer))
    }

    fn waits_for_reply_of(&self, it: u32) -> bool {
        let awaits =
            |pending: &PendingAnswer| matches!(pending, PendingAnswer::Reply { conn, .. } if *conn == it);
        self.waiting.values().any(awaits)
    }

    /// Recreates the future of a clone by replaying the answers.
    fn restore(&mut self) {
        if self.task.is_some() {
            return;
        }
        self.task = Some((self.recipe)(Shell::new(Arc::clone(&self.mailbox))));
        let mut over = self.poll();
        for step in std::mem::take(&mut self.history) {
            assert!(over.is_none(), "a program did not take the same steps again with the same answers");
            while self.mailbox.take_request().is_some() {}
            match step {
                Some((id, answer)) => self.give(id, answer),
                None => self.history.push(None),
            }
            over = self.poll();
        }
        while self.mailbox.take_request().is_some() {}
        self.mailbox.take_notes();
    }

    fn give(&mut self, id: RequestId, answer: ProgramAnswer) {
        self.history.push(Some((id, answer.clone())));
        self.mailbox.put_answer(id, answer);
    }

    fn poll(&mut self) -> Option<i32> {
        let task = self.task.as_mut().expect("only a program that has begun is polled");
        match task.as_mut().poll(&mut Context::from_waker(&self.mailbox.begin_poll())) {
            Poll::Ready(status) => Some(status),
            Poll::Pending => None,
        }
    }

    /// Polls the future until it waits or ends.
    fn run_until_blocked(&mut self, turn: &mut ProgramContext<'_>) {
        let mut yields = 0..YIELDS_PER_TURN;
        loop {
            let over = self.poll();
            if let Some(status) = over {
                // Tasks that still run end with it.
                (self.task, self.is_over) = (None, true);
                self.waiting.clear();
                self.pass_notes(turn);
                return turn.effects.push(ProgramEffect::Exited { status });
            }
            self.pass_notes(turn);
            loop {
                let Some((id, request)) = self.mailbox.take_request() else {
                    if !self.mailbox.is_woken() || yields.next().is_none() {
                        return self.block(turn);
                    }
                    self.history.push(None);
                    break;
                };
                match self.begin(id.task, request, turn) {
                    // Each answer is looked at before the next one, as in a clone.
                    Ok(answer) => {
                        self.give(id, answer);
                        break;
                    }
                    Err(waiting) => _ = self.waiting.insert(id, waiting),
                }
            }
        }
    }

    /// Ends a turn: forgets the cancelled requests, and sets a timer if a waker may continue the program.
    fn block(&mut self, turn: &mut ProgramContext<'_>) {
        self.waiting.retain(|id, pending| {
            // The reply to a cancelled command still comes, and must not pass for that of the next command.
            let can_go = matches!(
                pending,
                PendingAnswer::Sleep { .. } | PendingAnswer::Reply { is_to_command: false, .. }
            );
            !(can_go && self.mailbox.is_cancelled(*id))
        });
        for (id, pending) in self.waiting.iter_mut() {
            if let PendingAnswer::Reply { until_ns, .. } = pending {
                until_ns.take_if(|_| self.mailbox.is_cancelled(*id));
            }
        }
        if self.recheck_ns.is_none() && (self.mailbox.is_woken() || self.mailbox.is_waker_shared()) {
            let at_ns = *self.recheck_ns.insert(turn.now_ns.saturating_add(RECHECK_NS));
            turn.effects.push(ProgramEffect::Wake { at_ns });
        }
    }

    /// Starts a request. Returns the answer if it is available at once.
    fn begin(
        &mut self,
        task: u32,
        request: ProgramRequest,
        turn: &mut ProgramContext<'_>,
    ) -> Result<ProgramAnswer, PendingAnswer> {
        match request {
            ProgramRequest::Now => Ok(ProgramAnswer::Number(turn.now_ns)),
            ProgramRequest::Draw { below } => Ok(ProgramAnswer::Number(u64::from((turn.draw)(below.max(1))))),
            ProgramRequest::Sleep { span_ns } => {
                let until_ns = turn.now_ns.saturating_add(span_ns);
                turn.effects.push(ProgramEffect::Wake { at_ns: until_ns });
                Err(PendingAnswer::Sleep { until_ns })
            }
            ProgramRequest::Connect { host, port } => {
                let conn = self.next_conn;
                let until_ns = turn.now_ns + CONNECT_LIMIT_NS;
                self.next_conn += 1;
                turn.effects.push(ProgramEffect::Connect { conn, host, port });
                turn.effects.push(ProgramEffect::Wake { at_ns: until_ns });
                Err(PendingAnswer::Connect { conn, until_ns })
            }
            ProgramRequest::Ask { conn, .. } if self.broken.contains(&conn) => {
                Ok(ProgramAnswer::Replied(Err(ConnectionClosed)))
            }
            ProgramRequest::Ask { conn, command, limit_ns } => {
                let until_ns = limit_ns.map(|limit_ns| turn.now_ns.saturating_add(limit_ns));
                turn.effects.push(ProgramEffect::Send { conn, command });
                let answer =
                    self.hear(conn).ok_or(PendingAnswer::Reply { conn, until_ns, is_to_command: true });
                if answer.is_err() {
                    turn.effects.extend(until_ns.map(|at_ns| ProgramEffect::Wake { at_ns }));
                }
                answer
            }
            ProgramRequest::NextReply { conn } => {
                self.hear(conn).ok_or(PendingAnswer::Reply { conn, until_ns: None, is_to_command: false })
            }
            ProgramRequest::Version { host, port } => {
                turn.effects.push(ProgramEffect::LookUpVersion { host, port });
                Err(PendingAnswer::Version)
            }
            ProgramRequest::Batches(batches) => Err(PendingAnswer::Batches(batches)),
            ProgramRequest::Host(request) => {
                turn.effects.push(ProgramEffect::AskHost { task, request });
                Err(PendingAnswer::Host { task })
            }
        }
    }

    /// The next reply on a connection, if it has arrived.
    fn hear(&mut self, conn: u32) -> Option<ProgramAnswer> {
        let reply = self.unread.get_mut(&conn).and_then(VecDeque::pop_front).map(Ok);
        reply.or(self.broken.contains(&conn).then_some(Err(ConnectionClosed))).map(ProgramAnswer::Replied)
    }

    /// Handles the actions that needed no answer.
    fn pass_notes(&mut self, turn: &mut ProgramContext<'_>) {
        for note in self.mailbox.take_notes() {
            match note {
                Note::Said(outlet, text) => turn.effects.push(ProgramEffect::Said { outlet, text }),
                Note::Audited(report) => self.audit_reports.push(report),
                Note::Unread { conn, reply } => self.unread.entry(conn).or_default().push_front(reply),
                Note::Unwanted { .. } if !self.closes_unwanted_connections => {}
                Note::Dropped { conn } | Note::Unwanted { conn } => {
                    self.waiting.retain(
                        |_, it| !matches!(it, PendingAnswer::Reply { conn: other, .. } if *other == conn),
                    );
                    self.unread.remove(&conn);
                    if !self.broken.remove(&conn) {
                        turn.effects.push(ProgramEffect::Close { conn });
                    }
                }
            }
        }
    }
}

impl Clone for Program {
    fn clone(&self) -> Program {
        Program {
            recipe: Arc::clone(&self.recipe),
            task: None,
            mailbox: Arc::default(),
            history: self.history.clone(),
            waiting: self.waiting.clone(),
            broken: self.broken.clone(),
            unread: self.unread.clone(),
            audit_reports: self.audit_reports.clone(),
            ..*self
        }
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut program = formatter.debug_struct("Program");
        program.field("answers", &self.history.len()).field("waiting", &self.waiting);
        program.finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
