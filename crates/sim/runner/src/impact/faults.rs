//! Divides the cost of a run among its faults.
//!
//! A fault answers for the time from its start to the start of the first fault that comes after its end and finds all
//! slots served. Faults that begin in between overlap it: no one can say which did what, so each gets the whole cost of
//! its period. A command, a program or a restart counts like a fault if it meets a quiet cluster. Otherwise it is taken
//! for a repair or an inspection. A command on keys counts only if acknowledged writes were deleted just after it.

use std::collections::VecDeque;
use std::ops::Range;

use rcsim_observe::impact::{Downtime, FaultImpact, FaultOutcome};
use rcsim_observe::summary::Failover;
use rcsim_observe::{ActionKind, Event, FaultLedger, Harm, LossCause, Record};
use rcsim_protocol::SharedSort;
use rcsim_scenario::Entry;
use rcsim_world::only_reads;

use super::Results;
use super::requests::RequestLog;
use crate::cluster_faults::disturbs;

/// A cluster is not quiet if a request was not served within this time, in ns.
const QUIET_NS: u64 = 1_000_000_000;

/// The executions of the timeline's entries.
#[derive(Clone, Debug, Default)]
pub(super) struct FaultLog {
    /// By the number that events give an entry.
    entries: Vec<LoggedEntry>,
    /// The number of timeline entries that were read. A steered run adds entries.
    entries_read: usize,
    /// In the order of their starts.
    executions: Vec<Execution>,
    active_faults: usize,
    active_cuts: usize,
    /// The executions of `stop` whose processes still run.
    active_stops: VecDeque<usize>,
}

#[derive(Clone, Debug)]
struct LoggedEntry {
    kind: ActionKind,
    disturbs: bool,
    only_reads: bool,
    /// The indexes of its executions that have not ended.
    active: VecDeque<usize>,
}

#[derive(Clone, Debug)]
struct Execution {
    fault: usize,
    is_fault: bool,
    from_ns: u64,
    /// `u64::MAX` while it is active.
    until_ns: u64,
}

impl FaultLog {
    /// Handles a record. If a fault that may cut a path begins or ends with it, returns whether one is active now.
    pub(super) fn observe(&mut self, record: &Record, timeline: &[Entry]) -> Option<bool> {
        let (Event::FaultStarted { fault } | Event::FaultEnded { fault }) = record.event else { return None };
        self.read_new_entries(timeline);
        let fault = fault as usize;
        let from_ns = record.at_ns;
        let entry = &mut self.entries[fault];
        let is_start = matches!(record.event, Event::FaultStarted { .. });
        let is_cut = matches!(entry.kind.harm(), Some(Harm::BlocksPackets | Harm::DegradesLinks));
        if !entry.kind.is_fault() {
            if is_start
                && !entry.only_reads
                && (entry.disturbs || matches!(entry.kind, ActionKind::Command | ActionKind::Session))
                && self.active_faults == 0
            {
                self.executions.push(Execution { fault, is_fault: false, from_ns, until_ns: from_ns });
            }
        } else if is_start {
            entry.active.push_back(self.executions.len());
            if entry.kind == ActionKind::Stop {
                self.active_stops.push_back(self.executions.len());
            }
            self.executions.push(Execution { fault, is_fault: true, from_ns, until_ns: u64::MAX });
            self.active_faults += 1;
            self.active_cuts += usize::from(is_cut);
        } else if let Some(index) = entry.active.pop_front() {
            self.active_stops.retain(|stop| *stop != index);
            self.end(index, record.at_ns);
            self.active_cuts -= usize::from(is_cut);
        }
        is_cut.then_some(self.active_cuts > 0)
    }

    /// The numbers of the entries whose faults are active.
    pub(super) fn active(&self) -> Vec<usize> {
        let active = self.executions.iter().filter(|execution| execution.until_ns == u64::MAX);
        let mut faults: Vec<usize> = active.map(|execution| execution.fault).collect();
        faults.shared_sort();
        faults.dedup();
        faults
    }

    /// A `stop` ends with its process, although its entry lasts for the whole grace period.
    pub(super) fn note_process_end(&mut self, at_ns: u64) {
        if let Some(index) = self.active_stops.pop_front() {
            self.end(index, at_ns);
        }
    }

    fn end(&mut self, index: usize, at_ns: u64) {
        if self.executions[index].until_ns == u64::MAX {
            self.executions[index].until_ns = at_ns;
            self.active_faults -= 1;
        }
    }

