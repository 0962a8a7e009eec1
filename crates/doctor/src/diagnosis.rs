//! What is wrong with a cluster, in sentences, from what its nodes say.

use rcsim_protocol::{NodeId, SLOT_COUNT, Slot, SlotSet};
use rcsim_scenario::Span;

use crate::cluster_state::{ClusterState, KnownNode};
use crate::disagreement::disagreements;

/// More open slots than this are counted, not listed.
const LISTED: usize = 5;

/// The sentences, the gravest first. Empty if nothing is wrong.
pub(crate) fn diagnosis(state: &ClusterState) -> Vec<String> {
    let mut sentences = Vec::new();
    sentences.extend(partition(state));
    sentences.extend(state.dead_masters().into_iter().map(|master| dead_master(state, master)));
    sentences.extend(majority(state));
    sentences.extend(slots_without_owner(state));
    sentences.extend(disagreements(state).iter().map(|it| it.text(state)));
    sentences.extend(strangers(state));
    sentences.extend(open_slots(state));
    let replicas = state.nodes.iter().filter(|node| node.slots.is_empty());
    sentences.extend(replicas.filter_map(|node| dead_replica(state, node)));
    sentences.extend(state.replaced.iter().map(|node| match node.ip.as_str() {
        "" => format!("the nodes know an id without an address, {}", node.id),
        ip => format!("the nodes still know {ip}:{} by its old id, {}", node.port, node.id),
    }));
    sentences
}

/// Slots as people write them: `0-5460, 7000`.
pub(crate) fn ranges(slots: &SlotSet) -> String {
    let runs = slots.runs();
    let text = |(first, last): &(Slot, Slot)| match first == last {
        true => first.number().to_string(),
        false => format!("{}-{}", first.number(), last.number()),
    };
    let shown: Vec<String> = runs.iter().take(LISTED).map(text).collect();
    let more =
        if runs.len() > LISTED { format!(" and {} more ranges", runs.len() - LISTED) } else { String::new() };
    format!("{}{more}", shown.join(", "))
}

/// The same with the word before them.
pub(crate) fn slots_text(slots: &SlotSet) -> String {
    format!("{} {}", if slots.len() == 1 { "slot" } else { "the slots" }, ranges(slots))
}

/// Names in a row: `n1, n2 and n3`.
pub(crate) fn listed(names: &[String]) -> String {
    match names {
        [] => "nobody".to_owned(),
        [one] => one.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

/// A duration as people say it.
pub(crate) fn about(span: Span) -> String {
    match span.as_millis() / 1_000 {
        seconds @ ..120 => format!("{seconds}s"),
        seconds @ ..7_200 => format!("{} minutes", seconds / 60),
        seconds @ ..172_800 => format!("{} hours", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

fn partition(state: &ClusterState) -> Option<String> {
    let mut groups: Vec<&Vec<usize>> = state.groups.iter().collect();
    groups.sort_by_key(|group| group.len());
    let [group, rest @ ..] = &groups[..] else { return Some("no node runs".to_owned()) };
    if rest.is_empty() {
        return None;
    }
    let names = |indexes: &mut dyn Iterator<Item = &usize>| {
        listed(&indexes.map(|index| state.nodes[*index].name.clone()).collect::<Vec<_>>())
    };
    let (group, others) = (names(&mut group.iter()), names(&mut rest.iter().copied().flatten()));
    let port = state.nodes.iter().map(|node| node.cport).min().unwrap_or(16_379);
    let doubt = match state.views.len() {
        1 => ". If all others have died at once, the CLUSTER NODES of one of them would tell",
        _ => "",
    };
    Some(format!(
        "{group} and {others} have lost each other: the network or a firewall keeps them apart, often by closing the port \
         of the cluster bus ({port}){doubt}"
    ))
}

fn dead_master(state: &ClusterState, master: &KnownNode) -> String {
    let since = master.down_for.map(about).unwrap_or_default();
    // Another node may have taken them over, though not every node has heard of it.
    let heirs = state.nodes.iter().filter(|node| node.down_for.is_none());
    let heirs: Vec<String> = heirs
        .filter(|node| node.slots.shares_bits_with(&master.slots))
        .map(|node| node.name.clone())
        .collect();
    if !heirs.is_empty() {
        return format!("{} is down for about {since}, and {} has slots of it", master.name, listed(&heirs));
    }
    let replicas: Vec<String> =
        state.running_replicas(master.id).iter().map(|node| node.name.clone()).collect();
    let replicas = match replicas.is_empty() {
        true => "it has no replica that runs".to_owned(),
        false => format!("{} could take over", listed(&replicas)),
    };
    format!(
        "{} is down for about {since}, and no node serves its slots {}; {replicas}",
        master.name,
        ranges(&master.slots)
    )
}

fn dead_replica(state: &ClusterState, node: &KnownNode) -> Option<String> {
    let since = about(node.down_for?);
    let of = node
        .master
        .map_or("a master without slots".to_owned(), |id| format!("a replica of {}", state.name_of(id)));
    Some(format!("{} is down for about {since}: {of}", node.name))
}

/// Only masters with slots vote, and a majority of them is needed.
fn majority(state: &ClusterState) -> Option<String> {
    let voters = state.nodes.iter().filter(|node| !node.slots.is_empty()).count();
    let votes =
        |group: &Vec<usize>| group.iter().filter(|index| !state.nodes[**index].slots.is_empty()).count();
    let most = state.groups.iter().map(votes).max().unwrap_or(0);
    let needed = voters / 2 + 1;
    (voters > 0 && most < needed).then(|| {
        format!("only {most} of {voters} masters with slots reach each other, {needed} are needed: no replica can be elected")
    })
}

fn slots_without_owner(state: &ClusterState) -> Option<String> {
    let free: SlotSet =
        Slot::all().filter(|slot| state.views.iter().all(|view| view.owner(*slot).is_none())).collect();
    (!free.is_empty()).then(|| match free.len() {
        SLOT_COUNT => "no slot was ever given to a node: the cluster is not created yet".to_owned(),
        _ => format!(
            "no node has {}, so none serves anything unless cluster-require-full-coverage is no",
            slots_text(&free)
        ),
    })
}

/// Nodes that do not know each other.
fn strangers(state: &ClusterState) -> Vec<String> {
    let mut sentences = Vec::new();
    for node in &state.nodes {
        let Some(view) = node.view else { continue };
        let unknown = state.nodes.iter().filter(|other| state.views[view].node(other.id).is_none());
        let unknown: Vec<String> = unknown.map(|other| other.name.clone()).collect();
        if !unknown.is_empty() {
            sentences.push(format!("{} does not know {}", node.name, listed(&unknown)));
        }
    }
    sentences
}

/// Slots whose move was never finished.
fn open_slots(state: &ClusterState) -> Vec<String> {
    let mut sentences = Vec::new();
    for me in state.views.iter().filter_map(|view| view.me()) {
        let mut tell = |slots: &[(Slot, NodeId)], verb: &str| {
            let Some((first, other)) = slots.first() else { return };
            let more = if slots.len() > 1 { format!(" and {} more", slots.len() - 1) } else { String::new() };
            sentences.push(format!(
                "{} {verb} slot {}{more} {} {}, and the migration is unfinished",
                state.name_of(me.id),
                first.number(),
                if verb == "moves" { "to" } else { "from" },
                state.name_of(*other)
            ));
        };
        tell(&me.migrating, "moves");
        tell(&me.importing, "takes");
    }
    sentences
}
