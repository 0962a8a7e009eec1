//! Episodes that keep a node of the busy shard in a state in which it refuses some commands, or make it sync in full.
//!
//! Other themes pass through such states too briefly for many random commands to meet them.

use rcsim_scenario::FsyncFault;

use crate::everything::actions::{DiskFault, LinkFault, command, event, host, slow_loop};
use crate::everything::admin::{self, Order};
use crate::everything::ambushes;
use crate::everything::script::Script;

/// Limits, each with its strictest value and its default. A replica must ignore them for the writes of its master.
const LIMITS: &[(&str, &str, &str)] =
    &[("min-replicas-to-write", "9", "0"), ("maxmemory", "1", "0"), ("proto-max-bulk-len", "1mb", "512mb")];

/// A size above the lowest `proto-max-bulk-len`, in bytes.
const ABOVE_BULK_LIMIT: u64 = 1_100_000;

/// Lua that exceeds a `busy-reply-threshold` of 1 ms.
const LONG_LOOP: &str = "for round = 1, 8000000 do end";

/// What an operator may do while a disk fails or a replica syncs.
const MEANWHILE: &[Order] = &[admin::switch_aof, admin::write_files, admin::kill_child];

/// The master or its replicas get a limit for a while.
pub(in crate::everything) fn limit(script: &mut Script<'_, '_>) {
    let (name, value, default) = script.dice.pick(LIMITS);
    let nodes = if script.dice.one_in(2) { script.setup.busy.master() } else { replicas(script) };
    let policy = script.dice.pick(&["noeviction", "noeviction", "allkeys-random", "volatile-ttl"]);
    script.command(&nodes, &format!("CONFIG SET {name} {value} maxmemory-policy {policy}"));
    if name == "proto-max-bulk-len" {
        write_large_values(script);
    }
    let length_ms = script.dice.between(1000, 2500);
    script.wait(length_ms);
    script.command("all", &format!("CONFIG SET {name} {default}"));
}

/// Exceeds the limit by an offset in bytes, an offset in bits, and an argument. The key is deleted again, to keep later
/// comparisons of the data cheap.
fn write_large_values(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    let key = script.setup.busy.key(0, "large");
    script.command(&master, &format!("SETRANGE {key} {ABOVE_BULK_LIMIT} x"));
    script.command(&master, &format!("SETBIT {key} {} 1", 8 * ABOVE_BULK_LIMIT));
    let source =
        "redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]) or '') return redis.call('DEL', KEYS[1])";
    script.add(command(host(&master), &["EVAL", source, "1", &key]));
}

/// The replicas lose their master, and may have been told not to serve stale data.
pub(in crate::everything) fn stale_replicas(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    let replicas = replicas(script);
    let serves = script.dice.pick(&["no", "yes"]);
    script.command(&replicas, &format!("CONFIG SET replica-serve-stale-data {serves}"));
    let length_ms = script.dice.between(1000, 1800);
    script.add_for(LinkFault::reset_and_refuse().between(&master, &replicas), length_ms);
    script.wait(length_ms);
}

/// A save or the append-only file fails. In the end a save succeeds, which lets the node take writes again (RB-3).
pub(in crate::everything) fn failing_disk(script: &mut Script<'_, '_>) {
    let node = if script.dice.one_in(3) { script.busy_replica() } else { script.setup.busy.master() };
    let fault = script.dice.pick(&[DiskFault::Full, DiskFault::Fsync(FsyncFault::Fail)]);
    // With `always`, the server would exit (AO-5).
    script.command(&node, "CONFIG SET appendfsync everysec");
    script.add_for(fault.at(&node), 3000);
    script.command(&node, "BGSAVE");
    script.wait(1500);
    meanwhile(script);
    script.start_after_all(500);
    script.command(&node, "BGSAVE SCHEDULE");
}

/// A script keeps a node busy for about a second, perhaps after it has written.
pub(in crate::everything) fn busy_script(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    let key = script.setup.busy.key(0, script.dice.pick(&["list1", "list2"]));
    let call = script.dice.pick(&["'RPUSH', KEYS[1], 'a'", "'DEL', KEYS[1]", "'EXISTS', KEYS[1]"]);
    let source = format!("redis.pcall({call}) {LONG_LOOP}");
    script.command(&master, "CONFIG SET busy-reply-threshold 1");
    // Computation takes no virtual time, but the iterations of the event loop that the script yields to do.
    script.add_for(slow_loop(&master, 10), 1500);
    script.add(command(host(&master), &["EVAL", &source, "1", &key]));
    script.start_after_all(100);
    script.command(&master, "CONFIG SET busy-reply-threshold 5000");
}

/// The master pauses its writes, as it does in a manual failover.
pub(in crate::everything) fn paused_writes(script: &mut Script<'_, '_>) {
    let length_ms = script.dice.between(1000, 2000);
    script.command(&script.setup.busy.master(), &format!("CLIENT PAUSE {length_ms} WRITE"));
    script.wait(length_ms);
}

/// The replicas take more than a second to load a snapshot. No failover may come in that time (`nested-sync`).
///
/// They get a slow script meanwhile, which nests one blocking operation in another. That needs a diskless load with
/// `repl-diskless-load swapdb`; any other loading replica refuses EVAL.
pub(in crate::everything) fn loading_replicas(script: &mut Script<'_, '_>) {
    // A loading server answers only after it has read a number of bytes.
    admin::write_ballast(script, 15);
    let line = "CONFIG SET key-load-delay 60000 loading-process-events-interval-bytes 1024";
    script.command(&replicas(script), &format!("{line} busy-reply-threshold 1"));
    outrun_replicas(script);
    script.start_when(event("full-resync", None, None), 1500);
    script.wait(400);
    script.add(command(host(&replicas(script)), &["EVAL", LONG_LOOP, "0"]));
    script.wait(1100);
    script.command("all", "CONFIG SET key-load-delay 0 busy-reply-threshold 5000");
}

/// A full sync that is often broken off, or meets an operator's command.
pub(in crate::everything) fn full_sync(script: &mut Script<'_, '_>) {
    if script.dice.one_in(2) {
        let snapshot_bytes = script.dice.on_log_scale(200, 3000);
        ambushes::await_sync(script, snapshot_bytes);
    }
    outrun_replicas(script);
    script.start_when(event("full-resync", None, None), 1500);
    meanwhile(script);
}

/// Lets the replicas miss more than the backlog holds.
fn outrun_replicas(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    script.add_for(LinkFault::reset_and_refuse().between(&master, &replicas(script)), 30);
    script.wait(20);
    admin::write_and_delete(script, &master, admin::OVERFLOW_BYTES);
}

fn replicas(script: &Script<'_, '_>) -> String {
    format!("replicas-of:{}", script.setup.busy.master())
}

fn meanwhile(script: &mut Script<'_, '_>) {
    for _ in 0..script.dice.between(0, 2) {
        let gap_ms = script.dice.on_log_scale(1, 200) - 1;
        script.wait(gap_ms);
        script.dice.pick(MEANWHILE)(script);
    }
}
