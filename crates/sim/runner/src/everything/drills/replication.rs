//! Drills in which a replica loses its master for a while, and must get the same keys again.

use rcsim_scenario::Action;
use rcsim_scenario::Traffic::Replication;

use super::model::{Model, counter};
use super::steps::{
    Outage, REPLY_MS, SNAPSHOT_MS, configure, demand, demand_error, demand_in_session, demand_info,
    demand_of_all, demand_ok, heal, separate, settle, slow_down_network, wait_for_service,
};
use crate::everything::actions::{LinkFault, equals, fails_with, host, pause, stop, within};
use crate::everything::admin::{self, OVERFLOW_BYTES};
use crate::everything::ambushes;
use crate::everything::script::Script;

/// A `repl-timeout` in seconds, and the time in ms after which it has certainly ended a silent link (RP-12).
pub(super) const SHORT_TIMEOUT: (&str, u64) = ("3", 5300);

/// A replica misses a few writes, or about as many as the backlog holds, or more.
pub(super) fn interrupt_replica(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let outage = Outage::draw(script);
    let length_ms = script.dice.between(1000, 3 * script.setup.timeout_ms);
    outage.begin(script, &replica);
    if model.shards[shard].replicas.len() == 1 && script.dice.one_in(2) {
        script.command(&model.shards[shard].master, "CLIENT KILL TYPE replica");
    }
    script.wait(length_ms);
    if model.slots[0].shard == shard {
        model.increment_and_wait(script, model.shards[shard].replicas.len() - 1, 100);
    }
    model.write(script);
    if !script.dice.one_in(3) {
        let bytes = script.dice.on_log_scale(8000, OVERFLOW_BYTES);
        fill_backlog(script, model, bytes);
    }
    outage.end(script, &replica);
    if outage == Outage::Partition {
        // The link looks healthy while TCP waits for its next retransmission.
        script.wait(length_ms + 2000);
    } else if script.dice.one_in(3) {
        slow_down_network(script);
        settle(script);
        heal(script);
    }
}

/// A master loses the connections of all its replicas, takes writes, and gets the replicas back one after the other.
pub(super) fn disconnect_replicas(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    let length_ms = script.dice.between(500, 4000);
    let mut longest_ms = length_ms;
    for replica in &model.busy_shard().replicas {
        longest_ms += script.dice.between(300, 2500);
        script.add_for(LinkFault::reset_and_refuse().between(&master, replica), longest_ms);
    }
    script.wait(length_ms);
    model.write(script);
    script.wait(longest_ms - length_ms);
}

/// A replication link is closed, or one end restarts from its snapshot. A partial resync must be enough (RP-17, RB-4).
pub(super) fn resume_replication(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0).to_owned();
    configure(script, &master, "repl-backlog-ttl", "3600");
    demand_ok(script, &master, "CONFIG RESETSTAT");
    if script.dice.one_in(2) {
        ambushes::break_handshake(script, &master, &replica);
        script.command(&replica, "CLIENT KILL TYPE master");
        script.wait(2000);
        settle(script);
    }
    // The append-only file has no replication offset (AO-17).
    match script.dice.between(0, if script.setup.has_aof() { 1 } else { 3 }) {
        0 => demand(script, &replica, "CLIENT KILL TYPE master", equals("1")),
        1 => demand(script, &master, "CLIENT KILL TYPE replica", within(1, None)),
        2 => {
            // The replica's snapshot has a TTL that ends while the replica is down, but the master renews the TTL. So the
            // replica must keep the key when it loads the snapshot (RP-32).
            demand(script, &master, &format!("PEXPIRE {} 300", counter(script, 0)), equals("1"));
            script.add_for(stop(host(&replica)), 500);
            script.wait(REPLY_MS);
            model.renew_ttl(script, 0);
            script.wait(SNAPSHOT_MS);
        }
        _ => {
            script.add_for(stop(host(&master)), 10);
            wait_for_service(script, &master);
        }
    }
    model.write(script);
    settle(script);
    demand_info(script, &master, "stats", "sync_full:0");
}

