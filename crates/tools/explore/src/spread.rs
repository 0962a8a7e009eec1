//! How a figure is spread over the runs of a sweep.

use std::collections::BTreeMap;

use serde_json::{Value, json};

/// The values of one figure. The order in which they are added does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Spread {
    /// The number of runs with each value.
    counts: BTreeMap<u64, u64>,
    /// The smallest seed with the greatest value.
    worst_seed: u64,
}

impl Spread {
    pub(crate) fn add(&mut self, seed: u64, value: u64) {
        if self.worst().is_none_or(|(worst, known)| value > worst || (value == worst && seed < known)) {
            self.worst_seed = seed;
        }
        *self.counts.entry(value).or_default() += 1;
    }

    /// Each value with its number of runs, ascending.
    pub fn counts(&self) -> impl Iterator<Item = (u64, u64)> {
        self.counts.iter().map(|(value, runs)| (*value, *runs))
    }

    /// The number of runs that measured the figure.
    pub fn runs(&self) -> u64 {
        self.counts.values().sum()
    }

    /// The number of runs in which it was not 0.
    pub fn affected_runs(&self) -> u64 {
        self.counts.range(1..).map(|(_, runs)| runs).sum()
    }

    /// The sum of all values.
    pub fn sum(&self) -> u64 {
        self.counts().fold(0, |sum, (value, runs)| sum.saturating_add(value.saturating_mul(runs)))
    }

    /// The greatest value, and a seed that has it.
    pub fn worst(&self) -> Option<(u64, u64)> {
        self.counts.last_key_value().map(|(value, _)| (*value, self.worst_seed))
    }

    /// The smallest value that this share of the runs does not exceed.
    pub fn percentile(&self, percent: u64) -> Option<u64> {
        let rank = (self.runs() * percent).div_ceil(100);
        let mut seen = 0;
        let reached = self.counts().find(|(_, runs)| {
            seen += runs;
            seen >= rank
        });
        reached.map(|(value, _)| value)
    }

    /// `least 0s, median 6.1s, worst 42s (seed 7)`; `None` without runs.
    pub(crate) fn in_words(&self, show: &dyn Fn(u64) -> String) -> Option<String> {
        let least = self.percentile(0)?;
        let median = self.percentile(50)?;
        let (worst, seed) = self.worst()?;
        Some(match least == worst {
            true => format!("per run: always {}", show(worst)),
            false => format!(
                "per run: least {}, median {}, worst {} (seed {seed})",
                show(least),
                show(median),
                show(worst)
            ),
        })
    }

    /// `null` without runs.
    pub(crate) fn to_json(&self) -> Value {
        let Some((worst, seed)) = self.worst() else { return Value::Null };
        json!({
            "seeds": self.runs(),
            "affected": self.affected_runs(),
            "least": self.percentile(0),
            "median": self.percentile(50),
            "p90": self.percentile(90),
            "worst": worst,
            "worst_seed": seed.to_string(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_run_is_the_one_with_the_smallest_seed() {
        let mut spread = Spread::default();
        [(9, 70), (1, 0), (4, 70), (2, 5), (3, 6)]
            .into_iter()
            .for_each(|(seed, value)| spread.add(seed, value));
        let words = spread.in_words(&|value| value.to_string());
        assert_eq!(words.as_deref(), Some("per run: least 0, median 6, worst 70 (seed 4)"));
        assert_eq!((spread.runs(), spread.affected_runs(), spread.sum()), (5, 4, 151));
    }
}
