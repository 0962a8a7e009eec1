//! The state of one client connection.
//!
//! Rules: CM-3, RD-14.

use std::collections::VecDeque;
use std::net::SocketAddr;

use rcsim_protocol::{Command, Offset};

use super::output_buffer::OutputBuffer;
use super::{Replies, Subscribed, Transaction};
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::server::acl::DEFAULT;
use crate::server::commands::client::LibraryInfo;
use crate::server::tracking::ClientTracking;

/// The state of one client connection.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    /// The client ID (CLIENT ID), assigned in order of connection.
    pub(crate) id: u64,
    /// The client's address.
    pub(crate) remote: SocketAddr,
    /// The name from CLIENT SETNAME; empty if none.
    pub(crate) name: String,
    /// Further details that the client has set about itself, such as its library (CLIENT SETINFO).
    pub(crate) claims: LibraryInfo,
    /// The RESP version: 2 or 3.
    pub(crate) protocol: i64,
    /// The Unix time in ms at which the client connected; `last_ms` is that of its last command.
    pub(crate) opened_ms: i64,
    pub(crate) last_ms: i64,
    /// The name of the client's last command.
    pub(crate) last_command: &'static str,
    /// CLIENT NO-EVICT is on.
    pub(crate) is_kept: bool,
    /// CLIENT NO-TOUCH is on: reads do not update a key's LRU or LFU data (DV-75).
    pub(crate) leaves_untouched: bool,
    /// CLIENT IMPORT-SOURCE is on: in import mode, the client sees expired keys (DV-131).
    pub(crate) is_import_source: bool,
    pub(crate) replies: Replies,
    /// The number of complete replies and messages so far.
    pub(in crate::server) sent_replies: u64,
    pub(crate) output: OutputBuffer,
    /// The connection closes after the reply to the current command.
    pub(crate) is_closing: bool,
    /// The database that the client has selected (DV-57).
    pub(crate) database: DatabaseId,
    /// The client has sent READONLY (CM-3).
    pub(crate) read_only: bool,
    /// The client has sent ASKING, which applies to its next command or transaction (RD-14).
    pub(crate) asking: bool,
    /// The client has authenticated, or no password was required when it connected.
    pub(crate) authenticated: bool,
    /// The client's ACL user; `None` means `default`.
    pub(crate) user: Option<Bytes>,
    /// The client's pub/sub subscriptions.
    pub(crate) subscribed: Subscribed,
    /// The client's CLIENT TRACKING options; `None` if tracking is off.
    pub(crate) tracking: Option<ClientTracking>,
    /// The commands queued since MULTI; `None` outside a transaction.
    pub(crate) transaction: Option<Transaction>,
    /// The keys that the client has watched with WATCH.
    pub(crate) watched: Vec<Watch>,
    /// The replication offset after the client's last command, which WAIT waits for (RP-24).
    pub(crate) wrote_until: Offset,
    /// The replication offset before the client's last command ran, which tells whether that command wrote (DV-115).
    pub(crate) offset_before_command: Offset,
    /// The replicas have acknowledged the client's pending CLUSTER SETSLOT, so it can now run here (DV-23).
    pub(crate) is_replicated: bool,
    /// The reason why the client's last command has no reply yet, if it is blocked.
    pub(crate) blocked: Option<Blocked>,
    /// The commands that arrived while the client was blocked.
    pub(crate) waiting: VecDeque<Command>,
}

/// A key that a client has watched with WATCH.
#[derive(Clone, Debug)]
pub(crate) struct Watch {
    pub(crate) database: DatabaseId,
    pub(crate) key: Bytes,
    /// The key's change count at the time of WATCH.
    pub(crate) changes: u64,
    /// The key had already expired at the time of WATCH.
    pub(crate) was_expired: bool,
}

/// The reason why a client is blocked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Blocked {
    /// The client's command waits for the end of a client pause (MF-11).
    Paused,
    /// The client's SHUTDOWN is in progress (RB-7).
    Shutdown,
    /// The client waits for replica ACKs (RP-24).
    ForAcks(AckWait),
    /// The client's MIGRATE waits for the target, and blocks the whole process (MG-1).
    Migrating,
    /// The client's command writes a file, and blocks the whole process.
    Disk,
    /// The client's script is still running (CM-32).
    Script,
    /// The client is blocked on keys, as in BLPOP.
    ForKeys,
}

impl Blocked {
    /// Whether the blocked command is run again from its start when the client is unblocked.
    pub(super) fn reruns_command_when_unblocked(self) -> bool {
        let is_replicated = |wait: AckWait| wait.purpose == AckPurpose::Command;
        self == Blocked::Paused || matches!(self, Blocked::ForAcks(wait) if is_replicated(wait))
    }
}

/// A client's wait until enough replicas have acknowledged a replication offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AckWait {
    pub(crate) purpose: AckPurpose,
    /// The replication offset that the replicas must acknowledge.
    pub(crate) offset: Offset,
    /// The number of replicas that must acknowledge.
    pub(crate) replicas: i64,
    /// The Unix time in ms at which the wait times out; `None` for no timeout.
    pub(crate) until_ms: Option<i64>,
}

/// The reason why a client waits for replica ACKs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AckPurpose {
    /// The client sent WAIT, whose reply is the number of replicas that acknowledged.
    Count,
    /// The client sent WAITAOF, and waits until the replicas, and optionally the master, have fsynced its writes
    /// (DV-28).
    Durability {
        /// Whether the master's own fsync is required too.
        with_master: bool,
    },
    /// The client's CLUSTER SETSLOT must reach the replicas before it runs on the master (DV-23).
    Command,
}

impl Session {
    /// Whether the client is connected through the loopback interface (CF-39).
    pub(crate) fn is_local(&self) -> bool {
        self.remote.ip().is_loopback()
    }

    /// The name of the client's ACL user.
    pub(crate) fn user(&self) -> &[u8] {
        self.user.as_deref().unwrap_or(DEFAULT)
    }

    /// The reply to CLIENT GETREDIR: the ID of the client that gets the invalidations, 0 without redirection, -1 if
    /// tracking is off.
    pub(crate) fn redirect(&self) -> i64 {
        self.tracking.as_ref().map_or(-1, |tracking| tracking.redirect as i64)
    }

    pub(in crate::server) fn new(id: u64, remote: SocketAddr, authenticated: bool, now_ms: i64) -> Session {
        Session {
            id,
            remote,
            name: String::new(),
            claims: LibraryInfo::default(),
            protocol: 2,
            opened_ms: now_ms,
            last_ms: now_ms,
            last_command: "NULL",
            is_kept: false,
            leaves_untouched: false,
            is_import_source: false,
            replies: Replies::new(),
            sent_replies: 0,
            output: OutputBuffer::default(),
            is_closing: false,
            database: DatabaseId::FIRST,
            read_only: false,
            asking: false,
            authenticated,
            user: None,
            subscribed: Subscribed::default(),
            tracking: None,
            transaction: None,
            watched: Vec::new(),
            wrote_until: Offset::ZERO,
            offset_before_command: Offset::ZERO,
            is_replicated: false,
            blocked: None,
            waiting: VecDeque::new(),
        }
    }
}
