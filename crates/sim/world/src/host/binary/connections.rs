//! The listening ports and TCP connections of a binary, including the connections of its console.

use std::net::{Ipv4Addr, SocketAddr};

use litemap::LiteMap;
use rcsim_devices::{ConnId, Delivery, End, Ended, HostIx, What};
use rcsim_engine::Span;
use rcsim_inspect::InspectedServer;
use rcsim_node::ConnectionId;
use rcsim_process_api::{BinaryError, Input, SocketError, SocketId};
use rcsim_protocol::{Command, Reply};

use super::exchanges::OpenExchanges;
use super::quirks::{Quirk, Quirks};
use super::replies::{Replies, Unreadable};
use super::send_buffers::Route;
use super::sessions::Sessions;
use super::translator::Translator;
use crate::host::HostContext;
use crate::io::{SocketUse, WireEncoder, ephemeral_port, host_of};
use crate::payload::Payload;

/// The source port of all console connections.
const CONSOLE_PORT: u16 = 61_000;

/// The sockets of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Connections {
    by_socket: LiteMap<SocketId, Connection>,
    sockets: LiteMap<(ConnId, End), SocketId>,
    /// The console connections that wait for their reply.
    consoles: LiteMap<SocketId, (ConnectionId, Replies)>,
    /// Console commands that wait until the server listens.
    queued_console_commands: Vec<(ConnectionId, Vec<Command>)>,
    pub(super) sessions: Sessions,
    exchanges: OpenExchanges,
    /// The port on which the server accepts clients; `None` until it listens.
    client_port: Option<u16>,
    listening_ports: Vec<u16>,
    accepted_count: u32,
    /// Encodes the messages of models, clients and programs for the binary.
    encoder: WireEncoder,
}

/// The binary's end of a network connection.
#[derive(Clone, Debug)]
struct Connection {
    conn: ConnId,
    end: End,
    /// `None` until the TCP handshake has completed.
    translator: Option<Translator>,
    peer: Peer,
}

/// What is known about the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Peer {
    /// A server that has sent something since it was last sent anything.
    HasAnswered,
    /// A server that may have unread bytes, with which a close is a reset.
    MayLag,
    /// A client, which may close with a reset at any time (SO_LINGER).
    Client,
    /// The peer has closed its end with a reset, which arrives next.
    Resets,
    /// The peer has closed its end, and answers further bytes with a reset.
    HasClosed,
}

impl Connection {
    /// The input with which the server learns that the other end was closed.
    fn finish(&mut self, socket: SocketId, quirks: &mut Quirks, cx: &mut HostContext<'_>) -> Input {
        let is_reset = match std::mem::replace(&mut self.peer, Peer::HasClosed) {
            Peer::Resets => true,
            Peer::MayLag | Peer::Client => quirks.picks_reset(cx),
            Peer::HasAnswered | Peer::HasClosed => false,
        };
        if is_reset { Input::Failed(socket, SocketError::Reset) } else { Input::EndOfStream(socket) }
    }
}

impl Connections {
    /// The sockets that belong to a network connection: two if the server has connected to itself.
    pub(super) fn sockets_of(&self, conn: ConnId) -> impl Iterator<Item = SocketId> {
        [End::Opener, End::Acceptor]
            .into_iter()
            .filter_map(move |end| self.sockets.get(&(conn, end)).copied())
    }

    pub(super) fn route_of(&self, socket: SocketId) -> Route {
        self.by_socket.get(&socket).map(|connection| (connection.conn, connection.end))
    }

    // ---- input ------------------------------------------------------------------------------------------------

