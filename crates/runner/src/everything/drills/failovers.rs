//! Drills in which a replica replaces its master.

use serde_json::json;

use super::model::Model;
use super::restarts::resync_shard;
use super::{Outage, configure, demand, settle, wait_until};
use crate::everything::script::Script;

const NO_FAILOVER: &str = "cluster-replica-no-failover";
const VALIDITY_FACTOR: &str = "cluster-replica-validity-factor";

/// A manual failover of any kind, which no setting for automatic failovers may prevent.
pub(super) fn hand_over(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let option = script.dice.pick(&["", " FORCE", " TAKEOVER"]);
    let is_forbidden = script.dice.one_in(2);
    if is_forbidden {
        configure(script, &replica, NO_FAILOVER, "yes");
    }
    wait_for_earlier_elections(script, model);
    promote(script, model, shard, &replica, option);
    if is_forbidden {
        configure(script, &replica, NO_FAILOVER, "no");
    }
}

/// A manual failover gets no votes and times out. The master must serve again, and the next attempt must succeed.
pub(super) fn hand_over_at_second_attempt(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    wait_for_earlier_elections(script, model);
    let lost = script.dice.pick(&["auth-req", "auth-ack", "mfstart"]);
    script.add_for(json!({ "network": { "between": [replica, "*"], "drop": lost } }), 5500);
    demand(script, &replica, "CLUSTER FAILOVER", json!("OK"));
    script.wait(5500);
    model.write(script);
    wait_for_earlier_elections(script, model);
    promote(script, model, shard, &replica, "");
}

/// A master is absent until a replica has replaced it, and then comes back.
pub(super) fn lose_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let (master, outage) = (model.shards[shard].master.clone(), Outage::draw(script));
    let rivals: Vec<String> =
        model.shards[shard].replicas.iter().filter(|it| **it != replica).cloned().collect();
    wait_for_earlier_elections(script, model);
    if !rivals.is_empty() && model.slots[0].shard == shard && script.dice.one_in(2) {
        // The rivals miss some writes, and the replica with the most data must win (EL-10).
        script.add(json!({ "partition": [[master], rivals] }));
        model.write(script);
    } else {
        rivals.iter().for_each(|rival| configure(script, rival, NO_FAILOVER, "yes"));
        hinder_failover(script, &replica);
    }
    outage.begin(script, &master);
    wait_for_promotion(script, model, shard, &replica);
    script.wait(script.setup.timeout_ms + 500);
    model.write(script);
    if outage == Outage::Partition {
        script.check(vec![json!({ "state": "cluster-fail", "node": master })]);
    } else {
        script.add(json!({ "heal": true }));
    }
    outage.end(script, &master);
    settle(script);
    rivals.iter().for_each(|rival| configure(script, rival, NO_FAILOVER, "no"));
    configure(script, &replica, VALIDITY_FACTOR, "10");
}

/// Sometimes brings a failover close to a limit that it must still meet.
fn hinder_failover(script: &mut Script<'_, '_>, replica: &str) {
    match script.dice.between(0, 2) {
        // An idle master's replica has old data, but the limit allows for the period of its PINGs (EL-5).
        1 => {
            configure(script, replica, VALIDITY_FACTOR, "4");
            let idle_ms = script.dice.between(0, 10_000);
            script.wait(idle_ms);
        }
        // Without FAIL messages each node counts the reports itself, and the first election may come too early.
        2 => {
            configure(script, replica, VALIDITY_FACTOR, "0");
            let deaf = script.dice.pick(&[replica, "all"]);
            script.add(json!({ "network": { "between": ["*", deaf], "drop": "fail", "one-way": true } }));
        }
        _ => (),
    }
}

/// All nodes of a shard die. A replica comes back first, and takes over with the data of its append-only file.
pub(super) fn lose_shard(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script).filter(|_| script.setup.has_aof()) else {
        return;
    };
    let nodes = model.shards[shard].nodes();
    if script.dice.one_in(2) {
        resync_shard(script, model, shard);
        settle(script);
        model.write(script);
    }
    wait_for_earlier_elections(script, model);
    // After a full sync, the file has the data only when its rewrite has ended (AO-14).
    script.wait(2000);
    script.add(json!({ "crash": nodes }));
    script.wait(10);
    script.add(json!({ "restart": replica }));
    script.wait(600);
    promote(script, model, shard, &replica, " FORCE");
    // A replica that hears of its old master's demotion first may go on following that node (W-X-5).
    for returning in [&nodes[1..], &nodes[..]] {
        script.wait(1000);
        script.add(json!({ "restart": returning }));
    }
}

/// Sends CLUSTER FAILOVER with an option, which is empty or begins with a space, and waits for the promotion.
pub(super) fn promote(
    script: &mut Script<'_, '_>,
    model: &mut Model,
    shard: usize,
    replica: &str,
    option: &str,
) {
    script.command(replica, &format!("CLUSTER FAILOVER{option}"));
    script.expect("reply", json!("OK"));
    wait_for_promotion(script, model, shard, replica);
}

fn wait_for_promotion(script: &mut Script<'_, '_>, model: &mut Model, shard: usize, replica: &str) {
    wait_until(script, json!({ "event": "promoted", "node": replica }));
    script.check(vec![json!({ "role": { "node": replica, "is": "master" } })]);
    model.shards[shard].promote(replica);
}

/// A replica starts no election soon after its last one (EL-1), and may take the old votes for new ones (W-X-1).
pub(super) fn wait_for_earlier_elections(script: &mut Script<'_, '_>, model: &mut Model) {
    if std::mem::replace(&mut model.has_had_election, true) {
        script.wait((4 * script.setup.timeout_ms).max(4000) + 200);
    }
}
