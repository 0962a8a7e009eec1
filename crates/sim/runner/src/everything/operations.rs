//! Episodes in which an operator changes roles, epochs, members or files. Nodes are chosen by their first role, so a
//! command may reach a node whose role has changed since, as in real life.

use rcsim_scenario::{
    Action, DiskContents, Readiness, ReadyState, Rollout, RolloutAddress, RolloutOrder, Target,
};

use super::actions::{host, hosts, is_master};
use super::dice::ms;
use super::script::Script;

/// Makes a cluster of bare nodes, and waits for its first syncs.
pub(super) fn create_cluster(script: &mut Script<'_, '_>) {
    let nodes: Vec<String> = (1..=script.setup.members()).map(|number| format!("n{number}:6379")).collect();
    let replicas = script.setup.replicas;
    // On a slow disk, a server binary needs several fsyncs before it listens.
    script.wait(500);
    script.redis_cli(&format!(
        "--cluster create {} --cluster-replicas {replicas} --cluster-yes",
        nodes.join(" ")
    ));
    script.wait(4000 + 3000 * script.setup.members());
}

pub(super) fn manual_failover(script: &mut Script<'_, '_>) {
    let replica = present_replica(script);
    script.command(&replica, "CLUSTER FAILOVER");
}

/// A manual failover in a healthy cluster, which must succeed.
pub(super) fn planned_failover(script: &mut Script<'_, '_>) {
    if script.setup.replicas > 0 && script.setup.is_standard {
        let shard = script.shard();
        let position = (script.roles.master_positions[shard as usize] + 1) % (script.setup.replicas + 1);
        let node = script.setup.name(shard, position);
        // A node that has won recently takes its old votes for new ones, and its failover fails (W-X-1).
        if script.roles.promoted.contains(&node) {
            return;
        }
        // A new master ignores the request until a heartbeat has told it of its replica.
        if std::mem::replace(&mut script.roles.master_positions[shard as usize], position) != 0 {
            script.wait(2000 * script.setup.members());
        }
        script.roles.promoted.push(node.clone());
        script.command(&node, "CLUSTER FAILOVER");
        script.wait(2000);
        script.check(vec![is_master(&node)]);
    }
}

/// A planned failover as soon as the replicas have synchronised with their restarted masters, at offset 0.
pub(super) fn failover_after_restart(script: &mut Script<'_, '_>) {
    script.add_for(Action::Crash(Target::Masters), 10);
    // A full sync waits up to five seconds for further replicas.
    script.wait(7500);
    planned_failover(script);
}

pub(super) fn forced_failover(script: &mut Script<'_, '_>) {
    let replica = present_replica(script);
    let option = script.dice.pick(&["FORCE", "FORCE", "TAKEOVER"]);
    script.command(&replica, &format!("CLUSTER FAILOVER {option}"));
}

/// One replica of the busy shard at the time of the command, all replicas, or a node that was one at first.
fn present_replica(script: &mut Script<'_, '_>) -> String {
    match script.dice.between(0, 5) {
        _ if script.setup.replicas == 0 => script.member(),
        0..=2 => format!("one-of:replicas-of:{}", script.setup.busy.master()),
        3 => "replicas".to_owned(),
        _ => script.replica(),
    }
}

/// On several masters at once, the new config epochs collide.
pub(super) fn bump_epochs(script: &mut Script<'_, '_>) {
    let node = if script.dice.one_in(2) { "masters".to_owned() } else { script.victim() };
    script.command(&node, "CLUSTER BUMPEPOCH");
}

pub(super) fn change_master(script: &mut Script<'_, '_>) {
    let replica = script.replica();
    let master = script.master();
    script.command(&replica, &format!("CLUSTER REPLICATE id-of:{master}"));
}

/// An empty node joins as a master or a replica. Without one, a member meets a node that it already knows. The
/// operator may mistype the port first.
pub(super) fn add_node(script: &mut Script<'_, '_>) {
    let member = script.member();
    if script.dice.one_in(4) {
        script.command(&member, &format!("CLUSTER MEET ip-of:{member} 6397"));
    }
    let node = match script.setup.extra {
        0 => script.peer_of(&member),
        extra => format!("e{}", script.dice.between(1, extra)),
    };
    if script.dice.one_in(3) {
        let epoch = script.dice.between(1, 20);
        script.command(&node, &format!("CLUSTER SET-CONFIG-EPOCH {epoch}"));
    }
    let (from, to) = if script.dice.one_in(2) { (&member, &node) } else { (&node, &member) };
    script.command(from, &format!("CLUSTER MEET ip-of:{to} port-of:{to}"));
    if script.dice.one_in(2) {
        let master = script.master();
        let delay_ms = script.dice.between(500, 3000);
        script.wait(delay_ms);
        script.command(&node, &format!("CLUSTER REPLICATE id-of:{master}"));
    }
}

