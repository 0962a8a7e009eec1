//! Situations in which slots move, and shards or nodes come and go.

use rcsim_protocol::slot::hash_tag;

use super::Written;
use crate::command_filter::CommandFilter;
use crate::injected_replies::ReplyOrder;
use crate::order::Change;
use crate::situation::Service::{Full, Partial, Seamless};
use crate::situation::Symptom;
use crate::situation::orders::{
    add_replica_of, advance_s, change, inject, kill_connections, remove_node, until_whole,
};
use crate::situation::script::Script;

/// Often enough to show a client that leaks a connection whenever it fetches the map.
pub(super) fn slot_moves(script: &mut Script) -> Written {
    move_back_and_forth(script, 12)
}

/// Some clients fetch the map only at every fifth redirect.
pub(super) fn six_moves(script: &mut Script) -> Written {
    move_back_and_forth(script, 6)
}

/// Six moves. At the fifth, the new owner sends a subscriber back once, as it does if the old owner has learned of the move
/// first. That reply is injected, because the moment is too short to be met.
pub(super) fn six_moves_with_detour(script: &mut Script) -> Written {
    let Some(prefix) = prefix_of_slot(&script.key) else { return six_moves(script) };
    move_back_and_forth(script, 4)?;
    let slot = script.slot;
    let master = script.master.clone();
    let target = script.move_target()?;
    let filter = CommandFilter::named("SSUBSCRIBE").with_key_prefix(&prefix);
    let redirect = ReplyOrder::new(&target, filter, script.moved_to_master());
    let says = format!("slot {slot} moves to {target}, which redirects the first SSUBSCRIBE");
    script.step(Seamless, says, &[inject(&redirect, 1), script.move_slot(&target)]);
    let orders = [inject(&redirect, 0), script.move_slot(&master)];
    script.step(Seamless, format!("slot {slot} moves to {master}"), &orders);
    Ok(())
}

/// The client has to reconnect to one master while it fetches the map. That is mostly a master which takes no part in the
/// move, if there is one.
pub(super) fn moves_with_disconnects(script: &mut Script) -> Written {
    let slot = script.slot;
    let master = script.master.clone();
    let target = script.move_target()?;
    let third = script.masters().into_iter().find(|it| *it != master && *it != target);
    let third = third.as_ref().unwrap_or(&target);
    for (owner, closer) in [(&target, third), (&master, third), (&target, &target), (&master, third)] {
        let says = format!("slot {slot} moves to {owner}, and {closer} closes its connections");
        script.step(Full, says, &[script.move_slot_and(owner, kill_connections(closer))]);
    }
    Ok(())
}

/// A beginning that puts any name into the slot of this key: its hash tag in braces. Without a tag, a key that is empty or
/// contains `}` has none.
pub(super) fn prefix_of_slot(key: &str) -> Option<String> {
    let tag = hash_tag(key.as_bytes());
    let prefix = format!("{{{}}}", String::from_utf8_lossy(tag));
    (hash_tag(prefix.as_bytes()) == tag).then_some(prefix)
}

fn move_back_and_forth(script: &mut Script, moves: usize) -> Written {
    let pair = [script.move_target()?, script.master.clone()];
    for node in pair.iter().cycle().take(moves) {
        script.step(Seamless, format!("slot {} moves to {node}", script.slot), &[script.move_slot(node)]);
    }
    Ok(())
}

pub(super) fn slot_half_moved(script: &mut Script) -> Written {
    let target = script.move_target()?;
    move_in_halves(script, &target);
    Ok(())
}

pub(super) fn slot_unassigned(script: &mut Script) -> Written {
    let master = script.master.clone();
    let slot = script.slot.to_string();
    let others: Vec<String> = script.all().into_iter().filter(|node| *node != master).collect();
    let delete = |nodes| script.command(nodes, &["CLUSTER", "DELSLOTS", &slot]);
    // The owner goes first, or its next ping would give the slot back to it.
    let fault = [script.require_coverage(false), delete(vec![master.clone()]), advance_s(1), delete(others)];
    let repair = [
        script.command(vec![master.clone()], &["CLUSTER", "ADDSLOTS", &slot]),
        script.until_failed(),
        until_whole(),
        script.require_coverage(script.settings.cluster_require_full_coverage),
    ];
    script.step(Partial, format!("slot {slot} loses its owner"), &fault);
    script.step(Full, format!("{master} takes slot {slot} again"), &repair);
    Ok(())
}

pub(super) fn move_in_halves(script: &mut Script, target: &str) {
    let slot = script.slot;
    let says = format!("slot {slot} is half moved to {target}");
    let first_half = change(Change::MoveSlot { slot, to: target.to_owned(), half: true });
    script.step(Seamless, says, &[first_half]).with(Symptom::OpenSlot);
    script.step(Seamless, format!("the rest of slot {slot} moves"), &[script.move_slot(target)]);
}

pub(super) fn shard_added(script: &mut Script) -> Written {
    script.move_target()?;
    let new = script.new_node.clone();
    let orders = [change(Change::AddShard), until_whole()];
    script.step(Seamless, format!("{new} joins as an empty master"), &orders);
    move_in_halves(script, &new);
    script.step(Seamless, format!("{new} gets more slots"), &[script.fill_new_shard()?]);
    Ok(())
}

pub(super) fn shard_removed(script: &mut Script) -> Written {
    let master = script.master.clone();
    let new = script.new_node.clone();
    let renewal = [change(Change::AddShard), until_whole(), script.fill_new_shard()?, script.move_slot(&new)];
    let says = format!("the shard of {master} gives up its slots, and is shut down");
    script.step(Full, says, &[change(Change::RemoveShard { node: master }), until_whole()]);
    script.step(Seamless, format!("{new} joins, and gets slot {} and a few others", script.slot), &renewal);
    Ok(())
}

/// `redis-cli --cluster del-node` leaves a node like this: it answers CLUSTERDOWN, and its map is empty.
pub(super) fn node_reset(script: &mut Script) -> Written {
    let master = script.master.clone();
    let replica = script.replica()?;
    let reset = script.command(vec![master.clone()], &["CLUSTER", "RESET"]);
    let says = format!("{replica} takes over, and {master} is reset");
    let failover = script.fail_over(&replica, None);
    script.step(Full, says, &[failover, reset, advance_s(2)]).with(Symptom::EmptyNode);
    let says = format!("{master} is shut down, and {} becomes a replica", script.new_node);
    script.step(Full, says, &[remove_node(&master), add_replica_of(&replica), until_whole()]);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefix_of_a_slot_is_a_whole_hash_tag() {
        for key in ["b", "{b}", "order:{b}:7"] {
            assert_eq!(prefix_of_slot(key).as_deref(), Some("{b}"), "{key}");
        }
        for key in ["", "a}b", "{}b"] {
            assert_eq!(prefix_of_slot(key), None, "{key}");
        }
    }
}
