//! The sentence in a sweep's verdict line: how many seeds failed, and what happened in one of them.

use std::cmp::Reverse;

use rcsim_observe::{FindingKind, LossCause, Names, Verdict};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{agreeing, counted_with_commas, with_commas};
use rcsim_report::masked;

use super::example_text;
use crate::outcome::{RunConclusion, Weight};
use crate::signature::{Cause, Signature};
use crate::sweep::{SweepStop, Swept};
use crate::tally::{FindingGroup, Tally};

/// A kind of finding that counts, with one seed that shows it.
pub(super) struct Example<'a> {
    pub(super) signature: &'a Signature,
    pub(super) group: &'a FindingGroup,
}

impl<'a> Example<'a> {
    /// All of a sweep, first the one that decides its verdict.
    pub(super) fn all(tally: &'a Tally) -> Vec<Example<'a>> {
        let gravest_seed = tally.ended.values().next_back().map(|runs| runs.first_seed);
        let mut all = Vec::from_iter(
            tally.of_weight(Weight::Counts).map(|(signature, group)| Example { signature, group }),
        );
        // Of the groups of one expectation or invariant, the largest stands for the sweep.
        let of_gravest_seed =
            tally.of_weight(Weight::Counts).filter(|(_, it)| Some(it.runs.first_seed) == gravest_seed);
        let gravest = Vec::from_iter(of_gravest_seed.map(|(signature, _)| &signature.id));
        all.shared_sort_by_key(|Example { signature, group }| {
            let is_open = group.worst.as_ref().is_some_and(|(_, shortfall)| shortfall.is_open);
            let is_gravest = gravest.contains(&&signature.id);
            let is_safety = group.kind == FindingKind::Safety;
            let is_expectation = group.kind == FindingKind::Expectation;
            (is_open, Reverse((is_safety, is_gravest, is_expectation, group.runs.count)))
        });
        all
    }

    /// The seed that missed an expectation by the most, or else the first one.
    pub(super) fn seed(&self) -> u64 {
        self.group.worst.as_ref().map_or(self.group.runs.first_seed, |(seed, _)| *seed)
    }

    /// What happened with that seed, and the code of the finding.
    pub(super) fn text(&self) -> String {
        match (&self.group.worst, self.signature.weakness()) {
            (Some((_, shortfall)), _) => {
                let class = self.loss_class().map(|it| format!("; the first because {}", it.sentence()));
                format!("{} ({}){}", shortfall.clause(), self.signature.id, class.unwrap_or_default())
            }
            (None, Some(name)) => format!("{} ({}, W-{name})", self.bare_example(), self.signature.id),
            (None, None) => format!("{} ({})", self.bare_example(), self.signature.id),
        }
    }

    /// The class of the first lost write, which sets the groups of one expectation apart. Stored results have only the case.
    fn loss_class(&self) -> Option<LossCause> {
        let Cause::Case(case) = &self.signature.cause else { return None };
        let is_named = |sentence: &str| case.ends_with(&masked(sentence, &Names::default()));
        LossCause::ALL.iter().find(|(.., sentence)| is_named(sentence)).map(|(class, ..)| *class)
    }

    fn bare_example(&self) -> String {
        example_text(self.group).trim_end_matches('.').to_owned()
    }

    fn is_worst(&self) -> bool {
        self.group.runs.count > 1
            && self.group.worst.as_ref().is_some_and(|(_, shortfall)| shortfall.size > 0)
    }
}

/// What follows the exit code.
pub(super) fn sentence(swept: &Swept) -> String {
    let tally = &swept.tally;
    let failed = count(tally, |ended| ended >= RunConclusion::Judged(Verdict::Liveness));
    let unknown = count(tally, |ended| ended == RunConclusion::Judged(Verdict::Unknown));
    let inconclusive = count(tally, |ended| ended == RunConclusion::Judged(Verdict::Vacuous));
    let kinds = [
        (failed, "failed"),
        (unknown, "reached a limit"),
        (inconclusive, agreeing(inconclusive as usize, "was inconclusive", "were inconclusive")),
    ];
    let mut kinds = kinds.into_iter().filter(|(count, _)| *count > 0);
    let Some((gravest, predicate)) = kinds.next() else { return without_failure(swept) };
    let mut text =
        format!("{} of {} {predicate}", with_commas(gravest), counted_with_commas(tally.runs, "seed"));
    text.extend(kinds.map(|(count, predicate)| format!(", {} {predicate}", with_commas(count))));
    text + &example(tally, gravest)
}

fn without_failure(swept: &Swept) -> String {
    let passed = match swept.tally.runs {
        0 => return "no seed has run".to_owned(),
        1 => "1 seed passed".to_owned(),
        runs if swept.stop == SweepStop::Complete => format!("all {} seeds passed", with_commas(runs)),
        runs => format!("{} seeds passed", with_commas(runs)),
    };
    match swept.ended() {
        RunConclusion::Judged(Verdict::Passed) => passed,
        _ if swept.stop != SweepStop::Complete => format!("{passed}, but the others did not run"),
        _ => format!("{passed}, but no run made the application meet a fault"),
    }
}

/// One of the `count` seeds with the gravest outcome, as the end of the sentence.
fn example(tally: &Tally, count: u64) -> String {
    let Some((gravest, runs)) = tally.ended.iter().next_back() else { return String::new() };
    let seed = runs.first_seed;
    if let (RunConclusion::Judged(Verdict::Vacuous), Some((seed, doubts))) = (gravest, &tally.doubts) {
        return format!("; seed {seed}: {doubts}");
    }
    match (gravest, Example::all(tally).first()) {
        (RunConclusion::Bug, _) => {
            format!("; seed {seed}: rcsim panicked, which is a bug in rcsim; please report it")
        }
        (RunConclusion::Judged(Verdict::Nondeterministic), _) => format!("; seed {seed}: two runs differed"),
        (_, None) if count == 1 => format!(" (seed {seed})"),
        (_, None) => format!(" (first seed: {seed})"),
        (_, Some(first)) if first.group.runs.count != count => {
            format!("; {} like seed {}: {}", with_commas(first.group.runs.count), first.seed(), first.text())
        }
        (_, Some(first)) if first.is_worst() => {
            format!("; the worst, seed {}: {}", first.seed(), first.text())
        }
        (_, Some(first)) => format!("; seed {}: {}", first.seed(), first.text()),
    }
}

fn count(tally: &Tally, is_meant: fn(RunConclusion) -> bool) -> u64 {
    tally.ended.iter().filter(|(ended, _)| is_meant(**ended)).map(|(_, runs)| runs.count).sum()
}
