//! The wall clock of a host, which computes Unix time from virtual time.
//!
//! The clock is linear: offset plus drift, with a new anchor at each jump or change of drift. It uses only integers,
//! and reading it changes nothing. Clocks start at a realistic Unix time, because Redis treats small timestamps
//! specially (CK-6).

use rcsim_engine::{Nanos, Span};

const MILLION: i128 = 1_000_000;

/// A wall clock with offset and drift.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WallClock {
    /// Unix time in nanoseconds at `since`.
    anchor_ns: i64,
    since: Nanos,
    drift_ppm: i32,
}

impl WallClock {
    /// The Unix time in milliseconds at which simulated clocks start: 17 November 2026, 11:33:20 UTC.
    pub const START_MS: i64 = 1_794_915_200_000;

    /// Creates a clock without drift that shows `START_MS + offset_ms` at virtual time zero.
    pub const fn new(offset_ms: i64) -> Self {
        let anchor_ns = Self::START_MS.saturating_add(offset_ms).saturating_mul(1_000_000);
        Self { anchor_ns, since: Nanos::ZERO, drift_ppm: 0 }
    }

    /// Unix time in nanoseconds.
    #[inline(always)]
    pub fn wall_ns(&self, now: Nanos) -> i64 {
        if self.drift_ppm == 0 && now >= self.since {
            // Fast path without the wide division: almost all clocks have no drift, and every event reads one.
            return self.anchor_ns.saturating_add_unsigned((now - self.since).0);
        }
        self.drifted_ns(now)
    }

    #[inline(never)]
    fn drifted_ns(&self, now: Nanos) -> i64 {
        let passed = i128::from(now.0) - i128::from(self.since.0);
        let shown = i128::from(self.anchor_ns) + passed * (MILLION + i128::from(self.drift_ppm)) / MILLION;
        shown.clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64
    }

    /// Unix time in milliseconds, rounded down.
    #[inline(always)]
    pub fn wall_ms(&self, now: Nanos) -> i64 {
        self.wall_ns(now).div_euclid(1_000_000)
    }

    /// Moves the clock by `by_ns` nanoseconds, forward or (negative) backward.
    pub fn jump(&mut self, now: Nanos, by_ns: i64) {
        *self = Self { anchor_ns: self.wall_ns(now).saturating_add(by_ns), since: now, ..*self };
    }

    /// Sets the drift: the clock gains `drift_ppm` microseconds per second (negative: loses). At minus one million or
    /// less it stands still.
    pub fn set_drift(&mut self, now: Nanos, drift_ppm: i32) {
        let drift_ppm = drift_ppm.max(-1_000_000);
        *self = Self { anchor_ns: self.wall_ns(now), since: now, drift_ppm };
    }

    /// Continues the clock after virtual time has been set back by `by`.
    pub fn shift_time_back(&mut self, by: Span) {
        let since = self.since.max(Nanos::ZERO + by);
        *self = Self { anchor_ns: self.wall_ns(since), since: since - by, ..*self };
    }

    /// The drift in microseconds per second.
    pub fn drift_ppm(&self) -> i32 {
        self.drift_ppm
    }

    /// How far the clock is ahead of the correct time (negative: behind), in nanoseconds.
    pub fn error_ns(&self, now: Nanos) -> i64 {
        self.wall_ns(now).saturating_sub(Self::new(0).wall_ns(now))
    }
}

impl Default for WallClock {
    fn default() -> Self {
        Self::new(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_true_clock_starts_at_a_realistic_unix_time_ck_6() {
        let clock = WallClock::new(-5);
        assert_eq!(clock.wall_ms(Nanos::from_millis(7)), WallClock::START_MS + 2);
        assert!(clock.wall_ms(Nanos::ZERO) > 1_000_000_000_000);
    }

    #[test]
    fn drift_counts_from_its_start_and_jumps_stay() {
        let mut clock = WallClock::default();
        clock.set_drift(Nanos::from_secs(10), 200);
        assert_eq!(clock.error_ns(Nanos::from_secs(10)), 0);
        assert_eq!(clock.error_ns(Nanos::from_secs(15)), 1_000_000, "200 ppm of 5 s is 1 ms");
        clock.jump(Nanos::from_secs(15), -10_000_000_000);
        clock.set_drift(Nanos::from_secs(15), 0);
        assert_eq!(clock.error_ns(Nanos::from_secs(900)), -9_999_000_000);
    }

    #[test]
    fn a_drifting_clock_continues_when_virtual_time_is_set_back() {
        let mut clock = WallClock::default();
        clock.set_drift(Nanos::from_secs(1), 200);
        let expected = clock.wall_ns(Nanos::from_secs(15));
        clock.shift_time_back(Span::from_secs(10));
        assert_eq!(clock.wall_ns(Nanos::from_secs(5)), expected);
    }

    #[test]
    fn the_slowest_clock_stands_still() {
        let mut clock = WallClock::default();
        clock.set_drift(Nanos::ZERO, i32::MIN);
        assert_eq!(clock.wall_ms(Nanos::from_secs(5)), WallClock::START_MS);
    }
}
