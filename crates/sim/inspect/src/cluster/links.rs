//! Assigns bus connections to the nodes of the table, and derives the events of links.

use std::net::SocketAddr;

use litemap::LiteMap;
use rcsim_observe::Event;
use rcsim_observe::reason::LinkDown;
use rcsim_process_api::SocketId;
use rcsim_protocol::bus::Body;
use rcsim_protocol::{NodeFlags, NodeIx};

use super::command::ClusterCommand;
use super::evidence::{Ending, EventSink, Evidence, Observation, Packet};
use super::statement::Statement;
use super::table::Entry;

/// The links of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Links {
    peers: LiteMap<SocketId, NodeIx>,
    /// The address of each connection that the server opened to a node.
    remotes: LiteMap<SocketId, SocketAddr>,
    /// For each node, the connection that the server opened to it, and whether the server has written to it.
    outbound: LiteMap<NodeIx, (SocketId, bool)>,
    /// For each node that owes a PONG, the Unix ms of the oldest unanswered PING or connection attempt.
    unanswered_since: LiteMap<NodeIx, i64>,
    /// For each known node, the Unix ms at which the server last read a PING, PONG or MEET from it.
    last_heartbeat: LiteMap<NodeIx, i64>,
    /// For each known node, the Unix ms at which the server last read a PONG from it on the outbound link.
    last_answer: LiteMap<NodeIx, i64>,
    /// For each node, the Unix ms at which the server last filled its link to it, until a later PING is answered.
    filled: LiteMap<NodeIx, i64>,
}

