//! Encodes simulated messages as the bytes that a real process would send, for packet captures and real sockets.
//!
//! Capturing never changes a run.

use std::net::SocketAddr;

use litemap::LiteMap;
use rcsim_devices::{ConnId, End, TcpAction, TcpEvent};
use rcsim_node::replication::{BulkPiece, Feed, is_newline};
use rcsim_observe::{Place, WireAction, WireConnection, WireEvent};
use rcsim_protocol::bus::codec;
use rcsim_protocol::{Registry, Reply, RespVersion};

use super::{Io, ephemeral_port};
use crate::payload::Payload;

/// Limits the memory that is reserved for a message before it is encoded: the length of a snapshot is only an estimate.
const MAX_RESERVED_BYTES: u32 = 16 * 1024;

/// Encodes messages as bytes, and keeps the per-connection state that the encoding depends on.
#[derive(Clone, Debug, Default)]
pub(crate) struct WireEncoder {
    /// The connections that HELLO has switched away from RESP2.
    versions: LiteMap<ConnId, RespVersion>,
    /// The encoded snapshots whose transfer is in progress.
    snapshots: LiteMap<ConnId, Vec<u8>>,
}

impl WireEncoder {
    /// Converts a TCP event of the simulated network to an event of a packet capture.
    pub(crate) fn encode_tcp_event(
        &mut self,
        event: TcpEvent<Payload>,
        io: &Io,
        compresses_snapshots: impl FnOnce(Option<Place>) -> bool,
    ) -> WireEvent {
        let TcpEvent { at, conn, hosts: [opener, acceptor], port, end, action } = event;
        let action = match action {
            TcpAction::Syn => WireAction::Syn,
            TcpAction::SynAck => WireAction::SynAck,
            TcpAction::Established => WireAction::Established,
            TcpAction::Retransmit { all } => WireAction::Retransmit { all },
            TcpAction::Receive => WireAction::Receive,
            TcpAction::Fin => WireAction::Fin,
            TcpAction::Reset => WireAction::Reset,
            TcpAction::Send(payload) => {
                let sender = if end == End::Opener { opener } else { acceptor };
                let compresses = compresses_snapshots(io.directory.place_of(sender));
                WireAction::Send(self.encode(conn, &payload, compresses, &io.registry))
            }
        };
        if action == WireAction::Reset || (action == WireAction::Fin && end == End::Acceptor) {
            self.forget_connection(conn);
        }
        let connection = WireConnection {
            slot: conn.place(),
            generation: conn.generation(),
            opener: SocketAddr::new(io.addresses.ip(opener), ephemeral_port(conn)),
            acceptor: SocketAddr::new(io.addresses.ip(acceptor), port),
        };
        WireEvent { at_ns: at.0, connection, by_opener: end == End::Opener, action }
    }

    /// Encodes a message as the bytes that a real process would write.
    pub(crate) fn encode(
        &mut self,
        conn: ConnId,
        payload: &Payload,
        compresses_snapshots: bool,
        registry: &Registry,
    ) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(payload.len().min(MAX_RESERVED_BYTES) as usize);
        match payload {
            Payload::Bus(message) => codec::encode_into(message, registry, &mut bytes),
            Payload::Command(command) if is_newline(command) => bytes.push(b'\n'),
            Payload::Command(command) => command.write_resp(&mut bytes),
            Payload::Reply(reply) => self.encode_reply(conn, reply, &mut bytes),
            Payload::Pipeline(commands) => commands.iter().for_each(|command| command.write_resp(&mut bytes)),
            Payload::Replies(replies) => {
                replies.iter().for_each(|reply| self.encode_reply(conn, reply, &mut bytes));
            }
            Payload::EndOfInput | Payload::ReplyPart(..) => {}
            Payload::Bytes(original, _) => bytes.extend_from_slice(original),
            Payload::Feed(Feed::KeepAlive) => bytes.push(b'\n'),
            Payload::Feed(Feed::Stream(chunk)) => {
                chunk.commands.iter().for_each(|command| command.write_resp(&mut bytes));
            }
            Payload::Feed(Feed::Bulk(piece)) => {
                return self.encode_snapshot_piece(conn, piece, compresses_snapshots);
            }
        }
        bytes
    }

    /// Frees the encoder state of a closed connection.
    pub(crate) fn forget_connection(&mut self, conn: ConnId) {
        self.versions.remove(&conn);
        self.snapshots.remove(&conn);
    }

    fn encode_reply(&mut self, conn: ConnId, reply: &Reply, bytes: &mut Vec<u8>) {
        // The reply to HELLO already uses the RESP version that HELLO selects.
        match reply.selected_version() {
            Some(RespVersion::Resp2) => _ = self.versions.remove(&conn),
            Some(version) => _ = self.versions.insert(conn, version),
            None => {}
        }
        reply.write_resp(self.versions.get(&conn).copied().unwrap_or_default(), bytes);
    }

    /// Encodes one piece of a snapshot transfer. Simulated pieces only have estimated lengths, so the real RDB bytes are
    /// split among the pieces in proportion.
    fn encode_snapshot_piece(&mut self, conn: ConnId, piece: &BulkPiece, compresses: bool) -> Vec<u8> {
        let snapshot = &piece.snapshot;
        if piece.received == piece.bytes {
            self.snapshots.insert(conn, snapshot.transfer(compresses));
        }
        let Some(whole) = self.snapshots.get(&conn) else { return Vec::new() };
        let position = |received: u64| {
            let share = u128::from(received) * whole.len() as u128 / u128::from(snapshot.length.max(1));
            usize::try_from(share).unwrap_or(usize::MAX).min(whole.len())
        };
        let bytes = whole[position(piece.received - piece.bytes)..position(piece.received)].to_vec();
        if piece.is_last() {
            self.snapshots.remove(&conn);
        }
        bytes
    }
}
