//! Reads what the program has printed. No other part of the judge does, and nothing here can make a bug.

use std::borrow::Cow;

use rcsim_observe::program_failure::{FailureKind, ProgramFailure, TestRunner, without_colours};
use rcsim_observe::summary::{ProgramRun, Said};
use rcsim_report::rounded;
use serde_json::Value;

use super::errors::defeats;
use super::facts::Evidence;
use super::record::{RECOVERY_NS, Record};
use crate::suite::{TestReport, marks_failed_test};
use crate::{Ending, Observed};

/// A clean-up sends these, so they do not show that a test has carried on.
const CLEAN_UP: [&str; 4] = ["DEL", "UNLINK", "SCAN", "KEYS"];

/// What Jest, Mocha, Vitest, `node --test`, AVA, Jasmine, pytest-timeout and Go print when they end a test.
const RUNNER_TIMEOUTS: [&str; 12] = [
    "Exceeded timeout of ",
    "ms exceeded. For async tests",
    "Test timed out in ",
    "Hook timed out in ",
    "test timed out after ",
    "Timed out while running tests",
    "Test timeout exceeded",
    "Timeout - Async function did not complete",
    "from pytest-timeout",
    "Failed: Timeout >",
    "testTimeoutFailure",
    "TestTimedOutException",
];

/// The failures in the output of a run that has not passed.
pub(super) struct Output<'a> {
    run: &'a Observed,
    /// In the order of the runner's report, or else in that in which they were printed.
    pub(super) failures: Vec<ProgramFailure>,
    /// The printed form of those that were taken from a report.
    printed: Vec<ProgramFailure>,
    /// The times of those, which are the first of `failures`, in ns.
    reported_ns: Vec<u64>,
}

impl<'a> Output<'a> {
    pub(super) fn of(run: &'a Observed) -> Output<'a> {
        let text = &*without_go_events(run.ending.output().unwrap_or_default());
        let mut failures = ProgramFailure::all_in(text);
        let mut printed = Vec::new();
        // A script may have ignored the runner's failure, or have tried it again.
        let report =
            if run.ending == Ending::Passed { TestReport::default() } else { TestReport::of(&run.summary) };
        let reported_ns = report.failures_ns();
        if !reported_ns.is_empty() {
            let is_replaced = |it: &ProgramFailure| match it.address.runner {
                _ if it.test.is_none() => true,
                TestRunner::Jest | TestRunner::Mocha => report.can_stop(),
                runner => report.has_runner(runner),
            };
            (printed, failures) = failures.into_iter().partition(is_replaced);
            failures.splice(..0, report.failures());
        }
        if failures.iter().all(|it| !it.is_assertion) {
            let mut logged = ProgramFailure::last_assertion_in(text);
            // A promise library may only log an assertion, and let its test time out. That test is then known.
            if let (Some(logged), [only]) = (&mut logged, &report.failures()[..]) {
                logged.test.clone_from(&only.test);
                logged.address.clone_from(&only.address);
            }
            failures.extend(logged);
        }
        // The last line of a program that still runs is no failure.
        if run.ending.is_hang() {
            failures.retain(|it| it.test.is_some() || it.kind() != FailureKind::Unknown);
        }
        Output { run, failures, printed, reported_ns }
    }

    /// The failure that a finding quotes: that of the first test which has done more than to die of an error. So a test that
    /// gave up hides no failed assertion, and the tests that fail in the wake of another do not give the finding its name.
    pub(super) fn quoted(&self) -> Option<&ProgramFailure> {
        let is_suspect =
            |it: &&ProgramFailure| matches!(it.kind(), FailureKind::Assertion | FailureKind::Crash);
        let Some(first) = self.failures.iter().find(is_suspect) else { return self.failures.first() };
        // pytest and unittest print all errors before the failed checks, so their printed order says nothing.
        let is_ordered = self.reported_time_ns(first).is_some()
            || !matches!(first.address.runner, TestRunner::Pytest | TestRunner::Other);
        let is_related = |it: &&ProgramFailure| !is_ordered || it.test.is_none() || it.test == first.test;
        self.failures.iter().filter(is_related).find(|it| it.is_assertion).or(Some(first))
    }

    /// The quoted failure as its runner has printed it, if it was taken from a report.
    pub(super) fn quoted_as_printed(&self) -> Option<&ProgramFailure> {
        let quoted = self.quoted()?;
        self.printed.iter().find(|it| it.test.is_some() && it.test == quoted.test)
    }

    /// The first of the failures that a report has replaced.
    pub(super) fn first_as_printed(&self) -> Option<&ProgramFailure> {
        self.printed.first()
    }

    /// Whether the request in this evidence was sent after the quoted failure, and so cannot have caused it.
    pub(super) fn is_too_late(&self, evidence: &Evidence<'_>) -> bool {
        let failed_ns = match &self.failures[..] {
            // Without a report, a printed mark does not show which of several tests it belongs to.
            [only] if only.test.is_some() => self.time_of_failure_ns(),
            _ => self.quoted().and_then(|it| self.reported_time_ns(it)),
        };
        failed_ns.zip(evidence.witness).is_some_and(|(failed_ns, (_, request))| request.sent_ns > failed_ns)
    }

    /// Why the command may not simply have died of an error; `None` if the output shows just that.
    pub(super) fn suspicion(&self) -> Option<Evidence<'a>> {
        let is_understood = matches!(self.run.ending, Ending::ReturnedError(_))
            || !self.failures.is_empty() && self.of_kind(FailureKind::Unknown).is_none();
        if let Some(check) = self.of_kind(FailureKind::Assertion) {
            let is_go = check.place.as_ref().is_some_and(|place| place.contains(".go:"));
            let doubt =
                if is_go { "Go prints a returned error like a failed check" } else { "an assertion failed" };
            Some(Evidence::saying(format!("{doubt}, so check how that error was handled")))
        } else if is_understood {
            self.crash()
        } else {
            Some(Evidence::saying(
                "the output does not show whether the program died of that error".to_owned(),
            ))
        }
    }

