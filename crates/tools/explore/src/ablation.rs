//! Ablation: finds out what breaks if a rule of the protocol is switched off.
//!
//! A trial is a scenario with unmodified nodes. For each seed it runs without the rules in question. If that run has
//! findings, it runs again with all rules, and findings that appear there too are ignored. A finding that is a known
//! weakness of 7.0.15 only counts if one of the rules is meant to protect that invariant, because others appear by
//! chance. The result depends only on the rules, the trials and the seeds, not on the number of threads.
//!
//! | Module | Contents |
//! |---|---|
//! | [`proofs`] | a run that shows what breaks without each rule, or why nothing breaks |
//! | [`blind`] | how soon a search notices a missing rule that it is not told of |
//! | [`mutations`] | thirty changes that the checkers must detect |
//! | [`story`] | explains why a rule exists |

pub mod blind;
pub mod mutations;
pub mod proofs;
pub mod story;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::FindingKind;
use rcsim_protocol::{RuleSet, SharedSort};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::Scenario;

use crate::outcome::{GroupedFinding, SeedResult, Weight};
use crate::seeds::Seeds;
use crate::sweep::{Control, outcome_of};
use crate::threads;

/// A scenario for testing rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleTrial {
    /// Its name.
    pub name: String,
    /// The scenario, with unmodified nodes.
    pub scenario: Scenario,
}

impl RuleTrial {
    /// Uses any scenario. Rules that it switches off are switched on again, and expectations about them are removed.
    pub fn new(name: &str, mut scenario: Scenario) -> RuleTrial {
        if !scenario.cluster.is_faithful() {
            scenario.cluster.without = RuleSet::NONE;
            scenario.cluster.nodes.iter_mut().for_each(|node| node.without = RuleSet::NONE);
            scenario.expect.clear();
        }
        RuleTrial { name: name.to_owned(), scenario }
    }
}

/// A seed of a trial in which something breaks without the rules but not with them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenSeed {
    /// The seed.
    pub seed: u64,
    /// The index of the trial.
    pub trial: usize,
    /// The findings; at least one.
    pub findings: Vec<GroupedFinding>,
}

/// The result of an ablation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ablated {
    /// The number of runs without the rules.
    pub runs: u64,
    /// The seeds in which something broke, in order.
    pub broken: Vec<BrokenSeed>,
}

impl Ablated {
    /// The number of runs in which each invariant was violated.
    pub fn by_invariant(&self) -> BTreeMap<&str, u64> {
        let mut counts = BTreeMap::new();
        for broken in &self.broken {
            let ids: BTreeSet<&str> = broken.findings.iter().map(name_of).collect();
            ids.into_iter().for_each(|id| *counts.entry(id).or_insert(0) += 1);
        }
        counts
    }
}

/// The violated invariant, or a common name for all expectations of scenarios.
fn name_of(found: &GroupedFinding) -> &str {
    if found.kind == FindingKind::Expectation { proofs::EXPECTATION } else { &found.signature.id }
}

/// The same scenario without these rules.
pub fn without(scenario: &Scenario, rules: RuleSet) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.cluster.without = scenario.cluster.without.union(rules);
    scenario
}

/// The same scenario with these rules, even if it switches them off for all nodes.
pub fn with(scenario: &Scenario, rules: RuleSet) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.cluster.without =
        scenario.cluster.without.iter().filter(|rule| !rules.contains(*rule)).collect();
    scenario
}

/// Scenarios with many faults, for rules without a known proof.
pub fn trials() -> Vec<RuleTrial> {
    const TEXTS: [(&str, &str); 9] = [
        ("created", include_str!("../trials/created.json")),
        ("collision", include_str!("../trials/collision.json")),
        ("reports", include_str!("../trials/reports.json")),
        ("fast-clock", include_str!("../trials/fast-clock.json")),
        ("shards", include_str!("../trials/shards.json")),
        ("operators", include_str!("../trials/operators.json")),
        ("clocks", include_str!("../trials/clocks.json")),
        ("everysec", include_str!("../trials/everysec.json")),
        ("always", include_str!("../trials/always.json")),
    ];
    let trial = |(name, text): (&str, &str)| {
        let parsed = rcsim_scenario::parse(text, name, &rcsim_runner::vocabulary());
        let scenario = parsed.unwrap_or_else(|_| panic!("the trial {name} is not well formed"));
        RuleTrial::new(name, scenario)
    };
    TEXTS.into_iter().map(trial).collect()
}

