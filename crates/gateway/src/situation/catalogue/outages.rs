//! Situations in which a client can reach no node, or none of a shard.

use serde_json::json;

use super::Written;
use crate::gateway::CLIENTS_NAME;
use crate::situation::Service::{Full, None as NoService, Partial};
use crate::situation::Symptom;
use crate::situation::script::Script;

pub(super) fn total_outage(script: &mut Script) -> Written {
    let (all, whole) = (script.all().join(" "), script.until_whole());
    script.step(NoService, "all nodes are killed".to_owned(), format!("crash {all}"));
    script.step(Full, "all nodes start again".to_owned(), format!("restart {all}\n{whole}"));
    Ok(())
}

/// A client that starts in the second step is given replicas to which it cannot connect.
pub(super) fn starts_in_outage(script: &mut Script) -> Written {
    let (all, whole) = (script.all().join(" "), script.until_whole());
    let replicas: Vec<String> = script.masters().iter().flat_map(|it| script.replicas_of(it)).collect();
    if replicas.is_empty() {
        return total_outage(script);
    }
    // CLUSTER SLOTS omits a replica whose offset is 0, so its master's first ping has to pass.
    let orders = format!("drop-connections {} 0\nrestart {all}\n{whole}\nadvance 12s", replicas.join(" "));
    script.step(NoService, "all nodes are killed".to_owned(), format!("crash {all}"));
    script.step(
        NoService,
        "all nodes start again, but the replicas close new connections".to_owned(),
        orders,
    );
    script.step(Full, "new connections stay open".to_owned(), "heal".to_owned());
    Ok(())
}

/// The partition hides from the client that the master is back for a moment, without which no replica has data to offer.
pub(super) fn long_outage(script: &mut Script) -> Written {
    let (master, all) = (script.master.clone(), script.all().join(" "));
    let (replaced, whole) = (script.until_replaced()?, script.until_whole());
    let repair =
        format!("partition {CLIENTS_NAME}\nrestart {all}\n{whole}\ncrash {master}\n{replaced}\nheal");
    script
        .step(NoService, "all nodes are killed".to_owned(), format!("crash {all}"))
        .with(Symptom::LongOutage);
    script.step(Full, format!("all nodes but {master} are back, and a replica has replaced it"), repair);
    script.step(Full, format!("{master} returns as a replica"), format!("restart {master}\n{whole}"));
    Ok(())
}

/// In the second stage the client gets a map again, from nodes that report the cluster as down.
pub(super) fn silent_outage(script: &mut Script) -> Written {
    let (all, whole) = (script.all().join(" "), script.until_whole());
    let fault = format!("crash {all}\nadvance 100ms\npartition {CLIENTS_NAME}");
    let (shard, mut others) = (script.shard(), script.all());
    others.retain(|node| !shard.split(' ').any(|member| member == node.as_str()));
    script
        .step(NoService, "all nodes are killed, and cannot be reached".to_owned(), fault)
        .with(Symptom::LongOutage);
    if !others.is_empty() {
        let mut orders =
            vec![format!("restart {}", others.join(" ")), script.until_failed(), "heal".to_owned()];
        orders.extend(shard.split(' ').map(|node| format!("cut from {CLIENTS_NAME} to {node}")));
        let says = format!("the other shards are back, but that of {} cannot be reached", script.master);
        script.step(NoService, says, orders.join("\n")).with(Symptom::OutageStage);
    }
    script.step(Full, "all nodes are back".to_owned(), format!("restart {shard}\n{whole}\nheal"));
    Ok(())
}

pub(super) fn cluster_down(script: &mut Script) -> Written {
    let repair = kill_shard(script, true)?;
    script.step(Full, "the shard starts again".to_owned(), repair);
    Ok(())
}

pub(super) fn shard_lost(script: &mut Script) -> Written {
    let repair = kill_shard(script, false)?;
    script.step(Full, "the shard starts again".to_owned(), repair);
    Ok(())
}

/// With `cluster-allow-pubsubshard-when-down no`, a master refuses SSUBSCRIBE for two seconds after its start, and the map
/// does not change when that ends. The reply is injected, because a step skips those seconds.
pub(super) fn pubsubshard_when_down(script: &mut Script) -> Written {
    let repair = kill_shard(script, true)?;
    let (master, reply) = (script.master.clone(), "-CLUSTERDOWN The cluster is down");
    let when = json!({ "command": "SSUBSCRIBE" });
    let refuse = |count: u32| json!({ "when": when, "node": master, "count": count, "reply": reply });
    let says = format!("the shard starts again, and {master} refuses the first SSUBSCRIBE");
    script.step(Full, says, format!("{}\n{repair}", refuse(1)));
    script.step(Full, "the shard replies as usual".to_owned(), refuse(0).to_string());
    Ok(())
}

/// Adds the step in which the shard dies, and returns the orders that bring it back.
fn kill_shard(script: &mut Script, needs_coverage: bool) -> Result<String, String> {
    script.other_master()?;
    let (shard, whole) = (script.shard(), script.until_whole());
    let coverage = |is_needed| script.require_coverage(is_needed);
    let fault = format!("{}\ncrash {shard}\n{}", coverage(needs_coverage), script.until_failed());
    let repair =
        format!("restart {shard}\n{whole}\n{}", coverage(script.settings.cluster_require_full_coverage));
    let (service, result) = match needs_coverage {
        false if script.masters().len() < 3 => {
            return Err("the other masters would have no majority".to_owned());
        }
        false => (Partial, "the other shards go on"),
        true => (NoService, "the cluster is down"),
    };
    let symptom = if needs_coverage { Symptom::Usual } else { Symptom::LongOutage };
    script
        .step(service, format!("the shard of {} is killed, and {result}", script.master), fault)
        .with(symptom);
    Ok(repair)
}

pub(super) fn client_cut_off(script: &mut Script) -> Written {
    let says = "the client is cut off from all nodes".to_owned();
    script.step(NoService, says, format!("partition {CLIENTS_NAME}")).with(Symptom::Silence);
    // TCP may wait long before it sends lost packets again.
    script.step(Full, "the network is back".to_owned(), "heal\nadvance 10s".to_owned());
    Ok(())
}

/// The client finds out from the replies to what it sends on new connections, such as its subscriptions.
pub(super) fn missed_changes(script: &mut Script) -> Written {
    let (target, replica) = (script.move_target()?, script.replica()?);
    let changes = format!("{}\n{}", script.move_slot(&target), script.fail_over(&replica));
    let says = format!(
        "the client is disconnected, slot {} moves to {target}, and {replica} takes over",
        script.slot
    );
    script.step(Full, says, format!("partition {CLIENTS_NAME}\n{changes}\nkill-connections all\nheal"));
    Ok(())
}
