//! Times as logs write them, and as ms since 1970.

use std::cmp::Ordering;

use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use jiff::fmt::strtime::BrokenDownTime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;

/// Time zones differ by multiples of this.
pub const ZONE_MS: i64 = 900_000;
/// Summer time begins and ends with a step of this size.
pub(crate) const HOUR_MS: i64 = 3_600_000;

/// Stands for the year in logs that have none (before Redis 5): a leap year before the first Redis.
const NO_YEAR: i16 = 2000;
const EPOCH: DateTime = date(1970, 1, 1).at(0, 0, 0, 0);

/// A time as a log or a person wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WrittenTime {
    /// What the clock showed, as ms since 1970.
    pub local_ms: i64,
    /// How far that clock was ahead of UTC, if the text has an offset.
    pub offset_ms: Option<i64>,
}

impl WrittenTime {
    /// A time in ms since 1970, which is in UTC by definition.
    pub(crate) fn utc(at_ms: i64) -> WrittenTime {
        WrittenTime { local_ms: at_ms, offset_ms: Some(0) }
    }

    /// The order of two instants if both have an offset, and otherwise the order of what their clocks showed.
    pub(crate) fn compare(self, other: WrittenTime) -> Ordering {
        let lead_ms = self.offset_ms.zip(other.offset_ms).map_or(0, |(own_ms, other_ms)| own_ms - other_ms);
        (self.local_ms - lead_ms).cmp(&other.local_ms)
    }

    fn of(time: DateTime, offset: Option<Offset>) -> Option<WrittenTime> {
        let local_ms = i64::try_from(time.duration_since(EPOCH).as_millis()).ok()?;
        let offset_ms = offset.map(|offset| i64::from(offset.seconds()) * 1000);
        (local_ms >= 0).then_some(WrittenTime { local_ms, offset_ms })
    }
}

/// A time at the beginning of a text, and what follows it: `22 Dec 2026 21:39:24.442`, `22 Dec 21:39:24.442`,
/// `2026-12-22T21:39:24.442+01:00` or milliseconds since 1970.
pub(crate) fn leading_time(text: &str) -> Option<(WrittenTime, &str)> {
    in_format("%d %b %Y %T%.f", text)
        .or_else(|| in_format("%d %b %T%.f", text))
        .or_else(|| iso_time(text, 1))
        .or_else(|| unix_time(text))
}

/// A time that a person writes as the logs do.
pub fn moment(text: &str) -> Option<WrittenTime> {
    let (time, rest) = leading_time(text.trim())?;
    rest.is_empty().then_some(time)
}

/// A time as syslog writes it, `Dec 22 21:39:24`, at the beginning of a text, and what follows it.
pub(crate) fn syslog_time(text: &str) -> Option<(WrittenTime, &str)> {
    in_format("%b %e %T%.f", text)
}

/// A time as wrappers write it, and what follows it: `2026-12-22 21:39:24.442`, `2026/12/22 21:39:24` (Go) or
/// `I1222 21:39:24.442` (klog).
pub(crate) fn wrapper_time(text: &str) -> Option<(WrittenTime, &str)> {
    let text = text.trim_start();
    match text.strip_prefix(['I', 'W', 'E']) {
        Some(klog) => in_format("%m%d %T%.f", klog),
        None => iso_time(text, 2).or_else(|| in_format("%Y/%m/%d %T%.f", text)),
    }
}

/// Whether a word is the name of a month, as in logs. In lower case it is more likely that of a host.
pub(crate) fn is_month(word: &str) -> bool {
    word.starts_with(char::is_uppercase) && BrokenDownTime::parse("%b", word).is_ok()
}

/// Whether a time is from a line that has a year.
pub fn has_year(at_ms: i64) -> bool {
    civil(at_ms).year() != NO_YEAR
}

/// The shift, in ms, that moves a time without a year into the year of another time.
pub fn shift_into_year(at_ms: i64, other_ms: i64) -> i64 {
    let time = civil(at_ms);
    let moved = time.with().year(civil(other_ms).year()).build();
    moved.map_or(0, |moved| moved.duration_since(time).as_secs() * 1000)
}

/// Whether clocks are changed at this time of the day. All countries with summer time do that between 23:00 and 04:00.
pub(crate) fn is_at_night(at_ms: i64) -> bool {
    matches!(civil(at_ms).hour(), 23 | 0..=3)
}

/// The day as the logs write it: `22 Dec 2026`, or `22 Dec` if they have no year.
pub fn day(at_ms: i64) -> String {
    let format = if has_year(at_ms) { "%d %b %Y" } else { "%d %b" };
    civil(at_ms).strftime(format).to_string()
}

