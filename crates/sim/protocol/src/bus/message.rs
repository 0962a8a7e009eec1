//! Every message of the bus as a type: one header, one body (rules WR-2 … WR-12).
//!
//! Ids and addresses are interned, slot sets shared: building, sending and reading a message copies no names.
//! The codec converts them to bytes.

use std::fmt;
use std::sync::Arc;

use super::gossip::Gossip;
use super::names::AnnouncedNames;
use crate::epoch::Epoch;
use crate::flags::NodeFlags;
use crate::node_id::NodeId;
use crate::offset::Offset;
use crate::registry::{AddressIx, NodeIx};
use crate::slot_set::SlotSet;

/// The length of the fixed header on the wire, in bytes (rule WR-2).
pub const HEADER_LEN: u32 = 2256;
/// The length of a short header on the wire, in bytes (DV-25).
pub const SHORT_HEADER_LEN: u32 = 16;
/// The length of one gossip entry on the wire, in bytes (rule WR-4).
pub const GOSSIP_LEN: u32 = 104;

/// The length of the extension with a shard id on the wire, in bytes.
const SHARD_LEN: u32 = 48;
/// The length of the extension with a secret on the wire, in bytes.
const SECRET_LEN: u32 = 48;
/// The length of the extension with a forgotten node on the wire, in bytes.
const FORGOTTEN_LEN: u32 = 56;

/// The type of a message, with its number on the wire (rule WR-3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u16)]
pub enum MessageKind {
    /// "Are you there?", with gossip.
    Ping = 0,
    /// The answer to PING and MEET, and the way to announce a change, with gossip.
    Pong = 1,
    /// A PING that makes the receiver add the sender to its table.
    Meet = 2,
    /// "This node has failed."
    Fail = 3,
    /// A message of PUBLISH.
    Publish = 4,
    /// "May I have your vote?"
    AuthRequest = 5,
    /// "You have my vote."
    AuthAck = 6,
    /// "These slots are another node's."
    Update = 7,
    /// "Pause your clients, I am taking over."
    MfStart = 8,
    /// A message of a module.
    Module = 9,
    /// A message of SPUBLISH.
    PublishShard = 10,
    /// "You do not have my vote" (DV-137).
    AuthNack = 11,
}

impl MessageKind {
    /// All kinds, in the order of their numbers.
    pub const ALL: [MessageKind; 12] = [
        MessageKind::Ping,
        MessageKind::Pong,
        MessageKind::Meet,
        MessageKind::Fail,
        MessageKind::Publish,
        MessageKind::AuthRequest,
        MessageKind::AuthAck,
        MessageKind::Update,
        MessageKind::MfStart,
        MessageKind::Module,
        MessageKind::PublishShard,
        MessageKind::AuthNack,
    ];

    /// The name in CLUSTER INFO's statistics (rule WR-3).
    pub const fn name(self) -> &'static str {
        match self {
            MessageKind::Ping => "ping",
            MessageKind::Pong => "pong",
            MessageKind::Meet => "meet",
            MessageKind::Fail => "fail",
            MessageKind::Publish => "publish",
            MessageKind::AuthRequest => "auth-req",
            MessageKind::AuthAck => "auth-ack",
            MessageKind::Update => "update",
            MessageKind::MfStart => "mfstart",
            MessageKind::Module => "module",
            MessageKind::PublishShard => "publishshard",
            MessageKind::AuthNack => "auth-nack",
        }
    }

    /// The kind with this number on the wire (rule WR-3).
    pub fn from_number(number: u16) -> Option<MessageKind> {
        MessageKind::ALL.get(number as usize).copied()
    }

    /// The kind with this statistics name.
    pub fn from_name(name: &str) -> Option<MessageKind> {
        MessageKind::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

impl fmt::Display for MessageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A message of the bus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The state of the sender.
    pub header: Header,
    /// The contents that depend on the kind of message.
    pub body: Body,
}

