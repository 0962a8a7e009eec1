//! Decodes the bytes that a real server or a binary sends on one connection into messages of the simulated network.

use std::sync::Arc;

use rcsim_node::replication::newline;
use rcsim_protocol::Registry;
use rcsim_protocol::bus::codec::{self, FrameError};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};

use super::SocketUse;
use super::master_stream::MasterStream;
use crate::payload::Payload;

/// The decoder for a real server's bytes; the variant depends on the connection's purpose.
#[derive(Clone, Debug)]
pub(crate) enum Decoder {
    /// The server sends cluster bus packets; these are the bytes not decoded yet.
    Bus(Vec<u8>),
    /// The server is a client of the node, or its replica.
    Commands(CommandDecoder),
    /// The server answers commands of the node.
    Replies(ReplyDecoder),
    /// The server is the master of the node.
    Master(MasterStream),
}

/// A complete message or snapshot from a real server.
#[derive(Clone, Debug)]
pub(crate) enum Decoded {
    /// A message that can be forwarded to the node as it is.
    Message(Payload),
    /// A real master's snapshot, which the simulated replica still has to parse.
    Snapshot {
        /// The bytes of the RDB file.
        file: Vec<u8>,
        /// Whether the file came from a diskless sync, delimited by EOF marks instead of prefixed by its length.
        streamed: bool,
    },
}

impl Decoder {
    /// The decoder for the bytes of a server that has accepted a connection, by the purpose that a model opened it for.
    pub(crate) fn for_connection_opened_as(purpose: Option<SocketUse>) -> Decoder {
        match purpose {
            Some(SocketUse::Link(_)) => Decoder::Bus(Vec::new()),
            Some(SocketUse::Master) => Decoder::Master(MasterStream::default()),
            _ => Decoder::Replies(ReplyDecoder::default()),
        }
    }

    pub(crate) fn append_bytes(&mut self, bytes: &[u8]) {
        match self {
            Decoder::Bus(unread) => unread.extend_from_slice(bytes),
            Decoder::Commands(decoder) => decoder.feed(bytes),
            Decoder::Replies(decoder) => decoder.feed(bytes),
            Decoder::Master(stream) => stream.append_bytes(bytes),
        }
    }

    /// Decodes the next message; `None` if it is incomplete. After an error the connection has to be closed.
    pub(crate) fn decode_next(&mut self, registry: &mut Registry) -> Result<Option<Decoded>, String> {
        let payload = match self {
            Decoder::Bus(unread) => decode_next_packet(unread, registry)?,
            Decoder::Commands(decoder) => {
                if decoder.take_newline() {
                    return Ok(Some(Decoded::Message(Payload::Command(newline()))));
                }
                let command = decoder.decode(&CommandLimits::default()).map_err(|error| error.to_string())?;
                command.map(Payload::Command)
            }
            Decoder::Replies(decoder) => {
                let reply = decoder.decode().map_err(|error| error.to_string())?;
                reply.map(Payload::Reply)
            }
            Decoder::Master(stream) => return stream.decode_next(),
        };
        Ok(payload.map(Decoded::Message))
    }
}

/// Decodes the next cluster bus packet. Invalid packets are skipped, as Redis does (PK-3 … PK-6).
fn decode_next_packet(unread: &mut Vec<u8>, registry: &mut Registry) -> Result<Option<Payload>, String> {
    while let Some(packet) = take_packet(unread).map_err(|error| error.to_string())? {
        if let Ok(message) = codec::decode(&packet, registry) {
            return Ok(Some(Payload::Bus(Arc::new(message))));
        }
    }
    Ok(None)
}

/// Removes the first cluster bus packet from the bytes of a link; `None` if the packet is incomplete.
pub(crate) fn take_packet(bytes: &mut Vec<u8>) -> Result<Option<Vec<u8>>, FrameError> {
    Ok(match codec::frame_len(bytes)?.map(|length| length as usize) {
        Some(length) if length == bytes.len() => Some(std::mem::take(bytes)),
        Some(length) if length < bytes.len() => Some(bytes.drain(..length).collect()),
        _ => None,
    })
}
