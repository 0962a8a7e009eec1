//! Drills in which a master restarts at once, and must find its keys on its disk.

use rcsim_scenario::{Action, FsyncFault};

use super::model::{Model, counter};
use super::steps::{
    REPLY_MS, SNAPSHOT_MS, configure, demand_ok, restart_at_once, save_keys, settle, wait_between,
    wait_for_service,
};
use crate::everything::actions::{DiskFault, command, host, hosts, pause, restart, slow_loop};
use crate::everything::script::Script;

/// A master is back before it is replaced, with the data that it has saved.
pub(super) fn restart_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    let replicas = model.busy_shard().replicas.clone();
    if script.setup.has_aof() {
        match script.dice.pick(&[false, true]) {
            false => rewrite_during_writes(script, model),
            true => rewrite_during_slow_fsync(script, model),
        }
    } else {
        // The write after the snapshot reaches the replicas, but the restart must undo it there too.
        save_keys(script, std::slice::from_ref(&master));
        model.write_doomed_key(script);
    }
    let pauses_replicas = !replicas.is_empty() && script.dice.one_in(2);
    if pauses_replicas {
        script.add(pause(hosts(&replicas)));
    }
    restart_at_once(script, &master);
    model.write(script);
    model.write(script);
    if pauses_replicas {
        script.add(Action::Resume(hosts(&replicas)));
    }
}

/// Starts a rewrite of the append-only file in the same iteration of the event loop as a write.
fn rewrite_during_writes(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    script.add_for(slow_loop(&master, 40), 200);
    script.command(&master, "PING");
    script.wait(20);
    let mut lines = [format!("INCR {}", counter(script, 0)), "BGREWRITEAOF".to_owned()];
    lines.rotate_left(script.dice.pick(&[0, 1]));
    for line in lines {
        script.command(&master, &line);
        script.wait(2);
    }
    model.slots[0].count += 1;
    script.wait(400);
    model.write(script);
    wait_between(script, 0, 500);
}

/// Starts a rewrite of the append-only file while a slow fsync postpones writes (AO-7).
fn rewrite_during_slow_fsync(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    configure(script, &master, "appendfsync", "everysec");
    script.wait(1000);
    script.add_for(DiskFault::slow_fsync(600).at(&master), 2 * REPLY_MS);
    model.write(script);
    script.command(&master, "BGREWRITEAOF");
    script.wait(2 * SNAPSHOT_MS);
}

/// A master loses power when all its writes must be durable (AO-10, AO-13, RB-2).
pub(super) fn cut_power(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    // Otherwise the power loss could undo or damage nodes.conf (W-MI-09, W-X-6).
    demand_ok(script, &master, "CLUSTER SAVECONFIG");
    if script.setup.has_aof() {
        let policy = script.dice.pick(&["always", "everysec"]);
        configure(script, &master, "appendfsync", policy);
        if script.dice.one_in(2) {
            script.command(&master, "BGREWRITEAOF");
            wait_between(script, 0, 500);
        }
        model.write(script);
        script.wait(if policy == "always" { 0 } else { 2200 });
    } else {
        save_keys(script, std::slice::from_ref(&master));
    }
    script.add_for(Action::PowerOff(host(&master)), 10);
    wait_for_service(script, &master);
}

/// A master dies while it rewrites its append-only file or saves a snapshot, perhaps twice. Its old files must still load.
pub(super) fn interrupt_rewrite(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    for _ in 0..script.dice.between(1, 2) {
        if script.setup.has_aof() {
            script.command(&master, "BGREWRITEAOF");
            script.wait(10);
            model.increment(script, 0);
        } else {
            save_keys(script, std::slice::from_ref(&master));
            model.write_doomed_key(script);
            script.command(&master, "BGSAVE");
        }
        wait_between(script, 10, 100);
        restart_at_once(script, &master);
        model.write(script);
        settle(script);
    }
}

