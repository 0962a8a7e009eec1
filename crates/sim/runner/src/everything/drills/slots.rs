//! Drills in which a slot gets another owner.

use rcsim_protocol::Change;
use rcsim_scenario::Action;

use super::comparison::compare;
use super::failovers::{lose_master, wait_for_earlier_elections};
use super::manual_failovers::promote;
use super::membership::{meet, replicate};
use super::model::{EMPTY_SLOT, Model, Shard, counter};
use super::steps::{
    PORT, REPLY_MS, demand, demand_error, demand_in_session, demand_late_error, demand_of_all, demand_ok,
    demand_redirection, heal, restart_at_once, separate, settle, wait_until,
};
use crate::everything::actions::{LinkFault, equals, event, host, is_master, pause};
use crate::everything::script::Script;

const MIGRATE_TIMEOUT_MS: u64 = 200;

/// A busy slot that is marked as migrating and importing.
struct OpenSlot {
    /// The index of the busy slot.
    slot: usize,
    number: u16,
    source: String,
    target: String,
    target_shard: usize,
}

impl OpenSlot {
    fn open(script: &mut Script<'_, '_>, model: &Model, slot: usize, target_shard: usize) -> OpenSlot {
        let source = model.owner(slot).to_owned();
        let target = model.shards[target_shard].master.clone();
        let number = script.setup.busy.number(slot);
        demand_ok(script, &target, &format!("CLUSTER SETSLOT {number} IMPORTING id-of:{source}"));
        demand_ok(script, &source, &format!("CLUSTER SETSLOT {number} MIGRATING id-of:{target}"));
        OpenSlot { slot, number, source, target, target_shard }
    }

    /// The command that migrates these keys. Options begin with a space.
    fn migration(&self, script: &Script<'_, '_>, options: &str, names: &[&str]) -> String {
        let keys: Vec<String> = names.iter().map(|name| script.setup.busy.key(self.slot, name)).collect();
        // The two spaces enclose the empty key name that KEYS requires.
        format!(
            "MIGRATE ip-of:{0} port-of:{0}  0 {MIGRATE_TIMEOUT_MS}{options} KEYS {1}",
            self.target,
            keys.join(" ")
        )
    }

    fn migrate_all(&self, script: &mut Script<'_, '_>, options: &str) {
        demand_ok(script, &self.source, &self.migration(script, options, &["flag", "counter"]));
    }

    /// Tells these nodes of the new owner.
    fn assign(&self, script: &mut Script<'_, '_>, model: &mut Model, nodes: &[&str]) {
        for node in nodes {
            demand_ok(script, node, &format!("CLUSTER SETSLOT {} NODE id-of:{}", self.number, self.target));
        }
        model.slots[self.slot].shard = self.target_shard;
    }

    /// A first attempt to migrate the counter leaves it on the source (MG-5, MG-8). The target may have a copy.
    fn fail_to_migrate(&self, script: &mut Script<'_, '_>, model: &mut Model) {
        let source = &self.source;
        let plain = self.migration(script, "", &["counter"]);
        demand(script, source, &self.migration(script, "", &["missing"]), equals("NOKEY"));
        match script.dice.between(0, 2) {
            0 => {
                demand_ok(script, source, &self.migration(script, " COPY", &["counter"]));
                let both = self.migration(script, "", &["counter", "flag"]);
                demand_error(script, source, &both, "ERR Target instance replied with error: BUSYKEY");
            }
            1 => {
                script.add_for(LinkFault::reset_and_refuse().between(source, &self.target), 100);
                script.wait(10);
                demand_error(script, source, &plain, "IOERR");
            }
            _ => {
                script.add_for(pause(host(&self.target)), 3 * MIGRATE_TIMEOUT_MS / 2);
                demand_error(script, source, &plain, "IOERR");
                script.wait(2 * MIGRATE_TIMEOUT_MS);
            }
        }
        model.increment(script, self.slot);
    }

    /// The counter has moved, and only a client that asks may use it on the target (RD-8, RD-9, RD-13, RD-14).
    fn use_moved_key(&self, script: &mut Script<'_, '_>, model: &mut Model) {
        let key = counter(script, self.slot);
        let number = self.number;
        let increment = format!("INCR {key}");
        let refused =
            script.dice.pick(&[format!("GET {key}"), increment.clone(), format!("EVAL return(1) 1 {key}")]);
        demand_error(script, &self.source, &refused, &format!("ASK {number} "));
        demand_error(script, &self.target, &refused, &format!("MOVED {number} "));
        demand_redirection(script, &self.source, &key, &format!("ASK {number}"), (&self.target, PORT));
        model.slots[self.slot].count += 1;
        let lines = script
            .dice
            .pick(&[vec!["ASKING", &increment], vec!["ASKING", "MULTI", "PING", &increment, "EXEC"]]);
        demand_in_session(script, &self.target, &lines, &model.slots[self.slot].count.to_string());
    }
}

