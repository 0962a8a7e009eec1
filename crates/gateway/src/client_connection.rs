//! The connection of a real client, and the simulated connection that it uses.
//!
//! Input is queued and handled in order. A command goes to the node at once (pipelining); an `RCSIM` order waits
//! until all commands before it are answered. So replies arrive in the same order as from a real server.

use std::collections::VecDeque;
use std::io::{ErrorKind, Read};
use std::net::SocketAddr;
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use rcsim::Received;
use rcsim::internal::ConnectionStatus;
use rcsim_protocol::conversation::{Conversation, Paired};
use rcsim_protocol::resp::CommandDecoder;
use rcsim_protocol::{Command, Reply, RespVersion};

use crate::memory::{footprint, input_refusal};
use crate::order::Order;
use crate::output_buffer::OutputBuffer;
use crate::pieces::{Cutter, Pieces};

/// Reading pauses while a client has more commands than this queued or unanswered. What it has not read of its replies
/// does not count: client libraries send a whole pipeline before they read. A blocked client is read all the same, or its
/// disconnection would stay hidden behind its commands.
const MAX_PENDING_COMMANDS: usize = 10_000;
/// After a half-close this many bytes of replies are still sent. A real server has written about as much to the socket
/// when it finds the end of the input, and drops the rest.
const SOCKET_ROOM: usize = 4 * 1024 * 1024;
/// Bytes of each read, and reads per turn, so that one busy client does not starve the others.
const READ_SIZE: usize = 64 * 1024;
const READS_PER_TURN: usize = 16;

/// The connection of a real client.
#[derive(Debug)]
pub(crate) struct ClientConnection {
    socket: TcpStream,
    decoder: CommandDecoder,
    queue: VecDeque<QueuedInput>,
    /// How many commands were put into the queue and not taken out.
    queued_commands: usize,
    /// Whether a read may succeed. mio reports readiness only once (edge-triggered), so this stays set until the
    /// socket is empty.
    is_readable: bool,
    /// The client closed its side: there is an end to read behind the last bytes.
    is_half_closed: bool,
    /// Reading has ended: the client closed its side, or it sent a protocol error.
    is_input_over: bool,
    /// The node has been told that the client closed its side.
    is_end_passed_on: bool,
    /// The client closed its side while it waited for nothing, so the gateway ends the connection without the node.
    has_left_idle: bool,
    /// The limits of its node, and whether that has blocked it, as of this turn.
    status: ConnectionStatus,
    /// The bytes that were read since it is blocked; they count towards `client-query-buffer-limit`.
    read_while_blocked: u64,
    /// It has sent SYNC or PSYNC, and waits for a snapshot and the replication stream from then on.
    is_syncing: bool,
    /// It has sent QUIT, so it gets all replies before it is closed.
    has_quit: bool,
    /// The number of the simulated connection, and whether it is established. Clients of the order port have none.
    pub(crate) connection: Option<u32>,
    is_open: bool,
    conversation: Conversation<()>,
    /// The replies that the client expects from the gateway itself.
    own_replies: usize,
    /// An `RCSIM` order is being executed. Later requests wait for its reply.
    awaits_order: bool,
    version: RespVersion,
    unsent: OutputBuffer,
    /// Set while its output is sent in pieces.
    pieces: Option<Pieces>,
    /// Whether it breaks in the middle of its next output.
    truncates_output: bool,
    /// The number of commands that it may still send before it is dropped; `None` for any number.
    commands_left: Option<u64>,
    /// Close the connection as soon as all replies are sent.
    closes_when_sent: bool,
    /// Close it after one more write, and drop the rest.
    closes_after_write: bool,
    /// Close it at once, and drop the replies that are still to come.
    is_aborted: bool,
    /// Whether it is in the list of clients that have something to do.
    pub(crate) is_active: bool,
}

