//! The defects that the views show, in sentences: causes, not their symptoms.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_protocol::{NodeId, SLOT_COUNT, SharedSort, SlotSet};
use rcsim_report::escape::in_line;

use crate::case::shard_of_spares;
use crate::cluster_state::{ClusterState, Rivals, Status, StrayKeys};
use crate::disagreement::disagreements;
use crate::overlap::Overlap;
use crate::view::Source;
use crate::words::{about, joined, listed, slots_text};

/// The sentences, the gravest first. Empty if nothing is wrong.
pub(crate) fn diagnosis(state: &ClusterState) -> Vec<String> {
    let mut sentences = Vec::new();
    if state.is_isolated() {
        sentences.push(isolation(state));
    } else {
        sentences.extend(network(state));
        sentences.extend(missing_nodes(state));
        // Masters that claim the same slots do not count each other as voters.
        if !state.is_partial() && rivals(state).is_empty() {
            sentences.extend(majority(state));
        }
    }
    sentences.extend(returned(state));
    sentences.extend(addresses(state));
    sentences.extend(membership(state));
    sentences.extend(coverage(state));
    sentences.extend(rivals(state));
    if state.links.is_whole() {
        sentences.extend(disagreements(state).iter().map(|disagreement| disagreement.text(state)));
    }
    sentences.extend(open_slots(state));
    sentences.extend(stray_keys(state));
    sentences.extend(replicas(state));
    sentences.extend(handshakes(state));
    if sentences.is_empty() {
        sentences.extend(unexplained(state));
    }
    sentences
}

fn isolation(state: &ClusterState) -> String {
    let viewers = state.select(|node| node.runs() && !node.is_outside);
    let others = if state.is_partial() { "none of the nodes whose lines were read" } else { "no other node" };
    format!(
        "{} {} {others}. The others may all be down, may have new addresses, or may run behind a partition or a \
         closed bus port; only their own output can tell",
        state.names(&viewers),
        agreeing(viewers.len(), "reaches", "reach")
    )
}

fn network(state: &ClusterState) -> Vec<String> {
    let links = &state.links;
    let mut sentences = Vec::new();
    if links.groups.len() > 1 {
        let sides: Vec<String> =
            links.groups.iter().map(|group| format!("({})", state.names(group))).collect();
        sentences.push(format!(
            "these groups of nodes are running, but cannot reach each other: {}. The network or a \
             firewall blocks the cluster bus, or the nodes have moved to addresses that the input does \
             not show",
            listed(&sides)
        ));
    }
    for (node, others) in grouped(&links.broken) {
        let run = agreeing(others.len(), "runs", "run");
        sentences.push(format!("{} does not reach {}, which {run}", state.name(node), state.names(&others)));
    }
    sentences
}

/// The second nodes of the pairs, by their first node.
fn grouped(pairs: &[(usize, usize)]) -> LiteMap<usize, Vec<usize>> {
    let mut groups: LiteMap<usize, Vec<usize>> = LiteMap::new();
    pairs.iter().for_each(|(first, second)| groups.entry(*first).or_default().push(*second));
    groups
}

fn missing_nodes(state: &ClusterState) -> Vec<String> {
    let spares = state.select(|it| it.runs() && !it.is_replica && it.slots.is_empty() && !it.is_outside);
    let spares: Vec<String> = spares.into_iter().map(|spare| state.name(spare).to_owned()).collect();
    let shard = if spares.is_empty() { None } else { shard_of_spares(state) };
    let is_partial = state.is_partial();
    let sentence = |node: usize| match missing_node(state, node, is_partial) {
        text if shard == Some(node) => {
            format!("{text}. {} may have been its replica, and have its keys", joined(&spares, "or"))
        }
        text => text,
    };
    state.select(|node| !node.runs()).into_iter().map(sentence).collect()
}

