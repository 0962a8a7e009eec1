//! The experiment `valkey.cluster-partition`: a primary is cut off from all other nodes while clients reach both sides.

use rcsim_scenario::{Action, Expectation, NodeRole, Span, Target, code};

use super::FuzzerImport;
use super::deployment::Deployment;
use super::experiment::{ExperimentPlan, FAILOVER_TIMEOUT, validation};
use super::mapping::Mapping;
use super::plan::{Plan, seen};

/// How long the clients write before the partition.
const WRITES_FIRST: Span = Span::from_secs(1);

/// The partition lasts until the successor is a master, and some time more.
pub(super) fn timeline(
    inputs: Mapping<'_>,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<ExperimentPlan> {
    let validation = validation(inputs, import)?;
    let primary = match inputs.get("isolate") {
        Some(node) => deployment.instance(node, import)?,
        None => deployment.shards[0][0].clone(),
    };
    let shard = deployment.shards.iter().find(|shard| shard[0] == primary);
    let Some(shard) = shard.filter(|shard| shard.len() > 1) else {
        let place = inputs.get("isolate").unwrap_or(inputs.node);
        let message = format!("{primary} is not a primary with a replica, so it has no successor");
        let first = deployment.shards.iter().map(|shard| shard[0].as_str()).collect::<Vec<_>>().join(", ");
        import.error(code::NOT_FUZZER, place.place, message).help(format!("the primaries are {first}"));
        return None;
    };
    let successor = match inputs.get("successor") {
        Some(node) => deployment.instance(node, import)?,
        None => shard[1].clone(),
    };
    if !shard[1..].contains(&successor) {
        let place = inputs.get("successor").unwrap_or(inputs.node).place;
        let message = format!("{successor} is not a replica of {primary}");
        import
            .error(code::NOT_FUZZER, place, message)
            .help(format!("its replicas are {}", shard[1..].join(", ")));
        return None;
    }
    let hold = inputs.seconds("hold_after_failover_s", import).unwrap_or(Span::from_secs(1));

    let others = deployment.shards.iter().flatten().filter(|name| **name != primary);
    let others: Vec<Target> = others.cloned().map(Target::Node).collect();
    let primary = Target::Node(primary);
    let mut plan = Plan::new();
    let groups = vec![vec![primary.clone()], others];
    plan.add("isolation", plan.next(WRITES_FIRST), Action::Partition { groups, length: None }, false);
    let promoted = seen("promoted", Target::Node(successor.clone()), "isolation", FAILOVER_TIMEOUT, hold);
    plan.add("reunion", promoted, Action::Heal, false);
    plan.over(vec!["reunion".to_owned()], Span::from_secs(5).saturating_add(hold), FAILOVER_TIMEOUT);
    let is_replica =
        Expectation::Role { node: primary, is: NodeRole::Replica, of: Some(Target::Node(successor)) };
    plan.validate("validation", validation, vec![is_replica]);
    Some(ExperimentPlan { plan, expect: Vec::new() })
}
