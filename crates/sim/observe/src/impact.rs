//! What a run cost its users: time down, requests that were not served, and lost writes; in all and for each fault.
//!
//! The runner measures these figures once. The terminal, JSON, sweeps, comparisons and the lab only show them.

mod advice;
mod aftermath;
mod causes;
mod lost_keys;

use std::hash::{Hash, Hasher};
use std::ops::{AddAssign, Range};

use rcsim_protocol::SlotSet;

use crate::assumption::TestedAssumption;
use crate::record::Place;
pub use advice::{AdviceAim, FurtherTrials, TrialCost, TriedChange};
pub use aftermath::{
    Evictions, FailedOperation, FailingClient, OpenSlot, OperationFailure, Repair, RepairStep,
};
pub use causes::{Executed, Factor, HarmKind, NeededCommand, Odds, SearchOutcome, TestedHarm};
pub use lost_keys::{DataLoss, KeyCount};

/// A request that is served later than this counts as slow, in ns.
pub const SLOW_REQUEST_NS: u64 = 1_000_000_000;

/// The cost of a run. All times are virtual ns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Impact {
    /// The periods in which at least one slot was down, in order of time.
    pub downtimes: Vec<Downtime>,
    /// The periods in which at least one slot took no write, in order of time. They cover the `downtimes`.
    pub write_downtimes: Vec<Downtime>,
    /// Why the time down cannot be told. There are no downtimes of either kind then.
    pub why_downtime_is_unknown: Option<String>,
    /// Why more writes may be lost than [`crate::Summary::losses`] lists.
    pub why_losses_are_unknown: Option<String>,
    /// When the faults that outlasted the scenario were ended.
    pub healed_ns: Option<u64>,
    /// Those faults, as indexes into [`crate::Summary::faults`].
    pub healed_faults: Vec<usize>,
    /// The requests of all clients of the scenario. Those that were due after `healed_ns` do not count, because the time
    /// that a run then waits for the recovery depends on its settings.
    pub requests: Requests,
    /// The same for each client.
    pub requests_by_client: Vec<Requests>,
    /// The served requests that took longer than [`SLOW_REQUEST_NS`].
    pub slow_requests: u64,
    /// The length of each of the `intervals`.
    pub interval_ns: u64,
    /// The requests over time, from 0 until the clients stopped; empty without clients.
    pub intervals: Vec<RequestInterval>,
    /// Each execution of a fault, in order of time. Other timeline entries, such as commands, only if they had a cost.
    pub faults: Vec<FaultImpact>,
    /// The lost keys of the data set, in order of time.
    pub data_losses: Vec<DataLoss>,
    /// The keys of clients and applications that are missing because their writes were lost. `None` if keys cannot be
    /// counted at all, as with server binaries; `data_losses` is empty then.
    pub lost_client_keys: Option<u64>,
    /// Whether there is a data set whose loss would be noticed.
    pub has_data_set: bool,
    /// Whether the scenario has `data.writes`. Their loss is not counted.
    pub has_background_writes: bool,
    /// Whether a client or an application has had a write acknowledged whose loss would be noticed.
    pub has_client_writes: bool,
    /// The largest group of elections that competed for the same votes.
    pub competing_elections: Option<CompetingElections>,
    /// The most that a master wrote during one full sync, in percent of its replica's output buffer.
    pub fullest_sync_percent: u64,
    /// The values that the scenario does not give although they matter in this run, and what reruns with others have shown.
    pub assumptions: Vec<TestedAssumption>,
    /// The keys that masters have evicted; `None` if there are none.
    pub evictions: Option<Evictions>,
    /// The slots that a running master still migrates or imports at the end, in ascending order.
    pub open_slots: Vec<OpenSlot>,
    /// The commands and programs of the timeline that failed, unless the scenario expects that, in order of time.
    pub failed_operations: Vec<FailedOperation>,
    /// The clients whose latest requests were not served.
    pub failing_clients: Vec<FailingClient>,
    /// The repairs that worked on a fork of the run, the least loss first; `None` if none was tried.
    pub repairs: Option<Vec<Repair>>,
    /// The changes that were tried against its harms, the most helpful first; `None` if none was tried.
    pub advice: Option<Vec<TriedChange>>,
    /// The harms for which the run has not passed, the gravest first, if their causes were searched for.
    pub causes: Vec<TestedHarm>,
}

