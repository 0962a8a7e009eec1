//! Makes a failure from the fields of a runner's report, in the form that its printed text would give.

use super::names::pytest_name;
use super::traces::place_among;
use super::{ProgramFailure, TestAddress, TestRunner, trimmed, without_colours};

/// An error of a test or a hook of Jest, Mocha or pytest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReportedError {
    /// The runner.
    pub runner: TestRunner,
    /// The test's file.
    pub file: Option<String>,
    /// Its suites, and then its own name. It is empty for an error outside of all tests.
    pub names: Vec<String>,
    /// For pytest, `setup` or `teardown` if a fixture has failed.
    pub phase: Option<String>,
    /// The error's class; `None` if something else was thrown.
    pub class: Option<String>,
    /// Its code, such as `ERR_ASSERTION`.
    pub code: Option<String>,
    /// Its message, which may have several lines.
    pub message: String,
    /// Its stack trace, with one frame in each line.
    pub frames: String,
    /// Whether one of Jest's matchers has thrown it.
    pub is_matcher: bool,
    /// The value that a check for equality has expected, and the one that it got.
    pub values: Option<(String, String)>,
}

impl ReportedError {
    /// The failure that it stands for. Its `span` is empty.
    pub fn to_failure(&self) -> ProgramFailure {
        let message = without_colours(&self.message);
        let mut details = trimmed(&mut message.lines());
        let first = if details.is_empty() { String::new() } else { details.remove(0) };
        // Jest's own lines are more exact, as in `Expected: not 1`.
        if let Some((expected, actual)) = &self.values
            && !details.first().is_some_and(|it| it.starts_with("Expected"))
        {
            details.splice(..0, [format!("Expected: {expected}"), format!("Received: {actual}")]);
        }
        let failure = ProgramFailure::saying(&self.line(&first));
        let heading = self.name();
        let name =
            if self.runner == TestRunner::Pytest { pytest_name(&heading) } else { &heading }.to_owned();
        ProgramFailure {
            test: Some(heading),
            address: TestAddress { runner: self.runner, file: self.file.clone(), name },
            place: place_among(&Vec::from_iter(self.frames.lines())),
            is_assertion: failure.is_assertion || self.is_matcher,
            details,
            ..failure
        }
    }

    fn line(&self, message: &str) -> String {
        let class = match (self.class.as_deref(), self.code.as_deref()) {
            _ if self.is_matcher => return message.to_owned(),
            (None, _) => return message.to_owned(),
            (Some(class), Some(code @ "ERR_ASSERTION")) => format!("{class} [{code}]"),
            (Some(class), _) => class.to_owned(),
        };
        if message.is_empty() { class } else { format!("{class}: {message}") }
    }

    /// As the runner prints it.
    fn name(&self) -> String {
        match self.runner {
            TestRunner::Jest if self.names.is_empty() => "Test suite failed to run".to_owned(),
            TestRunner::Jest => self.names.join(" › "),
            TestRunner::Pytest => match &self.phase {
                Some(phase) => format!("ERROR at {phase} of {}", self.names.join(".")),
                None => self.names.join("."),
            },
            _ => self.names.join(" > "),
        }
    }
}
