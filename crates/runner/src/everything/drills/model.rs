//! The cluster as it must be after the drills so far, and the entries that compare the real cluster with it.

use serde_json::{Value, json};

use super::{REPLY_MS, demand, demand_in_session};
use crate::everything::script::Script;
use crate::everything::setup::BUSY_PREFIXES;

/// The first value of the counters. All later values have as many digits, so none is a prefix of another.
const FIRST_COUNT: u64 = 1000;

/// The expected roles, slot owners and keys.
pub(super) struct Model {
    pub(super) shards: Vec<Shard>,
    /// Slots 0 and 1.
    pub(super) slots: [BusySlot; 2],
    /// The shard that owns slot 2, which has no keys.
    pub(super) empty_slot_shard: usize,
    /// Whether any replica has asked for votes.
    pub(super) has_had_election: bool,
}

pub(super) struct Shard {
    pub(super) master: String,
    pub(super) replicas: Vec<String>,
}

/// A slot with two keys: a counter with a TTL, which shows a lost or repeated write, and a flag, which is set and
/// deleted in turn.
pub(super) struct BusySlot {
    pub(super) shard: usize,
    pub(super) count: u64,
    has_flag: bool,
}

impl Model {
    /// The cluster at its start, after the first writes.
    pub(super) fn fill(script: &mut Script<'_, '_>) -> Model {
        let setup = script.setup;
        let shard = |shard| Shard {
            master: setup.name(shard, 0),
            replicas: (1..=setup.replicas).map(|position| setup.name(shard, position)).collect(),
        };
        let mut model = Model {
            shards: (0..setup.masters).map(shard).collect(),
            slots: [(); 2].map(|()| BusySlot { shard: 0, count: FIRST_COUNT, has_flag: false }),
            empty_slot_shard: 0,
            has_had_election: false,
        };
        for slot in 0..model.slots.len() {
            let line = format!("SET {} {FIRST_COUNT} EX 1000000", key(slot, "counter"));
            demand(script, model.owner(slot), &line, json!("OK"));
        }
        model.write(script);
        model
    }

    /// The master that owns a busy slot.
    pub(super) fn owner(&self, slot: usize) -> &str {
        &self.shards[self.slots[slot].shard].master
    }

    /// A shard, mostly one that owns a busy slot.
    pub(super) fn draw_shard(&self, script: &mut Script<'_, '_>) -> usize {
        let any = script.dice.pick(&Vec::from_iter(0..self.shards.len()));
        script.dice.pick(&[self.slots[0].shard, self.slots[0].shard, self.slots[1].shard, any])
    }

    pub(super) fn draw_other_shard(&self, script: &mut Script<'_, '_>, shard: usize) -> usize {
        script.shard_other_than(shard as u64) as usize
    }

    /// A shard as from [`Model::draw_shard`] with one of its replicas; `None` if it has no replica.
    pub(super) fn draw_replica(&self, script: &mut Script<'_, '_>) -> Option<(usize, String)> {
        let shard = self.draw_shard(script);
        let replicas = &self.shards[shard].replicas;
        (!replicas.is_empty()).then(|| (shard, script.dice.pick(replicas)))
    }

    pub(super) fn nodes(&self) -> Vec<String> {
        self.shards.iter().flat_map(Shard::nodes).collect()
    }

    /// Changes the keys of both busy slots.
    pub(super) fn write(&mut self, script: &mut Script<'_, '_>) {
        for slot in 0..self.slots.len() {
            self.increment(script, slot);
        }
        let slot = script.dice.pick(&[0, 1]);
        let (flag, owner) = (key(slot, "flag"), self.owner(slot));
        match self.slots[slot].has_flag {
            true => demand(script, owner, &format!("DEL {flag}"), json!("1")),
            false => demand(script, owner, &format!("SET {flag} up"), json!("OK")),
        }
        self.slots[slot].has_flag ^= true;
    }

    pub(super) fn increment(&mut self, script: &mut Script<'_, '_>, slot: usize) {
        self.slots[slot].count += 1;
        let (line, count) = (format!("INCR {}", key(slot, "counter")), self.slots[slot].count);
        demand(script, self.owner(slot), &line, json!(count.to_string()));
    }

