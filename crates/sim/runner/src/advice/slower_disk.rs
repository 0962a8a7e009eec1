//! Repeats a run with competing elections on a slower disk.
//!
//! A candidate saves its new epoch before the others hear of it. The longer that takes, the more candidates pick the same
//! epoch, and each master votes for only one of them.

use rcsim_observe::impact::{Downtime, SlowerDisk, TrialOutage};
use rcsim_observe::summary::{Summary, Verdict};
use rcsim_scenario::{Distribution, Span};
use rcsim_world::Servers;

use super::{BINARY_COST, ChangedScenario, started_faults};
use crate::options::{Keep, Options};
use crate::run::run_with_servers;

/// An fsync of this length, in ns, is enough for Redis not to recover from the published mass failure.
const SLOW_FSYNC_NS: u64 = 5_000_000;
/// A disk that is slow already is tried so many times slower.
const SLOWER: u64 = 4;
/// A run with more events is not repeated. This is above the budget for advice, so that mass failures fit.
const EVENT_BUDGET: u64 = 20_000_000;

/// Adds the result with a slower disk to a run whose shards have competed for votes, and recovered.
pub(super) fn add(
    run: &mut Summary,
    changed: ChangedScenario<'_>,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) {
    let has_recovered = outage_of(run).is_some_and(|outage| !outage.is_still_down);
    if run.impact.competing_elections.is_none() || !has_recovered {
        return;
    }
    let Some(scenario) = changed(&[]).filter(|it| !it.runs_programs() && !it.draws_everything()) else {
        return;
    };
    let fsync_ns = usual_ns(&scenario.disk.fsync).saturating_mul(SLOWER).max(SLOW_FSYNC_NS);
    let Some(slower) = changed(&[("disk.fsync".to_owned(), Span::from_nanos(fsync_ns).to_string())]) else {
        return;
    };
    let cost = if servers.is_empty() { 1 } else { BINARY_COST };
    let mut outage = None;
    if run.events.saturating_mul(cost) <= EVENT_BUDGET {
        let options =
            Options { keep: Keep::Nothing, until_ns: options.until_ns, ..Options::seeded(run.seed) };
        let trial = run_with_servers(&slower, &options, servers, go_on, &mut ()).ok();
        let trial = trial.filter(|(trial, _)| started_faults(trial) >= started_faults(run));
        outage = trial.and_then(|(trial, _)| outage_of(&trial));
    }
    if go_on() {
        run.impact.slower_disk = Some(SlowerDisk::new(fsync_ns, outage));
    }
}

/// `None` if the run does not show it.
fn outage_of(run: &Summary) -> Option<TrialOutage> {
    let impact = &run.impact;
    if run.verdict == Verdict::Unknown || impact.why_downtime_is_unknown.is_some() {
        return None;
    }
    let mut outage = TrialOutage::default();
    // A cluster that needs rcsim's final heal has not recovered by itself.
    let end_ns = impact.healed_ns.unwrap_or(run.sim_ns);
    let lasts = |it: &Downtime| it.from_ns < end_ns && (it.until_ns > end_ns || !it.has_ended);
    outage.down_ns = Downtime::time_within(&impact.downtimes, 0..end_ns);
    outage.is_still_down = impact.downtimes.iter().any(lasts);
    Some(outage)
}

/// The length of an ordinary call, in ns.
fn usual_ns(duration: &Distribution) -> u64 {
    match duration {
        Distribution::Constant(length) | Distribution::Exponential { mean: length, .. } => length.as_nanos(),
        Distribution::Uniform(least, most) => least.as_nanos().midpoint(most.as_nanos()),
        Distribution::Bimodal { usual, .. } => usual_ns(usual),
        Distribution::Quantiles(points) => points.get(points.len() / 2).map_or(0, |(_, it)| it.as_nanos()),
    }
}
