//! Keeps secrets out of reports, pages and traces: the passwords of a scenario, the values that a user's program has
//! inherited, and the passwords in its arguments and in URLs.
//!
//! Servers, test runners and reports all shorten what they quote, each in its own way. So a secret is recognised by its
//! pieces, and not only as a whole.
//!
//! Code that rewrites or stores a program's text masks it first, with [`Secrets::of`] its run. Whatever that has missed
//! is caught by [`outgoing`], through which all output of the command passes.

mod arguments;
pub mod outgoing;
mod pieces;

use std::borrow::Cow;
use std::ops::Range;

use rcsim_observe::Summary;
use rcsim_observe::request::CUT_MARK;
use rcsim_protocol::SharedSort;
use rcsim_protocol::arguments::percent_decoded;
pub use rcsim_protocol::passwords::MASK;
use rcsim_protocol::passwords::{Evidence, Passwords, find, is_placeholder};
use serde_json::Value;

pub use arguments::ArgumentPassword;
use pieces::{PIECE_LENGTH, Pieces};

/// A shorter value, or end of one, is not masked in a request: `DEBUG=1` must not hide every 1. In bytes.
const SHORTEST_MASKED: usize = 4;
/// What stands for the part of a quotation that was left out: our own mark, and that of test runners.
const CUT_MARKS: [&str; 2] = [CUT_MARK, "..."];

/// What to hide. The default hides nothing.
#[derive(Clone, Default)]
pub struct Secrets {
    /// Each value in all its spellings.
    values: Vec<Vec<u8>>,
    pieces: Pieces,
    arguments: Vec<ArgumentPassword>,
    /// The passwords of the scenario. They stay in its definition, which needs them.
    passwords: Passwords,
    /// The passwords that may stay in a URL; `None` if URLs are not searched.
    public_passwords: Option<Vec<String>>,
}

/// It shows no secret, because a panic may print it.
impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

impl Secrets {
    /// These values, and the password of any URL.
    pub fn new(values: Vec<Vec<u8>>) -> Secrets {
        let mut secrets = Secrets::default();
        secrets.add_values(&values);
        secrets
    }

    /// Those of a run's programs, and of the command. A run has only the names of its variables, so the values are
    /// read from the environment.
    pub fn of(run: &Summary) -> Secrets {
        let values = run.circumstances.inherited_variables.iter().filter_map(std::env::var_os);
        let mut secrets = outgoing::secrets();
        secrets.add_values(&Vec::from_iter(values.map(|it| it.into_encoded_bytes())));
        secrets.add_passwords(&run.circumstances.passwords);
        secrets
    }

    /// Adds the passwords of a scenario.
    pub fn add_passwords(&mut self, passwords: &Passwords) {
        self.passwords.add(passwords);
    }

    /// Adds a password that a placeholder has replaced. No scenario needs it any more, so it is also masked in stored
    /// commands.
    pub fn add_replaced(&mut self, password: &str) {
        self.arguments.push(ArgumentPassword { before: String::new(), value: password.to_owned() });
    }

    /// Adds the passwords in a program's arguments.
    pub fn add_arguments(&mut self, passwords: Vec<ArgumentPassword>) {
        for password in &passwords {
            for spelling in spellings(password.value.as_bytes()) {
                // A long password is found by its pieces. As a value, the password `password` would hide that word
                // in every message.
                if spelling.len() < PIECE_LENGTH {
                    self.values.push(spelling);
                } else {
                    self.pieces.add(&spelling);
                }
            }
        }
        self.arguments.extend(passwords);
    }

    /// Stops hiding what this text shows anyway: the commands and scenarios that repeat a run need it in order to work.
    pub fn allow_text(&mut self, public: &str) {
        self.values.retain(|value| !contains(public.as_bytes(), value) || value.len() < PIECE_LENGTH);
        self.allow_words(public);
        let of_urls = in_urls(public).into_iter().map(|at| public[at].to_owned());
        self.public_passwords.get_or_insert_default().extend(of_urls);
    }

