//! The situations. `docs/test-client.md` lists them.

use serde_json::json;

use super::Service::{Full, None as NoService, Partial, Seamless};
use super::script::Script;
use super::{Needs, Seeds, Situation, Symptom};
use crate::gateway::CLIENTS_NAME;

type Written = Result<(), String>;

#[rustfmt::skip]
pub(super) static ALL: &[Situation] = &[
    situation("healthy", "nothing happens", healthy),

    situation("master-crashes", "a master is killed, is replaced, and returns as a replica", master_crashes),
    situation("master-stays-away", "a master is killed, is replaced, and is later forgotten", master_stays_away),
    situation("master-restarts", "a master is back before a replica takes over", master_restarts),
    situation("master-stalls", "a master answers late, but is not replaced", master_stalls),
    situation("master-hangs", "a master accepts connections but never answers, and is replaced", master_hangs),
    situation("master-switched-off", "a master's machine loses power, and it is replaced", master_switched_off),
    situation("master-cut-off", "nobody can reach a master, and it is replaced", master_cut_off),
    situation("master-isolated", "only the client can still reach a master, which is replaced", master_isolated),

    situation("manual-failover", "master and replica swap roles, three times", manual_failover),
    situation("forced-failover", "CLUSTER FAILOVER FORCE", |script| unplanned_failover(script, "force")),
    situation("takeover", "CLUSTER FAILOVER TAKEOVER", |script| unplanned_failover(script, "takeover")),

    situation("replica-crashes", "a replica is killed, and returns later", replica_crashes),
    situation("replica-replaced", "a new replica replaces the old one, and then takes over", replica_replaced),

    situation("slot-moves", "a slot moves to another shard and back, twelve times in all", slot_moves),
    situation("slot-half-moved", "a slot stays half moved for a while", slot_half_moved),
    situation("shard-added", "a slot moves to a shard that the client has never seen, half and then whole", shard_added),
    situation("shard-removed", "a shard gives up its slots, and is shut down", shard_removed),

    situation("rollout", "the nodes restart in turn, each master after a failover", |script| rollout(script, false)),
    situation("rollout-moves-nodes", "a rollout gives each node a new address", |script| rollout(script, true))
        .with_seeds(Seeds::SeedPort),
    situation("new-address", "a master restarts at a new address", new_address),
    situation("address-reused", "another master takes over a master's old address", address_reused),
    situation("all-addresses-change", "only the seed address stays valid", all_addresses_change)
        .with_seeds(Seeds::SeedPort),

    situation("seed-moves", "the node behind the seed address dies, and the address leads to another", seed_moves)
        .with_seeds(Seeds::SeedPort),
    situation("only-seed-dies", "the client's only startup node dies", master_crashes).with_seeds(Seeds::OneMaster),
    situation("dead-seed", "the first startup node refuses connections", |script| lost_seed(script, "crash"))
        .before_client(),
    situation("silent-seed", "the first startup node does not answer", |script| lost_seed(script, "power-off"))
        .before_client(),
    situation("host-names", "the nodes announce host names", |script| endpoints(script, "hostname")).before_client(),
    situation("unknown-endpoint", "the nodes announce only ports", |script| endpoints(script, "unknown-endpoint"))
        .before_client(),

    situation("total-outage", "all nodes are killed, and return", total_outage),
    situation("cluster-down", "a whole shard dies, and the others reply CLUSTERDOWN", cluster_down),
    situation("shard-lost", "a whole shard dies, and the others go on without full coverage", shard_lost),
    situation("client-cut-off", "the client can reach no node for a while", client_cut_off),
    situation("too-many-clients", "a master accepts connections, and closes them at once", too_many_clients),
    situation("connections-killed", "all connections are closed, three times", connections_killed),

    situation("loading", "a shard replies LOADING a few times", loading).needing(Needs::Requests),
    situation("try-again", "a shard replies TRYAGAIN a few times", try_again).needing(Needs::Requests),
    situation("lost-reply", "a write is executed, but its connection closes before the reply", lost_reply)
        .needing(Needs::Writes),
];

const fn situation(
    name: &'static str,
    description: &'static str,
    write: fn(&mut Script) -> Written,
) -> Situation {
    Situation {
        name,
        description,
        seeds: Seeds::Masters,
        starts_before_client: false,
        needs: Needs::Nothing,
        write,
    }
}

