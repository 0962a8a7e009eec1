//! What the runs of a sweep did not judge, and the exemptions that they used.

use std::collections::BTreeMap;

use rcsim_observe::Summary;
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, with_commas};
use rcsim_report::unjudged::id_ranges;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::coverage::Runs;
use crate::damage::in_seeds;
use crate::json::seen;

/// What one run did not judge, and its exemptions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct SeedJudgement {
    /// The ids of the invariants that were not judged.
    pub unjudged: Vec<String>,
    /// The number of exempt violations, by the name of the exemption.
    pub exemptions: BTreeMap<String, u64>,
}

impl SeedJudgement {
    pub(crate) fn of(run: &Summary) -> SeedJudgement {
        let mut exemptions = BTreeMap::new();
        for (name, attribution) in run.judgement().exemptions() {
            *exemptions.entry(name.to_owned()).or_default() += attribution.count;
        }
        SeedJudgement {
            unjudged: run.judgement().unjudged.iter().map(|it| it.id.clone()).collect(),
            exemptions,
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({ "unjudged": self.unjudged, "exemptions": self.exemptions })
    }
}

/// The judgements of all runs of a sweep. Each run is complete, incomplete or unrecorded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JudgementTotals {
    /// The number of runs that judged every invariant.
    complete: u64,
    /// The runs that did not.
    incomplete: Option<Runs>,
    /// The runs without a judgement: they panicked, or an earlier release made them.
    unrecorded: Option<Runs>,
    unjudged: BTreeMap<String, Runs>,
    /// By name: the runs, and the number of violations in all of them.
    exemptions: BTreeMap<String, (Runs, u64)>,
}

impl JudgementTotals {
    pub(crate) fn add(&mut self, seed: u64, judgement: Option<&SeedJudgement>) {
        let none = Runs { count: 0, first_seed: seed };
        let Some(judgement) = judgement else { return self.unrecorded.get_or_insert(none).add(seed) };
        match judgement.unjudged.is_empty() {
            true => self.complete += 1,
            false => self.incomplete.get_or_insert(none).add(seed),
        }
        for id in &judgement.unjudged {
            self.unjudged.entry(id.clone()).or_insert(none).add(seed);
        }
        for (name, count) in &judgement.exemptions {
            let (runs, times) = self.exemptions.entry(name.clone()).or_insert((none, 0));
            runs.add(seed);
            *times = times.saturating_add(*count);
        }
    }

    /// Whether some run did not judge this invariant.
    pub(crate) fn lacks(&self, id: &str) -> bool {
        self.unjudged.contains_key(id)
    }

    /// The invariants that some run did not judge, as a list of ids; `None` if there are none.
    pub(crate) fn unjudged_ids(&self) -> Option<String> {
        self.incomplete.map(|_| id_ranges(&mut self.sorted().into_iter().map(|(id, _)| id)))
    }

    /// The invariants that were not judged, with the share of the runs, the most frequent first. Those with the same
    /// figures are combined: `("L1-L3", "in 12 runs (first seed: 7), 1.2 %")`.
    pub fn unjudged(&self) -> Vec<(String, String)> {
        let mut all = self.sorted();
        all.shared_sort_by_key(|(_, runs)| (std::cmp::Reverse(runs.count), runs.first_seed));
        let row = |same: &[(&str, Runs)]| {
            let ids = id_ranges(&mut same.iter().map(|(id, _)| *id));
            let runs = same[0].1;
            (ids, format!("{}, {}", in_seeds(runs), self.share(runs.count)))
        };
        all.chunk_by(|one, other| one.1 == other.1).map(row).collect()
    }

    /// The clauses for the verdict of the sweep.
    pub(crate) fn clauses(&self) -> Vec<String> {
        let incomplete = self.incomplete.zip(self.unjudged_ids()).map(|(runs, ids)| {
            format!(
                "not every invariant was judged {}, {} of all: {ids}",
                in_seeds(runs),
                self.share(runs.count)
            )
        });
        incomplete.into_iter().chain(self.unrecorded_clause()).collect()
    }

    /// The same for the answer of the sweep, whose label says that they were not judged.
    pub(crate) fn summary(&self) -> Vec<String> {
        let line = |runs: Runs| format!("some invariants {}, {}", in_seeds(runs), self.share(runs.count));
        self.incomplete.map(line).into_iter().chain(self.unrecorded_clause()).collect()
    }

