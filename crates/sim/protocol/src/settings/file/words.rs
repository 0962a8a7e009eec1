//! Splits a line of redis.conf into words: blanks, quotes, escapes (rule CF-34).

use std::ops::Range;

use crate::arguments::{Splitter, quoted};

/// One word of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigWord {
    /// The text, without quotes and escapes; invalid characters are replaced.
    pub text: String,
    /// The word's position in the line, in bytes, including quotes.
    pub at: Range<usize>,
}

/// The words of a line; `None` if a quote is not closed, or is followed by another character.
pub fn split(line: &str) -> Option<Vec<ConfigWord>> {
    split_with(line, false)
}

/// As [`split`]; with `joins_quotes` a word goes on after a closing quote, as since Valkey 9.0.
pub(super) fn split_with(line: &str, joins_quotes: bool) -> Option<Vec<ConfigWord>> {
    // As for any function of C, a zero byte ends the line.
    let bytes = line.as_bytes().split(|byte| *byte == 0).next().unwrap_or_default();
    let mut words = Vec::new();
    let mut splitter = Splitter::new(bytes).joining_quotes(joins_quotes);
    while let Some((text, at)) = splitter.next_text().ok()? {
        words.push(ConfigWord { text, at });
    }
    Some(words)
}

/// A word as [`split`] reads it back, without quotes if it needs none.
pub fn quoted_if_needed(word: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'"' | b'\'' | b'\\');
    if !word.is_empty() && word.bytes().all(is_plain) { word.to_owned() } else { quoted(word.as_bytes()) }
}
