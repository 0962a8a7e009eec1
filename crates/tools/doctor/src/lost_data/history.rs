//! How a master's process came by its data, and what two replication offsets say about each other.
//!
//! Offsets count the bytes of one replication stream, so they compare only under one replication ID. A promotion and a
//! start from a snapshot both begin a new ID, and keep the old one with its last offset as `master_replid2`. A start
//! from an AOF or without files keeps neither.
//!
//! No field of INFO gives the origin, and other events change most of those that hint at it:
//!
//! | Field | Also changed by |
//! |---|---|
//! | `total_net_repl_input_bytes` | CONFIG RESETSTAT; an atomic slot import on Redis |
//! | `cmdstat_*`, `sync_*`, `rdb_saves`, `expired_*`, `evicted_keys` | CONFIG RESETSTAT |
//! | `cluster_stats_messages_*` | CONFIG RESETSTAT since Valkey 9.0 (DV-118); a MEET that follows a restart |
//! | `rdb_last_load_keys_loaded` | a full sync, DEBUG RELOAD, a first start from a snapshot |
//! | `master_replid2` | CLUSTER RESET of a replica; the expiry of the backlog, which clears it |
//! | `repl_backlog_first_byte_offset` | later writes, which only raise it |

use rcsim_protocol::Change;

use crate::cluster_state::ClusterState;
use crate::input::ServerInfo;

/// An idle master sends its replicas a PING of this size every ten seconds, which adds to its offset.
pub(super) const PING_BYTES: u64 = 14;
/// A difference of up to this many PINGs may be nothing else.
const MOST_PINGS: u64 = 60;

/// The way in which a master's process got its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// It has taken part in a MEET, and shows no earlier data. A master that has restarted empty, and then got a MEET,
    /// looks the same.
    Founder,
    /// It was a replica.
    Promoted,
    /// It was a master already when it started.
    Restarted,
    /// Its replies fit more than one of these.
    Unknown,
}

/// The time that a node's statistics cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Statistics {
    SinceStart,
    SinceReset,
    /// The input lacks INFO commandstats, as the output of older collect scripts does, and shows no reset otherwise.
    Unknown,
}

pub(super) fn statistics(info: &ServerInfo) -> Statistics {
    // Each replica was counted when it connected.
    let has_uncounted_replica = info.field("slave0").is_some_and(|line| line.contains("state=online"))
        && info.number("sync_full") == Some(0)
        && info.number("sync_partial_ok") == Some(0);
    if info.successful_calls("config|resetstat") > 0 || has_uncounted_replica {
        Statistics::SinceReset
    } else if info.field("cmdstat_info").is_some() {
        Statistics::SinceStart
    } else {
        Statistics::Unknown
    }
}

pub(super) fn origin(info: &ServerInfo) -> Origin {
    if was_replica(info) {
        return Origin::Promoted;
    }
    let has_former_id = former_id(info).is_some();
    let has_loaded = is_positive(info, "rdb_last_load_keys_loaded");
    let has_met = is_positive(info, "cluster_stats_messages_meet_sent")
        || is_positive(info, "cluster_stats_messages_meet_received");
    let statistics = statistics(info);
    let keeps_bus_counters =
        statistics == Statistics::SinceStart || lacks(info, Change::BusStatisticsAreReset);
    // Every node sends or receives a MEET when it joins, so this one joined before its process started.
    let was_member = keeps_bus_counters && !has_met && is_positive(info, "cluster_stats_messages_received");
    // A former replica has a former ID too, but then its backlog begins before the end of that ID, or has moved on.
    let is_from_snapshot = has_former_id
        && match statistics {
            Statistics::SinceStart => info.number("total_net_repl_input_bytes") == Some(0),
            Statistics::SinceReset => false,
            Statistics::Unknown => has_loaded && backlog_start(info) == info.number("second_repl_offset"),
        };
    // A reset erases the traces of FAILOVER TAKEOVER, which needs no election.
    let may_have_taken_over = statistics == Statistics::SinceReset && (has_former_id || has_loaded);
    if is_from_snapshot || (was_member && !may_have_taken_over) {
        Origin::Restarted
    } else if has_met && !has_former_id && !has_loaded {
        Origin::Founder
    } else {
        Origin::Unknown
    }
}

