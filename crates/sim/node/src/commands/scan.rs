//! CLUSTERSCAN, which needs both the keys and the owners of the slots. Rules: DV-96.

use rcsim_protocol::{Command, Slot};

use crate::context::Context;
use crate::data::commands::cluster_scan;
use crate::node::Node;
use crate::text::arguments::ReplyResult;

pub(crate) fn clusterscan_command(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let Node { data, cluster, started_ms, .. } = node;
    // Valkey derives six characters from the random seed of its hash tables, which each process chooses anew.
    let process = format!("{} {started_ms}", cx.registry.id(cluster.me()));
    let fingerprint = format!("{:06x}", xxhash_rust::xxh3::xxh3_64(process.as_bytes()) >> 40);
    cluster_scan::clusterscan(&mut data.keys(cx.clock), command, &fingerprint, |first| {
        let later = (first.number()..).map_while(Slot::new);
        later.take_while(|slot| cluster.owner_of(*slot) == cluster.owner_of(first)).last().unwrap_or(first)
    })
}
