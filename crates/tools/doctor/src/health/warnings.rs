//! Counters and settings that point to past or coming trouble.

use std::collections::BTreeSet;

use rcsim_protocol::Gather;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_report::escape::in_line;

use super::access::{WRITE_LIMITS, different_setting, different_users};
use super::infos;
use super::writes::{Memory, Refusal, needs_replicas, refusals};
use crate::cluster_state::ClusterState;
use crate::input::ServerInfo;
use crate::words::listed;

const NEARLY_FULL_PERCENT: u64 = 90;
/// The default of `min-replicas-max-lag`.
const LONG_LAG_S: u64 = 10;
/// The fields of INFO that count refusals and losses since the start or CONFIG RESETSTAT, with what they count.
const COUNTERS: [(&str, &str); 9] = [
    ("errorstat_OOM", "commands refused with OOM"),
    ("errorstat_MISCONF", "commands refused with MISCONF"),
    ("errorstat_NOREPLICAS", "commands refused with NOREPLICAS"),
    ("errorstat_NOPERM", "commands refused with NOPERM"),
    ("rejected_connections", "connections refused"),
    ("evicted_keys", "keys evicted at maxmemory"),
    ("evicted_clients", "clients disconnected at maxmemory-clients"),
    ("client_query_buffer_limit_disconnections", "clients disconnected at client-query-buffer-limit"),
    (
        "client_output_buffer_limit_disconnections",
        "clients or replicas disconnected at client-output-buffer-limit",
    ),
];
/// A test of a node, and the rest of a sentence that begins with the nodes that pass it.
type Sign = (fn(&ServerInfo) -> bool, &'static str);
const SIGNS: [Sign; 9] = [
    (
        |info| {
            info.is_master == Some(true)
                && info.keys > Some(0)
                && info.setting("save") == Some("")
                && info.number("aof_enabled") == Some(0)
        },
        "nothing is saved to disk; a master that restarts before its replica takes over is empty, and empties the replica",
    ),
    (
        |info| info.field("aof_last_bgrewrite_status") == Some("err"),
        "the last rewrite of the append-only file has failed; the file grows until the disk is full",
    ),
    (
        |info| {
            info.is_master == Some(true) && is_nearly_full(info) && !refusals(info).contains(&Refusal::Memory)
        },
        "over 90 % of maxmemory is used; at the limit keys are evicted or writes refused. Unless this is a cache, raise it",
    ),
    (
        |info| info.is_master == Some(false) && Memory::of(info).is_some_and(|memory| memory.reaches(100)),
        "the data exceeds maxmemory; after a promotion keys would be evicted or writes refused",
    ),
    (
        |info| {
            info.setting("replica-ignore-maxmemory") == Some("no")
                && Memory::of(info).is_some_and(|it| it.may_evict)
        },
        "replica-ignore-maxmemory is no; a replica then evicts keys that its master keeps",
    ),
    (
        |info| info.setting("import-mode") == Some("yes"),
        "import-mode is on; keys neither expire nor are evicted",
    ),
    (
        |info| {
            info.is_master == Some(true)
                && needs_replicas(info)
                && info.setting("min-replicas-to-write").is_none()
                && !refusals(info).contains(&Refusal::TooFewReplicas)
        },
        "min-replicas-to-write is set, but the input lacks its value; with too few replicas writes are refused",
    ),
    (
        has_lagging_replica,
        "a replica has confirmed no write for over 10 s; a failover would lose the writes since",
    ),
    (
        ServerInfo::is_migrating_atomically,
        "an atomic slot migration is running; collect again when it has ended",
    ),
];

pub(crate) fn warnings(state: &ClusterState) -> Vec<String> {
    let mut sentences = Vec::new();
    for (test, text) in SIGNS {
        let nodes: Vec<usize> = infos(state).filter(|(_, info)| test(info)).map(|(node, _)| node).collect();
        sentences.extend((!nodes.is_empty()).then(|| format!("on {}, {text}", state.names(&nodes))));
    }
    sentences.extend(infos(state).filter_map(|(node, info)| short_replica(state, node, info)));
    for (field, what) in COUNTERS {
        let count = |(node, info): (usize, &ServerInfo)| {
            Some(format!("{} on {}", info.number(field).filter(|count| *count > 0)?, state.name(node)))
        };
        let counts: Vec<String> = infos(state).filter_map(count).collect();
        let start = agreeing(counts.len(), "the node's start", "the nodes' starts");
        sentences.extend(
            (!counts.is_empty())
                .then(|| format!("{what} since {start} or CONFIG RESETSTAT: {}", listed(&counts))),
        );
    }
    sentences.extend(differences(state));
    sentences
}

fn is_nearly_full(info: &ServerInfo) -> bool {
    Memory::of(info).is_some_and(|memory| memory.reaches(NEARLY_FULL_PERCENT))
}

fn has_lagging_replica(info: &ServerInfo) -> bool {
    let lag_s = |line: &str| line.rsplit_once("lag=")?.1.split(',').next()?.parse::<u64>().ok();
    let replicas = (0..).map_while(|number| info.field(&format!("slave{number}")));
    replicas.filter(|line| line.contains("state=online")).any(|line| lag_s(line) > Some(LONG_LAG_S))
}

/// The two counts are not of the same moment, so only a tenth of the keys, and a hundred, is a difference.
fn short_replica(state: &ClusterState, replica: usize, info: &ServerInfo) -> Option<String> {
    let master = state.index_of(state.nodes[replica].master?)?;
    if info.is_link_up != Some(true) {
        return None;
    }
    let own = info.keys?;
    let its = state.keys(master)?;
    (its.saturating_sub(own) > (its / 10).max(100)).then(|| {
        format!(
            "{} has {}, but its master {} has {its}: unless they were just being written, a failover would lose the rest",
            state.name(replica),
            counted(own as usize, "key"),
            state.name(master)
        )
    })
}

/// Differences that are no fault yet, because the masters agree or the setting refuses no write.
fn differences(state: &ClusterState) -> Vec<String> {
    let masters = state.masters();
    let members = state.select(|node| node.runs() && !node.is_outside);
    let limits = WRITE_LIMITS.into_iter().filter(|name| different_setting(state, &masters, name).is_none());
    let names = limits.chain(["cluster-node-timeout", "cluster-require-full-coverage"]);
    let mut sentences: Vec<String> =
        names.filter_map(|name| different_setting(state, &members, name)).collect();
    if different_users(state, &masters).is_empty() {
        let after_failover = |text| format!("{text}: after a failover, clients may be refused");
        sentences.extend(different_users(state, &members).into_iter().map(after_failover));
    }
    let versions: BTreeSet<_> = infos(state).filter_map(|(_, info)| Some(info.version?.name())).gather();
    if versions.len() > 1 {
        let releases: BTreeSet<String> =
            infos(state).filter_map(|(_, info)| Some(in_line(info.release()?).into_owned())).gather();
        sentences.push(format!(
            "the nodes run the releases {}: an older one may refuse the snapshots and migrated keys of a newer one",
            listed(&Vec::from_iter(releases))
        ));
    }
    sentences
}
