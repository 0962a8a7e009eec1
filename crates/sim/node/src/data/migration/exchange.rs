//! A blocking exchange of commands and replies with another node's client port, as MIGRATE does it.
//!
//! Rules: MG-1, MG-8. Redis uses blocking sockets for this, so nothing else runs in the process meanwhile, not even its
//! timer.

use rcsim_observe::reason::MigrateStage;
use rcsim_protocol::{Command, Reply};

/// The ID of a MIGRATE connection to another node's client port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TargetId(pub u32);

/// Commands to send to another node, with a timeout. The process blocks until the replies come or the exchange fails.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// The connection to use.
    pub target: TargetId,
    /// The host (address or name) and port to connect to; `None` if the connection is already open. An invalid port is
    /// `None`, and makes the host lookup fail.
    pub open: Option<(String, Option<u16>)>,
    /// The commands, sent as one pipeline.
    pub commands: Vec<Command>,
    /// The timeout for connecting and for each reply, in ms (MG-1).
    pub timeout_ms: u64,
    /// Whether a connection attempt that times out ends the exchange. Otherwise the first write waits for the connection
    /// for another timeout, and then fails (DV-116).
    pub ends_at_connect_timeout: bool,
}

/// The result of an exchange.
#[derive(Clone, Debug)]
pub struct Exchanged {
    /// The replies that arrived, in the order of the commands.
    pub replies: Vec<Reply>,
    /// The failure that ended the exchange before all replies arrived, if any.
    pub failure: Option<ExchangeFailure>,
}

/// The failure of an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExchangeFailure {
    /// The step that failed.
    pub stage: ExchangeStage,
    /// True for a timeout; false if the connection was refused, reset or closed.
    pub timed_out: bool,
}

/// A step of an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExchangeStage {
    /// Opening the connection. A refused connection is only noticed at the first write (MG-8).
    Connect,
    /// Sending the commands.
    Write,
    /// Waiting for a reply.
    Read,
}

impl ExchangeStage {
    /// Converts the stage to the type that events use.
    pub(crate) fn to_event_stage(self) -> MigrateStage {
        match self {
            ExchangeStage::Connect => MigrateStage::Connect,
            ExchangeStage::Write => MigrateStage::Write,
            ExchangeStage::Read => MigrateStage::Read,
        }
    }
}
