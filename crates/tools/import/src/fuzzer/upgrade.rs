//! The experiment `valkey.rolling-upgrade`: replicas restart on the new build first. Then each shard fails over to one of
//! them, and the old primary restarts.

use rcsim_protocol::Version;
use rcsim_scenario::{Action, Address, DiskContents, Expectation, LostWrites, Span, Target, TreeNode, code};

use super::deployment::Deployment;
use super::experiment::{ExperimentPlan, FAILOVER_TIMEOUT, validation};
use super::mapping::Mapping;
use super::plan::{Plan, linked, seen};
use super::waves::failover;
use super::{FuzzerImport, binary};

/// How long a process may take to end.
const GRACE: Span = Span::from_secs(10);
/// How long after a promotion the old primary knows of it.
const NOTICE: Span = Span::from_millis(500);
/// How long a restart or a failover usually takes.
const USUAL: Span = Span::from_secs(4);

/// The version behind `to_binary`, checked before the timeline is made.
pub(super) fn resolve(
    inputs: Mapping<'_>,
    artifacts: Option<&TreeNode>,
    deployment: &mut Deployment,
    import: &mut FuzzerImport,
) {
    if let Some(binary) = inputs.get("to_binary") {
        deployment.new_version = binary::version(binary, artifacts, import);
    }
}

/// Each restart waits until the node before is linked again.
pub(super) fn timeline(
    inputs: Mapping<'_>,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<ExperimentPlan> {
    let validation = validation(inputs, import)?;
    let Some(version) = deployment.new_version else {
        if inputs.get("to_binary").is_none() {
            let message = "the inputs of this experiment have no \"to_binary\"";
            import
                .error(code::NOT_FUZZER, inputs.node.place, message)
                .help("name the new build: to_binary: /opt/valkey-9.1/src/valkey-server");
        }
        return None;
    };
    if deployment.cluster.replicas == 0 {
        let message = "without replicas no shard can fail over before its primary restarts";
        import.refuse(inputs.node.place, message).help("set replicas_per_primary to 1 or more");
        return None;
    }
    let mut plan = Plan::new();
    for replica in deployment.shards.iter().flat_map(|shard| &shard[1..]) {
        restart(replica, version, &mut plan);
    }
    for (index, shard) in deployment.shards.iter().enumerate() {
        let id = format!("failover-of-{}", shard[0]);
        plan.add(&id, plan.next(Span::ZERO), failover(deployment.replica_of(index), false), false);
        let promoted = seen("promoted", deployment.primary_of(index), &id, FAILOVER_TIMEOUT, NOTICE);
        let over = format!("{id}-over");
        plan.add(&over, promoted, Action::Check(Vec::new()), false);
        let is_linked = format!("{}-follows", shard[0]);
        let when = linked(deployment.members_of(index), &[over], FAILOVER_TIMEOUT, Span::ZERO);
        plan.add(&is_linked, when, Action::Check(Vec::new()), false);
        plan.over(vec![is_linked], USUAL, FAILOVER_TIMEOUT);
        restart(&shard[0], version, &mut plan);
    }
    plan.validate("validation", validation, Vec::new());
    let none = Expectation::LostAcknowledgedWrites(LostWrites::NONE);
    Some(ExperimentPlan { plan, expect: vec![none] })
}

/// SIGTERM, a start on the new build, and the wait until the node is linked to its primary.
fn restart(name: &str, version: Version, plan: &mut Plan) {
    let node = Target::Node(name.to_owned());
    let [stop, start, over] = ["stop", "start", "linked"].map(|what| format!("{name}-{what}"));
    let action = Action::Stop { who: node.clone(), grace: GRACE };
    plan.add(&stop, plan.next(Span::ZERO), action, false);
    let disk = DiskContents::Kept;
    let address = Address::Same;
    let upgrade = Action::Upgrade { who: node.clone(), disk, address, version };
    plan.add(&start, seen("exited", node.clone(), &stop, GRACE, Span::from_secs(1)), upgrade, false);
    let when = linked(node, &[start], FAILOVER_TIMEOUT, Span::ZERO);
    plan.add(&over, when, Action::Check(Vec::new()), false);
    plan.over(vec![over], USUAL, FAILOVER_TIMEOUT);
}
