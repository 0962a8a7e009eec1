//! Building and sending messages.
//!
//! Rules: WR-2, WR-15 … WR-17, LK-3, LK-4, CR-16, CM-31. Every message is built once and shared. Never: decides
//! whether a message is due.

use std::sync::Arc;

use rcsim_protocol::bus::{Body, Header, Heartbeat, Message, MessageKind, Update};
use rcsim_protocol::{AddressIx, Change, NodeAddress, NodeFlags, NodeHost, NodeId, NodeIx, Offset, Rule};

use super::link::LinkId;
use super::myself::configured_ports;
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::Data;
use crate::effect::Effect;
use crate::prefetch::{prefetch_all, prefetch_value};

/// How many messages of each kind were sent and received (CS-14, CM-31).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MessageCounts {
    pub(crate) sent: [u64; MessageKind::ALL.len()],
    pub(crate) received: [u64; MessageKind::ALL.len()],
    /// Their bytes, sent and received. Only versions that tell them count them (DV-65).
    pub(crate) bytes: [[u64; MessageKind::ALL.len()]; 2],
    pub(crate) buffer_limit_exceeded: u64,
}

impl Cluster {
    /// Asks the processor for what [`Cluster::prefetch`] reads.
    #[inline]
    pub(crate) fn prefetch_tables(&self) {
        self.view.prefetch_tables();
        prefetch_value(&self.links);
        prefetch_value(&self.settings);
        prefetch_value(&self.counts.sent);
        prefetch_value(&self.counts.received);
    }

    /// Asks the processor for the memory that a message will need: in a large cluster none of it is in a cache.
    pub(crate) fn prefetch(&self, link: LinkId, message: &Message) {
        let Header { sender, master, .. } = message.header;
        self.links.prefetch(link);
        for node in [sender, master.unwrap_or(sender), self.me()] {
            self.view.prefetch_record(node);
        }
        if let Some(heartbeat) = message.heartbeat() {
            prefetch_all(&heartbeat.gossip);
            self.view.prefetch_pulses();
            prefetch_value(&self.settings.cluster_message_gossip_perc);
            prefetch_value(&self.settings.cluster_announce_hostname);
        }
    }

    fn count_sent(&mut self, message: &Message) {
        self.counts.sent[message.kind() as usize] += 1;
        if self.has(Change::BusBytesAreCounted) {
            self.counts.bytes[0][message.kind() as usize] += u64::from(message.wire_len());
        }
    }

    pub(super) fn count_received(&mut self, message: &Message) {
        self.counts.received[message.kind() as usize] += 1;
        if self.has(Change::BusBytesAreCounted) {
            self.counts.bytes[1][message.kind() as usize] += u64::from(message.wire_len());
        }
    }
}

impl Cluster {
    /// What every message says of me (WR-16).
    pub(super) fn header(&mut self, data: &Data, out: &mut Context<'_>) -> Header {
        let address = self.announced_address(out);
        let me = self.view.peer(self.me());
        let told = self.view.peer(me.master.unwrap_or(self.me()));
        Header {
            sender: self.me(),
            address,
            current_epoch: self.current_epoch,
            config_epoch: told.config_epoch,
            offset: self.shown_offset(data),
            slots: told.slots.clone(),
            master: me.master,
            flags: self.view.flags(self.me()),
            cluster_failed: !self.state_ok,
            paused: self.am_master() && self.manual_failover.end != 0,
            force_ack: false,
            extensions: self.has(Change::ExtensionsAreAskedFor) && self.is_redis(),
            is_short: false,
        }
    }

    /// The offset that my headers tell: produced as a master, applied as a replica (WR-2).
    pub(super) fn shown_offset(&self, data: &Data) -> Offset {
        if self.am_master() { data.offset() } else { data.replica_offset() }
    }

