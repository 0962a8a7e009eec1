//! Drills in which a master is lost.

use rcsim_protocol::Change;
use rcsim_protocol::bus::MessageKind::{AuthAck, AuthRequest, Fail};
use rcsim_scenario::Traffic::Bus;
use rcsim_scenario::{Action, Awaited, State};

use super::full_syncs::resync_shard;
use super::manual_failovers::promote;
use super::model::Model;
use super::steps::{
    Outage, REPLY_MS, allow_failovers, configure, demand_error, heal, save_keys, separate, settle,
    slow_down_network, wait_between, wait_until,
};
use crate::everything::actions::{
    LinkFault, event, host, hosts, is_in, is_master, is_replica, pause, restart, states,
};
use crate::everything::script::Script;

const VALIDITY_FACTOR: &str = "cluster-replica-validity-factor";

/// A master is absent until a replica has replaced it, and then comes back.
pub(super) fn lose_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let master = model.shards[shard].master.clone();
    let outage = Outage::draw(script);
    let rivals = model.shards[shard].replicas_except(&replica);
    let is_busy = model.slots[0].shard == shard;
    wait_for_earlier_elections(script, model);
    // In some versions a rank delays an election by less than one cron period (W-X-21).
    let has_ranks = !rivals.is_empty() && !script.setup.version.has(Change::DelaysFollowTimeout);
    if is_busy && has_ranks && script.dice.one_in(2) {
        // The rivals miss some writes, and the replica with the most data must win (EL-10).
        separate(script, &master, &rivals);
        model.write(script);
    } else if is_busy && outage != Outage::Shutdown && script.dice.one_in(4) {
        // The winner misses a write, which all other nodes of the shard must then give up (RP-28).
        allow_failovers(script, &rivals, false);
        separate(script, &master, &[&replica]);
        model.write_doomed_key(script);
    } else {
        allow_failovers(script, &rivals, false);
        hinder_failover(script, model, &replica);
    }
    outage.begin(script, &master);
    wait_for_promotion(script, model, shard, &replica);
    script.wait(script.setup.timeout_ms + 500);
    model.write(script);
    if outage == Outage::Partition {
        script.check(vec![is_in(State::ClusterFail, Some(&master))]);
    }
    heal(script);
    bring_back_old_master(script, outage, &master, &replica);
    settle(script);
    allow_failovers(script, &rivals, true);
    configure(script, &replica, VALIDITY_FACTOR, "10");
}

/// A circumstance that brings a failover close to a limit which it must still meet.
#[derive(Clone, Copy)]
enum Hindrance {
    None,
    /// An idle master's replica has old data, but the limit allows for the period of its PINGs (EL-5).
    OldData,
    /// Each node must count the reports itself, and the first election may come too early.
    LostFailMessages,
    /// The replica must try again (EL-24).
    LostVoteRequest,
    /// The votes are as late as they can be without their links being closed (EL-1, CR-6.2).
    LateVotes,
    SlowNetwork,
}

fn hinder_failover(script: &mut Script<'_, '_>, model: &Model, replica: &str) {
    use Hindrance::{LateVotes, LostFailMessages, LostVoteRequest, OldData, SlowNetwork};
    let none = Hindrance::None;
    let hindrance =
        script.dice.pick(&[none, OldData, LostFailMessages, LostVoteRequest, LateVotes, SlowNetwork, none]);
    if matches!(hindrance, LostFailMessages | LostVoteRequest | LateVotes | SlowNetwork) {
        configure(script, replica, VALIDITY_FACTOR, "0");
    }
    match hindrance {
        Hindrance::None => (),
        OldData => {
            configure(script, replica, VALIDITY_FACTOR, "4");
            wait_between(script, 0, 10_000);
        }
        LostFailMessages => {
            let deaf = script.dice.pick(&[replica, "all"]);
            script.add(LinkFault::discard(Fail, None).one_way().between("*", deaf));
        }
        LostVoteRequest => {
            let count = model.nodes().len() as u64 - 1;
            script.add(LinkFault::discard(AuthRequest, Some(count)).between("*", replica));
        }
        LateVotes => {
            let latency_ms = 9 * script.setup.timeout_ms / 20;
            script.add(LinkFault::delay(latency_ms).only(&[Bus(AuthAck)]).between("*", replica));
        }
        SlowNetwork => slow_down_network(script),
    }
}