impl Situation {
    const fn with_seeds(self, seeds: Seeds) -> Situation {
        Situation { seeds, ..self }
    }

    const fn before_client(self) -> Situation {
        Situation { starts_before_client: true, ..self }
    }

    const fn needing(self, needs: Needs) -> Situation {
        Situation { needs, ..self }
    }
}

fn healthy(script: &mut Script) -> Written {
    script.step(Seamless, "nothing happens".to_owned(), "advance 1s".to_owned());
    Ok(())
}

// ---- a master fails -------------------------------------------------------------------------------------------------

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

fn master_crashes(script: &mut Script) -> Written {
    replaced_master(script, ("is killed", "crash"), &format!("restart {}", script.master), Symptom::Usual)
}

fn master_hangs(script: &mut Script) -> Written {
    replaced_master(script, ("hangs", "pause"), &format!("resume {}", script.master), Symptom::Silence)
}

fn master_switched_off(script: &mut Script) -> Written {
    replaced_master(
        script,
        ("loses power", "power-off"),
        &format!("restart {}", script.master),
        Symptom::Silence,
    )
}

fn master_cut_off(script: &mut Script) -> Written {
    replaced_master(script, ("is cut off", "partition"), "heal", Symptom::Silence)
}

fn master_stays_away(script: &mut Script) -> Written {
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

fn master_restarts(script: &mut Script) -> Written {
    let (master, whole) = (script.master.clone(), script.until_whole());
    script.step(Partial, format!("the master {master} shuts down"), format!("stop {master}\nadvance 500ms"));
    script.step(Full, format!("{master} starts again"), format!("reboot {master}\n{whole}"));
    Ok(())
}

fn master_stalls(script: &mut Script) -> Written {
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

fn master_isolated(script: &mut Script) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    let others: Vec<String> = script.all().into_iter().filter(|node| *node != master).collect();
    let orders =
        format!("{}\n{replaced}\n{}", json!({ "partition": [[master], others] }), script.until_failed());
    let says = format!("the master {master} loses the other nodes but not the client, and is replaced");
    script.step(Full, says, orders).with(Symptom::StaleNode);
    script.step(Full, format!("{master} returns as a replica"), format!("heal\n{whole}"));
    Ok(())
}

// ---- failovers and replicas -----------------------------------------------------------------------------------------

fn manual_failover(script: &mut Script) -> Written {
    let pair = [script.replica()?, script.master.clone()];
    for node in pair.iter().cycle().take(3) {
        script.step(Seamless, format!("{node} takes over by CLUSTER FAILOVER"), script.fail_over(node));
    }
    Ok(())
}

fn unplanned_failover(script: &mut Script, mode: &str) -> Written {
    let replica = script.replica()?;
    let says = format!("{replica} takes over by CLUSTER FAILOVER {}", mode.to_uppercase());
    script.step(Full, says, script.fail_over(&format!("{replica} {mode}")));
    Ok(())
}

fn replica_crashes(script: &mut Script) -> Written {
    let (replica, whole) = (script.replica()?, script.until_whole());
    script.step(Partial, format!("the replica {replica} is killed"), format!("crash {replica}"));
    script.step(Full, format!("the cluster marks {replica} as failed"), script.until_failed());
    script.step(Full, format!("{replica} returns"), format!("restart {replica}\n{whole}"));
    Ok(())
}

fn replica_replaced(script: &mut Script) -> Written {
    let (old, new, whole) = (script.replica()?, script.new_node.clone(), script.until_whole());
    let orders = format!("add-node replica-of {}\n{whole}\nremove-node {old}", script.master);
    script.step(Full, format!("the new replica {new} replaces {old}"), orders);
    script.step(Seamless, format!("{new} takes over by CLUSTER FAILOVER"), script.fail_over(&new));
    Ok(())
}

// ---- slots ----------------------------------------------------------------------------------------------------------

/// Often enough to show a client that leaks a connection whenever it fetches the map.
fn slot_moves(script: &mut Script) -> Written {
    let pair = [script.move_target()?, script.master.clone()];
    for node in pair.iter().cycle().take(12) {
        script.step(Seamless, format!("slot {} moves to {node}", script.slot), script.move_slot(node));
    }
    Ok(())
}

fn slot_half_moved(script: &mut Script) -> Written {
    let target = script.move_target()?;
    move_in_halves(script, &target);
    Ok(())
}

fn move_in_halves(script: &mut Script, target: &str) {
    let slot = script.slot;
    let says = format!("slot {slot} is half moved to {target}");
    script.step(Seamless, says, format!("move-slot {slot} {target} half")).with(Symptom::OpenSlot);
    script.step(Seamless, format!("the rest of slot {slot} moves"), script.move_slot(target));
}

fn shard_added(script: &mut Script) -> Written {
    script.move_target()?;
    let (new, whole) = (script.new_node.clone(), script.until_whole());
    script.step(Seamless, format!("{new} joins as an empty master"), format!("add-shard\n{whole}"));
    move_in_halves(script, &new);
    script.step(Seamless, format!("{new} gets more slots"), script.fill_new_shard()?);
    Ok(())
}

fn shard_removed(script: &mut Script) -> Written {
    let (master, new, whole) = (script.master.clone(), script.new_node.clone(), script.until_whole());
    let renewal = format!("add-shard\n{whole}\n{}\n{}", script.fill_new_shard()?, script.move_slot(&new));
    let says = format!("the shard of {master} gives up its slots, and is shut down");
    script.step(Full, says, format!("remove-shard {master}\n{whole}"));
    script.step(Seamless, format!("{new} joins, and gets slot {}", script.slot), renewal);
    Ok(())
}

// ---- rollouts and addresses -----------------------------------------------------------------------------------------

fn rollout(script: &mut Script, moves_nodes: bool) -> Written {
    for node in script.all() {
        let (mut says, mut orders) = match moves_nodes {
            true => (format!("{node} restarts at a new address"), script.move_node(&node)),
            false => (format!("{node} restarts"), format!("reboot {node}\n{}", script.until_whole())),
        };
        if let Some(replica) = script.replicas_of(&node).first() {
            says = format!("{replica} takes over, and {says}");
            orders = format!("{}\n{orders}", script.fail_over(replica));
        }
        script.step(Full, says, orders);
    }
    Ok(())
}

fn new_address(script: &mut Script) -> Written {
    let master = script.master.clone();
    script.step(Partial, format!("the master {master} is killed"), format!("crash {master}"));
    script.step(Full, format!("{master} restarts at a new address"), script.start_elsewhere(&master));
    Ok(())
}

fn address_reused(script: &mut Script) -> Written {
    let (master, other) = (script.master.clone(), script.other_master()?);
    let restart = json!({ "restart": other, "old-address-of": master });
    let orders = format!("{}\ncrash {other}\n{restart}\n{}", script.move_node(&master), script.until_whole());
    script.step(
        Full,
        format!("{master} restarts at a new address, and {other} at the old one of {master}"),
        orders,
    );
    Ok(())
}

/// The nodes move in turn, or they would not find each other. The partition hides that from the client.
fn all_addresses_change(script: &mut Script) -> Written {
    let moves: Vec<String> = script.all().iter().map(|node| script.move_node(node)).collect();
    let orders = format!("partition {CLIENTS_NAME}\n{}\nheal\nkill-connections all", moves.join("\n"));
    script.step(Full, "all nodes restart at new addresses".to_owned(), orders);
    Ok(())
}

fn seed_moves(script: &mut Script) -> Written {
    let (master, other, whole) = (script.master.clone(), script.other_master()?, script.until_whole());
    let orders = format!("crash {master}\nseed {other}\n{}", script.until_replaced()?);
    script.step(
        Full,
        format!("the master {master} is replaced, and the seed address leads to {other}"),
        orders,
    );
    script.step(
        Full,
        format!("{master} returns as a replica"),
        format!("restart {master}\nseed any\n{whole}"),
    );
    Ok(())
}

fn lost_seed(script: &mut Script, fault: &str) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    let symptom = if fault == "crash" { Symptom::Usual } else { Symptom::Silence };
    let says = format!("the master {master} is gone, and has been replaced");
    script.step(Full, says, format!("{fault} {master}\n{replaced}")).with(symptom);
    script.step(Full, format!("{master} returns as a replica"), format!("restart {master}\n{whole}"));
    Ok(())
}

