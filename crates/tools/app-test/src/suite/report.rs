//! Reads the report of Jest, Mocha or pytest, which `reporter.cjs` or `reporter.py` writes as one line of JSON for each event.
//!
//! | `event` | Meaning |
//! |---|---|
//! | `started` | The `runner` begins with its tests. |
//! | `passed` | The test with `file` and `names` has passed, and its teardown is over. |
//! | `failed` | A test or a hook has an error. One test can have several. |
//! | `concurrent` | Some tests run side by side. |
//! | `stopped` | The remaining tests are skipped, because one has failed. |
//! | `stuck` | A stopped runner was ended, because its teardown had timed out and it still did not exit. |

use rcsim_observe::Summary;
use rcsim_observe::program_failure::{ProgramFailure, ReportedError, TestRunner};
use serde_json::Value;

use super::Test;
use crate::result::texts;

const REPORTER: &str = include_str!("reporter.cjs");
/// The plugin that pytest has to load. It skips no test.
pub const PYTEST_REPORTER: &str = include_str!("reporter.py");

/// What a runner does when a test has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterFailure {
    /// It finishes the test's teardown, and skips the other tests.
    Stop,
    /// It follows its own settings.
    Continue,
}

/// The events of one run, each with its time in ns.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestReport {
    events: Vec<(u64, Event)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Started(TestRunner),
    /// With the test's file and names.
    Passed(String),
    Failed(Box<ReportedError>),
    Stopped,
    Stuck,
    /// Tests are concurrent, or a line cannot be read. Either way, their order is not known.
    Doubt,
}

/// The module that Jest and Mocha have to load.
pub fn reporter_source(after_failure: AfterFailure) -> String {
    let stops = after_failure == AfterFailure::Stop;
    format!("{REPORTER}module.exports.install({{ stopsAtFailure: {stops} }});\n")
}

impl TestReport {
    /// It is empty if no runner has loaded the reporter.
    pub(crate) fn of(run: &Summary) -> TestReport {
        let applications = run.applications.iter();
        TestReport { events: applications.flat_map(|it| TestReport::read(&it.test_report).events).collect() }
    }

    pub(crate) fn read(lines: &[(u64, Vec<u8>)]) -> TestReport {
        TestReport { events: lines.iter().map(|(at_ns, line)| (*at_ns, Event::read(line))).collect() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// In the order in which they occurred.
    pub(crate) fn failures(&self) -> Vec<ProgramFailure> {
        let mut runner = TestRunner::Other;
        let mut failures = Vec::new();
        for (_, event) in &self.events {
            match event {
                Event::Started(started) => runner = *started,
                Event::Failed(error) => {
                    failures.push(ReportedError { runner, ..(**error).clone() }.to_failure())
                }
                _ => {}
            }
        }
        failures
    }

    /// The time of each of those, in ns.
    pub(crate) fn failures_ns(&self) -> Vec<u64> {
        let failures = self.events.iter().filter(|(_, event)| matches!(event, Event::Failed(_)));
        failures.map(|(at_ns, _)| *at_ns).collect()
    }

    /// Whether it comes from a reporter that skips the tests after a failed one.
    pub(crate) fn can_stop(&self) -> bool {
        self.has_runner(TestRunner::Jest) || self.has_runner(TestRunner::Mocha)
    }

    pub(crate) fn has_runner(&self, runner: TestRunner) -> bool {
        self.events.iter().any(|(_, event)| *event == Event::Started(runner))
    }

    /// Whether the reporter has skipped tests.
    pub(crate) fn is_stopped(&self) -> bool {
        self.events.iter().any(|(_, event)| *event == Event::Stopped)
    }

    /// Whether the runner might never have ended, even with all its tests.
    pub(crate) fn is_stuck(&self) -> bool {
        self.events.iter().any(|(_, event)| *event == Event::Stuck)
    }

    /// `None` unless one runner has passed its tests one after the other.
    pub(super) fn passed_tests(&self) -> Option<Vec<Test>> {
        let [(_, Event::Started(_)), results @ ..] = &self.events[..] else { return None };
        let mut tests = Vec::<Test>::new();
        for (at_ns, event) in results {
            let Event::Passed(name) = event else { return None };
            let earliest_ns = tests.last().map_or(0, |it| it.printed_ns);
            tests.push(Test { name: name.clone(), earliest_ns, printed_ns: *at_ns, end: 0 });
        }
        Some(tests)
    }
}

impl Event {
    pub(super) fn read(line: &[u8]) -> Event {
        let json = serde_json::from_slice(line).unwrap_or(Value::Null);
        let text = |key: &str| json[key].as_str().map(str::to_owned);
        match json["event"].as_str() {
            Some("started") if json["runner"] == "jest" => Event::Started(TestRunner::Jest),
            Some("started") if json["runner"] == "pytest" => Event::Started(TestRunner::Pytest),
            Some("started") => Event::Started(TestRunner::Mocha),
            Some("passed") => Event::Passed(format!("{} {}", json["file"], json["names"])),
            Some("failed") => Event::Failed(Box::new(ReportedError {
                runner: TestRunner::Other,
                file: text("file"),
                names: texts(&json["names"]).unwrap_or_default(),
                phase: text("phase"),
                class: text("class"),
                code: text("code"),
                message: text("message").unwrap_or_default(),
                frames: text("frames").unwrap_or_default(),
                is_matcher: json["isMatcher"] == true,
                values: text("expected").zip(text("actual")),
            })),
            Some("stopped") => Event::Stopped,
            Some("stuck") => Event::Stuck,
            _ => Event::Doubt,
        }
    }
}