/// Ends the outage of a replaced master. Sometimes only an UPDATE message can tell it of its successor (PK-16.2).
fn bring_back_old_master(script: &mut Script<'_, '_>, outage: Outage, master: &str, successor: &str) {
    if outage != Outage::Partition {
        outage.end(script, master);
    }
    if script.dice.one_in(3) {
        separate(script, master, &[successor]);
        wait_until(script, event("reconfigured", Some(master), None));
        script.check(vec![is_replica(master, Some(successor))]);
        heal(script);
    }
}

/// A master reaches its replicas, but no other master. A replica must trust the FAIL message, and take over (PK-19).
pub(super) fn cut_master_from_voters(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let master = model.shards[shard].master.clone();
    let rivals = model.shards[shard].replicas_except(&replica);
    wait_for_earlier_elections(script, model);
    allow_failovers(script, &rivals, false);
    let voters: Vec<&str> = model.shards.iter().map(|it| &*it.master).filter(|it| *it != master).collect();
    separate(script, &master, &voters);
    wait_for_promotion(script, model, shard, &replica);
    script.wait(REPLY_MS);
    heal(script);
    settle(script);
    allow_failovers(script, &rivals, true);
}

/// The only candidate has lost its replication link long ago, or has restarted since. It must not take over by itself
/// (EL-4, EL-5), but an operator may force it to.
pub(super) fn refuse_old_replica(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else { return };
    let master = model.shards[shard].master.clone();
    let timeout_ms = script.setup.timeout_ms;
    let rivals = model.shards[shard].replicas_except(&replica);
    wait_for_earlier_elections(script, model);
    allow_failovers(script, &rivals, false);
    let restarts = script.dice.one_in(3);
    if restarts {
        save_keys(script, std::slice::from_ref(&replica));
        script.add(pause(host(&master)));
        script.add_for(Action::Crash(host(&replica)), 10);
        script.wait(500);
        configure(script, &replica, VALIDITY_FACTOR, "10");
    } else {
        configure(script, &replica, VALIDITY_FACTOR, "1");
        script.add(LinkFault::reset_and_refuse().between(&master, &replica));
        // The limit is the ping period of at most 10 s and a node timeout. Ages count in whole seconds.
        script.wait(12_000 + timeout_ms);
        script.add(pause(host(&master)));
    }
    wait_until(script, Awaited::States { states: vec![State::ClusterFail], node: Some(host(&replica)) });
    script.wait(2 * timeout_ms + 3000);
    script.check(vec![is_replica(&replica, None)]);
    if script.dice.one_in(2) {
        demand_error(script, &replica, "CLUSTER FAILOVER", "ERR Master is down");
        promote(script, model, shard, &replica, " FORCE");
    } else {
        // Once it has synced again, the replica could replace a master that is still flagged FAIL.
        allow_failovers(script, std::slice::from_ref(&replica), false);
    }
    heal(script);
    script.add(Action::Resume(host(&master)));
    settle(script);
    allow_failovers(script, &[&rivals[..], std::slice::from_ref(&replica)].concat(), true);
    configure(script, &replica, VALIDITY_FACTOR, "10");
}

