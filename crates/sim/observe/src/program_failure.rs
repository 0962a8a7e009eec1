//! Finds the failures in a program's output. The judge and the reports quote the same ones.
//!
//! | Module | Contents |
//! |---|---|
//! | `runners` | the failed tests in the output of test runners |
//! | `names` | the file and the suites of a failed test |
//! | `reported` | the same from the fields of a runner's report |
//! | `traces` | exceptions and panics, with their stack traces |

mod names;
mod reported;
mod runners;
mod traces;

use std::ops::Range;

pub use reported::ReportedError;

/// A failed test, or the exception or panic that has ended a program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProgramFailure {
    /// The test's name, if a runner has printed one.
    pub test: Option<String>,
    /// Where that test is, as far as its name does not say so.
    pub address: TestAddress,
    /// The line that says most: `AssertionError: counted twice`.
    pub line: String,
    /// `file:line`, outside of libraries if the trace has such a frame.
    pub place: Option<String>,
    /// Whether a check has failed. All messages of Go's tests count; Rust's `assert!` with its own text does not, since
    /// it prints the same as `panic!`.
    pub is_assertion: bool,
    /// The source code at that place and the rest of the message, as far as they were printed.
    pub details: Vec<String>,
    /// The messages of a Go test just before `line`. Its logs look like its errors, so any of them may be the failure.
    pub earlier_messages: Vec<String>,
    /// The lines of the output that it sums up, counted from 0.
    pub span: Range<usize>,
}

/// What tells a test from others with the same name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TestAddress {
    /// The runner that has printed the failure.
    pub runner: TestRunner,
    /// The test's file as it was printed, which may be an absolute path.
    pub file: Option<String>,
    /// Its suites and its own name. The cases of a parametrised pytest test have the same one.
    pub name: String,
}

/// The formats in which failed tests are recognised.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum TestRunner {
    /// pytest.
    Pytest,
    /// The TAP reporter of `node --test`.
    Tap,
    /// The default reporter of `node --test`.
    NodeSpec,
    /// Jest.
    Jest,
    /// Mocha.
    Mocha,
    /// `go test` or `cargo test`, which print no file beside a test's name.
    Compiled,
    /// Rust tests that print their panics as they occur: with nextest, with `--nocapture`, or before an abort.
    Uncaptured,
    /// unittest, Vitest or JUnit, whose names have the module, the file or the class; or no runner at all.
    #[default]
    Other,
}

/// What kind of failure the text describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// A check has failed.
    Assertion,
    /// The program's own code has tripped over a value, as in a `TypeError`.
    Crash,
    /// Any other exception or returned error has ended it.
    Error,
    /// The text does not show which of these it is.
    Unknown,
}

/// The exceptions that a language raises by itself when code gets a value that it does not expect.
const CRASHES: [&str; 11] = [
    "TypeError",
    "ReferenceError",
    "SyntaxError",
    "AttributeError",
    "KeyError",
    "IndexError",
    "NameError",
    "UnboundLocalError",
    "ValueError",
    "ZeroDivisionError",
    "NullPointerException",
];

impl ProgramFailure {
    /// The failures in the output of a program that is known to have failed. If none is recognised, its last line
    /// stands for one; so there is none only for a blank output.
    pub fn all_in(output: &str) -> Vec<ProgramFailure> {
        let output = without_colours(output);
        let lines = Vec::from_iter(output.lines().map(str::trim_end));
        let mut tests = runners::failed_tests(&lines);
        if !tests.is_empty() {
            names::complete(&mut tests, &lines);
            return tests;
        }
        Vec::from_iter(traces::last_in(&lines).or_else(|| {
            let logged = lines.iter().rposition(|line| logged_exception(line).is_some());
            let at = logged.or_else(|| lines.iter().rposition(|line| !line.is_empty()))?;
            Some(ProgramFailure::saying(lines[at]))
        }))
    }

    /// The last failed assertion that an output shows anywhere. A log line or a later test often follows it.
    pub fn last_assertion_in(output: &str) -> Option<ProgramFailure> {
        let output = without_colours(output);
        let lines = Vec::from_iter(output.lines().map(str::trim_end));
        traces::last_assertion_in(&lines)
    }

    /// The last exception or panic in an output, whichever test it belongs to.
    pub fn last_exception_in(output: &str) -> Option<ProgramFailure> {
        let output = without_colours(output);
        traces::last_in(&Vec::from_iter(output.lines().map(str::trim_end)))
    }

    /// Its line, after the earlier messages that may be the failure instead.
    pub fn quote(&self) -> String {
        Vec::from_iter(self.earlier_messages.iter().chain([&self.line]).map(String::as_str)).join(" / ")
    }

    /// What kind of failure it is.
    pub fn kind(&self) -> FailureKind {
        let class = self.exception().and_then(|name| name.rsplit('.').next());
        let is_panic = self.place.as_ref().is_some_and(|place| place.contains(".rs:"));
        if self.is_assertion {
            FailureKind::Assertion
        } else if self.line.starts_with("called `Result::unwrap()`") {
            FailureKind::Error
        } else if class.is_some_and(|name| CRASHES.contains(&name))
            || self.line.starts_with("called `Option::unwrap()`")
            || self.line.starts_with("panic: runtime error")
        {
            FailureKind::Crash
        } else if !is_panic && (class.is_some() || self.place.is_some()) {
            FailureKind::Error
        } else {
            FailureKind::Unknown
        }
    }

    /// The class of the exception in its line.
    pub fn exception(&self) -> Option<&str> {
        traces::exception_at_start(&self.line).or_else(|| logged_exception(&self.line))
    }

    fn saying(line: &str) -> ProgramFailure {
        let failure = ProgramFailure { line: line.trim().to_owned(), ..ProgramFailure::default() };
        let is_check = |name: &str| name.contains("Assertion") || name.ends_with("ComparisonFailure");
        let is_assertion = failure.exception().is_some_and(is_check)
            || failure.line.contains(": Assertion `")
            || ["assert ", "assertion ", "expect(", "Failed: DID NOT"]
                .iter()
                .any(|it| failure.line.starts_with(it));
        ProgramFailure { is_assertion, ..failure }
    }
}

/// The text without the escape sequences that set colours or move the cursor.
pub fn without_colours(text: &str) -> String {
    let mut parts = text.split("\u{1b}[");
    let first = parts.next().into_iter();
    let rest = parts.map(|part| {
        let end = part.trim_start_matches(|it| matches!(it, ' '..='?'));
        end.strip_prefix(|it| matches!(it, '@'..='~')).unwrap_or(part)
    });
    first.chain(rest).collect()
}

fn logged_exception(line: &str) -> Option<&str> {
    let mut labels = line.split_whitespace().filter_map(|word| word.strip_suffix(':'));
    labels.find(|word| word.ends_with("Error") || word.ends_with("Exception"))
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn trimmed(lines: &mut dyn Iterator<Item = &str>) -> Vec<String> {
    lines.map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests;
