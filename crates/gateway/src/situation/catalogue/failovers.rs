//! Situations in which a master or a replica fails, or hands over its role.

use rcsim_scenario::ActionKind::{self, Crash, Partition, Pause, PowerOff, Restart, Resume, Stop};
use serde_json::json;

use super::Written;
use crate::order::FailoverMode;
use crate::situation::Service::{Full, Partial, Seamless};
use crate::situation::Symptom;
use crate::situation::orders::{
    Orders, act, add_replica_of, advance_ms, advance_s, entry, heal, kill_connections, reboot, remove_node,
    until_replicas_are_listed, until_whole,
};
use crate::situation::script::Script;

/// The key's master fails by the order `fault`, is replaced, and returns by the order `repair`.
fn replaced_master(
    script: &mut Script,
    happens: &str,
    fault: ActionKind,
    repair: Orders,
    symptom: Symptom,
) -> Written {
    let master = script.master.clone();
    script.step(Partial, format!("the master {master} {happens}"), &[act(fault, &master)]).with(symptom);
    script.step(Full, format!("a replica replaces {master}"), &[script.until_replaced()?]).with(symptom);
    script.step(Full, format!("{master} returns as a replica"), &[repair, until_whole()]).with(symptom);
    Ok(())
}

pub(super) fn master_crashes(script: &mut Script) -> Written {
    replaced_master(script, "is killed", Crash, act(Restart, &script.master), Symptom::Usual)
}

pub(super) fn master_hangs(script: &mut Script) -> Written {
    replaced_master(script, "hangs", Pause, act(Resume, &script.master), Symptom::Silence)
}

/// The client has to connect to a silent node, whereas its old connections go silent in `master_cut_off`. The power goes
/// first, so that no new connection gets in between.
pub(super) fn master_switched_off(script: &mut Script) -> Written {
    let master = script.master.clone();
    let says = format!("the master {master} closes its connections, and its machine is switched off");
    script.step(Partial, says, &[act(PowerOff, &master), kill_connections(&master)]).with(Symptom::NoConnect);
    script.step(Full, format!("a replica replaces {master}"), &[script.until_replaced()?]);
    script.step(Full, format!("{master} returns as a replica"), &[act(Restart, &master), until_whole()]);
    Ok(())
}

pub(super) fn master_cut_off(script: &mut Script) -> Written {
    replaced_master(script, "is cut off", Partition, heal(), Symptom::Silence)
}

pub(super) fn master_stays_away(script: &mut Script) -> Written {
    let master = script.master.clone();
    let successor = format!("master-of:{}", script.slot);
    let says = format!("the master {master} is killed and replaced");
    script.step(Full, says, &[act(Crash, &master), script.until_replaced()?]);
    let says = format!("{master} is forgotten, and {} becomes a replica", script.new_node);
    script.step(Full, says, &[remove_node(&master), add_replica_of(&successor), until_whole()]);
    Ok(())
}

pub(super) fn master_restarts(script: &mut Script) -> Written {
    let master = script.master.clone();
    script.step(Partial, format!("the master {master} shuts down"), &[act(Stop, &master), advance_ms(500)]);
    script.step(Full, format!("{master} starts again"), &[reboot(&master), until_whole()]);
    Ok(())
}

pub(super) fn master_stalls(script: &mut Script) -> Written {
    let master = script.master.clone();
    let says = format!("the master {master} stalls");
    script.step(Partial, says, &[act(Pause, &master)]).with(Symptom::Silence);
    let says = format!("{master} goes on, and sends its late replies");
    script.step(Full, says, &[act(Resume, &master), until_whole()]);
    Ok(())
}

pub(super) fn master_isolated(script: &mut Script) -> Written {
    let master = script.master.clone();
    let replaced = script.until_replaced()?;
    let others: Vec<String> = script.all().into_iter().filter(|node| *node != master).collect();
    let orders = [entry(json!({ "partition": [[master], others] })), replaced, script.until_failed()];
    let says = format!("the master {master} loses the other nodes but not the client, and is replaced");
    script.step(Full, says, &orders).with(Symptom::StaleNode);
    script.step(Full, format!("{master} returns as a replica"), &[heal(), until_whole()]);
    Ok(())
}

