//! Situations in which nodes restart, get new addresses, or are named in another way.

use rcsim_scenario::ActionKind::{self, Crash, Partition, Restart};
use serde_json::json;

use super::Written;
use super::slots::{move_in_halves, prefix_of_slot, slot_half_moved};
use crate::command_filter::{ANY, CommandFilter};
use crate::gateway::CLIENTS_NAME;
use crate::injected_replies::{InjectedReply, ReplyOrder};
use crate::order::Change;
use crate::situation::Service::{Full, Partial};
use crate::situation::Symptom;
use crate::situation::orders::{
    ALL_NODES, ALWAYS, Orders, act, change, entry, heal, inject, kill_connections, move_node, reboot,
    start_elsewhere, until_whole,
};
use crate::situation::script::Script;

pub(super) fn rollout(script: &mut Script, moves_nodes: bool) -> Written {
    for node in script.all() {
        let (mut says, mut orders) = match moves_nodes {
            true => (format!("{node} restarts at a new address"), vec![move_node(&node)]),
            false => (format!("{node} restarts"), vec![reboot(&node), until_whole()]),
        };
        if let Some(replica) = script.replicas_of(&node).first() {
            says = format!("{replica} takes over, and {says}");
            orders.insert(0, script.fail_over(replica, None));
        }
        script.step(Full, says, &orders);
    }
    Ok(())
}

pub(super) fn new_address(script: &mut Script) -> Written {
    let master = script.master.clone();
    script.step(Partial, format!("the master {master} is killed"), &[act(Crash, &master)]);
    script.step(Full, format!("{master} restarts at a new address"), &[start_elsewhere(&master)]);
    Ok(())
}

pub(super) fn address_reused(script: &mut Script) -> Written {
    let master = script.master.clone();
    let other = script.other_master()?;
    let restart = entry(json!({ "restart": other, "old-address-of": master }));
    let says = format!("{master} restarts at a new address, and {other} at the old one of {master}");
    script.step(Full, says, &[move_node(&master), act(Crash, &other), restart, until_whole()]);
    Ok(())
}

/// After a failover behind a host name or a virtual IP address, the old connections still lead to the former master, which
/// redirects them to the address that they were opened to. That reply is injected, because a port leads to only one node.
pub(super) fn address_repointed(script: &mut Script) -> Written {
    let Some(prefix) = prefix_of_slot(&script.key) else { return new_address(script) };
    let master = script.master.clone();
    let key = script.key.clone();
    let moved = script.moved_to_master();
    let redirect =
        |filter, count| inject(&ReplyOrder::new(&master, filter, moved.clone()).only_open(), count);
    let tagged = CommandFilter::named(ANY).with_key_prefix(&prefix);
    // By itself, `key` would also match a value.
    let itself = CommandFilter::named(ANY).with_key(&key).with_key_prefix(&key);
    let says = format!("the old connections to {master} get MOVED with its own address, and new ones work");
    script.step(Full, says, &[redirect(tagged, ALWAYS), redirect(itself, ALWAYS)]).with(Symptom::StaleNode);
    let says = format!("{master} closes its connections");
    script.step(Full, says, &[kill_connections(&master), redirect(CommandFilter::named(ANY), 0)]);
    Ok(())
}

/// The nodes move in turn, or they would not find each other. The partition hides that from the client.
pub(super) fn all_addresses_change(script: &mut Script) -> Written {
    let moves = script.all().iter().flat_map(|node| move_node(node)).collect();
    let orders = [act(Partition, CLIENTS_NAME), moves, heal(), kill_connections(ALL_NODES)];
    script.step(Full, "all nodes restart at new addresses".to_owned(), &orders);
    Ok(())
}

pub(super) fn seed_moves(script: &mut Script) -> Written {
    let master = script.master.clone();
    let other = script.other_master()?;
    let seed = |node| change(Change::Seed { node });
    let says = format!("the master {master} is replaced, and the seed address leads to {other}");
    script.step(Full, says, &[act(Crash, &master), seed(Some(other)), script.until_replaced()?]);
    let says = format!("{master} returns as a replica");
    script.step(Full, says, &[act(Restart, &master), seed(None), until_whole()]);
    Ok(())
}

pub(super) fn lost_seed(script: &mut Script, fault: ActionKind, symptom: Symptom) -> Written {
    let master = script.master.clone();
    let says = format!("the master {master} is gone, and has been replaced");
    script.step(Full, says, &[act(fault, &master), script.until_replaced()?]).with(symptom);
    script.step(Full, format!("{master} returns as a replica"), &[act(Restart, &master), until_whole()]);
    Ok(())
}

/// A client must cope with a refused CLIENT SETINFO, whereas an application may need other subcommands. The refusal is an
/// injected reply, because Redis 7.0 does not know that subcommand.
pub(super) fn host_names(script: &mut Script) -> Written {
    let error = "NOPERM User default has no permissions to run the 'client|setinfo' command";
    let filter = CommandFilter::named("CLIENT").with_key("SETINFO");
    let refusal = ReplyOrder::new(ALL_NODES, filter, InjectedReply::error(error));
    let (fault, repair) = endpoint_orders(script, "hostname");
    let target = script.move_target()?;
    let says = "the nodes announce host names, and refuse CLIENT SETINFO";
    script.step(Full, says.to_owned(), &[fault, inject(&refusal, ALWAYS)]);
    move_in_halves(script, &target);
    let says = "the nodes announce IP addresses again, and accept CLIENT SETINFO";
    script.step(Full, says.to_owned(), &[repair, inject(&refusal, 0)]);
    Ok(())
}

pub(super) fn unknown_endpoint(script: &mut Script) -> Written {
    let target = script.move_target()?;
    let (fault, repair) = endpoint_orders(script, "unknown-endpoint");
    script.step(Full, "the nodes prefer the endpoint type unknown-endpoint".to_owned(), &[fault]);
    move_in_halves(script, &target);
    script.step(Full, "the nodes announce IP addresses again".to_owned(), &[repair]);
    Ok(())
}

/// The orders after which the map and the redirects name nodes in this way, and those that bring IP addresses back,
/// because a node that restarts would forget its name.
fn endpoint_orders(script: &Script, kind: &str) -> (Orders, Orders) {
    let name = |name| script.configure(ALL_NODES, "cluster-announce-hostname", name);
    let prefer = |kind| script.configure(ALL_NODES, "cluster-preferred-endpoint-type", kind);
    // Gossip has to spread the names before they are used.
    ([name("localhost"), script.until_failed(), prefer(kind)].concat(), [prefer("ip"), name("")].concat())
}

/// The addresses are the IPv4-mapped form of the usual ones, so the nodes need not listen elsewhere.
pub(super) fn ipv6(script: &mut Script) -> Written {
    script.step(Full, "the nodes announce IPv6 addresses".to_owned(), &[change(Change::AnnounceIpv6)]);
    slot_half_moved(script)?;
    script.step(Full, "the nodes announce IPv4 addresses again".to_owned(), &[heal()]);
    Ok(())
}