    /// Converts a delivery to input for the server's kernel; `None` if it concerns a socket that the server has closed,
    /// or if it needs no further input.
    pub(super) fn take_delivery(
        &mut self,
        Delivery { conn, end, what, .. }: Delivery<Payload>,
        server: &mut InspectedServer,
        quirks: &mut Quirks,
        cx: &mut HostContext<'_>,
    ) -> Result<Option<Input>, BinaryError> {
        if let What::Accepted { port, from } = what {
            return self.accept(conn, port, from, server, quirks, cx).map(|()| None);
        }
        let Some(&socket) = self.sockets.get(&(conn, end)) else { return Ok(None) };
        let connection = self.by_socket.get_mut(&socket).expect("both tables have each connection");
        Ok(Some(match what {
            What::Accepted { .. } | What::Connected => {
                connection.translator = Some(Translator::for_connection(conn, end, cx)?);
                Input::Connected { socket, local: SocketAddr::new(cx.own_ip(), ephemeral_port(conn)) }
            }
            What::Message(Payload::EndOfInput) => Input::EndOfStream(socket),
            What::Message(Payload::Bytes(bytes, _)) if bytes.is_empty() => {
                connection.peer = Peer::Resets;
                return Ok(None);
            }
            What::Message(payload) => {
                if connection.peer == Peer::MayLag {
                    connection.peer = Peer::HasAnswered;
                }
                Input::Data(socket, self.bytes_of_message(socket, conn, end, payload, cx))
            }
            What::Closed(why) | What::ConnectFailed(why) => match why {
                Ended::Finished => connection.finish(socket, quirks, cx),
                Ended::Reset => Input::Failed(socket, SocketError::Reset),
                Ended::Refused => Input::Failed(socket, SocketError::Refused),
                Ended::TimedOut => Input::Failed(socket, SocketError::TimedOut),
            },
        }))
    }

    fn accept(
        &mut self,
        conn: ConnId,
        port: u16,
        from: HostIx,
        server: &mut InspectedServer,
        quirks: &mut Quirks,
        cx: &mut HostContext<'_>,
    ) -> Result<(), BinaryError> {
        let socket = self.next_accepted_socket();
        let end = End::Acceptor;
        let translator = Some(Translator::for_connection(conn, end, cx)?);
        let peer =
            if cx.io.node_at_end(conn, End::Opener).is_some() { Peer::HasAnswered } else { Peer::Client };
        self.add(socket, Connection { conn, end, translator, peer });
        // As with `tcp_abort_on_overflow`.
        if quirks.has(Quirk::ShortBacklog) && server.process().backlog_room(port) == Some(0) {
            quirks.note(Quirk::ShortBacklog, cx);
            self.announce_reset(socket, cx);
            self.close(socket, cx);
            return Ok(());
        }
        let remote = SocketAddr::new(cx.io.addresses.ip(from), ephemeral_port(conn));
        server.push(Input::Accepted { socket, local: SocketAddr::new(cx.own_ip(), port), remote });
        if cx.io.directory.role(from).has_no_client_history() {
            server.record_writes_of(socket);
        }
        Ok(())
    }

    /// Tells the network how many more connections each port can queue. It ignores further requests, as Linux does.
    pub(super) fn publish_backlog_room(&self, server: &InspectedServer, cx: &mut HostContext<'_>) {
        for &port in &self.listening_ports {
            if let Some(room) = server.process().backlog_room(port) {
                cx.io.network.set_backlog_room(host_of(cx.place()), port, room);
            }
        }
    }

    fn bytes_of_message(
        &mut self,
        socket: SocketId,
        conn: ConnId,
        end: End,
        payload: Payload,
        cx: &mut HostContext<'_>,
    ) -> Vec<u8> {
        let translator = self.by_socket.get_mut(&socket).and_then(|it| it.translator.as_mut());
        let Payload::Bytes(bytes, _) = payload else {
            if let Some(translator) = translator {
                translator.note_received_message(&payload);
            }
            let sender = || cx.other_host(cx.io.node_at_end(conn, end.other())?);
            let compresses =
                matches!(payload, Payload::Feed(_)) && sender().is_none_or(|it| it.compresses_snapshots());
            return self.encoder.encode(conn, &payload, compresses, &cx.io.registry);
        };
        cx.schedule.fingerprint().mix_bytes(&bytes);
        if let Some(translator) = translator {
            translator.note_received_bytes(&bytes);
        }
        bytes.into_vec()
    }

