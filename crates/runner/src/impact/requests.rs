//! Counts the requests of the clients, in all and over time.

use std::ops::Range;

use rcsim_observe::impact::{Latency, RequestInterval, Requests, SLOW_REQUEST_NS};
use rcsim_observe::{Operation, OperationKind, OperationOutcome};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{ClientSpec, Pacing};
use rcsim_world::{OverdueRequests, Tally};

/// The shortest interval in ns, and the greatest number of intervals.
const SHORTEST_INTERVAL_NS: u64 = 100_000_000;
const MOST_INTERVALS: u64 = 300;
/// Requests that were never sent are spread over the time in which they were due, in steps of at least this many ns.
const SPREAD_NS: u64 = 10_000_000;

/// The requests of a run.
pub(super) struct RequestLog<'a> {
    /// In the order of their ends.
    operations: &'a [Operation],
    /// When each of them was due; empty if no client has a queue.
    due_ns: Vec<u64>,
    /// Requests that are due after this time appear only in the intervals.
    last_due_ns: u64,
    /// In order of time.
    misses: Vec<Miss>,
    /// The number of requests that count before each of the `misses`, and after the last.
    missed_before: Vec<u64>,
    applications: &'a [Tally],
}

/// Requests of one client that were not served.
struct Miss {
    client: u32,
    due_ns: u64,
    at_ns: u64,
    requests: Requests,
}

impl<'a> RequestLog<'a> {
    pub(super) fn new(
        operations: &'a [Operation],
        overdue: &[OverdueRequests],
        applications: &'a [Tally],
        clients: &[ClientSpec],
        last_due_ns: u64,
    ) -> RequestLog<'a> {
        let due_ns = due_times_ns(operations, clients);
        let miss = |(index, operation): (usize, &Operation)| {
            let requests = match operation.outcome {
                OperationOutcome::Failed(_) => Requests { failed: 1, ..Requests::default() },
                OperationOutcome::Unknown => Requests { unanswered: 1, ..Requests::default() },
                _ => return None,
            };
            let due_ns = *due_ns.get(index).unwrap_or(&operation.invoked_ns);
            Some(Miss { client: operation.client, due_ns, at_ns: operation.ended_ns, requests })
        };
        let mut misses: Vec<_> = operations.iter().enumerate().filter_map(miss).collect();
        overdue.iter().for_each(|requests| spread(requests, &mut misses));
        misses.shared_sort_by_key(|miss| miss.at_ns);
        let mut missed_before = vec![0];
        for (index, miss) in misses.iter().enumerate() {
            let count = if miss.due_ns <= last_due_ns { miss.requests.not_served() } else { 0 };
            missed_before.push(missed_before[index] + count);
        }
        RequestLog { operations, due_ns, last_due_ns, misses, missed_before, applications }
    }

    /// The totals of each of so many clients.
    pub(super) fn by_client(&self, clients: usize) -> Vec<Requests> {
        let mut totals = vec![Requests::default(); clients];
        for operation in self.counted().map(|index| &self.operations[index]) {
            totals[operation.client as usize].served += u64::from(operation.outcome.is_ok());
        }
        for miss in self.misses.iter().filter(|miss| miss.due_ns <= self.last_due_ns) {
            totals[miss.client as usize] += miss.requests;
        }
        totals
    }

    pub(super) fn slow_count(&self) -> u64 {
        self.latencies_ns(self.counted()).filter(|ns| *ns > SLOW_REQUEST_NS).count() as u64
    }

    /// The indexes of the operations that count.
    fn counted(&self) -> impl Iterator<Item = usize> {
        let due_ns = |index: usize| *self.due_ns.get(index).unwrap_or(&self.operations[index].invoked_ns);
        (0..self.operations.len()).filter(move |index| due_ns(*index) <= self.last_due_ns)
    }

    /// The latencies of the served requests with these indexes, without commands that wait for data.
    fn latencies_ns(&self, indexes: impl Iterator<Item = usize>) -> impl Iterator<Item = u64> {
        indexes.filter_map(|index| {
            let Operation { kind, outcome, invoked_ns, told_ns, .. } = &self.operations[index];
            let waits = matches!(kind, OperationKind::Pop | OperationKind::ReadGroup);
            (outcome.is_ok() && !waits).then(|| told_ns - self.due_ns.get(index).unwrap_or(invoked_ns))
        })
    }

    pub(super) fn not_served_in(&self, period: &Range<u64>) -> u64 {
        let before = |ns: u64| self.missed_before[self.misses.partition_point(|miss| miss.at_ns < ns)];
        let of_applications =
            self.applications.iter().flat_map(Tally::misses).filter(|it| period.contains(&it.0));
        before(period.end) - before(period.start)
            + of_applications.map(|(_, it)| it.not_served()).sum::<u64>()
    }

    /// The length of an interval in ns, and the intervals up to `end_ns`.
    pub(super) fn intervals(&self, end_ns: u64) -> (u64, Vec<RequestInterval>) {
        let interval_ns = round_interval_ns(end_ns.div_ceil(MOST_INTERVALS));
        let last = end_ns.saturating_sub(1) / interval_ns;
        let index = |at_ns: u64| (at_ns / interval_ns).min(last) as usize;
        let mut intervals = vec![RequestInterval::default(); last as usize + 1];
        for miss in &self.misses {
            intervals[index(miss.at_ns)].requests += miss.requests;
        }
        let mut first = 0;
        for operations in self.operations.chunk_by(|one, other| index(one.ended_ns) == index(other.ended_ns))
        {
            let interval = &mut intervals[index(operations[0].ended_ns)];
            interval.requests.served += operations.iter().filter(|it| it.outcome.is_ok()).count() as u64;
            interval.latency = latency(self.latencies_ns(first..first + operations.len()).collect());
            first += operations.len();
        }
        (interval_ns, intervals)
    }
}

