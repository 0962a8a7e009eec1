//! Recognises passwords. Errors, reports, traces, imports and saved files all ask here, so they agree on what one is.
//!
//! [`find`] is the only scanner. Its callers choose which [`Evidence`] they accept, and what takes a password's place.

mod known;
mod names;
mod scan;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Range;

pub use known::{Occurrence, Passwords, is_distinctive, looks_generated, occurrences};
pub use names::{is_password_name, is_password_setting};

/// Stands for a password in a text.
pub const MASK: &str = "***";

/// A password in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its position, without quotes.
    pub at: Range<usize>,
    /// The password, decoded if it is in a URL.
    pub value: String,
    /// What makes it a password.
    pub evidence: Evidence,
}

/// Why a text is taken for a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The syntax of a Redis command, a setting or an option of redis-cli.
    Redis,
    /// Its place in a URL.
    Url,
    /// The name of its variable, key or option, such as `API_TOKEN`.
    Name,
    /// Words that may also mean something else, such as the `-a` of an unknown program.
    Guess,
}

impl Evidence {
    /// Whether a server or a client certainly takes the value for a password.
    pub const fn is_sure(self) -> bool {
        matches!(self, Evidence::Redis | Evidence::Url)
    }
}

/// The passwords of a text, in their order. It may be a script, a Redis command, redis.conf, an env file, YAML or JSON.
pub fn find(text: &str) -> Vec<Found> {
    scan::scan(text, &mut BTreeSet::new())
}

/// The same for a command that is already split into words. Each password comes with the index of its word, and its
/// position is in that word.
pub fn find_in_words(words: &[impl AsRef<str>]) -> Vec<(usize, Found)> {
    let mut line = String::new();
    let mut starts = Vec::new();
    let mut previous = "";
    for word in words.iter().map(AsRef::as_ref) {
        // Only the script after `sh -c` has words of its own. Elsewhere, blanks and quotes are part of a value.
        let is_script = is_script_option(previous) && word.contains(char::is_whitespace);
        let (before, after) = if is_script { ("\n", "\n") } else { ("'", "' ") };
        line += before;
        starts.push(line.len());
        line.extend(word.chars().map(|letter| if !is_script && is_syntax(letter) { '~' } else { letter }));
        line += after;
        previous = word;
    }
    let in_its_word = |found: Found| {
        let index = starts.partition_point(|start| *start <= found.at.start).checked_sub(1)?;
        let at = found.at.start - starts[index]..found.at.end - starts[index];
        let value = scan::value_of(words[index].as_ref().get(at.clone())?, found.evidence);
        Some((index, Found { at, value, ..found }))
    };
    find(&line).into_iter().filter_map(in_its_word).collect()
}

/// A command or a script with a mask in place of each password, even a doubtful one.
pub fn without_passwords(text: &str) -> String {
    let mut shown = String::new();
    let mut end = 0;
    for found in find(text).into_iter().filter(|found| !is_placeholder(&found.value)) {
        shown.extend([&text[end..found.at.start], MASK]);
        end = found.at.end;
    }
    shown + &text[end..]
}

/// Whether a text has a password, or a word that may announce one. It is for texts of an unknown form, which the caller
/// then does not quote at all.
pub fn may_have_password(text: &str) -> bool {
    let announces = |word: &str| {
        is_password_name(word) || is_password_setting(word) || word.eq_ignore_ascii_case("setuser")
    };
    text.split(|letter: char| !letter.is_ascii_alphanumeric()).any(announces) || !find(text).is_empty()
}

/// The name that stands for a password in a scenario that can be shared.
pub fn placeholder(number: usize) -> String {
    format!("password-{number}")
}

/// Whether this is a [`placeholder`], which needs no mask.
pub fn is_placeholder(word: &str) -> bool {
    word.strip_prefix("password-").is_some_and(|number| number.parse::<u16>().is_ok())
}

/// Whether it is `-c`, or a group that ends with it, such as `-ec`.
fn is_script_option(word: &str) -> bool {
    scan::is_short_option(word) && word.ends_with('c')
}

fn is_syntax(letter: char) -> bool {
    letter.is_ascii_whitespace() || "'\"\\;,|)]}".contains(letter)
}
