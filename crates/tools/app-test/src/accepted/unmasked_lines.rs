//! Reads the lines that rcsim 0.5 and 0.6 wrote with pieces of a secret in them, where an ID has a mask.

use rcsim_report::secrets::MASK;

use crate::judge::LONGEST_ID_MESSAGE;

/// The length from which a line's message may have been cut. The name of pytest's exception may have taken a part of
/// the room.
const CUT_LENGTH: usize = LONGEST_ID_MESSAGE - "AssertionError: ".len();

/// Whether the line is this ID with one word for each mask. With `is_beginning`, the line may end earlier.
pub(super) fn is_form_of(line: &str, id: &str, is_beginning: bool) -> bool {
    let Some((start, after_mask)) = id.split_once(MASK) else { return false };
    // A word with a digit became `#` as a whole, also if only a part of it was secret.
    let Some(rest) = line.strip_prefix(start.trim_end_matches(is_in_word)) else { return false };
    // The secret was longer than its mask, so the line may have lost the end of the message.
    let may_be_cut = is_beginning || message_of(line).chars().count() >= CUT_LENGTH;
    continues(rest, after_mask, may_be_cut)
}

/// Whether a line continues with the rest of a word, and then with the text that follows a mask.
fn continues(line: &str, after_mask: &str, may_be_cut: bool) -> bool {
    let after_mask = after_mask.trim_start_matches(is_in_word);
    let (literal, after_next) = match after_mask.split_once(MASK) {
        Some((literal, after_next)) => (literal.trim_end_matches(is_in_word), Some(after_next)),
        None => (after_mask, None),
    };
    let word_end = line.find(' ').unwrap_or(line.len());
    (0..=word_end).filter_map(|at| line.get(at..)).any(|rest| {
        match (rest.strip_prefix(literal), after_next) {
            (Some(rest), Some(after_next)) => continues(rest, after_next, may_be_cut),
            (Some(rest), None) => rest.is_empty(),
            (None, _) => may_be_cut && literal.starts_with(rest),
        }
    })
}

/// What follows the outcome and the test.
fn message_of(line: &str) -> &str {
    let subject = line.split_once(": ").map_or(line, |(_, subject)| subject);
    match subject.split_once(": ") {
        Some((test, message)) if test.contains(" > ") => message,
        _ => subject,
    }
}

fn is_in_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '#'
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "wrong result: test_a: assert ['***...***', 'b'] == ['c']";

    #[test]
    fn a_line_with_the_pieces_of_a_secret_accepts_the_masked_id() {
        for pieces in ["ExampleToke...ijklMnopqrSt", "tok_#...#"] {
            assert!(is_form_of(&ID.replace("***...***", pieces), ID, false), "{pieces}");
        }
        assert!(is_form_of("wrong result: test_a: assert ['ExampleToke...ijk", ID, true));
        let long = ID.replace("***...***", &"Secret...".repeat(12));
        assert!(is_form_of(long.strip_suffix(" == ['c']").unwrap(), ID, false));
    }

    #[test]
    fn it_accepts_no_other_failure() {
        let line = ID.replace("***...***", "ExampleToke...ijklMnopqrSt");
        for (old, new) in
            [("test_a", "test_b"), ("==", "<"), ("'b'", "'d'"), (" == ['c']", ""), ("...", " ... ")]
        {
            assert!(!is_form_of(&line.replace(old, new), ID, false), "{new}");
        }
    }
}
