//! Drills in which a node joins, leaves, or changes its master or its address.

use rcsim_protocol::Change;
use rcsim_scenario::{Action, Address, RestartChange, State, Target};

use super::model::{Model, counter};
use super::steps::{
    PORT, REPLY_MS, allow_failovers, configure, demand, demand_error, demand_of_all, demand_ok,
    demand_output, demand_redirection, heal, save_keys, settle, wait_until,
};
use crate::everything::actions::{
    LinkFault, contains, equals, host, hosts, isolate, restart_at, restart_empty, states,
};
use crate::everything::script::Script;

/// The time after which no node bans a forgotten node any more, in ms. Bans that spread last a little longer (GS-14, DV-3).
const BAN_MS: u64 = 65_000;

/// A replica joins another shard.
pub(super) fn change_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.draw_shard(script);
    let old_shard = model.draw_other_shard(script, shard);
    let (from, to) = script.dice.pick(&[(old_shard, shard), (old_shard, shard), (shard, old_shard)]);
    let Some(replica) = model.shards[from].replicas.pop() else { return };
    replicate(script, model, replica, to);
}

/// All nodes forget a replica, which keeps running and must stay out. Then it joins again: as a new node, or with its
/// old ID when the ban has ended.
pub(super) fn rejoin(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, node)) = model.draw_replica(script) else { return };
    model.shards[shard].replicas.retain(|replica| *replica != node);
    let members = model.nodes();
    // Some versions let a forgotten node meet the others again, so it is reset first (DV-9).
    if script.setup.version.has(Change::MeetIsRepeated) {
        demand_ok(script, &node, "CLUSTER RESET SOFT");
    }
    demand_of_all(script, &members, &format!("CLUSTER FORGET id-of:{node}"), equals("OK"));
    script.wait(2 * script.setup.timeout_ms + 1000);
    let known = contains(&format!("cluster_known_nodes:{}\r\n", members.len()));
    demand_of_all(script, &members, "CLUSTER INFO", known);
    match script.dice.between(0, 3) {
        0 => {
            demand_ok(script, &node, "CLUSTER RESET SOFT");
            script.wait(BAN_MS);
        }
        1 => {
            script.add(Action::Crash(host(&node)));
            script.add(restart_empty(host(&node)));
            script.wait(500);
        }
        _ => {
            demand_ok(script, &node, "CLUSTER RESET HARD");
            let alone = "cluster_known_nodes:1\r\ncluster_size:0\r\ncluster_current_epoch:0\r\ncluster_my_epoch:0\r\n";
            demand(script, &node, "CLUSTER INFO", contains(alone));
        }
    }
    demand(script, &node, "DBSIZE", equals("0"));
    meet(script, &members, &node);
    let shard = model.draw_shard(script);
    replicate(script, model, node, shard);
}

/// Introduces a node to one of the members, and waits until all know it. The handshake may be slow, but it has a node
/// timeout and at least a second (HS-8).
pub(super) fn meet(script: &mut Script<'_, '_>, members: &[String], node: &str) {
    let member = script.dice.pick(members);
    let (from, to) = script.dice.pick(&[(node, &*member), (&member, node)]);
    let timeout_ms = script.setup.timeout_ms.max(1000);
    match script.dice.between(0, 2) {
        0 => script.add_for(LinkFault::refuse().between(from, to), timeout_ms - 400),
        1 => script.add(LinkFault::delay(timeout_ms / 6).between(from, to)),
        _ => (),
    }
    introduce(script, from, to);
    script.wait(2 * timeout_ms);
    heal(script);
    wait_until(script, states(&[State::Converged]));
}

fn introduce(script: &mut Script<'_, '_>, from: &str, to: &str) {
    let line = match script.setup.cluster_port() {
        "0" => format!("CLUSTER MEET ip-of:{to} port-of:{to}"),
        bus_port => format!("CLUSTER MEET ip-of:{to} port-of:{to} {bus_port}"),
    };
    demand_ok(script, from, &line);
}