/// All empty nodes join, and become replicas one after the other. Meanwhile the busy master dies.
pub(super) fn add_first_replicas(script: &mut Script<'_, '_>) {
    let nodes: Vec<String> = (1..=script.setup.extra).map(|number| format!("e{number}")).collect();
    for node in &nodes {
        let first = script.setup.name(0, 0);
        script.command(node, &format!("CLUSTER MEET ip-of:{first} port-of:{first}"));
    }
    script.wait(4000);
    let last_before_death = script.dice.pick(&["e1", "e1", "e2"]);
    let other_shard = script.shard_other_than(0);
    for node in &nodes {
        let shard = if node == "e1" || script.dice.one_in(5) { 0 } else { other_shard };
        script.command(node, &format!("CLUSTER REPLICATE id-of:{}", script.master_of(shard)));
        if node == last_before_death {
            script.wait(2500);
            script.add(Action::Crash(host(&script.setup.busy.master())));
            let delay_ms = script.setup.timeout_ms + script.length_ms();
            script.wait(delay_ms);
        }
    }
}

/// A replica is removed properly, or only some nodes forget it. With binaries, a master is sometimes reset instead.
pub(super) fn remove_node(script: &mut Script<'_, '_>) {
    let node = script.replica();
    let member = script.peer_of(&node);
    match script.dice.between(0, 3) {
        0 => {
            let port = script.setup.port(&member);
            script.redis_cli(&format!("--cluster del-node {member}:{port} {{id-of:{node}}}"));
        }
        1 => script.command(&member, &format!("CLUSTER FORGET id-of:{node}")),
        2 => script.command("all", &format!("CLUSTER FORGET id-of:{node}")),
        _ => {
            let kind = script.dice.pick(&["SOFT", "HARD"]);
            let node =
                if script.setup.has_binaries() && script.dice.one_in(2) { script.master() } else { node };
            script.command(&node, &format!("CLUSTER RESET {kind}"));
        }
    }
}

pub(super) fn write_files(script: &mut Script<'_, '_>) {
    let node = script.victim();
    let line = script.dice.pick(&["BGREWRITEAOF", "BGREWRITEAOF", "BGSAVE", "CONFIG SET appendonly yes"]);
    script.command(&node, line);
}

pub(super) fn drop_connections(script: &mut Script<'_, '_>) {
    let node = script.victim();
    let kind = script.dice.pick(&["replica", "master", "normal"]);
    script.command(&node, &format!("CLIENT KILL TYPE {kind}"));
}

/// The nodes of one shard restart in turn.
pub(super) fn rollout(script: &mut Script<'_, '_>) {
    let shard = script.shard();
    let nodes: Vec<String> =
        (0..=script.setup.replicas).map(|position| script.setup.name(shard, position)).collect();
    let away_ms = script.dice.on_log_scale(100, 2 * script.setup.timeout_ms);
    let rollout = Rollout {
        nodes: hosts(&nodes),
        order: script.dice.pick(&[
            RolloutOrder::ReplicasFirst,
            RolloutOrder::Listed,
            RolloutOrder::FailoverFirst,
        ]),
        ready: Readiness::State(script.dice.pick(&[
            ReadyState::ClusterOk,
            ReadyState::Started,
            ReadyState::Synced,
        ])),
        version: (!script.setup.versions.is_empty()).then(|| script.dice.pick(&script.setup.versions)),
        away: ms(away_ms),
        grace: ms(2000),
        pre_stop: None,
        disk: DiskContents::Kept,
        address: RolloutAddress::Same,
        settings: Vec::new(),
        min_ready: ms(0),
    };
    let length_ms = nodes.len() as u64 * (away_ms + 2000);
    script.add_rollout(&rollout, nodes);
    script.wait(length_ms);
}

/// A client that knows nothing about slots writes to some node.
pub(super) fn careless_write(script: &mut Script<'_, '_>) {
    let node = script.victim();
    let number = script.dice.between(0, 9);
    let busy = script.setup.busy.key(0, "careless");
    let other = format!("careless:{number}");
    let lines = [format!("SET {other} 1"), format!("SET {busy} 1"), format!("MSET {busy} 1 {other} 1")];
    let line = script.dice.pick(&lines);
    script.command(&node, &line);
}
