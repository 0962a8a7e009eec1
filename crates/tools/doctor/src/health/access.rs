//! Nodes that the cluster takes to be well, but that clients cannot use.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_protocol::Gather;
use rcsim_protocol::phrases::agreeing;
use rcsim_report::escape::in_line;

use super::{Fault, infos};
use crate::advice::{Instruction, Purpose};
use crate::cluster_state::ClusterState;
use crate::commands::Commands;
use crate::input::{ServerInfo, Silence};
use crate::words::listed;

/// Settings that make a master refuse a write which another one accepts.
pub(super) const WRITE_LIMITS: [&str; 3] =
    ["cluster-databases", "proto-max-bulk-len", "client-query-buffer-limit"];

pub(super) fn faults(state: &ClusterState) -> Vec<Fault> {
    let mut faults = silent_nodes(state);
    faults.extend(shared_addresses(state));
    faults.extend(infos(state).filter_map(|(node, _)| twin(state, node)));
    faults.extend(nameless_masters(state));
    faults.extend(infos(state).filter_map(|(node, info)| too_many_clients(state, node, info)));
    faults.extend(read_only_masters(state));
    let masters = state.masters();
    for text in different_users(state, &masters) {
        let remedy = "Compare ACL LIST on these nodes, and give all nodes the same rules: ACL SETUSER acts on one node only.";
        faults.push(fault(
            format!("{text}: a client that one master serves may be refused by another"),
            remedy,
        ));
    }
    if let Some(text) = different_setting(state, &masters, "number_of_functions") {
        let remedy =
            "Unless that is meant, load the libraries on every master: FUNCTION LOAD acts on one shard only.";
        faults.push(fault(format!("{text}: FCALL fails where a function is missing"), remedy));
    }
    for name in WRITE_LIMITS {
        let Some(text) = different_setting(state, &masters, name) else { continue };
        let remedy = match name {
            "cluster-databases" => Instruction::danger(
                "a node with too few databases may have put replicated keys into a wrong one. Before you start or \
                 restart any node, copy its data files: they may be the only correct copy. Then restart the nodes that \
                 have too few with the greatest value; a master must save first.",
            ),
            _ => Instruction::sentence("Give all nodes the greatest of these values, with CONFIG SET."),
        };
        let text = format!("{text}: one master refuses some writes that another accepts");
        faults.push(Fault { text, remedy: vec![remedy] });
    }
    faults
}

fn fault(text: String, remedy: &str) -> Fault {
    Fault { text, remedy: vec![Instruction::sentence(remedy)] }
}

/// The nodes that gave the collect script no table. One fault for each reason, because a whole network may be out of reach.
fn silent_nodes(state: &ClusterState) -> Vec<Fault> {
    let mut groups: Vec<((Silence, bool), Vec<usize>)> = Vec::new();
    for (index, node) in state.nodes.iter().enumerate() {
        // That a failed node refuses connections is no further fault.
        let is_news =
            |silence: &Silence| node.runs() || !matches!(silence, Silence::Refused | Silence::Other);
        let Some(key) = node.silence.filter(is_news).map(|silence| (silence, node.runs())) else { continue };
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, nodes)) => nodes.push(index),
            None => groups.push((key, vec![index])),
        }
    }
    let of_group = |((silence, runs), nodes): ((Silence, bool), Vec<usize>)| {
        let who = agreeing(nodes.len(), "", "each of ").to_owned() + &state.names(&nodes);
        let text = match silence {
            Silence::Refused | Silence::NoReply | Silence::Other if runs => {
                format!("{who} answers on the cluster bus, but {} at its address for clients", silence.text())
            }
            Silence::NoReply => {
                format!(
                    "{who} neither answers nor refuses connections: it is frozen, or its host is off or cut off"
                )
            }
            _ => format!("{who} {}", silence.text()),
        };
        Fault { text, remedy: remedy_for_silence(state, silence, runs, &nodes) }
    };
    groups.into_iter().map(of_group).collect()
}

