//! Drills in which nodes go away and come back in their old roles.

use serde_json::json;

use super::model::{Model, key};
use super::{Outage, REPLY_MS, configure, demand, wait_until};
use crate::everything::dice::ms;
use crate::everything::script::Script;

/// A replica misses a few writes, or more than the backlog holds.
pub(super) fn interrupt_replica(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let (outage, length_ms) = (Outage::draw(script), script.dice.between(1000, 3 * script.setup.timeout_ms));
    outage.begin(script, &replica);
    if model.shards[shard].replicas.len() == 1 && script.dice.one_in(2) {
        script.command(&model.shards[shard].master, "CLIENT KILL TYPE replica");
    }
    script.wait(length_ms);
    model.write(script);
    if model.slots[0].shard == shard {
        model.increment_and_wait(script, model.shards[shard].replicas.len() - 1);
    }
    if script.dice.one_in(2) {
        overflow_backlog(script, model);
    }
    outage.end(script, &replica);
    if outage == Outage::Partition {
        // The link looks healthy while TCP waits for its next retransmission.
        script.wait(length_ms + 2000);
    }
}

/// A shard without keys is down until all others have flagged it. They stop serving only if they require full coverage.
pub(super) fn interrupt_shard(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.draw_other_shard(script, model.slots[0].shard);
    if model.slots[1].shard == shard {
        return;
    }
    let (master, nodes) = (model.shards[shard].master.clone(), model.shards[shard].nodes());
    script.add(json!({ "crash": nodes }));
    wait_until(script, json!({ "event": "fail", "about": master }));
    script.wait(300);
    match script.setup.requires_full_coverage() {
        true => {
            let line = format!("INCR {}", key(0, "counter"));
            demand(script, model.owner(0), &line, json!({ "error": "CLUSTERDOWN" }));
        }
        false => model.write(script),
    }
    // A replica that came first might replace its master.
    script.add(json!({ "restart": master }));
    wait_until(script, json!({ "states": ["cluster-ok"] }));
    script.wait(2 * script.setup.timeout_ms + 2000 * script.setup.members());
    script.add(json!({ "restart": nodes }));
}

/// A master loses the connections of all its replicas, takes writes, and gets the replicas back one after the other.
pub(super) fn disconnect_replicas(script: &mut Script<'_, '_>, model: &mut Model) {
    let (master, length_ms) = (model.owner(0).to_owned(), script.dice.between(500, 4000));
    let mut longest_ms = length_ms;
    for replica in &model.shards[model.slots[0].shard].replicas {
        longest_ms += script.dice.between(300, 2500);
        script.add_for(
            json!({ "network": { "between": [master, replica], "refuse": true, "reset": true } }),
            longest_ms,
        );
    }
    script.wait(length_ms);
    model.write(script);
    script.wait(longest_ms - length_ms);
}

/// The replicas of a shard start one after the other, and need full syncs while their master takes writes.
pub(super) fn resync_replicas(script: &mut Script<'_, '_>, model: &mut Model) {
    if let Some((shard, _)) = model.draw_replica(script) {
        resync_shard(script, model, shard);
    }
}

pub(super) fn resync_shard(script: &mut Script<'_, '_>, model: &mut Model, shard: usize) {
    let replicas = model.shards[shard].replicas.clone();
    script.add(json!({ "crash": replicas }));
    script.wait(REPLY_MS);
    if model.slots[0].shard == shard && script.dice.one_in(2) {
        refuse_unreplicated_write(script, model);
    }
    overflow_backlog(script, model);
    for replica in replicas {
        script.add(json!({ "restart": replica }));
        let delay_ms = script.dice.between(0, 150);
        script.wait(delay_ms);
        model.increment(script, 0);
    }
    model.write(script);
}

