//! A node's two clocks, as in Redis: the current time, and a cached time that lags behind it.

use std::num::NonZeroI64;

/// The clocks of one node (rules CK-1 … CK-5).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clock {
    /// The current Unix time in ms, read with each input.
    pub(crate) now_ms: i64,
    /// The Unix time in ms at the last cron tick or command (CK-2).
    pub(crate) cached_ms: i64,
    /// The Unix time in ms for all that applications compare with their own clock, if it is set from outside: TTLs, stream
    /// IDs, TIME and the timeouts of blocking reads. A real server has no such clock.
    pub(crate) key_clock_ms: Option<NonZeroI64>,
}

impl Clock {
    /// A clock whose cached time is up to date.
    pub(crate) fn at(now_ms: i64) -> Clock {
        Clock { now_ms, cached_ms: now_ms, key_clock_ms: None }
    }

    /// The cached time for keys, in Unix ms.
    #[inline]
    pub(crate) fn key_ms(&self) -> i64 {
        self.key_ms_or(self.cached_ms)
    }

    /// The time for keys where the server reads this time of its own.
    #[inline]
    pub(crate) fn key_ms_or(&self, own_ms: i64) -> i64 {
        self.key_clock_ms.map_or(own_ms, NonZeroI64::get)
    }

    /// The cached time in whole seconds (CK-3).
    pub(crate) fn cached_s(&self) -> i64 {
        self.cached_ms / 1000
    }

    /// The current time in whole seconds (CK-4).
    pub(crate) fn now_s(&self) -> i64 {
        self.now_ms / 1000
    }
}
