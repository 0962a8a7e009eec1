//! Losses that the input shows, but that the simulation of a repair cannot: it has neither the real nodes' memory limits
//! nor their real keys.

use std::collections::BTreeMap;

use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_protocol::{SharedSort, SlotSet};

use crate::cluster_state::{ClusterState, Status};
use crate::health::{Memory, may_have_only_copy};
use crate::lost_data::may_have_loaded_files;
use crate::step::Step;
use crate::words::slots_text;

/// A sentence for each way in which these steps may lose keys.
pub(crate) fn hazards(state: &ClusterState, steps: &[Step]) -> Vec<String> {
    let mut sentences = forgotten_targets(state);
    sentences.extend(takeover_in_a_minority(state, steps));
    sentences.extend(steps.iter().filter_map(|step| revived_keys(state, step)));
    for step in steps {
        match step {
            Step::Drain { source: from, target: to, .. } | Step::Return { holder: from, owner: to, .. } => {
                sentences.extend(eviction_by_move(state, *from, *to));
            }
            Step::Force(heir) | Step::Takeover(heir) => sentences.extend(eviction_by_promotion(state, *heir)),
            Step::Wait(_) => {
                let heirs = state.missing_masters().into_iter().flat_map(|it| state.running_replicas(it));
                sentences.extend(heirs.filter_map(|heir| eviction_by_promotion(state, heir)));
            }
            Step::Start(nodes) => sentences.extend(unseen_majority(state, nodes)),
            Step::Backup(nodes) => {
                sentences.extend(nodes.iter().filter_map(|node| dropped_copy(state, *node)))
            }
            _ => {}
        }
    }
    sentences.shared_sort();
    sentences.dedup();
    sentences
}

/// The running nodes that these steps may rob of keys which no other node has.
pub(crate) fn nodes_to_back_up(state: &ClusterState, steps: &[Step]) -> Vec<usize> {
    let mut nodes: Vec<usize> = state.rivals.iter().flat_map(|rivals| rivals.losers(state)).collect();
    nodes.extend((0..state.nodes.len()).filter(|node| may_have_only_copy(state, *node)));
    // A node that joins gives up the slots that others own, and deletes their keys.
    let met = steps.iter().flat_map(|step| if let Step::Meet(pairs) = step { &pairs[..] } else { &[] });
    let joining = met.map(|(_, node)| *node).filter(|node| state.nodes[*node].is_outside);
    nodes.extend(joining.filter(|node| state.keys(*node).is_some()));
    for step in steps {
        let Step::Replicate(pairs) = step else { continue };
        // A replica of a replica has the keys of a living shard.
        let master_of = |node: usize| state.nodes[node].master.and_then(|id| state.index_of(id));
        let has_own_keys = |node: &usize| {
            state.keys(*node) > Some(0) && master_of(*node).is_none_or(|it| !state.nodes[it].is_replica)
        };
        nodes.extend(pairs.iter().map(|(node, _)| *node).filter(has_own_keys));
    }
    nodes.retain(|node| state.keys(*node) != Some(0));
    nodes.shared_sort();
    nodes.dedup();
    nodes
}

/// The masters that these steps replace without an election, although they may be serving clients behind a partition.
pub(crate) fn overruled_masters(state: &ClusterState, steps: &[Step]) -> Vec<usize> {
    let mut unseen = state.missing_masters();
    unseen.retain(|node| state.nodes[*node].status != Status::Replaced && !state.nodes[*node].is_refusing());
    let takes_over = steps.iter().any(|step| matches!(step, Step::Takeover(_)));
    if takes_over && unseen.len() >= state.quorum() { unseen } else { Vec::new() }
}

/// The facts that the input lacks, and without which nobody can promise that these steps lose no key.
pub(crate) fn missing_facts(state: &ClusterState, steps: &[Step]) -> Vec<String> {
    let mut receivers = Vec::new();
    let mut followers = Vec::new();
    for step in steps {
        match step {
            Step::Drain { target: to, .. } | Step::Return { owner: to, .. } => receivers.push(*to),
            Step::Replicate(pairs) => followers.extend(pairs.iter().map(|(node, _)| *node)),
            _ => {}
        }
    }
    receivers.retain(|node| state.info(*node).and_then(|info| info.field("maxmemory")).is_none());
    receivers.shared_sort();
    receivers.dedup();
    // A master that has keys refuses REPLICATE; a replica drops them.
    followers.retain(|node| state.nodes[*node].is_replica && state.keys(*node).is_none());
    let viewless = state.select(|node| node.runs() && node.view.is_none());
    let of_nodes = [("the maxmemory", receivers), ("the keys", followers), ("the state", viewless)];
    let of_nodes = of_nodes.into_iter().filter(|(_, nodes)| !nodes.is_empty());
    let is_inferred = state.open_slots.iter().any(|mark| state.is_target_inferred(mark));
    let place = is_inferred.then(|| "where the keys are that have already moved".to_owned());
    place
        .into_iter()
        .chain(of_nodes.map(|(fact, nodes)| format!("{fact} of {}", state.names(&nodes))))
        .collect()
}

