//! Locates a known password of a program's arguments by the text before it. That also works for a short one, whose
//! letters alone would mean nothing.

use std::ops::Range;

use super::escaped;

/// What may stand between an option and its value, in a shell command or in a JSON list.
const SEPARATORS: &str = " \t\r\n=:,\"'\\";

/// A password in a program's arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArgumentPassword {
    /// The text before it, such as `--password` or `://shop:`. It is empty if the value is a secret in any place.
    pub before: String,
    /// The password as it was typed.
    pub value: String,
}

impl ArgumentPassword {
    /// Where a text has the password after the words that make it one.
    pub(super) fn places_in(&self, text: &str) -> Vec<Range<usize>> {
        // A stored search has the JSON text of its scenario inside a JSON string.
        let in_json = escaped(&self.value);
        let in_shell = self.value.replace('\'', r"'\''");
        let spellings = [escaped(&in_json), escaped(&in_shell), in_json, in_shell, self.value.clone()];
        let mut places = Vec::<Range<usize>>::new();
        for spelling in &spellings {
            for (start, _) in text.match_indices(spelling.as_str()) {
                let at = start..start + spelling.len();
                // The longest spelling comes first. A shorter one inside it would cut an escape sequence in two.
                let is_new = !places.iter().any(|known| known.start < at.end && at.start < known.end);
                if is_new && self.is_password_at(text, &at) {
                    places.push(at);
                }
            }
        }
        places
    }

    fn is_password_at(&self, text: &str, at: &Range<usize>) -> bool {
        if self.before.is_empty() {
            return true;
        }
        let is_separator = |letter: char| SEPARATORS.contains(letter);
        let before = &text[..at.start];
        let bare = before.trim_end_matches(is_separator);
        // A list that is too long for one line has escaped line breaks inside a JSON string.
        let bare = bare.strip_suffix("\\n").map_or(bare, |line| line.trim_end_matches(is_separator));
        bare.len() < before.len()
            && bare.ends_with(self.before.trim_end_matches(is_separator))
            && !text[at.end..].starts_with(char::is_alphanumeric)
    }
}
