//! Drills in which an operator moves a slot or a replica.

use rcsim_protocol::Change;
use serde_json::json;

use super::failovers::{promote, wait_for_earlier_elections};
use super::model::{Model, key};
use super::restarts::restart_at_once;
use super::{REPLY_MS, demand, demand_in_session, settle, wait_until};
use crate::everything::script::Script;

/// A busy slot moves to another shard. With append-only files, an end of the move may restart half way.
pub(super) fn move_slot(script: &mut Script<'_, '_>, model: &mut Model) {
    let (slot, restarts) = (script.dice.pick(&[0, 1]), script.setup.has_aof() && script.dice.one_in(2));
    if !restarts {
        block_a_client(script, model, slot);
    }
    let target_shard = open_slot(script, model, slot);
    let (source, target) = (model.owner(slot).to_owned(), model.shards[target_shard].master.clone());
    let (counter, flag) = (key(slot, "counter"), key(slot, "flag"));
    // The two spaces enclose the empty key name that KEYS requires.
    let migrate = format!("MIGRATE ip-of:{target} port-of:{target}  0 1000 KEYS {counter} {flag}");
    demand(script, &source, &migrate, json!("OK"));
    if restarts {
        let end = script.dice.pick(&[&source, &target]);
        restart_at_once(script, end);
        settle(script);
    }
    demand(script, &source, &format!("GET {counter}"), json!({ "error": format!("ASK {slot} ") }));
    demand_in_session(
        script,
        &target,
        &["ASKING", &format!("GET {counter}")],
        &model.slots[slot].count.to_string(),
    );
    for node in [&target, &source] {
        demand(script, node, &format!("CLUSTER SETSLOT {slot} NODE id-of:{target}"), json!("OK"));
    }
    model.slots[slot].shard = target_shard;
}

/// An operator cancels a slot move before any key has moved. One end is replaced before it gets the command.
pub(super) fn cancel_slot_move(script: &mut Script<'_, '_>, model: &mut Model) {
    let slot = script.dice.pick(&[0, 1]);
    let target_shard = open_slot(script, model, slot);
    let (source_shard, cancel) = (model.slots[slot].shard, format!("CLUSTER SETSLOT {slot} STABLE"));
    let (first, last) = script.dice.pick(&[(source_shard, target_shard), (target_shard, source_shard)]);
    // A target that still imports the slot would ignore the source's successor (W-MI-01).
    demand(script, &model.shards[first].master, &cancel, json!("OK"));
    if let Some(replica) = model.shards[last].replicas.first().cloned() {
        wait_for_earlier_elections(script, model);
        promote(script, model, last, &replica, "");
        settle(script);
    }
    demand(script, &model.shards[last].master, &cancel, json!("OK"));
}

/// Starts a client that waits for a key of a slot, and must be redirected when the slot has moved.
fn block_a_client(script: &mut Script<'_, '_>, model: &Model, slot: usize) {
    script.redis_cli(&format!("-h {} BLPOP '{}' 0", model.owner(slot), key(slot, "queue")));
    script.expect("prints", json!([format!("MOVED {slot} ")]));
    script.wait(REPLY_MS);
}

/// Marks a busy slot as importing and migrating; returns the shard of the target.
fn open_slot(script: &mut Script<'_, '_>, model: &Model, slot: usize) -> usize {
    let target_shard = model.draw_other_shard(script, model.slots[slot].shard);
    let (source, target) = (model.owner(slot), &model.shards[target_shard].master);
    demand(script, target, &format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}"), json!("OK"));
    demand(script, source, &format!("CLUSTER SETSLOT {slot} MIGRATING id-of:{target}"), json!("OK"));
    target_shard
}

/// All nodes delete slot 2, its owner first, and another master adds it.
pub(super) fn reassign_empty_slot(script: &mut Script<'_, '_>, model: &mut Model) {
    let owner = model.shards[model.empty_slot_shard].master.clone();
    demand(script, &owner, "CLUSTER DELSLOTS 2", json!("OK"));
    let others: Vec<String> = model.nodes().into_iter().filter(|node| *node != owner).collect();
    script.add(json!({ "command": { "node": others, "argv": ["CLUSTER", "DELSLOTS", "2"] } }));
    script.wait(REPLY_MS);
    model.empty_slot_shard = model.draw_other_shard(script, model.empty_slot_shard);
    demand(script, &model.shards[model.empty_slot_shard].master, "CLUSTER ADDSLOTS 2", json!("OK"));
}

/// A replica joins another shard.
pub(super) fn change_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.draw_shard(script);
    let old_shard = model.draw_other_shard(script, shard);
    let (from, to) = script.dice.pick(&[(old_shard, shard), (old_shard, shard), (shard, old_shard)]);
    let Some(replica) = model.shards[from].replicas.pop() else { return };
    replicate(script, model, replica, to);
}

/// All nodes forget a replica, which keeps running and must stay out. Then it is reset, and joins as a new node.
pub(super) fn rejoin(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, node)) = model.draw_replica(script) else { return };
    model.shards[shard].replicas.retain(|replica| *replica != node);
    let members = model.nodes();
    // Some versions let a forgotten node meet the others again, so it is reset first (DV-9).
    if script.setup.version.has(Change::MeetIsRepeated) {
        demand(script, &node, "CLUSTER RESET SOFT", json!("OK"));
    }
    script.add(
        json!({ "command": { "node": members, "argv": ["CLUSTER", "FORGET", format!("id-of:{node}")] } }),
    );
    script.wait(2 * script.setup.timeout_ms + 1000);
    script.add(json!({ "command": { "node": members, "argv": ["CLUSTER", "INFO"] } }));
    script.expect("reply", json!({ "contains": format!("cluster_known_nodes:{}", members.len()) }));
    demand(script, &node, "CLUSTER RESET HARD", json!("OK"));
    let member = script.dice.pick(&members);
    let (from, to) = script.dice.pick(&[(&node, &member), (&member, &node)]);
    if script.dice.one_in(2) {
        // A handshake outlasts refused connections for at least a second (HS-8).
        script.add_for(json!({ "network": { "between": [from, to], "refuse": true } }), 400);
    }
    demand(script, from, &format!("CLUSTER MEET ip-of:{to} port-of:{to}"), json!("OK"));
    script.wait(1000);
    script.mark();
    wait_until(script, json!({ "states": ["converged"] }));
    let shard = model.draw_shard(script);
    replicate(script, model, node, shard);
}

fn replicate(script: &mut Script<'_, '_>, model: &mut Model, node: String, shard: usize) {
    let shard = &mut model.shards[shard];
    demand(script, &node, &format!("CLUSTER REPLICATE id-of:{}", shard.master), json!("OK"));
    shard.replicas.push(node);
}