/// The disk of a master is full for a while, or fails its fsyncs. The master must not go on as if its writes were saved
/// (AO-5, AO-11, RB-3).
pub(super) fn fill_disk(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    let policy = script.dice.pick(&["everysec", "always"]);
    configure(script, &master, "appendfsync", policy);
    script.wait(2 * SNAPSHOT_MS);
    let fails_late =
        script.setup.has_binaries() && script.setup.has_aof() && policy == "always" && script.dice.one_in(2);
    let fault = if fails_late { DiskFault::Fsync(FsyncFault::Fail) } else { DiskFault::Full };
    script.add_for(fault.at(&master), SNAPSHOT_MS + 4 * REPLY_MS);
    if !script.setup.has_aof() {
        script.command(&master, "BGSAVE");
    } else if policy == "everysec" {
        // The first write stays in the buffer until the disk has room again.
        model.increment(script, 0);
    } else {
        // After a failed fsync the write may be in the file, so it must change nothing.
        let (name, amount) = if fails_late { ("INCRBY", " 0") } else { ("INCR", "") };
        script.redis_cli(&format!("-h {master} {name} '{}'{amount}", counter(script, 0)));
        script.expect_result(Some(1), Vec::new());
        script.wait(SNAPSHOT_MS + 5 * REPLY_MS);
        script.add(restart(host(&master)));
        return wait_for_service(script, &master);
    }
    script.wait(SNAPSHOT_MS);
    model.fail_to_write(script, "MISCONF");
    model.read(script, 0);
    script.wait(4 * REPLY_MS);
    save_keys(script, std::slice::from_ref(&master));
    model.write(script);
    if script.setup.has_aof() {
        restart_at_once(script, &master);
    }
}

/// Background fsyncs fail for a while. The master must refuse writes meanwhile, and take them again afterwards (AO-11).
pub(super) fn fail_fsync(script: &mut Script<'_, '_>, model: &mut Model) {
    if !script.setup.has_aof() {
        return;
    }
    let master = model.owner(0).to_owned();
    configure(script, &master, "appendfsync", "everysec");
    script.wait(2 * SNAPSHOT_MS);
    // Clients cannot write while the error lasts, but the deletion of this key causes another fsync.
    demand_ok(script, &master, &format!("SET {} 1 PX 4000", script.setup.busy.key(0, "brief")));
    script.add_for(DiskFault::Fsync(FsyncFault::Fail).at(&master), 2500);
    script.command(&master, &format!("SET {} 1 XX KEEPTTL", script.setup.busy.key(0, "brief")));
    script.wait(2300);
    model.fail_to_write(script, "MISCONF");
    script.wait(4000);
    // Automatic rewrites may have failed meanwhile. Without a success, the next failure would delay retries longer (AO-12).
    script.command(&master, "BGREWRITEAOF");
    script.wait(SNAPSHOT_MS);
}

/// An operator switches on the append-only file or a save point while clients write, and the master dies later
/// (AO-14, RB-1).
pub(super) fn switch_persistence_on(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    if script.setup.has_aof() {
        configure(script, &master, "appendonly", "no");
        model.write(script);
        if script.dice.one_in(2) {
            // The first rewrite fails, and must be repeated. After three failures the master waits a minute (AO-12).
            // No key may expire meanwhile: if its deletion fails too, the master goes on refusing writes (AO-14).
            script.wait(700);
            configure(script, &master, "appendfsync", "everysec");
            configure(script, &master, "appendonly", "yes");
            script.add_for(DiskFault::Full.at(&master), 450);
            script.wait(61_000);
        }
        configure(script, &master, "appendonly", "yes");
    } else {
        script.add(command(host(&master), &["CONFIG", "SET", "save", "1 1"]));
        model.increment(script, 0);
        wait_between(script, 0, 2000);
    }
    model.write(script);
    script.wait(2500 + 2 * SNAPSHOT_MS);
    if script.setup.has_aof() {
        model.write(script);
    }
    restart_at_once(script, &master);
}
