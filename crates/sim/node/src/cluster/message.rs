//! Building and sending messages.
//!
//! Rules: WR-2, WR-15 … WR-17, LK-3, LK-4, CR-16, CM-31. A broadcast is built once and shared by all receivers. The
//! callers decide when a message is due.

use std::sync::Arc;

use rcsim_protocol::bus::{AnnouncedNames, Body, Header, Heartbeat, Message, MessageKind, Update};
use rcsim_protocol::{
    AddressIx, Change, NodeAddress, NodeFlags, NodeHost, NodeId, NodeIx, Offset, Registry, Rule, Settings,
};

use super::link::LinkId;
use super::myself::configured_ports;
use crate::cluster::{Cluster, DataView};
use crate::context::{Clock, Context};
use crate::effect::Effect;
use crate::prefetch::{prefetch_all, prefetch_fields};

/// Counts of sent and received bus messages, by kind (CS-14, CM-31). PING and PONG come first, so one prefetch covers
/// them.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub(crate) struct MessageCounts {
    by_kind: [KindCounts; MessageKind::ALL.len()],
    pub(crate) buffer_limit_exceeded: u64,
}

/// The counters for one kind of message; index 0 is sent, index 1 is received.
#[derive(Clone, Copy, Debug, Default)]
struct KindCounts {
    messages: [u64; 2],
    /// Counted only in versions that report bus bytes in CLUSTER INFO (DV-65).
    bytes: [u64; 2],
}

impl MessageCounts {
    /// The numbers of sent and of received messages, each by kind.
    pub(crate) fn messages(&self) -> [[u64; MessageKind::ALL.len()]; 2] {
        [0, 1].map(|way| self.by_kind.map(|counts| counts.messages[way]))
    }

    /// The numbers of sent and of received bytes, each by message kind.
    pub(crate) fn bytes(&self) -> [[u64; MessageKind::ALL.len()]; 2] {
        [0, 1].map(|way| self.by_kind.map(|counts| counts.bytes[way]))
    }
}

/// A copy of the settings that every heartbeat reads, which avoids a cache miss on the full settings.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct HeartbeatSettings {
    pub(super) gossip_percent: u32,
    has_hostname: bool,
}

impl HeartbeatSettings {
    pub(super) fn of(settings: &Settings) -> HeartbeatSettings {
        let has_hostname = settings.cluster_announce_hostname.is_some();
        HeartbeatSettings { gossip_percent: settings.cluster_message_gossip_perc, has_hostname }
    }
}

impl Cluster {
    /// Prefetches the fields of `Cluster` that [`Cluster::prefetch`] and every heartbeat read.
    #[inline(always)]
    pub(crate) fn prefetch_tables(&self) {
        prefetch_fields(&self.behaviour, &self.counts.by_kind[MessageKind::Pong as usize]);
    }

    /// Prefetches the records that processing this message will read. In a large cluster they are rarely cached.
    #[inline]
    pub(crate) fn prefetch(&self, link: LinkId, message: &Message) {
        let Header { sender, master, .. } = message.header;
        self.links.prefetch(link);
        self.view.prefetch_record(sender);
        self.view.prefetch_peer(master.unwrap_or(sender));
        self.view.prefetch_record(self.me());
        let Some(heartbeat) = message.heartbeat() else { return };
        if message.kind() == MessageKind::Pong {
            self.view.prefetch_time(sender);
        }
        prefetch_all(heartbeat.gossip.words());
        self.view.prefetch_pulses();
    }

    #[inline(always)]
    fn count_sent(&mut self, message: &Message) {
        self.count(0, message);
    }

    #[inline(always)]
    pub(super) fn count_received(&mut self, message: &Message) {
        self.count(1, message);
    }

    #[inline(always)]
    fn count(&mut self, way: usize, message: &Message) {
        let counts = &mut self.counts.by_kind[message.kind() as usize];
        counts.messages[way] += 1;
        if self.behaviour.has(Change::BusBytesAreCounted) {
            counts.bytes[way] += u64::from(message.wire_len());
        }
    }

    /// Builds the header that all my messages carry (WR-16).
    #[inline(always)]
    pub(super) fn build_header(&mut self, data: &impl DataView, cx: &mut Context<'_>) -> Header {
        let address = self.announced_address(cx);
        let me = self.view.peer(self.me());
        let told = self.view.peer(me.master.unwrap_or(self.me()));
        Header {
            sender: self.me(),
            address,
            current_epoch: self.current_epoch,
            config_epoch: told.config_epoch,
            offset: self.header_offset(data),
            slots: told.slots.clone(),
            master: me.master,
            flags: self.view.flags(self.me()),
            cluster_failed: !self.state_ok,
            paused: self.am_master() && self.manual_failover.end != 0,
            force_ack: false,
            extensions: self.has(Change::HeadersAskForExtensions),
            is_short: false,
        }
    }

