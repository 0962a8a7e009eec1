//! Today's format: an experiment with its inputs, and a deployment.

use rcsim_scenario::{Expectation, Scenario, Span, Target, TreeNode, alternatives, code, nearest};

use super::deployment::{self, Deployment};
use super::mapping::Mapping;
use super::plan::{Plan, Validation};
use super::waves::{self, Wave, WaveOperation, WaveOperationKind};
use super::{FuzzerImport, durability, partition, upgrade, writer};

/// How often the writer starts an operation.
const RATE: u64 = 200;
/// How long a failover may take unless the file says it.
pub(super) const FAILOVER_TIMEOUT: Span = Span::from_secs(30);

const DESCRIPTION: &str = "A scenario of valkey-fuzzer. Each step begins when the one before is over and the cluster is sound \
     again; what the file leaves to chance, each seed draws anew.";

type ExperimentReader = fn(Mapping<'_>, &Deployment, &mut FuzzerImport) -> Option<ExperimentPlan>;

/// What an experiment does, and expects of the whole run.
pub(super) struct ExperimentPlan {
    pub(super) plan: Plan,
    pub(super) expect: Vec<Expectation>,
}

/// The experiments that are imported, with the keys of their inputs.
const EXPERIMENTS: [(&str, &[&str], ExperimentReader); 5] = [
    ("valkey.cluster-chaos", &["waves"], chaos),
    ("valkey.cluster-partition", &["isolate", "successor", "hold_after_failover_s"], partition::timeline),
    ("valkey.mixed-version-cluster", &["failover_shard", "force_failover"], mixed_versions),
    ("valkey.rolling-upgrade", &["to_binary"], upgrade::timeline),
    (
        "valkey.cluster-election-durability",
        &[
            "save_behavior",
            "shard",
            "election",
            "second_election",
            "vote_occurrence",
            "restart_delay_s",
            "second_election_delay_s",
        ],
        durability::timeline,
    ),
];

/// Reads a file; `None` if something was refused, which has been reported.
pub(super) fn scenario(root: &TreeNode, import: &mut FuzzerImport) -> Option<Scenario> {
    let read = ["scenario_id", "seed", "experiment", "deployment", "artifacts"];
    let file = import.mapping(root, "a scenario file", &read, &["resources", "policies"])?;
    let Some(node) = file.get("experiment") else {
        import
            .error(code::NOT_FUZZER, root.place, "this file has no \"experiment\"")
            .help("add one, such as {id: valkey.cluster-chaos}");
        return None;
    };
    let experiment = import.mapping(node, "an experiment", &["id", "inputs"], &[])?;
    let (_, keys, reader) = known(node, experiment, import)?;
    let deployment = deployment::read(file.get("deployment"), file.get("artifacts"), import)?;
    let empty = TreeNode { data: rcsim_scenario::TreeData::Object(Vec::new()), ..node.clone() };
    let inputs = experiment.get("inputs").unwrap_or(&empty);
    let keys: Vec<&str> = keys.iter().copied().chain(["validation", "mutation_rate"]).collect();
    let inputs = import.mapping(inputs, "the inputs of this experiment", &keys, &["keys_per_slot"])?;

    // Some inputs change the deployment, too.
    let mut deployment = deployment;
    durability::configure(inputs, &mut deployment, import);
    let artifacts = file.get("artifacts");
    upgrade::resolve(inputs, artifacts, &mut deployment, import);
    let rate = inputs.number("mutation_rate", 1, 100_000, import);
    let timeline = reader(inputs, &deployment, import)?;

    let mut scenario = scenario_of(file, &deployment, timeline, import);
    let mut client = writer(rate.unwrap_or(RATE) as u32);
    if rate.is_some() {
        client.reads = rcsim_scenario::Ratio::ZERO;
    }
    scenario.clients.push(client);
    Some(scenario)
}

/// The scenario of a file of either generation, without clients.
pub(super) fn scenario_of(
    file: Mapping<'_>,
    deployment: &Deployment,
    timeline: ExperimentPlan,
    import: &mut FuzzerImport,
) -> Scenario {
    let name = file.text("scenario_id", import).unwrap_or("a scenario of valkey-fuzzer");
    let ExperimentPlan { plan, expect } = timeline;
    Scenario {
        description: Some(DESCRIPTION.to_owned()),
        seed: file.number("seed", 0, u64::MAX, import),
        cluster: deployment.cluster.clone(),
        until: plan.until(),
        timeline: plan.entries,
        expect,
        ..Scenario::named(name)
    }
}

/// The experiment of this id.
fn known(
    node: &TreeNode,
    experiment: Mapping<'_>,
    import: &mut FuzzerImport,
) -> Option<&'static (&'static str, &'static [&'static str], ExperimentReader)> {
    let Some(id) = experiment.text("id", import) else {
        if experiment.get("id").is_none() {
            import.error(code::NOT_FUZZER, node.place, "this experiment has no \"id\"");
        }
        return None;
    };
    let found = EXPERIMENTS.iter().find(|(known, ..)| *known == id);
    if found.is_none() {
        let ids = || EXPERIMENTS.iter().map(|(id, ..)| *id);
        let help = match nearest(id, ids()) {
            Some(near) => format!("did you mean \"{near}\"?"),
            None => format!("rcsim imports {}; valkey-fuzzer itself runs the others", alternatives(ids())),
        };
        let place = experiment.get("id").map_or(node.place, |id| id.place);
        import.refuse(place, format!("the experiment \"{id}\" is not simulated")).help(help);
    }
    found
}