/// One item of a client's input.
#[derive(Debug)]
enum QueuedInput {
    Commands(Vec<Command>),
    /// An `RCSIM` order, or the error reply to a malformed one.
    Order(Result<Order, Reply>),
    /// A protocol error, with the reply that a server sends before it closes the connection.
    ProtocolError(Option<Reply>),
    /// The client closed its side of the connection.
    End,
    /// The first command beyond those that `drop-connections` allows.
    Excess(Command),
    /// A line of an HTTP request.
    Http,
}

/// A client that has turned out to be a replica.
#[derive(Debug)]
pub(crate) struct ReplicaClient {
    pub(crate) socket: TcpStream,
    /// What it has sent and the node has not got yet.
    pub(crate) commands: Vec<Command>,
    /// What it sent behind them.
    pub(crate) unread: CommandDecoder,
    pub(crate) unsent: OutputBuffer,
}

/// What the gateway has to do for a client.
#[derive(Debug)]
pub(crate) enum ClientRequest {
    /// All commands that follow each other in the queue.
    Send(Vec<Command>),
    Obey(Order),
    /// Close the connection instead of executing this command.
    Drop(Command),
    /// The client has closed its side while it waits for replies.
    EndInput,
}

impl ClientConnection {
    pub(crate) fn new(socket: TcpStream, connection: Option<u32>) -> ClientConnection {
        // Without TCP_NODELAY small replies are delayed; nothing else depends on it, so an error is ignored.
        let _ = socket.set_nodelay(true);
        ClientConnection {
            socket,
            decoder: CommandDecoder::default(),
            queue: VecDeque::new(),
            queued_commands: 0,
            is_readable: true,
            is_half_closed: false,
            is_input_over: false,
            is_end_passed_on: false,
            has_left_idle: false,
            status: ConnectionStatus::default(),
            read_while_blocked: 0,
            is_syncing: false,
            has_quit: false,
            connection,
            is_open: connection.is_none(),
            conversation: Conversation::default(),
            own_replies: 0,
            awaits_order: false,
            version: RespVersion::Resp2,
            unsent: OutputBuffer::default(),
            pieces: None,
            truncates_output: false,
            commands_left: None,
            closes_when_sent: false,
            closes_after_write: false,
            is_aborted: false,
            is_active: false,
        }
    }

    pub(crate) fn register(&mut self, token: Token, registry: &Registry) -> std::io::Result<()> {
        registry.register(&mut self.socket, token, Interest::READABLE | Interest::WRITABLE)
    }

    /// Notes that the socket is readable.
    pub(crate) fn wake(&mut self, is_half_closed: bool) {
        self.is_readable = true;
        self.is_half_closed |= is_half_closed;
    }

    /// Whether to read from the socket now.
    pub(crate) fn wants_read(&self) -> bool {
        let has_room = self.queue.len() + self.queued_commands + self.unanswered() < MAX_PENDING_COMMANDS;
        self.is_readable && (has_room || self.status.is_blocked) && !self.is_input_over
    }

    /// Whether each turn has to look at the client even if its socket reports nothing: its output buffer may overflow,
    /// or its node may block it while its input waits.
    pub(crate) fn needs_watching(&self) -> bool {
        let has_waiting_input = if self.is_input_over { !self.queue.is_empty() } else { self.is_readable };
        self.unsent.len() > 0 || has_waiting_input
    }

    /// The bytes that the socket has not taken.
    pub(crate) fn unsent_bytes(&self) -> u64 {
        self.unsent.len() as u64
    }

    /// The bytes that wait because the client does not read. Those that only wait for a pause are not its fault, and
    /// must not count towards its output buffer limit.
    pub(crate) fn backlog(&self) -> u64 {
        if self.is_pausing() { 0 } else { self.unsent_bytes() }
    }

    /// Whether its output is between two pieces.
    pub(crate) fn is_pausing(&self) -> bool {
        self.pieces.as_ref().is_some_and(Pieces::is_pausing)
    }

    /// Sends its output in pieces from now on.
    pub(crate) fn split_output(&mut self) {
        self.pieces.get_or_insert_default();
    }

