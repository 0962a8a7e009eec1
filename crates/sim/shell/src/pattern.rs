//! Patterns of the shell: `*`, `?` and `[…]`; a `\` is before letters that mean themselves.
//!
//! Matching follows all places in the pattern at once, so it never backtracks.

use crate::interpreter::Flow;
use crate::limits::Meter;

#[derive(Clone)]
enum Token {
    Letter(char),
    AnyLetter,
    AnyText,
    /// A set of letters: whether it is negated, and its ranges.
    Set(bool, Vec<(char, char)>),
}

#[derive(Clone)]
pub(crate) struct Pattern {
    tokens: Vec<Token>,
}

/// Whether the name of a file matches a pattern, as in glob(3): only a dot matches a leading dot.
pub fn matches_file_name(pattern: &str, name: &str) -> bool {
    let pattern = Pattern::new(pattern, true);
    (pattern.begins_with_dot() || !name.starts_with('.'))
        && pattern.matches(name, &Meter::default()).unwrap_or(false)
}

/// The ranges of a class such as `digit`, in the C locale.
pub(crate) fn class_ranges(name: &str) -> Option<&'static [(char, char)]> {
    Some(match name {
        "digit" => &[('0', '9')],
        "lower" => &[('a', 'z')],
        "upper" => &[('A', 'Z')],
        "alpha" => &[('A', 'Z'), ('a', 'z')],
        "alnum" => &[('0', '9'), ('A', 'Z'), ('a', 'z')],
        "xdigit" => &[('0', '9'), ('A', 'F'), ('a', 'f')],
        "space" => &[('\t', '\r'), (' ', ' ')],
        "blank" => &[('\t', '\t'), (' ', ' ')],
        "punct" => &[('!', '/'), (':', '@'), ('[', '`'), ('{', '~')],
        "cntrl" => &[('\0', '\u{1f}'), ('\u{7f}', '\u{7f}')],
        "print" => &[(' ', '~')],
        "graph" => &[('!', '~')],
        _ => return None,
    })
}

/// The ranges of a `[:name:]` at the beginning of a text, and its length.
pub(crate) fn leading_class(text: &[char]) -> Option<(&'static [(char, char)], usize)> {
    let name: String = text.strip_prefix(&['[', ':'])?.iter().take(7).take_while(|it| **it != ':').collect();
    let ranges = class_ranges(&name)?;
    text[2 + name.len()..].starts_with(&[':', ']']).then_some((ranges, name.len() + 4))
}

/// The set after a `[`, and its length with the `]`.
fn read_set(text: &[char], caret_negates: bool) -> Option<(Token, usize)> {
    let negated = text.first().is_some_and(|first| *first == '!' || caret_negates && *first == '^');
    let start = usize::from(negated);
    let mut ranges = Vec::new();
    let mut at = start;
    let letter_at = |at: &mut usize| {
        *at += 1 + usize::from(text.get(*at) == Some(&'\\'));
        text.get(*at - 1).copied()
    };
    while *text.get(at)? != ']' || at == start {
        if let Some((class, length)) = leading_class(&text[at..]) {
            ranges.extend(class);
            at += length;
            continue;
        }
        let first = letter_at(&mut at)?;
        let is_range = text.get(at) == Some(&'-') && text.get(at + 1) != Some(&']');
        at += usize::from(is_range);
        ranges.push((first, if is_range { letter_at(&mut at)? } else { first }));
    }
    Some((Token::Set(negated, ranges), at + 1))
}

impl Pattern {
    /// In dash only `!` negates a set, not `^`.
    pub(crate) fn new(text: &str, caret_negates: bool) -> Pattern {
        let text: Vec<char> = text.chars().collect();
        let mut tokens = Vec::new();
        let mut at = 0;
        let mut has_sets = true;
        while let Some(&letter) = text.get(at) {
            at += 1;
            tokens.push(match letter {
                '*' if matches!(tokens.last(), Some(Token::AnyText)) => continue,
                '*' => Token::AnyText,
                '?' => Token::AnyLetter,
                '\\' if at < text.len() => {
                    at += 1;
                    Token::Letter(text[at - 1])
                }
                '[' if has_sets => {
                    let set = read_set(&text[at..], caret_negates);
                    // After a set without an end, looking for further ones would be quadratic.
                    has_sets = set.is_some();
                    let (token, length) = set.unwrap_or((Token::Letter('['), 0));
                    at += length;
                    token
                }
                _ => Token::Letter(letter),
            });
        }
        Pattern { tokens }
    }

