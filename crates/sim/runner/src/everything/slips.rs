//! The slips of an operator, as a mutation of any drawn procedure: a command is repeated, undone, sent out of order, or
//! sent to the wrong node.

use rcsim_scenario::{Action, Argument, Target};

use super::actions::{command, host};
use super::script::Script;

/// Changes the commands among the entries from this index on. Does nothing if there are none.
pub(super) fn make_slip(script: &mut Script<'_, '_>, first_entry: usize) {
    let commands = script.commands_since(first_entry);
    if commands.is_empty() {
        return;
    }
    let one = script.dice.pick(&commands);
    let other = script.dice.pick(&commands);
    let action = script.action_mut(one).clone();
    match script.dice.between(0, 3) {
        0 if one != other => *script.action_mut(one) = std::mem::replace(script.action_mut(other), action),
        1 => {
            let wrong_node = host(&script.any_node());
            script.action_mut(one).targets_mut().into_iter().for_each(|node| *node = wrong_node.clone());
        }
        choice => {
            let gap_ms = script.dice.on_log_scale(1, 2 * script.setup.timeout_ms) - 1;
            script.wait(gap_ms);
            let undoing = if choice == 2 { undoing(&action, &script.setup.name(0, 0)) } else { None };
            script.add(undoing.unwrap_or(action));
        }
    }
}

/// Sends the last CLUSTER command from this index on again at once. If it tells one node about another, the two often
/// swap their parts, as when two operators work against each other.
pub(super) fn echo(script: &mut Script<'_, '_>, first_entry: usize) {
    let Some(index) = script.commands_since(first_entry).pop() else { return };
    let Action::Command { node, argv, .. } = script.action_mut(index).clone() else { return };
    let mut words = Vec::from_iter(argv.iter().map(Argument::to_string));
    if words[0] != "CLUSTER" {
        return;
    }
    let recipient = match (&node, argv.iter().find_map(Argument::node)) {
        (Target::Node(one), Some(other)) if !script.dice.one_in(4) => {
            words
                .iter_mut()
                .for_each(|word| *word = word.replace(&format!("-of:{other}"), &format!("-of:{one}")));
            host(other)
        }
        _ => node.clone(),
    };
    script.add(command(recipient, &Vec::from_iter(words.iter().map(String::as_str))));
}

/// The command with which an operator would take this one back. `first` is the first master of the busy slots.
fn undoing(action: &Action, first: &str) -> Option<Action> {
    let Action::Command { node, argv, .. } = action else { return None };
    let words = Vec::from_iter(argv.iter().map(Argument::to_string));
    let words = Vec::from_iter(words.iter().map(String::as_str));
    let [id, ip, port] = ["id-of", "ip-of", "port-of"].map(|what| format!("{what}:{first}"));
    let line = match words[..] {
        ["CLUSTER", "SETSLOT", slot, "MIGRATING" | "IMPORTING", ..] => {
            vec!["CLUSTER", "SETSLOT", slot, "STABLE"]
        }
        ["CLUSTER", "SETSLOT", slot, "NODE", _] => vec!["CLUSTER", "SETSLOT", slot, "NODE", &id],
        ["CLUSTER", "REPLICATE", _] => vec!["CLUSTER", "REPLICATE", &id],
        ["CLUSTER", "FAILOVER", ..] => return Some(command(host(first), &words)),
        ["CLUSTER", "MEET", address, ..] => {
            let id = address.replace("ip-of:", "id-of:");
            return Some(command(node.clone(), &["CLUSTER", "FORGET", &id]));
        }
        ["CLUSTER", "FORGET", id] => {
            let [address, port] = ["ip-of:", "port-of:"].map(|prefix| id.replace("id-of:", prefix));
            return Some(command(node.clone(), &["CLUSTER", "MEET", &address, &port]));
        }
        ["CLUSTER", "RESET", ..] => vec!["CLUSTER", "MEET", &ip, &port],
        ["BGSAVE", ..] => vec!["BGSAVE", "CANCEL"],
        _ => return None,
    };
    Some(command(node.clone(), &line))
}
