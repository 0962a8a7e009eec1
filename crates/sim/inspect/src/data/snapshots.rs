//! The keys of a server, read from snapshots.
//!
//! A snapshot forks the process and takes about a millisecond. It is therefore taken only when a key is needed, and is
//! kept until the server's counters show a change.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use rcsim_formats::rdb;
use rcsim_formats::value::{Bytes, DatabaseId, KeyEntry, digest};
use rcsim_process_api::{BinaryProcess, Query};
use rcsim_protocol::{Slot, key_slot};

use super::expiries::Expiries;
use super::info::{KeyTotals, RemovalCounts, WriteCount, query_number};

/// The reason why the keys of a server are unknown, as a clause for users.
pub(super) type Obstacle = &'static str;

const NO_SNAPSHOT: Obstacle = "the server cannot write a snapshot for rcsim";
const UNREADABLE: Obstacle = "the server's snapshot has a format or a data type that rcsim cannot read";

/// The counters of which at least one changes with the keys, unless the server loads a data set, saves in FLUSHALL
/// or begins to trim slots.
type Counters = (KeyTotals, WriteCount, RemovalCounts);

/// The keys in a snapshot.
#[derive(Debug, Default)]
pub(super) struct Keys {
    /// The keys of database 0, which clients use.
    pub entries: BTreeMap<Bytes, KeyEntry>,
    /// The number of keys of each slot that has some.
    pub counts: BTreeMap<Slot, usize>,
    /// The digest that a simulated node with these keys has.
    pub digest: u64,
    /// The part of `digest` that each slot with keys makes up.
    pub slot_digests: BTreeMap<Slot, u64>,
    pub expiries: Arc<Expiries>,
}

#[derive(Clone, Debug)]
struct Snapshot {
    keys: Arc<Keys>,
    counters: Option<Counters>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Snapshots {
    /// The result for the present state of the process.
    current: OnceLock<Result<Snapshot, Obstacle>>,
    /// The last snapshot before the process ran again.
    previous: Option<Snapshot>,
    /// The reason for the first failure.
    obstacle: OnceLock<Obstacle>,
    /// Whether snapshots lack the keys of a trim that has been neither begun nor propagated.
    pub(super) is_trim_deferred: bool,
}

impl Snapshots {
    /// The server's keys now; `None` if they are unknown.
    pub(super) fn keys(&self, process: &dyn BinaryProcess) -> Option<&Keys> {
        match self.current.get_or_init(|| self.take(process)) {
            Ok(snapshot) => Some(&snapshot.keys),
            Err(obstacle) => {
                self.obstacle.get_or_init(|| obstacle);
                None
            }
        }
    }

    /// Without TTLs, this takes no snapshot.
    pub(super) fn expiries(&self, process: &dyn BinaryProcess) -> Result<Arc<Expiries>, Obstacle> {
        if KeyTotals::query(process).is_some_and(|it| it.keys_with_ttl + it.keys_with_field_ttl == 0) {
            return Ok(Arc::default());
        }
        let snapshot = self.current.get_or_init(|| self.take(process)).as_ref();
        snapshot.map(|it| it.keys.expiries.clone()).map_err(|obstacle| *obstacle)
    }

    /// The reason why the keys were unknown when they were needed, if they ever were.
    pub(super) fn obstacle(&self) -> Option<Obstacle> {
        self.obstacle.get().copied()
    }

    /// Notes that the process runs again.
    #[inline]
    pub(super) fn expire(&mut self) {
        if let Some(current) = self.current.take() {
            self.previous = current.ok();
        }
    }

    /// Notes that the keys may have changed without a change of the counters.
    pub(super) fn distrust_counters(&mut self) {
        self.previous = None;
    }

    /// Redis may defer a trim of slots or do it key by key, but leaves all their keys out of snapshots from the start
    /// (DV-130). No counter shows that start, or that a cancellation has brought the keys back.
    pub(super) fn read_log(&mut self, text: &str) {
        const DEFERRAL_ENDS: [&str; 3] =
            ["Active trim scheduled", "Background trim started", "Cancelling the pending trim"];
        if text.starts_with("Trim job is deferred") {
            self.is_trim_deferred = true;
        } else if DEFERRAL_ENDS.iter().any(|start| text.starts_with(start)) {
            self.is_trim_deferred = false;
        } else if !text.starts_with("Cancelling all active trim") {
            return;
        }
        // An earlier output of this run may already have reused the previous snapshot.
        self.current.take();
        self.distrust_counters();
    }

    fn take(&self, process: &dyn BinaryProcess) -> Result<Snapshot, Obstacle> {
        let totals = KeyTotals::query(process);
        // The digest includes the functions. A server whose INFO does not count them has none.
        let has_functions =
            || query_number(process, "memory", "number_of_libraries").is_some_and(|count| count > 0);
        if totals.is_some_and(|totals| totals.keys == 0) && !has_functions() {
            return Ok(Snapshot { keys: Arc::default(), counters: None });
        }
        let counters =
            totals.and_then(|it| Some((it, WriteCount::query(process)?, RemovalCounts::query(process)?)));
        if let Some(previous) =
            self.previous.as_ref().filter(|it| counters.is_some() && it.counters == counters)
        {
            return Ok(previous.clone());
        }
        let bytes = process.query(Query::Snapshot).ok_or(NO_SNAPSHOT)?;
        let loaded = rdb::load_any(&bytes).map_err(|_| UNREADABLE)?;
        let mut keys = Keys { digest: loaded.functions.digest(), ..Keys::default() };
        let mut expiries = Expiries::default();
        for record in loaded.records {
            let key = record.key;
            let entry = KeyEntry { value: record.value, expires_at_ms: record.expires_at_ms };
            let slot = key_slot(&key);
            let of_key = digest::of_key(digest::of_bytes(&key), &entry, entry.value.digest());
            *keys.counts.entry(slot).or_default() += 1;
            for sum in [&mut keys.digest, keys.slot_digests.entry(slot).or_default()] {
                // An odd factor loses no bits, and makes the database's number matter.
                *sum = sum.wrapping_add(of_key.wrapping_mul(2 * u64::from(record.database.0) + 1));
            }
            expiries.add(record.database.0, &key, &entry);
            if record.database == DatabaseId::FIRST {
                keys.entries.insert(key, entry);
            }
        }
        Ok(Snapshot { keys: Arc::new(Keys { expiries: expiries.into(), ..keys }), counters })
    }
}
