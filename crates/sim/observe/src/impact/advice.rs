//! Changes of a scenario that were tried, to see whether it then does less harm.

use std::ops::AddAssign;

use crate::summary::Verdict;

/// A change, and what the scenario cost with and without it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TriedChange {
    /// The paths and values for `--set`.
    pub overrides: Vec<(String, String)>,
    /// What it is meant to reduce.
    pub aim: AdviceAim,
    /// What it costs beyond the figures of the run, as a clause.
    pub price: String,
    /// With WAIT: the reply below which a client must treat its write as failed.
    pub awaited_replicas: Option<u32>,
    /// The cost of the run.
    pub without: TrialCost,
    /// The cost with the change; `None` if its run cannot be compared, because it was cut short, left out a fault, or
    /// ended in an outage that the unchanged one does not have.
    pub with: Option<TrialCost>,
    /// The verdict of the run with the change; `None` if it cannot be compared.
    pub verdict: Option<Verdict>,
    /// The results with other seeds; `None` if none was tried.
    pub further: Option<FurtherTrials>,
}

/// What a change is meant to reduce.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum AdviceAim {
    /// Lost keys, or else lost writes.
    Loss,
    /// The time without writes.
    Outage,
    /// The requests that are not served.
    Requests,
    /// The runs that do not pass, if none of those figures is the reason.
    Failure,
}

/// The summed costs of other seeds. They have the cause of the run's harm, or else all of its faults.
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
    /// A change that has not been run yet.
    pub fn new(
        overrides: Vec<(String, String)>,
        aim: AdviceAim,
        price: String,
        without: TrialCost,
    ) -> TriedChange {
        TriedChange {
            overrides,
            aim,
            price,
            awaited_replicas: None,
            without,
            with: None,
            verdict: None,
            further: None,
        }
    }

    /// Whether the run has less of the harm, and so do the other seeds if they have any.
    pub fn helps(&self) -> bool {
        self.with.is_some_and(|with| with.is_below(self.without, self.aim))
            && self
                .further
                .is_none_or(|it| !it.without.has(self.aim) || it.with.is_below(it.without, self.aim))
    }

    /// Whether it helps, and a run that did not pass then does.
    pub fn fixes(&self) -> bool {
        self.helps() && self.without.failures > 0 && self.verdict == Some(Verdict::Passed)
    }

    /// The other seeds, if they bear out that the change helps.
    pub fn confirmation(&self) -> Option<FurtherTrials> {
        self.further.filter(|it| it.with.is_below(it.without, self.aim))
    }
}

impl AdviceAim {
    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            AdviceAim::Loss => "loss",
            AdviceAim::Outage => "outage",
            AdviceAim::Requests => "requests",
            AdviceAim::Failure => "failure",
        }
    }
}

/// The cost of one run, or the sum of several. Its figures are those of the run's report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TrialCost {
    /// Keys of the data set.
    pub lost_keys: u64,
    /// Acknowledged writes.
    pub lost_writes: u64,
    /// The writes, lost or not, for which WAIT returned too few replicas. The application must treat them as failed.
    pub unconfirmed_writes: u64,
    /// How many of those are among the `lost_writes`.
    pub unconfirmed_losses: u64,
    /// Requests.
    pub not_served: u64,
    /// The requests that were due.
    pub due: u64,
    /// The time in which some slot took no write, in ns.
    pub without_writes_ns: u64,
    /// The runs that ended while some slot took no write.
    pub open_outages: u64,
    /// The runs that did not pass.
    pub failures: u64,
}

impl TrialCost {
    /// Whether any key or write is lost.
    pub const fn has_loss(self) -> bool {
        self.lost_keys + self.lost_writes > 0
    }

    /// Whether there is anything to reduce.
    pub const fn has(self, aim: AdviceAim) -> bool {
        self.size(aim).0 + self.size(aim).1 > 0
    }

    /// The figures by which costs are ordered for an aim, the weightier first.
    pub const fn size(self, aim: AdviceAim) -> (u64, u64) {
        match aim {
            AdviceAim::Loss => (self.lost_keys, self.lost_writes - self.unconfirmed_losses),
            AdviceAim::Outage => (self.open_outages, self.without_writes_ns),
            AdviceAim::Requests => (0, self.not_served),
            AdviceAim::Failure => (0, self.failures),
        }
    }

    /// Whether it is at least a fifth lower. Any change shifts the timing, and with it the figures by less than that.
    pub fn is_below(self, other: TrialCost, aim: AdviceAim) -> bool {
        let is_less = |own: u64, other: u64| other > 0 && own <= other - other.div_ceil(5);
        let (own_first, own_second) = self.size(aim);
        let (other_first, other_second) = other.size(aim);
        // A run that ends sooner has fewer requests to fail.
        let has_smaller_share = aim != AdviceAim::Requests
            || is_less(self.not_served.saturating_mul(other.due), other.not_served.saturating_mul(self.due));
        match other_first {
            0 => own_first == 0 && is_less(own_second, other_second) && has_smaller_share,
            _ => is_less(own_first, other_first),
        }
    }
}

impl AddAssign for TrialCost {
    fn add_assign(&mut self, other: TrialCost) {
        self.lost_keys += other.lost_keys;
        self.lost_writes += other.lost_writes;
        self.unconfirmed_writes += other.unconfirmed_writes;
        self.unconfirmed_losses += other.unconfirmed_losses;
        self.not_served += other.not_served;
        self.due += other.due;
        self.without_writes_ns += other.without_writes_ns;
        self.open_outages += other.open_outages;
        self.failures += other.failures;
    }
}