/// The times of a validation, by the keys of today's format.
pub(super) fn validation(of: Mapping<'_>, import: &mut FuzzerImport) -> Option<Validation> {
    let Some(node) = of.get("validation") else { return Some(Validation::DEFAULT) };
    let read = ["blocking_on_failure", "stabilization_wait", "validation_timeout"];
    let keys = import.mapping(node, "a validation", &read, &[])?;
    Some(Validation {
        wait: keys.seconds("stabilization_wait", import).unwrap_or(Validation::DEFAULT.wait),
        timeout: keys.seconds("validation_timeout", import).unwrap_or(Validation::DEFAULT.timeout),
        blocks: keys.flag("blocking_on_failure", import).unwrap_or(false),
    })
}

// ---- cluster-chaos ----------------------------------------------------------------------------------------

fn chaos(inputs: Mapping<'_>, deployment: &Deployment, import: &mut FuzzerImport) -> Option<ExperimentPlan> {
    let validation = validation(inputs, import)?;
    let mut waves: Vec<Wave> = Vec::new();
    for wave in inputs.list("waves", import) {
        if !matches!(wave.data, rcsim_scenario::TreeData::List(_)) {
            import.expected(wave, "a list (the operations of a wave)");
            continue;
        }
        let elements = wave.elements();
        let read: Vec<_> = elements.iter().map(|node| operation(node, deployment, import)).collect();
        let operations: Vec<WaveOperation> = read.into_iter().flatten().collect();
        if operations.len() == elements.len() {
            follow_no_circle(elements, &operations, import);
            waves.push(Wave { operations, validation });
        }
    }
    if inputs.get("waves").is_none() {
        let operations =
            vec![WaveOperation { kind: failover_of(0, false, deployment), delay: Span::ZERO, after: None }];
        waves.push(Wave { operations, validation });
    }
    timeline_of(&waves, deployment, import)
}

/// The timeline of these waves, unless something was refused.
pub(super) fn timeline_of(
    waves: &[Wave],
    deployment: &Deployment,
    import: &FuzzerImport,
) -> Option<ExperimentPlan> {
    if import.diagnostics.has_errors() {
        return None;
    }
    let mut plan = Plan::new();
    waves::add(waves, deployment, &mut plan);
    Some(ExperimentPlan { plan, expect: Vec::new() })
}

