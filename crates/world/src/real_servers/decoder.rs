//! The bytes that a real server sends on one connection, as messages of the simulated network.

use std::sync::Arc;

use rcsim_protocol::Registry;
use rcsim_protocol::bus::codec;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};

use super::master_stream::MasterStream;
use crate::payload::Payload;

/// The received bytes, by what the connection is used for.
#[derive(Clone, Debug)]
pub(super) enum Decoder {
    /// Packets of the cluster bus.
    Bus(Vec<u8>),
    /// The server is a client of the node, or its replica.
    Commands(CommandDecoder),
    /// The server answers commands of the node.
    Replies(ReplyDecoder),
    /// The server is the master of the node.
    Master(MasterStream),
}

/// Something that is complete.
#[derive(Clone, Debug)]
pub(super) enum Decoded {
    /// A message.
    Message(Payload),
    /// The data set of a master, which its replica has to read.
    Snapshot {
        /// The file.
        file: Vec<u8>,
        /// Whether it came between two marks instead of behind its length.
        streamed: bool,
    },
}

impl Decoder {
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        match self {
            Decoder::Bus(unread) => unread.extend_from_slice(bytes),
            Decoder::Commands(decoder) => decoder.feed(bytes),
            Decoder::Replies(decoder) => decoder.feed(bytes),
            Decoder::Master(stream) => stream.feed(bytes),
        }
    }

    /// The next message, if all of it is there. After an error the connection is of no use.
    pub(super) fn next(&mut self, registry: &mut Registry) -> Result<Option<Decoded>, String> {
        let payload = match self {
            Decoder::Bus(unread) => next_packet(unread, registry)?,
            Decoder::Commands(decoder) => {
                let command = decoder.decode(&CommandLimits::default()).map_err(|error| error.to_string())?;
                command.map(Payload::Command)
            }
            Decoder::Replies(decoder) => {
                let reply = decoder.decode().map_err(|error| error.to_string())?;
                reply.map(Payload::Reply)
            }
            Decoder::Master(stream) => return stream.next(),
        };
        Ok(payload.map(Decoded::Message))
    }
}

/// The next packet that a node reads. Redis passes over those that it cannot read (PK-3 … PK-6).
fn next_packet(unread: &mut Vec<u8>, registry: &mut Registry) -> Result<Option<Payload>, String> {
    while let Some(length) = codec::frame_len(unread).map_err(|error| error.to_string())? {
        let length = length as usize;
        if unread.len() < length {
            break;
        }
        let message = codec::decode(&unread[..length], registry);
        unread.drain(..length);
        if let Ok(message) = message {
            return Ok(Some(Payload::Bus(Arc::new(message))));
        }
    }
    Ok(None)
}