/// Most masters are lost, so nobody can be elected. An operator replaces them with TAKEOVER.
pub(super) fn lose_majority(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(lost) = draw_lost_shards(script, model, script.setup.masters / 2 + 1) else { return };
    let masters: Vec<String> = lost.iter().map(|(shard, _)| model.shards[*shard].master.clone()).collect();
    script.add(pause(hosts(&masters)));
    script.wait(3 * script.setup.timeout_ms + 3000);
    let replicas = lost.iter().map(|(_, replica)| is_replica(replica, None));
    script.check(replicas.chain([is_in(State::ClusterFail, None)]).collect());
    // After the first takeover there is a majority again.
    allow_failovers(script, &model.replicas(), false);
    let forbidden = model.replicas();
    for (shard, replica) in &lost {
        promote(script, model, *shard, replica, " TAKEOVER");
        script.wait(100);
    }
    script.add(Action::Resume(hosts(&masters)));
    settle(script);
    allow_failovers(script, &forbidden, true);
}

/// Two of five masters die together. Their replicas compete for the votes, but both must win in the end (EL-17).
pub(super) fn lose_two_masters(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(lost) = draw_lost_shards(script, model, 2) else { return };
    if script.setup.masters < 5 {
        return;
    }
    let masters: Vec<String> = lost.iter().map(|(shard, _)| model.shards[*shard].master.clone()).collect();
    let rivals: Vec<String> =
        lost.iter().flat_map(|(shard, replica)| model.shards[*shard].replicas_except(replica)).collect();
    wait_for_earlier_elections(script, model);
    allow_failovers(script, &rivals, false);
    lost.iter().for_each(|(_, replica)| configure(script, replica, VALIDITY_FACTOR, "0"));
    script.add(Action::Crash(hosts(&masters)));
    wait_until(script, states(&[State::SlotsCovered]));
    lost.iter().for_each(|(shard, replica)| model.shards[*shard].promote(replica));
    script.wait(100);
    script.add(restart(hosts(&masters)));
    settle(script);
    allow_failovers(script, &rivals, true);
}

/// This many shards, each with one of its replicas; `None` if one of them has no replica.
fn draw_lost_shards(script: &mut Script<'_, '_>, model: &Model, count: u64) -> Option<Vec<(usize, String)>> {
    let first = model.draw_shard(script);
    let masters = script.setup.masters as usize;
    let shards = (first..first + count as usize).map(|shard| shard % masters);
    shards.map(|shard| Some((shard, model.shards[shard].draw_replica(script)?))).collect()
}

/// All nodes of a shard die. A replica comes back first, and takes over with the data of its append-only file.
pub(super) fn lose_shard(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some((shard, replica)) = model.draw_replica(script) else {
        return;
    };
    if !script.setup.has_aof() {
        return;
    }
    let nodes = model.shards[shard].nodes();
    if script.dice.one_in(2) {
        resync_shard(script, model, shard);
        settle(script);
        model.write(script);
    }
    wait_for_earlier_elections(script, model);
    save_keys(script, &nodes);
    script.add(Action::Crash(hosts(&nodes)));
    script.wait(10);
    script.add(restart(host(&replica)));
    script.wait(600);
    promote(script, model, shard, &replica, " FORCE");
    // A replica that hears of its old master's demotion first may go on following that node (W-X-5).
    for returning in [&nodes[1..], &nodes[..]] {
        script.wait(1000);
        script.add(restart(hosts(returning)));
    }
}

pub(super) fn wait_for_promotion(
    script: &mut Script<'_, '_>,
    model: &mut Model,
    shard: usize,
    replica: &str,
) {
    wait_until(script, event("promoted", Some(replica), None));
    script.check(vec![is_master(replica)]);
    model.shards[shard].promote(replica);
}

/// A replica starts no election soon after its last one (EL-1), and may take the old votes for new ones (W-X-1).
pub(super) fn wait_for_earlier_elections(script: &mut Script<'_, '_>, model: &mut Model) {
    if std::mem::replace(&mut model.has_had_election, true) {
        script.wait((4 * script.setup.timeout_ms).max(4000) + 200);
    }
}
