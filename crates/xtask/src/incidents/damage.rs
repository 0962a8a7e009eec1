//! A cluster of server binaries with keys, and the ways to break it.

use std::collections::{BTreeMap, BTreeSet};

use rcsim::Simulation;
use rcsim::binaries::Servers;
use rcsim_engine::Stream;
use rcsim_observe::NodeStatus;
use rcsim_protocol::{Reply, key_slot};
use rcsim_scenario::{Scenario, Span};
use serde_json::{Value, json};

use super::parse_scenario;
use super::staged::Staged;
use crate::random::pick;

/// The number of slots with keys; each has three.
const TAGS: u32 = 24;
/// Where a cluster has two databases, the keys with these last letters are in database 1.
const OTHER_DATABASE: [char; 2] = ['y', 'z'];
const DAMAGES: [&str; 19] = [
    "crash",
    "crash",
    "crash-shard",
    "lose",
    "restart",
    "restart",
    "restart-empty",
    "move",
    "move-all",
    "isolate",
    "open-slot",
    "open-slot",
    "key-on-both",
    "drop-marks",
    "takeover",
    "flush-unlinked",
    "forget",
    "delete-slots",
    "reset",
];

pub(super) type Keys = BTreeSet<String>;

/// The cluster, and the facts about it that an operator can find out.
pub(super) struct Patient {
    pub cluster: Simulation,
    scenario: Scenario,
    pub nodes: Vec<String>,
    /// The node of each ID that has ever existed.
    pub ids: BTreeMap<String, String>,
    /// The keys on the disk of each node that is down.
    pub disks: BTreeMap<String, Keys>,
    /// The nodes that are lost with their disks.
    pub gone: BTreeSet<String>,
    /// The nodes that have a new address.
    pub moved: BTreeSet<String>,
    has_databases: bool,
    pub timeout: Span,
    /// The damages and commands so far.
    pub history: String,
}

impl Patient {
    /// Starts a cluster whose keys are on all replicas and disks.
    pub(super) fn start(
        servers: &Servers,
        seed: u64,
        staged: Option<Staged>,
        random: &mut Stream,
    ) -> Result<Patient, String> {
        let mut shapes = vec![(3, 1), (3, 1), (3, 1), (3, 2), (4, 1)];
        if staged.is_none() {
            shapes.extend([(3, 0), (1, 1)]);
        }
        let (masters, replicas) = pick(random, &shapes);
        let timeout_ms = pick(random, &[1_000, 1_000, 2_000]);
        let settings = json!({
            "cluster-node-timeout": format!("{timeout_ms}ms"),
            "appendonly": if staged == Some(Staged::ConfigSet) { "no" } else { pick(random, &["no", "yes"]) },
            "repl-diskless-sync-delay": "0",
        });
        let mut shape =
            json!({ "version": "redis-7.0", "masters": masters, "replicas": replicas, "settings": settings });
        let start = |shape: &Value| {
            let scenario =
                parse_scenario(&json!({ "name": "a cluster to break", "cluster": shape, "until": "1h" }));
            let cluster = Simulation::from_scenario_with(&scenario, seed, servers);
            cluster.map(|cluster| (scenario, cluster)).map_err(|error| error.to_string())
        };
        let (mut scenario, mut cluster) = start(&shape)?;
        let setting =
            cluster.command("n1", ["CONFIG", "GET", "cluster-databases"]).expect("n1 is in the scenario");
        let has_databases =
            matches!(setting, Some(Reply::Array(items)) if !items.is_empty()) && random.below(3) > 0;
        if has_databases {
            (shape["version"], shape["settings"]["cluster-databases"]) = (json!("valkey-9.0"), json!("2"));
            (scenario, cluster) = start(&shape)?;
        }
        let mut patient = Patient {
            cluster: cluster.reporting_panics(false),
            nodes: scenario.node_names(),
            scenario,
            ids: BTreeMap::new(),
            disks: BTreeMap::new(),
            gone: BTreeSet::new(),
            moved: BTreeSet::new(),
            has_databases,
            timeout: Span::from_millis(timeout_ms),
            history: format!("{shape}\n"),
        };
        for key in (0..TAGS).flat_map(|tag| patient.keys_of_tag(tag)).collect::<Vec<_>>() {
            let owner = patient.owner_of(&key).ok_or("a slot of the new cluster has no owner")?;
            patient.set(&owner, &key);
        }
        patient.wait_ms(100);
        Ok(patient)
    }

