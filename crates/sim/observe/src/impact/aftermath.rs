//! What a run leaves for its operator: evicted keys, open slots, failed operations, failing clients, and the repairs.

use std::sync::Arc;

use rcsim_protocol::Slot;
use rcsim_protocol::settings::MaxmemoryPolicy;

use super::KeyCount;
use crate::record::Place;

/// The keys that masters have evicted. Their writes do not count as lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evictions {
    /// How many real keys; a key that was written again can count again.
    pub count: u64,
    /// The memory of those that belong to the scenario key `data`.
    pub bytes: u64,
    /// The masters, in ascending order.
    pub masters: Vec<Place>,
    /// The time of the first eviction, in ns.
    pub first_ns: u64,
    /// The time of the last one, in ns.
    pub last_ns: u64,
    /// `maxmemory` at the first one, in bytes.
    pub limit: u64,
    /// `maxmemory-policy` at the first one.
    pub policy: MaxmemoryPolicy,
}

/// A slot whose move has begun and not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenSlot {
    /// The slot.
    pub slot: Slot,
    /// The masters that have it as migrating.
    pub migrating: Vec<Place>,
    /// The masters that have it as importing.
    pub importing: Vec<Place>,
}

/// Something that an operator asked for in vain. A timeline entry has at most one for each node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedOperation {
    /// The ID of its timeline entry; `None` if a node accepted the command, and gave up later.
    pub entry: Option<String>,
    /// What was asked for, without the arguments, which may hold a password: `CLUSTER FORGET`.
    pub name: String,
    /// The name of the node; `None` for a program.
    pub node: Option<String>,
    /// When the command was sent, or when the program or the attempt ended, in ns.
    pub at_ns: u64,
    /// How it failed.
    pub failure: OperationFailure,
}

/// How an operator's command or program failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperationFailure {
    /// The node replied with this error.
    Refused(Arc<str>),
    /// The node was down, or never replied.
    NoReply,
    /// The program exited with this status.
    Exited(i32),
    /// The program was killed.
    Killed,
    /// redis-cli was still changing the cluster at the end of the run.
    Unfinished,
    /// A manual failover reached its time limit.
    TimedOut,
    /// An atomic slot migration was given up.
    Aborted,
}

/// A client that is stuck at the end, whose latest read or write for some shard failed, or that keeps failing now and then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailingClient {
    /// Its number, from 0.
    pub client: u32,
    /// The reason for its latest failure.
    pub why: Arc<str>,
    /// The time from that failure until the client stopped, in ns.
    pub age_ns: u64,
}

/// Steps after which a fork of the run served reads and writes for all slots again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    /// Each with its virtual time in ns; empty if the cluster recovered by itself.
    pub steps: Vec<(u64, RepairStep)>,
    /// The time from the end of the run until the cluster had recovered, in ns.
    pub took_ns: u64,
    /// The acknowledged writes that were lost on top of those of the run; `None` if they were not measured.
    pub lost_writes: Option<u64>,
    /// The same for the keys of the data set.
    pub lost_data: KeyCount,
}

/// Something that an operator does to a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepairStep {
    /// Sends CLUSTER FAILOVER TAKEOVER to these replicas.
    Takeover(Vec<Place>),
    /// Starts these nodes again, with their disks and addresses.
    Restart(Vec<Place>),
    /// Runs `redis-cli --cluster fix` with this node and port, and confirms each question.
    Fix(Place, u16),
}
