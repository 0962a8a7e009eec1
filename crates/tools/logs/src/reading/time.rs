//! Times as logs write them, and as ms since 1970.

use rcsim_protocol::calendar::{self, days};

/// `22 Dec 2026 21:39:24.442 ` at the beginning of a text, and what follows it: nearly all lines of long logs have this form.
fn usual_time(text: &str) -> Option<(i64, &str)> {
    let (time, rest) = text.as_bytes().split_at_checked(25)?;
    let [
        d,
        dd,
        b' ',
        a,
        b,
        c,
        b' ',
        y,
        yy,
        yyy,
        yyyy,
        b' ',
        h,
        hh,
        b':',
        m,
        mm,
        b':',
        s,
        ss,
        b'.',
        f,
        ff,
        fff,
        b' ',
    ] = time
    else {
        return None;
    };
    let month = 1 + MONTHS.iter().position(|month| month.as_bytes() == [*a, *b, *c])? as i64;
    let number = |digits: &[&u8]| {
        digits.iter().try_fold(0, |number, digit| {
            digit.is_ascii_digit().then(|| number * 10 + i64::from(**digit - b'0'))
        })
    };
    let day = days(number(&[y, yy, yyy, yyyy])?, month, number(&[d, dd])?)?;
    let minutes = number(&[h, hh])? * 60 + number(&[m, mm])?;
    let ms = (minutes * 60 + number(&[s, ss])?) * 1000 + number(&[f, ff, fff])?;
    Some((day * DAY_MS + ms, &text[text.len() - rest.len()..]))
}

/// A time at the beginning of a text, and what follows it: `22 Dec 2026 21:39:24.442`, `22 Dec 21:39:24.442`,
/// `2026-12-22T21:39:24.442+01:00` or milliseconds since 1970.
pub(crate) fn leading_time(text: &str) -> Option<(i64, &str)> {
    usual_time(text).or_else(|| any_time(text))
}

fn any_time(text: &str) -> Option<(i64, &str)> {
    let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
    if first.len() == 13 && first.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some((first.parse().ok()?, rest));
    }
    if let Some((date, clock)) = first.split_once('T') {
        let mut parts = date.splitn(3, '-').map(str::parse::<i64>);
        let [year, month, day] = [parts.next()?.ok()?, parts.next()?.ok()?, parts.next()?.ok()?];
        let (clock, _zone) = clock.split_at(clock.find(['+', '-', 'Z']).unwrap_or(clock.len()));
        return Some((days(year, month, day)? * DAY_MS + of_day_ms(clock)?, rest));
    }
    let day = first.parse().ok()?;
    let (name, rest) = rest.split_once(' ')?;
    let month = 1 + MONTHS.iter().position(|month| *month == name)? as i64;
    let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
    // Old servers write no year.
    let (year, clock, rest) = match word.parse::<i64>() {
        Ok(year) => {
            let (clock, rest) = after.split_once(' ').unwrap_or((after, ""));
            (year, clock, rest)
        }
        Err(_) => (NO_YEAR, word, after),
    };
    Some((days(year, month, day)? * DAY_MS + of_day_ms(clock)?, rest))
}

/// A time that a person writes as the logs do, in ms since 1970.
pub fn moment(text: &str) -> Option<i64> {
    let (at_ms, rest) = leading_time(text.trim())?;
    rest.is_empty().then_some(at_ms)
}

/// A time as syslog writes it, `Dec 22 21:39:24`, at the beginning of a text, and what follows it.
pub(crate) fn syslog_time(text: &str) -> Option<(i64, &str)> {
    let (name, rest) = text.split_once(' ')?;
    let month = 1 + MONTHS.iter().position(|month| *month == name)? as i64;
    let (day, rest) = rest.trim_start().split_once(' ')?;
    let (clock, rest) = rest.split_once(' ')?;
    Some((days(NO_YEAR, month, day.parse().ok()?)? * DAY_MS + of_day_ms(clock)?, rest))
}

