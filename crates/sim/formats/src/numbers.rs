//! Parsing and formatting integers and floating-point numbers as Redis does.

use rcsim_protocol::{Change, Version};
use rustc_apfloat::Float;
use rustc_apfloat::ieee::Double;

/// Parses a 64-bit integer, if formatting that integer gives the same bytes.
#[inline]
pub fn parse_canonical_integer(bytes: &[u8]) -> Option<i64> {
    let (sign, digits) = match bytes.split_first()? {
        (b'-', digits) => (-1, digits),
        _ => (1, bytes),
    };
    let canonical = match digits {
        [b'0'] => sign == 1,
        [b'1'..=b'9', rest @ ..] => rest.len() < 19 && rest.iter().all(u8::is_ascii_digit),
        _ => false,
    };
    if !canonical {
        return None;
    }
    digits
        .iter()
        .try_fold(0_i64, |number, digit| number.checked_mul(10)?.checked_add(sign * i64::from(digit - b'0')))
}

/// Parses a double, including `inf` and hexadecimal notation; `None` on overflow or underflow.
pub fn float(word: &[u8]) -> Option<f64> {
    let number = lenient_float(word)?;
    let is_zero = |text: &[u8]| text.iter().all(|byte| !matches!(byte, b'1'..=b'9'));
    let mantissa = word.split(|byte| byte.eq_ignore_ascii_case(&b'e')).next().unwrap_or_default();
    let fits = if number.is_infinite() { !word.iter().any(u8::is_ascii_digit) } else { true };
    (fits && (number != 0.0 || is_hexadecimal(word) || is_zero(mantissa))).then_some(number)
}

/// Parses a double; overflow gives infinity, and underflow gives zero.
pub fn lenient_float(word: &[u8]) -> Option<f64> {
    let text = std::str::from_utf8(word).ok()?;
    let number = if is_hexadecimal(word) { parse_hexadecimal_float(text)? } else { text.parse().ok()? };
    Some(number).filter(|number: &f64| !number.is_nan())
}

fn is_hexadecimal(word: &[u8]) -> bool {
    let digits = word.strip_prefix(b"-").or(word.strip_prefix(b"+")).unwrap_or(word);
    digits.get(..2).is_some_and(|head| head.eq_ignore_ascii_case(b"0x"))
}

fn parse_hexadecimal_float(text: &str) -> Option<f64> {
    let exponent = if text.contains(['p', 'P']) { "" } else { "p0" };
    let number = format!("{text}{exponent}").parse::<Double>().ok()?;
    Some(f64::from_bits(number.to_bits() as u64))
}

/// Formats a double for a reply or a file: Redis 7.0 prints 17 digits, later versions the shortest exact form.
pub fn float_text(number: f64, version: Version) -> String {
    // Redis prints whole numbers up to 2^52 as integers.
    let whole = number as i64;
    if whole as f64 == number && whole.unsigned_abs() <= 1 << 52 {
        return whole.to_string();
    }
    if version.has(Change::ScoresAreShort) { format_shortest(number) } else { format_17g(number) }
}

/// Splits scientific notation into the sign, the digits without trailing zeros, and the exponent.
fn split_scientific(scientific: &str) -> (&str, String, i32) {
    let (sign, digits) = match scientific.strip_prefix('-') {
        Some(digits) => ("-", digits),
        None => ("", scientific),
    };
    let (mantissa, exponent) = digits.split_once('e').expect("it is written with an exponent");
    let digits = mantissa.replace('.', "");
    (sign, digits.trim_end_matches('0').to_owned(), exponent.parse().expect("a small number"))
}

/// Formats a number like `%.17g`.
pub fn format_17g(number: f64) -> String {
    format_general(number, 17)
}

/// A time in ms as seconds, with `%.17g`.
pub fn seconds(ms: i64) -> String {
    format_17g(ms as f64 / 1000.0)
}