    /// The replication offset in my headers: the written offset on a master, the applied offset on a replica (WR-2).
    pub(crate) fn header_offset(&self, data: &impl DataView) -> Offset {
        if self.am_master() { data.master_offset() } else { data.replica_offset() }
    }

    /// The address in my headers: the configured ports, and an IP only if `cluster-announce-ip` is set (WR-2). Cached
    /// until the settings change.
    #[inline]
    fn announced_address(&mut self, cx: &mut Context<'_>) -> AddressIx {
        self.announced.unwrap_or_else(|| self.cache_announced_address(cx))
    }

    #[cold]
    fn cache_announced_address(&mut self, cx: &mut Context<'_>) -> AddressIx {
        *self.announced.insert(cx.registry.address(self.address_in_settings()))
    }

    fn address_in_settings(&self) -> NodeAddress {
        let ip = NodeHost::from_bytes(self.settings.cluster_announce_ip.as_bytes());
        let (port, cport) = configured_ports(&self.settings);
        NodeAddress { ip, port, cport, pport: 0 }
    }

    pub(super) fn assert_cached_settings(&self, registry: &Registry) {
        assert_eq!(self.heartbeats, HeartbeatSettings::of(&self.settings), "the cached heartbeat settings");
        assert_eq!(
            self.names,
            AnnouncedNames::from_settings(&self.settings, self.behaviour.version),
            "the cached names"
        );
        if let Some(address) = self.announced {
            assert_eq!(registry.address_of(address), self.address_in_settings(), "the cached address");
        }
    }

    /// Queues a message on a link. It counts as sent even if the link closes first (CM-31).
    #[inline(always)]
    pub(super) fn send(&mut self, link: LinkId, message: Arc<Message>, cx: &mut Context<'_>) {
        self.count_sent(&message);
        cx.effects.post(Effect::Send(link, message));
    }

    /// Sends a PING or a MEET on an outbound link. Only a PING starts the wait for a PONG (HS-2, CR-16).
    pub(super) fn send_ping_or_meet(
        &mut self,
        node: NodeIx,
        link: LinkId,
        meet: bool,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let kind = if meet { MessageKind::Meet } else { MessageKind::Ping };
        // Gossip about the receiver already shows this PING.
        match meet {
            true => self.view.peer_mut(node).details_mut().meet_sent = cx.now_ms,
            false => self.view.set_ping_sent(node, cx.now_ms),
        }
        let message = self.build_heartbeat(kind, link, data, cx);
        self.send(link, message, cx);
    }

    /// Sends a PING to a node, if I have an outbound link to it.
    pub(super) fn send_ping(&mut self, node: NodeIx, data: &impl DataView, cx: &mut Context<'_>) {
        if let Some(link) = self.view.peer(node).link() {
            self.send_ping_or_meet(node, link, false, data, cx);
        }
    }

    /// Sends a PONG on a link.
    pub(super) fn send_pong(&mut self, link: LinkId, data: &impl DataView, cx: &mut Context<'_>) {
        let message = self.build_heartbeat(MessageKind::Pong, link, data, cx);
        self.send(link, message, cx);
    }

    /// Sends a PING without expecting a PONG; this is the answer to MFSTART (PK-23, CR-16).
    pub(super) fn send_untracked_ping(&mut self, link: LinkId, data: &impl DataView, cx: &mut Context<'_>) {
        let message = self.build_heartbeat(MessageKind::Ping, link, data, cx);
        self.send(link, message, cx);
    }

    /// Builds a PING, PONG or MEET for a link. Later versions add extensions only if the receiver supports them (DV-2).
    fn build_heartbeat(
        &mut self,
        kind: MessageKind,
        link: LinkId,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) -> Arc<Message> {
        let mut message = cx.effects.drafts.take();
        let Message { header, body } = Arc::make_mut(&mut message);
        let heartbeat = body.reuse_as(kind);
        let says_more = self.has(Change::ShardIds) || self.heartbeats.has_hostname;
        let has_more = heartbeat.hostname.is_some() || heartbeat.extensions.is_some();
        let extensions = (says_more || has_more) && self.write_extensions(link, heartbeat, cx.clock);
        self.write_gossip(&mut heartbeat.gossip, link, cx);
        *header = Header { extensions, ..self.build_header(data, cx) };
        message
    }

    /// Writes the hostname and the other extensions into a heartbeat. Returns the value of the header's extensions
    /// flag.
    #[inline(never)]
    fn write_extensions(&self, link: LinkId, heartbeat: &mut Heartbeat, clock: Clock) -> bool {
        let is_understood = !self.has(Change::ExtensionsAreAskedFor) || self.link_supports_extensions(link);
        heartbeat.hostname =
            if is_understood { self.settings.cluster_announce_hostname.clone() } else { None };
        heartbeat.extensions = if is_understood { self.build_extensions(clock) } else { None };
        self.has(Change::ShardIds) || heartbeat.hostname.as_ref().is_some_and(|name| !name.is_empty())
    }

