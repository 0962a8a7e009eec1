//! Counts the steps that matching a Lua 5.1 pattern takes, up to a limit.
//!
//! Lua's own matcher cannot be interrupted, so it runs only after this search has tried the same alternatives within the
//! limit. Results and errors still come from Lua: the search just ends where a pattern is malformed.

use std::ops::Range;

use super::guards::BYTES_PER_STEP;

/// Lua's limit for the captures of one pattern.
const MOST_CAPTURES: usize = 32;

/// A search in one text. Its methods return `None` once it has ended: at its limit, or at an error in the pattern.
pub(super) struct Search<'a> {
    text: &'a [u8],
    pattern: &'a [u8],
    steps: u64,
    limit: u64,
    /// By their number. A pattern has no loops, so backtracking never needs an earlier value.
    captures: Vec<Option<Range<usize>>>,
    /// The alternatives that are left, the latest last.
    choices: Vec<Choice>,
}

/// How far an attempt has come.
#[derive(Clone, Copy)]
struct Progress {
    text: usize,
    pattern: usize,
    /// The number of captures that have begun, and a bit for each of them that has not ended.
    begun: usize,
    open: u32,
}

/// A repeated item that can match another number of bytes. `after` is the progress with the present number.
#[derive(Clone, Copy)]
enum Choice {
    /// `*`, `+` and `?` give bytes back, down to this place in the text.
    Fewer { after: Progress, least: usize },
    /// `-` takes more bytes; its item begins at this place in the pattern.
    More { after: Progress, item: usize },
}

