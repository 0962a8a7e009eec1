//! The passwords of an input, and their places in other texts.
//!
//! A *distinctive* password is recognised wherever it appears. Others, such as `redis` or `1`, are ordinary words as well,
//! so they count only where the words before them make them a password. That includes a word which the input also uses as
//! a name: stars in `image: postgres:16` would give the password away.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use super::Found;
use super::scan::scan;
use crate::Gather;
use crate::arguments::percent_decoded;

/// Words that are popular as passwords, and that scripts, replies and messages also contain.
const ORDINARY: [&str; 35] = [
    "valkey",
    "cluster",
    "master",
    "primary",
    "replica",
    "password",
    "default",
    "localhost",
    "server",
    "create",
    "docker",
    "compose",
    "bitnami",
    "secret",
    "secrets",
    "config",
    "connected",
    "failed",
    "myself",
    "requirepass",
    "masterauth",
    "redis-cli",
    "redis-server",
    "redis-cluster",
    "valkey-cli",
    "valkey-cluster",
    "service",
    "services",
    "script",
    "program",
    "command",
    "container",
    "address",
    "simulated",
    "simulation",
];
/// The length from which a password can be distinctive.
const DISTINCTIVE: usize = 6;
/// Maximum number of passwords that are searched for in every position of a text.
const MOST_SEARCHED: usize = 64;
/// Longer passwords are found only as they are: the search for other spellings takes time for each letter.
const LONGEST_RESPELT: usize = 128;
/// A shorter beginning of a password is not hidden before the mark of a cut. In bytes.
const SHORTEST_BEGINNING: usize = 4;

/// Whether a text that equals this password is most likely the password.
pub fn is_distinctive(password: &str) -> bool {
    password.len() >= DISTINCTIVE && !ORDINARY.contains(&password.to_ascii_lowercase().as_str())
}

/// Whether a value is distinctive, and no word either, so that weak evidence is enough to treat it as a password.
pub fn looks_generated(value: &str) -> bool {
    const LONGEST_WORD: usize = 10;
    is_distinctive(value) && (value.len() > LONGEST_WORD || !value.bytes().all(|it| it.is_ascii_lowercase()))
}

/// The passwords of some texts.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Passwords {
    /// The passwords themselves.
    pub values: BTreeSet<String>,
    /// The passwords that are also words in a name of the texts.
    pub words: BTreeSet<String>,
    /// The variables that are used as passwords.
    variables: BTreeSet<String>,
}

/// It shows no password, because a failing assertion may print it.
impl fmt::Debug for Passwords {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Passwords").finish_non_exhaustive()
    }
}

impl Passwords {
    /// The passwords in these texts. Comment lines do not count: those of redis.conf talk about passwords.
    pub fn of<'t>(texts: impl Iterator<Item = &'t str>) -> Passwords {
        let lines = texts.flat_map(str::lines).filter(|line| !line.trim_start().starts_with('#'));
        let all = lines.collect::<Vec<_>>().join("\n");
        let mut variables = BTreeSet::new();
        let values: BTreeSet<String> =
            scan(&all, &mut variables).into_iter().map(|found| found.value).gather();
        let names =
            all.lines().take_while(|_| !values.is_empty()).flat_map(names_in).collect::<Vec<_>>().join("\n");
        let is_word =
            |value: &&String| value.bytes().all(|byte| byte.is_ascii_alphabetic() || b"-_".contains(&byte));
        let searched = values.iter().filter(|value| is_distinctive(value)).take(MOST_SEARCHED);
        let words = searched.filter(is_word).filter(|value| names.contains(*value)).cloned().gather();
        Passwords { values, words, variables }
    }

    /// Adds the passwords of a script or a command. It returns what was found, so that the caller can judge the evidence.
    pub fn add_text(&mut self, text: &str) -> Vec<Found> {
        let found = scan(text, &mut self.variables);
        self.values.extend(found.iter().map(|found| found.value.clone()));
        found
    }

    /// Adds those of another input.
    pub fn add(&mut self, other: &Passwords) {
        self.values.extend(other.values.iter().cloned());
        self.words.extend(other.words.iter().cloned());
        self.variables.extend(other.variables.iter().cloned());
    }

    /// The passwords that mean nothing else, and so are recognised wherever they appear.
    pub fn unmistakable(&self) -> impl Iterator<Item = &String> {
        let distinctive = self.values.iter().filter(|value| is_distinctive(value)).take(MOST_SEARCHED);
        distinctive.filter(|value| !self.words.contains(*value))
    }

    /// The text with a star for each byte of a password, so that positions in it stay valid.
    pub fn starred(&self, text: &str) -> String {
        let mut bytes = text.as_bytes().to_vec();
        for at in self.places(text) {
            bytes[at].iter_mut().filter(|byte| **byte != b'\n').for_each(|byte| *byte = b'*');
        }
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Whether this is a password, also at the end of a quotation, which a message may have cut short.
    fn is_known(&self, value: &str) -> bool {
        let quoted = value.split('"').next().unwrap_or(value);
        let beginning =
            quoted.strip_suffix("...").or(quoted.strip_suffix('…')).filter(|text| !text.is_empty());
        let is_cut =
            |text: &str| self.values.range(text.to_owned()..).next().is_some_and(|it| it.starts_with(text));
        self.values.contains(value) || self.values.contains(quoted) || beginning.is_some_and(is_cut)
    }

    /// Where a text has one of the passwords. The places may overlap.
    pub fn places(&self, text: &str) -> Vec<Range<usize>> {
        if self.values.is_empty() {
            return Vec::new();
        }
        let named =
            scan(text, &mut self.variables.clone()).into_iter().filter(|found| self.is_known(&found.value));
        let mut places = Vec::from_iter(named.map(|found| found.at));
        for value in self.unmistakable() {
            places.extend(occurrences(text, value).into_iter().map(|occurrence| occurrence.at));
            places
                .extend(text.match_indices('…').filter_map(|(cut, _)| beginning_before(&text[..cut], value)));
        }
        places
    }
}

