//! The random steps of a comparison: packets of members and strangers, CLUSTER commands, and time.
//!
//! Every address in a packet or command belongs to a member, so neither side connects to anything else.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use rcsim_engine::{Stream, Streams};
use rcsim_protocol::bus::codec::encode;
use rcsim_protocol::bus::{Body, Extensions, GossipEntry, Header, Heartbeat, Message, MessageKind, Update};
use rcsim_protocol::{
    AddressIx, Card, Change, Command, Epoch, NodeAddress, NodeFlags, NodeId, NodeIx, Offset, Registry,
    SlotSet,
};

use super::Way;
use super::members::{ELSEWHERE, GROUPS, Members};

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// A step for both sides.
pub(super) enum BusStep {
    /// One packet arrives, or several at once.
    Packets(Vec<(Way, Vec<u8>)>),
    /// A client sends a command.
    Command(Command),
    /// Some ticks of the timer.
    Time,
}

/// How often each kind of packet is drawn.
const KINDS: &[(MessageKind, u32)] = &[
    (MessageKind::Ping, 30),
    (MessageKind::Pong, 26),
    (MessageKind::Meet, 4),
    (MessageKind::Fail, 6),
    (MessageKind::AuthRequest, 9),
    (MessageKind::AuthAck, 7),
    (MessageKind::Update, 14),
    (MessageKind::MfStart, 4),
];

/// The same for later versions, whose published messages have a form of their own (DV-25).
const LATER_KINDS: &[(MessageKind, u32)] = &[(MessageKind::Publish, 3), (MessageKind::PublishShard, 2)];

/// Flags that a member may have for another one. The last one, no role, is told by no real node. Valkey learns no
/// epoch of such a node, and Valkey 9 ends when it speaks.
const OPINIONS: &[u16] = &[1, 1, 2, 5, 9, 9 | 256, 65, 5, 0];

/// Commands; `N` is a node of the table, `S` a slot, `M` the address of a member.
const COMMANDS: &[&str] = &[
    "ADDSLOTS S",
    "ADDSLOTS S S",
    "DELSLOTS S",
    "SETSLOT S NODE N",
    "SETSLOT S NODE N",
    "SETSLOT S IMPORTING N",
    "SETSLOT S MIGRATING N",
    "SETSLOT S STABLE",
    "BUMPEPOCH",
    "FORGET N",
    "REPLICATE N",
    "FAILOVER",
    "FAILOVER FORCE",
    "FAILOVER FORCE",
    "FAILOVER TAKEOVER",
    "SET-CONFIG-EPOCH 7",
    "SAVECONFIG",
    "FLUSHSLOTS",
    "MEET M",
    "RESET SOFT",
];

/// Commands of later versions besides.
const LATER_COMMANDS: &[&str] = &["REPLICATE NO ONE", "PUBLISH news hello", "SPUBLISH C hello"];

/// Channels in slots of the members: 3 and 25.
const CHANNELS: &[&str] = &["ccg", "n14"];

/// The steps of one seed.
pub(super) struct Steps {
    dice: Stream,
    /// The ids under which each member has spoken.
    spoken_as: BTreeSet<(usize, NodeId)>,
}

impl Steps {
    pub(super) fn new(streams: &Streams) -> Steps {
        Steps { dice: streams.stream("differential on the bus", &[]), spoken_as: BTreeSet::new() }
    }

    /// The next step, and its description. `links` is the number of open links, `epoch` the current epoch of both sides.
    pub(super) fn next(
        &mut self,
        members: &Members,
        links: &BTreeMap<Way, usize>,
        epoch: u64,
    ) -> (String, BusStep) {
        match self.dice.below(40) {
            0 => ("time passes".to_owned(), BusStep::Time),
            1..=6 => self.command(members),
            7..=11 => self.packets(members, links, epoch),
            _ => {
                let (text, way, packet) = self.packet(members, links, epoch);
                (text, BusStep::Packets(vec![(way, packet)]))
            }
        }
    }

    /// Several packets that are ready in one turn of the event loop, which reads one socket after the other.
    fn packets(&mut self, members: &Members, links: &BTreeMap<Way, usize>, epoch: u64) -> (String, BusStep) {
        let count = 2 + self.below(4);
        let drawn: Vec<_> = (0..count).map(|_| self.packet(members, links, epoch)).collect();
        let order: Vec<Way> = drawn.iter().map(|(_, way, _)| *way).collect();
        let mut packets = drawn;
        packets.sort_by_key(|(_, way, _)| order.iter().position(|first| first == way));
        let texts: Vec<&str> = packets.iter().map(|(text, ..)| text.as_str()).collect();
        let text = format!("at once:\n  {}", texts.join("\n  "));
        (text, BusStep::Packets(packets.into_iter().map(|(_, way, packet)| (way, packet)).collect()))
    }

