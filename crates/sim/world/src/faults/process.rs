//! Faults of processes and hosts: crash, stop, power-off, restart, backup, pause.

use rcsim_devices::HostIx;
use rcsim_observe::Place;
use rcsim_scenario::{Address, DiskContents, Target};

use super::{FaultContext, Undo, select_target_hosts, select_target_nodes};
use crate::io::HostRole;
use crate::timeline::ClusterContext;
use crate::view::EntryRun;

/// Sends SIGKILL to the target nodes and programs. The scenario's clients cannot be killed.
pub(super) fn crash_targets(who: &Target, run: EntryRun, cx: &mut FaultContext<'_>) {
    let cluster = &mut cx.cluster;
    let keeps_down = cluster.io.plan.keeps_down(&cluster.io.plan[run.entry]);
    for host in select_target_hosts(who, run, cluster) {
        let connections = match cluster.io.directory.role(host) {
            HostRole::Node(place) if keeps_down => cluster.host(place).crash(),
            HostRole::Node(place) => cluster.host(place).crash_process(),
            HostRole::Terminal(terminal) => cx.terminals[terminal].kill_program(cluster),
            HostRole::Client(_) | HostRole::RealServer(_) => None,
        };
        if let Some(connections) = connections {
            cluster.ledger.count_effect(run.entry, "processes", 1);
            cluster.ledger.count_effect(run.entry, "connections_reset", connections.into());
        }
    }
}

/// Sends SIGKILL to the forked children of the target nodes.
pub(super) fn kill_children(who: &Target, run: EntryRun, cx: &mut ClusterContext<'_>) {
    for place in select_target_nodes(who, run, cx) {
        let had_child = cx.host(place).kill_child();
        cx.ledger.count_effect(run.entry, "children", had_child.into());
    }
}

/// Sends SIGTERM to the target nodes and applications. The returned steps send SIGKILL after the grace period.
pub(super) fn terminate_targets(
    who: &Target,
    run: EntryRun,
    FaultContext { cluster: cx, terminals, .. }: &mut FaultContext<'_>,
) -> Vec<Undo> {
    let mut places = Vec::new();
    let mut kills = Vec::new();
    for host in select_target_hosts(who, run, cx) {
        places.extend(cx.io.directory.place_of(host));
        if let HostRole::Terminal(terminal) = cx.io.directory.role(host)
            && terminals[terminal].terminate(run.entry, cx)
        {
            cx.ledger.count_effect(run.entry, "processes", 1);
            kills.push(Undo::KillStoppingProgram(terminal));
        }
    }
    places.retain(|place| !cx.hosts[*place].machine().is_down());
    cx.triggers.end_entry_with_processes(run.entry, &places);
    for place in places {
        kills.push(Undo::KillIfRunning(place, cx.hosts[place].machine().incarnation()));
        cx.host(place).terminate();
        cx.ledger.count_effect(run.entry, "processes", 1);
        // A process that was still starting ends without an event.
        if cx.hosts[place].machine().is_down() {
            cx.triggers.note_process_end(place, &cx.io.plan, cx.schedule);
        }
    }
    kills
}

pub(super) fn power_off_targets(who: &Target, run: EntryRun, cx: &mut ClusterContext<'_>) {
    for place in select_target_nodes(who, run, cx) {
        let Some(damage) = cx.host(place).power_off() else { continue };
        cx.ledger.count_effect(run.entry, "processes", damage.had_process.into());
        cx.ledger.count_effect(run.entry, "connections_lost", damage.connections.into());
        cx.ledger.count_effect(run.entry, "bytes_lost", damage.bytes);
    }
}

