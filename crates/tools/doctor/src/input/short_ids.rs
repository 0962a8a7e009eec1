//! Makes whole node IDs of those that somebody has shortened, as in `8ee03e93`, `8ee03e93...` or `8ee0…9972`.
//!
//! An ID whose whole form is nowhere in the input is filled up with zeros. Such an ID must not get into a command.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Gather, NodeId};

use super::node_lines::{FIELDS, is_whole};
use super::text::{ID_LENGTH, Line, id};

/// Names are made of this many digits.
const FEWEST_DIGITS: usize = 4;

/// The digits that are left of an ID.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Digits<'a> {
    start: &'a str,
    end: &'a str,
}

impl<'a> Digits<'a> {
    fn of(word: &'a str) -> Option<Digits<'a>> {
        let (start, end) = word.split_once(['.', '…']).unwrap_or((word, ""));
        let end = end.trim_start_matches('.');
        let is_hex = start.bytes().chain(end.bytes()).all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        let is_short = start.len() >= FEWEST_DIGITS && start.len() + end.len() < ID_LENGTH;
        (is_hex && is_short).then_some(Digits { start, end })
    }

    fn filled(self) -> String {
        format!("{}{}{}", self.start, "0".repeat(ID_LENGTH - self.start.len() - self.end.len()), self.end)
    }
}

/// Rewrites the node lines with shortened IDs. `known` has the IDs of earlier texts. Returns each ID that was filled up,
/// with the digits that it really begins with.
pub(super) fn complete(lines: &mut [Line], known: &BTreeSet<NodeId>) -> BTreeMap<NodeId, String> {
    let mut shortened: Vec<(usize, String)> = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        shortened.extend(short_id(&line.text).map(|word| (index, word.to_owned())));
    }
    let mut filled = BTreeMap::new();
    if shortened.is_empty() {
        return filled;
    }
    let own_ids = lines.iter().filter_map(|line| id(line.text.split_whitespace().next()?));
    let mut whole: BTreeSet<String> = own_ids.map(|id| id.to_string()).gather();
    // Among whole IDs, bare digits are more likely the end of a line that has lost its beginning.
    if !whole.is_empty() {
        shortened.retain(|(_, word)| word.contains(['.', '…']));
    }
    whole.extend(known.iter().map(NodeId::to_string));
    let mut longest_first: Vec<Digits<'_>> =
        shortened.iter().filter_map(|(_, word)| Digits::of(word)).collect();
    longest_first.sort_by_cached_key(|digits| std::cmp::Reverse(digits.start.len() + digits.end.len()));
    for digits in longest_first {
        if matches(digits, &whole).next().is_none() {
            whole.insert(digits.filled());
            filled.extend(id(&digits.filled()).map(|id| (id, digits.start.to_owned())));
        }
    }
    for (index, _) in &shortened {
        let words: Vec<String> = lines[*index].text.split_whitespace().map(str::to_owned).collect();
        lines[*index].text = with_whole_ids(words, &whole, &mut filled);
    }
    filled
}

/// The first shortened ID in a node's line: its own, or else its master's.
fn short_id(text: &str) -> Option<&str> {
    if !text.contains("connected") {
        return None;
    }
    let mut words = text.split_whitespace();
    let own = words.next()?;
    if own.len() == ID_LENGTH && !text.contains('…') && !text.contains("..") {
        return None;
    }
    let short = [own, words.nth(2)?].into_iter().find(|word| Digits::of(word).is_some())?;
    let stand_in = "0".repeat(ID_LENGTH);
    let mut words: Vec<&str> = text.split_whitespace().take(FIELDS).collect();
    if short == own {
        words[0] = &stand_in;
    }
    words[3] = "-";
    is_whole(&words).then_some(short)
}

fn matches<'a>(digits: Digits<'a>, whole: &'a BTreeSet<String>) -> impl Iterator<Item = &'a String> {
    let alike = whole.range(digits.start.to_owned()..).take_while(move |id| id.starts_with(digits.start));
    alike.filter(move |id| id.ends_with(digits.end))
}

/// An ID that fits several nodes stays as it is, so that its line counts as not used.
fn with_whole_ids(
    mut words: Vec<String>,
    whole: &BTreeSet<String>,
    filled: &mut BTreeMap<NodeId, String>,
) -> String {
    let mut completed = |word: &str| {
        let digits = Digits::of(word)?;
        match Vec::from_iter(matches(digits, whole))[..] {
            [only] => Some(only.clone()),
            [] => {
                filled.insert(id(&digits.filled())?, digits.start.to_owned());
                Some(digits.filled())
            }
            _ => None,
        }
    };
    for (place, word) in words.iter_mut().enumerate() {
        let arrow = word.find("->-").or(word.find("-<-"));
        let new = match arrow {
            Some(arrow) => {
                let (mark, peer) = word.split_at(arrow + "->-".len());
                peer.strip_suffix(']').and_then(&mut completed).map(|peer| format!("{mark}{peer}]"))
            }
            None if place == 0 || place == 3 => completed(word),
            None => None,
        };
        if let Some(new) = new {
            *word = new;
        }
    }
    words.join(" ")
}
