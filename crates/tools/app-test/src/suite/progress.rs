//! Reads the results that a test runner prints while it runs.

use std::collections::BTreeMap;
use std::ops::Range;

use rcsim_observe::program_failure::without_colours;
use rcsim_observe::summary::Said;

use super::{Runner, Test};

const MS: u64 = 1_000_000;
/// The words of its last line, the three for failures first.
const PYTEST_TOTALS: [&str; 12] = [
    "failed",
    "error",
    "errors",
    "passed",
    "skipped",
    "deselected",
    "xfailed",
    "xpassed",
    "warning",
    "warnings",
    "rerun",
    "subtests passed",
];

/// What a line says of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mark<'a> {
    /// It has passed or was skipped, and has this name.
    Passed(&'a str),
    Failed,
}

struct Line {
    /// Without colours and the line break.
    text: String,
    /// Both in bytes of the output.
    start: usize,
    end: usize,
}

/// The output of the run without faults.
struct Transcript<'a> {
    /// From the sending of each request to its end, in ns.
    requests: &'a [Range<u64>],
    lines: Vec<Line>,
    /// For each write, the bytes up to its end, and its time in ns.
    times: Vec<(usize, u64)>,
}

/// `None` unless exactly one runner has printed results, and all are passes.
pub(super) fn read(output: &str, printed: &[Said], requests: &[Range<u64>]) -> Option<(Runner, Vec<Test>)> {
    let mut all = Transcript { requests, lines: Vec::new(), times: Vec::new() };
    for said in printed {
        all.times.push((all.times.last().map_or(0, |it| it.0) + said.text.len(), said.at_ns));
    }
    for line in output.split_inclusive('\n') {
        let start = all.lines.last().map_or(0, |it| it.end);
        all.lines.push(Line { text: without_colours(line.trim_end()), start, end: start + line.len() });
    }
    let readings = [
        (Runner::Pytest, if output.contains('\u{1b}') { None } else { all.pytest() }),
        (Runner::Node, all.javascript(Runner::Node)),
        (Runner::Vitest, all.javascript(Runner::Vitest)),
        (Runner::Go, all.go()),
        (Runner::Cargo, all.cargo()),
        (Runner::Jest, all.jest()),
        (Runner::Mocha, all.mocha()),
        (Runner::Unittest, all.unittest()),
    ];
    let mut found =
        readings.into_iter().filter_map(|(runner, tests)| Some((runner, tests.filter(|it| !it.is_empty())?)));
    let first = found.next();
    if found.next().is_none() { first } else { None }
}

impl Runner {
    pub(super) fn mark(self, line: &str) -> Option<Mark<'_>> {
        let bare = line.trim_start();
        match self {
            Runner::Reporting => None,
            Runner::Pytest => {
                let has_failed =
                    pytest_totals(line)?.iter().any(|(_, what)| PYTEST_TOTALS[..3].contains(what));
                has_failed.then_some(Mark::Failed)
            }
            Runner::Node if bare.starts_with("not ok ") && !bare.contains(" # TODO") => Some(Mark::Failed),
            Runner::Node => {
                Some(Mark::Passed(bare.trim_start_matches("not ").strip_prefix("ok ")?.split_once(" - ")?.1))
            }
            Runner::Vitest if line.starts_with(" × ") => Some(Mark::Failed),
            Runner::Vitest => Some(Mark::Passed(vitest_result(line)?.0)),
            Runner::Go if bare.starts_with("--- FAIL: ") => Some(Mark::Failed),
            Runner::Go => line
                .strip_prefix("--- PASS: ")
                .or(line.strip_prefix("--- SKIP: "))?
                .split(' ')
                .next()
                .map(Mark::Passed),
            Runner::Cargo if line.ends_with("FAILED") => Some(Mark::Failed),
            Runner::Cargo => line.strip_prefix("test ")?.strip_suffix(" ... ok").map(Mark::Passed),
            Runner::Jest if bare.starts_with("FAIL ") => Some(Mark::Failed),
            Runner::Jest => Some(Mark::Passed(without_duration(bare.strip_prefix("PASS ")?, " s)"))),
            Runner::Mocha => mocha_mark(line.strip_prefix("  ")?.trim_start()),
            Runner::Unittest if line.ends_with(" ... FAIL") || line.ends_with(" ... ERROR") => {
                Some(Mark::Failed)
            }
            Runner::Unittest => line.strip_suffix(" ... ok").map(Mark::Passed),
        }
    }
}

