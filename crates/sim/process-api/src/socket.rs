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

/// The options of a program's connection that its host carries out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TcpOptions {
    /// SO_SNDBUF in bytes.
    pub send_buffer: Option<u64>,
    /// TCP_USER_TIMEOUT in ms.
    pub user_timeout_ms: Option<u64>,
    /// TCP_SYNCNT.
    pub syn_retries: Option<u64>,
    /// SO_LINGER with a time of 0.
    pub resets_on_close: bool,
}

/// The settings of the kernel that concern sockets. The default is a machine with plenty of everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tuning {
    /// The bytes that a connection accepts before it asks the host for room (`tcp_wmem`).
    pub send_buffer: u64,
    /// The limit on the backlog that `listen` is given (`somaxconn`).
    pub longest_backlog: u32,
    /// If set, the kernel is short of memory, and this seed decides which writes it takes only in part.
    pub short_write_seed: Option<u64>,
}

impl Default for Tuning {
    fn default() -> Self {
        Self { send_buffer: 4 << 20, longest_backlog: 4096, short_write_seed: None }
    }
}