    /// Stops taking the words of this text for pieces of a secret. Whole values stay hidden.
    pub fn allow_words(&mut self, words: &str) {
        self.pieces.allow(words.as_bytes());
    }

    /// Whether there is nothing to hide.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
            && self.arguments.is_empty()
            && self.passwords.values.is_empty()
            && self.public_passwords.is_none()
    }

    /// Whether any secret is long enough to be recognised by its pieces.
    pub fn has_pieces(&self) -> bool {
        !self.pieces.is_empty()
    }

    /// The text without the secrets.
    pub fn masked(&self, text: &str) -> String {
        self.masked_if_needed(text).into_owned()
    }

    /// The same, without a copy if the text has no secret.
    pub fn masked_if_needed<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let mut places = self.places_of_values(text.as_bytes());
        places.extend(self.places_of_passwords(text));
        with_masks(text, places)
    }

    /// A command or a scenario without the passwords of its programs. All else stays, because a mask would change the
    /// run.
    pub fn masked_definition<'a>(&self, text: &'a str) -> Cow<'a, str> {
        with_masks(text, self.arguments.iter().flat_map(|password| password.places_in(text)).collect())
    }

    /// An argument or a reply without the secrets. A short value is masked too if it is the whole word.
    pub fn masked_word(&self, word: &[u8]) -> Vec<u8> {
        if word.len() >= SHORTEST_MASKED && self.values.iter().any(|value| value == word) {
            return MASK.into();
        }
        replaced(word, self.places_in_bytes(word))
    }

    /// Puts a star in place of each secret byte of a message, so that all lengths stay valid. Short values are hidden
    /// where they are a whole string of RESP.
    pub fn hide(&self, message: &mut [u8]) {
        let mut places = self.places_in_bytes(message);
        let short = self.values.iter().map(Vec::as_slice).filter(|value| value.len() < PIECE_LENGTH);
        for value in short.chain(self.passwords.values.iter().map(String::as_bytes)) {
            let head = format!("${}\r\n", value.len());
            let string = [head.as_bytes(), value].concat();
            places.extend(occurrences(message, &string).map(|at| at.start + head.len()..at.end));
        }
        for place in places {
            // The line break after a cut value may also be the value's next byte, and RESP needs it.
            message[place].iter_mut().filter(|byte| !b"\r\n".contains(byte)).for_each(|byte| *byte = b'*');
        }
    }

    /// Adds values, and from then on hides the password of any URL.
    pub fn add_values(&mut self, values: &[Vec<u8>]) {
        self.public_passwords.get_or_insert_default();
        for spelling in values.iter().flat_map(|value| spellings(value)) {
            if !spelling.is_empty() && !self.values.contains(&spelling) {
                self.pieces.add(&spelling);
                self.values.push(spelling);
            }
        }
    }

    fn places_in_bytes(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let mut places = self.places_of_values(bytes);
        let mut start = 0;
        for chunk in bytes.utf8_chunks() {
            let in_chunk = self.places_of_passwords(chunk.valid());
            places.extend(in_chunk.into_iter().map(|at| start + at.start..start + at.end));
            start += chunk.valid().len() + chunk.invalid().len();
        }
        places
    }

    fn places_of_values(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut places = Vec::new();
        for stretch in self.pieces.stretches_in(text) {
            let is_whole =
                |value: &Vec<u8>| value.len() >= PIECE_LENGTH && contains(&text[stretch.at.clone()], value);
            if !stretch.is_public || self.values.iter().any(is_whole) {
                places.push(stretch.at);
            }
        }
        if !self.values.is_empty() {
            for mark in CUT_MARKS.iter().flat_map(|mark| occurrences(text, mark.as_bytes())) {
                places.extend(self.ends_beside(text, mark));
            }
        }
        places
    }

    /// The beginning of a value before the mark of a cut, and its end after the mark. The mark makes them
    /// recognisable, although they are shorter than a piece.
    fn ends_beside(&self, text: &[u8], mark: Range<usize>) -> Vec<Range<usize>> {
        let mut places = Vec::new();
        for value in &self.values {
            for length in SHORTEST_MASKED..PIECE_LENGTH.min(value.len() + 1) {
                if text[..mark.start].ends_with(&value[..length]) {
                    places.push(mark.start - length..mark.start);
                }
                if text[mark.end..].starts_with(&value[value.len() - length..]) {
                    places.push(mark.end..mark.end + length);
                }
            }
        }
        places
    }

    fn places_of_passwords(&self, text: &str) -> Vec<Range<usize>> {
        let mut places = Vec::from_iter(self.arguments.iter().flat_map(|password| password.places_in(text)));
        places.extend(self.passwords.places(text));
        if let Some(public) = &self.public_passwords {
            let is_secret = |at: &Range<usize>| !public.iter().any(|it| *it == text[at.clone()]);
            places.extend(in_urls(text).into_iter().filter(is_secret));
        }
        places
    }
}

