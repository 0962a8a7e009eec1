//! The earlier format: operations one after the other, each with a kill beside it.

use rcsim_scenario::{Scenario, Span, Target, TreeNode, code};

use super::deployment::{Deployment, nodes};
use super::experiment::{FAILOVER_TIMEOUT, scenario_of, timeline_of};
use super::mapping::Mapping;
use super::plan::Validation;
use super::waves::{Wave, WaveOperation, WaveOperationKind};
use super::{FuzzerImport, binary, server_config, writer};

/// How often the writer starts an operation.
const RATE: u32 = 200;

/// Kills that go along with each operation.
#[derive(Clone)]
struct Chaos {
    victim: Target,
    is_gentle: bool,
    /// How long the operation waits after a kill before it.
    before: Option<Span>,
    during: bool,
    /// How long a kill after the operation waits.
    after: Option<Span>,
}

/// Reads a file; `None` if something was refused, which has been reported.
pub(super) fn scenario(root: &TreeNode, import: &mut FuzzerImport) -> Option<Scenario> {
    let read = ["scenario_id", "seed", "cluster", "operations", "chaos", "state_validation", "validation"];
    let file = import.mapping(root, "a scenario file", &read, &[])?;
    let Some(operations) = file.get("operations") else {
        let message = "this file has neither \"experiment\" nor \"operations\"";
        let help = "add an experiment, such as {id: valkey.cluster-chaos}";
        import.error(code::NOT_FUZZER, root.place, message).help(help);
        return None;
    };
    let deployment = deployment(file.get("cluster"), import)?;
    let chaos = match file.get("chaos") {
        Some(node) => chaos(node, &deployment, import),
        None => None,
    };
    let validation = validation(file, import);
    let mut waves = Vec::new();
    if operations.elements().is_empty() {
        import.expected(operations, "a list of operations");
    }
    for node in operations.elements() {
        waves.extend(wave(node, chaos.as_ref(), validation, &deployment, import));
    }
    let timeline = timeline_of(&waves, &deployment, import)?;
    let mut scenario = scenario_of(file, &deployment, timeline, import);
    scenario.clients.push(writer(RATE));
    Some(scenario)
}

fn deployment(node: Option<&TreeNode>, import: &mut FuzzerImport) -> Option<Deployment> {
    let read = ["num_shards", "replicas_per_shard", "valkey_binary"];
    let of = match node {
        Some(node) => Some(import.mapping(node, "a cluster", &read, &["base_port", "enable_cleanup"])?),
        None => None,
    };
    let mut number =
        |key, least, most, default| of.and_then(|of| of.number(key, least, most, import)).unwrap_or(default);
    let shards = number("num_shards", 3, 16, 3);
    let replicas = number("replicas_per_shard", 0, 5, 1);
    let shard = |shard: u64| {
        let replicas = (0..replicas).map(move |replica| format!("shard-{shard}-replica-{replica}"));
        std::iter::once(format!("shard-{shard}-primary")).chain(replicas).collect()
    };
    let mut deployment = Deployment::new((0..shards).map(shard).collect());
    if let Some(binary) = of.and_then(|of| of.get("valkey_binary")) {
        deployment.cluster.set_version(binary::version(binary, None, import)?);
    }
    deployment.cluster.settings = server_config::of_all(None, &[deployment.cluster.version], import);
    Some(deployment)
}

/// The times after each operation; what is checked is always the same.
fn validation(file: Mapping<'_>, import: &mut FuzzerImport) -> Validation {
    let Some(node) = file.get("state_validation").or(file.get("validation")) else {
        return Validation::DEFAULT;
    };
    let keys = Mapping { node };
    for field in node.fields() {
        if !["stabilization_wait", "validation_timeout", "blocking_on_failure"].contains(&field.key.as_str())
        {
            import.ignore(&field.key, field.key_place);
        }
    }
    Validation {
        wait: keys.seconds("stabilization_wait", import).unwrap_or(Validation::DEFAULT.wait),
        timeout: keys.seconds("validation_timeout", import).unwrap_or(Validation::DEFAULT.timeout),
        blocks: keys.flag("blocking_on_failure", import).unwrap_or(false),
    }
}

