//! The last filter of all output: the terminal, JSON, the text in HTML and XML, and stored results.
//!
//! It belongs to the process and not to a run, because an error can quote a program and has no run. A library's process
//! never fills it.

use std::borrow::Cow;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use serde_json::Value;

use super::{Secrets, mask_json};

static HIDDEN: RwLock<Secrets> = RwLock::new(Secrets(Vec::new()));

/// Masks these values from now on, except those in `public`: the text that repeat commands and saved scenarios must
/// contain in order to work.
pub fn hide(secrets: Secrets, public: &str) {
    let mut hidden = HIDDEN.write().unwrap_or_else(PoisonError::into_inner);
    for value in secrets.0 {
        let is_public = Secrets(vec![value.clone()]).masked(public) != public;
        if !is_public && !hidden.0.contains(&value) {
            hidden.0.push(value);
        }
    }
}

/// A text for people without the hidden values.
pub fn text(text: &str) -> Cow<'_, str> {
    let hidden = hidden();
    if hidden.is_empty() { Cow::Borrowed(text) } else { Cow::Owned(hidden.masked(text)) }
}

/// Masks the hidden values in the strings of a JSON value. Its keys and numbers stay, so that it can still be read.
pub fn json(value: &mut Value) {
    mask_json(value, &hidden());
}

/// A result for programs without the hidden values. It is one JSON object on each line, a JUnit file, or plain text.
pub fn result(result: &str) -> Cow<'_, str> {
    let hidden = hidden();
    // Its texts have passed `markup::text`, and a value such as `testsuite` must not damage its tags.
    if hidden.is_empty() || result.starts_with("<?xml") {
        return Cow::Borrowed(result);
    }
    result.split_inclusive('\n').map(|line| masked_line(line, &hidden)).collect()
}

fn masked_line(line: &str, secrets: &Secrets) -> String {
    let masked = secrets.masked(line);
    if masked == line {
        return masked;
    }
    match serde_json::from_str(line) {
        Ok(mut object @ Value::Object(_)) => {
            mask_json(&mut object, secrets);
            format!("{object}\n")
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
        let values = ["<open&sesame>", "quokkakey", "/srv/wombat", "first line\nsecond \"line\""];
        hide(Secrets::new(values.map(Vec::from).to_vec()), "pytest /srv/wombat/tests");
        assert_eq!(text("> second \"line\" in /srv/wombat"), "> *** in /srv/wombat");
        assert_eq!(crate::markup::text("a <open&sesame>"), "a ***");
        assert_eq!(result("{\"quokkakey\":\"a quokkakey\"}\n"), "{\"quokkakey\":\"a ***\"}\n");
        assert_eq!(result("{\"a\":\"second \\\"line\\\"\"}\n"), "{\"a\":\"***\"}\n");
        assert_eq!(result("::error ::quokkakey\n"), "::error ::***\n");
        assert_eq!(result("<?xml?><quokkakey/>"), "<?xml?><quokkakey/>");
    }
}