/// Formats a number like `%g`, with this many significant digits.
pub fn format_general(number: f64, digits: usize) -> String {
    if let Some(text) = special_value_text(number) {
        return text.to_owned();
    }
    let most = digits as i32;
    let text = format!("{number:.*e}", digits - 1);
    let (sign, digits, exponent) = split_scientific(&text);
    if (-4..most).contains(&exponent) {
        return format!("{sign}{}", format_decimal(&digits, exponent));
    }
    let direction = if exponent < 0 { '-' } else { '+' };
    format!("{sign}{}e{direction}{:02}", insert_decimal_point(&digits), exponent.abs())
}

/// The text for zero and the infinities; `None` for other numbers.
fn special_value_text(number: f64) -> Option<&'static str> {
    match () {
        () if number == 0.0 => Some("0"),
        () if number.is_infinite() => Some(if number > 0.0 { "inf" } else { "-inf" }),
        () => None,
    }
}

fn format_shortest(number: f64) -> String {
    if let Some(text) = special_value_text(number) {
        return text.to_owned();
    }
    let text = format!("{number:e}");
    let (sign, digits, exponent) = split_scientific(&text);
    let last = exponent + 1 - digits.len() as i32;
    let is_plain = match last {
        0.. => exponent < digits.len() as i32 + 7,
        _ => last > -7 || exponent.abs() < 4,
    };
    if is_plain {
        return format!("{sign}{}", format_decimal(&digits, exponent));
    }
    let direction = if exponent < 0 { '-' } else { '+' };
    format!("{sign}{}e{direction}{}", insert_decimal_point(&digits), exponent.abs())
}

/// Formats digits and an exponent in plain decimal notation.
fn format_decimal(digits: &str, exponent: i32) -> String {
    let before = exponent + 1;
    match usize::try_from(before) {
        Ok(before) if before >= digits.len() => format!("{digits:0<before$}"),
        Ok(before) if before > 0 => format!("{}.{}", &digits[..before], &digits[before..]),
        _ => format!("0.{}{digits}", "0".repeat(before.unsigned_abs() as usize)),
    }
}

/// Inserts a decimal point after the first digit.
fn insert_decimal_point(digits: &str) -> String {
    let (first, rest) = digits.split_at(1);
    if rest.is_empty() { first.to_owned() } else { format!("{first}.{rest}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What running servers said: 7.0.15 and 8.0.6.
    #[test]
    fn numbers_are_printed_as_by_each_version() {
        for (number, old, new) in [
            ("0.1", "0.10000000000000001", "0.1"),
            ("3.0", "3", "3"),
            ("-0", "0", "0"),
            ("1e16", "10000000000000000", "1e+16"),
            ("1e17", "1e+17", "1e+17"),
            ("1e-5", "1.0000000000000001e-05", "0.00001"),
            ("1e-310", "9.9999999999999694e-311", "1e-310"),
            ("1.5e300", "1.5000000000000001e+300", "1.5e+300"),
            ("123456789012345678", "1.2345678901234568e+17", "123456789012345680"),
            ("-inf", "-inf", "-inf"),
        ] {
            let read = float(number.as_bytes()).expect(number);
            assert_eq!(float_text(read, Version::Redis70), old, "{number}");
            assert_eq!(float_text(read, Version::Redis8), new, "{number}");
        }
    }

    #[test]
    fn numbers_are_read_as_by_redis() {
        let read = |word: &str| float(word.as_bytes());
        assert_eq!(
            (read(".5"), read("5."), read("+1"), read("0x10")),
            (Some(0.5), Some(5.0), Some(1.0), Some(16.0))
        );
        assert_eq!((read("Infinity"), read("0e5")), (Some(f64::INFINITY), Some(0.0)));
        for word in ["", " 1", "1 ", "nan", "1e", "1e400", "1e-400", "infin", "x"] {
            assert_eq!(read(word), None, "{word:?}");
        }
        assert_eq!((lenient_float(b"1e400"), lenient_float(b"1e-400")), (Some(f64::INFINITY), Some(0.0)));
    }
}
