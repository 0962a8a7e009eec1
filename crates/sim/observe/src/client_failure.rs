//! Failed operations of clients, counted by client, node and reason.

use std::sync::Arc;

use crate::record::Place;

/// How an operation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientFailureKind {
    /// They were refused, or never reached a node: they had no effect.
    Failed,
    /// They were sent and the client gave up waiting: they may have had an effect.
    Unknown,
    /// They were sent and still wait for an answer.
    Hanging,
    /// They were due while the client waited for others, and were never sent.
    NotSent,
}

impl ClientFailureKind {
    /// Whether the client still waits for the answer, or never sent the operation.
    pub const fn is_unanswered(self) -> bool {
        matches!(self, ClientFailureKind::Hanging | ClientFailureKind::NotSent)
    }
}

/// Operations of one client that failed for the same reason within a short time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientFailure {
    /// Number of the client, from 0.
    pub client: u32,
    /// The node that was asked last; `None` if none was, or none is at that address.
    pub node: Option<Place>,
    /// The error text of the node, or a description of what the client noticed. For operations that were not sent:
    /// the problem of the operations before them.
    pub why: Arc<str>,
    /// How they failed.
    pub kind: ClientFailureKind,
    /// How many.
    pub count: u64,
    /// When the first one failed, or since when it waits, in ns.
    pub first_ns: u64,
    /// When the last one failed, or the time until which they waited, in ns.
    pub last_ns: u64,
}
