//! Timestamps that go backwards within the log of one node.
//!
//! Without an offset, the end of summer time looks like this, and so do a clock that was set and lines in the wrong order.

use super::log::Log;
use super::time::{HOUR_MS, is_at_night};

/// A line with an earlier time than the line before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepBack {
    /// The number of that line in its file.
    pub line: u64,
    /// The time of the line before it.
    pub from_ms: i64,
    /// Its own time.
    pub to_ms: i64,
    /// Whether the lines before it were moved back by an hour, as at the end of summer time.
    pub is_undone: bool,
}

impl StepBack {
    /// Whether it fits the end of summer time: an hour of the night begins again. A step of a few minutes fits too if the
    /// node was silent for the rest of the hour, but other causes are more likely then.
    pub(crate) fn repeats_an_hour(self) -> bool {
        self.from_ms.div_euclid(HOUR_MS) == self.to_ms.div_euclid(HOUR_MS)
            && self.from_ms - self.to_ms > HOUR_MS / 2
            && is_at_night(self.to_ms)
    }

    /// Whether the order of the two parts of a log matters: one of them states something in the repeated hour. If not,
    /// their times are best left as they are written, because quieter logs do not show the step and keep theirs.
    pub(crate) fn mixes(self, before: &Log, after: &Log) -> bool {
        let hour = self.to_ms.div_euclid(HOUR_MS);
        before.moments.iter().chain(&after.moments).any(|moment| moment.at_ms.div_euclid(HOUR_MS) == hour)
    }
}
