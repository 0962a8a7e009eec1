//! Counts the requests of the clients, in all and over time.

use std::ops::Range;

use rcsim_check::OperationLog;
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
    operations: &'a OperationLog,
    /// When each of them was due; empty if no client has a queue.
    due_ns: Vec<u64>,
    /// Requests that are due after this time appear only in the intervals.
    last_due_ns: u64,
    /// The served requests that count, by client, and how many of them were slow.
    served: Vec<u64>,
    slow_count: u64,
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
        operations: &'a OperationLog,
        overdue: &[OverdueRequests],
        applications: &'a [Tally],
        clients: &[ClientSpec],
        last_due_ns: u64,
    ) -> RequestLog<'a> {
        let due_ns = due_times_ns(operations, clients);
        let mut misses = Vec::new();
        let mut served = vec![0; clients.len()];
        let mut slow_count = 0;
        operations.visit(|index, operation| {
            let due_ns = *due_ns.get(index).unwrap_or(&operation.invoked_ns);
            let mut miss = |requests| {
                misses.push(Miss { client: operation.client, due_ns, at_ns: operation.ended_ns, requests })
            };
            match operation.outcome {
                OperationOutcome::Failed(_) => miss(Requests { failed: 1, ..Requests::default() }),
                OperationOutcome::Unknown => miss(Requests { unanswered: 1, ..Requests::default() }),
                _ if due_ns <= last_due_ns => {
                    served[operation.client as usize] += 1;
                    slow_count += u64::from(latency_ns(operation, due_ns) > Some(SLOW_REQUEST_NS));
                }
                _ => {}
            }
        });
        overdue.iter().for_each(|requests| spread(requests, &mut misses));
        misses.shared_sort_by_key(|miss| miss.at_ns);
        let mut missed_before = vec![0];
        for (index, miss) in misses.iter().enumerate() {
            let count = if miss.due_ns <= last_due_ns { miss.requests.not_served() } else { 0 };
            missed_before.push(missed_before[index] + count);
        }
        RequestLog {
            operations,
            due_ns,
            last_due_ns,
            served,
            slow_count,
            misses,
            missed_before,
            applications,
        }
    }

    /// The totals of each client.
    pub(super) fn by_client(&self) -> Vec<Requests> {
        let mut totals: Vec<_> =
            self.served.iter().map(|&served| Requests { served, ..Requests::default() }).collect();
        for miss in self.misses.iter().filter(|miss| miss.due_ns <= self.last_due_ns) {
            totals[miss.client as usize] += miss.requests;
        }
        totals
    }

    pub(super) fn slow_count(&self) -> u64 {
        self.slow_count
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
        let mut open = 0;
        let mut latencies_ns = Vec::new();
        self.operations.visit(|number, operation| {
            if index(operation.ended_ns) != open {
                intervals[open].latency = latency(std::mem::take(&mut latencies_ns));
                open = index(operation.ended_ns);
            }
            if operation.outcome.is_ok() {
                intervals[open].requests.served += 1;
                latencies_ns
                    .extend(latency_ns(operation, *self.due_ns.get(number).unwrap_or(&operation.invoked_ns)));
            }
        });
        intervals[open].latency = latency(latencies_ns);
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
fn due_times_ns(operations: &OperationLog, clients: &[ClientSpec]) -> Vec<u64> {
    let mut due_ns = Vec::new();
    for (client, spec) in (0..).zip(clients).filter(|(_, spec)| spec.pacing == Pacing::Open) {
        if due_ns.is_empty() {
            operations.visit(|_, operation| due_ns.push(operation.invoked_ns));
        }
        let mut own = Vec::new();
        let mut ends_ns = Vec::new();
        operations.visit(|index, operation| {
            if operation.client == client {
                own.push(index);
                ends_ns.push(operation.ended_ns);
            }
        });
        own.shared_sort_by_key(|index| due_ns[*index]);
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

/// The latency of a served request; `None` for a command that waits for data.
fn latency_ns(operation: &Operation, due_ns: u64) -> Option<u64> {
    let waits = matches!(operation.kind, OperationKind::Pop | OperationKind::ReadGroup);
    (!waits).then(|| operation.told_ns - due_ns)
}

fn latency(mut latencies_ns: Vec<u64>) -> Option<Latency> {
    let last = latencies_ns.len().checked_sub(1)?;
    let mut percentile = |percent: usize| *latencies_ns.select_nth_unstable((last * percent).div_ceil(100)).1;
    Some(Latency { median_ns: percentile(50), p99_ns: percentile(99), slowest_ns: percentile(100) })
}
