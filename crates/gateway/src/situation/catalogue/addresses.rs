//! Situations in which nodes restart, get new addresses, or are named in another way.

use serde_json::{Value, json};

use super::Written;
use super::slots::{move_in_halves, prefix_of_slot, slot_half_moved};
use crate::gateway::CLIENTS_NAME;
use crate::situation::Service::{Full, Partial};
use crate::situation::Symptom;
use crate::situation::script::Script;

pub(super) fn rollout(script: &mut Script, moves_nodes: bool) -> Written {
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

pub(super) fn new_address(script: &mut Script) -> Written {
    let master = script.master.clone();
    script.step(Partial, format!("the master {master} is killed"), format!("crash {master}"));
    script.step(Full, format!("{master} restarts at a new address"), script.start_elsewhere(&master));
    Ok(())
}

pub(super) fn address_reused(script: &mut Script) -> Written {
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

/// After a failover behind a host name or a virtual IP address, the old connections still lead to the former master, which
/// redirects them to the address that they were opened to. That reply is injected, because a port leads to only one node.
pub(super) fn address_repointed(script: &mut Script) -> Written {
    let Some(prefix) = prefix_of_slot(&script.key) else { return new_address(script) };
    let (master, key) = (script.master.clone(), script.key.clone());
    let redirect = |when: Value, count: u32| {
        let reply = format!("-MOVED {} {}", script.slot, script.endpoint);
        json!({ "when": when, "node": master, "count": count, "reply": reply, "only-open": true })
    };
    let tagged = json!({ "command": "*", "key-prefix": prefix });
    // By itself, `key` would also match a value.
    let itself = json!({ "command": "*", "key": key, "key-prefix": key });
    let orders = format!("{}\n{}", redirect(tagged, u32::MAX), redirect(itself, u32::MAX));
    let withdrawal = redirect(json!({ "command": "*" }), 0);
    let says = format!("the old connections to {master} get MOVED with its own address, and new ones work");
    script.step(Full, says, orders).with(Symptom::StaleNode);
    let says = format!("{master} closes its connections");
    script.step(Full, says, format!("kill-connections {master}\n{withdrawal}"));
    Ok(())
}

/// The nodes move in turn, or they would not find each other. The partition hides that from the client.
pub(super) fn all_addresses_change(script: &mut Script) -> Written {
    let moves: Vec<String> = script.all().iter().map(|node| script.move_node(node)).collect();
    let orders = format!("partition {CLIENTS_NAME}\n{}\nheal\nkill-connections all", moves.join("\n"));
    script.step(Full, "all nodes restart at new addresses".to_owned(), orders);
    Ok(())
}

pub(super) fn seed_moves(script: &mut Script) -> Written {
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

pub(super) fn lost_seed(script: &mut Script, fault: &str) -> Written {
    let (master, replaced, whole) = (script.master.clone(), script.until_replaced()?, script.until_whole());
    let symptom = if fault == "crash" { Symptom::Usual } else { Symptom::Silence };
    let says = format!("the master {master} is gone, and has been replaced");
    script.step(Full, says, format!("{fault} {master}\n{replaced}")).with(symptom);
    script.step(Full, format!("{master} returns as a replica"), format!("restart {master}\n{whole}"));
    Ok(())
}

/// A client must cope with a refused CLIENT SETINFO, whereas an application may need other subcommands. The refusal is an
/// injected reply, because Redis 7.0 does not know that subcommand.
pub(super) fn host_names(script: &mut Script) -> Written {
    let refuse = |count: u32| {
        let reply = "-NOPERM User default has no permissions to run the 'client|setinfo' command";
        json!({ "when": { "command": "CLIENT", "key": "SETINFO" }, "node": "all", "count": count, "reply": reply })
    };
    let (fault, repair) = endpoint_orders(script, "hostname");
    let (target, says) = (script.move_target()?, "the nodes announce host names, and refuse CLIENT SETINFO");
    script.step(Full, says.to_owned(), format!("{fault}\n{}", refuse(u32::MAX)));
    move_in_halves(script, &target);
    let says = "the nodes announce IP addresses again, and accept CLIENT SETINFO";
    script.step(Full, says.to_owned(), format!("{repair}\n{}", refuse(0)));
    Ok(())
}

pub(super) fn unknown_endpoint(script: &mut Script) -> Written {
    let (target, (fault, repair)) = (script.move_target()?, endpoint_orders(script, "unknown-endpoint"));
    script.step(Full, "the nodes prefer the endpoint type unknown-endpoint".to_owned(), fault);
    move_in_halves(script, &target);
    script.step(Full, "the nodes announce IP addresses again".to_owned(), repair);
    Ok(())
}

/// The orders after which the map and the redirects name nodes in this way, and those that bring IP addresses back,
/// because a node that restarts would forget its name.
fn endpoint_orders(script: &Script, kind: &str) -> (String, String) {
    let name = |name| script.configure("all", "cluster-announce-hostname", name);
    let prefer = |kind| script.configure("all", "cluster-preferred-endpoint-type", kind);
    // Gossip has to spread the names before they are used.
    let orders = format!("{}\n{}\n{}", name("localhost"), script.until_failed(), prefer(kind));
    (orders, format!("{}\n{}", prefer("ip"), name("")))
}

/// The addresses are the IPv4-mapped form of the usual ones, so the nodes need not listen elsewhere.
pub(super) fn ipv6(script: &mut Script) -> Written {
    script.step(Full, "the nodes announce IPv6 addresses".to_owned(), "announce-ipv6".to_owned());
    slot_half_moved(script)?;
    script.step(Full, "the nodes announce IPv4 addresses again".to_owned(), "heal".to_owned());
    Ok(())
}