/// Whether the process has done something that only a replica does.
fn was_replica(info: &ServerInfo) -> bool {
    has_backlog_of_former_id(info)
        || (is_positive(info, "total_net_repl_input_bytes") && lacks(info, Change::TargetsFetchSlots))
        || is_positive(info, "cluster_stats_messages_auth-req_sent")
        || info.successful_calls("cluster|failover") > 0
}

/// A snapshot has no backlog, so these bytes came from a master.
fn has_backlog_of_former_id(info: &ServerInfo) -> bool {
    backlog_start(info).zip(branch_offset(info)).is_some_and(|(start, branch)| start <= branch)
}

fn backlog_start(info: &ServerInfo) -> Option<u64> {
    info.number("repl_backlog_first_byte_offset").filter(|offset| *offset > 0)
}

fn is_positive(info: &ServerInfo, name: &str) -> bool {
    info.number(name) > Some(0)
}

/// Whether the node's version is known, and does not have this change.
fn lacks(info: &ServerInfo, change: Change) -> bool {
    info.version.is_some_and(|version| !version.has(change))
}

/// Whether this master may have taken its data from its own files when it last started.
pub(crate) fn may_have_loaded_files(state: &ClusterState, master: usize) -> bool {
    state.info(master).is_some_and(|info| match origin(info) {
        Origin::Restarted => true,
        Origin::Unknown => {
            // The count leaves out the commands of an AOF.
            let loaded = info.number("rdb_last_load_keys_loaded");
            loaded.is_some_and(|keys| keys > 0 || is_positive(info, "aof_enabled"))
        }
        Origin::Founder | Origin::Promoted => false,
    })
}

/// The replication ID that the node had before its present one.
pub(super) fn former_id(info: &ServerInfo) -> Option<&str> {
    info.field("master_replid2").filter(|id| id.bytes().any(|digit| digit != b'0'))
}

/// The last offset under the former replication ID.
pub(super) fn branch_offset(info: &ServerInfo) -> Option<u64> {
    former_id(info)?;
    info.number("second_repl_offset")?.checked_sub(1)
}

/// Whether the offsets of a present or former replica are those of its master's stream. They are not if it has its keys
/// from an AOF, and has received nothing since it started.
pub(super) fn follows_the_stream(info: &ServerInfo) -> bool {
    let may_be_imported = info.is_master == Some(true)
        && !lacks(info, Change::TargetsFetchSlots)
        && !has_started_own_election(info);
    let has_counted = info.number("total_net_repl_input_bytes") != Some(0) && !may_be_imported;
    let has_received = (has_counted || has_backlog_of_former_id(info)) && info.link_down_s != Some(-1);
    has_received || info.number("aof_enabled") != Some(1) || info.keys == Some(0)
}

/// Whether the node has started an election without CLUSTER FAILOVER. That takes a replication link which was up (EL-5).
fn has_started_own_election(info: &ServerInfo) -> bool {
    is_positive(info, "cluster_stats_messages_auth-req_sent")
        && info.successful_calls("cluster|failover") == 0
        && statistics(info) != Statistics::SinceReset
        && info.number("cluster-replica-validity-factor") != Some(0)
}

/// What a node lacks of the stream that another node has reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gap {
    None,
    /// As many bytes as some PINGs have, which may also be writes.
    Unclear,
    Writes,
}

pub(super) fn gap(reported: u64, reached: u64) -> Gap {
    match reported.saturating_sub(reached) {
        // No write is as short as one PING.
        0..=PING_BYTES => Gap::None,
        bytes if bytes % PING_BYTES == 0 && bytes <= MOST_PINGS * PING_BYTES => Gap::Unclear,
        _ => Gap::Writes,
    }
}

/// The offset that a running replica has reached in its master's stream.
pub(super) fn replica_offset(state: &ClusterState, replica: usize) -> Option<u64> {
    state.info(replica).filter(|info| follows_the_stream(info))?.offset
}

/// Whether a running replica lacks writes that its stopped master had reported.
pub(crate) fn lacks_writes(state: &ClusterState, replica: usize, master: usize) -> bool {
    let offsets = state.last_report(master).offset.zip(replica_offset(state, replica));
    offsets.is_some_and(|(reported, reached)| gap(reported, reached) == Gap::Writes)
}
