//! Tells whether a master has the good replicas that `min-replicas-to-write` asks for (RP-23).

use rcsim_observe::{NodeView, Place, Process, WorldView};

use super::hosts::Hosts;
use crate::facts::own_role::master_of;
use crate::facts::time_limits::SECOND_NS;

/// Whether the node at a place is a master with too few of them.
pub(super) fn lacks_good_replicas(master: Place, hosts: &Hosts, world: &dyn WorldView) -> bool {
    let Some(node) = world.node(master).filter(|node| master_of(*node).is_none()) else { return false };
    node.lacks_good_replicas().unwrap_or_else(|| seems_to_lack_replicas(master, node, hosts, world))
}

/// An estimate for a server binary, from the state of its replicas.
fn seems_to_lack_replicas(master: Place, node: &dyn NodeView, hosts: &Hosts, world: &dyn WorldView) -> bool {
    // The last ACK of a paused replica may be a second older than its pause (RP-14).
    let allowed_ns = (node.settings().min_replicas_max_lag.max(1) - 1).cast_unsigned() * SECOND_NS;
    let lags = |place: Place| {
        world.process(place) == Process::Paused && world.now_ns() - hosts[place].paused_ns > allowed_ns
    };
    let replicas = super::places(world).filter(|place| {
        !lags(*place)
            && world.reaches(*place, master)
            && world.node(*place).is_some_and(|it| it.replication_up() && master_of(it) == Some(node.me()))
    });
    (replicas.count() as i64) < i64::from(node.settings().min_replicas_to_write)
}
