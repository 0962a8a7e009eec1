//! Assigns slots to masters and replicas to masters when a cluster is created.
//!
//! Rules: CL-11 … CL-13. Nodes are identified by their index in the given list.

use std::iter::successors;

use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet};

use super::node::ClusterNode;
use super::single::Single;

/// All nodes, alternating between hosts in the order in which the hosts were first named (CL-11).
pub(crate) fn interleaved(nodes: &[ClusterNode]) -> Vec<usize> {
    let mut hosts: Vec<(&str, Vec<usize>)> = Vec::new();
    for (place, node) in nodes.iter().enumerate() {
        match hosts.iter_mut().find(|(host, _)| *host == node.host) {
            Some((_, places)) => places.push(place),
            None => hosts.push((&node.host, vec![place])),
        }
    }
    let rounds = hosts.iter().map(|(_, places)| places.len()).max().unwrap_or(0);
    (0..rounds)
        .flat_map(|round| hosts.iter().filter_map(move |(_, places)| places.get(round).copied()))
        .collect()
}

/// The first and last slot of each master (CL-12). The borders are sums in single precision, because exact multiples
/// miss some of those that redis-cli prints.
pub(crate) fn shares(masters: usize) -> Vec<(u16, u16)> {
    let width = Single::ratio(SLOT_COUNT.into(), masters.max(1) as u64);
    let sums = successors(Some(Single::ZERO), |sum| Some(sum.plus(width))).take(masters);
    let borders: Vec<u16> = sums.map(|sum| sum.rounded() as u16).chain([SLOT_COUNT]).collect();
    borders.windows(2).map(|pair| (pair[0], pair[1].saturating_sub(1))).collect()
}

/// The slots from `first` to `last`.
pub(crate) fn slots_between(first: u16, last: u16) -> SlotSet {
    (first..=last).filter_map(Slot::new).collect()
}

/// One step of assigning replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplicaAssignment {
    /// This replica gets that master.
    Replica { replica: usize, master: usize },
    /// Every master has the requested number of replicas, and some nodes are left over.
    Extra,
}

/// Assigns replicas to each master, from other hosts if possible (CL-13).
pub(crate) fn replicas_for(
    nodes: &[ClusterNode],
    masters: &[usize],
    rest: &[usize],
    replicas: usize,
) -> Vec<ReplicaAssignment> {
    let mut rest = rest.to_vec();
    let mut steps = Vec::new();
    // redis-cli rotates the list so that a replica is rarely next to its own master.
    if !rest.is_empty() {
        rest.rotate_left(1);
    }
    assign_replica(nodes, masters, &mut rest, replicas, &mut steps);
    if !rest.is_empty() {
        steps.push(ReplicaAssignment::Extra);
        assign_replica(nodes, masters, &mut rest, replicas.min(1), &mut steps);
    }
    steps
}

fn assign_replica(
    nodes: &[ClusterNode],
    masters: &[usize],
    rest: &mut Vec<usize>,
    replicas: usize,
    steps: &mut Vec<ReplicaAssignment>,
) {
    for &master in masters {
        for _ in 0..replicas.min(rest.len()) {
            let is_elsewhere = |place: &usize| nodes[*place].host != nodes[master].host;
            let replica = rest.remove(rest.iter().position(is_elsewhere).unwrap_or(0));
            steps.push(ReplicaAssignment::Replica { replica, master });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operator::listing::Endpoint;

    fn nodes(hosts: &[&str]) -> Vec<ClusterNode> {
        let node = |(place, host): (usize, &&str)| {
            let endpoint = Endpoint { host: (*host).to_owned(), port: 7000 + place as u16, bus_port: 0 };
            ClusterNode { id: format!("{place:040}"), ..ClusterNode::new(endpoint) }
        };
        hosts.iter().enumerate().map(node).collect()
    }

    fn pairs(steps: &[ReplicaAssignment]) -> Vec<(usize, usize)> {
        let pairs = steps.iter().filter_map(|step| match step {
            ReplicaAssignment::Replica { replica, master } => Some((*replica, *master)),
            ReplicaAssignment::Extra => None,
        });
        pairs.collect()
    }

    #[test]
    fn cl_11_hosts_take_turns() {
        assert_eq!(interleaved(&nodes(&["a", "a", "b", "c", "b", "a"])), [0, 2, 3, 1, 4, 5]);
        assert_eq!(interleaved(&nodes(&["a", "a", "a"])), [0, 1, 2]);
    }

    #[test]
    fn cl_12_three_masters_as_a_real_one_splits_them() {
        assert_eq!(shares(3), [(0, 5460), (5461, 10922), (10923, 16383)]);
    }

    /// The first slot of each master, as printed by redis-cli 7.0.15 for different numbers of masters.
    #[test]
    fn cl_12_other_numbers_of_masters_as_real_ones_split_them() {
        for line in include_str!("../../../../../tests/data/golden/slot_shares.txt").lines() {
            let numbers: Vec<u16> = line.split(' ').map(|word| word.parse().expect("a number")).collect();
            let firsts: Vec<u16> = shares(numbers.len()).into_iter().map(|(first, _)| first).collect();
            assert_eq!(firsts, numbers);
        }
    }

    #[test]
    fn cl_13_replicas_are_dealt_from_the_second_on() {
        let all = nodes(&["a"; 6]);
        let steps = replicas_for(&all, &[0, 1, 2], &[3, 4, 5], 1);
        assert_eq!(pairs(&steps), [(4, 0), (5, 1), (3, 2)]);
    }

    #[test]
    fn cl_13_another_host_is_preferred_and_what_is_left_is_dealt_once_more() {
        let all = nodes(&["a", "b", "c", "a", "b", "c", "a"]);
        let steps = replicas_for(&all, &[0, 1, 2], &[3, 4, 5, 6], 1);
        assert_eq!(steps[3], ReplicaAssignment::Extra);
        assert_eq!(pairs(&steps), [(4, 0), (5, 1), (6, 2), (3, 0)]);
    }
}