    // ---- output -----------------------------------------------------------------------------------------------

    pub(super) fn set_listening(&mut self, port: u16, is_open: bool, cx: &mut HostContext<'_>) {
        cx.set_listening(port, is_open);
        self.listening_ports.retain(|known| *known != port);
        self.listening_ports.extend(is_open.then_some(port));
        if !is_open {
            self.client_port.take_if(|client_port| *client_port == port);
        } else if port != cx.io.addresses.ports(cx.place()).bus {
            self.client_port = Some(port);
            if let Ok(seconds @ 1..) = u64::try_from(cx.machine.settings.tcp_keepalive) {
                cx.io.network.set_keepalive(port, Span::from_secs(seconds));
            }
        }
    }

    /// Opens a connection. If no host has the address, nothing answers, and the server runs into its own timeout.
    pub(super) fn connect(&mut self, socket: SocketId, to: SocketAddr, cx: &mut HostContext<'_>) {
        if let Some(conn) = cx.connect(to, SocketUse::ClientSide(0)) {
            self.add(
                socket,
                Connection { conn, end: End::Opener, translator: None, peer: Peer::HasAnswered },
            );
        }
    }

    /// Sends bytes that the server has written. Returns the end of the stream if the client closes the connection: the
    /// console after its reply, and any client after invalid RESP. Returns a reset if the other end is closed already.
    pub(super) fn send(
        &mut self,
        socket: SocketId,
        bytes: Vec<u8>,
        server: &InspectedServer,
        cx: &mut HostContext<'_>,
    ) -> Result<Option<Input>, BinaryError> {
        let Some(Connection { conn, end, translator: Some(translator), peer }) =
            self.by_socket.get_mut(&socket)
        else {
            return self.answer_console(socket, &bytes, server, cx);
        };
        match peer {
            Peer::HasClosed => return Ok(Some(Input::Failed(socket, SocketError::Reset))),
            Peer::HasAnswered => *peer = Peer::MayLag,
            Peer::MayLag | Peer::Client | Peer::Resets => {}
        }
        let Some(invalid_reply) = translator.send(bytes, *conn, *end, cx)? else { return Ok(None) };
        cx.record(server.node_view(), invalid_reply);
        // Clients never get raw bytes, so the end of the connection arrives in place of the invalid ones.
        self.close(socket, cx);
        Ok(Some(Input::EndOfStream(socket)))
    }

    pub(super) fn announce_reset(&self, socket: SocketId, cx: &mut HostContext<'_>) {
        if let Some(Connection { conn, end, translator: Some(translator), .. }) = self.by_socket.get(&socket)
        {
            translator.announce_reset(*conn, *end, cx);
        }
    }

    pub(super) fn close(&mut self, socket: SocketId, cx: &mut HostContext<'_>) {
        self.consoles.remove(&socket);
        self.sessions.forget(socket);
        if let Some(Connection { conn, end, .. }) = self.by_socket.remove(&socket) {
            self.sockets.remove(&(conn, end));
            self.encoder.forget_connection(conn);
            cx.close(conn, end);
        }
    }

    // ---- the console ------------------------------------------------------------------------------------------

    pub(super) fn queue_console_commands(&mut self, connection: ConnectionId, commands: Vec<Command>) {
        self.queued_console_commands.push((connection, commands));
    }

