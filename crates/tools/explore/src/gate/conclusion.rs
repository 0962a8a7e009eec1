//! Draws the regressions, the cures and the verdict from the evidence of a gate.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_report::difference::Divergence;
use rcsim_scenario::Scenario;

use super::comparison::Reading;
use super::evidence::Evidence;
use super::frequency::{self, is_more_frequent};
use super::mark::{Mark, Side, Tier};
use super::pair::{Counts, Pair};
use super::reproducer::Reproducer;
use super::shown::Shown;
use super::trial::{GateTrial, Test};
use crate::coverage::Runs;
use crate::difference::ChangedReply;
use crate::outcome::RunConclusion;
use crate::sweep::Swept;

/// The number of kinds of difference that the report shows, and that get a scenario.
pub(super) const SHOWN_DIFFERENCES: usize = 5;

/// How two builds differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conclusion {
    /// The verdict.
    pub ended: RunConclusion,
    /// The number of pairs in which both runs have a result.
    pub compared: u64,
    /// The number of those without any difference.
    pub identical: u64,
    /// The number of those that neither build passed.
    pub failing_on_both: u64,
    /// Whether most seeds say nothing about the patch, because they ended in an error or without a verdict on both builds.
    pub is_mostly_blind: bool,
    /// The first seed in which the patched build has a mark that a blind spot keeps from being compared, and that mark.
    pub(super) uncompared: Option<(u64, Mark)>,
    /// The number of trials.
    pub trials: u64,
    /// Whether every difference that was due for a trial has had it.
    pub is_settled: bool,
    /// The bound on the probability that this gate reports a regression by chance, in parts per million.
    pub risk_ppm: u64,
    /// Regressions, then what could not be confirmed, then cures; of each kind the gravest first.
    pub changes: Vec<Change>,
    /// The kinds of first difference, the most frequent first, each with its pairs and its first example.
    pub differences: Vec<(Change, Runs, Divergence)>,
    /// The number of commands that `command` entries sent to the patched build.
    pub commands: u64,
    /// The number of those whose replies were compared.
    pub compared_replies: u64,
    /// For each command name, the pairs in which it was the first to get another reply, with the first such reply.
    pub changed_replies: BTreeMap<String, (Runs, ChangedReply)>,
    /// How often each build showed each mark in the pairs of the sweep.
    pub marks: BTreeMap<Mark, Counts>,
    /// The pairs in which the base, or only the patched build, ended in an error, with the first error.
    pub errors: BTreeMap<Side, (Runs, String)>,
}

/// What a change means for the patch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChangeKind {
    /// The patch adds the mark.
    Regression,
    /// A crash or an unexplained finding that only the patched build has shown, too rarely to confirm it; or
    /// something that rcsim can observe only in the base.
    Unconfirmed,
    /// The patch removes the mark.
    Cure,
    /// The builds act differently, for better or worse.
    Difference,
}

/// The evidence for a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Basis {
    /// Further seeds of one plan.
    Plan(Counts),
    /// The pairs of the sweep.
    Sweep(Counts),
}

/// A mark in which the builds differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// What it means.
    pub kind: ChangeKind,
    /// Its number among the changes of its kind, from 1.
    pub number: usize,
    /// The mark.
    pub mark: Mark,
    /// The mark's text in the run; empty unless it is a finding, an outage, a setback or a blind spot.
    pub example: String,
    /// The seed that drew the plan.
    pub seed: u64,
    /// The seed with which the plan shows the difference. It differs from `seed` if a trial came across the mark.
    pub run_seed: u64,
    /// The evidence.
    pub basis: Basis,
    /// Whether the plan is cut after the divergence.
    pub is_cut: bool,
    /// The plan, with `run_seed`. A merge has no binaries to draw it for, so it lacks those that no part has stored.
    pub plan: Option<Scenario>,
    /// The shrunk scenario, and where its runs diverge.
    pub reproducer: Option<Reproducer>,
}

impl ChangeKind {
    /// The word in reports and in the names of files.
    pub const fn word(self) -> &'static str {
        match self {
            ChangeKind::Regression => "regression",
            ChangeKind::Unconfirmed => "unconfirmed",
            ChangeKind::Cure => "cure",
            ChangeKind::Difference => "difference",
        }
    }

    const fn of_confirmed(side: Side) -> ChangeKind {
        match side {
            Side::Patched => ChangeKind::Regression,
            Side::Base => ChangeKind::Cure,
        }
    }
}

impl Change {
    /// The smallest known scenario that shows the difference, with its seed.
    pub fn scenario(&self) -> Option<&Scenario> {
        self.reproducer.as_ref().map(|it| &it.scenario).or(self.plan.as_ref())
    }

