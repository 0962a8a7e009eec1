//! Measures real time. This is the only place in the command that reads the clock; runs never see real time.

#![expect(clippy::disallowed_types, reason = "real time is shown beside a run and never goes into one")]

use std::time::{Duration, Instant};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Stopwatch(Instant);

impl Stopwatch {
    pub(crate) fn start() -> Stopwatch {
        Stopwatch(Instant::now())
    }

    /// The time since the start.
    pub(crate) fn elapsed(self) -> Duration {
        self.0.elapsed()
    }

    /// Milliseconds since the start.
    pub(crate) fn millis(self) -> f64 {
        self.0.elapsed().as_secs_f64() * 1000.0
    }
}

/// The processor time that the calling thread has used.
pub(crate) fn thread_time() -> Duration {
    processor_time(Scope::Thread)
}

/// The processor time that all threads have used.
pub(crate) fn process_time() -> Duration {
    processor_time(Scope::Process)
}

enum Scope {
    Thread,
    Process,
}

#[cfg(unix)]
fn processor_time(scope: Scope) -> Duration {
    use rustix::time::{ClockId, clock_gettime};
    let clock = match scope {
        Scope::Thread => ClockId::ThreadCPUTime,
        Scope::Process => ClockId::ProcessCPUTime,
    };
    Duration::try_from(clock_gettime(clock)).expect("processor time is not negative")
}

/// Real time instead, which is the same on an idle machine.
#[cfg(not(unix))]
fn processor_time(_: Scope) -> Duration {
    static START: std::sync::LazyLock<Instant> = std::sync::LazyLock::new(Instant::now);
    START.elapsed()
}
