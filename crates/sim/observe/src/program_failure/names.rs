//! Finds the file and the suites of each failed test, which most runners print apart from its name.

use super::traces::{is_own, place_among, place_at_start};
use super::{ProgramFailure, TestRunner, indentation};

/// Fills in the addresses of failures whose runner and name are known.
pub(super) fn complete(failures: &mut [ProgramFailure], lines: &[&str]) {
    let mut summaries = Vec::from_iter(lines.iter().filter_map(|line| PytestSummary::of(line)));
    for failure in failures {
        let test = failure.test.clone().unwrap_or_default();
        let above = &lines[..failure.span.start];
        let own = &lines[failure.span.clone()];
        failure.address.name = match failure.address.runner {
            TestRunner::Pytest => pytest_name(&test).to_owned(),
            TestRunner::Tap => with_tap_suites(&test, above, indentation(own[0])),
            _ => test.clone(),
        };
        let place = match failure.address.runner {
            TestRunner::Pytest => take_pytest_file(&mut summaries, &test),
            TestRunner::Tap => tap_location(own),
            TestRunner::NodeSpec => above.last().and_then(|it| place_at_start(it.strip_prefix("test at ")?)),
            TestRunner::Jest => jest_file(above),
            TestRunner::Mocha => outermost_frame(own),
            TestRunner::Compiled | TestRunner::Uncaptured => None,
            TestRunner::Other => continue,
        };
        // The failure may be in a helper, but a file that is named at all keeps most tests apart.
        let own_place = failure.place.as_deref().filter(|it| is_own(it));
        failure.address.file = place.as_deref().or(own_place).map(without_line_number);
    }
}

/// A line such as `FAILED a.py::TestCart::test_sum[1] - assert 0`.
struct PytestSummary<'a> {
    is_error: bool,
    file: &'a str,
    /// As the test's heading has it, without parameters.
    test: String,
}

impl PytestSummary<'_> {
    fn of(line: &str) -> Option<PytestSummary<'_>> {
        let (word, rest) = line.split_once(' ').filter(|(word, _)| ["FAILED", "ERROR"].contains(word))?;
        let (file, rest) = rest.split_once("::")?;
        let test = rest.split(['[', ' ']).next()?.replace("::", ".");
        Some(PytestSummary { is_error: word == "ERROR", file, test })
    }
}

/// Headings and summaries have the same order, so each summary is used once.
fn take_pytest_file(summaries: &mut Vec<PytestSummary<'_>>, heading: &str) -> Option<String> {
    let is_error = heading.starts_with("ERROR at ");
    let at = summaries.iter().position(|it| it.is_error == is_error && it.test == pytest_name(heading))?;
    Some(summaries.remove(at).file.replace('\\', "/"))
}

/// The test in a heading such as `ERROR at teardown of test_sum[1]`.
pub(super) fn pytest_name(heading: &str) -> &str {
    let test = heading.split('[').next().unwrap_or(heading);
    test.strip_prefix("ERROR at ").and_then(|it| it.split_once(" of ")).map_or(test, |(_, test)| test)
}

/// Each suite is announced above its tests, and is indented less.
fn with_tap_suites(test: &str, above: &[&str], mut depth: usize) -> String {
    let mut name = test.to_owned();
    for line in above.iter().rev() {
        if let Some(suite) = line.trim_start().strip_prefix("# Subtest: ")
            && indentation(line) < depth
        {
            depth = indentation(line);
            // Before version 20, Node.js has a suite for each file, which is named by its absolute path.
            if !suite.starts_with('/') {
                name = format!("{suite} > {name}");
            }
        }
    }
    name
}

fn tap_location(lines: &[&str]) -> Option<String> {
    let location = lines.iter().find_map(|line| line.trim_start().strip_prefix("location: "))?;
    place_at_start(location.trim_matches(['\'', '"']))
}

/// The file in the last line such as `FAIL src/a.test.js (5.2 s)`. With colours, that line begins with a space.
fn jest_file(above: &[&str]) -> Option<String> {
    let rest = above.iter().rev().find_map(|line| line.trim_start().strip_prefix("FAIL "))?;
    Some(rest.split(" (").next()?.trim().trim_start_matches("./").replace('\\', "/"))
}

fn outermost_frame(lines: &[&str]) -> Option<String> {
    let frames = lines.iter().copied().rev().filter(|it| it.trim_start().starts_with("at ") && is_own(it));
    place_among(&Vec::from_iter(frames))
}

fn without_line_number(place: &str) -> String {
    let parts = place.rsplit_once(':').filter(|(_, number)| number.parse::<u32>().is_ok());
    parts.map_or(place, |(file, _)| file).to_owned()
}