/// Starts the target nodes that are down, and the applications that were killed; running ones are left alone.
pub(super) fn restart_targets(
    who: &Target,
    disk: DiskContents,
    address: Address,
    run: EntryRun,
    FaultContext { cluster: cx, terminals, .. }: &mut FaultContext<'_>,
) {
    let entry = &cx.io.plan[run.entry];
    let version = entry.version();
    let change = entry.restart_change.clone();
    for host in select_target_hosts(who, run, cx) {
        if let HostRole::Terminal(terminal) = cx.io.directory.role(host) {
            let was_killed = terminals[terminal].restart(cx);
            cx.ledger.count_effect(run.entry, "processes", was_killed.into());
        }
        let Some(place) = cx.io.directory.place_of(host) else { continue };
        if cx.hosts[place].machine().is_down() && !cx.io.directory.is_removed(place) {
            let heir_of = change.old_address_of.as_ref().and_then(|name| cx.io.directory.find_node(name));
            if (address == Address::New || heir_of.is_some()) && cx.io.registry.served().is_some() {
                move_to_other_port(place, heir_of, cx);
            }
            cx.host(place).restart(disk, address, version, &change);
            cx.ledger.count_effect(run.entry, "processes", 1);
        }
    }
}

/// Gives a node that real clients use the old port of `heir_of` if it can have that one, or else a new port. The old
/// port of a node that is down is its present one, so these two swap.
fn move_to_other_port(place: Place, heir_of: Option<Place>, cx: &mut ClusterContext<'_>) {
    let port_of = |place: Place| cx.io.addresses.ports(place).client;
    let own = port_of(place);
    let given_up = heir_of.and_then(|it| cx.io.port_moves.last_given_up_by(it));
    if let Some(other) = heir_of.filter(|other| *other != place && cx.hosts[*other].machine().is_down()) {
        let port = port_of(other);
        cx.host(other).change_port(own);
        return cx.host(place).change_port(port);
    }
    if given_up == Some(own) {
        return;
    }
    let inherited = given_up.filter(|port| cx.io.directory.places().all(|other| port_of(other) != *port));
    if let Some(port) = inherited.or_else(|| cx.io.port_moves.take_offered()) {
        cx.host(place).change_port(port);
    }
}

/// Backs up the RDB file of each target node. A node without an RDB file keeps its previous backup.
pub(super) fn back_up_targets(who: &Target, run: EntryRun, cx: &mut ClusterContext<'_>) {
    for place in select_target_nodes(who, run, cx) {
        if cx.hosts[place].machine_mut().back_up_snapshot() {
            cx.ledger.count_effect(run.entry, "files", 1);
        }
    }
}

/// Sends SIGSTOP to the target nodes, clients and programs. The returned steps resume them.
pub(super) fn pause_targets(who: &Target, run: EntryRun, cx: &mut FaultContext<'_>) -> Vec<Undo> {
    let cluster = &mut cx.cluster;
    let mut undo = Vec::new();
    for host in select_target_hosts(who, run, cluster) {
        let paused = match cluster.io.directory.role(host) {
            HostRole::Node(place) => {
                cluster.host(place).pause().then(|| cluster.hosts[place].machine().incarnation())
            }
            HostRole::Client(client) => cx.clients.pause(client).then_some(0),
            HostRole::Terminal(terminal) => cx.terminals[terminal].pause(cluster),
            HostRole::RealServer(_) => None,
        };
        if let Some(incarnation) = paused {
            cluster.ledger.count_effect(run.entry, "processes", 1);
            undo.push(Undo::Resume(host, incarnation));
        }
    }
    undo
}

/// Sends SIGCONT to the node, client or program that the timeline entry `entry` has paused.
pub(super) fn resume_host(entry: usize, host: HostIx, incarnation: u32, cx: &mut FaultContext<'_>) {
    let cluster = &mut cx.cluster;
    match cluster.io.directory.role(host) {
        HostRole::Node(place) => {
            let delayed_inputs = cluster.host(place).resume(incarnation);
            cluster.ledger.count_effect(entry, "inputs_held", delayed_inputs);
        }
        HostRole::Client(client) => cx.clients.resume(client, cluster.io, cluster.schedule),
        HostRole::Terminal(terminal) => cx.terminals[terminal].resume(incarnation, cluster),
        HostRole::RealServer(_) => {}
    }
}
