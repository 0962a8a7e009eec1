//! Collects the results of many runs: verdicts, findings by signature, coverage.
//!
//! The result does not depend on the order in which runs are added. If only one of several runs is shown, it is the
//! one with the smallest seed.

use std::collections::BTreeMap;

use rcsim_observe::{FindingKind, Shortfall};
use rcsim_protocol::SharedSort;
use rcsim_report::verdict::WarningKind;

use crate::coverage::{CoverageTotals, Runs};
use crate::damage::{DamageTotals, in_seeds};
use crate::judged::JudgementTotals;
use crate::outcome::{RunConclusion, SeedResult, Weight};
use crate::signature::Signature;

/// Maximum number of effects of known weaknesses that the verdict names.
const WEAKNESSES_NAMED: usize = 3;

/// The collected results of many runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of runs.
    pub runs: u64,
    /// The total virtual time, in ns.
    pub sim_ns: u64,
    /// The total number of events that the engine handled.
    pub events: u64,
    /// The greatest seed.
    pub last_seed: u64,
    /// How the runs ended, the worst last.
    pub ended: BTreeMap<RunConclusion, Runs>,
    /// The findings: first those that count, then known weaknesses, then those that the scenario expects.
    pub findings: BTreeMap<(Weight, Signature), FindingGroup>,
    /// The total coverage.
    pub coverage: CoverageTotals,
    /// Damage that the verdicts do not show.
    pub damage: DamageTotals,
    /// The invariants that were not judged, and the exemptions.
    pub judgements: JudgementTotals,
    /// The invariants and expectations that could not be judged with the server binaries, by id.
    pub unjudged: BTreeMap<String, Runs>,
    /// The notes about the server binaries, each with the runs that had it.
    pub notes: BTreeMap<String, Runs>,
    /// What went wrong beside the verdicts.
    pub warnings: BTreeMap<WarningKind, Runs>,
    /// The smallest seed that says why it is inconclusive, with its reason.
    pub doubts: Option<(u64, String)>,
    /// The runs with each harm, and with each weakness that has left one, by the name that `accept` takes.
    pub to_accept: BTreeMap<String, Runs>,
    /// The smallest seed whose assumptions were tested, with the results.
    pub assumed: Option<(u64, Vec<String>)>,
    /// The lines of a patch that have run. The caller of the sweep adds this, because no single run knows it.
    pub patch: Option<crate::PatchCoverage>,
}

/// The findings with the same signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FindingGroup {
    /// The kind of the violation.
    pub kind: FindingKind,
    /// The runs that showed them.
    pub runs: Runs,
    /// The total number of findings.
    pub times: u64,
    /// The text of the first finding with the smallest seed.
    pub example: String,
    /// The time of that finding, in virtual ns.
    pub at_ns: u64,
    /// For a missed expectation, the smallest seed among those that missed it by the most, and its shortfall.
    pub worst: Option<(u64, Shortfall)>,
}

impl FindingGroup {
    fn note_shortfall(&mut self, seed: u64, shortfall: &Shortfall) {
        let is_worse = |(worst_seed, worst): &(u64, Shortfall)| {
            shortfall.size > worst.size || shortfall.size == worst.size && seed < *worst_seed
        };
        if self.worst.as_ref().is_none_or(is_worse) {
            self.worst = Some((seed, shortfall.clone()));
        }
    }
}

impl Tally {
    /// Adds a run.
    pub fn add(&mut self, outcome: &SeedResult) {
        let seed = outcome.seed;
        self.runs += 1;
        self.sim_ns += outcome.sim_ns;
        self.events += outcome.events;
        self.last_seed = self.last_seed.max(seed);
        self.ended.entry(outcome.ended).and_modify(|runs| runs.add(seed)).or_insert(Runs::one(seed));
        for found in &outcome.findings {
            let key = (found.weight, found.signature.clone());
            let group = self.findings.entry(key).or_insert_with(|| FindingGroup {
                kind: found.kind,
                runs: Runs { count: 0, first_seed: seed },
                times: 0,
                example: found.example.clone(),
                at_ns: found.at_ns,
                worst: None,
            });
            if let Some(shortfall) = &found.shortfall {
                group.note_shortfall(seed, shortfall);
            }
            if seed < group.runs.first_seed {
                (group.example, group.at_ns) = (found.example.clone(), found.at_ns);
            }
            group.runs.add(seed);
            group.times += found.times;
        }
        self.coverage.add(seed, &outcome.coverage);
        self.damage.add(seed, outcome.damage);
        self.judgements.add(seed, outcome.judgement.as_ref());
        if let Some(doubts) = &outcome.doubts {
            keep_first(&mut self.doubts, seed, doubts);
        }
        if !outcome.assumed.is_empty() {
            keep_first(&mut self.assumed, seed, &outcome.assumed);
        }
        for kind in &outcome.warnings {
            self.warnings.entry(*kind).and_modify(|runs| runs.add(seed)).or_insert(Runs::one(seed));
        }
        for (totals, texts) in [
            (&mut self.unjudged, &outcome.unjudged),
            (&mut self.notes, &outcome.notes),
            (&mut self.to_accept, &outcome.to_accept),
        ] {
            for text in texts {
                totals.entry(text.clone()).and_modify(|runs| runs.add(seed)).or_insert(Runs::one(seed));
            }
        }
    }