    /// The name of that scenario's file: `regression-1.json`.
    pub fn file_name(&self) -> String {
        format!("{}-{}.json", self.kind.word(), self.number)
    }

    /// The mark's text in the run of that scenario.
    pub(super) fn text(&self) -> &str {
        self.reproducer.as_ref().filter(|it| it.runs > 0).map_or(&self.example, |it| &it.example)
    }

    /// Adds its number, its plan and its reproducer.
    fn complete(&mut self, number: usize, evidence: &Evidence) {
        let cut = if self.is_cut { evidence.pairs[&self.seed].cut.as_deref() } else { None };
        let plan = evidence
            .plans
            .get(&self.seed)
            .map(|plan| cut.map_or_else(|| plan.clone(), |(cut, _)| cut.apply(plan)));
        (self.number, self.plan) = (number, plan.map(|plan| Scenario { seed: Some(self.run_seed), ..plan }));
        self.reproducer = evidence.reproducers.get(&(self.seed, self.mark.clone())).cloned();
    }

    fn of_test(kind: ChangeKind, seed: u64, test: &Test) -> Change {
        let mark = test.mark.clone();
        let example = test.example.clone();
        let basis = Basis::Plan(test.counts);
        Change {
            kind,
            number: 0,
            mark,
            example,
            seed,
            run_seed: test.run_seed,
            basis,
            is_cut: test.is_cut,
            plan: None,
            reproducer: None,
        }
    }

    fn of_pair(kind: ChangeKind, seed: u64, pair: &Pair, mark: &Mark, counts: Counts) -> Change {
        let side = if kind == ChangeKind::Cure { Side::Base } else { Side::Patched };
        let (mark, example, basis) = (mark.clone(), pair.example(side, mark), Basis::Sweep(counts));
        let is_cut = pair.cut_for(&mark).is_some();
        Change {
            kind,
            number: 0,
            mark,
            example,
            seed,
            run_seed: seed,
            basis,
            is_cut,
            plan: None,
            reproducer: None,
        }
    }
}

impl Conclusion {
    /// The changes of one kind.
    pub fn of_kind(&self, kind: ChangeKind) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(move |change| change.kind == kind)
    }

    pub(crate) fn shown_differences(&self) -> impl Iterator<Item = &Change> {
        self.differences.iter().take(SHOWN_DIFFERENCES).map(|(change, ..)| change)
    }

    /// Whether runs were compared, and the patch changed none.
    pub const fn is_unchanged(&self) -> bool {
        self.compared > 0 && self.identical == self.compared
    }

    pub(super) fn of(evidence: &Evidence, swept: &Swept) -> Conclusion {
        let (trials, _) = evidence.counted_trials();
        let compared = || evidence.pairs.values().filter(|pair| pair.is_compared());
        let mut finder =
            Finder { evidence, trials: &trials, marks: count_marks(evidence), changes: Vec::new() };
        finder.add_confirmed();
        Side::BOTH.into_iter().for_each(|side| finder.add_frequent(side));
        finder.add_unconfirmed();
        finder.doubt_blind_spots();
        let tests = trials.iter().flat_map(|(_, trial)| &trial.tests);
        let risk_ppm: u64 = tests.filter(|test| test.side == Side::Patched).map(Test::risk_ppm).sum();
        let fails = |run: &Shown| run.marks.keys().any(Mark::fails_a_run);
        let mut conclusion = Conclusion {
            ended: RunConclusion::Judged(Verdict::Unknown),
            compared: compared().count() as u64,
            identical: compared().filter(|pair| pair.is_identical()).count() as u64,
            failing_on_both: compared().filter(|pair| fails(&pair.patched) && fails(&pair.base)).count()
                as u64,
            is_mostly_blind: 2 * compared().filter(|pair| pair.has_verdict()).count() < evidence.pairs.len(),
            uncompared: first_uncompared(evidence),
            trials: trials.len() as u64,
            is_settled: evidence.is_settled,
            risk_ppm: risk_ppm + frequency::RISK_PPM,
            changes: numbered(finder.changes, evidence),
            differences: differences(evidence),
            commands: compared().map(|pair| pair.replies.sent).sum(),
            compared_replies: compared().map(|pair| pair.replies.compared).sum(),
            changed_replies: changed_replies(evidence),
            marks: finder.marks,
            errors: errors(evidence),
        };
        conclusion.ended = conclusion.verdict(swept);
        conclusion
    }

    fn verdict(&self, swept: &Swept) -> RunConclusion {
        let has = |kind| self.of_kind(kind).next().is_some();
        let cannot_run = self.errors.contains_key(&Side::Patched);
        let is_incomplete =
            self.compared == 0 || self.is_mostly_blind || self.uncompared.is_some() || !self.is_settled;
        if has(ChangeKind::Regression) {
            RunConclusion::Judged(Verdict::Violated)
        } else if swept.tally.gravest() == Some(RunConclusion::Bug) {
            RunConclusion::Bug
        } else if has(ChangeKind::Unconfirmed) || cannot_run || is_incomplete {
            RunConclusion::Judged(Verdict::Unknown)
        } else {
            RunConclusion::Judged(Verdict::Passed)
        }
    }

    /// Applies `--require-judged` and `--require-same`. With the latter, a patch is meant to change no run. Without it,
    /// runs that are all unchanged may never have reached the patch, and so earn no pass.
    pub(super) fn requiring(mut self, judged: bool, same: bool, swept: &Swept) -> Conclusion {
        if same && self.identical < self.compared {
            self.ended = self.ended.max(RunConclusion::Judged(Verdict::Violated));
        } else if (self.is_unchanged() && !same) || (judged && !swept.tally.judgements.clauses().is_empty()) {
            self.ended = self.ended.max(RunConclusion::Judged(Verdict::Vacuous));
        }
        self
    }
}