    fn command(&mut self, members: &Members) -> (String, BusStep) {
        let version = members.version();
        let is_later = version.has(Change::ShardIds) && self.dice.chance(1, 8);
        let form = match self.pick(if is_later { LATER_COMMANDS } else { COMMANDS }) {
            "REPLICATE NO ONE" if !version.has(Change::ReplicaCanLeave) => "BUMPEPOCH",
            form => form,
        };
        let words = form.split(' ').flat_map(|word| match word {
            "N" if self.dice.chance(1, 6) => vec![Members::me().to_string()],
            "N" => vec![members.id(self.below(members.nodes())).to_string()],
            "S" => vec![self.below(usize::from(GROUPS) * 10).to_string()],
            "M" => {
                let (port, cport) = members.ports(self.below(members.nodes()));
                vec!["127.0.0.1".to_owned(), port.to_string(), cport.to_string()]
            }
            "C" => vec![self.pick(CHANNELS).to_owned()],
            other => vec![other.to_owned()],
        });
        let prefix = (!form.contains("PUBLISH")).then(|| "CLUSTER".to_owned());
        let words: Vec<String> = prefix.into_iter().chain(words).collect();
        (words.join(" "), BusStep::Command(Command::new(words)))
    }

    fn packet(
        &mut self,
        members: &Members,
        links: &BTreeMap<Way, usize>,
        epoch: u64,
    ) -> (String, Way, Vec<u8>) {
        let mut registry = Registry::new();
        let member = self.below(members.nodes());
        let answers = self.dice.chance(1, 3);
        let has_link = links.get(&Way::Outbound(member)) == Some(&1);
        let way = if answers && has_link { Way::Outbound(member) } else { Way::Inbound(member) };
        let header = self.header(member, members, epoch, &mut registry);
        let body = self.body(member, members, epoch, header.extensions, &mut registry);
        let is_published = matches!(body, Body::Publish(..) | Body::PublishShard(..));
        let is_short =
            is_published && members.version().has(Change::PublishIsShort) && self.dice.chance(3, 4);
        let header = if is_short { Header::short(registry.node(NodeId::NOBODY)) } else { header };
        let message = Message { header, body };
        let mut text = super::belief::describe(way, &message, &registry);
        if let Some(heartbeat) = message.heartbeat() {
            let said = |entry: GossipEntry| {
                let card = registry.card_of(entry.card);
                format!(" [{} {}]", &registry.id(card.node).to_string()[..1], card.flags)
            };
            text.extend(heartbeat.gossip.iter().map(said));
        }
        (text, way, encode(&message, &registry))
    }

    fn header(&mut self, member: usize, members: &Members, epoch: u64, registry: &mut Registry) -> Header {
        // Sometimes the sender's id is that of another node, or of the tested one.
        let sender = if self.dice.chance(1, 30) { self.anybody(members) } else { members.id(member) };
        self.spoken_as.insert((member, sender));
        let place = if self.dice.chance(1, 30) { ELSEWHERE } else { member };
        let master = self.dice.chance(3, 8).then(|| self.anybody(members)).filter(|master| *master != sender);
        let mut flags = if master.is_some() { NodeFlags::SLAVE } else { NodeFlags::MASTER };
        flags.set(NodeFlags::NOFAILOVER, self.dice.chance(1, 10));
        // Now and then a member seems to be of 7.0.
        let version = members.version();
        let is_later = version.has(Change::ShardIds) && !self.dice.chance(1, 10);
        if is_later {
            flags |= version.announced_flags();
            let may_see_it = version.has(Change::BestReplicaStandsNow) && master.is_some();
            flags.set(NodeFlags::MASTER_FAILED, may_see_it && self.dice.chance(1, 3));
        }
        let claims = self.dice.chance(4, 5);
        Header {
            sender: registry.node(sender),
            address: address(place, None, members, registry),
            current_epoch: self.epoch(epoch),
            config_epoch: self.epoch(epoch),
            offset: Offset(i64::from(self.dice.below(100))),
            slots: if claims { self.slots() } else { SlotSet::empty() },
            master: master.map(|master| registry.node(master)),
            flags,
            cluster_failed: self.dice.chance(1, 5),
            paused: self.dice.chance(1, 6),
            force_ack: self.dice.chance(1, 4),
            extensions: is_later,
            is_short: false,
        }
    }

