//! The cases that fit the input: each fills in what the input does not show.
//!
//! Within a shard all combinations are tried. The keys of one shard do not depend on the copies of another, so the
//! shards go through their combinations side by side, and the number of cases does not grow with the cluster.

use rcsim_protocol::{Change, Version};
use rcsim_scenario::Span;

use crate::cluster_state::{ClusterState, Status};
use crate::lost_data::lacks_writes;
use crate::overlap::Overlap;
use crate::view::Source;

/// Up to this many cases run with both versions; more are shared between them.
const MOST_DOUBLED: usize = 12;
/// The number of replicas per shard that vary on their own; further ones follow the last of them.
const VARIED_REPLICAS: usize = 2;

/// The part of a node's state that its table does not show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hidden {
    /// It has the keys of its shard: in memory, or on disk if it is down.
    pub(crate) has_keys: bool,
    /// It is a replica that starts no election, as after a restart (EL-4).
    pub(crate) is_stuck: bool,
}

const FULL: Hidden = Hidden { has_keys: true, is_stuck: false };
const EMPTY: Hidden = Hidden { has_keys: false, is_stuck: false };
const STUCK_FULL: Hidden = Hidden { has_keys: true, is_stuck: true };
const STUCK_EMPTY: Hidden = Hidden { has_keys: false, is_stuck: true };

/// One way that the cluster may be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Case {
    /// The version of the nodes whose INFO is missing.
    pub(crate) version: Version,
    /// The silent nodes run, out of reach; otherwise they are down.
    pub(crate) silent_nodes_run: bool,
    /// The end of a slot migration that gave no view has its mark, too.
    pub(crate) has_both_marks: bool,
    /// A running master still holds the keys of the slots without an owner.
    pub(crate) holds_unowned_keys: bool,
    pub(crate) nodes: Vec<Hidden>,
}

impl Case {
    /// Whether all nodes can have more than one database (DV-57).
    pub(crate) fn has_databases(&self, state: &ClusterState) -> bool {
        let mut versions = state.views.iter().filter_map(|view| view.info.version).chain([self.version]);
        state.may_have_databases() && versions.all(|version| version.has(Change::DatabasesAreCounted))
    }

    /// Whether the node's process runs.
    pub(crate) fn runs(&self, state: &ClusterState, node: usize) -> bool {
        let status = state.nodes[node].status;
        status == Status::Running || (status == Status::Silent && self.silent_nodes_run)
    }
}

/// All cases. The first one is the most harmless reading of the input.
pub(crate) fn cases(state: &ClusterState) -> Vec<Case> {
    let usual: Vec<Hidden> = state
        .nodes
        .iter()
        .map(|it| if it.slots.is_empty() && !it.is_replica { EMPTY } else { FULL })
        .collect();
    let first = Case {
        version: state.version().unwrap_or(Version::EXTREMES[0]),
        silent_nodes_run: false,
        has_both_marks: true,
        holds_unowned_keys: true,
        nodes: usual,
    };
    let shards: Vec<Vec<Vec<(usize, Hidden)>>> =
        state.masters().into_iter().map(|it| shard_cases(state, it)).collect();
    let with_shards = |number: usize| {
        let mut case = first.clone();
        for (node, hidden) in shards.iter().flat_map(|shard| &shard[number % shard.len()]) {
            case.nodes[*node] = *hidden;
        }
        case
    };
    let mut cases: Vec<Case> = (0..shards.iter().map(Vec::len).max().unwrap_or(1)).map(with_shards).collect();
    let silent = state.select(|node| node.status == Status::Silent);
    vary(&mut cases, !silent.is_empty(), |case| {
        case.silent_nodes_run = true;
        silent.iter().for_each(|node| case.nodes[*node] = first.nodes[*node]);
    });
    vary(&mut cases, !unseen_ends(state).is_empty(), |case| case.has_both_marks = false);
    vary(&mut cases, !state.unowned_slots().is_empty() && !state.is_uncreated(), |case| {
        case.holds_unowned_keys = false
    });
    if cases.len() <= MOST_DOUBLED {
        vary(&mut cases, state.version().is_none(), |case| case.version = Version::EXTREMES[1]);
    } else if state.version().is_none() {
        // The parity of the bits follows none of the other unknowns.
        cases
            .iter_mut()
            .zip(0_u32..)
            .for_each(|(case, it)| case.version = Version::EXTREMES[it.count_ones() as usize % 2]);
    }
    cases
}

/// Adds the cases that differ from the present ones by one change.
fn vary(cases: &mut Vec<Case>, is_unknown: bool, change: impl Fn(&mut Case)) {
    if is_unknown {
        for mut case in cases.clone() {
            change(&mut case);
            if !cases.contains(&case) {
                cases.push(case);
            }
        }
    }
}

/// The indexes in `open_slots` whose other end is a running master that gave no view.
pub(crate) fn unseen_ends(state: &ClusterState) -> Vec<usize> {
    let is_unseen = |index: &usize| {
        let peer = state.index_of(state.open_slots[*index].peer).map(|peer| &state.nodes[peer]);
        peer.is_some_and(|peer| peer.view.is_none() && peer.runs() && !peer.is_replica)
    };
    let shows_all_marks = state.views.iter().any(|view| view.source == Source::Check);
    if shows_all_marks {
        return Vec::new();
    }
    (0..state.open_slots.len()).filter(is_unseen).collect()
}

