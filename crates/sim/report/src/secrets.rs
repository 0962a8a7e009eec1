//! Keeps the values that a user's program has inherited out of reports, pages and traces. In a trace each byte becomes `*`,
//! so all lengths stay valid.
//!
//! Code that cuts or rewrites a program's text masks it first, with [`Secrets::of`] its run. Whatever that has missed is
//! caught by [`outgoing`], through which all output of the command passes.

pub mod outgoing;

use std::io::{self, Write};

use rcsim_observe::Summary;
use rcsim_observe::circumstances::Circumstances;
use rcsim_observe::request::CUT_MARK;
use serde_json::Value;

/// Stands for a credential in a text.
pub(crate) const MASK: &str = "***";
/// A shorter value, or beginning of one, is not masked in a request: `DEBUG=1` must not hide every 1. In bytes.
const SHORTEST_MASKED: usize = 4;
/// A shorter value, such as `1` or `test`, also occurs by chance. In bytes.
const DISTINCTIVE_LENGTH: usize = 8;

/// The values to hide.
#[derive(Clone, Default)]
pub struct Secrets(Vec<Vec<u8>>);

impl Secrets {
    /// These values, and the password of each that is a URL, because a client sends only that part.
    pub fn new(mut values: Vec<Vec<u8>>) -> Secrets {
        values.extend(Vec::from_iter(values.iter().filter_map(|value| password_of_url(value))));
        // Errors and reports quote an output line by line, so a key file never appears in one piece.
        let lines =
            values.iter().flat_map(|value| value.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii));
        let new_lines =
            lines.filter(|line| line.len() >= DISTINCTIVE_LENGTH && !values.iter().any(|it| it == line));
        values.extend(Vec::from_iter(new_lines.map(<[u8]>::to_vec)));
        // Programs and findings quote them.
        let long = values.iter().filter(|value| value.len() >= DISTINCTIVE_LENGTH);
        values.extend(Vec::from_iter(long.filter_map(|value| Some(escaped(value)).filter(|it| it != value))));
        values.retain(|value| !value.is_empty());
        // A value may contain another.
        values.sort_by_key(|value| std::cmp::Reverse(value.len()));
        Secrets(values)
    }

    /// Those of a run's programs. A run has only the names, so the values are read from the environment.
    pub fn of(run: &Summary) -> Secrets {
        let values = Circumstances::of(run).inherited_variables.iter().filter_map(std::env::var_os);
        Secrets::new(values.map(|it| it.into_encoded_bytes()).collect())
    }

    /// The text without the distinctive values.
    pub fn masked(&self, text: &str) -> String {
        String::from_utf8_lossy(&self.without_distinctive(text.as_bytes())).into_owned()
    }

    /// An argument or a reply without the values, or the beginning of one at which the record has cut it.
    pub fn masked_word(&self, word: &[u8]) -> Vec<u8> {
        if word.len() >= SHORTEST_MASKED && self.0.iter().any(|value| value == word) {
            return MASK.into();
        }
        let kept = word.strip_suffix(CUT_MARK.as_bytes()).unwrap_or_default();
        let mut starts = 0..(kept.len() + 1).saturating_sub(SHORTEST_MASKED);
        match starts.find(|at| self.0.iter().any(|value| value.starts_with(&kept[*at..]))) {
            Some(at) => {
                [&self.without_distinctive(&kept[..at])[..], MASK.as_bytes(), CUT_MARK.as_bytes()].concat()
            }
            None => self.without_distinctive(word),
        }
    }

    /// Servers and reports cut what they quote, so a long beginning of a value counts as the value.
    fn without_distinctive(&self, mut rest: &[u8]) -> Vec<u8> {
        if self.is_empty() {
            return rest.to_vec();
        }
        let mut shown = Vec::new();
        while !rest.is_empty() {
            let matches = self.0.iter().filter_map(|value| {
                let length = value.iter().zip(rest).take_while(|(one, other)| one == other).count();
                let is_cut = length >= SHORTEST_MASKED && rest[length..].starts_with(CUT_MARK.as_bytes());
                (is_cut || length >= value.len().clamp(DISTINCTIVE_LENGTH, 3 * DISTINCTIVE_LENGTH))
                    .then_some(length)
            });
            let (part, length) = matches.max().map_or((&rest[..1], 1), |length| (MASK.as_bytes(), length));
            shown.extend(part);
            rest = &rest[length..];
        }
        shown
    }

    /// A writer that hides the distinctive values, also as JSON writes them. Flush it at the end.
    pub fn hidden_from<W: Write>(&self, sink: W) -> impl Write + use<W> {
        // Stars inside a number would make JSON invalid.
        let texts =
            self.0.iter().filter(|it| it.len() >= DISTINCTIVE_LENGTH && !it.iter().all(u8::is_ascii_digit));
        let forms = texts.flat_map(|value| [escaped(value), value.clone()]);
        MaskingWriter { sink, secrets: Secrets(forms.collect()), held: Vec::new() }
    }

    /// Whether there is nothing to hide.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Hides distinctive values anywhere, and the others where they are a whole string of RESP.
    pub fn hide(&self, bytes: &mut [u8]) {
        for value in &self.0 {
            let head = if value.len() < DISTINCTIVE_LENGTH {
                format!("${}\r\n", value.len())
            } else {
                String::new()
            };
            for at in 0..bytes.len() {
                if bytes[at..].starts_with(value) && bytes[..at].ends_with(head.as_bytes()) {
                    bytes[at..][..value.len()].fill(b'*');
                }
            }
        }
    }
}

