//! Membership: MEET, the handshake that discovers a node's ID, address changes, and bans.
//!
//! Rules: HS-1 … HS-13, GS-14 (the ban after FORGET), ND-22, DV-9.

use std::net::IpAddr;

use rcsim_observe::Event;
use rcsim_observe::reason::{AddressSource, Arrival, Departure, LinkDown};
use rcsim_protocol::bus::{Body, Header, Message};
use rcsim_protocol::{Change, NodeAddress, NodeFlags, NodeHost, NodeId, NodeIx, Rule};

use super::link::LinkId;
use super::view::PeerDetails;
use crate::cluster::{Cluster, ClusterHost, DataView, Resync};
use crate::context::{Clock, Context, IdPurpose};

/// The lower bound of the handshake timeout, in ms (HS-8).
const MIN_HANDSHAKE_MS: i64 = 1000;

impl Cluster {
    /// Replaces a handshake node's temporary ID with the real ID from its first answer (HS-6). Returns the real ID, or
    /// `None` if that node was already known and the link was closed.
    pub(super) fn complete_handshake(
        &mut self,
        link: LinkId,
        temporary: NodeIx,
        header: &Header,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> Option<NodeIx> {
        if self.view.knows(header.sender) {
            self.update_address(header.sender, link, header, host, cx);
            self.delete_node(temporary, Departure::AlreadyKnown, cx);
            return None;
        }
        let node = header.sender;
        self.view.rename(temporary, node);
        self.slots.rename(temporary, node);
        self.shards.rename(temporary, node);
        self.links.rename(temporary, node);
        self.view.set_flags(node, NodeFlags::HANDSHAKE, false);
        self.view.set_flags(node, header.flags & (NodeFlags::MASTER | NodeFlags::SLAVE), true);
        self.deferred.save();
        cx.emit(Event::HandshakeCompleted { temporary, node });
        Some(node)
    }

    /// Updates a node's address if its packet comes from a new one, and returns whether it changed (HS-9). Packets on
    /// my outbound link are ignored, because I chose that address.
    pub(super) fn update_address(
        &mut self,
        node: NodeIx,
        link: LinkId,
        header: &Header,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> bool {
        if self.view.peer(node).link() == Some(link) || !self.keeps(Rule::AddressesAreFollowed) {
            return false;
        }
        let address = self.sender_address(link, header, cx);
        if address.ip.is_none() || cx.registry.address_of(self.view.address(node)).same_place(&address) {
            return false;
        }
        let index = cx.registry.address(address);
        self.view.set_address(node, index);
        self.free_outbound_link(node, LinkDown::AddressChanged, cx);
        self.view.set_flags(node, NodeFlags::NOADDR, false);
        cx.emit(Event::AddressChanged { node, address: index, source: AddressSource::Packet });
        self.reconnect_replication_if_my_master(node, host, cx);
        self.deferred.save();
        self.deferred.update_state = true;
        true
    }

    /// Reconnects replication if `node`, whose address has changed, is my master (HS-9, RP-31).
    pub(super) fn reconnect_replication_if_my_master(
        &mut self,
        node: NodeIx,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        if !self.am_master() && self.my_master() == Some(node) {
            let address = self.client_address(node, cx);
            host.switch_master(address, Resync::CachedMaster, self, cx);
        }
    }

    /// Starts a handshake with an address, unless one is already in progress (HS-1).
    pub(super) fn start_handshake(&mut self, address: NodeAddress, cx: &mut Context<'_>) {
        let pending = self.view.order().iter().any(|node| {
            self.view.flags(*node).any(NodeFlags::HANDSHAKE)
                && cx.registry.address_of(self.view.address(*node)).same_place(&address)
        });
        if !pending {
            let flags = NodeFlags::HANDSHAKE | NodeFlags::MEET;
            self.add_node_in_handshake(address, flags, Arrival::Meet, cx);
        }
    }

    /// Sends another MEET to a reachable node without a link to me, once the handshake timeout has passed, because the node
    /// may not know me (DV-9).
    pub(super) fn resend_meet_if_due(&mut self, node: NodeIx, data: &impl DataView, cx: &mut Context<'_>) {
        let peer = self.view.peer(node);
        let PeerDetails { ctime, inbound_lost_time, meet_sent, .. } = *peer.details();
        let since = if inbound_lost_time == 0 { ctime } else { inbound_lost_time };
        // The flag for short module messages doubles as the sign that a node understands a repeated MEET.
        let is_understood =
            !self.has(Change::MeetNeedsCapability) || self.view.flags(node).any(NodeFlags::LIGHT_MODULE);
        if cx.now_ms - since.max(meet_sent) > self.handshake_timeout()
            && is_understood
            && let Some(link) = peer.link()
        {
            self.view.set_flags(node, NodeFlags::MEET, true);
            self.send_ping_or_meet(node, link, true, data, cx);
        }
    }

    /// Records when a node was added to the table, in versions that read this time after the handshake (DV-9).
    pub(super) fn note_creation_time(&mut self, node: NodeIx, now_ms: i64) {
        if self.has(Change::MeetIsRepeated) {
            self.view.peer_mut(node).details_mut().ctime = now_ms;
        }
    }

    /// Handles a MEET from a known node. The node has no link from me, so I close my link and the cron reconnects, unless
    /// I have only just learned of the node (DV-9).
    pub(super) fn process_meet_from_known_node(&mut self, node: NodeIx, cx: &mut Context<'_>) {
        let is_old = cx.now_ms - self.view.peer(node).details().ctime > self.handshake_timeout();
        if is_old && self.has(Change::MeetIsRepeated) {
            self.free_outbound_link(node, LinkDown::MetAgain, cx);
        }
    }

    /// Handles a MEET from an unknown node: adds a handshake record, so that I connect back and learn its ID (HS-4).
    /// Each MEET adds a new record.
    pub(super) fn process_meet_from_unknown_node(
        &mut self,
        link: LinkId,
        header: &Header,
        cx: &mut Context<'_>,
    ) {
        let address = self.sender_address(link, header, cx);
        let node = self.add_node_in_handshake(address, NodeFlags::HANDSHAKE, Arrival::MetBy, cx);
        if self.has(Change::StrangerIsBound) {
            self.view.set_flags(node, NodeFlags::EXTENSIONS, header.extensions);
            self.assign_inbound_link(link, node, cx);
        }
        self.deferred.save();
    }

    fn add_node_in_handshake(
        &mut self,
        address: NodeAddress,
        flags: NodeFlags,
        how: Arrival,
        cx: &mut Context<'_>,
    ) -> NodeIx {
        let temporary = cx.registry.node(cx.chance.pick_id(IdPurpose::Handshake(address)));
        let address = cx.registry.address(address);
        self.view.insert(temporary, flags, address, cx.now_ms);
        self.assign_provisional_shard(temporary, cx.registry);
        cx.emit(Event::NodeAdded { node: temporary, how });
        temporary
    }

    /// How long a handshake may last, in ms (HS-8).
    pub(super) fn handshake_timeout(&self) -> i64 {
        self.node_timeout().max(MIN_HANDSHAKE_MS)
    }

    /// Forgets a node's address because a node with another ID answered there (HS-7). Some versions also set FAIL, so
    /// that a replica can take over (DV-34).
    pub(super) fn forget_address_after_id_mismatch(
        &mut self,
        node: NodeIx,
        got: NodeIx,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        self.view.set_flags(node, NodeFlags::NOADDR, true);
        self.view.set_address(node, rcsim_protocol::AddressIx::BLANK);
        self.free_outbound_link(node, LinkDown::IdMismatch, cx);
        self.deferred.save();
        cx.emit(Event::IdMismatch { expected: node, got });
        if self.has(Change::ResetNodeHasFailed) && !self.has_failed(node) {
            let was_silent = self.view.flags(node).any(NodeFlags::PFAIL);
            self.set_fail(node, cx);
            let stays = was_silent && self.has(Change::ResetNodeKeepsPfail);
            self.view.set_flags(node, NodeFlags::PFAIL, stays);
            self.broadcast(Body::Fail(node), false, data, cx);
        }
    }

    /// The address of a packet's sender: the announced IP or else the socket's IP, with the ports from the header.
    fn sender_address(&self, link: LinkId, header: &Header, cx: &Context<'_>) -> NodeAddress {
        let announced = cx.registry.address_of(header.address);
        let socket = self.links.get(link).and_then(crate::cluster::link::Link::remote);
        NodeAddress { ip: announced.ip.or(socket.map(NodeHost::from)), ..announced }
    }

    /// Learns my own IP from the socket: on every MEET, and on a PING while my IP is unknown (HS-10).
    #[inline]
    pub(super) fn discover_own_ip(&mut self, link: LinkId, message: &Message, cx: &mut Context<'_>) {
        let has_ip = cx.registry.address_of(self.view.address(self.me())).ip.is_some();
        if (matches!(message.body, Body::Meet(_)) || !has_ip) && !self.announces_ip() {
            self.learn_own_ip_from_socket(link, cx);
        }
    }

    #[cold]
    fn learn_own_ip_from_socket(&mut self, link: LinkId, cx: &mut Context<'_>) {
        let mine = cx.registry.address_of(self.view.address(self.me()));
        let local = self.links.get(link).and_then(crate::cluster::link::Link::local);
        if let Some(ip) = local.filter(|ip| mine.ip != Some((*ip).into())) {
            self.set_own_ip(ip, cx);
        }
    }

    /// Stores an IP as my own address, and schedules a write of nodes.conf.
    pub(super) fn set_own_ip(&mut self, ip: IpAddr, cx: &mut Context<'_>) {
        let mine = cx.registry.address_of(self.view.address(self.me()));
        let address = cx.registry.address(NodeAddress { ip: Some(ip.into()), ..mine });
        self.view.set_address(self.me(), address);
        self.deferred.save();
        cx.emit(Event::AddressChanged { node: self.me(), address, source: AddressSource::Socket });
    }

    /// Removes a node from the table, with its slots, links, failure reports and replica relations (ND-22).
    pub(super) fn delete_node(&mut self, node: NodeIx, why: Departure, cx: &mut Context<'_>) {
        assert!(node != self.me(), "a node does not delete itself");
        self.close_slots(|other| other == node, rcsim_observe::reason::CloseCause::Forgotten, cx);
        self.unassign_all(node, rcsim_observe::reason::BindCause::OwnerForgotten, cx);
        for other in self.view.others() {
            self.view.remove_report(other, node);
        }
        for replica in std::mem::take(&mut self.view.peer_mut(node).details_mut().replicas) {
            self.view.peer_mut(replica).master = None;
        }
        if let Some(master) = self.view.peer_mut(node).master.take() {
            self.detach_replica(node, master);
        }
        let outbound = self.view.peer(node).link();
        let inbound = self.view.inbound_link(node);
        for link in [outbound, inbound].into_iter().flatten() {
            self.free_link(link, LinkDown::PeerRemoved, cx);
        }
        self.view.remove(node);
        self.shards.forget(node);
        cx.emit(Event::NodeRemoved { node, why });
    }

    /// Bans a node ID for `cluster-blacklist-ttl`, so that gossip cannot add it again (GS-14).
    pub(super) fn ban(&mut self, id: NodeId, clock: Clock) {
        self.ban_for(id, self.settings.cluster_blacklist_ttl, clock);
    }

    /// Bans a node ID for the given number of seconds (DV-3).
    pub(super) fn ban_for(&mut self, id: NodeId, seconds: i64, clock: Clock) {
        self.remove_expired_bans(clock);
        self.banned.insert(id, clock.now_s().saturating_add(seconds));
    }

    /// Whether a node ID is banned (GS-14). Also removes expired bans.
    pub(super) fn is_banned(&mut self, id: NodeId, clock: Clock) -> bool {
        self.remove_expired_bans(clock);
        self.banned.contains_key(&id)
    }

    /// Removes all bans, as CLUSTER RESET does in some versions (DV-46).
    pub(super) fn clear_bans(&mut self) {
        self.banned.clear();
    }

    fn remove_expired_bans(&mut self, clock: Clock) {
        let now = self.cached_clock(clock).cached_s();
        self.banned.retain(|_, until| *until >= now);
    }
}
