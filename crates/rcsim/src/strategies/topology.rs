//! Generates the size and the settings of a cluster.

use std::ops::RangeInclusive;

use proptest::prelude::*;
use proptest::sample::select;

/// The number of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Topology {
    /// Masters, at least 1: `n1`, `n2` …
    pub masters: u16,
    /// Replicas of each master, named after the masters.
    pub replicas: u16,
}

/// Settings of all nodes: names and values as in `redis.conf`. Times may have a unit, such as `1s`.
pub type Settings = Vec<(String, String)>;

/// Clusters with masters and replicas in these ranges. Shrinks to the smallest.
///
/// # Panics
/// If a range is empty, or allows 0 masters.
pub fn topologies(
    masters: RangeInclusive<u16>,
    replicas: RangeInclusive<u16>,
) -> impl Strategy<Value = Topology> + Clone {
    assert!(*masters.start() > 0, "a cluster has at least one master");
    (masters, replicas).prop_map(|(masters, replicas)| Topology { masters, replicas })
}

/// Settings that influence a failover: `cluster-node-timeout` of 1 s, 2 s or 5 s, `cluster-replica-validity-factor`,
/// and `appendonly` with its fsync policy. Shrinks to Redis' defaults, except for the timeout, which shrinks to 1 s
/// to keep the run short.
pub fn settings() -> impl Strategy<Value = Settings> + Clone {
    let timeout = select(vec!["1000", "2000", "5000"]);
    let validity = select(vec![None, Some("0"), Some("2")]);
    let fsync = select(vec![None, Some("everysec"), Some("always"), Some("no")]);
    (timeout, validity, fsync).prop_map(|(timeout, validity, fsync)| {
        let mut settings = vec![("cluster-node-timeout", timeout)];
        settings.extend(validity.map(|factor| ("cluster-replica-validity-factor", factor)));
        settings
            .extend(fsync.into_iter().flat_map(|policy| [("appendonly", "yes"), ("appendfsync", policy)]));
        settings.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    })
}
