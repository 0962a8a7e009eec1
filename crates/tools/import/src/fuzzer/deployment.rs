//! The cluster that a file deploys.

use rcsim_protocol::{SLOT_COUNT, SharedSort, Version};
use rcsim_scenario::{
    Cluster, MemberRole, NodeOverride, SlotRange, SlotRef, Target, TreeNode, code, nearest,
};

use super::mapping::Mapping;
use super::{FuzzerImport, binary, server_config};

/// A cluster, and the members of its shards.
pub(super) struct Deployment {
    pub(super) cluster: Cluster,
    /// The names of the members of each shard, the primary first.
    pub(super) shards: Vec<Vec<String>>,
    /// The version that it is upgraded to.
    pub(super) new_version: Option<Version>,
}

impl Deployment {
    /// A cluster of these shards, whose members all have as many replicas.
    pub(super) fn new(shards: Vec<Vec<String>>) -> Deployment {
        let replicas = shards.first().map_or(0, |shard| shard.len() - 1);
        // The format names all masters, then the first replica of each, then the second.
        let names = (0..=replicas).flat_map(|member| shards.iter().map(move |shard| shard[member].clone()));
        let mut cluster = Cluster {
            masters: shards.len() as u16,
            replicas: replicas as u16,
            names: names.collect(),
            version: binary::DEFAULT,
            assumed_version: None,
            ..Cluster::default()
        };
        let usual = cluster.members();
        let share = SLOT_COUNT / shards.len() as u16;
        for (index, shard) in shards.iter().enumerate() {
            let first = index as u16 * share;
            let is_last = index + 1 == shards.len();
            let slots = vec![SlotRange { first, last: if is_last { SLOT_COUNT } else { first + share } - 1 }];
            let role = usual.iter().find(|member| member.name == shard[0]).map(|member| &member.role);
            if role != Some(&MemberRole::Master(slots.clone())) {
                node_of(&mut cluster, &shard[0]).slots = Some(slots);
            }
        }
        Deployment { cluster, shards, new_version: None }
    }

    /// The master that serves the slots of a shard now.
    pub(super) fn primary_of(&self, shard: usize) -> Target {
        Target::MasterOf(SlotRef::Slot(shard as u16 * (SLOT_COUNT / self.shards.len() as u16)))
    }

    /// A random live replica of a shard.
    pub(super) fn replica_of(&self, shard: usize) -> Target {
        Target::OneOf(Box::new(Target::ReplicasOf(Box::new(self.primary_of(shard)))))
    }

    /// Those that were members of a shard at the beginning.
    pub(super) fn members_of(&self, shard: usize) -> Target {
        nodes(&self.shards[shard])
    }

    /// The instance with this name.
    pub(super) fn instance(&self, node: &TreeNode, import: &mut FuzzerImport) -> Option<String> {
        let names = || self.shards.iter().flatten().map(String::as_str);
        let text = node.text().unwrap_or_default();
        if names().any(|name| name == text) {
            return Some(text.to_owned());
        }
        let all = || names().collect::<Vec<_>>().join(", ");
        let help = nearest(text, names()).map_or_else(
            || format!("the instances are {}", all()),
            |near| format!("did you mean \"{near}\"?"),
        );
        let message = format!("this deployment has no instance \"{text}\"");
        import.error(code::NOT_FUZZER, node.place, message).at(&node.pointer).help(help);
        None
    }

    /// The number of a shard.
    pub(super) fn shard(&self, of: Mapping<'_>, key: &str, import: &mut FuzzerImport) -> Option<usize> {
        of.number(key, 0, self.shards.len() as u64 - 1, import).map(|shard| shard as usize)
    }

    /// The version of an instance.
    pub(super) fn version_of(&self, name: &str) -> Version {
        self.cluster.node(name).and_then(|node| node.version).unwrap_or(self.cluster.version)
    }

    /// The names behind `replica`, `primary` or the name of an instance.
    fn meant(&self, word: &str) -> Option<Vec<String>> {
        let every = |from: usize, to: usize| {
            self.shards.iter().flat_map(|shard| shard[from..to.min(shard.len())].to_vec()).collect()
        };
        match word {
            "primary" => Some(every(0, 1)),
            "replica" => Some(every(1, usize::MAX)),
            name => self.shards.iter().flatten().any(|known| known == name).then(|| vec![name.to_owned()]),
        }
    }
}

