//! Counts and lists in English sentences.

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_have_thousands_separators() {
        assert_eq!([0, 999, 1_056, 12_000_003].map(with_commas), ["0", "999", "1,056", "12,000,003"]);
    }
}
