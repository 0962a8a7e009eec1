//! The TCP connections of a process.

/// Identifies a TCP connection of one process and its children. A number is never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SocketId {
    /// The process opened the connection, and chose the number.
    Opened(u32),
    /// The connection came from outside, and the host chose the number.
    Accepted(u32),
}

/// The reason why a connection failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SocketError {
    /// ECONNREFUSED.
    Refused,
    /// ECONNRESET.
    Reset,
    /// ETIMEDOUT.
    TimedOut,
}