    /// Closes the connection in the middle of its next output.
    pub(crate) fn truncate_output(&mut self) {
        self.truncates_output = true;
    }

    /// Drops the connection at the first command after this many.
    pub(crate) fn limit_commands(&mut self, count: u64) {
        self.commands_left = Some(count);
    }

    /// Undoes [`Self::split_output`], [`Self::truncate_output`] and [`Self::limit_commands`].
    pub(crate) fn end_faults(&mut self) {
        self.truncates_output = false;
        (self.pieces, self.commands_left) = (None, None);
    }

    /// Closes the socket with RST instead of FIN, without waiting for a client that does not read.
    pub(crate) fn end_with_reset(&mut self) {
        // This fails only if the client has gone already.
        let _ = socket2::SockRef::from(&self.socket).set_linger(Some(Duration::ZERO));
        self.closes_after_write = true;
    }

    /// Takes the state of its connection at the node, before it is read.
    pub(crate) fn set_status(&mut self, status: ConnectionStatus) {
        self.status = status;
        if !status.is_blocked {
            self.read_while_blocked = 0;
        }
    }

    /// Whether the client waits for its connection or for a reply.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.is_open || self.unanswered() > 0 || self.is_syncing
    }

    /// Whether the client waits for its node, and not for an order.
    pub(crate) fn is_waiting_for_node(&self) -> bool {
        self.connection.is_some() && !self.awaits_order && (!self.is_open || self.unanswered() > 0)
    }

    /// Whether the client waits for its node, or for messages.
    pub(crate) fn listens_to_node(&self) -> bool {
        self.is_waiting_for_node() || self.conversation.is_subscribed()
    }

    /// Whether neither side has closed the connection.
    pub(crate) fn is_held(&self) -> bool {
        !(self.is_half_closed || self.closes_when_sent || self.is_aborted)
    }

    /// Notes commands that the gateway answers itself.
    pub(crate) fn expect_own_replies(&mut self, count: usize) {
        self.own_replies += count;
    }

    /// The number of commands and orders that wait for a reply.
    fn unanswered(&self) -> usize {
        self.own_replies + self.conversation.waiting().len()
    }

    /// The memory of its incomplete commands, in bytes.
    pub(crate) fn input_footprint(&self) -> usize {
        self.decoder.footprint()
    }

    /// Reads no more, and closes the connection with an error after the replies to earlier commands.
    pub(crate) fn refuse_input(&mut self) {
        self.decoder = CommandDecoder::default();
        match self.status.is_blocked {
            true => self.abort(),
            false if self.is_input_over => {}
            false => self.end(QueuedInput::ProtocolError(Some(input_refusal()))),
        }
    }

    /// Reads and decodes available input, and returns its length. `buffer` is lent.
    pub(crate) fn read(&mut self, buffer: &mut Vec<u8>, largest_command: u64) -> usize {
        let mut bytes = 0;
        buffer.resize(READ_SIZE, 0);
        for _ in 0..READS_PER_TURN {
            if !self.wants_read() {
                break;
            }
            match self.socket.read(buffer) {
                Ok(0) => self.end(QueuedInput::End),
                Ok(length) => {
                    self.read_while_blocked += if self.status.is_blocked { length as u64 } else { 0 };
                    if self.read_while_blocked > self.status.limits.buffer {
                        self.abort();
                        break;
                    }
                    self.decoder.feed(&buffer[..length]);
                    self.decode(largest_command);
                    bytes += length;
                    // What fills the buffer only in part was all there was. Elsewhere than under Unix only
                    // `WouldBlock` says so.
                    self.is_readable = length == READ_SIZE || self.is_half_closed || cfg!(not(unix));
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.is_readable = false,
                Err(_) => self.end(QueuedInput::End),
            }
        }
        bytes
    }

    fn decode(&mut self, largest_command: u64) {
        loop {
            match self.decoder.decode(&self.status.limits) {
                Ok(Some(command)) if is_http(&command) => return self.end(QueuedInput::Http),
                Ok(Some(command)) if footprint(&command) > largest_command => return self.refuse_input(),
                Ok(Some(command)) => match Order::of(&command) {
                    Some(order) => self.queue.push_back(QueuedInput::Order(order)),
                    None if self.commands_left == Some(0) => return self.end(QueuedInput::Excess(command)),
                    None => self.queue_command(command),
                },
                Ok(None) => return,
                Err(error) => return self.end(QueuedInput::ProtocolError(error.reply())),
            }
        }
    }

    fn queue_command(&mut self, command: Command) {
        self.queued_commands += 1;
        self.commands_left = self.commands_left.map(|left| left - 1);
        match self.queue.back_mut() {
            Some(QueuedInput::Commands(commands)) => commands.push(command),
            _ => self.queue.push_back(QueuedInput::Commands(vec![command])),
        }
    }

    fn end(&mut self, last: QueuedInput) {
        self.is_half_closed |= matches!(last, QueuedInput::End);
        self.queue.push_back(last);
        self.is_input_over = true;
    }

    /// Takes the next request from the queue, unless it has to wait for earlier replies.
    pub(crate) fn next_request(&mut self) -> Option<ClientRequest> {
        loop {
            if self.awaits_order {
                return None;
            }
            let must_wait = match self.queue.front()? {
                QueuedInput::Commands(_) => !self.is_open,
                QueuedInput::Http => false,
                _ => self.unanswered() > 0,
            };
            if must_wait {
                return self.pass_on_end();
            }
            match self.queue.pop_front()? {
                QueuedInput::Commands(commands) => {
                    self.queued_commands -= commands.len();
                    return Some(ClientRequest::Send(commands));
                }
                QueuedInput::Order(Ok(order)) => {
                    self.own_replies += 1;
                    self.awaits_order = true;
                    return Some(ClientRequest::Obey(order));
                }
                QueuedInput::Order(Err(reply)) => self.write(reply),
                QueuedInput::ProtocolError(reply) => {
                    reply.into_iter().for_each(|reply| self.write(reply));
                    self.closes_when_sent = true;
                }
                QueuedInput::End => {
                    (self.is_end_passed_on, self.has_left_idle) = (true, true);
                    self.close();
                }
                QueuedInput::Excess(command) => return Some(ClientRequest::Drop(command)),
                QueuedInput::Http => self.abort(),
            }
        }
    }

    /// A client that has left must not stay blocked, whatever waits in its queue.
    fn pass_on_end(&mut self) -> Option<ClientRequest> {
        let has_left = self.is_open && self.is_input_over && self.is_half_closed;
        if !has_left || !(self.status.is_blocked || matches!(self.queue.front(), Some(QueuedInput::End))) {
            return None;
        }
        self.queue.clear();
        self.is_end_passed_on = true;
        Some(ClientRequest::EndInput)
    }

    /// Notes commands that go to its node. Returns whether each will get a reply.
    pub(crate) fn ask_node(&mut self, commands: &[Command]) -> bool {
        let mut are_answered = true;
        for command in commands {
            self.has_quit |= command.is(0, "QUIT");
            self.is_syncing |= command.is(0, "SYNC") || command.is(0, "PSYNC");
            are_answered &= self.conversation.ask(command, ());
        }
        are_answered
    }

    /// Passes on what happened on the simulated connection.
    pub(crate) fn receive(&mut self, received: Received) {
        match received {
            Received::Opened(_) => self.is_open = true,
            Received::Reply(_, reply) => {
                let meaning = self.conversation.answer(&reply);
                // SYNC is refused by an error that no other command has asked for.
                self.is_syncing &= !(matches!(meaning, Paired::Surplus) && reply.is_error());
                self.version = self.conversation.version();
                self.write(reply);
            }
            Received::Refused(_) | Received::Closed(_) => self.close(),
        }
    }

    /// Passes on a reply of the gateway itself.
    pub(crate) fn answer(&mut self, reply: Reply) {
        (self.own_replies, self.awaits_order) = (self.own_replies.saturating_sub(1), false);
        // HELLO is answered in the version that it selects; RESET returns the connection to RESP2.
        if let Some(version) = reply.selected_version() {
            self.version = version;
        }
        self.write(reply);
    }

    /// Passes on a reply that is encoded already.
    pub(crate) fn answer_with_bytes(&mut self, bytes: Vec<u8>) {
        self.conversation.waiting_mut().pop_front();
        self.unsent.add_bytes(bytes);
    }

    /// Passes on a part of a snapshot or of the replication stream.
    pub(crate) fn feed(&mut self, bytes: Vec<u8>) {
        self.unsent.add_bytes(bytes);
    }

    fn write(&mut self, reply: Reply) {
        self.unsent.add(reply, self.version);
    }

    /// The other end of the socket; `None` once it is closed.
    pub(crate) fn peer(&self) -> Option<SocketAddr> {
        self.socket.peer_addr().ok()
    }

    /// The client is a replica: what it has sent, and what waits for it.
    pub(crate) fn into_replica(self) -> ReplicaClient {
        let commands = self.queue.into_iter().filter_map(|input| match input {
            QueuedInput::Commands(commands) => Some(commands),
            // The end is found again by reading.
            _ => None,
        });
        let commands = commands.flatten().collect();
        ReplicaClient { socket: self.socket, commands, unread: self.decoder, unsent: self.unsent }
    }

    /// The socket of a connection that is over, if its client may wait for the node to close the other side.
    pub(crate) fn into_half_closed(self) -> Option<TcpStream> {
        self.has_left_idle.then_some(self.socket)
    }

    /// The connection is over. A server that closes a client frees its output buffer, unless the close is the orderly end
    /// of a reply or of a snapshot.
    fn close(&mut self) {
        if self.closes_when_sent {
            return;
        }
        let has_room = self.is_end_passed_on && self.unsent.len() <= SOCKET_ROOM;
        self.closes_when_sent = true;
        self.closes_after_write = !(self.has_quit || self.is_syncing || has_room);
        self.conversation.waiting_mut().clear();
        (self.is_open, self.own_replies, self.is_syncing) = (true, 0, false);
        self.queue.clear();
        self.is_input_over = true;
    }

    /// Closes the connection once all replies are sent.
    pub(crate) fn close_when_sent(&mut self) {
        self.closes_when_sent = true;
    }

    /// The node is gone. A reply that is written before the next flush is still sent.
    pub(crate) fn disconnect_from_node(&mut self) {
        self.conversation.waiting_mut().clear();
        (self.connection, self.is_open, self.own_replies, self.is_syncing) = (None, true, 0, false);
        self.queue.clear();
        self.is_input_over = true;
        self.closes_when_sent = true;
    }

    /// Closes the connection without what was not sent yet.
    fn abort(&mut self) {
        self.queue.clear();
        self.is_input_over = true;
        self.is_aborted = true;
    }

    /// Sends as much as the socket accepts. Returns `false` if the connection is over.
    pub(crate) fn flush(&mut self, cutter: &mut Cutter) -> bool {
        if self.is_aborted {
            return false;
        }
        if self.truncates_output && self.unsent.len() > 0 {
            self.unsent.send_at_most(&mut self.socket, self.unsent.len() / 2);
            return false;
        }
        let is_open = match &mut self.pieces {
            Some(pieces) => pieces.send(&mut self.unsent, &mut self.socket, cutter),
            None => self.unsent.send(&mut self.socket),
        };
        // The last write includes all pieces that the socket takes.
        let is_written = self.closes_after_write && !self.is_pausing();
        is_open && !(is_written || (self.closes_when_sent && self.unsent.len() == 0))
    }
}

/// A browser may send a request to any port of this machine, for any web page. Its lines would be commands, so the
/// connection is closed at the first that no Redis client sends, without an answer.
fn is_http(command: &Command) -> bool {
    command.is(0, "POST") || command.is(0, "HOST:")
}