    fn body(
        &mut self,
        sender: usize,
        members: &Members,
        epoch: u64,
        is_later: bool,
        registry: &mut Registry,
    ) -> Body {
        match self.kind(members) {
            MessageKind::Ping => Body::Ping(self.heartbeat(sender, members, is_later, registry)),
            MessageKind::Pong => Body::Pong(self.heartbeat(sender, members, is_later, registry)),
            MessageKind::Meet => Body::Meet(self.heartbeat(sender, members, is_later, registry)),
            MessageKind::Publish => Body::Publish(b"news"[..].into(), b"hello"[..].into()),
            MessageKind::PublishShard => Body::PublishShard(b"news"[..].into(), b"hello"[..].into()),
            MessageKind::Fail => Body::Fail(registry.node(self.anybody(members))),
            MessageKind::AuthRequest => Body::AuthRequest,
            MessageKind::AuthAck => Body::AuthAck,
            MessageKind::Update => Body::Update(Update {
                node: registry.node(self.anybody(members)),
                config_epoch: self.epoch(epoch),
                slots: self.slots(),
            }),
            _ => Body::MfStart,
        }
    }

    fn heartbeat(
        &mut self,
        sender: usize,
        members: &Members,
        is_later: bool,
        registry: &mut Registry,
    ) -> Heartbeat {
        let entries = [0, 0, 1, 2, 3][self.below(5)];
        let gossip = (0..entries).map(|_| {
            let member = self.below(members.nodes());
            let node: NodeIx = registry.node(members.id(member));
            let last = usize::from(members.version().has(Change::EpochsComeFromMasters));
            let flags = NodeFlags(self.pick(&OPINIONS[..OPINIONS.len() - last]));
            let address = address(member, Some(LOCALHOST), members, registry);
            GossipEntry { card: registry.card(Card { node, address, flags }), ping_sent: 0, pong_received: 0 }
        });
        let gossip = gossip.collect();
        Heartbeat {
            gossip,
            hostname: None,
            extensions: if is_later { self.extensions(sender, members) } else { None },
        }
    }

    /// What a later version says besides gossip. A member mostly names its shard, sometimes another one, and may forget
    /// a node (DV-1 to DV-3), but never itself: a server goes on with the record that it has just deleted.
    fn extensions(&mut self, sender: usize, members: &Members) -> Option<Box<Extensions>> {
        let other = self.dice.chance(1, 10).then(|| self.below(members.nodes()));
        let shard = self.dice.chance(3, 4).then(|| members.shard(other.unwrap_or(sender)));
        let forgotten = self.dice.chance(1, 20).then(|| self.anybody(members));
        let forgotten = forgotten.filter(|node| !self.spoken_as.contains(&(sender, *node)));
        let says_any = shard.is_some() || forgotten.is_some();
        let forgotten = forgotten.map(|node| (node, 60)).into_iter().collect();
        says_any.then(|| Box::new(Extensions { shard, forgotten, ..Extensions::default() }))
    }

    fn kind(&mut self, members: &Members) -> MessageKind {
        let later = if members.version().has(Change::ShardIds) { LATER_KINDS } else { &[] };
        let mut left = self.dice.below(KINDS.iter().chain(later).map(|(_, weight)| weight).sum());
        for (kind, weight) in KINDS.iter().chain(later) {
            match left.checked_sub(*weight) {
                Some(rest) => left = rest,
                None => return *kind,
            }
        }
        MessageKind::Ping
    }

    /// An epoch; mostly near the current one, where the result depends on it.
    fn epoch(&mut self, current: u64) -> Epoch {
        let near = current + u64::from(self.dice.below(4));
        Epoch(if self.dice.chance(1, 2) { near.saturating_sub(1) } else { self.dice.below_u64(current + 1) })
    }

    fn slots(&mut self) -> SlotSet {
        Members::slots((0..GROUPS).filter(|_| self.dice.chance(1, 4)))
    }

    /// A member, a stranger, or the tested node.
    fn anybody(&mut self, members: &Members) -> NodeId {
        match self.below(members.nodes() + 1) {
            member if member < members.nodes() => members.id(member),
            _ => Members::me(),
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.dice.below(bound as u32) as usize
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }
}

fn address(member: usize, ip: Option<IpAddr>, members: &Members, registry: &mut Registry) -> AddressIx {
    let (port, cport) = members.ports(member);
    registry.address(NodeAddress { ip: ip.map(Into::into), port, cport, pport: 0 })
}