/// The master whose keys a running master without slots may hold, because it may have been its replica.
pub(crate) fn shard_of_spares(state: &ClusterState) -> Option<usize> {
    state.missing_masters().into_iter().find(|master| state.running_replicas(*master).is_empty())
}

/// The combinations of the hidden states in a master's shard.
fn shard_cases(state: &ClusterState, master: usize) -> Vec<Vec<(usize, Hidden)>> {
    let node = &state.nodes[master];
    let mut unknowns: Vec<(Vec<usize>, Vec<Hidden>)> = Vec::new();
    let is_rival = |other: &usize| {
        let other = &state.nodes[*other];
        other.id != node.id && other.epoch <= node.epoch && other.slots.overlaps(&node.slots)
    };
    if !node.runs() || state.masters().iter().any(is_rival) {
        unknowns.push((vec![master], full_or_empty(state, master)));
    }
    if state.views.iter().any(|view| view.node(node.id).is_some_and(|line| !view.hears(line))) || !node.runs()
    {
        let mut varied = 0;
        for replica in state.select(|other| other.master == Some(node.id)) {
            let options = replica_options(state, replica, master);
            let alike = unknowns.iter_mut().rfind(|(nodes, known)| *known == options && nodes[0] != master);
            match alike {
                Some((nodes, _)) if varied >= VARIED_REPLICAS => nodes.push(replica),
                _ => {
                    varied += usize::from(options.len() > 1);
                    unknowns.push((vec![replica], options));
                }
            }
        }
    }
    if shard_of_spares(state) == Some(master) {
        let spares = state.spares().into_iter().filter(|spare| state.nodes[*spare].slots.is_empty());
        let (known, unknown): (Vec<usize>, Vec<usize>) =
            spares.partition(|spare| state.keys(*spare).is_some());
        unknowns.extend(known.into_iter().map(|spare| (vec![spare], full_or_empty(state, spare))));
        unknowns.extend((!unknown.is_empty()).then(|| (unknown, vec![EMPTY, FULL])));
    }
    unknowns.into_iter().fold(vec![Vec::new()], |combinations, (nodes, options)| {
        let extend = |hidden: &Hidden, earlier: &Vec<(usize, Hidden)>| {
            earlier.iter().copied().chain(nodes.iter().map(|node| (*node, *hidden))).collect()
        };
        options.iter().flat_map(|hidden| combinations.iter().map(|earlier| extend(hidden, earlier))).collect()
    })
}

fn full_or_empty(state: &ClusterState, node: usize) -> Vec<Hidden> {
    match state.keys(node) {
        Some(0) => vec![EMPTY],
        Some(_) => vec![FULL],
        None => vec![FULL, EMPTY],
    }
}

fn replica_options(state: &ClusterState, replica: usize, master: usize) -> Vec<Hidden> {
    if !state.nodes[replica].runs() {
        return vec![FULL, EMPTY];
    }
    let keys = state.keys(replica);
    let link_down_s = state.info(replica).and_then(|info| info.link_down_s);
    let is_stuck = state.is_takeover_overdue(master) || has_stale_data(state, replica);
    let is_linked = state.info(replica).is_some_and(|info| info.is_link_up == Some(true));
    let fits = |hidden: &Hidden| {
        let fits_keys = keys.map_or(*hidden != EMPTY, |keys| hidden.has_keys == (keys > 0));
        let is_known = is_stuck || is_linked || link_down_s.is_some();
        fits_keys && (!is_known || hidden.is_stuck == is_stuck)
    };
    [FULL, EMPTY, STUCK_FULL, STUCK_EMPTY].into_iter().filter(fits).collect()
}

/// Whether a replica's INFO shows that it may not start an election: its link has been down for too long, or since it
/// started (EL-4, EL-5).
pub(crate) fn has_stale_data(state: &ClusterState, replica: usize) -> bool {
    let Some(info) = state.info(replica) else { return false };
    let factor =
        info.setting("cluster-replica-validity-factor").and_then(|it| it.parse::<u64>().ok()).unwrap_or(10);
    let limit_ms =
        state.timeout().as_millis().saturating_mul(factor.saturating_add(1)).saturating_add(10_000);
    factor != 0
        && info
            .link_down_s
            .is_some_and(|seconds| u64::try_from(seconds).map_or(true, |it| it > limit_ms / 1_000))
}

/// Whether a replica's offset or INFO shows that it stopped receiving writes before its master went silent, or has restarted.
pub(crate) fn is_far_behind(state: &ClusterState, replica: usize, master: usize) -> bool {
    if lacks_writes(state, replica, master) {
        return true;
    }
    let Some(link_down_s) = state.info(replica).and_then(|info| info.link_down_s) else { return false };
    let is_earlier =
        |silent: Span| link_down_s.unsigned_abs() > (silent + state.timeout()).as_millis() / 1_000 + 2;
    link_down_s < 0 || state.nodes[master].silent_for.is_some_and(is_earlier)
}
