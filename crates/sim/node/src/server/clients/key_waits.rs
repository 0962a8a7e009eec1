//! Clients that are blocked on keys (BLPOP, XREAD and others), in the order in which they blocked.

use rcsim_protocol::Command;

use crate::command_table::{DataHandler, Declaration};
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::input::ConnectionId;

/// A client that is blocked on keys.
#[derive(Clone, Debug)]
pub(crate) struct KeyWait {
    pub(crate) connection: ConnectionId,
    pub(crate) declaration: &'static Declaration,
    /// The blocking command; `run` retries it when a key changes.
    pub(crate) command: Command,
    pub(crate) run: DataHandler,
    pub(crate) database: DatabaseId,
    /// The keys that the client waits on, each with its change count at the last check.
    pub(crate) keys: Vec<(Bytes, u64)>,
    /// The Unix time in ms at which the wait times out; `None` for no timeout.
    pub(crate) until_ms: Option<i64>,
}

/// All clients that are blocked on keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyWaits {
    waits: Vec<KeyWait>,
    /// The total change count of watched keys when the blocked clients were last served.
    pub(crate) served_until: u64,
    /// Clients that were just unblocked; their queued commands run at the end of the turn.
    freed: Vec<ConnectionId>,
}

impl KeyWaits {
    /// Whether no client is blocked on keys.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.waits.is_empty()
    }

    /// Adds a blocked client at the end of the queue.
    pub(crate) fn add(&mut self, wait: KeyWait) {
        self.waits.push(wait);
    }

    /// All blocked clients, longest waiting first.
    pub(crate) fn all(&self) -> &[KeyWait] {
        &self.waits
    }

    /// The connections of the blocked clients, longest waiting first.
    pub(crate) fn connections(&self) -> impl Iterator<Item = ConnectionId> {
        self.waits.iter().map(|wait| wait.connection)
    }

    /// The keys of one blocked client, for updating their change counts.
    pub(crate) fn keys_mut(&mut self, index: usize) -> &mut [(Bytes, u64)] {
        &mut self.waits[index].keys
    }

    /// Marks a client as unblocked, so that its queued commands run at the end of the turn.
    pub(crate) fn free(&mut self, connection: ConnectionId) {
        self.freed.push(connection);
    }

    /// Takes the clients that were unblocked since the last call.
    pub(crate) fn take_unblocked(&mut self) -> Vec<ConnectionId> {
        std::mem::take(&mut self.freed)
    }

    /// Whether any unblocked client is waiting to be resumed.
    pub(crate) fn has_unblocked(&self) -> bool {
        !self.freed.is_empty()
    }

    /// Removes and returns a client's wait, if it is blocked on keys.
    pub(crate) fn take(&mut self, connection: ConnectionId) -> Option<KeyWait> {
        let index = self.waits.iter().position(|wait| wait.connection == connection)?;
        Some(self.waits.remove(index))
    }
}
