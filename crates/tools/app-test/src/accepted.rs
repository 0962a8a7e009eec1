//! The file of accepted findings, which keeps CI green until something new appears.

mod unmasked_lines;

use std::collections::BTreeSet;

use rcsim_scenario::Span;

use crate::judge::LONGEST_ID_MESSAGE;
use crate::{Failure, Finding, Outcome};

const HEAD: &str = "# The accepted findings of `rcsim test`. A * at the end of a line stands for any text.\n";
/// The first line that rcsim 0.5 and 0.6 wrote.
const EARLIER_HEAD: &str =
    "# Findings of `rcsim test` that do not fail it. A * at the end of a line stands for any text.";

/// Before the name of a server that the program may use although it gets no fault.
const UNTESTED_START: &str = "not tested: ";
const LIMIT_START: &str = "limit:";
const LIMIT_COMMENT: &str =
    "# The search that wrote this file got only this far. Remove the next line to let later ones go further.";

/// Each line is the ID of a finding, or its beginning and a `*`. A line that begins with `#` is a comment, one
/// line may have a [`RunLimit`], and a line `not tested: NAME` accepts a server that gets no fault.
#[derive(Clone, Debug, Default)]
pub struct Accepted {
    lines: Vec<String>,
    untested_servers: Vec<String>,
    limit: Option<RunLimit>,
    is_of_earlier_release: bool,
}

/// How far an unfinished search has got. A search with its findings accepted has none to confirm, so with the same
/// budget it would get further, and fail for old bugs that the first one has never reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunLimit {
    /// The number of runs from the beginning of the search's order.
    pub runs: usize,
    /// The budget of that search. A longer one is a wish to get further.
    pub budget: Span,
}

impl RunLimit {
    fn parse(line: &str) -> Option<RunLimit> {
        match Vec::from_iter(line.split(' '))[..] {
            [LIMIT_START, runs, "run" | "runs", "with", "--budget", budget] => Some(RunLimit {
                runs: runs.parse().ok().filter(|runs| *runs > 0)?,
                budget: budget.parse().ok()?,
            }),
            _ => None,
        }
    }

    fn line(self) -> String {
        let noun = if self.runs == 1 { "run" } else { "runs" };
        format!("{LIMIT_START} {} {noun} with --budget {}", self.runs, self.budget)
    }
}

impl Accepted {
    /// Reads the text of a file.
    ///
    /// # Errors
    /// The number of the first wrong line, and what is wrong with it.
    pub fn parse(text: &str) -> Result<Accepted, (usize, String)> {
        let titles = Outcome::ALL.map(|outcome| outcome.title(""));
        let mut lines = Vec::new();
        let mut untested_servers = Vec::new();
        let mut limit = None;
        for (line, number) in text.replace("\r\n", "\n").split(['\n', '\r']).zip(1..) {
            let line = Vec::from_iter(line.split_whitespace()).join(" ");
            if titles.iter().any(|title| line.starts_with(title)) {
                lines.push(line);
            } else if let Some(server) = line.strip_prefix(UNTESTED_START) {
                untested_servers.push(server.to_owned());
            } else if line.starts_with(LIMIT_START) {
                let why = "a limit has the form `limit: 300 runs with --budget 5min`";
                limit = Some(RunLimit::parse(&line).ok_or((number, why.to_owned()))?);
            } else if !line.is_empty() && !line.starts_with('#') {
                return Err((number, format!("a finding begins with one of: {}", titles.join(", "))));
            }
        }
        Ok(Accepted { lines, untested_servers, limit, is_of_earlier_release: text.contains(EARLIER_HEAD) })
    }

    /// The number of runs after which a search with this budget stops; `None` if it goes as far as it can.
    pub fn most_runs(&self, budget: Span) -> Option<usize> {
        self.limit.filter(|limit| budget <= limit.budget).map(|limit| limit.runs)
    }

    /// Whether a text is one that [`Accepted::text_for`] has begun.
    pub fn is_written_by_rcsim(text: &str) -> bool {
        text.lines().next() == HEAD.lines().next() || text.lines().next() == Some(EARLIER_HEAD)
    }

    /// Whether rcsim 0.5 or 0.6 has written its file. Their servers and timeouts gave other findings than today's.
    pub fn is_of_earlier_release(&self) -> bool {
        self.is_of_earlier_release
    }

