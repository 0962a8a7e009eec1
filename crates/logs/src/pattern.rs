//! Matches log messages against patterns, and quotes parts of them.

pub(crate) use rcsim_inspect::log_pattern::{Captures, captures, in_common_words, number};

/// The first word, without a full stop at its end.
pub(crate) fn word(text: &str) -> String {
    quotable(text.split_whitespace().next().unwrap_or_default())
}

/// A part of a message that may be shown: short, printable, and without the arguments of a command, which may be a password.
pub(crate) fn quotable(text: &str) -> String {
    let text = text.split(", with args").next().unwrap_or(text);
    let text: String = text.chars().filter(|letter| !letter.is_control()).take(100).collect();
    text.trim_matches(['.', ' ', '\'', '"', '`', ',']).to_owned()
}
