//! The results of each client's operations over time, for its lane and its counters.

use rcsim_observe::{Operation, Summary};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use crate::frames::millis;

/// The shortest interval that is counted, in ns.
const SHORTEST_NS: u64 = 100_000_000;
/// The time of a scenario is divided into at most this many intervals.
const MOST_INTERVALS: u64 = 1_000;

/// The operations that ended in each interval.
#[derive(Debug)]
pub(crate) struct ClientCounts {
    interval_ns: u64,
    /// By client and interval: successes and errors.
    counts: Vec<Vec<(u32, u32)>>,
}

impl ClientCounts {
    pub(crate) fn of(scenario: &Scenario) -> ClientCounts {
        ClientCounts {
            interval_ns: scenario.until.as_nanos().div_ceil(MOST_INTERVALS * SHORTEST_NS).max(1)
                * SHORTEST_NS,
            counts: vec![Vec::new(); scenario.clients.len()],
        }
    }

    pub(crate) fn count(&mut self, operations: &[Operation]) {
        for operation in operations {
            let Some(counts) = self.counts.get_mut(operation.client as usize) else { continue };
            let interval = (operation.ended_ns / self.interval_ns) as usize;
            counts.resize(counts.len().max(interval + 1), (0, 0));
            let (ok, errors) = &mut counts[interval];
            *(if operation.outcome.is_ok() { ok } else { errors }) += 1;
        }
    }

    /// For each client, up to a time: its successes and errors in each interval, and the periods in which it was blocked.
    pub(crate) fn to_json(&self, run: &Summary, end_ns: u64) -> Value {
        let client = |(client, counts): (u32, &Vec<(u32, u32)>)| {
            let shown = || counts.iter().take(end_ns.div_ceil(self.interval_ns) as usize);
            let blocked = run
                .client_failures
                .iter()
                .filter(|it| it.client == client && it.first_ns < end_ns && it.kind.is_unanswered())
                .map(|it| json!([millis(it.first_ns as i64), millis(it.last_ns.min(end_ns) as i64)]));
            json!({
                "name": run.names.client(client),
                "interval": millis(self.interval_ns as i64),
                "ok": shown().map(|(ok, _)| *ok).collect::<Value>(),
                "errors": shown().map(|(_, errors)| *errors).collect::<Value>(),
                "blocked": blocked.collect::<Value>(),
            })
        };
        (0..).zip(&self.counts).map(client).collect()
    }
}
