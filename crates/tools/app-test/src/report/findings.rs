//! Joins the failures of a search into findings, in two steps.
//!
//! The failures of one check, or with the same harm, are a *group*. Groups whose first failures have the same recorded
//! cause are one finding. Accepted failures are never joined with new ones, so nothing hides behind another test's ID.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::SharedSort;
use rcsim_protocol::key_hash::digest;

use crate::{Failure, Outcome, Outline, Results};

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
    pub(super) runs: usize,
    /// How many of its other runs no control run has checked.
    pub(super) unchecked_others: usize,
    /// One failure for each further test, check or key that it affects.
    pub(super) others: Vec<FailedRun<'a>>,
    /// Those of all its failures.
    pub ids: BTreeSet<&'a str>,
}

/// A failure with the index of its injection.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailedRun<'a> {
    pub(super) index: usize,
    pub(super) failure: &'a Failure,
}

/// What the failures of one finding have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Bond<'a> {
    Cause(&'a str),
    Group(&'a str),
}

/// The new findings first, and of those the gravest. `is_accepted` gets the index of each failed injection.
pub(crate) fn of<'a>(
    outline: &Outline,
    results: &'a Results,
    is_accepted: &dyn Fn(usize) -> bool,
) -> Vec<Finding<'a>> {
    let failed =
        results.iter().filter_map(|(index, it)| Some(FailedRun { index: *index, failure: it.failure()? }));
    let mut runs = Vec::from_iter(failed);
    let hangs =
        Vec::from_iter(runs.iter().copied().filter(|it| it.failure.outcome == Outcome::NeverRecovers));
    runs.shared_sort_by_key(FailedRun::rank);
    let mut bonds_of_groups = BTreeMap::new();
    let mut joined = BTreeMap::<_, Vec<FailedRun<'a>>>::new();
    for run in runs {
        let is_accepted = is_accepted(run.index);
        let group = run.group(&hangs, outline);
        let bond = *bonds_of_groups.entry((group, is_accepted)).or_insert(match &run.failure.cause {
            Some(cause) if run.failure.repeats != Some(false) => Bond::Cause(cause),
            _ => Bond::Group(group),
        });
        joined.entry((bond, is_accepted)).or_default().push(run);
    }
    let mut findings =
        Vec::from_iter(joined.iter().map(|((_, is_accepted), runs)| finding(runs, *is_accepted, outline)));
    findings.shared_sort_by_key(|it| {
        let outcome = it.failure.outcome;
        (it.is_accepted, it.failure.repeats == Some(false), outcome.is_harmless(), outcome, it.index)
    });
    make_file_names_unique(&mut findings);
    findings
}

impl<'a> FailedRun<'a> {
    /// The least stands for the others.
    fn rank(&self) -> (bool, bool, bool, usize) {
        let failure = self.failure;
        (failure.repeats == Some(false), !failure.has_quote, failure.repeats.is_none(), self.index)
    }

    /// A hang has no message, so that of two faults joins that of either alone.
    fn group(&self, hangs: &[FailedRun<'a>], outline: &Outline) -> &'a str {
        let is_same = |other: &&FailedRun<'_>| {
            other.failure.outcome == self.failure.outcome
                && other.failure.rule == self.failure.rule
                && outline.injections[other.index]
                    .iter()
                    .all(|it| outline.injections[self.index].contains(it))
        };
        &hangs.iter().find(is_same).unwrap_or(self).failure.group
    }

    /// What tells it from the other failures of its finding.
    fn victim(&self) -> (Option<&'a str>, Option<&'a str>) {
        let failure = self.failure;
        (failure.test_name(), failure.cause.as_ref().map(|_| failure.group.as_str()))
    }
}

fn finding<'a>(runs: &[FailedRun<'a>], is_accepted: bool, outline: &Outline) -> Finding<'a> {
    let FailedRun { index, failure } = runs[0];
    let mut seen = BTreeSet::from([runs[0].victim(), (None, None)]);
    Finding {
        index,
        failure,
        is_accepted,
        file_name: file_name(outline, index, failure),
        command: String::new(),
        runs: runs.len(),
        unchecked_others: runs[1..].iter().filter(|it| it.failure.is_unchecked).count(),
        others: runs.iter().copied().filter(|it| seen.insert(it.victim())).collect(),
        ids: runs.iter().map(|it| &*it.failure.id).collect(),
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
    if failure.outcome == Outcome::Flaky {
        return format!("flaky-{:04x}.json", digest(failure.id.as_bytes()) as u16);
    }
    let label: String = outline.kinds[kind].to_ascii_lowercase().chars().take(30).collect();
    let words = label.split(|it: char| !it.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    format!(
        "{}-{}-{:04x}.json",
        if failure.keeps_writes { "write-kept" } else { fault.word() },
        Vec::from_iter(words).join("-"),
        digest(failure.id.as_bytes()) as u16
    )
}
