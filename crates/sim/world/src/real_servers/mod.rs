//! Real servers that are members of the simulated cluster.
//!
//! A real server is a process outside the simulation. It has a host in the simulated network, so latency, loss and
//! partitions affect all its traffic with the nodes, and faults refer to it by name. The simulation opens no sockets:
//! data for a real server comes out as a [`SocketTask`], and the caller passes in the bytes that the server sends. None
//! of this affects a run without real servers.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use litemap::LiteMap;
use rcsim_devices::{ConnId, Delivery, End, HostIx, Label, What};
use rcsim_node::replication::Feed;
use rcsim_observe::{EventKind, Place};
use rcsim_protocol::Command;
use rcsim_protocol::bus::{Header, codec};
use rcsim_protocol::resp::CommandDecoder;

use crate::host::Socket;
pub use crate::io::RealServer;
use crate::io::{Decoded, Decoder, Ports, SocketUse, WireEncoder, host_of};
use crate::payload::Payload;
use crate::timeline::{ClusterContext, TriggerEvent};

/// An operation that the caller has to perform on a socket to a real server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SocketTask {
    /// A node connects to a real server: open a socket to this address, and close the connection if that fails.
    Connect {
        /// The number of the new connection.
        connection: u32,
        /// The address of the real server.
        to: SocketAddr,
    },
    /// Write bytes to a socket.
    Send {
        /// The number of the connection.
        connection: u32,
        /// The bytes to write.
        bytes: Vec<u8>,
    },
    /// Close a socket after all its bytes have been written.
    Close {
        /// The number of the connection.
        connection: u32,
    },
}

/// The connections between real servers and simulated nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct RealServers {
    connections: LiteMap<u32, RealConnection>,
    last_connection: u32,
    socket_tasks: Vec<SocketTask>,
    encoder: WireEncoder,
    promotion_count: u64,
    /// The unknown commands in replication streams that have already caused a warning.
    reported_commands: BTreeSet<String>,
}

/// A connection between a real server and a simulated node.
#[derive(Clone, Debug)]
struct RealConnection {
    /// Index of the server in the list of real servers.
    server: usize,
    conn: ConnId,
    /// The real server's end of the simulated connection.
    end: End,
    /// Whether the simulated TCP handshake is complete. Until then the server's bytes wait in the decoder.
    is_established: bool,
    decoder: Decoder,
}

impl RealConnection {
    /// Whether this is a cluster bus link that the real server opened.
    fn is_outgoing_link(&self) -> bool {
        self.end == End::Opener && matches!(self.decoder, Decoder::Bus(_))
    }
}

impl RealServers {
    pub(crate) fn borrow_connections<'a>(&'a mut self, cx: ClusterContext<'a>) -> RealServersHandle<'a> {
        RealServersHandle { state: self, cx }
    }

    /// The number of times that a real replica has replaced its master.
    pub(crate) fn promotion_count(&self) -> u64 {
        self.promotion_count
    }
}

/// The borrowed connections to real servers, through which the owner of the sockets exchanges bytes with the nodes.
pub struct RealServersHandle<'a> {
    state: &'a mut RealServers,
    cx: ClusterContext<'a>,
}

