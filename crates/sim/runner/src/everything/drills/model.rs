//! The cluster as it must be after the drills so far, and the writes that change its keys.

use rcsim_scenario::{Expectation, ReplyPattern};

use super::steps::{REPLY_MS, demand, demand_in_any_form, demand_in_session, demand_ok};
use crate::everything::actions::{equals, fails_with, is_master, is_replica};
use crate::everything::script::Script;

/// The first value of the counters. All later values have as many digits, so none is a prefix of another.
const FIRST_COUNT: u64 = 1000;

/// The TTL of the counters, in seconds.
const COUNTER_LIFE_S: u64 = 1_000_000;

/// A slot that has no keys, and a key name in that slot.
pub(super) const EMPTY_SLOT: (u16, &str) = (2, "spare53081");

/// A key in slot 3, which stays with the first shard.
const EXPIRING_KEY: &str = "brief7092";

/// The expected roles, slot owners and keys. A `slot` argument is the index of a busy slot.
pub(in crate::everything) struct Model {
    /// The first shards, and at times a new one that owns at most one busy slot.
    pub(super) shards: Vec<Shard>,
    pub(super) slots: [BusySlot; 2],
    /// The shard that owns [`EMPTY_SLOT`].
    pub(super) empty_slot_shard: usize,
    /// Whether any replica has asked for votes.
    pub(super) has_had_election: bool,
    /// An empty node that is not a member yet.
    pub(super) newcomer: Option<String>,
}

#[derive(Clone)]
pub(super) struct Shard {
    pub(super) master: String,
    pub(super) replicas: Vec<String>,
}

/// A slot with two keys: a counter with a TTL, which shows a lost or repeated write, and a flag, which is created and
/// removed in turn.
#[derive(Clone, Copy, Default)]
pub(super) struct BusySlot {
    pub(super) shard: usize,
    pub(super) count: u64,
    /// Whether the owner may have a stale "owner stopped claiming" flag, with which any claim wins (W-SL-01).
    pub(super) may_look_unclaimed: bool,
    has_flag: bool,
    /// The earliest time at which the counter got its TTL, in ms.
    ttl_start_ms: u64,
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
            slots: [BusySlot::default(); 2],
            empty_slot_shard: 0,
            has_had_election: false,
            newcomer: (setup.extra > 0).then(|| "e1".to_owned()),
        };
        (0..model.slots.len()).for_each(|slot| model.refill(script, slot));
        model.write(script);
        model
    }

    /// Gives a slot that has no keys its counter.
    pub(super) fn refill(&mut self, script: &mut Script<'_, '_>, slot: usize) {
        let counter = counter(script, slot);
        let line = script.dice.pick(&[
            format!("SET {counter} {FIRST_COUNT} EX {COUNTER_LIFE_S} NX"),
            format!("SETEX {counter} {COUNTER_LIFE_S} {FIRST_COUNT}"),
        ]);
        demand_ok(script, self.owner(slot), &line);
        let ttl_start_ms = script.time_bounds_ms().0;
        self.slots[slot] = BusySlot { count: FIRST_COUNT, has_flag: false, ttl_start_ms, ..self.slots[slot] };
    }

    /// The master that owns a busy slot.
    pub(super) fn owner(&self, slot: usize) -> &str {
        &self.shards[self.slots[slot].shard].master
    }

    /// The shard that owns the first busy slot.
    pub(super) fn busy_shard(&self) -> &Shard {
        &self.shards[self.slots[0].shard]
    }

    /// A shard, mostly one that owns a busy slot.
    pub(super) fn draw_shard(&self, script: &mut Script<'_, '_>) -> usize {
        let any = script.dice.between(0, script.setup.masters - 1) as usize;
        script.dice.pick(&[self.slots[0].shard, self.slots[0].shard, self.slots[1].shard, any])
    }

    /// One of the first shards, but not this one.
    pub(super) fn draw_other_shard(&self, script: &mut Script<'_, '_>, shard: usize) -> usize {
        script.shard_other_than(shard as u64) as usize
    }

    /// A shard as from [`Model::draw_shard`] with one of its replicas; `None` if it has no replica.
    pub(super) fn draw_replica(&self, script: &mut Script<'_, '_>) -> Option<(usize, String)> {
        let shard = self.draw_shard(script);
        Some((shard, self.shards[shard].draw_replica(script)?))
    }

    pub(super) fn nodes(&self) -> Vec<String> {
        self.shards.iter().flat_map(Shard::nodes).collect()
    }

    pub(super) fn nodes_except(&self, node: &str) -> Vec<String> {
        self.nodes().into_iter().filter(|other| other != node).collect()
    }

    pub(super) fn replicas(&self) -> Vec<String> {
        self.shards.iter().flat_map(|shard| shard.replicas.clone()).collect()
    }

    /// The number of keys that the nodes of a shard have.
    pub(super) fn key_count(&self, shard: usize) -> u64 {
        self.slots.iter().filter(|slot| slot.shard == shard).map(BusySlot::key_count).sum()
    }

    /// Changes the keys of both busy slots.
    pub(super) fn write(&mut self, script: &mut Script<'_, '_>) {
        for slot in 0..self.slots.len() {
            self.increment(script, slot);
        }
        let slot = script.dice.pick(&[0, 1]);
        if script.dice.one_in(4) {
            self.renew_ttl(script, slot);
        }
        let flag = script.setup.busy.key(slot, "flag");
        let owner = self.owner(slot);
        let deletion =
            script.dice.pick(&[format!("DEL {flag}"), format!("UNLINK {flag}"), format!("PEXPIRE {flag} 5")]);
        let line = if self.slots[slot].has_flag { deletion } else { format!("INCR {flag}") };
        demand(script, owner, &line, equals("1"));
        // The next cron run finds the expired key.
        script.wait(if line.starts_with("PEXPIRE") { 150 } else { 0 });
        self.slots[slot].has_flag ^= true;
    }

    pub(super) fn increment(&mut self, script: &mut Script<'_, '_>, slot: usize) {
        self.slots[slot].count += 1;
        let line = format!("INCR {}", counter(script, slot));
        demand(script, self.owner(slot), &line, self.slots[slot].value());
    }

    pub(super) fn renew_ttl(&mut self, script: &mut Script<'_, '_>, slot: usize) {
        let line = format!("EXPIRE {} {COUNTER_LIFE_S}", counter(script, slot));
        demand(script, self.owner(slot), &line, equals("1"));
        self.slots[slot].ttl_start_ms = script.time_bounds_ms().0;
    }

    /// Reads the counter of a slot at its owner.
    pub(super) fn read(&self, script: &mut Script<'_, '_>, slot: usize) {
        demand(script, self.owner(slot), &format!("GET {}", counter(script, slot)), self.slots[slot].value());
    }

    /// Demands that the owner of the first busy slot refuses a write with this error.
    pub(super) fn fail_to_write(&self, script: &mut Script<'_, '_>, error: &str) {
        let owner = self.owner(0);
        let key = counter(script, 0);
        match script.setup.has_binaries() {
            true => demand_in_any_form(script, owner, &[], ["INCR", &key], &format!("{error} ")),
            false => demand(script, owner, &format!("INCR {key}"), fails_with(error)),
        }
    }

    /// Writes a key into the first busy slot that the model does not count, because the drill must lose it.
    pub(super) fn write_doomed_key(&self, script: &mut Script<'_, '_>) {
        demand_ok(script, self.owner(0), &format!("SET {} 1", script.setup.busy.key(0, "doomed")));
    }

    /// Writes a key that is gone on all nodes before the cluster has settled.
    pub(super) fn write_expiring_key(&self, script: &mut Script<'_, '_>) {
        let life_ms = script.dice.between(REPLY_MS, 600);
        demand_ok(script, &self.shards[0].master, &format!("SET {EXPIRING_KEY} 1 PX {life_ms}"));
    }

    /// Increments the counter of the first busy slot, and demands that WAIT then counts exactly this many replicas.
    pub(super) fn increment_and_wait(
        &mut self,
        script: &mut Script<'_, '_>,
        replica_count: usize,
        timeout_ms: u64,
    ) {
        self.slots[0].count += 1;
        let needed = script.dice.pick(&[self.busy_shard().replicas.len(), 9]);
        let lines = [format!("INCR {}", counter(script, 0)), format!("WAIT {needed} {timeout_ms}")];
        demand_in_session(script, self.owner(0), &[&lines[0], &lines[1]], &replica_count.to_string());
        script.wait(timeout_ms + 100);
    }
}

