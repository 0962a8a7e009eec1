//! The shell: the interface of a program to the simulation.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use rcsim_observe::audit::AuditReport;
use rcsim_protocol::{Command, Reply, Span, Version};
use thiserror::Error;

use super::mailbox::{Mailbox, Note, ProgramAnswer, ProgramRequest};
use super::{HostRequest, Outlet, ProcessState};

/// The interface of a program to the simulation: connections, time, random numbers and output. Clones share the same
/// state.
#[derive(Clone)]
pub struct Shell {
    mailbox: Arc<Mailbox>,
    task: u32,
    /// Takes what is printed instead of the host.
    writer: Option<OutputWriter>,
}

/// Takes what a part of a program prints.
pub type OutputWriter = Arc<dyn Fn(Outlet, &str) + Send + Sync>;

/// A connection to a node. Dropping it closes it.
#[derive(Debug)]
pub struct Connection {
    mailbox: Arc<Mailbox>,
    task: u32,
    number: u32,
    peer: IpAddr,
}

/// Why a connection could not be opened; with the texts of the operating system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ConnectError {
    /// The port is closed.
    #[error("Connection refused")]
    Refused,
    /// There was no response.
    #[error("Connection timed out")]
    TimedOut,
    /// No host has this name.
    #[error("Name or service not known")]
    UnknownHost,
}

/// The connection was closed while waiting for a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("Server closed the connection")]
pub struct ConnectionClosed;

/// Why there is no reply. In both cases the command may or may not have been executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum AskError {
    /// The connection was closed.
    #[error("{}", ConnectionClosed)]
    Broken,
    /// The reply did not arrive in time, and the connection was closed.
    #[error("No reply in time")]
    TimedOut,
}

impl fmt::Debug for Shell {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Shell").field("task", &self.task).finish_non_exhaustive()
    }
}

impl Shell {
    pub(super) fn new(mailbox: Arc<Mailbox>) -> Shell {
        Shell { mailbox, task: 0, writer: None }
    }

    /// A shell for a task that runs at the same time. Unlike with a clone, its timers fire after those of older shells
    /// that are due at the same instant.
    pub fn beside(&self) -> Shell {
        Shell { task: self.mailbox.new_task(), ..self.clone() }
    }

    /// Returns a handle to this shell whose output goes to `writer`.
    pub fn printing_to(&self, writer: OutputWriter) -> Shell {
        Shell { writer: Some(writer), ..self.clone() }
    }

    /// Virtual time since the start of the run, in ms.
    pub async fn now_ms(&self) -> u64 {
        self.now().await.as_millis()
    }

    /// A uniform random number below `below`, from the stream of this program's host; 0 if `below` is 0.
    pub async fn draw(&self, below: u32) -> u32 {
        match self.mailbox.wait_for(self.task, ProgramRequest::Draw { below }).await {
            ProgramAnswer::Number(number) => u32::try_from(number).expect("it is below a u32"),
            other => panic!("asked for a number, got {other:?}"),
        }
    }

    /// Virtual time since the start of the run.
    pub async fn now(&self) -> Span {
        match self.mailbox.wait_for(self.task, ProgramRequest::Now).await {
            ProgramAnswer::Number(now_ns) => Span::from_nanos(now_ns),
            other => panic!("asked for the time, got {other:?}"),
        }
    }

    /// Waits for this long, in virtual time.
    pub async fn sleep_for(&self, span: impl Into<Span>) {
        self.sleep(span.into().as_nanos()).await;
    }

    /// Waits for this long, in virtual ns.
    pub async fn sleep(&self, span_ns: u64) {
        self.mailbox.wait_for(self.task, ProgramRequest::Sleep { span_ns }).await;
    }

    /// Opens a connection. `host` is an IP address or the name of a node.
    ///
    /// # Errors
    ///
    /// See [`ConnectError`].
    pub async fn connect(&self, host: &str, port: u16) -> Result<Connection, ConnectError> {
        match self.mailbox.wait_for(self.task, ProgramRequest::Connect { host: host.to_owned(), port }).await
        {
            ProgramAnswer::Connected(Ok((number, peer))) => {
                Ok(Connection { mailbox: Arc::clone(&self.mailbox), task: self.task, number, peer })
            }
            ProgramAnswer::Connected(Err(why)) => Err(why),
            other => panic!("asked for a connection, got {other:?}"),
        }
    }

