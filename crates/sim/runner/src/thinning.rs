//! Lets the clients of an experiment send fewer requests.
//!
//! A busy client causes most events of a run, but hardly moves the cluster's course, because random numbers are drawn by
//! purpose. Only reruns whose counts nobody acts on may be thinned, and a harm that stays away is tried again at the full rate.

use rcsim_observe::Summary;
use rcsim_scenario::{Pacing, Rate, Scenario, Span};

/// Beyond this factor, the cluster's own messages are most of the work.
pub(crate) const MOST_THINNING: u64 = 10;
/// A smaller factor saves less than the rerun at the full rate costs.
const LEAST_THINNING: u64 = 3;
/// A thinned rerun must still lose about so many writes, so that it does not miss the loss by chance.
const FEWEST_LOSSES: u64 = 10;
/// A request takes about four events, so requests are then half of a run.
const MOST_EVENTS_PER_REQUEST: u64 = 8;
const MINUTE: Span = Span::from_secs(60);

/// The greatest factor with which a loss of so many writes still shows.
pub(crate) const fn thinning_for_losses(count: u64) -> u64 {
    count / FEWEST_LOSSES
}

/// By how much reruns of this run divide the clients' rates, if its harm allows a factor of `most`; 1 for the full rate.
pub(crate) fn thinning(scenario: &Scenario, run: &Summary, most: u64) -> u64 {
    let has_only_rates = scenario.clients.iter().all(|client| client.pacing != Pacing::Closed)
        && !scenario.runs_programs()
        && !run.has_interventions();
    let is_busy = run.impact.requests.due().saturating_mul(MOST_EVENTS_PER_REQUEST) >= run.events;
    if has_only_rates && is_busy && most >= LEAST_THINNING { most.min(MOST_THINNING) } else { 1 }
}

/// The scenario with each client's rate divided by this factor.
pub(crate) fn thinned(scenario: &Scenario, factor: u64) -> Scenario {
    let mut scenario = scenario.clone();
    if factor > 1 {
        for client in &mut scenario.clients {
            let per_minute = MINUTE.as_nanos() / client.rate.interval().as_nanos() / factor;
            client.rate = Rate { count: per_minute.clamp(1, u32::MAX.into()) as u32, per: MINUTE };
        }
    }
    scenario
}
