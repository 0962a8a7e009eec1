//! What `rcsim lookup` has found for one argument, as text and as JSON.

use rcsim_protocol::phrases::counted;
use serde_json::{Value, json};

use super::search::{Matches, search};
use super::{advice, lookalike_note, meanings, preface};

/// Without `-v`, a search shows at most this many entries.
const MOST_MATCHES: usize = 12;

/// One meaning of a code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Meaning {
    pub(super) id: String,
    /// What kind of thing it is, such as "an event of a run".
    pub(super) kind: String,
    pub(super) text: String,
}

pub(super) struct Answer<'a> {
    typed: &'a str,
    code: &'a str,
    meanings: Vec<Meaning>,
    /// Only for a code without a meaning.
    matches: Option<Matches>,
}

impl Meaning {
    pub(super) fn new(id: &str, kind: &str, text: &str) -> Meaning {
        Meaning { id: id.to_owned(), kind: kind.to_owned(), text: text.to_owned() }
    }

    /// Takes apart the entry of another command, whose first line is `ID: KIND`.
    pub(super) fn read(entry: &str) -> Meaning {
        let (head, text) = entry.split_once('\n').expect("an entry has several lines");
        let (id, kind) = head.split_once(": ").expect("an entry begins with its ID");
        Meaning::new(id, kind, text)
    }

    fn to_json(&self) -> Value {
        json!({ "id": self.id, "kind": self.kind, "text": self.text.trim_end() })
    }
}

impl<'a> Answer<'a> {
    pub(super) fn to(typed: &'a str) -> Answer<'a> {
        // A code is often copied from a report together with the punctuation around it.
        let code = typed.trim_matches(|letter: char| !letter.is_alphanumeric());
        let meanings = meanings(code);
        let matches = if meanings.is_empty() { search(code) } else { None };
        Answer { typed, code, meanings, matches }
    }

    /// Whether it is a code or a term, and not just part of a text.
    pub(super) fn is_known(&self) -> bool {
        !self.meanings.is_empty()
    }

    /// Whether a text has all of its words in a row.
    pub(super) fn is_quoted(&self) -> bool {
        let count = |text: &str| text.split_whitespace().count();
        self.matches.as_ref().is_some_and(|matches| count(&matches.phrase) == count(self.code))
    }

    /// The message if nothing was found.
    pub(super) fn error(&self) -> Option<String> {
        (!self.is_known() && self.matches.is_none())
            .then(|| format!("unknown code \"{}\"; {}", self.typed, advice(self.code)))
    }

    /// Empty if nothing was found.
    pub(super) fn text(&self, is_verbose: bool) -> String {
        if let Some(matches) = &self.matches {
            return matches_text(matches, if is_verbose { usize::MAX } else { MOST_MATCHES });
        }
        if !self.is_known() {
            return String::new();
        }
        let entries = self.meanings.iter().map(|it| format!("{}: {}\n{}", it.id, it.kind, it.text));
        preface(self.code, self.meanings.len())
            + &Vec::from_iter(entries).join("\n")
            + &lookalike_note(self.code)
    }

    pub(super) fn to_json(&self) -> Value {
        let matches = self.matches.iter().flat_map(|matches| &matches.entries);
        json!({
            "query": self.typed,
            "meanings": Value::from_iter(self.meanings.iter().map(Meaning::to_json)),
            "phrase": self.matches.as_ref().map(|matches| &matches.phrase),
            "matches": Value::from_iter(matches.map(Meaning::to_json)),
        })
    }
}

fn matches_text(matches: &Matches, most: usize) -> String {
    let mut text = format!("A search for \"{}\" finds these entries:\n\n", matches.phrase);
    for entry in matches.entries.iter().take(most) {
        text += &format!("{}: {}\n  {}\n", entry.id, entry.kind, entry.text);
    }
    text.push('\n');
    if matches.entries.len() > most {
        text += &format!("-v shows {}. ", counted(matches.entries.len() - most, "more result"));
    }
    text + "`rcsim lookup ID` prints a whole entry.\n"
}
