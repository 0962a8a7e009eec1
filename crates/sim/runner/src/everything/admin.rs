//! Single commands of an operator, for any node in any state.
//!
//! Few functions look at the roles, so many commands are refused. A command with a lasting effect leaves a *repair*
//! with the script, which is sent after the last episode.

use rcsim_scenario::Action;

use super::actions::{command, host, restart};
use super::script::Script;
use super::tunables;

/// Adds one command, or a few that belong together.
pub(super) type Order = fn(&mut Script<'_, '_>);

/// Orders after which a cluster must become healthy by itself, with their weights.
pub(super) const TIDY: &[(usize, Order)] = &[
    (4, query),
    (3, write_files),
    (4, configure),
    (1, switch_aof),
    (3, disturb_connections),
    (1, shut_down),
    (3, fail_over),
    (2, replicate),
    (2, open_slot),
    (2, refused_command),
    (2, write_keys),
];

/// Fills in the placeholders of a line: `$node` is any node, and `$slot` and `$key` belong to a busy slot.
fn filled(script: &mut Script<'_, '_>, line: &str) -> String {
    let node = script.any_node();
    let slot = script.dice.pick(&[0, 0, 1]);
    line.replace("$node", &node)
        .replace("$slot", &script.setup.busy.number(slot).to_string())
        .replace("$key", &script.setup.busy.key(slot, "admin"))
}

/// Sends one of these lines.
fn send_one(script: &mut Script<'_, '_>, node: &str, lines: &[&str]) {
    let line = script.dice.pick(lines);
    let line = filled(script, line);
    script.command(node, &line);
}

/// Mostly one node of the busy shard, sometimes any other, and sometimes all.
fn recipient(script: &mut Script<'_, '_>) -> String {
    match script.dice.between(0, 7) {
        0..=2 => script.setup.busy.master(),
        3 | 4 => busy_replica(script),
        5 | 6 => script.any_node(),
        _ => "all".to_owned(),
    }
}

fn single_recipient(script: &mut Script<'_, '_>) -> String {
    Some(recipient(script)).filter(|node| node != "all").unwrap_or_else(|| script.any_node())
}

/// A replica of the busy shard at the time of the command.
fn busy_replica(script: &mut Script<'_, '_>) -> String {
    match script.setup.replicas {
        0 => script.any_node(),
        _ => format!("one-of:replicas-of:{}", script.setup.busy.master()),
    }
}

/// Commands that only read. They walk through the whole state of a node, and fill its caches.
pub(super) fn query(script: &mut Script<'_, '_>) {
    let lines = [
        "CLUSTER SLOTS",
        "CLUSTER SLOTS",
        "CLUSTER SLOTS",
        "CLUSTER SHARDS",
        "CLUSTER SHARDS",
        "CLUSTER SHARDS",
        "CLUSTER LINKS",
        "CLUSTER INFO",
        "CLUSTER NODES",
        "CLUSTER MYSHARDID",
        "CLUSTER REPLICAS id-of:$node",
        "CLUSTER COUNT-FAILURE-REPORTS id-of:$node",
        "CLUSTER GETKEYSINSLOT $slot 3",
        "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 2",
        "CLUSTER HELP",
        "ROLE",
        "ROLE",
        "INFO everything",
        "MEMORY STATS",
    ];
    send_one(script, "all", &lines);
}

pub(super) fn write_files(script: &mut Script<'_, '_>) {
    let lines = [
        "BGSAVE",
        "BGSAVE SCHEDULE",
        "BGSAVE CANCEL",
        "BGREWRITEAOF",
        "BGREWRITEAOF",
        "SAVE",
        "CLUSTER SAVECONFIG",
    ];
    let node = recipient(script);
    send_one(script, &node, &lines);
}

pub(super) fn configure(script: &mut Script<'_, '_>) {
    if let Some((name, value)) = tunables::draw_change(script.setup, script.dice) {
        let node = if script.dice.one_in(3) { "all".to_owned() } else { recipient(script) };
        set_for_a_while(script, &node, name, value);
    } else {
        announce_own_address(script);
    }
}

fn announce_own_address(script: &mut Script<'_, '_>) {
    let node = script.any_node();
    let name = script.dice.pick(&["cluster-announce-ip", "cluster-announce-client-ipv4"]);
    set_for_a_while(script, &node, name, &format!("ip-of:{node}"));
}

