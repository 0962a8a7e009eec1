//! From a message to its packet.

use super::{
    EXT_DATA, EXTENSION_FORGOTTEN, EXTENSION_HEADER_LEN, EXTENSION_HOSTNAME, EXTENSION_SECRET,
    EXTENSION_SHARD, FORCE_ACK, IP_LEN, PAUSED, SHORT, SIGNATURE, VERSION,
};
use crate::address::NodeAddress;
use crate::bus::gossip::GossipEntry;
use crate::bus::message::{Body, Heartbeat, Message, Update};
use crate::bus::names::NameValue;
use crate::node_id::NodeId;
use crate::registry::Registry;

/// The packet of this message; its length is [`Message::wire_len`].
///
/// Panics if the message holds an index of another registry, or more than 65535 gossip entries.
pub fn encode(message: &Message, registry: &Registry) -> Vec<u8> {
    let mut packet = Vec::with_capacity(message.wire_len() as usize);
    encode_into(message, registry, &mut packet);
    packet
}

/// Appends the packet of this message to `out`; otherwise like [`encode`].
pub fn encode_into(message: &Message, registry: &Registry, out: &mut Vec<u8>) {
    let start = out.len();
    let mut writer = PacketWriter { out, registry };
    writer.header(message);
    match &message.body {
        Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat) => writer.heartbeat(heartbeat),
        Body::Fail(node) => writer.bytes(registry.id(*node).as_bytes()),
        Body::Publish(channel, text) | Body::PublishShard(channel, text) => writer.publish(channel, text),
        Body::AuthRequest | Body::AuthAck | Body::MfStart => (),
        Body::AuthNack(refusal) => {
            writer.u64(refusal.epoch.0);
            writer.bytes(&[refusal.reason, 0, 0, 0, 0, 0, 0, 0]);
        }
        Body::Update(update) => writer.update(update),
        Body::Module(id, kind, payload) => writer.module(id, *kind, payload),
    }
    debug_assert_eq!(out.len() - start, message.wire_len() as usize, "{:?}", message.kind());
}

struct PacketWriter<'a> {
    out: &'a mut Vec<u8>,
    registry: &'a Registry,
}

