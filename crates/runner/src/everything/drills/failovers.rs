//! Drills in which a replica replaces its master.

use serde_json::json;

use super::model::Model;
use super::restarts::resync_shard;
use super::{Outage, demand, settle, wait_until};
use crate::everything::script::Script;

/// A manual failover of any kind.
pub(super) fn hand_over(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let option = script.dice.pick(&["", " FORCE", " TAKEOVER"]);
    wait_for_earlier_elections(script, model);
    promote(script, model, shard, &replica, option);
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
    let forbid_failover = |script: &mut Script<'_, '_>, value: &str| {
        for rival in &rivals {
            demand(script, rival, &format!("CONFIG SET cluster-replica-no-failover {value}"), json!("OK"));
        }
    };
    forbid_failover(script, "yes");
    wait_for_earlier_elections(script, model);
    outage.begin(script, &master);
    wait_for_promotion(script, model, shard, &replica);
    script.wait(script.setup.timeout_ms + 500);
    model.write(script);
    if outage == Outage::Partition {
        script.check(vec![json!({ "state": "cluster-fail", "node": master })]);
    }
    outage.end(script, &master);
    settle(script);
    forbid_failover(script, "no");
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
