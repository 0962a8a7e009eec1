//! The cluster of a compose file, in a form that can be served.
//!
//! Served nodes have the gateway's address and ports, at which the file's scripts would not find them. So the file is run
//! first, and the cluster that results is served: its nodes, settings, slots and replicas, without its data.

use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{ClusterState, Verdict};
use rcsim_runner::Options;
use rcsim_scenario::{NodeOverride, Scenario, SlotRange};

/// The note for the user of a served compose file.
pub(crate) const NOTE: &str = "serving the cluster that the compose file creates, on local ports and with its real passwords; keys, \
 users and settings that its scripts add later are missing";

/// The formed cluster that the scenario of a compose file ends with.
///
/// # Errors
/// The reason why there is no such cluster.
pub(crate) fn formed(imported: &Scenario, seed: u64) -> Result<Scenario, String> {
    let summary = rcsim_runner::run(imported, &Options::seeded(seed));
    let (masters, replicas): (Vec<_>, Vec<_>) = summary.nodes.iter().partition(|node| node.master.is_none());
    if summary.verdict != Verdict::Passed || summary.nodes.iter().any(|node| node.state != ClusterState::Ok) {
        return Err(
            "this file does not join all its nodes into a working cluster; `rcsim run` shows why, and \
         --create joins the nodes if the file does not"
                .to_owned(),
        );
    }
    let each = replicas.len() / masters.len().max(1);
    if each * masters.len() != replicas.len() {
        let masters = masters.len();
        let replicas = replicas.len();
        return Err(format!(
            "{masters} masters with {replicas} replicas cannot be served: every master needs the same \
             number of replicas"
        ));
    }
    let mut scenario = Scenario { timeline: Vec::new(), ..imported.clone() };
    let cluster = &mut scenario.cluster;
    (cluster.masters, cluster.replicas, cluster.formed) = (masters.len() as u16, each as u16, true);
    cluster.names = masters.iter().chain(&replicas).map(|node| node.name.clone()).collect();
    cluster.settings.retain(is_kept);
    cluster.nodes =
        summary.nodes.iter().map(|node| served(node, imported.cluster.node(&node.name))).collect();
    Ok(scenario)
}

fn served(node: &NodeSummary, written: Option<&NodeOverride>) -> NodeOverride {
    let written = written.cloned().unwrap_or_default();
    let ranges = node
        .slots
        .runs()
        .into_iter()
        .map(|(first, last)| SlotRange { first: first.number(), last: last.number() });
    NodeOverride {
        name: node.name.clone(),
        settings: written.settings.into_iter().filter(is_kept).collect(),
        slots: node.master.is_none().then(|| ranges.collect()),
        replica_of: node.master.clone(),
        version: written.version,
        without: written.without,
        clock: written.clock,
        ephemeral: written.ephemeral,
        restart_policy: written.restart_policy,
        most_restarts: written.most_restarts,
        ..NodeOverride::default()
    }
}

/// Whether a setting leaves the address at which clients find a node to the gateway.
fn is_kept((name, _): &(String, String)) -> bool {
    let is_address = ["port", "cluster-port", "cluster-preferred-endpoint-type"].contains(&name.as_str());
    !is_address && !name.contains("-announce-")
}
