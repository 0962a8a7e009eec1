//! The state of the cluster bus between running members, as far as their views show it.

use std::collections::BTreeMap;

use rcsim_protocol::{Gather, SharedSort};

use super::KnownNode;
use crate::view::RecordedView;

/// Each pair is a node that gave a view, and another running member.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links {
    /// The running members in groups, the largest first. The network keeps different groups apart.
    pub(crate) groups: Vec<Vec<usize>>,
    /// The first node does not hear the second one, though both are in one group.
    pub(crate) broken: Vec<(usize, usize)>,
    /// The first node looks for the second one at another address, or has none for it.
    pub(crate) misaddressed: Vec<(usize, usize)>,
    /// The first node does not have the second one in its table.
    pub(crate) unknown: Vec<(usize, usize)>,
}

impl Links {
    pub(super) fn between(nodes: &[KnownNode], views: &[RecordedView]) -> Links {
        let members: Vec<usize> =
            (0..nodes.len()).filter(|it| nodes[*it].runs() && !nodes[*it].is_outside).collect();
        let mut links = Links::default();
        let viewers: BTreeMap<usize, usize> =
            nodes.iter().enumerate().filter_map(|(index, node)| Some((node.view?, index))).gather();
        for (index, view) in views.iter().enumerate() {
            let viewer = viewers.get(&index).copied();
            if viewer.is_some_and(|viewer| nodes[viewer].is_outside) {
                continue;
            }
            let mut group = Vec::new();
            for &other in &members {
                let node = &nodes[other];
                let (list, is_reachable) = match view.node(node.id) {
                    Some(line) if view.hears(line) => (None, true),
                    Some(line) if (&line.ip, line.port) == (&node.host, node.port) => {
                        (Some(&mut links.broken), false)
                    }
                    Some(_) => (Some(&mut links.misaddressed), true),
                    None if view.is_partial => (None, false),
                    // A node that knows nobody is no evidence of a partition.
                    None => (Some(&mut links.unknown), view.nodes.len() == 1),
                };
                if let (Some(list), Some(viewer)) = (list, viewer) {
                    list.push((viewer, other));
                }
                group.extend(is_reachable.then_some(other));
            }
            links.merge(group);
        }
        links.groups.shared_sort_by_key(|group| (std::cmp::Reverse(group.len()), group.first().copied()));
        let groups = links.groups.clone();
        links.broken.retain(|(one, other)| {
            groups.iter().any(|group| [one, other].iter().all(|node| group.binary_search(node).is_ok()))
        });
        links
    }

    /// Whether the network keeps any running members apart.
    pub(crate) fn has_network_fault(&self) -> bool {
        self.groups.len() > 1 || !self.broken.is_empty()
    }

    /// Whether every running member hears every other one.
    pub(crate) fn is_whole(&self) -> bool {
        !self.has_network_fault() && self.misaddressed.is_empty() && self.unknown.is_empty()
    }

    fn merge(&mut self, mut group: Vec<usize>) {
        let overlaps = |other: &Vec<usize>| other.iter().any(|node| group.binary_search(node).is_ok());
        let (same, others): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.groups).into_iter().partition(overlaps);
        group.extend(same.into_iter().flatten());
        group.shared_sort();
        group.dedup();
        self.groups = others;
        self.groups.extend((!group.is_empty()).then_some(group));
    }
}
