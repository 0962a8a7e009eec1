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
    /// The number of seeds over which the costs are summed: that of the run, and the next ones.
    pub seeds: u64,
    /// The cost of the unchanged scenario.
    pub without: TrialCost,
    /// The cost with the change; `None` if its run cannot be compared, because it was cut short, left out a fault, or
    /// ended in an outage that the unchanged one does not have.
    pub with: Option<TrialCost>,
}

impl TriedChange {
    /// The result with one seed.
    pub fn new(
        overrides: Vec<(String, String)>,
        awaited_replicas: Option<u32>,
        without: TrialCost,
        with: Option<TrialCost>,
    ) -> TriedChange {
        TriedChange { overrides, awaited_replicas, seeds: 1, without, with }
    }

    /// Whether at least a fifth less is lost. Any change shifts the timing, and with it the losses by less than that.
    /// Keys of the data set weigh more than writes.
    pub fn helps(&self) -> bool {
        let is_less = |with: u64, without: u64| without > 0 && with <= without - without.div_ceil(5);
        self.with.is_some_and(|with| match self.without.lost_keys {
            0 => with.lost_keys == 0 && is_less(with.lost_writes, self.without.lost_writes),
            keys => is_less(with.lost_keys, keys),
        })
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

impl AddAssign for TrialCost {
    fn add_assign(&mut self, other: TrialCost) {
        self.lost_keys += other.lost_keys;
        self.lost_writes += other.lost_writes;
        self.not_served += other.not_served;
        self.without_writes_ns += other.without_writes_ns;
    }
}
