//! Reads `.env` and the files of `env_file` as Docker Compose does.
//!
//! A value in single quotes is literal. Other values have their variables replaced, and those in double quotes have
//! escapes. Quoted values may span lines.

use std::collections::BTreeMap;

use rcsim_scenario::{SourceText, TextRange, code};

use super::Import;
use super::interpolate::{self, Lookup};

/// Variables with their values.
pub(super) type Values = BTreeMap<String, String>;

/// An env file.
pub(super) struct EnvFile<'a> {
    pub(super) path: &'a str,
    pub(super) text: &'a str,
    /// `format: raw`: values are taken as they are written.
    pub(super) is_raw: bool,
    /// The service's own variables, which take precedence over the file's when a value refers to one.
    pub(super) own: &'a Values,
}

/// Adds the variables of a file to `values`; `None` if there was an error, which has been reported.
pub(super) fn read(file: &EnvFile<'_>, values: &mut Values, import: &mut Import<'_>) -> Option<()> {
    let name = file.path.trim_start_matches("./");
    // Compose skips a byte order mark, unlike the programs in its containers.
    let text = file.text.trim_start_matches('\u{feff}');
    let source = match import.diagnostics.source_of(name) {
        Some(known) if import.diagnostics.text_of(known) == text => known,
        _ => import.diagnostics.add_source(SourceText { name: name.to_owned(), text: text.to_owned() }),
    };
    import.spend(0, text.len(), TextRange { source, start: 0, end: 0 })?;
    let mut reader = EnvReader { own: file.own, values, import };
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let start = text.len() - rest.len();
        let name_length = rest.find(['=', ':', '\r', '\n']).unwrap_or(rest.len());
        let place = TextRange { source, start, end: start + name_length };
        let read = match rest.starts_with('#') {
            true => Ok(split_line(rest).1),
            false if file.is_raw => reader.raw_line(rest),
            false => reader.statement(rest, place),
        };
        match read {
            Ok(after) => rest = after.trim_start(),
            Err(message) => {
                reader.import.error_once(code::NOT_COMPOSE, place, message);
                return None;
            }
        }
        if reader.import.budget.is_spent() {
            return reader.import.spend(0, 0, place);
        }
    }
    Some(())
}

struct EnvReader<'a, 's> {
    own: &'a Values,
    values: &'a mut Values,
    import: &'a mut Import<'s>,
}

impl Lookup for EnvReader<'_, '_> {
    fn value(&mut self, name: &str) -> Option<String> {
        self.import.value(name).or_else(|| self.own.get(name).or_else(|| self.values.get(name)).cloned())
    }

    fn record_unset(&mut self, name: &str, place: TextRange) {
        self.import.record_unset(name, place);
    }
}

impl EnvReader<'_, '_> {
    /// Reads one assignment, and returns the text after it.
    fn statement<'t>(&mut self, text: &'t str, place: TextRange) -> Result<&'t str, String> {
        let exported = text.strip_prefix("export").filter(|rest| rest.starts_with(char::is_whitespace));
        let text = exported.map_or(text, |rest| rest.trim_start_matches(is_blank));
        let end = text.find(['=', ':', '\n']).unwrap_or(text.len());
        let name = text[..end].trim_end();
        let is_allowed = |letter: char| letter.is_alphanumeric() || "_.-[]\t".contains(letter);
        if let Some(letter) = name.chars().find(|letter| !is_allowed(*letter)) {
            return Err(format!("the name of a variable cannot contain {letter:?}: a line is NAME=value"));
        }
        let Some(rest) = text[end..].strip_prefix(['=', ':']) else {
            // Docker overlooks a name at the very end of the file.
            if end < text.len() {
                self.inherit(name);
            }
            return Ok(&text[end..]);
        };
        let rest = rest.trim_start_matches(is_blank);
        let (value, after) = match rest.chars().next() {
            Some(quote @ ('\'' | '"')) => {
                let (inside, after) =
                    split_quoted(&rest[1..], quote).ok_or("the quote of this value is not closed")?;
                (
                    if quote == '"' { interpolate::text(&unescape(&inside), place, self)? } else { inside },
                    after,
                )
            }
            _ => {
                let (line, after) = split_line(rest);
                let value = line.split(" #").next().unwrap_or_default().trim_end();
                (interpolate::text(value, place, self)?, after)
            }
        };
        self.set(name, value);
        Ok(after)
    }

    fn raw_line<'t>(&mut self, text: &'t str) -> Result<&'t str, String> {
        let (line, after) = split_line(text);
        let line = line.strip_suffix('\r').unwrap_or(line);
        let name = line.split('=').next().unwrap_or_default();
        if name.is_empty() || name.contains([' ', '\t']) {
            return Err("in the format raw a line is NAME=value, without blanks in the name".to_owned());
        }
        match line.split_once('=') {
            Some((_, value)) => self.set(name, value.to_owned()),
            None => self.inherit(name),
        }
        Ok(after)
    }

    /// Gives a name without a value the value that it has outside the file.
    fn inherit(&mut self, name: &str) {
        if let Some(value) = self.import.value(name).or_else(|| self.own.get(name).cloned()) {
            self.set(name, value);
        }
    }

    fn set(&mut self, name: &str, value: String) {
        self.import.budget.spend(0, value.len());
        if !name.is_empty() {
            self.values.insert(name.to_owned(), value);
        }
    }
}

fn is_blank(letter: char) -> bool {
    letter.is_whitespace() && letter != '\n'
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// The text up to the closing quote, and the text after it. An escaped quote loses its backslash.
fn split_quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let mut inside = String::new();
    let mut letters = text.chars();
    loop {
        match letters.next()? {
            letter if letter == quote => return Some((inside, letters.as_str())),
            '\\' => match letters.next()? {
                letter if letter == quote => inside.push(quote),
                letter => inside.extend(['\\', letter]),
            },
            letter => inside.push(letter),
        }
    }
}

/// Resolves the escapes of a value in double quotes. An escaped dollar sign is doubled for the interpolation.
fn unescape(text: &str) -> String {
    const ESCAPES: [(char, &str); 9] = [
        ('n', "\n"),
        ('r', "\r"),
        ('t', "\t"),
        ('a', "\x07"),
        ('b', "\x08"),
        ('f', "\x0c"),
        ('v', "\x0b"),
        ('\\', "\\"),
        ('$', "$$"),
    ];
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('\\') {
        result.push_str(before);
        let octal = after.strip_prefix('0').and_then(|digits| u8::from_str_radix(digits.get(..3)?, 8).ok());
        let (meaning, length) = match (ESCAPES.iter().find(|(letter, _)| after.starts_with(*letter)), octal) {
            (Some((_, meaning)), _) => ((*meaning).to_owned(), 1),
            (None, Some(byte)) => (char::from(byte).to_string(), 4),
            (None, None) => ("\\".to_owned(), usize::from(after.starts_with('0'))),
        };
        result.push_str(&meaning);
        rest = &after[length..];
    }
    result + rest
}
