//! Plans which slots to move for `reshard` and `rebalance`.
//!
//! Rules: CL-32, CL-35, CL-36. Nodes are identified by their index in the list.

use std::cmp::Reverse;

use rcsim_protocol::{SLOT_COUNT, SharedSort, Slot, SlotSet};

use super::node::ClusterNode;
use super::single::Single;

/// A slot that moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SlotMove {
    pub(crate) source: usize,
    pub(crate) slot: Slot,
}

/// Takes `count` slots from the sources, in proportion to their slots, the lowest slots first. Because of rounding
/// there may be fewer (CL-32).
pub(crate) fn reshard(nodes: &[ClusterNode], sources: &[usize], count: i64) -> Vec<SlotMove> {
    let mut moves = proportional(nodes, sources, count);
    moves.truncate(usize::try_from(count).unwrap_or(0));
    moves
}

/// Takes slots from each source in proportion to its size. Because of rounding there may be more than `count` (DV-62).
pub(crate) fn proportional(nodes: &[ClusterNode], sources: &[usize], count: i64) -> Vec<SlotMove> {
    let held = |place: usize| i64::from(nodes[place].slots().len());
    let total: i64 = sources.iter().map(|place| held(*place)).sum();
    if total <= 0 {
        // The sources have no slots, so there is nothing to take, and no proportion.
        return Vec::new();
    }
    let mut sorted = sources.to_vec();
    sorted.shared_sort_by_key(|place| Reverse(held(*place)));
    let mut moves = Vec::new();
    for (index, source) in sorted.into_iter().enumerate() {
        let share = Single::whole(count).over(Single::whole(total)).times(Single::whole(held(source)));
        let share = if index == 0 { share.ceiling() } else { share.truncated() };
        // What no `int` holds becomes negative, and nothing moves.
        let share = i32::try_from(share).ok().and_then(|share| usize::try_from(share).ok()).unwrap_or(0);
        moves.extend(nodes[source].slots().iter().take(share).map(|slot| SlotMove { source, slot }));
    }
    moves
}

/// The slots that each source gives, in the order of the plan.
pub(crate) fn by_source(moves: &[SlotMove]) -> Vec<(usize, SlotSet)> {
    let of_one = moves.chunk_by(|one, next| one.source == next.source);
    of_one.map(|moves| (moves[0].source, moves.iter().map(|step| step.slot).collect())).collect()
}

/// The node's share of the slots (CL-35). If the weights add up to 0, or the share is too large for an `int`, this is
/// `i32::MIN`, the result of the C cast on x86.
fn expected(node: &ClusterNode, total_weight: Single) -> i32 {
    if total_weight.is_zero() {
        return i32::MIN;
    }
    let share = Single::whole(i64::from(SLOT_COUNT)).over(total_weight).times(node.weight);
    i32::try_from(share.truncated()).unwrap_or(i32::MIN)
}

/// Computes the surplus of each node. Returns whether any node is further from its share than `threshold` percent
/// (CL-35).
pub(crate) fn weigh(
    nodes: &mut [ClusterNode],
    involved: &[usize],
    total_weight: Single,
    threshold: Single,
) -> bool {
    let mut is_over = false;
    for &place in involved {
        let slots = nodes[place].slots().len();
        let expected = expected(&nodes[place], total_weight);
        nodes[place].balance = i32::from(slots).wrapping_sub(expected);
        let distance = i64::from(slots).abs_diff(expected.into());
        let is_far =
            if slots > 0 { Single::ratio(100 * distance, slots.into()) > threshold } else { expected > 1 };
        is_over |= threshold > Single::ZERO && is_far;
    }
    is_over
}

/// A number of slots to move from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Transfer {
    pub(crate) source: usize,
    pub(crate) target: usize,
    pub(crate) count: i64,
}