/// A busy slot moves to another shard, perhaps at the second attempt. An end of the move may restart half way.
pub(super) fn move_slot(script: &mut Script<'_, '_>, model: &mut Model) {
    let slot = script.dice.pick(&[0, 1]);
    let restarts = script.setup.has_aof() && script.dice.one_in(2);
    if !restarts {
        let arguments = format!("BLPOP '{}' 0", script.setup.busy.key(slot, "queue"));
        demand_late_error(
            script,
            model.owner(slot),
            &arguments,
            &format!("MOVED {} ", script.setup.busy.number(slot)),
        );
    }
    let is_unheard = script.dice.one_in(3);
    if is_unheard {
        // The source ignores an UPDATE message unless the target takes a new epoch (PK-24, EP-3).
        script.command(model.owner(slot), "CLUSTER BUMPEPOCH");
        script.wait(script.setup.heartbeat_round_ms());
    }
    let target_shard = model.draw_other_shard(script, model.slots[slot].shard);
    let open = OpenSlot::open(script, model, slot, target_shard);
    let fails_first = script.dice.one_in(2);
    if fails_first {
        open.fail_to_migrate(script, model);
    }
    open.migrate_all(script, if fails_first { " REPLACE" } else { "" });
    let source = &*open.source;
    let target = &*open.target;
    if restarts {
        let end = script.dice.pick(&[source, target]);
        restart_at_once(script, end);
        settle(script);
    }
    open.use_moved_key(script, model);
    if is_unheard {
        // Only an UPDATE message can tell the source of the new owner (PK-16.2).
        separate(script, source, &[target]);
        open.assign(script, model, &[target]);
        wait_until(script, event("slots-moved", Some(source), None));
        script.mark();
        script.wait(REPLY_MS);
        // Other views may not agree yet: a claim that the source sent before it knew can still win the slot back there.
        let read = format!("GET {}", counter(script, slot));
        demand_error(script, source, &read, &format!("MOVED {} ", open.number));
        heal(script);
        open.assign(script, model, &[source]);
    } else {
        // Like redis-cli, an operator may tell the other masters too.
        let masters: Vec<String> = model.shards.iter().map(|shard| shard.master.clone()).collect();
        let others = masters.iter().map(|it| &**it).filter(|it| ![source, target].contains(it));
        let mut told: Vec<&str> = vec![target, source];
        for other in others {
            if script.dice.one_in(2) {
                told.push(other);
            }
        }
        open.assign(script, model, &told);
    }
}

/// An operator cancels a slot move before any key has moved. One end is replaced before it gets the command.
pub(super) fn cancel_slot_move(script: &mut Script<'_, '_>, model: &mut Model) {
    let slot = script.dice.pick(&[0, 1]);
    let source_shard = model.slots[slot].shard;
    let target_shard = model.draw_other_shard(script, source_shard);
    let cancel =
        format!("CLUSTER SETSLOT {} STABLE", OpenSlot::open(script, model, slot, target_shard).number);
    let (first, last) = script.dice.pick(&[(source_shard, target_shard), (target_shard, source_shard)]);
    // A target that still imports the slot would ignore the source's successor (W-MI-01).
    demand_ok(script, &model.shards[first].master, &cancel);
    if let Some(replica) = model.shards[last].replicas.first().cloned() {
        wait_for_earlier_elections(script, model);
        promote(script, model, last, &replica, "");
        settle(script);
    }
    demand_ok(script, &model.shards[last].master, &cancel);
}

/// Another master takes both busy slots without their keys, which the old owners must delete (SO-11).
pub(super) fn seize_slots(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.slots[0].shard;
    // Redis 7.0 leaves the keys on replicas and in the append-only file (W-X-12).
    let keeps_copies = script.setup.has_aof() || !model.shards[shard].replicas.is_empty();
    if model.slots[1].shard != shard
        || (keeps_copies && !script.setup.version.has(Change::LostKeysArePropagated))
    {
        return;
    }
    let thief_shard = model.draw_other_shard(script, shard);
    let thief = &model.shards[thief_shard].master;
    script.command(thief, "CLUSTER BUMPEPOCH");
    script.wait(20);
    for slot in 0..model.slots.len() {
        script.command(
            thief,
            &format!("CLUSTER SETSLOT {} NODE id-of:{thief}", script.setup.busy.number(slot)),
        );
    }
    settle(script);
    for slot in 0..model.slots.len() {
        model.slots[slot].shard = thief_shard;
        model.refill(script, slot);
    }
}

