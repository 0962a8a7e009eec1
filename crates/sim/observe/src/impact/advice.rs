//! Changes of a scenario that were tried, to see whether it then loses less.

use std::ops::AddAssign;

/// A change, and what the scenario cost with and without it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TriedChange {
    /// The paths and values for `--set`.
    pub overrides: Vec<(String, String)>,
    /// With WAIT: the reply below which a client must treat its write as failed. `with` counts in that way.
    pub awaited_replicas: Option<u32>,
    /// The cost of the run.
    pub without: TrialCost,
    /// The cost with the change; `None` if its run cannot be compared, because it was cut short, left out a fault, or
    /// ended in an outage that the unchanged one does not have.
    pub with: Option<TrialCost>,
    /// The results with other seeds; `None` if none was tried.
    pub further: Option<FurtherTrials>,
}

/// The summed costs of other seeds. They have the cause of the run's loss, or else all of its faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FurtherTrials {
    /// Their number.
    pub seeds: u64,
    /// Without the change.
    pub without: TrialCost,
    /// With it.
    pub with: TrialCost,
}

impl TriedChange {
    /// The result with one seed.
    pub fn new(
        overrides: Vec<(String, String)>,
        awaited_replicas: Option<u32>,
        without: TrialCost,
        with: Option<TrialCost>,
    ) -> TriedChange {
        TriedChange { overrides, awaited_replicas, without, with, further: None }
    }

    /// Whether the run loses less, and so do the other seeds if they lose anything.
    pub fn helps(&self) -> bool {
        self.with.is_some_and(|with| with.is_below(self.without))
            && self.further.is_none_or(|it| !it.without.has_loss() || it.with.is_below(it.without))
    }

    /// The other seeds, if they bear out that the change helps.
    pub fn confirmation(&self) -> Option<FurtherTrials> {
        self.further.filter(|it| it.with.is_below(it.without))
    }
}

/// The cost of one run, or the sum of several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct TrialCost {
    /// Keys of the data set.
    pub lost_keys: u64,
    /// Acknowledged writes.
    pub lost_writes: u64,
    /// Requests.
    pub not_served: u64,
    /// The time in which some slot took no write, in ns.
    pub without_writes_ns: u64,
}

impl TrialCost {
    /// Whether any key or write is lost.
    pub const fn has_loss(self) -> bool {
        self.lost_keys + self.lost_writes > 0
    }

    /// Whether at least a fifth less is lost. Any change shifts the timing, and with it the losses by less than that.
    /// Keys of the data set weigh more than writes.
    fn is_below(self, other: TrialCost) -> bool {
        let is_less = |own: u64, other: u64| other > 0 && own <= other - other.div_ceil(5);
        match other.lost_keys {
            0 => self.lost_keys == 0 && is_less(self.lost_writes, other.lost_writes),
            keys => is_less(self.lost_keys, keys),
        }
    }
}

impl AddAssign for TrialCost {
    fn add_assign(&mut self, other: TrialCost) {
        self.lost_keys += other.lost_keys;
        self.lost_writes += other.lost_writes;
        self.not_served += other.not_served;
        self.without_writes_ns += other.without_writes_ns;
    }
}