/// A master is back before it is replaced, with the data that it has saved.
pub(super) fn restart_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.slots[0].shard;
    let (master, replicas) = (model.shards[shard].master.clone(), model.shards[shard].replicas.clone());
    match script.setup.has_aof() {
        true => rewrite_during_writes(script, model),
        false => save_and_write_on(script, model),
    }
    let pauses_replicas = !replicas.is_empty() && script.dice.one_in(2);
    if pauses_replicas {
        script.add(json!({ "pause": replicas }));
    }
    restart_at_once(script, &master);
    model.write(script);
    model.write(script);
    if pauses_replicas {
        script.add(json!({ "resume": replicas }));
    }
}

/// A master shuts down in an orderly way, and is back with all its data before it is replaced.
pub(super) fn shut_down_master(script: &mut Script<'_, '_>, model: &mut Model) {
    // Saving the snapshot takes up to half a second.
    if script.setup.timeout_ms >= 2000 {
        script.add_for(json!({ "stop": model.owner(0) }), 10);
        wait_until(script, json!({ "event": "state-ok", "node": model.owner(0) }));
        script.mark();
    }
}

/// Kills and restarts a master, and waits until it serves again.
pub(super) fn restart_at_once(script: &mut Script<'_, '_>, master: &str) {
    Outage::Crash.begin(script, master);
    script.wait(10);
    Outage::Crash.end(script, master);
    wait_until(script, json!({ "event": "state-ok", "node": master }));
    script.mark();
}

/// A replica takes the address of another one, which comes back later at a new address.
pub(super) fn reuse_address(script: &mut Script<'_, '_>, model: &mut Model) {
    let (Some((_, one)), Some((_, other))) = (model.draw_replica(script), model.draw_replica(script)) else {
        return;
    };
    if one == other {
        return;
    }
    script.add(json!({ "crash": [one, other] }));
    script.wait(10);
    let length_ms = script.dice.between(500, 3 * script.setup.timeout_ms);
    // The old address is free only once its node has another one.
    script.add_for(json!({ "partition": [[one], ["*"]] }), length_ms);
    script.add(json!({ "restart": one, "address": "new" }));
    script.wait(10);
    script.add(json!({ "restart": other, "old-address-of": one }));
    script.wait(length_ms);
}

/// Starts a rewrite of the append-only file in the same iteration of the event loop as a write.
fn rewrite_during_writes(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    script.add_for(json!({ "slow": { "node": master, "loop": ms(40) } }), 200);
    script.command(&master, "PING");
    script.wait(20);
    script.command(&master, &format!("INCR {}", key(0, "counter")));
    script.command(&master, "BGREWRITEAOF");
    model.slots[0].count += 1;
    script.wait(400);
    model.write(script);
    let delay_ms = script.dice.between(0, 500);
    script.wait(delay_ms);
}

/// Saves a snapshot. The writes after it reach the replicas, but the restart of the master must undo them there too.
fn save_and_write_on(script: &mut Script<'_, '_>, model: &Model) {
    script.command(model.owner(0), "BGSAVE");
    wait_until(script, json!({ "event": "rdb-saved", "node": model.owner(0) }));
    demand(script, model.owner(0), &format!("SET {} 1", key(0, "unsaved")), json!("OK"));
}

/// The owner of slot 0 has no replica at present, and must refuse writes while it requires one.
fn refuse_unreplicated_write(script: &mut Script<'_, '_>, model: &Model) {
    let master = model.owner(0);
    configure(script, master, "min-replicas-to-write", "1");
    demand(script, master, &format!("INCR {}", key(0, "counter")), json!({ "error": "NOREPLICAS" }));
    configure(script, master, "min-replicas-to-write", "0");
}

/// Writes more than `repl-backlog-size` to the owner of slot 0, and leaves no key behind.
fn overflow_backlog(script: &mut Script<'_, '_>, model: &Model) {
    let source = "for i = 1, 3 do redis.call('SET', KEYS[1], string.rep('x', 20000)) end \
                  return redis.call('DEL', KEYS[1])";
    let argv = ["EVAL", source, "1", &key(0, "large")];
    script.add(json!({ "command": { "node": model.owner(0), "argv": argv } }));
    script.expect("reply", json!("1"));
    script.wait(REPLY_MS);
}