/// The state of the sender, which every message contains (rules WR-2, WR-16).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The sender's id.
    pub sender: NodeIx,
    /// The sender's address as it announces it; the IP is blank unless `cluster-announce-ip` is set.
    pub address: AddressIx,
    /// The sender's current epoch.
    pub current_epoch: Epoch,
    /// The sender's config epoch; a replica with a known master sends its master's.
    pub config_epoch: Epoch,
    /// A master's replication offset, a replica's applied offset.
    pub offset: Offset,
    /// The slots it claims; a replica sends its master's.
    pub slots: SlotSet,
    /// The sender's master, if it is a replica and knows one.
    pub master: Option<NodeIx>,
    /// The sender's complete flag word, MYSELF included (rule FL-12).
    pub flags: NodeFlags,
    /// Whether the sender considers the cluster failed (informational: receivers ignore it, rule ST-10).
    pub cluster_failed: bool,
    /// Whether the sender is a master that paused its clients for a manual failover.
    pub paused: bool,
    /// Whether voters must grant this vote request although the master has not failed (manual failover).
    pub force_ack: bool,
    /// Whether the sender says that it understands extensions of heartbeats; with extensions it has to (WR-7, DV-2).
    pub extensions: bool,
    /// Whether the message has only a short header, which says nothing of its sender: all other fields are blank then
    /// (DV-25).
    pub is_short: bool,
}

impl Header {
    /// The header of a message that says nothing of its sender (DV-25). `nobody` is [`NodeId::NOBODY`].
    pub fn short(nobody: NodeIx) -> Header {
        Header {
            sender: nobody,
            address: AddressIx::BLANK,
            current_epoch: Epoch::ZERO,
            config_epoch: Epoch::ZERO,
            offset: Offset::ZERO,
            slots: SlotSet::empty(),
            master: None,
            flags: NodeFlags::NONE,
            cluster_failed: false,
            paused: false,
            force_ack: false,
            extensions: false,
            is_short: true,
        }
    }
}

/// The contents of a message, by kind. With a tag of its own, the kind is read with one instruction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Body {
    /// A PING.
    Ping(Heartbeat),
    /// A PONG.
    Pong(Heartbeat),
    /// A MEET.
    Meet(Heartbeat),
    /// FAIL: the node that failed.
    Fail(NodeIx),
    /// PUBLISH: channel and message.
    Publish(Arc<[u8]>, Arc<[u8]>),
    /// FAILOVER_AUTH_REQUEST.
    AuthRequest,
    /// FAILOVER_AUTH_ACK.
    AuthAck,
    /// UPDATE.
    Update(Update),
    /// MFSTART.
    MfStart,
    /// MODULE: module id (opaque bytes), type, payload.
    Module([u8; 8], u8, Arc<[u8]>),
    /// PUBLISHSHARD: channel and message.
    PublishShard(Arc<[u8]>, Arc<[u8]>),
    /// FAILOVER_AUTH_NACK.
    AuthNack(Refusal),
}

/// The body of FAILOVER_AUTH_NACK (DV-137).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The epoch of the refused request.
    pub epoch: Epoch,
    /// The number of the reason on the wire.
    pub reason: u8,
}

impl Refusal {
    /// The voter has only just started.
    pub const STARTING: u8 = 1;
    /// The request's epoch is older than the voter's.
    pub const OLD_EPOCH: u8 = 2;
    /// The voter has voted in this epoch.
    pub const ALREADY_VOTED: u8 = 3;
    /// The voter takes the candidate for a master.
    pub const REQUESTER_IS_MASTER: u8 = 4;
    /// The voter does not know the candidate's master.
    pub const UNKNOWN_MASTER: u8 = 5;
    /// The voter has not flagged that master FAIL.
    pub const MASTER_UP: u8 = 6;
    /// A slot of the request has an owner with a newer config epoch.
    pub const STALE_SLOTS: u8 = 7;

    /// Whether the voter may well grant the request of a new election.
    pub fn is_about_this_election(self) -> bool {
        [Refusal::OLD_EPOCH, Refusal::ALREADY_VOTED, Refusal::STALE_SLOTS].contains(&self.reason)
    }
}

impl Body {
    /// Makes it a PING, a PONG, or else a MEET, in the memory of the heartbeat that it was. The caller overwrites that.
    #[inline]
    pub fn reuse_as(&mut self, kind: MessageKind) -> &mut Heartbeat {
        let heartbeat = match std::mem::replace(self, Body::MfStart) {
            Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat) => heartbeat,
            _ => Heartbeat::default(),
        };
        // What stands there in the meantime has nothing to drop.
        std::mem::forget(std::mem::replace(
            self,
            match kind {
                MessageKind::Ping => Body::Ping(heartbeat),
                MessageKind::Pong => Body::Pong(heartbeat),
                _ => Body::Meet(heartbeat),
            },
        ));
        let (Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat)) = self else {
            unreachable!("it was made a heartbeat")
        };
        heartbeat
    }
}

