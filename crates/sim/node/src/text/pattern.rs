//! Glob-style patterns, as KEYS, SCAN, PSUBSCRIBE and CONFIG GET have them.

use std::cell::Cell;

use rcsim_protocol::Reply;

/// The steps that one command may spend on a pattern, beside [`STEPS_PER_BYTE`]. Matching takes up to the product of the
/// lengths of pattern and name, in which time no node of the simulation would run.
const MOST_STEPS: u64 = 100_000_000;
/// The further steps for each byte of a name, so that an ordinary pattern can search any number of keys.
const STEPS_PER_BYTE: u64 = 64;

/// Whether a glob pattern matches, as in KEYS. A match that exceeds the limit of steps counts as none.
pub fn matches(pattern: &[u8], name: &[u8]) -> bool {
    Glob::new(pattern).matches(name)
}

/// A pattern with `*`, `?`, `[a-z]`, `[^a]`, and `\` as escape, and the steps that are left for all its matches.
pub(crate) struct Glob<'a> {
    pattern: &'a [u8],
    /// `None` once the limit is exceeded.
    steps_left: Cell<Option<u64>>,
}

impl<'a> Glob<'a> {
    pub(crate) fn new(pattern: &'a [u8]) -> Glob<'a> {
        Glob { pattern, steps_left: Cell::new(Some(MOST_STEPS)) }
    }

    /// Whether a name matches. As in Redis, only the empty pattern matches an empty name; `*` does not.
    pub(crate) fn matches(&self, name: &[u8]) -> bool {
        let allowed = self.steps_left.get().map(|left| left + STEPS_PER_BYTE * name.len() as u64);
        let outcome = allowed.and_then(|steps| match_within(self.pattern, name, steps));
        self.steps_left.set(outcome.map(|(_, left)| left));
        outcome.is_some_and(|(is_match, _)| is_match)
    }

    /// Fails if the limit was exceeded, so that matches may be missing.
    pub(crate) fn check_limit(&self) -> Result<(), Reply> {
        self.steps_left.get().map(drop).ok_or_else(|| {
            Reply::err(format_args!(
                "rcsim ends a match of more than {MOST_STEPS} steps; use a shorter pattern"
            ))
        })
    }
}

/// Whether a pattern matches, and the steps that are left; `None` if they run out. A step reads a byte of the pattern.
fn match_within(mut pattern: &[u8], mut name: &[u8], mut steps: u64) -> Option<(bool, u64)> {
    if name.is_empty() {
        return Some((pattern.is_empty(), steps));
    }
    // The backtracking point: the pattern after the last `*`, and the rest of the name. Earlier stars never need another
    // try.
    let mut last: Option<(&[u8], &[u8])> = None;
    loop {
        let (is_hit, rest) = match (pattern, name.first()) {
            ([b'*', rest @ ..], _) => {
                (last, pattern, steps) = (Some((rest, name)), rest, steps.checked_sub(1)?);
                continue;
            }
            ([], None) => return Some((true, steps)),
            ([first, rest @ ..], Some(character)) => match_one_character(*first, rest, *character),
            _ => (false, pattern),
        };
        steps = steps.checked_sub((pattern.len() - rest.len()) as u64)?;
        if is_hit {
            (pattern, name) = (rest, &name[1..]);
        } else {
            let Some((rest, [_, shorter @ ..])) = last else { return Some((false, steps)) };
            last = Some((rest, shorter));
            (pattern, name) = (rest, shorter);
        }
    }
}

/// Matches one character against the item that begins with `first`, and also returns the pattern after the item.
fn match_one_character(first: u8, rest: &[u8], character: u8) -> (bool, &[u8]) {
    match (first, rest) {
        (b'?', _) => (true, rest),
        (b'[', _) => match_character_class(rest, character),
        (b'\\', [escaped, rest @ ..]) => (*escaped == character, rest),
        _ => (first == character, rest),
    }
}

/// Matches a character against a `[…]` class, and also returns the pattern after the class. An unclosed class extends to
/// the end of the pattern.
fn match_character_class(pattern: &[u8], character: u8) -> (bool, &[u8]) {
    let (negated, mut rest) = match pattern.strip_prefix(b"^") {
        Some(rest) => (true, rest),
        None => (false, pattern),
    };
    let mut hit = false;
    loop {
        rest = match rest {
            [] => return (hit != negated, rest),
            [b']', rest @ ..] => return (hit != negated, rest),
            [b'\\', escaped, rest @ ..] => {
                hit |= *escaped == character;
                rest
            }
            [first, b'-', last, rest @ ..] => {
                hit |= (*first.min(last)..=*first.max(last)).contains(&character);
                rest
            }
            [one, rest @ ..] => {
                hit |= *one == character;
                rest
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_as_in_redis() {
        for pattern in [
            "*",
            "**",
            "*r*-*t**",
            "*t",
            "cluster-p*",
            "clu*port",
            "cluster-por?",
            "[c]luster-p[a-p]rt",
            "[^x]luster*",
            "c\\luster-port",
        ] {
            assert!(matches(pattern.as_bytes(), b"cluster-port"), "{pattern}");
        }
        for pattern in ["", "cluster", "*x", "cluster-port?", "[^c]*", "[x]luster-port"] {
            assert!(!matches(pattern.as_bytes(), b"cluster-port"), "{pattern}");
        }
    }

    #[test]
    fn steps_run_out_for_a_long_pattern_but_not_for_many_names() {
        let with_steps = |pattern| Glob { pattern, steps_left: Cell::new(Some(1_000)) };
        let name = vec![b'a'; 2_000];
        let long = format!("*{}b", "a".repeat(500));
        let ordinary = with_steps(b"*aaaa[b-z]*");
        assert!((0..100).all(|_| !ordinary.matches(&name)) && ordinary.check_limit().is_ok());
        let class = format!("*[{}]", "b".repeat(500));
        for pattern in [long.as_bytes(), class.as_bytes()] {
            let glob = with_steps(pattern);
            assert!(!glob.matches(&name) && glob.check_limit().is_err());
        }
    }
}
