//! One TCP connection of an application.

use rcsim_devices::{ConnId, End, HostIx};
use rcsim_observe::{AwaitedAnswer, PendingRequest, Place};
use rcsim_protocol::Command;
use rcsim_protocol::conversation::{Conversation, may_block};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ProtocolError};

use crate::host::Hosts;
use crate::io::Io;
use crate::terminals::silence::{is_silent, send_commands};
use crate::timeline::ClusterContext;

/// Longer names are those of no command, and are cut for reports.
const LONGEST_NAME: usize = 32;

#[derive(Clone, Debug)]
pub(super) struct Stream {
    /// `None` if no host has the address.
    pub(super) conn: Option<ConnId>,
    pub(super) node: Option<Place>,
    /// As the application sees it. Each command has the time at which it was sent, in ns.
    pub(super) conversation: Conversation<u64>,
    decoder: CommandDecoder,
    /// Why the application's bytes are no commands. Nothing is decoded after that.
    pub(super) error: Option<ProtocolError>,
    pub(super) is_established: bool,
    pub(super) opened_ns: u64,
    /// When it was opened, or last had input, in ns.
    pub(super) active_ns: u64,
    output: Output,
}

/// The state of the direction towards the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Output {
    Open,
    /// The application has shut it down, and the node is told once the connection is established.
    Closing,
    Closed,
}

impl Stream {
    pub(super) fn new(conn: Option<ConnId>, node: Option<Place>, active_ns: u64) -> Stream {
        let (conversation, decoder, error) = Default::default();
        Stream {
            conn,
            node,
            conversation,
            decoder,
            error,
            is_established: false,
            opened_ns: active_ns,
            active_ns,
            output: Output::Open,
        }
    }

    pub(super) fn write(&mut self, bytes: &[u8], cx: &mut ClusterContext<'_>) {
        if self.output == Output::Open {
            self.decoder.feed(bytes);
            self.flush(cx);
        }
    }

    pub(super) fn shut_down_writing(&mut self, cx: &mut ClusterContext<'_>) {
        if self.output == Output::Open {
            self.output = Output::Closing;
            self.flush(cx);
        }
    }

    /// Sends the complete commands as one message, if the connection is established.
    pub(super) fn flush(&mut self, cx: &mut ClusterContext<'_>) {
        let Some(conn) = self.conn.filter(|_| self.is_established) else { return };
        let mut commands = Vec::new();
        while let Ok(Some(command)) =
            self.decoder.decode(&CommandLimits::default()).inspect_err(|it| self.error = Some(*it))
        {
            self.conversation.ask(&command, cx.schedule.now().0);
            commands.push(command);
        }
        if !commands.is_empty() {
            send_commands(conn, commands, cx);
        }
        // After invalid bytes a server answers the commands before them, and closes the connection.
        if self.output == Output::Closing || self.error.is_some() {
            self.output = Output::Closed;
            cx.io.end_commands(conn, cx.schedule);
        }
    }

    /// The command that the node holds until it has data.
    pub(super) fn blocked_command(&self) -> Option<&Command> {
        self.conversation.waiting().front().map(|asked| &asked.command).filter(|command| may_block(command))
    }

    pub(super) fn pending_request(&self) -> Option<PendingRequest> {
        let (awaited, since_ns) = match self.conversation.waiting().front() {
            Some(request) => {
                let name = &request.command.name()[..request.command.name().len().min(LONGEST_NAME)];
                (AwaitedAnswer::Reply(String::from_utf8_lossy(name).to_ascii_uppercase()), request.note)
            }
            None if !self.is_established => (AwaitedAnswer::Connection, self.active_ns),
            None if self.conversation.is_subscribed() => (AwaitedAnswer::Message, self.active_ns),
            None => return None,
        };
        Some(PendingRequest::new(self.node, awaited, since_ns))
    }

    /// Whether the application on `host` waits for a node that cannot answer now.
    fn waits_in_vain(&self, host: HostIx, hosts: &Hosts, io: &Io) -> bool {
        self.node.is_some_and(|node| is_silent(node, host, hosts, io)) && self.pending_request().is_some()
    }

    /// Its wait, if that has lasted since before `limit_ns` and is more than a healthy node's wait for data.
    pub(super) fn stuck_request(
        &self,
        limit_ns: u64,
        host: HostIx,
        hosts: &Hosts,
        io: &Io,
    ) -> Option<PendingRequest> {
        // A host that has lost its power knows nothing of the connection when it is back.
        let is_forgotten = self.conn.is_some_and(|conn| !io.network.is_open(conn, End::Acceptor));
        let is_stuck = is_forgotten
            || self.waits_in_vain(host, hosts, io)
            || self.owed_since_ns(host, hosts, io).is_some();
        self.pending_request().filter(|request| is_stuck && request.since_ns.max(self.active_ns) < limit_ns)
    }

    /// The time in ns since which a healthy node would owe an answer; `None` if it would owe none.
    pub(super) fn owed_since_ns(&self, host: HostIx, hosts: &Hosts, io: &Io) -> Option<u64> {
        if !self.is_established {
            return Some(self.active_ns);
        }
        let request = self.conversation.waiting().front()?;
        (!may_block(&request.command) || self.waits_in_vain(host, hosts, io))
            .then_some(request.note.max(self.active_ns))
    }
}