/// A master assigns itself a slot whose owner has a higher epoch. Nobody may follow it, and it must yield (EP-5, MIG-8).
pub(super) fn claim_with_old_epoch(script: &mut Script<'_, '_>, model: &mut Model) {
    let slot = script.dice.pick(&[0, 1]);
    if model.slots[slot].may_look_unclaimed {
        return;
    }
    let claimant = &model.shards[model.draw_other_shard(script, model.slots[slot].shard)].master;
    script.command(model.owner(slot), "CLUSTER BUMPEPOCH");
    script.wait(script.setup.heartbeat_round_ms());
    let line = format!("CLUSTER SETSLOT {} NODE id-of:{claimant}", script.setup.busy.number(slot));
    demand_ok(script, claimant, &line);
}

/// All nodes delete a slot, its owner first, and another master adds it. Meanwhile nobody serves the slot (RD-2, ST-3).
pub(super) fn reassign_empty_slot(script: &mut Script<'_, '_>, model: &mut Model) {
    let owner = model.shards[model.empty_slot_shard].master.clone();
    let (slot, key) = EMPTY_SLOT;
    let arguments = script.dice.pick(&[format!("SLOTS {slot}"), format!("SLOTSRANGE {slot} {slot}")]);
    demand_ok(script, &owner, &format!("CLUSTER DEL{arguments}"));
    let mut others = model.nodes_except(&owner);
    if script.setup.version.has(Change::ReplicasRefuseSlots) {
        others.retain(|node| model.shards.iter().any(|shard| shard.master == *node));
    }
    demand_of_all(script, &others, &format!("CLUSTER DEL{arguments}"), equals("OK"));
    demand_error(script, &owner, &format!("GET {key}"), "CLUSTERDOWN Hash slot not served");
    match script.setup.requires_full_coverage() {
        true => model.fail_to_write(script, "CLUSTERDOWN"),
        false => model.write(script),
    }
    model.empty_slot_shard = model.draw_other_shard(script, model.empty_slot_shard);
    demand_ok(script, &model.shards[model.empty_slot_shard].master, &format!("CLUSTER ADD{arguments}"));
}

/// An empty master joins, and must not disturb a failover or a slot move. Then it gets a slot, gives the slot away
/// again, and ends as a replica.
pub(super) fn add_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(newcomer) = model.newcomer.take() else { return };
    meet(script, &model.nodes(), &newcomer);
    model.shards.push(Shard { master: newcomer.clone(), replicas: Vec::new() });
    settle(script);
    match script.dice.between(0, 3) {
        0 => lose_master(script, model),
        1 => move_slot(script, model),
        2 => {
            let length_ms = 3 * script.setup.timeout_ms + 2000;
            script.add_for(Action::Crash(host(&newcomer)), length_ms);
            script.wait(length_ms);
        }
        _ => (),
    }
    settle(script);
    let slot = script.dice.pick(&[0, 1]);
    let open = OpenSlot::open(script, model, slot, model.shards.len() - 1);
    open.migrate_all(script, "");
    open.assign(script, model, &[&open.target, &open.source]);
    settle(script);
    compare(script, model);
    model.write(script);

    let shard = script.dice.between(0, script.setup.masters - 1) as usize;
    let open = OpenSlot::open(script, model, slot, shard);
    open.migrate_all(script, "");
    // The target's claim may demote the source at once, which would then refuse the command (MIG-1).
    let told = script.dice.pick(&[vec![&*open.target], vec![&open.source, &open.target]]);
    open.assign(script, model, &told);
    model.slots[slot].may_look_unclaimed |= told.len() > 1;
    model.shards.pop();
    if script.setup.allows_replica_migration() {
        model.shards[shard].replicas.push(newcomer.clone());
    } else {
        settle(script);
        script.check(vec![is_master(&newcomer)]);
        replicate(script, model, newcomer.clone(), shard);
    }
    // The restart clears a stale "owner stopped claiming" flag (W-SL-01).
    script.wait(200);
    script.add_for(Action::Crash(host(&newcomer)), 10);
}