    /// Writes a key that is gone on all nodes before the cluster has settled.
    pub(super) fn write_expiring_key(&self, script: &mut Script<'_, '_>) {
        // The key `b` is in slot 3300, which stays with the first shard.
        let life_ms = script.dice.between(REPLY_MS, 600);
        demand(script, &self.shards[0].master, &format!("SET b 1 PX {life_ms}"), json!("OK"));
    }

    /// Increments the counter of slot 0, and demands that WAIT then counts exactly this many replicas.
    pub(super) fn increment_and_wait(&mut self, script: &mut Script<'_, '_>, replica_count: usize) {
        self.slots[0].count += 1;
        let lines = [&*format!("INCR {}", key(0, "counter")), "WAIT 9 100"];
        demand_in_session(script, self.owner(0), &lines, &replica_count.to_string());
        script.wait(200);
    }

    /// Compares a settled cluster with the model.
    pub(super) fn verify(&self, script: &mut Script<'_, '_>) {
        let shards = self.slots.iter().map(|slot| slot.shard).chain([self.empty_slot_shard]);
        let owners = shards.enumerate().map(|(slot, shard)| {
            json!({ "owner": { "slots": slot.to_string(), "is": self.shards[shard].master } })
        });
        script.check(self.shards.iter().flat_map(Shard::roles).chain(owners).collect());
        for (index, shard) in self.shards.iter().enumerate() {
            let owned = self.slots.iter().filter(|slot| slot.shard == index);
            let key_count: u64 = owned.map(|slot| 1 + u64::from(slot.has_flag)).sum();
            script.add(json!({ "command": { "node": shard.nodes(), "argv": ["DBSIZE"] } }));
            script.expect("reply", json!(key_count.to_string()));
        }
        let slot = script.dice.pick(&[0, 1]);
        let counter = key(slot, "counter");
        demand(script, self.owner(slot), &format!("TTL {counter}"), json!({ "at-least": 1 }));
        let others: Vec<String> = self.nodes().into_iter().filter(|node| node != self.owner(slot)).collect();
        let (command, node) = (script.dice.pick(&["GET", "INCR"]), script.dice.pick(&others));
        demand(script, &node, &format!("{command} {counter}"), json!({ "error": format!("MOVED {slot} ") }));
        for replica in &self.shards[self.slots[0].shard].replicas {
            self.verify_replica(script, replica, "GET", 0);
        }
        if let Some((_, replica)) = self.draw_replica(script) {
            self.verify_replica(script, &replica, command, slot);
        }
    }

    /// A replica serves a READONLY client the keys of its own master, and nothing else (RD-10).
    fn verify_replica(&self, script: &mut Script<'_, '_>, replica: &str, command: &str, slot: usize) {
        let has_slot = self.shards[self.slots[slot].shard].replicas.iter().any(|node| node == replica);
        let reply = match has_slot && command == "GET" {
            true => self.slots[slot].count.to_string(),
            false => format!("MOVED {slot} "),
        };
        demand_in_session(
            script,
            replica,
            &["READONLY", &format!("{command} {}", key(slot, "counter"))],
            &reply,
        );
    }
}

impl Shard {
    pub(super) fn nodes(&self) -> Vec<String> {
        [std::slice::from_ref(&self.master), &self.replicas].concat()
    }

    /// Swaps the roles of the master and one of its replicas.
    pub(super) fn promote(&mut self, replica: &str) {
        let old_master = std::mem::replace(&mut self.master, replica.to_owned());
        self.replicas.retain(|node| node != replica);
        self.replicas.push(old_master);
    }

    /// The role of each node, as expectations.
    fn roles(&self) -> impl Iterator<Item = Value> {
        let replica = |node| json!({ "role": { "node": node, "is": "replica", "of": self.master } });
        self.replicas.iter().map(replica).chain([json!({ "role": { "node": self.master, "is": "master" } })])
    }
}

/// The name of a key in a busy slot.
pub(super) fn key(slot: usize, name: &str) -> String {
    format!("{{{}:0}}:{name}", BUSY_PREFIXES[slot])
}
