//! What a run cost its users: time down, requests that were not served, and lost writes; in all and for each fault.
//!
//! The runner measures these figures once. The terminal, JSON, sweeps, comparisons and the lab only show them.

use std::hash::{Hash, Hasher};
use std::ops::AddAssign;

use rcsim_protocol::SlotSet;

use crate::judgement::Judgement;
use crate::record::Place;
use crate::summary::Summary;

/// A request that is served later than this counts as slow, in ns.
pub const SLOW_REQUEST_NS: u64 = 1_000_000_000;

/// The cost of a run. All times are virtual ns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Impact {
    /// The periods in which at least one slot was down, in order of time.
    pub downtimes: Vec<Downtime>,
    /// Why the time down cannot be told. There are no `downtimes` then.
    pub why_downtime_is_unknown: Option<String>,
    /// Why more writes may be lost than [`Summary::losses`] lists.
    pub why_losses_are_unknown: Option<String>,
    /// When the faults that outlasted the scenario were ended.
    pub healed_ns: Option<u64>,
    /// The requests of all clients of the scenario.
    pub requests: Requests,
    /// The served requests that took longer than [`SLOW_REQUEST_NS`].
    pub slow_requests: u64,
    /// The length of each of the `intervals`.
    pub interval_ns: u64,
    /// The requests over time, from 0 until the clients stopped; empty without clients.
    pub intervals: Vec<RequestInterval>,
    /// Each execution of a fault, in order of time. Other timeline entries, such as commands, only if they had a cost.
    pub faults: Vec<FaultImpact>,
}

impl Impact {
    /// The cost of a finished run. A summary that was built by hand has none.
    pub fn of(run: &Summary) -> &Impact {
        const NONE: &Impact = &Impact {
            downtimes: Vec::new(),
            why_downtime_is_unknown: None,
            why_losses_are_unknown: None,
            healed_ns: None,
            requests: Requests { served: 0, failed: 0, unanswered: 0, unsent: 0 },
            slow_requests: 0,
            interval_ns: 0,
            intervals: Vec::new(),
            faults: Vec::new(),
        };
        run.judgement().impact.as_ref().unwrap_or(NONE)
    }

    /// Adds this to the judgement of a run. That type is released and this one is not, so it has no public field.
    pub fn attach_to(self, judgement: Judgement) -> Judgement {
        Judgement { impact: Some(self), ..judgement }
    }

    /// The time in which at least one slot was down; `None` if that cannot be told.
    pub fn down_ns(&self) -> Option<u64> {
        self.why_downtime_is_unknown.is_none().then(|| self.downtimes.iter().map(Downtime::length_ns).sum())
    }

    /// Whether a slot is down at the end of the run, so that [`Impact::down_ns`] is only a lower bound.
    pub fn is_still_down(&self) -> bool {
        self.downtimes.last().is_some_and(|last| !last.has_ended)
    }

    /// The longest time that a served request took.
    pub fn slowest_ns(&self) -> Option<u64> {
        self.intervals.iter().filter_map(|interval| Some(interval.latency?.slowest_ns)).max()
    }
}

// Events are hashable, and the last one carries the impact. Sets of slots are not.
impl Hash for Impact {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.down_ns(), self.requests).hash(state);
    }
}

/// A period in which at every moment some slot was down: no master that clients can reach served it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Downtime {
    /// When the first slot went down.
    pub from_ns: u64,
    /// When all slots were served again, or the end of the run.
    pub until_ns: u64,
    /// Whether all slots were served again.
    pub has_ended: bool,
    /// For how long every slot was down.
    pub all_slots_ns: u64,
    /// The shards that went down, in that order. There is at least one.
    pub shards: Vec<ShardDowntime>,
}

impl Downtime {
    /// Its length.
    pub const fn length_ns(&self) -> u64 {
        self.until_ns - self.from_ns
    }
}

/// Slots that one master stopped serving at the same moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardDowntime {
    /// The slots.
    pub slots: SlotSet,
    /// The master; `None` for slots that are down from the start of the run.
    pub master: Option<Place>,
    /// Why it stopped. Other causes may have kept the slots down later.
    pub cause: DownCause,
    /// When it stopped.
    pub from_ns: u64,
    /// When the last of the slots was served again; `None` if that never happened.
    pub until_ns: Option<u64>,
    /// The master that served it then.
    pub successor: Option<Place>,
}

