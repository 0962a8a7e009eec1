//! Finds the expectation that belongs to a finding.

use rcsim_observe::{ExpectationPosition, Finding};
use rcsim_scenario::{Action, Entry, Expectation, Scenario};

use super::miss::Miss;

/// The expectation of the scenario to which a finding belongs. `None` if the finding is about an invariant, a reply
/// or a program.
pub fn expectation_of_finding<'a>(scenario: &'a Scenario, finding: &Finding) -> Option<&'a Expectation> {
    let ExpectationPosition { check, index } = finding.facts.expectation.as_ref()?;
    match check {
        None => scenario.expect.get(*index),
        Some(id) => checked_by(scenario.timeline.iter().find(|entry| entry.id == *id)?).get(*index),
    }
}

/// The `check` entry to which the finding with this id belongs. This is for the results that sweeps and gates have
/// stored, which have only the id of a finding.
pub fn entry_of_check<'a>(scenario: &'a Scenario, finding: &str) -> Option<&'a Entry> {
    scenario.timeline.iter().find(|entry| {
        let number = number_after(&entry.id, finding);
        number.is_some_and(|number| (1..=checked_by(entry).len()).contains(&number))
    })
}

/// The number in the id of a finding such as `check-1-2-late`, if that id begins with the id of this entry.
fn number_after(entry: &str, finding: &str) -> Option<usize> {
    let rest = finding.strip_prefix(entry)?.strip_prefix('-')?;
    Miss::ALL.iter().find_map(|miss| rest.strip_suffix(miss.suffix())?.parse().ok())
}

fn checked_by(entry: &Entry) -> &[Expectation] {
    if let Action::Check(expectations) = &entry.action { expectations } else { &[] }
}
