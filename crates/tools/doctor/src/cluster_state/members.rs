//! Merges the lines of all views into one record for each node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, Gather, NodeFlags, NodeId, SharedSort, Slot, SlotSet};
use rcsim_scenario::Span;

use super::{KnownNode, Status};
use crate::input::Silence;
use crate::view::{RecordedView, Source};

/// A line about a node, with the view that it is in.
type Mention<'a> = (&'a RecordedView, &'a SavedNode);

/// The nodes: masters by their first slots, then their replicas in the same order, then the rest.
pub(super) fn known_nodes(
    views: &[RecordedView],
    silences: &BTreeMap<(String, u16), Silence>,
) -> Vec<KnownNode> {
    let mut mentions: BTreeMap<NodeId, Vec<Mention<'_>>> = BTreeMap::new();
    for view in views {
        view.nodes.iter().for_each(|line| mentions.entry(line.id).or_default().push((view, line)));
    }
    let own_views: BTreeMap<NodeId, usize> =
        views.iter().enumerate().rev().filter_map(|(index, view)| Some((view.me()?.id, index))).gather();
    let mut nodes: Vec<KnownNode> =
        mentions.values().map(|lines| known(lines, &own_views, silences)).collect();
    mark_outsiders(&mut nodes, &mentions);
    guess_missing_hosts(&mut nodes);
    mark_replaced(&mut nodes);
    drop_lost_claims(&mut nodes);
    if !views.iter().any(|view| view.is_partial || view.source == Source::Check) {
        add_forgotten_masters(&mut nodes, views);
    }
    mark_known_to_voters(&mut nodes, views);
    name(&mut nodes);
    find_successors(&mut nodes);
    nodes
}

fn known(
    mentions: &[Mention<'_>],
    own_views: &BTreeMap<NodeId, usize>,
    silences: &BTreeMap<(String, u16), Silence>,
) -> KnownNode {
    // A node knows itself best. Of the others, a view that hears it is current, and a greater epoch is newer.
    let trust = |(view, line): &&Mention<'_>| {
        (line.flags.any(NodeFlags::MYSELF), view.hears(line), line.config_epoch)
    };
    let (view, line) = mentions.iter().max_by_key(trust).expect("a node is known from a line");
    let (host, port, cport) = address(mentions);
    let silence = silences.get(&(host.clone(), port)).copied();
    let status = status(mentions, silence == Some(Silence::Refused));
    let in_any_view = || mentions.iter().fold(SlotSet::empty(), |all, (_, line)| all.union(&line.slots));
    let is_own = line.flags.any(NodeFlags::MYSELF);
    let slots = match status {
        _ if line.master.is_some() || is_own && status == Status::Running => line.slots.clone(),
        // A slot without an owner in one table is no sign against the owner that another table has for it.
        Status::Running if mentions.iter().any(|(_, other)| other.slots != line.slots) => {
            line.slots.union(&in_any_view().without(&view.assigned()))
        }
        Status::Running => line.slots.clone(),
        _ => in_any_view(),
    };
    KnownNode {
        name: String::new(),
        id: line.id,
        host,
        port,
        cport,
        is_replica: line.flags.any(NodeFlags::SLAVE),
        master: line.master,
        slots,
        epoch: line.config_epoch,
        view: own_views.get(&line.id).copied(),
        status,
        silent_for: silent_for(mentions),
        never_fails_over: line.flags.any(NodeFlags::NOFAILOVER),
        is_outside: false,
        is_listed: true,
        is_listed_as_owner: mentions.iter().any(|(_, line)| !line.slots.is_empty()),
        is_known_to_voters: false,
        is_back: mentions.iter().any(|(view, line)| line.flags.any(NodeFlags::FAIL) && view.hears(line)),
        successor: None,
        silence,
    }
}

