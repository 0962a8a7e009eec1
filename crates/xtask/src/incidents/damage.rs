//! A cluster of server binaries with keys, and the ways to break it.

use std::collections::{BTreeMap, BTreeSet};

use rcsim::Simulation;
use rcsim::binaries::Servers;
use rcsim_engine::Stream;
use rcsim_protocol::{Reply, key_slot};
use rcsim_scenario::{Scenario, Span};
use serde_json::{Value, json};

use super::parse_scenario;
use crate::random::pick;

/// The number of slots with keys; each has three.
const TAGS: u32 = 24;
const DAMAGES: [&str; 14] = [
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
    pub timeout: Span,
    /// The damages and commands so far.
    pub history: String,
}

impl Patient {
    /// Starts a cluster whose keys are on all replicas and disks.
    pub(super) fn start(servers: &Servers, seed: u64, random: &mut Stream) -> Result<Patient, String> {
        let (masters, replicas) = pick(random, &[(3, 1), (3, 1), (3, 1), (3, 2), (4, 1), (3, 0)]);
        let timeout_ms = pick(random, &[1_000, 1_000, 2_000]);
        let settings = json!({
            "cluster-node-timeout": format!("{timeout_ms}ms"),
            "appendonly": pick(random, &["no", "yes"]),
            "repl-diskless-sync-delay": "0",
        });
        let shape = json!({ "masters": masters, "replicas": replicas, "settings": settings });
        let scenario =
            parse_scenario(&json!({ "name": "a cluster to break", "cluster": shape, "until": "1h" }));
        let cluster =
            Simulation::from_scenario_with(&scenario, seed, servers).map_err(|error| error.to_string())?;
        let mut patient = Patient {
            cluster: cluster.reporting_panics(false),
            nodes: scenario.node_names(),
            scenario,
            ids: BTreeMap::new(),
            disks: BTreeMap::new(),
            gone: BTreeSet::new(),
            moved: BTreeSet::new(),
            timeout: Span::from_millis(timeout_ms),
            history: format!("{shape}\n"),
        };
        for key in (0..TAGS).flat_map(|tag| ["a", "b", "c"].map(|name| format!("{{{tag}}}{name}"))) {
            let owner = patient.owner_of(&key).ok_or("a slot of the new cluster has no owner")?;
            patient.ask(&owner, &format!("SET {key} 1"));
        }
        patient.wait_ms(100);
        Ok(patient)
    }

    /// Applies a random damage. Before it every running node saves its keys, so that no write is "not yet saved".
    pub(super) fn damage(&mut self, random: &mut Stream) {
        let running = self.running();
        running.iter().for_each(|node| _ = self.ask(node, "SAVE"));
        self.note_ids();
        let (damage, node) = (pick(random, &DAMAGES), pick(random, &self.nodes));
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
            "open-slot" => self.begin_migration(random),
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

    /// Stops a migration after one or two of the three keys of a slot.
    fn begin_migration(&mut self, random: &mut Stream) {
        let tag = random.below(TAGS);
        let (slot, source) = (key_slot(tag.to_string().as_bytes()), self.owner_of(&tag.to_string()));
        let masters =
            self.cluster.nodes().into_iter().filter(|node| !node.slots.is_empty()).map(|node| node.name);
        let targets: Vec<String> = masters.filter(|name| Some(name) != source.as_ref()).collect();
        let (Some(source), false) = (source, targets.is_empty()) else { return };
        let target = pick(random, &targets);
        self.ask(&target, &format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}"));
        self.ask(&source, &format!("CLUSTER SETSLOT {slot} MIGRATING id-of:{target}"));
        for name in &["a", "b"][..pick(random, &[1, 2])] {
            self.ask(&source, &format!("MIGRATE ip-of:{target} port-of:{target} {{{tag}}}{name} 0 500"));
        }
        self.wait_ms(100);
    }

    fn crash(&mut self, node: &str) {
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

    fn shard_of(&self, node: &str) -> Vec<String> {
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
        let claims =
            self.cluster.nodes().into_iter().filter(|it| it.role == "master" && it.slots.contains(slot));
        claims
            .filter(|it| !self.disks.contains_key(&it.name))
            .max_by_key(|it| it.config_epoch)
            .map(|it| it.name)
    }

    /// The keys in the memory of a running node, or else on its disk.
    pub(super) fn keys_of(&mut self, node: &str) -> Keys {
        match self.disks.get(node) {
            Some(keys) => keys.clone(),
            None => self
                .ask(node, "KEYS *")
                .lines()
                .filter(|line| line.starts_with('{'))
                .map(str::to_owned)
                .collect(),
        }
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