    /// My address as headers tell it: the ports of my settings, and the IP only if `cluster-announce-ip` is set (WR-2).
    /// Looked up again only when a setting has changed.
    fn announced_address(&mut self, out: &mut Context<'_>) -> AddressIx {
        let settings = &self.settings;
        *self.announced.get_or_insert_with(|| {
            let ip = NodeHost::from_bytes(settings.cluster_announce_ip.as_bytes());
            let (port, cport) = configured_ports(settings);
            out.registry.address(NodeAddress { ip, port, cport, pport: 0 })
        })
    }

    /// Puts a message on a link; counted when queued, sent or not (CM-31).
    pub(super) fn send(&mut self, link: LinkId, message: Arc<Message>, out: &mut Context<'_>) {
        self.count_sent(&message);
        out.effects.post(Effect::Send(link, message));
    }

    /// Sends a PING, or a MEET, on an outbound link. A PING is pending from now on, a MEET is not (HS-2, CR-16).
    pub(super) fn send_heartbeat_request(
        &mut self,
        node: NodeIx,
        link: LinkId,
        meet: bool,
        data: &Data,
        out: &mut Context<'_>,
    ) {
        let kind = if meet { Body::Meet } else { Body::Ping };
        let message = self.heartbeat(kind, link, data, out);
        if !meet {
            self.view.set_ping_sent(node, out.now_ms);
        }
        self.send(link, message, out);
    }

    /// PINGs a node on my outbound link to it, if that exists.
    pub(super) fn ping(&mut self, node: NodeIx, data: &Data, out: &mut Context<'_>) {
        if let Some(link) = self.view.peer(node).link() {
            self.send_heartbeat_request(node, link, false, data, out);
        }
    }

    /// Sends a PONG on a link.
    pub(super) fn send_pong(&mut self, link: LinkId, data: &Data, out: &mut Context<'_>) {
        let message = self.heartbeat(Body::Pong, link, data, out);
        self.send(link, message, out);
    }

    /// Sends a PING on any link without making it pending: the answer to MFSTART (PK-23, CR-16).
    pub(super) fn send_ping_unaccounted(&mut self, link: LinkId, data: &Data, out: &mut Context<'_>) {
        let message = self.heartbeat(Body::Ping, link, data, out);
        self.send(link, message, out);
    }

    /// A heartbeat of this kind for a link. Later versions tell their hostname and more only where they are understood
    /// (DV-2).
    fn heartbeat(
        &mut self,
        kind: fn(Heartbeat) -> Body,
        link: LinkId,
        data: &Data,
        out: &mut Context<'_>,
    ) -> Arc<Message> {
        let says_so = self.has(Change::ShardIds);
        let is_understood = !self.has(Change::ExtensionsAreAskedFor) || self.are_extensions_known(link);
        let hostname = self.settings.cluster_announce_hostname.clone().filter(|_| is_understood);
        let extensions = if is_understood { self.extensions() } else { None };
        let has_any = hostname.as_ref().is_some_and(|name| !name.is_empty());
        let spares_receiver = self.has(Change::NoGossipAboutReceiver);
        let to = spares_receiver.then(|| self.links.get(link)?.node).flatten();
        let body = kind(Heartbeat { gossip: self.gossip_section(to, out), hostname, extensions });
        let header = Header { extensions: says_so || has_any, ..self.header(data, out) };
        out.effects.message(Message { header, body })
    }

    /// PONGs to all nodes with an outbound link that are not in handshake (EL-18.6, MIG-7).
    pub(super) fn broadcast_pong(&mut self, data: &Data, out: &mut Context<'_>) {
        for node in self.view.others() {
            self.pong_unless_in_handshake(node, data, out);
        }
    }

    /// PONGs to the replicas of my master, or of myself (WR-17, EL-6).
    pub(super) fn broadcast_pong_to_shard(&mut self, data: &Data, out: &mut Context<'_>) {
        let shard = [Some(self.me()), self.my_master()];
        for node in self.view.others() {
            let peer = self.view.peer(node);
            if !self.is_master(node) && peer.master.is_some() && shard.contains(&peer.master) {
                self.pong_unless_in_handshake(node, data, out);
            }
        }
    }