impl RealServersHandle<'_> {
    /// From now on, an address at which no simulated node listens is taken to be a real server's.
    pub fn admit_real_servers(&mut self) {
        self.cx.io.real_hosts.admit_real_servers();
        if let Some(served) = self.cx.io.registry.served_mut() {
            served.has_bus = true;
        }
    }

    /// Takes the socket operations that have become due since the last call, in order.
    pub fn take_socket_tasks(&mut self) -> Vec<SocketTask> {
        std::mem::take(&mut self.state.socket_tasks)
    }

    /// Takes the warnings about real servers since the last call, one line each.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.cx.io.journal.real_server_warnings)
    }

    /// Accepts a connection that a real server at `from` has opened to a node's bus port. `first` are the bytes received
    /// so far. Returns the new connection's number, or `None` until they contain the first packet, which names the server.
    ///
    /// # Errors
    /// The bytes are not a cluster bus packet.
    pub fn accept_bus_connection(
        &mut self,
        node: Place,
        from: IpAddr,
        first: &[u8],
    ) -> Result<Option<u32>, String> {
        let io = &mut *self.cx.io;
        let length = codec::frame_len(first).map_err(|error| error.to_string())?;
        let Some(packet) = length.and_then(|length| first.get(..length as usize)) else { return Ok(None) };
        let message = codec::decode(packet, &mut io.registry).map_err(|error| error.to_string())?;
        let address = io.registry.address_of(message.header.address);
        let ports = Ports { client: address.port, bus: address.cport };
        let server = io.find_or_add_real_server(address.literal_ip().unwrap_or(from), ports);
        let source = io.real_hosts.servers()[server].host();
        let port = io.addresses.ports(node).bus;
        let conn = io.network.connect(source, host_of(node), port, self.cx.schedule);
        let end = End::Opener;
        let decoder = Decoder::Bus(first.to_vec());
        Ok(Some(self.add_connection(RealConnection { server, conn, end, is_established: false, decoder })))
    }

    /// Moves a client connection to the host of the real replica that listens at `address`. Returns the connection's
    /// new number.
    pub(crate) fn adopt_replica_connection(
        &mut self,
        conn: ConnId,
        address: SocketAddr,
        unread: CommandDecoder,
    ) -> u32 {
        let server = self.cx.io.find_or_add_real_server_at(address);
        let end = End::Opener;
        let host = self.server(server).host();
        let decoder = Decoder::Commands(unread);
        self.cx.io.network.move_end(conn, end, host);
        self.add_connection(RealConnection { server, conn, end, is_established: true, decoder })
    }

    /// Passes bytes that a real server has sent to the node at the other end of the connection.
    ///
    /// # Errors
    /// The bytes violate the connection's protocol. The connection is closed then.
    pub fn receive_bytes(&mut self, connection: u32, bytes: &[u8]) -> Result<(), String> {
        if let Some(it) = self.state.connections.get_mut(&connection) {
            it.decoder.append_bytes(bytes);
        }
        self.forward_messages_or_close(connection)
    }

    /// Records how many bytes wait for a real server because its socket is full. Nodes apply their buffer limits to this.
    pub fn set_unread_bytes(&mut self, connection: u32, bytes: u64) {
        if let Some(it) = self.state.connections.get(&connection) {
            self.cx.io.real_hosts.set_unread_bytes(it.conn, bytes);
        }
    }

    /// Closes a connection because the real server closed its socket or could not be reached.
    pub fn close_connection(&mut self, connection: u32) {
        if let Some(it) = self.remove_connection(connection) {
            self.cx.io.network.close(it.conn, it.end, self.cx.schedule);
        }
    }

    /// Moves the clocks of all nodes forward, to keep them in step with real servers when virtual time has fallen behind.
    pub fn advance_node_clocks(&mut self, by_ns: u64) {
        if by_ns == 0 {
            return;
        }
        for place in self.cx.io.directory.places() {
            self.cx.hosts[place].machine_mut().jump_clock(self.cx.schedule.now(), by_ns as i64);
        }
    }

    /// Converts network input at a real server's host to operations on the real socket.
    pub(crate) fn receive_from_node(&mut self, server: usize, delivery: Delivery<Payload>) {
        let Delivery { conn, end, label, what, .. } = delivery;
        if let What::Accepted { port, from } = what {
            let decoder = self.choose_decoder(conn, from);
            let connection =
                self.add_connection(RealConnection { server, conn, end, is_established: true, decoder });
            let to = SocketAddr::new(self.server(server).address.ip(), port);
            return self.state.socket_tasks.push(SocketTask::Connect { connection, to });
        }
        let Some(SocketUse::ClientSide(connection)) = SocketUse::from_label(label) else { return };
        let Some(it) = self.state.connections.get_mut(&connection) else { return };
        match what {
            What::Connected => {
                it.is_established = true;
                // On a protocol error the connection is closed, and there is no caller to report the error to.
                let _ = self.forward_messages_or_close(connection);
            }
            What::Message(payload) => {
                let compresses =
                    self.cx.hosts.compresses_snapshots(self.cx.io.node_at_end(conn, end.other()));
                let bytes = self.state.encoder.encode(conn, &payload, compresses, &self.cx.io.registry);
                self.state.socket_tasks.push(SocketTask::Send { connection, bytes });
            }
            What::Closed(_) | What::ConnectFailed(_) => {
                self.remove_connection(connection);
                self.state.socket_tasks.push(SocketTask::Close { connection });
            }
            What::Accepted { .. } => {}
        }
    }

    fn server(&self, index: usize) -> &RealServer {
        &self.cx.io.real_hosts.servers()[index]
    }

    /// Registers a connection and returns its number.
    fn add_connection(&mut self, connection: RealConnection) -> u32 {
        self.state.last_connection += 1;
        let number = self.state.last_connection;
        self.cx.io.network.set_label(
            connection.conn,
            connection.end,
            SocketUse::ClientSide(number).to_label(),
        );
        if connection.is_outgoing_link() {
            self.cx.io.real_hosts.count_opened_bus_link(connection.server);
        }
        self.state.connections.insert(number, connection);
        number
    }

    fn remove_connection(&mut self, number: u32) -> Option<RealConnection> {
        let connection = self.state.connections.remove(&number)?;
        self.state.encoder.forget_connection(connection.conn);
        self.cx.io.real_hosts.set_unread_bytes(connection.conn, 0);
        if connection.is_outgoing_link() {
            self.cx.io.real_hosts.count_closed_bus_link(connection.server);
        }
        Some(connection)
    }

    /// Chooses the decoder for a real server's bytes by the purpose for which a node opened the connection.
    fn choose_decoder(&self, conn: ConnId, opener: HostIx) -> Decoder {
        let process =
            self.cx.io.directory.place_of(opener).and_then(|place| self.cx.hosts[place].model_process());
        let socket = Socket { conn, end: End::Opener, label: Label::default() };
        Decoder::for_connection_opened_as(process.and_then(|it| it.socket_use(socket)))
    }

    /// Forwards a real server's complete messages to the node, and closes the connection on a protocol error.
    fn forward_messages_or_close(&mut self, connection: u32) -> Result<(), String> {
        let result = self.forward_complete_messages(connection);
        if result.is_err() {
            self.state.socket_tasks.push(SocketTask::Close { connection });
            self.close_connection(connection);
        }
        result
    }

    fn forward_complete_messages(&mut self, connection: u32) -> Result<(), String> {
        while let Some(it) = self.state.connections.get_mut(&connection)
            && it.is_established
            && let Some(decoded) = it.decoder.decode_next(&mut self.cx.io.registry)?
        {
            let conn = it.conn;
            let end = it.end;
            let server = it.server;
            let payload = match decoded {
                Decoded::Message(payload) => payload,
                Decoded::Snapshot { file, streamed } => {
                    self.parse_snapshot(server, self.cx.io.node_at_end(conn, end.other()), &file, streamed)?
                }
            };
            match &payload {
                Payload::Bus(message) => self.update_role_from_header(server, &message.header),
                Payload::Feed(Feed::Stream(chunk)) => self.warn_of_unknown_commands(server, &chunk.commands),
                _ => {}
            }
            self.cx.io.send(conn, end, payload, self.cx.schedule);
        }
        Ok(())
    }

    /// Parses the RDB file of a real master into a message for its simulated replica.
    fn parse_snapshot(
        &self,
        master: usize,
        replica: Option<Place>,
        file: &[u8],
        is_streamed: bool,
    ) -> Result<Payload, String> {
        let process =
            replica.and_then(|place| self.cx.hosts[place].model_process()).ok_or("the replica is gone")?;
        let piece = process.parse_snapshot(file, is_streamed).map_err(|error| {
            let master = &self.server(master).name;
            format!("a simulated replica cannot read the snapshot of {master}, and keeps trying: {error}")
        })?;
        Ok(Payload::Feed(Feed::Bulk(piece.into())))
    }

    /// Updates a real server's role. A promotion triggers the timeline entries that wait for one.
    fn update_role_from_header(&mut self, server: usize, header: &Header) {
        let old_master = self.server(server).announced_role().and_then(|role| role.master);
        if self.cx.io.real_hosts.update_role(server, header) {
            self.state.promotion_count += 1;
            let name = EventKind::Promoted.name();
            let host = Some(self.server(server).host());
            let event = TriggerEvent { name, host, about: old_master, reason: None };
            self.cx.triggers.count_event(
                event,
                self.cx.hosts.as_read_only_list(),
                self.cx.io,
                self.cx.schedule,
            );
        }
    }

    /// Warns once of each command in a real master's replication stream that simulated replicas skip.
    fn warn_of_unknown_commands(&mut self, server: usize, commands: &[Command]) {
        for command in commands.iter().filter(|command| !rcsim_node::is_known_in_stream(command)) {
            let name = command.name().to_ascii_uppercase().escape_ascii().to_string();
            if self.state.reported_commands.insert(name.clone()) {
                let master = &self.server(server).name;
                let warning = format!(
                    "{master} replicates {name}, which simulated nodes do not know: its simulated replicas skip \
                     this command, so their data differ from its own"
                );
                self.cx.io.journal.real_server_warnings.push(warning);
            }
        }
    }
}