/// Masks the values in all texts: findings and explanations quote keys and output too.
pub fn mask_json(value: &mut Value, secrets: &Secrets) {
    match value {
        _ if secrets.is_empty() => {}
        Value::String(text) => *text = secrets.masked(text),
        Value::Array(items) => items.iter_mut().for_each(|it| mask_json(it, secrets)),
        Value::Object(fields) => fields.values_mut().for_each(|it| mask_json(it, secrets)),
        _ => {}
    }
}

struct MaskingWriter<W> {
    sink: W,
    secrets: Secrets,
    /// The last bytes, which may be the beginning of a value.
    held: Vec<u8>,
}

impl<W: Write> Write for MaskingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(longest) = self.secrets.0.iter().map(Vec::len).max() else { return self.sink.write(bytes) };
        self.held.extend_from_slice(bytes);
        if self.held.len() > 16 * longest {
            self.secrets.hide(&mut self.held);
            self.sink.write_all(self.held.drain(..self.held.len() - longest).as_slice())?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.secrets.hide(&mut self.held);
        self.sink.write_all(&std::mem::take(&mut self.held))?;
        self.sink.flush()
    }
}

/// As between the quotes of JSON, and of most languages.
fn escaped(value: &[u8]) -> Vec<u8> {
    let quoted = Value::from(String::from_utf8_lossy(value)).to_string();
    quoted.as_bytes()[1..quoted.len() - 1].to_vec()
}

/// The decoded password in `redis://user:password@host`.
fn password_of_url(value: &[u8]) -> Option<Vec<u8>> {
    let login = str::from_utf8(value).ok()?.split_once("://")?.1.rsplit_once('@')?.0;
    let mut parts = login.split_once(':').map_or(login, |(_, password)| password).split('%');
    let mut password = Vec::from(parts.next()?);
    for part in parts {
        let escape =
            part.split_at_checked(2).and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest)));
        let (byte, rest) = escape.unwrap_or((b'%', part));
        password.push(byte);
        password.extend(rest.bytes());
    }
    Some(password)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_of_a_value_is_masked_where_a_quote_is_cut() {
        let secrets = Secrets::new(vec!["open sesame".into()]);
        assert_eq!(secrets.masked("open season, open ses…"), "open season, ***…");
    }

    #[test]
    fn a_short_value_is_hidden_only_as_a_whole_string() {
        let mut message = *b"*3\r\n$1\r\n1\r\n$2\r\n11\r\n$3\r\na@b\r\n";
        Secrets::new(vec!["1".into(), "".into(), "redis://u:a%40b@n1".into()]).hide(&mut message);
        assert_eq!(&message, b"*3\r\n$1\r\n*\r\n$2\r\n11\r\n$3\r\n***\r\n");
    }

    #[test]
    fn a_value_is_hidden_across_writes_and_in_json() {
        let mut file = Vec::new();
        let mut writer = Secrets::new(vec![r#"two"words"#.into()]).hidden_from(&mut file);
        r#"two"words, two\"words, "#.repeat(50).bytes().for_each(|byte| writer.write_all(&[byte]).unwrap());
        writer.flush().unwrap();
        drop(writer);
        assert_eq!(file, "*********, **********, ".repeat(50).as_bytes());
    }
}