    /// Passes each queued console command on a new local connection, if the server listens. Returns whether it did so.
    pub(super) fn pass_console_commands(
        &mut self,
        server: &mut InspectedServer,
        cx: &mut HostContext<'_>,
    ) -> bool {
        let Some(port) = self.client_port else {
            return false;
        };
        if self.queued_console_commands.is_empty() {
            return false;
        }
        let [local, remote] = [port, CONSOLE_PORT].map(|port| (Ipv4Addr::LOCALHOST, port).into());
        for (connection, commands) in std::mem::take(&mut self.queued_console_commands) {
            let socket = self.next_accepted_socket();
            let mut bytes = Vec::new();
            let mut replies = Replies::default();
            for command in &commands {
                command.write_resp(&mut bytes);
                replies.note_command(command);
            }
            self.exchanges.note_commands(socket, &commands, cx);
            self.consoles.insert(socket, (connection, replies));
            server.push(Input::Accepted { socket, local, remote });
            server.record_writes_of(socket);
            server.push(Input::Data(socket, bytes));
        }
        true
    }

    /// Passes the queued commands of sessions, if the server listens. Returns whether it did so.
    pub(super) fn pass_session_commands(
        &mut self,
        server: &mut InspectedServer,
        cx: &mut HostContext<'_>,
    ) -> bool {
        let Some(port) = self.client_port else { return false };
        if self.sessions.queued.is_empty() {
            return false;
        }
        let [local, remote] = [port, CONSOLE_PORT].map(|port| (Ipv4Addr::LOCALHOST, port).into());
        for (session, commands) in std::mem::take(&mut self.sessions.queued) {
            let socket = match self.sessions.socket_of(&session.name) {
                Some(socket) => socket,
                None if commands.is_empty() => continue,
                None => {
                    let socket = self.next_accepted_socket();
                    server.push(Input::Accepted { socket, local, remote });
                    if session.is_tracked {
                        server.record_writes_of(socket);
                    }
                    socket
                }
            };
            self.exchanges.note_commands(socket, &commands, cx);
            server.push(self.sessions.write(socket, session.name, &commands));
        }
        true
    }

    fn answer_console(
        &mut self,
        socket: SocketId,
        bytes: &[u8],
        server: &InspectedServer,
        cx: &mut HostContext<'_>,
    ) -> Result<Option<Input>, BinaryError> {
        let note_reply = &mut |reply: &Reply| self.exchanges.note_reply(socket, reply, cx);
        if let Err(invalid_reply) = self.sessions.check_replies(socket, bytes, note_reply) {
            invalid_reply.into_iter().for_each(|event| cx.record(server.node_view(), event));
            return Ok(Some(Input::EndOfStream(socket)));
        }
        let Some((connection, replies)) = self.consoles.get_mut(&socket) else { return Ok(None) };
        replies.feed(bytes);
        let mut decoded = replies.decode();
        if let Ok(Some(login_reply)) = &decoded
            && cx.skip_login_reply(*connection)
        {
            self.exchanges.note_reply(socket, login_reply, cx);
            decoded = replies.decode();
        }
        match decoded {
            Ok(None) => return Ok(None),
            Ok(Some(reply)) => {
                self.exchanges.note_reply(socket, &reply, cx);
                cx.answer_console(*connection, reply);
            }
            Err(Unreadable::Invalid) => {
                cx.record(server.node_view(), replies.invalid_reply_event("the console"));
                cx.abandon_console_command(*connection);
            }
            Err(Unreadable::Unsupported(why)) => {
                return Err(BinaryError::Unsupported(format!(
                    "rcsim cannot read the reply to a `command` entry ({why}); use another command"
                )));
            }
        }
        self.consoles.remove(&socket);
        Ok(Some(Input::EndOfStream(socket)))
    }

    fn add(&mut self, socket: SocketId, connection: Connection) {
        self.sockets.insert((connection.conn, connection.end), socket);
        self.by_socket.insert(socket, connection);
    }

    fn next_accepted_socket(&mut self) -> SocketId {
        self.accepted_count += 1;
        SocketId::Accepted(self.accepted_count)
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self) -> usize {
        assert_eq!(self.sockets.len(), self.by_socket.len(), "the number of sockets");
        for (route, socket) in self.sockets.iter() {
            assert_eq!(self.route_of(*socket), Some(*route), "the connection of {socket:?}");
        }
        self.sockets.len()
    }
}
