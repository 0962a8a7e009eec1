//! The ledger: the targets and the effects of each timeline entry.
//!
//! A fault without effect proves nothing, so every entry counts its effects by name. The counters of the network and
//! the disks are added when the ledger is read.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_devices::{DiskFaultId, HostIx, RuleId};
use rcsim_engine::Nanos;
use rcsim_observe::{Direction, FaultExecution, FaultLedger, Place};
use rcsim_scenario::{Action, Aim, Entry};

use crate::host::Hosts;
use crate::io::Io;

/// The effects of all timeline entries so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    /// The effects of each entry, in timeline order.
    entries: Vec<EntryEffects>,
    /// Timeline indexes of the `check` entries, which are not faults and get no fault number.
    checks: Vec<usize>,
    /// Timeline indexes of the other entries, by their fault number.
    faults: Vec<usize>,
}

/// One of the times that a timeline entry acts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExecutionId {
    pub(crate) entry: usize,
    /// Its index among the executions of that entry.
    index: usize,
}

/// The effects of one timeline entry so far.
#[derive(Clone, Debug, Default)]
struct EntryEffects {
    executions: Vec<FaultExecution>,
    /// Whether the end of an execution has been announced.
    has_ended: bool,
    counts: BTreeMap<&'static str, u64>,
    network_rules: Vec<RuleId>,
    disk_faults: Vec<(Place, DiskFaultId)>,
}

impl Ledger {
    pub(crate) fn new(timeline: &[Entry]) -> Ledger {
        let mut ledger = Ledger::default();
        timeline.iter().for_each(|entry| ledger.add_entry(entry));
        ledger
    }

    /// Adds empty counters for an entry that is appended to the timeline.
    pub(crate) fn add_entry(&mut self, entry: &Entry) {
        let list = if entry.checks().is_some() { &mut self.checks } else { &mut self.faults };
        list.push(self.entries.len());
        self.entries.push(EntryEffects::default());
    }

    /// The number by which events and reports refer to an entry: its timeline index, not counting `check` entries.
    pub(crate) fn fault_number(&self, entry: usize) -> u32 {
        (entry - self.checks.partition_point(|check| *check < entry)) as u32
    }

    /// The number of timeline entries, not counting `check` entries.
    pub(crate) fn fault_count(&self) -> usize {
        self.faults.len()
    }

    pub(super) fn record_start(&mut self, entry: usize, now: Nanos) -> ExecutionId {
        let executions = &mut self.entries[entry].executions;
        executions.push(FaultExecution { start_ns: now.0, ..FaultExecution::default() });
        ExecutionId { entry, index: executions.len() - 1 }
    }

    /// The execution of an entry that has started last.
    pub(crate) fn latest_execution(&self, entry: usize) -> ExecutionId {
        let index = self.entries[entry].executions.len().checked_sub(1).expect("the entry has started");
        ExecutionId { entry, index }
    }

    /// The execution of an entry whose program runs. A terminal runs its programs in the order of their submission.
    pub(crate) fn running_execution(&self, entry: usize) -> ExecutionId {
        let index = self.entries[entry].executions.partition_point(|execution| execution.end_ns.is_some());
        ExecutionId { entry, index }
    }

    pub(super) fn record_end(&mut self, execution: ExecutionId, now: Nanos) {
        self.entries[execution.entry].has_ended = true;
        self.execution_mut(execution).end_ns = Some(now.0);
    }

    fn execution_mut(&mut self, execution: ExecutionId) -> &mut FaultExecution {
        &mut self.entries[execution.entry].executions[execution.index]
    }

    /// Whether an execution of the entry has ended.
    pub(crate) fn has_ended(&self, entry: usize) -> bool {
        self.entries[entry].has_ended
    }

    /// Adds `amount` to a named counter of an entry, such as `connections_reset`.
    pub(crate) fn count_effect(&mut self, entry: usize, name: &'static str, amount: u64) {
        add_to_counter(&mut self.entries[entry].counts, name, amount);
    }

    /// Notes that a fault in several steps gives up. That is its end, unless it still has to restart a node.
    pub(crate) fn note_obstacle(&mut self, execution: ExecutionId, obstacle: String, now: Nanos) {
        let execution = self.execution_mut(execution);
        execution.obstacle = Some(obstacle);
        execution.end_ns = Some(now.0);
    }

    /// Adds the names of these hosts to the targets of an entry's latest execution, without duplicates.
    pub(crate) fn record_targets(&mut self, entry: usize, hosts: &[HostIx], io: &Io) {
        let (latest, earlier) =
            self.entries[entry].executions.split_last_mut().expect("the entry has started");
        let mut targets = latest.targets.to_vec();
        add_names(&mut targets, hosts, io);
        latest.targets = shared(targets, earlier.last().map(|previous| &previous.targets));
    }

