//! How a master's process came by its data, and what two replication offsets say about each other.
//!
//! Offsets count the bytes of one replication stream, so they compare only under one replication ID. A promotion and a
//! start from a snapshot both begin a new ID, and keep the old one with its last offset as `master_replid2`. A start
//! from an AOF or without files keeps neither.

use crate::cluster_state::ClusterState;
use crate::input::ServerInfo;

/// An idle master sends its replicas a PING of this size every ten seconds, which adds to its offset.
pub(super) const PING_BYTES: u64 = 14;
/// A difference of up to this many PINGs may be nothing else.
const MOST_PINGS: u64 = 60;

/// The way in which a master's process got its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// It has been a master since it joined the cluster, as far as its replies show.
    Founder,
    /// It was a replica.
    Promoted,
    /// It was a master already when it started.
    Restarted,
}

pub(super) fn origin(info: &ServerInfo) -> Origin {
    let has = |name: &str| info.number(name) > Some(0);
    let was_replica = has("total_net_repl_input_bytes")
        || has("cluster_stats_messages_auth-req_sent")
        || info.successful_calls("cluster|failover") > 0;
    let has_loaded = has("rdb_last_load_keys_loaded");
    // Every node sends or receives a MEET when it joins, and a restart clears the counters.
    let was_member = has("cluster_stats_messages_received")
        && !has("cluster_stats_messages_meet_sent")
        && !has("cluster_stats_messages_meet_received");
    if was_replica {
        Origin::Promoted
    } else if has_loaded || was_member {
        Origin::Restarted
    } else if branch_offset(info).is_some() {
        Origin::Promoted
    } else {
        Origin::Founder
    }
}

/// Whether this master took its data from its own files when it last started.
pub(crate) fn has_restarted(state: &ClusterState, master: usize) -> bool {
    state.info(master).is_some_and(|info| origin(info) == Origin::Restarted)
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
    let has_received = info.number("total_net_repl_input_bytes") != Some(0) && info.link_down_s != Some(-1);
    has_received || info.number("aof_enabled") != Some(1) || info.keys == Some(0)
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
