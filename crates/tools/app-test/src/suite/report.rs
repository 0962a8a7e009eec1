//! Reads the report of Jest, Mocha or pytest, which `reporter.cjs` or `reporter.py` writes as one line of JSON for each event.
//!
//! | `event` | Meaning |
//! |---|---|
//! | `started` | The `runner` begins with its tests. With `stretches`, their timeouts are longer than they ask for. |
//! | `passed` | The test with `file` and `names` has passed, and its teardown is over. |
//! | `failed` | A test or a hook has an error. One test can have several. |
//! | `concurrent` | Some tests run side by side. |
//! | `stopped` | The remaining tests are skipped, because one has failed. |
//! | `ended` | A test has failed, and no test or hook is at work any more. |
//! | `stuck` | A stopped runner was ended, because its teardown had timed out and it still did not exit. |

use rcsim_observe::Summary;
use rcsim_observe::program_failure::{ProgramFailure, ReportedError, TestRunner};
use rcsim_scenario::{Scenario, Span};
use serde_json::Value;

use super::Test;
use crate::plan::outage;
use crate::result::texts;

const NODE_REPORTER: &str = include_str!("reporter.cjs");
const PYTEST_REPORTER: &str = include_str!("reporter.py");
/// What a test gets after the longest outage. It covers a client's back-off, and the time for which the judge waits.
const RECOVERY: Span = Span::from_secs(30);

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
    Started {
        runner: TestRunner,
        stretches: bool,
    },
    /// With the test's file and names.
    Passed(String),
    Failed(Box<ReportedError>),
    Stopped,
    Ended,
    Stuck,
    /// Tests are concurrent, or a line cannot be read. Either way, their order is not known.
    Doubt,
}

/// The module that Jest and Mocha have to load. It adds `extra_time` to each of their timeouts.
pub fn node_reporter(extra_time: Span, after_failure: AfterFailure) -> String {
    let stops = after_failure == AfterFailure::Stop;
    let extra_ms = extra_time.as_millis();
    format!("{NODE_REPORTER}module.exports.install({{ stopsAtFailure: {stops}, extraMs: {extra_ms} }});\n")
}

/// The plugin that pytest has to load. It skips no test.
pub fn pytest_reporter(extra_time: Span) -> String {
    format!("{PYTEST_REPORTER}\n\nReport.extra_s = {} / 1000\n", extra_time.as_millis())
}

/// What a test needs beyond its own timeout to outlive each outage in a search of this scenario.
pub fn extra_time(scenario: &Scenario) -> Span {
    outage(scenario).saturating_add(RECOVERY)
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
                Event::Started { runner: started, .. } => runner = *started,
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
        self.events
            .iter()
            .any(|(_, event)| matches!(event, Event::Started { runner: own, .. } if *own == runner))
    }

    pub(crate) fn stretches_timeouts(&self) -> bool {
        self.events.iter().any(|(_, event)| matches!(event, Event::Started { stretches: true, .. }))
    }

    /// When the runner has finished its work after a failed test, in ns; `None` if it may still be at work.
    pub(crate) fn end_after_failure_ns(&self) -> Option<u64> {
        let (at_ns, event) = self.events.last()?;
        (*event == Event::Ended).then_some(*at_ns)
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
        let [(_, Event::Started { .. }), results @ ..] = &self.events[..] else { return None };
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
            Some("started") => {
                let runner = match json["runner"].as_str() {
                    Some("jest") => TestRunner::Jest,
                    Some("pytest") => TestRunner::Pytest,
                    _ => TestRunner::Mocha,
                };
                Event::Started { runner, stretches: json["stretches"] == true }
            }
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
            Some("ended") => Event::Ended,
            Some("stuck") => Event::Stuck,
            _ => Event::Doubt,
        }
    }
}
