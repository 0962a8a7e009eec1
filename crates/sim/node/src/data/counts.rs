//! Statistics about the data since the process started, or since CONFIG RESETSTAT.
//!
//! Rules: CM-27. No decision depends on them.

/// The INFO counters for key lookups, expiry, eviction, syncs and forks.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DataCounts {
    pub(crate) expired_keys: u64,
    pub(crate) evicted_keys: u64,
    pub(crate) keyspace_hits: u64,
    pub(crate) keyspace_misses: u64,
    pub(crate) full_syncs: u64,
    pub(crate) partial_syncs: u64,
    /// The number of partial resyncs that were refused (`sync_partial_err`).
    pub(crate) refused_partial_syncs: u64,
    pub(crate) forks: u64,
    /// The duration of the last fork, in microseconds.
    pub(crate) last_fork_us: u64,
}

impl DataCounts {
    /// Counts a keyspace hit or miss of a read command.
    pub(crate) fn count_lookup(&mut self, found: bool) {
        if found {
            self.keyspace_hits += 1;
        } else {
            self.keyspace_misses += 1;
        }
    }
}
