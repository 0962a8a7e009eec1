//! The connection between the source and the target of an atomic slot migration.
//!
//! The node that got the operator's command opens it: in Valkey the source (DV-58), in Redis the target (DV-60).

use std::sync::Arc;

use crate::context::Context;
use crate::data::replication::{Feed, StreamChunk};
use crate::effect::{ClientOutput, Effect, SlotConnectionOutput};
use crate::input::ConnectionId;

/// The ID of a connection that a node opened to another master for a slot migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SlotConnectionId(pub u32);

/// A slot migration's connection, as seen from one of its two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SlotChannel {
    /// This node opened the connection.
    Opened(SlotConnectionId),
    /// The peer opened the connection, and is a client of this node.
    Accepted(ConnectionId),
}

impl SlotChannel {
    /// Sends keys or SYNCSLOTS messages to the peer; they get no reply.
    pub(crate) fn send(self, chunk: Arc<StreamChunk>, cx: &mut Context<'_>) {
        cx.effects.post(match self {
            SlotChannel::Opened(id) => Effect::SlotConnection(id, SlotConnectionOutput::Stream(chunk)),
            SlotChannel::Accepted(client) => Effect::Client(client, ClientOutput::Feed(Feed::Stream(chunk))),
        });
    }
}