    fn read_new_entries(&mut self, timeline: &[Entry]) {
        let added = timeline[self.entries_read..].iter().filter(|entry| entry.checks().is_none());
        self.entries.extend(added.map(|entry| LoggedEntry {
            kind: entry.kind(),
            disturbs: disturbs(entry),
            only_reads: only_reads(entry),
            active: VecDeque::new(),
        }));
        self.entries_read = timeline.len();
    }

    /// The cost of each fault in a run that ends at `end_ns`.
    pub(super) fn divide(&self, ledgers: &[FaultLedger], costs: &Costs<'_>, end_ns: u64) -> Vec<FaultImpact> {
        let counts = |execution: &&Execution| {
            let may_harm =
                self.entries[execution.fault].disturbs || costs.has_deletion_after(execution.from_ns);
            execution.is_fault || may_harm && costs.is_quiet_at(execution.from_ns)
        };
        let executions: Vec<Execution> =
            self.executions.iter().filter(counts).map(|it| it.with_recorded_end(ledgers)).collect();
        let starts_ns: Vec<u64> = executions.iter().map(|execution| execution.from_ns).collect();
        let mut impacts = Vec::new();
        let mut covered_ns = 0;
        for (index, execution) in executions.iter().enumerate() {
            let period = execution.from_ns..end_of_period(execution, &starts_ns, costs);
            let overlaps =
                period.start < covered_ns || starts_ns.get(index + 1).is_some_and(|next| *next < period.end);
            covered_ns = covered_ns.max(period.end);
            let impact = costs.within(execution, &period, overlaps, end_ns);
            if execution.is_fault || impact.has_cost() {
                impacts.push(impact);
            }
        }
        impacts
    }
}

impl Execution {
    /// While the run goes on, only the number of active faults matters, so `observe` lets the oldest one end first. The
    /// ledger knows which one it was.
    fn with_recorded_end(&self, ledgers: &[FaultLedger]) -> Execution {
        let ledger = &ledgers[self.fault];
        // A `stop` has ended with its process.
        if !self.is_fault || ledger.kind == Some(ActionKind::Stop) {
            return self.clone();
        }
        let end_ns = ledger.execution_at(self.from_ns).and_then(|execution| execution.end_ns);
        Execution { until_ns: end_ns.unwrap_or(u64::MAX), ..*self }
    }
}

/// The start of the first later fault that finds this one ended and all slots served; `u64::MAX` if there is none.
fn end_of_period(execution: &Execution, starts_ns: &[u64], costs: &Costs<'_>) -> u64 {
    let mut earliest_ns = execution.until_ns.max(execution.from_ns + 1);
    while let Some(next_ns) = starts_ns.get(starts_ns.partition_point(|at_ns| *at_ns < earliest_ns)) {
        match costs.downtime_around(*next_ns) {
            Some(downtime) if downtime.has_ended => earliest_ns = downtime.until_ns,
            Some(_) => break,
            None => return *next_ns,
        }
    }
    u64::MAX
}

/// The moment of a promotion, which a [`Failover`] gives as the sum of two whole microseconds.
struct Promotion {
    at_ns: Range<u64>,
    /// The time at which it counts, with the losses that it reveals: before a fault that it triggers, but not before the
    /// command that asks for it.
    counted_ns: u64,
}

impl Promotion {
    fn of(failover: &Failover) -> Option<Promotion> {
        let began_ns = failover.down_at_ms?.0 * 1000;
        let at_ns = began_ns + failover.promoted_ms?.0 * 1000;
        Some(Promotion {
            at_ns: at_ns..at_ns + 2000,
            counted_ns: at_ns.saturating_sub(1).max(began_ns + 999),
        })
    }
}

/// All costs of a run, by time.
pub(super) struct Costs<'a> {
    /// `None` if they are unknown.
    downtimes: Option<&'a [Downtime]>,
    write_downtimes: Option<&'a [Downtime]>,
    requests: &'a RequestLog<'a>,
    /// All ascending.
    losses_ns: Vec<u64>,
    deletions_ns: Vec<u64>,
    /// With the number of keys.
    data_losses_ns: Vec<(u64, u64)>,
    promotions_ns: Vec<u64>,
}

