//! The request of an application that a timeline entry waits for.

use std::fmt;

use rcsim_protocol::Command;

use super::{ActionKind, Awaited, Span, When};
use crate::keys::words;

words! {
    /// When an entry acts on the request that it has waited for.
    RequestMoment {
        /// the request is held back until the fault is in place
        Before = "before",
        /// the node has executed it, and its reply is held back until the fault is in place
        BeforeReply = "before-reply",
        /// its reply has reached the sender's host, and the next request is held back
        After = "after",
    }
}

words! {
    /// The option of CLUSTER FAILOVER.
    FailoverOption {
        /// the master pauses its writes until the replica has all of them
        Manual = "manual",
        /// the replica starts its election without the master
        Force = "force",
        /// the replica promotes itself without an election
        Takeover = "takeover",
    }
}

impl FailoverOption {
    /// The command for the replica.
    pub fn command(self) -> Command {
        match self {
            FailoverOption::Manual => Command::new(["CLUSTER", "FAILOVER"]),
            _ => Command::new(["CLUSTER", "FAILOVER", &self.word().to_ascii_uppercase()]),
        }
    }
}

/// Selects requests. The fields are the keys of `when`, and missing ones match everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RequestFilter {
    /// The name, perhaps with the first arguments, or [`RequestFilter::ANY_WRITE`].
    pub command: String,
    /// An argument.
    pub key: Option<String>,
    /// The beginning of a key.
    pub key_prefix: Option<String>,
    /// A glob pattern for a key.
    pub key_pattern: Option<String>,
    /// The sender.
    pub host: Option<String>,
    /// `None` for the action's default.
    pub moment: Option<RequestMoment>,
}

impl RequestFilter {
    /// The name that stands for all commands that may change keys.
    pub const ANY_WRITE: &str = "*";

    /// The trigger for the `nth` of these requests, from 1.
    pub fn trigger(self, nth: u32) -> When {
        When::OnRequest { request: self, nth, after: Span::ZERO }
    }

    /// The moment at which an action of this kind acts.
    pub fn moment_for(&self, action: ActionKind) -> RequestMoment {
        use ActionKind::{Failover, LagReplicas, LoseReply, LoseWrite, MoveSlot, ResetConnection};
        self.moment.unwrap_or(match action {
            LoseReply | LoseWrite => RequestMoment::BeforeReply,
            ResetConnection | MoveSlot | Failover | LagReplicas => RequestMoment::Before,
            _ => RequestMoment::After,
        })
    }
}

/// Such as `INCR cart:* from app`.
impl fmt::Display for RequestFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.command == Self::ANY_WRITE { "a write" } else { &self.command })?;
        self.key.iter().chain(&self.key_pattern).try_for_each(|key| write!(f, " {key}"))?;
        self.key_prefix.iter().try_for_each(|prefix| write!(f, " {prefix}*"))?;
        self.host.iter().try_for_each(|host| write!(f, " from {host}"))
    }
}

impl When {
    /// The requests that an entry waits for, with the number of the one that triggers it.
    pub fn request(&self) -> Option<(&RequestFilter, u32)> {
        match self {
            When::OnRequest { request, nth, .. }
            | When::Following { awaits: Awaited::Request { request, nth }, .. } => Some((request, *nth)),
            _ => None,
        }
    }
}
