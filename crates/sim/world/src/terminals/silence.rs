//! The part of "met a fault" that no reply shows: an application or a served client waits for a node that cannot answer.

use rcsim_devices::{ConnId, End, HostIx};
use rcsim_observe::Place;
use rcsim_protocol::Command;

use crate::host::Hosts;
use crate::io::{Io, host_of};
use crate::timeline::ClusterContext;

/// Notes the hosts that a fault which has just started keeps waiting.
pub(crate) fn note_silent_nodes(cx: &mut ClusterContext<'_>) {
    let waits = cx.io.requests.waits().filter(|(host, node)| is_silent(*node, *host, cx.hosts, cx.io));
    for (host, _) in Vec::from_iter(waits) {
        cx.io.requests.note_trouble(host, cx.schedule.now().0);
    }
}

/// Sends commands, and notes if they go to a silent node.
pub(super) fn send_commands(conn: ConnId, mut commands: Vec<Command>, cx: &mut ClusterContext<'_>) {
    if let Some((host, node)) =
        cx.io.network.host_of(conn, End::Opener).zip(cx.io.node_at_end(conn, End::Acceptor))
        && (is_silent(node, host, cx.hosts, cx.io) || is_isolated(host, cx.io))
    {
        cx.io.requests.note_trouble(host, cx.schedule.now().0);
    }
    commands.iter_mut().for_each(|command| super::controller::note_command(conn, command, cx));
    cx.io.send_commands(conn, commands, cx.schedule);
}

/// Whether a node cannot answer a host now.
pub(super) fn is_silent(node: Place, host: HostIx, hosts: &Hosts, io: &Io) -> bool {
    let is_open = |from, to| io.network.reaches(from, to) && !io.network.is_cut(from, to);
    hosts[node].machine().is_paused() || !is_open(host, host_of(node)) || !is_open(host_of(node), host)
}

/// Whether a host is cut off from most nodes. A master on its side still answers, although it is being replaced.
fn is_isolated(host: HostIx, io: &Io) -> bool {
    let cut_off = io.directory.places().filter(|node| io.network.is_cut(host, host_of(*node)));
    cut_off.count() as u32 > io.directory.node_count() / 2
}