pub(super) fn set_for_a_while(script: &mut Script<'_, '_>, node: &str, name: &str, value: &str) {
    if !script.setup.is_given(name) {
        script.add(command(host(node), &["CONFIG", "SET", name, value]));
        let initial = tunables::initial_value(script.setup, name);
        script.repair_with(command(host("all"), &["CONFIG", "SET", name, &initial]));
    }
}

/// Switches the append-only file on or off, and often back at once.
pub(super) fn switch_aof(script: &mut Script<'_, '_>) {
    let node = recipient(script);
    let values = if script.setup.has_aof() { ["no", "yes"] } else { ["yes", "no"] };
    for value in &values[..script.dice.between(1, 2) as usize] {
        set_for_a_while(script, &node, "appendonly", value);
        let gap_ms = script.dice.on_log_scale(1, 300);
        script.wait(gap_ms);
    }
}

pub(super) fn disturb_connections(script: &mut Script<'_, '_>) {
    let lines = [
        "CLIENT KILL TYPE master",
        "CLIENT KILL TYPE replica",
        "CLIENT KILL TYPE replica",
        "CLIENT KILL TYPE normal",
        "CLIENT PAUSE 700 WRITE",
        "CLIENT PAUSE 200 ALL",
        "CLIENT UNPAUSE",
        "DEBUG SLEEP 0.3",
        "CLUSTER MEET ip-of:$node port-of:$node",
    ];
    let node = recipient(script);
    send_one(script, &node, &lines);
}

/// A shutdown may wait for replicas, so the node may still be up when it is to restart. The repair starts it then.
pub(super) fn shut_down(script: &mut Script<'_, '_>) {
    let node = script.any_node();
    let away_ms = script.dice.on_log_scale(50, 3000);
    let lines = [
        "SHUTDOWN",
        "SHUTDOWN",
        "SHUTDOWN NOW",
        "SHUTDOWN NOSAVE",
        "SHUTDOWN SAVE FORCE",
        "SHUTDOWN NOSAVE NOW",
    ];
    send_one(script, &node, &lines);
    script.wait(away_ms);
    script.command(&node, "SHUTDOWN ABORT");
    script.add(restart(host(&node)));
    script.repair_with(restart(host("all")));
}

pub(super) fn fail_over(script: &mut Script<'_, '_>) {
    let node = if script.dice.one_in(2) { busy_replica(script) } else { script.any_node() };
    send_one(
        script,
        &node,
        &["CLUSTER FAILOVER", "CLUSTER FAILOVER", "CLUSTER FAILOVER FORCE", "CLUSTER FAILOVER TAKEOVER"],
    );
}

pub(super) fn replicate(script: &mut Script<'_, '_>) {
    let node = if script.dice.one_in(2) { busy_replica(script) } else { script.any_node() };
    let master = if script.dice.one_in(2) { script.master() } else { script.any_node() };
    script.command(&node, &format!("CLUSTER REPLICATE id-of:{master}"));
}

fn open_slot(script: &mut Script<'_, '_>) {
    let slot = script.setup.busy.number(script.dice.pick(&[0, 0, 1]));
    let other = script.master();
    let (node, state) = match script.dice.between(0, 3) {
        0 | 1 => (script.setup.busy.master(), format!("MIGRATING id-of:{other}")),
        2 => (other, format!("IMPORTING id-of:{}", script.any_node())),
        _ => (recipient(script), "STABLE".to_owned()),
    };
    let timeout = script.dice.pick(&["", "", "", " TIMEOUT 100"]);
    script.command(&node, &format!("CLUSTER SETSLOT {slot} {state}{timeout}"));
    script.repair_with(command(host("all"), &["CLUSTER", "SETSLOT", &slot.to_string(), "STABLE"]));
}

