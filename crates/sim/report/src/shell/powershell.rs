//! Commands for PowerShell. Double quotes are preferred, because cmd and Git Bash understand them too.

use crate::escape::is_obeyed;

pub(super) fn quoted(word: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./=:+".contains(&byte);
    // PowerShell divides a word such as `-Da.b`.
    let is_divided = word.starts_with('-') && !word.starts_with("--") && word.contains(['.', ':']);
    if !word.is_empty() && word.bytes().all(is_plain) && !is_divided { word.to_owned() } else { string(word) }
}

/// A variable outlasts the command unless it is removed, and would then change all later tests.
pub(super) fn with_variables(variables: &[(&str, String)], words: &[String]) -> String {
    let line = Vec::from_iter(words.iter().map(|word| quoted(word))).join(" ");
    let call = if line.starts_with(['"', '\'']) { format!("& {line}") } else { line };
    if variables.is_empty() {
        return call;
    }
    let set =
        String::from_iter(variables.iter().map(|(name, value)| format!("$env:{name}={}; ", string(value))));
    let unset = Vec::from_iter(variables.iter().map(|(name, _)| format!("$env:{name}=$null"))).join("; ");
    format!("try {{ {set}{call} }} finally {{ {unset} }}")
}

fn string(text: &str) -> String {
    // Typographic quotes end a string as the plain ones do.
    let needs_number = |letter: char| is_obeyed(letter) || ('\u{2018}'..='\u{201e}').contains(&letter);
    let is_special = |letter: char| "\"$`".contains(letter);
    if !text.contains(needs_number) && (text.contains(is_special) || text.ends_with('\\')) {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let escaped = text.chars().map(|letter| match needs_number(letter) || is_special(letter) {
        true => format!("$([char]::ConvertFromUtf32({}))", u32::from(letter)),
        false => letter.to_string(),
    });
    format!("\"{}\"", String::from_iter(escaped))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_survives_powershell() {
        for (word, expected) in [
            ("--set=a.b", "--set=a.b"),
            ("-Da.b", r#""-Da.b""#),
            ("@a,b", r#""@a,b""#),
            (r"out\it's.json", r#""out\it's.json""#),
            (r#"a="it's $x""#, r#"'a="it''s $x"'"#),
            ("\u{201c}$", r#""$([char]::ConvertFromUtf32(8220))$([char]::ConvertFromUtf32(36))""#),
        ] {
            assert_eq!(quoted(word), expected);
        }
    }

    #[test]
    fn a_variable_ends_with_its_command() {
        assert_eq!(
            with_variables(&[("A", "b".to_owned())], &[r"C:\t.exe".to_owned()]),
            r#"try { $env:A="b"; & "C:\t.exe" } finally { $env:A=$null }"#
        );
    }
}
