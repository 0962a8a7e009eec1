//! One TCP connection of an application.

use std::sync::Arc;

use rcsim_devices::{ConnId, End, Ended, HostIx, MessageClass, What};
use rcsim_observe::{AwaitedAnswer, PendingRequest, Place};
use rcsim_process_api::TcpOptions;
use rcsim_protocol::conversation::{Conversation, may_block};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ProtocolError};
use rcsim_protocol::{Command, Reply};

use super::outflow::Outflow;
use crate::host::Hosts;
use crate::io::{Io, RECEIVE_BUFFER};
use crate::payload::Payload;
use crate::terminals::silence::{is_silent, send_commands};
use crate::timeline::ClusterContext;

/// Longer names are those of no command, and are cut for reports.
const LONGEST_NAME: usize = 32;

#[derive(Clone, Debug)]
pub(super) struct Stream {
    /// `None` if no host has the address.
    pub(super) conn: Option<ConnId>,
    pub(super) end: End,
    pub(super) node: Option<Place>,
    /// The host of the other end, if that belongs to a program.
    pub(super) peer: Option<HostIx>,
    /// As the application sees it. Each command has the time at which it was sent, in ns.
    pub(super) conversation: Conversation<u64>,
    decoder: CommandDecoder,
    /// Why the application's bytes are no commands. Nothing is decoded after that.
    pub(super) error: Option<ProtocolError>,
    pub(super) is_established: bool,
    pub(super) opened_ns: u64,
    /// When the stream was opened, or last had input, in ns.
    pub(super) active_ns: u64,
    output: Output,
    /// `None` if its buffers have no limit.
    pub(super) outflow: Option<Outflow>,
    /// `None` unless it belongs to a program.
    pub(super) options: Option<TcpOptions>,
    /// The bytes that the owner has got and not read.
    pub(super) unread: u64,
    /// Whether bytes wait because the application is paused or slow.
    pub(super) has_waiting_input: bool,
    /// The bytes that were written since the last complete command.
    incomplete: u64,
    long_reply: Option<LongReply>,
}

