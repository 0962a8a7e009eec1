//! Which nodes were on which side of a partition: nodes that missed each other were on different sides, and no side
//! without the majority can have had one.

use std::collections::BTreeSet;

use rcsim_protocol::SharedSort;

use crate::fault::{Fault, is_dead};
use crate::incident::LoggedIncident;
use crate::partition::LostMajority;
use crate::reading::said::LogStatement;

/// The sides of a partition.
pub(crate) struct Sides {
    /// Those without the majority; if there is no main side, the largest is the last.
    pub(crate) sides: Vec<Vec<usize>>,
    /// The nodes that did not lose the majority.
    pub(crate) main: Vec<usize>,
    /// Whether a node may as well have been on another side.
    pub(crate) is_open: bool,
}

/// Pairs of nodes: the first one missed the second one, or had it on its side.
struct SideEvidence {
    apart: BTreeSet<(usize, usize)>,
    together: BTreeSet<(usize, usize)>,
}

/// Divides the nodes of a cluster by what each of them missed.
pub(crate) fn sides(
    incident: &LoggedIncident,
    losses: &[LostMajority],
    known: &[Fault],
    timeout_ms: i64,
) -> Sides {
    let since_ms = losses[0].since_ms;
    let lost: Vec<usize> = losses.iter().map(|loss| loss.node).collect();
    let is_dead = |node: usize| is_dead(known, node, since_ms);
    let is_master = |node: &usize| incident.is_master(*node, since_ms) == Some(true);
    let mut main: Vec<usize> =
        (0..incident.members.len()).filter(|node| !lost.contains(node) && !is_dead(*node)).collect();
    let masters = lost.iter().chain(&main).filter(|node| is_master(node)).count();
    let has_majority = has_unseen_majority(incident, losses, &main, timeout_ms);
    let most_masters = if has_majority { masters } else { masters / 2 };
    let SideEvidence { apart, together } = evidence(incident, losses, timeout_ms);
    let is_apart = |one: usize, other: usize| apart.contains(&(one, other)) || apart.contains(&(other, one));

    let mut order = lost.clone();
    let count = |node: &usize| lost.iter().filter(|other| is_apart(*node, **other)).count();
    order.shared_sort_by_key(|node| (!is_master(node), usize::MAX - count(node), *node));
    let mut sides: Vec<Vec<usize>> = Vec::new();
    let mut is_open: bool = false;
    for node in order {
        let weight = |side: &Vec<usize>| -> u32 {
            let is_near =
                |other: &usize| together.contains(&(node, *other)) || together.contains(&(*other, node));
            let is_family = |other: &usize| {
                incident.master_of(node, since_ms) == Some(*other) && !is_master(&node)
                    || incident.master_of(*other, since_ms) == Some(node) && !is_master(other)
            };
            match side {
                _ if side.iter().any(is_near) => 2,
                _ if side.iter().any(is_family) => 1,
                _ => 0,
            }
        };
        let possible: Vec<usize> = (0..sides.len())
            .filter(|side| {
                let masters = sides[*side].iter().filter(|other| is_master(other)).count();
                sides[*side].iter().all(|other| !is_apart(node, *other))
                    && (!is_master(&node) || masters < most_masters)
            })
            .collect();
        let best = possible.iter().copied().max_by_key(|side| (weight(&sides[*side]), usize::MAX - side));
        match best {
            Some(side) => {
                is_open |= possible.len() > 1 && weight(&sides[side]) < 2;
                sides[side].push(node);
            }
            None => sides.push(vec![node]),
        }
    }
    // Replicas that wrote nothing, while no master is left on the main side, were with their masters.
    if !has_majority && !main.iter().any(is_master) {
        for node in std::mem::take(&mut main) {
            let master = incident.master_of(node, since_ms);
            let side = sides.iter().position(|side| master.is_some_and(|master| side.contains(&master)));
            sides[side.unwrap_or(0)].push(node);
            is_open = true;
        }
    }
    sides.iter_mut().for_each(|side| side.shared_sort());
    sides.shared_sort_by_key(|side| (side.len(), side.clone()));
    Sides { sides, main, is_open }
}

/// Whether masters without a log formed a majority on the main side: only a majority marks a cut-off node as FAIL.
fn has_unseen_majority(
    incident: &LoggedIncident,
    losses: &[LostMajority],
    main: &[usize],
    timeout_ms: i64,
) -> bool {
    let since_ms = losses[0].since_ms;
    let over_ms = losses.iter().filter_map(|loss| loss.until_ms).min().unwrap_or(i64::MAX);
    let moments =
        main.iter().flat_map(|node| incident.members[*node].between(since_ms - timeout_ms, over_ms));
    let mut failed = moments.filter_map(|moment| incident.member(moment.said.failed()?));
    let roles = (0..incident.members.len()).map(|node| incident.is_master(node, since_ms));
    // A majority against one master takes two others.
    let lacks_masters =
        roles.clone().any(|role| role.is_none()) || roles.filter(|role| *role == Some(true)).count() < 3;
    lacks_masters && failed.any(|node| losses.iter().any(|loss| loss.node == node))
}

fn evidence(incident: &LoggedIncident, losses: &[LostMajority], timeout_ms: i64) -> SideEvidence {
    let from_ms = losses[0].since_ms - timeout_ms / 2;
    let ends = losses.iter().filter_map(|loss| loss.until_ms);
    // After a partition, nodes receive the failure reports of others and mark the nodes that they could not reach.
    let to_ms = ends.clone().max().map_or(i64::MAX, |until_ms| until_ms + timeout_ms);
    let over_ms = ends.min().unwrap_or(i64::MAX);
    let mut apart = BTreeSet::new();
    let mut together = BTreeSet::new();
    for (index, member) in incident.members.iter().enumerate() {
        let mut suspected = BTreeSet::new();
        for moment in member.moments().iter().filter(|moment| (from_ms..=to_ms).contains(&moment.at_ms)) {
            let (by, subject) = match moment.said {
                LogStatement::Pfail(subject) | LogStatement::Fail(subject) => {
                    (Some(index), incident.member(subject))
                }
                LogStatement::FailReceived(by, subject) | LogStatement::Reported(by, subject) => {
                    (incident.member(by), incident.member(subject))
                }
                _ => continue,
            };
            if matches!(moment.said, LogStatement::Pfail(_)) {
                suspected.extend(subject);
            }
            apart.extend(by.zip(subject));
        }
        // A server that names those which it misses reaches the others.
        let own = losses.iter().find(|loss| loss.node == index);
        if own.is_some_and(|own| !suspected.is_empty() && over_ms - own.since_ms > timeout_ms * 2 / 3) {
            let reached = losses.iter().map(|loss| loss.node).filter(|node| !suspected.contains(node));
            together.extend(reached.filter(|node| *node != index).map(|node| (index, node)));
        }
    }
    SideEvidence { apart, together }
}
