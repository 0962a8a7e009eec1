//! The cluster of a drawn scenario: nodes, settings, devices and clients.

use rcsim_protocol::Version;
use rcsim_protocol::settings::Release;
use rcsim_scenario::{
    ClientSpec, Cluster, DiskSpec, Distribution, NetworkSpec, NodeOverride, Pacing, ProcessSpec, Rate, Ratio,
    Scenario, Shift, SlotRange, Span,
};

use super::ORDERLY_EXPECTATIONS;
use super::atomic_moves::Dialect;
use super::busy_slots::BusySlots;
use super::dice::{Dice, ms};
use super::given_cluster::{self, GivenCluster};
use super::steering::Steering;
use super::themes::{ATOMIC_THEMES, BINARY_EMPHASIS, BINARY_SHIFTS, Sequence, THEMES, Theme};
use super::{features, tunables};

/// Settings, how rarely each is changed (once in so many scenarios), and its values.
const SETTINGS: &[(&str, u32, &[&str])] = &[
    ("cluster-replica-validity-factor", 3, &["0", "1", "1", "2"]),
    ("cluster-migration-barrier", 3, &["0", "2", "2"]),
    ("cluster-allow-replica-migration", 10, &["no"]),
    ("cluster-require-full-coverage", 5, &["no"]),
    ("cluster-allow-reads-when-down", 10, &["yes"]),
    ("repl-ping-replica-period", 2, &["1"]),
    ("repl-timeout", 5, &["12"]),
    ("repl-backlog-size", 6, &["16384"]),
    ("repl-diskless-sync", 5, &["no"]),
];

/// The same for a node with an append-only file.
const AOF_SETTINGS: &[(&str, u32, &[&str])] = &[
    ("appendfsync", 2, &["always", "always", "no"]),
    ("auto-aof-rewrite-min-size", 4, &["512", "4096"]),
    ("aof-use-rdb-preamble", 4, &["no"]),
];

/// The facts about the cluster that episodes need.
pub(super) struct Setup {
    pub(super) theme: &'static Theme,
    /// The shards that episodes choose from.
    pub(super) masters: u64,
    /// Each of them has at least this many replicas.
    pub(super) replicas: u64,
    /// The nodes of those shards at the start, each with its master first.
    pub(super) shards: Vec<Vec<String>>,
    /// All masters and replicas.
    pub(super) member_names: Vec<String>,
    /// The user's cluster, if the plan is for one.
    pub(super) given: Option<GivenCluster>,
    /// Empty nodes beside the cluster.
    pub(super) extra: u64,
    /// `cluster-node-timeout`, in ms.
    pub(super) timeout_ms: u64,
    /// Whether the nodes start as a cluster; otherwise the timeline begins by creating one.
    pub(super) is_formed: bool,
    /// Whether the user has chosen neither settings nor a mix of versions, which might rightly make a command fail.
    pub(super) is_standard: bool,
    /// The version of all nodes, unless `versions` has some.
    pub(super) version: Version,
    /// The release of the server binaries, if the plan is for binaries.
    pub(super) binary_release: Option<Release>,
    pub(super) steering: Steering,
    /// The names of the settings that the user has chosen.
    pub(super) given_settings: Vec<String>,
    /// The settings of all nodes at the start, apart from those that the user has chosen for a drawn cluster.
    pub(super) settings: Vec<(String, String)>,
    /// A replica that follows the master of another shard than its name suggests, and that master.
    pub(super) moved_replica: Option<(String, String)>,
    pub(super) busy: BusySlots,
    /// The first replicas of the shard that owns the busy slots.
    pub(super) busy_replicas: Vec<String>,
    pub(super) clients: Vec<String>,
    /// Keys of each client.
    pub(super) keys: u64,
    /// The nodes' `requirepass`, if they have one.
    pub(super) password: Option<String>,
    /// The versions that a restarted node may get; if empty, it keeps its version.
    pub(super) versions: Vec<Version>,
    /// The commands for atomic slot migration, if all nodes have the same ones.
    pub(super) atomic_dialect: Option<Dialect>,
}

impl Setup {
    /// Draws the setup, or takes that of a given cluster, and returns it with its scenario, which has no timeline yet.
    pub(super) fn draw(
        template: &Scenario,
        theme: Option<&'static Theme>,
        binary_release: Option<Release>,
        dice: &mut Dice<'_>,
    ) -> (Setup, Scenario) {
        if template.gives_cluster() {
            return given_cluster::take(template, binary_release, dice);
        }
        let mut setup = Setup::draw_shape(template, theme, binary_release, dice);
        if setup.is_formed {
            setup.busy = BusySlots::draw(dice, setup.is_irregular() && setup.masters > 1);
        }
        setup.draw_replicas(dice);
        let scenario = setup.draw_scenario(template, dice);
        setup.settings.clone_from(&scenario.cluster.settings);
        (setup, scenario)
    }

