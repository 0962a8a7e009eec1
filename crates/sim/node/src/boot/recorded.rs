//! Creates nodes from a real cluster's recorded state: its `CLUSTER NODES` output or nodes.conf.
//!
//! Unlike after [`Node::boot`], the node counts as long running: it serves at once, and a replica already has its
//! master's data.

use std::net::SocketAddr;

use rcsim_protocol::nodes_conf::SavedConfig;

use super::{LongRunning, effective_settings};
use crate::cluster::formed::FORMED_FOR_MS;
use crate::context::Context;
use crate::node::Node;

/// The description of a node in a state recorded from a real cluster.
#[derive(Clone, Debug)]
pub struct Recorded {
    /// The server process.
    pub process: LongRunning,
    /// The node's recorded view of the cluster.
    pub config: SavedConfig,
}

impl Node {
    /// Creates a node in a recorded state. The caller then adds its bus and replication links, as for [`Node::formed`].
    pub fn recorded(recorded: Recorded, cx: &mut Context<'_>) -> Node {
        let Recorded { process, config } = recorded;
        let LongRunning { settings, behaviour, port, cport, offset, replication_id } = process;
        let mut node =
            Node::from_config(effective_settings(settings, port, cport), behaviour, Some(&config), cx);
        node.cluster.apply_configured_no_failover();
        node.cluster.shuffle(cx.chance);
        node.cluster.set_peer_offsets(offset, cx.now_ms);
        if node.cluster.view().takes_part_in_replication(node.me()) {
            node.data.start_at_replication_offset(replication_id, offset, 0, cx.clock);
        }
        node.started_ms = cx.now_ms - FORMED_FOR_MS;
        node.data.init_long_running_aof(cx.clock);
        node.cluster.mark_long_running(node.started_ms, 0, cx);
        node
    }

    /// Marks my replication link as down for the last `down_for_s` seconds. `address` is my master's client address.
    pub fn boot_with_master_link_down(&mut self, address: SocketAddr, down_for_s: i64) {
        self.data.start_with_master_link_down(address, down_for_s, self.clock());
    }
}
