//! The figures by which combinations are ranked, and whether a difference between two of them is noise.
//!
//! Two runs with the same seed are a pair. If two combinations are equally good, each is the worse one in half of the
//! pairs that differ, whatever the distribution of the figure. So a difference counts if a sign test rejects that. The
//! risk is divided among all measures and all pairs of combinations (Bonferroni).
//!
//! Missing keys are treated like failed runs: a combination that loses or evicts some is worse than one that never does,
//! however rarely. Otherwise a rare loss of a whole shard would count for less than a few seconds of downtime.

use rcsim_observe::impact::KeyCount;
use rcsim_protocol::phrases::with_commas;

use super::RunFigures;
use super::column::Column;
use super::cost::FaultGrade;
use crate::gate::frequency::tail;

/// The greatest probability that chance alone makes any difference of a comparison count.
const RISK: f64 = 0.05;
/// A mean must exceed another by this factor to count. With enough seeds, the test would find any shift of timing.
const LEAST_FACTOR: f64 = 1.01;
/// Shares are counted in parts of this.
const WHOLE: u64 = 1_000_000;

/// A figure of a run of which less is better.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Measure {
    /// Keys of the data set.
    LostData,
    /// 1 if an outage lasted until the end.
    StaysDown,
    /// Keys. An eviction also hides whether the writes to its key would have been lost.
    Evicted,
    /// Acknowledged writes.
    Lost,
    /// Failovers of masters that had only stalled, or had no fault at all.
    Needless,
    /// The share of the requests, in parts per million.
    NotServed,
    /// The time in which some slot took no write, in µs.
    NoWrites,
    /// In µs.
    Down,
}

impl Measure {
    /// The most important first.
    pub(super) const ALL: [Measure; 8] = [
        Measure::LostData,
        Measure::StaysDown,
        Measure::Evicted,
        Measure::Lost,
        Measure::Needless,
        Measure::NotServed,
        Measure::NoWrites,
        Measure::Down,
    ];

    /// `None` if the run does not show it.
    pub(super) fn of(self, run: &RunFigures) -> Option<u64> {
        let cost = run.cost.as_ref();
        let stored = || {
            run.clients.iter().fold((0, 0), |(served, due), it| (served + it.answered, due + it.operations))
        };
        let (served, due) = cost.map_or_else(stored, |cost| (cost.served, cost.due));
        match self {
            Measure::StaysDown => cost
                .filter(|cost| cost.down_us.is_some() || cost.stays_down)
                .map(|cost| cost.stays_down.into()),
            Measure::LostData | Measure::Evicted => self.keys_of(run).map(|count| count.keys),
            Measure::Lost => (due > 0 && cost.is_none_or(|cost| cost.knows_losses)).then_some(run.lost),
            Measure::Needless => {
                let stalls =
                    cost.iter().flat_map(|cost| &cost.faults).filter(|it| it.outcome == FaultGrade::Needless);
                // A master that a slow disk has blocked is in both counts.
                Some(run.needless.max(stalls.count() as u64))
            }
            Measure::NotServed => (due > 0).then(|| (due.saturating_sub(served) * WHOLE).div_ceil(due)),
            Measure::NoWrites => cost?.no_writes_us,
            Measure::Down => cost?.down_us,
        }
    }

    /// The keys with their bytes, for a measure that counts keys.
    pub(super) fn keys_of(self, run: &RunFigures) -> Option<KeyCount> {
        match self {
            Measure::LostData => run.cost.as_ref()?.lost_data,
            Measure::Evicted => run.cost.as_ref()?.evicted,
            _ => None,
        }
    }

    pub(super) const fn counts_keys(self) -> bool {
        matches!(self, Measure::LostData | Measure::Evicted)
    }

    /// The key in JSON.
    pub(super) const fn word(self) -> &'static str {
        match self {
            Measure::StaysDown => "stays_down",
            Measure::Lost => "lost",
            Measure::LostData => "lost_data",
            Measure::Evicted => "evicted",
            Measure::Needless => "needless_failovers",
            Measure::NotServed => "not_served",
            Measure::NoWrites => "no_writes",
            Measure::Down => "down",
        }
    }

    /// What a combination with more of it does.
    pub(super) const fn drawback(self) -> &'static str {
        match self {
            Measure::StaysDown => "stays down more often",
            Measure::Lost => "loses more writes",
            Measure::LostData => "loses more of the data set",
            Measure::Evicted => "evicts more keys",
            Measure::Needless => "has more needless failovers",
            Measure::NotServed => "serves fewer requests",
            Measure::NoWrites => "is without writes longer",
            Measure::Down => "is down longer",
        }
    }

    /// What a combination with less of it does.
    pub(super) const fn advantage(self) -> &'static str {
        match self {
            Measure::StaysDown => "stays down less often",
            Measure::Lost => "loses fewer writes",
            Measure::LostData => "loses less of the data set",
            Measure::Evicted => "evicts fewer keys",
            Measure::Needless => "has fewer needless failovers",
            Measure::NotServed => "serves more requests",
            Measure::NoWrites => "has less time without writes",
            Measure::Down => "is down less",
        }
    }

    /// A mean in words. For requests it is the share that was served, and 100 % only if that is all.
    pub(super) fn says(self, mean: f64) -> String {
        match self {
            Measure::StaysDown => format!("{:.0} % of runs", (mean * 100.0).ceil()),
            Measure::LostData | Measure::Evicted | Measure::Lost | Measure::Needless => count(mean),
            Measure::NotServed => format!("{:.2} %", ((WHOLE as f64 - mean) / 100.0).floor() / 100.0),
            Measure::NoWrites | Measure::Down => time(mean),
        }
    }
}

