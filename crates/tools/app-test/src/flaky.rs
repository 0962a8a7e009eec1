//! Tells a flaky test from one that a fault has failed.
//!
//! A failure is flaky only if two runs show it: the same check fails without faults with another seed, and the command
//! passes with the same fault with another seed. If a fault always fails a flaky check, that may be a second bug or the
//! same race made certain, so a person has to review it.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use rcsim_scenario::Scenario;

use crate::judge::{NOTHING_TO_COPE, failed_checks};
use crate::{Ending, Extent, Failure, Observed, Outcome, Runner, Search};

/// The runs without faults that look for flaky tests.
pub const OTHER_SEEDS: u32 = 5;
/// A check that fails with half of all seeds fails with this many in a row once in 4,096 times.
const SEEDS_WITH_FAULT: u32 = 12;

/// What the runs without faults have shown with other seeds.
#[derive(Clone, Debug)]
pub(crate) struct Flakiness {
    seeds: u32,
    /// The first seed with which each check has failed. The first failure that needs them makes these runs.
    failing_seeds: OnceLock<BTreeMap<String, u64>>,
}

impl Default for Flakiness {
    fn default() -> Flakiness {
        Flakiness { seeds: OTHER_SEEDS, failing_seeds: OnceLock::new() }
    }
}

impl Flakiness {
    /// The number of runs without faults that have not been made yet.
    pub(crate) fn runs_left(&self) -> u32 {
        if self.failing_seeds.get().is_some() { 0 } else { self.seeds }
    }

    /// A seed with which it is known to occur without faults; `None` if one of its checks has never failed there.
    pub(crate) fn failing_seed(&self, failure: &Failure) -> Option<u64> {
        let known = self.failing_seeds.get()?;
        let seeds: Option<Vec<u64>> = failure.checks.iter().map(|check| known.get(check).copied()).collect();
        seeds?.first().copied()
    }
}

/// The scenario with each of the seeds that follow its own.
pub fn with_other_seeds(scenario: &Scenario, count: u32) -> impl Iterator<Item = Scenario> {
    let seed = scenario.seed.unwrap_or(1);
    (1..=count).map(move |step| Scenario { seed: Some(seed.wrapping_add(step.into())), ..scenario.clone() })
}

impl Search {
    /// Makes fewer than [`OTHER_SEEDS`] runs to look for flaky tests.
    pub fn limit_other_seeds(&mut self, count: u32) {
        self.flakiness.seeds = count;
    }

    /// What replaces the failure of an injection if it is flaky. `run` is a whole run of that injection.
    pub(crate) fn without_flaky_failure(
        &self,
        index: usize,
        failure: &Failure,
        run: Observed,
        runner: Runner<'_>,
    ) -> Option<Failure> {
        if failure.checks.is_empty() {
            return None;
        }
        self.flakiness.failing_seeds.get_or_init(|| self.failing_seeds(runner));
        let failing_seed = self.flakiness.failing_seed(failure)?;
        let calm = format!("it also fails without faults with --seed {failing_seed}");
        let mut milder = match self.passing_seed(index, runner) {
            Some(seed) => {
                let evidence = format!("{calm}, and passes with a fault with --seed {seed}");
                self.harm_in(run, runner)
                    .unwrap_or_else(|| failure.renamed(Outcome::Flaky, "flaky", evidence))
            }
            None => failure.despite_flakiness(&calm),
        };
        if milder.outcome >= failure.outcome {
            milder.former_ids.extend(failure.former_ids.iter().chain([&failure.id]).cloned());
        }
        milder.repeats = Some(true);
        Some(milder)
    }

    /// What the record shows even if the program's own failure is left aside.
    fn harm_in(&self, run: Observed, runner: Runner<'_>) -> Option<Failure> {
        let as_passed = Observed { ending: Ending::Passed, ..run };
        self.judge(&as_passed, &mut |scenario| runner(scenario, Extent::Whole).ok()).failure().cloned()
    }

    fn failing_seeds(&self, runner: Runner<'_>) -> BTreeMap<String, u64> {
        let mut seeds = BTreeMap::new();
        for scenario in with_other_seeds(self.scenario_without_faults(), self.flakiness.seeds) {
            for check in runner(&scenario, Extent::Whole).iter().flat_map(failed_checks) {
                seeds.entry(check).or_insert(scenario.seed.unwrap_or_default());
            }
        }
        seeds
    }

    fn passing_seed(&self, index: usize, runner: Runner<'_>) -> Option<u64> {
        let passes = |scenario: &Scenario| {
            runner(scenario, Extent::Whole)
                .is_ok_and(|run| run.ending == Ending::Passed && run.has_met_faults())
        };
        with_other_seeds(&self.scenario(index), SEEDS_WITH_FAULT).find(passes)?.seed
    }
}

