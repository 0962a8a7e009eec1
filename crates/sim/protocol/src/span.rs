//! Durations: the type [`Span`], and reading it from text such as `250ms`.
//!
//! The functions for reading text are also used for the other quantities of the scenario format.

use core::time::Duration;
use std::fmt;
use std::ops::{Add, AddAssign, Div, Mul, Sub};
use std::str::FromStr;

use thiserror::Error;

/// A duration in virtual time, in nanoseconds. Arithmetic saturates.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Span(pub u64);

/// Why a text cannot be read as a quantity.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{message}: {help}")]
pub struct QuantityError {
    /// The error; lower case, no full stop.
    pub message: String,
    /// The allowed form, or the text that was probably meant.
    pub help: String,
}

/// The spellings of each unit in lower case, and its length in ns.
const SPAN_UNITS: [(&[&str], u64); 7] = [
    (&["ns", "nanosecond", "nanoseconds"], 1),
    (&["us", "µs", "μs", "microsecond", "microseconds"], 1_000),
    (&["ms", "msec", "millis", "millisecond", "milliseconds"], 1_000_000),
    (&["s", "sec", "secs", "second", "seconds"], 1_000_000_000),
    (&["min", "m", "mins", "minute", "minutes"], 60_000_000_000),
    (&["h", "hr", "hrs", "hour", "hours"], 3_600_000_000_000),
    (&["d", "day", "days"], 86_400_000_000_000),
];

impl Span {
    /// Zero.
    pub const ZERO: Self = Self(0);
    /// The longest duration.
    pub const MAX: Self = Self(u64::MAX);

    /// A duration in nanoseconds.
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// A duration in microseconds; saturates.
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros.saturating_mul(1_000))
    }

    /// A duration in milliseconds; saturates.
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis.saturating_mul(1_000_000))
    }

    /// A duration in seconds; saturates.
    pub const fn from_secs(seconds: u64) -> Self {
        Self(seconds.saturating_mul(1_000_000_000))
    }

    /// The duration in nanoseconds.
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Whole microseconds, rounded down.
    pub const fn as_micros(self) -> u64 {
        self.0 / 1_000
    }

    /// Whole milliseconds, rounded down.
    pub const fn as_millis(self) -> u64 {
        self.0 / 1_000_000
    }

    /// Whether the duration is zero.
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }

    /// The sum; saturates.
    pub const fn saturating_add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

impl From<Duration> for Span {
    /// Saturates.
    fn from(duration: Duration) -> Span {
        Span(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX))
    }
}

impl From<Span> for Duration {
    fn from(span: Span) -> Duration {
        Duration::from_nanos(span.0)
    }
}

impl Add for Span {
    type Output = Self;
    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

impl AddAssign for Span {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sub for Span {
    type Output = Self;
    fn sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl Mul<u64> for Span {
    type Output = Self;
    fn mul(self, times: u64) -> Self {
        Self(self.0.saturating_mul(times))
    }
}

impl Div<u64> for Span {
    type Output = Self;
    fn div(self, parts: u64) -> Self {
        Self(self.0 / parts)
    }
}

impl fmt::Display for Span {
    /// In the largest unit that needs no fraction: `90s`, `1500ms`, `200us`, `7ns`; zero is `0s`.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unit, name) = match self.0 {
            nanos if nanos % 1_000_000_000 == 0 => (1_000_000_000, "s"),
            nanos if nanos % 1_000_000 == 0 => (1_000_000, "ms"),
            nanos if nanos % 1_000 == 0 => (1_000, "us"),
            _ => (1, "ns"),
        };
        write!(formatter, "{}{name}", self.0 / unit)
    }
}

impl FromStr for Span {
    type Err = QuantityError;

    /// Reads `250ms`, `1.5s`, `2 min` or `1m30s`.
    fn from_str(text: &str) -> Result<Span, QuantityError> {
        nanos_of(text).map(Span::from_nanos).ok_or_else(|| {
            let help = match split_number(text.trim()) {
                (number, "") if times(number, 1_000_000_000).is_some() => {
                    format!("add a unit, as in \"{number}s\" or \"{number}ms\"")
                }
                _ => {
                    "a duration is a number and one of ns, us, ms, s, min, h, d, as in \"250ms\" or \"1.5s\""
                        .to_owned()
                }
            };
            refusal(text, "a duration", &help)
        })
    }
}

/// The sum of all numbers with their units, each of which must be smaller than the one before it.
fn nanos_of(text: &str) -> Option<u64> {
    let mut rest = text.trim();
    let mut sum = 0_u64;
    let mut last_unit = u64::MAX;
    loop {
        let (number, after) = split_number(rest);
        let (word, after) = after.split_at(after.find(|it: char| !it.is_alphabetic()).unwrap_or(after.len()));
        last_unit = time_unit(word).map(Span::as_nanos).filter(|unit| *unit < last_unit)?;
        sum = sum.checked_add(times(number, last_unit)?)?;
        rest = after.trim_start();
        if rest.is_empty() {
            return Some(sum);
        }
    }
}

/// The length of a unit such as `s` or `Minutes`.
pub fn time_unit(word: &str) -> Option<Span> {
    let word = word.to_lowercase();
    SPAN_UNITS.iter().find(|(names, _)| names.contains(&word.as_str())).map(|(_, nanos)| Span(*nanos))
}

/// The error for a text that is not `what`.
pub fn refusal(text: &str, what: &str, help: &str) -> QuantityError {
    QuantityError { message: format!("cannot read \"{text}\" as {what}"), help: help.to_owned() }
}

/// The decimal number at the start of `text`, and the rest without the blanks between them.
fn split_number(text: &str) -> (&str, &str) {
    let end = text.find(|letter: char| !letter.is_ascii_digit() && letter != '.');
    let (number, rest) = text.split_at(end.unwrap_or(text.len()));
    (number, rest.trim_start())
}

/// A decimal number times a factor; `None` unless the product is a whole number below 2^64.
fn times(number: &str, factor: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    let product = format!("{whole}{fraction}").parse::<u128>().ok()?.checked_mul(factor.into())?;
    if product % scale == 0 { u64::try_from(product / scale).ok() } else { None }
}

/// The number at the start of `text`, multiplied by the factor of its unit; `None` for an unknown unit, an overflow, or a
/// product with a fraction.
pub fn scaled(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let (number, unit) = split_number(text);
    times(number, units.iter().find(|(name, _)| *name == unit)?.1)
}
