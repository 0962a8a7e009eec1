//! The CLIENT TRACKING table: which clients cache which keys, and which connection gets their invalidations.
//!
//! A client is recorded for each key that it reads, until the key changes. A BCAST client is notified of all keys with
//! its prefixes. As in Redis, the entries of clients that have left or stopped tracking stay until their keys change.
//! Rules: CM-35. `invalidations` sends the messages.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;
use litemap::LiteMap;
use rcsim_protocol::key_hash::KeyHash;

use super::clients::Clients;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;

/// The CLIENT TRACKING state of one client.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientTracking {
    pub(crate) mode: TrackingMode,
    /// The ID of the client that receives the invalidations (REDIRECT); 0 for no redirection.
    pub(crate) redirect: u64,
    /// The REDIRECT client was gone when an invalidation was due.
    pub(crate) is_redirect_broken: bool,
    /// The client has sent CLIENT CACHING for its next command.
    pub(crate) is_next_chosen: bool,
    /// The key prefixes that the client tracks in BCAST mode.
    pub(crate) prefixes: BTreeSet<Bytes>,
}

/// The options of CLIENT TRACKING.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TrackingMode {
    pub(crate) broadcasts: bool,
    /// OPTIN: only keys that are read right after CLIENT CACHING YES are tracked.
    pub(crate) opts_in: bool,
    /// OPTOUT: all keys are tracked, except those read right after CLIENT CACHING NO.
    pub(crate) opts_out: bool,
    /// NOLOOP: the client gets no invalidations for its own writes.
    pub(crate) spares_own: bool,
}

impl ClientTracking {
    /// Whether the keys that the current command reads are to be tracked.
    pub(crate) fn remembers(&self) -> bool {
        let TrackingMode { broadcasts, opts_in, opts_out, .. } = self.mode;
        !(broadcasts || opts_in && !self.is_next_chosen || opts_out && self.is_next_chosen)
    }
}

/// The BCAST clients of one prefix, and its keys that changed in this event loop iteration.
#[derive(Clone, Debug, Default)]
struct PrefixChanges {
    /// The clients to notify.
    clients: BTreeSet<ConnectionId>,
    /// The changed keys, each with the client that changed it first.
    keys: BTreeMap<Bytes, Option<ConnectionId>>,
}

/// The content of an invalidation message.
#[derive(Clone, Debug)]
pub(crate) enum Invalidation {
    /// These keys have changed.
    Keys(Vec<Bytes>),
    /// All keys are gone, after a flush.
    All,
}

/// The tracking table of all clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tracking {
    /// How many clients track keys.
    pub(crate) clients: usize,
    /// For each key, the IDs of the clients that have read it.
    readers: IndexMap<Bytes, BTreeSet<u64>, KeyHash>,
    /// `tracking_total_items`: the sum of the readers of all keys.
    items: usize,
    prefixes: LiteMap<Bytes, PrefixChanges>,
    /// Invalidations for the client whose command is running; they are sent after its reply.
    pub(crate) pending: Vec<Invalidation>,
    /// The declared KEYS of the running script.
    pub(crate) script_keys: Vec<Bytes>,
}

impl Tracking {
    /// Records that a client has read a key.
    pub(crate) fn remember(&mut self, key: &[u8], client: u64) {
        let readers = match self.readers.get_mut(key) {
            Some(readers) => readers,
            None => self.readers.entry(Bytes::from(key)).or_default(),
        };
        self.items += usize::from(readers.insert(client));
    }

    /// Removes a changed or evicted key from the table, and returns the IDs of its readers.
    pub(crate) fn forget(&mut self, key: &[u8]) -> BTreeSet<u64> {
        let readers = self.readers.swap_remove(key).unwrap_or_default();
        self.items -= readers.len();
        readers
    }

    /// Empties the table after a flush.
    pub(crate) fn forget_all(&mut self) {
        self.readers.clear();
        self.items = 0;
    }

    /// The number of tracked keys, of their readers, and of BCAST prefixes.
    pub(crate) fn sizes(&self) -> [usize; 3] {
        [self.readers.len(), self.items, self.prefixes.len()]
    }

    /// The tracked key at an index in arbitrary order, for picking one at random.
    pub(crate) fn key_at(&self, place: usize) -> Option<Bytes> {
        self.readers.get_index(place).map(|(key, _)| Bytes::clone(key))
    }

    /// Subscribes a BCAST client to a key prefix.
    pub(crate) fn add_prefix(&mut self, prefix: &Bytes, client: ConnectionId) {
        self.prefixes.entry(Bytes::clone(prefix)).or_default().clients.insert(client);
    }

    /// Unsubscribes a BCAST client from a key prefix.
    pub(crate) fn remove_prefix(&mut self, prefix: &[u8], client: ConnectionId) {
        if let Some(changes) = self.prefixes.get_mut(prefix) {
            changes.clients.remove(&client);
            if changes.clients.is_empty() {
                self.prefixes.remove(prefix);
            }
        }
    }

    /// Queues a changed key for the BCAST clients of its prefixes; they are notified at the end of the event loop
    /// iteration.
    pub(crate) fn queue_for_matching_prefixes(&mut self, key: &Bytes, author: Option<ConnectionId>) {
        for (prefix, changes) in &mut self.prefixes {
            if key.starts_with(prefix) {
                changes.keys.entry(Bytes::clone(key)).or_insert(author);
            }
        }
    }

    /// Takes the queued BCAST invalidations, one list of keys per prefix and client. `spares_own` returns whether a
    /// client has set NOLOOP.
    pub(crate) fn take_broadcasts(
        &mut self,
        spares_own: impl Fn(ConnectionId) -> bool,
    ) -> Vec<(ConnectionId, Vec<Bytes>)> {
        let mut told = Vec::new();
        for (_, changes) in self.prefixes.iter_mut().filter(|(_, changes)| !changes.keys.is_empty()) {
            let keys = std::mem::take(&mut changes.keys);
            for client in &changes.clients {
                let spared = spares_own(*client).then_some(*client);
                let is_told = |author: &Option<ConnectionId>| spared.is_none() || *author != spared;
                let keys =
                    keys.iter().filter(|(_, author)| is_told(author)).map(|(key, _)| Bytes::clone(key));
                told.push((*client, keys.collect()));
            }
        }
        told.retain(|(_, keys): &(_, Vec<Bytes>)| !keys.is_empty());
        told
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self, clients: &Clients) -> usize {
        assert_eq!(
            self.items,
            self.readers.values().map(BTreeSet::len).sum::<usize>(),
            "the number of tracked items"
        );
        let mut tracking_clients = 0;
        let mut prefixes = 0;
        for (connection, session) in clients.sessions() {
            let Some(tracking) = &session.tracking else { continue };
            let is_listed =
                |prefix: &Bytes| self.prefixes.get(prefix).is_some_and(|it| it.clients.contains(&connection));
            assert!(tracking.prefixes.iter().all(is_listed), "a prefix of {connection:?} is not tracked");
            tracking_clients += 1;
            prefixes += tracking.prefixes.len();
        }
        let listed: usize = self.prefixes.values().map(|it| it.clients.len()).sum();
        assert_eq!(
            (self.clients, listed),
            (tracking_clients, prefixes),
            "the tracking clients and their prefixes"
        );
        self.readers.len() + prefixes
    }
}
