//! Splits a `command` or `entrypoint` that is written as one text into words, as Docker Compose does.
//!
//! No shell is involved: `#` begins no comment, and the text ends at the first `;`, `&`, `|`, `<` or `>` outside quotes.

use rcsim_scenario::{TextRange, TreeNode, code};

use super::Import;

/// The words of a command, and the sign at which Docker stopped reading.
#[derive(Debug, Default, PartialEq, Eq)]
struct Split {
    words: Vec<String>,
    cut_at: Option<char>,
}

/// The words of a command that is a list or a text; `None` if there was an error, which has been reported.
pub(super) fn words(node: &TreeNode, import: &mut Import<'_>) -> Option<Vec<String>> {
    let Some(text) = node.text() else {
        return Some(node.elements().iter().filter_map(super::plain).collect());
    };
    let Split { words, cut_at } = checked(text, node.place, import)?;
    if let Some(sign) = cut_at {
        let (file, line) = import.line_of(node.place);
        let note = format!(
            "{file}:{line}: no shell reads this command, so Docker drops everything from \"{sign}\" on; to run all of it, \
             write it as sh -c '...'"
        );
        import.note(note);
    }
    Some(words)
}

/// Checks the commands of a service that does not start, as Docker does.
pub(super) fn check_idle(service: &TreeNode, import: &mut Import<'_>) {
    for node in ["entrypoint", "command"].into_iter().filter_map(|key| service.get(key)) {
        checked(node.text().unwrap_or_default(), node.place, import);
    }
}

fn checked(text: &str, place: TextRange, import: &mut Import<'_>) -> Option<Split> {
    let refusal = |why| format!("cannot read this as a command: {why}");
    split(text).map_err(|why| _ = import.error_once(code::NOT_COMPOSE, place, refusal(why))).ok()
}

fn split(text: &str) -> Result<Split, &'static str> {
    let mut split = Split::default();
    let mut word = None::<String>;
    let mut letters = text.chars();
    // The sign that closes the open quote, or the open `$(` or backtick.
    let mut closer = None;
    while let Some(letter) = letters.next() {
        let kept = match (letter, closer) {
            ('\\', open) if open != Some('\'') => match letters.next().ok_or("it ends with a backslash")? {
                'n' => Some('\n'),
                't' => Some('\t'),
                escaped => Some(escaped),
            },
            (_, Some(sign)) if letter == sign => closer.take().filter(|sign| matches!(sign, ')' | '`')),
            ('(', Some(')')) => return Err("there is a parenthesis inside $(...), outside quotes"),
            ('\'' | '"', Some('`')) => None,
            (_, Some(_)) => Some(letter),
            (' ' | '\t' | '\r' | '\n', None) => {
                split.words.extend(word.take());
                continue;
            }
            (';' | '&' | '|' | '<' | '>', None) => {
                // A number before `>` is a file descriptor.
                word.take_if(|word| {
                    letter == '>' && !word.is_empty() && word.bytes().all(|it| it.is_ascii_digit())
                });
                split.cut_at = Some(letter);
                break;
            }
            ('\'' | '"' | '`', None) => {
                closer = Some(letter);
                closer.filter(|sign| *sign == '`')
            }
            ('(', None) if word.as_ref().is_some_and(|word| word.ends_with('$')) => {
                closer = Some(')');
                Some(letter)
            }
            ('(' | ')', None) => return Err("there is a parenthesis outside quotes"),
            (_, None) => Some(letter),
        };
        word.get_or_insert_default().extend(kept);
    }
    split.words.extend(word);
    if closer.is_some() { Err("a quote is not closed") } else { Ok(split) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_split_as_docker_compose_splits_it() {
        for (text, words, cut_at) in [
            ("a #b '' \"c 'd'\"e", &["a", "#b", "", "c 'd'e"][..], None),
            ("a \"b\\nc\\qd\" '\\n' e\\ f", &["a", "b\ncqd", "\\n", "e f"], None),
            ("a $(b \"c\"; d) `e f`", &["a", "$(b \"c\"; d)", "`e f`"], None),
            ("a && b", &["a"], Some('&')),
            ("a 2>b", &["a"], Some('>')),
            ("a x2>b", &["a", "x2"], Some('>')),
        ] {
            let words = words.iter().map(|word| (*word).to_owned()).collect();
            assert_eq!(split(text), Ok(Split { words, cut_at }), "{text}");
        }
        for text in ["a 'b", "a (b)", "a )", "a $(b", "a $((1+2))", "a\\"] {
            assert!(split(text).is_err(), "{text}");
        }
    }
}
