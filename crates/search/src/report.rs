//! The results of a search, with each finding once.

mod formats;
mod page;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_protocol::key_hash::digest;
use rcsim_protocol::phrases::counted;

use crate::fault::Column;
use crate::{Accepted, Failure, InjectionResult, Outcome, Outline, Results};
pub use page::{Caption, Replay};

/// The results of a search.
#[derive(Clone, Debug)]
pub struct Report<'a> {
    outline: &'a Outline,
    results: &'a Results,
    accepted: &'a Accepted,
    /// The number of injections that were to be run.
    due: usize,
    /// The gravest first.
    pub findings: Vec<Finding<'a>>,
}

/// The failures with one cause.
#[derive(Clone, Debug)]
pub struct Finding<'a> {
    /// The injection that stands for them: the first that is not known to be unrepeatable, if possible with a message.
    pub index: usize,
    /// Its failure.
    pub failure: &'a Failure,
    /// Whether the user has accepted it.
    pub is_accepted: bool,
    /// A name for the file with its scenario.
    pub file_name: String,
    /// The command that repeats it, which the caller fills in.
    pub command: String,
    runs: usize,
    /// How many of its other runs no control run has checked.
    unchecked_others: usize,
    /// Those of all its failures.
    pub ids: BTreeSet<&'a str>,
}