/// These nodes as one target.
pub(super) fn nodes(names: &[String]) -> Target {
    match names {
        [name] => Target::Node(name.clone()),
        names => Target::List(names.iter().cloned().map(Target::Node).collect()),
    }
}

fn node_of<'c>(cluster: &'c mut Cluster, name: &str) -> &'c mut NodeOverride {
    let at = cluster.nodes.iter().position(|node| node.name == name).unwrap_or_else(|| {
        cluster.nodes.push(NodeOverride { name: name.to_owned(), ..NodeOverride::default() });
        cluster.nodes.len() - 1
    });
    &mut cluster.nodes[at]
}

/// Reads a deployment of today's format.
pub(super) fn read(
    node: Option<&TreeNode>,
    artifacts: Option<&TreeNode>,
    import: &mut FuzzerImport,
) -> Option<Deployment> {
    let of = match node {
        Some(node) => {
            let read = [
                "mode",
                "primaries",
                "replicas_per_primary",
                "server_config",
                "instance_configs",
                "valkey_binary",
                "instance_binaries",
            ];
            Some(import.mapping(node, "a deployment", &read, &["base_port", "addressing"])?)
        }
        None => None,
    };
    let mode = of.and_then(|of| of.get("mode"));
    let words = [("cluster", true), ("standalone", false)];
    if let (Some(mode), Some(false)) = (mode, mode.and_then(|mode| import.word(mode, &words))) {
        let message = "standalone servers are not simulated";
        import.refuse(mode.place, message).help("rcsim imports deployments with \"mode: cluster\"");
        return None;
    }
    let mut number = |key, least, most, default| {
        of.and_then(|of| of.number(key, least, most, import)).unwrap_or(default) as usize
    };
    let primaries = number("primaries", 3, 16, 3);
    let replicas = number("replicas_per_primary", 0, 5, 1);
    let shard = |shard: usize| {
        let first = shard * (replicas + 1);
        (first..=first + replicas).map(|number| format!("valkey-{number}")).collect()
    };
    let mut deployment = Deployment::new((0..primaries).map(shard).collect());
    if let Some(binary) = of.and_then(|of| of.get("valkey_binary")) {
        deployment.cluster.set_version(binary::version(binary, artifacts, import)?);
    }
    for_instances(of, "instance_binaries", &mut deployment, import, &|node, value, import| {
        node.version = binary::version(value, artifacts, import);
    });
    let names: Vec<String> = deployment.shards.iter().flatten().cloned().collect();
    let mut versions: Vec<Version> = names.iter().map(|name| deployment.version_of(name)).collect();
    versions.shared_sort();
    versions.dedup();
    let settings = of.and_then(|of| of.get("server_config"));
    deployment.cluster.settings = server_config::of_all(settings, &versions, import);
    for_instances(of, "instance_configs", &mut deployment, import, &|node, value, import| {
        let own = server_config::read(value, &versions, import);
        node.settings.retain(|(name, _)| own.iter().all(|(own, _)| own != name));
        node.settings.extend(own);
    });
    Some(deployment)
}

/// Changes the instances that the keys of a mapping mean. An instance wins over a role.
fn for_instances(
    of: Option<Mapping<'_>>,
    key: &str,
    deployment: &mut Deployment,
    import: &mut FuzzerImport,
    change: &dyn Fn(&mut NodeOverride, &TreeNode, &mut FuzzerImport),
) {
    let Some(instances) = of.and_then(|of| of.get(key)) else { return };
    let (roles, others): (Vec<_>, Vec<_>) =
        instances.fields().iter().partition(|field| ["primary", "replica"].contains(&field.key.as_str()));
    for field in roles.into_iter().chain(others) {
        let Some(names) = deployment.meant(&field.key) else {
            let message = format!("\"{}\" is neither a role nor an instance of this deployment", field.key);
            let help = "write primary, replica, or a name such as valkey-0";
            import.error(code::NOT_FUZZER, field.key_place, message).at(&field.value.pointer).help(help);
            continue;
        };
        for name in names {
            change(node_of(&mut deployment.cluster, &name), &field.value, import);
        }
    }
}