/// The place of the password's beginning, if a text that was cut short ends with it.
fn beginning_before(text: &str, password: &str) -> Option<Range<usize>> {
    let text = text.trim_end_matches(' ');
    let lengths = (SHORTEST_BEGINNING..password.len().min(LONGEST_RESPELT)).rev();
    let beginning = lengths.filter_map(|length| password.get(..length)).find(|it| text.ends_with(it))?;
    Some(text.len() - beginning.len()..text.len())
}

/// The names in a line of YAML or of an env file: its key, and its value if that names an image, a host, a user or a
/// database.
fn names_in(line: &str) -> impl Iterator<Item = &str> {
    const NAMING: [&str; 8] = ["image", "name", "hostname", "host", "user", "username", "db", "database"];
    let is_made_of =
        |text: &str, signs: &str| text.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it));
    let line = line.trim_start_matches([' ', '-', '"', '\'']);
    let (key, rest) = line.split_at(line.find([':', '=']).unwrap_or(0));
    let value = rest.get(1..).unwrap_or_default().trim().trim_matches(['"', '\'']);
    // The line `secret=` may be all of a file with a password.
    let is_key = (rest == ":" || rest.starts_with(": ")) && is_made_of(key, "_-.");
    let kind = key.rsplit('_').next().unwrap_or_default().to_ascii_lowercase();
    // A user with a colon may include the password.
    let is_name =
        NAMING.contains(&kind.as_str()) && is_made_of(value, if kind == "image" { "_-./:" } else { "_-." });
    is_key.then_some(key).into_iter().chain(is_name.then_some(value))
}

/// A password as a text spells it.
#[derive(Clone, Debug)]
pub struct Occurrence {
    /// Its position in the text.
    pub at: Range<usize>,
    /// The quotes inside it, which must stay if it is replaced.
    pub quotes: String,
}

/// The occurrences of a password, also with quotes and backslashes between its letters, or encoded as in a URL.
pub fn occurrences(text: &str, password: &str) -> Vec<Occurrence> {
    if password.len() > LONGEST_RESPELT {
        let exact = |(start, _)| Occurrence { at: start..start + password.len(), quotes: String::new() };
        return text.match_indices(password).map(exact).collect();
    }
    let mut all = Vec::new();
    let mut end = 0;
    let first = password.chars().next();
    for (start, _) in text.match_indices(|letter| Some(letter) == first || letter == '%') {
        if let Some(occurrence) = (start >= end).then(|| occurrence_at(text, start, password)).flatten() {
            end = occurrence.at.end;
            all.push(occurrence);
        }
    }
    all
}

fn occurrence_at(text: &str, start: usize, password: &str) -> Option<Occurrence> {
    /// Three levels of quoting put at most this many signs between two letters.
    const MOST_SIGNS: usize = 16;
    let mut rest = &text[start..];
    let mut quotes = String::new();
    for letter in password.chars() {
        let encoded = |rest: &str| {
            rest.get(..3)
                .is_some_and(|code| code.starts_with('%') && percent_decoded(code).starts_with(letter))
        };
        let mut signs = 0;
        rest = loop {
            match rest.strip_prefix(letter) {
                _ if letter != '%' && encoded(rest)
                    || letter == '%' && rest.starts_with("%25") && !password.contains("%25") =>
                {
                    break &rest[3..];
                }
                Some(after) => break after,
                None => {
                    let sign =
                        rest.chars().next().filter(|sign| "\\'\"".contains(*sign) && signs < MOST_SIGNS)?;
                    quotes.extend((sign != '\\').then_some(sign));
                    (rest, signs) = (&rest[1..], signs + 1);
                }
            }
        };
    }
    Some(Occurrence { at: start..text.len() - rest.len(), quotes })
}