impl Transcript<'_> {
    /// When the byte at this position was printed.
    fn time_of(&self, position: usize) -> u64 {
        self.times[self.times.partition_point(|(end, _)| *end <= position)].1
    }

    /// Each with the index of its line, and with the start of that line as its beginning.
    fn results(&self, runner: Runner) -> Option<Vec<(usize, Test)>> {
        let marked =
            self.lines.iter().enumerate().filter_map(|(at, line)| Some((at, line, runner.mark(&line.text)?)));
        let test = |(at, &Line { start, end, .. }, mark): (usize, &Line, Mark<'_>)| {
            let Mark::Passed(name) = mark else { return None };
            let earliest_ns = self.time_of(start);
            let printed_ns = self.time_of(end - 1);
            Some((at, Test { name: name.to_owned(), earliest_ns, printed_ns, end }))
        };
        marked.map(test).collect()
    }

    fn pytest(&self) -> Option<Vec<Test>> {
        self.results(Runner::Pytest)?;
        let mut ends = Vec::new();
        let mut total = 0;
        for Line { text, start, .. } in &self.lines {
            let totals = pytest_totals(text).unwrap_or_default();
            let ran = totals.iter().filter(|(_, what)| ["passed", "xfailed", "xpassed"].contains(what));
            total += ran.map(|(count, _)| count).sum::<usize>();
            let (text, letters) = pytest_progress(text);
            if letters.bytes().all(|letter| b".sxX".contains(&letter)) {
                let first = start + text.len() - letters.len() + 1;
                ends.extend(letters.match_indices(['.', 'x', 'X']).map(|(at, _)| first + at));
            } else if text.contains(".py::") {
                ends.extend(
                    [" PASSED", " XFAIL", " XPASS"]
                        .iter()
                        .find_map(|it| Some(start + text.find(it)? + it.len())),
                );
            }
        }
        let mut previous_ns = 0;
        let test = |&end: &usize| {
            let printed_ns = self.time_of(end - 1);
            Test {
                name: String::new(),
                earliest_ns: std::mem::replace(&mut previous_ns, printed_ns),
                printed_ns,
                end,
            }
        };
        (ends.len() == total).then(|| ends.iter().map(test).collect())
    }

    /// With one thread it prints a test's name first, and its result later. With more, it prints both at the end.
    fn cargo(&self) -> Option<Vec<Test>> {
        let tests = Vec::from_iter(self.results(Runner::Cargo)?.into_iter().map(|(_, test)| test));
        let passed =
            self.lines.iter().find_map(|it| it.text.strip_prefix("test result: ok. ")?.split(' ').next())?;
        (passed.parse() == Ok(tests.len()) && tests.iter().any(|it| it.earliest_ns < it.printed_ns))
            .then_some(tests)
    }

    /// The number in the only line that has these words around it.
    fn total(&self, before: &str, after: &str) -> Option<usize> {
        let number = |line: &Line| line.text.strip_prefix(before)?.split_once(after)?.0.parse().ok();
        let mut totals = self.lines.iter().filter_map(number);
        let total = totals.next();
        if totals.next().is_none() { total } else { None }
    }

    /// Whether a request was sent and answered within this time. Results that a worker has held back come all at once.
    fn has_request_in(&self, time_ns: &Range<u64>) -> bool {
        self.requests.iter().any(|it| time_ns.start <= it.start && it.start < it.end && it.end <= time_ns.end)
    }

    fn jest(&self) -> Option<Vec<Test>> {
        let results = self.results(Runner::Jest)?;
        let totals = self.lines.iter().find_map(|it| it.text.strip_prefix("Test Suites: "))?;
        let passed = totals.split(", ").find_map(|part| part.strip_suffix(" passed"))?;
        (passed.parse() == Ok(results.len())).then(|| one_after_the_other(results))
    }

    fn mocha(&self) -> Option<Vec<Test>> {
        let results = self.results(Runner::Mocha)?;
        // Two results in adjacent lines of a `describe` are from one file, and so from one worker.
        let is_live = |pair: &[(usize, Test)]| {
            let [(line, first), (next_line, second)] = pair else { return false };
            *next_line == line + 1
                && self.lines[*line].text.starts_with("    ")
                && self.lines[*next_line].text.starts_with("    ")
                && self.has_request_in(&(first.printed_ns..second.printed_ns))
        };
        let is_complete = self.total("  ", " passing (")? == results.len();
        (is_complete && results.windows(2).any(is_live)).then(|| one_after_the_other(results))
    }

    /// It prints a test's name first, and its result later.
    fn unittest(&self) -> Option<Vec<Test>> {
        let results = self.results(Runner::Unittest)?;
        let is_other =
            |line: &&Line| line.text.contains(" ... skipped") || line.text.ends_with(" ... expected failure");
        let is_complete =
            self.total("Ran ", " test")? == results.len() + self.lines.iter().filter(is_other).count();
        let is_live = results.iter().any(|(_, it)| self.has_request_in(&(it.earliest_ns..it.printed_ns)));
        (is_complete && is_live).then(|| one_after_the_other(results))
    }

    fn go(&self) -> Option<Vec<Test>> {
        let mut starts = BTreeMap::new();
        for line in self.lines.iter().rev() {
            let name =
                line.text.split_once("=== RUN").map(|it| it.1.trim()).filter(|name| !name.contains('/'));
            starts.extend(name.map(|name| (name, self.time_of(line.start))));
        }
        let results = self.results(Runner::Go).filter(|results| results.len() == starts.len())?;
        results
            .into_iter()
            .map(|(_, test)| Some(Test { earliest_ns: *starts.get(&*test.name)?, ..test }))
            .collect()
    }

    /// These runners print a result a little late, and with its duration. `None` if the durations overlap.
    fn javascript(&self, runner: Runner) -> Option<Vec<Test>> {
        // Vitest collects results for 100 ms, since version 5 in two places in turn, and rounds their durations.
        let is_recent = self.total(" RUN  v", ".").is_some_and(|major| major >= 5);
        let lag_ns = match runner {
            Runner::Vitest if is_recent => 210 * MS,
            Runner::Vitest => 110 * MS,
            _ => MS,
        };
        let rounding_ns = if runner == Runner::Vitest { MS } else { 0 };
        // The times of the last two groups of results, the earliest end of their tests, and the last one's indentation.
        let mut groups_ns = [0, 0];
        let mut busy_ns = 0;
        let mut last_depth = 0;
        let mut tests = Vec::new();
        for (at, mut test) in self.results(runner)? {
            let line = &self.lines[at].text;
            let fields =
                self.lines[at + 1..].iter().take(4).map(|it| it.text.trim()).take_while(|it| *it != "...");
            let duration_ns = match runner {
                Runner::Vitest => vitest_result(line)?.1,
                _ => nanoseconds(fields.clone().find_map(|it| it.strip_prefix("duration_ms: "))?)?,
            };
            if test.printed_ns > groups_ns[1] {
                groups_ns = [groups_ns[1], test.printed_ns];
            }
            let depth = line.len() - line.trim_start().len();
            let has_subtests = std::mem::replace(&mut last_depth, depth) > depth;
            if !has_subtests {
                busy_ns = groups_ns[0].saturating_sub(lag_ns).max(busy_ns);
                busy_ns = busy_ns.saturating_add(duration_ns.saturating_sub(rounding_ns));
                (busy_ns <= test.printed_ns + MS / 2).then_some(())?;
            }
            // A `describe` has no checks of its own.
            if !fields.clone().any(|it| it == "type: 'suite'") {
                test.earliest_ns =
                    test.printed_ns.saturating_sub(duration_ns).min(groups_ns[0]).saturating_sub(lag_ns);
            }
            tests.push(test);
        }
        Some(tests)
    }
}