impl Impact {
    /// Whether writes may have been lost although none is listed.
    pub fn may_hide_lost_writes(&self) -> bool {
        self.why_losses_are_unknown.is_some() || (self.has_background_writes && !self.has_client_writes)
    }

    /// The sum of the `data_losses`.
    pub fn lost_data(&self) -> KeyCount {
        let mut sum = KeyCount::default();
        self.data_losses.iter().for_each(|loss| sum += loss.count);
        sum
    }

    /// All lost keys, whoever wrote them; `None` if they cannot be counted.
    pub fn lost_keys(&self) -> Option<KeyCount> {
        let data = self.lost_data();
        let of_clients = self.lost_client_keys?;
        if self.why_losses_are_unknown.is_some() {
            return None;
        }
        Some(KeyCount { keys: data.keys + of_clients, ..data })
    }

    /// The keys that masters have evicted; `None` if a server binary may have evicted more.
    pub fn evicted_keys(&self) -> Option<KeyCount> {
        let count = self.evictions.as_ref().map(|it| KeyCount { keys: it.count, bytes: it.bytes });
        (self.lost_client_keys.is_some() || self.why_losses_are_unknown.is_none())
            .then(|| count.unwrap_or_default())
    }

    /// The time in which at least one slot was down; `None` if that cannot be told.
    pub fn down_ns(&self) -> Option<u64> {
        self.why_downtime_is_unknown.is_none().then(|| self.downtimes.iter().map(Downtime::length_ns).sum())
    }

    /// Whether a slot is down at the end of the run, so that [`Impact::down_ns`] is only a lower bound.
    pub fn is_still_down(&self) -> bool {
        self.downtimes.last().is_some_and(|last| !last.has_ended)
    }

    /// The time in which at least one slot took no write; `None` if that cannot be told.
    pub fn without_writes_ns(&self) -> Option<u64> {
        self.down_ns().map(|_| self.write_downtimes.iter().map(Downtime::length_ns).sum())
    }

    /// Whether a slot takes no write at the end of the run.
    pub fn is_still_without_writes(&self) -> bool {
        self.write_downtimes.last().is_some_and(|last| !last.has_ended)
    }

    /// The longest time that a served request took.
    pub fn slowest_ns(&self) -> Option<u64> {
        self.intervals.iter().filter_map(|interval| Some(interval.latency?.slowest_ns)).max()
    }
}

// A judgement is hashable, and carries the impact. Sets of slots are not.
impl Hash for Impact {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.down_ns(), self.requests).hash(state);
    }
}

/// Elections in different shards at nearly the same time. A master has one vote per epoch, so their outcome depends on
/// whether each candidate hears of the others' epochs before it picks its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CompetingElections {
    /// The number of shards.
    pub shards: u64,
    /// The start of the first election.
    pub first_ns: u64,
    /// The start of the last one.
    pub last_ns: u64,
}

impl CompetingElections {
    /// The elections of this many shards, between these times in ns.
    pub const fn new(shards: u64, first_ns: u64, last_ns: u64) -> CompetingElections {
        CompetingElections { shards, first_ns, last_ns }
    }
}

/// Why a master would not serve a request for one of its own slots now, by the checks that precede every command. The
/// request is that of a client that is connected and allowed to send it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Refusals {
    /// For a GET.
    pub read: Option<DownCause>,
    /// For a SET.
    pub write: Option<DownCause>,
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

    /// How much of a period the downtimes cover. They must be in order of time.
    pub fn time_within(downtimes: &[Downtime], period: Range<u64>) -> u64 {
        let later = &downtimes[downtimes.partition_point(|it| it.until_ns <= period.start)..];
        let share_ns =
            |it: &Downtime| it.until_ns.min(period.end).saturating_sub(it.from_ns.max(period.start));
        later.iter().take_while(|it| it.from_ns < period.end).map(share_ns).sum()
    }

    /// The shards that are still down at the end of the run.
    pub fn open_shards(&self) -> impl Iterator<Item = &ShardDowntime> {
        self.shards.iter().filter(|shard| shard.until_ns.is_none())
    }
}

