//! The results of a search, with each finding once.
//!
//! | Module | Contents |
//! |---|---|
//! | `findings` | joins the failures with one cause |
//! | `verdict` | the verdict, and which findings count for it |
//! | `text`, `formats`, `page` | the report for people; JSON and checks; the web page |

pub(crate) mod findings;
mod formats;
mod page;
#[cfg(test)]
mod tests;
mod text;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};

use crate::fault::Column;
use crate::{Accepted, Failure, InjectionResult, Outcome, Outline, Results};
pub use findings::Finding;
pub use page::{Caption, Replay};
pub use verdict::FailOn;

/// The results of a search.
#[derive(Clone, Debug)]
pub struct Report<'a> {
    outline: &'a Outline,
    results: &'a Results,
    accepted: &'a Accepted,
    /// The number of injections that were to be run.
    due: usize,
    /// The outcomes that fail the search; with `None`, it also fails if it is unfinished.
    pub fail_on: Option<FailOn>,
    /// The gravest first.
    pub findings: Vec<Finding<'a>>,
}

/// What the injections at one kind with the faults of one column have shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Cell {
    Failed(Outcome),
    NotJudged,
    NotRun,
    Passed,
    NotMet,
    DoesNotFit,
}

impl<'a> Report<'a> {
    /// `due` is the number of injections that were to be run, which is smaller for a shard.
    pub fn new(outline: &'a Outline, results: &'a Results, due: usize, accepted: &'a Accepted) -> Report<'a> {
        let is_accepted = |index: usize| results[&index].failure().is_some_and(|it| accepted.covers(it));
        let findings = findings::of(outline, results, &is_accepted);
        Report { outline, results, accepted, due, fail_on: None, findings }
    }

    /// A sentence for each accepted line that does not tell tests apart.
    pub fn warnings(&self) -> Vec<String> {
        let warning = |(line, tests): (&str, BTreeSet<&str>)| {
            let count = tests.len();
            let examples = Vec::from_iter(tests.into_iter().take(2)).join("` and `");
            format!(
                "the line `{line}` accepts the failures of {count} tests, such as `{examples}`; \
                 replace it by the ID of each failure that you mean to accept"
            )
        };
        self.accepted.ambiguous(&self.failures()).into_iter().map(warning).collect()
    }

    fn failures(&self) -> Vec<&'a Failure> {
        self.results.values().filter_map(InjectionResult::failure).collect()
    }

    fn new_findings(&self) -> impl Iterator<Item = &Finding<'a>> {
        self.findings.iter().filter(|finding| !finding.is_accepted)
    }

    fn errors(&self) -> impl Iterator<Item = (usize, &str)> {
        self.results.iter().filter_map(|(index, it)| {
            if let InjectionResult::Error(why) = it { Some((*index, &**why)) } else { None }
        })
    }

    /// The headings of the columns that have a fault, and the label and the cells of each kind.
    fn table(&self) -> (Vec<&'static str>, Vec<(&str, Vec<Cell>)>) {
        let mut cells = BTreeMap::<(usize, Column), Cell>::new();
        for (index, faults) in self.outline.injections.iter().enumerate() {
            let [(fault, kind)] = faults[..] else { continue };
            let cell = match self.results.get(&index) {
                None => Cell::NotRun,
                Some(InjectionResult::Passed) => Cell::Passed,
                Some(InjectionResult::NotMet) => Cell::NotMet,
                Some(InjectionResult::Failed(it)) if it.repeats != Some(false) => Cell::Failed(it.outcome),
                Some(_) => Cell::NotJudged,
            };
            let known = cells.entry((kind, fault.column())).or_insert(cell);
            *known = std::cmp::min_by_key(cell, *known, |it| it.rank());
        }
        let columns = BTreeSet::from_iter(cells.keys().map(|(_, column)| *column));
        let mut rows = Vec::new();
        for (kind, label) in self.outline.kinds.iter().enumerate() {
            let cell = |column: &Column| cells.get(&(kind, *column)).copied().unwrap_or(Cell::DoesNotFit);
            rows.push((&**label, columns.iter().map(cell).collect()));
        }
        (columns.iter().map(|column| column.heading()).collect(), rows)
    }
}

impl Cell {
    /// The least counts, so an outcome that passes hides none that does not.
    fn rank(self) -> (bool, Cell) {
        let fails = matches!(self, Cell::Failed(outcome) if !outcome.is_harmless());
        (!fails, self)
    }

    const fn word(self) -> &'static str {
        match self {
            Cell::Failed(Outcome::WrongResult) => "WRONG",
            Cell::Failed(Outcome::NeverRecovers) => "STUCK",
            Cell::Failed(Outcome::Review) => "review",
            Cell::Failed(Outcome::CutShort) => "cut short",
            Cell::Failed(Outcome::Advice) => "advice",
            Cell::Failed(Outcome::GaveUp) => "gave up",
            Cell::Failed(Outcome::Depends) => "depends",
            Cell::Failed(Outcome::Flaky) => "flaky",
            Cell::NotJudged => "unsure",
            Cell::NotRun => "to do",
            Cell::Passed => "ok",
            Cell::NotMet => "not met",
            Cell::DoesNotFit => "-",
        }
    }
}
