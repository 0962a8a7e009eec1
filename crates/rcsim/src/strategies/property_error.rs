//! The error of a property: its smallest failing case, or why its cases show nothing.

use std::fmt;

use rcsim_observe::Verdict;
use rcsim_runner::KnownWeaknesses;

use super::Case;
use super::case_loop::Counterexample;
use super::trial::{Culprit, Trial};
use crate::failure::{FailedTest, UsedServers};
use crate::{Failure, rerun};

/// A property has failed, or its cases could not show that it holds.
pub struct PropertyError {
    case: Option<Box<Case>>,
    failure: Option<Box<Failure>>,
    /// The lines after the report of the failure, or the whole message without one.
    lines: Vec<String>,
    /// Whether a case has refuted the property. An invalid or an inconclusive case has not.
    pub(super) is_refuted: bool,
}

impl PropertyError {
    /// The smallest failing case; `None` if no case has failed.
    pub fn case(&self) -> Option<&Case> {
        self.case.as_deref()
    }

    /// The report and the summary of that case; `None` also if a panic has ended its run.
    pub fn failure(&self) -> Option<&Failure> {
        self.failure.as_deref()
    }

    pub(super) fn not_judged(why: impl fmt::Display) -> PropertyError {
        PropertyError { case: None, failure: None, lines: vec![why.to_string()], is_refuted: false }
    }

    /// The error for a case that has not passed.
    pub(super) fn of(found: Counterexample<Trial>, known_weaknesses: KnownWeaknesses) -> PropertyError {
        // `RCSIM_CASE` would give this case to every property of the test. The seed alone repeats the right one.
        let command = found.test_command(false);
        let Counterexample { case, failed, keeping, .. } = found;
        let scenario = case.scenario_to_hold();
        let case = Some(Box::new(case));
        let mut error = match failed {
            Trial::Failed { culprit, message, summary } => {
                let is_refuted = !matches!(culprit, Culprit::Verdict(Verdict::Vacuous | Verdict::Unknown));
                let servers = UsedServers::default();
                let test = FailedTest {
                    servers,
                    known_weaknesses,
                    finds_cause: true,
                    test_command: &|| command.clone(),
                };
                let failure = Some(Box::new(Failure::of_test(message, *summary, &scenario, test)));
                PropertyError { case, failure, lines: Vec::new(), is_refuted }
            }
            Trial::Panicked(message) => {
                let saved = rerun::save_own_faults(&scenario).map(|path| path.display().to_string());
                let lines = vec![
                    format!("a case has {message}"),
                    format!("its scenario: {}", saved.unwrap_or_else(|why| why)),
                    format!("to repeat the test:\n{command}"),
                ];
                PropertyError { case, failure: None, lines, is_refuted: true }
            }
            Trial::Invalid(errors) => PropertyError::not_judged(format!("a case is not valid:\n{errors}")),
            Trial::Passed(_) => unreachable!("a case that has passed is no error"),
        };
        error.lines.extend(keeping);
        error
    }

    pub(super) fn with_line(mut self, line: String) -> PropertyError {
        self.lines.push(line);
        self
    }
}

impl fmt::Display for PropertyError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(failure) = &self.failure {
            fmt::Display::fmt(failure, formatter)?;
            if !self.lines.is_empty() {
                writeln!(formatter)?;
            }
        }
        formatter.write_str(&self.lines.join("\n"))
    }
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for PropertyError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl std::error::Error for PropertyError {}
