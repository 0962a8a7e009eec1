//! Reads roles from the view of a node, mainly its own.

use rcsim_observe::{NodeView, PeerView};
use rcsim_protocol::settings::NoFailover;
use rcsim_protocol::{NodeFlags, NodeIx, Offset};

/// Whether a node has the master flag. A damaged nodes.conf can give a node a master too, or neither.
pub(crate) fn is_master(node: &dyn NodeView) -> bool {
    node.peer(node.me()).is_some_and(|myself| myself.flags.any(NodeFlags::MASTER))
}

/// The master that a node follows.
pub(crate) fn master_of(node: &dyn NodeView) -> Option<NodeIx> {
    node.peer(node.me())?.master
}

/// Whether the master of a node has at least two replicas without the FAIL flag in that node's table.
pub(crate) fn has_spare_replica(node: &dyn NodeView) -> bool {
    let works = |it: &&NodeIx| node.peer(**it).is_some_and(|seen| !seen.flags.any(NodeFlags::FAIL));
    master_of(node).is_some_and(|master| node.replicas_of(master).iter().filter(works).count() >= 2)
}

/// Whether a node has the replica flag.
pub(crate) fn is_replica(node: &dyn NodeView) -> bool {
    node.peer(node.me()).is_some_and(|myself| myself.flags.any(NodeFlags::SLAVE))
}

/// Whether an entry of a node table is a master with slots.
pub(crate) fn is_master_with_slots(seen: &PeerView) -> bool {
    seen.flags.any(NodeFlags::MASTER) && !seen.slots.is_empty()
}

/// Whether `cluster-replica-no-failover` keeps a replica from starting an election now (EL-2, DV-139).
pub(crate) fn is_told_not_to_elect(node: &dyn NodeView) -> bool {
    match node.settings().cluster_replica_no_failover {
        NoFailover::No => false,
        NoFailover::Yes => true,
        NoFailover::IfEmpty => node.announced_offset() == Offset::ZERO,
    }
}