    /// With two databases, a slot has keys in the first, in the second, or in both.
    fn keys_of_tag(&self, tag: u32) -> [String; 3] {
        let mixes = [["a", "b", "c"], ["a", "y", "z"], ["y", "z", "c"], ["y", "z", "zz"]];
        mixes[if self.has_databases { tag as usize % mixes.len() } else { 0 }]
            .map(|name| format!("{{{tag}}}{name}"))
    }

    /// Writes a key, and returns the reply.
    fn set(&mut self, node: &str, key: &str) -> String {
        match key.ends_with(OTHER_DATABASE) {
            true => self.ask(
                node,
                &format!("EVAL redis.call('SELECT',1);return(redis.call('SET',KEYS[1],1)) 1 {key}"),
            ),
            false => self.ask(node, &format!("SET {key} 1")),
        }
    }

    /// Applies a random damage. Before it every running node saves its keys, so that no write is "not yet saved".
    pub(super) fn damage(&mut self, random: &mut Stream) {
        let running = self.running();
        running.iter().for_each(|node| _ = self.ask(node, "SAVE"));
        self.note_ids();
        let damage = pick(random, &DAMAGES);
        let node = pick(random, &self.nodes);
        let down: Vec<String> =
            self.disks.keys().filter(|node| !self.gone.contains(*node)).cloned().collect();
        let victim = if down.is_empty() { node.clone() } else { pick(random, &down) };
        self.history += &format!("damage: {damage} {node}\n");
        match damage {
            "crash" => self.crash(&node),
            "crash-shard" => self.shard_of(&node).iter().for_each(|node| self.crash(node)),
            "lose" => {
                self.crash(&node);
                self.disks.insert(node.clone(), Keys::new());
                self.gone.insert(node);
            }
            "restart" => self.restart(&victim, "kept", "same"),
            "restart-empty" => self.restart(&victim, "empty", "same"),
            "move" => self.restart(&victim, "kept", "new"),
            "move-all" => {
                running.iter().for_each(|node| self.crash(node));
                running.iter().for_each(|node| self.restart(node, "kept", "new"));
            }
            "isolate" => self.act(json!({ "partition": [node, "*"] })),
            "flush-unlinked" => self.flush_unlinked(&node),
            "takeover" => self.take_over(&node),
            "open-slot" | "key-on-both" | "drop-marks" => _ = self.begin_migration(random, damage),
            "forget" => {
                let id = self.ids.iter().find(|(_, name)| **name == victim).map(|(id, _)| id.clone());
                let command = format!("CLUSTER FORGET {}", id.unwrap_or_default());
                running.iter().for_each(|node| _ = self.ask(node, &command));
            }
            "delete-slots" => {
                let slot = key_slot(format!("{}", random.below(TAGS)).as_bytes());
                running.iter().for_each(|node| _ = self.ask(node, &format!("CLUSTER DELSLOTS {slot}")));
            }
            _ => _ = self.ask(&node, "CLUSTER RESET SOFT"),
        }
    }

    /// A replica that is cut off promotes itself, and the old master goes on taking writes. These are saved on every copy
    /// that they reach, so that only the partition can lose them.
    fn take_over(&mut self, node: &str) {
        let master = self.cluster.nodes().into_iter().find(|it| it.name == node).and_then(|it| it.master);
        let Some(master) = master else { return };
        // The replica may still follow an identity that its master has lost, and that one takes no writes.
        if !self.nodes.contains(&master) {
            return;
        }
        self.act(json!({ "partition": [node, "*"] }));
        self.ask(node, "CLUSTER FAILOVER TAKEOVER");
        self.write_late_keys(&master);
        self.ask_all("SAVE");
    }

