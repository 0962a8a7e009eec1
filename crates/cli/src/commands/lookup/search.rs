//! Searches the texts of all entries for a phrase, such as a line from a server's log.

use super::{LISTS, Meaning, ids, rule_book, terms};
use crate::commands::{bugs, list, rules};
use crate::input::arguments::Catalogue;

/// A part of a longer phrase counts only with this many words, because fewer also occur by chance.
const SHORTEST_PART: usize = 3;
/// Later words are ignored.
const LONGEST_PHRASE: usize = 40;
/// A shorter phrase is a mistyped code.
const FEWEST_LETTERS: usize = 3;
/// An excerpt has this many words on each side of the phrase.
const CONTEXT: usize = 6;

/// The entries that have a phrase.
pub(super) struct Matches {
    /// The words that were found, which may be only a part of those that were typed.
    pub(super) phrase: String,
    /// Their texts are excerpts.
    pub(super) entries: Vec<Meaning>,
}

/// The entries with the longest part of the phrase that any has. Case and punctuation do not matter.
pub(super) fn search(typed: &str) -> Option<Matches> {
    let mut wanted = plain_words(typed);
    wanted.truncate(LONGEST_PHRASE);
    if wanted.concat().chars().filter(|it| it.is_alphabetic()).count() < FEWEST_LETTERS {
        return None;
    }
    let entries = entries();
    let texts = Vec::from_iter(entries.iter().map(|entry| plain_words(&entry.text)));
    let mut parts = (wanted.len().min(SHORTEST_PART)..=wanted.len()).rev().flat_map(|it| wanted.windows(it));
    let phrase = parts.find(|part| texts.iter().any(|text| position(text, part).is_some()))?;
    let mut found = Vec::new();
    for (entry, words) in entries.iter().zip(&texts) {
        if let Some(start) = position(words, phrase) {
            found.push(Meaning::new(&entry.id, &entry.kind, &excerpt(&entry.text, start, phrase.len())));
        }
    }
    // The many weaknesses of a common word would bury the entries that have it.
    if phrase.len() > 1 {
        found.extend(weaknesses_of_rules(&found));
    }
    Some(Matches { phrase: phrase.join(" "), entries: found })
}

/// A rule quotes a server's message, but whoever meets that message needs the weaknesses in which the rule plays a part.
fn weaknesses_of_rules(found: &[Meaning]) -> Vec<Meaning> {
    let rules = Vec::from_iter(found.iter().filter_map(|entry| rule_book::find(&entry.id)));
    let related = |bug: &rcsim_runner::Bug| {
        let rule = rules.iter().find(|rule| bug.text.contains(&rule.link()))?;
        Some(Meaning::new(
            &bug.code(),
            &format!("a known weakness that involves the rule {}", rule.id),
            bug.title,
        ))
    };
    let others =
        rcsim_runner::bugs().filter(|bug| bug.is_weakness() && found.iter().all(|it| it.id != bug.code()));
    others.filter_map(related).collect()
}

/// Everything that has a text of its own. Only what `lookup` prints is searched, and so nothing that is withheld.
fn entries() -> Vec<Meaning> {
    let mut entries = terms::all();
    entries.extend(rcsim_runner::bugs().map(|bug| Meaning::read(&bugs::explain(bug))));
    entries.extend(
        rule_book::rules().map(|rule| Meaning::new(rule.id, "a rule of the rule book", &rule.text())),
    );
    entries.extend(rcsim_protocol::Rule::ALL.iter().map(|rule| Meaning::read(&rules::in_full(rule))));
    let others =
        [(Catalogue::Errors, "a message about an input file"), (Catalogue::Scenarios, "a built-in scenario")];
    for (catalogue, kind) in LISTS.into_iter().chain(others) {
        entries.extend(
            list::entries(catalogue).iter().map(|entry| Meaning::new(&entry.id, kind, &entry.details())),
        );
    }
    entries.extend(terms::scenario_keys());
    entries.extend(ids::situations());
    entries
}

/// The words of a text that have letters or digits.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace().filter(|word| word.contains(char::is_alphanumeric))
}

fn plain_words(text: &str) -> Vec<String> {
    words(text).map(|word| word.trim_matches(|it: char| !it.is_alphanumeric()).to_lowercase()).collect()
}

fn position(text: &[String], phrase: &[String]) -> Option<usize> {
    text.windows(phrase.len()).position(|part| part == phrase)
}

/// The words around a phrase, with the signs between them.
fn excerpt(text: &str, start: usize, length: usize) -> String {
    let all = Vec::from_iter(text.split_whitespace());
    let places = Vec::from_iter((0..all.len()).filter(|index| words(all[*index]).next().is_some()));
    let first = places[start].saturating_sub(CONTEXT);
    let end = all.len().min(places[start + length - 1] + 1 + CONTEXT);
    let before = if first > 0 { "… " } else { "" };
    let after = if end < all.len() { " …" } else { "" };
    format!("{before}{}{after}", all[first..end].join(" "))
}
