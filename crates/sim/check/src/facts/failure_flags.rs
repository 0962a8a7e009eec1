//! What the failure flags in the nodes' tables show, and what can delay them.

use rcsim_observe::{NodeView, PeerView, Place};
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use super::group::groups;
use super::own_role::is_master_with_slots;
use super::time_limits::{SECOND_NS, TimeLimits};
use crate::scene::Scene;

/// The flags of a node that is suspected or has failed.
pub(crate) const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);
/// How long all replicas of a master must have failed before another one migrates to it (RM-6), in ns.
pub(crate) const ORPHANED_FOR_NS: u64 = 5 * SECOND_NS;
/// How far a PONG time from gossip may be in the future (GS-9), in ns.
const AHEAD_NS: u64 = SECOND_NS / 2;

/// Whether the running node at a place has one of these flags on another node.
pub(crate) fn has_flag(place: Place, node: NodeIx, flags: NodeFlags, scene: Scene<'_>) -> bool {
    scene.running(place).and_then(|view| view.peer(node)).is_some_and(|seen| seen.flags.any(flags))
}

/// The FAIL flags on running nodes, with or without slots in the view that has the flag: each viewer and marked node.
pub(crate) fn wrong_flags(with_slots: bool, scene: Scene<'_>) -> Vec<(Place, Place)> {
    let wrong = |seen: &PeerView| seen.flags.any(NodeFlags::FAIL) && is_master_with_slots(seen) == with_slots;
    let mut flags = Vec::new();
    for group in groups(scene) {
        for (place, view) in &group.members {
            let marked = group.members.iter().filter(|(other, node)| {
                other != place
                    && scene.connected(*place, *other)
                    && view.peer(node.me()).is_some_and(|seen| wrong(&seen))
            });
            flags.extend(marked.map(|(other, _)| (*place, *other)));
        }
    }
    flags
}

/// When a node sent the PING that a peer has not answered for more than a round trip, in ns.
pub(crate) fn overdue_ping_ns(place: Place, peer: Place, scene: Scene<'_>) -> Option<u64> {
    let sent_ms = scene.running(place)?.ping_sent_ms(scene.facts.identity(peer)?)?;
    let sent_ns = scene.world.virtual_ns(place, sent_ms).max(0).cast_unsigned();
    (sent_ns.saturating_add(scene.facts.timing.round_trip_ns) < scene.now_ns).then_some(sent_ns)
}

/// The nodes whose gossip may have kept a node with a wrong FAIL flag from pinging the marked node. Only a PONG clears the
/// flag, and nodes that have cleared theirs gossip fresh PONG times (GS-9, DV-101).
pub(crate) fn putting_off_ping(place: Place, marked: Place, scene: Scene<'_>) -> Vec<Place> {
    let Some((view, subject)) = scene.running(place).zip(scene.facts.identity(marked)) else {
        return Vec::new();
    };
    if view.version().has(Change::SilentNodesNeedOwnPong) || overdue_ping_ns(place, marked, scene).is_some() {
        return Vec::new();
    }
    let has_cleared = |(other, node): &(Place, &dyn NodeView)| {
        *other != marked && node.peer(subject).is_some_and(|seen| !seen.flags.any(NodeFlags::FAIL))
    };
    scene.all_running().filter(has_cleared).map(|(other, _)| other).collect()
}

/// Another heartbeat round, in ns, if gossip may have put off the PING that would clear a wrong FAIL flag.
pub(crate) fn wait_for_ping_ns(with_slots: bool, scene: Scene<'_>) -> Option<u64> {
    let is_put_off = |(place, marked)| !putting_off_ping(place, marked, scene).is_empty();
    wrong_flags(with_slots, scene).into_iter().any(is_put_off).then(|| scene.facts.timing.heartbeats())
}

/// How long PONG times from gossip can delay a PING, in ns. A node adopts such a time only before its own PING is due
/// (GS-9), so each node that passes it on adds one ping interval and [`AHEAD_NS`] at most.
pub(crate) fn longest_relay_ns(timing: TimeLimits) -> u64 {
    timing.nodes * (timing.ping_interval_ns + AHEAD_NS)
}
