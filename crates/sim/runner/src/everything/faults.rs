//! Episodes in which a process, a link, a clock or a disk fails.

use rcsim_protocol::SharedSort;
use rcsim_protocol::bus::MessageKind::{AuthAck, AuthRequest, Fail, Update};
use rcsim_scenario::Traffic::{Bus, Replication};
use rcsim_scenario::{Action, Address, DiskContents, FsyncFault, Ppm, Shift, Target};

use super::actions::{
    self, DiskFault, Interruption, LinkFault, host, isolate, partition, restart_at, restart_empty,
};
use super::dice::ms;
use super::script::Script;

pub(super) fn crash(script: &mut Script<'_, '_>) {
    interrupt(script, Action::Crash);
}

pub(super) fn power_off(script: &mut Script<'_, '_>) {
    interrupt(script, Action::PowerOff);
}

pub(super) fn stop(script: &mut Script<'_, '_>) {
    interrupt(script, actions::stop);
}

pub(super) fn pause(script: &mut Script<'_, '_>) {
    interrupt(script, actions::pause);
}

fn interrupt(script: &mut Script<'_, '_>, action: Interruption) {
    let victim = script.victim();
    let length_ms = script.length_ms();
    script.add_for(action(host(&victim)), length_ms);
}

/// A node is back before it is replaced, so it serves what it finds on its disk.
pub(super) fn quick_restart(script: &mut Script<'_, '_>) {
    let action = script.dice.pick::<Interruption>(&[Action::PowerOff, Action::PowerOff, Action::Crash]);
    let victim = if script.dice.one_in(6) { "all".to_owned() } else { script.victim() };
    let length_ms = script.dice.on_log_scale(5, script.setup.timeout_ms.min(1000) / 2);
    script.add_for(action(host(&victim)), length_ms);
}

/// A node never comes back.
pub(super) fn death(script: &mut Script<'_, '_>) {
    let action = script.dice.pick::<Interruption>(&[Action::Crash, Action::PowerOff]);
    let victim = script.victim();
    script.add(action(host(&victim)));
}

/// A node of a shard without spare replicas never comes back, so that its partner is left alone.
pub(super) fn orphaning(script: &mut Script<'_, '_>) {
    let shard = script.shard_other_than(0);
    let position = script.dice.between(0, script.setup.replicas);
    script.add(Action::Crash(host(&script.setup.name(shard, position))));
    // A spare replica waits five seconds after the FAIL (RM-6).
    script.wait(2 * script.setup.timeout_ms + 5000);
}

/// A node comes back at another address, with an empty disk, or as another version.
pub(super) fn replacement(script: &mut Script<'_, '_>) {
    let node = script.member();
    let length_ms = script.length_ms();
    script.add(Action::Crash(host(&node)));
    script.wait(length_ms);
    let who = host(&node);
    let disk = DiskContents::Kept;
    let restart = match script.dice.between(0, 2) {
        _ if !script.setup.versions.is_empty() => Action::Upgrade {
            who,
            disk,
            address: Address::Same,
            version: script.dice.pick(&script.setup.versions),
        },
        0 | 1 => restart_at(who, Address::New),
        _ => restart_empty(who),
    };
    script.add(restart);
}

/// One node is cut off from all others.
pub(super) fn isolation(script: &mut Script<'_, '_>) {
    let victim = script.victim();
    let length_ms = script.length_ms();
    script.add_for(isolate(&victim), length_ms);
}

/// Several nodes are cut off together, or two nodes lose only each other.
pub(super) fn split(script: &mut Script<'_, '_>) {
    let mut group: Vec<String> = (0..script.dice.between(2, 4)).map(|_| script.member()).collect();
    group.shared_sort();
    group.dedup();
    let length_ms = script.length_ms();
    let fault = match &group[..] {
        [one, other] if script.dice.one_in(2) => partition(vec![host(one)], vec![host(other)]),
        _ => partition(actions::group(&group), vec![Target::Rest]),
    };
    script.add_for(fault, length_ms);
}

/// Packets vanish in one direction.
pub(super) fn cut(script: &mut Script<'_, '_>) {
    let [from, to] = link(script);
    let length_ms = script.length_ms();
    script.add_for(actions::cut(&from, &to), length_ms);
}

