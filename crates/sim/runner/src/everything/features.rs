//! The features of a crossed plan. Each is drawn by itself, so that any two of them meet.

use rcsim_protocol::Change;
use rcsim_scenario::{Action, Scenario, Session, Wait, WaitAof};

use super::actions::host;
use super::admin::set_for_a_while;
use super::dice::{Dice, ms};
use super::script::Script;
use super::setup::{Setup, overwrite};

const DATABASES: &str = "cluster-databases";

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

/// Writes keys with and without a TTL to the busy slots, in a second database if there is one.
pub(super) fn write_other_keys(script: &mut Script<'_, '_>) {
    let has_databases = script.setup.setting(DATABASES).is_some_and(|count| count != "1");
    let login = script.setup.password.as_ref().map(|it| format!("AUTH {}", rcsim_scenario::shell_quoted(it)));
    let mut lines = Vec::from_iter(login.into_iter().chain(has_databases.then(|| "SELECT 1".to_owned())));
    let number = script.entry_count();
    for slot in [0, 1] {
        let key = script.setup.busy.key(slot, format!("other{number}"));
        let ttl_ms = script.dice.on_log_scale(100, 1_000_000);
        lines.extend([format!("SET {key} 1 PX {ttl_ms}"), format!("HSET {key}:hash field 1")]);
    }
    let master = host(&script.setup.busy.master());
    script.add(Action::Session(Session::new(master, &format!("writer{number}"), lines)));
}

fn all_have(setup: &Setup, change: Change) -> bool {
    setup.versions.iter().chain([&setup.version]).all(|version| version.has(change))
}