/// Matches nodes with too few slots and nodes with too many (CL-36).
pub(crate) fn transfers(nodes: &[ClusterNode], involved: &[usize]) -> Vec<Transfer> {
    let mut sorted = balances(nodes, involved);
    let mut transfers = Vec::new();
    let mut low = 0;
    let mut high = sorted.len().saturating_sub(1);
    while low < high {
        // `i32::MIN` has no absolute value: it stays negative, and redis-cli uses it as a number of slots.
        let count = sorted[low].1.wrapping_abs().min(sorted[high].1.wrapping_abs());
        if count != 0 {
            transfers.push(Transfer { source: sorted[high].0, target: sorted[low].0, count: count.into() });
        }
        sorted[low].1 = sorted[low].1.wrapping_add(count);
        sorted[high].1 = sorted[high].1.wrapping_sub(count);
        low += usize::from(sorted[low].1 == 0);
        high -= usize::from(sorted[high].1 == 0);
    }
    transfers
}

/// Each node's slot surplus, ascending. The surpluses sum to zero, or to less if the weights are invalid.
pub(crate) fn balances(nodes: &[ClusterNode], involved: &[usize]) -> Vec<(usize, i32)> {
    let mut sorted = without_surplus(involved.iter().map(|&place| (place, nodes[place].balance)).collect());
    // redis-cli compares by subtraction, which may overflow.
    let first = sorted.first().map_or(0, |(_, balance)| *balance);
    sorted.shared_sort_by_key(|(_, balance)| balance.wrapping_sub(first));
    sorted
}

