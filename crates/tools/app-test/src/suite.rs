//! The tests of a command, so that a run can end with the test that meets the fault.
//!
//! The run without faults shows when each result was printed. That bounds when each test has begun, and so which tests can
//! have sent a request. If the output leaves any doubt, there is no suite, and all runs go to their end.
//!
//! | Module | Contents |
//! |---|---|
//! | `options` | the options that make a runner print each result, and stop at a failure |
//! | `progress` | reads the results and their times |
//! | `report` | reads the same, and the failures, from the reporter that Jest, Mocha and pytest get |
//! | `watch` | follows the output of a run with a fault |

mod options;
mod progress;
mod report;
mod watch;

use std::ops::Range;
use std::sync::Arc;

use rcsim_observe::Summary;
use rcsim_observe::summary::Said;
use rcsim_scenario::{ActionKind, Scenario};

use options::IN_BAND;
pub use options::{CommandKind, with_runner_options};
pub(crate) use progress::marks_failed_test;
pub(crate) use report::TestReport;
pub use report::{AfterFailure, extra_time, node_reporter, pytest_reporter};
pub use watch::Watch;

/// The tests as they have passed without faults.
#[derive(Clone, Debug)]
pub(crate) struct Suite {
    runner: Runner,
    /// In the order of their results.
    tests: Vec<Test>,
    output: String,
    /// Whether a failed test fails the command. A script may try it again, as in `pytest || pytest --lf`.
    is_failure_final: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Runner {
    Pytest,
    Node,
    Vitest,
    Go,
    Cargo,
    /// Jest, Mocha or pytest with rcsim's reporter. What they print is then ignored.
    Reporting,
    /// It prints a result for each file, so a file counts as one test.
    Jest,
    Mocha,
    Unittest,
}

#[derive(Clone, Debug)]
struct Test {
    /// Empty for pytest, which may print only a dot.
    name: String,
    /// It has not begun earlier. Like the next, in virtual ns.
    earliest_ns: u64,
    printed_ns: u64,
    /// The bytes of output up to the end of its result.
    end: usize,
}

impl Suite {
    /// `None` unless the verdict depends on nothing but the tests of one program.
    pub(crate) fn of(base: &Scenario, calm: &Summary, kind: CommandKind) -> Option<Suite> {
        let of_kind =
            |kind: ActionKind| base.timeline.iter().filter(move |entry| entry.action.kind() == kind);
        let [entry] = Vec::from_iter(of_kind(ActionKind::Exec))[..] else { return None };
        let run = calm.programs.last().filter(|run| run.id == entry.id)?;
        let is_alone = base.expect.is_empty() && of_kind(ActionKind::Check).next().is_none();
        let command = entry.action.program()?.title;
        let requests = calm.applications.iter().flat_map(|it| it.requests.all());
        let requests = Vec::from_iter(requests.filter_map(|it| Some(it.sent_ns..it.ended_ns?)));
        if !is_alone || run.ended?.status != 0 {
            return None;
        }
        let report = TestReport::of(calm);
        if report.is_empty() {
            Suite::read(&command, kind, &run.output, &requests)
        } else {
            Suite::reported(&report)
        }
    }

    pub(crate) fn reported(report: &TestReport) -> Option<Suite> {
        // The runner ends by itself after a failure, and the rest is left to a script.
        let tests = report.passed_tests()?;
        Some(Suite { runner: Runner::Reporting, tests, output: String::new(), is_failure_final: false })
    }

    /// `requests` has the time of each, in ns.
    fn read(command: &str, kind: CommandKind, printed: &[Said], requests: &[Range<u64>]) -> Option<Suite> {
        let output = String::from_iter(printed.iter().map(|said| &*said.text));
        // These hold back the results of tests that run side by side.
        let signs = ["--test-concurrency", " workers [", "bringing up nodes"];
        if signs.iter().any(|sign| command.contains(sign) || output.contains(sign)) {
            return None;
        }
        let (runner, tests) = progress::read(&output, printed, requests)?;
        // Jest's output is the same with workers. `npm test` prints the command that it runs.
        if runner == Runner::Jest && !command.contains(IN_BAND) && !output.contains(IN_BAND) {
            return None;
        }
        Some(Suite { runner, tests, output, is_failure_final: kind != CommandKind::Other })
    }

    /// The number of results after which all tests that can have begun by this time have ended; `None` if that takes all.
    pub(crate) fn results_covering(&self, at_ns: u64) -> Option<usize> {
        let last = self.tests.iter().rposition(|test| test.earliest_ns <= at_ns)?;
        // Between two tests, it is the next one that needs the request. Before the first result, it may set up all.
        let next = self.tests.iter().position(|test| test.printed_ns > at_ns).filter(|next| *next > 0)?;
        // These print a result before the teardown of the test or its class, which can still fail.
        let has_late_teardown = matches!(self.runner, Runner::Pytest | Runner::Mocha | Runner::Unittest);
        let count = last.max(next) + 1 + usize::from(has_late_teardown);
        (count < self.tests.len()).then_some(count)
    }

    /// Whether a test begins after this time.
    pub(crate) fn has_test_after(&self, at_ns: u64) -> bool {
        self.tests.last().is_some_and(|test| test.earliest_ns > at_ns)
    }

    /// Whether its results come from a reporter, and not from the output.
    pub(crate) fn is_reported(&self) -> bool {
        self.runner == Runner::Reporting
    }

    /// Whether the next test has begun when a failure ends the run.
    pub(crate) fn prints_late(&self) -> bool {
        self.is_failure_final && self.runner == Runner::Node
    }

    /// Ends a run after this many results, or when it has reported a failure that is final.
    pub(crate) fn watch(self: &Arc<Self>, results: Option<usize>) -> Watch {
        Watch::new(Arc::clone(self), results)
    }
}

#[cfg(test)]
mod tests;
