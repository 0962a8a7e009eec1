//! Command durations, and the latency monitor.
//!
//! Only DEBUG SLEEP and scripts take time in the simulation. Durations are reported as the upper bounds of Redis'
//! histogram buckets: above 256 ns, each power of two has 128 buckets.

use std::collections::{BTreeMap, VecDeque};

use rcsim_protocol::settings::Percentile;

/// The number of samples that the latency monitor keeps for each event.
const MOST_SAMPLES: usize = 160;
/// The first histogram bucket ends at 2^10 ns.
const FIRST_RANGE: u32 = 10;

/// The durations of one command: the number of calls for each duration in µs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Durations(BTreeMap<u64, u64>);

/// Rounds a duration in ns up to the upper bound of its histogram bucket.
fn bucket_upper_bound(ns: u64) -> u64 {
    let size = 1 << ns.max(1).ilog2().saturating_sub(7);
    (ns / size + 1) * size - 1
}

impl Durations {
    /// Adds a duration in µs.
    pub(crate) fn add(&mut self, micros: u64) {
        *self.0.entry(micros).or_default() += 1;
    }

    /// The sum of all durations, in µs.
    pub(crate) fn sum(&self) -> u64 {
        self.0.iter().map(|(micros, count)| micros * count).sum()
    }

    /// The number of calls that took no time, out of `calls` in total.
    fn count_instant_calls(&self, calls: u64) -> u64 {
        calls.saturating_sub(self.0.values().sum())
    }

    /// Formats the percentiles for INFO latencystats. `calls` is the total, including calls that took no time.
    pub(crate) fn percentiles(&self, calls: u64, wanted: &[Percentile]) -> String {
        let instant = self.count_instant_calls(calls);
        let shown = wanted.iter().map(|percentile| {
            let rank = (percentile.millionths.saturating_mul(calls).saturating_add(Percentile::ALL / 2)
                / Percentile::ALL)
                .max(1);
            let mut seen = instant;
            let reaches = |(_, count): &(&u64, &u64)| {
                seen += **count;
                seen >= rank
            };
            // A call that took no time is reported as 1 ns.
            let reached = if rank <= instant { None } else { self.0.iter().find(reaches) };
            let ns = reached.map_or(1, |(micros, _)| bucket_upper_bound(micros * 1000));
            format!("p{percentile}={}.{:03}", ns / 1000, ns % 1000)
        });
        shown.collect::<Vec<_>>().join(",")
    }

    /// The cumulative histogram: each bucket's upper bound in µs, and the number of calls up to it. Empty buckets are
    /// omitted.
    pub(crate) fn histogram(&self, calls: u64) -> Vec<(u64, u64)> {
        let instant = self.count_instant_calls(calls);
        let mut ranges: BTreeMap<u64, u64> = BTreeMap::new();
        for (micros, count) in [(&0, &instant)].into_iter().chain(&self.0).filter(|(_, count)| **count > 0) {
            let fits = |power: &u32| micros * 1000 <= bucket_upper_bound(1 << power);
            let power = (FIRST_RANGE..63).find(fits).unwrap_or(63);
            *ranges.entry(bucket_upper_bound(1 << power) / 1000).or_default() += count;
        }
        let mut sum = 0;
        let cumulated = ranges.into_iter().map(|(end, count)| {
            sum += count;
            (end, sum)
        });
        cumulated.collect()
    }
}

/// The samples of one event of the latency monitor.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventSamples {
    /// Each sample is a Unix time in seconds and the longest duration in that second, in ms.
    pub(crate) samples: VecDeque<(i64, i64)>,
    pub(crate) longest_ms: i64,
}

impl EventSamples {
    /// Records a duration in ms; each second keeps only its longest duration.
    pub(crate) fn add(&mut self, at_s: i64, ms: i64) {
        self.longest_ms = self.longest_ms.max(ms);
        match self.samples.back_mut() {
            Some((second, longest)) if *second == at_s => *longest = (*longest).max(ms),
            _ => self.samples.push_back((at_s, ms)),
        }
        if self.samples.len() > MOST_SAMPLES {
            self.samples.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_shown_as_a_server_shows_them() {
        let wanted = rcsim_protocol::Settings::default().latency_tracking_info_percentiles;
        let mut durations = Durations::default();
        assert_eq!(durations.percentiles(2, &wanted), "p50=0.001,p99=0.001,p99.9=0.001");
        assert_eq!(durations.histogram(2), [(1, 2)]);
        [100_000, 3_080, 3_085].into_iter().for_each(|micros| durations.add(micros));
        assert_eq!(durations.percentiles(3, &wanted), "p50=3096.575,p99=100139.007,p99.9=100139.007");
        assert_eq!(durations.histogram(3), [(4227, 2), (135_266, 3)]);
        assert_eq!((durations.histogram(5)[0], durations.sum()), ((1, 2), 106_165));
        assert_eq!(durations.percentiles(1000, &wanted), "p50=0.001,p99=0.001,p99.9=3096.575");
    }
}