/// Whether a runner prints this line as soon as a test has failed. pytest, unittest and Mocha print its traceback only at the end.
pub(crate) fn marks_failed_test(line: &str) -> bool {
    let (line, letters) = pytest_progress(line);
    letters.ends_with('F') && letters.bytes().all(|letter| b".sxXF".contains(&letter))
        || line.contains(".py::") && line.ends_with(" FAILED")
        || [Runner::Node, Runner::Go, Runner::Cargo, Runner::Mocha, Runner::Unittest]
            .iter()
            .any(|runner| runner.mark(line) == Some(Mark::Failed))
}

/// The tests of a runner that begins each when it has printed the result of the one before.
fn one_after_the_other(results: Vec<(usize, Test)>) -> Vec<Test> {
    let mut previous_ns = 0;
    let with_beginning = |(_, test): (usize, Test)| Test {
        earliest_ns: std::mem::replace(&mut previous_ns, test.printed_ns),
        ..test
    };
    results.into_iter().map(with_beginning).collect()
}

/// Mocha numbers its failed tests.
fn mocha_mark(text: &str) -> Option<Mark<'_>> {
    if text.split_once(") ").is_some_and(|(number, _)| number.parse::<u32>().is_ok()) {
        return Some(Mark::Failed);
    }
    Some(Mark::Passed(without_duration(text.strip_prefix(['✔', '✓'])?, "ms)")))
}

