//! The features of a crossed plan. Each is drawn by itself, so that any two of them meet.

use rcsim_protocol::Change;
use rcsim_scenario::{Action, RestartChange, Scenario, Wait, WaitAof};

use super::actions::{command, host};
use super::admin::set_for_a_while;
use super::dice::{Dice, ms};
use super::examination;
use super::script::Script;
use super::setup::{Setup, overwrite};

pub(super) const DATABASES: &str = "cluster-databases";

/// Adds settings to a drawn cluster, and waits to its clients.
pub(super) fn add_to_cluster(setup: &Setup, scenario: &mut Scenario, dice: &mut Dice<'_>) {
    let settings = &mut scenario.cluster.settings;
    // Every timer is short enough to run out.
    overwrite(settings, "repl-ping-replica-period", "1");
    overwrite(settings, "repl-timeout", dice.pick(&["4", "8"]));
    // Real servers have bugs with a second database, which their own plans steer around.
    if all_have(setup, Change::DatabasesAreCounted) && !setup.has_binaries() && dice.one_in(3) {
        overwrite(settings, DATABASES, "2");
    }
    // A diskless master sends nothing while it saves a few keys, so a slower save would never fit into that timeout.
    scenario.process.save_per_key = scenario.process.save_per_key.min(ms(40));
    add_to_clients(setup, scenario, dice);
}

/// Lets some drawn clients wait for replicas or for disks.
pub(super) fn add_to_clients(setup: &Setup, scenario: &mut Scenario, dice: &mut Dice<'_>) {
    let aof = scenario.cluster.settings.iter().rfind(|(name, _)| name == "appendonly");
    let is_overridden = setup.given.is_none() && setup.is_given("appendonly");
    let has_aof = aof.is_some_and(|(_, value)| value == "yes") && !is_overridden;
    let replicas = setup.replicas.min(1) as u32;
    for client in &mut scenario.clients {
        if has_aof && all_have(setup, Change::DisksAreWaitedFor) && dice.one_in(3) {
            client.wait_aof = Some(WaitAof { replicas: dice.pick(&[0, replicas]), timeout: ms(1500) });
        } else if replicas > 0 && dice.one_in(3) {
            client.wait = Some(Wait { replicas, timeout: ms(300) });
        }
    }
}

/// A shard has too little memory for a while, and evicts keys or refuses writes.
pub(super) fn limit_memory(script: &mut Script<'_, '_>) {
    // A binary does not show which keys it evicts, and its lost writes could then not be counted.
    let policies = ["noeviction", "allkeys-lru", "volatile-ttl", "allkeys-random"];
    let policy = if script.setup.has_binaries() { policies[0] } else { script.dice.pick(&policies) };
    let node = if script.dice.one_in(2) { script.setup.busy.master() } else { "all".to_owned() };
    set_for_a_while(script, &node, "maxmemory-policy", policy);
    set_for_a_while(script, &node, "maxmemory", "1");
    let length_ms = script.dice.on_log_scale(100, 3000);
    script.wait(length_ms);
    set_for_a_while(script, "all", "maxmemory", "0");
}

/// Each master gets keys to evict, and then has room for only a little more until the repairs.
pub(super) fn nearly_fill_memory(script: &mut Script<'_, '_>) {
    if ["maxmemory", "maxmemory-policy"].iter().any(|name| script.setup.is_given(name)) {
        return;
    }
    let source = "for key = 1, 8 do redis.call('SET', '{' .. KEYS[1] .. '}' .. key, string.rep('x', 10000), 'EX', 100000) end";
    for probe in examination::probes(script) {
        script.add(command(host(&probe.master), &["EVAL", source, "1", &probe.key]));
    }
    script.wait(100);
    // The keys of most clients have no TTL, and so stay.
    set_for_a_while(script, "all", "maxmemory-policy", "volatile-lru");
    script.repair_with(command(host("all"), &["CONFIG", "SET", "maxmemory", "0"]));
    let room = script.dice.on_log_scale(1000, 100_000);
    let id = script.shell(&format!(
        "for node in {}; do used=$(timeout 1 redis-cli -h $node INFO memory | grep '^used_memory:' | tr -dc 0-9); \
         test -z \"$used\" || timeout 1 redis-cli -h $node CONFIG SET maxmemory $((used + {room})); done",
        examination::addresses(script)
    ));
    script.start_after_end_of(&id, 2000 * script.setup.members());
}

/// A master restarts with a default user that may not write, which must not affect what it loads.
pub(super) fn restart_without_permissions(script: &mut Script<'_, '_>) {
    if script.setup.setting("user").is_some()
        || script.setup.is_given("user")
        || script.setup.password.is_some()
    {
        return;
    }
    let node = script.master_of(script.roles.busy_shards[0]);
    let settings = vec![("user".to_owned(), "default on nopass ~* &* +@all -@write".to_owned())];
    script.add(Action::Crash(host(&node)));
    script.wait(10);
    script.restart_with(&node, RestartChange { settings, ..RestartChange::default() });
    script.wait(500);
    script.command(&node, "ACL SETUSER default +@all");
}

fn all_have(setup: &Setup, change: Change) -> bool {
    setup.versions.iter().chain([&setup.version]).all(|version| version.has(change))
}