fn takeover_in_a_minority(state: &ClusterState, steps: &[Step]) -> Option<String> {
    let masters = overruled_masters(state, steps);
    (!masters.is_empty()).then(|| {
        format!(
            "if {} only cut off, that side still takes writes, and all of them since the partition are lost. A PING \
             from this side cannot tell, so look at the processes themselves; if they run, restore the network instead",
            state.names(&masters) + agreeing(masters.len(), " is", " are")
        )
    })
}

/// The simulation has no node for a target that no table lists.
fn forgotten_targets(state: &ClusterState) -> Vec<String> {
    let mut moves = BTreeMap::new();
    for mark in
        state.open_slots.iter().filter(|it| state.index_of(it.peer).is_none() && state.is_target_inferred(it))
    {
        moves.entry(mark.peer).or_insert_with(SlotSet::empty).insert(mark.slot);
    }
    let sentence = |(target, slots)| {
        format!(
            "the keys of {} that have already moved to {} are lost, unless a replica has replaced that node: it is \
             no longer in the cluster",
            slots_text(&slots),
            state.name_of(target)
        )
    };
    moves.into_iter().map(sentence).collect()
}

/// A master that starts with keys of other masters' slots has them from its files, and not from a migration.
fn revived_keys(state: &ClusterState, step: &Step) -> Option<String> {
    let (Step::Drain { target: holder, slots, .. } | Step::Return { holder, slots, .. }) = step else {
        return None;
    };
    let sent: SlotSet = state.open_slots.iter().filter(|mark| mark.is_source).map(|mark| mark.slot).collect();
    (may_have_loaded_files(state, *holder) && !slots.without(&sent).is_empty()).then(|| {
        format!(
            "{name} may have loaded keys of other masters from its files. This repair makes them visible, and so brings \
             back keys that clients have deleted since. If their owner lacks no keys, first delete them on {name}: send ASKING \
             and DEL for each over one connection",
            name = state.name(*holder)
        )
    })
}

/// The loss of a master that is backed up comes from the simulation.
fn dropped_copy(state: &ClusterState, node: usize) -> Option<String> {
    let keys = state.keys(node)?;
    if !state.nodes[node].is_replica {
        return None;
    }
    let master = state.nodes[node].master.and_then(|id| state.index_of(id));
    let is_of_shard = state.info(node).and_then(|info| info.foreign_keys()).is_none_or(|(keys, _)| keys == 0);
    let slots =
        master.map(|master| &state.nodes[master].slots).filter(|slots| is_of_shard && !slots.is_empty());
    Some(format!(
        "the keys{} that only {name} has are lost: {name} drops its {} when it syncs with a master",
        slots.map(|slots| format!(" of {}", slots_text(slots))).unwrap_or_default(),
        counted(keys as usize, "key"),
        name = state.name(node),
    ))
}

/// The size of the keys to be moved is unknown, but they are no larger than all data of their node.
fn eviction_by_move(state: &ClusterState, from: usize, to: usize) -> Option<String> {
    let memory = Memory::of(state.info(to)?).filter(|memory| memory.may_evict)?;
    let most = state.info(from).and_then(|info| info.number("used_memory")).unwrap_or(u64::MAX);
    (memory.used.saturating_add(most) > memory.limit).then(|| {
        format!(
            "any keys on {name} may be lost: it uses {}, and evicts keys if those from {} do not fit. Raise its \
             maxmemory first",
            memory.text(),
            state.name(from),
            name = state.name(to),
        )
    })
}

/// A replica ignores its `maxmemory` until it is promoted.
fn eviction_by_promotion(state: &ClusterState, heir: usize) -> Option<String> {
    let name = state.name(heir);
    let info = state.info(heir)?;
    let memory = Memory::of(info).filter(|memory| memory.may_evict)?;
    match info.number("evicted_keys").filter(|keys| *keys > 0 && info.setting("replica-ignore-maxmemory") == Some("no")) {
        Some(keys) => Some(format!("any keys on {name} may be lost: it has evicted {}", counted(keys as usize, "key"))),
        None => memory.reaches(100).then(|| {
            format!(
                "any keys on {name} may be lost: it uses {}, and evicts keys as soon as it is a master. Raise its \
                 maxmemory first",
                memory.text()
            )
        }),
    }
}

/// After a TAKEOVER in a minority, the replaced masters may still take writes on their side of a partition.
fn unseen_majority(state: &ClusterState, started: &[usize]) -> Option<String> {
    let unseen = state.select(|node| {
        matches!(node.status, Status::Silent | Status::Down) && !node.is_replica && !node.is_refusing()
    });
    let is_replaced = |node: &usize| state.nodes[*node].slots.is_empty() && started.contains(node);
    let replaced: Vec<usize> = unseen.iter().copied().filter(is_replaced).collect();
    (!replaced.is_empty() && unseen.len() >= state.quorum()).then(|| {
        format!(
            "if {} still {} behind a partition, that side has enough masters to take writes, and these writes are \
             lost. If PING gets an answer, stop here, and give doctor the output of that side too",
            state.names(&replaced),
            agreeing(replaced.len(), "runs", "run")
        )
    })
}