/// Commands that no member of a cluster takes, and those of the replication handshake from an ordinary client.
pub(super) fn refused_command(script: &mut Script<'_, '_>) {
    let lines = [
        "CLUSTER ADDSLOTS $slot $slot",
        "CLUSTER ADDSLOTSRANGE $slot $slot $slot $slot",
        "CLUSTER DELSLOTS $slot $slot",
        "CLUSTER DELSLOTSRANGE 9 1",
        "CLUSTER FAILOVER SOON",
        "CLUSTER RESET SOON",
        "CLUSTER MEET ip-of:$node port-of:$node 99999",
        "CLUSTER SET-CONFIG-EPOCH -1",
        "CLUSTER SETSLOT $slot NODE id-of:$node TIMEOUT -1",
        "CLUSTER SETSLOT $slot MIGRATING id-of:$node TIMEOUT",
        "REPLICAOF ip-of:$node port-of:$node",
        "FAILOVER",
        "REPLCONF listening-port 1 capa eof ip-address some.example",
        "REPLCONF rdb-only 1 rdb-filter-only functions",
        "REPLCONF rdb-channel 0 set-rdb-client-id 1 version 1.0.0",
    ];
    let cluster_commands = [
        "CLUSTER SETSLOT $slot NODE id-of:$node",
        "CLUSTER SETSLOT $slot IMPORTING id-of:$node",
        "CLUSTER SETSLOT $slot MIGRATING id-of:$node",
        "CLUSTER ADDSLOTS $slot",
        "CLUSTER DELSLOTS $slot",
        "CLUSTER ADDSLOTSRANGE $slot $slot",
        "CLUSTER DELSLOTSRANGE $slot $slot",
        "CLUSTER FORGET id-of:$node",
        "CLUSTER REPLICATE id-of:$node",
        "CLUSTER REPLICAS id-of:$node",
        "CLUSTER COUNT-FAILURE-REPORTS id-of:$node",
        "CLUSTER MEET ip-of:$node port-of:$node",
    ];
    let node = recipient(script);
    for _ in 0..script.dice.between(1, 3) {
        let is_misspelt = script.dice.one_in(2);
        let line = script.dice.pick(if is_misspelt { &cluster_commands[..] } else { &lines });
        let line = filled(script, line);
        let mut words = Vec::from_iter(line.split(' '));
        if is_misspelt {
            let index = script.dice.between(2, words.len() as u64 - 1) as usize;
            words[index] = script.dice.pick(&["x", "-1", "99999"]);
        }
        script.add(command(host(&node), &words));
    }
}

/// Writes that reach replicas and files in other ways than those of the clients, and commands that wait for them.
pub(super) fn write_keys(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    match script.dice.between(0, 5) {
        0 | 1 => {
            let count = script.dice.on_log_scale(1, 40);
            write_ballast(script, count);
        }
        2 => {
            let name = script.dice.pick(&["one", "two"]);
            let version = script.entry_count();
            let code = format!(
                "#!lua name={name}\nredis.register_function('{name}', function() return {version} end)"
            );
            script.add(command(host(&master), &["FUNCTION", "LOAD", "REPLACE", &code]));
        }
        3 => send_one(
            script,
            &master,
            &["FUNCTION DELETE one", "FUNCTION FLUSH ASYNC", "UNLINK $key", "SETEX $key 9999 1"],
        ),
        4 => {
            let node = single_recipient(script);
            send_one(script, &node, &["PUBLISH $key news", "SPUBLISH $key news"]);
        }
        _ => {
            let wait = script.dice.pick(&[
                "WAIT 1 300",
                "WAIT 9 50",
                "WAITAOF 1 0 300",
                "WAITAOF 0 1 300",
                "WAITAOF 1 1 1200",
            ]);
            let node = script.member();
            let port = script.setup.port(&node);
            let key = script.setup.busy.key(0, "awaited");
            script
                .shell(&format!("printf 'INCR {key}\\n{wait}\\n' | timeout 2 redis-cli -h {node} -p {port}"));
        }
    }
}

/// The size of one key of [`write_ballast`], in bytes.
pub(super) const BALLAST_BYTES: u64 = 1000;

/// Gives this many keys of the first busy slot new values that cannot be compressed.
pub(super) fn write_ballast(script: &mut Script<'_, '_>, count: u64) {
    let source = "for key = 1, ARGV[1] do local parts = {} for part = 1, 25 do \
                  parts[part] = redis.sha1hex(ARGV[2] .. key .. '.' .. part) end \
                  redis.call('SET', KEYS[1] .. key, table.concat(parts)) end";
    let key = script.setup.busy.key(0, "ballast");
    let salt = script.entry_count().to_string();
    script.add(command(
        host(&script.setup.busy.master()),
        &["EVAL", source, "1", &key, &count.to_string(), &salt],
    ));
}

