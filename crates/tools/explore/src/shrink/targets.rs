//! Reduces the targets of faults.

use rcsim_scenario::{Action, Target};

use super::for_changes::zone_targets;
use super::shrink_state::ShrinkState;

/// Replaces a list of targets by a single one, or removes one of them. With `keeps_cluster`, a zone and the sides of a partition
/// stay whole, because a part of them would mean nothing after a change of the cluster.
pub(super) fn targets(bench: &mut ShrinkState<'_>, keeps_cluster: bool) {
    let zones = zone_targets(bench.scenario());
    for index in 0..bench.scenario().timeline.len() {
        let action = &bench.scenario().timeline[index].action;
        let is_whole = matches!(action, Action::Partition { .. })
            || action.targets().into_iter().any(|target| zones.iter().any(|(_, nodes)| nodes == target));
        if keeps_cluster && is_whole {
            continue;
        }
        while simpler(&bench.scenario().timeline[index].action)
            .into_iter()
            .any(|action| bench.try_out(|scenario| scenario.timeline[index].action = action))
        {}
    }
}

/// Variants of the action with fewer targets.
fn simpler(action: &Action) -> Vec<Action> {
    let mut all = Vec::new();
    for (which, target) in action.targets().into_iter().enumerate() {
        all.extend(fewer_than(target).into_iter().map(|target| {
            let mut simpler = action.clone();
            *simpler.targets_mut()[which] = target;
            simpler
        }));
    }
    if let Action::Partition { groups, length } = action {
        for (group, members) in groups.iter().enumerate().filter(|(_, members)| members.len() > 1) {
            for member in 0..members.len() {
                let mut groups = groups.clone();
                groups[group].remove(member);
                all.push(Action::Partition { groups, length: *length });
            }
        }
    }
    all
}

/// The single members of a list, and the list without each of them.
fn fewer_than(target: &Target) -> Vec<Target> {
    let Target::List(members) = target else { return Vec::new() };
    let without = |index: usize| {
        let mut rest = members.clone();
        rest.remove(index);
        Target::List(rest)
    };
    let mut simpler = members.to_vec();
    if members.len() > 2 {
        simpler.extend((0..members.len()).map(without));
    }
    simpler
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str) -> Target {
        Target::Node(name.to_owned())
    }

    #[test]
    fn of_several_each_is_tried_alone_and_each_is_left_out() {
        let all = Action::Crash(Target::List(vec![node("n1"), node("n2"), node("n3")]));
        let targets: Vec<String> = simpler(&all)
            .iter()
            .map(|action| match action {
                Action::Crash(target) => target.to_string(),
                other => panic!("{other:?} is no crash"),
            })
            .collect();
        assert_eq!(targets, ["n1", "n2", "n3", "n2,n3", "n1,n3", "n1,n2"]);
        assert_eq!(simpler(&Action::Crash(node("n1"))), []);
    }

    #[test]
    fn a_group_of_a_partition_loses_one_at_a_time_and_keeps_one() {
        let groups = |first: &[&str]| vec![first.iter().map(|name| node(name)).collect(), vec![Target::Rest]];
        let partition = |first: &[&str]| Action::Partition { groups: groups(first), length: None };
        assert_eq!(simpler(&partition(&["n1", "n2"])), [partition(&["n2"]), partition(&["n1"])]);
        assert_eq!(simpler(&partition(&["n1"])), []);
    }
}
