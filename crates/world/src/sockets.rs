//! Maps network connections to the links, clients and masters of a process, and back.
//!
//! The use of a connection travels as its label and returns with everything that arrives on it. In the other
//! direction each process has a table. A connection that the process closed is no longer in the table, so input from
//! it that is still in the inbox is dropped.

use litemap::LiteMap;
use std::num::NonZeroU32;

use rcsim_devices::{ConnId, End, Label};
use rcsim_node::exchange::TargetId;
use rcsim_node::{ConnectionId, LinkId, SlotConnectionId};

/// What a process uses its end of a connection for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketUse {
    /// A link of the cluster bus.
    Link(LinkId),
    /// A connection that a client or a replica opened.
    Client(ConnectionId),
    /// The replica's connection to its master.
    Master,
    /// A connection to another node, for MIGRATE.
    Target(TargetId),
    /// A connection to another master, to which slots move whole.
    Slots(SlotConnectionId),
    /// A connection that a client or program opened, by the number that it chose.
    ClientSide(u32),
}

/// The top bits of a label hold the kind of use.
const KIND_SHIFT: u32 = 60;
const LINK: u64 = 1;
const CLIENT: u64 = 2;
const MASTER: u64 = 3;
const CLIENT_SIDE: u64 = 4;
const TARGET: u64 = 5;
const SLOTS: u64 = 6;

impl SocketUse {
    /// Encodes the use as a label.
    pub(crate) fn label(self) -> Label {
        let (kind, rest) = match self {
            SocketUse::Link(link) => (LINK, u64::from(link.slot) << 32 | u64::from(link.generation.get())),
            SocketUse::Client(client) => (CLIENT, u64::from(client.0)),
            SocketUse::Master => (MASTER, 0),
            SocketUse::ClientSide(number) => (CLIENT_SIDE, u64::from(number)),
            SocketUse::Target(target) => (TARGET, u64::from(target.0)),
            SocketUse::Slots(connection) => (SLOTS, u64::from(connection.0)),
        };
        debug_assert!(rest >> KIND_SHIFT == 0, "{self:?} does not fit into a label");
        Label(kind << KIND_SHIFT | rest)
    }

    /// Decodes a label; `None` if the label was never set.
    pub(crate) fn of(label: Label) -> Option<SocketUse> {
        let (kind, number) = (label.0 >> KIND_SHIFT, label.0 as u32);
        match kind {
            LINK => {
                let slot = (label.0 >> 32) as u32 & ((1 << (KIND_SHIFT - 32)) - 1);
                Some(SocketUse::Link(LinkId { slot, generation: NonZeroU32::new(number)? }))
            }
            CLIENT => Some(SocketUse::Client(ConnectionId(number))),
            MASTER => Some(SocketUse::Master),
            CLIENT_SIDE => Some(SocketUse::ClientSide(number)),
            TARGET => Some(SocketUse::Target(TargetId(number))),
            SLOTS => Some(SocketUse::Slots(SlotConnectionId(number))),
            _ => None,
        }
    }
}

/// The connections of one process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sockets {
    /// By the link's slot in the node's table.
    links: Vec<Option<LinkSocket>>,
    /// Connections that others opened to its client port.
    pub(crate) clients: LiteMap<ConnectionId, ConnId>,
    /// The connection to its master.
    pub(crate) master: Option<ConnId>,
    /// Connections to other nodes, for MIGRATE.
    pub(crate) targets: LiteMap<TargetId, ConnId>,
    /// Connections to other masters, to which slots move whole.
    pub(crate) slot_connections: LiteMap<SlotConnectionId, ConnId>,
    next_client: u32,
}

/// The connection of a bus link. `LinkId` values reuse slots, so the generation is kept as well.
#[derive(Clone, Copy, Debug)]
struct LinkSocket {
    generation: NonZeroU32,
    conn: ConnId,
    end: End,
    /// The last turn of the event loop in which a message was written to it.
    written_in: u16,
}

impl Sockets {
    #[inline]
    pub(crate) fn link(&self, link: LinkId) -> Option<(ConnId, End)> {
        let socket = (*self.links.get(link.slot as usize)?)?;
        (socket.generation == link.generation).then_some((socket.conn, socket.end))
    }