    /// Records the sides of a network fault for an entry's latest execution. Their hosts are its targets.
    pub(crate) fn record_sides(
        &mut self,
        entry: usize,
        sides: &[Vec<HostIx>],
        direction: Direction,
        io: &Io,
    ) {
        let mut targets = Vec::new();
        let mut named_sides = Vec::with_capacity(sides.len());
        for side in sides {
            let known = targets.len();
            add_names(&mut targets, side, io);
            named_sides.push(targets[known..].to_vec());
        }
        let (latest, earlier) =
            self.entries[entry].executions.split_last_mut().expect("the entry has started");
        latest.targets = shared(targets, earlier.last().map(|previous| &previous.targets));
        latest.sides = shared(named_sides, earlier.last().map(|previous| &previous.sides));
        latest.direction = direction;
    }

    /// Credits an entry with all messages that this network rule cuts, delays or drops.
    pub(crate) fn track_network_rule(&mut self, entry: usize, rule: RuleId) {
        self.entries[entry].network_rules.push(rule);
    }

    /// Credits an entry with all disk operations that this disk fault affects.
    pub(crate) fn track_disk_fault(&mut self, entry: usize, place: Place, fault: DiskFaultId) {
        self.entries[entry].disk_faults.push((place, fault));
    }

    /// The targets and effects of the fault with this number; `None` if there is no such fault.
    pub(crate) fn summarize_fault(&self, number: usize, hosts: &Hosts, io: &Io) -> Option<FaultLedger> {
        let index = *self.faults.get(number)?;
        let (entry, effects) = io.plan.get(index).zip(self.entries.get(index))?;
        let only_reads = super::only_reads(entry);
        // A look at a node may find it down, unless the entry expects a reply.
        let has_looked = only_reads
            && !matches!(entry.action, Action::Command { reply: Some(_), .. })
            && effects.executions.iter().any(|execution| !execution.targets.is_empty());
        Some(FaultLedger {
            id: entry.id.clone(),
            part_of: entry.part_of.clone(),
            is_drawn: entry.origin.is_drawn(),
            kind: Some(entry.kind()),
            says: entry.action.details(entry.aim),
            hits_child: entry.aim == Some(Aim::Child),
            only_reads,
            executions: effects.executions.clone(),
            must_fire: entry.must_fire && !has_looked,
            effect: effects.effect_counts_including_devices(hosts, io),
            interventions: io.controllers.interventions_of(index).to_vec(),
        })
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self, io: &Io) -> usize {
        let recounted = Ledger::new(&io.plan);
        assert_eq!(self.entries.len(), recounted.entries.len(), "the number of entries in the ledger");
        assert_eq!((&self.checks, &self.faults), (&recounted.checks, &recounted.faults), "the fault numbers");
        self.entries.len()
    }
}

impl EntryEffects {
    /// The entry's own counters, plus the counters that the network and the disks keep for it.
    fn effect_counts_including_devices(&self, hosts: &Hosts, io: &Io) -> BTreeMap<&'static str, u64> {
        let mut counts = self.counts.clone();
        for effect in self.network_rules.iter().map(|rule| io.network.effect(*rule)) {
            add_to_counter(&mut counts, "cut", effect.cut);
            add_to_counter(&mut counts, "stalled", effect.stalled);
            add_to_counter(&mut counts, "delayed", effect.delayed);
            add_to_counter(&mut counts, "lost", effect.lost);
            add_to_counter(&mut counts, "dropped", effect.dropped);
            add_to_counter(&mut counts, "refused", effect.refused);
            add_to_counter(&mut counts, "connections_reset", effect.reset);
        }
        for (place, fault) in &self.disk_faults {
            add_to_counter(&mut counts, "disk_operations", hosts[*place].machine().disk().effect(*fault));
        }
        counts
    }
}

/// The list of the previous execution if that is equal, so that a repeating entry keeps only one.
fn shared<T: PartialEq>(list: Vec<T>, previous: Option<&Arc<[T]>>) -> Arc<[T]> {
    match previous {
        Some(previous) if previous[..] == list[..] => Arc::clone(previous),
        _ => list.into(),
    }
}

fn add_names(names: &mut Vec<String>, hosts: &[HostIx], io: &Io) {
    for name in hosts.iter().map(|host| io.directory.name(*host)) {
        if !names.iter().any(|known| known == name) {
            names.push(name.to_owned());
        }
    }
}

/// Adds to a named counter. Counters that are zero are not stored.
fn add_to_counter(counts: &mut BTreeMap<&'static str, u64>, name: &'static str, amount: u64) {
    if amount > 0 {
        *counts.entry(name).or_default() += amount;
    }
}
