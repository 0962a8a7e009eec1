//! Counts, durations and lists in English sentences.

/// The singular or the plural form.
pub fn agreeing<'a>(count: usize, one: &'a str, several: &'a str) -> &'a str {
    if count == 1 { one } else { several }
}

/// `1 key` or `1556 keys`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", agreeing(count, "", "s"))
}

/// `1 key` or `1,556 keys`.
pub fn counted_with_commas(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", with_commas(count), if count == 1 { "" } else { "s" })
}

/// A count with thousands separators: `1,556`.
pub fn with_commas(count: u64) -> String {
    match count {
        0..1000 => count.to_string(),
        _ => format!("{},{:03}", with_commas(count / 1000), count % 1000),
    }
}

/// `a, b and c`, or the same with another conjunction; empty without items.
pub fn enumerated(items: &[String], conjunction: &str) -> String {
    match items {
        [] | [_] => items.concat(),
        [first @ .., last] => format!("{} {conjunction} {last}", first.join(", ")),
    }
}

/// A duration in the largest unit of s, ms and us that needs at most three decimals: `6s`, `1.5s`, `38ms`, `40us`.
pub fn length(ns: u64) -> String {
    let (unit, name) = match ns {
        1_000_000_000.. => (1_000_000_000, "s"),
        1_000_000.. => (1_000_000, "ms"),
        _ => (1_000, "us"),
    };
    let decimals = format!("{:03}", ns % unit * 1000 / unit);
    let decimals = decimals.trim_end_matches('0');
    let point = if decimals.is_empty() { "" } else { "." };
    format!("{}{point}{decimals}{name}", ns / unit)
}

/// A duration with three significant digits, or in whole seconds: `7.03s`, `50.1s`, `1250s`, `38.1ms`, `0s`.
pub fn rounded(ns: u64) -> String {
    let Some(magnitude) = ns.checked_ilog10() else { return "0s".to_owned() };
    let unit = 10_u64.pow(magnitude.saturating_sub(2).min(9));
    length(ns.saturating_add(unit / 2) / unit * unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_have_thousands_separators() {
        assert_eq!([0, 999, 1_056, 12_000_003].map(with_commas), ["0", "999", "1,056", "12,000,003"]);
    }
}