/// Collects the changes, those with the best evidence first.
struct Finder<'a> {
    evidence: &'a Evidence,
    trials: &'a [(u64, &'a GateTrial)],
    marks: BTreeMap<Mark, Counts>,
    changes: Vec<Change>,
}

impl Finder<'_> {
    fn add_confirmed(&mut self) {
        for (seed, test) in self.trials.iter().filter_map(|(seed, trial)| Some((*seed, trial.confirmed()?))) {
            let kind = ChangeKind::of_confirmed(test.side);
            if !self.has(kind, &test.mark) {
                self.changes.push(Change::of_test(kind, seed, test));
            }
        }
    }

    /// Pairs that a change explains already are no evidence for a further one, which would only be its consequence.
    fn add_frequent(&mut self, side: Side) {
        let kind = ChangeKind::of_confirmed(side);
        let pairs = &self.evidence.pairs;
        for (mark, counts) in &self.marks {
            let is_evidence =
                |(_, pair): &(&u64, &Pair)| pair.accuses(side, mark) && !self.explains(side, pair, mark);
            let alone: Vec<_> = pairs.iter().filter(is_evidence).collect();
            let opposite = pairs.values().filter(|pair| pair.has_alone(side.other(), mark)).count();
            if is_more_frequent(side, *counts, alone.len() as u64, opposite as u64, self.marks.len()) {
                self.changes.push(Change::of_pair(kind, *alone[0].0, alone[0].1, mark, *counts));
            }
        }
    }

    /// Adds the patched build's alarming marks that the base has shown neither in that plan nor in any other.
    fn add_unconfirmed(&mut self) {
        let kind = ChangeKind::Unconfirmed;
        let pairs = &self.evidence.pairs;
        let of_pairs = pairs.values().flat_map(|pair| pair.runs(Side::Base)).flat_map(Shown::alarming_marks);
        let of_base: BTreeSet<&Mark> =
            of_pairs.chain(self.trials.iter().flat_map(|(_, it)| &it.of_base)).collect();
        let mut doubts = Vec::new();
        let mut tested = BTreeSet::new();
        for (seed, trial) in self.trials {
            for test in
                trial.tests.iter().filter(|test| test.side == Side::Patched && test.mark.is_alarming())
            {
                tested.insert((*seed, &test.mark));
                let is_in_plan =
                    test.counts.base > 0 || pairs[seed].runs(Side::Base).any(|run| run.has_same(&test.mark));
                doubts.extend((!is_in_plan).then(|| Change::of_test(kind, *seed, test)));
            }
        }
        for (seed, pair) in pairs {
            let is_untested = |mark: &&Mark| {
                !tested.contains(&(*seed, *mark))
                    && !pair.runs(Side::Base).any(|run| run.has_same(mark) || run.lacks_first_of(mark))
            };
            for mark in pair.runs(Side::Patched).flat_map(Shown::alarming_marks).filter(is_untested) {
                let counts = self.marks.get(mark).copied().unwrap_or_default();
                doubts.push(Change::of_pair(kind, *seed, pair, mark, counts));
            }
        }
        for doubt in doubts {
            let is_told = self.changes.iter().any(|told| {
                let is_same_run = (told.seed, told.run_seed) == (doubt.seed, doubt.run_seed);
                told.kind != ChangeKind::Cure && (told.mark == doubt.mark || is_same_run)
            });
            let is_explained = self.explains(Side::Patched, &pairs[&doubt.seed], &doubt.mark);
            if !is_told && !is_explained && !of_base.contains(&doubt.mark) {
                self.changes.push(doubt);
            }
        }
    }

    fn doubt_blind_spots(&mut self) {
        for change in self.changes.iter_mut().filter(|it| it.kind == ChangeKind::Regression) {
            if self.evidence.pairs[&change.seed].is_blind_spot(&change.mark) {
                change.kind = ChangeKind::Unconfirmed;
            }
        }
    }

    fn has(&self, kind: ChangeKind, mark: &Mark) -> bool {
        self.changes.iter().any(|change| change.kind == kind && change.mark == *mark)
    }

    /// Whether this side of the pair shows a confirmed change from which the mark may follow.
    fn explains(&self, side: Side, pair: &Pair, mark: &Mark) -> bool {
        let mut confirmed =
            self.changes.iter().filter(|change| change.kind == ChangeKind::of_confirmed(side));
        confirmed.any(|change| pair.may_follow(side, &change.mark, mark))
    }
}