/// Why a master stopped serving slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DownCause {
    /// Its process ended, or its host lost power.
    ProcessDown,
    /// Its process was stopped (SIGSTOP).
    Paused,
    /// Its event loop was blocked for at least a second, for example by a disk or a script.
    Blocked,
    /// A partition, a cut or total loss separated it from the clients. Without clients: from the majority of the masters.
    CutOff,
    /// It saw the cluster as down, and answered CLUSTERDOWN.
    ClusterDown,
    /// It gave the slots up, or became a replica, and no other master served them yet.
    GaveUp,
    /// The cluster started without a serving master for the slots.
    FromStart,
}

impl DownCause {
    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            DownCause::ProcessDown => "process-down",
            DownCause::Paused => "paused",
            DownCause::Blocked => "blocked",
            DownCause::CutOff => "cut-off",
            DownCause::ClusterDown => "cluster-down",
            DownCause::GaveUp => "gave-up",
            DownCause::FromStart => "from-start",
        }
    }
}

/// The requests that were due, by their fate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Requests {
    /// They succeeded, possibly after retries.
    pub served: u64,
    /// They were refused or reached no node, and had no effect.
    pub failed: u64,
    /// They were sent and got no reply, so they may have had an effect.
    pub unanswered: u64,
    /// They were never sent, because the client was stuck with earlier requests.
    pub unsent: u64,
}

impl Requests {
    /// All that were not served, for whatever reason.
    pub const fn not_served(&self) -> u64 {
        self.failed + self.unanswered + self.unsent
    }

    /// All of them.
    pub const fn due(&self) -> u64 {
        self.served + self.not_served()
    }
}

impl AddAssign for Requests {
    fn add_assign(&mut self, other: Requests) {
        self.served += other.served;
        self.failed += other.failed;
        self.unanswered += other.unanswered;
        self.unsent += other.unsent;
    }
}

/// The requests of one interval: those that ended in it, and the unsent ones that were due in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestInterval {
    /// Their fates.
    pub requests: Requests,
    /// The latency of the served ones, without commands that wait for data, such as BLPOP.
    pub latency: Option<Latency>,
}

/// The time from the first attempt of a request to its reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Latency {
    /// The median.
    pub median_ns: u64,
    /// The 99th percentile.
    pub p99_ns: u64,
    /// The maximum.
    pub slowest_ns: u64,
}

/// What happened from the start of a fault until the next fault that met a recovered cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultImpact {
    /// The index of its entry in [`Summary::faults`].
    pub fault: usize,
    /// Its start.
    pub from_ns: u64,
    /// When the fault itself ended; `None` if it never did.
    pub ended_ns: Option<u64>,
    /// The end of the period to which the figures belong.
    pub until_ns: u64,
    /// Whether that period overlaps the period of another fault. The figures then include what the other one did, and
    /// must not be added up.
    pub overlaps: bool,
    /// The time in which at least one slot was down; `None` if that cannot be told.
    pub down_ns: Option<u64>,
    /// The requests that were not served.
    pub not_served: u64,
    /// The acknowledged writes that turned out to be lost.
    pub lost_writes: u64,
    /// The replicas that took over.
    pub failovers: u64,
    /// How the cluster came through.
    pub outcome: FaultOutcome,
}

impl FaultImpact {
    /// Whether anything was down, not served or lost, or a replica took over.
    pub fn has_cost(&self) -> bool {
        self.down_ns.unwrap_or(0) + self.not_served + self.lost_writes + self.failovers > 0
    }
}

/// How the cluster came through a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultOutcome {
    /// No slot went down, and no replica took over.
    StayedUp,
    /// Slots went down, and were served again without a failover.
    RiddenOut,
    /// A replica took over, and all slots were served afterwards.
    Failover,
    /// Slots are down at the end of the run.
    StillDown,
    /// No replica took over, and the time down cannot be told.
    Unknown,
}

impl FaultOutcome {
    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            FaultOutcome::StayedUp => "stayed-up",
            FaultOutcome::RiddenOut => "ridden-out",
            FaultOutcome::Failover => "failover",
            FaultOutcome::StillDown => "still-down",
            FaultOutcome::Unknown => "unknown",
        }
    }
}
