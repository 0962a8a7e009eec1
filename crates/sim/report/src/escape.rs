//! Escapes control characters in text from users, so that it is safe to print on a terminal.
//!
//! A name, an argument or a reply may contain characters that move the cursor, change colours, end the line or change
//! the text direction. They are written as in JSON: `\u001b`, `\n`, `\u202e`.

use std::borrow::Cow;

/// Escapes text for use within a line.
pub fn in_line(text: &str) -> Cow<'_, str> {
    escaped(text, &|_| false)
}

/// Escapes text with several lines: line ends and tabs stay.
pub fn in_lines(text: &str) -> Cow<'_, str> {
    // Servers end their lines with `\r\n`.
    match text.contains("\r\n") {
        true => Cow::Owned(escaped(&text.replace("\r\n", "\n"), &is_layout).into_owned()),
        false => escaped(text, &is_layout),
    }
}

const fn is_layout(letter: char) -> bool {
    matches!(letter, '\n' | '\t')
}

fn escaped<'t>(text: &'t str, stays: &dyn Fn(char) -> bool) -> Cow<'t, str> {
    let is_escaped = |letter: char| is_obeyed(letter) && !stays(letter);
    if !text.contains(is_escaped) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len() + 16);
    for letter in text.chars() {
        match letter {
            letter if !is_escaped(letter) => shown.push(letter),
            '\n' => shown.push_str("\\n"),
            '\r' => shown.push_str("\\r"),
            '\t' => shown.push_str("\\t"),
            letter => shown.push_str(&format!("\\u{:04x}", u32::from(letter))),
        }
    }
    Cow::Owned(shown)
}

/// Whether a terminal interprets this character instead of printing it, or XML forbids it.
pub(crate) fn is_obeyed(letter: char) -> bool {
    letter.is_control()
        || matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
        || matches!(letter, '\u{fffe}' | '\u{ffff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped_as_in_json() {
        let text = "a\u{1b}[2Jb\rc\nd\0e\u{202e}f\u{9b}g\th";
        assert_eq!(in_line(text), r"a\u001b[2Jb\rc\nd\u0000e\u202ef\u009bg\th");
        assert_eq!(in_lines(text), "a\\u001b[2Jb\\rc\nd\\u0000e\\u202ef\\u009bg\th");
        assert_eq!(in_lines("one\r\ntwo\r"), "one\ntwo\\r");
    }

    #[test]
    fn other_text_stays_as_it_is() {
        for text in ["", "näme → \\n \"$(x)\" 'y'", "ζ 例 🙂"] {
            assert!(matches!(in_line(text), Cow::Borrowed(same) if same == text), "{text}");
        }
    }
}