/// Only a slow test has its duration in parentheses, and a fault can make it slow.
fn without_duration<'a>(text: &'a str, end: &str) -> &'a str {
    let parts = text.strip_suffix(end).and_then(|it| it.rsplit_once(" ("));
    parts.filter(|(_, number)| number.parse::<f64>().is_ok()).map_or(text, |(name, _)| name).trim()
}

/// A line such as `a.py .F [ 50%]` without its percentage, and the part of it after the file's name.
fn pytest_progress(line: &str) -> (&str, &str) {
    let line = line.strip_suffix("%]").and_then(|it| it.rsplit_once(" [")).map_or(line, |it| it.0).trim_end();
    (line, line.rsplit_once(".py ").map_or(line, |it| it.1))
}

/// The parts of `=== 1 failed, 2 passed in 0.12s ===`.
fn pytest_totals(line: &str) -> Option<Vec<(usize, &str)>> {
    let (totals, time) = line.trim_matches(['=', ' ']).split_once(" in ")?;
    time.split_once('s')?.0.parse::<f64>().ok()?;
    let parts =
        totals.split(", ").map(|part| part.split_once(' ').filter(|(_, what)| PYTEST_TOTALS.contains(what)));
    parts.map(|part| Some((part?.0.parse().ok().filter(|count| *count > 0)?, part?.1))).collect()
}

/// The name of a passed test, and its duration in ns.
fn vitest_result(line: &str) -> Option<(&str, u64)> {
    let (name, duration) = line.strip_prefix(" ✓ ")?.strip_suffix("ms")?.rsplit_once(' ')?;
    Some((name, nanoseconds(duration)?))
}

fn nanoseconds(milliseconds: &str) -> Option<u64> {
    Some((milliseconds.parse::<f64>().ok()? * 1e6) as u64)
}