    /// The worst end of a run; `None` without runs.
    pub fn gravest(&self) -> Option<RunConclusion> {
        self.ended.keys().next_back().copied()
    }

    /// The findings with this weight, by signature.
    pub fn of_weight(&self, weight: Weight) -> impl Iterator<Item = (&Signature, &FindingGroup)> {
        self.findings
            .iter()
            .filter(move |((of, _), _)| *of == weight)
            .map(|((_, signature), group)| (signature, group))
    }

    /// The known weaknesses that were seen, by name, each with the ids of the violated invariants.
    pub fn weaknesses(&self) -> BTreeMap<&str, Vec<(&str, &FindingGroup)>> {
        let mut by_name: BTreeMap<&str, Vec<(&str, &FindingGroup)>> = BTreeMap::new();
        for (signature, group) in self.of_weight(Weight::KnownWeakness) {
            if let Some(name) = signature.weakness() {
                by_name.entry(name).or_default().push((&signature.id, group));
            }
        }
        by_name
    }

    /// The clauses after the verdict of a sweep: unjudged invariants, lost writes, damage at the end, and the most
    /// frequent known weaknesses.
    pub fn concerns(&self) -> Vec<String> {
        let unchecked = self.unchecked_clause().into_iter().collect();
        [
            self.warning_clauses(),
            self.judgements.clauses(),
            self.damage.clauses(),
            self.weakness_clauses(),
            unchecked,
        ]
        .concat()
    }

    pub(crate) fn warning_clauses(&self) -> Vec<String> {
        self.warnings.iter().map(|(kind, runs)| format!("{} {}", kind.clause(), in_seeds(*runs))).collect()
    }

    /// The effects of the most frequent known weaknesses.
    pub(crate) fn weakness_clauses(&self) -> Vec<String> {
        let known =
            self.findings.iter().filter_map(|((_, it), group)| Some((it.weakness()?, &it.id, group.runs)));
        let mut known: Vec<_> = known.collect();
        known.shared_sort_by_key(|(name, id, runs)| (std::cmp::Reverse(runs.count), *name, *id));
        let mut clauses = Vec::new();
        for (name, id, runs) in known.iter().take(WEAKNESSES_NAMED) {
            let effect = rcsim_runner::describe(id).map_or("an invariant was violated", |it| it.effect);
            clauses
                .push(format!("{effect} ({id}) because of the known weakness W-{name} {}", in_seeds(*runs)));
        }
        let hidden = known.len().saturating_sub(WEAKNESSES_NAMED);
        clauses.extend((hidden > 0).then(|| {
            format!(
                "known weaknesses caused findings of {hidden} more {}",
                if hidden == 1 { "kind" } else { "kinds" }
            )
        }));
        clauses
    }

    pub(crate) fn unchecked_clause(&self) -> Option<String> {
        let ids: Vec<&str> = self.unchecked().map(|(id, _)| id.as_str()).collect();
        (!ids.is_empty()).then(|| format!("not checked: {}", ids.join(", ")))
    }

    /// The entries of [`Tally::unjudged`] that the judgements lack: expectations, and the results of earlier releases.
    pub(crate) fn unchecked(&self) -> impl Iterator<Item = (&String, &Runs)> {
        self.unjudged.iter().filter(|(id, _)| !self.judgements.lacks(id))
    }

    /// The number of seeds at the end without a new situation.
    pub fn nothing_new_for(&self) -> u64 {
        self.coverage.last_new().map_or(0, |last| self.last_seed.saturating_sub(last))
    }
}

/// Keeps the value of the smallest seed.
fn keep_first<T: Clone>(first: &mut Option<(u64, T)>, seed: u64, value: &T) {
    if first.as_ref().is_none_or(|(other, _)| seed < *other) {
        *first = Some((seed, value.clone()));
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Verdict;

    use super::*;
    use crate::testing;

    fn tally(seeds: &[u64]) -> Tally {
        let mut tally = Tally::default();
        seeds.iter().for_each(|seed| tally.add(&testing::failing_outcome(*seed)));
        tally
    }

    #[test]
    fn the_order_of_adding_does_not_matter() {
        assert_eq!(tally(&[5, 1, 3, 4, 2]), tally(&[1, 2, 3, 4, 5]));
    }

    #[test]
    fn the_gravest_end_wins_and_the_smallest_seed_is_shown() {
        let mut tally = tally(&[9, 3]);
        assert_eq!(tally.gravest(), Some(RunConclusion::Judged(Verdict::Violated)));
        let (signature, group) = tally.of_weight(Weight::Counts).next().expect("a finding that counts");
        assert_eq!(signature.to_string(), "S1: N voted twice in epoch #.");
        assert_eq!((group.runs.count, group.runs.first_seed, group.times), (2, 3, 2));
        assert_eq!(group.example, "n3 voted twice in epoch 3.");
        tally.add(&SeedResult::of_bug(1, "oh"));
        assert_eq!(tally.gravest(), Some(RunConclusion::Bug));
        assert_eq!(Tally::default().gravest(), None);
    }

    #[test]
    fn weaknesses_are_listed_by_name() {
        let tally = tally(&[2, 4]);
        let weaknesses = tally.weaknesses();
        let el_05: Vec<&str> = weaknesses["EL-05"].iter().map(|(id, _)| *id).collect();
        assert_eq!((weaknesses.len(), el_05), (1, vec!["L4"]));
    }
}
