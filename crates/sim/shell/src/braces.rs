//! The brace expansion of bash: `{a,b}` and `{1..6}`.

use crate::interpreter::{Flow, Interpreter};
use crate::limits::DEEPEST_SYNTAX;
use crate::syntax::{Piece, Word};

/// The words that one word with braces becomes, at most.
const MOST_WORDS: usize = 100_000;

type Words = Vec<Vec<Piece>>;

fn is_sign(piece: &Piece, sign: &str) -> bool {
    matches!(piece, Piece::Text(text, false) if text == sign)
}

impl Interpreter {
    /// The words that a word with braces stands for; `None` if it has no braces.
    pub(crate) fn expand_braces(&self, word: &Word) -> Result<Option<Words>, Flow> {
        if !word.pieces.iter().any(|piece| matches!(piece, Piece::Text(text, false) if text.contains('{'))) {
            return Ok(None);
        }
        // Each unquoted brace and comma becomes a piece of its own.
        let mut pieces = Vec::new();
        for piece in &word.pieces {
            let Piece::Text(text, false) = piece else {
                pieces.push(piece.clone());
                continue;
            };
            for part in text.split_inclusive(['{', ',', '}']) {
                let (before, sign) = part.split_at(part.len() - usize::from(part.ends_with(['{', ',', '}'])));
                pieces.extend(
                    [before, sign]
                        .into_iter()
                        .filter(|it| !it.is_empty())
                        .map(|it| Piece::Text(it.to_owned(), false)),
                );
            }
        }
        self.product(&pieces, word.at.len(), 0).map(Some)
    }

    /// `size` is the length of the word in the script, which bounds the cost of copying its pieces.
    fn product(&self, pieces: &[Piece], size: usize, depth: u32) -> Result<Words, Flow> {
        if depth > DEEPEST_SYNTAX {
            return Err(self.meter().exceed(format_args!("{DEEPEST_SYNTAX} levels of nesting in its text")));
        }
        let mut words = vec![Vec::new()];
        let mut at = 0;
        while let Some(piece) = pieces.get(at) {
            let group = if is_sign(piece, "{") { self.group(&pieces[at + 1..], size, depth)? } else { None };
            let Some((choices, length)) = group else {
                self.meter().spend(words.len() * 16)?;
                words.iter_mut().for_each(|word| word.push(piece.clone()));
                at += 1;
                continue;
            };
            let count = self.bound_words(words.len().saturating_mul(choices.len()))?;
            self.meter().spend(count.saturating_mul(size))?;
            words = words
                .iter()
                .flat_map(|word| choices.iter().map(move |choice| [&word[..], choice].concat()))
                .collect();
            at += length + 1;
        }
        Ok(words)
    }

    fn bound_words(&self, count: usize) -> Result<usize, Flow> {
        if count > MOST_WORDS {
            Err(self.meter().exceed(format_args!("{MOST_WORDS} words from braces")))
        } else {
            Ok(count)
        }
    }

    /// The choices of the group after a `{`, and its length with the `}`; `None` if the brace is plain text.
    fn group(&self, pieces: &[Piece], size: usize, depth: u32) -> Result<Option<(Words, usize)>, Flow> {
        let mut open = 0;
        let mut start = 0;
        let mut parts = Vec::new();
        for (at, piece) in pieces.iter().enumerate() {
            self.meter().spend(16)?;
            if is_sign(piece, "{") {
                open += 1;
            } else if is_sign(piece, "}") && open > 0 {
                open -= 1;
            } else if is_sign(piece, ",") && open == 0 {
                parts.push(&pieces[start..at]);
                start = at + 1;
            } else if is_sign(piece, "}") && parts.is_empty() {
                let [Piece::Text(text, false)] = &pieces[..at] else { return Ok(None) };
                return Ok(self.sequence(text)?.map(|choices| (choices, at + 1)));
            } else if is_sign(piece, "}") {
                let mut choices = Vec::new();
                for part in parts.into_iter().chain([&pieces[start..at]]) {
                    choices.extend(self.product(part, size, depth + 1)?);
                    self.bound_words(choices.len())?;
                }
                return Ok(Some((choices, at + 1)));
            }
        }
        Ok(None)
    }

    /// `1..6`, `01..10`, `1..9..2` and `a..f`
    fn sequence(&self, text: &str) -> Result<Option<Words>, Flow> {
        let (first, last, step) = match text.splitn(3, "..").collect::<Vec<_>>()[..] {
            [first, last] => (first, last, "1"),
            [first, last, step] => (first, last, step),
            _ => return Ok(None),
        };
        let number = |text: &str| text.parse::<i64>().ok().map(i128::from);
        let letter = |text: &str| {
            text.parse::<char>().ok().filter(char::is_ascii_alphabetic).map(|it| i128::from(it as u8))
        };
        let numbers = number(first).zip(number(last));
        let letters = letter(first).zip(letter(last));
        let (Some((from, to)), Some(step)) = (numbers.or(letters), number(step)) else { return Ok(None) };
        let step = step.abs().max(1) * if to < from { -1 } else { 1 };
        let count = self.bound_words(usize::try_from((to - from) / step + 1).unwrap_or(usize::MAX))?;
        let is_padded = [first, last]
            .iter()
            .map(|it| it.trim_start_matches('-'))
            .any(|it| it.len() > 1 && it.starts_with('0'));
        let width = if is_padded { first.len().max(last.len()) } else { 0 };
        self.meter().fit(count.saturating_mul(width))?;
        let shown = (0..count as i128).map(|index| from + index * step).map(|value| match numbers {
            Some(_) => crate::builtins::printing::pad_number(&value.to_string(), width),
            None => char::from(value as u8).to_string(),
        });
        Ok(Some(shown.map(|text| vec![Piece::Text(text, true)]).collect()))
    }
}