    /// Adds a key to each of a master's slots that have some.
    pub(super) fn write_late_keys(&mut self, master: &str) {
        (0..TAGS).for_each(|tag| _ = self.set(master, &format!("{{{tag}}}late")));
        self.wait_ms(100);
    }

    pub(super) fn ask_all(&mut self, command: &str) {
        self.running().iter().for_each(|node| _ = self.ask(node, command));
    }

    /// A master loses its keys, and a wrong password keeps its replicas from copying that.
    fn flush_unlinked(&mut self, node: &str) {
        for replica in self.shard_of(node).iter().filter(|other| *other != node) {
            self.ask(replica, "CONFIG SET masteruser nobody masterauth wrong");
        }
        self.ask(node, "CLIENT KILL TYPE replica");
        self.ask(node, "FLUSHALL");
        self.wait_ms(100);
    }

    /// Stops a migration after one or two of the three keys of a slot. The last of them may stay on the source too, and
    /// both ends may drop their marks. Returns the source and the target.
    pub(super) fn begin_migration(&mut self, random: &mut Stream, damage: &str) -> Option<(String, String)> {
        let tag = random.below(TAGS);
        let slot = key_slot(tag.to_string().as_bytes());
        let source = self.owner_of(&tag.to_string());
        let masters =
            self.cluster.nodes().into_iter().filter(|node| !node.slots.is_empty()).map(|node| node.name);
        let targets: Vec<String> = masters.filter(|name| Some(name) != source.as_ref()).collect();
        let (Some(source), false) = (source, targets.is_empty()) else { return None };
        let target = pick(random, &targets);
        self.ask(&target, &format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}"));
        self.ask(&source, &format!("CLUSTER SETSLOT {slot} MIGRATING id-of:{target}"));
        let moved = pick(random, &[1, 2]);
        for (number, key) in self.keys_of_tag(tag).iter().enumerate().take(moved) {
            let database = u8::from(key.ends_with(OTHER_DATABASE));
            let copy = if damage == "key-on-both" && number + 1 == moved { "COPY" } else { "" };
            let address = format!("$(getent hosts {target} | cut -d ' ' -f 1) 6379");
            self.run_script(&format!(
                "redis-cli -h {source} -n {database} MIGRATE {address} '{key}' {database} 500 {copy}"
            ));
        }
        if damage == "drop-marks" {
            [&source, &target]
                .iter()
                .for_each(|node| _ = self.ask(node, &format!("CLUSTER SETSLOT {slot} STABLE")));
        }
        self.wait_ms(100);
        Some((source, target))
    }

    pub(super) fn crash(&mut self, node: &str) {
        if !self.disks.contains_key(node) {
            let keys = self.keys_of(node);
            self.disks.insert(node.to_owned(), keys);
            self.act(json!({ "crash": node }));
            self.wait_ms(1);
        }
    }

    /// Starts a node again, after crashing it if it runs. A node that is gone stays down.
    pub(super) fn restart(&mut self, node: &str, disk: &str, address: &str) {
        if !self.gone.contains(node) {
            self.crash(node);
            self.disks.remove(node);
            self.moved.extend((address == "new").then(|| node.to_owned()));
            self.act(json!({ "restart": node, "disk": disk, "address": address }));
            self.wait_ms(60);
        }
    }

    pub(super) fn shard_of(&self, node: &str) -> Vec<String> {
        let nodes = self.cluster.nodes();
        let master = nodes.iter().find(|it| it.name == node).and_then(|it| it.master.clone());
        let master = master.unwrap_or_else(|| node.to_owned());
        let members = nodes.into_iter().filter(|it| it.name == master || it.master.as_ref() == Some(&master));
        members.map(|it| it.name).collect()
    }

    pub(super) fn note_ids(&mut self) {
        for node in self.running() {
            let id = self.ask(&node, "CLUSTER MYID");
            self.ids.insert(id, node);
        }
    }

