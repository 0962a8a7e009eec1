//! Situations in which a client can reach no node, or none of a shard.

use rcsim_scenario::ActionKind::{Crash, Partition, Restart};

use super::Written;
use crate::command_filter::CommandFilter;
use crate::gateway::CLIENTS_NAME;
use crate::injected_replies::{InjectedReply, ReplyOrder};
use crate::order::Change;
use crate::situation::Service::{Full, None as NoService, Partial};
use crate::situation::Symptom;
use crate::situation::orders::{
    ALL_NODES, Orders, act, act_on_all, advance_ms, advance_s, change, cut_client_from, heal, inject,
    kill_connections, until_replicas_are_listed, until_whole,
};
use crate::situation::script::Script;

pub(super) fn total_outage(script: &mut Script) -> Written {
    let all = script.all();
    script.step(NoService, "all nodes are killed".to_owned(), &[act_on_all(Crash, &all)]);
    script.step(Full, "all nodes start again".to_owned(), &[act_on_all(Restart, &all), until_whole()]);
    Ok(())
}

/// A client that starts in the second step is given replicas to which it cannot connect.
pub(super) fn starts_in_outage(script: &mut Script) -> Written {
    let replicas: Vec<String> = script.masters().iter().flat_map(|it| script.replicas_of(it)).collect();
    if replicas.is_empty() {
        return total_outage(script);
    }
    let all = script.all();
    let refusal = change(Change::DropConnections { nodes: replicas, after: 0 });
    script.step(NoService, "all nodes are killed".to_owned(), &[act_on_all(Crash, &all)]);
    let says = "all nodes start again, but the replicas close new connections".to_owned();
    script.step(
        NoService,
        says,
        &[refusal, act_on_all(Restart, &all), until_whole(), until_replicas_are_listed()],
    );
    script.step(Full, "new connections stay open".to_owned(), &[heal()]);
    Ok(())
}

/// The partition hides from the client that the master is back for a moment, without which no replica has data to offer.
pub(super) fn long_outage(script: &mut Script) -> Written {
    let master = script.master.clone();
    let all = script.all();
    let says = "all nodes are killed".to_owned();
    script.step(NoService, says, &[act_on_all(Crash, &all)]).with(Symptom::LongOutage);
    let start = [act(Partition, CLIENTS_NAME), act_on_all(Restart, &all), until_whole()].concat();
    let says = format!("all nodes but {master} are back, and a replica has replaced it");
    script.step(Full, says, &[start, act(Crash, &master), script.until_replaced()?, heal()]);
    script.step(Full, format!("{master} returns as a replica"), &[act(Restart, &master), until_whole()]);
    Ok(())
}

/// In the second stage the client gets a map again, from nodes that report the cluster as down.
pub(super) fn silent_outage(script: &mut Script) -> Written {
    let fault = [act_on_all(Crash, &script.all()), advance_ms(100), act(Partition, CLIENTS_NAME)];
    let shard = script.shard();
    let mut others = script.all();
    others.retain(|node| !shard.contains(node));
    let says = "all nodes are killed, and cannot be reached".to_owned();
    script.step(NoService, says, &fault).with(Symptom::LongOutage);
    if !others.is_empty() {
        let cuts = shard.iter().flat_map(|node| cut_client_from(node)).collect();
        let orders = [act_on_all(Restart, &others), script.until_failed(), heal(), cuts];
        let says = format!("the other shards are back, but that of {} cannot be reached", script.master);
        script.step(NoService, says, &orders).with(Symptom::OutageStage);
    }
    script.step(Full, "all nodes are back".to_owned(), &[act_on_all(Restart, &shard), until_whole(), heal()]);
    Ok(())
}

pub(super) fn cluster_down(script: &mut Script) -> Written {
    let repair = kill_shard(script, true)?;
    script.step(Full, "the shard starts again".to_owned(), &[repair]);
    Ok(())
}

pub(super) fn shard_lost(script: &mut Script) -> Written {
    let repair = kill_shard(script, false)?;
    script.step(Full, "the shard starts again".to_owned(), &[repair]);
    Ok(())
}

/// With `cluster-allow-pubsubshard-when-down no`, a master refuses SSUBSCRIBE for two seconds after its start, and the map
/// does not change when that ends. The reply is injected, because a step skips those seconds.
pub(super) fn pubsubshard_when_down(script: &mut Script) -> Written {
    let repair = kill_shard(script, true)?;
    let master = script.master.clone();
    let reply = InjectedReply::error("CLUSTERDOWN The cluster is down");
    let refusal = ReplyOrder::new(&master, CommandFilter::named("SSUBSCRIBE"), reply);
    let says = format!("the shard starts again, and {master} refuses the first SSUBSCRIBE");
    script.step(Full, says, &[inject(&refusal, 1), repair]);
    script.step(Full, "the shard replies as usual".to_owned(), &[inject(&refusal, 0)]);
    Ok(())
}

/// Adds the step in which the shard dies, and returns the orders that bring it back.
fn kill_shard(script: &mut Script, needs_coverage: bool) -> Result<Orders, String> {
    script.other_master()?;
    let shard = script.shard();
    let usual = script.settings.cluster_require_full_coverage;
    let fault = [script.require_coverage(needs_coverage), act_on_all(Crash, &shard), script.until_failed()];
    let repair = [act_on_all(Restart, &shard), until_whole(), script.require_coverage(usual)].concat();
    let (service, result) = match needs_coverage {
        false if script.masters().len() < 3 => {
            return Err("the other masters would have no majority".to_owned());
        }
        false => (Partial, "the other shards go on"),
        true => (NoService, "the cluster is down"),
    };
    let symptom = if needs_coverage { Symptom::Usual } else { Symptom::LongOutage };
    script
        .step(service, format!("the shard of {} is killed, and {result}", script.master), &fault)
        .with(symptom);
    Ok(repair)
}

pub(super) fn client_cut_off(script: &mut Script) -> Written {
    let says = "the client is cut off from all nodes".to_owned();
    script.step(NoService, says, &[act(Partition, CLIENTS_NAME)]).with(Symptom::Silence);
    // TCP may wait long before it sends lost packets again.
    script.step(Full, "the network is back".to_owned(), &[heal(), advance_s(10)]);
    Ok(())
}

/// The client finds out from the replies to what it sends on new connections, such as its subscriptions.
pub(super) fn missed_changes(script: &mut Script) -> Written {
    let target = script.move_target()?;
    let replica = script.replica()?;
    let changes = [script.move_slot(&target), script.fail_over(&replica, None)].concat();
    let says = format!(
        "the client is disconnected, slot {} moves to {target}, and {replica} takes over",
        script.slot
    );
    script.step(Full, says, &[act(Partition, CLIENTS_NAME), changes, kill_connections(ALL_NODES), heal()]);
    Ok(())
}
