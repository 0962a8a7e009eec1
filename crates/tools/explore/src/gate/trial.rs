//! Confirms a difference by running its plan with further seeds on both builds.
//!
//! The test is a sequential sign test. A pair in which only the accused build shows the mark scores 1, a pair in which
//! only the other build does scores -4, and all others score nothing. If the accused build is no worse, the first kind
//! is at most as likely as the second, so 1.927 to the power of the score is a supermartingale. By Ville's inequality
//! the score then ever reaches *n* with a probability of at most 1.927 to the power of *-n*, whenever the test gives
//! up. The seed that raised the suspicion does not count.

use std::collections::BTreeSet;

use rcsim_scenario::Scenario;
use serde::Deserialize;
use serde_json::{Value, json};

use super::builds::Bench;
use super::mark::{Mark, Side};
use super::pair::{Counts, Pair};
use super::shown::Shown;
use super::suspects::Case;
use crate::stored::{AsText, INVALID, OrDefault};

/// The score of a pair in which only the other build shows the mark.
const CONTRADICTION: i64 = -4;
/// The score that confirms a mark, and the inverse of the bound on a false confirmation. A sound build rarely has a
/// grave mark, so a sweep has few such tests, and each may have a larger share of the risk.
const GRAVE: (i64, u64) = (11, 1_000);
const ORDINARY: (i64, u64) = (18, 100_000);
/// A test gives up if fewer than one in this many pairs scores. It is more patient with a grave mark of the patched
/// build, until the base shows it too.
const PATIENCE: u64 = 3;
const GRAVE_PATIENCE: u64 = 25;
/// No test takes more pairs.
const MOST_PAIRS: u64 = 150;
/// The number of grave marks that a trial tests because its own runs showed them.
const MOST_STRAYS: usize = 2;

/// The tests of one case.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredTrial")]
pub(super) struct GateTrial {
    /// Only the last one can be confirmed.
    pub(super) tests: Vec<Test>,
    /// The grave marks of the base's runs.
    pub(super) of_base: BTreeSet<Mark>,
}

/// The test of one mark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Test {
    pub(super) side: Side,
    pub(super) mark: Mark,
    /// The seed of the run that raised the suspicion, and its text of the mark.
    pub(super) run_seed: u64,
    pub(super) example: String,
    /// The other build may have fewer runs than pairs if the test gave up.
    pub(super) counts: Counts,
    pub(super) is_confirmed: bool,
    /// Whether it ran the cut plan.
    pub(super) is_cut: bool,
}

impl GateTrial {
    /// Tests the marks of a case until one is confirmed. `first` is its pair. `None` if a run was aborted.
    pub(super) fn run(
        bench: &dyn Bench,
        plan: &Scenario,
        case: &Case,
        first: &Pair,
        go_on: &dyn Fn() -> bool,
    ) -> Option<GateTrial> {
        let runs_of = |plan: Scenario, pair: &Pair, is_cut| {
            let known = vec![[Some(pair.patched.clone()), Some(pair.base.clone())]];
            Runs { bench, plan, is_cut, seed: case.seed, go_on, known }
        };
        let mut plans = vec![runs_of(plan.clone(), first, false)];
        plans.extend(first.cut.as_deref().map(|(cut, pair)| runs_of(cut.apply(plan), pair, true)));
        let mut tests: Vec<Test> = Vec::new();
        let is_decided = |tests: &[Test]| tests.last().is_some_and(|test| test.is_confirmed);
        for mark in &case.marks {
            if !is_decided(&tests) {
                tests.push(plans[usize::from(first.cut_for(mark).is_some())].test(case.side, mark, 0, 1)?);
            }
        }
        for _ in 0..MOST_STRAYS {
            let stray = plans.iter_mut().find_map(|runs| Some((runs.stray(&tests)?, runs)));
            let Some(((index, mark), runs)) = stray else { break };
            if is_decided(&tests) {
                break;
            }
            tests.push(runs.test(Side::Patched, &mark, index, runs.known.len())?);
        }
        let of_base = plans.iter().flat_map(|runs| &runs.known).filter_map(|[_, base]| base.as_ref());
        Some(GateTrial { tests, of_base: of_base.flat_map(Shown::grave_marks).cloned().collect() })
    }

    pub(super) fn confirmed(&self) -> Option<&Test> {
        self.tests.last().filter(|test| test.is_confirmed)
    }

    pub(super) fn to_json(&self) -> Value {
        let test = |test: &Test| {
            json!({
                "side": test.side.word(),
                "mark": test.mark.to_json(),
                "run_seed": test.run_seed.to_string(),
                "example": test.example,
                "counts": test.counts.to_json(),
                "confirmed": test.is_confirmed,
                "cut": test.is_cut,
            })
        };
        json!({
            "tests": self.tests.iter().map(test).collect::<Value>(),
            "of_base": self.of_base.iter().map(Mark::to_json).collect::<Value>(),
        })
    }
}

impl Test {
    /// The bound on the probability that such a test confirms its mark by chance, in parts per million.
    pub(super) fn risk_ppm(&self) -> u64 {
        1_000_000 / threshold(&self.mark).1
    }
}

fn threshold(mark: &Mark) -> (i64, u64) {
    if mark.is_grave() { GRAVE } else { ORDINARY }
}