fn missing_node(state: &ClusterState, index: usize, is_partial: bool) -> String {
    let node = &state.nodes[index];
    let name = state.name(index);
    let since = node.silent_for.map(|span| format!(" for about {}", about(span))).unwrap_or_default();
    let fact = match (node.status, node.successor) {
        _ if !node.is_listed => {
            format!("{name} seems to have been removed with CLUSTER FORGET while it had slots")
        }
        (Status::Replaced, Some(new)) if node.has_address() => {
            format!("{name} is an outdated node id: {} listens at its address now", state.name(new))
        }
        (Status::Replaced, _) => format!(
            "{name} has lost its address (noaddr): a node with another id answered there. It has restarted without \
             its nodes.conf, or its IP went to another node and it may still run elsewhere"
        ),
        (Status::Silent, _) => {
            format!("{name} has not answered{since}, but is not marked FAIL: it is down or unreachable")
        }
        _ => format!("{name} has not answered{since}: it is down or cut off"),
    };
    let replicas = state.running_replicas(index);
    let role = match (node.master, replicas.len()) {
        (Some(master), _) => format!("It is a replica of {}", state.name_of(master)),
        (None, _) if node.slots.is_empty() => "It has no slots".to_owned(),
        (None, _) if !node.is_listed_as_owner => {
            format!(
                "It probably owned {}, which now have no owner; {}",
                slots_text(&node.slots),
                copies(state, &replicas)
            )
        }
        (None, 0) if is_partial => format!("It owns {}", slots_text(&node.slots)),
        (None, 0) => {
            format!("It owns {}, and no running node is listed as its replica", slots_text(&node.slots))
        }
        (None, _) => format!("It owns {}; {}", slots_text(&node.slots), copies(state, &replicas)),
    };
    let is_forgotten = node.is_listed && !node.is_known_to_voters && !is_partial;
    format!("{fact}. {role}{}", if is_forgotten { ". Some masters have forgotten it" } else { "" })
}

/// A master keeps its FAIL flag for a while after it has returned (FD-14).
fn returned(state: &ClusterState) -> Option<String> {
    let back = state.select(|node| node.is_back);
    let verbs =
        agreeing(back.len(), "is still marked FAIL, but answers", "are still marked FAIL, but answer");
    (!back.is_empty()).then(|| format!("{} {verbs} again", state.names(&back)))
}

fn copies(state: &ClusterState, replicas: &[usize]) -> String {
    let known = |replica: &usize| match state.keys(*replica) {
        Some(0) => format!("its replica {} is empty", state.name(*replica)),
        Some(keys) => format!("its replica {} has {}", state.name(*replica), counted(keys as usize, "key")),
        None => format!("its replica {} may hold their keys", state.name(*replica)),
    };
    joined(&replicas.iter().map(known).collect::<Vec<_>>(), "and")
}

/// Only masters with slots vote, and a majority of them is needed.
fn majority(state: &ClusterState) -> Option<String> {
    let votes = state.votes();
    let voters = state.masters().len();
    let needed = state.quorum();
    (voters > 0 && votes < needed).then(|| {
        format!("no replica can be elected: that takes {needed} of the {voters} masters, and only {votes} are in contact")
    })
    .map(|sentence| if votes == 1 { sentence.replace("1 are in contact", "1 is left") } else { sentence })
}

fn addresses(state: &ClusterState) -> Vec<String> {
    let seekers: Vec<(usize, usize)> =
        state.links.misaddressed.iter().map(|(from, to)| (*to, *from)).collect();
    let sentence = |(moved, seekers): (usize, Vec<usize>)| {
        let node = &state.nodes[moved];
        let mut lines = seekers.iter().filter_map(|seeker| state.view_of(*seeker)?.node(node.id));
        let old = match lines.find(|line| line.port != 0) {
            Some(line) => format!(
                "{} for it at {}:{}",
                agreeing(seekers.len(), "looks", "look"),
                in_line(&line.ip),
                line.port
            ),
            None => format!("{} no address for it", agreeing(seekers.len(), "has", "have")),
        };
        format!(
            "{} is at {}:{}, but {} {old}",
            node.name,
            in_line(&node.host),
            node.port,
            state.names(&seekers)
        )
    };
    grouped(&seekers).into_iter().map(sentence).collect()
}