    pub(super) fn running(&self) -> Vec<String> {
        self.nodes.iter().filter(|node| !self.disks.contains_key(*node)).cloned().collect()
    }

    /// The running master that claims the key's slot with the greatest config epoch.
    pub(super) fn owner_of(&self, key: &str) -> Option<String> {
        let slot = key_slot(key.as_bytes());
        let claims = self
            .cluster
            .nodes()
            .into_iter()
            .filter(|it| it.role == NodeStatus::Master && it.slots.contains(slot));
        claims
            .filter(|it| !self.disks.contains_key(&it.name))
            .max_by_key(|it| it.config_epoch)
            .map(|it| it.name)
    }

    /// The keys in the memory of a running node, or else on its disk.
    pub(super) fn keys_of(&mut self, node: &str) -> Keys {
        if let Some(keys) = self.disks.get(node) {
            return keys.clone();
        }
        let mut keys = self.ask(node, "KEYS *");
        if self.has_databases {
            keys += &self.ask(node, "EVAL_RO redis.call('SELECT',1);return(redis.call('KEYS','*')) 0");
        }
        keys.lines().filter(|line| line.starts_with('{')).map(str::to_owned).collect()
    }

    /// Whether each running master accepts a write in its own slots. The write changes nothing: its key does not exist.
    pub(super) fn try_writes(&mut self) -> BTreeMap<String, bool> {
        let mut replies = BTreeMap::new();
        for node in self
            .cluster
            .nodes()
            .into_iter()
            .filter(|it| it.role == NodeStatus::Master && !it.slots.is_empty())
        {
            // Higher tags than those with keys, so that the slot is not open.
            let key = (TAGS..200)
                .map(|tag| format!("{{{tag}}}"))
                .find(|it| node.slots.contains(key_slot(it.as_bytes())));
            if let Some(key) = key
                && !self.disks.contains_key(&node.name)
            {
                let reply = self
                    .cluster
                    .command(&node.name, ["SET", &key, "1", "XX"])
                    .expect("it is in the scenario");
                replies.insert(node.name, reply.is_some_and(|reply| !matches!(reply, Reply::Error(_))));
            }
        }
        replies
    }

    /// Sends a command, and returns the reply as redis-cli prints it into a pipe; empty if the node is down.
    pub(super) fn ask(&mut self, node: &str, command: &str) -> String {
        fn text(reply: &Reply) -> String {
            match reply {
                Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
                Reply::Array(items) => items.iter().map(|item| text(item) + "\n").collect(),
                other => other.to_string(),
            }
        }
        let reply = self.cluster.command(node, command.split(' ')).expect("the node is in the scenario");
        reply.as_ref().map(text).unwrap_or_default()
    }

    /// Carries out a timeline entry now.
    pub(super) fn act(&mut self, entry: Value) {
        self.history += &format!("{} {entry}\n", self.cluster.now());
        let entry = self.scenario.entry_at(Span::ZERO, entry, &rcsim_runner::vocabulary());
        self.cluster.act(entry.expect("the entry is valid").action);
    }

    pub(super) fn wait_ms(&mut self, span_ms: u64) {
        self.cluster.run_for(Span::from_millis(span_ms));
    }

    /// Runs a shell script to its end, for five virtual minutes at most, and returns its output.
    pub(super) fn run_script(&mut self, script: &str) -> String {
        let number = self.cluster.programs().len();
        self.act(json!({ "sh": script, "as": format!("operator{number}") }));
        let is_over =
            |cluster: &Simulation| cluster.programs().get(number).is_some_and(|run| run.ended.is_some());
        for _ in 0..3_000 {
            if is_over(&self.cluster) {
                break;
            }
            self.wait_ms(100);
        }
        let programs = self.cluster.programs();
        programs
            .get(number)
            .iter()
            .flat_map(|run| &run.output)
            .map(|said| format!("{}\n", said.text.trim_end_matches('\n')))
            .collect()
    }
}