/// Except for lost writes, a mark raises no doubt if the base has it in some other pair: chance moves both common marks
/// and blind spots from one build to the other.
fn first_uncompared(evidence: &Evidence) -> Option<(u64, Mark)> {
    let is_of_base = |mark: &Mark| {
        evidence
            .pairs
            .values()
            .any(|pair| pair.is_compared() && pair.reading(Side::Base, mark) == Reading::Seen)
    };
    let mut all = evidence.pairs.iter().flat_map(|(seed, pair)| pair.uncompared().map(|mark| (*seed, mark)));
    all.find(|(_, mark)| mark.is_loss() || !is_of_base(mark))
}

fn count_marks(evidence: &Evidence) -> BTreeMap<Mark, Counts> {
    let compared = || evidence.pairs.values().filter(|pair| pair.is_compared());
    let mut marks = BTreeMap::new();
    for (pair, side) in compared().flat_map(|pair| Side::BOTH.map(|side| (pair, side))) {
        for mark in pair.of(side).marks.keys().cloned().chain(pair.suspects(side)) {
            marks.insert(mark, Counts::default());
        }
    }
    for (mark, counts) in &mut marks {
        compared().for_each(|pair| counts.add(pair, mark));
    }
    marks.retain(|_, counts| counts.patched + counts.base > 0);
    marks
}

/// Sorts and numbers the changes, and adds their reproducers.
fn numbered(mut changes: Vec<Change>, evidence: &Evidence) -> Vec<Change> {
    changes.shared_sort_by_key(|it| {
        (it.kind, matches!(it.basis, Basis::Sweep(_)), it.mark.tier().min(Tier::Harm), it.seed)
    });
    for same in changes.chunk_by_mut(|one, other| one.kind == other.kind) {
        (1..).zip(same).for_each(|(number, change)| change.complete(number, evidence));
    }
    changes
}

fn differences(evidence: &Evidence) -> Vec<(Change, Runs, Divergence)> {
    let mut kinds: BTreeMap<String, (Change, Runs, Divergence)> = BTreeMap::new();
    for (&seed, pair) in evidence.pairs.iter().filter(|(_, pair)| pair.is_compared()) {
        for (kind, first) in BTreeMap::from_iter(pair.differences.iter().map(|it| (it.kind(), it))) {
            let mark = Mark::Difference(kind.clone());
            let change = Change::of_pair(ChangeKind::Difference, seed, pair, &mark, Counts::default());
            kinds.entry(kind).and_modify(|it| it.1.add(seed)).or_insert((
                change,
                Runs::one(seed),
                first.clone(),
            ));
        }
    }
    let mut kinds = Vec::from_iter(kinds.into_values());
    kinds.shared_sort_by_key(|(_, runs, _)| Reverse(runs.count));
    (1..=SHOWN_DIFFERENCES)
        .zip(&mut kinds)
        .for_each(|(number, (change, ..))| change.complete(number, evidence));
    kinds
}

fn changed_replies(evidence: &Evidence) -> BTreeMap<String, (Runs, ChangedReply)> {
    let mut by_name: BTreeMap<String, (Runs, ChangedReply)> = BTreeMap::new();
    for (seed, pair) in evidence.pairs.iter().filter(|(_, pair)| pair.is_compared()) {
        if let Some(changed) = &pair.replies.changed {
            by_name
                .entry(changed.name.clone())
                .and_modify(|(runs, _)| runs.add(*seed))
                .or_insert_with(|| (Runs::one(*seed), changed.clone()));
        }
    }
    by_name
}

fn errors(evidence: &Evidence) -> BTreeMap<Side, (Runs, String)> {
    let mut errors: BTreeMap<Side, (Runs, String)> = BTreeMap::new();
    for (seed, pair) in &evidence.pairs {
        let mut sides = [Side::Base, Side::Patched].into_iter();
        if let Some((side, error)) = sides.find_map(|side| Some((side, pair.of(side).error.as_ref()?))) {
            errors
                .entry(side)
                .and_modify(|(runs, _)| runs.add(*seed))
                .or_insert((Runs::one(*seed), error.clone()));
        }
    }
    errors
}
