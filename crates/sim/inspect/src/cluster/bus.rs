//! Splits the bytes of a server's bus connections into packets.

use std::collections::VecDeque;
use std::net::SocketAddr;

use litemap::LiteMap;
use rcsim_process_api::{Input, Output, SocketId};
use rcsim_protocol::Registry;
use rcsim_protocol::bus::Message;
use rcsim_protocol::bus::codec::{DecodeError, decode, frame_len};

use super::evidence::{Ending, Observation, Packet};

/// One direction of a connection.
#[derive(Clone, Debug, Default)]
struct Stream {
    /// The bytes after the last whole packet.
    rest: Vec<u8>,
    /// The total length of the whole packets so far.
    position: u64,
    /// Whether the bytes at `position` are no packet. All further bytes are ignored.
    is_garbled: bool,
}

impl Stream {
    fn append(&mut self, bytes: &[u8]) {
        if !self.is_garbled {
            self.rest.extend_from_slice(bytes);
        }
    }

    /// Removes the whole packets, and calls `on_packet` with each of them and the position of its end.
    fn split(&mut self, mut on_packet: impl FnMut(&[u8], u64)) {
        let mut rest = self.rest.as_slice();
        while !self.is_garbled {
            match frame_len(rest).map(|length| rest.split_at_checked(length? as usize)) {
                Ok(Some((packet, after))) => {
                    self.position += packet.len() as u64;
                    on_packet(packet, self.position);
                    rest = after;
                }
                Ok(None) => break,
                Err(_) => self.is_garbled = true,
            }
        }
        self.rest.drain(..self.rest.len() - rest.len());
    }
}

#[derive(Clone, Debug, Default)]
struct Connection {
    inbound: Stream,
    /// The packets that have arrived and that the server has not read, each with the position of its end. `None` is one
    /// that rcsim cannot decode, and that the server may still understand.
    unread: VecDeque<(Option<Message>, u64)>,
    /// The number of bytes that the server has read.
    read: u64,
    outbound: Stream,
    is_established: bool,
    has_failed: bool,
}

/// The bus connections of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Bus {
    connections: LiteMap<SocketId, Connection>,
    /// The connections that have undecoded bytes or unread packets.
    readable: Vec<SocketId>,
    /// The other connections that the server has opened and not yet written to; the first bytes may still be a packet.
    unused: LiteMap<SocketId, SocketAddr>,
    /// The argument of DEBUG DROP-CLUSTER-PACKET-FILTER.
    packet_filter: Option<i32>,
    has_unreadable_packet: bool,
    has_been_used: bool,
}

impl Bus {
    /// Takes note of an input, and returns whether it belongs to the bus.
    pub(super) fn on_input(&mut self, input: &Input, bus_port: u16) -> bool {
        let socket = match input {
            Input::Accepted { socket, local, .. } if local.port() == bus_port => {
                self.connections
                    .insert(*socket, Connection { is_established: true, ..Connection::default() });
                return true;
            }
            Input::Connected { socket, .. }
            | Input::Data(socket, _)
            | Input::EndOfStream(socket)
            | Input::Failed(socket, _)
            | Input::SendBufferRoom(socket, _) => socket,
            _ => return false,
        };
        let Some(connection) = self.connections.get_mut(socket) else { return false };
        match input {
            Input::Connected { .. } => connection.is_established = true,
            Input::Data(_, bytes) => {
                connection.inbound.append(bytes);
                if !self.readable.contains(socket) {
                    self.readable.push(*socket);
                }
            }
            Input::EndOfStream(_) | Input::Failed(..) => connection.has_failed = true,
            _ => (),
        }
        true
    }

    /// Decodes the packets that have arrived. This must precede each run of the process.
    pub(super) fn decode_arrivals(&mut self, registry: &mut Registry) {
        self.readable.retain(|socket| {
            let Some(Connection { inbound, unread, .. }) = self.connections.get_mut(socket) else {
                return false;
            };
            inbound.split(|bytes, end| match decode(bytes, registry) {
                Err(DecodeError::UnknownType(_)) => (),
                decoded => unread.push_back((decoded.ok(), end)),
            });
            !unread.is_empty()
        });
    }