fn membership(state: &ClusterState) -> Vec<String> {
    let mut sentences = Vec::new();
    let pairs = state.nodes.iter().enumerate().filter_map(|(old, node)| Some((node.successor?, old)));
    let predecessors = grouped(&pairs.collect::<Vec<_>>());
    for node in state.select(|node| node.is_outside) {
        let old = predecessors.get(&node).into_iter().flatten();
        let origin = match old.map(|old| state.name(*old).to_owned()).collect::<Vec<_>>() {
            olds if olds.is_empty() => String::new(),
            olds => format!("; it is probably {}, restarted without its nodes.conf", joined(&olds, "or")),
        };
        sentences.push(format!(
            "{} is outside the cluster: it knows no other node, and none knows it{origin}",
            state.name(node)
        ));
    }
    if state.views.iter().all(|view| view.nodes.len() == 1 && !view.is_partial) && state.nodes.len() > 1 {
        sentences.push(
            "each node knows only itself: the nodes have never met, or have all lost their nodes.conf"
                .to_owned(),
        );
        return sentences;
    }
    for (node, others) in grouped(&state.links.unknown) {
        sentences.push(format!("{} does not know {}", state.name(node), state.names(&others)));
    }
    sentences
}

fn coverage(state: &ClusterState) -> Option<String> {
    let free = state.unowned_slots();
    let is_check = state.views.iter().any(|view| view.source == Source::Check);
    if free.is_empty() {
        return None;
    }
    if state.views.iter().any(|view| view.is_partial) {
        return Some(match state.views.iter().any(|view| view.reports_uncovered) {
            true => "redis-cli found slots without an owner among the nodes that it reached".to_owned(),
            false => format!(
                "the lines that were read have no owner for {}; it may be in a missing line",
                slots_text(&free)
            ),
        });
    }
    Some(match state.nodes.len() {
        _ if is_check && free.len() == SLOT_COUNT => {
            "the nodes that redis-cli reached have no slots. Unless other nodes are down, the cluster was never created"
                .to_owned()
        }
        _ if is_check => format!("redis-cli found no owner for {} among the nodes that it reached", slots_text(&free)),
        1 if free.len() == SLOT_COUNT => {
            format!("{} is in no cluster: it knows no other node and has no slots. It is new, was reset, or has lost its nodes.conf", state.name(0))
        }
        1 => format!(
            "{} knows no other node, and has only {} of the {SLOT_COUNT} slots. It never met the other nodes, or has \
             lost its nodes.conf and claims the slots of its keys",
            state.name(0),
            SLOT_COUNT - free.len()
        ),
        _ if free.len() == SLOT_COUNT => "no node has any slot".to_owned(),
        _ if state.views.len() == 1 => format!("no node in this table owns {}", slots_text(&free)),
        _ => format!("no node owns {}", slots_text(&free)),
    })
}

/// Running members that claim the same slots, on different sides of a partition.
fn rivals(state: &ClusterState) -> Vec<String> {
    let sentence = |rivals: &Rivals| {
        let writes = if rivals.both_take_writes(state) { ", and both take writes" } else { "" };
        let winner = rivals.winner(state).map(|node| format!("; {} has the newer epoch", state.name(node)));
        let names = state.names(&rivals.nodes);
        let slots = slots_text(&rivals.slots);
        format!("{names} both claim {slots}{writes}{}", winner.unwrap_or_default())
    };
    if state.links.is_whole() {
        return Vec::new();
    }
    state.rivals.iter().map(sentence).collect()
}

fn stray_keys(state: &ClusterState) -> Vec<String> {
    let placed =
        state.stray_keys.iter().map(|stray| (stray, stray.slots())).filter(|(_, slots)| !slots.is_empty());
    let sentence = |(stray, slots): (&StrayKeys, SlotSet)| {
        let name = state.name(stray.node);
        let keys = counted(stray.keys_in(&slots) as usize, "key");
        format!(
            "{name} has {keys} in {}, which it does not own: no client can reach them",
            slots_text(&slots)
        )
    };
    placed.map(sentence).collect()
}

