//! Situations in which a master or a replica fails, or hands over its role.

use serde_json::json;

use super::Written;
use crate::situation::Service::{Full, Partial, Seamless};
use crate::situation::Symptom;
use crate::situation::script::Script;

/// The key's master fails by the order `fault`, is replaced, and returns by the order `repair`.
fn replaced_master(
    script: &mut Script,
    (happens, fault): (&str, &str),
    repair: &str,
    symptom: Symptom,
) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    script.step(Partial, format!("the master {master} {happens}"), format!("{fault} {master}")).with(symptom);
    script.step(Full, format!("a replica replaces {master}"), replaced).with(symptom);
    script.step(Full, format!("{master} returns as a replica"), format!("{repair}\n{whole}")).with(symptom);
    Ok(())
}

pub(super) fn master_crashes(script: &mut Script) -> Written {
    replaced_master(script, ("is killed", "crash"), &format!("restart {}", script.master), Symptom::Usual)
}

pub(super) fn master_hangs(script: &mut Script) -> Written {
    replaced_master(script, ("hangs", "pause"), &format!("resume {}", script.master), Symptom::Silence)
}

/// The client has to connect to a silent node, whereas its old connections go silent in `master_cut_off`. The power goes
/// first, so that no new connection gets in between.
pub(super) fn master_switched_off(script: &mut Script) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    let says = format!("the master {master} closes its connections, and its machine is switched off");
    script
        .step(Partial, says, format!("power-off {master}\nkill-connections {master}"))
        .with(Symptom::NoConnect);
    script.step(Full, format!("a replica replaces {master}"), replaced);
    script.step(Full, format!("{master} returns as a replica"), format!("restart {master}\n{whole}"));
    Ok(())
}

pub(super) fn master_cut_off(script: &mut Script) -> Written {
    replaced_master(script, ("is cut off", "partition"), "heal", Symptom::Silence)
}

pub(super) fn master_stays_away(script: &mut Script) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    let renewal = format!("remove-node {master}\nadd-node replica-of master-of:{}\n{whole}", script.slot);
    script.step(
        Full,
        format!("the master {master} is killed and replaced"),
        format!("crash {master}\n{replaced}"),
    );
    script.step(Full, format!("{master} is forgotten, and {} becomes a replica", script.new_node), renewal);
    Ok(())
}

pub(super) fn master_restarts(script: &mut Script) -> Written {
    let (master, whole) = (script.master.clone(), script.until_whole());
    script.step(Partial, format!("the master {master} shuts down"), format!("stop {master}\nadvance 500ms"));
    script.step(Full, format!("{master} starts again"), format!("reboot {master}\n{whole}"));
    Ok(())
}

pub(super) fn master_stalls(script: &mut Script) -> Written {
    let (master, whole) = (script.master.clone(), script.until_whole());
    script
        .step(Partial, format!("the master {master} stalls"), format!("pause {master}"))
        .with(Symptom::Silence);
    script.step(
        Full,
        format!("{master} goes on, and sends its late replies"),
        format!("resume {master}\n{whole}"),
    );
    Ok(())
}

pub(super) fn master_isolated(script: &mut Script) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    let others: Vec<String> = script.all().into_iter().filter(|node| *node != master).collect();
    let orders =
        format!("{}\n{replaced}\n{}", json!({ "partition": [[master], others] }), script.until_failed());
    let says = format!("the master {master} loses the other nodes but not the client, and is replaced");
    script.step(Full, says, orders).with(Symptom::StaleNode);
    script.step(Full, format!("{master} returns as a replica"), format!("heal\n{whole}"));
    Ok(())
}

pub(super) fn manual_failover(script: &mut Script) -> Written {
    let pair = [script.replica()?, script.master.clone()];
    for node in pair.iter().cycle().take(3) {
        script.step(Seamless, format!("{node} takes over by CLUSTER FAILOVER"), script.fail_over(node));
    }
    Ok(())
}