/// Distributes the slots left over from rounding among the nodes without a surplus, one slot each in turn.
fn without_surplus(mut balances: Vec<(usize, i32)>) -> Vec<(usize, i32)> {
    let mut surplus = balances.iter().fold(0_i32, |sum, (_, balance)| sum.wrapping_add(*balance));
    while surplus > 0 {
        let takers: Vec<i32> = balances.iter().map(|(_, balance)| *balance).filter(|it| *it <= 0).collect();
        // redis-cli would loop forever.
        let Some(least) = takers.iter().min() else { break };
        // Many rounds at once, up to the first overflow.
        let rounds = (surplus / takers.len() as i32).min(least.wrapping_sub(i32::MIN)).max(1);
        for (_, balance) in balances.iter_mut().filter(|(_, balance)| *balance <= 0) {
            let part = rounds.min(surplus);
            *balance = balance.wrapping_sub(part);
            surplus -= part;
        }
    }
    balances
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operator::allocation::slots_between;
    use crate::operator::listing::Endpoint;

    fn masters(slots: &[(u16, u16)]) -> Vec<ClusterNode> {
        let node = |range: &(u16, u16)| {
            let mut node = ClusterNode::new(Endpoint::default());
            node.holdings.slots = slots_between(range.0, range.1);
            node
        };
        slots.iter().map(node).collect()
    }

    fn counts(moves: &[SlotMove], nodes: usize) -> Vec<usize> {
        (0..nodes).map(|place| moves.iter().filter(|step| step.source == place).count()).collect()
    }

    fn weighed(nodes: &mut [ClusterNode], threshold: &str) -> Option<Vec<Transfer>> {
        let all: Vec<usize> = (0..nodes.len()).collect();
        let total = nodes.iter().fold(Single::ZERO, |sum, node| sum.plus(node.weight));
        weigh(nodes, &all, total, Single::read(threshold)).then(|| transfers(nodes, &all))
    }

    #[test]
    fn cl_32_rounding_can_move_fewer_than_were_asked_for() {
        let nodes = masters(&[(0, 5460), (5461, 10922), (10923, 16383)]);
        assert_eq!(counts(&reshard(&nodes, &[0, 1, 2], 5), 3), [1, 2, 1], "5 asked for, 4 moved");
        assert_eq!(counts(&reshard(&nodes, &[0, 1, 2], 3000), 3), [999, 1001, 999]);
    }

    #[test]
    fn cl_32_the_fullest_gives_first_and_the_lowest_slots() {
        let nodes = masters(&[(5, 5460), (0, 5467), (10000, 15459)]);
        let moves = reshard(&nodes, &[0, 1], 6);
        assert_eq!(counts(&moves, 2), [2, 4]);
        assert_eq!((moves[0].source, moves[0].slot.number()), (1, 0));
        assert_eq!((moves[4].source, moves[4].slot.number()), (0, 5));
    }

    #[test]
    fn cl_32_sources_without_slots_give_nothing() {
        let nodes = masters(&[(1, 0), (0, 9)]);
        assert_eq!(reshard(&nodes, &[0], 4), []);
        assert_eq!(reshard(&nodes, &[1], -4), []);
        assert_eq!(reshard(&nodes, &[1], 40).len(), 10, "no more than there are");
    }

    /// From a real reshard with valkey-cli 9.1.2: 3 / 5460 * 5460 is more than 3 in single precision.
    #[test]
    fn dv_62_without_a_limit_rounding_can_move_more_than_were_asked_for() {
        let nodes = masters(&[(5463, 10922)]);
        assert_eq!((reshard(&nodes, &[0], 3).len(), proportional(&nodes, &[0], 3).len()), (3, 4));
    }

    #[test]
    fn cl_35_nodes_within_the_threshold_keep_their_slots() {
        let mut nodes = masters(&[(9, 5460), (5461, 10926), (10927, 16383)]);
        assert_eq!(weighed(&mut nodes, "2"), None);
        nodes[0].weight = Single::read("0.99");
        assert_eq!(weighed(&mut nodes, "2"), None);
        assert_eq!(weighed(&mut masters(&[(0, 16383), (1, 0)]), "0"), None, "0 never rebalances");
    }

    /// From a real rebalance: an empty master gets 1370, 1370 and 1352 slots.
    #[test]
    fn cl_36_an_empty_master_gets_its_share_from_the_fullest_first() {
        let mut nodes = masters(&[(13, 5460), (5461, 10926), (20, 23), (10000, 15465)]);
        let transfer = |source, count| Transfer { source, target: 2, count };
        let expected = vec![transfer(3, 1370), transfer(1, 1370), transfer(0, 1352)];
        assert_eq!(weighed(&mut nodes, "2"), Some(expected));
    }

    /// From a real rebalance: a weight of 0 empties a master, and the odd slot goes to the first one.
    #[test]
    fn cl_36_a_weight_of_zero_empties_a_master() {
        let mut nodes = masters(&[(0, 4095), (0, 4095), (0, 4095), (0, 4095)]);
        nodes[2].weight = Single::ZERO;
        let transfer = |target, count| Transfer { source: 2, target, count };
        let expected = vec![transfer(0, 1366), transfer(1, 1365), transfer(3, 1365)];
        assert_eq!(weighed(&mut nodes, "2"), Some(expected));
    }

    #[test]
    fn cl_36_the_search_ends_if_no_node_can_take_slots() {
        let mut nodes = masters(&[(0, 99), (100, 199), (200, 299)]);
        for (node, weight) in nodes.iter_mut().zip(["2", "-1", "-0.99999"]) {
            node.weight = Single::read(weight);
        }
        assert!(weighed(&mut nodes, "2").is_some());
    }

    /// From real rebalances with weights that add up to 0: redis-cli plans these moves and fails on an assertion.
    #[test]
    fn cl_35_weights_that_add_up_to_zero_plan_more_slots_than_exist() {
        let none = |slots: &[(u16, u16)]| {
            let mut nodes = masters(slots);
            nodes.iter_mut().for_each(|node| node.weight = Single::ZERO);
            let first = weighed(&mut nodes, "2").map(|transfers| transfers[0]).expect("a transfer");
            assert_ne!(reshard(&nodes, &[first.source], first.count).len() as i64, first.count);
            first
        };
        let three = none(&[(0, 5460), (5461, 10922), (10923, 16383)]);
        assert_eq!(three, Transfer { source: 1, target: 0, count: 2_147_478_186 });
        let equal = none(&[(0, 4095), (4096, 8191), (8192, 12287), (12288, 16383)]);
        assert_eq!(equal, Transfer { source: 3, target: 0, count: -2_147_483_648 });
        let uneven = none(&[(0, 4095), (4096, 8291), (8292, 12287), (12288, 16383)]);
        assert_eq!(uneven, Transfer { source: 1, target: 0, count: 2_147_483_645 });
    }
}
