//! Drills in which replicas need their master's whole data set.

use rcsim_scenario::Action;

use super::model::{Model, Shard};
use super::replication::{SHORT_TIMEOUT, fill_backlog};
use super::steps::{
    REPLY_MS, SNAPSHOT_MS, configure, demand, demand_info, demand_ok, heal, separate, settle, wait_between,
    wait_until,
};
use crate::everything::actions::{DiskFault, LinkFault, contains, equals, event, host, hosts, restart};
use crate::everything::admin::OVERFLOW_BYTES;
use crate::everything::script::Script;

/// The replicas of a shard start one after the other, and need full syncs while their master takes writes.
pub(super) fn resync_replicas(script: &mut Script<'_, '_>, model: &mut Model) {
    if let Some((shard, _)) = model.draw_replica(script) {
        resync_shard(script, model, shard);
    }
}

pub(super) fn resync_shard(script: &mut Script<'_, '_>, model: &mut Model, shard: usize) {
    let replicas = model.shards[shard].replicas.clone();
    script.add(Action::Crash(hosts(&replicas)));
    script.wait(REPLY_MS);
    if model.slots[0].shard == shard && script.dice.one_in(2) {
        configure(script, model.owner(0), "min-replicas-to-write", "1");
        model.fail_to_write(script, "NOREPLICAS");
        configure(script, model.owner(0), "min-replicas-to-write", "0");
    }
    model.write(script);
    fill_backlog(script, model, OVERFLOW_BYTES);
    for replica in replicas {
        script.add(restart(host(&replica)));
        wait_between(script, 0, 150);
        model.increment(script, 0);
    }
    model.write(script);
}

/// A full sync is broken off while the master takes writes. A replica must not wait for ever for a silent master.
pub(super) fn interrupt_full_sync(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0).to_owned();
    script.add(Action::Crash(host(&replica)));
    model.write(script);
    fill_backlog(script, model, OVERFLOW_BYTES);
    if !script.setup.has_aof() && script.dice.one_in(4) {
        // The first snapshot fails, and the replica must be told to ask again.
        configure(script, &master, "repl-diskless-sync", "no");
        script.add(restart(host(&replica)));
        script.add_for(DiskFault::Full.at(&master), SNAPSHOT_MS);
        script.wait(SNAPSHOT_MS + REPLY_MS);
        // Until a save succeeds, the master answers the replica's PING with an error (RB-3).
        return script.command(&master, "BGSAVE");
    }
    demand_ok(script, &master, "CONFIG RESETSTAT");
    script.add(restart(host(&replica)));
    wait_until(script, event("full-resync", Some(&master), None));
    script.command(&master, "INFO stats");
    script.expect_reply(contains("sync_full:1\r\n"));
    script.wait(10);
    model.increment(script, 0);
    match script.dice.between(0, 3) {
        0 => script.add_for(Action::Crash(host(&replica)), 10),
        1 => script.add_for(LinkFault::reset().between(&master, &replica), 10),
        2 => script.command(&master, "CLIENT KILL TYPE replica"),
        _ => {
            separate(script, &master, &[&replica]);
            configure(script, &replica, "repl-timeout", SHORT_TIMEOUT.0);
            script.wait(SHORT_TIMEOUT.1);
            demand_info(script, &replica, "replication", "master_sync_in_progress:0");
            configure(script, &replica, "repl-timeout", "60");
            heal(script);
        }
    }
    model.write(script);
}

/// A snapshot takes longer than `repl-timeout`. Meanwhile the backlog overflows, and a second replica starts (RP-6, RP-18,
/// RP-19).
pub(super) fn sync_slowly(script: &mut Script<'_, '_>, model: &mut Model) {
    let Shard { master, replicas } = model.busy_shard().clone();
    if replicas.is_empty() {
        return;
    }
    let ballast: Vec<String> = (0..50).map(|number| script.setup.busy.key(0, number)).collect();
    // A diskless sync sends no bytes while it waits for the next key.
    configure(script, &master, "repl-diskless-sync", "no");
    script.add(Action::Crash(hosts(&replicas)));
    script.wait(REPLY_MS);
    fill_backlog(script, model, OVERFLOW_BYTES);
    demand_ok(script, &master, &format!("MSET {} 1", ballast.join(" 1 ")));
    script.add(restart(host(&replicas[0])));
    script.wait(500);
    configure(script, &replicas[0], "repl-timeout", SHORT_TIMEOUT.0);
    demand(script, &master, &format!("DEL {}", ballast.join(" ")), equals(ballast.len()));
    model.write(script);
    if script.dice.one_in(2) {
        fill_backlog(script, model, OVERFLOW_BYTES);
    }
    demand_ok(script, &master, "CONFIG RESETSTAT");
    script.add(restart(hosts(&replicas)));
    model.write(script);
    script.wait(4000);
    configure(script, &replicas[0], "repl-timeout", "60");
    settle(script);
    demand_info(script, &master, "stats", &format!("sync_full:{}", replicas.len() - 1));
}
