//! Measures the real duration of a sweep. Runs never see real time.

#![expect(
    clippy::disallowed_types,
    reason = "a budget is real time, and decides how far a sweep comes, never what a seed gives"
)]

use std::time::{Duration, Instant};

/// A stopwatch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SweepTimer(Instant);

impl SweepTimer {
    /// Starts a stopwatch.
    pub(crate) fn start() -> SweepTimer {
        SweepTimer(Instant::now())
    }

    /// The time since the start.
    pub(crate) fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}
