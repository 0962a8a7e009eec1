//! Regular expressions of `grep`, `sed`, `awk` and `[[ =~ ]]`, translated for `regex-lite`.
//!
//! Back-references and look-around are refused. Among alternatives that match at the same place `regex-lite` takes the
//! first and POSIX the longest, so a match whose extent could differ is refused, too.

use regex_lite::{Captures, Regex, RegexBuilder};

use crate::interpreter::{Flow, Interpreter};
use crate::pattern::leading_class;

/// The size of a compiled expression in bytes, at most.
const LARGEST: usize = 100_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RegexSyntax {
    Fixed,
    Basic,
    Extended,
    /// Extended, and `\t`, `\n` and `\r` are control letters, also in sets.
    Awk,
    /// `grep -P`
    Perl,
}

pub(crate) struct PosixRegex {
    regex: Regex,
    /// The expression with the alternatives in the opposite order, if it has any.
    mirrored: Option<Regex>,
    /// The work for each byte of a text.
    weight: usize,
}

fn push_literal(result: &mut String, letter: char) {
    match letter.is_ascii_alphanumeric() {
        true => result.push(letter),
        false => result.push_str(&format!("\\x{{{:x}}}", u32::from(letter))),
    }
}

fn control(letter: char) -> Option<char> {
    [('t', '\t'), ('n', '\n'), ('r', '\r')].into_iter().find(|(name, _)| *name == letter).map(|(_, it)| it)
}

/// Translates the set after a `[`. Returns its length with the `]`.
fn push_set(result: &mut String, text: &[char], has_escapes: bool) -> Option<usize> {
    let start = usize::from(text.first() == Some(&'^'));
    result.push_str(if start == 1 { "[^" } else { "[" });
    let mut at = start;
    while *text.get(at)? != ']' || at == start {
        if let Some((ranges, length)) = leading_class(&text[at..]) {
            for (first, last) in ranges {
                push_literal(result, *first);
                result.push('-');
                push_literal(result, *last);
            }
            at += length;
            continue;
        }
        match text[at..] {
            ['[', ':' | '.' | '=', ..] => return None,
            ['\\', next, ..] if has_escapes && (control(next).is_some() || "\\/.-[]".contains(next)) => {
                push_literal(result, control(next).unwrap_or(next));
                at += 1;
            }
            ['-', next, ..] if at > start && next != ']' => result.push('-'),
            _ => push_literal(result, text[at]),
        }
        at += 1;
    }
    result.push(']');
    Some(at + 1)
}

/// An expression in the syntax of `regex-lite`; `None` if that lacks a part of it. With `has_escapes`, `\t` is a tab.
pub(crate) fn translate(text: &str, syntax: RegexSyntax, has_escapes: bool) -> Option<String> {
    let letters: Vec<char> = text.chars().collect();
    let mut result = String::new();
    let mut at = 0;
    match syntax {
        RegexSyntax::Perl => return Some(text.to_owned()),
        RegexSyntax::Fixed => {
            letters.iter().for_each(|letter| push_literal(&mut result, *letter));
            return Some(result);
        }
        _ => (),
    }
    let is_basic = syntax == RegexSyntax::Basic;
    let mut is_first = true;
    let mut is_repeated = false;
    while let Some(&first) = letters.get(at) {
        let is_escaped = first == '\\';
        let letter = if is_escaped { *letters.get(at + 1)? } else { first };
        at += 1 + usize::from(is_escaped);
        let is_operator = if "(){|+?".contains(letter) { is_escaped == is_basic } else { !is_escaped };
        let repeats = is_operator && "*+?{".contains(letter) && !(is_basic && is_first && letter == '*');
        if repeats && (is_first || is_repeated) {
            return None;
        }
        let is_last = || matches!(letters[at..], [] | ['\\', ')' | '|', ..]);
        let is_anchor = is_operator
            && (letter == '^' && (is_first || !is_basic) || letter == '$' && (!is_basic || is_last()));
        match letter {
            '{' if repeats => {
                let length = letters[at..].iter().take(12).position(|it| *it == '}')?;
                let count: String =
                    letters[at..at + length - usize::from(is_basic && length > 0)].iter().collect();
                result.push_str(&format!("{{{}{count}}}", if count.starts_with(',') { "0" } else { "" }));
                at += length + 1;
            }
            '[' if is_operator => at += push_set(&mut result, &letters[at..], has_escapes)?,
            _ if repeats || is_anchor || is_operator && "()|.".contains(letter) => result.push(letter),
            's' | 'S' | 'w' | 'W' | 'b' | 'B' | '<' | '>' if is_escaped && syntax != RegexSyntax::Awk => {
                result.extend(['\\', letter])
            }
            _ if is_escaped && (letter.is_ascii_alphanumeric() || "`'".contains(letter)) => {
                if !has_escapes {
                    return None;
                }
                push_literal(&mut result, control(letter)?);
            }
            _ => push_literal(&mut result, letter),
        }
        is_first = is_operator && "(|".contains(letter) || is_anchor && letter == '^';
        is_repeated = repeats;
    }
    Some(result)
}