    /// Asks the processor for the socket of a link.
    #[inline]
    pub(crate) fn prefetch(&self, link: LinkId) {
        self.links.get(link.slot as usize).into_iter().for_each(rcsim_node::prefetch_value);
    }

    /// What the process uses this end of a connection for now. `label` is the use at the time when the input arrived;
    /// it was not set if the connection had not been accepted yet.
    pub(crate) fn current_use(&self, conn: ConnId, end: End, label: Label) -> Option<SocketUse> {
        let Some(then) = SocketUse::of(label) else { return self.find_use(conn, end) };
        let is_same = match then {
            SocketUse::Link(link) => self.link(link) == Some((conn, end)),
            SocketUse::Client(client) => self.clients.get(&client) == Some(&conn),
            SocketUse::Target(target) => self.targets.get(&target) == Some(&conn),
            SocketUse::Slots(connection) => self.slot_connections.get(&connection) == Some(&conn),
            SocketUse::Master => self.master == Some(conn),
            SocketUse::ClientSide(_) => true,
        };
        is_same.then_some(then)
    }

    /// The same by a search, for a connection that was accepted later.
    fn find_use(&self, conn: ConnId, end: End) -> Option<SocketUse> {
        if self.master == Some(conn) && end == End::Opener {
            return Some(SocketUse::Master);
        }
        let client = self.clients.iter().find(|(_, it)| **it == conn && end == End::Acceptor);
        let target = self.targets.iter().find(|(_, it)| **it == conn && end == End::Opener);
        if let Some((target, _)) = target {
            return Some(SocketUse::Target(*target));
        }
        let link = || self.links().find(|(_, it, at)| (*it, *at) == (conn, end));
        let slots = self.slot_connections.iter().find(|(_, it)| **it == conn && end == End::Opener);
        if let Some((connection, _)) = slots {
            return Some(SocketUse::Slots(*connection));
        }
        client
            .map(|(client, _)| SocketUse::Client(*client))
            .or_else(|| link().map(|(link, ..)| SocketUse::Link(link)))
    }

    /// Notes that a message was written to a link in the turn with this number. The message waits until the next
    /// turn.
    #[inline]
    pub(crate) fn write_in(&mut self, link: LinkId, turn: u16) -> Option<(ConnId, End)> {
        let socket = self.links.get_mut(link.slot as usize)?.as_mut()?;
        if socket.generation != link.generation {
            return None;
        }
        socket.written_in = turn;
        Some((socket.conn, socket.end))
    }

    /// Notes that no message waits on a link any more.
    pub(crate) fn forget_write(&mut self, link: LinkId) {
        if let Some(Some(socket)) = self.links.get_mut(link.slot as usize) {
            socket.written_in = socket.written_in.wrapping_sub(1);
        }
    }

    /// Whether a message was written to a link in the turn with this number.
    pub(crate) fn was_written_in(&self, link: LinkId, turn: u16) -> bool {
        let socket = self.links.get(link.slot as usize).copied().flatten();
        socket.is_some_and(|socket| socket.generation == link.generation && socket.written_in == turn)
    }

    pub(crate) fn set_link(&mut self, link: LinkId, conn: ConnId, end: End) {
        let place = link.slot as usize;
        if self.links.len() <= place {
            self.links.resize(place + 1, None);
        }
        self.links[place] = Some(LinkSocket { generation: link.generation, conn, end, written_in: 0 });
    }

    pub(crate) fn remove_link(&mut self, link: LinkId) -> Option<(ConnId, End)> {
        let found = self.link(link)?;
        self.links[link.slot as usize] = None;
        Some(found)
    }

    /// All links, by slot.
    pub(crate) fn links(&self) -> impl Iterator<Item = (LinkId, ConnId, End)> {
        self.links.iter().enumerate().filter_map(|(slot, socket)| {
            let LinkSocket { generation, conn, end, .. } = (*socket)?;
            Some((LinkId { slot: slot as u32, generation }, conn, end))
        })
    }

    /// Assigns an id to a connection that a client opened.
    pub(crate) fn add_client(&mut self, conn: ConnId) -> ConnectionId {
        self.next_client += 1;
        let id = ConnectionId(self.next_client);
        self.clients.insert(id, conn);
        id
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
        ] {
            assert_eq!(SocketUse::of(what.label()), Some(what));
        }
        assert_eq!(SocketUse::of(Label::default()), None);
    }
}
