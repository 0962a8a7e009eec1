//! Episodes in which a process, a link, a clock or a disk fails.

use serde_json::{Value, json};

use super::dice::ms;
use super::script::Script;

pub(super) fn crash(script: &mut Script<'_, '_>) {
    interrupt(script, "crash");
}

pub(super) fn power_off(script: &mut Script<'_, '_>) {
    interrupt(script, "power-off");
}

pub(super) fn stop(script: &mut Script<'_, '_>) {
    interrupt(script, "stop");
}

pub(super) fn pause(script: &mut Script<'_, '_>) {
    interrupt(script, "pause");
}

fn interrupt(script: &mut Script<'_, '_>, action: &str) {
    let (victim, length_ms) = (script.victim(), script.length_ms());
    script.add_for(json!({ action: victim }), length_ms);
}

/// A node is back before it is replaced, so it serves what it finds on its disk.
pub(super) fn quick_restart(script: &mut Script<'_, '_>) {
    let action = script.dice.pick(&["power-off", "power-off", "crash"]);
    let victim = if script.dice.one_in(6) { "all".to_owned() } else { script.victim() };
    let length_ms = script.dice.on_log_scale(5, script.setup.timeout_ms.min(1000) / 2);
    script.add_for(json!({ action: victim }), length_ms);
}

/// A node never comes back.
pub(super) fn death(script: &mut Script<'_, '_>) {
    let (action, victim) = (script.dice.pick(&["crash", "power-off"]), script.victim());
    script.add(json!({ action: victim }));
}

/// A node of a shard without spare replicas never comes back, so that its partner is left alone.
pub(super) fn orphaning(script: &mut Script<'_, '_>) {
    let (shard, position) = (script.shard_other_than(0), script.dice.between(0, script.setup.replicas));
    script.add(json!({ "crash": script.setup.name(shard, position) }));
    // A spare replica waits five seconds after the FAIL (RM-6).
    script.wait(2 * script.setup.timeout_ms + 5000);
}

/// A node comes back at another address, with an empty disk, or as another version.
pub(super) fn replacement(script: &mut Script<'_, '_>) {
    let (node, length_ms) = (script.member(), script.length_ms());
    script.add(json!({ "crash": node }));
    script.wait(length_ms);
    let mut restart = json!({ "restart": node });
    match script.dice.between(0, 2) {
        _ if !script.setup.versions.is_empty() => {
            restart["version"] = json!(script.dice.pick(&script.setup.versions).name());
        }
        0 | 1 => restart["address"] = json!("new"),
        _ => restart["disk"] = json!("empty"),
    }
    script.add(restart);
}

/// One node is cut off from all others.
pub(super) fn isolation(script: &mut Script<'_, '_>) {
    let (victim, length_ms) = (script.victim(), script.length_ms());
    script.add_for(json!({ "partition": [[victim], ["*"]] }), length_ms);
}

/// Several nodes are cut off together, or two nodes lose only each other.
pub(super) fn split(script: &mut Script<'_, '_>) {
    let mut group: Vec<String> = (0..script.dice.between(2, 4)).map(|_| script.member()).collect();
    group.sort();
    group.dedup();
    let length_ms = script.length_ms();
    let groups = match &group[..] {
        [one, other] if script.dice.one_in(2) => json!([[one], [other]]),
        _ => json!([group, ["*"]]),
    };
    script.add_for(json!({ "partition": groups }), length_ms);
}

/// Packets vanish in one direction.
pub(super) fn cut(script: &mut Script<'_, '_>) {
    let ([from, to], length_ms) = (link(script), script.length_ms());
    script.add_for(json!({ "cut": { "from": from, "to": to } }), length_ms);
}

/// Messages arrive so late that they are stale.
pub(super) fn late_messages(script: &mut Script<'_, '_>) {
    let (between, length_ms) = (link(script), script.length_ms());
    let latency_ms = script.dice.on_log_scale(100, 6 * script.setup.timeout_ms + 4000);
    let mut fault = json!({ "between": between, "latency": ms(latency_ms), "one-way": true });
    if script.dice.one_in(2) {
        fault["messages"] =
            json!(script.dice.pick(&["replication", "auth-req", "auth-ack", "fail", "update"]));
    }
    script.add_for(json!({ "network": fault }), length_ms);
}

/// A link loses packets, refuses connections, or is reset.
pub(super) fn bad_link(script: &mut Script<'_, '_>) {
    let (between, length_ms) = (link(script), script.length_ms());
    let fault = match script.dice.between(0, 2) {
        0 => json!({ "between": between, "loss": format!("{}%", script.dice.between(1, 40)) }),
        1 => json!({ "between": between, "reset": true }),
        _ => json!({ "between": between, "reset": true, "refuse": true }),
    };
    script.add_for(json!({ "network": fault }), length_ms);
}

/// The two ends of a link, in either order: a node and one peer, or a node and all others.
fn link(script: &mut Script<'_, '_>) -> [String; 2] {
    let (one, other) = match script.dice.between(0, 2) {
        0 => (script.victim(), "*".to_owned()),
        1 if script.setup.replicas > 0 => {
            let (shard, position) = (script.shard(), script.dice.between(1, script.setup.replicas));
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
    let (node, length_ms) = (script.victim(), script.length_ms());
    let sign = script.dice.pick(&["+", "+", "-"]);
    let fault = match script.dice.one_in(4) {
        true => {
            json!({ "node": node, "drift": format!("{sign}{}ppm", script.dice.on_log_scale(1000, 200_000)) })
        }
        false => {
            json!({ "node": node, "jump": format!("{sign}{}", ms(script.dice.on_log_scale(100, 120_000))) })
        }
    };
    match script.dice.one_in(2) {
        true => script.add(json!({ "clock": fault })),
        false => script.add_for(json!({ "clock": fault }), length_ms),
    }
}

pub(super) fn disk(script: &mut Script<'_, '_>) {
    let (node, length_ms) = (script.victim(), script.length_ms());
    let slow = json!({ "slow": ms(script.dice.on_log_scale(20, 3000)) });
    let troubles: [(&str, Value); 5] = [
        ("fsync", slow),
        ("fsync", json!("stall")),
        ("fsync", json!("fail")),
        ("write", json!("stall")),
        ("full", json!(true)),
    ];
    let (key, trouble) = script.dice.pick(&troubles);
    script.add_for(json!({ "disk": { "node": node, key: trouble } }), length_ms);
}

pub(super) fn slow_loop(script: &mut Script<'_, '_>) {
    let (node, length_ms) = (script.victim(), script.length_ms());
    let each_loop = ms(script.dice.on_log_scale(2, script.setup.timeout_ms / 2));
    script.add_for(json!({ "slow": { "node": node, "loop": each_loop } }), length_ms);
}

/// The busy master loses power for a moment: under load, or when its clients have fallen silent, so that no later write
/// makes up for a missing fsync. It may be rewriting its append-only file, or have just done so.
pub(super) fn power_cut(script: &mut Script<'_, '_>) {
    let master = script.setup.busy.master();
    if script.dice.one_in(3) {
        let slow = json!({ "slow": ms(script.dice.on_log_scale(50, 400)) });
        script.add_for(json!({ "disk": { "node": master, "fsync": slow } }), 1500);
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
        script.add_for(json!({ "pause": script.setup.clients }), silence_ms + 100);
        script.wait(silence_ms);
    } else {
        let delay_ms = script.dice.on_log_scale(20, 1300);
        script.wait(delay_ms);
    }
    script.add_for(json!({ "power-off": master }), 10);
    // A master serves again two seconds after its start (ST-2).
    script.wait(3000);
}