/// A mean of counts; `0` only if all are 0.
pub(super) fn count(mean: f64) -> String {
    match mean {
        _ if mean >= 10.0 || mean.fract() == 0.0 => with_commas(mean.round() as u64),
        1.0.. => format!("{mean:.1}"),
        _ => format!("{:.2}", mean.max(0.01)),
    }
}

/// A time in µs, as the report of a run has it.
pub(super) fn time(micros: f64) -> String {
    rcsim_report::rounded((micros * 1e3) as u64)
}

/// `None` without values.
pub(super) fn mean(values: &[u64]) -> Option<f64> {
    (!values.is_empty())
        .then(|| values.iter().map(|value| u128::from(*value)).sum::<u128>() as f64 / values.len() as f64)
}

/// The test for a comparison of some number of combinations.
#[derive(Clone, Copy, Debug)]
pub(super) struct NoiseTest {
    /// The risk for one direction of one measure in one pair of combinations.
    risk: f64,
}

impl NoiseTest {
    pub(super) fn among(columns: &[Column<'_>]) -> NoiseTest {
        // Keys need a test only where two combinations miss some.
        let is_tested = |measure: &Measure| {
            !measure.counts_keys() || columns.iter().filter(|it| it.mean(*measure) > Some(0.0)).count() > 1
        };
        let combinations = columns.len();
        let measures = Measure::ALL.into_iter().filter(is_tested).count();
        let directions = (combinations * combinations.saturating_sub(1)).max(1);
        NoiseTest { risk: RISK / (directions * measures) as f64 }
    }

    /// The fewest seeds with which any difference can count.
    pub(super) fn fewest_seeds(self) -> u64 {
        (1..).find(|seeds| tail(*seeds, 0) <= self.risk).expect("the tail falls towards 0")
    }

    /// Whether `one` has more of it than `other`, in the mean and beyond noise.
    pub(super) fn is_worse(self, measure: Measure, one: &Column<'_>, other: &Column<'_>) -> bool {
        chance(measure, one, other) <= self.risk
    }
}

/// Whether `one` would count as worse if this were the only test. That is no proof, but a reason not to prefer it.
pub(super) fn seems_worse(measure: Measure, one: &Column<'_>, other: &Column<'_>) -> bool {
    chance(measure, one, other) <= RISK
}

/// Whether it may be chance that this many runs of one combination have failed, and none of another.
pub(super) fn may_be_chance(failed: usize) -> bool {
    failed > 0 && tail(failed as u64, 0) > RISK
}

/// The probability that of two equal combinations, one is the worse in so many pairs; 1 if it is not worse in the mean.
fn chance(measure: Measure, one: &Column<'_>, other: &Column<'_>) -> f64 {
    let is_alone = measure.counts_keys() && other.mean(measure) == Some(0.0) && one.mean(measure) > Some(0.0);
    // A cache that serves fewer requests also evicts fewer keys, or none with `noeviction`, which is no merit.
    let margin = if is_alone { WHOLE as f64 / 100.0 } else { 0.0 };
    if measure == Measure::Evicted
        && !one.has_bulk()
        && other.mean(Measure::NotServed) > one.mean(Measure::NotServed).map(|mean| mean + margin)
    {
        return 1.0;
    }
    if is_alone {
        return 0.0;
    }
    let pairs =
        one.runs.iter().filter_map(|(seed, run)| measure.of(run).zip(measure.of(other.runs.get(seed)?)));
    let mut more = 0;
    let mut less = 0;
    for (own, others) in pairs {
        more += u64::from(own > others);
        less += u64::from(own < others);
    }
    let is_worse = more > less && one.mean(measure) > other.mean(measure).map(|mean| mean * LEAST_FACTOR);
    if is_worse { tail(more, less) } else { 1.0 }
}
