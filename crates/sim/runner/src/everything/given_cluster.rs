//! The setup of a user's cluster. Its nodes, settings, devices, data and clients stay as they are.

use rcsim_protocol::settings::Release;
use rcsim_protocol::{Version, key_slot};
use rcsim_scenario::{
    ClientSpec, Cluster, FaultTimes, Member, MemberRole, NodeOverride, Scenario, SlotRange, setting_value,
};

use super::atomic_moves::Dialect;
use super::busy_slots::BusySlots;
use super::dice::Dice;
use super::features;
use super::setup::{Setup, password_of};
use super::steering::Steering;
use super::themes::CROSSED;

/// The busy slots are picked from those of each client's first keys, which are also its most used ones.
const MOST_TAGS: usize = 256;

/// The user's cluster, with its settings as CONFIG GET prints them.
pub(super) struct GivenCluster(Cluster);

impl GivenCluster {
    /// The value that the user has given a setting of this node.
    pub(super) fn setting_of(&self, node: &str, name: &str) -> Option<&str> {
        let own = self.0.node(node).into_iter().flat_map(|node| &node.settings);
        self.0.settings.iter().chain(own).rfind(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }
}

/// A master with slots, and its replicas after it.
struct Shard {
    nodes: Vec<String>,
    slots: Vec<SlotRange>,
}

/// Returns the setup with its scenario, which has no timeline yet.
pub(super) fn take(
    template: &Scenario,
    binary_release: Option<Release>,
    dice: &mut Dice<'_>,
) -> (Setup, Scenario) {
    let versions = template.nemesis.as_ref().map_or(Vec::new(), |nemesis| nemesis.versions.clone());
    let cluster = starting_cluster(template, &versions, dice);
    let members = Vec::from_iter(cluster.members().into_iter().filter(|it| it.role != MemberRole::Bare));
    let shards = draw_shards(&members, dice);
    let mut all_versions = versions.clone();
    all_versions.extend(members.iter().map(|member| cluster.version_of(&member.name)));
    let of_nodes = cluster.nodes.iter().flat_map(|node| &node.settings);
    let drawn_clients = || Vec::from_iter(["c1", "c2"].map(|name| unused_name(name, &members)));
    let setup = Setup {
        theme: &CROSSED,
        masters: shards.len() as u64,
        replicas: shards[0].nodes.len() as u64 - 1,
        shards: shards.iter().map(|shard| shard.nodes.clone()).collect(),
        member_names: members.iter().map(|member| member.name.clone()).collect(),
        extra: cluster.extra.into(),
        timeout_ms: FaultTimes::of(template).timeout_ms,
        is_formed: true,
        is_standard: false,
        version: cluster.version,
        binary_release,
        steering: binary_release.map(|release| Steering::new(template, release)).unwrap_or_default(),
        given_settings: cluster.settings.iter().chain(of_nodes).map(|(name, _)| name.clone()).collect(),
        settings: cluster.settings.clone(),
        moved_replica: None,
        busy: draw_busy_slots(&shards[0].slots, &template.clients, dice),
        busy_replicas: shards[0].nodes[1..].to_vec(),
        clients: if template.clients.is_empty() { drawn_clients() } else { template.client_names() },
        keys: 4,
        password: password_of(template),
        versions,
        atomic_dialect: Dialect::shared_by(&all_versions),
        given: Some(GivenCluster(cluster.clone())),
    };
    let mut scenario = Scenario { cluster, ..setup.blank_plan(template) };
    if template.clients.is_empty() {
        scenario.clients = (0..setup.clients.len()).map(|index| setup.draw_client(index, dice)).collect();
        features::add_to_clients(&setup, &mut scenario, dice);
    }
    (setup, scenario)
}

/// The user's cluster, in which each node has one of the nemesis's versions, if it has any.
fn starting_cluster(template: &Scenario, versions: &[Version], dice: &mut Dice<'_>) -> Cluster {
    let mut cluster = template.cluster.clone();
    // A scenario that code has built has not been through the parser, which converts times such as `1s`.
    let of_nodes = cluster.nodes.iter_mut().flat_map(|node| &mut node.settings);
    for (name, value) in cluster.settings.iter_mut().chain(of_nodes) {
        *value = setting_value(name, value);
    }
    if versions.is_empty() {
        return cluster;
    }
    for name in template.node_names() {
        let version = Some(dice.pick(versions));
        match cluster.nodes.iter_mut().find(|node| node.name == name) {
            Some(node) => node.version = version,
            None => cluster.nodes.push(NodeOverride { name, version, ..NodeOverride::default() }),
        }
    }
    cluster
}

/// Picks the busy shard, which comes first. Episodes presume equal shards, so the others are those with at least as many
/// replicas. The nodes of the rest are still hit as members.
fn draw_shards(members: &[Member], dice: &mut Dice<'_>) -> Vec<Shard> {
    let mut shards = Vec::new();
    for Member { name, role } in members {
        if let MemberRole::Master(slots) = role
            && !slots.is_empty()
        {
            let replicas =
                members.iter().filter(|it| matches!(&it.role, MemberRole::Replica(of) if of == name));
            let nodes = std::iter::once(name).chain(replicas.map(|it| &it.name)).cloned().collect();
            shards.push(Shard { nodes, slots: slots.clone() });
        }
    }
    assert!(!shards.is_empty(), "the nemesis \"everything\" needs a formed cluster whose masters have slots");
    let busy = dice.between(0, shards.len() as u64 - 1);
    shards.rotate_left(busy as usize);
    let size = shards[0].nodes.len();
    shards.retain(|shard| shard.nodes.len() >= size);
    shards
}

/// Two slots in which the user's clients have keys, or any two of the shard if they have none there.
fn draw_busy_slots(owned: &[SlotRange], clients: &[ClientSpec], dice: &mut Dice<'_>) -> BusySlots {
    let tags = clients.iter().flat_map(|client| client.hash_tags().take(MOST_TAGS));
    let mut slots = Vec::from_iter(tags.map(|tag| key_slot(tag.as_bytes()).number()));
    slots.retain(|slot| owned.iter().any(|range| (range.first..=range.last).contains(slot)));
    if slots.len() < 2 {
        slots.extend([owned[0].first, owned[0].last]);
    }
    let first = dice.on_log_scale(1, slots.len() as u64 - 1) as usize - 1;
    BusySlots::at([slots[first], slots[first + 1]])
}

fn unused_name(name: &str, members: &[Member]) -> String {
    let mut name = name.to_owned();
    while members.iter().any(|member| member.name == name) {
        name.insert(0, 'c');
    }
    name
}