/// Tries one seed after the other until something breaks, each with all trials.
pub fn search(rules: RuleSet, trials: &[RuleTrial], seeds: Seeds, control: &Control<'_>) -> Ablated {
    let mut ablated = Ablated::default();
    for seed in seeds.iter() {
        let one = Seeds::new(seed, 1).expect("one seed is some");
        let Ablated { runs, broken } = ablate(rules, trials, one, control);
        ablated.runs += runs;
        if !broken.is_empty() || control.interrupted.load(std::sync::atomic::Ordering::Relaxed) {
            ablated.broken = broken;
            break;
        }
    }
    ablated
}

/// Runs every trial with every seed without the rules, ordered by seed.
pub fn ablate(rules: RuleSet, trials: &[RuleTrial], seeds: Seeds, control: &Control<'_>) -> Ablated {
    let go_on = || !control.interrupted.load(std::sync::atomic::Ordering::Relaxed);
    let mut items = seeds.iter().flat_map(|seed| (0..trials.len()).map(move |trial| (seed, trial)));
    let mut ablated = Ablated::default();
    threads::for_each_lazily(
        control.jobs,
        &mut items,
        &go_on,
        &|(seed, trial)| missed(rules, &trials[trial].scenario, seed, &go_on),
        &mut |(seed, trial), findings: Vec<GroupedFinding>| {
            ablated.runs += 1;
            if !findings.is_empty() {
                ablated.broken.push(BrokenSeed { seed, trial, findings });
            }
        },
        &mut || {},
    );
    ablated.broken.shared_sort_by_key(|broken| (broken.seed, broken.trial));
    ablated
}

/// The findings that appear only without the rules; `None` if the runs were aborted.
fn missed(
    rules: RuleSet,
    scenario: &Scenario,
    seed: u64,
    go_on: &dyn Fn() -> bool,
) -> Option<Vec<GroupedFinding>> {
    let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
    let mut findings = unexpected(outcome_of(&without(scenario, rules), &options, go_on)?);
    if !findings.is_empty() {
        let faithful = unexpected(outcome_of(scenario, &options, go_on)?);
        let as_well =
            |found: &GroupedFinding| faithful.iter().any(|other| other.signature.id == found.signature.id);
        let protects = |found: &GroupedFinding| {
            rules.iter().any(|rule| rule.describe().protects.contains(&&*found.signature.id))
        };
        let is_due_to_it = |found: &GroupedFinding| found.weight == Weight::Counts || protects(found);
        findings.retain(|found| is_due_to_it(found) && !as_well(found));
    }
    Some(findings)
}

/// The findings that count, and known weaknesses, which may be the effect of a missing rule. Invariants come before
/// expectations.
fn unexpected(outcome: SeedResult) -> Vec<GroupedFinding> {
    let mut findings = outcome.findings;
    findings.retain(|found| found.weight != Weight::Expected);
    findings.shared_sort_by_key(|found| (found.kind == FindingKind::Expectation, found.weight));
    findings
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;

    use rcsim_protocol::Rule;

    use super::*;

    fn two_seeds(rule: Rule, jobs: usize) -> Ablated {
        let interrupted = AtomicBool::new(false);
        let seeds = Seeds::new(1, 2).expect("two seeds");
        let trials = &trials()[..1];
        ablate(
            RuleSet::from_iter([rule]),
            trials,
            seeds,
            &Control { jobs, budget: None, interrupted: &interrupted },
        )
    }

    #[test]
    fn a_rule_is_missed_whatever_the_number_of_threads() {
        let one = two_seeds(Rule::VoteIsDurable, 1);
        assert_eq!((one.runs, one.by_invariant().contains_key("S2")), (2, true));
        assert_eq!(one, two_seeds(Rule::VoteIsDurable, 2));
    }
}
