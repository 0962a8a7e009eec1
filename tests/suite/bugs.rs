//! The records of real bugs: their scenarios exist, and find what the records say.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{BinaryReport, Finding, Unjudged, Verdict};
use rcsim_protocol::RuleSet;
use rcsim_runner::{Bug, Demonstration, Keep, Observed, Options, Presence, bugs};
use rcsim_scenario::Expectation;

use crate::committed::{Committed, SCENARIOS, on_threads};

fn scenario_of(bug: &Bug) -> Option<&'static Committed> {
    let Demonstration::By(name) = bug.shown else { return None };
    let found = SCENARIOS.iter().find(|committed| committed.name == name);
    Some(found.unwrap_or_else(|| panic!("{}: there is no scenario {name}", bug.id)))
}

#[test]
fn every_regression_is_of_one_bug_and_named_after_it() {
    let mut shown: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for bug in bugs() {
        if let Some(committed) = scenario_of(bug) {
            shown.entry(&committed.name).or_default().push(bug.id);
        }
    }
    for committed in SCENARIOS.iter().filter(|committed| committed.name.starts_with("regressions/")) {
        let ids = shown.get(committed.name.as_str()).map_or(&[][..], Vec::as_slice);
        let [id] = ids else { panic!("{} shows {ids:?}", committed.name) };
        let file = format!("regressions/{id}-");
        let title = format!("{id}: ");
        assert!(committed.name.starts_with(&file), "{} is not named after {id}", committed.name);
        let name = &committed.scenario.name;
        assert!(name.starts_with(&title), "{}: {name} does not begin with {title}", committed.name);
    }
}

#[test]
fn a_scenario_expects_the_findings_that_the_table_names() {
    for bug in bugs() {
        let Some(committed) = scenario_of(bug) else { continue };
        let expected: BTreeSet<&str> = committed
            .scenario
            .expect
            .iter()
            .filter_map(|expectation| match expectation {
                Expectation::Finding(finding) => Some(finding.as_str()),
                _ => None,
            })
            .collect();
        let told: BTreeSet<&str> = bug.finds.iter().copied().collect();
        assert_eq!(expected, told, "{} and {}", bug.id, committed.name);
    }
}

#[test]
#[ignore = "slow"]
fn what_was_cured_does_no_harm_with_the_rule_that_cured_it() {
    let cured: Vec<(&Bug, &Committed)> = bugs()
        .filter(|bug| bug.presence() == Presence::No)
        .filter_map(|bug| Some((bug, scenario_of(bug)?)))
        .filter(|(_, committed)| !committed.scenario.cluster.is_faithful())
        .collect();
    assert!(cured.len() >= 15, "{}", cured.len());
    let summaries = on_threads(2, &cured, |(_, committed)| {
        let mut scenario = committed.scenario.clone();
        scenario.cluster.without = RuleSet::NONE;
        scenario.cluster.nodes.iter_mut().for_each(|node| node.without = RuleSet::NONE);
        rcsim_runner::run(&scenario, &Options { keep: Keep::Story, ..Options::seeded(committed.seed) })
    });
    for ((bug, committed), summary) in cured.iter().zip(&summaries) {
        let is_meant = |finding: &&Finding| bug.finds.contains(&finding.id.as_str());
        let shown: Vec<&str> = summary
            .findings
            .iter()
            .filter(is_meant)
            .filter(|finding| finding.known_as.is_none())
            .map(|finding| finding.text.as_str())
            .collect();
        assert_eq!(shown, [""; 0], "{}", committed.name);
        assert_ne!(summary.verdict, Verdict::Passed, "{} expects nothing of the bug", committed.name);
    }
}

#[test]
fn a_bug_is_observed_by_what_the_servers_did_and_not_by_their_version() {
    let bug = rcsim_runner::bug("EL-05").expect("a known bug");
    let mut run = scenario_of(bug).expect("it has a scenario").run(Keep::Nothing);
    let mut binaries = BinaryReport::default();
    let mut observe_as = |name, binaries: &BinaryReport| {
        run.findings.iter_mut().for_each(|finding| finding.known_as = name);
        bug.observed_in(&run, binaries)
    };
    assert_eq!(observe_as(Some("EL-05"), &binaries), Observed::Shown);
    assert_eq!(observe_as(None, &binaries), Observed::Shown, "a regression in a version with the fix");
    assert_eq!(observe_as(Some("EL-11"), &binaries), Observed::NotShown, "another weakness explains it");
    binaries.unjudged_invariants.push(Unjudged::new("L4", "failover", "it is hidden"));
    assert!(matches!(observe_as(Some("EL-11"), &binaries), Observed::Unobservable(_)));
}
