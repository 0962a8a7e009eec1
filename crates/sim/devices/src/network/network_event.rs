//! The interface between network and world: network events ([`NetworkEvent`]) and their results ([`Delivery`]).

use rcsim_engine::Nanos;

use super::burst::Burst;
use super::connection::{ConnId, End, Label};
use super::rules::RuleId;
use crate::hosts::HostIx;

/// The class of a message, for rules that only affect some messages. The world assigns the numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct MessageClass(pub u8);

impl MessageClass {
    /// The class of packets without a message: handshakes, ends of streams, resets.
    pub const NONE: MessageClass = MessageClass(u8::MAX);
}

/// A future network event. It passes through the engine's queue and must be returned to [`super::Network::pass`]
/// unchanged, unless it has [`NetworkEvent::refusals`].
#[derive(Clone, Debug)]
pub struct NetworkEvent<P>(pub(super) Signal<P>);

impl<P> NetworkEvent<P> {
    /// The message that arrives with this event, with its connection and the receiving end.
    #[inline]
    pub fn message(&self) -> Option<(ConnId, End, &P)> {
        match &self.0 {
            Signal::Packet { conn, from, packet: StreamPacket::Data(payload), .. } => {
                Some((*conn, from.other(), payload))
            }
            _ => None,
        }
    }

    /// The rule with an aim whose last hit this event reports.
    pub fn spent_rule(&self) -> Option<RuleId> {
        if let Signal::Spent(rule) = self.0 { Some(rule) } else { None }
    }

    /// The burst of connection requests whose refusals arrive with this event.
    #[inline]
    pub fn refusals(&self) -> Option<&Burst> {
        if let Signal::Refusals(burst) = &self.0 { Some(burst) } else { None }
    }

    /// Takes the message out.
    #[inline(always)]
    pub fn into_message(self) -> Option<P> {
        match self.0 {
            Signal::Packet { packet: StreamPacket::Data(payload), .. } => Some(payload),
            _ => None,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) enum Signal<P> {
    /// A connection request arrives.
    Syn { conn: ConnId, attempt: u8 },
    /// A burst of connection requests arrives.
    Syns(Box<Burst>),
    /// The refusals of a burst arrive at the opener.
    Refusals(Box<Burst>),
    /// The timeout of a connection request.
    SynTimer { conn: ConnId, attempt: u8 },
    /// The answer to a connection request arrives at the opener. If it accepts, it has the `boot` of the acceptor's host.
    SynAnswer { conn: ConnId, attempt: u8, accepted: Option<u8> },
    /// A packet of the ordered stream arrives.
    Packet { conn: ConnId, from: End, class: MessageClass, bytes: u32, packet: StreamPacket<P> },
    /// The host of `from` retransmits unacknowledged data.
    Retransmit { conn: ConnId, from: End },
    /// A reset arrives at this end.
    Reset { conn: ConnId, to: End },
    /// The keepalive probes of the acceptor were not answered.
    Keepalive { conn: ConnId },
    /// A rule with an aim has hit its last message.
    Spent(RuleId),
}

/// A packet of the ordered stream.
#[derive(Clone, Debug)]
pub(super) enum StreamPacket<P> {
    /// The last step of the handshake, which establishes the acceptor's end.
    Ack,
    /// A message.
    Data(P),
    /// The end of the stream.
    Fin,
    /// A reset that a rule has put in the place of a message.
    Reset,
}

/// A packet with the properties that affect its transport.
#[derive(Clone, Debug)]
pub(super) struct Parcel<P> {
    pub(super) class: MessageClass,
    pub(super) bytes: u32,
    pub(super) packet: StreamPacket<P>,
}

impl<P> Parcel<P> {
    /// A packet without a message.
    pub(super) fn empty(packet: StreamPacket<P>) -> Self {
        Self { class: MessageClass::NONE, bytes: 0, packet }
    }
}

/// An event for one end of a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery<P> {
    /// The host of that end.
    pub host: HostIx,
    /// The connection.
    pub conn: ConnId,
    /// Which end of it.
    pub end: End,
    /// The label that the process has set for that end.
    pub label: Label,
    /// The event.
    pub what: What<P>,
}

/// An event for one end of a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum What<P> {
    /// Opener: the connection is established.
    Connected,
    /// Acceptor: there is a new connection.
    Accepted {
        /// The listening port.
        port: u16,
        /// The host of the opener. The connection may already be closed when a process handles this.
        from: HostIx,
    },
    /// Opener: the connection failed.
    ConnectFailed(Ended),
    /// A message has arrived.
    Message(P),
    /// The connection is closed for this end, and must not be used any more.
    Closed(Ended),
}

/// Why a connection was closed, as reported by the socket.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Ended {
    /// The other end closed it, or its process died (end of file).
    Finished,
    /// The remote host does not know the connection (ECONNRESET).
    Reset,
    /// The port is closed (ECONNREFUSED).
    Refused,
    /// There was no answer (ETIMEDOUT).
    TimedOut,
}

/// The result of [`super::Network::send`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sent {
    /// The message will arrive at this time, unless it is blocked on its way.
    InTransit(Nanos),
    /// The message is kept at the sender, because the path or an earlier message is blocked.
    Held,
    /// A rule dropped the message, or replaced it by a reset.
    Dropped,
    /// This end is not open.
    NotOpen,
}