/// The address at which a node listens now. Its own line may be empty or old: only a MEET updates it (HS-10).
fn address(mentions: &[Mention<'_>]) -> (String, u16, u16) {
    let is_own = |line: &SavedNode| line.flags.any(NodeFlags::MYSELF);
    let is_loopback = |host: &str| host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    let of = |line: &SavedNode| (line.ip.clone(), line.port, line.cport);
    let with_ip = || mentions.iter().filter(|(_, line)| !line.ip.is_empty());
    let heard = with_ip().find(|(view, line)| !is_own(line) && view.hears(line)).map(|(_, line)| of(line));
    let own = mentions.iter().find(|(_, line)| is_own(line));
    let asked =
        own.and_then(|(view, line)| view.asked_at.clone().map(|(host, port)| (host, port, line.cport)));
    let told = with_ip().find(|(_, line)| !is_own(line)).map(|(_, line)| of(line));
    let claimed = own.filter(|(_, line)| line.port != 0).map(|(_, line)| match &told {
        Some((host, ..)) if line.ip.is_empty() || is_loopback(&line.ip) => {
            (host.clone(), line.port, line.cport)
        }
        _ => of(line),
    });
    heard.or(asked).or(claimed).or(told).unwrap_or_else(|| of(mentions[0].1))
}

fn status(mentions: &[Mention<'_>], is_refused: bool) -> Status {
    let any_has = |flag: NodeFlags| mentions.iter().any(|(_, line)| line.flags.any(flag));
    if mentions.iter().any(|(view, line)| view.hears(line)) {
        Status::Running
    } else if any_has(NodeFlags::NOADDR) {
        Status::Replaced
    } else if any_has(NodeFlags::FAIL) || is_refused {
        Status::Down
    } else {
        Status::Silent
    }
}

/// The shortest silence among the views that miss the node. A view shows the present time only if it has a recent
/// heartbeat, or INFO.
fn silent_for(mentions: &[Mention<'_>]) -> Option<Span> {
    let silence = |(view, line): &Mention<'_>| {
        let since_ms = if line.pong_received > 0 { line.pong_received } else { line.ping_sent };
        let is_timed = since_ms > 0 && (view.hears_others() || view.info.now_ms.is_some());
        (is_timed && !view.hears(line)).then(|| (view.written_ms() - since_ms).unsigned_abs().div_ceil(1_000))
    };
    mentions
        .iter()
        .filter_map(silence)
        .min()
        .filter(|seconds| *seconds > 0)
        .map(|seconds| Span::from_secs(seconds.min(LONGEST_SILENCE_S)))
}

/// Ten years; longer times come from edited numbers.
const LONGEST_SILENCE_S: u64 = 10 * 365 * 86_400;

/// If all nodes know only themselves, none is outside of the others' cluster.
fn mark_outsiders(nodes: &mut [KnownNode], mentions: &BTreeMap<NodeId, Vec<Mention<'_>>>) {
    let is_alone = |node: &KnownNode| mentions[&node.id].iter().all(|(view, _)| view.nodes.len() == 1);
    if !nodes.iter().all(is_alone) {
        nodes.iter_mut().for_each(|node| node.is_outside = is_alone(node));
    }
}

/// A node that has met nobody does not know its IP. If all other nodes share one host, it is there too.
fn guess_missing_hosts(nodes: &mut [KnownNode]) {
    let hosts: Vec<String> =
        nodes.iter().map(|node| node.host.clone()).filter(|host| !host.is_empty()).collect();
    if hosts.len() > 1 && hosts.iter().all(|host| *host == hosts[0]) {
        let is_lacking = |node: &&mut KnownNode| node.host.is_empty() && node.runs();
        nodes.iter_mut().filter(is_lacking).for_each(|node| node.host.clone_from(&hosts[0]));
    }
}

/// Marks the silent nodes at whose address a running node listens, unless the addresses were made unrecognisable.
fn mark_replaced(nodes: &mut [KnownNode]) {
    let running = || nodes.iter().filter(|node| node.runs() && node.has_address());
    let taken: BTreeSet<(String, u16)> = running().map(|node| (node.host.clone(), node.port)).gather();
    if taken.len() < running().count() {
        return;
    }
    for node in
        nodes.iter_mut().filter(|node| !node.runs() && taken.contains(&(node.host.clone(), node.port)))
    {
        node.status = Status::Replaced;
    }
}

/// A node without a view of its own is not taken to own slots that a member claims with a newer epoch.
fn drop_lost_claims(nodes: &mut [KnownNode]) {
    let members = nodes.iter().filter(|node| !node.is_outside && !node.slots.is_empty());
    // For each strength, first the claims of that strength, then those of all greater ones.
    let mut claims: BTreeMap<(Epoch, bool), SlotSet> = BTreeMap::new();
    for node in members {
        let same = claims.entry((node.epoch, node.runs())).or_insert_with(SlotSet::empty);
        *same = same.union(&node.slots);
    }
    let mut newer = SlotSet::empty();
    for slots in claims.values_mut().rev() {
        let with_own = newer.union(slots);
        *slots = std::mem::replace(&mut newer, with_own);
    }
    for node in nodes.iter_mut().filter(|node| node.view.is_none()) {
        let own = (node.epoch, node.runs());
        // A node outside the cluster has no claim of its own in the list.
        let weaker = claims.range(..=own).next_back();
        node.slots = node.slots.without(weaker.map_or(&newer, |(_, stronger)| stronger));
    }
}

/// After FORGET of a dead master its slots have no owner. Its replicas cannot forget it (CM-20) and may hold the keys; they
/// appear without a master, or, once gossip has brought it back, with a dead one without slots. Each gap in the slots is
/// taken to be one such shard.
fn add_forgotten_masters(nodes: &mut Vec<KnownNode>, views: &[RecordedView]) {
    let all = SlotSet::range(Slot::FIRST, Slot::LAST);
    let gaps = views.iter().fold(all, |free, view| free.without(&view.assigned())).runs();
    if gaps.is_empty() {
        return;
    }
    let ids: BTreeSet<NodeId> = nodes.iter().map(|node| node.id).gather();
    let is_orphan = |node: &KnownNode| {
        node.runs() && node.is_replica && node.master.map_or(node.view.is_none(), |id| !ids.contains(&id))
    };
    let orphans: Vec<usize> = (0..nodes.len()).filter(|index| is_orphan(&nodes[*index])).collect();
    // With more orphans than gaps, some are of one shard.
    for shard in orphans.chunks(orphans.len().div_ceil(gaps.len()).max(1)) {
        let replica = nodes[shard[0]].clone();
        let id = replica.master.unwrap_or(replica.id.derived());
        let host = String::new();
        let status = Status::Replaced;
        shard.iter().for_each(|orphan| nodes[*orphan].master = Some(id));
        let master = None;
        let view = None;
        nodes.push(KnownNode {
            id,
            host,
            port: 0,
            cport: 0,
            is_replica: false,
            master,
            view,
            status,
            is_listed: false,
            is_listed_as_owner: false,
            is_back: false,
            ..replica
        });
    }
    let followed: BTreeSet<NodeId> =
        nodes.iter().filter(|node| node.runs()).filter_map(|node| node.master).gather();
    let is_former_owner = |node: &&mut KnownNode| {
        !node.runs() && !node.is_replica && node.slots.is_empty() && followed.contains(&node.id)
    };
    let owners: Vec<&mut KnownNode> = nodes.iter_mut().filter(is_former_owner).collect();
    let shares = gaps.chunks(gaps.len().div_ceil(owners.len().max(1)));
    for (owner, runs) in owners.into_iter().zip(shares) {
        owner.slots = runs.iter().fold(SlotSet::empty(), |all, run| all.union(&SlotSet::range(run.0, run.1)));
    }
}

fn mark_known_to_voters(nodes: &mut [KnownNode], views: &[RecordedView]) {
    let voters: Vec<usize> =
        nodes.iter().filter(|it| !it.slots.is_empty() && !it.is_outside).filter_map(|it| it.view).collect();
    for node in nodes {
        node.is_known_to_voters =
            node.is_listed && voters.iter().all(|view| views[*view].node(node.id).is_some());
    }
}

fn find_successors(nodes: &mut [KnownNode]) {
    let running = || nodes.iter().enumerate().filter(|(_, node)| node.runs());
    let outsider = running().find(|(_, node)| node.is_outside).map(|(index, _)| index);
    let listeners: BTreeMap<(String, u16), usize> =
        running().rev().map(|(index, node)| ((node.host.clone(), node.port), index)).gather();
    for node in nodes.iter_mut().filter(|node| node.status == Status::Replaced) {
        node.successor = if node.has_address() {
            listeners.get(&(node.host.clone(), node.port)).copied()
        } else {
            outsider
        };
    }
}

fn name(nodes: &mut [KnownNode]) {
    let first = |node: &KnownNode| node.slots.iter().next().map(|slot| slot.number());
    let masters: BTreeMap<NodeId, u16> =
        nodes.iter().filter_map(|node| Some((node.id, first(node)?))).gather();
    nodes.shared_sort_by_key(|node| {
        let slot = masters.get(&node.id).copied();
        let of_master = node.master.and_then(|master| masters.get(&master).copied());
        (node.is_outside, slot.is_none(), slot, of_master.is_none(), of_master, node.id)
    });
    for (index, node) in nodes.iter_mut().enumerate() {
        node.name = format!("n{}", index + 1);
    }
}

/// The name has the first four digits of the ID; the last four too if that is ambiguous, or else all.
pub(super) fn name_by_id(nodes: &mut [KnownNode], views: &[RecordedView]) {
    let forms = |node: &KnownNode| {
        let id = node.id.to_string();
        [format!("n-{}", &id[..4]), format!("n-{}-{}", &id[..4], &id[id.len() - 4..]), format!("n-{id}")]
    };
    let mut uses: BTreeMap<String, usize> = BTreeMap::new();
    nodes.iter().flat_map(forms).for_each(|form| *uses.entry(form).or_default() += 1);
    let followed: BTreeSet<NodeId> =
        views.iter().flat_map(|view| &view.nodes).filter_map(|line| line.master).gather();
    for (node, number) in nodes.iter_mut().zip(1..) {
        // A forgotten master that no line names has an invented ID.
        let has_id = node.is_listed || followed.contains(&node.id);
        let name = forms(node).into_iter().find(|form| has_id && uses[form] == 1);
        node.name = name.unwrap_or_else(|| format!("unknown-{number}"));
    }
}
