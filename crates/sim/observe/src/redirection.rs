//! The MOVED and ASK replies that simulated clients receive.

use rcsim_protocol::Slot;

/// A node has redirected a simulated client. Only the checkers learn of it; it is no part of a fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Redirection {
    /// The reply.
    pub kind: RedirectionKind,
    /// The slot of the request's keys.
    pub slot: Slot,
    /// When the client first sent the request to any node, in ns. The node has decided since then.
    pub invoked_ns: u64,
}

/// The reply that redirects a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RedirectionKind {
    /// MOVED.
    Moved,
    /// MOVED for a request to which an accepted ASKING applies (RD-14).
    MovedAfterAsking,
    /// ASK.
    Ask,
}
