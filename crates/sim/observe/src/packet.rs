//! A message of the cluster bus on its way from one node to another.

use std::sync::Arc;

use rcsim_protocol::bus::{Message, MessageKind};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use crate::event::Event;
use crate::record::Place;

/// A message of the cluster bus, as the network took it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Packet {
    /// When it was sent, in virtual ns.
    pub sent_ns: u64,
    /// When it was to arrive, in virtual ns; `None` if the path was cut, or a fault dropped it.
    pub arrives_ns: Option<u64>,
    /// The sender.
    pub from: Place,
    /// The receiver.
    pub to: Place,
    /// The kind of the message.
    pub kind: MessageKind,
}

/// What a simulated node does with a bus message. Both steps of a message share one allocation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageStep {
    /// The sender writes it to its link.
    Sent {
        /// Its contents.
        message: Arc<Message>,
        /// Its gossip entries.
        gossip: Vec<(NodeIx, NodeFlags)>,
        /// Its way.
        packet: Packet,
    },
    /// The receiver handles it.
    Read(MessageReceipt),
}

/// What a bus message changed at its receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageReceipt {
    /// When it was read, in virtual ns.
    pub at_ns: u64,
    /// The receiver.
    pub place: Place,
    /// Its contents.
    pub message: Arc<Message>,
    /// The events that it caused. Their records come later if the node waits for its disk.
    pub events: Vec<Event>,
    /// The receiver's current epoch before and after it.
    pub epochs: [Epoch; 2],
}
