//! What the running nodes remember of those that have stopped: when they were last heard, and at which replication offset.
//!
//! Every heartbeat carries its sender's offset, and CLUSTER SHARDS keeps showing the last one. It has no replication ID,
//! and is as old as that heartbeat.

use std::collections::BTreeMap;

use rcsim_protocol::Gather;

use super::KnownNode;
use crate::view::{ID_START, RecordedView};

/// A node that loads its nodes.conf stamps each line with that moment, as if it had just heard the node.
const START_MS: i64 = 2_000;

/// The last news of a node that does not run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LastReport {
    /// In Unix ms.
    pub(crate) heard_ms: Option<i64>,
    pub(crate) offset: Option<u64>,
    /// The running master with slots that CLUSTER SHARDS lists in its shard. Redis 7.0 lists a replaced master alone.
    pub(crate) shard_master: Option<usize>,
}

/// The report of each node that does not run. `views` includes those that the diagnosis does not use otherwise.
pub(super) fn find(nodes: &[KnownNode], views: &[RecordedView]) -> BTreeMap<usize, LastReport> {
    let stopped = nodes.iter().enumerate().filter(|(_, node)| !node.runs());
    let mut reports: BTreeMap<usize, LastReport> = stopped
        .map(|(index, node)| {
            (index, LastReport { heard_ms: last_heard_ms(node, views), ..LastReport::default() })
        })
        .gather();
    if reports.is_empty() {
        return reports;
    }
    let indexes: BTreeMap<String, usize> = nodes
        .iter()
        .enumerate()
        .map(|(index, node)| (node.id.to_string()[..ID_START].to_owned(), index))
        .gather();
    for view in views {
        for shard in view.shards.iter() {
            let members: Vec<(usize, u64)> =
                shard.iter().filter_map(|(id, offset)| Some((*indexes.get(id)?, *offset))).collect();
            let is_serving = |node: &usize| nodes[*node].runs() && !nodes[*node].slots.is_empty();
            let master = members.iter().map(|(node, _)| *node).find(is_serving);
            for (node, offset) in members {
                let Some(report) = reports.get_mut(&node) else { continue };
                report.shard_master = report.shard_master.or(master);
                // A node that has started since shows 0 for a node that it has never heard.
                if offset > 0 || heard_by(view, &nodes[node]).is_some() && view.info.started_ms().is_some() {
                    report.offset = report.offset.max(Some(offset));
                }
            }
        }
    }
    reports
}

fn last_heard_ms(node: &KnownNode, views: &[RecordedView]) -> Option<i64> {
    views.iter().filter_map(|view| heard_by(view, node)).max()
}

/// The time of the last PONG that this view's process has had from the node.
fn heard_by(view: &RecordedView, node: &KnownNode) -> Option<i64> {
    let earliest_ms = view.info.started_ms().map_or(0, |started_ms| started_ms.saturating_add(START_MS));
    Some(view.node(node.id)?.pong_received).filter(|heard_ms| *heard_ms > earliest_ms)
}
