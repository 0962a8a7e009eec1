//! Episodes in which a fault is already active when the busy shard changes its master, its slots or its files.
//! Independent episodes rarely overlap in this way.

use rcsim_protocol::bus::MessageKind::{AuthAck, AuthRequest};
use rcsim_scenario::Traffic::Bus;
use rcsim_scenario::{Action, FsyncFault, Target};

use super::actions::{DiskFault, Interruption, LinkFault, cut, group, host, partition, pause, restart};
use super::script::Script;

/// A replica misses the last writes of its master, which then dies.
pub(super) fn lagging_replica(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    let replica = script.busy_replica();
    script.add_for(cut(&master, &replica), 50);
    write(script, &master, "late");
    script.wait(40);
    let length_ms = 3 * script.setup.timeout_ms + script.length_ms();
    script.add_for(Action::PowerOff(host(&master)), length_ms);
}

/// The votes of a forced failover are so late that they arrive during the replica's next attempt.
pub(super) fn late_votes(script: &mut Script<'_, '_>) {
    let replica = script.busy_replica();
    let retry_ms = (4 * script.setup.timeout_ms).max(4000);
    let latency_ms = retry_ms + script.dice.between(0, retry_ms / 2);
    delay_election(script, &replica, latency_ms);
    script.command(&replica, "CLUSTER FAILOVER FORCE");
    script.wait(retry_ms + 200);
    script.command(&replica, "CLUSTER FAILOVER FORCE");
    script.wait(retry_ms / 2);
}

/// A voter freezes during an election, and continues during the next one.
pub(super) fn frozen_voter(script: &mut Script<'_, '_>) {
    let replica = script.busy_replica();
    let shard = script.shard_other_than(0);
    let voter = script.master_of(shard);
    script.add(Action::Crash(host(&script.setup.busy.master())));
    script.add(pause(host(&voter)));
    script.command(&replica, "CLUSTER FAILOVER FORCE");
    script.wait((4 * script.setup.timeout_ms).max(4000) + 500);
    script.command(&replica, "CLUSTER FAILOVER FORCE");
    let delay_ms = script.dice.between(0, 500);
    script.wait(delay_ms);
    script.add(Action::Resume(host(&voter)));
}

/// Masters take new config epochs shortly before or during a slow election.
pub(super) fn contested_epoch(script: &mut Script<'_, '_>) {
    let replica = script.busy_replica();
    let latency_ms = script.dice.between(300, 2000);
    delay_election(script, &replica, latency_ms);
    let mut commands = [(replica.as_str(), "CLUSTER FAILOVER FORCE"), ("masters", "CLUSTER BUMPEPOCH")];
    commands.rotate_left(script.dice.between(0, 1) as usize);
    for (node, line) in commands.into_iter().cycle().take(3) {
        script.command(node, line);
        let gap_ms = script.dice.between(100, 600);
        script.wait(gap_ms);
    }
}

/// Delays either the vote requests of a replica, or the votes for it.
fn delay_election(script: &mut Script<'_, '_>, replica: &str, latency_ms: u64) {
    let (from, to, kind) = script.dice.pick(&[(replica, "*", AuthRequest), ("*", replica, AuthAck)]);
    script.add_for(LinkFault::delay(latency_ms).only(&[Bus(kind)]).one_way().between(from, to), 1000);
}

/// A replica replaces its dead master, and dies right after its promotion. Then one of the two comes back.
pub(super) fn doomed_successor(script: &mut Script<'_, '_>) {
    let master = script.master_of(0);
    let replica = script.busy_replica();
    script.add(Action::Crash(host(&master)));
    script.command(&replica, "CLUSTER FAILOVER FORCE");
    script.start_at_event("promoted");
    script.wait(5);
    script.add(Action::PowerOff(Target::It));
    script.wait(300);
    let survivor = script.dice.pick(&[master, replica]);
    script.add(restart(host(&survivor)));
}

/// A manual failover while the replica is cut off from the voters, or from another replica.
pub(super) fn unheard_failover(script: &mut Script<'_, '_>) {
    let replica = script.busy_replica();
    let others = match script.setup.busy_replicas.iter().find(|other| **other != replica) {
        Some(sibling) if !script.dice.one_in(3) => vec![sibling.clone()],
        _ => (1..script.setup.masters)
            .map(|shard| script.master_of(shard))
            .filter(|it| *it != replica)
            .collect(),
    };
    let length_ms = script.dice.between(1000, 8000);
    script.add_for(partition(vec![host(&replica)], group(&others)), length_ms);
    script.command(&replica, "CLUSTER FAILOVER");
    script.wait(length_ms);
}

