//! A node's inputs, delivered one at a time in the order in which a real server process would see them.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_protocol::bus::Message;
use rcsim_protocol::{Command, Reply};

use crate::cluster::link::LinkId;
use crate::data::bulk::BulkWrites;
use crate::data::disk::DiskAnswer;
use crate::data::migration::exchange::Exchanged;
use crate::data::replication::{Feed, StreamChunk};
use crate::data::slot_channel::SlotConnectionId;
use crate::effect::Work;

/// The id of a client connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u32);

/// An event that a node must handle.
#[derive(Clone, Debug)]
pub enum Input {
    /// A tick of the server cron, every 100 ms by default (LP-7).
    Cron,
    /// An event on a cluster bus link.
    Bus(LinkId, BusInput),
    /// An event on a client connection.
    Client(ConnectionId, ClientInput),
    /// An event on this replica's replication link to its master.
    Master(MasterInput),
    /// An event on a connection that this node has opened for an atomic slot migration.
    SlotConnection(SlotConnectionId, SlotConnectionInput),
    /// The result of MIGRATE's [exchange](crate::Effect::Exchange) with another node: its replies, or a failure.
    Exchanged(Exchanged),
    /// The answer to a [disk request](crate::Effect::Disk). An answer for a thread or a child has no effects, so it may
    /// be delivered even while the process is blocked.
    Disk(DiskAnswer),
    /// The child of a diskless sync was killed from outside.
    StreamingChildKilled,
    /// The forked child has finished its current part of the snapshot.
    Child {
        /// The number of the forked child.
        child: u32,
        /// The size of the finished snapshot part.
        work: Work,
    },
    /// Background writes have arrived. A master takes those of its slots, unless it would refuse a SET.
    BulkWrites(BulkWrites),
    /// A waiting script may continue.
    Script,
    /// Loading a data set has finished.
    Loaded {
        /// The number from the matching `Effect::Load`.
        load: u32,
    },
}

/// An event on a cluster bus link. Inbound links are first registered with
/// [`Node::accept_link`](crate::Node::accept_link).
#[derive(Clone, Debug)]
pub enum BusInput {
    /// The link that this node opened is up.
    Connected {
        /// The local IP of the socket.
        local: IpAddr,
    },
    /// The link is gone: refused, reset, closed by the peer, or an I/O error (rule LK-7).
    Closed,
    /// A message came in.
    Received(Arc<Message>),
}

/// An event on a client connection.
#[derive(Clone, Debug)]
pub enum ClientInput {
    /// A client connected.
    Opened {
        /// The client's IP and port.
        remote: SocketAddr,
    },
    /// A command came in.
    Command(Command),
    /// Keys and control commands of an atomic slot migration from another master; they get no reply.
    Stream(Arc<StreamChunk>),
    /// The socket can take more data.
    Writable {
        /// The free space in the socket's buffer, in bytes.
        room: u64,
    },
    /// The client has closed its sending side. It gets the replies that are ready, and is then disconnected.
    EndOfInput,
    /// The connection is gone.
    Closed,
}

/// An event on a replica's replication link to its master.
#[derive(Clone, Debug)]
pub enum MasterInput {
    /// The connection to the master is established.
    Connected,
    /// The connection was lost or could not be opened.
    Closed,
    /// The master answered a command.
    Reply(Reply),
    /// A piece of the snapshot or of the replication stream has arrived.
    Feed(Feed),
}

/// An event on a connection that this node has opened for an atomic slot migration.
#[derive(Clone, Debug)]
pub enum SlotConnectionInput {
    /// The connection to the other master is established.
    Connected,
    /// The connection was lost or could not be opened.
    Closed,
    /// The other master answered a command.
    Reply(Reply),
    /// Keys or control commands from the other master, which need no reply.
    Stream(Arc<StreamChunk>),
}
