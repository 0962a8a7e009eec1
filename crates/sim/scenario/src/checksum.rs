//! Tells a scenario that rcsim has saved from one that somebody has edited, so that only the first is ever replaced.
//!
//! A saved file begins with a key that holds the checksum of all its other text. Every release ignores that key.

use rcsim_protocol::key_hash::digest;

/// The name of that key.
pub(crate) const NAME: &str = "x-rcsim-checksum";
const KEY: &str = "\n  \"x-rcsim-checksum\": ";

/// The text of a scenario with its checksum. Comments may stand before its first brace.
pub fn with_checksum(text: &str) -> String {
    let text = format!("{}\n", text.trim_end());
    let comments = text.split_inclusive('\n').take_while(|line| !line.starts_with('{'));
    let start = comments.map(str::len).sum::<usize>() + 1;
    match text.split_at_checked(start) {
        Some((head, fields)) => format!("{head}{KEY}\"{:016x}\",{fields}", digest(text.as_bytes())),
        None => text,
    }
}

/// Whether a text is exactly as [`with_checksum`] has returned it, apart from the line ends that Git may change.
pub fn is_unedited(text: &str) -> bool {
    let text = text.replace("\r\n", "\n");
    text.contains(KEY) && with_checksum(&without_checksum(&text)) == text
}

/// Whether two texts are the same scenario, word for word, with or without a checksum.
pub fn is_same_text(one: &str, other: &str) -> bool {
    let plain = |text: &str| without_checksum(&text.replace("\r\n", "\n"));
    plain(one).trim_end() == plain(other).trim_end()
}

fn without_checksum(text: &str) -> String {
    let Some((head, rest)) = text.split_once(KEY) else { return text.to_owned() };
    let fields = rest.split_once(',').map_or(rest, |(_, fields)| fields);
    format!("{head}{fields}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_edit_is_noticed_but_other_line_ends_are_none() {
        let plain = "// { a comment\n{\n  \"name\": \"mine\"\n}\n";
        let saved = with_checksum(plain);
        assert!(is_unedited(&saved) && is_unedited(&saved.replace('\n', "\r\n")));
        assert!(is_same_text(&saved, plain));
        for edited in [plain.to_owned(), saved.replace("mine", "Mine"), saved.replace("a comment", "why")] {
            assert!(!is_unedited(&edited), "{edited}");
        }
        assert!(!is_unedited(&format!("{saved}// a note\n")));
    }
}
