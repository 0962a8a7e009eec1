//! Reads the failed tests of pytest, unittest, go test, node --test, Vitest, Jest, Mocha, JUnit, cargo test and nextest.

use std::collections::{BTreeMap, BTreeSet};

use super::traces::{self, is_own, place_at_start};
use super::{ProgramFailure, TestRunner, indentation, trimmed};

/// The beginnings of the lines that end the text of a failed test.
const ENDS: [&str; 7] = ["===", "⎯", "failures:", "Test Suites:", "ℹ ", "# Subtest", "1.."];

/// A clean-up logs a line or two after the error.
const EARLIER_GO_MESSAGES: usize = 2;

pub(super) fn failed_tests(lines: &[&str]) -> Vec<ProgramFailure> {
    // Node.js repeats its failures under this line.
    let first = lines.iter().rposition(|it| *it == "✖ failing tests:").unwrap_or(0);
    let is_end = |at: &usize| {
        let line = lines[*at].trim_start();
        heading(lines, *at).is_some()
            || ENDS.iter().any(|it| line.starts_with(it))
            || line.contains("- Captured ")
    };
    let mut failures = go_tests(lines);
    for at in first..lines.len() {
        let Some((name, runner)) = heading(lines, at) else { continue };
        // Vitest lists the tests that have the same error above it.
        let start = (at + 1..lines.len()).find(|it| !lines[*it].starts_with(" FAIL ")).unwrap_or(lines.len());
        let end = (start..lines.len()).find(is_end).unwrap_or(lines.len());
        let failure = read(runner, &lines[start..end]);
        failures
            .extend(failure.map(|it| ProgramFailure { span: at..end, ..of_test(it, name.trim(), runner) }));
    }
    if failures.is_empty() {
        failures = pytest_without_tracebacks(lines);
    }
    if failures.is_empty() {
        failures = mocha_tests(lines);
    }
    if failures.is_empty() {
        failures = uncaptured_panics(lines);
    }
    failures
}

fn of_test(mut failure: ProgramFailure, name: &str, runner: TestRunner) -> ProgramFailure {
    failure.test = Some(name.to_owned());
    failure.address.runner = runner;
    failure
}

/// Reads the lines below a test's heading.
fn read(runner: TestRunner, lines: &[&str]) -> Option<ProgramFailure> {
    match runner {
        TestRunner::Pytest => pytest(lines),
        TestRunner::Tap => tap(lines),
        TestRunner::Jest => first_line_with_frames(lines),
        _ => traces::last_in(lines),
    }
}

fn heading<'a>(lines: &[&'a str], at: usize) -> Option<(&'a str, TestRunner)> {
    let line = lines[at].trim_start();
    // The plugin pytest-sugar draws its lines with the second.
    let bars = ['_', '―'];
    if line.starts_with(bars) && line.ends_with(bars) && line.contains(char::is_alphanumeric) {
        return Some((line.trim_matches(bars).strip_prefix(' ')?.strip_suffix(' ')?, TestRunner::Pytest));
    }
    // A `#` in a name is escaped, so only a directive has a space before it.
    if let Some(rest) = line.strip_prefix("not ok ").filter(|it| !it.contains(" # TODO")) {
        return Some((rest.split_once(" - ")?.1, TestRunner::Tap));
    }
    if let Some(name) = lines[at].strip_prefix("  ● ").filter(|it| *it != "Console") {
        return Some((name, TestRunner::Jest));
    }
    let is_below_rule = at > 0 && lines[at - 1].starts_with("======");
    let unittest =
        if is_below_rule { line.strip_prefix("FAIL: ").or(line.strip_prefix("ERROR: ")) } else { None };
    let node = || Some(line.strip_prefix("✖ ")?.strip_suffix("ms)")?.rsplit_once(" (")?.0);
    let cargo = || line.strip_prefix("---- ")?.strip_suffix(" stdout ----");
    let maven = || {
        let test = line.strip_suffix("<<< FAILURE!").or(line.strip_suffix("<<< ERROR!"))?;
        test.trim_start_matches("[ERROR] ").split(' ').next().filter(|it| *it != "Tests")
    };
    let junit = || {
        let numbered = line.split_once(") ").filter(|(number, name)| {
            number.parse::<u32>().is_ok() && name.ends_with(')') && !name.contains(' ')
        });
        numbered.map(|it| it.1).or(line.strip_prefix("JUnit Jupiter:"))
    };
    let vitest = lines[at].strip_prefix(" FAIL  ");
    let whole_name = unittest.or(vitest).or_else(maven).or_else(junit);
    whole_name
        .map(|name| (name, TestRunner::Other))
        .or_else(|| Some((node()?, TestRunner::NodeSpec)))
        .or_else(|| Some((cargo()?, TestRunner::Compiled)))
}