impl<'a> Search<'a> {
    pub(super) fn new(text: &'a [u8], pattern: &'a [u8], limit: u64) -> Search<'a> {
        let steps = pattern.len() as u64 / BYTES_PER_STEP;
        // For Lua 5.1 a NUL byte ends a pattern.
        let pattern = pattern.split(|byte| *byte == 0).next().unwrap_or_default();
        Search { text, pattern, steps, limit, captures: Vec::new(), choices: Vec::new() }
    }

    /// The steps so far; `None` above the limit.
    pub(super) fn steps(&self) -> Option<u64> {
        (self.steps <= self.limit).then_some(self.steps)
    }

    /// Whether `find` takes the pattern for plain text.
    pub(super) fn is_literal(&self) -> bool {
        !self.pattern.iter().any(|byte| b"^$*+?.([%-".contains(byte))
    }

    /// Looks for plain text.
    pub(super) fn find_literal(&mut self, wanted: &[u8], from: usize) {
        let (Some(first), text) = (wanted.first(), &self.text[from..]) else { return };
        let mut compared = 0;
        for window in text.windows(wanted.len()) {
            compared += 1;
            if window[0] == *first {
                let mut pairs = window.chunks(64).zip(wanted.chunks(64));
                let Some(same) = pairs.position(|(one, other)| one != other) else { break };
                compared += BYTES_PER_STEP + 64 * same as u64;
                if compared / BYTES_PER_STEP > self.limit {
                    break;
                }
            }
        }
        self.steps += compared / BYTES_PER_STEP;
    }

    /// The first match from a place on. Unless `has_anchors`, a leading `^` is an ordinary byte, as for `gmatch`.
    pub(super) fn find(&mut self, from: usize, has_anchors: bool) -> Option<Range<usize>> {
        let is_anchored = has_anchors && self.pattern.starts_with(b"^");
        for start in from..=if is_anchored { from } else { self.text.len() } {
            let progress = Progress { text: start, pattern: usize::from(is_anchored), begun: 0, open: 0 };
            if let Some(end) = self.attempt(progress)? {
                return Some(start..end);
            }
        }
        None
    }

    /// Finds up to `most` matches one after the other, and counts `steps_each` more for each.
    pub(super) fn find_all(&mut self, most: i64, steps_each: u64, has_anchors: bool) {
        let most = if has_anchors && self.pattern.starts_with(b"^") { most.min(1) } else { most };
        (0..most).try_fold(0, |from, _| {
            let found = self.find(from, has_anchors)?;
            self.count(steps_each)?;
            Some(found.end.max(found.start + 1))
        });
    }

    fn count(&mut self, steps: u64) -> Option<()> {
        self.steps += steps;
        (self.steps <= self.limit).then_some(())
    }

    /// The end of the match that begins here, if there is one.
    fn attempt(&mut self, mut at: Progress) -> Option<Option<usize>> {
        self.choices.clear();
        loop {
            self.count(1)?;
            if at.pattern == self.pattern.len() {
                return Some(Some(at.text));
            }
            if !self.advance(&mut at)? {
                let Some(other) = self.backtrack()? else { return Some(None) };
                at = other;
            }
        }
    }

    /// Takes the latest alternative, if there is one.
    fn backtrack(&mut self) -> Option<Option<Progress>> {
        while let Some(mut choice) = self.choices.pop() {
            let after = match &mut choice {
                Choice::Fewer { after, least } if after.text > *least => {
                    after.text -= 1;
                    *after
                }
                Choice::Fewer { .. } => continue,
                Choice::More { after, item } => {
                    if self.run_length(*item..after.pattern - 1, after.text, 1)? == 0 {
                        continue;
                    }
                    after.text += 1;
                    *after
                }
            };
            self.choices.push(choice);
            return Some(Some(after));
        }
        Some(None)
    }

    /// Matches the next element of the pattern, and returns whether it fits.
    fn advance(&mut self, at: &mut Progress) -> Option<bool> {
        let text = self.text;
        let pattern = self.pattern;
        let rest = &text[at.text..];
        let (length, taken) = match pattern[at.pattern..] {
            [b'(', b')', ..] => (2, Some(self.begin_capture(at, false)?)),
            [b'(', ..] => (1, Some(self.begin_capture(at, true)?)),
            [b')', ..] => {
                let innermost = at.open.checked_ilog2()?;
                at.open &= !(1 << innermost);
                self.captures[innermost as usize].as_mut()?.end = at.text;
                (1, Some(0))
            }
            [b'$'] => (1, rest.is_empty().then_some(0)),
            [b'%', b'b', opening, closing, ..] => {
                let balanced = balanced_length(rest, opening, closing);
                let read = if rest.first() == Some(&opening) { balanced.unwrap_or(rest.len()) } else { 0 };
                self.count(read as u64 / 4)?;
                (4, balanced)
            }
            [b'%', b'f', b'[', ..] => {
                let set = &pattern[at.pattern + 2..][..item_length(&pattern[at.pattern + 2..])?];
                self.count(set.len() as u64 / 2)?;
                let before = at.text.checked_sub(1).map_or(0, |before| text[before]);
                let is_frontier = !accepts(set, before) && accepts(set, rest.first().copied().unwrap_or(0));
                (2 + set.len(), is_frontier.then_some(0))
            }
            [b'%', b'b' | b'f' | b'0', ..] => return None,
            [b'%', digit @ b'1'..=b'9', ..] => {
                let number = usize::from(digit - b'1');
                (number < at.begun && at.open & (1 << number) == 0).then_some(())?;
                let captured = self.captures[number].clone().map(|range| &text[range]);
                let captured = captured.filter(|captured| captured.len() <= rest.len());
                self.count(captured.map_or(0, <[u8]>::len) as u64 / (4 * BYTES_PER_STEP))?;
                (2, captured.filter(|captured| rest.starts_with(captured)).map(<[u8]>::len))
            }
            _ => return self.advance_over_item(at),
        };
        at.pattern += length;
        at.text += taken.unwrap_or(0);
        Some(taken.is_some())
    }

    /// Begins a capture of text or of a position, which takes 0 bytes.
    fn begin_capture(&mut self, at: &mut Progress, has_text: bool) -> Option<usize> {
        (at.begun < MOST_CAPTURES).then_some(())?;
        self.captures.truncate(at.begun);
        self.captures.push(has_text.then_some(at.text..at.text));
        at.open |= u32::from(has_text) << at.begun;
        at.begun += 1;
        Some(0)
    }

    /// Matches an item for single bytes, with its quantifier.
    fn advance_over_item(&mut self, at: &mut Progress) -> Option<bool> {
        let item = at.pattern..at.pattern + item_length(&self.pattern[at.pattern..])?;
        let (least, most, length) = match self.pattern.get(item.end) {
            Some(b'-') => {
                self.count(item.len() as u64 / 4)?;
                at.pattern = item.end + 1;
                self.choices.push(Choice::More { after: *at, item: item.start });
                return Some(true);
            }
            Some(b'*') => (0, usize::MAX, 1),
            Some(b'+') => (1, usize::MAX, 1),
            Some(b'?') => (0, 1, 1),
            _ => (1, 1, 0),
        };
        let least = at.text + least;
        at.pattern = item.end + length;
        at.text += self.run_length(item, at.text, most)?;
        if at.text > least {
            self.choices.push(Choice::Fewer { after: *at, least });
        }
        Some(at.text >= least)
    }

    /// How many bytes in a row an item accepts from a place on, up to `most`.
    fn run_length(&mut self, item: Range<usize>, from: usize, most: usize) -> Option<usize> {
        let item = &self.pattern[item];
        let mut length = 0;
        let steps = item.len() as u64 / 4;
        self.count(steps)?;
        while length < most && from + length < self.text.len() && accepts(item, self.text[from + length]) {
            length += 1;
            self.count(1 + steps)?;
        }
        Some(length)
    }
}

/// The length of the byte, class or set that a pattern begins with; `None` if it has no end.
fn item_length(pattern: &[u8]) -> Option<usize> {
    match pattern {
        [b'%'] => None,
        [b'%', ..] => Some(2),
        [b'[', members @ ..] => {
            let first = 1 + usize::from(members.starts_with(b"^"));
            let mut at = first;
            // The first member may be a `]`.
            while *pattern.get(at)? != b']' || at == first {
                at += if pattern[at] == b'%' { 2 } else { 1 };
            }
            Some(at + 1)
        }
        _ => Some(1),
    }
}

