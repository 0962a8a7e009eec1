//! The nodes of a scenario: how many, what they are called, how they start.

use std::collections::BTreeMap;

use std::fmt;
use std::net::IpAddr;

use rcsim_protocol::{Gather, RuleSet, SLOT_COUNT, Version};

use super::{LivenessProbe, Ppm, Script, Shift, Span, Zones};
use crate::keys::{completed, object, optional, required, with_default, words};
use crate::table::{KeyRule, NAME, ValueKind};

/// The number of hash slots of every Redis Cluster.
const SLOTS: u32 = SLOT_COUNT as u32;

object! {
    /// The nodes are named `n1`, `n2`, …: first the masters, then the replicas, which are assigned to them round-robin.
    /// By default each node has its own host.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Cluster = "cluster" {
        /// The number of masters.
        pub masters: u16 = with_default("masters", "3", "5").of(ValueKind::Whole(1, 1_000)),
        /// The number of replicas per master.
        pub replicas: u16 = with_default("replicas", "1", "2").of(ValueKind::Whole(0, 20)),
        /// Names for the masters and replicas, in order, instead of `n1`, `n2`, …. If shards differ in size, list only the
        /// replicas that exist, and give each its `replica-of`.
        pub names: Vec<String> = with_default("names", "[]", r#"["redis-1", "redis-2", "redis-3"]"#).of(NAMES),
        /// rcsim sets this if it has read the nodes from a real cluster, and has chosen their order itself. `zones` then
        /// cannot be a list; give each node its `zone` instead.
        pub imported: Option<bool> = optional("imported", "true"),
        /// The number of empty nodes (`e1`, `e2`, …) that run but are not members of the cluster.
        pub extra: u16 = with_default("extra", "0", "1").of(ValueKind::Whole(0, 100)),
        /// How many zones (`a`, `b`, …) to spread the masters and the nodes of each shard over, or a list with the zone
        /// of each node, masters first. Faults can then target `zone:a`.
        pub zones: Option<Zones> = optional("zones", "3"),
        /// Whether the cluster is already formed and stable at time 0. If not, the nodes start empty, and know each
        /// other only from their `nodes-conf`, if they have one.
        pub formed: bool = with_default("formed", "true", "false"),
        /// Whether the nodes have a redis.conf.
        pub config_file: ConfigFile = with_default("config-file", r#""none""#, r#""writable""#),
        /// Settings of all nodes, by their names in redis.conf; durations may carry a unit.
        pub settings: Vec<(String, String)> = with_default("settings", "{}", r#"{ "cluster-node-timeout": "5s" }"#),
        /// The server version of the nodes. Reports call the default assumed.
        pub version: Version = with_default("version", r#""redis-8""#, r#""valkey-9.1""#),
        /// rcsim fills this in if nobody has named a version, so that a saved scenario still calls its `version` assumed.
        pub assumed_version: Option<Version> = optional(ASSUMED_VERSION, r#""redis-8""#),
        /// In a scenario that rcsim 0.7 has saved, the releases for which its versions stood in. Reports repeat them.
        pub releases: Vec<String> = optional("releases", r#"["valkey-9.2"]"#).of(ValueKind::List(0, &ValueKind::Text)),
        /// Safeguards to switch off on all nodes, which then differ from real servers. `rcsim rules` lists them.
        pub without: RuleSet = with_default("without", "[]", r#"["one-vote-per-epoch"]"#),
        /// A check that restarts the nodes that keep failing it.
        pub liveness_probe: Option<LivenessProbe> = optional("liveness-probe", r#"{ "every": "5s" }"#),
        /// A shell script that [runs before each start](../guides/test-a-controller.md#a-script-before-each-start) of a node, on its
        /// machine and with its files in /data. The server starts when the script has exited with 0.
        pub before_start: Option<Script> = optional("before-start", r#""grep -q myself,master nodes.conf && sleep 20; true""#),
        /// Overrides for single nodes.
        pub nodes: Vec<NodeOverride> = with_default("nodes", "[]", r#"[ { "name": "n4", "clock": { "offset": "-2s" } } ]"#),
    } keys {
        /// The path of a redis.conf, from the scenario's folder, with settings for all nodes; `settings` overrides them.
        /// Its passwords, users, renamed commands and addresses are left out.
        String = optional(crate::redis_conf::KEY, r#""redis.conf""#),
    }
}

pub(crate) const ASSUMED_VERSION: &str = "assumed-version";

const NAMES: ValueKind = ValueKind::List(0, &NAME);

words! {
    /// Whether nodes have a redis.conf, for CONFIG REWRITE.
    ConfigFile {
        /// they have none, so CONFIG REWRITE is refused
        None = "none",
        /// CONFIG REWRITE works, so changes by CONFIG SET can survive a restart
        Writable = "writable",
        /// CONFIG REWRITE is refused, as for a file that is mounted into a container
        ReadOnly = "read-only",
    }
}

object! {
    /// Overrides for one node.
    #[derive(Clone, Debug, Default, PartialEq, Eq)]
    pub struct NodeOverride = "node" where [KeyRule::Needs("down-for", "nodes-conf")] {
        /// The node that these keys apply to.
        pub name: String = required("name", r#""n4""#).of(NAME),
        /// Settings that override the cluster's.
        pub settings: Vec<(String, String)> =
            with_default("settings", "{}", r#"{ "cluster-replica-no-failover": "yes" }"#),
        /// Its server version, if that differs from the cluster's.
        pub version: Option<Version> = optional("version", r#""valkey-9.1""#),
        /// Further safeguards to switch off on it.
        pub without: RuleSet = with_default("without", "[]", r#"["one-vote-per-epoch"]"#),
        /// Its zone, instead of the one that `zones` assigns.
        pub zone: Option<String> = optional("zone", r#""eu-west-1a""#).of(NAME),
        /// The offset and drift of its wall clock.
        pub clock: ClockSpec = with_default("clock", "{}", r#"{ "drift": "200ppm" }"#),
        /// In a formed cluster, the slots that this master owns at time 0, instead of an even share. With `none`, the
        /// other masters share all slots.
        pub slots: Option<Vec<SlotRange>> = optional("slots", r#""0-8191""#).of(ValueKind::OwnSlots),
        /// In a formed cluster, the master of this replica at time 0, instead of the round-robin choice.
        pub replica_of: Option<String> = optional("replica-of", r#""n2""#).of(NAME),
        /// Its IP address, by default one in 10.0.0.0/8. Nodes with the same address share a machine, and each needs
        /// its own `port`.
        pub address: Option<IpAddr> = optional("address", r#""172.19.0.2""#),
        /// More host names by which programs can reach it.
        pub aliases: Vec<String> =
            with_default("aliases", "[]", r#"["redis-1.example.org"]"#).of(ValueKind::List(0, &ValueKind::HostName)),
        /// Addresses and ports of other machines that forward to it, such as the published ports of a container.
        pub published: Vec<PublishedPort> = with_default("published", "[]", r#"[ { "address": "192.0.2.10", "port": 7001, "to": 6379 } ]"#),
        /// Terminals on its machine, which share its address and reach it as `localhost`.
        pub terminals: Vec<String> = with_default("terminals", "[]", r#"["setup"]"#).of(NAMES),
        /// Whether its disk is lost with its container, so that a `restart` with `"disk": "volumes"` finds it empty.
        pub ephemeral: bool = with_default("ephemeral", "false", "true"),
        /// Whether each start replaces outdated addresses in its nodes.conf with the current ones, as Bitnami's images
        /// do.
        pub repairs_addresses: bool = with_default("repairs-addresses", "false", "true"),
        /// Whether its process is started again when it has ended, as by Docker's `restart`.
        pub restart_policy: RestartPolicy = with_default("restart-policy", r#""no""#, r#""always""#),
        /// How often that happens at most.
        pub most_restarts: Option<u32> = optional("most-restarts", "3").of(ValueKind::Whole(1, 1_000_000)),
        /// The lines of its nodes.conf at time 0, if the cluster is not `formed`. The nodes in them start with their
        /// links up and their replicas in sync.
        pub nodes_conf: Vec<String> = with_default(
            "nodes-conf",
            "[]",
            r#"["07c37dfeb235213a872192d90877d0cd55635b91 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-16383"]"#,
        )
        .of(ValueKind::List(0, &ValueKind::Text)),
        /// How long it has already been down when the run starts.
        pub down_for: Option<Span> = optional("down-for", r#""10min""#),
    }
}

words! {
    /// When the process of a node is started again without a `restart` entry.
    RestartPolicy {
        /// never
        No = "no",
        /// whenever it has crashed or exited
        Always = "always",
        /// the same, but not after a normal shutdown
        OnFailure = "on-failure",
    }
}

object! {
    /// A port forwarded to a node.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct PublishedPort = "published port" {
        /// The address that forwards to the node. `0.0.0.0` stands for `localhost` on each host that runs no node.
        pub address: IpAddr = required("address", r#""192.0.2.10""#),
        /// The port at that address.
        pub port: u16 = required("port", "7001").of(ValueKind::Whole(1, 65_535)),
        /// The node's port that receives the traffic: its client port or its bus port.
        pub to: u16 = required("to", "6379").of(ValueKind::Whole(1, 65_535)),
    }
}

object! {
    /// A node's wall clock.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub struct ClockSpec = "clock of a node" {
        /// The clock's offset from virtual time at time 0.
        pub offset: Shift = with_default("offset", r#""+0s""#, r#""-2s""#),
        /// The rate at which the offset grows.
        pub drift: Ppm = with_default("drift", r#""0ppm""#, r#""200ppm""#),
    }
}

/// Slots from `first` to `last`, both included, both at most 16383.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SlotRange {
    /// The lowest slot.
    pub first: u16,
    /// The highest slot; never below `first`.
    pub last: u16,
}

impl SlotRange {
    /// The ranges of a set, in ascending order.
    pub fn all_of(slots: &rcsim_protocol::SlotSet) -> Vec<SlotRange> {
        slots
            .runs()
            .into_iter()
            .map(|(first, last)| SlotRange { first: first.number(), last: last.number() })
            .collect()
    }
}

impl fmt::Display for SlotRange {
    /// As CLUSTER NODES prints it: `0-5460`, or `7` for a single slot.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.first == self.last {
            true => write!(formatter, "{}", self.first),
            false => write!(formatter, "{}-{}", self.first, self.last),
        }
    }
}

/// One node as it stands at time zero.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// Its name.
    pub name: String,
    /// What it is.
    pub role: MemberRole,
}

/// What a node is at time zero.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberRole {
    /// A master with these slots (possibly none).
    Master(Vec<SlotRange>),
    /// A replica of the node with this name.
    Replica(String),
    /// A node that knows no other nodes.
    Bare,
}

impl Default for Cluster {
    /// Three masters with one replica each, formed, with Redis' defaults.
    fn default() -> Cluster {
        Cluster { assumed_version: Some(Version::default()), ..completed("{}") }
    }
}

impl Cluster {
    /// Whether nobody has named the version of the cluster.
    pub fn assumes_version(&self) -> bool {
        self.assumed_version == Some(self.version)
    }

    /// Names the version of the cluster, so that it is no longer assumed.
    pub fn set_version(&mut self, version: Version) {
        (self.version, self.assumed_version) = (version, None);
    }

    /// The version that a node starts as.
    pub fn version_of(&self, node: &str) -> Version {
        self.node(node).and_then(|node| node.version).unwrap_or(self.version)
    }

    /// The number of masters and replicas.
    pub fn size(&self) -> u32 {
        let masters = u32::from(self.masters.max(1));
        let full = masters * (1 + u32::from(self.replicas));
        match self.names.len() as u32 {
            0 => full,
            named => named.clamp(masters, full),
        }
    }

    /// Replaces the nodes by these, of which each has either its `slots` or its `replica_of`.
    pub fn arrange(&mut self, nodes: Vec<NodeOverride>) {
        let (masters, replicas): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|it| it.replica_of.is_none());
        self.formed = true;
        self.imported = Some(true);
        self.masters = masters.len() as u16;
        self.replicas = replicas.len().div_ceil(masters.len()) as u16;
        self.nodes = [masters, replicas].concat();
        self.names = self.nodes.iter().map(|node| node.name.clone()).collect();
    }

    /// All nodes in the order of their names: masters, replicas, extra nodes. Overrides of slots and masters
    /// are applied. In a cluster that is not formed every node is [`MemberRole::Bare`].
    pub fn members(&self) -> Vec<Member> {
        let masters = u32::from(self.masters.max(1));
        let total = self.size();
        // A master with its own slots still has a share, which remains unused; a master without slots has none.
        let indexes: BTreeMap<&str, usize> =
            self.nodes.iter().enumerate().rev().map(|(index, node)| (&*node.name, index)).gather();
        let own = |name: &str| indexes.get(name).map(|index| &self.nodes[*index]);
        let own_slots = |index: u32| own(&self.name_of(index))?.slots.as_ref();
        let owners =
            (0..masters).filter(|index| !own_slots(*index).is_some_and(Vec::is_empty)).count() as u32;
        let mut shares = (0..owners).map(|rank| even_share(rank, owners));
        let mut members = Vec::new();
        for index in 0..total {
            let name = self.name_of(index);
            let role = self.initial_role(own(&name), index, masters, &mut shares);
            members.push(Member { name, role });
        }
        let extra = |index| Member { name: format!("e{index}"), role: MemberRole::Bare };
        members.extend((1..=self.extra).map(extra));
        members
    }

    /// What is different on the node `name`, if anything is.
    pub fn node(&self, name: &str) -> Option<&NodeOverride> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// Puts the node `name` into a zone, whatever `zones` says.
    pub fn set_zone(&mut self, name: &str, zone: String) {
        let node = match self.nodes.iter().position(|node| node.name == name) {
            Some(index) => &mut self.nodes[index],
            None => self.nodes.push_mut(NodeOverride { name: name.to_owned(), ..NodeOverride::default() }),
        };
        node.zone = Some(zone);
    }

    /// Whether every node keeps every rule.
    pub fn is_faithful(&self) -> bool {
        self.without.is_empty() && self.nodes.iter().all(|node| node.without.is_empty())
    }

    /// The name of the master or replica with this number.
    pub(crate) fn name_of(&self, index: u32) -> String {
        self.names.get(index as usize).cloned().unwrap_or_else(|| format!("n{}", index + 1))
    }

    fn initial_role(
        &self,
        node: Option<&NodeOverride>,
        index: u32,
        masters: u32,
        shares: &mut impl Iterator<Item = SlotRange>,
    ) -> MemberRole {
        if !self.formed {
            return MemberRole::Bare;
        }
        if index < masters {
            let own = node.and_then(|node| node.slots.clone());
            let share = if own.as_ref().is_some_and(Vec::is_empty) { None } else { shares.next() };
            return MemberRole::Master(own.unwrap_or_else(|| share.into_iter().collect()));
        }
        let dealt = || self.name_of(index % masters);
        MemberRole::Replica(node.and_then(|node| node.replica_of.clone()).unwrap_or_else(dealt))
    }
}

/// The slots of master number `index` of `masters`, split as `redis-cli --cluster create` splits them: each
/// border is the exact share rounded to the nearest slot, and the last master takes the rest.
fn even_share(index: u32, masters: u32) -> SlotRange {
    let border = |count: u32| ((count * SLOTS * 2 + masters) / (2 * masters)) as u16;
    SlotRange { first: border(index), last: border(index + 1) - 1 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(masters: u16, replicas: u16) -> Cluster {
        Cluster { masters, replicas, ..Cluster::default() }
    }

    #[test]
    fn three_masters_get_the_slots_redis_cli_gives_them() {
        let shares: Vec<String> = (0..3).map(|index| even_share(index, 3).to_string()).collect();
        assert_eq!(shares, ["0-5460", "5461-10922", "10923-16383"]);
    }

    #[test]
    fn shares_cover_every_slot_exactly_once_for_any_number_of_masters() {
        for masters in [1, 2, 3, 5, 7, 12, 100, 333, 1_000] {
            let mut next = 0;
            for index in 0..masters {
                let share = even_share(index, masters);
                assert_eq!(share.first, next);
                next = share.last + 1;
            }
            assert_eq!(u32::from(next), SLOTS);
        }
    }

    #[test]
    fn masters_without_slots_leave_them_to_the_others() {
        let mut cluster = cluster(4, 0);
        let empty = |name: &str| NodeOverride {
            name: name.to_owned(),
            slots: Some(Vec::new()),
            ..NodeOverride::default()
        };
        cluster.nodes.push(empty("n2"));
        let owned: Vec<String> = cluster
            .members()
            .iter()
            .map(|member| match &member.role {
                MemberRole::Master(ranges) => ranges.iter().map(SlotRange::to_string).collect(),
                other => panic!("{} is no master but {other:?}", member.name),
            })
            .collect();
        assert_eq!(owned, ["0-5460", "", "5461-10922", "10923-16383"]);
        cluster.nodes.extend(["n1", "n3", "n4"].map(empty));
        assert!(cluster.members().iter().all(|member| member.role == MemberRole::Master(Vec::new())));
    }

    #[test]
    fn replicas_are_dealt_round_robin() {
        let members = cluster(3, 2).members();
        let follows = |index: usize| match &members[index].role {
            MemberRole::Replica(master) => master.clone(),
            other => panic!("{} is no replica but {other:?}", members[index].name),
        };
        assert_eq!([follows(3), follows(4), follows(5), follows(6)], ["n1", "n2", "n3", "n1"]);
    }
}
