//! The way in which a harm came about, without its nodes and times. Shrinking keeps it.

use std::collections::BTreeSet;
use std::fmt;

use rcsim_protocol::phrases::enumerated;

/// One link in the chain from a fault to its harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Link {
    Flush,
    DiskFault,
    RestartWithoutData,
    ReplicaCopiesLoss,
    WritesOfReplacedMaster,
    PromotionWithoutWrites,
    NoReplica,
    ReplicaDown,
    NewIdentity,
    NoMajority,
    StaleReplica,
    LostElection,
    NoFailFlag,
    Failover,
    NoCopyLeft,
}

impl Link {
    const fn clause(self) -> &'static str {
        match self {
            Link::Flush => "a command flushes a master",
            Link::DiskFault => "a disk fails",
            Link::RestartWithoutData => "a node restarts without its data",
            Link::ReplicaCopiesLoss => "its replica copies it",
            Link::WritesOfReplacedMaster => "a master takes writes while it is replaced",
            Link::PromotionWithoutWrites => "a replica takes over without the writes",
            Link::NoReplica => "a failed master has no replica",
            Link::ReplicaDown => "the replica of a failed master is down too",
            Link::NewIdentity => "a master comes back with a new node ID",
            Link::NoMajority => "no majority of the masters is left",
            Link::StaleReplica => "a replica is too stale to be elected",
            Link::LostElection => "a replica loses an election",
            Link::NoFailFlag => "a silent master is not replaced",
            Link::Failover => "a failover takes its time",
            Link::NoCopyLeft => "no copy of the data is left",
        }
    }
}

/// The links behind a harm. It is empty if rcsim knows none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mechanism(pub(super) BTreeSet<Link>);

impl Mechanism {
    /// Whether rcsim knows how the harm came about.
    pub fn is_known(&self) -> bool {
        !self.0.is_empty()
    }
}

impl fmt::Display for Mechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clauses = Vec::from_iter(self.0.iter().map(|link| link.clause().to_owned()));
        if self.is_known() { f.write_str(&enumerated(&clauses, "and")) } else { f.write_str("unknown") }
    }
}