fn chaos(node: &TreeNode, deployment: &Deployment, import: &mut FuzzerImport) -> Option<Chaos> {
    let read = ["type", "process_chaos_type", "target_selection", "timing", "coordination"];
    let keys = import.mapping(node, "a chaos", &read, &[])?;
    if let Some(kind) = keys.get("type") {
        import.word(kind, &[("process_kill", ())])?;
    }
    let is_gentle = match keys.get("process_chaos_type") {
        Some(signal) => import.word(signal, &[("sigkill", false), ("sigterm", true)])?,
        None => false,
    };
    let part = |key, of, read: &[&str], ignored: &[&str], import: &mut FuzzerImport| {
        keys.get(key).and_then(|node| import.mapping(node, of, read, ignored))
    };
    let selection =
        part("target_selection", "a target selection", &["strategy", "specific_nodes"], &[], import);
    let victim = victim(selection, deployment, import)?;
    let delays = ["delay_before_operation", "delay_after_operation"];
    let timing = part("timing", "the timing of a chaos", &delays, &["chaos_duration"], import);
    let [before, after] =
        delays.map(|key| timing.and_then(|timing| timing.seconds(key, import)).unwrap_or(Span::ZERO));
    let moments = ["chaos_before_operation", "chaos_during_operation", "chaos_after_operation"];
    let coordination = part("coordination", "the coordination of a chaos", &moments, &[], import);
    let [is_before, during, is_after] =
        moments.map(|key| coordination.and_then(|keys| keys.flag(key, import)).unwrap_or(false));
    let before = is_before.then_some(before);
    let after = is_after.then_some(after);
    Some(Chaos { victim, is_gentle, before, during, after })
}

fn victim(
    selection: Option<Mapping<'_>>,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<Target> {
    let words = [("random", 0), ("primary_only", 1), ("replica_only", 2), ("specific", 3)];
    let strategy = selection.and_then(|selection| selection.get("strategy"));
    let strategy = strategy.map_or(Some(0), |node| import.word(node, &words))?;
    let victim = match (strategy, selection) {
        (1, _) => Target::OneOf(Box::new(Target::Masters)),
        (2, _) => Target::OneOf(Box::new(Target::Replicas)),
        (3, Some(selection)) => {
            let names = selection.list("specific_nodes", import).iter();
            let names: Vec<String> = names.filter_map(|node| deployment.instance(node, import)).collect();
            if names.is_empty() {
                let message = "the strategy \"specific\" needs \"specific_nodes\"";
                import.error(code::NOT_FUZZER, selection.node.place, message);
                return None;
            }
            Target::OneOf(Box::new(nodes(&names)))
        }
        _ => Target::One,
    };
    Some(Target::Expendable(Box::new(victim)))
}

/// An operation with its kills, as a wave of its own.
fn wave(
    node: &TreeNode,
    chaos: Option<&Chaos>,
    mut validation: Validation,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<Wave> {
    let keys = import.mapping(node, "an operation", &["type", "target_node", "parameters", "timing"], &[])?;
    if let Some(kind) = keys.get("type") {
        import.word(kind, &[("failover", ())])?;
    }
    let timing = keys.get("timing");
    let read = ["delay_before", "timeout", "delay_after"];
    let timing = timing.and_then(|node| import.mapping(node, "the timing of an operation", &read, &[]));
    let mut seconds = |key| timing.and_then(|timing| timing.seconds(key, import));
    let delay = seconds("delay_before").unwrap_or(Span::ZERO);
    let timeout = seconds("timeout");
    let delay_after = seconds("delay_after").unwrap_or(Span::ZERO);
    validation.wait = validation.wait.saturating_add(delay_after);
    let parameters = keys.get("parameters");
    let parameters =
        parameters.and_then(|node| import.mapping(node, "the parameters of a failover", &["force"], &[]));
    let force = parameters.and_then(|parameters| parameters.flag("force", import)).unwrap_or(false);
    let (shard, replica) = shard_and_replica(keys, deployment, import)?;
    let failover =
        WaveOperationKind::Failover { shard, replica, force, timeout: timeout.unwrap_or(FAILOVER_TIMEOUT) };

    let kill = |delay, after| {
        let chaos = chaos?;
        let kind = WaveOperationKind::Kill { victim: chaos.victim.clone(), is_gentle: chaos.is_gentle };
        Some(WaveOperation { kind, delay, after })
    };
    let mut operations = Vec::new();
    let before = chaos.and_then(|chaos| chaos.before);
    if before.is_some() {
        operations.extend(kill(delay, None));
    }
    let at = operations.len();
    operations.push(match before {
        Some(wait) => WaveOperation { kind: failover, delay: wait, after: Some(0) },
        None => WaveOperation { kind: failover, delay, after: None },
    });
    if chaos.is_some_and(|chaos| chaos.during) {
        operations.extend(kill(operations[at].delay, operations[at].after));
    }
    if let Some(wait) = chaos.and_then(|chaos| chaos.after) {
        operations.extend(kill(wait, Some(at)));
    }
    Some(Wave { operations, validation })
}

/// The shard that `target_node` is of, and the node that takes over: this replica, or a random one of this primary.
fn shard_and_replica(
    keys: Mapping<'_>,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<(usize, Target)> {
    let Some(node) = keys.get("target_node") else {
        let message = "this operation has no \"target_node\"";
        import.error(code::NOT_FUZZER, keys.node.place, message).help("name one, such as shard-0-primary");
        return None;
    };
    let name = deployment.instance(node, import)?;
    let shard = deployment.shards.iter().position(|shard| shard.contains(&name))?;
    let is_primary = deployment.shards[shard][0] == name;
    Some((shard, if is_primary { deployment.replica_of(shard) } else { Target::Node(name) }))
}