impl BusySlot {
    pub(super) fn key_count(&self) -> u64 {
        1 + u64::from(self.has_flag)
    }

    /// The counter, as an expected reply.
    pub(super) fn value(&self) -> ReplyPattern {
        equals(self.count)
    }

    /// The least and the greatest TTL that the counter can have at the time of the last entry, in seconds.
    pub(super) fn ttl_bounds_s(&self, script: &Script<'_, '_>) -> [u64; 2] {
        let (earliest_ms, latest_ms) = script.time_bounds_ms();
        // Both earliest times are sums of the same fixed waits, so their difference has certainly passed.
        let passed_s = [latest_ms, earliest_ms].map(|now_ms| (now_ms - self.ttl_start_ms) / 1000);
        [COUNTER_LIFE_S.saturating_sub(passed_s[0] + 2), COUNTER_LIFE_S.saturating_sub(passed_s[1]) + 1]
    }
}

impl Shard {
    pub(super) fn nodes(&self) -> Vec<String> {
        [std::slice::from_ref(&self.master), &self.replicas].concat()
    }

    pub(super) fn draw_replica(&self, script: &mut Script<'_, '_>) -> Option<String> {
        (!self.replicas.is_empty()).then(|| script.dice.pick(&self.replicas))
    }

    pub(super) fn replicas_except(&self, replica: &str) -> Vec<String> {
        self.replicas.iter().filter(|other| *other != replica).cloned().collect()
    }

    /// Swaps the roles of the master and one of its replicas.
    pub(super) fn promote(&mut self, replica: &str) {
        let old_master = std::mem::replace(&mut self.master, replica.to_owned());
        self.replicas.retain(|node| node != replica);
        self.replicas.push(old_master);
    }

    /// The role of each node, as expectations.
    pub(super) fn roles(&self) -> impl Iterator<Item = Expectation> {
        let replica = |node: &String| is_replica(node, Some(&self.master));
        self.replicas.iter().map(replica).chain([is_master(&self.master)])
    }
}

/// The name of the counter in a busy slot.
pub(super) fn counter(script: &Script<'_, '_>, slot: usize) -> String {
    script.setup.busy.key(slot, "counter")
}
