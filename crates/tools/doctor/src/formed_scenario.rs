//! A healthy cluster as an ordinary scenario, which can be given zones and data.

use std::collections::BTreeSet;
use std::net::IpAddr;

use rcsim_scenario::{Cluster, Scenario, SlotRange, is_name};

use crate::case::cases;
use crate::cluster_state::{ClusterState, KnownNode};
use crate::diagnosis::diagnosis;
use crate::recorded_scenario::{assumptions, scenario};

/// The most replicas that a scenario can have for each master.
const MOST_REPLICAS: usize = 20;

impl ClusterState {
    /// The cluster with its roles, slots and names; `None` unless the input shows all of it, and nothing is wrong.
    pub fn to_formed_scenario(&self) -> Option<Scenario> {
        let master_of =
            |node: &KnownNode| self.index_of(node.master?).filter(|it| !self.nodes[*it].is_replica);
        let is_member = |node: &KnownNode| {
            node.runs() && !node.is_outside && node.is_replica == master_of(node).is_some()
        };
        let is_whole =
            !self.is_partial() && self.unowned_slots().is_empty() && self.nodes.iter().all(is_member);
        if !is_whole
            || !diagnosis(self).is_empty()
            || self.nodes.len() > self.masters().len() * (1 + MOST_REPLICAS)
        {
            return None;
        }

        let case = &cases(self)[0];
        let mut cluster = scenario(self, case).cluster;
        let names = self.pod_names().unwrap_or_else(|| self.nodes.iter().map(|it| it.name.clone()).collect());
        let mut nodes = std::mem::take(&mut cluster.nodes);
        for ((spec, node), name) in nodes.iter_mut().zip(&self.nodes).zip(&names) {
            spec.name = name.clone();
            spec.nodes_conf.clear();
            spec.replica_of = master_of(node).map(|master| names[master].clone());
            spec.slots = (!node.is_replica).then(|| SlotRange::all_of(&node.slots));
        }
        cluster.arrange(nodes);
        share_settings(&mut cluster);
        Some(Scenario {
            cluster,
            description: Some(assumptions(self, case)),
            ..Scenario::named("a recorded cluster")
        })
    }

    /// The first part of each node's host name, if these tell all nodes apart.
    fn pod_names(&self) -> Option<Vec<String>> {
        let name_of = |node: &KnownNode| {
            let announced = self.views.iter().find_map(|view| view.host_names.get(&node.id));
            let host = announced.or(node.host.parse::<IpAddr>().is_err().then_some(&node.host))?;
            host.split('.').next().filter(|name| is_name(name)).map(str::to_owned)
        };
        let names: Vec<String> = self.nodes.iter().map(name_of).collect::<Option<_>>()?;
        (BTreeSet::from_iter(&names).len() == names.len()).then_some(names)
    }
}

/// Moves the settings that all nodes have to the cluster, where `--set` changes them.
fn share_settings(cluster: &mut Cluster) {
    let mut shared = cluster.nodes[0].settings.clone();
    shared.retain(|setting| cluster.nodes.iter().all(|node| node.settings.contains(setting)));
    for node in &mut cluster.nodes {
        node.settings.retain(|setting| !shared.contains(setting));
    }
    cluster.settings = shared;
}