/// Both the map and the redirects name nodes in this way. At the end they use IP addresses, because a node that restarts
/// would forget its name.
fn endpoints(script: &mut Script, kind: &str) -> Written {
    let target = script.move_target()?;
    let name = |name| script.configure("all", "cluster-announce-hostname", name);
    let prefer = |kind| script.configure("all", "cluster-preferred-endpoint-type", kind);
    // Gossip has to spread the names before they are used.
    let orders = format!("{}\n{}\n{}", name("localhost"), script.until_failed(), prefer(kind));
    let repair = format!("{}\n{}", prefer("ip"), name(""));
    script.step(Full, format!("the nodes prefer the endpoint type {kind}"), orders);
    move_in_halves(script, &target);
    script.step(Full, "the nodes announce IP addresses again".to_owned(), repair);
    Ok(())
}

// ---- outages --------------------------------------------------------------------------------------------------------

fn total_outage(script: &mut Script) -> Written {
    let (all, whole) = (script.all().join(" "), script.until_whole());
    script.step(NoService, "all nodes are killed".to_owned(), format!("crash {all}"));
    script.step(Full, "all nodes start again".to_owned(), format!("restart {all}\n{whole}"));
    Ok(())
}

fn cluster_down(script: &mut Script) -> Written {
    dead_shard(script, true)
}