    /// The share of the runs that judged everything, then a line for what the others did not judge.
    pub(crate) fn lines(&self) -> Vec<String> {
        let complete = with_commas(self.complete);
        let all = counted_with_commas(self.runs(), "run");
        let first = format!("all were judged in {complete} of {all}, {}", self.share(self.complete));
        let others = self.unjudged().into_iter().map(|(ids, runs)| format!("{ids}: not judged {runs}"));
        let first = (self.runs() > 0).then_some(first);
        first.into_iter().chain(others).chain(self.unrecorded_clause()).collect()
    }

    /// A line that counts the exempt violations, and a line for each exemption.
    pub(crate) fn exemption_lines(&self) -> Vec<String> {
        let times = self.exemptions.values().fold(0_u64, |sum, (_, times)| sum.saturating_add(*times));
        let first = format!(
            "exempt: {} in which Redis gives no guarantee; `rcsim lookup NAME` explains each",
            counted_with_commas(times, "case")
        );
        let line = |(name, (runs, times)): (&String, &(Runs, u64))| {
            format!("  {name}: {} {}", counted_with_commas(*times, "case"), in_seeds(*runs))
        };
        (times > 0).then_some(first).into_iter().chain(self.exemptions.iter().map(line)).collect()
    }

    pub(crate) fn to_json(&self) -> Value {
        let unjudged = self.sorted().into_iter().map(|(id, runs)| (id.to_owned(), seen(runs)));
        let exemption = |(name, (runs, times)): (&String, &(Runs, u64))| {
            let mut object = seen(*runs);
            object["times"] = (*times).into();
            (name.clone(), object)
        };
        json!({
            "all_judged": self.complete,
            "incomplete": self.incomplete.map(seen),
            "unrecorded": self.unrecorded.map(seen),
            "unjudged": unjudged.collect::<Map<_, _>>(),
            "exemptions": self.exemptions.iter().map(exemption).collect::<Map<_, _>>(),
        })
    }

    fn unrecorded_clause(&self) -> Option<String> {
        self.unrecorded.map(|runs| format!("there is no record of what was judged {}", in_seeds(runs)))
    }

    fn runs(&self) -> u64 {
        self.complete
            + [self.incomplete, self.unrecorded].iter().flatten().map(|runs| runs.count).sum::<u64>()
    }

    fn share(&self, count: u64) -> String {
        rcsim_report::answer::percent(count, self.runs())
    }

    /// The unjudged invariants in the order of the catalogue.
    fn sorted(&self) -> Vec<(&str, Runs)> {
        let mut all: Vec<(&str, Runs)> =
            self.unjudged.iter().map(|(id, runs)| (id.as_str(), *runs)).collect();
        all.shared_sort_by_key(|(id, _)| catalogue_order(id));
        all
    }
}

/// Sorts safety before liveness, and S2 before S10.
pub(crate) fn catalogue_order(id: &str) -> (bool, usize, &str) {
    (!id.starts_with('S'), id.len(), id)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judgement(unjudged: &[&str], exempt: u64) -> SeedJudgement {
        let exemptions = (exempt > 0).then(|| ("silent-owner".to_owned(), exempt)).into_iter().collect();
        SeedJudgement { unjudged: unjudged.iter().map(ToString::to_string).collect(), exemptions }
    }

    #[test]
    fn each_invariant_has_its_share_and_a_run_without_a_record_is_not_judged() {
        let mut totals = JudgementTotals::default();
        totals.add(4, Some(&judgement(&["L9", "L10", "L11"], 2)));
        totals.add(3, Some(&judgement(&["S10", "L9", "L10", "L11"], 1)));
        totals.add(2, None);
        totals.add(1, Some(&judgement(&[], 0)));
        assert_eq!(
            totals.lines(),
            [
                "all were judged in 1 of 4 runs, 25.0 %",
                "L9-L11: not judged in 2 runs (first seed: 3), 50.0 %",
                "S10: not judged in 1 run (seed 3), 25.0 %",
                "there is no record of what was judged in 1 run (seed 2)",
            ]
        );
        assert!(totals.clauses()[0].ends_with("in 2 runs (first seed: 3), 50.0 % of all: S10, L9-L11"));
        assert_eq!(totals.exemption_lines()[1], "  silent-owner: 3 cases in 2 runs (first seed: 3)");
        let object = totals.to_json();
        assert_eq!((&object["all_judged"], &object["unjudged"]["S10"]["seeds"]), (&json!(1), &json!(1)));
        assert_eq!(object["exemptions"]["silent-owner"]["times"], 3);
    }

    #[test]
    fn one_run_in_many_is_not_rounded_away() {
        let totals =
            JudgementTotals { complete: 99_999, incomplete: Some(Runs::one(7)), ..Default::default() };
        assert_eq!([totals.share(1), totals.share(99_999)], ["0.1 %", "99.9 %"]);
    }
}