    /// The version of the server at this address, whether it runs or not; without a server there, that of the first
    /// node. Servers are installed together with their command line tools, so it says which tool is at hand.
    pub async fn installed_version(&self, host: &str, port: u16) -> Version {
        match self.mailbox.wait_for(self.task, ProgramRequest::Version { host: host.to_owned(), port }).await
        {
            ProgramAnswer::Version(version) => version,
            other => panic!("asked for a version, got {other:?}"),
        }
    }

    /// Starts, signals or looks for another process. Only the scripts of containers need this.
    pub async fn ask_host(&self, request: HostRequest) -> ProcessState {
        match self.mailbox.wait_for(self.task, ProgramRequest::Host(request)).await {
            ProgramAnswer::Process(state) => state,
            other => panic!("asked for the state of a process, got {other:?}"),
        }
    }

    /// Prints to standard output, without adding a newline.
    pub fn print(&self, text: &str) {
        self.write(Outlet::Out, text);
    }

    /// Prints to standard error, without adding a newline.
    pub fn print_error(&self, text: &str) {
        self.write(Outlet::Err, text);
    }

    /// Waits as long as the round trips of these batches would take.
    pub(crate) async fn wait_for_batches(&self, batches: super::SkippedBatches) {
        self.mailbox.wait_for(self.task, ProgramRequest::Batches(batches)).await;
    }

    pub(crate) fn report_audit(&self, report: AuditReport) {
        self.mailbox.note(Note::Audited(report));
    }

    fn write(&self, outlet: Outlet, text: &str) {
        match &self.writer {
            _ if text.is_empty() => (),
            Some(writer) => writer(outlet, text),
            None => self.mailbox.note(Note::Said(outlet, text.to_owned())),
        }
    }
}

impl Connection {
    /// The IP address of the other side.
    pub fn peer(&self) -> IpAddr {
        self.peer
    }

    /// Sends a command and waits for the next reply, which may be an error reply. It belongs to this command, unless
    /// earlier commands such as SUBSCRIBE cause several replies; read those with [`Connection::next_reply`]. If the
    /// future is dropped, the command may still be executed, and its reply is skipped.
    ///
    /// # Errors
    ///
    /// The connection was closed before the reply arrived. The command may or may not have been executed.
    pub async fn ask(&mut self, command: Command) -> Result<Reply, ConnectionClosed> {
        match self
            .mailbox
            .wait_for(self.task, ProgramRequest::Ask { conn: self.number, command, limit_ns: None })
            .await
        {
            ProgramAnswer::Replied(reply) => reply,
            other => panic!("asked for a reply, got {other:?}"),
        }
    }

    /// Like [`Connection::ask`] with a timeout in virtual ns. After the timeout the connection is closed, as client
    /// libraries do, because a late reply could be mistaken for the reply to the next command.
    ///
    /// # Errors
    ///
    /// [`AskError`]; the connection cannot be used any more.
    pub async fn ask_within(&mut self, command: Command, limit_ns: u64) -> Result<Reply, AskError> {
        let request = ProgramRequest::Ask { conn: self.number, command, limit_ns: Some(limit_ns) };
        match self.mailbox.wait_for(self.task, request).await {
            ProgramAnswer::Replied(reply) => reply.map_err(|ConnectionClosed| AskError::Broken),
            ProgramAnswer::Late => Err(AskError::TimedOut),
            other => panic!("asked for a reply, got {other:?}"),
        }
    }

    /// As [`Connection::ask_within`], with a duration.
    ///
    /// # Errors
    ///
    /// [`AskError`]; the connection cannot be used any more.
    pub async fn ask_with_timeout(
        &mut self,
        command: Command,
        timeout: impl Into<Span>,
    ) -> Result<Reply, AskError> {
        self.ask_within(command, timeout.into().as_nanos()).await
    }

    /// Waits for the next reply without sending a command, for example after SUBSCRIBE. If the future is dropped, no
    /// reply is lost.
    ///
    /// # Errors
    ///
    /// The connection was closed, and everything that arrived before was read.
    pub async fn next_reply(&mut self) -> Result<Reply, ConnectionClosed> {
        match self.mailbox.wait_for(self.task, ProgramRequest::NextReply { conn: self.number }).await {
            ProgramAnswer::Replied(reply) => reply,
            other => panic!("asked for a reply, got {other:?}"),
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.mailbox.note(Note::Dropped { conn: self.number });
    }
}