/// A replica connects again while a client waits for it. WAIT may count it only once it has the write (RP-24).
pub(super) fn wait_for_replica(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0).to_owned();
    let is_late = script.dice.one_in(2);
    let count = model.busy_shard().replicas.len();
    configure(script, &master, "repl-backlog-ttl", "3600");
    script.add_for(LinkFault::reset_and_refuse().between(&master, &replica), 300);
    if is_late {
        script.add_for(LinkFault::delay(3000).only(&[Replication]).between(&master, &replica), 2000);
    }
    script.wait(10);
    model.increment_and_wait(script, count - usize::from(is_late), 2800);
    script.wait(2500);
}

/// Both ends must keep an idle replication link, and give up a silent one (RP-12, RP-22).
pub(super) fn time_out_link(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0).to_owned();
    let rivals = model.busy_shard().replicas.len() - 1;
    let ends = [master.clone(), replica.clone()];
    configure(script, &master, "repl-ping-replica-period", "1");
    model.write(script);
    demand_ok(script, &master, "CONFIG RESETSTAT");
    demand_of_all(script, &ends, &format!("CONFIG SET repl-timeout {}", SHORT_TIMEOUT.0), equals("OK"));
    script.wait(SHORT_TIMEOUT.1);
    demand_info(script, &master, "stats", "sync_full:0\r\nsync_partial_ok:0");
    separate(script, &master, &[&replica]);
    script.wait(SHORT_TIMEOUT.1);
    demand_info(script, &master, "replication", &format!("connected_slaves:{rivals}"));
    configure(script, &replica, "replica-serve-stale-data", "no");
    demand_error(script, &replica, "DBSIZE", "MASTERDOWN");
    configure(script, &replica, "replica-serve-stale-data", "yes");
    demand_of_all(script, &ends, "CONFIG SET repl-timeout 60", equals("OK"));
    model.write(script);
    heal(script);
}

/// A master that requires all its replicas must refuse writes exactly while one of them lags (RP-23).
pub(super) fn require_good_replicas(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0).to_owned();
    let count = model.busy_shard().replicas.len();
    demand_ok(script, &master, &format!("CONFIG SET min-replicas-to-write {count} min-replicas-max-lag 3"));
    script.add(pause(host(&replica)));
    script.wait(1000);
    model.increment(script, 0);
    script.wait(4300);
    model.fail_to_write(script, "NOREPLICAS");
    model.read(script, 0);
    script.add(Action::Resume(host(&replica)));
    script.wait(2300);
    model.increment_and_wait(script, count, 100);
    configure(script, &master, "min-replicas-to-write", "0");
}

/// A replica must hide an expired key, but leave its deletion to the master (RP-32).
pub(super) fn expire_key(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0);
    let key = script.setup.busy.key(0, "brief");
    demand_ok(script, master, &format!("SET {key} 1 PX 150"));
    script.add_for(pause(host(master)), 600);
    script.wait(300);
    demand_in_session(script, &replica, &["READONLY", &format!("EXISTS {key}")], "0");
    let line = format!("CLUSTER COUNTKEYSINSLOT {}", script.setup.busy.number(0));
    demand(script, &replica, &line, equals(model.slots[0].key_count() + 1));
    script.wait(300);
}

/// A master deletes all its keys, which a replica may not do by itself (RD-21).
pub(super) fn flush(script: &mut Script<'_, '_>, model: &mut Model) {
    let line = script.dice.pick(&["FLUSHALL", "FLUSHALL ASYNC", "FLUSHDB"]);
    demand_of_all(script, &model.busy_shard().replicas, line, fails_with("READONLY"));
    model.write_doomed_key(script);
    demand_ok(script, model.owner(0), line);
    for slot in 0..model.slots.len() {
        if model.slots[slot].shard == model.slots[0].shard {
            model.refill(script, slot);
        }
    }
}

/// Writes about this many bytes to the owner of the first busy slot, and leaves no key behind.
pub(super) fn fill_backlog(script: &mut Script<'_, '_>, model: &Model, bytes: u64) {
    admin::write_and_delete(script, model.owner(0), bytes);
    script.expect_reply(equals("1"));
    script.wait(REPLY_MS);
}