/// Masks the secrets in all texts: findings and explanations quote keys and output too.
pub fn mask_json(value: &mut Value, secrets: &Secrets) {
    match value {
        _ if secrets.is_empty() => {}
        Value::String(text) => {
            if let Cow::Owned(masked) = secrets.masked_if_needed(text) {
                *text = masked;
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|it| mask_json(it, secrets)),
        Value::Object(fields) => fields.values_mut().for_each(|it| mask_json(it, secrets)),
        _ => {}
    }
}

/// The password of each URL in a text, unless it is a placeholder or a mask.
fn in_urls(text: &str) -> Vec<Range<usize>> {
    // Nearly all output has no URL, and this test is much faster than the scanner.
    if !text.contains("://") {
        return Vec::new();
    }
    let is_secret = |value: &str| !is_placeholder(value) && !value.chars().all(|it| it == '*');
    let found = find(text).into_iter().filter(|it| it.evidence == Evidence::Url && is_secret(&it.value));
    found.map(|it| it.at).collect()
}

/// The ways in which a value may be written.
fn spellings(value: &[u8]) -> Vec<Vec<u8>> {
    let mut all = vec![value.to_vec()];
    let text = String::from_utf8_lossy(value);
    // A client sends only the password of a URL, and decodes it first.
    for at in in_urls(&text) {
        all.push(percent_decoded(&text[at]).into_bytes());
    }
    if value.len() >= PIECE_LENGTH {
        all.push(percent_decoded(&text).into_bytes());
        all.push(escaped(&text).into_bytes());
    }
    all.dedup();
    all
}

/// As between the quotes of JSON, and of most languages.
fn escaped(text: &str) -> String {
    let quoted = Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

fn with_masks(text: &str, mut places: Vec<Range<usize>>) -> Cow<'_, str> {
    if places.is_empty() {
        return Cow::Borrowed(text);
    }
    // A piece may begin or end inside a character.
    for place in &mut places {
        *place = text.floor_char_boundary(place.start)..text.ceil_char_boundary(place.end);
    }
    Cow::Owned(String::from_utf8(replaced(text.as_bytes(), places)).expect("whole characters were replaced"))
}

/// Places that touch each other get one mask.
fn replaced(text: &[u8], mut places: Vec<Range<usize>>) -> Vec<u8> {
    places.shared_sort_by_key(|place| place.start);
    let mut shown = Vec::new();
    let mut masked_until = None;
    for place in places {
        if masked_until.is_none_or(|end| end < place.start) {
            shown.extend(&text[masked_until.unwrap_or(0)..place.start]);
            shown.extend(MASK.as_bytes());
        }
        masked_until = masked_until.max(Some(place.end));
    }
    shown.extend(&text[masked_until.unwrap_or(0)..]);
    shown
}

fn occurrences<'a>(text: &'a [u8], sought: &'a [u8]) -> impl Iterator<Item = Range<usize>> + 'a {
    memchr::memmem::find_iter(text, sought).map(|start| start..start + sought.len())
}

fn contains(text: &[u8], sought: &[u8]) -> bool {
    memchr::memmem::find(text, sought).is_some()
}

#[cfg(test)]
mod tests;
