//! Measures how soon a search finds a bug that it knows nothing about.
//!
//! The bug is a rule that is switched off. Neither the scenario nor the checkers are told which one. The search ends
//! at the first finding that would make `rcsim explore` fail, unless the same seed violates the same invariant with
//! all rules.

use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_protocol::RuleSet;
use rcsim_runner::{Keep, Options};
use rcsim_scenario::Scenario;

use super::without;
use crate::coverage::Coverage;
use crate::outcome::{GroupedFinding, SeedResult, Weight};
use crate::sweep::Control;
use crate::threads;

/// A search through the seeds of one scenario.
#[derive(Clone, Copy)]
pub struct BlindSearch<'a> {
    /// The scenario, with all rules.
    pub scenario: &'a Scenario,
    /// The first seed.
    pub first_seed: u64,
    /// The processor time for each search. A finding that comes later does not count.
    pub budget: Duration,
    /// Returns the processor time that the calling thread has used so far.
    pub clock: fn() -> Duration,
}

/// The result of one search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlindResult {
    /// The rules that were switched off.
    pub rules: RuleSet,
    /// The number of seeds that were tried.
    pub runs: u64,
    /// The processor time of these runs. The runs with all rules are not included, because a user would not make them.
    pub time: Duration,
    /// The seed and its finding, if there was one within the budget.
    pub found: Option<(u64, GroupedFinding)>,
}

impl BlindSearch<'_> {
    /// Searches once for each set of rules, one search per thread, and passes on the results in the order in which they
    /// end. An interrupted search has no result.
    pub fn run_all(&self, subjects: &[RuleSet], control: &Control<'_>, take: &mut dyn FnMut(BlindResult)) {
        let go_on = || !control.interrupted.load(Ordering::Relaxed);
        let search = |rules: &RuleSet| self.run(*rules, &go_on);
        threads::for_each(control.jobs, subjects, &go_on, &search, &mut |_, result| take(result), &mut || {});
    }

    fn run(&self, rules: RuleSet, go_on: &dyn Fn() -> bool) -> Option<BlindResult> {
        let broken = without(self.scenario, rules);
        let mut result = BlindResult { rules, runs: 0, time: Duration::ZERO, found: None };
        while result.found.is_none() && result.time < self.budget {
            let seed = self.first_seed.wrapping_add(result.runs);
            let began = (self.clock)();
            let mut findings = findings_of(&broken, seed, go_on)?;
            result.runs += 1;
            result.time += (self.clock)().saturating_sub(began);
            findings.retain(|found| found.weight == Weight::Counts);
            if !findings.is_empty() && result.time <= self.budget {
                let faithful = findings_of(self.scenario, seed, go_on)?;
                let is_new =
                    |found: &GroupedFinding| faithful.iter().all(|it| it.signature.id != found.signature.id);
                result.found = findings.into_iter().find(is_new).map(|found| (seed, found));
            }
        }
        Some(result)
    }
}

/// The findings of one run; `None` if it was aborted.
fn findings_of(scenario: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<Vec<GroupedFinding>> {
    let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
    let result = match threads::guarded(|| rcsim_runner::run_observed(scenario, &options, go_on, &mut ())) {
        Ok(summary) => SeedResult::of(scenario, &options, &summary, Coverage::default()),
        Err(message) => SeedResult::of_bug(seed, &message),
    };
    go_on().then_some(result.findings)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use rcsim_protocol::Rule;

    use super::*;

    /// A clock that advances by a second each time it is read, so that each run takes one second.
    fn ticking() -> Duration {
        thread_local!(static SECONDS: Cell<u64> = const { Cell::new(0) });
        SECONDS.set(SECONDS.get() + 1);
        Duration::from_secs(SECONDS.get())
    }

    fn search(rules: &[Rule], runs: u64) -> BlindResult {
        let text = r#"{ "name": "a", "timeline": [{ "at": "1s", "crash": "n1" }], "until": "40s" }"#;
        let scenario = rcsim_scenario::parse(text, "a", &rcsim_runner::vocabulary()).expect("it is valid");
        let search = BlindSearch {
            scenario: &scenario,
            first_seed: 5,
            budget: Duration::from_secs(runs),
            clock: ticking,
        };
        search.run(rules.iter().copied().collect(), &|| true).expect("it is not interrupted")
    }

    #[test]
    fn the_search_ends_at_the_first_finding() {
        let result = search(&[Rule::MajorityElects], 3);
        let (seed, found) = result.found.expect("one vote is no majority");
        assert_eq!((seed, &*found.signature.id, result.time.as_secs()), (5, "S4", 1));
    }

    #[test]
    fn without_a_bug_the_search_uses_its_whole_budget() {
        let result = search(&[], 3);
        assert_eq!((result.runs, result.found), (3, None));
    }
}
