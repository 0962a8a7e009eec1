//! Finds the expectation that belongs to a finding.

use rcsim_observe::Finding;
use rcsim_scenario::{Action, Entry, Expectation, Scenario};

use super::miss::Miss;

/// The expectation of the scenario to which a finding belongs. `None` if the finding is about an invariant, a reply
/// or a program.
pub fn expectation_of_finding<'a>(scenario: &'a Scenario, finding: &Finding) -> Option<&'a Expectation> {
    find(scenario, &finding.id).map(|(_, expected)| expected)
}

/// The `check` entry to which the finding with this id belongs.
pub fn entry_of_check<'a>(scenario: &'a Scenario, finding: &str) -> Option<&'a Entry> {
    find(scenario, finding)?.0
}

fn find<'a>(scenario: &'a Scenario, finding: &str) -> Option<(Option<&'a Entry>, &'a Expectation)> {
    let checked = scenario.timeline.iter().filter_map(|entry| match &entry.action {
        Action::Check(expectations) => Some((Some(entry), expectations)),
        _ => None,
    });
    [(None, &scenario.expect)].into_iter().chain(checked).find_map(|(entry, expectations)| {
        let rest = finding.strip_prefix(entry.map_or("expect", |entry| &entry.id))?.strip_prefix('-')?;
        let number: usize =
            Miss::ALL.iter().find_map(|miss| rest.strip_suffix(miss.suffix())?.parse().ok())?;
        Some((entry, expectations.get(number.checked_sub(1)?)?))
    })
}
