//! The values for which no default can be right, and what became of a run when it was repeated with other ones.

/// A value that can decide a verdict although the scenario need not give it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AssumedValue {
    /// The size of the data.
    Data,
    /// The time that an fsync takes.
    Fsync,
    /// The speed at which servers save and load their data.
    DataRates,
    /// The latency of the network.
    Latency,
}

impl AssumedValue {
    /// Its path in a scenario.
    pub const fn key(self) -> &'static str {
        match self {
            AssumedValue::Data => "data",
            AssumedValue::Fsync => "disk.fsync",
            AssumedValue::DataRates => "data.rates",
            AssumedValue::Latency => "network.latency",
        }
    }
}

/// A value on which a passing run may rest, and the reruns at the ends of its plausible range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestedAssumption {
    /// The value.
    pub value: AssumedValue,
    /// How users can find their own, as a clause.
    pub how_to_measure: &'static str,
    /// The figures of the run itself.
    pub own: RerunFigures,
    /// The ends that differ from the default.
    pub ends: Vec<TriedEnd>,
}

impl TestedAssumption {
    /// Whether a rerun was left out, or gave no result.
    pub fn is_untested(&self) -> bool {
        self.ends.iter().any(|end| end.figures.is_err())
    }

    /// The end at which the run fails, if other seeds have confirmed that.
    pub fn refutation(&self) -> Option<(&TriedEnd, &EndFailure)> {
        let mut failures = self.ends.iter().filter_map(|end| Some((end, end.failure.as_ref()?)));
        failures.find(|(_, failure)| failure.is_confirmed)
    }
}

/// One end of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TriedEnd {
    /// The value in words, such as `an fsync of 10ms`.
    pub words: String,
    /// The paths and values of `--set` that repeat the rerun.
    pub overrides: Vec<(String, String)>,
    /// The figures of the rerun, or why there are none, as a clause.
    pub figures: Result<RerunFigures, &'static str>,
    /// How the rerun has failed, if it has.
    pub failure: Option<EndFailure>,
}

/// The failure of a rerun.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndFailure {
    /// What happened, as a clause.
    pub happened: String,
    /// The number of seeds that were tried at this end, including that of the run.
    pub seeds: u64,
    /// How many of them failed.
    pub failed_seeds: u64,
    /// Whether enough of those pass with the default, so that the value decides and not luck.
    pub is_confirmed: bool,
}

/// The figures that an assumed value can change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RerunFigures {
    /// The time in which a slot was down, in ns; `None` if that cannot be told.
    pub down_ns: Option<u64>,
    /// Whether that outage did not end by itself.
    pub is_still_down: bool,
    /// The lost acknowledged writes.
    pub lost_writes: u64,
    /// The lost keys of the data set.
    pub lost_keys: u64,
    /// The time that all programs of the timeline took together, in ns.
    pub programs_ns: u64,
}
