//! The order in which the injections are made, so that a search that runs out of time has been broad rather than deep.
//!
//! It is apart from their indexes, which folders and shards refer to.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rcsim_protocol::SharedSort;

use super::{AimedFault, Search};
use crate::fault::Fault;

/// This many commands get all their faults before the next ones, which are used less.
const COMMANDS_AT_A_TIME: usize = 8;

/// The earlier variants and the lesser fields come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// A lost reply finds the most bugs, so every command gets one before anything else.
    FirstLostReply,
    /// Each other fault is tried once at each command.
    FirstOfCommand {
        batch: usize,
        fault: Fault,
    },
    /// The faults of one kind are tried together, because their runs are forked from the same snapshot.
    Repetition {
        is_rare: bool,
        is_last: bool,
        turn: usize,
        kind: usize,
    },
    Pair,
}

/// A command or a script, with the index of its application.
type CommandKey = (usize, String);

impl Search {
    /// The indexes of all injections, in the order in which they should be made.
    pub fn order(&self) -> Vec<usize> {
        let commands = Vec::from_iter(self.kinds.iter().map(|it| (it.application, it.kind.command_label())));
        let batches = self.batches(&commands);
        let mut earlier_kinds = BTreeMap::new();
        let mut stages = Vec::new();
        for (index, injection) in self.injections.iter().enumerate() {
            let [aimed] = &injection[..] else {
                stages.push((Stage::Pair, index));
                continue;
            };
            let command = &commands[aimed.kind];
            let position = earlier_kinds.entry((command, aimed.fault, aimed.is_first)).or_insert(0);
            stages.push((stage(aimed, *position, batches[command]), index));
            *position += 1;
        }
        // A saved finding has a scenario instead of aimed faults.
        stages.extend(self.saved.as_ref().map(|_| (Stage::Pair, 0)));
        stages.shared_sort();
        stages.into_iter().map(|(_, index)| index).collect()
    }

    /// The batch of each command, by the number of its requests. `commands` has the command of each kind.
    fn batches<'a>(&self, commands: &'a [CommandKey]) -> BTreeMap<&'a CommandKey, usize> {
        let mut requests = BTreeMap::new();
        for (command, kind) in commands.iter().zip(&self.kinds) {
            *requests.entry(command).or_insert(0) += kind.requests;
        }
        let mut ranking = Vec::from_iter(requests);
        ranking.shared_sort_by_key(|(_, count)| Reverse(*count));
        ranking
            .into_iter()
            .zip(0..)
            .map(|((command, _), rank)| (command, rank / COMMANDS_AT_A_TIME))
            .collect()
    }
}

/// `position` counts the earlier kinds of its command at which this fault is tried.
fn stage(aimed: &AimedFault, position: usize, batch: usize) -> Stage {
    if position > 0 || !aimed.is_first {
        return Stage::Repetition {
            is_rare: aimed.fault > Fault::Crash,
            is_last: !aimed.is_first,
            // Kinds are in the order of their tests, and this visits them as 0, 8, 4, 12, 2 and so on.
            turn: position.reverse_bits(),
            kind: aimed.kind,
        };
    }
    match aimed.fault {
        Fault::ReplyLost => Stage::FirstLostReply,
        fault => Stage::FirstOfCommand { batch, fault },
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::judge::tests::records::search_of;

    /// Each injection in its turn, as in `reset GET a`.
    fn order(record: &str) -> Vec<String> {
        let search = search_of(record);
        let order = search.order();
        assert_eq!(BTreeSet::from_iter(&order).len(), search.outline.injection_count());
        let name = |index: &usize| {
            let (fault, kind) = search.outline.injections[*index][0];
            format!("{} {}", fault.word(), search.outline.kinds[kind])
        };
        order.iter().map(name).collect()
    }

    #[test]
    fn each_fault_meets_each_command_before_other_keys_which_are_spread_over_the_run() {
        let sets = ["a", "b", "c", "d", "e", "f", "g", "h"].map(|key| format!("SET {key} 1 = OK"));
        let order = order(&format!("{}; INCR z = 1", sets.join("; ")));
        let repetitions = order.iter().position(|it| !it.ends_with(" a") && !it.ends_with(" z")).unwrap();
        for first in ["reply-lost INCR z", "node-frozen SET a", "node-frozen INCR z"] {
            assert!(order[..repetitions].iter().any(|it| it == first), "{first}: {order:?}");
        }
        let keys = order.iter().filter_map(|it| it.strip_prefix("reply-lost SET ")).take(8);
        assert_eq!(String::from_iter(keys), "aecgbfdh");
    }

    #[test]
    fn the_commands_that_are_used_most_get_all_faults_first_but_each_write_gets_its_lost_reply() {
        let reads = ["GET", "TTL", "PTTL", "TYPE", "LLEN", "HLEN", "SCARD", "ZCARD"];
        let twice = reads.map(|name| format!("{name} a = 1; {name} a = 1"));
        let order = order(&format!("INCR a = 1; {}", twice.join("; ")));
        let position = |name: &str| order.iter().position(|it| it == name).unwrap();
        assert_eq!(position("reply-lost INCR a"), 0);
        assert!(position("node-frozen ZCARD a") < position("reset INCR a"), "{order:?}");
    }
}
