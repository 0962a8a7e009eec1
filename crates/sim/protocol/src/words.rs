//! A line cut into words, and lenient numbers: of nodes.conf, and of the files of an append-only file.

use crate::arguments::Splitter;

/// Splits a line into words at blanks, with quotes and escapes. Returns `None` if the quotes do not match (NC-7).
pub fn split(line: &[u8]) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut splitter = Splitter::new(line);
    while let Some((word, _)) = splitter.next_text().ok()? {
        words.push(word);
    }
    Some(words)
}

/// Parses the start of a text like `atoi`: blanks, a sign, digits; 0 if there are no digits (NC-9).
pub fn leading_integer(text: &str) -> i64 {
    let (negative, digits) = sign_and_digits(text);
    let sign = if negative { -1 } else { 1 };
    digits.fold(0, |number: i64, digit| number.saturating_mul(10).saturating_add(sign * i64::from(digit)))
}

/// Parses the start of a text like `strtoull`: overflow saturates, and a negative number wraps around.
pub fn leading_unsigned(text: &str) -> u64 {
    let (negative, digits) = sign_and_digits(text);
    let number = digits.fold(0_u64, |number, digit| number.saturating_mul(10).saturating_add(digit.into()));
    if negative && number != u64::MAX { number.wrapping_neg() } else { number }
}

fn sign_and_digits(text: &str) -> (bool, impl Iterator<Item = u32>) {
    let text = text.trim_ascii_start();
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    (text.starts_with('-'), unsigned.chars().map_while(|character| character.to_digit(10)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Option<Vec<String>> {
        split(line.as_bytes())
    }

    #[test]
    fn nc_7_quotes_are_honoured_and_must_fit() {
        let owned = |words: &[&str]| Some(words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>());
        assert_eq!(words(" a\tb  c\r"), owned(&["a", "b", "c"]));
        assert_eq!(
            words(r#"con"nect ed" 'it\'s' "\x41\n\q" "" "#),
            owned(&["connect ed", "it's", "A\nq", ""])
        );
        assert_eq!(words(r#""connected 0-5"#), None, "not closed");
        assert_eq!(words(r#""conn"ected"#), None, "no blank behind the quote");
    }

    #[test]
    fn nc_9_numbers_are_read_as_far_as_they_go() {
        assert_eq!((leading_integer("7x"), leading_integer(" -5"), leading_integer("abc")), (7, -5, 0));
        assert_eq!(leading_unsigned("-1"), u64::MAX);
        assert_eq!((leading_unsigned("18446744073709551616"), leading_unsigned("7x")), (u64::MAX, 7));
    }
}
