//! The scenarios that cannot run with the chosen binaries.

use rcsim_protocol::{Settings, SharedSort, Version};
use rcsim_scenario::{Action, Scenario, StandaloneRole};

use super::configuration::settings_of_node;
use super::{ServerError, Servers};

/// Refuses a binary for a node or a version that the scenario does not have.
pub(super) fn check_all_binaries_are_used(servers: &Servers, scenario: &Scenario) -> Result<(), ServerError> {
    let nodes = scenario.node_names();
    if let Some((name, _)) = servers.for_nodes.iter().find(|(name, _)| !nodes.iter().any(|it| **it == **name))
    {
        let nodes = match &nodes[..] {
            [first, _, _, _, _, _, _, _, .., last] => format!("{first} to {last}"),
            _ => nodes.join(", "),
        };
        return Err(ServerError::Refused(format!(
            "a server binary is given for the node {name}, but the scenario has no such node: choose one of {nodes}"
        )));
    }
    let versions = used_versions(scenario);
    let is_used = |given: Version| versions.iter().any(|it| given.covers(*it));
    if let Some((unused, _)) = servers.for_versions.iter().find(|(version, _)| !is_used(*version)) {
        let versions = versions.iter().map(Version::to_string).collect::<Vec<_>>().join(", ");
        return Err(ServerError::Refused(format!(
            "a server binary is given for the version {unused}, but no node of the scenario has that version: \
             choose one of {versions}, or give the binary for all nodes"
        )));
    }
    Ok(())
}

/// Refuses a scenario that asks of a binary's node something that only the model can do.
pub(super) fn check_model_is_not_needed(servers: &Servers, scenario: &Scenario) -> Result<(), ServerError> {
    let upgrades = upgrade_versions(scenario);
    for node in scenario.node_names() {
        let mut versions = upgrades.iter().copied().chain([initial_version(scenario, &node)]);
        if !versions.any(|version| servers.binary_for(&node, version).is_some()) {
            continue;
        }
        let is_named = servers.for_nodes.iter().any(|(name, _)| **name == *node);
        match scenario.cluster.standalone_role(&node) {
            None => check_node(scenario, &node)?,
            Some(StandaloneRole::Beside) if !is_named => {}
            Some(_) => {
                return Err(ServerError::Refused(format!(
                    "{node} is a standalone server, which only the model simulates: leave out its server binary"
                )));
            }
        }
    }
    Ok(())
}

/// The versions that some node has at some time, in order.
pub(super) fn used_versions(scenario: &Scenario) -> Vec<Version> {
    let mut versions = upgrade_versions(scenario);
    versions.extend(scenario.node_names().iter().map(|node| initial_version(scenario, node)));
    versions.shared_sort();
    versions.dedup();
    versions
}

/// The version that the scenario gives a node at time 0.
pub(super) fn initial_version(scenario: &Scenario, node: &str) -> Version {
    scenario.cluster.node(node).and_then(|node| node.version).unwrap_or(scenario.cluster.version)
}

/// The versions with which the timeline or the nemesis restarts nodes.
pub(super) fn upgrade_versions(scenario: &Scenario) -> Vec<Version> {
    let of_timeline = scenario.timeline.iter().filter_map(|entry| match entry.action {
        Action::Upgrade { version, .. } => Some(version),
        _ => None,
    });
    of_timeline.chain(scenario.nemesis.iter().flat_map(|nemesis| nemesis.versions.iter().copied())).collect()
}

/// Refuses a binary on this node if the scenario asks something of the node that only the model can do.
pub(super) fn check_node(scenario: &Scenario, node: &str) -> Result<(), ServerError> {
    check_rules_and_settings(scenario, node).map_err(ServerError::Refused)
}

fn check_rules_and_settings(scenario: &Scenario, node: &str) -> Result<(), String> {
    let cluster = &scenario.cluster;
    if !cluster.without.is_empty() || cluster.node(node).is_some_and(|node| !node.without.is_empty()) {
        return Err(format!(
            "the scenario switches rules off on {node} (`without`), which only the model can do: remove `without`, \
             or let {node} run the model"
        ));
    }
    if scenario.data.is_some() {
        return Err(format!(
            "{node} cannot run a server binary with `data`, because only the model can count data without storing \
             them: remove `data`, or run the model on all nodes"
        ));
    }
    let mut settings = Settings::default();
    let plan = rcsim_scenario::Plan::of(scenario);
    let changes = plan.iter().map(|entry| &entry.restart_change).filter(|it| !it.settings.is_empty());
    let changed = changes.flat_map(|change| settings_of_node(scenario, node, &change.settings));
    for (name, value) in settings_of_node(scenario, node, &[]).into_iter().chain(changed) {
        settings
            .set(name, value)
            .map_err(|error| format!("{node} has an invalid {name}: {}", error.reason))?;
    }
    let unsupported = [
        (
            settings.io_threads > 1,
            "io-threads",
            "I/O threads wait by spinning, so they cannot run in virtual time",
        ),
        (settings.tls_port != 0, "tls-port", "TLS is not simulated"),
        (settings.tls_cluster, "tls-cluster", "TLS is not simulated"),
        (settings.tls_replication, "tls-replication", "TLS is not simulated"),
    ];
    match unsupported.iter().find(|(is_set, ..)| *is_set) {
        Some((_, name, reason)) => Err(format!(
            "{node} cannot run a server binary with {name}, because {reason}: remove that setting"
        )),
        None => Ok(()),
    }
}