/// A failover to a random replica of a shard.
fn failover_of(shard: usize, force: bool, deployment: &Deployment) -> WaveOperationKind {
    WaveOperationKind::Failover {
        shard,
        replica: deployment.replica_of(shard),
        force,
        timeout: FAILOVER_TIMEOUT,
    }
}

fn operation(node: &TreeNode, deployment: &Deployment, import: &mut FuzzerImport) -> Option<WaveOperation> {
    let word = node.get("op").filter(|op| op.text().is_some());
    let Some(word) = word else {
        import.expected(node, "an operation: {op: failover, shard: 0} or {op: kill, target: any}");
        return None;
    };
    let is_kill = import.word(word, &[("failover", false), ("kill", true)])?;
    let own: &[&str] = if is_kill { &["target", "signal"] } else { &["shard", "force", "timeout_s"] };
    let keys: Vec<&str> = ["op", "after", "delay_s"].iter().chain(own).copied().collect();
    let keys = import.mapping(node, if is_kill { "a kill" } else { "a failover" }, &keys, &[])?;
    let kind = match is_kill {
        true => kill(keys, deployment, import)?,
        false => {
            let shard = match keys.get("shard") {
                Some(_) => deployment.shard(keys, "shard", import)?,
                None => 0,
            };
            let force = keys.flag("force", import).unwrap_or(false);
            let timeout = keys.seconds("timeout_s", import).unwrap_or(FAILOVER_TIMEOUT);
            WaveOperationKind::Failover { shard, replica: deployment.replica_of(shard), force, timeout }
        }
    };
    let after = keys.number("after", 0, 10_000, import).map(|after| after as usize);
    Some(WaveOperation { kind, delay: keys.seconds("delay_s", import).unwrap_or(Span::ZERO), after })
}

fn kill(keys: Mapping<'_>, deployment: &Deployment, import: &mut FuzzerImport) -> Option<WaveOperationKind> {
    let victim = match keys.get("target") {
        None => Target::One,
        Some(node) => match node.text() {
            Some("any") => Target::One,
            Some("primary") => Target::OneOf(Box::new(Target::Masters)),
            Some("replica") => Target::OneOf(Box::new(Target::Replicas)),
            _ => Target::Node(deployment.instance(node, import)?),
        },
    };
    let is_gentle = match keys.get("signal") {
        None => false,
        Some(signal) => import.word(signal, &[("SIGKILL", false), ("SIGTERM", true)])?,
    };
    Some(WaveOperationKind::Kill { victim: Target::Expendable(Box::new(victim)), is_gentle })
}

/// Operations follow others of their wave, and not each other.
fn follow_no_circle(nodes: &[TreeNode], operations: &[WaveOperation], import: &mut FuzzerImport) {
    for (node, operation) in nodes.iter().zip(operations) {
        let mut next = operation.after;
        for _ in operations {
            next = next.and_then(|earlier| operations.get(earlier)).and_then(|earlier| earlier.after);
        }
        let is_missing = operation.after.is_some_and(|after| after >= operations.len());
        if let Some(after) = node.get("after")
            && (is_missing || next.is_some())
        {
            let message = match is_missing {
                true => format!("this wave has only {} operations, counted from 0", operations.len()),
                false => "this operation waits for itself".to_owned(),
            };
            import.error(code::NOT_FUZZER, after.place, message).at(&after.pointer);
        }
    }
}

// ---- mixed-version-cluster ----------------------------------------------------------------------------------

fn mixed_versions(
    inputs: Mapping<'_>,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<ExperimentPlan> {
    let shard = match inputs.get("failover_shard") {
        Some(_) => deployment.shard(inputs, "failover_shard", import)?,
        None => 0,
    };
    let force = inputs.flag("force_failover", import).unwrap_or(false);
    let operations =
        vec![WaveOperation { kind: failover_of(shard, force, deployment), delay: Span::ZERO, after: None }];
    timeline_of(&[Wave { operations, validation: validation(inputs, import)? }], deployment, import)
}