/// A time as wrappers write it, `2026-12-22 21:39:24.442` or `I1222 21:39:24.442` (klog), and what follows it.
pub(crate) fn wrapper_time(text: &str) -> Option<(i64, &str)> {
    let mut words = text.trim_start().splitn(3, ' ');
    let date = words.next()?;
    let clock = words.next()?;
    let rest = words.next()?;
    let day = match date.strip_prefix(['I', 'W', 'E']) {
        Some(digits) => days(NO_YEAR, digits.get(..2)?.parse().ok()?, digits.get(2..)?.parse().ok()?)?,
        None => {
            days(date.get(..4)?.parse().ok()?, date.get(5..7)?.parse().ok()?, date.get(8..)?.parse().ok()?)?
        }
    };
    Some((day * DAY_MS + of_day_ms(clock)?, rest))
}

/// Whether a word is the name of a month, as in logs.
pub(crate) fn is_month(word: &str) -> bool {
    MONTHS.contains(&word)
}

/// Whether a time is from a line that has a year.
pub fn has_year(at_ms: i64) -> bool {
    date(at_ms).0 != NO_YEAR
}

/// The shift, in ms, that moves a time without a year into the year of another time.
pub fn shift_into_year(at_ms: i64, other_ms: i64) -> i64 {
    let (_, month, day) = date(at_ms);
    days(date(other_ms).0, month, day).map_or(0, |days| (days - at_ms.div_euclid(DAY_MS)) * DAY_MS)
}

/// Stands for the year in logs that have none (before Redis 5): a leap year before the first Redis.
const NO_YEAR: i64 = 2000;
const DAY_MS: i64 = 86_400_000;
/// Time zones differ by multiples of this.
pub const ZONE_MS: i64 = 900_000;
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// `21:39:24.442` as ms since midnight.
fn of_day_ms(clock: &str) -> Option<i64> {
    let mut parts = clock.splitn(3, ':');
    let hour = parts.next()?.parse::<i64>().ok()?;
    let minute = parts.next()?.parse::<i64>().ok()?;
    let seconds = parts.next()?;
    let (second, fraction) = seconds.split_once(['.', ',']).unwrap_or((seconds, ""));
    let digits: String = fraction.chars().chain("000".chars()).take(3).collect();
    let second = second.parse::<i64>().ok()?;
    let ms = digits.parse::<i64>().ok()?;
    let is_time = (0..24).contains(&hour) && (0..60).contains(&minute) && (0..=60).contains(&second);
    is_time.then(|| ((hour * 60 + minute) * 60 + second) * 1000 + ms)
}

/// Year, month and day.
fn date(at_ms: i64) -> (i64, i64, i64) {
    calendar::date(at_ms.div_euclid(DAY_MS))
}

/// The day as the logs write it: `22 Dec 2026`, or `22 Dec` if they have no year.
pub fn day(at_ms: i64) -> String {
    let (year, month, day) = date(at_ms);
    let year = if year == NO_YEAR { String::new() } else { format!(" {year}") };
    format!("{day:02} {}{year}", MONTHS[month as usize - 1])
}

/// A time as the logs write it: `22 Dec 2026 21:39:24.442`.
pub fn written(at_ms: i64) -> String {
    format!("{} {}", day(at_ms), clock(at_ms))
}

/// The time of the day: `21:39:24.442`.
pub fn clock(at_ms: i64) -> String {
    let ms = at_ms.rem_euclid(DAY_MS);
    format!("{:02}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_those_of_the_calendar() {
        for (day, text) in [(0, "01 Jan 1970"), (19_782, "29 Feb 2024"), (20_819, "01 Jan 2027")] {
            assert_eq!(written(day * DAY_MS), format!("{text} 00:00:00.000"));
        }
    }

    #[test]
    fn a_time_without_a_year_gets_none() {
        assert_eq!(moment("29 Feb 10:00:00.5").map(written).as_deref(), Some("29 Feb 10:00:00.500"));
    }
}
