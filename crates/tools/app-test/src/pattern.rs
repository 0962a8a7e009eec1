//! Masks the parts of keys and messages that differ between requests of one kind: numbers, UUIDs, hashes and tokens.

use rcsim_observe::request::CUT_MARK;
use rcsim_report::secrets::Secrets;

/// A longer run of letters is taken for a random token.
const LONGEST_WORD: usize = 19;

/// A glob pattern that matches the key, and others like it.
pub(crate) fn of_key(key: &[u8], secrets: &Secrets) -> String {
    const HIDDEN: &str = "\u{fffd}";
    let key =
        String::from_utf8_lossy(&secrets.masked_word(key)).replace("***", HIDDEN).replace(CUT_MARK, HIDDEN);
    let escaped = ["\\", "*", "?", "["].iter().fold(key, |key, sign| key.replace(sign, &format!("\\{sign}")));
    masked(&escaped, '*')
}

/// A message without the values in it.
pub(crate) fn of_message(text: &str) -> String {
    masked(&Vec::from_iter(text.split_whitespace()).join(" "), '#')
}

fn masked(text: &str, mask: char) -> String {
    let letters = Vec::from_iter(text.chars());
    let is_unreadable = |it: &char| it.is_control() || *it == char::REPLACEMENT_CHARACTER;
    let is_in_word = |it: &char| it.is_alphanumeric() || is_unreadable(it);
    let mut pattern = String::new();
    let mut after_mask = None;
    for word in letters.chunk_by(|one, next| is_in_word(one) && is_in_word(next)) {
        let continues_mask = after_mask.filter(|at: &usize| matches!(&pattern[*at..], "-" | "." | "_"));
        let is_hex = word.iter().all(char::is_ascii_hexdigit)
            && word.len() >= if continues_mask.is_some() { 4 } else { 8 };
        let case_changes = word.windows(2).filter(|it| it[0].is_uppercase() != it[1].is_uppercase()).count();
        let is_token =
            mask == '*' && (word.len() > LONGEST_WORD || word.len() > 7 && 2 * case_changes >= word.len());
        if !is_hex && !is_token && !word.iter().any(|it| it.is_ascii_digit() || is_unreadable(it)) {
            pattern.extend(word);
        } else if let Some(at) = continues_mask {
            pattern.truncate(at);
        } else {
            // `user7` keeps its name, but a hash that begins with letters does not.
            let (name, number) = word.split_at(word.iter().take_while(|it| it.is_ascii_lowercase()).count());
            let is_name = name.len() > 2 && !name.iter().all(char::is_ascii_hexdigit);
            if is_name && !is_token && number.iter().all(char::is_ascii_digit) {
                pattern.extend(name);
            }
            pattern.push(mask);
            after_mask = Some(pattern.len());
        }
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_has_the_names_of_its_key_and_matches_it() {
        for (key, pattern) in [
            (&b"wallet:7"[..], "wallet:*"),
            (b"{user7}:name", "{user*}:name"),
            (b"t:1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed:state", "t:*:state"),
            (b"cache:abc123:deadbeef", "cache:*:*"),
            (b"limit/10.0.0.7/minute", "limit/*/minute"),
            (b"sess:xKqPzRtLmN", "sess:*"),
            (b"userProfile:feed", "userProfile:feed"),
            (b"a*[b]?\\1", "a\\*\\[b]\\?\\\\*"),
            (b"raw:\xff\x00z", "raw:*"),
            (b"token:open sesame", "token:*"),
        ] {
            assert_eq!(of_key(key, &Secrets::new(vec!["open sesame".into()])), pattern);
            assert!(rcsim_node::matches_glob(pattern.as_bytes(), key), "{pattern}");
        }
    }
}
