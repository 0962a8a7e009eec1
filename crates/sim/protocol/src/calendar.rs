//! The Gregorian calendar, for the years 1970 to 9999. Months and days count from 1.

/// The days from 1970-01-01 to a day of the Gregorian calendar.
pub fn days(year: i64, month: i64, day: i64) -> Option<i64> {
    if !(1970..=9999).contains(&year) || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
        return None;
    }
    // Years begin in March here, so that a leap day is the last day of its year.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let leap_days = year / 4 - year / 100 + year / 400;
    Some(year * 365 + leap_days + (month * 153 + 2) / 5 + day - 1 - 719_468)
}

/// Year, month and day, this many days after 1970-01-01.
pub fn date(days_since: i64) -> (i64, i64, i64) {
    let mut year = 1970 + days_since / 366;
    while days(year + 1, 1, 1).is_some_and(|first| first <= days_since) {
        year += 1;
    }
    let first_of = |month: i64| days(year, month, 1).unwrap_or(0);
    let month = (1..=12).rev().find(|month| first_of(*month) <= days_since).unwrap_or(1);
    (year, month, days_since - first_of(month) + 1)
}
