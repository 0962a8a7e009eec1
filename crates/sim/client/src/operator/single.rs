//! Single-precision floating-point numbers, as C's `float` computes them.
//!
//! redis-cli uses them to divide slots, and the result depends on every rounding (CL-12, CL-32, CL-35). Sums,
//! products and quotients of `f32` are the same on every platform. This is the only file of a run with such numbers.

/// More characters of a text are not looked at: they do not change a number of 24 bits.
const LONGEST_NUMBER: usize = 64;

/// A C `float`. It is never NaN: no cluster divides by zero.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) struct Single(f32);

impl Eq for Single {}

impl Single {
    pub(crate) const ZERO: Single = Single(0.0);

    /// Converts an integer, rounded to nearest.
    pub(crate) fn whole(number: i64) -> Single {
        Single(number as f32)
    }

    /// Converts a fraction, rounded to nearest. `denominator` must not be 0.
    pub(crate) fn ratio(numerator: u64, denominator: u64) -> Single {
        Single((numerator as f64 / denominator as f64) as f32)
    }

    /// The number at the beginning of a text, as C's `atof` parses it; 0 if there is none.
    pub(crate) fn read(text: &str) -> Single {
        let text = text.trim_start();
        let is_part = |letter: &char| letter.is_ascii_digit() || "+-.eE".contains(*letter);
        let length = text.chars().take(LONGEST_NUMBER).take_while(is_part).count();
        let number = (1..=length).rev().find_map(|end| text[..end].parse::<f64>().ok());
        Single(number.unwrap_or(0.0) as f32)
    }

    pub(crate) fn plus(self, other: Single) -> Single {
        Single(self.0 + other.0)
    }

    pub(crate) fn times(self, other: Single) -> Single {
        Single(self.0 * other.0)
    }

    /// `divisor` must not be 0.
    pub(crate) fn over(self, divisor: Single) -> Single {
        Single(self.0 / divisor.0)
    }

    pub(crate) fn is_zero(self) -> bool {
        self.0 == 0.0
    }

    /// Rounds towards zero, like a C cast.
    pub(crate) fn truncated(self) -> i64 {
        self.0 as i64
    }

    /// Rounds up.
    pub(crate) fn ceiling(self) -> i64 {
        self.0.ceil() as i64
    }

    /// Rounds to nearest, ties away from zero, like `lround`.
    pub(crate) fn rounded(self) -> i64 {
        self.0.round() as i64
    }

    /// Formats with two decimals, like `%.2f`.
    pub(crate) fn hundredths(self) -> String {
        format!("{:.2}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A number from the bits that a processor stores.
    fn stored(bits: &str) -> Single {
        Single(f32::from_bits(u32::from_str_radix(bits, 16).expect("hexadecimal digits")))
    }

    /// Results of a C program for two fractions: the first one, sum, difference, product and quotient, and how the
    /// first is rounded and printed.
    #[test]
    fn results_are_those_of_a_processor() {
        let table = include_str!("../../../../../tests/data/golden/single_precision.txt");
        for line in table.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            let number = |at: usize| words[at].parse::<i64>().expect("a number");
            let fraction = |at| Single::ratio(number(at).unsigned_abs(), number(at + 1).unsigned_abs());
            let one = fraction(0);
            let other = fraction(2);
            let results =
                [one, one.plus(other), one.plus(Single(-other.0)), one.times(other), one.over(other)];
            assert_eq!(results, [4, 5, 6, 7, 8].map(|at| stored(words[at])), "{line}");
            let whole = [one.truncated(), one.ceiling(), one.rounded()];
            assert_eq!(whole, [9, 10, 11].map(number), "{line}");
            assert_eq!(one.hundredths(), words[12], "{line}");
            assert_eq!(one > other, stored(words[6]) > Single::ZERO, "{line}");
        }
        assert_eq!(table.lines().count(), 528, "the whole table");
    }

    #[test]
    fn numbers_that_no_cluster_needs_are_still_numbers() {
        let huge = Single::read("999999999999999999");
        assert_eq!(
            (huge.truncated(), huge.hundredths().as_str()),
            (999_999_984_306_749_440, "999999984306749440.00")
        );
        let beyond = (0..9).fold(huge, |number, _| number.times(huge));
        assert_eq!((beyond.truncated(), beyond.rounded(), beyond.ceiling()), (i64::MAX, i64::MAX, i64::MAX));
        assert_eq!(Single(-beyond.0).truncated(), i64::MIN);
        assert!(!beyond.hundredths().is_empty());
    }

    #[test]
    fn a_number_is_read_as_far_as_it_is_one() {
        for (text, expected) in [
            ("1", Single::whole(1)),
            (" +2.5x", Single::ratio(5, 2)),
            (".5.5", Single::ratio(1, 2)),
            ("1.5e1e", Single::whole(15)),
            ("-0.25", Single(-0.25)),
            ("1e-60", Single::ZERO),
            ("x1", Single::ZERO),
            ("", Single::ZERO),
        ] {
            assert_eq!(Single::read(text), expected, "{text:?}");
        }
    }
}