impl PacketWriter<'_> {
    /// Rule WR-2, from top to bottom.
    fn header(&mut self, message: &Message) {
        let header = &message.header;
        if header.is_short {
            return self.short_header(message);
        }
        let address = self.registry.address_of(header.address);
        let heartbeat = message.heartbeat();
        let entries = heartbeat.map_or(0, |heartbeat| heartbeat.gossip.len());
        let later = heartbeat.and_then(|heartbeat| heartbeat.extensions.as_deref());
        let extensions = u16::from(heartbeat.and_then(hostname).is_some())
            + later.map_or(0, |later| {
                u16::from(later.shard.is_some())
                    + later.forgotten.len() as u16
                    + u16::from(later.secret.is_some())
                    + later.names.as_ref().map_or(0, |names| names.extensions().count() as u16)
            });
        self.bytes(&SIGNATURE);
        self.u32(message.wire_len());
        self.u16(VERSION);
        self.u16(address.port);
        self.u16(message.kind() as u16);
        self.u16(entries.try_into().expect("a heartbeat holds at most 65535 gossip entries"));
        self.u64(header.current_epoch.0);
        self.u64(header.config_epoch.0);
        self.u64(header.offset.0 as u64);
        self.bytes(self.registry.id(header.sender).as_bytes());
        self.bytes(&header.slots.to_wire());
        let master = header.master.map_or(NodeId::NOBODY, |master| self.registry.id(master));
        self.bytes(master.as_bytes());
        self.ip(&address);
        self.u16(extensions);
        self.bytes(&[0; 30]);
        self.u16(address.pport);
        self.u16(address.cport);
        self.u16(header.flags.0);
        let message_flags = [
            (header.paused, PAUSED),
            (header.force_ack, FORCE_ACK),
            (header.extensions || extensions > 0, EXT_DATA),
        ];
        let message_flags = message_flags.iter().filter(|(on, _)| *on).fold(0, |bits, (_, bit)| bits | bit);
        self.bytes(&[header.cluster_failed.into(), message_flags, 0, 0]);
    }

    /// DV-25: the same first fields, and nothing of the sender.
    fn short_header(&mut self, message: &Message) {
        self.bytes(&SIGNATURE);
        self.u32(message.wire_len());
        self.u16(VERSION);
        self.u16(0);
        self.u16(SHORT | message.kind() as u16);
        self.u16(0);
    }

    /// Rules WR-5 and WR-6.
    fn heartbeat(&mut self, heartbeat: &Heartbeat) {
        heartbeat.gossip.iter().for_each(|entry| self.gossip(&entry));
        if let Some(name) = hostname(heartbeat) {
            let padded = (name.len() as u32 + 1).next_multiple_of(8);
            self.extension(EXTENSION_HOSTNAME, padded);
            self.padded(name.as_bytes(), padded as usize);
        }
        let Some(extensions) = &heartbeat.extensions else { return };
        for (kind, value) in extensions.names.iter().flat_map(|names| names.extensions()) {
            let length = value.padded_len();
            self.extension(kind, length);
            match value {
                NameValue::Text(text) => self.padded(text.as_bytes(), length as usize),
                NameValue::Port(port) => self.padded(&port.to_be_bytes(), length as usize),
                NameValue::Number(number) => self.padded(&number.to_be_bytes(), length as usize),
            }
        }
        for (node, seconds) in &extensions.forgotten {
            self.extension(EXTENSION_FORGOTTEN, 48);
            self.bytes(node.as_bytes());
            self.u64(*seconds);
        }
        if let Some(shard) = extensions.shard {
            self.extension(EXTENSION_SHARD, 40);
            self.bytes(shard.as_bytes());
        }
        if let Some(secret) = extensions.secret {
            self.extension(EXTENSION_SECRET, 40);
            self.bytes(secret.as_bytes());
        }
    }

    /// The header of an extension with a payload of this length.
    fn extension(&mut self, kind: u16, length: u32) {
        self.u32(EXTENSION_HEADER_LEN + length);
        self.u16(kind);
        self.u16(0);
    }

    /// Rule WR-4, from top to bottom.
    fn gossip(&mut self, entry: &GossipEntry) {
        let card = self.registry.card_of(entry.card);
        let address = self.registry.address_of(card.address);
        self.bytes(self.registry.id(card.node).as_bytes());
        self.u32(entry.ping_sent);
        self.u32(entry.pong_received);
        self.ip(&address);
        self.u16(address.port);
        self.u16(address.cport);
        self.u16(card.flags.0);
        self.u16(address.pport);
        self.u16(0);
    }

    /// Rule WR-10.
    fn update(&mut self, update: &Update) {
        self.u64(update.config_epoch.0);
        self.bytes(self.registry.id(update.node).as_bytes());
        self.bytes(&update.slots.to_wire());
    }

    /// Rule WR-11.
    fn publish(&mut self, channel: &[u8], text: &[u8]) {
        self.u32(channel.len() as u32);
        self.u32(text.len() as u32);
        self.bytes(channel);
        self.bytes(text);
    }

    /// Rule WR-12.
    fn module(&mut self, id: &[u8; 8], kind: u8, payload: &[u8]) {
        self.bytes(id);
        self.u32(payload.len() as u32);
        self.bytes(&[kind]);
        self.bytes(payload);
    }

    fn ip(&mut self, address: &NodeAddress) {
        self.padded(&address.ip.map(|host| host.to_bytes()).unwrap_or_default(), IP_LEN);
    }

    fn padded(&mut self, bytes: &[u8], length: usize) {
        let end = self.out.len() + length;
        self.bytes(bytes);
        self.out.resize(end, 0);
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    fn u16(&mut self, number: u16) {
        self.bytes(&number.to_be_bytes());
    }

    fn u32(&mut self, number: u32) {
        self.bytes(&number.to_be_bytes());
    }

    fn u64(&mut self, number: u64) {
        self.bytes(&number.to_be_bytes());
    }
}

/// The hostname that is sent: an empty one is none (rule WR-7).
fn hostname(heartbeat: &Heartbeat) -> Option<&str> {
    heartbeat.hostname.as_deref().filter(|name| !name.is_empty())
}
