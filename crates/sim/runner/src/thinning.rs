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
/// A cluster without clients has about so many events for each bus message, which is also what a request takes.
const EVENTS_PER_MESSAGE: u64 = 4;
/// Thinning saves at most this factor of a budget. Any further gain goes into more experiments.
const MOST_SAVING: u64 = 3;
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
    let is_busy = run.impact.requests.due() >= run.messages;
    if has_only_rates && is_busy && most >= LEAST_THINNING { most.min(MOST_THINNING) } else { 1 }
}

/// A thinned search makes at least as many experiments as one at the full rate, if its budget is divided by this.
pub(crate) fn saving(run: &Summary, factor: u64) -> u64 {
    let thinned_events = run.messages * EVENTS_PER_MESSAGE + run.events / factor;
    (run.events / thinned_events.max(1)).clamp(1, MOST_SAVING)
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