/// More bytes than a backlog of 16 KiB holds, however the server rounds its size.
pub(super) const OVERFLOW_BYTES: u64 = 60_000;

/// Writes about this many bytes to a master of the first busy slot, and deletes them again. The reply is 1.
pub(super) fn write_and_delete(script: &mut Script<'_, '_>, master: &str, bytes: u64) {
    let source = "for i = 1, 3 do redis.call('SET', KEYS[1], string.rep('x', ARGV[1])) end \
                  return redis.call('DEL', KEYS[1])";
    let argv = ["EVAL", source, "1", &script.setup.busy.key(0, "large"), &(bytes / 3).to_string()];
    script.add(command(host(master), &argv));
}

/// Makes snapshots larger than the buffers of a connection, so that a master has to wait for its replica.
pub(super) fn inflate_snapshots(script: &mut Script<'_, '_>) {
    set_for_a_while(script, "all", "rdbcompression", "no");
    let master = script.setup.busy.master();
    let key = script.setup.busy.key(0, "huge");
    script.command(&master, &format!("SETRANGE {key} 5000000 x"));
    script.repair_with(command(host(&master), &["UNLINK", &key]));
}

/// The kernel kills the child that writes a snapshot or an append-only file.
pub(super) fn kill_child(script: &mut Script<'_, '_>) {
    let node = recipient(script);
    script.kill_child(&node);
}

/// A node dies and is back soon.
pub(super) fn crash(script: &mut Script<'_, '_>) {
    let node = if script.dice.one_in(2) { script.any_node() } else { single_recipient(script) };
    let may_be_replaced = script.setup.masters > 2 && script.dice.one_in(2);
    let timeout_ms = script.setup.timeout_ms;
    let away_ms = if may_be_replaced {
        script.dice.between(3 * timeout_ms, 5 * timeout_ms)
    } else {
        script.dice.on_log_scale(5, timeout_ms)
    };
    script.add_for(Action::Crash(host(&node)), away_ms);
}

pub(super) fn assign_slots(script: &mut Script<'_, '_>) {
    let lines = [
        "CLUSTER SETSLOT $slot NODE id-of:$node",
        "CLUSTER SETSLOT $slot NODE id-of:$node",
        "CLUSTER SETSLOT $slot NODE id-of:$node",
        "CLUSTER DELSLOTS $slot",
        "CLUSTER DELSLOTSRANGE $slot $slot",
        "CLUSTER ADDSLOTS $slot",
        "CLUSTER ADDSLOTSRANGE $slot $slot",
        "CLUSTER FLUSHSLOTS",
    ];
    let node = recipient(script);
    let line = script.dice.pick(&lines);
    let needs_master =
        line.starts_with("CLUSTER ADDSLOTS") && script.setup.steering.avoids("replica-with-slot");
    let node = match node.as_str() {
        name if !needs_master => name.to_owned(),
        "all" => "masters".to_owned(),
        selection if selection.contains(':') => script.setup.busy.master(),
        name => format!("master-of:{name}"),
    };
    let line = filled(script, line);
    script.command(&node, &line);
}

pub(super) fn change_epoch(script: &mut Script<'_, '_>) {
    let node = recipient(script);
    send_one(script, &node, &["CLUSTER BUMPEPOCH", "CLUSTER BUMPEPOCH", "CLUSTER SET-CONFIG-EPOCH 3"]);
}

pub(super) fn change_members(script: &mut Script<'_, '_>) {
    let lines = [
        "CLUSTER FORGET id-of:$node",
        "CLUSTER RESET",
        "CLUSTER RESET SOFT",
        "CLUSTER RESET HARD",
        "CLUSTER REPLICATE NO ONE",
    ];
    let node = script.any_node();
    send_one(script, &node, &lines);
    if script.dice.one_in(2) {
        let gap_ms = script.dice.on_log_scale(1, 2000);
        script.wait(gap_ms);
        send_one(script, &node, &["CLUSTER MEET ip-of:$node port-of:$node"]);
    }
}
