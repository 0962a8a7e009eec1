//! Reads the role that a node has in its own view.

use rcsim_observe::NodeView;
use rcsim_protocol::{NodeFlags, NodeIx};

/// Whether a node has the master flag. A damaged nodes.conf can give a node a master too, or neither.
pub(crate) fn is_master(node: &dyn NodeView) -> bool {
    node.peer(node.me()).is_some_and(|myself| myself.flags.any(NodeFlags::MASTER))
}

/// The master that a node follows.
pub(crate) fn master_of(node: &dyn NodeView) -> Option<NodeIx> {
    node.peer(node.me())?.master
}
