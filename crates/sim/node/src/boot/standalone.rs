//! Starts a server without cluster mode.
//!
//! Rules: CM-41. Such a server still has the part `cluster`, but that part never runs: it has no cron, writes no
//! nodes.conf and redirects nothing. It only gives the server an identity in the simulation's records.

use rcsim_protocol::{NodeId, Settings};

use super::Boot;
use crate::cluster::nodes_conf;
use crate::context::Context;
use crate::node::Node;

/// How a server without cluster mode appears to the simulation. Its clients see none of this.
#[derive(Clone, Copy, Debug)]
pub struct Standalone {
    /// The ID in its events, which should be the same after each restart.
    pub id: NodeId,
    /// Whether the server appears as the owner of all slots, so that lost writes and the time down are measured on it.
    pub has_all_slots: bool,
}

impl Node {
    /// Starts a server process with `cluster-enabled no`. It ignores `boot.config` and `boot.cport`.
    pub fn boot_standalone(boot: Boot, standalone: Standalone, cx: &mut Context<'_>) -> Node {
        let settings = Settings { cluster_enabled: false, port: boot.port, ..boot.settings };
        let slots = if standalone.has_all_slots { " 0-16383" } else { "" };
        let line = format!("{} :0@0 myself,master - 0 0 0 connected{slots}\n", standalone.id);
        let saved = nodes_conf::load(Some(line.as_bytes()), boot.behaviour).expect("the line is valid");
        let mut node = Node::from_config(settings, boot.behaviour, saved.as_ref(), cx);
        if let Some(unix_ms) = boot.key_clock_ms {
            node.set_key_clock(unix_ms);
        }
        cx.clock = node.clock();
        node.cluster.start_dormant(cx);
        node.load_files(&boot.files, cx);
        node
    }
}