/// Whether a whole item accepts a byte.
fn accepts(item: &[u8], byte: u8) -> bool {
    match item {
        [b'.'] => true,
        [own] => *own == byte,
        [b'%', class] => is_in_class(*class, byte),
        [b'[', b'^', members @ .., b']'] => !is_member(members, byte),
        [b'[', members @ .., b']'] => is_member(members, byte),
        _ => false,
    }
}

fn is_member(mut members: &[u8], byte: u8) -> bool {
    loop {
        let (is_it, rest) = match members {
            [] => return false,
            [b'%', class, rest @ ..] => (is_in_class(*class, byte), rest),
            // A range has taken the `%` before this one, which so escapes the closing bracket.
            [b'%'] => return byte == b']',
            [first, b'-', last, rest @ ..] => ((*first..=*last).contains(&byte), rest),
            [one, rest @ ..] => (*one == byte, rest),
        };
        if is_it {
            return true;
        }
        members = rest;
    }
}

/// Whether a byte fits `%` and a letter. The capital letter is the opposite, and any other byte stands for itself.
fn is_in_class(class: u8, byte: u8) -> bool {
    let is_in = match class.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => byte.is_ascii_whitespace() || byte == 0x0b,
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return class == byte,
    };
    is_in != class.is_ascii_uppercase()
}

/// The length of the text from an opening byte at its start to the matching closing one.
fn balanced_length(text: &[u8], opening: u8, closing: u8) -> Option<usize> {
    let mut depth = 1_usize;
    let is_last = |byte: &u8| {
        depth = if *byte == closing { depth - 1 } else { depth + usize::from(*byte == opening) };
        depth == 0
    };
    text.strip_prefix(&[opening])?.iter().position(is_last).map(|inner| inner + 2)
}

#[cfg(test)]
mod tests {
    use mlua::{Function, Lua};

    use super::*;

    /// If the search took another way than Lua's matcher, its steps would say nothing about that matcher's time.
    #[test]
    fn the_search_finds_what_lua_finds() {
        const PIECES: [&str; 28] = [
            "a", "b", "a", ".", "*", "+", "-", "?", "(", ")", "()", "(a*)", "(.-)", "%1", "%2", "%a", "%S",
            "%z", "%", "[ab]", "[^a]", "[]a-c%d]", "[", "^", "$", "%bab", "%f[b]", "\0",
        ];
        let lua = Lua::new();
        let find: Function = lua.load("string.find").eval().expect("it is Lua");
        let mut state = 1_u64;
        let mut below = |bound: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as usize % bound
        };
        let mut matches = 0;
        for _ in 0..30_000 {
            let pattern: String = (0..below(6)).map(|_| PIECES[below(PIECES.len())]).collect();
            let text: String =
                (0..below(9)).map(|_| ["a", "a", "b", "b", "1", " ", "]", "\0"][below(8)]).collect();
            let mut search = Search::new(text.as_bytes(), pattern.as_bytes(), u64::MAX);
            let found = search.find(0, true).map(|found| (found.start + 1, found.end));
            if let Ok((start, end)) = find.call::<(Option<usize>, Option<usize>)>((&*text, &*pattern))
                && !search.is_literal()
            {
                assert_eq!(found, start.zip(end), "{pattern:?} in {text:?}");
                matches += usize::from(found.is_some());
            }
        }
        assert!(matches > 2_000, "{matches}");
    }

    #[test]
    fn ordinary_patterns_take_a_few_steps_for_each_byte() {
        let text = "  user:42, name=Ada; ".repeat(1_000);
        for pattern in ["^%s*(.-)%s*$", "[^,]+", "(%w+)=(%w+)", "%s+", ".", "%b()", "nowhere"] {
            let mut search = Search::new(text.as_bytes(), pattern.as_bytes(), 12 * text.len() as u64);
            search.find_all(i64::MAX, 0, true);
            assert!(search.steps().is_some(), "{pattern}");
        }
    }

    #[test]
    fn backtracking_ends_at_the_limit() {
        let text = "a".repeat(2_000);
        for pattern in
            ["a*".repeat(20), "a-".repeat(20), "a?".repeat(40), "(.*)%1".to_owned(), "%bab".to_owned()]
        {
            let pattern = pattern + "b";
            let mut search = Search::new(text.as_bytes(), pattern.as_bytes(), 100_000);
            assert_eq!((search.find(0, true), search.steps()), (None, None), "{pattern}");
        }
        let wanted = "a".repeat(1_000) + "b";
        let mut search = Search::new(text.as_bytes(), wanted.as_bytes(), 10_000);
        search.find_literal(wanted.as_bytes(), 0);
        assert_eq!(search.steps(), None);
    }
}