    /// The decoded packets that the server has not read.
    pub(super) fn unread_packets(&self) -> impl Iterator<Item = &Message> {
        let connections = self.readable.iter().filter_map(|socket| self.connections.get(socket));
        connections
            .flat_map(|connection| connection.unread.iter().filter_map(|(message, _)| message.as_ref()))
    }

    /// Takes note of a new outbound connection, and returns `is_to_bus_port`.
    pub(super) fn on_connect(
        &mut self,
        socket: SocketId,
        remote: SocketAddr,
        is_to_bus_port: bool,
        observations: &mut Vec<Observation>,
    ) -> bool {
        if is_to_bus_port {
            self.connections.insert(socket, Connection::default());
            observations.push(Observation::Connecting(socket, remote));
        } else {
            self.unused.insert(socket, remote);
        }
        is_to_bus_port
    }

    /// Takes note of any other output, and returns whether it belongs to the bus.
    pub(super) fn on_output(
        &mut self,
        output: &Output,
        registry: &mut Registry,
        observations: &mut Vec<Observation>,
    ) -> bool {
        match output {
            Output::Read(socket, count) => self.on_read(*socket, *count, observations),
            Output::Send(socket, bytes) => self.on_send(*socket, bytes, registry, observations),
            Output::SendBufferFull(socket) => {
                let is_of_bus = self.connections.contains_key(socket);
                observations.extend(is_of_bus.then_some(Observation::Filled(*socket)));
                is_of_bus
            }
            Output::Close(socket) => {
                self.unused.remove(socket);
                let Some(connection) = self.connections.remove(socket) else { return false };
                observations.push(Observation::Closed(*socket, connection.ending()));
                true
            }
            _ => false,
        }
    }

    pub(super) fn set_packet_filter(&mut self, filter: i32) {
        self.packet_filter = Some(filter);
    }

    /// Whether the server has read from the bus, which it does not do before it has loaded its data (BT-3).
    pub(super) fn has_been_used(&self) -> bool {
        self.has_been_used
    }

    /// Whether the server has sent bytes, or read a whole packet, that the codec cannot read. Packets of an unknown type
    /// do not count.
    pub(super) fn has_unreadable_packet(&self) -> bool {
        self.has_unreadable_packet
    }

    fn on_read(&mut self, socket: SocketId, count: u64, observations: &mut Vec<Observation>) -> bool {
        let Some(connection) = self.connections.get_mut(&socket) else { return false };
        connection.read += count;
        self.has_been_used = true;
        let complete = connection.unread.partition_point(|(_, end)| *end <= connection.read);
        for (message, _) in connection.unread.drain(..complete) {
            let Some(message) = message else {
                self.has_unreadable_packet = true;
                continue;
            };
            if !self.packet_filter.is_some_and(|filter| filter == -2 || filter == message.kind() as i32) {
                observations.push(Observation::Read(Packet { socket, peer: None, message }));
            }
        }
        true
    }

    fn on_send(
        &mut self,
        socket: SocketId,
        bytes: &[u8],
        registry: &mut Registry,
        observations: &mut Vec<Observation>,
    ) -> bool {
        if let Some(remote) = self.unused.remove(&socket)
            && matches!(frame_len(bytes), Ok(Some(_)))
        {
            self.connections.insert(socket, Connection { is_established: true, ..Connection::default() });
            observations.push(Observation::Connecting(socket, remote));
        }
        let Some(connection) = self.connections.get_mut(&socket) else { return false };
        connection.outbound.append(bytes);
        connection.outbound.split(|bytes, _| match decode(bytes, registry) {
            Ok(message) => observations.push(Observation::Sent(Packet { socket, peer: None, message })),
            Err(DecodeError::UnknownType(_)) => (),
            Err(_) => self.has_unreadable_packet = true,
        });
        self.has_unreadable_packet |= connection.outbound.is_garbled;
        true
    }
}

impl Connection {
    fn ending(&self) -> Ending {
        match (
            self.inbound.is_garbled && self.read > self.inbound.position,
            self.has_failed,
            self.is_established,
        ) {
            (true, ..) => Ending::Garbled,
            (_, true, true) => Ending::Broken,
            (_, true, false) => Ending::NeverConnected,
            (_, false, _) => Ending::Intact,
        }
    }
}
