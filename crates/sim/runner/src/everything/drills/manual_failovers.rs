//! Drills in which an operator replaces a running master.

use rcsim_protocol::Change;
use rcsim_protocol::bus::MessageKind::{AuthAck, AuthRequest, MfStart};
use rcsim_scenario::Target;
use rcsim_scenario::Traffic::{Bus, Replication};

use super::failovers::{wait_for_earlier_elections, wait_for_promotion};
use super::model::{Model, counter};
use super::steps::{
    REPLY_MS, allow_failovers, demand_info, demand_late_error, demand_ok, demand_output, heal, separate,
    settle,
};
use crate::everything::actions::{LinkFault, equals, group, partition, slow_loop};
use crate::everything::script::Script;

/// The time after which both ends give up a manual failover (MF-2).
const TIMEOUT_MS: u64 = 5000;

/// A manual failover of any kind, which no setting for automatic failovers may prevent.
pub(super) fn hand_over(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let option = script.dice.pick(&["", "", " FORCE", " TAKEOVER"]);
    let is_allowed = script.dice.one_in(2);
    allow_failovers(script, std::slice::from_ref(&replica), is_allowed);
    wait_for_earlier_elections(script, model);
    demand_ok(script, &replica, "CONFIG RESETSTAT");
    if model.slots[0].shard == shard {
        let error =
            if script.setup.version.has(Change::BlockedAreRedirected) { "MOVED" } else { "UNBLOCKED" };
        let arguments = format!("BLPOP '{}' 0", script.setup.busy.key(0, "queue"));
        demand_late_error(script, model.owner(0), &arguments, error);
    }
    if script.dice.one_in(2) {
        // All votes arrive in one iteration of the event loop.
        script.add_for(slow_loop(&replica, 5), 300);
    }
    promote(script, model, shard, &replica, option);
    settle(script);
    if option.is_empty() {
        // No node is ahead of the winner, so none needs a full sync (RP-28).
        demand_info(script, &replica, "stats", "sync_full:0");
    }
    allow_failovers(script, &[replica], true);
}

/// The replica gets a write late. Until then its master must serve reads, postpone writes, and add nothing to the
/// replication stream for an expired key or for WAIT (MF-9, MF-11). A second request makes both ends wait longer (MF-14).
pub(super) fn hand_over_to_lagging_replica(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let shard = model.slots[0].shard;
    let master = model.owner(0).to_owned();
    let is_repeated = script.dice.one_in(3);
    let lag_ms = script.dice.between(800, 2500) + if is_repeated { TIMEOUT_MS } else { 0 };
    wait_for_earlier_elections(script, model);
    script.add_for(
        LinkFault::delay(lag_ms).only(&[Replication]).one_way().between(&master, &replica),
        REPLY_MS,
    );
    model.increment(script, 0);
    demand_ok(script, &master, &format!("SET {} 1 PX 300", script.setup.busy.key(0, "brief")));
    demand_ok(script, &replica, "CLUSTER FAILOVER");
    if is_repeated {
        script.wait(3000);
        demand_ok(script, &replica, "CLUSTER FAILOVER");
    }
    script.wait(lag_ms - if is_repeated { 3600 } else { 600 });
    model.read(script, 0);
    if script.dice.one_in(2) {
        script.command(&master, "WAIT 9 10");
    }
    let write = script.dice.pick(&["INCR", r#"EVAL 'return redis.call("INCR", KEYS[1])' 1"#]);
    // The demotion ends the write pause (MF-12).
    demand_output(
        script,
        &format!("timeout 1 redis-cli -h {master} {write} '{}'", counter(script, 0)),
        "MOVED ",
    );
    wait_for_promotion(script, model, shard, &replica);
}

/// A manual failover gets no votes and times out. The master must serve again, and the next attempt must succeed.
/// Meanwhile another shard may hand over, undisturbed.
pub(super) fn hand_over_at_second_attempt(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    wait_for_earlier_elections(script, model);
    let lost = script.dice.pick(&[AuthRequest, AuthAck, MfStart]);
    script.add_for(LinkFault::discard(lost, None).between(&replica, "*"), TIMEOUT_MS + 500);
    demand_ok(script, &replica, "CLUSTER FAILOVER");
    let other_shard = model.draw_other_shard(script, shard);
    if let Some(other) = model.shards[other_shard].draw_replica(script)
        && script.dice.one_in(2)
    {
        // A longer delay would hold up a PING, and the link would be closed (CR-6.2).
        let master = &model.shards[other_shard].master;
        let latency_ms = 2 * script.setup.timeout_ms / 5;
        script.add_for(LinkFault::delay(latency_ms).only(&[Bus(MfStart)]).between(&other, master), REPLY_MS);
        demand_ok(script, &other, "CLUSTER FAILOVER");
        model.shards[other_shard].promote(&other);
    }
    script.wait(TIMEOUT_MS + 500);
    model.write(script);
    wait_for_earlier_elections(script, model);
    promote(script, model, shard, &replica, "");
}

/// A replica misses a write, and takes over. The other nodes of the shard must give up that write, however many bytes
/// the new master has written before they connect (RP-17).
pub(super) fn take_over(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let shard = model.slots[0].shard;
    let master = model.owner(0).to_owned();
    let mut cut_off = vec![master.clone()];
    if script.dice.one_in(2) {
        cut_off.extend(model.busy_shard().replicas_except(&replica));
    }
    script.add(partition(group(&cut_off), vec![Target::Rest]));
    model.write_doomed_key(script);
    promote(script, model, shard, &replica, " TAKEOVER");
    script.wait(REPLY_MS);
    model.write(script);
    heal(script);
    if cut_off.len() > 1 {
        // A replica that hears of its old master's demotion first may go on following that node (W-X-5).
        separate(script, &master, &cut_off[1..]);
        script.wait(script.setup.heartbeat_round_ms());
        heal(script);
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
    script.expect_reply(equals("OK"));
    wait_for_promotion(script, model, shard, replica);
}
