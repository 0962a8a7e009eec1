//! The purpose of a connection. The network stores it as a label, and returns the label with all input on the connection.

use std::num::NonZeroU32;

use rcsim_devices::Label;
use rcsim_node::exchange::TargetId;
use rcsim_node::{ConnectionId, LinkId, SlotConnectionId};

use super::StreamId;

/// The purpose for which a process uses its end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketUse {
    /// A link of the cluster bus.
    Link(LinkId),
    /// A connection that a client or a replica opened.
    Client(ConnectionId),
    /// The replica's connection to its master.
    Master,
    /// A connection to the target node of a MIGRATE command.
    Target(TargetId),
    /// A connection to the target master of an atomic slot migration.
    Slots(SlotConnectionId),
    /// The end that belongs to a client, a program or a real server, with that owner's number for the connection.
    ClientSide(u32),
    /// The end that belongs to an application.
    Application(StreamId),
}

/// The top four bits of a label hold the `SocketUse` variant.
const KIND_SHIFT: u32 = 60;
const LINK: u64 = 1;
const CLIENT: u64 = 2;
const MASTER: u64 = 3;
const CLIENT_SIDE: u64 = 4;
const TARGET: u64 = 5;
const SLOTS: u64 = 6;
const APPLICATION: u64 = 7;

impl SocketUse {
    pub(crate) fn to_label(self) -> Label {
        let (kind, rest) = match self {
            SocketUse::Link(link) => (LINK, u64::from(link.slot) << 32 | u64::from(link.generation.get())),
            SocketUse::Client(client) => (CLIENT, u64::from(client.0)),
            SocketUse::Master => (MASTER, 0),
            SocketUse::ClientSide(number) => (CLIENT_SIDE, u64::from(number)),
            SocketUse::Application(stream) => (APPLICATION, u64::from(stream.0)),
            SocketUse::Target(target) => (TARGET, u64::from(target.0)),
            SocketUse::Slots(connection) => (SLOTS, u64::from(connection.0)),
        };
        debug_assert!(rest >> KIND_SHIFT == 0, "{self:?} does not fit into a label");
        Label(kind << KIND_SHIFT | rest)
    }

    /// Decodes a label; `None` if the label was never set.
    pub(crate) fn from_label(label: Label) -> Option<SocketUse> {
        let kind = label.0 >> KIND_SHIFT;
        let number = label.0 as u32;
        match kind {
            LINK => {
                let slot = (label.0 >> 32) as u32 & ((1 << (KIND_SHIFT - 32)) - 1);
                Some(SocketUse::Link(LinkId { slot, generation: NonZeroU32::new(number)? }))
            }
            CLIENT => Some(SocketUse::Client(ConnectionId(number))),
            MASTER => Some(SocketUse::Master),
            CLIENT_SIDE => Some(SocketUse::ClientSide(number)),
            APPLICATION => Some(SocketUse::Application(StreamId(number))),
            TARGET => Some(SocketUse::Target(TargetId(number))),
            SLOTS => Some(SocketUse::Slots(SlotConnectionId(number))),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_decoded_to_the_same_use() {
        let link = LinkId { slot: 1_999, generation: NonZeroU32::MAX };
        for what in [
            SocketUse::Link(link),
            SocketUse::Client(ConnectionId(u32::MAX)),
            SocketUse::Master,
            SocketUse::Slots(SlotConnectionId(7)),
            SocketUse::ClientSide(0),
            SocketUse::Application(StreamId(u32::MAX)),
        ] {
            assert_eq!(SocketUse::from_label(what.to_label()), Some(what));
        }
        assert_eq!(SocketUse::from_label(Label::default()), None);
    }
}
