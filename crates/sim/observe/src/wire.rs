//! What the hosts do on the wire, for packet captures.

use std::net::SocketAddr;

/// An action of one end of a TCP connection of the simulated network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WireEvent {
    /// When it happened, in virtual ns.
    pub at_ns: u64,
    /// The connection.
    pub connection: WireConnection,
    /// Whether the end that opened the connection acts; otherwise the one that accepted it.
    pub by_opener: bool,
    /// What it does.
    pub action: WireAction,
}

/// A TCP connection with the addresses of its ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WireConnection {
    /// Unique among the connections that exist at the same time.
    pub slot: u32,
    /// The number of earlier connections with the same slot.
    pub generation: u32,
    /// The address of the end that opened it.
    pub opener: SocketAddr,
    /// The address of the end that accepted it.
    pub acceptor: SocketAddr,
}

/// What one end of a TCP connection does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WireAction {
    /// It asks for a connection.
    Syn,
    /// It accepts the connection.
    SynAck,
    /// It completes the handshake.
    Established,
    /// It sends a message with these bytes.
    Send(Vec<u8>),
    /// It has sent everything.
    Fin,
    /// It refuses the connection, or does not know it any more.
    Reset,
    /// It repeats what was not acknowledged: the first packet, or all of it.
    Retransmit {
        /// Whether it repeats everything.
        all: bool,
    },
    /// The next message, or the end of the stream, has arrived at it.
    Receive,
}