fn shard_lost(script: &mut Script) -> Written {
    dead_shard(script, false)
}

fn dead_shard(script: &mut Script, needs_coverage: bool) -> Written {
    script.other_master()?;
    let (shard, whole) = (script.shard(), script.until_whole());
    let coverage = |is_needed| {
        script.configure("all", "cluster-require-full-coverage", if is_needed { "yes" } else { "no" })
    };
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
    script.step(Full, "the shard starts again".to_owned(), repair);
    Ok(())
}

fn client_cut_off(script: &mut Script) -> Written {
    let says = "the client is cut off from all nodes".to_owned();
    script.step(NoService, says, format!("partition {CLIENTS_NAME}")).with(Symptom::Silence);
    // TCP may wait long before it sends lost packets again.
    script.step(Full, "the network is back".to_owned(), "heal\nadvance 10s".to_owned());
    Ok(())
}

/// The links of the cluster bus count as clients, so a limit of 1 admits nobody, not even to raise it again.
fn too_many_clients(script: &mut Script) -> Written {
    let (master, whole) = (script.master.clone(), script.until_whole());
    let fault = format!("{}\nkill-connections {master}", script.configure(&master, "maxclients", "1"));
    script.step(Partial, format!("the master {master} has too many clients"), fault);
    script.step(Full, format!("{master} restarts with its usual limit"), format!("reboot {master}\n{whole}"));
    Ok(())
}

fn connections_killed(script: &mut Script) -> Written {
    for _ in 0..3 {
        script.step(Full, "all nodes close their connections".to_owned(), "kill-connections all".to_owned());
    }
    Ok(())
}

// ---- single replies -------------------------------------------------------------------------------------------------

fn loading(script: &mut Script) -> Written {
    errors(script, "LOADING", "Redis is loading the dataset in memory")
}

fn try_again(script: &mut Script) -> Written {
    errors(script, "TRYAGAIN", "Multiple keys request during rehashing of slot")
}

/// All nodes of the shard get the order, because the client may read from any of them.
fn errors(script: &mut Script, code: &'static str, text: &str) -> Written {
    let orders = |count: u32| {
        let order = |node| format!("inject-reply {node} {count} -{code} {text}");
        script.shard().split(' ').map(order).collect::<Vec<_>>().join("\n")
    };
    let (fault, repair) = (orders(3), orders(0));
    let says = format!("the shard of {} replies {code} three times", script.master);
    script.step(Full, says, fault).with(Symptom::Error(code));
    script.step(Full, "the shard replies as usual".to_owned(), repair);
    Ok(())
}

fn lost_reply(script: &mut Script) -> Written {
    let says = "the reply to the next write is lost".to_owned();
    script.step(Full, says, "lose-reply *".to_owned()).with(Symptom::LostReply);
    Ok(())
}