pub(super) fn unplanned_failover(script: &mut Script, mode: &str) -> Written {
    let replica = script.replica()?;
    let says = format!("{replica} takes over by CLUSTER FAILOVER {}", mode.to_uppercase());
    script.step(Full, says, script.fail_over(&format!("{replica} {mode}")));
    Ok(())
}

/// The key's slot leaves first, so that its return makes the client fetch the map while a node is silent. The replica hangs
/// right after that move and not before it, because Valkey's CLUSTER SETSLOT waits for replicas.
pub(super) fn replica_hangs(script: &mut Script) -> Written {
    let (replica, whole) = (script.replica()?, script.until_whole());
    let (mut says, mut fault) = (format!("the replica {replica} hangs"), format!("pause {replica}"));
    if let Ok(target) = script.move_target() {
        let (slot, master) = (script.slot, script.master.clone());
        script.step(Full, format!("slot {slot} moves to {target}"), script.move_slot(&target));
        says = format!("slot {slot} moves back, and {says}");
        fault = format!("move-slot {slot} {master}\n{fault}\nadvance 1s");
    }
    script.step(Partial, says, fault).with(Symptom::Silence);
    script
        .step(Full, format!("the cluster marks {replica} as failed"), script.until_failed())
        .with(Symptom::Silence);
    script.step(Full, format!("{replica} goes on"), format!("resume {replica}\n{whole}"));
    Ok(())
}

pub(super) fn replica_crashes(script: &mut Script) -> Written {
    let (replica, whole) = (script.replica()?, script.until_whole());
    script.step(Partial, format!("the replica {replica} is killed"), format!("crash {replica}"));
    script.step(Full, format!("the cluster marks {replica} as failed"), script.until_failed());
    script.step(Full, format!("{replica} returns"), format!("restart {replica}\n{whole}"));
    Ok(())
}

pub(super) fn replica_replaced(script: &mut Script) -> Written {
    let (old, new, whole) = (script.replica()?, script.new_node.clone(), script.until_whole());
    let orders = format!("add-node replica-of {}\n{whole}\nremove-node {old}", script.master);
    script.step(Full, format!("the new replica {new} replaces {old}"), orders);
    script.step(Seamless, format!("{new} takes over by CLUSTER FAILOVER"), script.fail_over(&new));
    Ok(())
}

pub(super) fn no_replicas(script: &mut Script) -> Written {
    script.replica()?;
    let (target, whole) = (script.move_target()?, script.until_whole());
    let (mut removals, mut additions) = (Vec::new(), Vec::new());
    for master in script.masters() {
        for replica in script.replicas_of(&master) {
            removals.push(format!("remove-node {replica}"));
            additions.push(format!("add-node replica-of {master}"));
        }
    }
    script.step(Full, "all replicas are removed".to_owned(), removals.join("\n"));
    script.step(Seamless, format!("slot {} moves to {target}", script.slot), script.move_slot(&target));
    script.step(Seamless, "new replicas join".to_owned(), format!("{}\n{whole}", additions.join("\n")));
    Ok(())
}

/// In the end two of the shard's three nodes are dead, but CLUSTER SHARDS and CLUSTER NODES still list them.
pub(super) fn two_replicas(script: &mut Script) -> Written {
    let (master, old, new) = (script.master.clone(), script.replica()?, script.new_node.clone());
    let (replaced, whole) = (script.until_replaced()?, script.until_whole());
    // CLUSTER SLOTS lists a replica only once gossip has spread its offset.
    let orders = format!("add-node replica-of {master}\n{whole}\nadvance 12s");
    script.step(Seamless, format!("{new} joins as another replica of {master}"), orders);
    let says = format!("the replica {old} is killed, and marked as failed");
    script.step(Full, says, format!("crash {old}\n{}", script.until_failed()));
    let says = format!("the master {master} is killed and replaced");
    script.step(Full, says, format!("crash {master}\n{replaced}"));
    let says = format!("{master} returns as a replica, and {old} is forgotten");
    script.step(Full, says, format!("restart {master}\nadvance 3s\nremove-node {old}\n{whole}"));
    Ok(())
}