/// The body of PING, PONG and MEET.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Heartbeat {
    /// The gossip entries: the sender's view of other nodes.
    pub gossip: Gossip,
    /// The sender's hostname, if it announces one (ping extension 0, rule WR-6).
    pub hostname: Option<Arc<str>>,
    /// What versions after 7.0 say besides, if anything (DV-2).
    pub extensions: Option<Box<Extensions>>,
}

/// What heartbeats of versions after 7.0 say besides (DV-2).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Extensions {
    /// The id of the sender's shard (DV-1).
    pub shard: Option<NodeId>,
    /// Nodes that were forgotten, and for how many seconds that lasts (DV-3).
    pub forgotten: Vec<(NodeId, u64)>,
    /// The secret that the nodes of a cluster of Redis 8 share. Valkey takes it for the address at which clients reach
    /// the sender (DV-2).
    pub secret: Option<NodeId>,
    /// The sender's node name, client address and availability zone (DV-109).
    pub names: Option<Arc<AnnouncedNames>>,
}

impl Extensions {
    /// The length of the extensions on the wire, in bytes.
    fn wire_len(&self) -> u32 {
        self.shard.map_or(0, |_| SHARD_LEN)
            + self.forgotten.len() as u32 * FORGOTTEN_LEN
            + self.secret.map_or(0, |_| SECRET_LEN)
            + self.names.as_ref().map_or(0, |names| names.wire_len())
    }
}

/// The body of UPDATE: the slots and the config epoch of one owner (rule WR-10).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    /// The owner.
    pub node: NodeIx,
    /// The owner's config epoch.
    pub config_epoch: Epoch,
    /// The owner's slots.
    pub slots: SlotSet,
}

impl Message {
    /// The message's kind.
    #[inline]
    pub const fn kind(&self) -> MessageKind {
        match &self.body {
            Body::Ping(_) => MessageKind::Ping,
            Body::Pong(_) => MessageKind::Pong,
            Body::Meet(_) => MessageKind::Meet,
            Body::Fail(_) => MessageKind::Fail,
            Body::Publish(..) => MessageKind::Publish,
            Body::AuthRequest => MessageKind::AuthRequest,
            Body::AuthAck => MessageKind::AuthAck,
            Body::Update(_) => MessageKind::Update,
            Body::MfStart => MessageKind::MfStart,
            Body::Module(..) => MessageKind::Module,
            Body::PublishShard(..) => MessageKind::PublishShard,
            Body::AuthNack(_) => MessageKind::AuthNack,
        }
    }

    /// The heartbeat body of a PING, PONG or MEET.
    #[inline]
    pub const fn heartbeat(&self) -> Option<&Heartbeat> {
        match &self.body {
            Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat) => Some(heartbeat),
            _ => None,
        }
    }

    /// The message's length on the wire, in bytes (rules WR-5 … WR-12).
    #[inline]
    pub fn wire_len(&self) -> u32 {
        (if self.header.is_short { SHORT_HEADER_LEN } else { HEADER_LEN })
            + match &self.body {
                Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat) => heartbeat.wire_len(),
                Body::Fail(_) => 40,
                Body::Publish(channel, message) | Body::PublishShard(channel, message) => {
                    8 + channel.len() as u32 + message.len() as u32
                }
                Body::AuthRequest | Body::AuthAck | Body::MfStart => 0,
                Body::AuthNack(_) => 16,
                Body::Update(_) => 2096,
                Body::Module(_, _, payload) => 13 + payload.len() as u32,
            }
    }
}

impl Heartbeat {
    /// The heartbeat's length on the wire: entries, then the hostname extension padded to 8 (rules WR-5, WR-6).
    #[inline]
    pub fn wire_len(&self) -> u32 {
        let extension = match &self.hostname {
            Some(name) if !name.is_empty() => 8 + (name.len() as u32 + 1).next_multiple_of(8),
            _ => 0,
        };
        let later = self.extensions.as_ref().map_or(0, |extensions| extensions.wire_len());
        self.gossip.len() as u32 * GOSSIP_LEN + extension + later
    }
}
