//! The timeline under construction: when the next entry acts, how long faults last, and which nodes they hit.

use serde_json::{Value, json};

use super::dice::{Dice, ms};
use super::setup::Setup;
use super::themes::Sequence;
use crate::nemesis::ID_PREFIX;

/// The start of an entry.
enum Start {
    At {
        time_ms: u64,
    },
    /// After an earlier entry: at the first event of this name, or without a name at once; then after a delay.
    After {
        entry: String,
        event: Option<&'static str>,
        delay_us: u64,
    },
    /// After a trigger, which is the entry's `when`, and a delay.
    When {
        trigger: Value,
        delay_us: u64,
    },
}

/// The roles that the operator believes the nodes have. Faults and refused commands make them wrong.
pub(super) struct Roles {
    /// The shard of each busy slot.
    pub(super) busy_shards: [u64; 2],
    /// The position of the master in each shard.
    pub(super) master_positions: Vec<u64>,
    /// The nodes that a planned failover has promoted.
    pub(super) promoted: Vec<String>,
}

/// The timeline under construction.
pub(super) struct Script<'a, 'd> {
    pub(super) setup: &'a Setup,
    pub(super) dice: &'a mut Dice<'d>,
    pub(super) roles: Roles,
    entries: Vec<Value>,
    next: Start,
    /// An estimate of the time of the next entry, in ms; the time of an event is not known before the run.
    now_ms: u64,
    /// The earliest possible time of the last entry, in ms.
    earliest_ms: u64,
    /// An estimate of the end of all entries so far, in ms.
    end_ms: u64,
    /// The last word of the next IDs, instead of the name of the action.
    pub(super) label: Option<&'static str>,
}

impl<'a, 'd> Script<'a, 'd> {
    pub(super) fn new(setup: &'a Setup, dice: &'a mut Dice<'d>) -> Script<'a, 'd> {
        let roles = Roles {
            busy_shards: [0, 0],
            master_positions: vec![0; setup.masters as usize],
            promoted: Vec::new(),
        };
        Script {
            setup,
            dice,
            roles,
            entries: Vec::new(),
            next: Start::At { time_ms: 0 },
            now_ms: 0,
            earliest_ms: 0,
            end_ms: 0,
            label: None,
        }
    }

    /// Adds an entry. Unless the start is changed, the next entry follows it at once.
    pub(super) fn add(&mut self, action: Value) {
        let Value::Object(action) = action else { panic!("an action is an object, not {action}") };
        let word = self.label.unwrap_or_else(|| action.keys().next().expect("an action has a key"));
        let id = format!("{ID_PREFIX}{}-{word}", self.entries.len() + 1).replace('_', "-");
        // A random entry may have no effect, so the scenario does not demand one.
        let mut entry = json!({ "id": id, "must-fire": false });
        match &self.next {
            Start::At { time_ms } => entry["at"] = json!(ms(*time_ms)),
            Start::After { entry: earlier, event, delay_us } => {
                entry["when"] = json!({ "since": [earlier] });
                entry["after"] = json!(format!("{delay_us}us"));
                if let Some(event) = event {
                    entry["when"]["event"] = json!(event);
                }
            }
            Start::When { trigger, delay_us } => {
                (entry["when"], entry["after"]) = (trigger.clone(), json!(format!("{delay_us}us")));
            }
        }
        self.earliest_ms = match self.next {
            Start::At { time_ms } => time_ms,
            Start::After { delay_us, .. } | Start::When { delay_us, .. } => {
                self.earliest_ms + delay_us / 1000
            }
        };
        action.into_iter().for_each(|(key, value)| entry[key] = value);
        self.entries.push(entry);
        if !matches!(self.next, Start::At { .. }) {
            self.next = Start::After { entry: id, event: None, delay_us: 0 };
        }
        self.end_ms = self.end_ms.max(self.now_ms);
    }

    /// Adds a fault that ends by itself.
    pub(super) fn add_for(&mut self, mut action: Value, length_ms: u64) {
        action["for"] = json!(ms(length_ms));
        self.add(action);
        self.end_ms = self.end_ms.max(self.now_ms + length_ms);
    }

    /// Sends a command, given as words with spaces between them.
    pub(super) fn command(&mut self, node: &str, line: &str) {
        self.add(json!({ "command": { "node": node, "argv": line.split(' ').collect::<Vec<_>>() } }));
    }

    /// Adds an expectation to the last entry, unless settings or versions of the user might rightly change the result.
    pub(super) fn expect(&mut self, key: &str, value: Value) {
        if let Some(entry) = self.entries.last_mut().filter(|_| self.setup.is_standard) {
            entry[key] = value;
        }
    }

    /// Checks expectations now, under the same condition as [`Script::expect`].
    pub(super) fn check(&mut self, expectations: Vec<Value>) {
        self.add(json!({ "check": if self.setup.is_standard { expectations } else { Vec::new() } }));
    }

    /// Adds an entry that does nothing, from which a wait can begin.
    pub(super) fn mark(&mut self) {
        self.check(Vec::new());
    }

    /// The earliest and the latest time of the last entry, in ms, if every wait has a limit.
    pub(super) fn time_bounds_ms(&self) -> (u64, u64) {
        (self.earliest_ms, self.now_ms)
    }

    pub(super) fn entry_count(&self) -> usize {
        self.entries.len()
    }

    /// Runs redis-cli at a terminal of its own, so that it does not wait for earlier programs.
    pub(super) fn redis_cli(&mut self, arguments: &str) {
        self.add(json!({ "cli": arguments, "as": format!("op{}", self.entries.len() + 1) }));
    }

