//! The results of a search, with each finding once.

mod formats;
mod text;

use std::collections::BTreeSet;

use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_protocol::key_hash::digest;
use rcsim_protocol::phrases::counted;

use crate::fault::COLUMNS;
use crate::{Accepted, Failure, InjectionResult, Outcome, Outline, Results};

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
    /// The injection that stands for them: the first that is not known to be unrepeatable.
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
            let first =
                hangs.iter().find(|(other, _)| it.outcome == Outcome::NeverRecovers && is_part(*other));
            (&*first.map_or(it, |(_, it)| it).group, accepted.covers(&it.id))
        };
        failures.shared_sort_by_key(|it| (group(it), it.1.repeats == Some(false), it.0));
        let finding = |same: &[(usize, &'a Failure)]| {
            let (index, failure) = same[0];
            let (is_accepted, file_name) = (accepted.covers(&failure.id), file_name(outline, index, failure));
            Finding {
                index,
                failure,
                is_accepted,
                file_name,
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
        Report { outline, results, accepted, due, findings }
    }

    /// The injections that need a second run.
    pub fn unconfirmed(&self) -> Vec<usize> {
        self.findings.iter().filter(|it| it.failure.repeats.is_none()).map(|it| it.index).collect()
    }

    /// The verdict, and the words that give its reason.
    pub fn verdict(&self) -> (Verdict, String) {
        let count = |has: &dyn Fn(&Failure) -> bool| self.new_findings().filter(|it| has(it.failure)).count();
        let bugs = count(&|it| it.outcome.is_bug() && it.repeats != Some(false));
        let (unrepeatable, all) = (count(&|it| it.outcome.is_bug()), count(&|_| true));
        let (errors, met) = (
            self.errors().count(),
            self.results.values().filter(|it| **it != InjectionResult::NotMet).count(),
        );
        let untested =
            self.table().1.iter().filter(|(_, cells)| cells.iter().min() == Some(&Cell::NotMet)).count();
        let (done, due) = (self.results.len(), self.due);
        let rest =
            if done < due { format!("; {} of {due} runs were not made", due - done) } else { String::new() };
        let (verdict, reason) = match () {
            () if bugs > 0 => (
                Verdict::Violated,
                format!("{} with a wrong result or no recovery", counted(bugs, "finding")),
            ),
            () if unrepeatable > 0 => {
                (Verdict::Nondeterministic, format!("{} did not repeat", counted(unrepeatable, "failure")))
            }
            () if errors > 0 => (Verdict::Unknown, format!("{} could not be judged", counted(errors, "run"))),
            () if done < due => (Verdict::Unknown, "no wrong result so far".to_owned()),
            () if all > 0 => (
                Verdict::Vacuous,
                format!("no wrong result, but {} to fix or accept", counted(all, "finding")),
            ),
            () if met == 0 => (Verdict::Vacuous, "the application met none of the faults".to_owned()),
            () if untested > 0 => {
                (Verdict::Vacuous, format!("no fault reached {} of request", counted(untested, "kind")))
            }
            () if self.findings.is_empty() => {
                (Verdict::Passed, format!("it passed in all {} in which it met a fault", counted(met, "run")))
            }
            () => {
                (Verdict::Passed, format!("nothing but {}", counted(self.findings.len(), "accepted finding")))
            }
        };
        (verdict, reason + &rest)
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
        let (mut cells, mut columns) =
            (vec![[Cell::DoesNotFit; COLUMNS.len()]; self.outline.kinds.len()], BTreeSet::new());
        for (index, faults) in self.outline.injections.iter().enumerate() {
            let [(fault, kind)] = faults[..] else { continue };
            let cell = match self.results.get(&index) {
                None => Cell::NotRun,
                Some(InjectionResult::Passed) => Cell::Passed,
                Some(InjectionResult::NotMet) => Cell::NotMet,
                Some(InjectionResult::Failed(it)) if it.repeats != Some(false) => Cell::Failed(it.outcome),
                Some(_) => Cell::NotJudged,
            };
            cells[kind][fault.column()] = cell.min(cells[kind][fault.column()]);
            columns.insert(fault.column());
        }
        let rows = self
            .outline
            .kinds
            .iter()
            .zip(cells)
            .map(|(label, row)| (&**label, columns.iter().map(|it| row[*it]).collect()));
        (columns.iter().map(|column| COLUMNS[*column]).collect(), rows.collect())
    }
}

impl Cell {
    const fn word(self) -> &'static str {
        match self {
            Cell::Failed(outcome) => ["WRONG", "HANGS", "depends", "gave up"][outcome as usize],
            Cell::NotJudged => "unsure",
            Cell::NotRun => "to do",
            Cell::Passed => "ok",
            Cell::NotMet => "not met",
            Cell::DoesNotFit => "-",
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
