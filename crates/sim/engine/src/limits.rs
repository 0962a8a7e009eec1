//! The limits of a run, in events and virtual time, and the reason why it ended.
//!
//! Limits count from the start of the run, not from the call, so they remain valid when a run is interrupted or
//! forked.

use std::fmt;

use crate::time::Nanos;

/// The limits of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RunLimits {
    /// Maximum number of events since the start of the run.
    pub events: u64,
    /// Events up to and including this time are handled.
    pub until: Nanos,
}

impl RunLimits {
    /// No limits: the run ends when the queue is empty, or by [`crate::Schedule::stop`].
    pub const UNLIMITED: Self = Self { events: u64::MAX, until: Nanos::MAX };

    /// Limits that end a run only at a virtual time.
    pub const fn until(until: Nanos) -> Self {
        Self { events: u64::MAX, until }
    }

    /// Adds a limit for the number of events since the start of the run.
    pub const fn and_events(self, events: u64) -> Self {
        Self { events, ..self }
    }
}

/// Why a run ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// The queue is empty.
    Idle,
    /// The world called [`crate::Schedule::stop`].
    Stopped,
    /// The next event is later than `until`; the time is now `until`.
    TimeReached,
    /// The maximum number of events was reached.
    EventsExhausted,
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Idle => "nothing left to happen",
            Self::Stopped => "stopped by the world",
            Self::TimeReached => "virtual time used up",
            Self::EventsExhausted => "event limit reached",
        })
    }
}