fn pytest(lines: &[&str]) -> Option<ProgramFailure> {
    let is_message = |line: &&str| *line == "E" || line.starts_with("E  ");
    let Some(last) = lines.iter().rposition(is_message) else {
        // Each line of an exception group begins with a bar.
        let mut grouped = lines.iter().filter_map(|line| line.trim_start().strip_prefix("| "));
        let member = grouped.rfind(|line| traces::exception_at_start(line).is_some());
        return member.map(ProgramFailure::saying).or_else(|| traces::last_in(lines));
    };
    let first = lines[..last].iter().rposition(|it| !is_message(it)).map_or(0, |it| it + 1);
    let frames = (0..lines.len()).rev().filter(|at| indentation(lines[*at]) == 0 && !is_message(&lines[*at]));
    let frames = frames.filter(|at| place_at_start(lines[*at]).is_some_and(|it| it.contains(".py:")));
    let frame = frames.clone().filter(|at| is_own(lines[*at])).chain(frames).next();
    let source = frame.and_then(|at| match lines[at].contains(": in ") {
        true => lines.get(at + 1).copied(),
        false => lines[..at].iter().rev().find_map(|it| it.strip_prefix('>')),
    });
    Some(ProgramFailure {
        place: frame.and_then(|at| place_at_start(lines[at])),
        details: trimmed(&mut source.into_iter().chain(lines[first + 1..=last].iter().map(|it| &it[1..]))),
        ..ProgramFailure::saying(&lines[first][1..])
    })
}

/// A summary cuts its message at the width of a terminal. `--tb=line` has printed each in full before, in the same order.
fn pytest_without_tracebacks(lines: &[&str]) -> Vec<ProgramFailure> {
    let summaries = Vec::from_iter(lines.iter().filter_map(|line| pytest_summary(line)));
    let section = lines.iter().skip_while(|line| line.trim_matches('=') != " FAILURES ").skip(1);
    let located = Vec::from_iter(section.take_while(|line| !line.starts_with("===")).filter_map(|line| {
        let place = place_at_start(line).filter(|it| it.contains(".py:") && !it.starts_with("E  "))?;
        Some(ProgramFailure { place: Some(place), ..ProgramFailure::saying(line.split_once(": ")?.1) })
    }));
    if located.len() != summaries.len() {
        return summaries;
    }
    let named = |(failure, summary): (ProgramFailure, ProgramFailure)| ProgramFailure {
        test: summary.test,
        address: summary.address,
        ..failure
    };
    located.into_iter().zip(summaries).map(named).collect()
}

/// All that `--tb=no` leaves.
fn pytest_summary(line: &str) -> Option<ProgramFailure> {
    let rest = line.strip_prefix("FAILED ")?.split_once(".py::")?.1;
    let (test, message) = rest.split_once(" - ").unwrap_or((rest, line));
    Some(of_test(ProgramFailure::saying(message), &test.replace("::", "."), TestRunner::Pytest))
}

fn first_line_with_frames(lines: &[&str]) -> Option<ProgramFailure> {
    let at = lines.iter().position(|it| !it.is_empty())?;
    Some(traces::with_frames(lines[at], lines, at))
}

/// Mocha numbers its failures below its totals. A heading has one line for each suite, and ends with a colon.
fn mocha_tests(lines: &[&str]) -> Vec<ProgramFailure> {
    let is_total = |line: &&str| {
        let count = line.strip_prefix("  ").and_then(|it| it.strip_suffix(" failing"));
        count.is_some_and(|it| it.parse::<u32>().is_ok())
    };
    let mut starts = Vec::new();
    for (at, line) in lines.iter().enumerate().skip_while(|(_, line)| !is_total(line)) {
        if line.starts_with(&format!("  {}) ", starts.len() + 1)) {
            starts.push(at);
        }
    }
    let failure = |(number, &start): (usize, &usize)| {
        let end = starts.get(number + 1).copied().unwrap_or(lines.len());
        let last = (start..end).find(|at| lines[*at].ends_with(':'))?;
        let heading = trimmed(&mut lines[start..=last].iter().copied()).join(" > ");
        let name = heading.split_once(") ")?.1.strip_suffix(':')?;
        let failure = first_line_with_frames(&lines[last + 1..end])?;
        Some(ProgramFailure { span: start..end, ..of_test(failure, name, TestRunner::Mocha) })
    };
    starts.iter().enumerate().filter_map(failure).collect()
}