/// A time as the logs write it: `22 Dec 2026 21:39:24.442`.
pub fn written(at_ms: i64) -> String {
    format!("{} {}", day(at_ms), clock(at_ms))
}

/// The time of the day: `21:39:24.442`.
pub fn clock(at_ms: i64) -> String {
    civil(at_ms).strftime("%T%.3f").to_string()
}

/// An offset from UTC: `UTC+01`, `UTC+05:30`.
pub(crate) fn zone_name(offset_ms: i64) -> String {
    let offset = Offset::try_from(SignedDuration::from_millis(offset_ms));
    format!("UTC{}", offset.expect("it is the offset of a timestamp that was read"))
}

fn civil(at_ms: i64) -> DateTime {
    EPOCH.saturating_add(SignedDuration::from_millis(at_ms))
}

/// A time in a format of `strptime` at the beginning of a text, and the words after it.
fn in_format<'a>(format: &str, text: &'a str) -> Option<(WrittenTime, &'a str)> {
    // The parser skips blanks, which would become a part of the time instead of the prefix.
    if text.starts_with(' ') {
        return None;
    }
    let (mut fields, length) = BrokenDownTime::parse_prefix(format, text).ok()?;
    fields.set_year(fields.year().or(Some(NO_YEAR))).ok()?;
    let rest = match &text[length..] {
        "" => "",
        rest => rest.strip_prefix(' ')?,
    };
    Some((WrittenTime::of(fields.to_datetime().ok()?, None)?, rest))
}

/// A time of ISO 8601 in this many words at the beginning of a text, and the words after it.
fn iso_time(text: &str, words: usize) -> Option<(WrittenTime, &str)> {
    let (time, rest) = split_after(text, words);
    let pieces = Pieces::parse(time).ok()?;
    let time = pieces.date().to_datetime(pieces.time()?);
    Some((WrittenTime::of(time, pieces.to_numeric_offset())?, rest))
}

fn unix_time(text: &str) -> Option<(WrittenTime, &str)> {
    let (digits, rest) = split_after(text, 1);
    if digits.len() != 13 || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    Some((WrittenTime::utc(digits.parse().ok()?), rest))
}

fn split_after(text: &str, words: usize) -> (&str, &str) {
    match text.match_indices(' ').nth(words - 1) {
        Some((blank, _)) => (&text[..blank], &text[blank + 1..]),
        None => (text, ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(time: WrittenTime) -> String {
        format!("{} {}", written(time.local_ms), time.offset_ms.map_or("local".to_owned(), zone_name))
    }

    #[test]
    fn a_time_keeps_its_offset_and_gets_no_year_that_it_lacks() {
        for (text, expected) in [
            ("29 Feb 10:00:00.5", "29 Feb 10:00:00.500 local"),
            ("1 Jan 2027 00:00:00", "01 Jan 2027 00:00:00.000 local"),
            ("2026-10-25T02:03:04", "25 Oct 2026 02:03:04.000 local"),
            ("2026-10-25T02:03:04.123456789Z", "25 Oct 2026 02:03:04.123 UTC+00"),
            ("2026-10-25T02:03:04.123+05:30", "25 Oct 2026 02:03:04.123 UTC+05:30"),
            ("2026-10-25T02:03:04-0800", "25 Oct 2026 02:03:04.000 UTC-08"),
            ("1797975564442", "22 Dec 2026 21:39:24.442 UTC+00"),
        ] {
            assert_eq!(moment(text).map(shown).as_deref(), Some(expected));
        }
        for text in
            ["31 Feb 2026 10:00:00", "2026-10-25T02:03:04+later", "2026-10-25", "22 Dec 2026 24:00:00"]
        {
            assert_eq!(moment(text), None, "{text}");
        }
    }

    #[test]
    fn the_times_of_wrappers_and_of_syslog_are_read() {
        for (found, expected) in [
            (wrapper_time("2026-12-22 21:39:24,442 rest"), "22 Dec 2026 21:39:24.442 local"),
            (wrapper_time("2026/12/22 21:39:24 rest"), "22 Dec 2026 21:39:24.000 local"),
            (wrapper_time("I1222 21:39:24.442100 rest"), "22 Dec 21:39:24.442 local"),
            (syslog_time("Dec  2 21:39:24 rest"), "02 Dec 21:39:24.000 local"),
        ] {
            assert_eq!(found.map(|(time, rest)| (shown(time), rest)), Some((expected.to_owned(), "rest")));
        }
    }
}