    fn pong_unless_in_handshake(&mut self, node: NodeIx, data: &Data, out: &mut Context<'_>) {
        if let Some(link) = self.view.peer(node).link()
            && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
        {
            self.send_pong(link, data, out);
        }
    }

    /// Sends the same message to every node with an outbound link, connected or not, that is not in handshake
    /// (FD-11, EL-9).
    pub(crate) fn broadcast(&mut self, body: Body, force_ack: bool, data: &Data, out: &mut Context<'_>) {
        let short = self.short_form(&body, out);
        let header = Header { force_ack, ..self.header(data, out) };
        let message = Arc::new(Message { header, body });
        for node in self.view.others() {
            if let Some(link) = self.view.peer(node).link()
                && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
            {
                self.send_form(node, link, &message, short.as_ref(), out);
            }
        }
    }

    /// Sends the same message to the other nodes of my shard with an outbound link (CM-29).
    pub(crate) fn broadcast_to_shard(&mut self, body: Body, data: &Data, out: &mut Context<'_>) {
        let short = self.short_form(&body, out);
        let message = Arc::new(Message { header: self.header(data, out), body });
        let Some(master) = self.shard_master() else { return };
        for node in self.view.others() {
            let peer = self.view.peer(node);
            if let Some(link) = peer.link()
                && match self.has(Change::ShardIds) {
                    true => {
                        self.shards.are_same(node, self.me())
                            && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
                    }
                    false => node == master || peer.master == Some(master),
                }
            {
                self.send_form(node, link, &message, short.as_ref(), out);
            }
        }
    }

    /// The same with a short header, if it is a message that clients published (DV-25).
    fn short_form(&self, body: &Body, out: &mut Context<'_>) -> Option<Arc<Message>> {
        let is_published = matches!(body, Body::Publish(..) | Body::PublishShard(..));
        (is_published && self.has(Change::PublishIsShort)).then(|| {
            let header = Header::short(out.registry.node(NodeId::NOBODY));
            Arc::new(Message { header, body: body.clone() })
        })
    }

    /// Sends a message in the form that the node understands.
    fn send_form(
        &mut self,
        node: NodeIx,
        link: LinkId,
        message: &Arc<Message>,
        short: Option<&Arc<Message>>,
        out: &mut Context<'_>,
    ) {
        let understood = short.filter(|_| {
            // Since Valkey 9.1 a node first has to answer on this link.
            let since = self.links.get(link).map_or(i64::MAX, |link| link.ctime);
            let may_come = self.view.pong_received(node) >= since || !self.has(Change::ShortAfterPong);
            self.view.flags(node).any(NodeFlags::LIGHT_PUBLISH) && may_come
        });
        self.send(link, Arc::clone(understood.unwrap_or(message)), out);
    }

    /// Sends a message to one node on my outbound link; `false` if there is none, and the message is lost (LK-3).
    pub(super) fn send_to(&mut self, node: NodeIx, body: Body, data: &Data, out: &mut Context<'_>) -> bool {
        let Some(link) = self.view.peer(node).link() else { return false };
        let header = self.header(data, out);
        self.send(link, Arc::new(Message { header, body }), out);
        true
    }

    /// Sends an UPDATE with the slots of `owner`, except those that the owner stopped claiming (WR-15).
    pub(super) fn send_update(
        &mut self,
        to: NodeIx,
        owner: NodeIx,
        data: &Data,
        out: &mut Context<'_>,
    ) -> bool {
        let peer = self.view.peer(owner);
        let slots = match self.keeps(Rule::UpdatesTellClaims) {
            true => self.slots.still_claimed(&peer.slots),
            false => peer.slots.clone(),
        };
        let update = Update { node: owner, config_epoch: peer.config_epoch, slots };
        self.send_to(to, Body::Update(update), data, out)
    }
}
