//! `served-again`: how long the requests of a client keep failing or hanging.

use std::ops::Range;

use rcsim_observe::impact::SLOW_REQUEST_NS;
use rcsim_observe::{ClientFailure, Operation, Summary};
use rcsim_protocol::SharedSort;
use rcsim_scenario::Scenario;

use super::counts::number_of;

/// A client's trouble has ended once it has had none for this long, in ns.
const CALM_NS: u64 = 10_000_000_000;
/// A slow client must also have sent so many requests for each shard, or it might merely have missed the one that fails.
const CALM_REQUESTS: u64 = 20;

/// A period in which a client was not served properly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Trouble {
    pub(crate) client: u32,
    /// From the first bad request to the end of the last, in ns.
    pub(crate) period: Range<u64>,
    /// When it is certain that the period is over, in ns.
    pub(crate) over_ns: u64,
}

impl Trouble {
    pub(crate) fn length_ns(&self) -> u64 {
        self.period.end - self.period.start
    }
}

/// The longest period in which requests of a client failed or hung, in ns, and whether it lasted until the clients stopped.
/// The run must have kept its operations.
pub fn longest_trouble(scenario: &Scenario, run: &Summary) -> (u64, bool) {
    let all = troubles(scenario, None, |take| run.operations.iter().for_each(take), &run.client_failures);
    let watched_ns = run.operations.iter().map(|it| it.invoked_ns).max().unwrap_or(0);
    all.iter().map(|it| (it.length_ns(), it.over_ns > watched_ns)).max().unwrap_or_default()
}

/// All such periods of one simulated client, or of each. `failures` also has the requests that hang or were never sent.
pub(crate) fn troubles(
    scenario: &Scenario,
    client: Option<&str>,
    visit_operations: impl FnOnce(&mut dyn FnMut(&Operation)),
    failures: &[ClientFailure],
) -> Vec<Trouble> {
    let mut bad = Vec::from_iter(failures.iter().map(|it| (it.client, it.first_ns, it.last_ns)));
    visit_operations(&mut |it| {
        if !it.outcome.is_ok() || it.ended_ns - it.invoked_ns > SLOW_REQUEST_NS {
            bad.push((it.client, it.invoked_ns, it.ended_ns));
        }
    });
    let wanted = number_of(client, &scenario.clients);
    bad.retain(|(client, ..)| {
        (*client as usize) < scenario.clients.len() && wanted.is_none_or(|it| it == *client)
    });
    bad.shared_sort();

    let mut all = Vec::<Trouble>::new();
    for (client, from_ns, until_ns) in bad {
        let requests = CALM_REQUESTS * u64::from(scenario.cluster.masters);
        let calm_ns = scenario.clients[client as usize]
            .rate
            .interval()
            .as_nanos()
            .saturating_mul(requests)
            .max(CALM_NS);
        let over_ns = until_ns.saturating_add(calm_ns);
        match all.last_mut() {
            Some(last) if last.client == client && from_ns < last.over_ns => {
                last.period.end = last.period.end.max(until_ns);
                last.over_ns = last.over_ns.max(over_ns);
            }
            _ => all.push(Trouble { client, period: from_ns..until_ns, over_ns }),
        }
    }
    all
}
