//! Situations in which slots move, and shards or nodes come and go.

use rcsim_protocol::slot::hash_tag;
use serde_json::json;

use super::Written;
use crate::situation::Service::{Full, Partial, Seamless};
use crate::situation::Symptom;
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
    let (slot, master, target) = (script.slot, script.master.clone(), script.move_target()?);
    let when = json!({ "command": "SSUBSCRIBE", "key-prefix": prefix });
    let reply = format!("-MOVED {slot} {}", script.endpoint);
    let redirect = |count: u32| json!({ "when": when, "node": target, "count": count, "reply": reply });
    let says = format!("slot {slot} moves to {target}, which redirects the first SSUBSCRIBE");
    script.step(Seamless, says, format!("{}\n{}", redirect(1), script.move_slot(&target)));
    let orders = format!("{}\n{}", redirect(0), script.move_slot(&master));
    script.step(Seamless, format!("slot {slot} moves to {master}"), orders);
    Ok(())
}

/// The client has to reconnect to one master while it fetches the map. That is mostly a master which takes no part in the
/// move, if there is one.
pub(super) fn moves_with_disconnects(script: &mut Script) -> Written {
    let (slot, master, target) = (script.slot, script.master.clone(), script.move_target()?);
    let third = script.masters().into_iter().find(|it| *it != master && *it != target);
    let third = third.as_ref().unwrap_or(&target);
    for (owner, closer) in [(&target, third), (&master, third), (&target, &target), (&master, third)] {
        let says = format!("slot {slot} moves to {owner}, and {closer} closes its connections");
        script.step(Full, says, format!("move-slot {slot} {owner}\nkill-connections {closer}\nadvance 1s"));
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
        script.step(Seamless, format!("slot {} moves to {node}", script.slot), script.move_slot(node));
    }
    Ok(())
}

pub(super) fn slot_half_moved(script: &mut Script) -> Written {
    let target = script.move_target()?;
    move_in_halves(script, &target);
    Ok(())
}

pub(super) fn slot_unassigned(script: &mut Script) -> Written {
    let (master, slot, whole) = (script.master.clone(), script.slot.to_string(), script.until_whole());
    let others: Vec<String> = script.all().into_iter().filter(|node| *node != master).collect();
    let delete = |nodes: &str| script.command(nodes, &["CLUSTER", "DELSLOTS", &slot]);
    // The owner goes first, or its next ping would give the slot back to it.
    let fault =
        [script.require_coverage(false), delete(&master), "advance 1s".to_owned(), delete(&others.join(" "))];
    let repair = [
        script.command(&master, &["CLUSTER", "ADDSLOTS", &slot]),
        script.until_failed(),
        whole,
        script.require_coverage(script.settings.cluster_require_full_coverage),
    ];
    script.step(Partial, format!("slot {slot} loses its owner"), fault.join("\n"));
    script.step(Full, format!("{master} takes slot {slot} again"), repair.join("\n"));
    Ok(())
}

pub(super) fn move_in_halves(script: &mut Script, target: &str) {
    let slot = script.slot;
    let says = format!("slot {slot} is half moved to {target}");
    script.step(Seamless, says, format!("move-slot {slot} {target} half")).with(Symptom::OpenSlot);
    script.step(Seamless, format!("the rest of slot {slot} moves"), script.move_slot(target));
}

pub(super) fn shard_added(script: &mut Script) -> Written {
    script.move_target()?;
    let (new, whole) = (script.new_node.clone(), script.until_whole());
    script.step(Seamless, format!("{new} joins as an empty master"), format!("add-shard\n{whole}"));
    move_in_halves(script, &new);
    script.step(Seamless, format!("{new} gets more slots"), script.fill_new_shard()?);
    Ok(())
}

pub(super) fn shard_removed(script: &mut Script) -> Written {
    let (master, new, whole) = (script.master.clone(), script.new_node.clone(), script.until_whole());
    let renewal = format!("add-shard\n{whole}\n{}\n{}", script.fill_new_shard()?, script.move_slot(&new));
    let says = format!("the shard of {master} gives up its slots, and is shut down");
    script.step(Full, says, format!("remove-shard {master}\n{whole}"));
    script.step(Seamless, format!("{new} joins, and gets slot {} and a few others", script.slot), renewal);
    Ok(())
}

/// `redis-cli --cluster del-node` leaves a node like this: it answers CLUSTERDOWN, and its map is empty.
pub(super) fn node_reset(script: &mut Script) -> Written {
    let (master, replica, whole) = (script.master.clone(), script.replica()?, script.until_whole());
    let fault = format!(
        "{}\n{}\nadvance 2s",
        script.fail_over(&replica),
        script.command(&master, &["CLUSTER", "RESET"])
    );
    let renewal = format!("remove-node {master}\nadd-node replica-of {replica}\n{whole}");
    script.step(Full, format!("{replica} takes over, and {master} is reset"), fault).with(Symptom::EmptyNode);
    script.step(Full, format!("{master} is shut down, and {} becomes a replica", script.new_node), renewal);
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