/// One sentence for each pair of nodes.
fn open_slots(state: &ClusterState) -> Vec<String> {
    let mut moves: BTreeMap<(NodeId, NodeId), SlotSet> = BTreeMap::new();
    for mark in &state.open_slots {
        let own = state.nodes[mark.node].id;
        let ends = if mark.is_source { (own, mark.peer) } else { (mark.peer, own) };
        moves.entry(ends).or_insert_with(SlotSet::empty).insert(mark.slot);
    }
    let is_check = state.views.iter().any(|view| view.source == Source::Check);
    let with_mark = |is_source: bool| -> SlotSet {
        state.open_slots.iter().filter(|mark| mark.is_source == is_source).map(|mark| mark.slot).collect()
    };
    let importing = with_mark(false);
    let migrating = with_mark(true);
    let sentence = |((source, target), slots): ((NodeId, NodeId), SlotSet)| {
        let marked = |is_source: bool| slots.overlaps(if is_source { &migrating } else { &importing });
        // A check names only the nodes that have a mark.
        let end = |word: &str, id: NodeId, is_source: bool| match is_check && !marked(is_source) {
            true => String::new(),
            false => format!(" {word} {}", state.name_of(id)),
        };
        let is = agreeing(slots.len().into(), "is", "are");
        let from = end("from", source, true);
        let to = end("to", target, false);
        if !marked(true)
            && !is_check
            && state.index_of(source).is_some_and(|it| state.nodes[it].view.is_some())
        {
            return format!(
                "{} {is} open on {name} only: a migration{from} has not begun or was given up, or {name} has started with \
                 keys that are not its own",
                slots_text(&slots),
                name = state.name_of(target)
            );
        }
        let mark = state.open_slots.iter().find(|it| it.peer == target && slots.contains(it.slot));
        let holders = mark.map(|mark| state.targets_of(mark)).unwrap_or_default();
        let elsewhere = match holders.iter().all(|holder| state.nodes[*holder].id == target) {
            true => String::new(),
            false => format!(". The keys that have moved may now be on {}", state.names(&holders)),
        };
        format!("{} {is} open: the migration{from}{to} is unfinished{elsewhere}", slots_text(&slots))
    };
    let marked = importing.union(&migrating);
    let others =
        state.views.iter().map(|view| view.reported_open.without(&marked)).filter(|slots| !slots.is_empty());
    let others =
        others.map(|slots| format!("redis-cli found an unfinished migration of {}", slots_text(&slots)));
    moves.into_iter().map(sentence).chain(others).collect()
}

/// Running replicas that follow no master with slots.
fn replicas(state: &ClusterState) -> Vec<String> {
    let sentence = |index: usize| {
        let name = state.name(index);
        let id = state.nodes[index].master;
        match id.map(|id| (state.name_of(id), state.index_of(id).map(|master| &state.nodes[master]))) {
            None => Some(format!("{name} is a replica, but its master is unknown")),
            Some((master, None))
                if state.views.iter().any(|view| view.source == Source::Check && !view.is_partial) =>
            {
                Some(format!(
                    "{name} replicates {master}, which redis-cli did not reach; {name} may hold its keys"
                ))
            }
            Some((master, None)) => Some(format!(
                "{name} replicates {master}, which has no line here: that line is missing, or the master was forgotten \
                 and {name} may hold its keys"
            )),
            Some((master, Some(node))) if node.is_replica => {
                Some(format!("{name} replicates {master}, which is a replica itself"))
            }
            Some((master, Some(node))) if node.slots.is_empty() && !node.runs() => {
                Some(format!("{name} still replicates {master}, which has no slots"))
            }
            Some(_) => None,
        }
    };
    state.select(|node| node.runs() && node.is_replica).into_iter().filter_map(sentence).collect()
}

fn handshakes(state: &ClusterState) -> Option<String> {
    let mut addresses: Vec<String> =
        state.views.iter().flat_map(|it| &it.handshakes).map(|it| in_line(it).into_owned()).collect();
    addresses.shared_sort();
    addresses.dedup();
    (!addresses.is_empty()).then(|| {
        format!(
            "a handshake with {} is unfinished. If it stays so, the bus port there is closed, or the \
             address belongs to a dead node that some member still lists",
            listed(&addresses)
        )
    })
}

/// Trouble that other parts of the input report, and that the tables do not show.
fn unexplained(state: &ClusterState) -> Vec<String> {
    let failing: Vec<usize> = (0..state.nodes.len())
        .filter(|it| state.info(*it).is_some_and(|info| info.is_state_ok == Some(false)))
        .collect();
    let down = (!failing.is_empty()).then(|| {
        format!(
            "CLUSTER INFO of {} shows cluster_state:fail, but the node tables do not show why",
            state.names(&failing)
        )
    });
    let differs = state.reports_disagreement.then(|| {
        "redis-cli found that the nodes disagree about slots; only the CLUSTER NODES of all nodes show how".to_owned()
    });
    down.into_iter().chain(differs).collect()
}
