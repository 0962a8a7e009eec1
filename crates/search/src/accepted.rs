//! The file of accepted findings, which keeps CI green until something new appears.

use crate::judge::LONGEST_ID_MESSAGE;
use crate::{Failure, Finding, Outcome};

/// Each line is the ID of a finding, or its beginning and a `*`. A line that begins with `#` is a comment.
#[derive(Clone, Debug, Default)]
pub struct Accepted(Vec<String>);

impl Accepted {
    /// Reads the text of a file.
    ///
    /// # Errors
    /// The number of the first wrong line, and what is wrong with it.
    pub fn parse(text: &str) -> Result<Accepted, (usize, String)> {
        let (titles, mut lines) = (Outcome::ALL.map(|outcome| outcome.title("")), Vec::new());
        for (line, number) in text.replace("\r\n", "\n").split(['\n', '\r']).zip(1..) {
            let line = Vec::from_iter(line.split_whitespace()).join(" ");
            if titles.iter().any(|title| line.starts_with(title)) {
                lines.push(line);
            } else if !line.is_empty() && !line.starts_with('#') {
                return Err((number, format!("a finding begins with one of: {}", titles.join(", "))));
            }
        }
        Ok(Accepted(lines))
    }

    /// The text of a file that accepts these findings.
    pub fn text_for(findings: &[Finding<'_>]) -> String {
        let head =
            "# Findings of `rcsim test` that do not fail it. A * at the end of a line stands for any text.\n";
        findings.iter().flat_map(|it| &it.ids).fold(head.to_owned(), |text, id| text + id + "\n")
    }

    pub(crate) fn covers(&self, failure: &Failure) -> bool {
        self.0.iter().any(|line| accepts_failure(line, failure))
    }

    /// The lines that accept none of these failures.
    pub(crate) fn unused(&self, failures: &[&Failure]) -> Vec<&str> {
        let is_used = |line: &str| failures.iter().any(|failure| accepts_failure(line, failure));
        self.0.iter().map(String::as_str).filter(|line| !is_used(line)).collect()
    }
}

/// A line also accepts a failure under the names that rcsim 0.5 may have given it.
fn accepts_failure(line: &str, failure: &Failure) -> bool {
    // Otherwise `depends on timing*` would come to accept the findings that depend on anything else.
    let is_too_broad = line.starts_with(&Outcome::Depends.title("")) && !line.contains(':');
    accepts(line, &failure.id) || !is_too_broad && failure.former_ids.iter().any(|id| accepts(line, id))
}

fn accepts(line: &str, id: &str) -> bool {
    // Whether pytest names the exception of a bare `assert` depends on its option `--tb`.
    let bare = |text: &str| {
        let text = text.replacen(": AssertionError: assert ", ": assert ", 1);
        // The name has taken a part of the room for the message.
        let (head, message) = text.split_at(text.find(": assert ").map_or(text.len(), |at| at + 2));
        let message = String::from_iter(message.chars().take(LONGEST_ID_MESSAGE - "AssertionError: ".len()));
        format!("{head}{}", message.trim_end())
    };
    match line.strip_suffix('*') {
        Some(beginning) => id.starts_with(beginning) || bare(id).starts_with(&bare(beginning)),
        None => bare(line) == bare(id),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_holds_for_either_traceback_of_pytest() {
        let ids = ["assert # == #", "AssertionError: assert # == #"]
            .map(|it| format!("wrong result: test_a: {it}"));
        let long = ids
            .clone()
            .map(|id| (id + &" or x".repeat(30))[.."wrong result: test_a: ".len() + 100].to_owned());
        assert!(accepts(&long[0], &long[1]) && accepts(&long[1], &long[0]));
        for line in &ids {
            assert!(ids.iter().all(|id| accepts(line, id)), "{line}");
            assert!(!accepts(line, "wrong result: test_a: AssertionError: assert # < #"), "{line}");
        }
    }
}