/// What the injections at one kind with the faults of one column have shown. The least counts.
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
        let mut failures =
            Vec::from_iter(results.iter().filter_map(|(index, it)| Some((*index, it.failure()?))));
        let mut hangs = failures.clone();
        hangs.retain(|(_, it)| it.outcome == Outcome::NeverRecovers);
        let group = |&(index, it): &(usize, &'a Failure)| {
            // A hang has no message, so that of two faults joins that of either alone.
            let is_part = |other: usize| {
                outline.injections[other].iter().all(|it| outline.injections[index].contains(it))
            };
            let is_same_harm = |other: &Failure| other.outcome == it.outcome && other.rule == it.rule;
            let first = hangs.iter().find(|(at, other)| is_same_harm(other) && is_part(*at));
            (&*first.map_or(it, |(_, it)| it).group, accepted.covers(it))
        };
        failures.shared_sort_by_key(|it| (group(it), it.1.repeats == Some(false), !it.1.has_quote, it.0));
        let finding = |same: &[(usize, &'a Failure)]| {
            let (index, failure) = same[0];
            Finding {
                index,
                failure,
                is_accepted: accepted.covers(failure),
                file_name: file_name(outline, index, failure),
                command: String::new(),
                runs: same.len(),
                unchecked_others: same[1..].iter().filter(|(_, it)| it.is_unchecked).count(),
                ids: same.iter().map(|(_, it)| &*it.id).collect(),
            }
        };
        let mut findings =
            Vec::from_iter(failures.chunk_by(|one, next| group(one) == group(next)).map(finding));
        findings.shared_sort_by_key(|it| {
            (it.is_accepted, it.failure.repeats == Some(false), it.failure.outcome, it.index)
        });
        make_file_names_unique(&mut findings);
        Report { outline, results, accepted, due, findings }
    }

    /// The injections that need a second run.
    pub(crate) fn unconfirmed(&self) -> Vec<usize> {
        self.findings.iter().filter(|it| it.failure.repeats.is_none()).map(|it| it.index).collect()
    }

    /// The verdict, and the words that give its reason.
    pub fn verdict(&self) -> (Verdict, String) {
        let (verdict, reason) = self.verdict_of_finished_runs();
        match self.due.saturating_sub(self.results.len()) {
            0 => (verdict, reason),
            missing => (verdict, format!("{reason}; {missing} of {} runs were not made", self.due)),
        }
    }

    fn verdict_of_finished_runs(&self) -> (Verdict, String) {
        let count = |has: &dyn Fn(&Failure) -> bool| self.new_findings().filter(|it| has(it.failure)).count();
        let bugs = count(&|it| it.outcome.is_bug() && it.repeats != Some(false));
        let unrepeatable = count(&|it| it.outcome.is_bug());
        let reviews = count(&|it| it.outcome == Outcome::Review);
        let to_review = format!("{} to review", counted(reviews, "finding"));
        let errors = self.errors().count();
        if bugs > 0 {
            let others = if reviews > 0 { format!(", and {reviews} more to review") } else { String::new() };
            (Verdict::Violated, format!("there is a bug ({}){others}", counted(bugs, "finding")))
        } else if unrepeatable > 0 {
            (Verdict::Nondeterministic, format!("{} did not repeat", counted(unrepeatable, "failure")))
        } else if errors > 0 {
            (Verdict::Unknown, format!("{} could not be judged", counted(errors, "run")))
        } else if self.results.len() < self.due {
            let others = if reviews > 0 { format!(", but {to_review}") } else { String::new() };
            (Verdict::Unknown, format!("no bug so far{others}"))
        } else if reviews > 0 {
            (Verdict::Vacuous, format!("no certain bug, but {to_review}"))
        } else if self.new_findings().next().is_some() {
            let reason =
                "no bug and nothing to review; it fails only where it needs what Redis does not guarantee";
            (Verdict::Vacuous, reason.to_owned())
        } else {
            self.verdict_without_new_findings()
        }
    }

    fn verdict_without_new_findings(&self) -> (Verdict, String) {
        let met = self.results.values().filter(|it| **it != InjectionResult::NotMet).count();
        let (_, rows) = self.table();
        let untested = rows.iter().filter(|(_, cells)| cells.iter().min() == Some(&Cell::NotMet)).count();
        if met == 0 {
            (Verdict::Vacuous, "the application met none of the faults".to_owned())
        } else if untested > 0 {
            (Verdict::Vacuous, format!("no fault reached {} of request", counted(untested, "kind")))
        } else if !self.findings.is_empty() {
            (Verdict::Passed, format!("nothing but {}", counted(self.findings.len(), "accepted finding")))
        } else if self.outline.is_repeat {
            (Verdict::Passed, "it met the fault, and passed without harm".to_owned())
        } else {
            (Verdict::Passed, format!("it passed in all {} in which it met a fault", counted(met, "run")))
        }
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
            *known = cell.min(*known);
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
    const fn word(self) -> &'static str {
        match self {
            Cell::Failed(Outcome::WrongResult) => "WRONG",
            Cell::Failed(Outcome::NeverRecovers) => "STUCK",
            Cell::Failed(Outcome::Review) => "review",
            Cell::Failed(Outcome::GaveUp) => "gave up",
            Cell::Failed(Outcome::Depends) => "depends",
            Cell::NotJudged => "unsure",
            Cell::NotRun => "to do",
            Cell::Passed => "ok",
            Cell::NotMet => "not met",
            Cell::DoesNotFit => "-",
        }
    }
}

/// Two checks in different places can have the same ID, and so the same name.
fn make_file_names_unique(findings: &mut [Finding<'_>]) {
    let mut counts = BTreeMap::new();
    for finding in findings {
        let count = counts.entry(finding.file_name.clone()).or_insert(0);
        *count += 1;
        if *count > 1 {
            finding.file_name = format!("{}-{count}.json", finding.file_name.trim_end_matches(".json"));
        }
    }
}

/// The hash keeps apart the findings at one kind, also those of other commands.
fn file_name(outline: &Outline, index: usize, failure: &Failure) -> String {
    let (fault, kind) = outline.injections[index][0];
    let label: String = outline.kinds[kind].to_ascii_lowercase().chars().take(30).collect();
    let words = label.split(|it: char| !it.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    format!(
        "{}-{}-{:04x}.json",
        if failure.keeps_writes { "write-kept" } else { fault.word() },
        Vec::from_iter(words).join("-"),
        digest(failure.id.as_bytes()) as u16
    )
}