    /// Draws the theme, unless it is given, and the numbers of nodes, clients and keys.
    fn draw_shape(
        template: &Scenario,
        theme: Option<&'static Theme>,
        binary_release: Option<Release>,
        dice: &mut Dice<'_>,
    ) -> Setup {
        let given_timeout = template.cluster.settings.iter().find(|(name, _)| name == "cluster-node-timeout");
        let versions = template.nemesis.as_ref().map_or(Vec::new(), |nemesis| nemesis.versions.clone());
        let only_version = [template.cluster.version];
        let atomic_dialect = Dialect::shared_by(if versions.is_empty() { &only_version } else { &versions });
        let atomic_themes = if atomic_dialect.is_some() { ATOMIC_THEMES } else { &[] };
        let mut themes = [THEMES, atomic_themes].concat();
        if binary_release.is_some() {
            themes.extend([BINARY_SHIFTS, BINARY_EMPHASIS, atomic_themes].concat());
        }
        let is_standard = template.cluster.settings.is_empty() && versions.is_empty();
        themes.retain(|(_, theme)| is_standard || !theme.needs_standard_setup);
        let theme = theme.unwrap_or_else(|| dice.pick_weighted(&themes));
        let drawn_timeout_ms = dice.pick(theme.timeouts_ms);
        let (masters, replicas) = dice.pick(theme.shapes);
        let name = |index: u64| format!("n{}", index + 1);
        let shard = |shard| Vec::from_iter((0..=replicas).map(|position| name(shard + position * masters)));
        Setup {
            theme,
            masters,
            replicas,
            shards: (0..masters).map(shard).collect(),
            member_names: (0..masters * (1 + replicas)).map(name).collect(),
            given: None,
            extra: dice.pick(theme.extra),
            timeout_ms: given_timeout.and_then(|(_, value)| value.parse().ok()).unwrap_or(drawn_timeout_ms),
            is_formed: theme.sequence != Sequence::Overlapping || !dice.one_in(12),
            is_standard,
            version: template.cluster.version,
            binary_release,
            steering: binary_release.map(|release| Steering::new(template, release)).unwrap_or_default(),
            given_settings: template.cluster.settings.iter().map(|(name, _)| name.clone()).collect(),
            settings: Vec::new(),
            moved_replica: None,
            busy: BusySlots::USUAL,
            busy_replicas: Vec::new(),
            clients: (1..=dice.pick(theme.clients)).map(|number| format!("c{number}")).collect(),
            keys: dice.pick(&[2, 4, 8]),
            password: password_of(template),
            versions,
            atomic_dialect,
        }
    }

    /// Draws the settings, nodes, clients and devices.
    fn draw_scenario(&self, template: &Scenario, dice: &mut Dice<'_>) -> Scenario {
        let cluster = Cluster {
            masters: self.masters as u16,
            replicas: self.replicas as u16,
            extra: self.extra as u16,
            formed: self.is_formed,
            version: template.cluster.version,
            assumed_version: template.cluster.assumed_version,
            without: template.cluster.without,
            settings: self.draw_settings(dice),
            nodes: self.draw_nodes(dice),
            ..Cluster::default()
        };
        let mut scenario = Scenario {
            cluster,
            clients: (0..self.clients.len()).map(|index| self.draw_client(index, dice)).collect(),
            network: NetworkSpec::default(),
            disk: DiskSpec::default(),
            process: ProcessSpec::default(),
            ..self.blank_plan(template)
        };
        if self.theme.sequence != Sequence::Orderly {
            self.draw_devices(&mut scenario, dice);
        } else if !self.clients.is_empty() && self.versions.is_empty() {
            // MIGRATE to an older version fails, and an operator who goes on then loses keys.
            scenario.expect = ORDERLY_EXPECTATIONS.to_vec();
        }
        (self.theme.adapt)(&mut scenario, dice);
        if self.theme.sequence == Sequence::Crossed {
            features::add_to_cluster(self, &mut scenario, dice);
        }
        // A lone replica cannot get another master while it loads.
        let is_pair = (self.masters, self.replicas) == (1, 1);
        if self.theme.loads_slowly && (is_pair || !self.steering.avoids("nested-sync")) {
            scenario.process.load_per_key = ms(dice.on_log_scale(1, 12));
        }
        let dual_channel = scenario.cluster.settings.iter().find(|(name, _)| name == tunables::DUAL_CHANNEL);
        if dual_channel.is_some_and(|(_, value)| value == "yes") && self.steering.avoids("closed-channel") {
            scenario.process.load_per_key = ProcessSpec::default().load_per_key;
        }
        scenario
    }