fn remedy_for_silence(
    state: &ClusterState,
    silence: Silence,
    runs: bool,
    nodes: &[usize],
) -> Vec<Instruction> {
    let names = state.names(nodes);
    let text = match silence {
        Silence::NoReply if !runs => format!(
            "Look at the host of {names}. If the process exists but is stopped, swapping or waiting for its disk, letting \
             it continue brings it back. DANGER: a master that has been replaced then deletes its keys at once, including \
             writes that its successor never got. To keep them, first block all its connections to and from the other \
             nodes, let it continue, and save its keys with `redis-cli --rdb FILE`."
        ),
        Silence::NoReply => format!(
            "Either CLIENT PAUSE ALL is in force on {names}, which ends only when its time is over, or a firewall drops \
             connections from here. Try from a client's host."
        ),
        Silence::Refused | Silence::Other => format!(
            "Clients are redirected to this address of {names}. Try it from a client's host, and compare \
             cluster-announce-ip, cluster-announce-port, bind and the TLS settings with those of the other nodes."
        ),
        Silence::Busy => format!(
            "End the script on {names}; a function needs FUNCTION KILL. If the reply is UNKILLABLE, the script has \
             written, and cannot be ended."
        ),
        Silence::TooManyClients => format!(
            "Stop the clients that hold the connections to {names}, or raise maxclients over a connection that is still open."
        ),
        Silence::ProtectedMode => {
            format!("On the host of {names}, set a password as the other nodes have it.")
        }
        Silence::Denied => format!(
            "Clients with this user and password are refused there too. Give {names} the same users and passwords as the \
             other nodes, or collect again as a user that may run these commands everywhere."
        ),
        Silence::NoCluster => format!(
            "Copy the data files of {names} to a safe place. Then start the server with its old configuration, which has \
             `cluster-enabled yes`."
        ),
        Silence::Loading => format!("Wait for {names}. A restart would begin the load anew."),
    };
    let busy: &[usize] = if silence == Silence::Busy { nodes } else { &[] };
    let kills = busy.iter().map(|node| Commands(state).at(*node, "SCRIPT KILL"));
    let danger = format!(
        "killing or restarting {names} loses the writes that are not on disk. A master that is back before its \
         replica has taken over makes the replica drop them too."
    );
    let invites_a_restart = matches!(silence, Silence::NoReply | Silence::Busy | Silence::TooManyClients);
    let danger = invites_a_restart.then(|| Instruction::danger(&danger));
    let failovers = busy.iter().filter_map(|node| leave_script(state, *node));
    let purpose = if silence == Silence::NoReply && !runs { Purpose::RiskyStep } else { Purpose::Step };
    danger
        .into_iter()
        .chain([Instruction { text, commands: kills.collect(), purpose }])
        .chain(failovers)
        .collect()
}

/// A master in an endless script still answers on the bus, so no replica takes over by itself.
fn leave_script(state: &ClusterState, master: usize) -> Option<Instruction> {
    let offset = |replica: &usize| state.info(*replica).and_then(|info| info.offset);
    let filled = state.running_replicas(master).into_iter().filter(|replica| state.keys(*replica) > Some(0));
    let replica = filled.max_by_key(offset)?;
    let name = state.name(master);
    let heir = state.name(replica);
    Some(Instruction {
        purpose: Purpose::Step,
        text: format!(
            "If such a script never ends, promote {heir}. Cost: the script's writes are lost, and all that {name} had not \
             sent to {heir}. Only if the last command prints \"master\", end {name} with SHUTDOWN NOSAVE, and start it again."
        ),
        commands: vec![
            Commands(state).at(replica, "CLUSTER FAILOVER FORCE"),
            "sleep 5".to_owned(),
            Commands(state).at(replica, "ROLE | head -n 1"),
        ],
    })
}

/// Only in collected output: in a paste, the addresses may have been made unrecognisable.
fn shared_addresses(state: &ClusterState) -> Vec<Fault> {
    let mut listeners: LiteMap<(&str, u16), Vec<usize>> = LiteMap::new();
    for node in state.select(|node| node.runs() && node.has_address()) {
        listeners.entry((&state.nodes[node].host, state.nodes[node].port)).or_default().push(node);
    }
    let is_collected = state.views.iter().any(|view| view.asked_at.is_some());
    let shared = listeners.into_iter().filter(|(_, nodes)| is_collected && nodes.len() > 1);
    let of_address = |((host, port), nodes): ((&str, u16), Vec<usize>)| {
        let text = format!(
            "{} announce the same address, {}:{port}: clients reach only one of them",
            state.names(&nodes),
            in_line(host)
        );
        fault(
            text,
            "Correct cluster-announce-ip and cluster-announce-port on the node that does not listen there.",
        )
    };
    shared.map(of_address).collect()
}

/// A node that was started from a copy of another one's folder has its ID.
fn twin(state: &ClusterState, node: usize) -> Option<Fault> {
    let addresses = state
        .view_of(node)?
        .twins
        .as_ref()?
        .each_ref()
        .map(|(host, port)| format!("{}:{port}", in_line(host)));
    let text = format!(
        "two processes have the ID of {}, at {}: each may have taken writes that the other lacks",
        state.name(node),
        listed(&addresses)
    );
    let remedy = "stopping either process loses the writes that only it has. Save the keys of both with \
                  `redis-cli --rdb FILE`. Then stop the copy, and remove its nodes.conf before it starts again.";
    Some(Fault { text, remedy: vec![Instruction::danger(remedy)] })
}

