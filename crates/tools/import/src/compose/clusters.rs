//! Chooses one cluster of a file that has several, and leaves out the scripts that have nothing to do with it.

use std::collections::BTreeSet;

use rcsim_protocol::{Gather, SharedSort};
use rcsim_scenario::code;

use super::Import;
use super::container::{Container, Project};
use super::health::Health;

/// Merges the sets that have a member in common, in the order of their first members.
fn merged(sets: impl IntoIterator<Item = BTreeSet<usize>>) -> Vec<BTreeSet<usize>> {
    let mut groups: Vec<BTreeSet<usize>> = Vec::new();
    for mut set in sets.into_iter().filter(|set| !set.is_empty()) {
        let touched: Vec<_> = groups.extract_if(.., |group| !group.is_disjoint(&set)).collect();
        set.extend(touched.into_iter().flatten());
        groups.push(set);
    }
    groups.shared_sort();
    groups
}

impl Project<'_> {
    /// Keeps the nodes and scripts of one cluster.
    pub(super) fn choose_cluster(&mut self, import: &mut Import<'_>) {
        let joined: Vec<Vec<BTreeSet<usize>>> = self.containers.iter().map(|it| self.joined_by(it)).collect();
        let groups = self.groups(merged(joined.iter().flatten().cloned()));
        let Some(chosen) = self.chosen(&groups, import) else { return };
        let containers_of =
            |nodes: &BTreeSet<usize>| nodes.iter().map(|node| self.nodes[*node].container).gather();
        let members: BTreeSet<usize> = containers_of(&chosen);
        let mut outside = Vec::new();
        for (index, container) in
            self.containers.iter().enumerate().filter(|(index, _)| !members.contains(index))
        {
            let asked: BTreeSet<usize> =
                container.calls().flat_map(|call| self.nodes_of(container, call)).gather();
            let is_joining = joined[index].iter().any(|set| !set.is_disjoint(&chosen));
            let has_other_nodes = self.has_nodes(index) || joined[index].iter().any(|set| !set.is_empty());
            let is_of_other =
                !is_joining && (has_other_nodes || (!asked.is_empty() && asked.is_disjoint(&chosen)));
            let asks_other_server = container.calls().any(|call| {
                self.other_server_of(container, call).is_some() || self.is_passed_over(&call.target().0)
            });
            let is_apart =
                !container.start.servers.is_empty() || asks_other_server || container.only_prepares_files();
            if is_of_other
                || (asked.is_empty() && is_apart && !container.calls().any(|call| call.forms_a_cluster()))
            {
                outside.push((index, is_of_other));
            }
        }
        for index in 0..self.containers.len() {
            if outside.binary_search_by_key(&index, |(other, _)| *other).is_err() {
                self.mark_absent_servers(index, &chosen, import);
            }
        }
        let mut indices = 0..;
        self.nodes.retain(|_| indices.next().is_some_and(|node| chosen.contains(&node)));
        for (index, is_of_other) in outside {
            let container = &mut self.containers[index];
            container.is_in_other_cluster = is_of_other;
            if container.script.take().is_some() && !container.only_prepares_files() {
                let what = format!("the script of {}: not part of the cluster", container.service.name);
                import.ignore(&what, container.service.place);
            }
            container.rehearsal.calls.clear();
            (container.rehearsal.slept_ms, container.health) = (0, Health::Assumed);
        }
    }

    /// The sets of nodes that a container joins: one for each `--cluster create`, and one for all other steps.
    fn joined_by(&self, container: &Container<'_>) -> Vec<BTreeSet<usize>> {
        let mut sets = Vec::new();
        let mut by_hand = BTreeSet::new();
        for call in container.calls() {
            let nodes = self.nodes_of(container, call);
            if call.created().is_some() || call.has_word("add-node") {
                sets.push(nodes);
            } else if call.forms_a_cluster() {
                by_hand.extend(nodes);
            }
        }
        sets.push(by_hand);
        sets
    }

    /// The nodes of each cluster. Nodes that no script joins belong to the cluster of their container, or to the only
    /// cluster of their network, or else form a cluster of their own.
    fn groups(&self, mut groups: Vec<BTreeSet<usize>>) -> Vec<BTreeSet<usize>> {
        let mut node_counts = vec![0_usize; self.containers.len()];
        self.nodes.iter().for_each(|node| node_counts[node.container] += 1);
        let is_bare = |node: &usize| groups.iter().all(|group| !group.contains(node));
        let bare: Vec<usize> = (0..self.nodes.len()).filter(is_bare).collect();
        let namespace = |container: usize| &self.namespaces[self.containers[container].namespace];
        let can_meet = |one: usize, other: usize| {
            let one = namespace(one);
            let other = namespace(other);
            (one.is_host && other.is_host) || !one.networks.is_disjoint(&other.networks)
        };
        let has_one_cluster = groups.len() == 1;
        let mut apart: Vec<BTreeSet<usize>> = Vec::new();
        for node in bare {
            let container = self.nodes[node].container;
            // A container with enough nodes is meant as a cluster by itself.
            let is_whole = |container: usize| node_counts[container] >= 3;
            let is_beside = |other: &usize| self.nodes[*other].container == container;
            let may_join = |other: &usize| {
                let other = self.nodes[*other].container;
                can_meet(container, other) && !is_whole(container) && !is_whole(other)
            };
            let created = groups.iter_mut().map(|group| (group, has_one_cluster));
            let mut candidates = created.chain(apart.iter_mut().map(|group| (group, true)));
            match candidates
                .find(|(group, is_open)| group.iter().any(|it| is_beside(it) || (*is_open && may_join(it))))
            {
                Some((group, _)) => _ = group.insert(node),
                None => apart.push([node].into_iter().gather()),
            }
        }
        // A single node in another network is a mistake rather than a cluster, and is reported as one.
        if groups.is_empty() && apart.iter().any(|group| group.len() == 1) {
            return vec![apart.into_iter().flatten().gather()];
        }
        groups.shared_sort_by_key(|group| self.position_of(group));
        groups.extend(apart);
        groups
    }

    /// The position in the file of the first service with a node of this group.
    fn position_of(&self, group: &BTreeSet<usize>) -> usize {
        let nodes = || group.iter().map(|node| &self.nodes[*node]);
        let has_node = |name: &str| nodes().any(|node| self.containers[node.container].service.name == name);
        self.file.services.iter().position(|service| has_node(&service.name)).unwrap_or(0)
    }

    /// The group that the user names, or else the first one.
    fn chosen(&self, groups: &[BTreeSet<usize>], import: &mut Import<'_>) -> Option<BTreeSet<usize>> {
        let services: Vec<&str> =
            groups.iter().map(|group| &*self.file.services[self.position_of(group)].name).collect();
        // Clusters that share a container are told apart by the names of their nodes.
        let name_of = |(index, group): (usize, &BTreeSet<usize>)| match group.first() {
            Some(node) if services[..index].contains(&services[index]) => &*self.nodes[*node].name,
            _ => services[index],
        };
        let names: Vec<&str> = groups.iter().enumerate().map(name_of).collect();
        let has = |group: &BTreeSet<usize>, name: &str| {
            let mut nodes = group.iter().map(|node| &self.nodes[*node]);
            nodes.any(|node| node.name == name || self.containers[node.container].service.name == name)
        };
        let index = match import.cluster.clone() {
            None => 0,
            Some(name) => {
                let found = groups.iter().position(|group| has(group, &name));
                if found.is_none() {
                    let message = format!("--cluster {name} names no service of a cluster");
                    let help = format!("choose one of: {}", names.join(", "));
                    import.error(code::NOT_COMPOSE, self.file.services.first()?.place, message).help(help);
                }
                found?
            }
        };
        if groups.len() > 1 && import.cluster.is_none() {
            import.notes.push(format!(
                "this file has {} clusters, and only the one with the service {} is simulated; choose another one with --cluster {}",
                groups.len(),
                names[0],
                names[1..].join(" or --cluster ")
            ));
        }
        groups.get(index).cloned()
    }
}
