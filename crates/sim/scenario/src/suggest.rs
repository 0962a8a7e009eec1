//! "Did you mean": the known word that is nearest to a misspelt one.

use rcsim_protocol::phrases::enumerated;

/// Longer words get no suggestion, in bytes.
const LONGEST_WORD: usize = 200;

/// The word of `known` that differs least from `word`, if it differs by at most two letters (one for short
/// words) inserted, left out, replaced, or swapped with a neighbour, or in upper and lower case and `_` for
/// `-` only.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_of(word, &mut known.into_iter())
}

fn nearest_of<'a>(word: &str, known: &mut dyn Iterator<Item = &'a str>) -> Option<&'a str> {
    if word.len() > LONGEST_WORD {
        return None;
    }
    let plain = |text: &str| text.to_lowercase().replace('_', "-");
    let allowed = if word.chars().count() <= 4 { 1 } else { 2 };
    let word = plain(word);
    let length = word.chars().count();
    // The distance is at least the difference of the lengths, and takes their product to compute.
    let measured = known
        .filter(|candidate| candidate.chars().count().abs_diff(length) <= allowed)
        .map(|candidate| (strsim::osa_distance(&word, &plain(candidate)), candidate));
    measured
        .filter(|(distance, _)| *distance <= allowed)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, word)| word)
}

/// The words in quotes, joined by commas and a last "or".
pub fn alternatives<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    let mut quoted = Vec::new();
    for word in words {
        quoted.push(format!("\"{word}\""));
    }
    if quoted.is_empty() { "nothing".to_owned() } else { enumerated(&quoted, "or") }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: [&str; 4] = ["timeline", "clients", "cluster", "at"];

    #[test]
    fn a_slip_of_two_letters_is_mended() {
        assert_eq!(nearest("timelnie", KEYS), Some("timeline"));
        assert_eq!(nearest("Clustr", KEYS), Some("cluster"));
        assert_eq!(nearest("ta", KEYS), Some("at"));
    }

    #[test]
    fn another_word_is_not_guessed() {
        assert_eq!(nearest("nodes", KEYS), None);
        assert_eq!(nearest("it", ["on"]), None);
    }

    #[test]
    fn lists_read_as_a_sentence() {
        assert_eq!(alternatives(["a", "b", "c"]), r#""a", "b" or "c""#);
        assert_eq!(alternatives(["a"]), r#""a""#);
    }
}
