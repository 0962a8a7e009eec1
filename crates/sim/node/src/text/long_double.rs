//! 80-bit floating-point numbers: INCRBYFLOAT and HINCRBYFLOAT compute with the `long double` of x86-64, which has a
//! 64-bit mantissa.

use std::cmp::Ordering;

use rustc_apfloat::ieee::X87DoubleExtended;
use rustc_apfloat::{Float, Round, Status};

use super::numbers::lenient_float;

/// An 80-bit floating-point number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LongDouble(X87DoubleExtended);

/// Enough decimal digits to print any such number exactly.
const ALL_DIGITS: usize = 17_000;
/// The number of decimals in a result.
const PLACES: usize = 17;

impl LongDouble {
    /// Parses an argument as a `long double`.
    pub(crate) fn parse(word: &[u8]) -> Option<LongDouble> {
        // The syntax is the same as for doubles, so their parser validates it.
        let narrow = lenient_float(word)?;
        let text = std::str::from_utf8(word).ok()?;
        if !word.iter().any(u8::is_ascii_digit) {
            return Some(LongDouble(if narrow > 0.0 {
                X87DoubleExtended::INFINITY
            } else {
                -X87DoubleExtended::INFINITY
            }));
        }
        let is_hexadecimal = text.contains(['x', 'X']) && !text.contains(['p', 'P']);
        let text = if is_hexadecimal { format!("{text}p0") } else { text.to_owned() };
        let read = X87DoubleExtended::from_str_r(&text, Round::NearestTiesToEven).ok()?;
        let is_lost = read.status.contains(Status::OVERFLOW)
            || read.status.contains(Status::UNDERFLOW) && read.value.is_zero();
        (!is_lost).then_some(LongDouble(read.value))
    }

    /// Whether the number is not infinite.
    pub(crate) fn is_finite(self) -> bool {
        self.0.is_finite()
    }

    /// Adds two numbers; `None` if the sum is infinite or NaN.
    pub(crate) fn plus(self, other: LongDouble) -> Option<LongDouble> {
        let sum = (self.0 + other.0).value;
        sum.is_finite().then_some(LongDouble(sum))
    }

    /// Formats the number like `%.17Lf`, without trailing zeros.
    pub(crate) fn text(self) -> String {
        let exact = format!("{:ALL_DIGITS$.ALL_DIGITS$}", self.0);
        let (sign, digits) = match exact.strip_prefix('-') {
            Some(digits) => ("-", digits),
            None => ("", exact.as_str()),
        };
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let rounded =
            if fraction.len() > PLACES { round_to_17_decimals(whole, fraction) } else { digits.to_owned() };
        let text = match rounded.contains('.') {
            true => rounded.trim_end_matches('0').trim_end_matches('.'),
            false => &rounded,
        };
        if text == "0" { text.to_owned() } else { format!("{sign}{text}") }
    }
}

/// Rounds a decimal number to 17 decimals, with ties to even.
fn round_to_17_decimals(whole: &str, fraction: &str) -> String {
    let (kept, rest) = fraction.split_at(PLACES);
    let mut digits: Vec<u8> = format!("0{whole}{kept}").into_bytes();
    let is_odd = digits.last().is_some_and(|digit| digit % 2 == 1);
    let goes_up = match rest.trim_end_matches('0').cmp("5") {
        Ordering::Less => false,
        Ordering::Equal => is_odd,
        Ordering::Greater => true,
    };
    if goes_up {
        let nines = digits.iter().rev().take_while(|digit| **digit == b'9').count();
        let place = digits.len() - nines;
        digits[place..].fill(b'0');
        digits[place - 1] += 1;
    }
    let text = String::from_utf8(digits).expect("digits are text");
    let (whole, kept) = text.split_at(text.len() - PLACES);
    let whole = whole.trim_start_matches('0');
    format!("{}.{kept}", if whole.is_empty() { "0" } else { whole })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a running 7.0.15 said.
    #[test]
    fn sums_are_those_of_the_server() {
        for (one, other, sum) in [
            ("10.5", "0.1", "10.6"),
            ("3", "1.1", "4.1"),
            ("5.0e3", "2.0e2", "5200"),
            ("1", "1e-18", "1"),
            ("1e20", "1.5", "100000000000000000000"),
            ("1e17", "0.3", "100000000000000000.296875"),
            ("-1", "1", "0"),
            ("0.1", "0.2", "0.3"),
            ("123456789.123456789", "0.000000001", "123456789.12345678999554366"),
            ("12345678901234567", "0.12345678901234567", "12345678901234567.123046875"),
            ("0", "0x1p3", "8"),
            ("0", "-0.00000000000000001", "-0.00000000000000001"),
        ] {
            let [a, b] = [one, other].map(|word| LongDouble::parse(word.as_bytes()).expect(word));
            assert_eq!(a.plus(b).expect("finite").text(), sum, "{one} + {other}");
        }
        let infinite = LongDouble::parse(b"inf").expect("a number");
        assert!(infinite.plus(infinite).is_none());
        assert!(LongDouble::parse(b"nan").is_none() && LongDouble::parse(b" 1").is_none());
        let huge = LongDouble::parse(b"1e4000").expect("a number").text();
        assert!(huge.len() == 4000 && huge.starts_with("99999999999999999999654"), "{huge}");
    }
}