/// A master that is cut off takes writes, and so does its successor.
pub(super) fn split_brain(script: &mut Script<'_, '_>) {
    let master = script.master_of(0);
    let replica = script.busy_replica();
    let length_ms = script.dice.between(1000, 3000);
    let others: Vec<String> =
        script.setup.member_names.iter().filter(|node| **node != master).cloned().collect();
    script.add_for(partition(vec![host(&master)], group(&others)), length_ms);
    script.command(&replica, "CLUSTER FAILOVER FORCE");
    script.wait(300);
    for (node, most) in [(&master, 2), (&replica, 4)] {
        for number in 0..script.dice.between(1, most) {
            write(script, node, &format!("{node}-{number}"));
        }
    }
}

/// The nodes hear late of a slot's new owner, while config epochs change.
pub(super) fn unheard_slot_move(script: &mut Script<'_, '_>) {
    let source_shard = script.roles.busy_shards[0];
    let target_shard = script.shard_other_than(source_shard);
    let source = script.master_of(source_shard);
    let target = script.master_of(target_shard);
    let witness = script.peer_of(&target);
    let latency_ms = script.dice.on_log_scale(500, 4000);
    script.add_for(LinkFault::delay(latency_ms).one_way().between(&target, &witness), latency_ms);
    hand_over_without_keys(script, 0, &source, &target);
    let delay_ms = script.dice.between(20, latency_ms);
    script.wait(delay_ms);
    script.command(&source, "CLUSTER BUMPEPOCH");
    script.roles.busy_shards[0] = target_shard;
}

/// A replica hears nothing while its master gives a slot away, and then asks for votes with its outdated claim.
pub(super) fn stale_candidate(script: &mut Script<'_, '_>) {
    let replica = script.busy_replica();
    let slot = script.dice.pick(&[0, 1]);
    let shard = script.shard_other_than(0);
    let source = script.master_of(0);
    let target = script.master_of(shard);
    let length_ms = script.dice.between(400, 2 * script.setup.timeout_ms);
    script.add_for(cut("*", &replica), length_ms);
    hand_over_without_keys(script, slot, &source, &target);
    let delay_ms = script.dice.between(20, length_ms - 200);
    script.wait(delay_ms);
    script.command(&replica, "CLUSTER FAILOVER FORCE");
}

/// Gives the busy slot with this index to another master, and migrates no keys.
fn hand_over_without_keys(script: &mut Script<'_, '_>, slot: usize, source: &str, target: &str) {
    let number = script.setup.busy.number(slot);
    script.command(target, &format!("CLUSTER SETSLOT {number} IMPORTING id-of:{source}"));
    for node in [target, source] {
        script.wait(20);
        script.command(node, &format!("CLUSTER SETSLOT {number} NODE id-of:{target}"));
    }
}

/// A node dies while it saves nodes.conf to a slow disk.
pub(super) fn interrupted_save(script: &mut Script<'_, '_>) {
    let node = script.member();
    let stall = script.dice.pick(&[DiskFault::StalledWrites, DiskFault::Fsync(FsyncFault::Stall)]);
    let stall_ms = script.dice.between(20, 200);
    script.add_for(stall.at(&node), stall_ms);
    script.command(&node, "CLUSTER SAVECONFIG");
    script.wait(stall_ms / 2);
    let action = script.dice.pick::<Interruption>(&[Action::Crash, Action::Crash, Action::PowerOff]);
    script.add_for(action(host(&node)), stall_ms);
}

/// The disk of the busy master is full for a while; then the master restarts, and loads what it has written.
pub(super) fn restart_after_full_disk(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    let length_ms = script.dice.on_log_scale(100, 1000);
    script.add_for(DiskFault::Full.at(&master), length_ms);
    let delay_ms = length_ms + script.dice.between(1000, 5000);
    script.wait(delay_ms);
    script.add_for(Action::Crash(host(&master)), 10);
    script.wait(2000);
}

/// Sends a write to a node, whether or not the scenario has clients.
fn write(script: &mut Script<'_, '_>, node: &str, name: &str) {
    script.command(node, &format!("SET {} 1", script.setup.busy.key(0, name)));
    script.wait(5);
}
