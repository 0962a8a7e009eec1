//! Recognises the numbers among scalars without quotes.

/// The text itself if it is digits with a sign and at most one point.
pub(super) fn decimal(text: &str) -> Option<String> {
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (whole, part) = digits.split_once('.').unwrap_or((digits, "0"));
    let all_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    (all_digits(whole) && all_digits(part)).then(|| text.to_owned())
}

/// The number as Docker Compose passes it on: `010` is 8, `1.50` is 1.5, `1e3` is 1000.
pub(super) fn as_docker_prints(text: &str) -> Option<String> {
    let is_part = |letter: char| letter.is_ascii_hexdigit() || "xXoO_.+-".contains(letter);
    if !text.starts_with(|first: char| first.is_ascii_digit() || ".+-".contains(first))
        || !text.chars().all(is_part)
    {
        return None;
    }
    let text = text.replace('_', "").to_ascii_lowercase();
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(&text);
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let (digits, radix) =
        prefixes.iter().find_map(|(prefix, radix)| Some((unsigned.strip_prefix(prefix)?, *radix)))?;
    if let Some(whole) = u64::from_str_radix(digits, radix).ok()
        && !digits.starts_with('+')
    {
        return Some(format!("{}{whole}", if text.starts_with('-') { "-" } else { "" }));
    }
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite())?;
    let scientific = format!("{number:e}");
    let (mantissa, exponent) = scientific.split_once('e')?;
    let exponent: i32 = exponent.parse().ok()?;
    Some(if (-4..6).contains(&exponent) { number.to_string() } else { format!("{mantissa}e{exponent:+03}") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_reach_a_container_as_docker_prints_them() {
        let written = ["0", "010", "089", "0x1f", "1_000", "+1", "1.50", "1e3", ".5", "1234567.0", "0.00001"];
        let printed = ["0", "8", "89", "31", "1000", "1", "1.5", "1000", "0.5", "1.234567e+06", "1e-05"];
        assert_eq!(written.map(as_docker_prints), printed.map(|text| Some(text.to_owned())));
        for text in ["12e45678", "1.2.3.4", "7000-7005", "-", "-a", "1d", "0+1", "."] {
            assert_eq!(as_docker_prints(text), None, "{text}");
        }
    }
}
