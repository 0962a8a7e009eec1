//! Virtual time: [`Nanos`] is a point in time, [`Span`] is a duration; both count nanoseconds.
//!
//! They are different types so that two points in time cannot be added by mistake. Arithmetic saturates:
//! [`Nanos::MAX`] (about 584 years) means "never", and remains so when something is added.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};

pub use rcsim_protocol::Span;

const PER_MILLI: u64 = 1_000_000;
const PER_SECOND: u64 = 1_000_000_000;

/// A point in virtual time, in nanoseconds since the start of the run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Nanos(pub u64);

impl Nanos {
    /// The start of the run.
    pub const ZERO: Self = Self(0);
    /// The greatest time: "never".
    pub const MAX: Self = Self(u64::MAX);

    /// The time `seconds` after the start.
    pub const fn from_secs(seconds: u64) -> Self {
        Self(seconds.saturating_mul(PER_SECOND))
    }

    /// The time `millis` milliseconds after the start.
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis.saturating_mul(PER_MILLI))
    }

    /// Whole milliseconds since the start, rounded down.
    pub const fn as_millis(self) -> u64 {
        self.0 / PER_MILLI
    }

    /// The duration since `earlier`; zero if that is in the future.
    pub const fn since(self, earlier: Self) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Span> for Nanos {
    type Output = Self;
    fn add(self, span: Span) -> Self {
        Self(self.0.saturating_add(span.0))
    }
}

impl AddAssign<Span> for Nanos {
    fn add_assign(&mut self, span: Span) {
        *self = *self + span;
    }
}

impl Sub<Span> for Nanos {
    type Output = Self;
    fn sub(self, span: Span) -> Self {
        Self(self.0.saturating_sub(span.0))
    }
}

impl Sub for Nanos {
    type Output = Span;
    fn sub(self, earlier: Self) -> Span {
        self.since(earlier)
    }
}

/// `T+20.004s`: seconds with milliseconds, rounded down; `{:#}` shows all nine digits, `{:>12}` pads.
impl fmt::Display for Nanos {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0 / PER_SECOND;
        let nanos = self.0 % PER_SECOND;
        if f.alternate() {
            f.pad(&format!("T+{seconds}.{nanos:09}s"))
        } else {
            f.pad(&format!("T+{seconds}.{:03}s", nanos / PER_MILLI))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_and_lengths_read_as_people_write_them() {
        let at = Nanos::from_millis(20_004) + Span(9_999);
        assert_eq!(at.to_string(), "T+20.004s");
        assert_eq!(format!("{at:#}"), "T+20.004009999s");
        assert_eq!(format!("{:>12}", Nanos::from_secs(1)), "    T+1.000s");
    }

    #[test]
    fn never_stays_never_and_the_start_has_nothing_before_it() {
        assert_eq!(Nanos::MAX + Span(1), Nanos::MAX);
        assert_eq!(Nanos(3) - Span(5), Nanos::ZERO);
        assert_eq!(Nanos(3) - Nanos(5), Span::ZERO);
        assert_eq!(Span::MAX * 2, Span::MAX);
        assert_eq!(Span::from_secs(u64::MAX), Span::MAX);
    }
}
