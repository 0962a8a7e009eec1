//! The state of the cluster at the end of a run: unserved slots and unreachable writes, with the reasons.

use rcsim_protocol::SlotSet;

use crate::record::Place;

/// Why no client is served.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NoService {
    /// The process of the owner does not run, and no other node has taken its slots over.
    OwnerDown,
    /// The process of the owner is stopped (SIGSTOP).
    OwnerPaused,
    /// The owner still loads its data.
    OwnerLoading,
    /// The owner runs, and answers CLUSTERDOWN: the cluster is down in its view.
    ClusterDown,
    /// No node owns the slot.
    NoOwner,
    /// The slot is being moved, and its owner sends clients with ASK to a node that does not take them.
    HalfMoved,
}

impl NoService {
    /// The word in reports.
    pub const fn word(self) -> &'static str {
        match self {
            NoService::OwnerDown => "owner-down",
            NoService::OwnerPaused => "owner-paused",
            NoService::OwnerLoading => "owner-loading",
            NoService::ClusterDown => "cluster-down",
            NoService::NoOwner => "no-owner",
            NoService::HalfMoved => "half-moved",
        }
    }
}

/// Slots that no node serves at the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The slots.
    pub slots: SlotSet,
    /// Why they are not served.
    pub why: NoService,
    /// Their present or last owners.
    pub owners: Vec<Place>,
    /// When the first of them was last served, in virtual ns; `None` if none of them ever was.
    pub since_ns: Option<u64>,
}

/// Acknowledged writes that exist at the end, but that no client can read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreachable {
    /// How many.
    pub writes: u64,
    /// Their slots.
    pub slots: SlotSet,
    /// Why they cannot be read.
    pub why: NoService,
    /// The present or last owner of the slots.
    pub owner: Option<Place>,
    /// The nodes that have them, in memory or on their disks.
    pub copies: Vec<Place>,
}

/// The state of the cluster at the end of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ending {
    /// Whether any slot was ever served: else there was no cluster.
    pub has_served: bool,
    /// The slots that no node serves, by reason.
    pub outages: Vec<Outage>,
    /// The nodes that run and see the cluster down, each with the time since when, in virtual ns.
    pub down_views: Vec<(Place, u64)>,
    /// The acknowledged writes that no client can read, by reason and owner.
    pub unreachable: Vec<Unreachable>,
}

impl Ending {
    /// Whether every slot is served, and the cluster is up in the view of every node that runs.
    pub fn is_up(&self) -> bool {
        self.outages.is_empty() && self.down_views.is_empty()
    }

    /// How many acknowledged writes no client can read.
    pub fn unreachable_writes(&self) -> u64 {
        self.unreachable.iter().map(|group| group.writes).sum()
    }
}
