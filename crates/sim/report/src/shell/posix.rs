//! Commands for sh and its relatives.

use crate::escape::is_obeyed;
use crate::secrets::outgoing;

/// Quotes words for a shell and joins them with blanks.
pub fn command(words: &[impl AsRef<str>]) -> String {
    words.iter().map(|word| quoted(word.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Quotes a word: unchanged, in `'…'`, or in `$'…'` if it has control characters (supported by bash, zsh, ksh and
/// POSIX 2024).
pub fn quoted(word: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./=:,@%+".contains(&byte);
    // A shell would replace the stars of a mask with the names of files.
    if !word.is_empty() && word.bytes().all(is_plain) && !outgoing::may_mask(word) {
        return word.to_owned();
    }
    if !word.contains(is_obeyed) {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    let mut quoted = String::from("$'");
    for letter in word.chars() {
        match letter {
            '\\' | '\'' => quoted.extend(['\\', letter]),
            // Always three octal digits, so that a following digit is not included.
            letter if is_obeyed(letter) => {
                letter.to_string().bytes().for_each(|byte| quoted.push_str(&format!("\\{byte:03o}")));
            }
            letter => quoted.push(letter),
        }
    }
    quoted + "'"
}

pub(super) fn with_variables(variables: &[(&str, String)], words: &[String]) -> String {
    String::from_iter(variables.iter().map(|(name, value)| format!("{name}={} ", quoted(value))))
        + &command(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_survives_a_shell() {
        assert_eq!(command(&["rcsim", "run", "my file.json", ""]), "rcsim run 'my file.json' ''");
        assert_eq!(quoted("it's $(x)"), r"'it'\''s $(x)'");
        assert_eq!(quoted("a\nb'\u{1b}7\\\u{202e}"), r"$'a\012b\'\0337\\\342\200\256'");
    }
}