    /// Sends a PONG to every node that has an outbound link and is not in handshake (EL-18.6, MIG-7).
    pub(super) fn broadcast_pong(&mut self, data: &impl DataView, cx: &mut Context<'_>) {
        for node in self.view.others() {
            self.send_pong_unless_in_handshake(node, data, cx);
        }
    }

    /// Sends a PONG to my master's other replicas, and to my own replicas (WR-17, EL-6).
    pub(super) fn broadcast_pong_to_shard(&mut self, data: &impl DataView, cx: &mut Context<'_>) {
        let shard = [Some(self.me()), self.my_master()];
        for node in self.view.others() {
            let peer = self.view.peer(node);
            if !self.is_master(node) && peer.master.is_some() && shard.contains(&peer.master) {
                self.send_pong_unless_in_handshake(node, data, cx);
            }
        }
    }

    fn send_pong_unless_in_handshake(&mut self, node: NodeIx, data: &impl DataView, cx: &mut Context<'_>) {
        if let Some(link) = self.view.peer(node).link()
            && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
        {
            self.send_pong(link, data, cx);
        }
    }

    /// Sends the same message to every node with an outbound link, connected or not, that is not in handshake
    /// (FD-11, EL-9).
    pub(crate) fn broadcast(
        &mut self,
        body: Body,
        force_ack: bool,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let short = self.build_short_variant(&body, cx);
        let header = Header { force_ack, ..self.build_header(data, cx) };
        let message = Arc::new(Message { header, body });
        for node in self.view.others() {
            if let Some(link) = self.view.peer(node).link()
                && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
            {
                self.send_supported_variant(node, link, &message, short.as_ref(), cx);
            }
        }
    }

    /// Sends the same message to the other nodes of my shard with an outbound link (CM-29).
    pub(crate) fn broadcast_to_shard(&mut self, body: Body, data: &impl DataView, cx: &mut Context<'_>) {
        let short = self.build_short_variant(&body, cx);
        let message = Arc::new(Message { header: self.build_header(data, cx), body });
        let Some(master) = self.shard_master() else { return };
        for node in self.view.others() {
            let peer = self.view.peer(node);
            if let Some(link) = peer.link()
                && match self.has(Change::ShardIds) {
                    true => {
                        self.shards.are_in_same_shard(node, self.me())
                            && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
                    }
                    false => node == master || peer.master == Some(master),
                }
            {
                self.send_supported_variant(node, link, &message, short.as_ref(), cx);
            }
        }
    }

    /// Builds the variant with a short header of a pub/sub message, in versions that support it (DV-25).
    fn build_short_variant(&self, body: &Body, cx: &mut Context<'_>) -> Option<Arc<Message>> {
        let is_published = matches!(body, Body::Publish(..) | Body::PublishShard(..));
        (is_published && self.has(Change::PublishIsShort)).then(|| {
            let header = Header::short(cx.registry.node(NodeId::NOBODY));
            Arc::new(Message { header, body: body.clone() })
        })
    }

    /// Sends the short variant of a message if the node supports it, and otherwise the full message.
    fn send_supported_variant(
        &mut self,
        node: NodeIx,
        link: LinkId,
        message: &Arc<Message>,
        short: Option<&Arc<Message>>,
        cx: &mut Context<'_>,
    ) {
        let variant = match short {
            Some(short) if self.accepts_short_variant(node, link) => short,
            _ => message,
        };
        self.send(link, Arc::clone(variant), cx);
    }

    fn accepts_short_variant(&self, node: NodeIx, link: LinkId) -> bool {
        // Since Valkey 9.1 the short variant is sent only after the node has sent a PONG on this link.
        let since = self.links.get(link).map_or(i64::MAX, |link| link.ctime);
        let may_come = self.view.pong_received(node) >= since || !self.has(Change::ShortAfterPong);
        self.view.flags(node).any(NodeFlags::LIGHT_PUBLISH) && may_come
    }

    /// Sends a message to one node on my outbound link; `false` if there is none, and the message is lost (LK-3).
    pub(super) fn send_to(
        &mut self,
        node: NodeIx,
        body: Body,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some(link) = self.view.peer(node).link() else { return false };
        let header = self.build_header(data, cx);
        self.send(link, Arc::new(Message { header, body }), cx);
        true
    }

    /// Sends an UPDATE with the slots of `owner`, except those that the owner stopped claiming (WR-15).
    pub(super) fn send_update(
        &mut self,
        to: NodeIx,
        owner: NodeIx,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) -> bool {
        let peer = self.view.peer(owner);
        let slots = match self.keeps(Rule::UpdatesTellClaims) {
            true => self.slots.still_claimed(&peer.slots),
            false => peer.slots.clone(),
        };
        let update = Update { node: owner, config_epoch: peer.config_epoch, slots };
        self.send_to(to, Body::Update(update), data, cx)
    }
}
