//! Connections that pile up or outlive their client.
//!
//! A `connect` that fails gives the application nothing to close. The connections that such an attempt has added
//! therefore get only a remark, for as long as their node has that many. All others are judged as usual.

use std::collections::BTreeMap;

use rcsim_gateway::NodeActivity;

use crate::sign::Sign;
use crate::{Check, Finding, Workload};

/// A pool may grow by a connection for each of four requests in flight. Twice that, on one node, is a leak.
const POOL_GROWTH: u64 = 8;

/// The most connections that failed attempts to connect can have left open, for each node.
#[derive(Debug, Default)]
pub(super) struct Leftovers(BTreeMap<String, u64>);

impl Leftovers {
    /// Adds those of an attempt that began at `before`, and has just failed.
    pub(super) fn add_attempt(&mut self, before: &[NodeActivity], nodes: &[NodeActivity]) {
        for node in nodes {
            let earlier = before.iter().find(|it| it.node == node.node).map_or(0, |it| it.open_connections);
            *self.0.entry(node.node.clone()).or_default() += node.open_connections.saturating_sub(earlier);
        }
        self.forget_closed(nodes);
    }

    /// Forgets those that must have been closed since, so that they excuse no later connection.
    pub(super) fn forget_closed(&mut self, nodes: &[NodeActivity]) {
        for node in nodes {
            self.0.insert(node.node.clone(), self.at(node));
        }
    }

    /// The most connections to one node, without the leftovers.
    pub(super) fn most_others(&self, nodes: &[NodeActivity]) -> u64 {
        nodes.iter().map(|node| self.others(node)).max().unwrap_or(0)
    }

    /// The connections to each node, without the leftovers.
    pub(super) fn others_by_node(&self, nodes: &[NodeActivity]) -> Vec<u64> {
        nodes.iter().map(|node| self.others(node)).collect()
    }

    /// Whether connections have piled up, if no node had more than `at_start` at first.
    pub(super) fn growth(
        &self,
        nodes: &[NodeActivity],
        at_start: u64,
        workload: Workload,
    ) -> Option<Finding> {
        let most = at_start + POOL_GROWTH * u64::from(workload.lanes_per_tag());
        let crowded = nodes.iter().filter(|node| node.open_connections > most);
        let worst = crowded.max_by_key(|node| self.others(node))?;
        let text = format!(
            "the client holds {} connections to {}; at first it had at most {at_start} to a node{}",
            worst.open_connections,
            worst.node,
            excuse(self.at(worst))
        );
        Some(Finding::new(Check::NoLeak, self.others(worst) > most, text))
    }

    /// Whether connections are open although the client was closed this long ago.
    pub(super) fn after_close(&self, nodes: &[NodeActivity], time: &str) -> Option<Finding> {
        let open: u64 = nodes.iter().map(|node| node.open_connections).sum();
        let left: u64 = nodes.iter().map(|node| self.at(node)).sum();
        let text = format!("{time} after close, connections are still open: {open}{}", excuse(left));
        (open > 0).then_some(
            Finding::new(Check::NoLeak, open > left, text).without_advice().showing(Sign::OpenAfterClose),
        )
    }

    fn at(&self, node: &NodeActivity) -> u64 {
        self.0.get(&node.node).map_or(0, |left| node.open_connections.min(*left))
    }

    fn others(&self, node: &NodeActivity) -> u64 {
        node.open_connections - self.at(node)
    }
}

fn excuse(left: u64) -> String {
    if left == 0 { String::new() } else { format!("; a failed connect may have left {left} of them") }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nodes n1 and n2, with the connections that were ever opened, and those that are open.
    fn nodes(opened: [u64; 2], open: [u64; 2]) -> [NodeActivity; 2] {
        [0, 1].map(|index| {
            let mut node = NodeActivity::default();
            node.node = format!("n{}", index + 1);
            (node.connections, node.open_connections) = (opened[index], open[index]);
            node
        })
    }

    /// After an attempt that has opened two connections to n1, and has kept them.
    fn two_at_n1() -> Leftovers {
        let mut leftovers = Leftovers::default();
        leftovers.add_attempt(&nodes([5, 5], [0, 0]), &nodes([7, 5], [2, 0]));
        leftovers
    }

    fn fails_after_close(leftovers: &Leftovers, open: [u64; 2]) -> Option<bool> {
        leftovers.after_close(&nodes([50, 50], open), "2.0 s").map(|finding| finding.is_failure)
    }

    #[test]
    fn a_failed_connect_excuses_its_own_connections_but_no_further_one_and_none_to_another_node() {
        let weights = [[0, 0], [2, 0], [3, 0], [0, 1]].map(|open| fails_after_close(&two_at_n1(), open));
        assert_eq!(weights, [None, Some(false), Some(true), Some(true)]);
    }

    #[test]
    fn a_failed_connect_excuses_growth_only_by_its_own_connections() {
        let weight = |open| {
            two_at_n1()
                .growth(&nodes([50, 50], open), 1, Workload::Commands)
                .map(|finding| finding.is_failure)
        };
        let weights = [[9, 9], [11, 9], [12, 9], [11, 10]].map(weight);
        assert_eq!(weights, [None, Some(false), Some(true), Some(true)]);
        assert_eq!(two_at_n1().most_others(&nodes([50, 50], [3, 0])), 1);
    }

    #[test]
    fn a_failed_connect_excuses_nothing_that_was_open_before_it_or_that_it_has_closed() {
        let mut leftovers = Leftovers::default();
        leftovers.add_attempt(&nodes([5, 5], [1, 0]), &nodes([6, 8], [1, 0]));
        assert_eq!([[1, 0], [0, 1]].map(|open| fails_after_close(&leftovers, open)), [Some(true); 2]);
    }

    #[test]
    fn the_excuse_ends_when_the_connections_are_closed() {
        let mut leftovers = two_at_n1();
        leftovers.forget_closed(&nodes([7, 5], [0, 0]));
        assert_eq!(fails_after_close(&leftovers, [1, 0]), Some(true));
    }

    #[test]
    fn a_pool_may_grow_by_48_connections_only_in_bursts() {
        let fails = |workload, open| {
            Leftovers::default().growth(&nodes([90, 90], [open, 1]), 1, workload).map(|it| it.is_failure)
        };
        assert_eq!([49, 50].map(|open| fails(Workload::Bursts, open)), [None, Some(true)]);
        assert_eq!(fails(Workload::Pipelines, 49), Some(true));
    }
}