    /// The only text that it matches, if it has no wildcard.
    pub(crate) fn literal(&self) -> Option<String> {
        self.tokens
            .iter()
            .map(|token| if let Token::Letter(letter) = token { Some(*letter) } else { None })
            .collect()
    }

    pub(crate) fn begins_with_dot(&self) -> bool {
        matches!(self.tokens.first(), Some(Token::Letter('.')))
    }

    pub(crate) fn matches(&self, text: &str, meter: &Meter) -> Result<bool, Flow> {
        Ok(self.prefix(text, true, meter)? == Some(text.len()))
    }

    /// The length of the shortest or the longest beginning of a text that matches.
    pub(crate) fn prefix(&self, text: &str, longest: bool, meter: &Meter) -> Result<Option<usize>, Flow> {
        self.scan(&mut text.chars(), longest, meter)
    }

    /// The length of the shortest or the longest end of a text that matches.
    pub(crate) fn suffix(&self, text: &str, longest: bool, meter: &Meter) -> Result<Option<usize>, Flow> {
        meter.spend(self.tokens.len())?;
        Pattern { tokens: self.tokens.iter().rev().cloned().collect() }.scan(
            &mut text.chars().rev(),
            longest,
            meter,
        )
    }

    fn scan(
        &self,
        letters: &mut dyn Iterator<Item = char>,
        longest: bool,
        meter: &Meter,
    ) -> Result<Option<usize>, Flow> {
        let is_star = |place: usize| matches!(self.tokens.get(place), Some(Token::AnyText));
        // The places are ascending, so a duplicate can only be among the last ones.
        let reach = |places: &mut Vec<usize>, place: usize| {
            for place in place..=place + usize::from(is_star(place)) {
                if places.last().is_none_or(|last| *last < place) {
                    places.push(place);
                }
            }
        };
        let mut places = Vec::new();
        let mut next = Vec::new();
        let mut length = 0;
        let mut found = None;
        reach(&mut places, 0);
        loop {
            if places.last() == Some(&self.tokens.len()) {
                found = Some(length);
            }
            if places.is_empty() || !longest && found.is_some() {
                return Ok(found);
            }
            let Some(letter) = letters.next() else { return Ok(found) };
            let mut work = places.len();
            for place in places.drain(..) {
                match self.tokens.get(place) {
                    Some(Token::AnyText) => reach(&mut next, place),
                    Some(Token::AnyLetter) => reach(&mut next, place + 1),
                    Some(Token::Letter(own)) if *own == letter => reach(&mut next, place + 1),
                    Some(Token::Set(negated, ranges)) => {
                        work += ranges.len() / 4;
                        if ranges.iter().any(|(first, last)| (*first..=*last).contains(&letter)) != *negated {
                            reach(&mut next, place + 1);
                        }
                    }
                    _ => (),
                }
            }
            meter.spend(4 * work)?;
            std::mem::swap(&mut places, &mut next);
            length += letter.len_utf8();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(pattern: &str, text: &str) -> bool {
        Pattern::new(pattern, true).matches(text, &Meter::default()).expect("little work")
    }

    #[test]
    fn patterns_match_whole_texts() {
        for (pattern, text) in [
            ("*", ""),
            ("a*c", "abc"),
            ("a*c", "abcbc"),
            ("?b", "ab"),
            ("[a-c]x", "bx"),
            ("[!a-c]x", "dx"),
            ("redis-[0-9]*", "redis-12"),
            ("[[:digit:]_]]", "_]"),
            ("[", "["),
            ("\\*", "*"),
            ("*:ok*", "cluster_state:ok\r\nmore"),
        ] {
            assert!(matches(pattern, text), "{pattern} {text}");
        }
        for (pattern, text) in
            [("", "a"), ("a", ""), ("a*c", "ab"), ("[a-c]", "d"), ("[!a]", "a"), ("\\*", "x"), ("?", "")]
        {
            assert!(!matches(pattern, text), "{pattern} {text}");
        }
    }
}
