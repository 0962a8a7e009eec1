//! Warnings about a cluster that works now, but cannot fail over or may send clients astray.

use std::net::{IpAddr, Ipv4Addr};

use litemap::LiteMap;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_report::escape::in_line;

use crate::cluster_state::ClusterState;
use crate::view::{RecordedView, Source};

/// The sentences; none if the input leaves out nodes.
pub(crate) fn risks(state: &ClusterState) -> Vec<String> {
    let masters = state.masters();
    let is_lone_part = state.nodes.len() == 1 && !state.unowned_slots().is_empty();
    if state.is_partial() || state.is_isolated() || masters.is_empty() || is_lone_part {
        return Vec::new();
    }
    let mut sentences = Vec::new();
    // Two masters of the same slots are one shard.
    if masters.len() < 3 && state.rivals.is_empty() {
        let count = counted(masters.len(), "master");
        sentences.push(format!(
            "with only {count}, no majority is left to elect a replica when a master fails; three \
             masters are needed"
        ));
    }
    let running: Vec<usize> = masters.into_iter().filter(|master| state.nodes[*master].runs()).collect();
    sentences.extend(without_replica(state, &running));
    sentences.extend(running.iter().filter_map(|master| unfit_replicas(state, *master)));
    match private_address(state) {
        Some(sentence) => sentences.push(sentence),
        None => sentences.extend(shared_hosts(state, &running)),
    }
    sentences.extend(loopback(state));
    sentences.extend(state.views.iter().filter_map(|view| unanswered_in_file(state, view)));
    sentences
}

fn without_replica(state: &ClusterState, masters: &[usize]) -> Option<String> {
    let bare: Vec<usize> =
        masters.iter().copied().filter(|it| state.running_replicas(*it).is_empty()).collect();
    let kind =
        if state.views.iter().any(|view| view.source == Source::Check) { "reachable" } else { "running" };
    let has = agreeing(bare.len(), "has", "have");
    let it = agreeing(bare.len(), "it", "one of them");
    (!bare.is_empty()).then(|| {
        format!("{} {has} no {kind} replica: if {it} fails, no node can take over", state.names(&bare))
    })
}

/// A master whose replicas all run, but none of which would be elected.
fn unfit_replicas(state: &ClusterState, master: usize) -> Option<String> {
    let reason = |replica: &usize| {
        let name = state.name(*replica);
        let is_unlinked = state.info(*replica).is_some_and(|info| info.is_link_up == Some(false));
        match (state.nodes[*replica].never_fails_over, is_unlinked) {
            (true, _) => Some(format!("{name} has cluster-replica-no-failover set")),
            (false, true) => Some(format!("the replication link of {name} is down")),
            (false, false) => None,
        }
    };
    let reasons: Vec<String> = state.running_replicas(master).iter().map(reason).collect::<Option<_>>()?;
    (!reasons.is_empty()).then(|| {
        format!("{} has no replica that is ready to take over: {}", state.name(master), reasons.join("; "))
    })
}

/// A cluster on a single host is taken to be meant so.
fn shared_hosts(state: &ClusterState, masters: &[usize]) -> Vec<String> {
    let mut hosts: LiteMap<&str, Vec<usize>> = LiteMap::new();
    for node in state.select(|node| node.runs() && node.host.parse::<IpAddr>().is_ok()) {
        hosts.entry(&state.nodes[node].host).or_default().push(node);
    }
    let mut sentences = Vec::new();
    let all = state.masters().len();
    let quorum = state.quorum();
    if hosts.len() > 1 {
        for (host, nodes) in &hosts {
            let here: Vec<usize> =
                nodes.iter().copied().filter(|node| masters.binary_search(node).is_ok()).collect();
            if all >= 3 && all - here.len() < quorum {
                let count = here.len();
                sentences.push(format!(
                    "{count} of the {all} masters are on {host}: without that host no replica can be elected"
                ));
            }
            for master in here {
                let replicas = state.running_replicas(master);
                if !replicas.is_empty() && replicas.iter().all(|replica| nodes.contains(replica)) {
                    sentences
                        .push(format!("{} and all its replicas are on one host, {host}", state.name(master)));
                }
            }
        }
    }
    sentences
}

/// A node behind NAT lists itself by the address of its own interface.
fn private_address(state: &ClusterState) -> Option<String> {
    let is_private = |host: &str| host.parse::<Ipv4Addr>().ok().map(|ip| ip.is_private());
    state.views.iter().filter(|view| view.nodes.len() > 1).find_map(|view| {
        let me = view.me().filter(|me| is_private(&me.ip) == Some(true))?;
        let mut others = view.nodes.iter().filter(|line| line.id != me.id && !line.ip.is_empty()).peekable();
        let is_public = |host: &str| is_private(host) == Some(false) && !host.starts_with("127.");
        (others.peek().is_some() && others.all(|line| is_public(&line.ip))).then(|| {
            format!(
                "{} lists itself by a private address, {}, and all others by public ones: clients outside may not \
                 reach it. cluster-announce-ip sets the address",
                state.name_of(me.id),
                me.ip
            )
        })
    })
}

/// A file is also saved while links are being opened, so this is no proof of a fault.
fn unanswered_in_file(state: &ClusterState, view: &RecordedView) -> Option<String> {
    let me = view.me()?;
    if view.source != Source::File {
        return None;
    }
    let waiting = view
        .nodes
        .iter()
        .filter(|it| view.hears(it) && it.ping_sent != 0 && view.disconnected.contains(&it.id));
    let nodes: Vec<usize> = waiting.filter_map(|line| state.index_of(line.id)).collect();
    (!nodes.is_empty()).then(|| {
        format!(
            "when {} saved its nodes.conf, it had no connection to {}",
            state.name_of(me.id),
            state.names(&nodes)
        )
    })
}

fn loopback(state: &ClusterState) -> Option<String> {
    let is_loopback = |host: &str| host.parse::<IpAddr>().ok().map(|ip| ip.is_loopback());
    let local = state.select(|node| node.runs() && is_loopback(&node.host) == Some(true));
    let has_remote = state.nodes.iter().any(|node| node.runs() && is_loopback(&node.host) == Some(false));
    let first = local.first()?;
    if !has_remote {
        return None;
    }
    Some(format!(
        "{} {} listed as {}: clients on other hosts cannot follow a redirect to that address",
        state.names(&local),
        agreeing(local.len(), "is", "are"),
        in_line(&state.nodes[*first].host)
    ))
}