    pub(super) fn crash(&self) -> Option<Evidence<'a>> {
        self.of_kind(FailureKind::Crash)?;
        Some(Evidence::saying("the program then crashed on a value that it did not expect".to_owned()))
    }

    pub(super) fn timeout(&self) -> Option<Evidence<'a>> {
        let sentence = "that error did not end the test, which waited until its runner's timeout";
        self.has_timeout().then(|| Evidence::saying(sentence.to_owned()))
    }

    /// Whether a runner has ended a test, and no assertion or crash has.
    pub(super) fn has_only_timeouts(&self) -> bool {
        self.has_timeout()
            && self.of_kind(FailureKind::Assertion).or(self.of_kind(FailureKind::Crash)).is_none()
    }

    /// Whether the output shows neither a failed test nor an exception.
    pub(super) fn is_not_understood(&self) -> bool {
        matches!(self.run.ending, Ending::Failed(_))
            && self.failures.iter().all(|it| it.test.is_none() && it.kind() == FailureKind::Unknown)
    }

    /// Whether the first failure is a timeout. A later one, as of a teardown, may only follow from the first.
    fn has_timeout(&self) -> bool {
        let text = match self.failures.first() {
            Some(first) if first.test.is_some() => &first.line,
            _ => self.run.ending.output().unwrap_or_default(),
        };
        RUNNER_TIMEOUTS.iter().any(|words| text.contains(words))
    }

    /// What the application has done between a request that failed for good and the failure of its test.
    pub(super) fn work_after_error(&self, record: &Record<'a>) -> Option<Evidence<'a>> {
        let defeats = defeats(record);
        let first = defeats.first()?;
        let failed_ns = self.time_of_failure_ns()?;
        let later_work = record.attempts.recent().find(|call| {
            call.is_answered()
                && !call.is_any(&CLEAN_UP)
                // A resend is the client's doing, as with the other commands of a pipeline.
                && call.request.resend().is_none()
                && Some(call.request.sent_ns) >= first.request.ended_ns
                && call.request.ended_ns <= Some(failed_ns)
        });
        if let Some(call) = later_work {
            return Some(Evidence::at(call, format!("the application went on with {}", record.name(call))));
        }
        let last_error_ns = defeats.iter().filter_map(|it| it.request.ended_ns).max()?;
        let idle_ns = failed_ns.saturating_sub(last_error_ns.max(record.healthy_ns?));
        (idle_ns >= RECOVERY_NS).then(|| {
            Evidence::saying(format!(
                "the program failed only when the cluster had been healthy for {}",
                rounded(idle_ns)
            ))
        })
    }

    /// The last line of a command that has failed.
    pub(super) fn last_line(&self) -> Option<&'a str> {
        if self.run.ending.is_hang() {
            return None;
        }
        self.run.ending.output()?.lines().map(str::trim).rfind(|line| !line.is_empty())
    }

    fn of_kind(&self, kind: FailureKind) -> Option<&ProgramFailure> {
        self.failures.iter().find(|it| it.kind() == kind)
    }

    /// When one of its failures has occurred, in ns; `None` unless a runner has reported that one.
    fn reported_time_ns(&self, failure: &ProgramFailure) -> Option<u64> {
        let position = self.failures.iter().position(|it| std::ptr::eq(it, failure))?;
        self.reported_ns.get(position).copied()
    }

    /// When the first failure occurred, in ns; `None` if the output does not show that.
    pub(super) fn time_of_failure_ns(&self) -> Option<u64> {
        if let Some(first_ns) = self.reported_ns.first() {
            return Some(*first_ns);
        }
        let summary = &self.run.summary;
        let text = self.run.ending.output()?;
        match summary.programs.iter().rfind(|it| it.shown() == text) {
            Some(program) => time_of_printing_ns(self.failures.first()?, program),
            // A Rust test ends its run when it fails.
            None => summary.programs.is_empty().then_some(summary.sim_ns),
        }
    }
}

/// `go test -json` wraps each piece of its usual output in an event.
fn without_go_events(output: &str) -> Cow<'_, str> {
    if !output.contains(r#""Action":"output""#) {
        return Cow::Borrowed(output);
    }
    let unwrapped = |line: &str| match serde_json::from_str::<Value>(line) {
        Ok(event) if event["Action"].is_string() => event["Output"].as_str().unwrap_or_default().to_owned(),
        _ => line.to_owned(),
    };
    Cow::Owned(output.split_inclusive('\n').map(unwrapped).collect())
}

/// A test runner may print a failure long after it has occurred, so only its mark for the failed test counts.
fn time_of_printing_ns(failure: &ProgramFailure, run: &ProgramRun) -> Option<u64> {
    let is_printed_late = failure.test.is_some() && failure.address.runner != TestRunner::Uncaptured;
    let mut ended_lines = 0;
    let mut line = String::new();
    let shows_it = |said: &&Said| {
        said.text.split_inclusive('\n').any(|part| {
            line.push_str(part);
            let is_shown = match is_printed_late {
                true => marks_failed_test(without_colours(&line).trim_end()),
                false => !failure.span.is_empty() && ended_lines >= failure.span.start,
            };
            if part.ends_with('\n') {
                ended_lines += 1;
                line.clear();
            }
            is_shown
        })
    };
    run.output.iter().find(shows_it).map(|said| said.at_ns)
}