impl<'a> Costs<'a> {
    pub(super) fn new(
        downtimes: Option<&'a [Downtime]>,
        write_downtimes: Option<&'a [Downtime]>,
        requests: &'a RequestLog<'a>,
        results: &Results<'_>,
    ) -> Costs<'a> {
        let mut promotions: Vec<Promotion> = results.failovers.iter().filter_map(Promotion::of).collect();
        promotions.shared_sort_by_key(|promotion| promotion.at_ns.start);
        let counted_ns = |noticed_ns: u64| {
            let next = promotions.get(promotions.partition_point(|it| it.at_ns.end <= noticed_ns));
            next.filter(|it| it.at_ns.contains(&noticed_ns)).map_or(noticed_ns, |it| it.counted_ns)
        };
        let mut losses_ns: Vec<u64> = results.losses.iter().map(|loss| counted_ns(loss.noticed_ns)).collect();
        let mut promotions_ns: Vec<u64> = promotions.iter().map(|promotion| promotion.counted_ns).collect();
        promotions_ns.shared_sort();
        losses_ns.shared_sort();
        let deleted = results.losses.iter().filter(|loss| loss.cause == LossCause::Deleted);
        let mut deletions_ns: Vec<u64> = deleted.map(|loss| loss.noticed_ns).collect();
        let data_losses = results.lost_keys.iter().flat_map(|lost| &lost.data);
        deletions_ns.extend(data_losses.clone().map(|loss| loss.at_ns));
        let data_losses_ns = data_losses.map(|loss| (counted_ns(loss.at_ns), loss.count.keys)).collect();
        deletions_ns.shared_sort();
        Costs { downtimes, write_downtimes, requests, losses_ns, deletions_ns, data_losses_ns, promotions_ns }
    }

    /// The downtime that began before this time and goes on after it.
    fn downtime_around(&self, at_ns: u64) -> Option<&Downtime> {
        let downtimes = self.downtimes?;
        let last = downtimes[..downtimes.partition_point(|downtime| downtime.from_ns < at_ns)].last()?;
        (at_ns < last.until_ns || !last.has_ended).then_some(last)
    }

    fn has_deletion_after(&self, at_ns: u64) -> bool {
        let next = self.deletions_ns.get(self.deletions_ns.partition_point(|it| *it < at_ns));
        next.is_some_and(|next_ns| next_ns - at_ns < QUIET_NS)
    }

    fn is_quiet_at(&self, at_ns: u64) -> bool {
        self.downtime_around(at_ns).is_none()
            && self.requests.not_served_in(&(at_ns.saturating_sub(QUIET_NS)..at_ns)) == 0
    }

    fn within(&self, execution: &Execution, period: &Range<u64>, overlaps: bool, end_ns: u64) -> FaultImpact {
        let count = |times_ns: &[u64]| {
            let before = |ns: u64| times_ns.partition_point(|at_ns| *at_ns < ns) as u64;
            before(period.end) - before(period.start)
        };
        let downtimes = self.downtimes.map(|all| {
            let begun = &all[..all.partition_point(|downtime| downtime.from_ns < period.end)];
            &begun
                [begun.partition_point(|downtime| downtime.has_ended && downtime.until_ns <= period.start)..]
        });
        let share_ns = |downtime: &Downtime| downtime.until_ns - downtime.from_ns.max(period.start);
        let failovers = count(&self.promotions_ns);
        FaultImpact {
            fault: execution.fault,
            from_ns: period.start,
            ended_ns: (execution.until_ns != u64::MAX).then_some(execution.until_ns),
            until_ns: period.end.min(end_ns),
            overlaps,
            down_ns: downtimes.map(|downtimes| downtimes.iter().map(share_ns).sum()),
            without_writes_ns: self.write_downtimes.map(|all| Downtime::time_within(all, period.clone())),
            not_served: self.requests.not_served_in(period),
            lost_writes: count(&self.losses_ns),
            lost_keys: self
                .data_losses_ns
                .iter()
                .filter(|(at_ns, _)| period.contains(at_ns))
                .map(|(_, keys)| keys)
                .sum(),
            failovers,
            outcome: match downtimes {
                Some([.., last]) if !last.has_ended => FaultOutcome::StillDown,
                _ if failovers > 0 => FaultOutcome::Failover,
                Some([]) => FaultOutcome::StayedUp,
                Some(_) => FaultOutcome::RiddenOut,
                None => FaultOutcome::Unknown,
            },
        }
    }
}