    /// The template without what only a template has.
    pub(super) fn blank_plan(&self, template: &Scenario) -> Scenario {
        Scenario {
            name: format!("{}: {}", template.name, self.theme.name),
            timeline: Vec::new(),
            nemesis: None,
            hosts: Vec::new(),
            request_faults: None,
            end: None,
            included_bugs: Vec::new(),
            exercise: None,
            states_cluster: false,
            ..template.clone()
        }
    }

    pub(super) fn has_binaries(&self) -> bool {
        self.binary_release.is_some()
    }

    /// The release of the servers.
    pub(super) fn release(&self) -> Release {
        self.binary_release.unwrap_or(Release::of(self.version))
    }

    /// Whether the user has chosen the value of this setting.
    pub(super) fn is_given(&self, name: &str) -> bool {
        self.given_settings.iter().any(|given| given == name)
    }

    /// The value of a drawn setting.
    pub(super) fn setting(&self, name: &str) -> Option<&str> {
        self.settings.iter().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn has_aof(&self) -> bool {
        self.setting("appendonly") == Some("yes")
    }

    pub(super) fn allows_replica_migration(&self) -> bool {
        self.setting("cluster-allow-replica-migration") != Some("no")
    }

    /// The setting `cluster-port`; 0 means the client port plus 10000.
    pub(super) fn cluster_port(&self) -> &str {
        self.setting("cluster-port").unwrap_or("0")
    }

    pub(super) fn requires_full_coverage(&self) -> bool {
        self.setting("cluster-require-full-coverage") != Some("no")
    }

    /// The number of masters and replicas.
    pub(super) fn members(&self) -> u64 {
        self.member_names.len() as u64
    }

    /// The names of the members and of the empty nodes.
    pub(super) fn node_names(&self) -> Vec<String> {
        self.member_names.iter().cloned().chain((1..=self.extra).map(|number| format!("e{number}"))).collect()
    }

    /// The time in which every node gets a direct heartbeat from every other, in ms.
    pub(super) fn heartbeat_round_ms(&self) -> u64 {
        (self.timeout_ms / 2).max(1000) + 2000 * (self.members() + self.extra)
    }

    /// The name of a node by its first role: position 0 of a shard is its master.
    pub(super) fn name(&self, shard: u64, position: u64) -> String {
        self.shards[shard as usize][position as usize].clone()
    }

    /// Whether a plain MIGRATE of the drawn clients' keys moves a busy slot. Crossed plans put other keys there too.
    pub(super) fn names_all_keys(&self) -> bool {
        self.theme.sequence != Sequence::Crossed && self.password.is_none()
    }

    /// The client port of a node.
    pub(super) fn port(&self, node: &str) -> &str {
        self.given.as_ref().and_then(|given| given.setting_of(node, "port")).unwrap_or("6379")
    }

    /// Whether the nodes may differ from each other.
    fn is_irregular(&self) -> bool {
        self.is_formed && self.theme.sequence != Sequence::Orderly
    }

    /// Sometimes gives one master a replica of another, mostly the busy master.
    fn draw_replicas(&mut self, dice: &mut Dice<'_>) {
        self.busy_replicas = (1..=self.replicas).map(|position| self.name(0, position)).collect();
        if self.is_irregular()
            && self.replicas > 0
            && self.masters > 1
            && dice.one_in(self.theme.uneven_rarity)
        {
            let from = dice.between(0, 2 * (self.masters - 1)).div_ceil(2);
            let replica = self.name(from, self.replicas);
            let to = u64::from(from == 0);
            match to {
                0 => self.busy_replicas.push(replica.clone()),
                _ => _ = self.busy_replicas.pop(),
            }
            self.moved_replica = Some((replica, self.name(to, 0)));
        }
    }

    /// Names and values are as CONFIG GET prints them.
    fn draw_settings(&self, dice: &mut Dice<'_>) -> Vec<(String, String)> {
        let mut settings = Vec::new();
        let mut set = |name: &str, value: &str| settings.push((name.to_owned(), value.to_owned()));
        set("cluster-node-timeout", &self.timeout_ms.to_string());
        // The default of 5 s makes every full sync outlast the episode that causes it.
        if !dice.one_in(5) {
            set("repl-diskless-sync-delay", "0");
        }
        let has_aof = dice.one_in(self.theme.aof_rarity);
        if has_aof {
            set("appendonly", "yes");
        }
        if self.replicas > 0 && dice.one_in(16) {
            set("min-replicas-to-write", "1");
        }
        let aof_settings = if has_aof { AOF_SETTINGS } else { &[] };
        for (name, rarity, values) in SETTINGS.iter().chain(aof_settings) {
            if dice.one_in(*rarity) {
                set(name, dice.pick(values));
            }
        }
        let varies_methods = self.theme.is_shift || self.theme.sequence != Sequence::Orderly;
        for (name, value) in tunables::draw_initial(self, dice, varies_methods) {
            overwrite(&mut settings, name, value);
        }
        settings
    }

    fn draw_nodes(&self, dice: &mut Dice<'_>) -> Vec<NodeOverride> {
        let plain = |name| NodeOverride { name, ..NodeOverride::default() };
        let mut nodes = Vec::from_iter((1..=self.members()).map(|it| plain(format!("n{it}"))));
        for (node, slots) in nodes.iter_mut().zip(self.busy.shares(self.masters)) {
            let runs = slots.runs().into_iter();
            node.slots = Some(
                runs.map(|(first, last)| SlotRange { first: first.number(), last: last.number() }).collect(),
            );
        }
        if let Some((replica, master)) = &self.moved_replica
            && let Some(node) = nodes.iter_mut().find(|node| node.name == *replica)
        {
            node.replica_of = Some(master.clone());
        }
        if self.is_irregular() && dice.one_in(5) {
            let node = dice.between(0, self.members() - 1);
            let back = dice.pick(&[false, false, true]);
            nodes[node as usize].clock.offset = Shift { back, by: ms(dice.on_log_scale(4000, 600_000)) };
        }
        nodes.extend((1..=self.extra).map(|it| plain(format!("e{it}"))));
        if !self.versions.is_empty() {
            for node in &mut nodes {
                node.version = Some(dice.pick(&self.versions));
            }
        }
        nodes.retain(|node| *node != plain(node.name.clone()));
        nodes
    }

    pub(super) fn draw_client(&self, index: usize, dice: &mut Dice<'_>) -> ClientSpec {
        let keys = self.keys as u32;
        let mut client = ClientSpec {
            workload: dice.pick(self.theme.workloads),
            rate: Rate { count: dice.pick(self.theme.rates), per: Span::from_secs(1) },
            reads: Ratio {
                numerator: 1,
                denominator: if self.theme.sequence == Sequence::Orderly { 2 } else { 5 },
            },
            keys,
            life: ms(dice.on_log_scale(200, 8000)),
            // The drawn operator names each key that it migrates. Overlapping writes would add spare keys, which it leaves behind.
            pacing: Pacing::Paced,
            password: self.password.clone(),
            ..ClientSpec::named(&self.clients[index])
        };
        if dice.one_in(6) {
            (client.keys, client.group) = (4 * keys, 2);
        } else {
            (client.prefix, client.group) = (Some(self.busy.prefix(index)), keys);
        }
        // The first client tends to stay with its master in a partition, and the second with the majority.
        if dice.one_in(4) == (index > 0) {
            client.near = Some(self.name(0, dice.pick(&[0, 0, 0, 1]).min(self.replicas)));
        }
        client
    }

    fn draw_devices(&self, scenario: &mut Scenario, dice: &mut Dice<'_>) {
        if dice.one_in(3) {
            // `--cluster create` takes about ten round trips per node, and must end before the first fault.
            let most_ms = if self.is_formed { u64::MAX } else { 50 };
            let longest = ms(dice.on_log_scale(2, most_ms.min(self.timeout_ms / 16)));
            // With a constant latency, symmetric decisions stay in step.
            let shortest = if dice.one_in(2) { longest } else { Span::from_micros(200) };
            scenario.network.latency = Distribution::Uniform(shortest, longest);
        }
        if dice.one_in(self.theme.slow_disk_rarity + 1) {
            scenario.process.save_per_key = ms(dice.on_log_scale(16, 1000));
        }
        if dice.one_in(6) {
            scenario.process.load_per_key = ms(dice.on_log_scale(2, 100));
        }
        if dice.one_in(self.theme.slow_disk_rarity) {
            scenario.disk.fsync = Distribution::Uniform(ms(1), ms(dice.on_log_scale(4, 64)));
        }
    }
}

/// The `requirepass` that the user has set for all nodes.
pub(super) fn password_of(template: &Scenario) -> Option<String> {
    let (_, password) = template.cluster.settings.iter().rfind(|(name, _)| name == "requirepass")?;
    (!password.is_empty()).then(|| password.clone())
}

/// Gives a setting this value, and moves it to the end of the list.
pub(super) fn overwrite(settings: &mut Vec<(String, String)>, name: &str, value: &str) {
    settings.retain(|(other, _)| other != name);
    settings.push((name.to_owned(), value.to_owned()));
}
