//! What a cluster of models and binaries leaves out.

use std::borrow::Cow;

use rcsim_scenario::{Action, Argument, Entry, Scenario, Span, When};

use super::Servers;
use super::refusals::{initial_version, upgrade_versions};

/// An atomic slot migration between the model and a binary ends the run with an error. In a cluster that has both,
/// migrations that need not fire, as those of a nemesis, are therefore put off beyond the end of the run.
pub(crate) fn without_optional_migrations<'a>(
    scenario: &'a Scenario,
    servers: &Servers,
) -> Cow<'a, Scenario> {
    let mut scenario = Cow::Borrowed(scenario);
    if scenario.timeline.iter().any(is_optional_migration) && has_model_nodes(&scenario, servers) {
        let never = When::At(Span::from_nanos(u64::MAX));
        let entries = scenario.to_mut().timeline.iter_mut().filter(|entry| is_optional_migration(entry));
        entries.for_each(|entry| entry.when = never.clone());
    }
    scenario
}

fn has_model_nodes(scenario: &Scenario, servers: &Servers) -> bool {
    let upgrades = upgrade_versions(scenario);
    scenario.node_names().iter().any(|node| {
        let mut versions = upgrades.iter().copied().chain([initial_version(scenario, node)]);
        versions.any(|version| servers.binary_for(node, version).is_none())
    })
}

fn is_optional_migration(entry: &Entry) -> bool {
    let Action::Command { argv, .. } = &entry.action else { return false };
    let has_word = |index: usize, word: &str| matches!(argv.get(index), Some(Argument::Text(text)) if text.eq_ignore_ascii_case(word));
    !entry.must_fire
        && has_word(0, "CLUSTER")
        && (has_word(1, "MIGRATESLOTS") || has_word(1, "MIGRATION") && has_word(2, "IMPORT"))
}
