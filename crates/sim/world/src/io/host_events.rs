//! What the owner of an application's host sees of the world.

use std::net::SocketAddr;

use rcsim_scenario::Span;

use crate::event::TerminalIx;

/// Identifies the host of an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ApplicationHost(pub(crate) TerminalIx);

/// Identifies a TCP connection of an application. No two connections of a run have the same ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId(pub(crate) u32);

/// Why a connection could not be opened, or broke.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StreamError {
    /// No node has the name.
    UnknownHost,
    /// Nothing listens on the port (ECONNREFUSED).
    Refused,
    /// The other host does not know the connection any more (ECONNRESET).
    Reset,
    /// TCP has given up waiting for an answer (ETIMEDOUT).
    TimedOut,
}

/// Input for an application, or a fault of its process.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HostEvent {
    /// A connection is established.
    Connected {
        /// The connection.
        stream: StreamId,
        /// The address of the application's end.
        local: SocketAddr,
    },
    /// A connection has arrived on a listening port. Only programs listen.
    Accepted {
        /// The connection.
        stream: StreamId,
        /// The address of the application's end.
        local: SocketAddr,
        /// The address of the other end.
        remote: SocketAddr,
    },
    /// The send buffer of a connection with limited buffers has room for this many bytes.
    Writable(StreamId, u64),
    /// Bytes have arrived.
    Data(StreamId, Vec<u8>),
    /// The node has closed the connection, or its process has died. Later writes are ignored.
    EndOfStream(StreamId),
    /// The connection could not be opened, or broke. Later writes are ignored.
    Failed(StreamId, StreamError),
    /// The application must not run until it is resumed or killed. Its input waits.
    Paused,
    /// The pause has ended.
    Resumed,
    /// From now on its input is up to this late; zero ends that.
    Slowed(Span),
    /// SIGTERM. Only programs get it; other applications are killed instead.
    Terminated,
    /// The application is dead, and its connections are closed without further events.
    Killed,
    /// The application was dead, and has to start anew.
    Restarted,
}
