//! Records what the hosts do on the wire, for packet captures.
//!
//! Nothing is recorded unless [`Network::start_capture`] was called. Recording never changes a run.

use rcsim_engine::Nanos;

use super::Network;
use super::connection::{ConnId, End};
use crate::hosts::HostIx;

/// An action of one end of a TCP connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TcpEvent<P> {
    /// When the event happened.
    pub at: Nanos,
    /// The connection.
    pub conn: ConnId,
    /// The hosts of the opener and the acceptor.
    pub hosts: [HostIx; 2],
    /// The listening port.
    pub port: u16,
    /// The end that acts.
    pub end: End,
    /// What the sender does.
    pub action: TcpAction<P>,
}

/// What one end of a TCP connection does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TcpAction<P> {
    /// The sender asks for a connection.
    Syn,
    /// The sender accepts the connection.
    SynAck,
    /// The sender completes the handshake.
    Established,
    /// The sender sends a message.
    Send(P),
    /// The sender has sent everything.
    Fin,
    /// The sender refuses the connection, or does not know it any more.
    Reset,
    /// The sender repeats what was not acknowledged: the first packet, or all of it.
    Retransmit {
        /// Whether the sender repeats everything.
        all: bool,
    },
    /// The next message, or the end of the stream, has arrived at it.
    Receive,
}

impl<P> Network<P> {
    /// From now on the actions of all connections are recorded.
    pub fn start_capture(&mut self) {
        self.capture.get_or_insert_default();
    }

    /// The actions since the last call, in order.
    pub fn take_captured(&mut self) -> Vec<TcpEvent<P>> {
        self.capture.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Records an action, if a capture was started.
    #[inline]
    pub(super) fn record(
        &mut self,
        at: Nanos,
        conn: ConnId,
        end: End,
        action: impl FnOnce() -> TcpAction<P>,
    ) {
        if self.capture.is_some() {
            self.record_now(at, conn, end, action());
        }
    }

    #[cold]
    fn record_now(&mut self, at: Nanos, conn: ConnId, end: End, action: TcpAction<P>) {
        let (Some(capture), Some(connection)) = (&mut self.capture, self.connections.get(conn)) else {
            return;
        };
        let hosts = [End::Opener, End::Acceptor].map(|end| connection.host(end));
        capture.push(TcpEvent { at, conn, hosts, port: connection.port, end, action });
    }
}
