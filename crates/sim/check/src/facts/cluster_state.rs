//! What a node's own table says about its cluster state (ST-3, ST-4, ST-5).

use rcsim_observe::NodeView;
use rcsim_protocol::{NodeFlags, SLOT_COUNT};

use super::failure_flags::SILENT;

/// A master's delay after its start (ST-2), and the longest one after a minority (ST-7), in ms.
const BOOT_DELAY_MS: i64 = 2000;
const LONGEST_REJOIN_DELAY_MS: i64 = 5000;

/// Whether the table shows no majority of reachable masters, or lacks the coverage that the node requires.
pub(crate) fn has_reason_to_be_down(node: &dyn NodeView) -> bool {
    let owners = node.slot_owner_flags();
    let masters = || owners.iter().filter(|flags| flags.any(NodeFlags::MASTER));
    let reachable = masters().filter(|flags| !flags.any(SILENT)).count();
    if reachable <= masters().count() / 2 {
        return true;
    }
    let has_failed_owner = owners.iter().any(|flags| flags.any(NodeFlags::FAIL));
    node.settings().cluster_require_full_coverage && (has_failed_owner || node.assigned_slots() < SLOT_COUNT)
}

/// The longest time for which a master stays down after the last reason has gone, in ns.
pub(crate) fn longest_hold_ns(node: &dyn NodeView) -> u64 {
    let delay_ms = node.settings().cluster_node_timeout.clamp(BOOT_DELAY_MS, LONGEST_REJOIN_DELAY_MS);
    delay_ms.unsigned_abs() * 1_000_000
}
