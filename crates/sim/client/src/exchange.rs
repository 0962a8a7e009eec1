//! The inputs and effects of a client.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::{Operation, Redirection};
use rcsim_protocol::{Command, Reply};

/// An input of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientEvent {
    /// The client starts. Sent once.
    Start,
    /// The time of a [`ClientEffect::Wake`] has come. Additional wake-ups do no harm.
    Wake,
    /// A connection is established.
    Connected(u32),
    /// A connection was closed or could not be opened.
    Closed(u32, ConnectionEnd),
    /// The next reply on a connection.
    Reply(u32, Reply),
}

/// How a connection ended, as reported by the socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionEnd {
    /// The node closed it, or the process died.
    Closed,
    /// The remote host does not know the connection (ECONNRESET).
    Reset,
    /// No process listens on the port (ECONNREFUSED).
    Refused,
    /// The remote host did not respond (ETIMEDOUT).
    TimedOut,
}

impl ConnectionEnd {
    /// The text for reports.
    pub const fn reason(self) -> &'static str {
        match self {
            ConnectionEnd::Closed => "connection closed by the node",
            ConnectionEnd::Reset => "connection reset",
            ConnectionEnd::Refused => "connection refused",
            ConnectionEnd::TimedOut => "connection timed out",
        }
    }
}

/// Why an operation failed, or why others had to wait for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureReason {
    /// The error text of the node, or a description of what the client noticed.
    pub why: Arc<str>,
    /// The address of the node that gave this reason or owes the reply; `None` if nothing was sent.
    pub asked: Option<SocketAddr>,
    /// When the client first met this reason, in ns; 0 if the reason is that nothing came.
    pub since_ns: u64,
}

/// Operations that are overdue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unanswered {
    /// The number of overdue operations.
    pub count: u64,
    /// Whether the operations were sent. The others never started, because they were due behind operations without a reply.
    pub is_sent: bool,
    /// When the oldest of them was due, in ns.
    pub since_ns: u64,
    /// What the operations are waiting for.
    pub failure: FailureReason,
}

/// Takes the effects of a client, in their order.
pub trait ClientEffects {
    /// Takes the next one.
    fn push(&mut self, effect: ClientEffect);

    /// Learns that the node at the other end of a connection has replied with MOVED or ASK.
    fn note_redirection(&mut self, _conn: u32, _redirection: Redirection) {}
}

impl ClientEffects for Vec<ClientEffect> {
    fn push(&mut self, effect: ClientEffect) {
        Vec::push(self, effect);
    }
}

/// An effect of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientEffect {
    /// Open a connection. The client chooses the number and never uses it twice.
    Connect {
        /// The connection's number.
        conn: u32,
        /// The address of the node.
        address: SocketAddr,
    },
    /// Send a command on an established connection. Replies arrive in the order of the commands.
    Send {
        /// The connection's number.
        conn: u32,
        /// The command.
        command: Command,
    },
    /// Close a connection. Later input from it is ignored.
    Close {
        /// The connection's number.
        conn: u32,
    },
    /// Send a [`ClientEvent::Wake`] at this virtual time. Earlier requests stay in force.
    Wake {
        /// The time in ns.
        at_ns: u64,
    },
    /// An operation has ended.
    Done {
        /// The operation with its outcome. `answered_by` is empty, because a client knows addresses but not places.
        operation: Operation,
        /// The address of the node that replied last, if any.
        answered_by: Option<SocketAddr>,
        /// Why the operation failed; `None` if it succeeded.
        failure: Option<FailureReason>,
    },
    /// Operations were due but could not start, and the client will not catch up on them.
    Skipped(Unanswered),
}
