//! The messages on the simulated network.

use std::sync::Arc;

use rcsim_devices::MessageClass;
use rcsim_node::replication::Feed;
use rcsim_protocol::bus::Message;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::Traffic;

/// The size assumed for a reply. Only those to applications travel with their true size.
const REPLY_BYTES: u64 = 32;

/// A message on the simulated network.
#[derive(Clone, Debug)]
pub enum Payload {
    /// A cluster bus message.
    Bus(Arc<Message>),
    /// A command from a client or a replica.
    Command(Command),
    /// The reply to a command.
    Reply(Reply),
    /// Several commands that a client outside the simulation sent in one write.
    Pipeline(Box<[Command]>),
    /// Several replies that a node sent in one write to a client outside the simulation.
    Replies(Box<[Reply]>),
    /// This many further bytes of a long reply to an application. The reply itself follows with its last bytes.
    ReplyPart(Arc<Reply>, u32),
    /// From a master to its replica: part of a snapshot or of the replication stream.
    Feed(Feed),
    /// A real client has closed its side of the connection, and may still read.
    EndOfInput,
    /// The original bytes between two server binaries or two programs: one cluster bus packet, or part of a stream.
    /// No bytes mean that the end of the stream, which follows, is a reset.
    Bytes(Box<[u8]>, MessageClass),
}

impl Payload {
    /// The size of the message in bytes, for bandwidth and buffer limits.
    #[inline(always)]
    pub(crate) fn len(&self) -> u32 {
        let length = match self {
            Payload::Bus(message) => u64::from(message.wire_len()),
            Payload::Command(command) => command.resp_len(),
            Payload::Reply(_) => REPLY_BYTES,
            Payload::Pipeline(commands) => commands.iter().map(Command::resp_len).sum(),
            Payload::Replies(replies) => REPLY_BYTES * replies.len() as u64,
            Payload::Feed(feed) => feed.wire_len(),
            Payload::ReplyPart(_, bytes) => u64::from(*bytes),
            Payload::EndOfInput => 1,
            Payload::Bytes(bytes, _) => bytes.len() as u64,
        };
        u32::try_from(length).unwrap_or(u32::MAX)
    }

    /// The class of the message; network faults can be limited to certain classes.
    #[inline(always)]
    pub(crate) fn class(&self) -> MessageClass {
        message_class(match self {
            Payload::Bus(message) => Traffic::Bus(message.kind()),
            Payload::Command(_) | Payload::Pipeline(_) | Payload::EndOfInput => Traffic::Command,
            Payload::Reply(_) | Payload::Replies(_) | Payload::ReplyPart(..) => Traffic::Reply,
            Payload::Feed(_) => Traffic::Replication,
            Payload::Bytes(_, class) => return *class,
        })
    }

    /// A summary of the message in three numbers, which are added to the run's fingerprint when the message arrives.
    #[inline(always)]
    pub(crate) fn values_for_fingerprint(&self) -> [u64; 3] {
        match self {
            Payload::Bus(message) => bus_values_for_fingerprint(message),
            Payload::Command(command) => [1 << 40, command.resp_len(), command.len() as u64],
            Payload::Reply(reply) => [2 << 40, u64::from(reply.is_error()), 0],
            Payload::Feed(Feed::Bulk(piece)) => {
                [3 << 40, piece.snapshot.offset.0 as u64, piece.received << 1 | u64::from(piece.is_last())]
            }
            Payload::Feed(Feed::Stream(chunk)) => [4 << 40, chunk.bytes, chunk.commands.len() as u64],
            Payload::Feed(Feed::KeepAlive) => [5 << 40, 0, 0],
            Payload::Pipeline(commands) => [6 << 40, self.len().into(), commands.len() as u64],
            Payload::Replies(replies) => [7 << 40, replies.len() as u64, 0],
            Payload::EndOfInput => [8 << 40, 0, 0],
            Payload::ReplyPart(_, bytes) => [10 << 40, u64::from(*bytes), 0],
            // The receiving binary adds the bytes themselves.
            Payload::Bytes(_, class) => [9 << 40, class.0.into(), 0],
        }
    }
}

#[inline(always)]
fn bus_values_for_fingerprint(message: &Message) -> [u64; 3] {
    let header = &message.header;
    let epochs = header.current_epoch.0 << 32 ^ header.config_epoch.0;
    let gossip = message.heartbeat().map_or(0, |heartbeat| heartbeat.gossip.len() as u64);
    let shape = gossip << 32 | u64::from(header.slots.len()) << 16 | u64::from(header.flags.0);
    [u64::from(header.sender.0) << 8 | message.kind() as u64, epochs, shape]
}

/// The message class for a kind of traffic. Cluster bus messages use the type numbers of their wire format.
pub(crate) const fn message_class(traffic: Traffic) -> MessageClass {
    MessageClass(match traffic {
        Traffic::Bus(kind) => kind as u8,
        Traffic::Command => 100,
        Traffic::Reply => 101,
        Traffic::Replication => 102,
    })
}