    /// Delays the next entry.
    pub(super) fn wait(&mut self, length_ms: u64) {
        self.now_ms += length_ms;
        match &mut self.next {
            Start::At { time_ms } => *time_ms += length_ms,
            Start::After { delay_us, .. } | Start::When { delay_us, .. } => *delay_us += 1000 * length_ms,
        }
    }

    /// Starts the next entry at a fixed time, this long after the last entry.
    pub(super) fn start_after(&mut self, gap_ms: u64) {
        self.now_ms += gap_ms;
        self.next = Start::At { time_ms: self.now_ms };
    }

    /// Starts the next entry this long after all faults so far have ended.
    pub(super) fn start_after_all(&mut self, gap_ms: u64) {
        self.start_after(self.end_ms.saturating_sub(self.now_ms) + gap_ms);
    }

    /// Starts the next entry shortly after the first event of this name that follows the last entry.
    pub(super) fn start_at_event(&mut self, event: &'static str) {
        let Some(entry) = self.entries.last().and_then(|entry| entry["id"].as_str()) else { return };
        let delay_us = if self.dice.one_in(2) { self.dice.on_log_scale(50, 200_000) } else { 0 };
        self.next = Start::After { entry: entry.to_owned(), event: Some(event), delay_us };
        self.now_ms += self.pace_ms();
    }

    /// Starts the next entry when a trigger fires after the last entry, or at the latest `limit_ms` after that entry.
    pub(super) fn start_when(&mut self, mut trigger: Value, limit_ms: u64) {
        let Some(last) = self.entries.last() else { return };
        (trigger["since"], trigger["within"]) = (json!([last["id"]]), json!(ms(limit_ms)));
        self.next = Start::When { trigger, delay_us: 0 };
        self.now_ms += limit_ms;
    }

    /// The time in which the part of the server that is tested reacts, in ms.
    fn pace_ms(&self) -> u64 {
        if self.setup.theme.sequence == Sequence::Overlapping { self.setup.timeout_ms } else { 1000 }
    }

    /// The length of a fault, in ms: too short to be noticed, about the node timeout, or long enough for a failover.
    pub(super) fn length_ms(&mut self) -> u64 {
        let timeout_ms = self.pace_ms();
        match self.dice.between(0, 7) {
            0..=3 => self.dice.between(2 * timeout_ms, 4 * timeout_ms + 2000),
            4 => self.dice.between(timeout_ms / 2 + 1, 2 * timeout_ms + 1),
            5 | 6 => self.dice.on_log_scale(5, timeout_ms),
            _ => self.dice.between(4 * timeout_ms, 10 * timeout_ms + 8000),
        }
    }

    /// The target of a fault: mostly the node of the triggering event, or a node of the busy shard.
    pub(super) fn victim(&mut self) -> String {
        if matches!(self.next, Start::After { event: Some(_), .. }) && !self.dice.one_in(3) {
            return "it".to_owned();
        }
        match self.dice.between(0, 5) {
            0 | 1 => self.setup.busy.master(),
            2 => self.master(),
            3 if self.setup.replicas == 0 => self.setup.name(0, 0),
            3 => self.replica(),
            _ => self.member(),
        }
    }

    /// A shard, mostly the busy one.
    pub(super) fn shard(&mut self) -> u64 {
        if self.dice.one_in(2) { self.shard_other_than(0) } else { 0 }
    }

    /// Any other shard.
    pub(super) fn shard_other_than(&mut self, shard: u64) -> u64 {
        (shard + self.dice.between(1, self.setup.masters - 1)) % self.setup.masters
    }

    /// A node that the operator believes to be a master.
    pub(super) fn master(&mut self) -> String {
        let shard = self.shard();
        self.master_of(shard)
    }

    /// The node that the operator believes to be the master of this shard.
    pub(super) fn master_of(&self, shard: u64) -> String {
        self.setup.name(shard, self.roles.master_positions[shard as usize])
    }

    /// A node that is a replica at first; a master if there are no replicas.
    pub(super) fn replica(&mut self) -> String {
        let shard = self.shard();
        self.setup.name(shard, self.dice.between(1, self.setup.replicas).min(self.setup.replicas))
    }

    /// A node that is a replica of the busy shard at first; any node if that shard has no replica.
    pub(super) fn busy_replica(&mut self) -> String {
        if self.setup.busy_replicas.is_empty() {
            self.member()
        } else {
            self.dice.pick(&self.setup.busy_replicas)
        }
    }

    /// Any node of the cluster.
    pub(super) fn member(&mut self) -> String {
        format!("n{}", self.dice.between(1, self.setup.members()))
    }

    /// A node of the cluster with another name than `node`.
    pub(super) fn peer_of(&mut self, node: &str) -> String {
        let names = (1..=self.setup.members()).map(|number| format!("n{number}"));
        self.dice.pick(&names.filter(|name| name != node).collect::<Vec<_>>())
    }

    /// Returns the timeline and the end of the run, which leaves the cluster the time that the invariants allow.
    pub(super) fn finish(mut self) -> (Vec<Value>, String) {
        let timeout_ms = self.setup.timeout_ms;
        // Safety needs no long wait, and most runs do without it.
        let recovery_ms = if self.dice.one_in(self.setup.theme.recovery_rarity) {
            3 * self.setup.heartbeat_round_ms() + 4 * timeout_ms
        } else {
            1
        };
        self.start_after_all(self.pace_ms() + 2500);
        // Clients cost more than the nodes do, and show nothing new while the cluster settles.
        if !self.setup.clients.is_empty() {
            self.add_for(json!({ "pause": self.setup.clients }), recovery_ms);
        }
        (self.entries, ms(self.now_ms + recovery_ms + 1))
    }
}
