//! The socket table of a process: maps its links, clients and master to network connections.
//!
//! A connection that the process has closed is no longer in the table, so its unread input is dropped.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use litemap::LiteMap;
use rcsim_devices::{ConnId, End};
use rcsim_node::exchange::TargetId;
use rcsim_node::{ConnectionId, LinkId, SlotConnectionId};

use crate::host::Socket;
use crate::io::SocketUse;

/// The connections of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Sockets {
    /// The cluster bus links, indexed by `LinkId::slot`.
    links: Vec<Option<LinkSocket>>,
    /// Connections that clients and replicas opened to the client port.
    pub(super) clients: LiteMap<ConnectionId, ConnId>,
    /// The client connections that an application or a real client has opened. The network forgets that when one is reset.
    pub(super) of_applications: BTreeSet<ConnectionId>,
    /// A replica's connection to its master.
    pub(super) master: Option<ConnId>,
    /// Connections to the target nodes of MIGRATE commands.
    pub(super) targets: LiteMap<TargetId, ConnId>,
    /// Connections to the target masters of atomic slot migrations.
    pub(super) slot_connections: LiteMap<SlotConnectionId, ConnId>,
    next_client: u32,
}

/// The connection of a cluster bus link. Link IDs are reused, so the generation tells an old link from a new one.
#[derive(Clone, Copy, Debug)]
struct LinkSocket {
    generation: NonZeroU32,
    conn: ConnId,
    end: End,
    /// The number of the last event loop iteration that queued a message on this link.
    written_in: u16,
    /// Whether the TCP handshake has not completed.
    is_connecting: bool,
}

impl Sockets {
    #[inline]
    pub(super) fn link_connection(&self, link: LinkId) -> Option<(ConnId, End)> {
        let socket = (*self.links.get(link.slot as usize)?)?;
        (socket.generation == link.generation).then_some((socket.conn, socket.end))
    }

    /// Prefetches the table entry of a link into the CPU cache.
    #[inline]
    pub(super) fn prefetch_link(&self, link: LinkId) {
        self.links.get(link.slot as usize).into_iter().for_each(rcsim_node::prefetch_value);
    }

    /// The current purpose of a socket; `None` if the process has closed it. The socket's label dates from the arrival
    /// of the input, and is unset if the connection had not been accepted by then.
    pub(super) fn current_use(&self, Socket { conn, end, label }: Socket) -> Option<SocketUse> {
        let Some(then) = SocketUse::from_label(label) else { return self.find_use(conn, end) };
        let is_same = match then {
            SocketUse::Link(link) => self.link_connection(link) == Some((conn, end)),
            SocketUse::Client(client) => self.clients.get(&client) == Some(&conn),
            SocketUse::Target(target) => self.targets.get(&target) == Some(&conn),
            SocketUse::Slots(connection) => self.slot_connections.get(&connection) == Some(&conn),
            SocketUse::Master => self.master == Some(conn),
            SocketUse::ClientSide(_) | SocketUse::Application(_) => true,
        };
        is_same.then_some(then)
    }

    /// Searches all tables for the purpose of a connection that has no label.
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

    /// Records that this event loop iteration queued a message on a link, and returns the link's connection. A real
    /// server writes the message in its next iteration.
    #[inline]
    pub(super) fn mark_link_written(&mut self, link: LinkId, turn: u16) -> Option<(ConnId, End)> {
        let socket = self.links.get_mut(link.slot as usize)?.as_mut()?;
        if socket.generation != link.generation {
            return None;
        }
        socket.written_in = turn;
        Some((socket.conn, socket.end))
    }

    /// Records that a link has no queued messages any more.
    pub(super) fn clear_link_written_mark(&mut self, link: LinkId) {
        if let Some(Some(socket)) = self.links.get_mut(link.slot as usize) {
            socket.written_in = socket.written_in.wrapping_sub(1);
        }
    }

    /// Whether the event loop iteration with this number queued a message on the link.
    pub(super) fn was_written_in_iteration(&self, link: LinkId, turn: u16) -> bool {
        let socket = self.links.get(link.slot as usize).copied().flatten();
        socket.is_some_and(|socket| socket.generation == link.generation && socket.written_in == turn)
    }

    pub(super) fn set_link(&mut self, link: LinkId, conn: ConnId, end: End) {
        let index = link.slot as usize;
        if self.links.len() <= index {
            self.links.resize(index + 1, None);
        }
        self.links[index] =
            Some(LinkSocket { generation: link.generation, conn, end, written_in: 0, is_connecting: false });
    }

    pub(super) fn is_connecting(&self, link: LinkId) -> bool {
        let socket = self.links.get(link.slot as usize).copied().flatten();
        socket.is_some_and(|socket| socket.generation == link.generation && socket.is_connecting)
    }

    /// The link must be in the table.
    pub(super) fn set_connecting(&mut self, link: LinkId, is_connecting: bool) {
        self.links[link.slot as usize].as_mut().expect("the link has a socket").is_connecting = is_connecting;
    }

    pub(super) fn remove_link(&mut self, link: LinkId) -> Option<(ConnId, End)> {
        let found = self.link_connection(link)?;
        self.links[link.slot as usize] = None;
        Some(found)
    }

    /// All cluster bus links with their connections.
    pub(super) fn links(&self) -> impl Iterator<Item = (LinkId, ConnId, End)> {
        self.links.iter().enumerate().filter_map(|(slot, socket)| {
            let LinkSocket { generation, conn, end, .. } = (*socket)?;
            Some((LinkId { slot: slot as u32, generation }, conn, end))
        })
    }

    /// Assigns an ID to a connection that a client opened.
    pub(super) fn add_client(&mut self, conn: ConnId) -> ConnectionId {
        self.next_client += 1;
        let id = ConnectionId(self.next_client);
        self.clients.insert(id, conn);
        id
    }
}