/// Slots that one master stopped serving at the same moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardDowntime {
    /// The slots.
    pub slots: SlotSet,
    /// The master; `None` for slots that are down from the start of the run.
    pub master: Option<Place>,
    /// Why it stopped.
    pub cause: DownCause,
    /// What kept the slots down later: each change of the master or the cause, with its time.
    pub later_causes: Vec<(u64, Place, DownCause)>,
    /// When it stopped.
    pub from_ns: u64,
    /// When the last of the slots was served again; `None` if that never happened.
    pub until_ns: Option<u64>,
    /// The master that served it then.
    pub successor: Option<Place>,
}

impl ShardDowntime {
    /// The latest master and cause.
    pub fn last_cause(&self) -> (Option<Place>, DownCause) {
        self.later_causes
            .last()
            .map_or((self.master, self.cause), |(_, master, cause)| (Some(*master), *cause))
    }

    /// The first cause and the later ones. `end_ns` is the end of the [`Downtime`].
    pub fn phases(&self, end_ns: u64) -> impl Iterator<Item = DownPhase<'_>> {
        let later = self.later_causes.iter().map(|(at_ns, master, cause)| (*at_ns, Some(*master), *cause));
        let ends_ns = later.clone().map(|(at_ns, ..)| at_ns).chain([self.until_ns.unwrap_or(end_ns)]);
        [(self.from_ns, self.master, self.cause)].into_iter().chain(later).zip(ends_ns).map(
            |((from_ns, master, cause), until_ns)| DownPhase {
                slots: &self.slots,
                master,
                cause,
                ns: from_ns..until_ns,
            },
        )
    }
}

/// A part of a [`ShardDowntime`] with one master and one cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DownPhase<'a> {
    /// The slots.
    pub slots: &'a SlotSet,
    /// The master that has them, or had them last.
    pub master: Option<Place>,
    /// Why it does not serve them.
    pub cause: DownCause,
    /// When.
    pub ns: Range<u64>,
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
    /// A partition, a cut, a firewall or total loss separated it from the clients. Without clients: from the majority of
    /// the masters.
    CutOff,
    /// It saw the cluster as down, and answered CLUSTERDOWN.
    ClusterDown,
    /// It gave the slots up, or became a replica, and no other master served them yet.
    GaveUp,
    /// The cluster started without a serving master for the slots.
    FromStart,
    /// It loaded its data, and answered LOADING.
    Loading,
    /// It ran a script for longer than `busy-reply-threshold`, and answered BUSY.
    BusyScript,
    /// It held requests back: after CLIENT PAUSE, or for a manual failover, a shutdown or a slot migration.
    ClientPause,
    /// It had fewer good replicas than `min-replicas-to-write`, and answered writes with NOREPLICAS.
    NoReplicas,
    /// It could not write its AOF or its snapshot, and answered writes with MISCONF.
    DiskError,
    /// It was over `maxmemory` with nothing to evict, and answered writes with OOM.
    OutOfMemory,
}

impl DownCause {
    /// Whether the other nodes can notice it, and replace the master.
    pub const fn calls_for_failover(self) -> bool {
        matches!(self, DownCause::ProcessDown | DownCause::Paused | DownCause::Blocked | DownCause::CutOff)
    }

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
            DownCause::Loading => "loading",
            DownCause::BusyScript => "busy-script",
            DownCause::ClientPause => "client-pause",
            DownCause::NoReplicas => "no-replicas",
            DownCause::DiskError => "disk-error",
            DownCause::OutOfMemory => "out-of-memory",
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
    /// The index of its entry in [`crate::Summary::faults`].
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
    /// The time in which at least one slot took no write, which includes `down_ns`.
    pub without_writes_ns: Option<u64>,
    /// The requests that were not served.
    pub not_served: u64,
    /// The acknowledged writes that turned out to be lost.
    pub lost_writes: u64,
    /// The keys of the data set that were lost.
    pub lost_keys: u64,
    /// The replicas that took over.
    pub failovers: u64,
    /// How the cluster came through.
    pub outcome: FaultOutcome,
}

impl FaultImpact {
    /// Whether anything was down, refused or lost, or a replica took over.
    pub fn has_cost(&self) -> bool {
        self.without_writes_ns.unwrap_or(0)
            + self.not_served
            + self.lost_writes
            + self.lost_keys
            + self.failovers
            > 0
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