/// The runs of one plan. Each is made when a test first needs it.
struct Runs<'a> {
    bench: &'a dyn Bench,
    plan: Scenario,
    is_cut: bool,
    seed: u64,
    go_on: &'a dyn Fn() -> bool,
    /// By the distance of their seed from `seed`, and by side.
    known: Vec<[Option<Shown>; 2]>,
}

impl Runs<'_> {
    /// Tests a mark that the run `witness` showed, with the runs from `from` on.
    fn test(&mut self, side: Side, mark: &Mark, witness: usize, from: usize) -> Option<Test> {
        let is_alarming = side == Side::Patched && mark.is_grave();
        let mut counts = Counts::default();
        let mut score = 0;
        let mut hits = 0;
        let mut tried = 0;
        while (0..threshold(mark).0).contains(&score) {
            let patience = if is_alarming && counts.base == 0 { GRAVE_PATIENCE } else { PATIENCE };
            if tried >= MOST_PAIRS.min(patience * (hits + 1)) {
                break;
            }
            let index = from + tried as usize;
            tried += 1;
            // Until the accused build shows the mark again, the other one's runs cannot help to confirm it.
            if !self.shown(side, index)?.has_like(mark) && !is_alarming {
                continue;
            }
            for index in from + counts.pairs as usize..=index {
                let pair = self.pair(index)?;
                let is_hit = pair.accuses(side, mark);
                counts.add(&pair, mark);
                hits += u64::from(is_hit);
                score += if pair.has_alone(side.other(), mark) { CONTRADICTION } else { i64::from(is_hit) };
            }
        }
        Some(Test {
            side,
            mark: mark.clone(),
            run_seed: self.seed.wrapping_add(witness as u64),
            example: self.pair(witness)?.example(side, mark),
            counts: Counts { pairs: tried, ..counts },
            is_confirmed: score >= threshold(mark).0,
            is_cut: self.is_cut,
        })
    }

    /// The first grave mark that a further run of the patched build showed, and that neither a test nor the base has.
    fn stray(&self, tests: &[Test]) -> Option<(usize, Mark)> {
        let is_new = |mark: &&Mark| {
            let mut of_base = self.known.iter().filter_map(|[_, base]| base.as_ref());
            let is_new_to = |base: &Shown| !base.has_same(mark) && !base.lacks_first_of(mark);
            (!self.is_cut || !matches!(mark, Mark::Expectation(_)))
                && !tests.iter().any(|test| test.mark.resembles(mark))
                && of_base.all(is_new_to)
        };
        let mut further = self.known.iter().enumerate().skip(1);
        further.find_map(|(index, [patched, _])| {
            Some((index, patched.as_ref()?.grave_marks().find(is_new)?.clone()))
        })
    }

    fn pair(&mut self, index: usize) -> Option<Pair> {
        Some(Pair::new(self.shown(Side::Patched, index)?.clone(), self.shown(Side::Base, index)?.clone()))
    }

    fn shown(&mut self, side: Side, index: usize) -> Option<&Shown> {
        if self.known.len() <= index {
            self.known.resize(index + 1, [None, None]);
        }
        let known = &mut self.known[index][side as usize];
        if known.is_none() {
            *known = self.bench.shown(side, &self.plan, self.seed.wrapping_add(index as u64), self.go_on);
        }
        known.as_ref()
    }
}

/// The stored form of a [`GateTrial`].
#[derive(Deserialize)]
struct StoredTrial {
    tests: Vec<StoredTest>,
    of_base: Vec<Mark>,
}

/// The stored form of a [`Test`].
#[derive(Deserialize)]
struct StoredTest {
    side: Side,
    mark: Mark,
    run_seed: AsText<u64>,
    example: String,
    counts: Counts,
    confirmed: bool,
    cut: OrDefault<bool>,
}

impl TryFrom<StoredTrial> for GateTrial {
    type Error = &'static str;

    fn try_from(stored: StoredTrial) -> Result<GateTrial, &'static str> {
        if stored.tests.is_empty() {
            return Err(INVALID);
        }
        let test = |it: StoredTest| Test {
            side: it.side,
            mark: it.mark,
            run_seed: it.run_seed.0,
            example: it.example,
            counts: it.counts,
            is_confirmed: it.confirmed,
            is_cut: it.cut.0,
        };
        Ok(GateTrial {
            tests: stored.tests.into_iter().map(test).collect(),
            of_base: stored.of_base.into_iter().collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The worst case: every pair differs, each way with the same probability, and the test never gives up.
    #[test]
    fn chance_reaches_a_threshold_less_often_than_the_report_says() {
        for (threshold, odds) in [GRAVE, ORDINARY] {
            let mut reaches = vec![0.0_f64; threshold as usize];
            reaches.push(1.0);
            for _ in 0..1_000 {
                for score in 0..threshold {
                    let after_loss =
                        usize::try_from(score + CONTRADICTION).map_or(0.0, |lower| reaches[lower]);
                    reaches[score as usize] = (reaches[score as usize + 1] + after_loss) / 2.0;
                }
            }
            assert!((0.3..1.0).contains(&(reaches[0] * odds as f64)), "{threshold}: {}", reaches[0]);
        }
    }
}