/// Messages arrive so late that they are stale.
pub(super) fn late_messages(script: &mut Script<'_, '_>) {
    let [one, other] = link(script);
    let length_ms = script.length_ms();
    let latency_ms = script.dice.on_log_scale(100, 6 * script.setup.timeout_ms + 4000);
    let mut fault = LinkFault::delay(latency_ms).one_way();
    if script.dice.one_in(2) {
        fault = fault.only(&[script.dice.pick(&[
            Replication,
            Bus(AuthRequest),
            Bus(AuthAck),
            Bus(Fail),
            Bus(Update),
        ])]);
    }
    script.add_for(fault.between(&one, &other), length_ms);
}

/// A link loses packets, refuses connections, or is reset.
pub(super) fn bad_link(script: &mut Script<'_, '_>) {
    let [one, other] = link(script);
    let length_ms = script.length_ms();
    let fault = match script.dice.between(0, 2) {
        0 => LinkFault::lose(script.dice.between(1, 40) as u32),
        1 => LinkFault::reset(),
        _ => LinkFault::reset_and_refuse(),
    };
    script.add_for(fault.between(&one, &other), length_ms);
}

/// The two ends of a link, in either order: a node and one peer, or a node and all others.
fn link(script: &mut Script<'_, '_>) -> [String; 2] {
    let (one, other) = match script.dice.between(0, 2) {
        0 => (script.victim(), "*".to_owned()),
        1 if script.setup.replicas > 0 => {
            let shard = script.shard();
            let position = script.dice.between(1, script.setup.replicas);
            (script.setup.name(shard, 0), script.setup.name(shard, position))
        }
        _ => {
            let one = script.member();
            let other = script.peer_of(&one);
            (one, other)
        }
    };
    if script.dice.one_in(2) { [other, one] } else { [one, other] }
}

pub(super) fn clock(script: &mut Script<'_, '_>) {
    let node = script.victim();
    let length_ms = script.length_ms();
    let back = script.dice.pick(&[false, false, true]);
    let (jump, drift) = match script.dice.one_in(4) {
        true => (None, Some(Ppm(script.dice.on_log_scale(1000, 200_000) as i32 * if back { -1 } else { 1 }))),
        false => (Some(Shift { back, by: ms(script.dice.on_log_scale(100, 120_000)) }), None),
    };
    let fault = Action::Clock { node: host(&node), jump, drift, length: None };
    match script.dice.one_in(2) {
        true => script.add(fault),
        false => script.add_for(fault, length_ms),
    }
}

pub(super) fn disk(script: &mut Script<'_, '_>) {
    let node = script.victim();
    let length_ms = script.length_ms();
    let slow = DiskFault::slow_fsync(script.dice.on_log_scale(20, 3000));
    let [stall, fail] = [FsyncFault::Stall, FsyncFault::Fail].map(DiskFault::Fsync);
    let fault = script.dice.pick(&[slow, stall, fail, DiskFault::StalledWrites, DiskFault::Full]);
    script.add_for(fault.at(&node), length_ms);
}

pub(super) fn slow_loop(script: &mut Script<'_, '_>) {
    let node = script.victim();
    let length_ms = script.length_ms();
    let each_loop_ms = script.dice.on_log_scale(2, script.setup.timeout_ms / 2);
    script.add_for(actions::slow_loop(&node, each_loop_ms), length_ms);
}

/// The busy master loses power for a moment: under load, or when its clients have fallen silent, so that no later write
/// makes up for a missing fsync. It may be rewriting its append-only file, or have just done so.
pub(super) fn power_cut(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    if script.dice.one_in(3) {
        let slow = DiskFault::slow_fsync(script.dice.on_log_scale(50, 400));
        script.add_for(slow.at(&master), 1500);
        script.wait(200);
    }
    let rewrites = !script.dice.one_in(3);
    if rewrites {
        script.command(&master, "BGREWRITEAOF");
    }
    if !script.setup.clients.is_empty() && script.dice.one_in(3) {
        if rewrites {
            script.start_at_event("aof-rewritten");
        }
        let silence_ms = script.dice.between(2500, 4000);
        script.pause_clients(silence_ms + 100);
        script.wait(silence_ms);
    } else {
        let delay_ms = script.dice.on_log_scale(20, 1300);
        script.wait(delay_ms);
    }
    script.add_for(Action::PowerOff(host(&master)), 10);
    // A master serves again two seconds after its start (ST-2).
    script.wait(3000);
}