pub(super) fn manual_failover(script: &mut Script) -> Written {
    let pair = [script.replica()?, script.master.clone()];
    for node in pair.iter().cycle().take(3) {
        script.step(
            Seamless,
            format!("{node} takes over by CLUSTER FAILOVER"),
            &[script.fail_over(node, None)],
        );
    }
    Ok(())
}

pub(super) fn unplanned_failover(script: &mut Script, mode: FailoverMode) -> Written {
    let replica = script.replica()?;
    let says = format!("{replica} takes over by CLUSTER FAILOVER {}", mode.word().to_uppercase());
    script.step(Full, says, &[script.fail_over(&replica, Some(mode))]);
    Ok(())
}

/// The key's slot leaves first, so that its return makes the client fetch the map while a node is silent. The replica hangs
/// right after that move and not before it, because Valkey's CLUSTER SETSLOT waits for replicas.
pub(super) fn replica_hangs(script: &mut Script) -> Written {
    let replica = script.replica()?;
    let mut says = format!("the replica {replica} hangs");
    let mut fault = act(Pause, &replica);
    if let Ok(target) = script.move_target() {
        script.step(Full, format!("slot {} moves to {target}", script.slot), &[script.move_slot(&target)]);
        says = format!("slot {} moves back, and {says}", script.slot);
        fault = script.move_slot_and(&script.master, fault);
    }
    script.step(Partial, says, &[fault]).with(Symptom::Silence);
    let says = format!("the cluster marks {replica} as failed");
    script.step(Full, says, &[script.until_failed()]).with(Symptom::Silence);
    script.step(Full, format!("{replica} goes on"), &[act(Resume, &replica), until_whole()]);
    Ok(())
}

pub(super) fn replica_crashes(script: &mut Script) -> Written {
    let replica = script.replica()?;
    script.step(Partial, format!("the replica {replica} is killed"), &[act(Crash, &replica)]);
    script.step(Full, format!("the cluster marks {replica} as failed"), &[script.until_failed()]);
    script.step(Full, format!("{replica} returns"), &[act(Restart, &replica), until_whole()]);
    Ok(())
}

pub(super) fn replica_replaced(script: &mut Script) -> Written {
    let old = script.replica()?;
    let new = script.new_node.clone();
    let orders = [add_replica_of(&script.master), until_whole(), remove_node(&old)];
    script.step(Full, format!("the new replica {new} replaces {old}"), &orders);
    script.step(Seamless, format!("{new} takes over by CLUSTER FAILOVER"), &[script.fail_over(&new, None)]);
    Ok(())
}

pub(super) fn no_replicas(script: &mut Script) -> Written {
    script.replica()?;
    let target = script.move_target()?;
    let mut removals = Vec::new();
    let mut additions = Vec::new();
    for master in script.masters() {
        for replica in script.replicas_of(&master) {
            removals.extend(remove_node(&replica));
            additions.extend(add_replica_of(&master));
        }
    }
    script.step(Full, "all replicas are removed".to_owned(), &[removals]);
    script.step(Seamless, format!("slot {} moves to {target}", script.slot), &[script.move_slot(&target)]);
    script.step(Seamless, "new replicas join".to_owned(), &[additions, until_whole()]);
    Ok(())
}

/// In the end two of the shard's three nodes are dead, but CLUSTER SHARDS and CLUSTER NODES still list them.
pub(super) fn two_replicas(script: &mut Script) -> Written {
    let master = script.master.clone();
    let old = script.replica()?;
    let new = script.new_node.clone();
    let orders = [add_replica_of(&master), until_whole(), until_replicas_are_listed()];
    script.step(Seamless, format!("{new} joins as another replica of {master}"), &orders);
    let says = format!("the replica {old} is killed, and marked as failed");
    script.step(Full, says, &[act(Crash, &old), script.until_failed()]);
    let says = format!("the master {master} is killed and replaced");
    script.step(Full, says, &[act(Crash, &master), script.until_replaced()?]);
    let says = format!("{master} returns as a replica, and {old} is forgotten");
    script.step(Full, says, &[act(Restart, &master), advance_s(3), remove_node(&old), until_whole()]);
    Ok(())
}
