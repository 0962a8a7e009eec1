//! Counts the requests of the clients, in all and over time.

use std::ops::Range;

use rcsim_observe::impact::{Latency, RequestInterval, Requests, SLOW_REQUEST_NS};
use rcsim_observe::{Operation, OperationKind, OperationOutcome};
use rcsim_protocol::SharedSort;
use rcsim_world::OverdueRequests;

/// The shortest interval in ns, and the greatest number of intervals.
const SHORTEST_INTERVAL_NS: u64 = 100_000_000;
const MOST_INTERVALS: u64 = 300;
/// Requests that were never sent are spread over the time in which they were due, in steps of at least this many ns.
const SPREAD_NS: u64 = 10_000_000;

/// The requests of a run.
pub(super) struct RequestLog<'a> {
    /// In the order of their ends.
    operations: &'a [Operation],
    /// The requests that were not served, in order of time.
    misses: Vec<(u64, Requests)>,
    /// The number of requests before each of the `misses`, and after the last.
    missed_before: Vec<u64>,
}

impl<'a> RequestLog<'a> {
    pub(super) fn new(operations: &'a [Operation], overdue: &[OverdueRequests]) -> RequestLog<'a> {
        let miss = |operation: &Operation| match operation.outcome {
            OperationOutcome::Failed(_) => {
                Some((operation.ended_ns, Requests { failed: 1, ..Requests::default() }))
            }
            OperationOutcome::Unknown => {
                Some((operation.ended_ns, Requests { unanswered: 1, ..Requests::default() }))
            }
            _ => None,
        };
        let mut misses: Vec<_> = operations.iter().filter_map(miss).collect();
        overdue.iter().for_each(|requests| spread(requests, &mut misses));
        misses.shared_sort_by_key(|(at_ns, _)| *at_ns);
        let mut missed_before = vec![0];
        for (index, (_, requests)) in misses.iter().enumerate() {
            missed_before.push(missed_before[index] + requests.not_served());
        }
        RequestLog { operations, misses, missed_before }
    }

    pub(super) fn total(&self) -> Requests {
        let served = self.operations.iter().filter(|operation| operation.outcome.is_ok()).count() as u64;
        let mut total = Requests { served, ..Requests::default() };
        self.misses.iter().for_each(|(_, requests)| total += *requests);
        total
    }

    pub(super) fn slow_count(&self) -> u64 {
        self.operations.iter().filter_map(latency_ns).filter(|ns| *ns > SLOW_REQUEST_NS).count() as u64
    }

    pub(super) fn not_served_in(&self, period: &Range<u64>) -> u64 {
        let before = |ns: u64| self.missed_before[self.misses.partition_point(|(at_ns, _)| *at_ns < ns)];
        before(period.end) - before(period.start)
    }

    /// The length of an interval in ns, and the intervals up to `end_ns`.
    pub(super) fn intervals(&self, end_ns: u64) -> (u64, Vec<RequestInterval>) {
        let interval_ns = round_interval_ns(end_ns.div_ceil(MOST_INTERVALS));
        let last = end_ns.saturating_sub(1) / interval_ns;
        let index = |at_ns: u64| (at_ns / interval_ns).min(last) as usize;
        let mut intervals = vec![RequestInterval::default(); last as usize + 1];
        for (at_ns, requests) in &self.misses {
            intervals[index(*at_ns)].requests += *requests;
        }
        for operations in self.operations.chunk_by(|one, other| index(one.ended_ns) == index(other.ended_ns))
        {
            let interval = &mut intervals[index(operations[0].ended_ns)];
            interval.requests.served += operations.iter().filter(|it| it.outcome.is_ok()).count() as u64;
            interval.latency = latency(operations.iter().filter_map(latency_ns).collect());
        }
        (interval_ns, intervals)
    }
}

/// Adds overdue requests at the times at which they were due.
fn spread(overdue: &OverdueRequests, misses: &mut Vec<(u64, Requests)>) {
    let OverdueRequests { count, is_sent, since_ns, until_ns } = *overdue;
    if is_sent {
        return misses.push((until_ns, Requests { unanswered: count, ..Requests::default() }));
    }
    let length_ns = until_ns.saturating_sub(since_ns);
    let steps = count.min(length_ns / SPREAD_NS + 1);
    let share = |whole: u64, step: u64| (u128::from(whole) * u128::from(step) / u128::from(steps)) as u64;
    for step in 0..steps {
        let unsent = share(count, step + 1) - share(count, step);
        let middle_ns = share(length_ns, step).midpoint(share(length_ns, step + 1));
        misses.push((since_ns + middle_ns, Requests { unsent, ..Requests::default() }));
    }
}

/// The shortest of 100 ms, 200 ms, 500 ms, 1 s, 2 s … that is long enough.
fn round_interval_ns(least_ns: u64) -> u64 {
    let decades = std::iter::successors(Some(SHORTEST_INTERVAL_NS), |ns| ns.checked_mul(10));
    decades.flat_map(|ns| [ns, 2 * ns, 5 * ns]).find(|ns| *ns >= least_ns).unwrap_or(least_ns)
}

/// The latency of a served request, unless its command waits for data.
fn latency_ns(operation: &Operation) -> Option<u64> {
    let waits = matches!(operation.kind, OperationKind::Pop | OperationKind::ReadGroup);
    (operation.outcome.is_ok() && !waits).then(|| operation.told_ns - operation.invoked_ns)
}

fn latency(mut latencies_ns: Vec<u64>) -> Option<Latency> {
    let last = latencies_ns.len().checked_sub(1)?;
    let mut percentile = |percent: usize| *latencies_ns.select_nth_unstable((last * percent).div_ceil(100)).1;
    Some(Latency { median_ns: percentile(50), p99_ns: percentile(99), slowest_ns: percentile(100) })
}