    /// The text of a file that accepts these findings and untested servers. It keeps its `earlier` text, which may be empty,
    /// apart from the limit.
    pub fn text_for(
        findings: &[Finding<'_>],
        untested_servers: &[String],
        earlier: &str,
        limit: Option<RunLimit>,
    ) -> String {
        // The new findings are those of today's default cluster.
        let start = if earlier.is_empty() { HEAD } else { &earlier.replace(EARLIER_HEAD, HEAD.trim_end()) };
        let kept =
            start.trim_end().lines().filter(|line| !line.starts_with(LIMIT_START) && *line != LIMIT_COMMENT);
        let mut text = String::from_iter(kept.flat_map(|line| [line, "\n"]));
        let mut known = BTreeSet::from_iter(earlier.lines());
        let servers = Vec::from_iter(untested_servers.iter().map(|name| Accepted::line_for_server(name)));
        for id in
            findings.iter().flat_map(|it| it.ids.iter().copied()).chain(servers.iter().map(String::as_str))
        {
            if known.insert(id) {
                text += &format!("{id}\n");
            }
        }
        if let Some(limit) = limit {
            text += &format!("{LIMIT_COMMENT}\n{}\n", limit.line());
        }
        text
    }

    /// The line that accepts a server which gets no fault.
    pub(crate) fn line_for_server(name: &str) -> String {
        format!("{UNTESTED_START}{name}")
    }

    pub(crate) fn covers_server(&self, name: &str) -> bool {
        self.untested_servers.iter().any(|accepted| accepted == name)
    }

    pub(crate) fn covers(&self, failure: &Failure) -> bool {
        self.lines.iter().any(|line| accepts_failure(line, failure))
    }

    /// The lines that accept none of these failures.
    pub(crate) fn unused(&self, failures: &[&Failure]) -> Vec<&str> {
        let is_used = |line: &str| failures.iter().any(|failure| accepts_failure(line, failure));
        self.lines.iter().map(String::as_str).filter(|line| !is_used(line)).collect()
    }

    /// The lines without a `*` that accept failures of several tests, each with those tests.
    pub(crate) fn ambiguous<'a>(&self, failures: &[&'a Failure]) -> Vec<(&str, BTreeSet<&'a str>)> {
        let mut ambiguous = Vec::new();
        for line in self.lines.iter().filter(|line| !line.ends_with('*')) {
            // The other findings are about an error or a key, and are meant to cover all tests.
            let of_tests = failures.iter().filter(|it| !it.checks.is_empty() && it.id != *line);
            let accepted = of_tests.filter(|it| accepts_failure(line, it));
            let tests = BTreeSet::from_iter(accepted.filter_map(|it| it.full_test.as_deref()));
            if tests.len() > 1 && line.contains(':') {
                ambiguous.push((line.as_str(), tests));
            }
        }
        ambiguous
    }
}

/// A line also accepts a failure under the names that it may have had before.
fn accepts_failure(line: &str, failure: &Failure) -> bool {
    // Otherwise `depends on timing*` would come to accept the findings that depend on anything else.
    let is_too_broad = failure.outcome == Outcome::Depends
        && line.starts_with(&Outcome::Depends.title(""))
        && !line.contains(':');
    accepts(line, &failure.id) || !is_too_broad && failure.former_ids.iter().any(|id| accepts(line, id))
}

fn accepts(line: &str, id: &str) -> bool {
    // Whether pytest names the exception of a bare `assert` depends on its option `--tb`.
    let bare = |text: &str| {
        let text = text.replacen(": AssertionError: assert ", ": assert ", 1);
        // The name has taken a part of the room for the message.
        let (head, message) = text.split_at(text.find(": assert ").map_or(text.len(), |at| at + 2));
        let message = String::from_iter(message.chars().take(LONGEST_ID_MESSAGE - "AssertionError: ".len()));
        format!("{head}{}", message.trim_end())
    };
    let is_beginning = line.ends_with('*');
    let line = line.strip_suffix('*').unwrap_or(line);
    let is_same = match is_beginning {
        true => id.starts_with(line) || bare(id).starts_with(&bare(line)),
        false => bare(line) == bare(id),
    };
    is_same
        || unmasked_lines::is_form_of(line, id, is_beginning)
        || unmasked_lines::is_form_of(&bare(line), &bare(id), is_beginning)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_holds_up_to_its_budget_and_a_resumed_search_replaces_it() {
        let budget = Span::from_secs(300);
        let most_runs = |text: &str, budget| Accepted::parse(text).unwrap().most_runs(budget);
        let first = Accepted::text_for(&[], &[], "", Some(RunLimit { runs: 1, budget }));
        assert_eq!(most_runs(&first, budget), Some(1));
        assert_eq!(most_runs(&first, Span::from_secs(301)), None);
        let second = Accepted::text_for(&[], &[], &first, Some(RunLimit { runs: 1_200, budget }));
        assert_eq!(most_runs(&second, Span::from_secs(60)), Some(1_200));
        assert_eq!(Accepted::text_for(&[], &[], &second, None), HEAD);
        for wrong in ["limit: 0 runs with --budget 5min", "limit: 7 runs", "limit: 7 runs with --budget soon"]
        {
            assert_eq!(Accepted::parse(wrong).unwrap_err().0, 1, "{wrong}");
        }
    }

    #[test]
    fn a_line_holds_for_either_traceback_of_pytest() {
        let ids = ["assert # == #", "AssertionError: assert # == #"]
            .map(|it| format!("wrong result: test_a: {it}"));
        let long = ids
            .clone()
            .map(|id| (id + &" or x".repeat(30))[.."wrong result: test_a: ".len() + 100].to_owned());
        assert!(accepts(&long[0], &long[1]) && accepts(&long[1], &long[0]));
        for line in &ids {
            assert!(ids.iter().all(|id| accepts(line, id)), "{line}");
            assert!(!accepts(line, "wrong result: test_a: AssertionError: assert # < #"), "{line}");
        }
    }
}
