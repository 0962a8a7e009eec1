//! The configuration of a client.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::policy::Policy;
use crate::profiles::profiles;
use crate::workload::BLOCK_MS;

/// The configuration of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientSetup {
    /// The client's index in the run, which is part of every operation.
    pub index: u32,
    /// The client's name in the scenario.
    pub name: Arc<str>,
    /// The nodes to ask for the first slot map, in this order; at least one.
    pub seeds: Vec<SocketAddr>,
    /// How the client reacts to redirections, errors and timeouts.
    pub policy: Policy,
    /// The password of the user `default`.
    pub password: Option<Arc<str>>,
    /// How often operations start.
    pub pace: OperationPace,
    /// What the operations are.
    pub load: WorkloadConfig,
}

/// When a client starts its operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperationPace {
    /// The time between the starts of two operations, in ns. With 0, each starts when the previous one ends.
    pub interval_ns: u64,
    /// The minimum pause between the end of an operation and the start of the next, in ns.
    pub think_ns: u64,
    /// The maximum number of operations in progress; 0 counts as 1. Operations for the same node are pipelined.
    pub concurrency: u32,
    /// How many operations start together; 0 counts as 1.
    pub burst: u32,
    /// An open loop catches up on lost time: operations that were due but could not start are started later. A closed
    /// loop skips them.
    pub open: bool,
    /// An operation without a reply counts as unanswered when it has been due for this long, in ns. Until then it may
    /// just be in progress.
    pub patience_ns: u64,
    /// Whether operations are due from the start, because the cluster is already formed. Otherwise they are due once
    /// there is a slot map.
    pub due_from_start: bool,
}

/// The operations of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkloadConfig {
    /// The kind of workload.
    pub work: WorkloadKind,
    /// The prefix of its keys: key 17 of `c1` is `c1:17`.
    pub prefix: Arc<str>,
    /// The number of its keys; 0 counts as 1.
    pub keys: u32,
    /// How often each key is used.
    pub spread: Spread,
    /// How many keys share a hash tag and so a slot (`{c1:3}:17`); below 2 there are no tags. Operations with several
    /// keys use all keys of one tag.
    pub group: u32,
    /// The share of reads, as numerator and denominator. A denominator of 0 means no reads.
    pub read_ratio: (u32, u32),
    /// The time to live of sessions, windows, cached values and locks, in ms. A stream's entry is taken over after it.
    pub for_ms: u64,
    /// The time to load a value that is missing in the cache, or to work under a lock, in ns.
    pub load_ns: u64,
    /// WAIT after each write: the number of replicas, and the timeout in ms.
    pub wait: Option<(u32, u64)>,
    /// Whether that is WAITAOF, which also waits for the master's fsync.
    pub is_wait_aof: bool,
}

/// Kinds of workload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WorkloadKind {
    /// SET and GET of single keys.
    #[default]
    Registers,
    /// INCR and GET.
    Counters,
    /// RPUSH of unique elements, and LRANGE.
    Lists,
    /// MSET and MGET of all keys of a tag.
    Together,
    /// MULTI … EXEC around SET or GET of all keys of a tag.
    Transactions,
    /// SET with a time to live, and GET.
    Sessions,
    /// INCR per user and window, and PEXPIRE by the first one in the window.
    RateLimiter,
    /// GET; a missing value is loaded and SET with a time to live.
    CacheAside,
    /// SADD, SREM and SMEMBERS.
    Sets,
    /// HSET with EXPIRE, and HGETALL.
    Hashes,
    /// ZADD, ZINCRBY and ZRANGE.
    Leaderboards,
    /// XADD, and XREADGROUP, XACK and XAUTOCLAIM of a consumer group.
    Streams,
    /// RPUSH and BLPOP.
    Queues,
    /// SET NX with a time to live, and a script that releases the lock.
    Locks,
}

impl WorkloadKind {
    /// How long the workload's commands may wait for an element, in ns.
    pub const fn blocks_ns(self) -> u64 {
        match self {
            WorkloadKind::Streams | WorkloadKind::Queues => BLOCK_MS * 1_000_000,
            _ => 0,
        }
    }
}

/// How often each key is used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Spread {
    /// All keys equally often.
    #[default]
    Uniform,
    /// The first key is used about as often as the next two together, as the next four … (similar to Zipf's law).
    Zipf,
    /// Nine of ten operations use the first hundredth of the keys.
    Hot,
}

impl ClientSetup {
    /// A client with these seed nodes and defaults: 200 operations a second on 100 registers, half of them reads, one
    /// operation at a time, profile `plain`.
    pub fn new(index: u32, name: &str, seeds: Vec<SocketAddr>) -> ClientSetup {
        ClientSetup {
            index,
            name: name.into(),
            seeds,
            policy: profiles()[0].policy.clone(),
            password: None,
            pace: OperationPace {
                interval_ns: 5_000_000,
                think_ns: 0,
                concurrency: 1,
                burst: 1,
                open: false,
                patience_ns: 1_000_000_000,
                due_from_start: true,
            },
            load: WorkloadConfig {
                work: WorkloadKind::Registers,
                prefix: name.into(),
                keys: 100,
                spread: Spread::Uniform,
                group: 0,
                read_ratio: (1, 2),
                for_ms: 30_000,
                load_ns: 10_000_000,
                wait: None,
                is_wait_aof: false,
            },
        }
    }
}