impl Links {
    /// Follows one observation, and returns the node to which its connection belongs.
    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) -> Option<NodeIx> {
        match observation {
            Observation::Connecting(socket, remote) => self.on_connecting(*socket, *remote, evidence),
            Observation::Read(packet) => {
                let peer = self.on_read(packet, evidence)?;
                let is_heartbeat =
                    matches!(packet.message.body, Body::Ping(_) | Body::Pong(_) | Body::Meet(_));
                if is_heartbeat && peer == packet.sender() && evidence.before.get(peer).is_some() {
                    self.last_heartbeat.insert(peer, evidence.now_ms);
                    if packet.is_answer() {
                        self.last_answer.insert(peer, evidence.now_ms);
                    }
                }
                Some(peer)
            }
            Observation::Sent(packet) => self.on_sent(packet, evidence.now_ms, sink),
            Observation::Filled(socket) => {
                let peer = *self.peers.get(socket)?;
                if matches!(socket, SocketId::Opened(_)) {
                    self.filled.insert(peer, evidence.now_ms);
                }
                Some(peer)
            }
            Observation::Closed(socket, ending) => self.on_closed(*socket, *ending, evidence, sink),
            _ => None,
        }
    }

    /// Gives the links of a node in handshake to its real ID.
    pub(super) fn rename(&mut self, temporary: NodeIx, node: NodeIx) {
        self.peers.iter_mut().filter(|(_, peer)| **peer == temporary).for_each(|(_, peer)| *peer = node);
        if let Some(link) = self.outbound.remove(&temporary) {
            self.outbound.insert(node, link);
        }
        self.unanswered_since.remove(&temporary);
        self.filled.remove(&temporary);
    }

    pub(super) fn forget(&mut self, node: NodeIx) {
        self.unanswered_since.remove(&node);
        self.last_heartbeat.remove(&node);
        self.last_answer.remove(&node);
        self.filled.remove(&node);
    }

    pub(super) fn has_outbound_link(&self, node: NodeIx) -> bool {
        self.outbound.contains_key(&node)
    }

    /// Whether the link to a node is established, and takes further bytes at once.
    pub(super) fn can_send_to(&self, node: NodeIx) -> bool {
        self.outbound.get(&node).is_some_and(|(_, is_up)| *is_up) && !self.filled.contains_key(&node)
    }

    /// The nodes that owe a PONG, each with the Unix ms since when.
    pub(super) fn unanswered(&self) -> impl Iterator<Item = (NodeIx, i64)> {
        self.unanswered_since.iter().map(|(node, since_ms)| (*node, *since_ms))
    }

    /// The nodes that may owe a PONG for a PING which never left a full link, each with the Unix ms since when it has been
    /// silent. The server counts from when it queued that PING, even after it has replaced the link.
    pub(super) fn congested(&self) -> impl Iterator<Item = (NodeIx, i64)> {
        self.filled
            .iter()
            .map(|(node, filled_ms)| (*node, self.last_heartbeat_ms(*node).unwrap_or(*filled_ms)))
    }

    pub(super) fn unanswered_since_ms(&self, node: NodeIx) -> Option<i64> {
        self.unanswered_since.get(&node).copied()
    }

    pub(super) fn last_heartbeat_ms(&self, node: NodeIx) -> Option<i64> {
        self.last_heartbeat.get(&node).copied()
    }

    pub(super) fn last_answer_ms(&self, node: NodeIx) -> Option<i64> {
        self.last_answer.get(&node).copied()
    }

    fn on_connecting(
        &mut self,
        socket: SocketId,
        remote: SocketAddr,
        evidence: &Evidence<'_>,
    ) -> Option<NodeIx> {
        let is_target = |entry: &&Entry| has_bus_address(entry, remote, evidence);
        // A link that the server has closed seems open for as long as a forked child has its socket.
        let targets = evidence.after.peers().chain(evidence.before.peers()).filter(is_target);
        let node = targets.min_by_key(|entry| self.has_outbound_link(entry.node))?.node;
        self.peers.insert(socket, node);
        self.remotes.insert(socket, remote);
        self.outbound.insert(node, (socket, false));
        self.unanswered_since.entry(node).or_insert(evidence.now_ms);
        Some(node)
    }

    fn on_read(&mut self, packet: &Packet, evidence: &Evidence<'_>) -> Option<NodeIx> {
        let Some(peer) = self.peers.get(&packet.socket).copied() else {
            let is_inbound = matches!(packet.socket, SocketId::Accepted(_));
            let sender = Some(packet.sender()).filter(|sender| is_inbound && evidence.knows(*sender))?;
            self.peers.insert(packet.socket, sender);
            return Some(sender);
        };
        if !packet.is_answer() {
            return Some(peer);
        }
        let is_misassigned = self.is_misassigned(packet, peer, evidence);
        let owner = if is_misassigned { packet.sender() } else { peer };
        if is_misassigned {
            self.reassign(packet.socket, peer, owner);
            if !evidence.knows(peer) {
                self.forget(peer);
            }
        }
        if let Some(asked_ms) = self.unanswered_since.remove(&owner)
            && self.filled.get(&owner).is_some_and(|filled_ms| *filled_ms < asked_ms)
        {
            self.filled.remove(&owner);
        }
        Some(owner)
    }

    /// Whether an answer shows that its link belongs to its sender, and not to `peer`. If two entries have one address,
    /// the owner of a new link is a guess. But the server closes a link on which another node than the owner answers.
    fn is_misassigned(&self, answer: &Packet, peer: NodeIx, evidence: &Evidence<'_>) -> bool {
        if answer.sender() == peer || evidence.before.is_flagged(peer, NodeFlags::HANDSHAKE) {
            return false;
        }
        let Some(remote) = self.remotes.get(&answer.socket).copied() else { return false };
        let is_sender =
            |entry: &Entry| entry.node == answer.sender() && has_bus_address(entry, remote, evidence);
        let is_closing =
            |it: &Observation| matches!(it, Observation::Closed(socket, _) if *socket == answer.socket);
        evidence.before.peers().any(is_sender) && !evidence.observations.iter().any(is_closing)
    }

    /// Gives an outbound link to its owner, and the link that was taken for the owner's to the other node.
    fn reassign(&mut self, socket: SocketId, other: NodeIx, owner: NodeIx) {
        self.peers.insert(socket, owner);
        self.outbound.retain(|_, (outbound, _)| *outbound != socket);
        if let Some(link) = self.outbound.insert(owner, (socket, true))
            && !self.has_outbound_link(other)
        {
            self.peers.insert(link.0, other);
            self.outbound.insert(other, link);
        }
    }

    fn on_sent(&mut self, packet: &Packet, now_ms: i64, sink: &mut EventSink) -> Option<NodeIx> {
        let peer = *self.peers.get(&packet.socket)?;
        if let Some((_, is_up)) = self.outbound.get_mut(&peer).filter(|(socket, _)| *socket == packet.socket)
        {
            if !std::mem::replace(is_up, true) {
                sink.emit(Event::LinkUp { peer });
            }
            if matches!(packet.message.body, Body::Ping(_)) {
                self.unanswered_since.entry(peer).or_insert(now_ms);
            }
        }
        Some(peer)
    }

    fn on_closed(
        &mut self,
        socket: SocketId,
        ending: Ending,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) -> Option<NodeIx> {
        let peer = self.peers.remove(&socket)?;
        self.remotes.remove(&socket);
        self.outbound.retain(|_, (outbound, _)| *outbound != socket);
        let why = match ending {
            // A refused connection is retried every 100 ms (CR-4), so an event for each would flood the run.
            Ending::NeverConnected => return Some(peer),
            Ending::Broken => LinkDown::Broken,
            Ending::Garbled => LinkDown::BadFraming,
            Ending::Intact => cause_of_closing(socket, peer, evidence),
        };
        sink.emit(Event::LinkDown { peer, why });
        Some(peer)
    }
}

fn has_bus_address(entry: &Entry, remote: SocketAddr, evidence: &Evidence<'_>) -> bool {
    let address = evidence.registry.address_of(entry.address);
    address.cport == remote.port()
        && address.ip.and_then(|host| evidence.registry.resolve(host)) == Some(remote.ip())
}

/// The reason why the server closed a connection that was intact.
fn cause_of_closing(socket: SocketId, peer: NodeIx, evidence: &Evidence<'_>) -> LinkDown {
    let Some(entry) = evidence.after.get(peer) else { return LinkDown::PeerRemoved };
    let has_moved = evidence.before.get(peer).is_some_and(|before| before.address != entry.address);
    let is_meet = |packet: &Packet| packet.sender() == peer && matches!(packet.message.body, Body::Meet(_));
    if evidence.has_command(&ClusterCommand::KillLinks) {
        LinkDown::Killed
    } else if evidence.statements().any(|statement| *statement == Statement::SendBufferExceeded) {
        LinkDown::SendBufferLimit
    } else if matches!(socket, SocketId::Accepted(_)) {
        LinkDown::Replaced
    } else if entry.flags.any(NodeFlags::NOADDR) {
        LinkDown::IdMismatch
    } else if has_moved {
        LinkDown::AddressChanged
    } else if evidence.packets().any(is_meet) {
        LinkDown::MetAgain
    } else {
        LinkDown::Stale
    }
}