/// Adds overdue requests at the times at which they were due.
fn spread(overdue: &OverdueRequests, misses: &mut Vec<Miss>) {
    let OverdueRequests { client, count, is_sent, since_ns, until_ns } = *overdue;
    if is_sent {
        let requests = Requests { unanswered: count, ..Requests::default() };
        return misses.push(Miss { client, due_ns: since_ns, at_ns: until_ns, requests });
    }
    let length_ns = until_ns.saturating_sub(since_ns);
    let steps = count.min(length_ns / SPREAD_NS + 1);
    let share = |whole: u64, step: u64| (u128::from(whole) * u128::from(step) / u128::from(steps)) as u64;
    for step in 0..steps {
        let unsent = share(count, step + 1) - share(count, step);
        let at_ns = since_ns + share(length_ns, step).midpoint(share(length_ns, step + 1));
        misses.push(Miss {
            client,
            due_ns: at_ns,
            at_ns,
            requests: Requests { unsent, ..Requests::default() },
        });
    }
}

/// The shortest of 100 ms, 200 ms, 500 ms, 1 s, 2 s … that is long enough.
fn round_interval_ns(least_ns: u64) -> u64 {
    let decades = std::iter::successors(Some(SHORTEST_INTERVAL_NS), |ns| ns.checked_mul(10));
    decades.flat_map(|ns| [ns, 2 * ns, 5 * ns]).find(|ns| *ns >= least_ns).unwrap_or(least_ns)
}

/// When each operation was due. A client with open pacing queues what it cannot send, and its users wait meanwhile.
fn due_times_ns(operations: &[Operation], clients: &[ClientSpec]) -> Vec<u64> {
    let mut due_ns = Vec::new();
    for (client, spec) in (0..).zip(clients).filter(|(_, spec)| spec.pacing == Pacing::Open) {
        if due_ns.is_empty() {
            due_ns.extend(operations.iter().map(|operation| operation.invoked_ns));
        }
        let mut own: Vec<usize> =
            (0..operations.len()).filter(|it| operations[*it].client == client).collect();
        let ends_ns: Vec<u64> = own.iter().map(|index| operations[*index].ended_ns).collect();
        own.shared_sort_by_key(|index| operations[*index].invoked_ns);
        let gap_ns = spec.rate.interval().as_nanos() / u64::from(spec.burst.max(1));
        for pair in own.windows(2) {
            // An operation that starts at the end of another one has waited for that.
            if ends_ns.binary_search(&due_ns[pair[1]]).is_ok() {
                due_ns[pair[1]] = due_ns[pair[1]].min(due_ns[pair[0]] + gap_ns);
            }
        }
    }
    due_ns
}

fn latency(mut latencies_ns: Vec<u64>) -> Option<Latency> {
    let last = latencies_ns.len().checked_sub(1)?;
    let mut percentile = |percent: usize| *latencies_ns.select_nth_unstable((last * percent).div_ceil(100)).1;
    Some(Latency { median_ns: percentile(50), p99_ns: percentile(99), slowest_ns: percentile(100) })
}
