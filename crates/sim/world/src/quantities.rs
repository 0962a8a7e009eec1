//! Converts the quantities of a scenario to the types of the engine and the devices.

use rcsim_engine::{DurationSampler, Span};
use rcsim_scenario::{self as scenario, Ratio};

/// The longest one-way latency of the scenario's network without faults, in ns.
pub fn longest_latency_ns(scenario: &scenario::Scenario) -> u64 {
    let latencies = std::iter::once(&scenario.network.latency).chain(&scenario.network.between_zones);
    latencies.map(longest_time_ns).max().unwrap_or_default()
}

/// The longest time that a distribution can give, in ns.
pub fn longest_time_ns(distribution: &scenario::Distribution) -> u64 {
    duration_sampler(distribution).maximum().0
}

/// Builds a sampler for a distribution of durations. Panics on an invalid one, which a validated scenario never has.
pub(crate) fn duration_sampler(spec: &scenario::Distribution) -> DurationSampler {
    let built = match spec {
        scenario::Distribution::Constant(time) => Ok(DurationSampler::Constant(*time)),
        scenario::Distribution::Uniform(low, high) => DurationSampler::uniform(*low, *high),
        scenario::Distribution::Exponential { mean, min } => {
            Ok(DurationSampler::Exponential { minimum: *min, mean: *mean - *min })
        }
        scenario::Distribution::Bimodal { usual, other, share } => {
            DurationSampler::bimodal(duration_sampler(usual), duration_sampler(other), per_million(*share))
        }
        scenario::Distribution::Quantiles(points) => {
            let points: Vec<(u32, Span)> =
                points.iter().map(|(tenths, time)| (u32::from(*tenths) * 1_000, *time)).collect();
            DurationSampler::empirical(&points)
        }
    };
    built.unwrap_or_else(|error| panic!("the scenario was checked, but {spec:?}: {error}"))
}

/// Converts a ratio to parts per million, rounded to the nearest integer.
pub(crate) fn per_million(ratio: Ratio) -> u32 {
    let above = u64::from(ratio.numerator);
    let below = u64::from(ratio.denominator);
    ((above * 1_000_000 + below / 2) / below) as u32
}