/// All nodes restart at new addresses, and cannot find each other until an operator introduces them (HS-6, GS-10).
pub(super) fn move_cluster(script: &mut Script<'_, '_>, model: &mut Model) {
    let nodes = model.nodes();
    save_keys(script, &nodes);
    script.add(Action::Crash(hosts(&nodes)));
    script.wait(10);
    script.add(restart_at(hosts(&nodes), Address::New));
    script.wait(300);
    // The masters are suspected until all nodes have their addresses.
    allow_failovers(script, &model.replicas(), false);
    // A replica that learns its master's address from gossip does not move its replication link.
    for shard in &model.shards {
        shard.replicas.iter().for_each(|replica| introduce(script, replica, &shard.master));
    }
    let first = script.dice.pick(&nodes);
    model.nodes_except(&first).iter().for_each(|node| introduce(script, &first, node));
    // Gossip replaces an address only after the old one has been silent for a node timeout.
    script.wait(3 * script.setup.timeout_ms + script.setup.heartbeat_round_ms());
    settle(script);
    allow_failovers(script, &model.replicas(), true);
}

pub(super) fn replicate(script: &mut Script<'_, '_>, model: &mut Model, node: String, shard: usize) {
    let shard = &mut model.shards[shard];
    demand_ok(script, &node, &format!("CLUSTER REPLICATE id-of:{}", shard.master));
    shard.replicas.push(node);
}

/// A replica takes the address of another one, which comes back later at a new address.
pub(super) fn reuse_address(script: &mut Script<'_, '_>, model: &mut Model) {
    let mut replicas = model.replicas();
    let one = script.dice.pick(&replicas);
    replicas.retain(|replica| *replica != one);
    let other = script.dice.pick(&replicas);
    script.add(Action::Crash(Target::List(vec![host(&one), host(&other)])));
    script.wait(10);
    let length_ms = script.dice.between(500, 3 * script.setup.timeout_ms);
    // The old address is free only once its node has another one.
    script.add_for(isolate(&one), length_ms);
    script.add(restart_at(host(&one), Address::New));
    script.wait(10);
    script.restart_with(&other, RestartChange { old_address_of: Some(one), ..RestartChange::default() });
    script.wait(length_ms);
}

/// A master restarts with another client port or bus port, and then with its old one. All nodes must follow (HS-9).
pub(super) fn change_port(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    let (setting, ports) = script
        .dice
        .pick(&[("port", ["7000", PORT]), ("cluster-port", ["17000", script.setup.cluster_port()])]);
    for port in ports {
        save_keys(script, std::slice::from_ref(&master));
        script.add(Action::Crash(host(&master)));
        script.wait(10);
        let settings = vec![(setting.to_owned(), port.to_owned())];
        script.restart_with(&master, RestartChange { settings, ..RestartChange::default() });
        settle(script);
        model.write(script);
        let node = script.dice.pick(&model.nodes_except(&master));
        let moved = format!("MOVED {}", script.setup.busy.number(0));
        let client_port = if setting == "port" { port } else { PORT };
        demand_redirection(script, &node, &counter(script, 0), &moved, (&master, client_port));
    }
}

/// A master announces a hostname and withdraws it. Redirections must use the hostname meanwhile (PK-18, RD-16).
pub(super) fn announce_hostname(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0);
    let observer = script.dice.pick(&model.nodes_except(model.owner(0)));
    configure(script, &observer, "cluster-preferred-endpoint-type", "hostname");
    for (hostname, endpoint) in [("db.example", "db.example"), ("", "?")] {
        configure(script, master, "cluster-announce-hostname", hostname);
        script.wait(script.setup.heartbeat_round_ms());
        let redirection = format!("MOVED {} {endpoint}:{PORT}", script.setup.busy.number(0));
        demand_error(script, &observer, &format!("GET {}", counter(script, 0)), &redirection);
    }
    configure(script, &observer, "cluster-preferred-endpoint-type", "ip");
}

/// A message must reach a subscriber on another node exactly once: anywhere, or in the shard of its channel (CM-29).
pub(super) fn publish(script: &mut Script<'_, '_>, model: &mut Model) {
    let channel = script.setup.busy.key(0, "news");
    let (prefix, nodes) = script.dice.pick(&[("", model.nodes()), ("S", model.busy_shard().nodes())]);
    let subscriber = script.dice.pick(&nodes);
    let publisher = script.dice.pick(&nodes);
    let listen = format!("timeout 1 redis-cli -h {subscriber} {prefix}SUBSCRIBE '{channel}' | grep -c hello");
    demand_output(script, &listen, "1");
    script.wait(3 * REPLY_MS);
    demand(
        script,
        &publisher,
        &format!("{prefix}PUBLISH {channel} hello"),
        equals(u8::from(publisher == subscriber)),
    );
    script.wait(1000);
}