/// A translated expression with the alternatives of each group in the opposite order. Literal signs are escaped in it.
fn mirror(translated: &str) -> String {
    let join = |alternatives: Vec<String>| alternatives.into_iter().rev().collect::<Vec<_>>().join("|");
    let mut outer = Vec::new();
    let mut alternatives = Vec::new();
    let mut present = String::new();
    let mut letters = translated.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '(' => {
                if letters.as_str().starts_with("?:") {
                    letters.nth(1);
                }
                outer.push((std::mem::take(&mut alternatives), std::mem::take(&mut present)));
            }
            '|' => alternatives.push(std::mem::take(&mut present)),
            ')' => {
                alternatives.push(present);
                let group = join(alternatives);
                (alternatives, present) = outer.pop().unwrap_or_default();
                present.push_str(&format!("({group})"));
            }
            _ => present.push(letter),
        }
    }
    alternatives.push(present);
    join(alternatives)
}

impl PosixRegex {
    pub(crate) fn new(text: &str, syntax: RegexSyntax, shell: &Interpreter) -> Result<PosixRegex, Flow> {
        let translated = translate(text, syntax, syntax == RegexSyntax::Awk);
        PosixRegex::of_translated(text, translated, syntax, false, shell)
    }

    /// Compiles the translation of `text`.
    pub(crate) fn of_translated(
        text: &str,
        translated: Option<String>,
        syntax: RegexSyntax,
        ignores_case: bool,
        shell: &Interpreter,
    ) -> Result<PosixRegex, Flow> {
        let refuse = || shell.refuse(format_args!("the regular expression \"{text}\""));
        let translated = translated.ok_or_else(refuse)?;
        let compile = |pattern: &str| {
            let mut builder = RegexBuilder::new(pattern);
            builder
                .case_insensitive(ignores_case)
                .dot_matches_new_line(true)
                .size_limit(LARGEST)
                .nest_limit(20);
            builder.build().map_err(|_| refuse())
        };
        // A count such as `{100}` multiplies the size of the compiled expression.
        let counts = translated.match_indices('{').filter(|(at, _)| !translated[..*at].ends_with("\\x")).map(
            |(at, _)| {
                let count = translated[at + 1..].split('}').next().unwrap_or_default().trim_end_matches(',');
                count.rsplit(',').next().and_then(|most| most.parse::<usize>().ok()).unwrap_or(1).max(1)
            },
        );
        let regex = compile(&translated)?;
        let weight = 4 + counts.fold(text.len(), usize::saturating_mul).min(LARGEST / 16) / 4;
        shell.meter().spend(16 * (translated.len() + weight))?;
        let has_alternatives = syntax != RegexSyntax::Perl && translated.contains('|');
        let mirrored = has_alternatives.then(|| compile(&mirror(&translated))).transpose()?;
        Ok(PosixRegex { regex, mirrored, weight })
    }

    pub(crate) fn is_match(&self, text: &str, shell: &Interpreter) -> Result<bool, Flow> {
        shell.meter().spend(self.weight.saturating_mul(text.len() + 1))?;
        Ok(self.regex.is_match(text))
    }

    /// The matches in a text, at most this many. An empty match directly after another one does not count.
    pub(crate) fn matches<'t>(
        &self,
        text: &'t str,
        most: usize,
        shell: &Interpreter,
    ) -> Result<Vec<Captures<'t>>, Flow> {
        shell.meter().spend(self.weight.saturating_mul(text.len() + 1))?;
        let pattern = self.regex.as_str();
        // Only with a choice can a search run far past the match that it reports.
        let may_overrun = pattern.contains(['|', '*', '+', '{'])
            && (self.mirrored.is_some()
                || pattern.contains(")?")
                || pattern.contains(")*")
                || pattern.contains(")+"));
        let mut found = Vec::new();
        let mut mirrored = self.mirrored.as_ref().map(|regex| regex.find_iter(text));
        for captures in self.regex.captures_iter(text).take(most) {
            let range = whole(&captures);
            shell.meter().spend(32 + if may_overrun { text.len() - range.start } else { 0 })?;
            if mirrored.as_mut().is_some_and(|other| other.next().map(|it| it.range()) != Some(range)) {
                return Err(
                    shell.refuse("a regular expression with alternatives that match at the same place")
                );
            }
            found.push(captures);
        }
        Ok(found)
    }

    pub(crate) fn group_count(&self) -> usize {
        self.regex.captures_len() - 1
    }
}

/// The place of a whole match.
pub(crate) fn whole(captures: &Captures<'_>) -> std::ops::Range<usize> {
    captures.get(0).map_or(0..0, |it| it.range())
}
