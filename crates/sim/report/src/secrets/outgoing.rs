//! The last filter of all output: the terminal, JSON, the text in HTML and XML, and stored results.
//!
//! It belongs to the process and not to a run, because an error can quote a program and has no run. A library's process
//! never fills it.

use std::borrow::Cow;
use std::io::{self, Write};
use std::sync::{LazyLock, PoisonError, RwLock, RwLockReadGuard};

use serde_json::Value;

use super::{Secrets, mask_json};

static HIDDEN: LazyLock<RwLock<Secrets>> = LazyLock::new(RwLock::default);

/// Masks these secrets from now on, in place of the earlier ones.
pub fn hide(secrets: Secrets) {
    *HIDDEN.write().unwrap_or_else(PoisonError::into_inner) = secrets;
}

/// The secrets that are masked.
pub fn secrets() -> Secrets {
    hidden().clone()
}

/// A text for people without the secrets.
pub fn text(text: &str) -> Cow<'_, str> {
    hidden().masked_if_needed(text)
}

/// Masks the secrets in the strings of a JSON value. Its keys and numbers stay, so that it can still be read.
pub fn json(value: &mut Value) {
    mask_json(value, &hidden());
}

/// The text of a scenario or of a stored command, without the passwords of its programs.
pub fn definition(text: &str) -> Cow<'_, str> {
    hidden().masked_definition(text)
}

/// Whether a word of a command may get a mask in place of a password.
pub(crate) fn may_mask(word: &str) -> bool {
    let hidden = hidden();
    let mut values = hidden.arguments.iter().map(|password| &password.value).chain(&hidden.passwords.values);
    values.any(|value| word.contains(value))
}

/// The same as [`definition`] for a JSON value. It is masked as text, because an option and its password are two strings of a list.
pub fn json_definition(value: Value) -> Value {
    match definition(&value.to_string()) {
        Cow::Borrowed(_) => value,
        Cow::Owned(masked) => serde_json::from_str(&masked).expect("a mask replaces text inside a string"),
    }
}

/// A result for programs without the secrets. It is one JSON object on each line, a JUnit file, or plain text.
pub fn result(result: &str) -> Cow<'_, str> {
    let hidden = hidden();
    // Its texts have passed `markup::text`, and a value such as `testsuite` must not damage its tags.
    if hidden.is_empty() || result.starts_with("<?xml") {
        return Cow::Borrowed(result);
    }
    Cow::Owned(result.split_inclusive('\n').map(|line| masked_line(line, &hidden)).collect())
}

/// Masks a result line by line while it is written, for one that is too long to be held in memory.
pub fn write_lines(
    sink: &mut dyn Write,
    secrets: &Secrets,
    write: &dyn Fn(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    if secrets.is_empty() {
        return write(sink);
    }
    let mut masking = MaskingWriter { sink, secrets, line: Vec::new() };
    write(&mut masking)?;
    masking.pass_on_line()
}

struct MaskingWriter<'a> {
    sink: &'a mut dyn Write,
    secrets: &'a Secrets,
    /// The beginning of the current line.
    line: Vec<u8>,
}

impl MaskingWriter<'_> {
    fn pass_on_line(&mut self) -> io::Result<()> {
        self.sink.write_all(masked_line(&String::from_utf8_lossy(&self.line), self.secrets).as_bytes())?;
        self.line.clear();
        Ok(())
    }
}

impl Write for MaskingWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend(part);
            if part.ends_with(b"\n") {
                self.pass_on_line()?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.sink.flush()
    }
}

fn masked_line<'a>(line: &'a str, secrets: &Secrets) -> Cow<'a, str> {
    let masked = secrets.masked_if_needed(line);
    if masked == line {
        return masked;
    }
    // A piece of a secret may also be a key or a number, so only the strings of JSON are masked.
    match serde_json::from_str(&secrets.masked_definition(line)) {
        Ok(mut object @ Value::Object(_)) => {
            mask_json(&mut object, secrets);
            Cow::Owned(format!("{object}\n"))
        }
        _ => masked,
    }
}

fn hidden() -> RwLockReadGuard<'static, Secrets> {
    HIDDEN.read().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All tests of the crate share the filter, so these values occur in no other test.
    #[test]
    fn each_format_loses_the_values_and_keeps_its_syntax() {
        let values = ["<quoll&numbat>", "quokkakey", "/srv/wombat", "wallaby-1\nplatypus \"echidna\""];
        let mut secrets = Secrets::new(values.map(Vec::from).to_vec());
        secrets.allow_text("pytest /srv/wombat/tests");
        hide(secrets);
        assert_eq!(text("> platypus \"echidna\" in /srv/wombat"), "> *** in /srv/wombat");
        assert_eq!(crate::markup::text("a <quoll&numbat>"), "a ***");
        assert_eq!(result("{\"quokkakey\":\"a quokkakey\"}\n"), "{\"quokkakey\":\"a ***\"}\n");
        assert_eq!(result("{\"a\":\"platypus \\\"echidna\\\"\"}\n"), "{\"a\":\"***\"}\n");
        assert_eq!(result("::error ::quokkakey\n"), "::error ::***\n");
        assert_eq!(result("<?xml?><quokkakey/>"), "<?xml?><quokkakey/>");
    }

    #[test]
    fn a_value_is_hidden_across_writes_and_a_number_stays() {
        let mut file = Vec::new();
        let secrets = Secrets::new(vec![r#"two"words"#.into(), "1234567890".into()]);
        let lines = "{\"at\":1234567890,\"a\":\"1234567890 two\\\"words\"}\ntwo\"words";
        let write = |sink: &mut dyn Write| lines.bytes().try_for_each(|byte| sink.write_all(&[byte]));
        write_lines(&mut file, &secrets, &write).unwrap();
        assert_eq!(String::from_utf8(file).unwrap(), "{\"at\":1234567890,\"a\":\"*** ***\"}\n***");
    }
}
