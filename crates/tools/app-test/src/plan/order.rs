//! The order in which the injections are made, so that a search that runs out of time has been broad rather than deep.
//!
//! It is apart from their indexes, which folders and shards refer to.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::SharedSort;

use super::{AimedFault, Search, SentKind};
use crate::fault::Fault;

/// The *main commands* are this many of those that are used most.
const MAIN_COMMANDS: usize = 8;

/// The earlier variants and the lesser fields come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Each fault is tried once, so that even a very slow command meets all of them.
    FirstOfFault(Fault),
    /// A lost reply finds the most bugs, so every command gets one next.
    FirstLostReply,
    /// One command after the other gets its remaining faults, whose runs are mostly forked from the same snapshot.
    FirstOfCommand {
        rank: usize,
        fault: Fault,
    },
    /// The faults of one kind are tried together, for the same reason.
    Repetition {
        is_rare: bool,
        is_last: bool,
        turn: usize,
        kind: usize,
    },
    Pair,
}

/// An injection with one fault.
#[derive(Clone, Copy)]
struct Single<'a> {
    index: usize,
    aimed: &'a AimedFault,
    /// That of its command, which is 0 for the one that is used most.
    rank: usize,
    /// The number of tests after which its run can end.
    length: usize,
}

impl Search {
    /// The indexes of all injections, in the order in which they should be made.
    pub fn order(&self) -> Vec<usize> {
        let mut stages = Vec::from_iter(self.stages().into_iter().zip(0..));
        stages.shared_sort();
        stages.into_iter().map(|(_, index)| index).collect()
    }

    /// For each injection, whether it belongs to the *opening*, which ends when the main commands have met every fault.
    pub(crate) fn opening(&self) -> Vec<bool> {
        let end = Stage::FirstOfCommand { rank: MAIN_COMMANDS, fault: Fault::ALL[0] };
        self.stages().into_iter().map(|stage| stage < end).collect()
    }

    /// The stage of each injection.
    fn stages(&self) -> Vec<Stage> {
        // A saved finding has a scenario instead of aimed faults, so only the outline counts it.
        let mut stages = vec![Stage::Pair; self.outline.injection_count()];
        let mut earlier_kinds = BTreeMap::new();
        let mut singles = self.singles();
        for single in &singles {
            let aimed = single.aimed;
            let position = earlier_kinds.entry((single.rank, aimed.fault, aimed.is_first)).or_insert(0_usize);
            stages[single.index] = Stage::Repetition {
                is_rare: aimed.fault > Fault::Crash,
                is_last: !aimed.is_first,
                // Kinds are in the order of their tests, and this visits them as 0, 8, 4, 12, 2 and so on.
                turn: position.reverse_bits(),
                kind: aimed.kind,
            };
            *position += 1;
        }
        // The run that ends first stands for its command and its fault, because it costs least.
        singles.shared_sort_by_key(|it| (it.rank >= MAIN_COMMANDS, it.length, it.rank, it.index));
        let mut faults = BTreeSet::new();
        let mut faults_at_commands = BTreeSet::new();
        for Single { index, aimed, rank, .. } in singles {
            let fault = aimed.fault;
            if faults_at_commands.insert((fault, rank)) {
                stages[index] = match fault {
                    _ if faults.insert(fault) => Stage::FirstOfFault(fault),
                    Fault::ReplyLost => Stage::FirstLostReply,
                    _ => Stage::FirstOfCommand { rank, fault },
                };
            }
        }
        stages
    }

    fn singles(&self) -> Vec<Single<'_>> {
        let ranks = self.ranks();
        let mut singles = Vec::new();
        for (index, injection) in self.injections.iter().enumerate() {
            if let [aimed] = &injection[..] {
                let length = self.needed_results(index).unwrap_or(usize::MAX);
                singles.push(Single { index, aimed, rank: ranks[aimed.kind], length });
            }
        }
        singles
    }

    /// For each kind, the rank of its command, or of its use of a script, by the number of requests.
    fn ranks(&self) -> Vec<usize> {
        let command = |it: &SentKind| (it.application, it.kind.command_label(), it.first_call.unwrap_or(1));
        let commands = Vec::from_iter(self.kinds.iter().map(command));
        let mut requests = BTreeMap::new();
        for (command, kind) in commands.iter().zip(&self.kinds) {
            *requests.entry(command).or_insert(0) += kind.requests;
        }
        let mut ranking = Vec::from_iter(requests);
        ranking.shared_sort_by_key(|(_, count)| Reverse(*count));
        let ranks = BTreeMap::from_iter(ranking.into_iter().map(|(command, _)| command).zip(0..));
        commands.iter().map(|command| ranks[command]).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::judge::tests::records::{search_of, search_with_tests};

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
    fn every_fault_comes_first_then_each_lost_reply_and_then_the_commands_that_are_used_most() {
        let order = order("INCR a = 1; DECR a = 1; TTL a = 1; TTL a = 1; GET a = 1; GET a = 1; GET a = 1");
        let fault = |name: &String| name.split(' ').next().unwrap().to_owned();
        let faults = BTreeSet::from_iter(order.iter().map(fault));
        assert_eq!(BTreeSet::from_iter(order[..faults.len()].iter().map(fault)), faults, "{order:?}");
        let position = |name: &str| order.iter().position(|it| it == name).unwrap();
        assert!(position("reset GET a") < faults.len(), "{order:?}");
        assert_eq!(order[faults.len()], "reply-lost INCR a");
        assert!(position("node-frozen TTL a") < position("reset INCR a"), "{order:?}");
    }

    #[test]
    fn a_command_first_meets_a_fault_in_the_run_that_ends_soonest() {
        // The last test reads the first key, so a fault at that key needs the whole suite.
        let search = search_with_tests("SET a 1 = OK; SET b 1 = OK; SET c 1 = OK; SET d 1 = OK; GET a = 1");
        assert_eq!(search.outline.describe(search.order()[0]), "the reply is lost after SET b");
    }
}
