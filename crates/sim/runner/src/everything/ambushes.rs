//! Faults that wait for one chosen message. They are set before a procedure begins, and strike in the middle of it.

use rcsim_protocol::bus::MessageKind::{AuthAck, AuthRequest, Fail, Meet, MfStart, Ping, Pong, Update};
use rcsim_scenario::Traffic::{self, Bus, Command, Replication, Reply};
use rcsim_scenario::{Action, MessageAim};

use super::actions::{LinkFault, cut, host, pause};
use super::script::Script;

/// The messages that go with an event, each with the greatest number of them that is worth skipping.
fn traffic_of(event: &str) -> &'static [(Traffic, u64)] {
    match event {
        "fail" => &[(Bus(Fail), 3)],
        "election-started" => &[(Bus(AuthRequest), 3)],
        "vote-granted" | "vote-sent" => &[(Bus(AuthAck), 2)],
        "manual-failover-paused" => &[(Bus(MfStart), 0), (Bus(Ping), 2)],
        "node-added" | "handshake-completed" => &[(Bus(Meet), 1), (Bus(Pong), 3)],
        "slots-moved" | "reconfigured" => &[(Bus(Update), 1), (Bus(Pong), 5)],
        "full-resync" | "replication-up" | "keys-migrated" | "slot-migration" => {
            &[(Command, 5), (Reply, 5), (Replication, 2)]
        }
        _ => &[(Bus(Ping), 5), (Bus(Pong), 5)],
    }
}

/// Waits for a message of a procedure that causes these events, between one node and any other.
pub(super) fn await_procedure(script: &mut Script<'_, '_>, causes: &[&str]) {
    let event = if causes.is_empty() { "" } else { script.dice.pick(causes) };
    let (traffic, most) = script.dice.pick(traffic_of(event));
    let mut aim = MessageAim::default();
    aim.skip = script.dice.between(0, most);
    let node = if script.dice.one_in(2) {
        script.setup.name(0, script.dice.between(0, script.setup.replicas))
    } else {
        script.member()
    };
    let ends = if script.dice.one_in(2) { [&*node, "all"] } else { ["all", &*node] };
    set(script, ends, &node, traffic, aim, 3 * script.setup.timeout_ms + 1000);
}

/// Waits for a step of the replication handshake, or a byte of a snapshot of about this size, on any channel.
pub(super) fn await_sync(script: &mut Script<'_, '_>, snapshot_bytes: u64) {
    let master = script.setup.busy.master();
    let replica = format!("{}:{master}", script.dice.pick(&["replica-of", "replicas-of"]));
    let mut aim = MessageAim::default();
    let traffic = script.dice.pick(&[Command, Reply, Replication, Replication]);
    match script.dice.between(0, 2) {
        0 if traffic == Replication => aim.skip_bytes = script.dice.on_log_scale(1, 300),
        _ if traffic == Replication => aim.skip_bytes = script.dice.between(1, snapshot_bytes * 5 / 4),
        _ => aim.skip = script.dice.between(0, 9),
    }
    let ends = if traffic == Command { [&*replica, &*master] } else { [&*master, &*replica] };
    let victim = script.dice.pick(&ends);
    set(script, ends, victim, traffic, aim, 2500);
}

/// Resets the next connection of a replica at some step of its handshake, or just after it.
pub(super) fn break_handshake(script: &mut Script<'_, '_>, master: &str, replica: &str) {
    let (traffic, from, to) = script.dice.pick(&[(Command, replica, master), (Reply, master, replica)]);
    let mut aim = MessageAim::default();
    (aim.skip, aim.resets) = (script.dice.between(0, 4), true);
    script.add_aimed(LinkFault::default().only(&[traffic]).first(1).one_way().between(from, to), aim, 2000);
}

/// Adds a fault that waits for this long at most. It resets or stalls the message's connection, drops the message, or
/// lets something happen to the path or to the victim while the message is in flight.
fn set(
    script: &mut Script<'_, '_>,
    [from, to]: [&str; 2],
    victim: &str,
    traffic: Traffic,
    mut aim: MessageAim,
    patience_ms: u64,
) {
    let mut fault = LinkFault::delay(1).only(&[traffic]);
    let mut sequel = None;
    match (script.dice.between(0, 7), traffic) {
        (0 | 1, _) => fault = LinkFault::delay(script.dice.on_log_scale(50, 7000)).only(&[traffic]),
        (2, Bus(kind)) => fault = LinkFault::discard(kind, None),
        (3, _) => sequel = Some(cut(from, to)),
        (4, _) => sequel = Some(script.dice.pick(&[Action::Crash(host(victim)), pause(host(victim))])),
        _ => (fault, aim.resets) = (LinkFault::default().only(&[traffic]), true),
    }
    let count = script.dice.pick(&[1, 1, 1, 2]);
    script.add_aimed(fault.first(count).one_way().between(from, to), aim, patience_ms);
    if let Some(action) = sequel {
        let length_ms = script.dice.on_log_scale(20, 3 * script.setup.timeout_ms);
        script.add_at_end_of_last(action, length_ms);
    }
}