fn nameless_masters(state: &ClusterState) -> Option<Fault> {
    let wants_names =
        infos(state).any(|(_, info)| info.setting("cluster-preferred-endpoint-type") == Some("hostname"));
    let is_nameless = |node: &usize| {
        state.info(*node).is_some_and(|it| it.setting("cluster-announce-hostname") == Some(""))
    };
    let nodes: Vec<usize> = state.masters().into_iter().filter(is_nameless).collect();
    (wants_names && !nodes.is_empty()).then(|| {
        let text = format!(
            "some nodes redirect clients by host name, but {} {} none: those redirects lead to `?`",
            state.names(&nodes),
            agreeing(nodes.len(), "announces", "announce")
        );
        fault(text, "Set cluster-announce-hostname on every node, or cluster-preferred-endpoint-type to ip.")
    })
}

/// The links of the cluster bus count towards `maxclients`. The connection that asked is among the clients, so a node that
/// has just one place left shows as full.
fn too_many_clients(state: &ClusterState, node: usize, info: &ServerInfo) -> Option<Fault> {
    let limit = info.number("maxclients")?;
    let others = ["cluster_connections", "connected_slaves"].map(|name| info.number(name).unwrap_or(0));
    let connections = others.into_iter().fold(info.number("connected_clients")?, u64::saturating_add);
    (connections >= limit).then(|| {
        let name = state.name(node);
        Fault {
            text: format!("{name} has reached its maxclients of {limit}: it refuses further clients"),
            remedy: vec![Instruction::with_command(
                format!("Stop the clients that hold needless connections to {name}, or raise the limit."),
                Commands(state).at(node, "CONFIG SET maxclients NEW-LIMIT"),
            )],
        }
    })
}

fn read_only_masters(state: &ClusterState) -> Option<Fault> {
    let is_read_only = |node: &usize| {
        state
            .info(*node)
            .is_some_and(|it| !it.users.is_empty() && !it.users.values().any(|rules| may_write(rules)))
    };
    let nodes: Vec<usize> = state.masters().into_iter().filter(is_read_only).collect();
    (!nodes.is_empty()).then(|| {
        let text = format!("no ACL user may write on {} (NOPERM)", state.names(&nodes));
        fault(text, "Give your clients' user its rights back with ACL SETUSER, on every node.")
    })
}

/// `false` only if the rules surely allow no write.
fn may_write(rules: &str) -> bool {
    let has_commands = rules.split(' ').fold(false, |may_write, rule| match rule {
        "-@all" | "-@write" => false,
        "+@read" | "+@admin" | "+@connection" | "+@pubsub" | "+@scripting" => may_write,
        _ => may_write || rule.trim_start_matches('(').starts_with('+'),
    });
    let has_keys = rules.split(' ').any(|rule| rule.contains('~') && !rule.starts_with("%R~"));
    rules.starts_with("on") && has_commands && has_keys
}

/// A sentence for each user that these nodes do not all have with the same rules. Versions print the same rules in
/// different ways, so only nodes of one version are compared.
pub(super) fn different_users(state: &ClusterState, nodes: &[usize]) -> Vec<String> {
    let listings: Vec<(usize, &ServerInfo)> = nodes
        .iter()
        .filter_map(|node| Some((*node, state.info(*node).filter(|it| !it.users.is_empty())?)))
        .collect();
    let mut users: BTreeMap<&str, Vec<(usize, &ServerInfo)>> = BTreeMap::new();
    for (node, info) in &listings {
        info.users.keys().for_each(|user| users.entry(user).or_default().push((*node, info)));
    }
    let difference = |(user, known): (&str, Vec<(usize, &ServerInfo)>)| {
        let quoted = in_line(user);
        if known.len() < listings.len() {
            let nodes: Vec<usize> = known.iter().map(|(node, _)| *node).collect();
            return Some(format!("the ACL user {quoted} exists only on {}", state.names(&nodes)));
        }
        let mut variants: LiteMap<_, LiteMap<BTreeSet<&str>, Vec<usize>>> = LiteMap::new();
        for (node, info) in known {
            let rules = info.users[user].split(' ').filter(|rule| !rule.contains("sanitize")).gather();
            variants
                .entry(info.version.map(|it| it.name()))
                .or_default()
                .entry(rules)
                .or_default()
                .push(node);
        }
        let groups = variants.values().find(|groups| groups.len() > 1)?;
        let groups: Vec<String> = groups.values().map(|nodes| format!("({})", state.names(nodes))).collect();
        Some(format!("the rules of the ACL user {quoted} differ between {}", listed(&groups)))
    };
    users.into_iter().filter_map(difference).collect()
}

/// A sentence if these nodes have different values of a setting, or of a field of INFO.
pub(super) fn different_setting(state: &ClusterState, nodes: &[usize], name: &str) -> Option<String> {
    let mut values: LiteMap<&str, Vec<usize>> = LiteMap::new();
    for node in nodes {
        let Some(value) = state.info(*node).and_then(|info| info.setting(name)) else { continue };
        values.entry(value).or_default().push(*node);
    }
    let parts: Vec<String> =
        values.iter().map(|(value, nodes)| format!("{} on {}", in_line(value), state.names(nodes))).collect();
    (parts.len() > 1).then(|| format!("{name} differs ({})", parts.join("; ")))
}