/// A reply that arrives in parts.
#[derive(Clone, Debug)]
struct LongReply {
    reply: Arc<Reply>,
    bytes: Vec<u8>,
    /// How many of them the owner has got.
    passed: usize,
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
            end: End::Opener,
            peer: None,
            outflow: None,
            options: None,
            unread: 0,
            has_waiting_input: false,
            incomplete: 0,
            long_reply: None,
        }
    }

    pub(super) fn socket(&self) -> Option<(ConnId, End)> {
        Some((self.conn?, self.end))
    }

    pub(super) fn write(&mut self, bytes: &[u8], cx: &mut ClusterContext<'_>) {
        let Some((conn, end)) = self.socket() else { return };
        if self.output != Output::Open {
            return;
        }
        if self.peer.is_some() {
            for part in bytes.chunks(cx.io.part_bytes(conn, end, MessageClass::NONE) as usize) {
                cx.io.send(conn, end, Payload::Bytes(part.into(), MessageClass::NONE), cx.schedule);
            }
        } else {
            self.incomplete += bytes.len() as u64;
            self.decoder.feed(bytes);
            self.flush(cx);
        }
        if let Some(outflow) = &mut self.outflow {
            let now = cx.schedule.now();
            outflow.note_write(bytes.len() as u64, now, cx.io.network.last_arrival(conn, end).unwrap_or(now));
        }
    }

    /// The bytes in the send buffer of the application on `host`; `None` if the connection has ended.
    pub(super) fn unacknowledged(&self, host: HostIx, cx: &mut ClusterContext<'_>) -> Option<u64> {
        let Io { network, inflows, .. } = &mut *cx.io;
        let now = cx.schedule.now();
        let (conn, end) = self.socket().filter(|(conn, end)| network.is_open(*conn, *end))?;
        let outflow = self.outflow.as_ref()?;
        let other = network.host_of(conn, end.other())?;
        if !network.passes_signal(host, other) || !network.passes_signal(other, host) {
            return Some(outflow.unacknowledged());
        }
        let unread = match self.node.map(|node| &cx.hosts[node]) {
            // A node gets only complete commands, but one that runs would have read the beginning of the next.
            Some(node) => {
                node.unread_bytes(conn) + if node.machine().is_paused() { self.incomplete } else { 0 }
            }
            None => inflows.unread((conn, end.other())),
        };
        let on_the_way = match network.send_buffer(now, conn, end) {
            0 => outflow.bytes_in_transit(now),
            waiting => waiting,
        };
        Some(on_the_way + unread.saturating_sub(RECEIVE_BUFFER))
    }

    /// Whether the end of its process closes it with a reset.
    pub(super) fn resets_at_exit(&self) -> bool {
        self.options
            .is_some_and(|options| options.resets_on_close || self.unread > 0 || self.has_waiting_input)
    }

    pub(super) fn abort(&self, cx: &mut ClusterContext<'_>) {
        let Some((conn, end)) = self.socket() else { return };
        cx.io.network.abort(conn, end, cx.schedule);
        if self.peer.is_some() && cx.io.network.port_of(conn).is_some() {
            // The other host may not have accepted the connection yet.
            cx.io.inflows.open((conn, end.other()));
            cx.io.inflows.note_reset((conn, end.other()));
        }
    }

    /// Notes what has reached the host, and returns it as the application sees it.
    pub(super) fn note_arrival(&mut self, what: What<Payload>, io: &mut Io) -> What<Payload> {
        let Some(socket) = self.socket() else { return what };
        self.has_waiting_input |=
            matches!(&what, What::Message(payload) if !matches!(payload, Payload::EndOfInput));
        match &what {
            What::Message(Payload::Bytes(bytes, _)) => io.inflows.note_arrival(socket, bytes.len() as u64),
            What::Closed(Ended::Finished) if io.inflows.is_reset_by_peer(socket) => {
                return What::Closed(Ended::Reset);
            }
            _ => {}
        }
        what
    }

    /// The next bytes of a long reply.
    pub(super) fn next_part(&mut self, reply: Arc<Reply>, count: usize) -> Vec<u8> {
        // A fault may have dropped the end of the one before.
        self.long_reply.take_if(|long| !Arc::ptr_eq(&long.reply, &reply));
        let long = self.long_reply.get_or_insert_with(|| {
            let mut bytes = Vec::new();
            reply.write_resp(self.conversation.version(), &mut bytes);
            LongReply { reply, bytes, passed: 0 }
        });
        let end = (long.passed + count).min(long.bytes.len() - 1);
        long.bytes[std::mem::replace(&mut long.passed, end)..end].to_vec()
    }

    /// The number of bytes of the next complete reply that the owner has got as parts.
    pub(super) fn end_parts(&mut self, reply: Option<&Reply>) -> usize {
        self.long_reply.take().filter(|long| Some(&*long.reply) == reply).map_or(0, |long| long.passed)
    }

    pub(super) fn shut_down_writing(&mut self, cx: &mut ClusterContext<'_>) {
        if self.output == Output::Open {
            self.output = Output::Closing;
            self.flush(cx);
        }
    }

    /// Sends the complete commands as one message, if the connection is established.
    pub(super) fn flush(&mut self, cx: &mut ClusterContext<'_>) {
        let Some(conn) = self.conn else { return };
        if !self.is_established {
            return;
        }
        let mut commands = Vec::new();
        while let Ok(Some(command)) =
            self.decoder.decode(&CommandLimits::default()).inspect_err(|it| self.error = Some(*it))
        {
            self.conversation.ask(&command, cx.schedule.now().0);
            if command.is(0, "QUIT") {
                cx.io.inflows.note_quit((conn, self.end));
            }
            commands.push(command);
        }
        if !commands.is_empty() {
            self.incomplete = 0;
            send_commands(conn, commands, cx);
        }
        // After invalid bytes a server answers the commands before them, and closes the connection.
        if self.output == Output::Closing || self.error.is_some() {
            self.output = Output::Closed;
            match self.peer {
                Some(_) => {
                    _ = cx.io.network.send(
                        conn,
                        self.end,
                        0,
                        MessageClass::NONE,
                        Payload::EndOfInput,
                        cx.schedule,
                    )
                }
                None => cx.io.end_commands(conn, cx.schedule),
            }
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
            None if self.peer.is_some() => return None,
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

    /// Returns the stream's wait, if that has lasted since before `limit_ns` and is more than a healthy node's wait for
    /// data.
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
        if !self.is_established && self.peer.is_none() {
            return Some(self.active_ns);
        }
        let request = self.conversation.waiting().front()?;
        (!may_block(&request.command) || self.waits_in_vain(host, hosts, io))
            .then_some(request.note.max(self.active_ns))
    }
}
