//! Splits a line into arguments as Redis does: for inline commands, redis.conf, nodes.conf and AOF manifests.
//!
//! Blanks separate the words. Within double quotes, `\n`, `\r`, `\t`, `\b`, `\a` and `\x41` are single bytes, and any
//! other byte after a backslash represents itself. Within single quotes, `\'` is a quote. A quote may start inside a
//! word; its end also ends the word (CF-34, NC-7).

use std::fmt::Write as _;
use std::ops::Range;
use std::string::FromUtf8Error;

/// A quote is open at the end of the line, or something follows a closing quote immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnbalancedQuotes;

/// Reads the words of a line, one after the other.
#[derive(Clone, Debug)]
pub struct Splitter<'a> {
    line_length: usize,
    rest: &'a [u8],
    joins_quotes: bool,
}

impl<'a> Splitter<'a> {
    /// Starts at the beginning of a line.
    pub fn new(line: &'a [u8]) -> Splitter<'a> {
        Splitter { line_length: line.len(), rest: line, joins_quotes: false }
    }

    /// Sets whether a word continues after a closing quote, so that `"a"b` is the word `ab`.
    #[must_use]
    pub fn joining_quotes(self, joins_quotes: bool) -> Splitter<'a> {
        Splitter { joins_quotes, ..self }
    }

    /// Skips blanks, and returns whether a word follows.
    pub fn find_word(&mut self) -> bool {
        self.rest = &self.rest[self.rest.iter().take_while(|byte| is_blank(**byte)).count()..];
        !self.rest.is_empty()
    }

    /// Passes each byte of the word that [`Splitter::find_word`] found to `push`, without quotes and escapes. Returns
    /// the position of the word in the line, including its quotes.
    ///
    /// # Errors
    /// [`UnbalancedQuotes`]
    pub fn read_word(&mut self, mut push: impl FnMut(u8)) -> Result<Range<usize>, UnbalancedQuotes> {
        let start = self.line_length - self.rest.len();
        // A vertical tab or a form feed does not end an unquoted word.
        while let Some((&byte, rest)) = self.rest.split_first().filter(|(byte, _)| !b" \n\r\t".contains(byte))
        {
            self.rest = rest;
            if byte != b'"' && byte != b'\'' {
                push(byte);
                continue;
            }
            self.read_quoted(byte, &mut push)?;
            match self.rest.first() {
                _ if self.joins_quotes => {}
                Some(next) if !is_blank(*next) => return Err(UnbalancedQuotes),
                _ => break,
            }
        }
        Ok(start..self.line_length - self.rest.len())
    }

    /// The next word as text, with its position in the line; `None` at the end. Invalid UTF-8 is replaced.
    ///
    /// # Errors
    /// [`UnbalancedQuotes`]
    pub fn next_text(&mut self) -> Result<Option<(String, Range<usize>)>, UnbalancedQuotes> {
        if !self.find_word() {
            return Ok(None);
        }
        let mut word = Vec::with_capacity(self.rest.iter().take_while(|byte| **byte != b' ').count());
        let at = self.read_word(|byte| word.push(byte))?;
        let lossy = |error: FromUtf8Error| String::from_utf8_lossy(error.as_bytes()).into_owned();
        Ok(Some((String::from_utf8(word).unwrap_or_else(lossy), at)))
    }

    /// Reads up to and including the closing quote.
    fn read_quoted(&mut self, quote: u8, push: &mut impl FnMut(u8)) -> Result<(), UnbalancedQuotes> {
        loop {
            let (byte, length) = match (quote, self.rest) {
                (_, []) => return Err(UnbalancedQuotes),
                (_, [first, rest @ ..]) if *first == quote => {
                    self.rest = rest;
                    return Ok(());
                }
                (b'\'', [b'\\', b'\'', ..]) => (b'\'', 2),
                (b'"', [b'\\', b'x', high, low, ..]) => hex(*high, *low).map_or((b'x', 2), |byte| (byte, 4)),
                (b'"', [b'\\', letter, ..]) => (unescape(*letter), 2),
                (_, [first, ..]) => (*first, 1),
            };
            push(byte);
            self.rest = &self.rest[length..];
        }
    }
}

/// A word in double quotes, with unprintable bytes escaped, as [`Splitter`] reads it back.
pub fn quoted(bytes: &[u8]) -> String {
    let mut text = String::from("\"");
    for byte in bytes {
        match byte {
            b'\\' | b'"' => text.extend(['\\', char::from(*byte)]),
            b'\n' => text.push_str("\\n"),
            b'\r' => text.push_str("\\r"),
            b'\t' => text.push_str("\\t"),
            7 => text.push_str("\\a"),
            8 => text.push_str("\\b"),
            b' '..=b'~' => text.push(char::from(*byte)),
            other => write!(text, "\\x{other:02x}").expect("memory takes everything"),
        }
    }
    text.push('"');
    text
}

/// As C's `isspace`, which includes the vertical tab.
fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

fn hex(high: u8, low: u8) -> Option<u8> {
    let digit = |byte: u8| char::from(byte).to_digit(16);
    Some((digit(high)? * 16 + digit(low)?) as u8)
}

fn unescape(letter: u8) -> u8 {
    match letter {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'b' => 0x08,
        b'a' => 0x07,
        other => other,
    }
}

/// The text with the `%XX` of a URL decoded.
pub fn percent_decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_two_hexadecimal_digits_after_a_percent_sign_are_decoded() {
        assert_eq!(percent_decoded("p%40ss+%C3%a4 %+1 %4 %"), "p@ss+ä %+1 %4 %");
    }
}