impl Failure {
    /// The failure of a flaky check that its fault has failed with every seed. `calm` says that the check is flaky.
    fn despite_flakiness(&self, calm: &str) -> Failure {
        let own = self.evidence.clone().unwrap_or_default();
        let evidence =
            format!("{own}; {calm}, but with this fault it failed with all {SEEDS_WITH_FAULT} other seeds");
        // This rule accuses the program only because it passes without the fault. The others have more evidence.
        if self.rule.as_deref() == Some(NOTHING_TO_COPE) {
            let review = self.renamed(Outcome::Review, "flaky-but-always", evidence);
            return Failure { requests: self.requests.clone(), ..review };
        }
        Failure { evidence: Some(evidence), ..self.clone() }
    }

    fn renamed(&self, outcome: Outcome, rule: &str, evidence: String) -> Failure {
        let id = format!("{}: {}", outcome.title(""), self.subject);
        // Earlier releases renamed the failure in the same way.
        let own_title = format!("{}: ", self.outcome.title(&self.occasion));
        let former_subjects = self.former_ids.iter().filter_map(|it| it.strip_prefix(&own_title));
        Failure {
            group: id.clone(),
            cause: None,
            id,
            former_ids: former_subjects.map(|subject| format!("{}: {subject}", outcome.title(""))).collect(),
            outcome,
            rule: Some(rule.to_owned()),
            occasion: String::new(),
            requests: Vec::new(),
            evidence: Some(evidence),
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::Fault;
    use crate::judge::tests::records::{PASSES, observed, search_of};

    const RACE: &str = "AssertionError: out of order\n    at a.js:1:1";
    const OTHER: &str = "AssertionError: out of order\n    at a.js:2:1";

    /// What a program prints with seed 1 and its fault, with seed 3 and no fault, and with its fault and seed 4. With
    /// the fault, all other seeds are like the first.
    struct Outputs {
        first: &'static str,
        calm: &'static str,
        later: &'static str,
    }

    fn confirmed(fault: Fault, record: &str, outputs: &Outputs) -> Failure {
        let calm = "INCR a = :1 a>1";
        let search = search_of(calm);
        let mut runner = |scenario: &Scenario, _| {
            let is_control = scenario.timeline.iter().any(|entry| entry.id.starts_with("control"));
            Ok(match (scenario.timeline.is_empty(), scenario.seed) {
                _ if is_control => observed(&[Fault::Reset], "INCR a = :1 a>1 hit", PASSES),
                (true, Some(3)) => observed(&[], calm, outputs.calm),
                (true, _) => observed(&[], calm, PASSES),
                (false, Some(4)) => observed(&[fault], record, outputs.later),
                (false, _) => observed(&[fault], record, outputs.first),
            })
        };
        let first = search.inject(0, &mut runner);
        search.confirm(0, &first, &mut runner).failure().unwrap().clone()
    }

    #[test]
    fn a_failure_is_flaky_only_if_it_occurs_without_the_fault_and_not_always_with_it() {
        for (calm, later, outcome) in [
            (RACE, PASSES, Outcome::Flaky),
            (RACE, RACE, Outcome::Review),
            (OTHER, PASSES, Outcome::WrongResult),
            (PASSES, PASSES, Outcome::WrongResult),
        ] {
            let failure =
                confirmed(Fault::SlotMoved, "INCR a = :1 a>1 hit", &Outputs { first: RACE, calm, later });
            assert_eq!(failure.outcome, outcome, "{calm} and {later}");
        }
    }

    #[test]
    fn a_flaky_test_hides_neither_another_test_nor_harm_nor_a_failure_that_is_not_understood() {
        let one = "FAILED a.py::test_a - assert 0";
        let both = "FAILED a.py::test_a - assert 0\nFAILED a.py::test_b - assert 0";
        for (first, calm, outcome) in [
            (one, one, Outcome::Flaky),
            (both, one, Outcome::WrongResult),
            ("counted twice\nfailed", "out of order\nfailed", Outcome::WrongResult),
        ] {
            let failure =
                confirmed(Fault::SlotMoved, "INCR a = :1 a>1 hit", &Outputs { first, calm, later: PASSES });
            assert_eq!(failure.outcome, outcome, "{first}");
        }
        let twice = "INCR a = unseen a>1 hit; INCR a = :2 a>2 direct";
        let failure = confirmed(Fault::ReplyLost, twice, &Outputs { first: RACE, calm: RACE, later: PASSES });
        assert_eq!(failure.id, "review: INCR a ran twice");
        let always = confirmed(Fault::ReplyLost, twice, &Outputs { first: RACE, calm: RACE, later: RACE });
        assert_eq!(always.outcome, Outcome::WrongResult);
    }
}