/// All panics, if one is in a test. Rust names the thread of a test after it.
fn uncaptured_panics(lines: &[&str]) -> Vec<ProgramFailure> {
    let tests = BTreeSet::from_iter(lines.iter().filter_map(|line| {
        let (name, result) = line.trim_start().strip_prefix("test ")?.split_once(" ...")?;
        (result != " ok").then_some(name)
    }));
    let mut failures = Vec::new();
    for at in 0..lines.len() {
        // The runtime's own panic only says that a clean-up has panicked too.
        let Some(panic) = traces::rust(lines, at).filter(|it| !it.line.starts_with("panic in a destructor"))
        else {
            continue;
        };
        failures.push(match lines[at].split('\'').nth(1).filter(|thread| tests.contains(thread)) {
            Some(test) => of_test(panic, test, TestRunner::Uncaptured),
            None => panic,
        });
    }
    if failures.iter().any(|it| it.test.is_some()) { failures } else { Vec::new() }
}

/// The YAML below a test, as Node.js writes it.
fn tap(lines: &[&str]) -> Option<ProgramFailure> {
    let depth = indentation(lines.first()?);
    let field = |key: &str| -> Option<Vec<&str>> {
        let at = lines.iter().position(|it| indentation(it) == depth && it[depth..].starts_with(key))?;
        let block = lines[at + 1..].iter().copied().take_while(|it| it.is_empty() || indentation(it) > depth);
        let value = lines[at][depth + key.len()..].trim();
        let bare = ['\'', '"', '`'].iter().find_map(|it| value.strip_prefix(*it)?.strip_suffix(*it));
        Some(if value == "|-" { block.collect() } else { vec![bare.unwrap_or(value)] })
    };
    if field("failureType:").is_some_and(|it| it == ["subtestsFailed"]) {
        return None;
    }
    let message = field("error:")?;
    let class = field("name:").map(|it| it.concat() + ": ").unwrap_or_default();
    let frames = [field("stack:").unwrap_or_default(), field("location:").unwrap_or_default()].concat();
    Some(ProgramFailure {
        place: traces::place_among(&frames),
        details: trimmed(&mut message.iter().copied().skip(1)),
        ..ProgramFailure::saying(&(class + message.first()?.trim()))
    })
}

/// A test's messages follow its result, or with `-v` precede it. Logs look like errors, so the last message counts.
fn go_tests(lines: &[&str]) -> Vec<ProgramFailure> {
    let mut failed = Vec::new();
    let mut messages = BTreeMap::<&str, Vec<usize>>::new();
    let mut current = "";
    for (at, line) in lines.iter().map(|it| it.trim_start()).enumerate() {
        if ["=== ", "--- FAIL: ", "--- PASS: ", "--- SKIP: "].iter().any(|it| line.starts_with(it)) {
            current = line.split_whitespace().nth(2).unwrap_or_default();
            failed.extend(line.starts_with("--- FAIL: ").then_some((current, at)));
        } else if lines[at].starts_with("panic: ")
            || lines[at].starts_with("    ") && line.split(' ').next().is_some_and(|it| it.contains(".go:"))
        {
            messages.entry(current).or_default().push(at);
        }
    }
    let failure = |&(name, result): &(&str, usize)| {
        let is_child = |other: &str| other.strip_prefix(name).is_some_and(|it| it.starts_with('/'));
        let failure = match messages.get(name).and_then(|all| all.split_last()) {
            _ if failed.iter().any(|(other, _)| is_child(other)) => return None,
            Some((&at, _)) if indentation(lines[at]) == 0 => traces::with_frames(lines[at], lines, at),
            Some((&at, earlier)) => {
                let recent = &earlier[earlier.len().saturating_sub(EARLIER_GO_MESSAGES)..];
                let earlier_messages = recent.iter().map(|it| go_message(lines, *it).line).collect();
                ProgramFailure { earlier_messages, ..go_message(lines, at) }
            }
            None => ProgramFailure::saying(lines[result]),
        };
        Some(of_test(failure, name, TestRunner::Compiled))
    };
    failed.iter().filter_map(failure).collect()
}

fn go_message(lines: &[&str], at: usize) -> ProgramFailure {
    let more =
        lines[at + 1..].iter().take_while(|it| it.is_empty() || indentation(it) > indentation(lines[at]));
    let span = at..at + 1 + more.count();
    let first = lines[at].split_once(": ").map(|it| it.1);
    let mut details = trimmed(&mut first.into_iter().chain(lines[at + 1..span.end].iter().copied()));
    // Testify prints a table.
    if let Some(row) = details.iter().position(|it| first.is_none() && it.starts_with("Error:")) {
        details = trimmed(&mut details[row..].iter().map(|it| it.trim_start_matches("Error:")));
    }
    let length = if details.first().is_some_and(|it| it.ends_with(':')) { 2 } else { 1 };
    let line = Vec::from_iter(details.drain(..length.min(details.len()))).join(" ");
    let place = place_at_start(lines[at]);
    ProgramFailure { line, place, is_assertion: true, details, span, ..ProgramFailure::default() }
}
