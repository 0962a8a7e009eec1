//! Groups the stale reads of a run by node and time, so that a report can look for the cause where they happened.

use rcsim_check::{OperationLog, StaleRead};
use rcsim_observe::circumstances::StaleSeries;

/// A stale read that comes later than this after the previous one at its node begins a new series, in ns.
const LONGEST_GAP_NS: u64 = 2_000_000_000;

/// The series of these reads, in the order in which they began.
pub(super) fn of(stale: &[StaleRead], operations: &OperationLog) -> Vec<StaleSeries> {
    let mut all: Vec<StaleSeries> = Vec::new();
    for read in stale {
        let operation = operations.get(read.read);
        let Some(node) = operation.answered_by else { continue };
        let at_ns = operation.told_ns;
        match all.iter_mut().rfind(|series| series.node == node) {
            Some(series) if at_ns <= series.last_ns + LONGEST_GAP_NS => {
                series.count += 1;
                series.last_ns = series.last_ns.max(at_ns);
            }
            _ => all.push(StaleSeries {
                node,
                count: 1,
                missed_ns: operation.invoked_ns - read.behind_ns,
                first_ns: at_ns,
                last_ns: at_ns,
            }),
        }
    }
    all
}
