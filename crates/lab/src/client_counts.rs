//! The results of each client's operations over time, for its lane and its counters.

use rcsim_observe::{ClientFailureKind, Summary};
use serde_json::{Value, json};

use crate::frames::millis;

/// The shortest interval that is counted, in ns.
const SHORTEST_NS: u64 = 100_000_000;
/// A run is divided into at most this many intervals.
const MOST_INTERVALS: u64 = 1_000;

/// For each client: its successes and errors in each interval, and the times at which it was blocked.
pub(crate) fn client_counts(run: &Summary, end_ns: u64) -> Value {
    let interval_ns = end_ns.div_ceil(MOST_INTERVALS * SHORTEST_NS).max(1) * SHORTEST_NS;
    let zeros = vec![0_u32; (end_ns / interval_ns) as usize + 1];
    let mut counts = vec![(zeros.clone(), zeros); run.names.clients.len()];
    for operation in run.operations.iter().filter(|operation| operation.ended_ns < end_ns) {
        let Some((ok, errors)) = counts.get_mut(operation.client as usize) else { continue };
        let counts = if operation.outcome.is_ok() { ok } else { errors };
        counts[(operation.ended_ns / interval_ns) as usize] += 1;
    }
    let client = |(client, (ok, errors)): (u32, &(Vec<u32>, Vec<u32>))| {
        let failures = run.client_failures.iter().filter(|it| it.client == client && it.first_ns < end_ns);
        let blocked = failures
            .filter(|it| matches!(it.kind, ClientFailureKind::Hanging | ClientFailureKind::NotSent))
            .map(|it| json!([millis(it.first_ns as i64), millis(it.last_ns.min(end_ns) as i64)]));
        json!({
            "name": run.names.client(client),
            "interval": millis(interval_ns as i64),
            "ok": ok,
            "errors": errors,
            "blocked": blocked.collect::<Value>(),
        })
    };
    (0..).zip(&counts).map(client).collect()
}
